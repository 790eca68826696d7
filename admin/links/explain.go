package links

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore/link"
	"turnout/raftstore/policy"
	"turnout/redirect/explain"
)

// An Explainer reports how this node would respond to a visitor, and why. The visit is not counted
// or logged, and does not use up any limit. If the input is invalid, the error wraps an
// *[explain.InputError].
type Explainer interface {
	Explain(ctx context.Context, q explain.Input, t Overrides) (explain.Explanation, error)
}

// Overrides replace stored state for a single explanation.
type Overrides struct {
	// Link, if not nil, is used instead of the stored link with the same key. It must be valid.
	Link *link.Link
	// Fraud, if not nil, is used instead of the active fraud policy. It must be valid.
	Fraud *policy.Fraud

	// HideBans makes the explanation ignore bans, for callers that are not allowed to see them.
	HideBans bool
}

// explainParams are the query parameters of /v1/explain.
var explainParams = []string{"url", "method", "ip", "country", "ua", "lang", "referrer", "header", "bare", "at", "node"}

func (a *API) explain(w *route.Response, r *route.Request) error {
	return a.runExplain(w, r, Overrides{})
}

// explainOverrides is like explain, but the request body may contain a link and a fraud policy to
// use instead of the stored ones.
func (a *API) explainOverrides(w *route.Response, r *route.Request) error {
	body, err := r.Object(w)
	if err != nil {
		return err
	}
	var candidate struct {
		Link   json.RawMessage `json:"link"`
		Policy json.RawMessage `json:"policy"`
	}
	if err := body.Decode(&candidate); err != nil {
		return err
	}
	var t Overrides
	if body.Has("link") {
		if t.Link, err = a.parseLinkOverride(candidate.Link); err != nil {
			return err
		}
	}
	if body.Has("policy") {
		if t.Fraud, err = a.parsePolicyOverride(candidate.Policy); err != nil {
			return err
		}
	}
	return a.runExplain(w, r, t)
}

// parseLinkOverride parses a link and validates it as if it were about to be stored.
func (a *API) parseLinkOverride(b json.RawMessage) (*link.Link, error) {
	body, err := route.ParseObject(b)
	if err != nil {
		return nil, api.NewProblem(api.KindInvalid, "link: want an object").At("link", api.Clip(string(b)))
	}
	l, _, err := readLink(body, nil)
	if err == nil {
		settings, _ := a.Store.SettingsWithRevision()
		err = body.Annotate(a.Store.Validate(l, &settings))
	}
	return l, prefixField("link", err)
}

// parsePolicyOverride parses a fraud policy and validates it as if it were about to be stored.
func (a *API) parsePolicyOverride(b json.RawMessage) (*policy.Fraud, error) {
	f := new(policy.Fraud)
	err := f.UnmarshalJSON(b)
	if err == nil {
		link.RepairFraud(f)
		settings, _ := a.Store.SettingsWithRevision()
		err = settings.ValidateFraud(f)
	}
	return f, prefixField("policy", err)
}

// prefixField converts err to a problem, and prepends member, the name of the enclosing JSON
// member, to the problem's Field and Detail. It returns nil if err is nil.
func prefixField(member string, err error) error {
	if err == nil {
		return nil
	}
	p := route.ToProblem(err)
	p.Detail = member + "." + p.Detail
	if p.Field != "" {
		p.Field = member + "." + p.Field
	}
	return p
}

func (a *API) runExplain(w *route.Response, r *route.Request, t Overrides) error {
	if r.Query.Get("node") == route.AllNodes {
		return api.NewProblem(api.KindBadParameter, "node: want the id of one node").At("node", route.AllNodes)
	}
	q, err := explainQuestion(r)
	if err != nil {
		return err
	}
	dryRun := t != Overrides{}
	t.HideBans = !r.Caller.Meets(route.ReadClicks)
	v, err := a.Explainer.Explain(r.Context(), q, t)
	var fault *explain.InputError
	if errors.As(err, &fault) {
		return api.NewProblem(api.KindBadParameter, "%s", fault).At(fault.Field, api.Clip(fault.Value))
	}
	if err != nil {
		return err
	}
	v.Node = a.Router.NodeID
	v.DryRun = dryRun
	v.Notices = a.explainNotices(&v.Lookup, t.Link)
	if t.HideBans { // these identifiers would link the address to click records
		v.Visitor.Pseudonym, v.Visitor.IPKey = "", ""
	}
	return w.JSON(http.StatusOK, v)
}

// explainQuestion builds the visit to explain from the query parameters.
func explainQuestion(r *route.Request) (q explain.Input, err error) {
	bad := func(name, want string) error {
		return api.NewProblem(api.KindBadParameter, "%s: want %s", name, want).At(name, api.Clip(r.Query.Get(name)))
	}
	q.URL, q.Country = r.Query.Get("url"), r.Query.Get("country")
	if q.URL == "" {
		return q, bad("url", "the absolute URL that the visitor follows, such as https://go.example.com/summer")
	}
	switch r.Query.Get("method") {
	case "", http.MethodGet:
	case http.MethodHead:
		q.Head = true
	default:
		return q, bad("method", "GET or HEAD")
	}
	if v := r.Query.Get("ip"); v != "" {
		if q.IP, err = netip.ParseAddr(v); err != nil {
			return q, bad("ip", "an address such as 203.0.113.7")
		}
	}
	if v := r.Query.Get("at"); v != "" {
		if q.At, err = time.Parse(time.RFC3339Nano, v); err != nil {
			return q, bad("at", "a time such as 2026-11-27T09:00:00Z")
		}
	}
	if q.Bare, err = r.Bool("bare"); err != nil {
		return q, err
	}
	for _, f := range []struct{ parameter, field string }{{"ua", "User-Agent"}, {"lang", "Accept-Language"}, {"referrer", "Referer"}} {
		if r.Query.Has(f.parameter) {
			q.Headers = append(q.Headers, explain.Header{Name: f.field, Value: r.Query.Get(f.parameter)})
		}
	}
	for _, line := range r.Query["header"] {
		name, value, ok := strings.Cut(line, ":")
		if !ok {
			return q, api.NewProblem(api.KindBadParameter, "header: want Name:value").At("header", api.Clip(line))
		}
		q.Headers = append(q.Headers, explain.Header{Name: strings.TrimSpace(name), Value: strings.TrimSpace(value)})
	}
	return q, nil
}
