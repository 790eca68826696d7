package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"turnout/api"
)

// A request to a frozen node times out, so "turnout status" can be used for monitoring.
func TestFrozenNode(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer s.Close()
	t.Setenv("TURNOUT_TOKEN", "token")
	c, err := (&Options{Admin: s.URL}).Client()
	if err != nil {
		t.Fatal(err)
	}
	if c.Timeout <= 0 || c.keepalive <= 0 {
		t.Error("a client waits for ever")
	}
	c.Timeout = 10 * time.Millisecond
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if err := c.GetJSON(ctx, "/v1/cluster", new(any)); err == nil || ctx.Err() != nil {
		t.Errorf("it ends with %v, %v; want an end by itself", err, ctx.Err())
	}
}

func TestRefusedConnectionNamesTheAddressFlag(t *testing.T) {
	refuse := roundTripFunc(func(*http.Request) (*http.Response, error) { return nil, syscall.ECONNREFUSED })
	c := &Client{base: "http://node", http: &http.Client{Transport: refuse}}
	if err := c.GetJSON(t.Context(), "/v1/cluster", new(any)); !errors.Is(err, syscall.ECONNREFUSED) || !strings.Contains(err.Error(), "--admin") {
		t.Errorf("got %v, want the cause and a mention of --admin", err)
	}
}

// A roundTripFunc implements [http.RoundTripper] with a function.
type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// A response that may be idle for a long time, such as an export or a tail, fails only when the
// node stops passing liveness checks.
func TestNodeThatFreezes(t *testing.T) {
	for _, begun := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			asked := 0
			node := roundTripFunc(func(r *http.Request) (*http.Response, error) {
				if r.URL.Path == "/livez" {
					asked++
					if asked == 1 {
						return &http.Response{StatusCode: 200, Body: http.NoBody}, nil
					}
				} else if begun {
					body, sent := io.Pipe()
					context.AfterFunc(r.Context(), func() { sent.CloseWithError(r.Context().Err()) })
					return &http.Response{StatusCode: 200, Body: body}, nil
				}
				<-r.Context().Done()
				return nil, r.Context().Err()
			})
			c := &Client{base: "http://node", http: &http.Client{Transport: node}, keepalive: defaultTimeout}
			err := (&Download{Client: c, Path: "/v1/export", ErrOut: io.Discard}).WriteTo(t.Context(), io.Discard)
			if !errors.Is(err, errUnresponsive) || asked != 2 {
				t.Errorf("begun %t: it ends with %v when it has asked %d times, want 2", begun, err, asked)
			}
		})
	}
}

// A trailing newline in a token, as left by reading it from a file, is ignored.
func TestTokenWithALineBreak(t *testing.T) {
	t.Setenv("TURNOUT_TOKEN", "token\n")
	if got, err := new(Options).findToken(); got != "token" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestUsageNamesTheValueOnce(t *testing.T) {
	for _, test := range []struct{ field, value, detail, want string }{
		{"step", "foo", "step: want hour, day or total", `--step "foo": want hour, day or total`},
		{"as_of", "", "as_of: is needed", "--as-of: is needed"},
		{"node", "n9", `node: there is no node "n9", want n1`, `--node: there is no node "n9", want n1`},
		{"skip", "true", "skip: has no effect with format csv", `--skip: has no effect with format csv`},
	} {
		p := &Problem{Problem: api.Problem{Type: "urn:turnout:problem:bad-parameter", Detail: test.detail, Field: test.field, Value: test.value}}
		if got := AsUsage(p).Error(); got != test.want {
			t.Errorf("got %s, want %s", got, test.want)
		}
	}
}

func TestAsFlags(t *testing.T) {
	for text, want := range map[string]string{
		"set skip_column='A b' or sale_status=true": "set --skip-column 'A b' or --sale-status 'true'",
		"give status=301":                         "give --status 301",
		"for all domains, set domain=*":           "for all domains, set --domain '*'",
		"as in source=$host$uri, or map=to":       "as in --source '$host$uri', or --map to",
		"export with prefix=blog/ for that":       "export with --prefix blog/ for that",
		"export with slug_from=last_segment":      "export with --slug-from last_segment",
		"to leave them out, set drop_labels=true": "to leave them out, set --drop-labels",
		"https://e.com/?status=1":                 "https://e.com/?status=1",
	} {
		if got := AsFlags(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}
