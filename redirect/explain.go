package redirect

import (
	"bufio"
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"turnout/raftstore/link"
	"turnout/raftstore/link/condition"
	"turnout/raftstore/policy"
	"turnout/redirect/explain"
	"turnout/redirect/fraud"
)

// Overrides replaces parts of the server's active configuration for one call to [Server.Explain].
type Overrides struct {
	Lookup   Lookup        // if nil, the server's Lookup is used
	Unstored bool          // the link is an unsaved draft, so its click limit is unused
	Fraud    *policy.Fraud // if nil, the active fraud policy is used
	HideBans bool          // explain as if no address were banned
}

// A dryRun marks a simulated request. Such a request runs through the same stages as a real one,
// but does not use up a click limit, update counters or log a click.
type dryRun struct {
	Overrides
	findings []fraud.Finding // nil if fraud scoring is off
	left     uint64          // clicks that this node has left under the link's limit
	fixed    bool            // the path has a fixed response, which is not recorded
	site     bool            // the request is for the host of the partner page; implies fixed
}

// noID is the click ID used in explanations. No real click has this ID, and postbacks for it are
// rejected.
var noID = []byte(strings.Repeat("0", 40))

// browserFields are headers that every browser sends. They are added to a simulated request unless
// the caller specifies them.
var browserFields = []explain.Header{
	{Name: "User-Agent", Value: "Mozilla/5.0 (X11; Linux x86_64; rv:145.0) Gecko/20100101 Firefox/145.0"},
	{Name: "Accept", Value: "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"},
	{Name: "Accept-Language", Value: "en"},
	{Name: "Sec-Fetch-Mode", Value: "navigate"},
}

// Explain returns the response that a visitor would get, and the reasons for it. It runs the stages
// of a real request without side effects and without issuing a click ID. Any error is of type
// *[explain.InputError].
func (s *Server) Explain(q explain.Input, t Overrides) (explain.Explanation, error) {
	r := &request{dryRun: &dryRun{Overrides: t}}
	headers := headersOf(&q)
	if err := s.fillDryRun(r, &q, headers); err != nil {
		return explain.Explanation{}, err
	}
	s.describeVisitor(r)
	if !s.isForSite(r) || s.bypassesSite(r.target.path) {
		s.decideDryRun(r)
	} else {
		s.decideSiteDryRun(r)
		if r.status == 0 {
			return explain.Explanation{}, &explain.InputError{Field: "url", Value: q.URL,
				Want: "a URL that a visitor follows; this is the API of the partner page or the console, whose response depends on who is signed in"}
		}
	}
	r.click.Status = r.status
	a := r.explanation(s)
	for _, h := range headers {
		a.Request.Headers = append(a.Request.Headers, h.Name+": "+h.Value)
	}
	return a, nil
}

// decideDryRun makes the same decision as [Server.respond].
func (s *Server) decideDryRun(r *request) {
	status, _ := s.fixedResponse(&r.target)
	if s.fileFor(r) != "" {
		status = 200
	}
	if status == 0 {
		s.decide(r)
		return
	}
	r.dryRun.fixed = true
	r.fillClick(false)
	r.end(stageLookup, status)
}

// decideSiteDryRun makes the same decision as [Server.serveSite] does for a direct connection.
func (s *Server) decideSiteDryRun(r *request) {
	r.dryRun.fixed, r.dryRun.site = true, true
	r.fillClick(false)
	switch secure, available := s.siteProtocol(r, false); {
	case secure:
		r.end(stageLookup, s.options.Site.Status(s.siteBase(r), string(r.target.raw)))
	case available:
		r.end(stageLookup, 308)
		r.location = s.secureSiteURL(r)
	default:
		r.end(stageLookup, 403)
	}
}

// fillDryRun fills r with the request and the visitor that q describes.
func (s *Server) fillDryRun(r *request, q *explain.Input, headers []explain.Header) error {
	h := new(fasthttp.RequestHeader)
	if err := s.rejectIgnored(q); err != nil {
		return err
	}
	head, err := buildRequestHead(q, headers)
	if err != nil {
		return err
	}
	if err := h.Read(bufio.NewReaderSize(strings.NewReader(head), s.options.ReadBufferSize)); err != nil {
		return &explain.InputError{Field: "url", Value: q.URL, Want: "a URL and headers that form a valid request: " + err.Error()}
	}
	switch r.parse(h, "") {
	case faultNone:
	case faultHost:
		return &explain.InputError{Field: "url", Value: q.URL, Want: "a host, as in https://go.example.com/summer"}
	default:
		return &explain.InputError{Field: "url", Value: q.URL, Want: "a path without control bytes"}
	}
	if bytes.HasPrefix(r.target.path, []byte(pathPostback)) && !s.isForSite(r) {
		return &explain.InputError{Field: "url", Value: q.URL, Want: "a URL that a visitor follows; what " + pathPostback + " answers depends on what is reported"}
	}
	r.secure = strings.EqualFold(q.URL[:len("https")], "https")
	r.headers.country = []byte(q.Country)
	if r.now = q.At; r.now.IsZero() {
		r.now = s.clock()
	}
	if s.options.Secrets != nil {
		r.secrets = s.options.Secrets()
	}
	r.client = q.IP.Unmap().WithZone("")
	r.click.IP = s.masker.Append(nil, r.client)
	return nil
}

