package redirect_test

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"turnout/raftstore/link"
	"turnout/raftstore/link/condition"
	"turnout/raftstore/table"
	"turnout/redirect"
)

// injectableMacros lists the macros whose values a visitor can influence.
var injectableMacros = []string{
	"slug", "domain", "uri", "path", "query", "query.q", "sub1", "referrer_host", "language", "country", "device", "os", "browser",
	"request_uri", "is_args", "scheme", "variant", "1", "name",
}

// hostileValues lists inputs that are known to cause header injection or open redirects in other
// servers, or are likely to.
var hostileValues = []string{
	"\r\nX-Injected: 1", "\nX-Injected: 1", "\rX-Injected: 1", "\x00", "@evil.example", "//evil.example", `\evil.example`, `/\evil.example`,
	"%0d%0aX-Injected:%201", "%0D%0A%0D%0A<script>", "%0a", "%00", "%250d%250a", "\xc0\xaf", "\xc0\x8d\xc0\x8aX-Injected: 1", "%c0%8d%c0%8a",
	"\u010a", "\u560d\u560aX-Injected: 1", "%E5%98%8D%E5%98%8A", "%c4%8d%c4%8a", "\xe0\x80\x8a", "\x7f", "\u2028", ":80@evil.example/",
	".evil.example", ":1", "?#@", "#@evil.example", "%2f%2fevil.example", "%5cevil.example", "%40evil.example", "javascript:alert(1)", "%", "%%%", "%zz",
	"/../..//evil.example", "/%2e%2e/", "{click_id}", "{+uri}", " ", "\t", "+", "&q=//evil.example", ";", "[::1]", "\xff\xfe",
}

// An injectionTester sends requests to a server whose links use every injectable macro in every
// position of every kind of target, and checks the responses.
type injectionTester struct {
	n         *node
	send      func(t testing.TB, head []byte) // sends a request; read the response from r
	r         *bufio.Reader
	slugs     []string
	wantNames string // header names of a normal redirect, one per line

	head, names, location []byte // of the latest request and its response

	conn net.Conn // used by sendOverSocket; nil if not connected
	sent int      // number of requests sent on conn
}

// injectionsPerConn is the number of requests sent on one connection. It is below the server's
// limit.
const injectionsPerConn = 9000

// injectionHost is the host of all targets.
const injectionHost = "t.example:8443"

// macroPositions lists the positions of a macro in a target, each marked by %s.
var macroPositions = []string{"/%s", "/a/%s/b", "/a?x=%s", "/a?x=1&%s=2&y=%s", "/a#%s", "/a%s.html"}

func newInjectionTester(t testing.TB) *injectionTester {
	i := &injectionTester{r: bufio.NewReaderSize(nil, 64<<10), n: &node{t: t, table: table.New()}}
	i.n.startWith(redirect.Options{TrustedProxies: loopback, CountryHeader: "CF-IPCountry", Secrets: fixedSecrets}, i.n.table, &discardLog{})
	for _, macro := range injectableMacros {
		for _, raw := range []string{"", "+"} {
			var targets []string
			for _, where := range macroPositions {
				targets = append(targets, "https://"+injectionHost+strings.ReplaceAll(where, "%s", "{"+raw+macro+"}"))
			}
			if raw == "+" && (macro == "uri" || macro == "request_uri") {
				targets = append(targets, "https://"+injectionHost+"{+"+macro+"}")
			}
			for _, target := range targets {
				i.put(target, macro == "1" || macro == "name")
			}
		}
	}
	i.send = i.sendOverSocket
	if !i.get(t, i.slugs[0], "") {
		t.Fatalf("%q is not a redirect", i.head)
	}
	i.wantNames = string(i.names)
	t.Cleanup(i.disconnect)
	return i
}

