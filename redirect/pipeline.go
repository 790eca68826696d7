package redirect

import (
	"math/rand/v2"
	"slices"
	"unsafe"

	"turnout/clicklog/click"
	"turnout/raftstore/link"
	"turnout/raftstore/link/condition"
	"turnout/raftstore/policy"
	"turnout/raftstore/secret"
	"turnout/redirect/fraud"
	"turnout/redirect/visitor"
)

// A stage is one step in deciding a request. The stages run in the following order until one of
// them decides the response.
type stage uint8

const (
	stageLookup   stage = iota // find a link or default target, or redirect to HTTPS
	stagePrefetch              // refuse browser prefetches
	stageEnabled               // check that the link is enabled
	stageStarted               // check the link's start time
	stageExpired               // check the link's expiry time
	stageFraud                 // block or reroute invalid traffic
	stageLimit                 // enforce the click limit
	stageRules                 // find the first matching rule
	stageSplit                 // choose a variant
	stageTarget                // use the link's own target
)

// decide looks up the request, chooses the response and fills in the click. It sets r.decided to
// the stage that made the decision.
func (s *Server) decide(r *request) {
	m := &r.match
	found := false
	if !reserved(r.target.path) {
		found = s.linksFor(r).Find(r.host, r.target.path, m)
		if m.Settings.Secure != nil && s.sendToHTTPS(r) {
			return
		}
		if (!found || m.Default || m.CatchAll()) && (s.findNear(r) || s.findBeforeQuery(r)) {
			found = true
		}
	}
	r.id = s.newID(r)
	r.fillClick(found && !m.Default)
	if !found {
		r.end(stageLookup, 404)
		r.click.Kind = click.KindMiss
		return
	}
	r.click.Kind = r.kind()
	if r.headers.prefetch && m.Settings.Prefetch == link.PrefetchDeny {
		r.end(stagePrefetch, 503) // the browser asks again when the visitor clicks
		return
	}
	if m.MaxClicks == 0 || s.options.Limits == nil {
		s.judge(r)
	} else {
		s.judgeLimited(r)
		if r.mustWait {
			return
		}
	}
	now := r.now.UnixNano()
	switch {
	case !m.Enabled:
		r.end(stageEnabled, 410)
	case m.StartsAt != 0 && now < m.StartsAt:
		r.end(stageStarted, 404)
	case m.ExpiresAt != 0 && now >= m.ExpiresAt:
		r.endWithFallback(stageExpired, m.ExpiredTarget)
	case r.endsByFraud(), s.endsByLimit(r), r.endsByRule(), r.endsBySplit():
	case len(m.Target) == 0:
		r.end(stageTarget, 404) // the link has only rules, and none matches
	default:
		r.redirect(stageTarget, m.Target)
	}
	if m.Fallback != nil {
		s.avoidBroken(r)
	}
}

// linksFor returns the Lookup to use for r.
func (s *Server) linksFor(r *request) Lookup {
	if r.dryRun != nil && r.dryRun.Lookup != nil {
		return r.dryRun.Lookup
	}
	return s.lookup
}

// newID returns a new click ID, or noID for a dry run.
func (s *Server) newID(r *request) []byte {
	if r.dryRun != nil {
		return noID
	}
	return s.options.IDs.Append(r.id[:0], r.now, r.match.Number)
}

// fillClick sets the fields of the click that do not depend on the response. If linked is false,
// the click's domain and slug are the requested host and path.
func (r *request) fillClick(linked bool) {
	c, m := &r.click, &r.match
	c.ID, c.Time = r.id, r.now
	c.Rule, c.Variant = -1, -1
	c.Host, c.Path = unsafe.String(unsafe.SliceData(r.host), len(r.host)), r.target.slug()
	c.Domain, c.Slug = c.Host, c.Path
	if linked {
		c.Domain = m.Domain
		c.Slug = m.Slug
		c.Revision = m.Revision
	}
	c.UserAgent = r.headers.userAgent
	c.Country, c.ASN = r.place.Country, r.place.ASN
	c.Device = r.agent.Device.String()
	c.OS = r.agent.OS.String()
	c.Browser = r.agent.Browser.String()
	c.Language = r.language
	c.Referrer = r.headers.referrer
	c.Query = r.target.query
	c.GPC = r.headers.gpc
}

// kind classifies a request that matched a link.
func (r *request) kind() click.Kind {
	switch {
	case r.head:
		return click.KindHead
	case r.headers.prefetch:
		return click.KindPrefetch
	case r.agent.Class == visitor.Preview:
		return click.KindPreview
	case r.agent.IsRobot():
		return click.KindBot
	}
	return click.KindClick
}

// judge computes the fraud score of the visit. It runs even if the link is disabled or has expired.
func (s *Server) judge(r *request) {
	if s.own.Contains(r.client) {
		r.own = true
		r.click.Verdict = click.Invalid
		r.click.Reasons = ownReasons
		return
	}
	if s.options.Fraud == nil {
		return
	}
	j := &r.judgement
	r.describeVisit()
	if r.dryRun != nil || s.options.Fraud.ReadsReferrers() { // a dry run may use a different policy
		r.visit.ReferrerHost = r.referrer()
	}
	if r.dryRun != nil {
		r.visit.Now = s.clock() // rate counters exist only for the current time
		r.dryRun.findings = s.options.Fraud.Peek(&r.visit, r.dryRun.Fraud, r.dryRun.HideBans, j)
	} else {
		s.options.Fraud.Judge(&r.visit, j)
	}
	r.click.Score = j.Score
	r.click.Verdict = j.Verdict
	r.click.Reasons = j.Reasons
}

