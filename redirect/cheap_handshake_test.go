package redirect_test

import (
	"bufio"
	"crypto/tls"
	"testing"

	"turnout/internal/testwait"
	"turnout/raftstore/link"
	"turnout/redirect"
)

// A threeHostSite has a host of its own, and publishes each page on another.
type threeHostSite struct{ consoleSite }

func (threeHostSite) Host() string { return "own.example.com" }

func (threeHostSite) Publishes(host []byte, base string) bool {
	return string(host) == map[string]string{link.ConsolePath: "console.example.com", link.PartnerPagePath: "partners.example.com"}[base]
}

func TestCheapHandshakesAreOnlyForLinkHostsUnderOverload(t *testing.T) {
	n := serveSecure(t, start(t, redirect.Options{CheapHandshakes: true, Site: threeHostSite{}}, newLink("a", "https://t.example/")))
	check := func(name string, want tls.CurveID, offered ...tls.CurveID) {
		t.Helper()
		conn := tls.Client(dial(t, n.tlsAddr).Conn, &tls.Config{ServerName: name, InsecureSkipVerify: true, CurvePreferences: offered})
		if err := conn.Handshake(); err != nil {
			t.Fatalf("%q, offering %v: %v", name, offered, err)
		}
		state := conn.ConnectionState()
		if state.CurveID != want {
			t.Errorf("%q, offering %v: agreed on %v, want %v", name, offered, state.CurveID, want)
		}
		if state.HelloRetryRequest {
			t.Errorf("%q, offering %v: the handshake took another round trip", name, offered)
		}
	}
	check("go.example.com", tls.X25519MLKEM768)

	go n.Overwhelm(t.Context())
	testwait.True(t, "the server notices the overload", n.Overload().CheapHandshakes)
	check("go.example.com", tls.X25519)
	check("go.example.com", tls.CurveP256, tls.CurveP256)
	check("go.example.com", tls.X25519MLKEM768, tls.X25519MLKEM768)
	for _, name := range []string{"own.example.com", "Console.Example.com", "partners.example.com", ""} {
		check(name, tls.X25519MLKEM768)
	}
	res, _ := n.dialTLS().send(request("GET", "/a", "Host: go.example.com")).readResponse("GET")
	if got := res.Header.Get("Alt-Svc"); got != "clear" {
		t.Errorf("Alt-Svc = %q, want clear", got)
	}
}

func TestOnlyClientsWithoutMLKEMGetSessionTickets(t *testing.T) {
	n := serveSecure(t, start(t, redirect.Options{}, newLink("a", "https://t.example/")))
	for curve, want := range map[tls.CurveID]bool{tls.X25519: true, tls.X25519MLKEM768: false} {
		config := insecureConfig("http/1.1")
		config.CurvePreferences, config.ClientSessionCache = []tls.CurveID{curve}, tls.NewLRUClientSessionCache(1)
		conn := tls.Client(dial(t, n.tlsAddr).Conn, config)
		c := &client{Conn: conn, t: t, r: bufio.NewReader(conn)}
		c.send(request("GET", "/a", "Host: go.example.com")).readResponse("GET") // A ticket precedes the response.
		if _, got := config.ClientSessionCache.Get(config.ServerName); got != want {
			t.Errorf("with %v, the client has a ticket: %t, want %t", curve, got, want)
		}
	}
}
