package redirect

import (
	"bytes"
	"fmt"
	"time"

	"turnout/clicklog/click"
	"turnout/raftstore/link"
	"turnout/raftstore/link/condition"
	"turnout/redirect/explain"
	"turnout/redirect/visitor"
)

// explanation describes the decision made for r and the reasons for it.
func (r *request) explanation(s *Server) explain.Explanation {
	return explain.Explanation{
		At:      r.now,
		Request: r.explainRequest(),
		Visitor: r.explainVisitor(),
		Lookup:  r.explainLookup(),
		Steps:   r.explainSteps(),
		Fraud:   r.explainFraud(),
		Limit:   r.explainLimit(s.options.Limits != nil),
		Rules:   r.explainRules(),
		Split:   r.explainSplit(),
		Result:  r.explainResult(),
	}
}

func (r *request) explainRequest() explain.Request {
	method := "GET"
	if r.head {
		method = "HEAD"
	}
	return explain.Request{Method: method, Host: string(r.host), Path: string(r.target.path), Query: string(r.target.query)}
}

func (r *request) explainVisitor() explain.Visitor {
	v := explain.Visitor{
		Country:      r.place.Country,
		Region:       r.place.Region,
		City:         r.place.City,
		ASN:          r.place.ASN,
		Agent:        r.agent.Class.String(),
		Device:       r.click.Device,
		OS:           r.click.OS,
		Browser:      r.click.Browser,
		Language:     string(r.language),
		ReferrerHost: string(visitor.AppendReferrerHost(nil, r.headers.referrer)),
		Kind:         r.kind().String(),
		Pseudonym:    string(r.click.Visitor),
		IPKey:        string(r.click.IPKey),
	}
	if r.client.IsValid() {
		v.IP = r.client.String()
	}
	return v
}

// explainLookup lists the domains that were searched, in the order used by package table: the host,
// its longest wildcard match, and the catch-all domain. Reserved paths are not looked up.
func (r *request) explainLookup() explain.Lookup {
	m := &r.match
	l := explain.Lookup{By: r.foundBy(), Domains: []string{}}
	if l.By == explain.ByReserved || l.By == explain.ByPartnerPage {
		return l
	}
	found := l.By != explain.ByNothing
	if found {
		l.Domain = m.Domain
	}
	for _, name := range []string{string(r.host), m.Wildcard, link.AnyDomain} {
		if name != "" {
			l.Domains = append(l.Domains, name)
		}
		if found && !m.Default && name == m.Domain {
			break
		}
	}
	if found && !m.Default {
		l.Match = m.Match.String()
		l.Slug = string(m.Slug)
		l.Revision = m.Revision
	}
	return l
}

// foundBy returns how the path matched the link.
func (r *request) foundBy() string {
	m, path := &r.match, r.target.path[1:]
	switch {
	case r.dryRun.site:
		return explain.ByPartnerPage
	case r.dryRun.fixed, r.decided == stageLookup && reserved(r.target.path):
		return explain.ByReserved
	case r.decided == stageLookup:
		return explain.ByNothing
	case m.Default:
		return explain.ByDefault
	case r.near:
		return explain.ByNear
	case m.Match == link.Prefix:
		return explain.ByPrefix
	case m.Match == link.Regex:
		return explain.ByRegex
	case len(path) == 0 || bytes.HasSuffix(path, m.Slug):
		return explain.ByExact
	case bytes.HasSuffix(path, append(bytes.Clone(m.Slug), '/')):
		return explain.ByNoSlash
	}
	return explain.ByFolded
}

// stageNames holds the name of each stage in explanations.
var stageNames = [...]string{
	stageLookup:   "lookup",
	stagePrefetch: "prefetch",
	stageEnabled:  "enabled",
	stageStarted:  "starts_at",
	stageExpired:  "expires_at",
	stageFraud:    "fraud",
	stageLimit:    "max_clicks",
	stageRules:    "rules",
	stageSplit:    "split",
	stageTarget:   "target",
}

// explainSteps returns the result of every stage. Stages after the deciding one are marked as not
// reached.
func (r *request) explainSteps() []explain.Step {
	steps := make([]explain.Step, 0, len(stageNames))
	for at, name := range stageNames {
		step := explain.Step{Step: name, Result: explain.NotReached}
		switch by := stage(at); {
		case by < r.decided:
			step.Result, step.Why = explain.Passed, r.why(by)
		case by == r.decided:
			step.Result, step.Why = explain.Decided, r.why(by)
			if r.broken != "" {
				step.Why += "; its target is broken (" + r.broken + "), so the link's fallback is used"
			}
		}
		steps = append(steps, step)
	}
	return steps
}

// why returns a sentence that describes the result of a stage.
func (r *request) why(by stage) string {
	m := &r.match
	switch by {
	case stageLookup:
		if r.dryRun.site {
			return "this host serves the partner page instead of links, and only over HTTPS"
		}
		if r.dryRun.fixed {
			return "this path has its own answer, and isn't logged"
		}
		if r.decided == stageLookup {
			return "no link or default target matches this path"
		}
		if m.Default {
			return fmt.Sprintf("no link matches, so the default target of %q is used", m.Domain)
		}
		return fmt.Sprintf("%s link %q of %q", m.Match, m.Slug, m.Domain)
	case stagePrefetch:
		return r.whyPrefetch()
	case stageEnabled:
		return choose(m.Enabled, "the link is enabled", "the link is disabled")
	case stageStarted:
		return r.whyTime(m.StartsAt, "starts", "started")
	case stageExpired:
		return r.whyTime(m.ExpiresAt, "expires", "expired")
	case stageFraud:
		return r.whyFraud()
	case stageLimit:
		return r.whyLimit()
	case stageRules:
		return r.whyRules()
	case stageSplit:
		return r.whySplit()
	}
	if len(m.Target) == 0 {
		return "the link has no target of its own, and no rule matches"
	}
	return choose(m.Default, "the default target", "the link's own target")
}