// put adds links that use target directly, in a rule and in a split. It adds regex links if groups
// is set, and exact and prefix links otherwise. Regex links are limited to targets with capture
// groups, because a lookup may have to try all of them.
func (i *injectionTester) put(target string, groups bool) {
	n := len(i.slugs)
	for _, kind := range []struct {
		slug, path string
		match      link.Match
	}{
		{"e" + strconv.Itoa(n), "e" + strconv.Itoa(n), link.Exact},
		{"p" + strconv.Itoa(n) + "/*", "p" + strconv.Itoa(n) + "/", link.Prefix},
		{"^/r" + strconv.Itoa(n) + "/(?P<name>(?s).*)$", "r" + strconv.Itoa(n) + "/", link.Regex},
	} {
		if groups != (kind.match == link.Regex) {
			continue
		}
		for at := range 3 {
			l := newLink(kind.slug, target, func(l *link.Link) { l.Match = kind.match; l.Query = link.QueryMode(at) })
			l.Slug = strings.Replace(l.Slug, strconv.Itoa(n), fmt.Sprintf("%d-%d", n, at), 1)
			switch at {
			case 1:
				l.Target = "https://wrong.example/"
				l.Rules = []link.Rule{{When: condition.Condition{Query: map[string][]string{"never": {"1"}}}, Target: l.Target}, {Target: target}}
			case 2:
				l.Target = "https://wrong.example/"
				l.Split = []link.Variant{{Target: target, Weight: 1}, {Target: target, Weight: 1}}
			}
			settings := link.DefaultSettings()
			if l.Canonicalize() != nil || l.Validate(&settings) != nil {
				continue // the macro is not allowed for this link or position
			}
			i.n.table.Put(l)
			i.slugs = append(i.slugs, strings.Replace(kind.path, strconv.Itoa(n), fmt.Sprintf("%d-%d", n, at), 1))
		}
	}
}

// dropsQuery matches the requests for those links of put that don't pass on the visitor's query.
var dropsQuery = regexp.MustCompile(`^GET /[epr]\d+-0`)

// valuePlacements lists the ways in which a visitor can append a value to the path of a link.
var valuePlacements = []func(value string) string{
	func(v string) string { return "?q=" + v + "&sub1=" + v },
	func(v string) string { return v },
	func(v string) string { return "/" + v + "?" + v },
	func(v string) string { return "?" + url.QueryEscape(v) },
	url.PathEscape,
}

// get requests path, with value in every header that a macro can use. It checks the response and
// reports whether it is a redirect.
func (i *injectionTester) get(t testing.TB, path, value string) bool {
	h := append(append(i.head[:0], "GET /"...), path...)
	for _, field := range []string{
		" HTTP/1.1\r\nHost: go.example.com\r\nUser-Agent: Mozilla/5.0 ", "\r\nReferer: https://", "/\r\nAccept-Language: ", "\r\nCF-IPCountry: ",
	} {
		h = appendField(append(h, field...), value)
	}
	i.head = append(h, "\r\n\r\n"...)
	i.send(t, i.head)
	return i.readResponse(t)
}

// appendField appends value without CR, LF and NUL. Those bytes would break the framing of the
// request, which other tests cover.
func appendField(dst []byte, value string) []byte {
	for at := range len(value) {
		if c := value[at]; c != '\r' && c != '\n' && c != 0 {
			dst = append(dst, c)
		}
	}
	return dst
}

// sendOverSocket sends a request over TCP, reusing the connection if possible.
func (i *injectionTester) sendOverSocket(t testing.TB, head []byte) {
	t.Helper()
	if i.sent == injectionsPerConn {
		i.disconnect()
	}
	if i.conn == nil {
		conn, err := net.Dial("tcp", i.n.addr)
		if err != nil {
			t.Fatal(err)
		}
		i.conn, i.sent = conn, 0
		i.r.Reset(conn)
	}
	i.sent++
	if err := i.conn.SetDeadline(time.Now().Add(testTimeout)); err != nil {
		t.Fatal(err)
	}
	if _, err := i.conn.Write(head); err != nil {
		t.Fatal(err)
	}
}

func (i *injectionTester) disconnect() {
	if i.conn != nil {
		i.conn.Close()
	}
	i.conn, i.sent = nil, 0
}

