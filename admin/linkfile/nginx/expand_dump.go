package nginx

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"path"
	"regexp"
	"slices"
	"strings"
)

// dumpMarker starts the line that nginx -T prints before each file.
const dumpMarker = "# configuration file "

var (
	dumpFileHeader = regexp.MustCompile(`^` + dumpMarker + `(/.*):\r?\n$`)
	dumpStart      = regexp.MustCompile(`^(nginx: .*\n|\s)*` + dumpMarker + `/`) // warnings and status messages may come first
)

// A dump is the output of nginx -T: nginx.conf followed by every included file. It implements
// [entry.Includer] for those files.
type dump struct {
	src   io.ReaderAt
	files []dumpedFile
}

type dumpedFile struct {
	name         string
	offset, size int64
}

// openDump indexes the files in src. It returns nil if src isn't the output of nginx -T.
func openDump(src io.ReaderAt) (*dump, error) {
	d := &dump{src: src}
	r := bufio.NewReaderSize(io.NewSectionReader(src, 0, math.MaxInt64), 32<<10)
	for offset := int64(0); ; {
		line, err := r.ReadString('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		next := offset + int64(len(line))
		if strings.HasPrefix(line, dumpMarker) && dumpFileHeader.MatchString(line) {
			d.files = append(d.files, dumpedFile{path.Clean(dumpFileHeader.FindStringSubmatch(line)[1]), next, 0})
		} else if n := len(d.files); n > 0 {
			d.files[n-1].size += int64(len(line))
		} else if err != nil || strings.TrimSpace(line) != "" && !strings.HasPrefix(line, "nginx: ") {
			return nil, nil
		}
		offset = next
		if err != nil {
			return d, nil
		}
	}
}

// Glob implements [entry.Includer].
func (d *dump) Glob(pattern string) (names []string, err error) {
	if !path.IsAbs(pattern) {
		pattern = path.Join(path.Dir(d.files[0].name), pattern)
	}
	pattern = strings.ReplaceAll(path.Clean(pattern), "[!", "[^")
	for _, f := range d.files {
		matched, err := path.Match(pattern, f.name)
		if err != nil {
			return nil, err
		}
		if matched {
			names = append(names, f.name)
		}
	}
	if len(names) == 0 && !strings.ContainsAny(pattern, "*?[") {
		return nil, errors.New("the file is missing, although nginx -T prints it")
	}
	slices.Sort(names)
	return names, nil
}

// Open implements [entry.Includer].
func (d *dump) Open(name string) (io.ReadCloser, error) {
	for _, f := range d.files {
		if f.name == name {
			return io.NopCloser(io.NewSectionReader(d.src, f.offset, f.size)), nil
		}
	}
	return nil, fmt.Errorf("there is no %s", name)
}
