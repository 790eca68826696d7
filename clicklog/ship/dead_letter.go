package ship

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/internal/durable"
)

// errDeadLetter indicates that a line in a dead letter file is damaged.
var errDeadLetter = errors.New("dead letter is damaged")

// A deadLetter is a record that a sink rejected permanently. It is stored as one line of JSON.
type deadLetter struct {
	Offset  clicklog.Offset `json:"offset"`
	Node    string          `json:"node"`
	Time    time.Time       `json:"time"` // time of the rejection
	Reason  string          `json:"reason"`
	Record  json.RawMessage `json:"record,omitempty"` // the record in readable form; omitted if it can't be decoded
	Payload []byte          `json:"payload"`          // the binary record that a redrive sends, in base64
	Sum     string          `json:"crc32c"`           // checksum of Payload
}

// append fills in l.Sum and l.Record, truncates l.Reason, and appends l to dst as a line of JSON.
func (l *deadLetter) append(dst []byte) ([]byte, error) {
	l.Sum, l.Reason = checksum(l.Payload), l.Reason[:min(len(l.Reason), maxReason)]
	record, err := click.AppendRecordJSON(nil, l.Node, uint64(l.Offset), l.Payload)
	l.Record = record
	if err != nil {
		l.Record = nil
	}
	line := bytes.NewBuffer(dst)
	e := json.NewEncoder(line)
	e.SetEscapeHTML(false) // Keep the "&" in URLs readable.
	if err := e.Encode(l); err != nil {
		return dst, fmt.Errorf("encode dead letter: %w", err)
	}
	return line.Bytes(), nil
}

func decodeDeadLetter(line []byte) (deadLetter, error) {
	var l deadLetter
	if err := json.Unmarshal(line, &l); err != nil {
		return deadLetter{}, fmt.Errorf("%w: %w", errDeadLetter, err)
	}
	if l.Sum != checksum(l.Payload) || l.Offset < 1 {
		return deadLetter{}, fmt.Errorf("%w: its checksum is wrong", errDeadLetter)
	}
	return l, nil
}

// deadLetters is the dead letter file of one sink. Its methods are safe for concurrent use.
//
// A letter is only current if the sink's position marks its record as dead. Any other letter is
// left over from before a rewind or a redrive, and its record is either waiting to be resent or has
// been delivered. The letters of delivered records are removed when the file is next rewritten.
type deadLetters struct {
	path string
	mu   sync.Mutex // guards the file
}

