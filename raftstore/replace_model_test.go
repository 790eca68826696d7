package raftstore

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"turnout/raftstore/link"
	"turnout/sales/state/conversions"
)

// A replaceModel is a simple reference implementation of replacements.
type replaceModel struct {
	links   map[link.Key]*link.Link // active links, as Get returns them
	numbers map[uint64]bool         // all numbers assigned so far
	open    bool
	options ReplaceOptions
	set     map[link.Key]*link.Link // links that the client has staged
	dirty   map[link.Key]bool
}

func (m *replaceModel) inScope(k link.Key) bool {
	return m.options.Scope.Contains(k)
}

func (m *replaceModel) wrote(k link.Key, l *link.Link) {
	if l == nil {
		delete(m.links, k)
	} else {
		m.links[k] = l
		m.numbers[l.Number] = true
	}
	if m.open && m.inScope(k) {
		m.dirty[k] = true
	}
}

func modelLink(rnd *rand.Rand) *link.Link {
	l := newLink(fmt.Sprintf("%c/%d", 'a'+rnd.IntN(2), rnd.IntN(5)), fmt.Sprint("https://example.com/", rnd.IntN(2)))
	l.Domain = []string{"*", "go.example.com"}[rnd.IntN(2)]
	switch rnd.IntN(5) {
	case 0:
		l.Slug, l.Match = l.Slug+"/*", link.Prefix
	case 1:
		l.Slug, l.Match = []string{"^/", "/"}[rnd.IntN(2)]+l.Slug, link.Regex
	}
	return l
}

// step applies a random operation to the store and the model, and returns its name.
func (m *replaceModel) step(t *testing.T, s *Store, rnd *rand.Rand, at time.Time) string {
	l := modelLink(rnd)
	choice := rnd.IntN(10)
	switch {
	case choice < 2:
		// Writes happen with or without a replacement in progress.
		r := apply(t, s, at, putLink{link: l})
		m.wrote(l.Key(), r.link)
		return "put"
	case choice == 2:
		if r := apply(t, s, at, deleteLink{key: l.Key()}); r.rejection == nil {
			m.wrote(l.Key(), nil)
		}
		return "delete"
	case !m.open:
		m.options = ReplaceOptions{
			Scope:          Scope{Domain: []string{"", "*"}[rnd.IntN(2)], Prefix: []string{"", "a/", "^"}[rnd.IntN(3)]},
			OverwriteNewer: rnd.IntN(2) == 0,
			AllowEmpty:     rnd.IntN(2) == 0,
		}
		apply(t, s, at, stageBegin{scope: m.options.Scope, overwriteNewer: m.options.OverwriteNewer})
		m.open, m.set, m.dirty = true, map[link.Key]*link.Link{}, map[link.Key]bool{}
		return "begin"
	case choice < 7:
		c := stageLinks{}
		for range rnd.IntN(8) {
			if l := modelLink(rnd); m.inScope(l.Key()) {
				c.links = append(c.links, l)
				m.set[l.Key()] = l
			}
		}
		apply(t, s, at, c)
		return "stage"
	case choice < 9:
		apply(t, s, at, stageCopy{limit: uint64(rnd.IntN(6))})
		return "copy"
	}
	return m.commit(t, s, at)
}

func (m *replaceModel) commit(t *testing.T, s *Store, at time.Time) string {
	for apply(t, s, at, stageCopy{limit: 3}).more {
		m.check(t, s, "while copying")
	}
	before := maps.Clone(m.links)
	var want ReplaceResult
	for k, l := range before {
		if next := m.set[k]; !m.inScope(k) {
			continue
		} else if next == nil {
			want.Deleted++
			delete(m.links, k)
		} else if next.Same(l) {
			want.Unchanged++
		} else {
			want.Updated++
		}
	}
	want.Created = len(m.set) - want.Updated - want.Unchanged

	r := apply(t, s, at, stageCommit{allowEmpty: m.options.AllowEmpty, limit: 1})
	conflict, isConflict := r.rejection.(*ConflictError)
	m.open = r.rejection != nil
	switch {
	case !m.options.OverwriteNewer && len(m.dirty) > 0:
		if !isConflict || conflict.Total != len(m.dirty) || len(conflict.Keys) != conflict.Total || !m.dirty[conflict.Keys[0]] {
			t.Fatalf("commit: %v, want a conflict of %d", r.rejection, len(m.dirty))
		}
	case len(m.set) == 0 && !m.options.AllowEmpty:
		if r.rejection != ErrEmptyReplacement {
			t.Fatalf("commit: %v, want ErrEmptyReplacement", r.rejection)
		}
	default:
		want.Index = r.index
		if r.rejection != nil || r.replaced != want {
			t.Fatalf("commit: %+v, %v; want %+v", r.replaced, r.rejection, want)
		}
		m.checkSwapped(t, s, before)
		if len(m.dirty) > 0 {
			return "overwrite"
		}
		return "commit"
	}
	m.links, m.open = before, false
	apply(t, s, at, stageAbort{})
	if isConflict {
		return "conflict"
	}
	return "empty"
}

