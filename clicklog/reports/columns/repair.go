package columns

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"turnout/internal/durable"
)

const (
	// listFile names the parts, so that a deleted part can be told from an expired one. Its first
	// line is the CRC-32C of the rest. The dot keeps it out of copies and backups.
	listFile = ".parts"
	// damagedPrefix marks the parts in listFile that are known to be damaged.
	damagedPrefix = "!"
	// madeSuffix is added to the directory's name for an empty file, which records that it had parts.
	madeSuffix = ".made"

	// These suffixes of the directory's name are used while parts are replaced.
	stagedSuffix = ".tmp"
	oldSuffix    = ".old"
)

func listChecksum(names string) string {
	return fmt.Sprintf("%08x", crc32.Checksum([]byte(names), castagnoli))
}

// writeList records that the directory should have the given parts. If that fails, as on a full disk,
// it deletes the outdated list.
func (s *Store) writeList(parts []PartName) {
	var names strings.Builder
	for _, n := range parts {
		if s.Damaged(n) {
			names.WriteString(damagedPrefix)
		}
		if n != (PartName{}) {
			names.WriteString(n.file() + "\n")
		}
	}
	path := filepath.Join(s.dir, listFile)
	if durable.Write(path, []byte(listChecksum(names.String())+"\n"+names.String())) != nil {
		_ = durable.Remove(path) // If this fails too, no part can be deleted either.
		return
	}
	_ = os.WriteFile(s.dir+madeSuffix, nil, 0o600) // The next call tries again.
}

// SaveDamage records which parts are known to be damaged, for the next [OpenStore]. It must not be
// called concurrently with Write.
func (s *Store) SaveDamage() { s.writeList(append(s.Parts(), s.open)) }

// WasDeleted reports whether dir has had parts, and is gone.
func WasDeleted(dir string) bool {
	exists := func(path string) bool {
		_, err := os.Stat(path)
		return !errors.Is(err, fs.ErrNotExist)
	}
	return !exists(dir) && !exists(dir+oldSuffix) && exists(dir+madeSuffix)
}

// Recreate creates dir with one damaged part, which stands for all rows up to the given log offset and
// time.
func Recreate(dir string, next uint64, last Slot) error {
	n := PartName{Number: 1, Next: next, First: last - min(last, RetentionDays*slotsPerDay), Last: last}
	return errors.Join(durable.MakeDir(dir), durable.Write(filepath.Join(dir, n.file()), nil))
}

// addMissing adds the listed parts that have no file, as damaged parts, and updates the list.
func (s *Store) addMissing() {
	b, _ := os.ReadFile(filepath.Join(s.dir, listFile)) // Without a list, no part is known to be missing.
	var listed []PartName
	if sum, names, _ := strings.Cut(string(b), "\n"); sum == listChecksum(names) {
		for file := range strings.FieldsSeq(names) {
			file, damaged := strings.CutPrefix(file, damagedPrefix)
			if n, ok := parseName(file); ok {
				listed = append(listed, n)
				if damaged {
					s.damaged.Store(n, true)
				}
			}
		}
	}
	// An older version doesn't update the list when it adds parts and deletes the oldest.
	outdated := len(listed) > 0 && s.Next() > listed[len(listed)-1].Next
	for _, n := range listed {
		i, found := slices.BinarySearchFunc(s.parts, n, func(a, b PartName) int { return cmp.Compare(a.Number, b.Number) })
		if !found && !(outdated && i == 0) {
			s.parts = slices.Insert(s.parts, i, n)
			s.markMissing(n)
		}
	}
	if !slices.Equal(listed, s.parts) {
		s.writeList(s.parts)
	}
}

// markMissing marks a part as damaged. If it has no file, it gets an empty one, so that copies and
// backups show the loss too.
func (s *Store) markMissing(n PartName) {
	s.damaged.Store(n, true)
	if f, err := os.OpenFile(filepath.Join(s.dir, n.file()), os.O_CREATE|os.O_EXCL, 0o600); err == nil {
		_ = f.Close() // Nothing was written.
	}
}

// Damaged reports whether the part is known to be damaged.
func (s *Store) Damaged(n PartName) bool {
	_, damaged := s.damaged.Load(n)
	return damaged
}

