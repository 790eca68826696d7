package links

import (
	"errors"
	"time"

	"turnout/admin/links/linkowner"
	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore"
)

// parseAt parses the "at" parameter, which selects a past state of the links. It returns the zero
// time if the parameter is absent, and a problem if the time is older than the history.
func (a *API) parseAt(r *route.Request) (time.Time, error) {
	now := a.Router.Now()
	at, err := r.TimeOrAge("at", now)
	if at.IsZero() || err != nil {
		return at, err
	}
	settings, _ := a.Store.SettingsWithRevision()
	if days := settings.HistoryDaysOr(raftstore.DefaultHistoryDays); at.Before(now.AddDate(0, 0, -days)) {
		return at, api.NewProblem(api.KindBadParameter, "at: changes are kept for %d days, according to the setting history_days", days).At("at", r.Query.Get("at"))
	}
	return at, nil
}

// restoreLink restores a deleted link from the history.
func (a *API) restoreLink(w *route.Response, r *route.Request) error {
	k, err := a.Router.ResolveKey(r)
	if err != nil {
		return err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	served := linkowner.Serving(a.Store, k)
	res, err := a.Store.RestoreLink(ctx, k)
	switch {
	case errors.Is(err, raftstore.ErrNotFound):
		return api.NewProblem(api.KindNotFound, "the history has no %s link %q on the domain %q", k.Match, api.Clip(k.Slug), k.Domain).At("slug", k.Slug)
	case errors.Is(err, raftstore.ErrExists):
		return api.NewProblem(api.KindExists, "the %s link %q is on the domain %q already; delete or rename it first", k.Match, api.Clip(k.Slug), k.Domain).At("slug", k.Slug)
	case err != nil:
		return err
	}
	return a.respondWithLink(w, r, res, a.givenNotices(nil, served, res.Link))
}
