//go:build slow && !race

package fraud_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"turnout/clicklog/click"
	"turnout/raftstore/policy"
	"turnout/redirect/fraud"
	"turnout/scripts/testsize"
)

// A cluster simulates three engines behind a random load balancer. They exchange counts every two
// seconds.
type cluster struct {
	t       testing.TB
	now     time.Time
	engines []*fraud.Engine
	next    time.Time
}

func newCluster(t testing.TB, p policy.Fraud) *cluster {
	c := &cluster{t: t}
	for range 3 {
		e := fraud.New(fraud.Options{Now: func() time.Time { return c.now }})
		e.SetKey([16]byte{1})
		e.SetPolicy(&p, 1)
		c.engines = append(c.engines, e)
	}
	return c
}

func (c *cluster) exchange() {
	for i, from := range c.engines {
		b := from.Export(nil)
		for k, to := range c.engines {
			if k == i || len(b) == 0 {
				continue
			}
			if err := to.Merge(fmt.Sprint(i), b); err != nil {
				c.t.Fatal(err)
			}
		}
	}
}

func (c *cluster) judge(r *rand.Rand, v *fraud.Visit, j *fraud.Judgement) {
	c.now = v.Now
	if !v.Now.Before(c.next) {
		c.exchange()
		c.next = v.Now.Add(2 * time.Second)
	}
	c.engines[r.IntN(len(c.engines))].Judge(v, j)
}

// A score counts visits, those that were marked as suspect or invalid, and those that were invalid.
type score struct{ visits, marked, invalid int }

func (s *score) rate() float64 { return float64(s.marked) / float64(max(1, s.visits)) }

// scoreTraffic judges the traffic generated from seed, and returns the score for each label.
func scoreTraffic(t testing.TB, seed uint64) map[string]*score {
	p := policy.Default()
	p.Block = []netip.Prefix{netip.MustParsePrefix("60.1.0.0/16")}
	p.Referrers = []string{"spam.example"}
	if err := p.Validate(); err != nil {
		t.Fatal(err)
	}
	c := newCluster(t, p)
	tr := newTraffic(seed)
	tr.people()
	tr.attacks()
	scores := map[string]*score{}
	var j fraud.Judgement
	for _, e := range tr.sorted() {
		c.judge(tr.r, &e.v, &j)
		s := scores[e.label]
		if s == nil {
			s = new(score)
			scores[e.label] = s
		}
		s.visits++
		if j.Verdict != click.Valid {
			s.marked++
		}
		if j.Verdict == click.Invalid {
			s.invalid++
		}
	}
	return scores
}

// heldOut lists seeds that were not used to tune the default limits.
var heldOut = []uint64{1001, 1002}

// TestRecall checks that few real visitors are marked, and that nearly all attacks within the reach
// of lists and rates are. It also logs the results for attacks that are out of reach, to document
// those limits.
func TestRecall(t *testing.T) {
	people := []string{"homes", "offices", "carriers"}
	bitmapWord := []string{
		"click farm", "flooder over a balancer", "sub-id flood", "mail scanners", "previews", "libraries", "empty agents",
		"blocked network", "banned referrer", "honeypot",
	}
	unseen := []string{"slow farm", "rotating addresses"}
	for _, seed := range testsize.Choose(heldOut[:1], heldOut) {
		scores := scoreTraffic(t, seed)
		var all score
		for _, label := range people {
			s := scores[label]
			all.visits, all.marked = all.visits+s.visits, all.marked+s.marked
			t.Logf("seed %d: %-24s %6d visits, %5.2f %% marked", seed, label, s.visits, 100*s.rate())
			if s.rate() > 0.02 {
				t.Errorf("seed %d: %.2f %% of the clicks of %s are marked", seed, 100*s.rate(), label)
			}
		}
		t.Logf("seed %d: %-24s %6d visits, %5.2f %% marked", seed, "people", all.visits, 100*all.rate())
		if all.rate() > 0.005 {
			t.Errorf("seed %d: %.2f %% of people's clicks are marked, want at most 0.5 %%", seed, 100*all.rate())
		}
		for _, label := range bitmapWord {
			s := scores[label]
			t.Logf("seed %d: %-24s %6d visits, %5.1f %% marked, %5.1f %% invalid", seed, label, s.visits, 100*s.rate(), 100*float64(s.invalid)/float64(s.visits))
			if s.rate() < 0.95 {
				t.Errorf("seed %d: %.1f %% of %s are marked, want 95 %%", seed, 100*s.rate(), label)
			}
		}
		for _, label := range unseen {
			s := scores[label]
			t.Logf("seed %d: %-24s %6d visits, %5.1f %% marked: not what this can see", seed, label, s.visits, 100*s.rate())
		}
	}
}

