package clicklog

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
)

// A state holds the log's persistent metadata. The state file has two lines: this struct as JSON,
// and the checksum of the first line.
type state struct {
	Version int    `json:"version"`
	Log     string `json:"log"`   // the log's ID, in hexadecimal
	Run     uint64 `json:"run"`   // number of times the log has been opened
	Clean   bool   `json:"clean"` // whether the log was closed with all records on disk
	Boot    string `json:"boot"`  // the kernel's boot ID during this run
	Ring    string `json:"ring"`  // path of the ring file; empty if this run had no ring
	// RingBytes is the ring's capacity, which bounds the unsynced data of this run.
	RingBytes int64 `json:"ring_bytes"`

	Durable   uint64            `json:"durable"` // lower bound on the durable offset
	Clicks    uint64            `json:"clicks"`  // number of clicks up to and including offset Durable
	Unlogged  uint64            `json:"unlogged"`
	Uncertain uint64            `json:"uncertain"`
	Oldest    uint64            `json:"oldest"`            // records below this offset were deleted by retention
	Dropped   map[string]uint64 `json:"dropped,omitempty"` // number of records deleted before delivery, by sink
	Gaps      []gap             `json:"gaps,omitempty"`    // gaps for which no gap record has been appended yet
	Damaged   spanSet           `json:"damaged,omitempty"` // damaged records that have already been reported

	GapRecords []Offset `json:"gap_records,omitempty"` // offsets of the gap records in the log

	// opened reports whether the state was loaded from the file state.opened, in which case it may
	// be out of date.
	opened bool
}

// A gap is a range of records that are damaged or were deleted before every sink received them.
type gap struct {
	From   uint64 `json:"from"`
	To     uint64 `json:"to"`
	Reason string `json:"reason"`
}

const (
	stateName    = "state"
	openedName   = "state.opened"
	stateVersion = 1
	maxState     = 64 << 20 // ample for a state with maxDamagedSpans ranges
)

var errBadState = errors.New("state file is damaged")

func (s *state) encode() ([]byte, error) {
	s.Version = stateVersion
	line, err := json.Marshal(s)
	if err != nil {
		return nil, fmt.Errorf("encode state: %w", err)
	}
	return fmt.Appendf(line, "\n%08x\n", crc32.Checksum(line, castagnoli())), nil
}

func decodeState(b []byte) (state, error) {
	line, sum, ok := bytes.Cut(b, []byte("\n"))
	if !ok || string(sum) != fmt.Sprintf("%08x\n", crc32.Checksum(line, castagnoli())) {
		return state{}, errBadState
	}
	var s state
	if err := json.Unmarshal(line, &s); err != nil {
		return state{}, fmt.Errorf("%w: %w", errBadState, err)
	}
	if s.Version != stateVersion {
		return state{}, fmt.Errorf("%w: state has version %d, want %d", ErrVersion, s.Version, stateVersion)
	}
	if _, err := s.logID(); err != nil {
		return state{}, err
	}
	return s, nil
}

// clone returns a deep copy of s.
func (s *state) clone() state {
	c := *s
	c.Dropped = maps.Clone(s.Dropped)
	c.Gaps = slices.Clone(s.Gaps)
	c.Damaged = slices.Clone(s.Damaged)
	c.GapRecords = slices.Clone(s.GapRecords)
	return c
}

func (s *state) logID() (id [16]byte, err error) {
	b, err := hex.DecodeString(s.Log)
	if err != nil || len(b) != len(id) {
		return id, fmt.Errorf("%w: log id %q is not 16 bytes in hexadecimal", errBadState, s.Log)
	}
	return [16]byte(b), nil
}

// loadState reads the state from dir, falling back to state.opened. The error wraps fs.ErrNotExist
// if there is no state file, or errBadState if the file is damaged.
func loadState(fsys filesystem, dir string) (state, error) {
	s, err := readState(fsys, filepath.Join(dir, stateName))
	if !errors.Is(err, fs.ErrNotExist) {
		return s, err
	}
	s, err = readState(fsys, filepath.Join(dir, openedName))
	s.Clean, s.opened = false, true
	return s, err
}

func readState(fsys filesystem, path string) (state, error) {
	b, err := readAll(fsys, "read:state", path, maxState)
	if errors.Is(err, errFileTooLarge) {
		return state{}, fmt.Errorf("%w: %w", errBadState, err)
	}
	if err != nil {
		return state{}, err
	}
	return decodeState(b)
}

// markOpened renames the state file to state.opened, which records that the log was not closed
// cleanly. Unlike saveState, it works on a full disk. The next successful saveState supersedes the
// renamed file.
func markOpened(fsys filesystem, dir string) error {
	err := fsys.rename("rename:opened", filepath.Join(dir, stateName), filepath.Join(dir, openedName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // already renamed, or never saved
	}
	if err == nil {
		err = fsys.syncDir("syncdir:opened", dir)
	}
	if err != nil {
		return fmt.Errorf("rename state: %w", err)
	}
	return nil
}

// saveState atomically replaces the state file in dir.
func saveState(fsys filesystem, dir string, s *state) error {
	b, err := s.encode()
	if err != nil {
		return err
	}
	f, err := replaceFile(fsys, "state", filepath.Join(dir, stateName), func(f file) error {
		return f.writeAt("write:state", b, 0)
	})
	if err != nil {
		return fmt.Errorf("save state: %w", err)
	}
	// This file rarely exists. If removing it fails, the new state file takes precedence.
	_ = fsys.remove("remove:opened", filepath.Join(dir, openedName))
	return f.Close()
}

// setAside renames an unusable file by adding brokenSuffix, so that it is kept for inspection.
func setAside(fsys filesystem, path string) error {
	err := fsys.rename("rename:broken", path, path+brokenSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
