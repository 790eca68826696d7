package fraud_test

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"turnout/clicklog/click"
	"turnout/raftstore/policy"
	"turnout/redirect/fraud"
	"turnout/redirect/visitor"
)

var noon = time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)

// validVisit returns a visit that triggers no signal.
func validVisit() *fraud.Visit {
	return &fraud.Visit{
		Now: noon, Client: netip.MustParseAddr("203.0.113.7"), Link: 7, Kind: click.KindClick, UserAgent: []byte(testAgent), AcceptLanguage: true,
	}
}

func policyWith(change func(*policy.Fraud)) *policy.Fraud {
	p := policy.Default()
	change(&p)
	return &p
}

// judgeN judges v n times and returns the last judgement.
func judgeN(e *fraud.Engine, v *fraud.Visit, n int) *fraud.Judgement {
	j := new(fraud.Judgement)
	for range n {
		e.Judge(v, j)
	}
	return j
}

// Each signal must trigger on its condition, and not on a near miss.
func TestSignals(t *testing.T) {
	lists := policyWith(func(p *policy.Fraud) {
		p.Block = []netip.Prefix{netip.MustParsePrefix("198.51.100.0/24"), netip.MustParsePrefix("2001:db8:bad::/48")}
		p.BlockedASNs, p.Referrers = []uint32{64500}, []string{"spam.example"}
	})
	for name, tt := range map[string]struct {
		change func(*fraud.Visit)
		n      int
		want   []string
	}{
		"nobody":           {nil, 1, nil},
		"blocked":          {func(v *fraud.Visit) { v.Client = netip.MustParseAddr("198.51.100.9") }, 1, []string{"blocklist"}},
		"blocked, mapped":  {func(v *fraud.Visit) { v.Client = netip.MustParseAddr("::ffff:198.51.100.9") }, 1, []string{"blocklist"}},
		"blocked, IPv6":    {func(v *fraud.Visit) { v.Client = netip.MustParseAddr("2001:db8:bad::1") }, 1, []string{"blocklist"}},
		"beside a blocked": {func(v *fraud.Visit) { v.Client = netip.MustParseAddr("198.51.101.9") }, 1, nil},
		"empty agent":      {func(v *fraud.Visit) { v.Agent.Class = visitor.Empty }, 1, []string{"ua_empty"}},
		"robot":            {func(v *fraud.Visit) { v.Agent.Class = visitor.Search }, 1, []string{"ua_bot"}},
		"library":          {func(v *fraud.Visit) { v.Agent.Class = visitor.Library }, 1, []string{"ua_library"}},
		"preview":          {func(v *fraud.Visit) { v.Agent.Class = visitor.Preview }, 1, []string{"ua_preview"}},
		"rented preview":   {func(v *fraud.Visit) { v.Agent.Class, v.ASN = visitor.Preview, 16509 }, 1, []string{"ua_preview"}},
		"named network":    {func(v *fraud.Visit) { v.ASN = 64500 }, 1, []string{"asn"}},
		"rented machine":   {func(v *fraud.Visit) { v.ASN = 16509 }, 1, []string{"datacenter"}},
		"no headers":       {func(v *fraud.Visit) { v.AcceptLanguage = false }, 1, []string{"no_browser_headers"}},
		"one header":       {func(v *fraud.Visit) { v.AcceptLanguage, v.SecFetch = false, true }, 1, nil},
		"referrer":         {func(v *fraud.Visit) { v.ReferrerHost = []byte("a.spam.example") }, 1, []string{"referrer"}},
		"other referrer":   {func(v *fraud.Visit) { v.ReferrerHost = []byte("nospam.example") }, 1, nil},
		"honeypot":         {func(v *fraud.Visit) { v.Honeypot = true }, 1, []string{"honeypot"}},
		"some duplicates":  {nil, 12, nil},
		"duplicates":       {nil, 13, []string{"duplicate"}},
		"preview again":    {func(v *fraud.Visit) { v.Kind = click.KindPreview }, 13, nil},
		"unknown address":  {func(v *fraud.Visit) { v.Client = netip.Addr{} }, 1000, nil},
		"many at a proxy":  {func(v *fraud.Visit) { v.Hidden = true }, 1000, nil},
		"a blocked proxy":  {func(v *fraud.Visit) { v.Client, v.Hidden = netip.MustParseAddr("198.51.100.9"), true }, 1, []string{"blocklist"}},
		"proxied honeypot": {func(v *fraud.Visit) { v.Honeypot, v.Hidden = true, true }, 1, []string{"honeypot"}},
		"recorded":         {func(v *fraud.Visit) { v.Client, v.Key = netip.Addr{}, []byte("key") }, 13, []string{"duplicate"}},
	} {
		e := fraud.New(fraud.Options{})
		e.SetPolicy(lists, 1)
		v := validVisit()
		if tt.change != nil {
			tt.change(v)
		}
		if j := judgeN(e, v, tt.n); !slices.Equal(j.Reasons, tt.want) {
			t.Errorf("%s: %v, want %v", name, j.Reasons, tt.want)
		}
	}
}

