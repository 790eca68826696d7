package ship

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"turnout/clicklog"
	"turnout/internal/durable"
)

// errCursor indicates that a cursor file is damaged or belongs to another sink or log.
var errCursor = errors.New("cursor file is unusable")

const cursorVersion = 1

// A cursor is the persistent state of a sink. The cursor file has two lines: the cursor as JSON,
// and the checksum of the first line. The fields from Start onward are documented in the position
// type.
type cursor struct {
	Version    int             `json:"version"`
	Name       string          `json:"name"`
	Log        string          `json:"log"` // ID of the log; empty in files from older versions
	URL        string          `json:"url"` // with secrets redacted
	Type       Type            `json:"type,omitempty"`
	Paused     bool            `json:"paused"`
	Start      clicklog.Offset `json:"start"`
	Next       clicklog.Offset `json:"next"`
	Clicks     uint64          `json:"clicks"`
	Skipped    uint64          `json:"skipped"`
	Known      bool            `json:"known"`
	Marks      []mark          `json:"marks"`
	Sent       spans           `json:"sent,omitempty"`
	Generation uint64          `json:"lineage"` // generation of the matching progress file, or 0 for none
}

func (c *cursor) position() position {
	return position{start: c.Start, next: c.Next, clicks: c.Clicks, skipped: c.Skipped, known: c.Known, marks: c.Marks, sent: c.Sent, generation: c.Generation}
}

func encodeCursor(name, log, url string, t Type, paused bool, p *position) ([]byte, error) {
	line, err := json.Marshal(&cursor{
		Version: cursorVersion, Name: name, Log: log, URL: url, Type: t, Paused: paused,
		Start: p.start, Next: p.next, Clicks: p.clicks, Skipped: p.skipped, Known: p.known, Marks: p.marks, Sent: p.sent, Generation: p.generation,
	})
	if err != nil {
		return nil, fmt.Errorf("encode cursor: %w", err)
	}
	return fmt.Appendf(line, "\n%s\n", checksum(line)), nil
}

func decodeCursor(b []byte) (cursor, error) {
	line, sum, _ := bytes.Cut(b, []byte("\n"))
	if string(sum) != checksum(line)+"\n" {
		return cursor{}, fmt.Errorf("%w: its checksum is wrong", errCursor)
	}
	var c cursor
	if err := json.Unmarshal(line, &c); err != nil {
		return cursor{}, fmt.Errorf("%w: %w", errCursor, err)
	}
	if c.Version != cursorVersion {
		return cursor{}, fmt.Errorf("%w: version %d, want %d", errCursor, c.Version, cursorVersion)
	}
	p := c.position()
	if err := p.validate(); err != nil {
		return cursor{}, fmt.Errorf("%w: %w", errCursor, err)
	}
	return c, nil
}

func checksum(b []byte) string {
	return fmt.Sprintf("%08x", crc32c(b))
}

func crc32c(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// paths holds the paths of a sink's directory and files.
type paths struct{ dir, cursor, progress, deadLetters string }

const (
	cursorSuffix     = ".json"
	progressSuffix   = ".ack"
	deadLetterSuffix = ".dead.ndjson"
	brokenSuffix     = ".broken"
)

func pathsOf(logDir, name string) paths {
	dir := filepath.Join(logDir, "sinks")
	base := filepath.Join(dir, name)
	return paths{dir: dir, cursor: base + cursorSuffix, progress: base + progressSuffix, deadLetters: base + deadLetterSuffix}
}

// CheckName returns an error unless name is a valid sink name: 1 to 64 ASCII letters, digits,
// underscores or hyphens.
func CheckName(name string) error {
	if !regexp.MustCompile(`^[a-zA-Z0-9_-]{1,64}$`).MatchString(name) {
		return fmt.Errorf("sink name %q: want 1 to 64 letters, digits, _ or -", name)
	}
	return nil
}

// loadCursor reads the cursor file at path. The error wraps fs.ErrNotExist if there is no file, and
// errCursor if the file is damaged or belongs to another sink or log.
func loadCursor(path, name, log string) (cursor, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return cursor{}, fmt.Errorf("read cursor: %w", err)
	}
	c, err := decodeCursor(b)
	switch {
	case err != nil:
	case c.Name != name:
		err = fmt.Errorf("%w: it belongs to sink %q", errCursor, c.Name)
	case c.Log != "" && c.Log != log:
		err = fmt.Errorf("%w: it belongs to another click log", errCursor)
	}
	return c, err
}

// cursorNames returns the names of the sinks that have a cursor file.
func cursorNames(logDir string) ([]string, error) {
	entries, err := os.ReadDir(pathsOf(logDir, "").dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list cursors: %w", err)
	}
	var names []string
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), cursorSuffix); ok && CheckName(name) == nil {
			names = append(names, name)
		}
	}
	return names, nil
}

