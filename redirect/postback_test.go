package redirect_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"turnout/raftstore/link"
	"turnout/redirect"
	"turnout/redirect/postback"
)

// fakePostbacks implements Postbacks. It records each postback and returns a fixed response.
type fakePostbacks struct {
	mu       sync.Mutex // guards the following fields
	received []redirect.Postback
	response redirect.PostbackResponse
}

func (d *fakePostbacks) Postback(p *redirect.Postback) redirect.PostbackResponse {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.received = append(d.received, *p)
	return d.response
}

func (d *fakePostbacks) last() redirect.Postback {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.received) == 0 {
		return redirect.Postback{}
	}
	return d.received[len(d.received)-1]
}

func startWithPostbacks(t *testing.T, o redirect.Options) (*node, *fakePostbacks) {
	d := &fakePostbacks{response: redirect.PostbackResponse{Status: 200, Result: redirect.PostbackBooked, Seq: 1}}
	o.Postbacks = d
	return start(t, o, newLink("a", "https://t.example/")), d
}

func formPost(query, body string, fields ...string) string {
	if query != "" {
		query = "?" + query
	}
	fields = append(fields, fmt.Sprintf("Content-Length: %d", len(body)))
	return "POST /_/postback" + query + " HTTP/1.1\r\nHost: h\r\n" + strings.Join(fields, "\r\n") + "\r\n\r\n" + body
}

