package rescore

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"turnout/clicklog/click"
	"turnout/raftstore/policy"
)

// A list applies to a truncated address only if it contains the whole network.
func TestListsOfTruncatedAddresses(t *testing.T) {
	for _, tt := range []struct {
		ip, key, entry string
		listed         bool
	}{
		{"203.0.113.0", "one", "203.0.113.0/24", true}, {"203.0.113.0", "one", "203.0.0.0/16", true},
		{"203.0.113.0", "one", "203.0.113.0/25", false}, {"203.0.113.0", "one", "203.0.113.0/32", false}, {"203.0.113.0", "", "203.0.113.0/25", false},
		{"203.0.113.9", "one", "203.0.113.9/32", true}, {"203.0.113.9", "", "203.0.113.0/28", true}, {"203.0.113.9", "one", "203.0.113.8/32", false},
		{"2001:db8:1::", "one", "2001:db8:1::/48", true}, {"2001:db8:1::", "one", "2001:db8:1::/64", false}, {"2001:db8:1::9", "one", "2001:db8:1::/64", true},
	} {
		for _, list := range []string{"block", "allow"} {
			p := policy.Default()
			entry := []netip.Prefix{netip.MustParsePrefix(tt.entry)}
			want := []string{"ua_empty"} // the visits have no other signal
			if list == "block" {
				p.Block = entry
				if tt.listed {
					want = []string{"blocklist", "ua_empty"}
				}
			} else {
				p.Allow = entry
				if tt.listed {
					want = nil
				}
			}
			c := click.Click{Time: time.Unix(1_800_000_000, 0), Status: 302, IP: []byte(tt.ip), IPKey: []byte(tt.key)}
			if j := New(&p, new(bytes.Buffer)).judge(&c, nil); !slices.Equal(j.Reasons, want) {
				t.Errorf("%s with key %q, %s in %s: %q, want %q", tt.ip, tt.key, list, tt.entry, j.Reasons, want)
			}
		}
	}
}

// Rescoring changes only the verdict, score and reasons of a line.
func FuzzLine(f *testing.F) {
	for _, c := range []click.Click{
		{Slug: []byte("go/x"), Status: 302, Target: []byte("https://e.com/?a=<b>"), IP: []byte("203.0.113.0"), IPKey: []byte("one")},
		{Slug: []byte("none"), Status: 404, Kind: click.KindMiss, IP: []byte("203.0.113.0")},
		{Slug: []byte("go/x"), Status: 503, Kind: click.KindPrefetch, IP: []byte("203.0.113.0"), IPKey: []byte("one")},
		{Slug: []byte("go/x"), Status: 302, Kind: click.KindBot, UserAgent: []byte("curl/8.5.0"), Score: 100, Verdict: click.Invalid, Reasons: []string{"ua_library", "honeypot"}},
	} {
		c.ID, c.Time, c.Domain, c.Rule, c.Variant = []byte("id"), time.Unix(1_800_000_000, 0).UTC(), "*", -1, -1
		f.Add(c.AppendJSON(nil, "a", 7))
	}
	c := click.Conversion{ID: "c1", Status: "sale", Payout: "1", Currency: "EUR", Seq: 1, SinceClick: time.Second, PreviousStatus: "lead"}
	f.Add(c.AppendJSON(nil, "a", 8))
	f.Add([]byte(`{"type":"gap","from":1}`))
	f.Add([]byte(`{ "verdict" : "valid","type":"click", "reasons":[ ], "kind":"click","score" : 0 ,"status":302}`))
	p := policy.Default()
	r := New(&p, new(bytes.Buffer))
	f.Fuzz(func(t *testing.T, line []byte) {
		got, err := r.rescoreLine(line)
		if err != nil {
			return
		}
		var was, is map[string]any
		if json.Unmarshal(line, &was) != nil || json.Unmarshal(got, &is) != nil {
			t.Fatalf("%q became %q", line, got)
		}
		for _, name := range []string{"verdict", "score", "reasons"} {
			delete(was, name)
			delete(is, name)
		}
		if a, b := fmt.Sprint(was), fmt.Sprint(is); a != b {
			t.Fatalf("%s became %s", a, b)
		}
	})
}