// load initializes the position from the sink's cursor and progress files, or creates a new
// position. It returns the offset at which shipping would resume if the process restarted before
// the next save.
func (s *Shipper) load() (saved clicklog.Offset, err error) {
	c, err := loadCursor(s.paths.cursor, s.o.Name, s.o.Log.ID())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if err := s.setOrphansAside(); err != nil {
			return 0, err
		}
		switch {
		case s.o.start > 0:
			s.pos = newPosition(s.o.start)
		case s.o.FromNow:
			s.pos = newPosition(s.o.Log.Durable() + 1)
		default:
			s.pos = newPosition(max(s.o.Log.Oldest(), 1))
		}
	case err != nil:
		// I/O errors are handled this way too, because one sink must not keep the node from serving
		// visitors.
		aside, failed := s.setAside()
		if failed != nil {
			return 0, failed
		}
		s.pos, s.paused = newPosition(max(s.o.Log.Oldest(), 1)), c.Paused
		s.o.Logger.Error("a sink's cursor is damaged, unreadable or from another log, and was set aside; starting over from the oldest record, expect duplicates",
			"error", err, "path", aside, "offset", s.pos.next)
	default:
		saved = c.Next
		s.applyProgress(&c)
		s.pos, s.paused = c.position(), c.Paused
		err = s.checkLogEnd()
		return min(saved, s.pos.next), err
	}
	return s.pos.next, nil
}

// applyProgress advances c to the position in the progress file, if the file matches c. A mismatch
// is common, and only means that some records are sent again.
func (s *Shipper) applyProgress(c *cursor) {
	p, err := loadProgress(s.paths.progress)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		s.o.Logger.Debug("a sink's progress file is ignored", "error", err, "path", s.paths.progress)
	case !c.applyProgress(p, s.o.Log.Durable()+1):
		s.o.Logger.Debug("a sink's progress file does not belong to its cursor", "progress", p.next, "cursor", c.Next)
	}
}

// checkLogEnd discards the cursor if it is past the end of the log, and continues at the log's end.
// In that case the log has been replaced or truncated, so the old cursor would skip new records
// that were never shipped.
func (s *Shipper) checkLogEnd() error {
	end := s.o.Log.Durable() + 1
	if s.pos.next <= end {
		return nil
	}
	aside, err := s.setAside()
	if err != nil {
		return err
	}
	s.o.Logger.Error("a sink's cursor is ahead of the click log, so it is from another log; continuing at the end of the log",
		"cursor", s.pos.next, "offset", end, "path", aside)
	s.pos = newPosition(end)
	return nil
}

// setOrphansAside is called for a sink that has no cursor file. It renames any dead letter file
// that was left behind.
func (s *Shipper) setOrphansAside() error {
	if _, err := os.Lstat(s.paths.deadLetters); err != nil {
		return nil
	}
	aside := brokenName(s.paths.deadLetters)
	if _, err := s.setAside(); err != nil {
		return err
	}
	s.o.Logger.Error("a sink has dead letters but no cursor; they were set aside, and the sink starts over", "path", aside)
	return nil
}

// setAside renames the cursor file and returns its new name. It also renames the dead letter file,
// which can't be used without the cursor's list of dead records.
func (s *Shipper) setAside() (cursor string, err error) {
	cursor = brokenName(s.paths.cursor)
	for from, to := range map[string]string{s.paths.cursor: cursor, s.paths.deadLetters: brokenName(s.paths.deadLetters)} {
		if err := ignore(os.Rename(from, to), fs.ErrNotExist); err != nil {
			return "", fmt.Errorf("set aside: %w", err)
		}
	}
	return cursor, nil
}

// brokenName returns an unused name under which an unusable file can be preserved. Earlier files
// are never overwritten, because dead letters may be the only copy of their clicks.
func brokenName(path string) string {
	name := path + brokenSuffix
	for i := 2; ; i++ {
		if _, err := os.Lstat(name); err != nil {
			return name
		}
		name = fmt.Sprintf("%s%s%d", path, brokenSuffix, i)
	}
}

// save writes the cursor file, and then allows the log to delete the records before the cursor. If
// writing fails, save logs the failure and returns an error that wraps ErrUnsaved.
func (s *Shipper) save() error {
	s.saving.Lock()
	defer s.saving.Unlock()
	s.mu.Lock()
	pos, paused := s.pos, s.paused
	pos.marks = slices.Clone(pos.marks)
	s.dirty = false
	s.saveNow = false
	s.savedAt = s.o.Now()
	s.mu.Unlock()

	b, err := encodeCursor(s.o.Name, s.o.Log.ID(), s.o.Sink.String(), s.o.Type, paused, &pos)
	if err == nil {
		err = os.MkdirAll(s.paths.dir, 0o700)
	}
	if err == nil {
		err = durable.Write(s.paths.cursor, b)
	}
	s.mu.Lock()
	// Measure the interval from the end of the save, so that a slow disk still leaves time for
	// shipping.
	s.savedAt = s.o.Now()
	wasFailing := s.saveFailed
	s.saveFailed = err != nil
	s.dirty = s.dirty || err != nil
	if err == nil {
		s.savedGeneration = pos.generation
	}
	s.mu.Unlock()
	if err != nil {
		if !wasFailing {
			s.o.Logger.Error("can't save a sink's cursor; records shipped from now on may be repeated after a crash", "error", err)
		}
		return fmt.Errorf("%w: save cursor: %w", ErrUnsaved, err)
	}
	if wasFailing {
		s.o.Logger.Info("saving a sink's cursor works again")
	}
	s.o.Log.SetAcked(s.o.Name, pos.next-1)
	return nil
}
