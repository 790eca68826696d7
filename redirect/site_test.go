package redirect_test

import (
	"strings"
	"testing"

	"turnout/redirect"
)

// A consoleSite publishes its pages on every host, and takes the requests for /v1/links as signed in.
type consoleSite struct{}

func (consoleSite) Host() string                  { return "" }
func (consoleSite) Publishes([]byte, string) bool { return true }
func (consoleSite) Status(string, string) int     { return 200 }

func (consoleSite) Serve(r *redirect.SiteRequest) redirect.SiteResponse {
	return redirect.SiteResponse{Status: 200, SignedIn: strings.HasSuffix(r.Target, "/v1/links"), Done: func() {}}
}

func TestOnlyASignedInRequestGivesPriorityUnderOverload(t *testing.T) {
	n := start(t, redirect.Options{Site: consoleSite{}})
	c := n.dial()
	const rest = " HTTP/1.1\r\nHost: h\r\nX-Forwarded-Proto: https\r\n\r\n"
	c.send("GET /_/console/" + rest).readResponse("GET")
	if n.HasPriority("127.0.0.1") {
		t.Error("a stranger has priority")
	}
	c.send("GET /_/console/v1/links" + rest).readResponse("GET")
	if !n.HasPriority("127.0.0.1") {
		t.Error("someone who is signed in has no priority")
	}
}
