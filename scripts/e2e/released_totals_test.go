//go:build e2e

package e2e

import (
	"encoding/json"
	"math/big"
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/internal/testwait"
)

// linkTotals holds the figures that stats and reports have in common.
type linkTotals struct {
	Clicks, Suspects, Invalid, Conversions, Leads, Sales, Rejected int
	Revenue                                                        map[string]string
}

// linkTotals returns the total of the stats or report at path. It writes amounts without trailing zeros,
// and omits those that are zero.
func (n *node) linkTotals(path string) linkTotals {
	n.t.Helper()
	var response struct{ Total linkTotals }
	try(n.t, json.Unmarshal(n.call(200, "GET", path, nil), &response))
	for currency, text := range response.Total.Revenue {
		amount, ok := new(big.Rat).SetString(text)
		if !ok {
			n.t.Fatalf("%s has the revenue %q", path, text)
		}
		response.Total.Revenue[currency] = amount.RatString()
		if amount.Sign() == 0 {
			delete(response.Total.Revenue, currency)
		}
	}
	return response.Total
}

// TestReleasedTotals checks that the stats that a release shows for its data equal the stats, the
// reports and the list of conversions after an upgrade, and after a backup and restore. Unlike the
// recorded responses, this covers reports on the data of the first release, which had none.
func TestReleasedTotals(t *testing.T) { forReleases(t, releases, testReleasedTotals) }

func testReleasedTotals(t *testing.T, rel *release) {
	rel.recordIfRequested(t)
	const since = "since=2026-12-01"
	n := releasedNode(t, rel.program(t), unpackDir(t, rel.file("node.tar.zst")), replayTime)
	n.start()
	testwait.True(t, "all conversions are in the log", func() bool { return n.conversions().Waiting == 0 })
	n.stats("go/all")
	want := map[string]linkTotals{}
	for _, slug := range []string{"go/all", "go/plain", "go/split"} {
		want[slug] = n.linkTotals("/v1/stats/links/" + slug + "?" + since)
	}
	if sold := want["go/all"]; sold.Sales == 0 || sold.Rejected == 0 || len(sold.Revenue) == 0 {
		t.Fatalf("the release's data has only %+v, want sales and a refund", sold)
	}
	n.stop()

	check := func(when string, n *node) {
		t.Helper()
		testwait.True(t, "the ledger is complete", func() bool {
			_, status := n.try("GET", "/v1/conversions", nil)
			return status == 200
		})
		for slug, want := range want {
			for _, path := range []string{"/v1/stats/links/" + slug + "?", "/v1/reports?by=day&slug=" + slug + "&", "/v1/reports?by=country&slug=" + slug + "&"} {
				if diff := cmp.Diff(want, n.linkTotals(path+since)); diff != "" {
					t.Errorf("%s, %s (-release +now):\n%s", when, path, diff)
				}
			}
			var list struct{ Conversions []struct{} }
			try(t, json.Unmarshal(n.call(200, "GET", "/v1/conversions?slug="+slug, nil), &list))
			if got, want := len(list.Conversions), want.Conversions+want.Rejected; got != want {
				t.Errorf("%s, %s has %d conversions in the list, want %d", when, slug, got, want)
			}
		}
	}
	n.program = []string{turnoutBin}
	n.start()
	backup := n.call(200, "GET", "/v1/backup?reports=true", nil) // before anything else uses the ledger
	check("after the upgrade", n)

	restored := releasedNode(t, turnoutBin, t.TempDir()+"/data", replayTime)
	restored.start()
	restored.call(200, "POST", "/v1/restore", string(backup))
	check("after a restore", restored)
}
