package access

import (
	"net/http"

	"turnout/admin/route"
	"turnout/api"
)

func (a *API) listSessions(w *route.Response, r *route.Request) error {
	a.TokenUse.Sync(r.Context())
	out := api.SessionList{Sessions: []api.Session{}}
	for _, v := range a.Sessions.List(r.Caller.Owner) {
		if !v.IsLink {
			out.Sessions = append(out.Sessions, api.Session{ID: v.ID, Device: v.Device, CreatedAt: v.Created, LastUsedAt: v.LastUsed, Current: v.ID == r.Caller.SessionID})
		}
	}
	return w.JSON(http.StatusOK, out)
}

// endSessions ends the caller's session that the path names. Without one, it ends the caller's other sessions and
// unused links.
func (a *API) endSessions(w *route.Response, r *route.Request) error {
	a.Router.SyncWithLeader(r.Context()) // Without a leader, the sessions that this node knows can still be ended.
	var ids []string
	for _, v := range a.Sessions.List(r.Caller.Owner) {
		if v.ID == r.Param || r.Param == "" && v.ID != r.Caller.SessionID {
			ids = append(ids, v.ID)
		}
	}
	if len(ids) == 0 && r.Param != "" {
		return api.NewProblem(api.KindNotFound, "you have no session %q", api.Clip(r.Param)).At("id", r.Param)
	}
	a.Sessions.End(r.Context(), ids...)
	return w.Empty(http.StatusNoContent)
}

func (a *API) createSignInLink(w *route.Response, r *route.Request) error {
	if r.Caller.Session != nil {
		return api.NewProblem(api.KindForbidden, "you use single sign-on, so sign in with it on the other device too")
	}
	token, expires, index, err := a.Sessions.NewLink(r.Caller.Owner)
	if err != nil {
		return err
	}
	out := api.SignInLink{Token: token, ExpiresAt: expires}
	if settings, _ := a.Store.SettingsWithRevision(); settings.PublicConsole {
		out.URL = api.SignInURL(settings.ConsoleURL(), token)
	}
	w.RaiseIndex(index)
	return w.JSON(http.StatusCreated, out)
}