// verify checks the checksums of all blobs.
func (p *Part) verify() error {
	for name, c := range p.directory.Columns {
		_, err := p.readBlob(name, c.blob)
		if err == nil && c.Totals != nil {
			_, err = p.readBlob(name, *c.Totals)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Verify reads all of a finished part. The error wraps [ErrCorrupt] if it is damaged.
func (s *Store) Verify(n PartName) error {
	s.rewriteMu.Lock()
	defer s.rewriteMu.Unlock()
	err := s.Read(n, (*Part).verify)
	if err == nil {
		s.damaged.Delete(n)
	} else if errors.Is(err, fs.ErrNotExist) && slices.Contains(s.Parts(), n) {
		s.markMissing(n)
	}
	return err
}

// VerifyOpen is like [Store.Verify] for the saved version of the part that is being filled. It must not
// be called concurrently with Write.
func (s *Store) VerifyOpen() error {
	if s.open == (PartName{}) {
		return nil
	}
	return readFile(filepath.Join(s.dir, s.open.file()), (*Part).verify)
}

// Content returns the file of a finished part.
func (s *Store) Content(n PartName) ([]byte, error) {
	return os.ReadFile(filepath.Join(s.dir, n.file()))
}

// Hold calls fn, and keeps finished parts from being deleted or replaced meanwhile.
func (s *Store) Hold(fn func() error) error {
	s.rewriteMu.Lock()
	defer s.rewriteMu.Unlock()
	return fn()
}

// Stage stores and verifies a part of another copy, for [Store.Replace]. The caller must call
// [Store.DiscardStaged] in the end.
func (s *Store) Stage(n PartName, r io.Reader, size int64) error {
	if err := durable.MakeDir(s.dir + stagedSuffix); err != nil {
		return err
	}
	if err := durable.Replace(s.stagedPath(n), func(f *os.File) error {
		_, err := io.CopyN(f, r, size)
		return err
	}); err != nil {
		return err
	}
	return readFile(s.stagedPath(n), (*Part).verify)
}

func (s *Store) stagedPath(n PartName) string {
	return filepath.Join(s.dir+stagedSuffix, "staged-"+n.file())
}

// DiscardStaged deletes the temporary files of a replacement, and undoes it if it was interrupted.
func (s *Store) DiscardStaged() error {
	if _, err := os.Stat(s.dir); errors.Is(err, fs.ErrNotExist) {
		if err := durable.Rename(s.dir+oldSuffix, s.dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return errors.Join(os.RemoveAll(s.dir+oldSuffix), os.RemoveAll(s.dir+stagedSuffix))
}

// Replace atomically replaces the parts from the log offset from up to the offset to with staged parts.
// This includes the saved version of the part that is being filled. The later parts are renumbered. Like
// Prune, Replace must not be called concurrently with Write and Seal.
func (s *Store) Replace(from, to uint64, staged []PartName) error {
	s.rewriteMu.Lock()
	defer s.rewriteMu.Unlock()
	var parts, damaged []PartName
	dir := s.dir + stagedSuffix
	errs := []error{durable.MakeDir(s.dir), durable.MakeDir(dir)}
	add := func(n PartName, path string, move func(from, to string) error) {
		if len(parts) > 0 {
			n.Number = parts[len(parts)-1].Number + 1
		}
		parts, errs = append(parts, n), append(errs, move(path, filepath.Join(dir, n.file())))
	}
	keep := func(n PartName) {
		if s.Damaged(n) {
			s.markMissing(n)
		}
		add(n, filepath.Join(s.dir, n.file()), os.Link)
		if s.Damaged(n) {
			damaged = append(damaged, parts[len(parts)-1])
		}
	}
	old := s.Parts()
	for ; len(old) > 0 && old[0].Next <= from; old = old[1:] {
		keep(old[0])
	}
	for _, n := range staged {
		add(n, s.stagedPath(n), os.Rename)
	}
	for _, n := range append(old, s.open) {
		if n.Next > to {
			keep(n)
		}
	}
	if err := errors.Join(append(errs, durable.SyncDir(dir))...); err != nil {
		return err
	}
	if err := os.Rename(s.dir, s.dir+oldSuffix); err != nil {
		return err
	}
	if err := os.Rename(dir, s.dir); err != nil {
		return errors.Join(err, s.DiscardStaged())
	}
	_ = durable.SyncDir(filepath.Dir(s.dir)) // The new files are in use, so the caller must go on.
	defer s.writeList(parts)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open.Next > to {
		s.parts, s.open = parts[:len(parts)-1], parts[len(parts)-1]
	} else {
		s.parts, s.open = parts, PartName{}
	}
	s.measured = 0
	s.damaged.Clear()
	for _, n := range damaged {
		s.damaged.Store(n, true)
	}
	return nil
}