func TestPostbackFormats(t *testing.T) {
	n, d := startWithPostbacks(t, redirect.Options{})
	all := redirect.Postback{
		Client: netip.MustParseAddr("127.0.0.1"), Token: "al_a_b", ClickID: "ABC", TxID: "o 1&2", Status: "lead", Payout: "12.50", Currency: "EUR",
	}
	bare := redirect.Postback{Client: all.Client, ClickID: "abc", Status: "sale", Payout: "0"}
	for name, test := range map[string]struct {
		request string
		want    redirect.Postback
	}{
		"a query":                        {request("GET", "/_/postback?click_id=ABC&txid=o+1%262&status=lead&payout=12.50&currency=eur&token=al_a_b"), all},
		"aliases":                        {request("GET", "/_/postback?subid=ABC&tid=o%201%262&cnv_status=LEAD&amount=12.50&currency=EUR&token=al_a_b&x=%zz"), all},
		"other aliases":                  {request("GET", "/_/postback?cnv_id=ABC&transaction=o%201%262&status=lead&revenue=12.50&currency=EUR&token=al_a_b"), all},
		"a field":                        {request("GET", "/_/postback?cid=ABC&txid=o+1%262&status=lead&payout=12.50&currency=EUR", "authorization: bearer al_a_b"), all},
		"both, and the parameter counts": {request("GET", "/_/postback?cid=ABC&txid=o+1%262&status=lead&payout=12.50&currency=EUR&token=al_a_b", "Authorization: Bearer al_c_d"), all},
		"another's field":                {request("GET", "/_/postback?cid=ABC&txid=o+1%262&status=lead&payout=12.50&currency=EUR&token=al_a_b", "Authorization: Basic YTpi"), all},
		"another's field alone":          {request("GET", "/_/postback?cid=abc", "Authorization: Basic YTpi"), bare},
		"a field with no token":          {request("GET", "/_/postback?cid=abc", "Authorization: Bearer"), bare},
		"a form":                         {formPost("", "click_id=ABC&txid=o+1%262&status=lead&payout=12.50&currency=EUR&token=al_a_b", "Content-Type: application/x-www-form-urlencoded; charset=utf-8"), all},
		"a form in chunks": {"POST /_/postback HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n" +
			"b\r\nclick_id=AB\r\n4c\r\nC&txid=o+1%262&status=lead&payout=12.50&currency=EUR&token=al_a_b&x=12345678\r\n0\r\n\r\n", all},
		"JSON":             {formPost("token=al_a_b", `{"click_id":"ABC","txid":"o 1&2","status":"pending","payout":12.50,"currency":"eur"}`, "Content-Type: application/json"), all},
		"both":             {formPost("token=al_a_b&click_id=ABC", "click_id=ABC&txid=o+1%262&status=lead&payout=12.50&currency=EUR"), all},
		"next to nothing":  {request("GET", "/_/postback?clickid=abc"), bare},
		"of an SDK":        {request("GET", "/_/postback?clickId=abc"), bare},
		"empty parameters": {request("GET", "/_/postback?transaction_id=abc&txid=&status=&payout=&currency=&token=&click_id="), bare},
		"names that mean more": {request("GET", "/_/postback?transaction_id=o-1&subid=partner7&clickid=abc&cid=x&amount=1e9&payout=0&transaction=%ff&transaction=2&tid=1"),
			redirect.Postback{Client: all.Client, ClickID: "abc", TxID: "1", Status: "sale", Payout: "0", Hints: postback.Hints{OtherTxID: "o-1"}}},
		"a click and an order": {request("GET", "/_/postback?click_id=abc&transaction_id=o-1"),
			redirect.Postback{Client: all.Client, ClickID: "abc", TxID: "o-1", Status: "sale", Payout: "0"}},
		"the first name last": {formPost("subid=partner7&cid=x", "click_id=abc"), bare},
		"words of theirs":     {request("GET", "/_/postback?cid=abc&status=Confirmed&lead_status=open&sale_status=paid,%20confirmed"), bare},
		"a pasted template":   {formPost("cid=ABC+&txid=+o+1%262&status=lead%20&payout=+12.50", "currency=EUR%20&token=al_a_b+"), all},
		"what is taken back": {request("GET", "/_/postback?cid=abc&status=void&rejected_status=void&payout=-12.50"),
			redirect.Postback{Client: all.Client, ClickID: "abc", Status: "rejected", Payout: "12.50", Hints: postback.Hints{Refund: true}}},
	} {
		c := n.dial()
		res, body := c.send(test.request).readResponse("GET")
		if got := d.last(); got != test.want {
			t.Errorf("%s: got  %+v\nwant %+v", name, got, test.want)
		}
		var reply struct{ Result, Click_ID, TxID, Status string }
		if err := json.Unmarshal([]byte(body), &reply); err != nil || res.StatusCode != 200 || reply.Result != "booked" ||
			reply.Click_ID != test.want.ClickID || reply.Status != test.want.Status || res.Header.Get("Content-Type") != "application/json" {
			t.Errorf("%s: answered %d %s with %q (%v)", name, res.StatusCode, res.Header, body, err)
		}
	}
	if clicks := n.log.take(); len(clicks) != 0 {
		t.Errorf("%d clicks were recorded of postbacks", len(clicks))
	}
}

// Clients such as curl send "Expect: 100-continue" and delay the body until the server responds.
func TestPostbackExpectContinue(t *testing.T) {
	n, d := startWithPostbacks(t, redirect.Options{})
	const body = "cid=abc&txid=1"
	c := n.dial()
	for i := range 3 {
		head, _, _ := strings.Cut(formPost("", body, "Expect: 100-continue"), body)
		c.send(head)
		if i == 2 {
			c.send(body) // send the body without waiting
		}
		if got := c.readHead(); got != "HTTP/1.1 100 Continue\r\n\r\n" {
			t.Fatalf("told to go on with\n%s", got)
		}
		if i < 2 {
			c.send(body)
		}
		if res, text := c.readResponse("POST"); res.StatusCode != 200 || res.Close || d.last().ClickID != "abc" {
			t.Fatalf("answered %d %s", res.StatusCode, text)
		}
	}
	if res, _ := c.send(request("GET", "/a")).readResponse("GET"); res.StatusCode != 302 {
		t.Errorf("what follows is answered with %d", res.StatusCode)
	}
}

