//go:build !race

package redirect_test

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"turnout/clicklog/click"
	"turnout/raftstore/link"
	"turnout/raftstore/link/condition"
	"turnout/raftstore/policy"
	"turnout/raftstore/secret"
	"turnout/raftstore/table"
	"turnout/redirect"
)

// commonRequests returns a node that has links but is not started, and a raw request for each
// common kind of response, by name.
func commonRequests(tb testing.TB) (n *node, requests map[string]string) {
	n = &node{t: tb, table: table.New()}
	past := time.Now().Add(-time.Hour)
	n.put(newLink("go/summer-deal", "https://store.example/p/123?ref=aff_01"))
	n.put(newLink("macro", "https://store.example/p/123?ref=aff_01&cid={click_id}&s={sub1}&c={country}&d={device}&b={browser}"))
	n.put(newLink("query", "https://store.example/p/123?ref=aff_01#x", func(l *link.Link) { l.Query = link.QueryAppend }))
	n.put(newLink("moved", "https://store.example/", func(l *link.Link) { l.Status = 301; l.MaxAge = ptr(60) }))
	n.put(newLink("gone", "https://store.example/", func(l *link.Link) { l.ExpiresAt = &past }))
	n.put(newLink("shop/*", "https://store.example/{+path}"))
	n.put(newLink("rules", "https://store.example/", func(l *link.Link) { l.Rules = tenRules() }))
	n.put(newLink("every", "https://store.example/", func(l *link.Link) {
		l.Rules = []link.Rule{{When: allConditions(), Target: "https://every.example/"}}
	}))
	n.put(newLink("split", "https://store.example/", func(l *link.Link) {
		l.Split = []link.Variant{{Target: "https://a.example/{variant}", Weight: 70}, {Target: "https://b.example/", Weight: 30}}
	}))
	n.put(newLink("limited", "https://store.example/", func(l *link.Link) { l.MaxClicks = ptr(uint64(1e12)) }))
	browser := []string{
		"Accept: text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8", "Accept-Language: en-US,en;q=0.5",
		"Accept-Encoding: gzip, deflate, br", "Referer: https://t.co/abcdef", "Cookie: a=b; c=d", "DNT: 1", "Sec-GPC: 1",
		"X-Forwarded-For: 198.51.100.1, 203.0.113.7", "CF-IPCountry: FR",
	}
	requests = make(map[string]string)
	for name, target := range map[string]string{
		"hit": "/go/summer-deal", "macro": "/macro?sub1=x%20y&b=c", "query": "/query?a=1&b=2", "moved": "/moved",
		"gone": "/gone", "prefix": "/shop/a%20b/c", "miss": "/no/such/link", "folded": "/GO/summer-Deal/",
		"rules": "/rules?src=fb", "every": "/every?src=fb", "split": "/split", "limited": "/limited",
	} {
		requests[name] = request("GET", target, browser...)
	}
	requests["head"] = request("HEAD", "/go/summer-deal", browser...)
	requests["bot"] = request("GET", "/go/summer-deal", "User-Agent: Googlebot/2.1")
	return n, requests
}

// tenRules returns ten rules on country and device. Only the last matches the visitor of
// commonRequests.
func tenRules() []link.Rule {
	countries := []string{"US", "CA", "GB", "AU", "NZ", "IE", "ZA", "IN", "JP", "DE"}
	rules := make([]link.Rule, len(countries))
	for i, country := range countries {
		rules[i].When = condition.Condition{Country: []string{country}, Device: []string{"desktop"}}
		rules[i].Target = "https://" + strings.ToLower(country) + ".example/"
	}
	return rules
}

// allConditions returns a condition that uses every field and matches the visitor of
// commonRequests.
func allConditions() condition.Condition {
	return condition.Condition{
		Country: []string{"DE"}, Region: []string{"BY"}, City: []string{"Munich"}, ASN: []uint32{64500}, Device: []string{"desktop"},
		OS: []string{"Linux"}, Browser: []string{"Firefox"}, Language: []string{"en"}, Query: map[string][]string{"src": {"fb"}},
		Header: map[string][]string{"dnt": {"1"}}, CIDR: []string{"203.0.113.0/24"}, ReferrerHost: []string{"*.co"},
		Weekday: []string{"mon", "tue", "wed", "thu", "fri", "sat", "sun"}, Hours: []string{"00:00-24:00"}, TZ: "Europe/Berlin",
		Not: &condition.Condition{Country: []string{"US"}},
	}
}

// todaysSecrets returns a value for Options.Secrets that has a key for the current day.
func todaysSecrets() func() *secret.Set {
	set := &secret.Set{Days: []secret.DayKey{{Day: secret.DayOf(time.Now())}}}
	return func() *secret.Set { return set }
}

// requestsPerConn is the number of requests sent on one connection. It is below the server's limit.
const requestsPerConn = 5000

