package admin

import (
	"errors"
	"net/http"
	"slices"
	"time"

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
func (p principal) managesToken(t raftstore.Token) bool {
	return p.hasAnyScope(adminOnly) || t.Links.PartnerName() != ""
}

func (s *Server) listTokens(w *response, r *request) error {
	out := api.TokenList{Tokens: []api.Token{}, MissingNodes: s.opts.TokenUse.Sync(r.Context())}
	for _, t := range s.opts.Store.Tokens() {
		if t.IsSession() || !r.caller.managesToken(t) {
			continue
		}
		it := describeToken(t)
		if used, ok := s.opts.TokenUse.Get(t.ID); ok {
			it.LastUsedAt = &used
		}
		out.Tokens = append(out.Tokens, it)
	}
	return w.json(http.StatusOK, out)
}

// Maximum lengths in bytes of a token's name and note.
const (
	maxTokenName = 64
	maxTokenNote = 256
)

func validateTokenRequest(in *api.TokenRequest, now time.Time) error {
	if len(in.Scopes) == 0 {
		return api.NewProblem(api.KindInvalid, "scopes: want at least one of %s", api.OneOf(toStrings(api.Scopes))).At("scopes", "")
	}
	for i, v := range in.Scopes {
		if !slices.Contains(api.Scopes, api.Scope(v)) {
			return api.NewProblem(api.KindInvalid, "scopes: %q is not one of %s", api.Clip(v), api.OneOf(toStrings(api.Scopes))).At("scopes", v)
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

func (s *Server) createToken(w *response, r *request) error {
	var in api.TokenRequest
	if err := r.decode(w, &in); err != nil {
		return err
	}
	if in.Partner == nil && !r.caller.hasAnyScope(adminOnly) {
		p := api.NewProblem(api.KindForbidden, "a token that isn't bound to a partner can only be created with the scope %s", api.ScopeAdmin)
		p.Scopes = toStrings(adminOnly)
		return p
	}
	if in.Partner != nil && in.Scopes == nil {
		in.Scopes = toStrings(bindableScopes)
	}
	if err := validateTokenRequest(&in, s.opts.Now()); err != nil {
		return err
	}
	binding, err := readPostbackBinding(in.Postback)
	if err != nil {
		return err
	}
	links, err := s.readLinkBinding(r, &in)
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
	ctx, cancel := r.writeContext()
	defer cancel()
	index, err := s.opts.Store.CreateToken(ctx, t)
	if err != nil {
		return err
	}
	if stored, ok := s.opts.Store.TokenByID(t.ID); ok {
		t = stored // includes the creation time
	}
	out := describeToken(t)
	out.Token = plaintext
	w.raiseIndex(index)
	return w.json(http.StatusCreated, out)
}

func (s *Server) deleteToken(w *response, r *request) error {
	notFound := api.NewProblem(api.KindNotFound, "token %q not found", api.Clip(r.param)).At("id", r.param)
	if t, _ := s.opts.Store.TokenByID(r.param); !r.caller.managesToken(t) {
		return notFound
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	index, err := s.opts.Store.DeleteToken(ctx, r.param)
	if errors.Is(err, raftstore.ErrNotFound) {
		return notFound
	}
	if err != nil {
		return err
	}
	return w.noContent(index)
}

func (s *Server) listSessions(w *response, r *request) error {
	s.opts.TokenUse.Sync(r.Context())
	out := api.SessionList{Sessions: []api.Session{}}
	for _, v := range s.opts.Sessions.List(r.caller.owner) {
		if !v.IsLink {
			out.Sessions = append(out.Sessions, api.Session{ID: v.ID, Device: v.Device, CreatedAt: v.Created, LastUsedAt: v.LastUsed, Current: v.ID == r.caller.sessionID})
		}
	}
	return w.json(http.StatusOK, out)
}

// endSessions ends the caller's session that the path names. Without one, it ends the caller's other sessions and
// unused links.
func (s *Server) endSessions(w *response, r *request) error {
	s.syncWithLeader(r.Context()) // Without a leader, the sessions that this node knows can still be ended.
	var ids []string
	for _, v := range s.opts.Sessions.List(r.caller.owner) {
		if v.ID == r.param || r.param == "" && v.ID != r.caller.sessionID {
			ids = append(ids, v.ID)
		}
	}
	if len(ids) == 0 && r.param != "" {
		return api.NewProblem(api.KindNotFound, "you have no session %q", api.Clip(r.param)).At("id", r.param)
	}
	s.opts.Sessions.End(r.Context(), ids...)
	return w.empty(http.StatusNoContent)
}

func (s *Server) createSignInLink(w *response, r *request) error {
	if r.caller.session != nil {
		return api.NewProblem(api.KindForbidden, "you use single sign-on, so sign in with it on the other device too")
	}
	token, expires, index, err := s.opts.Sessions.NewLink(r.caller.owner)
	if err != nil {
		return err
	}
	out := api.SignInLink{Token: token, ExpiresAt: expires}
	if settings, _ := s.opts.Store.SettingsWithRevision(); settings.PublicConsole {
		out.URL = api.SignInURL(settings.ConsoleURL(), token)
	}
	w.raiseIndex(index)
	return w.json(http.StatusCreated, out)
}