// A rate signal triggers on the first visit over its limit, and clears when its window has passed.
func TestRates(t *testing.T) {
	for _, tt := range []struct {
		reason string
		over   int
		next   func(v *fraud.Visit, i int)
	}{
		{"rate_ip", 300, func(v *fraud.Visit, i int) { v.Link = uint64(i) }},
		{"rate_ip", 300, func(v *fraud.Visit, i int) { // all in one /64
			v.Link, v.Client = uint64(i), netip.AddrFrom16([16]byte{0x20, 1, 0xd, 0xb8, 14: byte(i >> 8), 15: byte(i)})
		}},
		{"rate_ip_link", 127, func(v *fraud.Visit, _ int) { v.Kind = click.KindHead }}, // the first 7 visits are not counted
		{"rate_net", 3000, func(v *fraud.Visit, i int) { v.Client, v.Link = netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), uint64(i) }},
	} {
		e := fraud.New(fraud.Options{})
		var j fraud.Judgement
		v := validVisit()
		for i := range tt.over {
			tt.next(v, i)
			e.Judge(v, &j)
			if slices.Contains(j.Reasons, tt.reason) {
				t.Fatalf("%s: visit %d is over the limit of %d", tt.reason, i+1, tt.over)
			}
		}
		tt.next(v, tt.over)
		e.Judge(v, &j)
		if !slices.Contains(j.Reasons, tt.reason) {
			t.Errorf("%s: visit %d is not over the limit: %v", tt.reason, tt.over+1, j.Reasons)
		}
		v.Now = v.Now.Add(2 * time.Minute)
		e.Judge(v, &j)
		if len(j.Reasons) > 0 {
			t.Errorf("%s: two minutes later %v", tt.reason, j.Reasons)
		}
	}
}

// A long window for RateIP must not hide a burst from the signals that depend on its count.
func TestBurstsWithLongWindow(t *testing.T) {
	hourly := policyWith(func(p *policy.Fraud) {
		p.Signals[policy.RateIP].Over, p.Signals[policy.RateIP].Within = 10_000, time.Hour
	})
	for _, tt := range []struct {
		reason string
		visits int
		next   func(v *fraud.Visit, i int)
	}{
		{"rate_ip_link", 128, func(v *fraud.Visit, _ int) { v.Kind = click.KindHead }},
		{"ua_churn", 100, func(v *fraud.Visit, i int) { v.UserAgent = fmt.Appendf(nil, "%s %d", testAgent, i) }},
	} {
		e := fraud.New(fraud.Options{})
		e.SetPolicy(hourly, 1)
		var j fraud.Judgement
		v := validVisit()
		for i := range tt.visits {
			tt.next(v, i)
			e.Judge(v, &j)
		}
		if !slices.Contains(j.Reasons, tt.reason) {
			t.Errorf("%d visits at once: %v, want %s", tt.visits, j.Reasons, tt.reason)
		}
	}
}

// Visits from the previous epoch still count, with a weight that decreases over time.
func TestWindowsSlide(t *testing.T) {
	for _, tt := range []struct {
		later time.Duration
		want  int // number of reasons
	}{{15 * time.Second, 1}, {4 * time.Minute, 0}} {
		e := fraud.New(fraud.Options{})
		v := validVisit()
		v.Now = noon.Add(4*time.Minute + 50*time.Second)
		judgeN(e, v, 8)
		v.Now = v.Now.Add(tt.later)
		if j := judgeN(e, v, 6); len(j.Reasons) != tt.want {
			t.Errorf("8 visits, and 6 more %v later: %v, want %d reasons", tt.later, j.Reasons, tt.want)
		}
	}
}