func (r *request) whyPrefetch() string {
	switch {
	case !r.headers.prefetch:
		return "not a prefetch"
	case r.decided == stagePrefetch:
		return "a prefetch: 503, so that the browser asks again when the visitor clicks"
	}
	return "a prefetch, which the settings allow"
}

// whyTime describes the link's start or expiry time. It uses the verb happens for a time in the
// future, and happened for a time in the past.
func (r *request) whyTime(at int64, happens, happened string) string {
	switch {
	case at == 0:
		return "the link has no " + happens + "_at"
	case r.now.UnixNano() < at:
		return "the link " + happens + " at " + formatTime(at)
	}
	return "the link " + happened + " at " + formatTime(at)
}

func (r *request) whyFraud() string {
	if r.dryRun.findings == nil {
		return "fraud scoring is off"
	}
	c := &r.click
	verdict := fmt.Sprintf("score %d, %s", c.Score, c.Verdict)
	switch {
	case r.decided == stageFraud:
		return verdict + ": " + r.action().String()
	case c.Verdict == click.Invalid:
		return verdict + ": flagged, but not counted"
	}
	return verdict
}

func (r *request) whyLimit() string {
	switch {
	case r.match.MaxClicks == 0:
		return "the link has no limit"
	case r.decided == stageLimit:
		return fmt.Sprintf("limit %d; this node has none left", r.match.MaxClicks)
	}
	return fmt.Sprintf("limit %d; this node has %d left", r.match.MaxClicks, r.dryRun.left)
}

func (r *request) whyRules() string {
	switch {
	case r.decided == stageRules:
		return fmt.Sprintf("rule %d matches", r.click.Rule)
	case len(r.match.Plan.Explain(&r.facts)) == 0:
		return "the link has no rules"
	}
	return "no rule matches"
}

func (r *request) whySplit() string {
	if r.decided == stageSplit {
		return fmt.Sprintf("variant %d", r.click.Variant)
	}
	return "the link has no split"
}

func formatTime(nanos int64) string { return time.Unix(0, nanos).UTC().Format(time.RFC3339Nano) }

func choose(yes bool, a, b string) string {
	if yes {
		return a
	}
	return b
}

// explainFraud describes the fraud judgement. It returns nil if fraud scoring is off.
func (r *request) explainFraud() *explain.Fraud {
	if r.dryRun.findings == nil {
		return nil
	}
	j := &r.judgement
	f := &explain.Fraud{
		Score:   j.Score,
		Verdict: j.Verdict.String(),
		Reasons: append([]string{}, j.Reasons...),
		Banned:  j.Banned,
		Action:  link.FraudFlag.String(),
	}
	if j.Verdict == click.Invalid && r.decided >= stageFraud {
		f.Action = r.action().String()
	}
	for _, v := range r.dryRun.findings {
		f.Signals = append(f.Signals, explain.Signal{Signal: v.Signal, Triggered: v.Triggered, Points: v.Points, Count: v.Count, Over: v.Over, Within: v.Window})
	}
	return f
}

// explainLimit describes the link's click limit. It returns nil if the link has no limit or an
// earlier stage decided the response.
func (r *request) explainLimit(kept bool) *explain.Limit {
	if r.match.MaxClicks == 0 || !kept || r.decided < stageLimit {
		return nil
	}
	return &explain.Limit{MaxClicks: r.match.MaxClicks, LeftHere: r.dryRun.left, Counts: r.counts()}
}

// explainRules describes the result of each rule. It returns nil if the link has no rules or an
// earlier stage decided the response.
func (r *request) explainRules() []explain.Rule {
	if r.match.Plan == nil || r.decided < stageRules {
		return nil
	}
	var rules []explain.Rule
	for _, t := range r.match.Plan.Explain(&r.facts) {
		rules = append(rules, explain.Rule{Rule: t.Rule, Matched: t.Matched, Checks: checksOf(t.Checks)})
	}
	return rules
}

func checksOf(checks []condition.Check) []explain.Check {
	if checks == nil {
		return nil
	}
	all := make([]explain.Check, len(checks))
	for i, c := range checks {
		all[i] = explain.Check{Field: c.Field, Wanted: c.Wanted, Got: c.Got, Holds: c.Holds, Not: checksOf(c.Not)}
	}
	return all
}

// explainSplit describes the choice of variant. It returns nil unless a split chose the target.
func (r *request) explainSplit() *explain.Split {
	if r.decided != stageSplit {
		return nil
	}
	return &explain.Split{
		Sticky:  r.match.Plan.Split() == link.Sticky,
		Hash:    fmt.Sprintf("%016x", r.variantHash),
		Variant: r.click.Variant,
	}
}

// explainResult describes the response and the click that would be recorded.
func (r *request) explainResult() explain.Result {
	c := &r.click
	res := explain.Result{
		Status:  r.status,
		Kind:    c.Kind.String(),
		Verdict: c.Verdict.String(),
		Score:   c.Score,
		Reasons: append([]string{}, c.Reasons...),
		Counts:  r.counts(),
	}
	if r.dryRun.fixed {
		res.Kind, res.Counts = "", false
	}
	if r.location != nil {
		target := string(r.location)
		res.Target = &target
	}
	if c.Rule >= 0 {
		res.Rule = &c.Rule
	}
	if c.Variant >= 0 {
		res.Variant = &c.Variant
	}
	return res
}
