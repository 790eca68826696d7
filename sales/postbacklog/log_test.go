package postbacklog

import (
	"bytes"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"turnout/redirect"
	"turnout/redirect/postback"
	"turnout/sales/salesapi"
)

// A fakeHandler records the last postback and returns a fixed response.
type fakeHandler struct {
	response redirect.PostbackResponse
	got      *redirect.Postback
}

func (d *fakeHandler) Postback(p *redirect.Postback) redirect.PostbackResponse {
	d.got = p
	return d.response
}

var (
	booked  = redirect.PostbackResponse{Status: 200, Result: redirect.PostbackBooked, Currency: "EUR"}
	refused = redirect.PostbackResponse{Status: 403, Problem: redirect.ProblemForbidden, Parameter: "token", Detail: "the token is expired"}
)

func open(t *testing.T, dir string) (*Log, *fakeHandler) {
	t.Helper()
	d := &fakeHandler{response: booked}
	var l *Log
	l, err := Open(dir, "node-a", d, func() time.Time { return l.now() }, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.refused.close(); l.accepted.close() })
	return l, d
}

// addPostback logs a postback with the given query string and response.
func addPostback(l *Log, query string, a redirect.PostbackResponse) {
	f := &postback.Form{}
	f.ReadQuery([]byte(query))
	r, _ := f.Report()
	p := redirect.ReportedPostback(&r)
	p.Client = netip.MustParseAddr("203.0.113.9")
	l.Add(f, &p, &a)
}

func list(t *testing.T, l *Log, f salesapi.PostbackFilter) []salesapi.PostbackRecord {
	t.Helper()
	if f.Limit == 0 {
		f.Limit = 100
	}
	got, err := l.List(f)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func TestRetry(t *testing.T) {
	dir := t.TempDir()
	l, _ := open(t, dir)
	addPostback(l, "click_id=abc&payout=5&token=al_tokenid_topsecret", booked)
	addPostback(l, "click_id=def&txid=7&payout=6&token=al_tokenid_topsecret&x_secret=deep", refused)
	l.flush()
	l, d := open(t, dir) // as after a restart
	all := list(t, l, salesapi.PostbackFilter{})
	if len(all) != 2 || all[0].Result != "refused" || all[1].Result != "booked" {
		t.Fatalf("got %+v", all)
	}
	bad := all[0]
	if bad.Reason != "the token is expired" || bad.Parameter != "token" || bad.Token != "tokenid" || bad.Client != "203.0.113.9" || bad.TxID != "7" ||
		bad.Query != "click_id=def&txid=7&payout=6&x_secret=hidden" || !strings.HasPrefix(bad.ID, "node-a.") {
		t.Errorf("got %+v", bad)
	}

	d.response = refused
	if again, err := l.Retry(bad.ID); err != nil || again.Result != "refused" || again.RetryOf != bad.ID {
		t.Errorf("with the same cause: %+v, %v", again, err)
	}
	d.response = booked
	if again, err := l.Retry(bad.ID); err != nil || again.Result != "booked" || again.Payout != "6" || again.Currency != "EUR" {
		t.Errorf("without it: %+v, %v", again, err)
	}
	if d.got.Token != "tokenid" || d.got.TokenHash == [32]byte{} || d.got.ClickID != "def" || d.got.Client != netip.MustParseAddr("203.0.113.9") {
		t.Errorf("it was reported as %+v", d.got)
	}
	for _, id := range []string{bad.ID, all[1].ID, "node-a.x"} {
		if _, err := l.Retry(id); err == nil {
			t.Errorf("%s was sent again", id)
		}
	}
	if got := list(t, l, salesapi.PostbackFilter{Result: "refused"}); len(got) != 2 || !got[1].Retried || got[0].Retried {
		t.Errorf("the refused ones are %+v", got)
	}
	if got := list(t, l, salesapi.PostbackFilter{ClickID: "def", Limit: 1}); len(got) != 1 || got[0].Result != "booked" {
		t.Errorf("the last one of a click is %+v", got)
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	for _, name := range files {
		if b, err := os.ReadFile(name); err != nil || bytes.Contains(b, []byte("topsecret")) || bytes.Contains(b, []byte("deep")) {
			t.Errorf("%s tells a secret: %s, %v", name, b, err)
		}
	}
}

// TestRetention checks that postbacks are dropped after 30 days, and oldest first when the size
// limit is reached.
func TestRetention(t *testing.T) {
	l, _ := open(t, t.TempDir())
	now := time.Date(2026, 11, 1, 12, 0, 0, 0, time.UTC)
	l.now = func() time.Time { return now }
	for range 40 {
		addPostback(l, "click_id=abc&payout=x", refused)
		l.flush()
		now = now.Add(24 * time.Hour)
	}
	if got := list(t, l, salesapi.PostbackFilter{}); len(got) != 30 {
		t.Errorf("%d are there, want those of 30 days", len(got))
	}
	if names, err := l.refused.segments(); err != nil || len(names) > 32 {
		t.Errorf("%d files are there (%v)", len(names), err)
	}
	lines := bytes.Repeat(append(bytes.Repeat([]byte("x"), 1<<20-1), '\n'), 4)
	for range 20 {
		if err := l.accepted.append(lines, now); err != nil {
			t.Fatal(err)
		}
	}
	size := int64(0)
	names, _ := l.accepted.segments()
	for _, name := range names {
		info, err := os.Stat(filepath.Join(l.accepted.dir, name))
		if err != nil {
			t.Fatal(err)
		}
		size += info.Size()
	}
	if size > maxSize || size < maxSize/2 || names[len(names)-1] != l.accepted.name {
		t.Errorf("%d bytes are there, in %v", size, names)
	}
}

// TestQueueOverflow checks that postbacks are dropped rather than blocking when the queue is full
// or the disk fails.
func TestQueueOverflow(t *testing.T) {
	l, _ := open(t, t.TempDir())
	for range maxPending + 1 {
		addPostback(l, "click_id=abc", booked)
	}
	if len(l.queue) != maxPending {
		t.Errorf("%d wait", len(l.queue))
	}
	l.accepted.dir = filepath.Join(l.accepted.dir, "none")
	l.flush()
	if !l.failing || len(l.queue) > 0 {
		t.Errorf("failing %t, %d wait", l.failing, len(l.queue))
	}
}

func TestWrongClock(t *testing.T) {
	dir := t.TempDir()
	l, _ := open(t, dir)
	l.refused.retentionTime = time.Now
	for _, years := range []int{0, 1, -1, 0} {
		l.now = func() time.Time { return time.Now().AddDate(years, 0, 0) }
		addPostback(l, "click_id=abc&payout=1", refused)
		l.flush()
	}
	got := list(t, l, salesapi.PostbackFilter{})
	if len(got) != 3 {
		t.Fatalf("got %+v, want all but the postback that is dated a year ago", got)
	}
	if got[1].Time.After(time.Now().Add(time.Hour)) {
		t.Errorf("a postback after the correction has the time %v", got[1].Time)
	}
	if _, err := l.Retry(got[0].ID); err != nil {
		t.Fatal(err)
	}
	if future := list(t, l, salesapi.PostbackFilter{})[0]; !future.Retried {
		t.Errorf("%+v is not marked as retried", future)
	}
}
