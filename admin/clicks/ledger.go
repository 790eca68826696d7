package clicks

import (
	"net/http"

	"turnout/admin/route"
	"turnout/api"
)

// A clusterLedger holds the click accounting of each node and the totals for the cluster.
type clusterLedger struct {
	Nodes        []api.Ledger `json:"nodes"`
	Total        ledgerTotal  `json:"total"`
	MissingNodes []string     `json:"missing_nodes"`
}

type ledgerTotal struct {
	Served    uint64    `json:"served"`
	Logged    uint64    `json:"logged"`
	Unlogged  uint64    `json:"unlogged"`
	Uncertain [2]uint64 `json:"uncertain"`

	Conversions api.ConversionCounts `json:"conversions"`
}

func (a *API) getLedger(w *route.Response, r *route.Request) error {
	wholeCluster, err := r.Bool("cluster")
	if err != nil {
		return err
	}
	l := a.Node.Ledger()
	l.Sinks = route.NonNil(l.Sinks)
	if !wholeCluster {
		return w.JSON(http.StatusOK, l)
	}
	responses, err := a.Router.FanOut(r, route.PeerHeaderTimeout)
	if err != nil {
		return err
	}
	c := clusterLedger{}
	c.Nodes, c.MissingNodes = route.DecodeResponses[api.Ledger](responses)
	c.Nodes = route.SortByNode(append(c.Nodes, l), func(l api.Ledger) string { return l.Node })
	for _, l := range c.Nodes {
		c.Total.add(l)
	}
	return w.JSON(http.StatusOK, c)
}

func (t *ledgerTotal) add(l api.Ledger) {
	t.Served += l.Served
	t.Logged += l.Logged
	t.Unlogged += l.Unlogged
	t.Uncertain[0] += l.Uncertain[0]
	t.Uncertain[1] += l.Uncertain[1]
	t.Conversions.Accepted += l.Conversions.Accepted
	t.Conversions.Logged += l.Conversions.Logged
	t.Conversions.Waiting += l.Conversions.Waiting
}
