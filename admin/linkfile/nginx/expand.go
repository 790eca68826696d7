package nginx

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/internal/textfile"
)

// An Expansion is the result of [Expand].
type Expansion struct {
	HasServers bool // the configuration has server blocks, locations or rewrites
	HasMap     bool // the configuration has a map on the path or host
	// Included is set if any include directive was inlined or skipped. If it is false, the caller
	// should use the original file.
	Included bool
	Notices  []FileNotice // includes that couldn't be read

	lines lineMap
}

// A FileNotice is a notice about a line in the main file or an included file.
type FileNotice struct {
	entry.Notice
	File string // empty for the main file
}

// Origin maps a line of the output back to its source file and line. The file is "" for the main
// file.
func (e *Expansion) Origin(line int) (file string, at int) { return e.lines.lookup(line) }

// An expander copies a configuration line by line and inlines its includes.
type expander struct {
	Expansion
	dst        *bufio.Writer
	include    entry.Includer
	line       int // number of the next output line
	files      int
	isDump     bool // the input is the output of nginx -T
	expandMaps bool // also inline includes inside maps
}

// Expand copies the configuration in src to dst, replacing include directives with the contents of
// their files. Includes inside maps are replaced only if expandMaps is set. It returns nil if src
// has no blocks, and so isn't a configuration.
//
// An unreadable file produces a notice rather than an error, because most included files contain no
// redirects. Inside a map, the directive is also kept, so that decoding rejects it.
//
// If src is the output of nginx -T, all includes are resolved from that output, and include is not
// used.
func Expand(dst io.Writer, src io.ReaderAt, include entry.Includer, expandMaps bool) (*Expansion, error) {
	e := &expander{dst: bufio.NewWriterSize(dst, 32<<10), include: include, line: 1, expandMaps: expandMaps}
	d, err := openDump(src)
	if err != nil {
		return nil, err
	}
	if d != nil {
		e.include = d
		e.isDump = true
		e.expandMaps = true
		e.Included = true
		if err := e.copyFile(d.files[0].name, "", 0, 0); err != nil {
			return nil, err
		}
		return &e.Expansion, e.dst.Flush()
	}
	blocks, includes, err := e.inspect(io.NewSectionReader(src, 0, math.MaxInt64))
	if err != nil || !blocks {
		return nil, err
	}
	if !includes {
		return &e.Expansion, nil
	}
	if err := e.copy(io.NewSectionReader(src, 0, math.MaxInt64), "", 0); err != nil {
		return nil, err
	}
	e.Included = e.files > 0 || len(e.Notices) > 0
	return &e.Expansion, e.dst.Flush()
}

// inspect reports whether src has a block, and whether it has an include to inline.
func (e *expander) inspect(src io.Reader) (blocks, includes bool, err error) {
	var scanner statementScanner
	err = eachLine(src, func(line string) error {
		for at := 0; at < len(line) && !(blocks && includes); {
			var s []byte
			s, at = scanner.next(line, at)
			if !scanner.inMap {
				e.classify(s)
			}
			opens := scanner.trackBlock(s)
			blocks = blocks || opens
			includes = includes || (e.expandMaps || !scanner.inMap) && includePattern(s) != ""
		}
		return nil
	})
	return blocks, includes, err
}

// eachLine calls fn for each line of src, without the newline or a leading byte order mark. It
// stops at the first error.
func eachLine(src io.Reader, fn func(line string) error) error {
	r := bufio.NewReaderSize(src, 32<<10)
	for bom := "\ufeff"; ; bom = "" {
		line, err := r.ReadString('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if fnErr := fn(strings.TrimPrefix(strings.TrimSuffix(line, "\n"), bom)); fnErr != nil || err != nil {
			return fnErr
		}
	}
}

// copy copies the contents of src to the output, inlining its includes. The argument name is the
// file's name, and depth is its include depth, which is 0 for the main file.
func (e *expander) copy(src io.Reader, name string, depth int) error {
	var scanner statementScanner
	at := 0
	return eachLine(src, func(line string) error {
		at++
		copied := 0
		for end := 0; end < len(line); {
			var s []byte
			s, end = scanner.next(line, end)
			if !scanner.inMap {
				e.classify(s)
			}
			scanner.trackBlock(s)
			included := includePattern(s)
			if included == "" || scanner.start < 0 || scanner.inMap && !e.expandMaps {
				continue
			}
			e.write(line[copied:scanner.start], name, at)
			notices := len(e.Notices)
			if err := e.copyFiles(included, name, at, depth); err != nil {
				return err
			}
			copied = end
			if scanner.inMap && len(e.Notices) > notices {
				copied = scanner.start // keep the directive, so that the decoder rejects it
			}
		}
		e.write(line[copied:], name, at)
		return nil
	})
}

// classify sets HasMap if the directive s opens a map on the path or host. It sets HasServers if s
// is a server, location or rewrite directive.
func (e *expander) classify(s []byte) {
	switch {
	case mapBlockStart.Match(s):
		e.HasMap = true
	case serverDirective.Match(s):
		e.HasServers = true
	}
}

func (e *expander) write(line, name string, at int) {
	e.lines.add(e.line, at, name)
	e.line++
	_, _ = e.dst.WriteString(line) // Flush reports write errors
	_ = e.dst.WriteByte('\n')
}

// copyFiles copies the files that match pattern to the output. The arguments name and at are the
// file and line of the include directive.
func (e *expander) copyFiles(pattern, name string, at, depth int) error {
	if depth == maxIncludeDepth {
		return &entry.FormatError{Line: at, Problem: fmt.Sprintf("include %q: includes are nested more than %d deep", entry.Clip(pattern), maxIncludeDepth)}
	}
	names, err := e.include.Glob(pattern)
	if err != nil && e.isDump {
		return &entry.FormatError{Line: at, Problem: fmt.Sprintf("include %q: %v", entry.Clip(pattern), err)}
	}
	if err != nil {
		e.noteSkipped(name, at, pattern, err)
	}
	if e.files += len(names); e.files > maxIncludes {
		return &entry.FormatError{Line: at, Problem: fmt.Sprintf("include %q: more than %d files are included", entry.Clip(pattern), maxIncludes)}
	}
	for _, included := range names {
		if err := e.copyFile(included, name, at, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// copyFile copies one included file to the output. The arguments name and at are the file and line
// of the include directive.
func (e *expander) copyFile(included, name string, at, depth int) error {
	f, err := e.include.Open(included)
	if err != nil {
		e.noteSkipped(name, at, included, err)
		return nil
	}
	return errors.Join(e.copy(f, included, depth), f.Close())
}

// boilerplateFile matches the files that load modules or hold certbot's TLS settings. They have no
// redirects and are usually outside the root, so skipping them needs no notice.
var boilerplateFile = regexp.MustCompile(`^/etc/letsencrypt/|^/usr/share/nginx/modules/|\bmodules-enabled/`)

func (e *expander) noteSkipped(name string, at int, included string, err error) {
	if len(e.Notices) < textfile.MaxNotices && !boilerplateFile.MatchString(included) {
		text := fmt.Sprintf("include %q is left out: %v", entry.Clip(included), err)
		e.Notices = append(e.Notices, FileNotice{entry.Notice{Line: at, Text: text, Times: 1}, name})
	}
}
