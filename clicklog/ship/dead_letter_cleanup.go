package ship

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/internal/durable"
)

// Erase applies e to all dead letters in the log's directory, including those of forgotten sinks
// and those in ".broken" files. A damaged letter that may contain data to be erased is removed
// entirely. Erase returns the number of letters that it changed or removed.
//
// shippers must list all open Shippers of the log. Each discards its unsent batch and reads it from
// the log again.
func Erase(logDir string, shippers []*Shipper, e *click.Eraser) (letters int, err error) {
	for _, s := range shippers {
		s.invalidateBatch()
	}
	dir := pathsOf(logDir, "").dir
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	for _, entry := range entries {
		if !strings.Contains(entry.Name(), ".ndjson") {
			continue
		}
		file := &deadLetters{path: filepath.Join(dir, entry.Name())}
		if i := slices.IndexFunc(shippers, func(s *Shipper) bool { return s.deadLetters.path == file.path }); i >= 0 {
			file = &shippers[i].deadLetters
		}
		n, err := file.erase(e)
		letters += n
		if err != nil {
			return letters, err
		}
	}
	return letters, nil
}

// invalidateBatch makes Run discard its current batch and read it again. If the batch is already in
// flight, it is sent twice.
func (s *Shipper) invalidateBatch() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.epoch++
	s.buffered = bufferedRange{}
	s.wake()
}

func (d *deadLetters) erase(e *click.Eraser) (changed int, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	old, _, err := d.openLocked()
	if err != nil {
		return 0, ignore(err, fs.ErrNotExist)
	}
	defer old.Close()
	if changed, err = eraseLetters(io.Discard, old, e); err != nil || changed == 0 {
		return 0, err
	}
	if _, err := old.Seek(0, io.SeekStart); err != nil {
		return 0, err
	}
	return changed, durable.Replace(d.path, func(f *os.File) error {
		_, err := eraseLetters(f, old, e)
		return err
	})
}

// eraseLetters copies the letters from r to w, applying e to each. Lines that e doesn't affect are
// copied unchanged.
func eraseLetters(w io.Writer, r io.Reader, e *click.Eraser) (changed int, err error) {
	in, out := bufio.NewReader(r), bufio.NewWriter(w)
	for {
		line, err := in.ReadBytes('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return changed, err
		}
		letter, bad := decodeDeadLetter(bytes.TrimSpace(line))
		switch {
		case bad != nil && e.Mentions(line):
			changed++
			line = nil
		case bad == nil && e.Erase(letter.Payload):
			changed++
			letter.Reason = "(erased, because it may have quoted the record)"
			if line, bad = letter.append(nil); bad != nil {
				return changed, bad
			}
		}
		if _, failed := out.Write(line); failed != nil {
			return changed, failed
		}
		if err != nil {
			return changed, out.Flush()
		}
	}
}

// deadLettersInGaps finds records that are missing from the batch but have a dead letter, and
// returns a mark for each. It only considers offsets up to settled. Such records were rejected
// before a rewind and have since been deleted from the log, so the dead letter is the only
// remaining copy.
func (l *loop) deadLettersInGaps(settled clicklog.Offset) (found []mark) {
	next, batch := l.Next(), l.batch.Records
	for len(batch) > 0 && batch[len(batch)-1].Offset > settled {
		batch = batch[:len(batch)-1]
	}
	if len(batch) == 0 || batch[len(batch)-1].Offset < next+clicklog.Offset(len(batch)) {
		return nil // The batch has no gaps.
	}
	_, err := l.deadLetters.scan(func(letter deadLetter) error {
		i, present := slices.BinarySearchFunc(batch, letter.Offset, func(r clicklog.Record, o clicklog.Offset) int { return cmp.Compare(r.Offset, o) })
		if letter.Offset >= next && i < len(batch) && !present {
			found = append(found, mark{From: letter.Offset, To: letter.Offset, Clicks: clickCount(clicklog.Record{Clicks: 1, Payload: letter.Payload}), Dead: true})
		}
		return nil
	})
	if err != nil {
		l.o.Logger.Error("can't read dead letters; those whose records were deleted count as dropped", "error", err)
	}
	slices.SortFunc(found, func(a, b mark) int { return cmp.Compare(a.From, b.From) })
	return slices.Compact(found)
}

// removeRewoundLetters removes the dead letters that a rewind has made obsolete. It does nothing
// until the sink is back at its position from before the rewind and the cursor has been saved.
func (l *loop) removeRewoundLetters() {
	l.mu.Lock()
	caughtUp := l.rewoundFrom > 0 && l.pos.next >= l.rewoundFrom && !l.dirty
	if caughtUp {
		l.rewoundFrom = 0
	}
	l.mu.Unlock()
	if !caughtUp {
		return
	}
	if err := l.removeSettledLetters(); err != nil {
		l.o.Logger.Warn("can't remove resent dead letters; the next redrive will remove them", "error", err)
	}
}

// removeSettledLetters removes the letters whose records have since been delivered.
func (s *Shipper) removeSettledLetters() error {
	s.writingDead.Lock()
	defer s.writingDead.Unlock()
	return s.deadLetters.filter(func(o clicklog.Offset) bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return o >= s.pos.next || s.pos.isDead(o)
	})
}
