package alerts

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/prometheus/client_golang/prometheus"

	"turnout/api"
	"turnout/node/health"
	"turnout/raftstore"
	"turnout/raftstore/peer"
)

// gauge registers a metric of n. The checks treat counters and gauges alike.
func (n *fakeNode) gauge(name string, value float64, labels prometheus.Labels) prometheus.Gauge {
	g := prometheus.NewGauge(prometheus.GaugeOpts{Name: name, ConstLabels: labels})
	g.Set(value)
	n.registry.MustRegister(g)
	return g
}

func TestMetricsRaiseAlertsOnAllNodes(t *testing.T) {
	inCluster(t, func(t *testing.T, c *fakeCluster) {
		c.with(func() { c.settings.Webhook = "" })
		a := c.running["a"]
		unlogged := a.gauge("turnout_clicklog_unlogged_total", 7, nil) // a total from before the start
		a.gauge("turnout_sink_lag_seconds", 301, prometheus.Labels{"sink": "slow"})
		a.gauge("turnout_sink_lag_seconds", 299, prometheus.Labels{"sink": "fast"})
		a.gauge("turnout_clicklog_dropped_total", 1, nil)
		advanceClock(time.Minute)
		c.wantAlerts("c", "TurnoutClicksDropped a")
		unlogged.Inc()
		advanceClock(5 * time.Minute)
		c.wantAlerts("c", "TurnoutClicksDropped a", "TurnoutClicksUnlogged a", "TurnoutSinkLag a slow")
		advanceClock(6 * time.Minute)
		c.wantAlerts("c", "TurnoutSinkLag a slow")
	})
}

func TestReportsDoNotContradictHealthyNodes(t *testing.T) {
	inCluster(t, func(t *testing.T, c *fakeCluster) {
		c.with(func() { c.starting = "c" })
		c.wantPosts(2 * interval)
		c.wantAlerts("c", "TurnoutNodeUnhealthy c")
		c.wantAlerts("b")
	})
}

func TestLoadOfNodes(t *testing.T) {
	inCluster(t, func(t *testing.T, c *fakeCluster) {
		c.running["a"].registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "turnout_redirect_requests_total"},
			func() float64 { return float64(time.Now().UnixMilli()) }))
		c.stop("c")
		advanceClock(30 * time.Second)
		got := c.running["b"].List(t.Context())
		want := []api.NodeLoad{{Node: "a", RequestsPerSecond: 1000, CPUCores: 0.5, CPUCapacity: 4}, {Node: "b", CPUCores: 0.5, CPUCapacity: 4}}
		if diff := cmp.Diff(want, got.Nodes, cmpopts.EquateApprox(0.01, 0)); diff != "" {
			t.Errorf("load (-want +got):\n%s", diff)
		}
		if !cmp.Equal(got.MissingNodes, []string{"c"}) {
			t.Errorf("missing nodes = %q, want c", got.MissingNodes)
		}
	})
}

func TestHangingCheckDoesNotBlockAlerts(t *testing.T) {
	inCluster(t, func(t *testing.T, c *fakeCluster) {
		disk := make(chan struct{})
		defer close(disk)
		c.running["b"].registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "hangs"}, func() float64 { <-disk; return 0 }))
		c.stop("a")
		c.wantPosts(2*time.Minute, "b: firing TurnoutDown a")
		c.wantAlerts("b", "TurnoutDown a")
	})
}

func TestEachUnhealthyNodeHasOneAlertThatFails(t *testing.T) {
	for want, m := range map[string]member{
		"TurnoutDown":          {Node: api.Node{State: "unreachable"}, Peer: health.Peer{Status: peer.Status{Raft: raftstore.Status{DiskFull: true}}}},
		"TurnoutDiskFull":      {Peer: health.Peer{Status: peer.Status{Raft: raftstore.Status{DiskFull: true, Fenced: "full"}}}},
		"TurnoutFenced":        {Peer: health.Peer{Status: peer.Status{Raft: raftstore.Status{Fenced: "hangs"}}}},
		"TurnoutLeaderUnheard": {Peer: health.Peer{Status: peer.Status{Healthy: true}}},
		"TurnoutNodeUnhealthy": {},
	} {
		m.ID = "b"
		got := new(Monitor).observe(&membership{self: "a", leader: "a", members: []member{m}})
		if len(got) != 1 || got[0].Name != want || got[0].Node != "b" || !got[0].Listed || !got[0].Fails() {
			t.Errorf("got %+v, want only %s", got, want)
		}
	}
}

func TestTwoVotersAreWarnedOf(t *testing.T) {
	for voters := range 4 {
		v := &membership{members: []member{{Node: api.Node{Role: "replica"}}}}
		for range voters {
			v.members = append(v.members, member{Node: api.Node{Role: "voter"}})
		}
		if got := twoVoters(v); (len(got) == 1) != (voters == 2) {
			t.Errorf("%d voters: got %+v", voters, got)
		}
	}
}
