package clicks

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"turnout/admin/route"
	"turnout/api"
)

const (
	defaultSearchLimit = 100
	maxSearchLimit     = 1000
	minSearchText      = 3
)

// validateSearch trims the fields of q and sets the default limit. It returns a problem if a field
// is invalid, or if q would match every click.
func validateSearch(q *api.ClickSearch) error {
	q.Text = strings.TrimSpace(q.Text)
	q.Order = strings.TrimSpace(q.Order)
	q.IP = strings.TrimSpace(q.IP)
	q.ClickID, q.Visitor = strings.ToLower(strings.TrimSpace(q.ClickID)), strings.ToLower(strings.TrimSpace(q.Visitor))
	q.Limit = cmp.Or(q.Limit, defaultSearchLimit)
	_, err := netip.ParseAddr(q.IP)
	switch {
	case q.Text+q.Order+q.IP+q.ClickID+q.Visitor == "":
		return api.NewProblem(api.KindInvalid, "want at least one of text, order, ip, click_id and visitor")
	case q.Text != "" && len(q.Text) < minSearchText:
		return api.NewProblem(api.KindInvalid, "text: %q is too short, want at least %d characters", q.Text, minSearchText).At("text", q.Text)
	case q.IP != "" && err != nil:
		return api.NewProblem(api.KindInvalid, "ip: %q is not an address, want one such as 203.0.113.7", api.Clip(q.IP)).At("ip", q.IP)
	case q.Limit < 1 || q.Limit > maxSearchLimit:
		return api.NewProblem(api.KindInvalid, "limit: %d is out of range, want 1 to %d", q.Limit, maxSearchLimit).At("limit", "")
	}
	return nil
}

// searchClicks finds a person's clicks on all nodes. The criteria are in the body rather than the
// URL, so that they don't appear in the logs of proxies. If the request comes from another node,
// only local records are searched.
func (a *API) searchClicks(w *route.Response, r *route.Request) (err error) {
	var q api.ClickSearch
	if err := r.Decode(w, &q); err != nil {
		return err
	}
	if err := validateSearch(&q); err != nil {
		return err
	}
	var found api.FoundClicks
	var localErr error
	var responses []route.NodeResponse
	local := func() { found.Clicks, localErr = a.Erasures.Find(r.Context(), q) }
	if r.Caller.ForwardedBy != "" {
		local()
	} else if r.Raw, err = json.Marshal(q); err == nil {
		responses, err = a.Router.FanOutWith(r, eraseRoundTimeout, local)
	}
	if err = cmp.Or(err, localErr); err != nil {
		return err
	}
	others, missing := route.DecodeResponses[api.FoundClicks](responses)
	for _, other := range others {
		found.Clicks, found.More = append(found.Clicks, other.Clicks...), found.More || other.More
	}
	// A click may be in a log and in its copy. Prefer a click with a record to one without.
	slices.SortStableFunc(found.Clicks, func(x, y api.FoundClick) int { return cmp.Or(cmp.Compare(x.ID, y.ID), cmp.Compare(y.Node, x.Node)) })
	found.Clicks = slices.CompactFunc(found.Clicks, func(x, y api.FoundClick) bool { return x.ID == y.ID })
	slices.SortStableFunc(found.Clicks, func(x, y api.FoundClick) int { return y.Time.Compare(x.Time) })
	if len(found.Clicks) > q.Limit {
		found.Clicks, found.More = found.Clicks[:q.Limit], true
	}
	found.Clicks, found.MissingNodes = route.NonNil(found.Clicks), missing
	return w.JSON(http.StatusOK, found)
}