// add appends the letters to the file and syncs it. If that fails, it truncates the file to its
// previous size.
func (d *deadLetters) add(list []deadLetter) (err error) {
	if len(list) == 0 {
		return nil
	}
	var lines []byte
	for i := range list {
		if lines, err = list[i].append(lines); err != nil {
			return err
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	f, err := os.OpenFile(d.path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return fmt.Errorf("write dead letters: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	size, prefix, err := checkTail(f)
	if err != nil {
		return fmt.Errorf("write dead letters: %w", err)
	}
	if _, err = f.Write(append(prefix, lines...)); err == nil {
		err = f.Sync()
	}
	if err == nil && size == 0 {
		err = durable.SyncDir(filepath.Dir(d.path))
	}
	if err != nil {
		return fmt.Errorf("write dead letters: %w", errors.Join(err, f.Truncate(size)))
	}
	return nil
}

// checkTail returns the size of f and the prefix to write before the next line. The prefix is a
// newline if a crash left an incomplete line, and empty otherwise.
func checkTail(f *os.File) (size int64, prefix []byte, err error) {
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return 0, nil, err
	}
	var last [1]byte
	if _, err := f.ReadAt(last[:], info.Size()-1); err != nil {
		return 0, nil, err
	}
	if last[0] != '\n' {
		prefix = []byte{'\n'}
	}
	return info.Size(), prefix, nil
}

// maxDeadLetter limits the length of a line in bytes. A line holds a record in base64, the same
// record as JSON, and a reason of up to maxReason bytes. JSON escaping can expand one byte to six.
const (
	maxDeadLetter = 128 << 10
	maxReason     = 4 << 10
)

// scan calls the function each for every letter that is currently in the file, in order, and stops
// at the first error. It returns the number of damaged lines. A missing file counts as empty. The
// file may be written concurrently.
func (d *deadLetters) scan(each func(deadLetter) error) (damaged int, err error) {
	d.mu.Lock()
	f, size, err := d.openLocked()
	d.mu.Unlock()
	if err != nil {
		return 0, ignore(err, fs.ErrNotExist)
	}
	defer f.Close()
	return scanDeadLetters(io.LimitReader(f, size), each)
}

func (d *deadLetters) openLocked() (*os.File, int64, error) {
	f, err := os.Open(d.path)
	if err != nil {
		return nil, 0, fmt.Errorf("read dead letters: %w", err)
	}
	info, err := f.Stat()
	if err != nil {
		f.Close()
		return nil, 0, fmt.Errorf("read dead letters: %w", err)
	}
	return f, info.Size(), nil
}

func scanDeadLetters(r io.Reader, each func(deadLetter) error) (damaged int, err error) {
	in := bufio.NewReaderSize(r, maxDeadLetter)
	for {
		line, err := in.ReadSlice('\n')
		tooLong := false
		for errors.Is(err, bufio.ErrBufferFull) {
			tooLong = true
			_, err = in.ReadSlice('\n')
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return damaged, fmt.Errorf("read dead letters: %w", err)
		}
		if line = bytes.TrimSpace(line); tooLong || len(line) > 0 {
			l, bad := decodeDeadLetter(line)
			if tooLong || bad != nil {
				damaged++
			} else if err := each(l); err != nil {
				return damaged, err
			}
		}
		if err != nil {
			return damaged, nil
		}
	}
}

// filter rewrites the file, retaining only the letters for which keep returns true and dropping
// duplicates. It removes the file if no letters remain. If the old file has damaged lines, it is
// preserved under another name.
func (d *deadLetters) filter(keep func(clicklog.Offset) bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	old, _, err := d.openLocked()
	if err != nil {
		return ignore(err, fs.ErrNotExist)
	}
	defer old.Close()
	kept := 0
	err = durable.Replace(d.path, func(f *os.File) error {
		var damaged int
		if kept, damaged, err = copyDeadLetters(f, old, keep); err != nil || damaged == 0 {
			return err
		}
		return keepBrokenCopy(d.path)
	})
	if err == nil && kept == 0 {
		err = os.Remove(d.path)
	}
	if err != nil {
		return fmt.Errorf("rewrite dead letters: %w", err)
	}
	return nil
}

// keepBrokenCopy creates a hard link to the file at path with the suffix ".broken", unless an
// earlier attempt has already done so.
func keepBrokenCopy(path string) error {
	own, err := os.Stat(path)
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(filepath.Dir(path))
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), filepath.Base(path)+brokenSuffix) {
			continue
		}
		if aside, err := e.Info(); err == nil && os.SameFile(own, aside) {
			return nil
		}
	}
	return os.Link(path, brokenName(path))
}

// copyDeadLetters copies the letters for which keep returns true from r to w, omitting duplicates.
func copyDeadLetters(w io.Writer, r io.Reader, keep func(clicklog.Offset) bool) (kept, damaged int, err error) {
	seen := map[clicklog.Offset]bool{}
	out := bufio.NewWriter(w)
	var line []byte
	damaged, err = scanDeadLetters(r, func(l deadLetter) error {
		if seen[l.Offset] || !keep(l.Offset) {
			return nil
		}
		seen[l.Offset] = true
		var err error
		if line, err = l.append(line[:0]); err != nil {
			return err
		}
		_, err = out.Write(line)
		return err
	})
	return len(seen), damaged, errors.Join(err, out.Flush())
}

// ignore returns nil if err matches target, and err otherwise.
func ignore(err, target error) error {
	if errors.Is(err, target) {
		return nil
	}
	return err
}