// judgeLimited is like judge, but for a link with a click limit. If this node has no clicks left,
// the request is processed twice, first by an event loop and then by fasthttp. judgeLimited ensures
// that the request is scored only once.
func (s *Server) judgeLimited(r *request) {
	switch {
	case r.inLoop && s.options.Limits.Left(r.match.Number, r.match.MaxClicks) == 0:
		r.mustWait = true
	case r.judged != nil:
		r.click.Score = r.judged.Score
		r.click.Verdict = r.judged.Verdict
		r.click.Reasons = r.judged.Reasons
	default:
		s.judge(r)
	}
}

// ownReasons are the fraud reasons of a click from one of the operator's own addresses.
var ownReasons = []string{"own"}

// describeVisit fills in r.visit, the input of the fraud engine.
func (r *request) describeVisit() {
	r.visit = fraud.Visit{
		Now:            r.now,
		Client:         r.client,
		Link:           r.match.Number,
		Kind:           r.click.Kind,
		Agent:          r.agent,
		UserAgent:      r.headers.userAgent,
		Query:          r.target.query,
		ASN:            r.place.ASN,
		AcceptLanguage: len(r.headers.acceptLanguage) > 0,
		SecFetch:       r.headers.secFetch,
		ClientHints:    r.headers.clientHints,
		Honeypot:       r.match.Honeypot,
		Hidden:         r.addressHidden,
		Relayed:        r.relayed,
	}
	if r.match.Default || r.match.Match != link.Exact {
		r.visit.Path = r.target.path
	}
}

// endsByFraud blocks or reroutes an invalid visit if the link or the policy requires it, and
// reports whether it did.
func (r *request) endsByFraud() bool {
	if r.click.Verdict != click.Invalid || r.own {
		return false
	}
	switch r.action() {
	case link.FraudBlock:
		r.end(stageFraud, 403)
	case link.FraudReroute:
		if r.match.Fraud == link.FraudUnset {
			r.send(stageFraud, r.expand(r.judgement.Target))
		} else {
			r.redirect(stageFraud, r.match.FraudTarget)
		}
	default:
		return false
	}
	return true
}

// action returns the action for an invalid visit. The link's setting takes precedence over the
// policy.
func (r *request) action() link.Fraud {
	if r.match.Fraud != link.FraudUnset {
		return r.match.Fraud
	}
	switch r.judgement.Action {
	case policy.Block:
		return link.FraudBlock
	case policy.Reroute:
		return link.FraudReroute
	}
	return link.FraudFlag
}

// endsByLimit uses up one click of a link with a click limit. If none is left, it sets the response
// and returns true. Requests that are not counted, such as those from bots, use up no click but get
// the same response.
func (s *Server) endsByLimit(r *request) bool {
	m := &r.match
	if m.MaxClicks == 0 || s.options.Limits == nil {
		return false
	}
	switch {
	case r.dryRun != nil:
		r.dryRun.left = m.MaxClicks
		if !r.dryRun.Unstored {
			r.dryRun.left = s.options.Limits.Left(m.Number, m.MaxClicks)
		}
		if r.dryRun.left > 0 {
			return false
		}
	case r.counts():
		timeout := clickWaitTimeout
		if r.inLoop {
			timeout = 0
		}
		r.reservedClick = s.options.Limits.Take(m.Number, m.MaxClicks, timeout)
		if r.reservedClick {
			return false
		}
		if r.inLoop { // other requests have just taken the last clicks
			r.mustWait = true
			r.judged = &fraud.Judgement{Score: r.click.Score, Verdict: r.click.Verdict, Reasons: slices.Clone(r.click.Reasons)}
			return true
		}
	case s.options.Limits.Left(m.Number, m.MaxClicks) > 0:
		return false
	}
	r.endWithFallback(stageLimit, m.OverTarget)
	return true
}

// counts reports whether the click counts toward limits and statistics.
func (r *request) counts() bool {
	return r.click.Kind == click.KindClick && r.click.Verdict != click.Invalid
}

// endsByRule redirects to the target of the first matching rule, and reports whether any rule
// matched.
func (r *request) endsByRule() bool {
	if r.match.Plan == nil {
		return false
	}
	r.fillFacts()
	rule, target := r.match.Plan.Rule(&r.facts)
	r.click.Rule = rule
	if rule < 0 {
		return false
	}
	r.redirect(stageRules, target)
	return true
}

// fillFacts fills in r.facts, the input of the rule conditions.
func (r *request) fillFacts() {
	field := r.facts.Header
	if field == nil {
		field = r.headers.field // allocates once per pooled request
	}
	r.facts = condition.Facts{
		Now:      r.now,
		Client:   r.client,
		Country:  r.place.Country,
		Region:   r.place.Region,
		City:     r.place.City,
		ASN:      r.place.ASN,
		Device:   r.click.Device,
		OS:       r.click.OS,
		Browser:  r.click.Browser,
		Language: r.language,
		Query:    r.target.query,
		Referrer: r.referrer(),
		Header:   field,
		Zones:    r.match.Zones,
	}
}

// endsBySplit redirects to a variant of the link's split, and reports whether the link has a split.
func (r *request) endsBySplit() bool {
	switch r.match.Plan.Split() {
	case link.NoSplit:
		return false
	case link.Random:
		r.variantHash = rand.Uint64()
	case link.Sticky:
		r.variantHash = r.hashVisitor()
	}
	variant, target := r.match.Plan.Variant(r.variantHash, r.match.Number)
	r.click.Variant = variant
	r.redirect(stageSplit, target)
	return true
}

// hashVisitor returns a hash of the visitor that is the same on every node.
func (r *request) hashVisitor() uint64 {
	var key secret.Key
	if r.secrets != nil {
		key = r.secrets.Split
	}
	return key.Sum64(r.visitorKey)
}
