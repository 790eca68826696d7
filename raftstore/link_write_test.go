package raftstore

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"turnout/raftstore/link"
)

func TestPutBatch(t *testing.T) {
	s := open(t, testOptions(t, t.TempDir()))
	links := manyLinks(3000)
	r, err := s.PutBatch(t.Context(), links, NotValidated)
	if err != nil || r.Created != len(links) || r.Index != s.AppliedIndex() {
		t.Fatalf("%d created as of %d, %v; want %d as of %d", r.Created, r.Index, err, len(links), s.AppliedIndex())
	}
	changed := *links[7]
	changed.Target = "https://example.com/changed"
	links[7] = &changed
	links = append(links, newLink("new", "https://example.com/"))
	r, err = s.PutBatch(t.Context(), links, NotValidated)
	if err != nil || r.Created != 1 || r.Updated != 1 || r.Unchanged != len(links)-2 || r.Outcomes[7] != OutcomeUpdated || r.Outcomes[3000] != OutcomeCreated {
		t.Errorf("again: %d created, %d updated, %d unchanged, %v", r.Created, r.Updated, r.Unchanged, err)
	}
	if got, _ := find(s, "/go/campaign-0000007"); got != changed.Target {
		t.Errorf("find: %q, want %q", got, changed.Target)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.PutBatch(ctx, manyLinks(10), NotValidated); !errors.Is(err, ErrOutcomeUnknown) || !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v, want ErrOutcomeUnknown", err)
	}
}

// A merge never overwrites a write that was made after the link was read.
func TestMergeBatch(t *testing.T) {
	s := open(t, testOptions(t, t.TempDir()))
	put, err := s.Put(t.Context(), newLink("old", "https://example.com/1"), Precondition{})
	if err != nil {
		t.Fatal(err)
	}
	read := *put.Link
	read.Target = "https://example.com/2"
	blind := *newLink("old", "https://example.com/3")
	r, err := s.MergeBatch(t.Context(), []*link.Link{&blind, newLink("new", "https://example.com/"), &read}, NotValidated)
	if want := []Outcome{OutcomeStale, OutcomeCreated, OutcomeUpdated}; err != nil || !slices.Equal(r.Outcomes, want) {
		t.Errorf("outcomes %v, %v; want %v", r.Outcomes, err, want)
	}
	if r, err = s.MergeBatch(t.Context(), []*link.Link{&blind, &read}, NotValidated); err != nil || r.Outcomes[0] != OutcomeStale || r.Outcomes[1] != OutcomeUnchanged {
		t.Errorf("again: outcomes %v, %v", r.Outcomes, err)
	}
}

// Links are validated again if the settings have changed since the caller validated them.
func TestPutBatchAfterTheSettingsChanged(t *testing.T) {
	s := open(t, testOptions(t, t.TempDir()))
	links := manyLinks(3)
	_, before := s.SettingsWithRevision()
	narrow := link.DefaultSettings()
	narrow.AllowedTargetHosts = []string{"shop.example"}
	if _, err := s.PutSettings(t.Context(), narrow, Precondition{}); err != nil {
		t.Fatal(err)
	}
	if r, err := s.PutBatch(t.Context(), links, before); err == nil || r.Created > 0 {
		t.Errorf("%d created, %v; want none under the new settings", r.Created, err)
	}
	_, now := s.SettingsWithRevision()
	if r, err := s.PutBatch(t.Context(), links, now); err != nil || r.Created != len(links) {
		t.Errorf("%d created, %v; want all of a caller who says that they are valid", r.Created, err)
	}
}

// Sorting a batch into disk order must not change its result.
func TestPutBatchKeepsTheOrderThatMatters(t *testing.T) {
	s := open(t, testOptions(t, t.TempDir()))
	regex := func(slug, target string) *link.Link {
		l := newLink(slug, target)
		l.Match = link.Regex
		return l
	}
	links := []*link.Link{
		newLink("z", "https://example.com/z"),
		regex("^/x.*", "https://example.com/first"),
		newLink("a", "https://example.com/1"),
		regex("^/.*", "https://example.com/second"),
		newLink("a", "https://example.com/2"),
		newLink("z", "https://example.com/z"),
	}
	r, err := s.PutBatch(t.Context(), links, NotValidated)
	want := []Outcome{OutcomeCreated, OutcomeCreated, OutcomeCreated, OutcomeCreated, OutcomeUpdated, OutcomeUnchanged}
	if err != nil || !slices.Equal(r.Outcomes, want) {
		t.Errorf("outcomes %v, %v; want %v", r.Outcomes, err, want)
	}
	for path, want := range map[string]string{"/a": "https://example.com/2", "/xyz": "https://example.com/first", "/else": "https://example.com/second"} {
		if got, _ := find(s, path); got != want {
			t.Errorf("%s: %q, want %q", path, got, want)
		}
	}
}

func TestPartsFitIntoEntries(t *testing.T) {
	links := manyLinks(2000)
	big := newLink("big", "https://example.com/"+strings.Repeat("x", 4000))
	big.Note = strings.Repeat("n", link.MaxNote)
	links = slices.Insert(links, 500, big, big, big, big, big, big, big, big, big, big)
	for len(links) > 0 {
		n := chunkLen(links)
		if size := len(encodeCommand(putLinks{links: links[:n]}, epoch)); n < 1 || size > maxBatchEntry {
			t.Fatalf("a part of %d links has %d bytes, want at most %d", n, size, maxBatchEntry)
		}
		links = links[n:]
	}
}

func TestDiskOrderIsStable(t *testing.T) {
	links := manyLinks(200) // Shorter lists are sorted by insertion, which is always stable.
	var exact, regexes []int
	for i, l := range links {
		if i%3 == 0 {
			l.Match, regexes = link.Regex, append(regexes, i)
		} else {
			l.Slug, exact = "same", append(exact, i)
		}
	}
	if got, want := diskOrder(links), slices.Concat(exact, regexes); !slices.Equal(got, want) {
		t.Errorf("the order is %v, want %v", got, want)
	}
}

func TestSortedBatchesFillTheirPages(t *testing.T) {
	s := open(t, testOptions(t, t.TempDir()))
	for batch := range slices.Chunk(manyLinks(3000), 1000) {
		if _, err := s.PutBatch(t.Context(), batch, NotValidated); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.linksDB.view(func(tx *bbolt.Tx) error {
		if stats := bucketLinks.of(tx).Stats(); 100*stats.LeafInuse/stats.LeafAlloc < 70 {
			t.Errorf("the links use %d of %d bytes, want at least 70%%", stats.LeafInuse, stats.LeafAlloc)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}