// Visits from an allowed address trigger no signal and are not counted.
func TestAllowlistTakesPrecedence(t *testing.T) {
	e := fraud.New(fraud.Options{})
	v := validVisit()
	own := netip.MustParsePrefix("203.0.113.7/32")
	e.SetBans([]fraud.Ban{{Prefix: own, Until: noon.Add(time.Hour)}})
	e.SetPolicy(policyWith(func(p *policy.Fraud) { p.Allow, p.Block = []netip.Prefix{own}, []netip.Prefix{own} }), 1)
	v.Honeypot, v.Agent.Class = true, visitor.Empty
	if j := judgeN(e, v, 1000); len(j.Reasons) > 0 || j.Verdict != click.Valid || j.Score != 0 {
		t.Errorf("%v %v %d", j.Reasons, j.Verdict, j.Score)
	}
	v = validVisit()
	e.SetBans(nil)
	e.SetPolicy(policyWith(func(*policy.Fraud) {}), 2)
	if j := judgeN(e, v, 1); len(j.Reasons) > 0 {
		t.Errorf("allowed no more: %v, but nothing was counted", j.Reasons)
	}
}

func TestVerdictAndAction(t *testing.T) {
	target := "https://e.com/"
	literal := func(j *fraud.Judgement) string { b, _ := j.Target.Literal(); return string(b) }
	e := fraud.New(fraud.Options{})
	e.SetPolicy(policyWith(func(p *policy.Fraud) { p.Action, p.Target = policy.Reroute, &target }), 1)
	v := validVisit()
	v.ASN, v.AcceptLanguage = 16509, false
	if j := judgeN(e, v, 1); j.Score != 60 || j.Verdict != click.Suspect || j.Action != policy.Flag || j.Target != nil {
		t.Errorf("two hints: %+v", j)
	}
	v.Agent.Class = visitor.Bot
	if j := judgeN(e, v, 1); j.Score != 100 || j.Verdict != click.Invalid || j.Action != policy.Reroute || literal(j) != target {
		t.Errorf("a robot: %+v", j)
	}
	e.SetPolicy(policyWith(func(p *policy.Fraud) { p.Enabled = false }), 2)
	if j := judgeN(e, v, 1); j.Score != 0 || j.Verdict != click.Valid || len(j.Reasons) > 0 {
		t.Errorf("switched off: %+v", j)
	}
}

// A new policy keeps the counts unless its window differs, and a policy with an older index is
// ignored.
func TestPolicyKeepsCounts(t *testing.T) {
	e := fraud.New(fraud.Options{})
	e.SetPolicy(policyWith(func(p *policy.Fraud) { p.Signals[policy.Duplicate].Over = 1000 }), 5)
	v := validVisit()
	judgeN(e, v, 20)
	e.SetPolicy(policyWith(func(p *policy.Fraud) { p.Signals[policy.Duplicate].Over = 20 }), 6)
	e.SetPolicy(policyWith(func(p *policy.Fraud) { p.Enabled = false }), 5)
	if j := judgeN(e, v, 1); !slices.Equal(j.Reasons, []string{"duplicate"}) || e.PolicyIndex() != 6 {
		t.Errorf("policy %d, the 21st visit: %v", e.PolicyIndex(), j.Reasons)
	}
	e.SetPolicy(policyWith(func(p *policy.Fraud) {
		p.Signals[policy.Duplicate] = policy.Signal{Points: 60, Over: 20, Within: time.Minute}
	}), 7)
	if j := judgeN(e, v, 1); len(j.Reasons) > 0 {
		t.Errorf("over another time: %v, want to begin anew", j.Reasons)
	}
}

func TestBansAndOffenders(t *testing.T) {
	e := fraud.New(fraud.Options{})
	v := validVisit()
	v.Client = netip.MustParseAddr("2001:db8:1:2::3")
	judgeN(e, v, 400)
	all := e.Offenders(nil)
	want := fraud.Offender{Addr: netip.MustParsePrefix("2001:db8:1:2::/64"), Reason: "rate_ip", Until: noon.Add(time.Hour)}
	if len(all) != 1 || all[0].Addr != want.Addr || !all[0].Until.Equal(want.Until) || all[0].Reason != "rate_ip_link" && all[0].Reason != "rate_ip" {
		t.Fatalf("offenders %+v, want %+v", all, want)
	}
	if again := e.Offenders(nil); len(again) > 0 {
		t.Errorf("named twice: %v", again)
	}
	e.SetBans([]fraud.Ban{{Prefix: want.Addr, Until: want.Until}, {Prefix: netip.MustParsePrefix("203.0.113.8/32"), Until: want.Until}})
	if j := judgeN(e, v, 1); !j.Banned || j.Reasons[0] != "banned" || j.Verdict != click.Invalid {
		t.Errorf("banned: %+v", j)
	}
	var j fraud.Judgement
	if found := e.Peek(v, nil, true, &j); j.Banned || slices.Contains(j.Reasons, "banned") || found[policy.Banned].Triggered {
		t.Errorf("a ban that is to be hidden is told: %+v", j)
	}
	if again := e.Offenders(nil); len(again) > 0 {
		t.Errorf("who is banned is named again: %v", again)
	}
	if j := judgeN(e, validVisit(), 1); j.Banned {
		t.Error("a neighbour is banned")
	}
	v.Now = want.Until
	if j := judgeN(e, v, 1); j.Banned {
		t.Error("banned for longer than told")
	}
}

