package access

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore"
)

func describeToken(t raftstore.Token) api.Token {
	it := api.Token{ID: t.ID, Name: t.Name, Scopes: t.Scopes, Note: t.Note, Postback: describeBinding(t.Postback)}
	if t.Links != nil {
		it.Tags = t.Links.Tags
		it.Domains = t.Links.Domains
		it.Partner = t.Links.Partner
	}
	if !t.CreatedAt.IsZero() {
		it.CreatedAt = &t.CreatedAt
	}
	if !t.ExpiresAt.IsZero() {
		it.ExpiresAt = &t.ExpiresAt
	}
	return it
}

// managesToken reports whether p, which has the scope manage, may see and delete t. A partner's token can only read a
// part of what a Manager can, so a Manager gains nothing from one.
func managesToken(p route.Caller, t raftstore.Token) bool {
	return p.Meets(route.Admin) || t.Links.PartnerName() != ""
}

func (a *API) listTokens(w *route.Response, r *route.Request) error {
	out := api.TokenList{Tokens: []api.Token{}, MissingNodes: a.TokenUse.Sync(r.Context())}
	for _, t := range a.Store.Tokens() {
		if t.IsSession() || !managesToken(r.Caller, t) {
			continue
		}
		it := describeToken(t)
		if used, ok := a.TokenUse.Get(t.ID); ok {
			it.LastUsedAt = &used
		}
		out.Tokens = append(out.Tokens, it)
	}
	return w.JSON(http.StatusOK, out)
}

// Maximum lengths in bytes of a token's name and note.
const (
	maxTokenName = 64
	maxTokenNote = 256
)

func validateTokenRequest(in *api.TokenRequest, now time.Time) error {
	if len(in.Scopes) == 0 {
		return api.NewProblem(api.KindInvalid, "scopes: want at least one of %s", api.OneOf(route.ToStrings(api.Scopes))).At("scopes", "")
	}
	for i, v := range in.Scopes {
		if !slices.Contains(api.Scopes, api.Scope(v)) {
			return api.NewProblem(api.KindInvalid, "scopes: %q is not one of %s", api.Clip(v), api.OneOf(route.ToStrings(api.Scopes))).At("scopes", v)
		}
		if slices.Contains(in.Scopes[:i], v) {
			return api.NewProblem(api.KindInvalid, "scopes: %q is there twice", v).At("scopes", v)
		}
	}
	if len(in.Name) > maxTokenName {
		return api.NewProblem(api.KindInvalid, "name: want at most %d bytes", maxTokenName).At("name", in.Name)
	}
	if len(in.Note) > maxTokenNote {
		return api.NewProblem(api.KindInvalid, "note: want at most %d bytes", maxTokenNote).At("note", in.Note)
	}
	if in.Postback != nil && !slices.Contains(in.Scopes, string(api.ScopePostback)) {
		return api.NewProblem(api.KindInvalid, "postback: is for tokens with the scope %s", api.ScopePostback).At("postback", "")
	}
	if in.ExpiresAt != nil && !in.ExpiresAt.After(now) {
		return api.NewProblem(api.KindInvalid, "expires_at: want a time in the future").At("expires_at", in.ExpiresAt.Format(time.RFC3339))
	}
	return nil
}

func (a *API) createToken(w *route.Response, r *route.Request) error {
	var in api.TokenRequest
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	if in.Partner == nil && !r.Caller.Meets(route.Admin) {
		p := api.NewProblem(api.KindForbidden, "a token that isn't bound to a partner can only be created with the scope %s", api.ScopeAdmin)
		p.Scopes = route.ToStrings(route.Admin.Scopes)
		return p
	}
	if in.Partner != nil && in.Scopes == nil {
		in.Scopes = route.ToStrings(bindableScopes)
	}
	if err := validateTokenRequest(&in, a.Router.Now()); err != nil {
		return err
	}
	binding, err := readPostbackBinding(in.Postback)
	if err != nil {
		return err
	}
	links, err := a.readLinkBinding(r, &in)
	if err != nil {
		return err
	}
	t, plaintext := api.NewToken()
	t.Links, t.Postback = links, binding
	t.Name = in.Name
	t.Scopes = in.Scopes
	t.Note = in.Note
	if in.ExpiresAt != nil {
		t.ExpiresAt = in.ExpiresAt.UTC()
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	index, err := a.Store.CreateToken(ctx, t)
	if err != nil {
		return err
	}
	if stored, ok := a.Store.TokenByID(t.ID); ok {
		t = stored // includes the creation time
	}
	out := describeToken(t)
	out.Token = plaintext
	w.RaiseIndex(index)
	return w.JSON(http.StatusCreated, out)
}

func (a *API) deleteToken(w *route.Response, r *route.Request) error {
	notFound := api.NewProblem(api.KindNotFound, "token %q not found", api.Clip(r.Param)).At("id", r.Param)
	if t, _ := a.Store.TokenByID(r.Param); !managesToken(r.Caller, t) {
		return notFound
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	index, err := a.Store.DeleteToken(ctx, r.Param)
	if errors.Is(err, raftstore.ErrNotFound) {
		return notFound
	}
	if err != nil {
		return err
	}
	return w.NoContent(index)
}
