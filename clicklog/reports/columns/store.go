package columns

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"turnout/internal/durable"
)

// RetentionDays is the number of days for which parts are kept. The most recent RetentionDays days
// with data are always kept, regardless of their age.
const RetentionDays = 400

const slotsPerDay = Slot(24 * 60 * 60 / slotSeconds)

// A PartName identifies a part and describes its contents. All fields are encoded in the file name.
type PartName struct {
	Number uint64 // sequence number, starting at 1
	Next   uint64 // log offset after the part's last record
	Gap    int    // 1 if records were lost just before the part, otherwise 0
	First  Slot
	Last   Slot
}

// End returns the time at which the part's last quarter hour ends.
func (n PartName) End() time.Time { return n.Last.Time().Add(SlotLength) }

const (
	nameFormat = "%08d-%d-%d-%d-%d"
	suffix     = ".columns"
)

func (n PartName) file() string {
	return fmt.Sprintf(nameFormat+suffix, n.Number, n.Next, n.Gap, n.First, n.Last)
}

func parseName(file string) (n PartName, ok bool) {
	_, err := fmt.Sscanf(file, nameFormat+suffix, &n.Number, &n.Next, &n.Gap, &n.First, &n.Last)
	return n, err == nil && n.file() == file && n.First <= n.Last
}

// A Store manages the parts in a directory. Write, Seal and Prune must be called from one goroutine
// at a time; the other methods may be called concurrently.
type Store struct {
	dir string

	rewriteMu sync.Mutex // held by Erase, Prune and Replace, so that a deleted part doesn't reappear
	damaged   sync.Map   // set of the PartNames that are known to be damaged

	mu    sync.Mutex
	parts []PartName // finished parts, oldest first
	open  PartName   // last saved version of the part being filled, or zero

	maxBytes int64  // limit on the size of the finished parts, or 0 for none
	measured uint64 // number of the newest part when Prune last checked that limit
}

// OpenStore opens the column files in dir. The directory need not exist; [Store.Write] creates it.
// All existing files are treated as finished, so the next Write starts a new file.
func OpenStore(dir string) (*Store, error) {
	s := &Store{dir: dir}
	if err := s.DiscardStaged(); err != nil && !errors.Is(err, syscall.EROFS) {
		return nil, fmt.Errorf("open the clicks' columns: %w", err)
	}
	entries, err := os.ReadDir(dir) // sorted by name, and so by part number
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("open the clicks' columns: %w", err)
	}
	for _, e := range entries {
		// A crash during a write leaves a temporary file, which pruning and erasures would miss.
		if e.Type().IsRegular() && strings.HasSuffix(e.Name(), suffix+".tmp") {
			if err := durable.Remove(filepath.Join(dir, e.Name())); err != nil && !errors.Is(err, syscall.EROFS) {
				return nil, fmt.Errorf("open the clicks' columns: %w", err)
			}
		}
		n, ok := parseName(e.Name())
		if !ok {
			continue
		}
		last := len(s.parts) - 1
		if last < 0 || s.parts[last].Number != n.Number {
			s.parts = append(s.parts, n)
			continue
		}
		// A crash during Write left two versions of the same part. Keep the newer version.
		stale := s.parts[last]
		s.parts[last] = n
		if stale.Next > n.Next {
			s.parts[last], stale = stale, n
		}
		if err := durable.Remove(filepath.Join(dir, stale.file())); err != nil && !errors.Is(err, syscall.EROFS) {
			return nil, fmt.Errorf("open the clicks' columns: %w", err)
		}
	}
	s.addMissing()
	return s, nil
}

// Parts returns the names of the finished parts, oldest first.
func (s *Store) Parts() []PartName {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.parts)
}

// Next returns the log offset after the last finished part, or 1 if there are no parts.
func (s *Store) Next() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.parts) == 0 {
		return 1
	}
	return s.parts[len(s.parts)-1].Next
}

// Write saves the rows of b as a part. It replaces the file from the previous Write, unless
// [Store.Seal] has been called since. next is the log offset after the part's last record. gap
// specifies that records were lost just before the part. If final is true, the part won't be
// written again, so it is saved with totals.
func (s *Store) Write(b *Builder, next uint64, gap, final bool) error {
	n := PartName{Number: 1, Next: next}
	if gap {
		n.Gap = 1
	}
	n.First, n.Last = b.Slots()
	s.mu.Lock()
	previous := s.open
	if len(s.parts) > 0 {
		n.Number = s.parts[len(s.parts)-1].Number + 1
	}
	s.mu.Unlock()
	err := durable.MakeDir(s.dir)
	if err == nil {
		err = durable.Write(filepath.Join(s.dir, n.file()), b.Encode(final))
	}
	if err == nil && previous != n && previous != (PartName{}) {
		err = durable.Remove(filepath.Join(s.dir, previous.file()))
	}
	if err != nil {
		return fmt.Errorf("save the clicks' columns: %w", err)
	}
	s.writeList(append(s.Parts(), n))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open = n
	return nil
}