// The visitor of a honeypot is remembered for the time that the policy specifies.
func TestHoneypotIsRemembered(t *testing.T) {
	e := fraud.New(fraud.Options{})
	v := validVisit()
	v.Honeypot = true
	judgeN(e, v, 1)
	v.Honeypot, v.Link = false, 8
	v.Now = noon.Add(23 * time.Hour)
	if j := judgeN(e, v, 1); !slices.Equal(j.Reasons, []string{"honeypot"}) || j.Verdict != click.Invalid {
		t.Errorf("23 hours later: %v", j.Reasons)
	}
	v.Now = noon.Add(24*time.Hour + 2*time.Minute)
	if j := judgeN(e, v, 1); len(j.Reasons) > 0 {
		t.Errorf("a day later: %v", j.Reasons)
	}
}

// Peek must agree with Judge and must not count the visit.
func TestPeek(t *testing.T) {
	e := fraud.New(fraud.Options{})
	v := validVisit()
	judgeN(e, v, 11)
	var j fraud.Judgement
	for range 100 {
		e.Peek(v, nil, false, &j)
	}
	findings := e.Peek(v, nil, false, &j)
	i := slices.IndexFunc(findings, func(f fraud.Finding) bool { return f.Signal == "duplicate" })
	if f := findings[i]; len(j.Reasons) > 0 || f.Triggered || *f.Count != 12 || *f.Over != 12 || f.Points != 60 || f.Window != "5m0s" {
		t.Errorf("%v %+v", j.Reasons, f)
	}
	strict := policyWith(func(p *policy.Fraud) { p.Signals[policy.Duplicate].Over = 11 })
	e.Peek(v, strict, false, &j)
	if !slices.Equal(j.Reasons, []string{"duplicate"}) || j.Verdict != click.Suspect {
		t.Errorf("under a candidate: %v %v", j.Reasons, j.Verdict)
	}
	if j := judgeN(e, v, 1); len(j.Reasons) > 0 {
		t.Errorf("the 12th visit: %v", j.Reasons)
	}
	if j := judgeN(e, v, 1); len(j.Reasons) != 1 {
		t.Errorf("the 13th visit: %v", j.Reasons)
	}
}

func TestMetrics(t *testing.T) {
	e := fraud.New(fraud.Options{})
	judgeN(e, validVisit(), 13)
	if problems, err := testutil.CollectAndLint(e); err != nil || len(problems) > 0 {
		t.Error(problems, err)
	}
	if n := testutil.CollectAndCount(e, "turnout_fraud_visits_total"); n != 3 {
		t.Errorf("%d verdicts", n)
	}
}

// Concurrent calls to the engine's methods must not race or deadlock.
func TestConcurrentUse(t *testing.T) {
	e, other := fraud.New(fraud.Options{}), fraud.New(fraud.Options{})
	e.SetKey([16]byte{1})
	other.SetKey([16]byte{1})
	var wg sync.WaitGroup
	for w := range 4 {
		wg.Go(func() {
			all := newVisitGenerator(200)
			var j fraud.Judgement
			for i := range 5000 {
				e.Judge(all.visit(i*(w+1)), &j)
				other.Judge(all.visit(i), &j)
			}
		})
	}
	wg.Go(func() {
		for i := range 50 {
			e.SetPolicy(policyWith(func(p *policy.Fraud) { p.Signals[policy.Duplicate].Within = time.Duration(10+i%2) * time.Second }), uint64(i))
			e.SetBans([]fraud.Ban{{Prefix: netip.MustParsePrefix("203.0.113.8/32"), Until: noon}})
			if b := other.Export(nil); len(b) > 0 {
				if err := e.Merge("other", b); err != nil {
					t.Error(err)
				}
			}
			e.Offenders(nil)
			e.Peek(validVisit(), nil, false, new(fraud.Judgement))
		}
	})
	wg.Wait()
}
