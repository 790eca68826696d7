package postbacklog

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// retention is how long postbacks are kept, unless maxSize is reached first.
	retention = 30 * 24 * time.Hour

	segmentSize = 4 << 20  // size in bytes at which a new segment is started
	maxSize     = 64 << 20 // limit in bytes for all segments of one kind

	// firstNumber is the number of the first segment. Numbers increase across days, because the clock
	// may be set back. Lower numbers are from older versions, which started at 0 on each day.
	firstNumber = 1_000_000
)

// A segmentLog stores lines of text in segment files named KIND-DAY-NUMBER. A segment holds at most
// one day. The files are never synced, because losing the last lines in a crash is acceptable for
// this log.
type segmentLog struct {
	dir, kind     string
	retentionTime func() time.Time

	current *os.File // segment being written, or nil
	name    string   // file name of current
	size    int64
}

// append writes complete lines, starting a new segment if the day has changed or the current
// segment is full.
func (s *segmentLog) append(lines []byte, now time.Time) error {
	if len(lines) == 0 {
		return nil
	}
	day := s.prefix(now)
	if s.current == nil || !strings.HasPrefix(s.name, day) || s.size+int64(len(lines)) > segmentSize {
		if err := s.rotate(day); err != nil {
			return err
		}
	}
	n, err := s.current.Write(lines)
	s.size += int64(n)
	if err != nil {
		return errors.Join(err, s.close()) // continue in a new segment, since the last line may be partial
	}
	return nil
}

// rotate prunes old segments and starts a new segment whose name has the prefix day.
func (s *segmentLog) rotate(day string) error {
	_ = s.prune() // the next rotation tries again
	names, err := s.segments()
	err = errors.Join(err, s.close())
	if err != nil {
		return err
	}
	name := nextName(names, day)
	file, err := os.OpenFile(filepath.Join(s.dir, name), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err == nil {
		s.current = file
		s.name = name
		s.size = 0
	}
	return err
}

func (s *segmentLog) close() error {
	if s.current == nil {
		return nil
	}
	err := s.current.Close()
	s.current = nil
	return err
}

// segments returns the file names of all segments, in the order in which they were written.
func (s *segmentLog) segments() (names []string, err error) {
	entries, err := os.ReadDir(s.dir)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), s.kind+"-") && !strings.HasSuffix(e.Name(), ".tmp") {
			names = append(names, e.Name())
		}
	}
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(numberOf(a), numberOf(b)) })
	return names, err
}

// prefix returns the start of the names of the segments for the day of t.
func (s *segmentLog) prefix(t time.Time) string {
	return s.kind + "-" + t.UTC().Format("20060102") + "-"
}

// nextName returns the name, with the prefix day, of the segment that follows those in names.
func nextName(names []string, day string) string {
	if len(names) == 0 {
		return day + strconv.Itoa(firstNumber)
	}
	return day + strconv.Itoa(numberOf(names[len(names)-1])+1)
}

// numberOf returns the number of the named segment, or firstNumber-1 if an older version wrote it.
func numberOf(name string) int {
	number, _ := strconv.Atoi(name[strings.LastIndexByte(name, '-')+1:]) // Segment names end in a number.
	return max(number, firstNumber-1)
}

// prune deletes the segments that are older than retention. It also deletes the oldest segments
// until a new segment fits within maxSize.
func (s *segmentLog) prune() error {
	names, err := s.segments()
	oldest := s.prefix(s.retentionTime().Add(-retention))
	budget := int64(maxSize - segmentSize)
	for _, name := range slices.Backward(names) {
		path := filepath.Join(s.dir, name)
		if info, statErr := os.Stat(path); statErr == nil {
			budget -= info.Size()
		}
		if name < oldest || budget < 0 {
			err = errors.Join(err, os.Remove(path))
		}
	}
	return err
}

// scanBackward calls fn for each line, starting with the last one written. It leaves a segment once
// fn has returned true for limit of its lines, but continues with the others, because a wrong clock
// or a handover can put newer postbacks there. It may skip lines from before since, and may run
// concurrently with append.
func (s *segmentLog) scanBackward(since time.Time, limit int, fn func(line []byte) bool) error {
	names, err := s.segments()
	if err != nil {
		return err
	}
	for len(names) > 0 && names[0] < s.prefix(since) {
		names = names[1:]
	}
	for _, name := range slices.Backward(names) {
		b, err := os.ReadFile(filepath.Join(s.dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue // the segment was pruned
		}
		if err != nil {
			return err
		}
		b = b[:bytes.LastIndexByte(b, '\n')+1] // drop a partially written last line
		for matches := 0; len(b) > 0 && matches < limit; {
			begin := bytes.LastIndexByte(b[:len(b)-1], '\n') + 1
			if fn(b[begin : len(b)-1]) {
				matches++
			}
			b = b[:begin]
		}
	}
	return nil
}
