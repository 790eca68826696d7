package admin_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"

	"turnout/admin/links/importer"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/raftstore/state/history"
)

// A fakeReplacement stages the links of a replacement in a fakeStore.
type fakeReplacement struct {
	s      *fakeStore
	o      raftstore.ReplaceOptions
	staged map[link.Key]*link.Link
	began  map[link.Key]*link.Link // the store's links when the replacement began
	write  []func() error          // settings writes to run on commit
	err    error
}

func (s *fakeStore) Replace(_ context.Context, o raftstore.ReplaceOptions) (importer.Replacement, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.writeErr != nil {
		return nil, s.writeErr
	}
	if s.replacing != nil {
		return nil, raftstore.ErrReplacing
	}
	s.replacing = &fakeReplacement{s: s, o: o, staged: map[link.Key]*link.Link{}, began: maps.Clone(s.links)}
	return s.replacing, nil
}

func (r *fakeReplacement) Put(_ context.Context, links []*link.Link) (repeated []int, err error) {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	if r.err != nil {
		return nil, r.err
	}
	if r.s.stageErr != nil {
		r.err = r.s.stageErr
		return nil, r.err
	}
	for i, l := range links {
		switch {
		case !r.in(l):
			r.err = &raftstore.LinkError{Position: i, Key: l.Key(), Err: raftstore.ErrOutOfScope}
		case l.Slug == r.s.rejectSlug:
			r.err = &raftstore.LinkError{Position: i, Key: l.Key(), Err: raftstore.ErrTooManyRegexes}
		case r.staged[l.Key()] != nil:
			repeated = append(repeated, i)
		}
		if r.err != nil {
			return repeated, r.err
		}
		r.staged[l.Key()] = l
	}
	return repeated, nil
}

func (r *fakeReplacement) in(l *link.Link) bool { return r.o.Scope.Contains(l.Key()) }

func (r *fakeReplacement) PutSettings(ctx context.Context, v link.Settings, p raftstore.Precondition) error {
	r.write = append(r.write, func() error { _, err := r.s.PutSettings(ctx, v, p); return err })
	return nil
}

func (r *fakeReplacement) PutDomain(ctx context.Context, host string, d link.DomainSettings, p raftstore.Precondition) error {
	r.write = append(r.write, func() error { _, _, err := r.s.PutDomain(ctx, host, d, p); return err })
	return nil
}

// compare computes the difference between the staged and the stored links.
func (r *fakeReplacement) compare() (d raftstore.Difference, err error) {
	for _, l := range r.s.sorted("", "") {
		if !r.in(l) {
			continue
		}
		switch next := r.staged[l.Key()]; {
		case next == nil:
			d.Deleted++
			d.DeletedKeys = append(d.DeletedKeys, l.Key())
		case next.Same(l):
			d.Unchanged++
		default:
			d.Updated++
			d.UpdatedKeys = append(d.UpdatedKeys, l.Key())
		}
	}
	for k := range r.staged {
		if r.s.links[k] == nil {
			d.Created++
			d.CreatedKeys = append(d.CreatedKeys, k)
		}
	}
	d.Index = r.s.index
	if len(r.staged) == 0 && !r.o.AllowEmpty {
		return d, raftstore.ErrEmptyReplacement
	}
	return d, r.err
}

func (r *fakeReplacement) DryRun(_ context.Context, keys int) (raftstore.Difference, error) {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	d, err := r.compare()
	for _, list := range []*[]link.Key{&d.CreatedKeys, &d.UpdatedKeys, &d.DeletedKeys} {
		*list = (*list)[:min(keys, len(*list))]
	}
	return d, err
}

func (r *fakeReplacement) Commit(context.Context) (raftstore.ReplaceResult, error) {
	if r.s.beforeCommit != nil {
		r.s.beforeCommit()
	}
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	newer := &raftstore.ConflictError{}
	for _, links := range []map[link.Key]*link.Link{r.began, r.s.links} {
		for k, l := range links {
			if r.in(l) && r.began[k] != r.s.links[k] && !slices.Contains(newer.Keys, k) {
				newer.Keys = append(newer.Keys, k)
			}
		}
	}
	if newer.Total = len(newer.Keys); newer.Total > 0 && !r.o.OverwriteNewer {
		return raftstore.ReplaceResult{}, newer
	}
	d, err := r.compare()
	for _, write := range r.write { // unlike the real store, the fake does not apply these atomically
		r.s.mu.Unlock()
		if errors.Is(write(), raftstore.ErrConflict) {
			err = errors.Join(err, raftstore.ErrSettingsChanged)
		}
		r.s.mu.Lock()
	}
	if err != nil || r.s.writeErr != nil {
		return raftstore.ReplaceResult{}, errors.Join(err, r.s.writeErr)
	}
	for _, k := range d.DeletedKeys {
		delete(r.s.links, k)
	}
	for _, k := range append(d.CreatedKeys, d.UpdatedKeys...) {
		if _, err := r.s.put(r.staged[k], raftstore.Precondition{}); err != nil {
			return raftstore.ReplaceResult{}, err
		}
	}
	d.Index = r.s.index
	return d.ReplaceResult, nil
}

func (r *fakeReplacement) Abort() error {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	if r.s.replacing == r {
		r.s.replacing = nil
	}
	return nil
}

// Backup writes all links as a JSON array.
func (s *fakeStore) Backup(_ context.Context, w io.Writer) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.writeErr != nil {
		return 0, s.writeErr
	}
	return s.index, json.NewEncoder(w).Encode(s.sorted("", ""))
}

func (s *fakeStore) Restore(_ context.Context, r io.ReadSeeker) (res raftstore.RestoreResult, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var links []*link.Link
	if err := json.NewDecoder(r).Decode(&links); err != nil {
		return res, raftstore.ErrCorrupt
	}
	if len(s.links) > 0 {
		return res, raftstore.ErrNotFresh
	}
	for _, l := range links {
		if _, err := s.put(l, raftstore.Precondition{}); err != nil {
			return res, err
		}
	}
	return raftstore.RestoreResult{Links: len(links), Tokens: 1, BackupIndex: 7, Index: s.index}, nil
}

// RecordDownload fails, which must not prevent a backup.
func (*fakeStore) RecordDownload(context.Context, history.Author, string) error {
	return raftstore.ErrNoLeader
}