// Seal marks the most recently written part as finished and adds it to [Store.Parts]. The next
// Write starts a new part.
func (s *Store) Seal() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.parts = append(s.parts, s.open)
	s.open = PartName{}
}

// Read opens the named part and calls fn with it. The part's memory is reused after fn returns, so
// fn may only retain dictionary values and the result of [Part.Visitors]. If the part has been
// pruned, Read returns nil without calling fn. The error wraps [ErrCorrupt] if the part is damaged,
// missing or has just been replaced.
func (s *Store) Read(n PartName, fn func(*Part) error) error {
	err := readFile(filepath.Join(s.dir, n.file()), fn)
	missing := errors.Is(err, fs.ErrNotExist)
	if missing {
		if parts := s.Parts(); len(parts) > 0 && n.Number < parts[0].Number {
			return nil
		}
	}
	if missing || errors.Is(err, syscall.EIO) {
		err = fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	if errors.Is(err, ErrCorrupt) {
		s.damaged.Store(n, true)
	}
	return err
}

func readFile(path string, fn func(*Part) error) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("read the clicks' columns: %w", err)
	}
	defer f.Close()
	fi, err := f.Stat()
	if err != nil {
		return fmt.Errorf("read the clicks' columns: %w", err)
	}
	p, err := Open(f, fi.Size())
	if err == nil {
		p.arena = arenas.Get().(*arena)
		err = fn(p)
		p.arena.release()
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", f.Name(), err)
	}
	return nil
}

// SetMaxBytes limits the total size of the finished parts. The next call of [Store.Prune] enforces
// the limit. Like Prune, it must not be called concurrently with Write and Seal.
func (s *Store) SetMaxBytes(n int64) { s.maxBytes, s.measured = n, 0 }

// Size returns the total size of the finished parts in bytes.
func (s *Store) Size() (total int64) {
	for _, n := range s.Parts() {
		total += s.sizeOf(n)
	}
	return total
}

// sizeOf returns the size of a part's file, or 0 if the file can't be examined.
func (s *Store) sizeOf(n PartName) int64 {
	info, err := os.Stat(filepath.Join(s.dir, n.file()))
	if err != nil {
		return 0
	}
	return info.Size()
}

// excess returns how many of the oldest parts must be deleted so that the others fit in s.maxBytes.
// The newest part is never among them, because its name records the position in the log.
func (s *Store) excess(parts []PartName) int {
	if s.maxBytes == 0 || len(parts) == 0 || parts[len(parts)-1].Number == s.measured {
		return 0
	}
	var total int64
	for i, n := range slices.Backward(parts) {
		if total += s.sizeOf(n); total > s.maxBytes {
			return min(i+1, len(parts)-1)
		}
	}
	s.measured = parts[len(parts)-1].Number
	return 0
}

// Prune deletes the parts that are more than [RetentionDays] days older than now, except for the
// newest RetentionDays days that have parts, because the clock may be years ahead. If the remaining
// parts exceed the limit set with [Store.SetMaxBytes], it also deletes the oldest of those.
func (s *Store) Prune(now Slot) error {
	s.rewriteMu.Lock()
	defer s.rewriteMu.Unlock()
	parts := s.Parts()
	keep := len(parts)
	days := 0
	day := Slot(0)
	for i, n := range slices.Backward(parts) {
		if d := n.Last/slotsPerDay + 1; d != day {
			days, day = days+1, d
		}
		if days > RetentionDays && n.Last/slotsPerDay+RetentionDays < now/slotsPerDay {
			break
		}
		keep = i
	}
	if keep = max(keep, s.excess(parts)); keep == 0 {
		return nil
	}
	// The parts are unlisted first, so that neither a query nor the next start takes them for lost.
	s.writeList(append(parts[keep:], s.open))
	for i, n := range parts[:keep] {
		s.setParts(parts[i+1:])
		if err := durable.Remove(filepath.Join(s.dir, n.file())); err != nil {
			s.setParts(parts[i:])
			return fmt.Errorf("throw away old columns: %w", err)
		}
	}
	return nil
}

func (s *Store) setParts(parts []PartName) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.parts = parts
}
