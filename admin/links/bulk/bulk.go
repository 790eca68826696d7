// Package bulk edits many links at once.
//
// An edit first reads the selected links and validates the results, which is all that a dry run does.
// It then writes them in the way that an undo does: in a single Raft entry if they fit, and otherwise
// with a replacement. Either way, visitors see all of the edit or none of it, the history records one
// change, and no concurrent write is lost.
package bulk

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"turnout/admin/links/linkowner"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/state/partners"
)

// Store is the subset of [raftstore.Store] that an edit uses.
type Store interface {
	AppliedIndex() uint64
	SettingsWithRevision() (link.Settings, uint64)
	Get(k link.Key) (*link.Link, error)
	Scan(ctx context.Context, q raftstore.ListQuery, fn func(*link.Outline) error) error
	Matches(q *raftstore.ListQuery, l *link.Link) bool
	EditLinks(ctx context.Context, edits []raftstore.LinkEdit) (raftstore.EditResult, error)
	RewriteLinks(ctx context.Context, domain string, edit func(*link.Link) *link.Link, check func() error) (raftstore.EditResult, error)
}

// maxAttempts limits how often an edit starts over because one of its links was written concurrently.
const maxAttempts = 10

// Run applies e, or only reports its effects if dryRun is set. It must run on the leader. If e or one
// of the resulting links is invalid, Run changes nothing and returns an [*api.Problem], except that a
// dry run lists invalid links in its result. The result also says which links the known partners gain.
func Run(ctx context.Context, store Store, known map[string]partners.Entry, e *api.BulkEdit, dryRun bool) (*api.BulkResult, error) {
	selected, err := newSelection(store, e)
	if err != nil {
		return nil, err
	}
	if err := checkActions(e); err != nil {
		return nil, err
	}
	for range maxAttempts {
		p := newPlan(store, known, e, selected)
		if dryRun {
			p.result.Differences = api.NewDifferences()
		}
		err := selected.each(ctx, func(l *link.Link) { p.add(l) }, func(k link.Key) { p.reject(k, errors.New("there is no such link")) })
		if err == nil && !dryRun {
			p, err = p.execute(ctx)
		}
		if errors.Is(err, raftstore.ErrConflict) {
			continue
		}
		if err != nil {
			return nil, err
		}
		r := &p.result
		r.GivesLinks = p.given.Given()
		r.Matched, r.Plan = r.Updated+r.Deleted+r.Unchanged+r.Skipped+r.Rejected, p.id()
		return r, nil
	}
	return nil, api.NewProblem(api.KindBusy, "the links kept changing in the meantime; nothing was changed").Retry(time.Second)
}

// A plan collects the effects of an edit in one pass over the selected links.
type plan struct {
	store    Store
	edit     *api.BulkEdit
	selected *selection
	settings link.Settings
	partners map[string]partners.Entry
	result   api.BulkResult
	given    *linkowner.Tally

	edits  []raftstore.LinkEdit // complete only if size is at most raftstore.MaxEditSize
	size   int                  // total size of the edits, counted until it exceeds that limit
	domain string               // domain of the affected links, or "" if they are on several
	digest uint64               // sum of a hash of each effect, which doesn't depend on their order
	buf    []byte
}

func newPlan(store Store, known map[string]partners.Entry, e *api.BulkEdit, selected *selection) *plan {
	p := &plan{store: store, edit: e, selected: selected, result: api.BulkResult{Errors: []api.LinkName{}, Index: store.AppliedIndex()}}
	p.partners, p.given = known, linkowner.NewTally(known)
	p.settings, _ = store.SettingsWithRevision()
	return p
}

func (p *plan) id() string { return fmt.Sprintf("%016x", p.digest) }

// add records the effect on a selected link, and returns the link as it will be. The result is nil if
// the link will be deleted, and old if it is unchanged or rejected.
func (p *plan) add(old *link.Link) *link.Link {
	l, err := applyActions(p.edit, old)
	switch want := p.selected.revisions[old.Key()]; {
	case want != 0 && want != old.Revision:
		err = fmt.Errorf("the link has changed: its revision is %d, not %d", old.Revision, want)
	case err != nil || l == nil:
	case l.Same(old):
		p.result.Unchanged++
		return old
	default:
		err = l.ValidateUpdate(old, &p.settings)
	}
	if err != nil {
		p.reject(old.Key(), err)
		return old
	}
	p.record(old, l)
	p.given.Add(old, l)
	return l
}

// record adds the change from old to l, which is nil for a deletion.
func (p *plan) record(old, l *link.Link) {
	r := &p.result
	if r.Updated+r.Deleted == 0 {
		p.domain = old.Domain
	} else if p.domain != old.Domain {
		p.domain = ""
	}
	p.buf = old.AppendBinary(p.buf[:0])
	if l == nil {
		r.Deleted++
	} else {
		r.Updated++
		p.buf = l.AppendBinary(p.buf)
	}
	sum := sha256.Sum256(p.buf)
	p.digest += binary.BigEndian.Uint64(sum[:])

	switch d := r.Differences; {
	case d != nil && l == nil:
		d.Deleted = api.AppendName(d.Deleted, old.Key())
	case d != nil:
		d.Updated = api.AppendName(d.Updated, old.Key())
		d.AddFields(old, l)
	case p.size <= raftstore.MaxEditSize:
		e := raftstore.LinkEdit{Old: new(*old), New: l}
		p.edits, p.size = append(p.edits, e), p.size+e.Size()
	}
}

func (p *plan) reject(k link.Key, err error) {
	p.result.Rejected++
	if len(p.result.Errors) < api.MaxListed {
		name := api.NameOf(k)
		name.Error = err.Error()
		p.result.Errors = append(p.result.Errors, name)
	}
}

// check returns a problem if the plan must not be executed.
func (p *plan) check() error {
	if r := &p.result; r.Rejected > 0 {
		problem := api.NewProblem(api.KindRejectedLinks, "links that can't be edited: %d; the first is %q: %s", r.Rejected, api.Clip(r.Errors[0].Slug), r.Errors[0].Error)
		problem.Links, problem.Total = r.Errors, r.Rejected
		return problem
	}
	if p.edit.IfPlan != "" && p.edit.IfPlan != p.id() {
		return api.NewProblem(api.KindPreconditionFailed, "the links have changed since the preview; nothing was changed").At("if_plan", p.edit.IfPlan)
	}
	return nil
}

// execute writes the edit, and returns the plan that was carried out. That is a new plan if the edit
// is too large for one Raft entry, because the links then have to be read again.
func (p *plan) execute(ctx context.Context) (_ *plan, err error) {
	if err := p.check(); err != nil || len(p.edits) == 0 {
		return p, err
	}
	var done raftstore.EditResult
	if p.size <= raftstore.MaxEditSize {
		done, err = p.store.EditLinks(ctx, p.edits)
	} else {
		domain := p.domain
		p = newPlan(p.store, p.partners, p.edit, p.selected)
		done, err = p.store.RewriteLinks(ctx, domain, func(l *link.Link) *link.Link {
			if !p.selected.contains(l) {
				return l
			}
			return p.add(l)
		}, p.check)
	}
	r := &p.result
	r.Skipped = r.Updated + r.Deleted - done.Updated - done.Deleted
	r.Updated = done.Updated
	r.Deleted = done.Deleted
	r.Index = done.Index
	if done.Change != 0 {
		r.Change = fmt.Sprint(done.Change)
	}
	return p, err
}