// Many people who open one link from a few addresses may be suspect, but must never be invalid.
// Otherwise a policy that blocks invalid visits would lock them out.
func TestCrowdsAreNeverInvalid(t *testing.T) {
	for name, tt := range map[string]struct {
		people, addresses, agents int
		seconds                   float64
	}{
		"a mail to an office":       {400, 1, 3, 1800},
		"a code at a conference":    {300, 1, 160, 600},
		"a post, read in many apps": {3000, 6, 3000, 600},
	} {
		tr := newTraffic(1001)
		for i := range tt.people {
			tr.add(name, tt.seconds*tr.r.Float64(), address(40, 0, i%tt.addresses), 17, browser(tr.r.IntN(tt.agents)), func(v *fraud.Visit) {
				v.Query = []byte("source=newsletter")
			})
		}
		e := fraud.New(fraud.Options{})
		invalid := 0
		var j fraud.Judgement
		for _, ev := range tr.sorted() {
			e.Judge(&ev.v, &j)
			if j.Verdict == click.Invalid {
				invalid++
			}
		}
		if invalid > 0 {
			t.Errorf("%s: %d of %d clicks are invalid, the last for %v", name, invalid, tt.people, j.Reasons)
		}
	}
}

// A hall scans a code within seconds, with the few user agents that phones have. Everyone must count,
// even if a counting window ends meanwhile.
func TestHallWithFewUserAgentsCounts(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		for _, start := range []float64{0, 55, 591, 592, 592.5, 593, 595} { // The window of ua_churn ends at 600.
			tr := newTraffic(uint64(start))
			for range 180 {
				tr.add("hall", start+10*tr.r.Float64(), address(40, 0, 1), 17, browser(tr.r.IntN(8)), nil)
			}
			c := newCluster(t, policy.Default())
			c.engines = c.engines[:nodes]
			var j fraud.Judgement
			for i, ev := range tr.sorted() {
				c.judge(tr.r, &ev.v, &j)
				if j.Verdict == click.Invalid {
					t.Fatalf("%d nodes, after %g s: visitor %d is invalid for %v", nodes, start, i+1, j.Reasons)
				}
			}
		}
	}
}

func TestConversionDelays(t *testing.T) {
	e := fraud.New(fraud.Options{})
	for after, want := range map[time.Duration]click.Verdict{
		-time.Second: click.Valid, 0: click.Valid, time.Millisecond: click.Suspect, 5*time.Second - 1: click.Suspect, 5 * time.Second: click.Valid,
	} {
		var j fraud.Judgement
		e.JudgeConversion(after, &j)
		if j.Verdict != want {
			t.Errorf("after %v: %v, want %v", after, j.Verdict, want)
		}
	}
}

// Injected installs convert within a few seconds, whereas real visitors take longer.
func TestFastConversions(t *testing.T) {
	for _, seed := range heldOut {
		r := rand.New(rand.NewPCG(seed, 3))
		e := fraud.New(fraud.Options{})
		var j fraud.Judgement
		var people, injected score
		for range 20_000 {
			e.JudgeConversion(time.Duration(float64(time.Second)*math.Exp(6+1.4*r.NormFloat64())), &j)
			people.visits++
			if j.Verdict != click.Valid {
				people.marked++
			}
			e.JudgeConversion(time.Duration(r.Float64()*4*float64(time.Second)), &j)
			injected.visits++
			if j.Verdict != click.Valid {
				injected.marked++
			}
		}
		t.Logf("seed %d: people %.2f %% marked, injected %.1f %%", seed, 100*people.rate(), 100*injected.rate())
		if people.rate() > 0.005 || injected.rate() < 0.95 {
			t.Errorf("seed %d: %.2f %% of people's conversions are marked, and %.1f %% of injected ones", seed, 100*people.rate(), 100*injected.rate())
		}
	}
}
