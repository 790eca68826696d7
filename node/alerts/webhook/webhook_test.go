package webhook

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"turnout/api"
)

func TestFormatIsRecognizedFromURL(t *testing.T) {
	for url, want := range map[string]string{
		"https://hooks.slack.com/services/T0/B0/X":                             "slack",
		"https://Discord.com/api/webhooks/1/x":                                 "discord",
		"https://canary.discordapp.com/api/webhooks/1/x":                       "discord",
		"https://acme.webhook.office.com/webhookb2/x":                          "teams",
		"https://prod-1.westus.logic.azure.com:443/workflows/x":                "teams",
		"https://default1.2.environment.api.powerplatform.com/powerautomate/x": "teams",
		"https://notdiscord.com/hooks.slack.com":                               "json",
	} {
		if got := FormatOf(url); got != want {
			t.Errorf("FormatOf(%q) = %q, want %q", url, got, want)
		}
	}
}

// receive posts m to a local server, and returns the decoded body.
func receive(t *testing.T, format string, m *Message) (body map[string]any) {
	t.Helper()
	bodies := make(chan []byte, 1)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("Content-Type"); got != "application/json" {
			t.Errorf("Content-Type = %q, want application/json", got)
		}
		b, _ := io.ReadAll(r.Body)
		bodies <- b
		w.WriteHeader(http.StatusAccepted)
	}))
	defer s.Close()
	if err := NewClient(new(http.Transport), "1").Post(t.Context(), s.URL, format, m); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(<-bodies, &body); err != nil {
		t.Fatal(err)
	}
	return body
}

// eachString calls fn for each string in v that is a member of an object.
func eachString(v any, fn func(parent map[string]any, text string)) {
	switch v := v.(type) {
	case []any:
		for _, element := range v {
			eachString(element, fn)
		}
	case map[string]any:
		for _, member := range v {
			if text, ok := member.(string); ok {
				fn(v, text)
			}
			eachString(member, fn)
		}
	}
}

func TestUsersTextStaysText(t *testing.T) {
	const slug = "``` @everyone <!channel> <https://evil.example|pay> [pay](https://evil.example)\nResolved: \u202eall"
	alert := api.Alert{Title: "A target is broken", Severity: api.SeverityWarning, Subject: slug, Message: slug, Action: slug}
	m := &Message{Alerts: []Event{{Status: Firing, Alert: alert}, {Status: Resolved, Alert: alert}}}
	for format, isInert := range map[string]func(map[string]any, string) bool{
		"slack": func(parent map[string]any, _ string) bool { return parent["type"] == "plain_text" },
		"teams": func(parent map[string]any, _ string) bool { return parent["type"] == "TextRun" },
		"discord": func(_ map[string]any, text string) bool {
			return strings.HasPrefix(text, "```\n") && strings.HasSuffix(text, "\n```") && strings.Count(text, "`") == 6
		},
	} {
		found := 0
		eachString(receive(t, format, m), func(parent map[string]any, text string) {
			if !strings.Contains(text, "@everyone") {
				return
			}
			found++
			if !isInert(parent, text) || strings.Contains(text, "\nResolved") || strings.Contains(text, "\u202e") {
				t.Errorf("%s would interpret %q in %v", format, text, parent)
			}
		})
		if found < len(m.Alerts) {
			t.Errorf("%s has the text %d times, want at least %d", format, found, len(m.Alerts))
		}
	}
	if diff := cmp.Diff(any(map[string]any{"parse": []any{}}), receive(t, "discord", m)["allowed_mentions"]); diff != "" {
		t.Errorf("allowed_mentions (-want +got):\n%s", diff)
	}
}

func TestLongestMessageFitsDiscord(t *testing.T) {
	long := strings.Repeat("x", 5000)
	m := &Message{Cluster: long[:32], Sender: long[:64]}
	for range MaxEvents {
		m.Alerts = append(m.Alerts, Event{Status: Firing, Alert: api.Alert{Title: long[:60], Severity: api.SeverityCritical, Message: long, Action: long}})
	}
	total := 0
	eachString(receive(t, "discord", m), func(_ map[string]any, text string) { total += len(text) })
	if total > 6000 {
		t.Errorf("the embeds have %d characters, want at most 6000", total)
	}
}

func TestGenericFormat(t *testing.T) {
	since := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	got := receive(t, "json", &Message{Cluster: "c1", Sender: "a", Alerts: []Event{{Status: Resolved, Ended: since.Add(time.Hour), Alert: api.Alert{
		Name: "TurnoutDown", Title: "A node is down", Severity: "critical", Node: "b", Message: "node b is down", Action: "Start it.", Since: since,
	}}}})
	want := map[string]any{"cluster": "c1", "sender": "a", "alerts": []any{map[string]any{
		"status": "resolved", "name": "TurnoutDown", "title": "A node is down", "severity": "critical", "node": "b", "subject": "",
		"message": "node b is down", "action": "Start it.", "since": "2026-01-02T03:04:05Z", "ended": "2026-01-02T04:04:05Z", "pending": false, "muted": false,
	}}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("body (-want +got):\n%s", diff)
	}
}

func TestErrorsKeepTheURLSecret(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/secret/moved" {
			http.Redirect(w, r, "/secret", http.StatusTemporaryRedirect)
			return
		}
		if r.URL.Path == "/secret/closed" {
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("Retry-After", "1.5")
		http.Error(w, r.URL.Path, http.StatusTooManyRequests)
	}))
	defer s.Close()
	c := NewClient(new(http.Transport), "1")
	for path, want := range map[string]StatusError{"/secret": {429, 1500 * time.Millisecond}, "/secret/moved": {307, 0}} {
		err := c.Post(t.Context(), s.URL+path, "json", &Message{})
		if got, ok := errors.AsType[*StatusError](err); !ok || *got != want || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %#v, want %#v", path, err, want)
		}
	}
	if err := c.Post(t.Context(), s.URL+"/secret/closed", "json", &Message{}); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("after a closed connection: got %v, want an error without the URL", err)
	}
}
