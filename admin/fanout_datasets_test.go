package admin_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"turnout/admin/clicks"
	"turnout/admin/clicks/reporting"
	"turnout/api"
)

// A takenDataset is on node "a", which records its last gap between the calls of Locate and Use.
type takenDataset struct {
	clicks.Datasets
	local clicks.LocalDataset
}

func (d takenDataset) Locate(time.Time) []reporting.Dataset {
	return []reporting.Dataset{{Name: "gone", Node: "gone", Sources: []string{"a"}, Gaps: d.local.Gaps[:1]}}
}

func (d takenDataset) Use(_ string, fn func(clicks.LocalDataset) error) error { return fn(d.local) }

func (takenDataset) Damaged(string) bool { return false }

func (takenDataset) Unreachable(string) bool { return false }

func TestAGapThatIsRecordedDuringAQueryIsReported(t *testing.T) {
	gaps := []api.ReportGap{
		{Node: "gone", From: testTime.Add(-9 * time.Hour), To: testTime.Add(-8 * time.Hour)},
		{Node: "gone", From: testTime.Add(-time.Hour), To: testTime},
	}
	c := newFakeClusterWith(t, func(o *options) {
		o.Datasets = takenDataset{local: clicks.LocalDataset{Stats: o.Stats, Gaps: gaps}}
	}, "a", "b")
	c.nodes["a"].addLink("deal", "https://e.com/")
	for node := range c.nodes {
		var v api.LinkStats
		c.do(node, call{method: "GET", path: "/v1/stats/links/deal?since=24h"}).want(t, 200, "").json(t, &v)
		want := []api.IncompleteStats{api.IncompleteStats(gaps[0]), api.IncompleteStats(gaps[1])}
		if diff := cmp.Diff(want, v.Incomplete[1:]); diff != "" { // The first period is part of the fake's counts.
			t.Errorf("the gaps on node %s differ (-want +got):\n%s", node, diff)
		}
	}
}
