package nginx

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"turnout/admin/linkfile/entry"
	"turnout/raftstore/link"
)

// A FlatMap is the result of [FlattenMap]. It lists the entries that were left out, and maps the
// output lines to their origins.
type FlatMap struct {
	Rejected    []entry.Item // the first 1,000 rejected entries and directives
	NumRejected int          // total number of rejections

	Notices []entry.Notice // notices about the configuration around the map

	// Status is the status of the redirect that uses the map. It is 0 unless Options.AsUsed is set.
	Status int
	// Query is the query mode of the redirect that uses the map. It is set only with
	// Options.AsUsed.
	Query link.QueryMode

	UsageMismatch bool // at least one rejection is an [ErrUsageMismatch]

	lines lineMap
}

// A lineMap maps the lines of a generated file to the files and lines they came from. It is sorted
// by output line.
type lineMap []lineRun

// A lineRun describes a run of consecutive lines that were copied from one file. The run starts at
// the line number output in the generated file, and at line in the source file.
type lineRun struct {
	output, line int
	file         string
}

// add records the origin of an output line. Lines must be added in increasing order.
func (o *lineMap) add(output, line int, file string) {
	if n := len(*o); n == 0 || (*o)[n-1].file != file || (*o)[n-1].line+output-(*o)[n-1].output != line {
		*o = append(*o, lineRun{output, line, file})
	}
}

// lookup returns the origin of an output line. The file is "" for the main file.
func (o lineMap) lookup(line int) (file string, at int) {
	i, found := slices.BinarySearchFunc(o, line, func(o lineRun, line int) int { return cmp.Compare(o.output, line) })
	if !found {
		i--
	}
	if i < 0 {
		return "", line
	}
	return o[i].file, o[i].line + line - o[i].output
}

// maxRejected limits the length of FlatMap.Rejected.
const maxRejected = 1000

// FlattenMap writes the entries of the map in file to dst, one per line and with includes resolved.
// Entries with syntax errors are left out and listed in the result.
func FlattenMap(dst io.Writer, o entry.Options, file *entry.Text) (*FlatMap, error) {
	m := newMapDecoder(o, file)
	f := &flattener{dst: bufio.NewWriterSize(dst, 32<<10), line: 1}
	m.flat = f
	for {
		it, err := m.Next()
		switch {
		case errors.Is(err, io.EOF):
			f.closeBlock()
			f.Notices = m.Text.Notices
			return &f.FlatMap, f.dst.Flush()
		case err != nil:
			return nil, errors.Join(err, m.Close())
		case it.Err != nil:
			f.UsageMismatch = f.UsageMismatch || errors.Is(it.Err, ErrUsageMismatch)
			f.NumRejected++
			if f.NumRejected <= maxRejected {
				f.Rejected = append(f.Rejected, it)
			}
		}
	}
}

// Origin maps a line of the flattened map back to its source file and line. The file is "" for the
// main file.
func (f *FlatMap) Origin(line int) (file string, at int) { return f.lines.lookup(line) }

// A flattener writes the statements of a map, one per line.
type flattener struct {
	FlatMap
	dst     *bufio.Writer
	line    int // number of the next output line
	inBlock bool
}

// write writes one line to the output and records which file and line it came from. Write errors
// are reported by the final Flush.
func (f *flattener) write(at entry.Item, format string, args ...any) {
	f.lines.add(f.line, at.Line, at.File)
	f.line++
	fmt.Fprintf(f.dst, format+"\n", args...)
}

func (f *flattener) openBlock(at entry.Item, source, variable string) {
	f.inBlock = true
	f.write(at, "map %s %s {", source, variable)
}

func (f *flattener) writeEntry(at entry.Item, key, value string) {
	f.write(at, `"%s" "%s";`, quoteEscaper.Replace(key), quoteEscaper.Replace(value))
}

func (f *flattener) closeBlock() {
	if f.inBlock {
		f.dst.WriteString("}\n")
	}
}