// newDriver starts a server on in-memory connections. It returns a function that sends request the
// given number of times and waits for the responses.
func newDriver(tb testing.TB, n *node, request string, o redirect.Options) func(times int) {
	tb.Helper()
	o.MissBudget = 1 << 20
	s, err := redirect.New(o, n.table, &discardLog{})
	if err != nil {
		tb.Fatal(err)
	}
	l := servePipes(tb, s)
	p := &replayConn{request: []byte(request), closed: make(chan struct{}, 1)}
	return func(times int) {
		for times > 0 {
			p.left = min(times, requestsPerConn)
			times -= p.left
			l.conns <- p
			<-p.closed
		}
	}
}

func TestNoAllocations(t *testing.T) {
	n, requests := commonRequests(t)
	check := func(name string, o redirect.Options) {
		o.TrustedProxies, o.Locator = loopback, testAtlas
		t.Run(name, func(t *testing.T) {
			run := newDriver(t, n, requests[name], o)
			run(100) // warm up
			const times = 1000
			if got := testing.AllocsPerRun(5, func() { run(times) }); got > times/20 {
				t.Errorf("%v allocations for a connection with %d requests", got, times)
			}
		})
	}
	for name := range requests {
		check(name, redirect.Options{Secrets: todaysSecrets(), Fraud: newFraudEngine(t), Limits: &fakeLimits{left: 1e12}})
	}
	check("hit", redirect.Options{CountryHeader: "CF-IPCountry"})
	check("hit", redirect.Options{Fraud: newFraudEngine(t, func(p *policy.Fraud) {
		p.Block = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}
		p.Action, p.Target = policy.Reroute, ptr("https://policy.example/?a={sub1}&id={click_id}")
	})})
}

// The allocation tests and benchmarks are meaningful only if their requests reach the intended rule
// or split.
func TestCommonRequestsReachRulesAndSplit(t *testing.T) {
	n, requests := commonRequests(t)
	n.log = &memoryLog{}
	n.startWith(redirect.Options{TrustedProxies: loopback, Locator: testAtlas, Secrets: todaysSecrets(), Fraud: newFraudEngine(t)}, n.table, n.log)
	for name, want := range map[string][2]int{"hit": {-1, -1}, "rules": {9, -1}, "every": {0, -1}, "split": {-1, 0}} {
		res, _ := n.dial().send(requests[name]).readResponse("GET")
		c := n.onlyClick()
		if res.StatusCode != 302 || c.Rule != want[0] || min(c.Variant, 0) != want[1] || c.Verdict != click.Valid {
			t.Errorf("%s: %d, by rule %d, variant %d, %v %q", name, res.StatusCode, c.Rule, c.Variant, c.Verdict, c.Reasons)
		}
	}
}

// BenchmarkRespond measures a request without the network, from parsing it to writing the response.
// That includes encoding the click.
func BenchmarkRespond(b *testing.B) {
	n, requests := commonRequests(b)
	for name, request := range requests {
		b.Run(name, func(b *testing.B) {
			run := newDriver(b, n, request, redirect.Options{TrustedProxies: loopback})
			run(9000)
			b.ReportAllocs()
			b.ResetTimer()
			run(b.N)
		})
	}
}

// BenchmarkPipeline is like BenchmarkRespond, but also measures the cost of pseudonyms and of fraud
// scoring.
func BenchmarkPipeline(b *testing.B) {
	n, requests := commonRequests(b)
	for _, with := range []struct {
		name string
		o    redirect.Options
	}{
		{"nothing", redirect.Options{}},
		{"keys", redirect.Options{Secrets: todaysSecrets()}},
		{"fraud", redirect.Options{Fraud: newFraudEngine(b)}},
	} {
		with.o.TrustedProxies, with.o.Locator = loopback, testAtlas
		for _, name := range []string{"hit", "rules", "every", "split"} {
			b.Run(with.name+"/"+name, func(b *testing.B) {
				run := newDriver(b, n, requests[name], with.o)
				run(9000)
				b.ReportAllocs()
				b.ResetTimer()
				run(b.N)
			})
		}
	}
}

// BenchmarkLoopback measures sequential requests over a loopback connection.
func BenchmarkLoopback(b *testing.B) {
	n, requests := commonRequests(b)
	n.startWith(redirect.Options{}, n.table, &discardLog{})
	request := []byte(requests["hit"])
	b.ReportAllocs()
	var c *client
	for i := 0; b.Loop(); i++ {
		if i%requestsPerConn == 0 {
			c = n.dial()
		}
		if _, err := c.Write(request); err != nil {
			b.Fatal(err)
		}
		for line := ""; line != "\r\n"; {
			raw, err := c.r.ReadSlice('\n')
			if err != nil {
				b.Fatal(err)
			}
			line = ""
			if len(raw) == 2 {
				line = "\r\n"
			}
		}
	}
}
