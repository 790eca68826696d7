package admin_test

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/raftstore/state/targets"
	"turnout/raftstore/table"
	"turnout/sales/state/conversions"
	"turnout/sales/state/costs"
	"turnout/sales/state/partners"
)

// A fakeStore is an in-memory implementation of the store, with the semantics of package raftstore.
// Writes are serialized.
type fakeStore struct {
	merges int // number of calls to MergeBatch, which are never concurrent
	now    func() time.Time

	mu               sync.Mutex
	index            uint64
	links            map[link.Key]*link.Link
	requests         map[string]fakeRequest
	settings         link.Settings
	settingsRevision uint64
	domains          map[string]raftstore.DomainEntry
	tokens           map[string]raftstore.Token
	partners         map[string]partners.Entry
	mappings         map[string][]byte
	costs            []costs.Cost // returned by Costs

	writeErr   error  // if not nil, returned by every write
	linearize  error  // returned by Linearize
	beforePut  func() // called before each Put, PutSettings and PutDomain, without the lock
	batches    int    // number of batches written
	rejectSlug string // slug that batches and replacements reject, as if its domain were full

	replacing    *fakeReplacement
	stageErr     error  // if not nil, returned by a replacement's Put
	beforeCommit func() // called before each Commit, without the lock
}

type fakeRequest struct {
	hash   [32]byte
	result raftstore.PutResult
}

func newFakeStore(now func() time.Time) *fakeStore {
	return &fakeStore{
		now:      now,
		index:    100,
		links:    map[link.Key]*link.Link{},
		requests: map[string]fakeRequest{},
		settings: link.DefaultSettings(),
		domains:  map[string]raftstore.DomainEntry{},
		tokens:   map[string]raftstore.Token{},
		partners: map[string]partners.Entry{},
		mappings: map[string][]byte{},
	}
}

func (s *fakeStore) Costs(time.Time, time.Time) ([]costs.Cost, error) { return s.costs, nil }

// AwaitLedger reports that there is no ledger, so reports use the conversions that the nodes counted.
func (s *fakeStore) AwaitLedger(context.Context) (conversions.LedgerState, error) {
	return conversions.LedgerOff, nil
}

func (s *fakeStore) SumPostings(context.Context, conversions.PostingQuery, conversions.Selector) error {
	return conversions.ErrNoLedger
}

func (s *fakeStore) Get(k link.Key) (*link.Link, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.links[k]; l != nil {
		return l, nil
	}
	return nil, raftstore.ErrNotFound
}

func (s *fakeStore) Find(_, _ []byte, _ *table.Match) bool { return false }

func (s *fakeStore) sorted(domain, prefix string) []*link.Link {
	var out []*link.Link
	for _, l := range s.links {
		if (domain == "" || domain == l.Domain) && strings.HasPrefix(l.Slug, prefix) {
			out = append(out, l)
		}
	}
	slices.SortFunc(out, func(a, b *link.Link) int {
		return cmp.Or(cmp.Compare(a.Domain, b.Domain), cmp.Compare(a.Match, b.Match), cmp.Compare(a.Slug, b.Slug))
	})
	return out
}

// BrokenOf reports targets on gone.example as broken.
func (s *fakeStore) BrokenOf(l *link.Link) (broken []targets.Broken) {
	if strings.HasPrefix(l.Target, "https://gone.example/") {
		broken = append(broken, targets.Broken{URL: l.Target, Reason: "404", Since: time.Unix(1, 0).UTC()})
	}
	return broken
}

func (s *fakeStore) List(q raftstore.ListQuery) (raftstore.ListPage, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var page raftstore.ListPage
	past := q.Cursor == ""
	for _, l := range s.sorted(q.Domain, q.Prefix) {
		switch {
		case !past:
			past = l.Slug == q.Cursor
		case q.Regexes && l.Match != link.Regex:
		case q.Broken && len(s.BrokenOf(l)) == 0:
		case q.Tag != "" && !slices.Contains(l.Tags, q.Tag):
		case len(page.Links) == q.Limit:
			page.NextCursor = page.Links[q.Limit-1].Slug
			return page, nil
		default:
			page.Links = append(page.Links, l)
		}
	}
	if !past {
		return page, raftstore.ErrBadCursor
	}
	return page, nil
}

func (s *fakeStore) Export(_ context.Context, q raftstore.ExportQuery, fn func(*link.Link) error) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.writeErr != nil {
		return 0, s.writeErr
	}
	for _, l := range s.sorted(q.Domain, q.Prefix) {
		if err := fn(l); err != nil {
			return 0, err
		}
	}
	return s.index, nil
}