// checkSwapped checks that a swap preserved the numbers, timestamps and revisions that it should,
// and updates the model.
func (m *replaceModel) checkSwapped(t *testing.T, s *Store, before map[link.Key]*link.Link) {
	for k, want := range m.set {
		got, err := s.Get(k)
		if err != nil || !got.Same(want) {
			t.Fatalf("%v is %+v, %v; want %+v", k, got, err, want)
		}
		switch old := before[k]; {
		case old == nil:
			if m.numbers[got.Number] {
				t.Fatalf("%v is new and has number %d, which was given before", k, got.Number)
			}
		case got.Same(old):
			if got.Revision != old.Revision || got.Number != old.Number || !got.CreatedAt.Equal(old.CreatedAt) || !got.UpdatedAt.Equal(old.UpdatedAt) {
				t.Fatalf("%v is unchanged and became %+v, from %+v", k, got, old)
			}
		case got.Revision == old.Revision || got.Number != old.Number || !got.CreatedAt.Equal(old.CreatedAt):
			t.Fatalf("%v was replaced and became %+v, from %+v", k, got, old)
		}
		m.links[k] = got
		m.numbers[got.Number] = true
	}
}

// check compares the model with the active links on disk and in memory.
func (m *replaceModel) check(t *testing.T, s *Store, when string) {
	t.Helper()
	n := 0
	_, err := s.Export(t.Context(), ExportQuery{}, func(got *link.Link) error {
		n++
		want := m.links[got.Key()]
		if want == nil || !bytesEqual(want, got) {
			t.Fatalf("%s: %v is %+v, want %+v", when, got.Key(), got, want)
		}
		return nil
	})
	if err != nil || n != len(m.links) || s.table.Load().Len() != n {
		t.Fatalf("%s: %d links on disk, %d in memory, %v; want %d", when, n, s.table.Load().Len(), err, len(m.links))
	}
}

func bytesEqual(a, b *link.Link) bool {
	return string(a.AppendBinary(nil)) == string(b.AppendBinary(nil))
}

// replaceAll replaces all links without Raft.
func replaceAll(t *testing.T, s *Store, links ...*link.Link) {
	t.Helper()
	apply(t, s, epoch, stageBegin{})
	apply(t, s, epoch, stageLinks{links: links})
	if r := apply(t, s, epoch, stageCommit{}); r.rejection != nil || r.more {
		t.Fatalf("commit: %+v", r)
	}
}

// A store reloads the same state from disk and from a snapshot, after any number of replacements
// and during one.
func TestReplacedLinksAreReadBack(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := newFSM(t, dir)
	fold := link.Case(1)
	apply(t, s, epoch, putDomain{host: "go.example.com", settings: link.DomainSettings{Case: &fold}})
	set, target := link.DefaultSettings(), "https://example.com/default"
	set.DefaultTarget = &target
	apply(t, s, epoch, putSettings{settings: set})
	for round := range 3 {
		mine := newLink(fmt.Sprint("round-", round), "https://example.com/")
		mine.Domain = "go.example.com"
		replaceAll(t, s, mine, newLink("a", fmt.Sprint("https://example.com/", round)))
		want := visible(t, s)
		if got, _ := find(s, "/none"); got != target {
			t.Errorf("round %d: a path without a link leads to %q, want the default", round, got)
		}
		if got, _ := find(s, fmt.Sprint("/ROUND-", round)); got != target {
			t.Errorf("round %d: in other case the domain's link leads to %q, want the default", round, got)
		}
		copied := newFSM(t, t.TempDir())
		if err := restore(copied, dump(t, s)); err != nil {
			t.Fatal(err)
		}
		if got := visible(t, copied); got != want {
			t.Errorf("round %d: from a snapshot readers see\n%s\nwant\n%s", round, got, want)
		}
		if got := visible(t, newFSM(t, copyDir(t, dir))); got != want {
			t.Errorf("round %d: from disk readers see\n%s\nwant\n%s", round, got, want)
		}
		apply(t, s, epoch, stageBegin{})
		apply(t, s, epoch, stageLinks{links: manyLinks(10)})
		half := newFSM(t, t.TempDir())
		if err := restore(half, dump(t, s)); err != nil {
			t.Fatal(err)
		}
		apply(t, half, epoch, stageCommit{})
		if half.table.Load().Len() != 10 {
			t.Errorf("round %d: committed from a snapshot of the middle, there are %d links", round, half.table.Load().Len())
		}
	}
}

func TestRestoreNeedsAFreshClusterToTheEnd(t *testing.T) {
	for name, c := range map[string]command{
		"link":     putLink{link: newLink("a", "https://example.com/")},
		"settings": putSettings{settings: link.DefaultSettings()},
		"domain":   putDomain{host: "go.example.com"},
		"token":    createToken{token: Token{ID: "t"}},

		"conversion":     conversions.Convert{By: "a", Items: []conversions.Conversion{conversionOf(1, epoch)}},
		"old conversion": conversions.Convert{By: "a", Items: []conversions.Conversion{conversionOf(1, epoch.Add(-1000*24*time.Hour))}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFSM(t, t.TempDir())
			if r := apply(t, s, epoch, stageBegin{restore: true}); r.rejection != nil {
				t.Fatal(r.rejection)
			}
			apply(t, s, epoch, c)
			if r := apply(t, s, epoch, stageCommit{allowEmpty: true}); r.rejection != ErrNotFresh {
				t.Errorf("commit: %+v, want ErrNotFresh", r)
			}
			if r := apply(t, s, epoch, stageBegin{restore: true, replaces: 1}); r.rejection != ErrNotFresh {
				t.Errorf("begin: %+v, want ErrNotFresh", r)
			}
		})
	}
}