func TestShutdownWaitsForPostbackBody(t *testing.T) {
	redirect.SetHeadGrace(t, testTimeout)
	n, d := startWithPostbacks(t, redirect.Options{})
	const body = "cid=abc&txid=1"
	head, _, _ := strings.Cut(formPost("", body, "Expect: 100-continue"), body)
	idle, c := n.dial(), n.dial()
	idle.send(head + body).readHead() // read 100 Continue
	idle.readResponse("POST")
	c.send(head).readHead()
	done := make(chan error, 1)
	go func() { done <- n.Shutdown(context.Background()) }()
	idle.expectClosed()
	if res, text := c.send(body).readResponse("POST"); res.StatusCode != 200 || d.last().ClickID != "abc" {
		t.Errorf("answered %d %s", res.StatusCode, text)
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
}

func TestPostbackResponseHasCanonicalID(t *testing.T) {
	n, d := startWithPostbacks(t, redirect.Options{})
	d.response.ClickID = "abc"
	if _, body := n.dial().send(request("GET", "/_/postback?cid=ABC")).readResponse("GET"); !strings.Contains(body, `"click_id":"abc"`) {
		t.Errorf("answered %s", body)
	}
}

func TestIgnoredPostbackStatus(t *testing.T) {
	n, d := startWithPostbacks(t, redirect.Options{})
	n.dial().send(request("GET", "/_/postback?cid=abc&status=trash&ignore_status=trash,test&lead_status=trash")).readResponse("GET")
	if got := d.last(); got.ClickID != "abc" || got.Status != "" {
		t.Errorf("got %+v, want no status", got)
	}
}

// Rejected postbacks must be counted too, so that the operator notices lost sales.
func TestPostbacksAreCounted(t *testing.T) {
	n, d := startWithPostbacks(t, redirect.Options{})
	report := func(query string) { n.dial().send(request("GET", "/_/postback?"+query)).readResponse("GET") }
	report("cid=a&payout=1,250")
	report("cid=a")
	d.response = redirect.PostbackResponse{Status: 410, Problem: redirect.ProblemExpired}
	report("cid=a")
	const want = `
# HELP turnout_postbacks_total Postbacks answered, by outcome.
# TYPE turnout_postbacks_total counter
turnout_postbacks_total{result="bad_parameter"} 1
turnout_postbacks_total{result="booked"} 1
turnout_postbacks_total{result="click_expired"} 1
`
	if err := testutil.CollectAndCompare(n, strings.NewReader(want), "turnout_postbacks_total"); err != nil {
		t.Error(err)
	}
}

// An error must name the parameter by the alias that the sender used, such as cid instead of
// click_id.
func TestPostbackErrorsNameParameterAsSent(t *testing.T) {
	n, d := startWithPostbacks(t, redirect.Options{})
	for _, test := range []struct{ query, blamed, want string }{
		{"cid=a&amount=9", "click_id", "cid"},
		{"cid=a&amount=9", "payout", "amount"},
		{"click_id=a&cid=b", "click_id", "click_id"},
		{"cid=a", "token", "token"},
		{"cid=a", "", ""},
	} {
		d.mu.Lock()
		d.response = redirect.PostbackResponse{Status: 403, Problem: redirect.ProblemForbidden, Parameter: test.blamed}
		d.mu.Unlock()
		_, body := n.dial().send(request("GET", "/_/postback?"+test.query)).readResponse("GET")
		var p struct{ Parameter string }
		if err := json.Unmarshal([]byte(body), &p); err != nil || p.Parameter != test.want {
			t.Errorf("%s, %q at fault: %s (%v), want %q", test.query, test.blamed, body, err, test.want)
		}
	}
}

func TestBadPostbacksNameTheParameter(t *testing.T) {
	n, d := startWithPostbacks(t, redirect.Options{})
	for _, test := range []struct{ request, parameter, detail string }{
		{request("GET", "/_/postback"), "click_id", "is missing"},
		{request("GET", "/_/postback?cid={clickid}"), "cid", "a macro that was not filled in"},
		{request("GET", "/_/postback?cid="+strings.Repeat("a", 65)), "cid", "at most 64"},
		{request("GET", "/_/postback?subid=x&cid=a&cid=b"), "cid", "is there twice, with two values"},
		{request("GET", "/_/postback?cid=a&payout=x&amount=1"), "payout", "is not an amount"},
		{request("GET", "/_/postback?cid=a&status=paid&sale_status=%ff"), "sale_status", "UTF-8"},
		{formPost("cid=a", "cid=b"), "cid", "is there twice, with two values"},
		{request("GET", "/_/postback?cid=a&tid="+strings.Repeat("a", 129)), "tid", "at most 128"},
		{request("GET", "/_/postback?cid=a&txid=a%0ab"), "txid", "control character"},
		{request("GET", "/_/postback?cid=a&txid=%5Btid%5D"), "txid", "a macro that was not filled in"},
		{request("GET", "/_/postback?cid=a&txid=%ff"), "txid", "UTF-8"},
		{request("GET", "/_/postback?cid=a&txid=%f"), "txid", "percent-encoded"},
		{request("GET", "/_/postback?cid=a&status=odd"), "status", `"odd" is not one of lead, sale and rejected`},
		{request("GET", "/_/postback?cid=a&revenue=1;5"), "revenue", `"1;5" is not an amount`},
		{request("GET", "/_/postback?cid=a&payout=-1"), "payout", "which is negative"},
		{request("GET", "/_/postback?cid=a&netSum=7.50"), "netSum", "looks like an amount"},
		{request("GET", "/_/postback?cid=a&payout=1234567890123456789"), "payout", "at most 18"},
		{request("GET", "/_/postback?cid=a&currency=EURO"), "currency", `"EURO" is not a currency`},
		{request("GET", "/_/postback?cid=a&return=a%0d%0ab"), "return", "control character"},
		{formPost("cid=a", "<a/>", "Content-Type: text/xml"), "Content-Type", "application/x-www-form-urlencoded"},
	} {
		res, body := n.dial().send(test.request).readResponse("GET")
		var p struct {
			Type, Detail, Parameter string
			Status                  int
		}
		err := json.Unmarshal([]byte(body), &p)
		if err != nil || res.StatusCode != 400 || p.Status != 400 || p.Parameter != test.parameter || !strings.Contains(p.Detail, test.detail) ||
			p.Type != "urn:turnout:problem:bad-parameter" || res.Header.Get("Content-Type") != "application/problem+json" {
			t.Errorf("%.70q: %d %s (%v), want parameter %s and …%s…", test.request, res.StatusCode, body, err, test.parameter, test.detail)
		}
	}
	if got := d.last(); got != (redirect.Postback{}) {
		t.Errorf("%+v was passed on", got)
	}
}

func TestPostbackReturnParameter(t *testing.T) {
	n, d := startWithPostbacks(t, redirect.Options{})
	const target = "/_/postback?cid=a&return=%3Cok%3E"
	res, body := n.dial().send(request("GET", target)).readResponse("GET")
	if body != "<ok>" || res.Header.Get("Content-Type") != "text/plain; charset=utf-8" || res.Header.Get("X-Content-Type-Options") != "nosniff" {
		t.Errorf("answered %q as %s", body, res.Header)
	}
	d.response = redirect.PostbackResponse{Status: 503, Problem: redirect.ProblemNoLeader, Detail: "no leader", Retry: 1500 * time.Millisecond}
	res, body = n.dial().send(request("GET", target)).readResponse("GET")
	if res.StatusCode != 503 || res.Header.Get("Retry-After") != "2" || !strings.Contains(body, "urn:turnout:problem:no-leader") {
		t.Errorf("answered %d %q, Retry-After %q", res.StatusCode, body, res.Header.Get("Retry-After"))
	}
}

func TestPostbacksThroughProxies(t *testing.T) {
	n, d := startWithPostbacks(t, redirect.Options{TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}})
	n.dial().send(request("GET", "/_/postback?cid=a", "X-Forwarded-For: 203.0.113.9")).readResponse("GET")
	if got := d.last().Client; got != netip.MustParseAddr("203.0.113.9") {
		t.Errorf("reported by %v", got)
	}
	n, d = startWithPostbacks(t, redirect.Options{})
	for field, relayed := range map[string]bool{"X-Forwarded-For: 203.0.113.9": true, "Forwarded: for=203.0.113.9": true, "X: y": false} {
		n.dial().send(request("GET", "/_/postback?cid=a", field)).readResponse("GET")
		if got := d.last(); got.Client != netip.MustParseAddr("127.0.0.1") || got.Relayed != relayed {
			t.Errorf("with %q: reported by %v, relayed %t", field, got.Client, got.Relayed)
		}
	}
}

