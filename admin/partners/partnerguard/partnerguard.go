// Package partnerguard decides whether a caller may change a partner.
//
// The decision depends only on the partner's state before and after the write. An edit, an import, a deletion and
// an undo therefore follow the same rule.
package partnerguard

import (
	"cmp"
	"context"
	"maps"

	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore"
	"turnout/sales/state/partners"
)

// Check returns a problem if caller may not replace old with next. Either is nil if there is no such partner.
//
// Only admins may change the requests that send a partner its postbacks. Whoever chooses them can reach the nodes'
// private network, and have the secret headers of any partner sent elsewhere.
func Check(caller route.Caller, old, next *partners.Partner) error {
	var absent partners.Partner
	if caller.Meets(route.Admin) || samePostbacks(cmp.Or(old, &absent), cmp.Or(next, &absent)) {
		return nil
	}
	format := "the url, method, body, headers and secret of a partner's postbacks can only be changed with the scope %s"
	if next == nil {
		format = "a partner that has a url, body, headers or secret for postbacks can only be deleted with the scope %s"
	}
	problem := api.NewProblem(api.KindForbidden, format, api.ScopeAdmin)
	problem.Scopes = route.ToStrings(route.Admin.Scopes)
	return problem
}

// samePostbacks reports whether a and b send the same requests.
func samePostbacks(a, b *partners.Partner) bool {
	sameMethod := a.Method == b.Method || b.URL == ""
	sameSecrets := a.Secret == b.Secret && maps.Equal(a.Headers, b.Headers)
	return a.URL == b.URL && a.Body == b.Body && sameMethod && sameSecrets
}

// Store is the subset of [partners.Partners] that a [Writer] uses.
type Store interface {
	Partners() map[string]partners.Entry
	PutPartner(ctx context.Context, name string, v partners.Partner, p raftstore.Precondition) (created bool, index uint64, err error)
	DeletePartner(ctx context.Context, name string, p raftstore.Precondition) (uint64, error)
}

// A Writer is a Store whose writes fail unless [Check] allows them for Caller.
type Writer struct {
	Store
	Caller route.Caller
}

// PutPartner creates or replaces a partner.
func (w Writer) PutPartner(ctx context.Context, name string, v partners.Partner, p raftstore.Precondition) (created bool, index uint64, err error) {
	if p, err = w.check(name, &v, p); err != nil {
		return false, 0, err
	}
	return w.Store.PutPartner(ctx, name, v, p)
}

// DeletePartner deletes a partner.
func (w Writer) DeletePartner(ctx context.Context, name string, p raftstore.Precondition) (index uint64, err error) {
	if p, err = w.check(name, nil, p); err != nil {
		return 0, err
	}
	return w.Store.DeletePartner(ctx, name, p)
}

// check checks a write that has the precondition p. It returns a precondition that also fails if the partner is
// changed between the check and the write.
func (w Writer) check(name string, next *partners.Partner, p raftstore.Precondition) (raftstore.Precondition, error) {
	if w.Caller.Meets(route.Admin) {
		return p, nil
	}
	old, exists := w.Partners()[name]
	switch {
	case !p.Holds(old.Revision):
		return p, raftstore.ErrConflict
	case !exists && next == nil:
		return p, raftstore.ErrNotFound
	}
	return raftstore.Precondition{IfRevision: old.Revision, IfAbsent: !exists}, Check(w.Caller, &old.Value, next)
}
