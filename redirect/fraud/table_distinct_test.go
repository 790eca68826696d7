package fraud_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"turnout/raftstore/policy"
	"turnout/redirect/fraud"
)

// A sub-ID is flooding if it has many clicks from few addresses, but not if it has many visitors.
// Nodes that merge the counts must reach the same result.
func TestSubIDFlood(t *testing.T) {
	for name, tt := range map[string]struct {
		addresses, each int
		want            bool
	}{
		"a few people":   {40, 5, false},
		"a busy partner": {3000, 1, false},
		"a very busy":    {10_000, 3, false},
		"machines":       {40, 12, true},
		"more machines":  {120, 40, true},
	} {
		e, other := fraud.New(fraud.Options{Now: func() time.Time { return noon }}), fraud.New(fraud.Options{})
		e.SetKey([16]byte{1})
		other.SetKey([16]byte{1})
		v, j, marked := validVisit(), new(fraud.Judgement), 0
		v.Query = []byte("sub1=partner")
		for i := range tt.addresses * tt.each {
			at := i % tt.addresses
			v.Client = netip.AddrFrom4([4]byte{100, byte(at), byte(at >> 8), 1})
			other.Judge(v, j)
			if slices.Contains(j.Reasons, "subid_flood") {
				marked++
			}
			if i%40 < 39 {
				continue
			}
			if b := other.Export(nil); len(b) > 0 {
				if err := e.Merge("other", b); err != nil {
					t.Fatal(err)
				}
			}
		}
		v.Client = netip.MustParseAddr("100.0.0.1")
		e.Judge(v, j)
		if markedByPeer := slices.Contains(j.Reasons, "subid_flood"); (marked > 0) != tt.want || markedByPeer != tt.want {
			t.Errorf("%s: %d visits marked, and the next on another node %t; want it marked %t", name, marked, markedByPeer, tt.want)
		}
	}
}

// The estimate must be able to exceed the highest user agent limit that a policy allows.
func TestManyAgents(t *testing.T) {
	e := fraud.New(fraud.Options{})
	e.SetKey([16]byte{1})
	p := policyWith(func(p *policy.Fraud) { p.Signals[policy.UAChurn].Over = policy.MaxAgents })
	if err := p.Validate(); err != nil {
		t.Fatal(err)
	}
	e.SetPolicy(p, 1)
	v, marked := validVisit(), 0
	for i := range 1000 {
		v.UserAgent, v.Link = fmt.Appendf(nil, "Mozilla/5.0 (%d)", i), uint64(i)
		if slices.Contains(judgeN(e, v, 1).Reasons, "ua_churn") {
			marked++
		}
	}
	if marked < 300 {
		t.Errorf("%d of 1,000 visits with as many agents are marked", marked)
	}
}

// All encodings of a sub-ID's name and value must count as the same sub-ID.
func TestSubIDEncoding(t *testing.T) {
	long := strings.Repeat("x", 2000)
	for _, tt := range []struct {
		spellings []string
		same      bool
	}{
		{[]string{"sub1=partner", "sub1=%70artner", "%73ub1=partner", "a=b&s%75b1=p%61rtner&x", "sub1=p%61%72tner&sub1=other"}, true},
		{[]string{"sub1=a+b", "sub1=a%20b", "sub1=%61+b"}, true},
		{[]string{"sub1=100%", "sub1=100%25", "sub1=%31%300%"}, true},
		{[]string{"sub1=" + long, "sub1=%78" + long}, true},
		{[]string{"sub1=a%2Bb", "sub1=a+b"}, false},
		{[]string{"sub1=partner", "sub1x=partner"}, false},
		{[]string{"sub1=partner", "sub%2=partner"}, false},
		{[]string{"sub1=partner", "=partner"}, false},
		{[]string{"sub1=partner", "sub1=Partner"}, false},
	} {
		e := fraud.New(fraud.Options{})
		v, marked := validVisit(), false
		for i := range 61 * len(tt.spellings) {
			v.Query = []byte(tt.spellings[i%len(tt.spellings)])
			marked = marked || slices.Contains(judgeN(e, v, 1).Reasons, "subid_flood")
			if flooded := i >= 60; marked && !flooded {
				t.Fatalf("%.80q: marked after %d", tt.spellings, i+1)
			}
			if i == 60 && marked != tt.same {
				t.Errorf("%.80q: marked %t, want %t", tt.spellings, marked, tt.same)
			}
		}
		if !marked {
			t.Errorf("%.80q: never marked", tt.spellings)
		}
	}
}
