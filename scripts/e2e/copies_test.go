//go:build e2e

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"turnout/api"
	"turnout/internal/testwait"
)

// clickData returns where the node thinks that the cluster's click data is stored.
func (n *node) clickData() api.ClickData {
	n.t.Helper()
	var c api.Cluster
	if err := json.Unmarshal(n.call(200, "GET", "/v1/cluster", nil), &c); err != nil {
		n.t.Fatal(err)
	}
	return *c.ClickData
}

// waitCopied waits until the holder of n's click data has copied all of n's records. It returns the
// holder.
func waitCopied(n *node, nodes []*node) (holder *node) {
	n.t.Helper()
	testwait.True(n.t, "the clicks of "+n.id()+" are copied", func() bool {
		data := n.clickData()
		d := data.Datasets[slices.IndexFunc(data.Datasets, func(d api.Dataset) bool { return d.Node == n.id() })]
		i := slices.IndexFunc(nodes, func(other *node) bool { return other.id() == d.Copy })
		if i < 0 {
			return false
		}
		holder = nodes[i]
		var state struct{ Last uint64 }
		b, err := os.ReadFile(filepath.Join(holder.dir, "datasets", d.ID, "copy.json"))
		return err == nil && json.Unmarshal(b, &state) == nil && state.Last >= uint64(n.ledger().AsOf)
	})
	return holder
}

// TestTakeoverShipsWhatSinksLack destroys a node whose sink is behind. The holder of its copy, which
// is killed too, must ship exactly the remaining clicks, and reports must count each click once and
// name the period after the last copy.
func TestTakeoverShipsWhatSinksLack(t *testing.T) {
	t.Parallel()
	collector := startCollector(t)
	sink := []string{"--sink", "warehouse=" + collector.url()}
	a := startMember(t, "a", "", "", sink...)
	token := a.joinToken(2)
	b, c := startMember(t, "b", a.cluster(), token, sink...), startMember(t, "c", a.cluster(), token, sink...)
	nodes := []*node{a, b, c}
	waitVoters(t, nodes)
	c.putLink("go/deal", "https://store.example/?cid={click_id}")
	var want []string
	click := func(count int) {
		for range count {
			want = append(want, c.clickAs("198.51.100.7", phone))
		}
	}
	shipped := func() (ids []string) {
		for _, line := range readClicks(t, collector.out) {
			ids = append(ids, line.Node+" "+line.ID)
		}
		return ids
	}
	click(3)
	testwait.True(t, "the first clicks are acknowledged", func() bool { return c.ledger().Sinks[0].Acked == 3 })
	c.call(200, "POST", "/v1/sinks/warehouse/pause", nil)
	click(4)
	lastClick := time.Now()
	holder := waitCopied(c, nodes)
	c.kill()
	try(t, os.RemoveAll(c.dir))
	holder.kill()
	holder.start()

	checkCounts := func(when string) {
		for _, n := range []*node{a, b} {
			var report api.Report
			testwait.True(t, "a report "+when, func() bool {
				report = api.Report{}
				try(t, json.Unmarshal(n.call(200, "GET", "/v1/reports?by=device", nil), &report))
				// Until a node has noticed that the restarted holder is back, it may use the copy of the holder's own clicks.
				otherGaps := slices.ContainsFunc(report.Gaps, func(g api.ReportGap) bool { return g.Node != "c" })
				return len(report.MissingNodes) == 0 && report.Behind == 0 && !otherGaps
			})
			if got := report.Total.Clicks + report.Total.Invalid; got != 7 {
				t.Errorf("%s, node %s counts %d clicks, want 7", when, n.id(), got)
			}
			if len(report.Gaps) != 1 || report.Gaps[0].From.Before(lastClick.Add(-5*time.Second)) {
				t.Errorf("%s, node %s has the gaps %+v, want one of node c that begins after its last copy", when, n.id(), report.Gaps)
			}
		}
	}
	checkCounts("while c is down")
	testwait.True(t, "c is removed", func() bool {
		_, status := a.try("DELETE", "/v1/cluster/nodes/c", nil)
		return status == 204 || status == 404
	})
	for _, n := range []*node{a, b} {
		testwait.True(t, "the clicks of c have two copies again", func() bool { return n.clickData().Protected })
	}
	checkCounts("after the takeover")

	testwait.True(t, "the remaining clicks are shipped", func() bool { return len(shipped()) >= len(want) })
	if diff := cmp.Diff("c "+strings.Join(want, "\nc "), strings.Join(shipped(), "\n")); diff != "" {
		t.Errorf("shipped clicks (-want +got):\n%s", diff)
	}
}
