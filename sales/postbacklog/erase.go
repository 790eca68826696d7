package postbacklog

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"regexp"

	"turnout/internal/durable"
)

// Erase deletes the postbacks that mention any of the given click IDs, which must be in lower case,
// and returns their number. A postback is deleted whole, because any of its parameters and its
// sender's address may be personal. The conversions that the postbacks created are not affected.
func (l *Log) Erase(clickIDs []string) (deleted int, err error) {
	if len(clickIDs) == 0 {
		return 0, nil
	}
	m := idMatcher{ids: map[string]bool{}, lengths: map[int]bool{}}
	for _, id := range clickIDs {
		m.ids[id], m.lengths[len(id)] = true, true
	}
	l.flush()
	for _, s := range []*segmentLog{&l.refused, &l.accepted} {
		names, err := s.segments()
		if err != nil {
			return deleted, err
		}
		for _, name := range names {
			l.diskMu.Lock()
			n, err := s.deleteLines(name, m.mentions)
			l.diskMu.Unlock()
			deleted += n
			if err != nil {
				return deleted, err
			}
		}
	}
	return deleted, nil
}

// An idMatcher finds click IDs in text.
type idMatcher struct {
	ids     map[string]bool
	lengths map[int]bool // lengths of the IDs
}

// idCharacters matches text that is long enough to contain a click ID.
var idCharacters = regexp.MustCompile(`[0-9a-v]{26,}`)

// mentions reports whether line contains one of the IDs, in any parameter and in any case.
func (m idMatcher) mentions(line []byte) bool {
	for _, run := range idCharacters.FindAll(bytes.ToLower(line), -1) {
		for length := range m.lengths {
			for i := 0; i+length <= len(run); i++ {
				if m.ids[string(run[i:i+length])] {
					return true
				}
			}
		}
	}
	return false
}

// deleteLines removes the matching lines from the named segment, and returns their number.
func (s *segmentLog) deleteLines(name string, matches func(line []byte) bool) (deleted int, err error) {
	path := filepath.Join(s.dir, name)
	text, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return 0, nil // The segment was pruned.
	}
	if err != nil {
		return 0, err
	}
	kept := make([]byte, 0, len(text))
	for line := range bytes.Lines(text) {
		if matches(line) {
			deleted++
		} else {
			kept = append(kept, line...)
		}
	}
	if deleted == 0 {
		return 0, nil
	}
	if name == s.name {
		_ = s.close() // The file is unbuffered. The next append starts a new segment.
	}
	return deleted, durable.Write(path, kept)
}
