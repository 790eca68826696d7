// Package explain defines the types that describe which response a visitor would get, and why. An
// [Explanation] lists the stages of a redirect in order, with the result of each.
//
// Package redirect fills in these types and package admin serves them as JSON. They are declared
// here so that neither package has to import the other.
package explain

import (
	"net/netip"
	"time"
)

// An Input describes the request to explain.
type Input struct {
	URL  string // absolute URL with the http or https scheme
	Head bool   // use HEAD instead of GET
	// IP is the address of the visitor, not of a proxy. It is the zero Addr if unknown.
	IP netip.Addr
	// Country is the country that a trusted proxy would send. If it is empty, the GeoIP database is
	// used.
	Country string
	Headers []Header  // request headers
	Bare    bool      // do not add the usual browser headers
	At      time.Time // time of the request; zero means now
}

// A Header is a request header.
type Header struct{ Name, Value string }

// An InputError reports an invalid field of an [Input].
type InputError struct {
	Field string // "url", "country" or "header"
	Value string
	Want  string // describes a valid value
}

func (e *InputError) Error() string { return e.Field + ": want " + e.Want }

// An Explanation describes the response that a visitor would get. Fraud, Limit, Rules and Split are
// nil if their stage did not apply.
type Explanation struct {
	Node    string    `json:"node"`
	At      time.Time `json:"at"`
	DryRun  bool      `json:"dry_run"` // whether a draft link or policy was used
	Request Request   `json:"request"`
	Visitor Visitor   `json:"visitor"`
	Lookup  Lookup    `json:"lookup"`
	Steps   []Step    `json:"steps"`
	Fraud   *Fraud    `json:"fraud"`
	Limit   *Limit    `json:"limit"`
	Rules   []Rule    `json:"rules"`
	Split   *Split    `json:"split"`
	Result  Result    `json:"result"`
	Notices []string  `json:"notices"` // reasons why real visitors may get a different response
}

// A Request is the request as the server parsed it.
type Request struct {
	Method string `json:"method"`
	Host   string `json:"host"`  // in lower case, without a port
	Path   string `json:"path"`  // percent-decoded once
	Query  string `json:"query"` // as received
	// Headers lists the headers in the form "Name: value", including any defaults that were added.
	Headers []string `json:"headers"`
}

// A Visitor holds the attributes that the server derived from the request.
type Visitor struct {
	IP           string `json:"ip"`
	Country      string `json:"country"`
	Region       string `json:"region"`
	City         string `json:"city"`
	ASN          uint32 `json:"asn"`
	Agent        string `json:"agent"` // class of user agent, such as "person" or "search"
	Device       string `json:"device"`
	OS           string `json:"os"`
	Browser      string `json:"browser"`
	Language     string `json:"language"`
	ReferrerHost string `json:"referrer_host"`
	Kind         string `json:"kind"` // kind of click that would be recorded
	Pseudonym    string `json:"visitor"`
	IPKey        string `json:"ip_key"`
}

// A Lookup describes the search for a link and its result.
type Lookup struct {
	// Domains lists the domains that were searched, in order, up to the matching domain. It is
	// empty for a reserved path and for the host of the partner page.
	Domains  []string `json:"domains"`
	By       string   `json:"by"` // one of the By* constants
	Domain   string   `json:"domain"`
	Match    string   `json:"match"`
	Slug     string   `json:"slug"`
	Revision uint64   `json:"revision"`
}

// Values of [Lookup.By], which describe how the path matched.
const (
	ByNothing  = "nothing"       // no link or default target matches
	ByReserved = "reserved"      // the path is excluded from lookups
	ByExact    = "exact"         // the path equals the slug
	ByFolded   = "folded"        // the path matches in lower case
	ByNoSlash  = "without slash" // the path matches without its trailing slash
	ByPrefix   = "prefix"        // the longest matching prefix link is used
	ByRegex    = "regex"         // the first matching regex link is used
	// ByNear means that the path matches after cleanup, such as removing trailing punctuation.
	ByNear = "nearly"
	// ByDefault means that no link matches, so the default target of the domain or the cluster is
	// used.
	ByDefault = "default target"
	// ByPartnerPage means that the host serves the partner page, so no link is looked up.
	ByPartnerPage = "partner page"
)

// A Step is the result of one stage of the pipeline.
type Step struct {
	Step   string `json:"step"`
	Result string `json:"result"` // Passed, Decided or NotReached
	Why    string `json:"why"`
}

// Values of [Step.Result].
const (
	Passed     = "passed"      // the request continued to the next stage
	Decided    = "decided"     // this stage chose the response
	NotReached = "not reached" // an earlier stage chose the response
)

// Fraud describes the fraud score of the visit.
type Fraud struct {
	Score   int      `json:"score"`
	Verdict string   `json:"verdict"`
	Reasons []string `json:"reasons"`
	Banned  bool     `json:"banned"`
	Action  string   `json:"action"` // "flag" means that the response is unaffected
	Signals []Signal `json:"signals"`
}

// A Signal is the result of one fraud signal.
type Signal struct {
	Signal    string `json:"signal"`
	Triggered bool   `json:"speaks"`
	// Points is added to the score if the signal is triggered. It is 0 if the signal is disabled.
	Points int  `json:"points"`
	Count  *int `json:"count"` // nil if the signal has no counter
	Over   *int `json:"over"`  // threshold above which Count triggers the signal
	// Within is the length of the counting window. It is empty if the signal has no counter.
	Within string `json:"within"`
}

// A Limit describes a link's click limit as seen by this node.
type Limit struct {
	MaxClicks uint64 `json:"max_clicks"`
	// LeftHere is the number of clicks that this node can still allow without contacting other
	// nodes.
	LeftHere uint64 `json:"left_here"`
	Counts   bool   `json:"counts"` // whether this visit would use up a click
}

// A Rule is the result of evaluating one of the link's rules. The first matching rule chooses the
// target.
type Rule struct {
	Rule    int     `json:"rule"` // zero-based index
	Matched bool    `json:"matched"`
	Checks  []Check `json:"checks"` // the rule matches if all checks hold
}

// A Check is the result of one field of a rule's condition.
type Check struct {
	Field  string `json:"field"` // such as "country", "query.src" or "not"
	Wanted string `json:"wanted"`
	Got    string `json:"got"` // the visitor's value, or "" if unknown
	Holds  bool   `json:"holds"`
	// Not holds the checks of the negated condition if Field is "not".
	Not []Check `json:"not,omitempty"`
}

// A Split describes the choice of a variant.
type Split struct {
	Sticky bool `json:"sticky"` // whether a visitor always gets the same variant
	// Hash selects the variant. If Sticky is set, it is the hash of the visitor's address and user
	// agent. Otherwise it is random.
	Hash    string `json:"hash"`
	Variant int    `json:"variant"` // ID of the chosen variant
}

// A Result describes the response and the click that would be recorded.
type Result struct {
	Status  int      `json:"status"`
	Target  *string  `json:"target"` // nil if the response is not a redirect
	Kind    string   `json:"kind"`   // "" if no click is recorded
	Verdict string   `json:"verdict"`
	Score   int      `json:"score"`
	Reasons []string `json:"reasons"`
	Rule    *int     `json:"rule"`
	Variant *int     `json:"variant"`
	Counts  bool     `json:"counts"` // whether the click counts toward limits and statistics
}
