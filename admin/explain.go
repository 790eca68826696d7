package admin

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/netip"
	"strings"
	"time"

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

func (s *Server) explain(w *response, r *request) error { return s.runExplain(w, r, Overrides{}) }

// explainOverrides is like explain, but the request body may contain a link and a fraud policy to
// use instead of the stored ones.
func (s *Server) explainOverrides(w *response, r *request) error {
	body, err := r.object(w)
	if err != nil {
		return err
	}
	var candidate struct {
		Link   json.RawMessage `json:"link"`
		Policy json.RawMessage `json:"policy"`
	}
	if err := body.decode(&candidate); err != nil {
		return err
	}
	var t Overrides
	if body.has("link") {
		if t.Link, err = s.parseLinkOverride(candidate.Link); err != nil {
			return err
		}
	}
	if body.has("policy") {
		if t.Fraud, err = s.parsePolicyOverride(candidate.Policy); err != nil {
			return err
		}
	}
	return s.runExplain(w, r, t)
}

// parseLinkOverride parses a link and validates it as if it were about to be stored.
func (s *Server) parseLinkOverride(b json.RawMessage) (*link.Link, error) {
	body, err := parseObject(b)
	if err != nil {
		return nil, api.NewProblem(api.KindInvalid, "link: want an object").At("link", api.Clip(string(b)))
	}
	l, _, err := readLink(body, nil)
	if err == nil {
		settings, _ := s.opts.Store.SettingsWithRevision()
		err = body.annotate(s.opts.Store.Validate(l, &settings))
	}
	return l, prefixField("link", err)
}

// parsePolicyOverride parses a fraud policy and validates it as if it were about to be stored.
func (s *Server) parsePolicyOverride(b json.RawMessage) (*policy.Fraud, error) {
	f := new(policy.Fraud)
	err := f.UnmarshalJSON(b)
	if err == nil {
		link.RepairFraud(f)
		settings, _ := s.opts.Store.SettingsWithRevision()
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
	p := toProblem(err)
	p.Detail = member + "." + p.Detail
	if p.Field != "" {
		p.Field = member + "." + p.Field
	}
	return p
}

func (s *Server) runExplain(w *response, r *request, t Overrides) error {
	if r.query.Get("node") == allNodes {
		return api.NewProblem(api.KindBadParameter, "node: want the id of one node").At("node", allNodes)
	}
	q, err := r.explainQuestion()
	if err != nil {
		return err
	}
	dryRun := t != Overrides{}
	t.HideBans = !r.caller.hasAnyScope(canReadClicks)
	a, err := s.opts.Explainer.Explain(r.Context(), q, t)
	var fault *explain.InputError
	if errors.As(err, &fault) {
		return api.NewProblem(api.KindBadParameter, "%s", fault).At(fault.Field, api.Clip(fault.Value))
	}
	if err != nil {
		return err
	}
	a.Node = s.opts.NodeID
	a.DryRun = dryRun
	a.Notices = s.explainNotices(&a.Lookup, t.Link)
	if t.HideBans { // these identifiers would link the address to click records
		a.Visitor.Pseudonym, a.Visitor.IPKey = "", ""
	}
	return w.json(http.StatusOK, a)
}

// explainQuestion builds the visit to explain from the query parameters.
func (r *request) explainQuestion() (q explain.Input, err error) {
	bad := func(name, want string) error {
		return api.NewProblem(api.KindBadParameter, "%s: want %s", name, want).At(name, api.Clip(r.query.Get(name)))
	}
	q.URL, q.Country = r.query.Get("url"), r.query.Get("country")
	if q.URL == "" {
		return q, bad("url", "the absolute URL that the visitor follows, such as https://go.example.com/summer")
	}
	switch r.query.Get("method") {
	case "", http.MethodGet:
	case http.MethodHead:
		q.Head = true
	default:
		return q, bad("method", "GET or HEAD")
	}
	if v := r.query.Get("ip"); v != "" {
		if q.IP, err = netip.ParseAddr(v); err != nil {
			return q, bad("ip", "an address such as 203.0.113.7")
		}
	}
	if v := r.query.Get("at"); v != "" {
		if q.At, err = time.Parse(time.RFC3339Nano, v); err != nil {
			return q, bad("at", "a time such as 2026-11-27T09:00:00Z")
		}
	}
	if q.Bare, err = r.bool("bare"); err != nil {
		return q, err
	}
	for _, f := range []struct{ parameter, field string }{{"ua", "User-Agent"}, {"lang", "Accept-Language"}, {"referrer", "Referer"}} {
		if r.query.Has(f.parameter) {
			q.Headers = append(q.Headers, explain.Header{Name: f.field, Value: r.query.Get(f.parameter)})
		}
	}
	for _, line := range r.query["header"] {
		name, value, ok := strings.Cut(line, ":")
		if !ok {
			return q, api.NewProblem(api.KindBadParameter, "header: want Name:value").At("header", api.Clip(line))
		}
		q.Headers = append(q.Headers, explain.Header{Name: strings.TrimSpace(name), Value: strings.TrimSpace(value)})
	}
	return q, nil
}