// sendOverPipe returns a replacement for sendOverSocket that uses in-memory connections, which are
// much faster.
func (i *injectionTester) sendOverPipe(tb testing.TB) func(testing.TB, []byte) {
	l := servePipes(tb, i.n.Server)
	d := newLockstepConn(l)
	tb.Cleanup(d.disconnect)
	return func(_ testing.TB, head []byte) { i.r.Reset(d.roundTrip(head)) }
}

// readResponse reads and checks one response, and reports whether it is a redirect.
func (i *injectionTester) readResponse(t testing.TB) (redirected bool) {
	i.names, i.location = i.names[:0], i.location[:0]
	length := 0 // of the body
	for first := true; ; first = false {
		line, err := i.r.ReadSlice('\n')
		if err != nil {
			t.Fatalf("%q: %v", i.head, err)
		}
		line = bytes.TrimSuffix(line, []byte("\r\n"))
		if len(line) == 0 {
			break
		}
		if first {
			if redirected = bytes.HasPrefix(line, []byte("HTTP/1.1 302 ")); !redirected && !bytes.HasPrefix(line, []byte("HTTP/1.1 404 ")) {
				defer i.disconnect() // the server closes the connection too
			}
			continue
		}
		name, value, _ := bytes.Cut(line, []byte(": "))
		i.names = append(append(i.names, name...), '\n')
		switch string(name) {
		case "Location":
			i.location = append(i.location, value...)
		case "Content-Length":
			length, _ = strconv.Atoi(string(value))
		}
	}
	if _, err := i.r.Discard(length); err != nil {
		t.Fatalf("%q: %v", i.head, err)
	}
	switch {
	case redirected:
		i.checkRedirect(t)
	case len(i.location) > 0:
		t.Fatalf("%q is refused, with the Location %q", i.head, i.location)
	}
	return redirected
}

// checkRedirect fails the test unless the redirect leads to injectionHost and has the usual set of
// headers.
func (i *injectionTester) checkRedirect(t testing.TB) {
	u, err := url.Parse(string(i.location))
	if err != nil || u.Scheme != "https" || u.Host != injectionHost || u.User != nil {
		t.Fatalf("%q leads to %q (%v)", i.head, i.location, err)
	}
	// A query that is passed on keeps its backslashes. Browsers read one as a slash only before the query.
	copiesQuery := !dropsQuery.Match(i.head)
	beforeQuery, _, _ := bytes.Cut(i.location, []byte("?"))
	for at, c := range i.location {
		isCopied := copiesQuery && at > len(beforeQuery)
		if c <= ' ' || c >= 0x7f || c == '\\' && !isCopied {
			t.Fatalf("%q leads to %q", i.head, i.location)
		}
	}
	if i.wantNames != "" && string(i.names) != i.wantNames {
		t.Fatalf("%q: the header has %q, want %q", i.head, i.names, i.wantNames)
	}
}

// A visitor must not be able to change the host of a target or add headers to the response.
func TestInjection(t *testing.T) {
	i := newInjectionTester(t)
	if len(i.slugs) < 1000 {
		t.Fatalf("there are only %d links", len(i.slugs))
	}
	redirected := 0
	for at, value := range hostileValues {
		for s := at % 31; s < len(i.slugs); s += 31 { // sample the links, with a different offset per value
			for _, place := range valuePlacements {
				if i.get(t, i.slugs[s]+place(value), value) {
					redirected++
				}
			}
		}
	}
	if redirected < 3_000 {
		t.Errorf("only %d of the requests were answered with a redirect", redirected)
	}
}

// FuzzInjection is like TestInjection, with generated values.
func FuzzInjection(f *testing.F) {
	for at, value := range hostileValues {
		for place := range valuePlacements {
			f.Add(uint16(at*31), uint8(place), value)
		}
	}
	i := newInjectionTester(f)
	i.send = i.sendOverPipe(f)
	f.Fuzz(func(t *testing.T, link uint16, place uint8, value string) {
		tail := valuePlacements[int(place)%len(valuePlacements)](value)
		if len(value) > 512 || strings.ContainsAny(tail, "\r\n") {
			return // FuzzConnection covers broken request heads
		}
		i.get(t, i.slugs[int(link)%len(i.slugs)]+tail, value)
	})
}