func (s *fakeStore) Put(_ context.Context, l *link.Link, p raftstore.Precondition) (raftstore.PutResult, error) {
	if s.beforePut != nil {
		s.beforePut()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.put(l, p)
}

func (s *fakeStore) Validate(l *link.Link, settings *link.Settings) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return l.ValidateUpdate(s.links[l.Key()], settings)
}

func (s *fakeStore) put(l *link.Link, p raftstore.Precondition) (raftstore.PutResult, error) {
	if s.writeErr != nil {
		return raftstore.PutResult{}, s.writeErr
	}
	old := s.links[l.Key()]
	if err := l.ValidateUpdate(old, &s.settings); err != nil {
		return raftstore.PutResult{}, err
	}
	var revision uint64
	if old != nil {
		revision = old.Revision
	}
	if !p.Holds(revision) {
		return raftstore.PutResult{}, raftstore.ErrConflict
	}
	s.index++
	stored := *l
	stored.CreatedAt, stored.UpdatedAt, stored.Revision, stored.Number = s.now(), s.now(), s.index, s.index
	if old != nil {
		stored.CreatedAt, stored.Number = old.CreatedAt, old.Number
	}
	s.links[l.Key()] = &stored
	return raftstore.PutResult{Link: &stored, Created: old == nil, Index: s.index}, nil
}

func (s *fakeStore) Create(_ context.Context, l *link.Link, key string, hash [32]byte) (raftstore.PutResult, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if first, known := s.requests[key]; known && key != "" {
		if first.hash != hash {
			return raftstore.PutResult{}, raftstore.ErrIdempotencyMismatch
		}
		return first.result, nil
	}
	res, err := s.put(l, raftstore.Precondition{IfAbsent: true})
	if err == raftstore.ErrConflict {
		err = raftstore.ErrExists
	}
	if err == nil {
		s.requests[key] = fakeRequest{hash, res}
	}
	return res, err
}

func (s *fakeStore) Rename(_ context.Context, old *link.Link, slug string, keepOld bool) (raftstore.PutResult, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	renamed := *old
	renamed.Slug = slug
	if s.links[renamed.Key()] != nil {
		return raftstore.PutResult{}, raftstore.ErrExists
	}
	res, err := s.put(&renamed, raftstore.Precondition{IfAbsent: true})
	if err == nil && !keepOld {
		delete(s.links, old.Key())
	}
	res.Created = false
	return res, err
}

func (s *fakeStore) Delete(_ context.Context, k link.Key, p raftstore.Precondition) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.links[k]
	switch {
	case s.writeErr != nil:
		return 0, s.writeErr
	case old == nil && p == raftstore.Precondition{}:
		return 0, raftstore.ErrNotFound
	case old == nil, !p.Holds(old.Revision):
		return 0, raftstore.ErrConflict
	}
	delete(s.links, k)
	s.index++
	return s.index, nil
}

func (s *fakeStore) PutBatch(_ context.Context, links []*link.Link, _ uint64) (raftstore.BatchResult, error) {
	return s.batch(links, false)
}

func (s *fakeStore) MergeBatch(_ context.Context, links []*link.Link, _ uint64) (raftstore.BatchResult, error) {
	s.merges++
	return s.batch(links, true)
}

func (s *fakeStore) batch(links []*link.Link, asRead bool) (raftstore.BatchResult, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.batches++
	res := raftstore.BatchResult{Outcomes: make([]raftstore.Outcome, len(links))}
	for i, l := range links {
		old := s.links[l.Key()]
		if old != nil && old.Same(l) {
			res.Outcomes[i] = raftstore.OutcomeUnchanged
			res.Unchanged++
			continue
		}
		if asRead && old != nil && old.Revision != l.Revision {
			res.Outcomes[i] = raftstore.OutcomeStale
			continue
		}
		if l.Slug == s.rejectSlug {
			res.Outcomes[i] = raftstore.OutcomeRefused
			res.Refused++
			continue
		}
		put, err := s.put(l, raftstore.Precondition{})
		if err != nil {
			return res, err
		}
		res.Index = put.Index
		if put.Created {
			res.Outcomes[i] = raftstore.OutcomeCreated
			res.Created++
		} else {
			res.Outcomes[i] = raftstore.OutcomeUpdated
			res.Updated++
		}
	}
	return res, nil
}

func (s *fakeStore) SettingsWithRevision() (link.Settings, uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.settings, s.settingsRevision
}

