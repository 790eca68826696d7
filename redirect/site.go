package redirect

import (
	"bytes"
	"iter"
	"net/netip"
	"time"

	"github.com/valyala/fasthttp"

	"turnout/raftstore/link"
	"turnout/redirect/overload"
)

// pathSiteSession is the only path of the partner page that accepts other methods than GET and HEAD.
const pathSiteSession = "/v1/session"

// uploadTimeout replaces Options.ReadTimeout for the body of a request to the console.
const uploadTimeout = time.Minute

// A Site serves web pages on a host name that has no links, and below reserved paths of one that has.
// Implementations must be safe for concurrent use.
type Site interface {
	// Host returns the site's canonical host name, or "" if it has none. It is called for every
	// request, and must neither block nor allocate.
	Host() string
	// Publishes reports whether host has a page at base, which is [link.ConsolePath] or [link.PartnerPagePath].
	// It is called for requests with such a path, and for handshakes under overload. It must not block.
	Publishes(host []byte, base string) bool
	// Serve responds to a request that was made over HTTPS. It is never called by an event loop, so it
	// may wait for disks and other nodes. It must limit its own concurrency.
	Serve(r *SiteRequest) SiteResponse
	// Status returns the status of the response to a GET request over HTTPS without credentials, for
	// explanations. It has no side effects, and returns 0 if the status can't be known without them.
	Status(base, target string) int
}

// A SiteRequest is a request to a [Site]. Header and Body may be used only until [Site.Serve] returns.
type SiteRequest struct {
	Method string
	Target string // the path and query, as they were sent
	Base   string // the reserved path that Target is below, or "" on the site's own host
	Host   string // the Host header, including any port
	Header iter.Seq2[[]byte, []byte]
	Body   []byte
	Client netip.Addr // the visitor's address; may be invalid
}

// A SiteResponse is the response to a [SiteRequest].
type SiteResponse struct {
	Status int
	Header map[string][]string
	Body   []byte
	// SignedIn gives the client's address priority under overload, and more time for uploads.
	SignedIn bool
	// Done is called when the response has been sent or abandoned. It may be called again.
	Done func()
}

// A siteBody is the body of a [SiteResponse]. fasthttp closes it when it no longer needs it.
type siteBody struct {
	*bytes.Reader
	done func()
}

func (b siteBody) Close() error {
	b.done()
	return nil
}

// isForSite reports whether r is addressed to the site.
func (s *Server) isForSite(r *request) bool {
	return s.options.Site != nil && len(r.host) > 0 &&
		(string(r.host) == s.options.Site.Host() || reserved(r.target.path) && s.siteBase(r) != "")
}

// hasSignIn reports whether host has any of the site's pages.
func (s *Server) hasSignIn(host string) bool {
	site := s.options.Site
	return site != nil &&
		(host == site.Host() || site.Publishes([]byte(host), link.ConsolePath) || site.Publishes([]byte(host), link.PartnerPagePath))
}

// siteBase returns the path of the published page that r is for, or "" if there is none.
func (s *Server) siteBase(r *request) string {
	for _, base := range [...]string{link.ConsolePath, link.PartnerPagePath} {
		if inSegment(r.target.path, base) && s.options.Site.Publishes(r.host, base) {
			return base
		}
	}
	return ""
}

// writesToSite reports whether a request has a method that only the site accepts for its path.
func writesToSite(h *fasthttp.RequestHeader) bool { return changesSiteSession(h) || writesToConsole(h) }

// changesSiteSession reports whether a request would sign someone in or out, if it were for the site.
func changesSiteSession(h *fasthttp.RequestHeader) bool {
	if !h.IsPost() && !h.IsDelete() {
		return false
	}
	switch string(h.RequestURI()) {
	case pathSiteSession, link.PartnerPagePath + pathSiteSession, link.ConsolePath + pathSiteSession:
		return true
	}
	return false
}

// writesToConsole reports whether a request would change something through the console, if it were for the site.
func writesToConsole(h *fasthttp.RequestHeader) bool {
	return inSegment(h.RequestURI(), link.ConsolePath+"/v1") && (h.IsPost() || h.IsPut() || h.IsPatch() || h.IsDelete())
}

// serveSite serves a request for the site, and reports whether it did. It leaves only health
// checks and ACME challenges to the caller. These requests are not recorded.
func (s *Server) serveSite(ctx *fasthttp.RequestCtx, c *conn, r *request) bool {
	if s.bypassesSite(r.target.path) {
		return false
	}
	defer s.releaseBody(&ctx.Request)
	client, h := s.clientAddr(c, r), &ctx.Response.Header
	h.SetCanonical(keyRobots, valueNoIndex)
	if secure, available := s.siteProtocol(r, c.trusted || c.fromProxyHeader); !secure {
		s.requireHTTPS(ctx, r, available)
		return true
	}
	response := s.options.Site.Serve(&SiteRequest{
		Method: string(ctx.Method()), Target: string(r.target.raw), Base: s.siteBase(r), Host: string(ctx.Request.Header.Host()),
		Header: ctx.Request.Header.All(), Body: ctx.PostBody(), Client: client,
	})
	if response.SignedIn {
		c.prioritize(overload.ConsoleUser)
		s.largeBodies.addSender(client)
	}
	h.SetStatusCode(response.Status)
	for name, values := range response.Header {
		for _, value := range values {
			h.Add(name, value)
		}
	}
	ctx.Response.SetBodyStream(siteBody{bytes.NewReader(response.Body), response.Done}, len(response.Body))
	return true
}

// bypassesSite reports whether path gets the same response on the site's host as on any other.
func (s *Server) bypassesSite(path []byte) bool {
	return string(path) == "/_/healthz" || string(path) == "/_/readyz" || s.options.Certificates.http01(path) != ""
}

// siteProtocol reports whether a request for the site counts as HTTPS, and whether HTTPS is known to be
// set up. proxied specifies whether the request came from a trusted proxy.
func (s *Server) siteProtocol(r *request, proxied bool) (secure, available bool) {
	// Any client may claim HTTPS, because a false claim exposes only its own requests. Some proxies end
	// TLS without reporting the protocol, which is assumed if this server has no TLS port.
	protocol, _, _ := bytes.Cut(r.headers.field("x-forwarded-proto"), comma)
	unknown := len(protocol) == 0 && s.options.TLSPort == ""
	return r.secure || equalFold(protocol, "https") || unknown && proxied, !unknown
}

// requireHTTPS responds to a plain HTTP request for the site. available specifies whether HTTPS is
// known to be set up.
func (s *Server) requireHTTPS(ctx *fasthttp.RequestCtx, r *request, available bool) {
	h := &ctx.Response.Header
	h.SetCanonical(keyCacheControl, valueNoStore)
	if !available || !ctx.IsGet() && !ctx.IsHead() {
		h.SetStatusCode(403)
		h.SetCanonical(keyContentType, valueText)
		ctx.Response.SetBodyString("This page is available only over HTTPS.\n")
		return
	}
	h.SetStatusCode(308)
	h.SetCanonical(keyLocation, s.secureSiteURL(r))
}

// secureSiteURL returns the URL of a request for the site with the scheme https.
func (s *Server) secureSiteURL(r *request) []byte {
	location := append([]byte("https://"), r.host...)
	if s.options.TLSPort != "" && s.includeTLSPort(r) {
		location = append(append(location, ':'), s.options.TLSPort...)
	}
	return link.AppendRequestURI(location, r.target.raw)
}
