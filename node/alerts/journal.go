package alerts

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"turnout/api"
	"turnout/internal/durable"
	"turnout/node/alerts/webhook"
)

const (
	// keepEnded is how long the journal remembers an alert that has ended, and how long the post
	// about its end is retried.
	keepEnded = 48 * time.Hour
	// maxEntries limits the size of the journal. Beyond it, the entries that ended first are
	// forgotten, and new alerts wait until there is space.
	maxEntries = 200

	journalFormat = 1
)

// A journal records which alerts were posted. Each node has a copy, and the copies converge because
// the newest version of each entry wins.
type journal map[key]entry

// An entry is the history of one alert.
type entry struct {
	Alert api.Alert `json:"alert"`
	Ended time.Time `json:"ended,omitzero"`
	// Posted is the last status that the webhook has accepted, or "" if there is none.
	Posted string `json:"posted,omitempty"`
	// Relapses is the number of times in a row that the alert came back soon after its end.
	Relapses int `json:"relapses,omitempty"`
	// Version is the time of the last update in Unix microseconds. It always increases, even if the
	// clock of the updating node is behind.
	Version int64 `json:"version"`
}

func (e *entry) status() string {
	if e.Ended.IsZero() {
		return webhook.Firing
	}
	return webhook.Resolved
}

func (e *entry) expired(now time.Time) bool { return !e.Ended.IsZero() && now.Sub(e.Ended) > keepEnded }

// update stores a new version of e.
func (j journal) update(e entry, now time.Time) {
	k := keyOf(&e.Alert)
	e.Version = max(now.UnixMicro(), j[k].Version+1)
	j[k] = e
}

// merge adds the entries that are newer than the journal's own, and forgets old ones.
func (j journal) merge(entries []entry, now time.Time) {
	for _, e := range entries {
		if k := keyOf(&e.Alert); e.Version > j[k].Version {
			j[k] = e
		}
	}
	j.prune(now, maxEntries)
}

// prune removes the expired entries. It then removes entries that have ended, oldest first, until
// at most limit are left.
func (j journal) prune(now time.Time, limit int) {
	maps.DeleteFunc(j, func(_ key, e entry) bool { return e.expired(now) })
	if len(j) <= limit {
		return
	}
	ended := slices.DeleteFunc(j.entries(), func(e entry) bool { return e.Ended.IsZero() })
	slices.SortStableFunc(ended, func(a, b entry) int { return a.Ended.Compare(b.Ended) })
	for _, e := range ended[:min(len(ended), len(j)-limit)] {
		delete(j, keyOf(&e.Alert))
	}
}

// entries returns all entries, most severe first.
func (j journal) entries() []entry {
	list := slices.Collect(maps.Values(j))
	slices.SortStableFunc(list, func(a, b entry) int { return compareAlerts(&a.Alert, &b.Alert) })
	return list
}

// A journalFile is the JSON document in which a node saves its journal.
type journalFile struct {
	Format  int     `json:"format"`
	Entries []entry `json:"entries"`
}

// load merges the entries of a file into j. A missing file is not an error.
func (j journal) load(path string, now time.Time) error {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var file journalFile
	if err := json.Unmarshal(data, &file); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if file.Format != journalFormat {
		return fmt.Errorf("%s has format %d, want %d", path, file.Format, journalFormat)
	}
	j.merge(file.Entries, now)
	return nil
}

func writeJournal(path string, entries []entry) error {
	data, err := json.Marshal(journalFile{journalFormat, entries})
	if err != nil {
		return err
	}
	return durable.Write(path, data)
}