// A request for a path that starts with the postback path may contain a token, so it must not be
// recorded.
func TestTokensAreNotRecorded(t *testing.T) {
	n, d := startWithPostbacks(t, redirect.Options{})
	for path, status := range map[string]int{"/_/postback/": 404, "/_/postbacks": 404, "/_/postback/x": 404} {
		res, _ := n.dial().send(request("GET", path+"?cid=a&token=secret")).readResponse("GET")
		if res.StatusCode != status {
			t.Errorf("%s: %d, want %d", path, res.StatusCode, status)
		}
	}
	res, _ := n.dial().send(request("HEAD", "/_/postback?cid=a&token=secret")).readResponse("HEAD")
	if res.StatusCode != 405 || res.Header.Get("Allow") != "GET, POST" {
		t.Errorf("HEAD: %d, Allow %q", res.StatusCode, res.Header.Get("Allow"))
	}
	if clicks := n.log.take(); len(clicks) != 0 || d.last() != (redirect.Postback{}) {
		t.Errorf("%d clicks were recorded, %+v was passed on", len(clicks), d.last())
	}
}

// Token secrets must be redacted from the records of misses and clicks, but not from Location.
func TestTokensAreRedacted(t *testing.T) {
	n, _ := startWithPostbacks(t, redirect.Options{})
	n.put(newLink("q", "https://t.example/", func(l *link.Link) { l.Query = link.QueryAppend }))
	n.put(newLink("p/*", "https://t.example/{+path}"))
	const secret = "abcdefghijklmnopqrstuvwxyz234567abcdefghijklmnopqrst"
	const token, kept = "al_abcdefg2_" + secret, "al_abcdefg2_redacted"
	for _, path := range []string{"/_/Postback?cid=a&token=", "//_/postback?cid=a&token=", "/postback?token=", "/postback&token=", "/q?token=", "/p/token="} {
		location := n.get(path+token, "Referer: https://e.com/?"+token).Header.Get("Location")
		c := n.onlyClick()
		all := fmt.Sprintf("%s %s %s %s %s", c.Slug, c.Path, c.Query, c.Referrer, c.Target)
		if strings.Contains(all, "mnop") || strings.Count(all, kept) < 2 {
			t.Errorf("%s: recorded as %s", path, all)
		}
		if location != "" && !strings.HasSuffix(location, token) {
			t.Errorf("%s: sent to %s", path, location)
		}
	}
	settings := link.DefaultSettings()
	settings.DefaultTarget = ptr("https://home.example/")
	n.table.SetSettings(settings)
	n.get("/postback&token=" + token)
	if c := n.onlyClick(); str(c.Slug) != "postback&token="+kept || str(c.Path) != str(c.Slug) {
		t.Errorf("with a default target: recorded as %s, %s", c.Slug, c.Path)
	}
}

func TestPostbacksDisabled(t *testing.T) {
	n := start(t, redirect.Options{})
	res, _ := n.dial().send(request("GET", "/_/postback?cid=a&token=secret")).readResponse("GET")
	if clicks := n.log.take(); res.StatusCode != 404 || len(clicks) != 0 {
		t.Errorf("%d, and %d clicks were recorded", res.StatusCode, len(clicks))
	}
}
