package redirect

import (
	"net/netip"
	"time"

	"turnout/clicklog/click"
	"turnout/raftstore/link"
	"turnout/raftstore/link/condition"
	"turnout/raftstore/secret"
	"turnout/raftstore/table"
	"turnout/redirect/fraud"
	"turnout/redirect/visitor"
	"turnout/redirect/visitor/geo"
)

// maxScratch is the maximum capacity, in bytes, of a buffer that is kept for reuse.
const maxScratch = 64 << 10

// A request holds the state of one request while it is served. Values are pooled, and the slices
// that point into other buffers are valid only until the response is written.
type request struct {
	now           time.Time
	head          bool
	secure        bool // received over TLS
	proxied       bool // received from a trusted proxy
	headers       headers
	target        target
	match         table.Match
	near          bool // match was found by findNear
	vars          link.Vars
	client        netip.Addr  // the visitor's address; may be invalid
	addressHidden bool        // client is a proxy that did not supply the visitor's address
	relayed       bool        // client is an untrusted proxy that forwards a public address
	own           bool        // client is in Options.OwnAddresses
	secrets       *secret.Set // nil if the cluster has no keys yet
	agent         visitor.Agent
	place         geo.Place
	visitorKey    []byte // input of the visitor's keyed hashes; see pseudonymize
	click         click.Click
	dryRun        *dryRun // nil for a real request
	inLoop        bool    // served by a loop, and so must not block

	// Inputs and results of the stages.
	visit     fraud.Visit
	judgement fraud.Judgement
	// judged is the fraud result that an event loop computed before it handed off the request. It
	// is nil if there is none.
	judged        *fraud.Judgement
	facts         condition.Facts
	variantHash   uint64 // selects the variant of a split
	reservedClick bool   // a click was obtained from Limits.Take
	mustWait      bool   // the request must wait for Limits.Take, so the loop has to hand it off
	broken        string // why the target is broken, if the fallback URL is used

	// The following fields describe the chosen response.
	decided  stage // the stage that chose the response
	status   int
	location []byte // nil if the response is not a redirect

	nearMatch table.Match // scratch space for findNear

	// Reusable buffers.
	path, host, ip, id, country, language, referrerHost, expanded, merged, maxAge, visitor, ipKey, cleanPath, query, sample, altSvc []byte
}

// reset prepares r for reuse and drops its references to the finished request.
func (r *request) reset() {
	for _, b := range []*[]byte{&r.path, &r.expanded, &r.merged, &r.cleanPath, &r.query, &r.sample} {
		if cap(*b) > maxScratch {
			*b = nil
		}
	}
	r.target = target{}
	r.vars = link.Vars{}
	r.location = nil
	r.secrets = nil
	r.visit = fraud.Visit{}
	r.facts = condition.Facts{Header: r.facts.Header}
	r.reservedClick = false
	r.mustWait = false
	r.addressHidden = false
	r.relayed = false
	r.own = false
	r.near = false
	r.broken = ""
	// Reserved paths skip the lookup, which would otherwise overwrite this setting.
	r.match.Settings.Secure = nil
	r.referrerHost, r.altSvc = r.referrerHost[:0], r.altSvc[:0]
	r.click, r.place = click.Click{}, geo.Place{}
	forwarded := r.headers.forwarded
	clear(forwarded)
	r.headers = headers{forwarded: forwarded[:0]}
}

// referrer returns the host of the Referer header. The result is empty if the host is unknown.
func (r *request) referrer() []byte {
	if len(r.headers.referrer) > 0 && len(r.referrerHost) == 0 {
		r.referrerHost = visitor.AppendReferrerHost(r.referrerHost, r.headers.referrer)
	}
	return r.referrerHost
}