func (s *fakeStore) PutSettings(ctx context.Context, v link.Settings, p raftstore.Precondition) (uint64, error) {
	if s.beforePut != nil {
		s.beforePut()
	}
	if ctx.Err() != nil {
		return 0, errors.Join(raftstore.ErrOutcomeUnknown, ctx.Err())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.writeErr != nil {
		return 0, s.writeErr
	}
	if err := v.Validate(); err != nil {
		return 0, err
	}
	if !p.Holds(s.settingsRevision) {
		return 0, raftstore.ErrConflict
	}
	s.index++
	s.settings, s.settingsRevision = v, s.index
	return s.index, nil
}

func (s *fakeStore) Domains() []raftstore.DomainEntry {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []raftstore.DomainEntry
	for _, d := range s.domains {
		out = append(out, d)
	}
	return out
}

func (s *fakeStore) DomainWithRevision(host string) (link.DomainSettings, uint64, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d, ok := s.domains[host]
	return d.Settings, d.Revision, ok
}

func (s *fakeStore) PutDomain(ctx context.Context, host string, d link.DomainSettings, p raftstore.Precondition) (bool, uint64, error) {
	if s.beforePut != nil {
		s.beforePut()
	}
	if ctx.Err() != nil {
		return false, 0, errors.Join(raftstore.ErrOutcomeUnknown, ctx.Err())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	old, known := s.domains[host]
	if s.writeErr != nil {
		return false, 0, s.writeErr
	}
	if err := d.Validate(&s.settings); err != nil {
		return false, 0, err
	}
	if !p.Holds(old.Revision) {
		return false, 0, raftstore.ErrConflict
	}
	s.index++
	s.domains[host] = raftstore.DomainEntry{Host: host, Settings: d, Revision: s.index}
	return !known, s.index, nil
}

func (s *fakeStore) DeleteDomain(_ context.Context, host string, p raftstore.Precondition) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old, known := s.domains[host]
	switch {
	case !known && p == raftstore.Precondition{}:
		return 0, raftstore.ErrNotFound
	case !p.Holds(old.Revision):
		return 0, raftstore.ErrConflict
	}
	delete(s.domains, host)
	s.index++
	return s.index, nil
}

func (s *fakeStore) Tokens() []raftstore.Token {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []raftstore.Token
	for _, t := range s.tokens {
		out = append(out, t)
	}
	return out
}

func (s *fakeStore) TokenByID(id string) (raftstore.Token, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t, ok := s.tokens[id]
	return t, ok
}

func (s *fakeStore) CreateToken(_ context.Context, t raftstore.Token) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.writeErr != nil {
		return 0, s.writeErr
	}
	t.CreatedAt = s.now()
	s.tokens[t.ID] = t
	s.index++
	return s.index, nil
}

func (s *fakeStore) DeleteToken(_ context.Context, id string) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.tokens[id]; !ok {
		return 0, raftstore.ErrNotFound
	}
	delete(s.tokens, id)
	s.index++
	return s.index, nil
}

func (s *fakeStore) AppliedIndex() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.index
}

func (s *fakeStore) WaitForTable(context.Context) error { return nil }

func (s *fakeStore) WaitApplied(ctx context.Context, index uint64) error {
	if s.AppliedIndex() >= index {
		return nil
	}
	<-ctx.Done()
	return ctx.Err()
}

func (s *fakeStore) Linearize(context.Context) error { return s.linearize }

// BeginChange and the other history methods are stubs. The history is tested with a real store in
// node/command.
func (s *fakeStore) BeginChange(context.Context) (uint64, error) { return 0, nil }

func (s *fakeStore) Changes(raftstore.ChangeQuery) (raftstore.ChangePage, error) {
	return raftstore.ChangePage{}, nil
}

func (s *fakeStore) Undo(context.Context, uint64, raftstore.UndoOptions) (raftstore.UndoResult, error) {
	return raftstore.UndoResult{}, raftstore.ErrNoHistory
}

func (s *fakeStore) RestoreLink(context.Context, link.Key) (raftstore.PutResult, error) {
	return raftstore.PutResult{}, raftstore.ErrNotFound
}

func (s *fakeStore) GetAt(k link.Key, _ time.Time) (*link.Link, error) { return s.Get(k) }

func (s *fakeStore) ExportAt(ctx context.Context, q raftstore.ExportQuery, _ time.Time, fn func(*link.Link) error) (uint64, error) {
	return s.Export(ctx, q, fn)
}

func (s *fakeStore) LinkByNumber(number uint64) (*link.Link, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.links {
		if l.Number == number {
			return l, nil
		}
	}
	return nil, raftstore.ErrNotFound
}