// rejectIgnored returns an error for inputs that would silently have no effect.
func (s *Server) rejectIgnored(q *explain.Input) error {
	switch strings.ToUpper(q.Country) {
	case "", "XX", "ZZ", "T1": // proxies send these codes for an unknown country
	default:
		if _, err := condition.Country(q.Country); err != nil {
			return &explain.InputError{Field: "country", Value: q.Country, Want: "two letters such as US, or XX for a country that is not known; " + err.Error()}
		}
	}
	for _, h := range q.Headers {
		switch name := strings.ToLower(h.Name); {
		case name == "x-forwarded-for":
			return &explain.InputError{Field: "header", Value: h.Name, Want: "the visitor's address in ip (--ip), not in " + h.Name}
		case name != "" && name == s.options.CountryHeader:
			return &explain.InputError{Field: "header", Value: h.Name, Want: "the visitor's country in country (--country), not in " + h.Name}
		}
	}
	return nil
}

// headersOf returns the headers of the simulated request, except for Host.
func headersOf(q *explain.Input) []explain.Header {
	if q.Bare {
		return q.Headers
	}
	var all []explain.Header
	for _, usual := range browserFields {
		given := slices.ContainsFunc(q.Headers, func(h explain.Header) bool { return strings.EqualFold(h.Name, usual.Name) })
		if !given {
			all = append(all, usual)
		}
	}
	return append(all, q.Headers...)
}

// buildRequestHead returns the head of the simulated request, with its target in absolute form.
func buildRequestHead(q *explain.Input, headers []explain.Header) (string, error) {
	scheme, rest, ok := strings.Cut(q.URL, "://")
	invalid := func(r rune) bool { return r <= ' ' || r == 0x7f }
	if !ok || !strings.EqualFold(scheme, "http") && !strings.EqualFold(scheme, "https") || strings.ContainsFunc(q.URL, invalid) {
		return "", &explain.InputError{Field: "url", Value: q.URL, Want: "an absolute URL such as https://go.example.com/summer"}
	}
	end := strings.IndexAny(rest+"/", "/?#")
	host, err := sentHost(rest[:end])
	if err != nil {
		return "", &explain.InputError{Field: "url", Value: q.URL, Want: "a host, as in https://go.example.com/summer; " + err.Error()}
	}
	method := "GET"
	if q.Head {
		method = "HEAD"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s://%s%s HTTP/1.1\r\nHost: %s\r\n", method, scheme, host, rest[end:], host)
	for _, h := range headers {
		if !sendable(h) {
			return "", &explain.InputError{Field: "header", Value: h.Name + ": " + h.Value, Want: "Name: value, on one line, and not a header that sets the host or the request's framing"}
		}
		if h.Value == "" && strings.EqualFold(h.Name, "User-Agent") {
			continue // an empty value simulates a missing header
		}
		fmt.Fprintf(&b, "%s: %s\r\n", h.Name, h.Value)
	}
	return b.String() + "\r\n", nil
}

// sentHost returns the host and port of a URL as a browser would send them, converting a non-ASCII
// name to Punycode. The result is validated later, like the host of a real request.
func sentHost(authority string) (string, error) {
	if !strings.ContainsFunc(authority, func(r rune) bool { return r >= utf8.RuneSelf }) {
		return authority, nil
	}
	end := strings.IndexByte(authority+":", ':')
	name, err := link.CanonicalHost(authority[:end])
	return name + authority[end:], err
}

// sendable reports whether h is allowed in a simulated request.
func sendable(h explain.Header) bool {
	switch strings.ToLower(h.Name) {
	case "", "host", "connection", "content-length", "transfer-encoding", "expect":
		return false
	}
	invalid := func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }
	return isFieldName(h.Name) && !strings.ContainsFunc(h.Value, invalid)
}
