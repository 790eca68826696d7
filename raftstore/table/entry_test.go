package table_test

import (
	"slices"
	"testing"
	"time"

	"turnout/raftstore/link"
	"turnout/raftstore/link/condition"
	"turnout/raftstore/table"
)

// linkWithDecisions returns a link with every field that can override its target.
func linkWithDecisions(slug string) *link.Link {
	l := newLink("*", slug, "https://t.test/")
	l.Rules = []link.Rule{
		{When: condition.Condition{Hours: []string{"09:00-17:00"}, TZ: "Asia/Tokyo"}, Target: "https://t.test/tokyo"},
		{When: condition.Condition{Country: []string{"DE"}}, Target: "https://t.test/{country}"},
	}
	l.Split = []link.Variant{{Target: "https://t.test/a", Weight: 1}, {Target: "https://t.test/b", Weight: 1}}
	l.MaxClicks, l.OverTarget = new(uint64(10_000)), new("https://t.test/over")
	l.Fraud = &link.FraudAction{Action: link.FraudReroute, Target: new("https://t.test/fraud")}
	l.Honeypot, l.Fallback = true, new("https://t.test/instead")
	return l
}

// The decision fields are returned for every type of link, and are cleared when a Match is reused.
func TestDecisionsAreFound(t *testing.T) {
	regex := linkWithDecisions("^/regex$")
	regex.Match = link.Regex
	regex.Rules[1].Target = "https://t.test/{country}"
	tb := tableOf(linkWithDecisions("exact"), linkWithDecisions("prefix/*"), regex, newLink("*", "plain", "https://t.test/"))
	var m table.Match
	for _, path := range []string{"/exact", "/prefix/x", "/regex"} {
		if !tb.Find(nil, []byte(path), &m) {
			t.Fatalf("%s is not found", path)
		}
		if m.MaxClicks != 10_000 || m.Fraud != link.FraudReroute || !m.Honeypot || m.Plan.Split() != link.Sticky {
			t.Errorf("%s: got %+v", path, m.Entry)
		}
		for want, p := range map[string]link.Program{"https://t.test/over": m.OverTarget, "https://t.test/fraud": m.FraudTarget, "https://t.test/instead": m.Fallback} {
			if text, ok := p.Literal(); !ok || string(text) != want {
				t.Errorf("%s: got %q, want %q", path, text, want)
			}
		}
		for hour, want := range map[int]int{1: 0, 12: 1} { // 10:00 and 21:00 in Tokyo
			f := condition.Facts{Now: time.Date(2026, 11, 20, hour, 0, 0, 0, time.UTC), Country: "DE", Zones: m.Zones}
			if rule, _ := m.Plan.Rule(&f); rule != want {
				t.Errorf("%s at %d: rule %d, want %d", path, hour, rule, want)
			}
		}
		tb.Find(nil, []byte("/plain"), &m)
		if m.Plan != nil || m.MaxClicks != 0 || m.OverTarget != nil || m.Fraud != link.FraudUnset || m.FraudTarget != nil || m.Honeypot || m.Fallback != nil {
			t.Errorf("a plain link has %+v", m.Entry)
		}
	}
}

// The decision fields survive shard rebuilds, and are removed when the link is replaced by one
// without them.
func TestDecisionsSurviveRebuild(t *testing.T) {
	tb := tableOf(linkWithDecisions("exact"))
	var m table.Match
	tb.Find(nil, []byte("/exact"), &m)
	before, plan := m.Plan, slices.Clone(m.Plan)
	for range 100 {
		tb.Put(linkWithDecisions("exact"))
	}
	tb.Find(nil, []byte("/exact"), &m)
	if !slices.Equal(m.Plan, plan) || !slices.Equal(before, plan) {
		t.Error("the plan changed")
	}
	tb.Put(newLink("*", "exact", "https://t.test/"))
	tb.Find(nil, []byte("/exact"), &m)
	if m.Plan != nil {
		t.Error("the plan is still there")
	}
}
