package clicks

import (
	"context"
	"encoding/json"
	"net/http"
	"sync"
	"time"

	"turnout/admin/clicks/reporting"
	"turnout/admin/route"
	"turnout/api"
	"turnout/clicklog/stats"
)

// Datasets locates the cluster's click data. A dataset holds the clicks that one node served and
// the counts derived from them. Other nodes may have a copy of it, or may have taken it over.
type Datasets interface {
	// Locate returns the datasets that may have clicks at or after since, sorted by name.
	Locate(since time.Time) []reporting.Dataset

	// Use calls fn with a dataset of another node that is stored on this node, and keeps it open
	// during the call. It returns an error if this node doesn't have the dataset.
	Use(name string, fn func(LocalDataset) error) error

	// Damaged reports whether another node may have clicks that the named dataset on this node lacks
	// because of damage. It must not be called during Use.
	Damaged(name string) bool

	// Unreachable reports whether the last attempt to contact a member failed.
	Unreachable(node string) bool
}

// A LocalDataset is a dataset that is stored on this node.
type LocalDataset struct {
	Stats   func(ctx context.Context, q stats.Query) (*stats.Result, error)
	Reports reporting.Engine
	// MissingSince is the time from which a copy may lack clicks that the original has. It is zero
	// if no clicks are missing.
	MissingSince time.Time
	// Gaps lists the periods that are recorded as lost. A takeover turns MissingSince into such a
	// period, which [Datasets.Locate] may not have known yet.
	Gaps []api.ReportGap
}

const (
	// datasetHeader names the dataset that a forwarded query is about. Without it, the query is
	// about the clicks of the node that receives it.
	datasetHeader = "Turnout-Dataset"
	// missingSinceHeader is a response header with the value of [LocalDataset.MissingSince].
	missingSinceHeader = "Turnout-Missing-Since"
	// gapsHeader is a response header with [LocalDataset.Gaps] as JSON.
	gapsHeader = "Turnout-Gaps"
	// damagedHeader is a response header that is set if [Datasets.Damaged] is true.
	damagedHeader = "Turnout-Damaged"
)

// fallbackInterval is how often a pending query checks whether its node has become unreachable, in
// which case the next node that has the dataset is queried as well.
const fallbackInterval = 250 * time.Millisecond

// A datasetQuery runs a query on a dataset of this node. It may be called concurrently.
type datasetQuery func(ctx context.Context, name string, d LocalDataset) (any, error)

// queryDatasets returns one response for each dataset that may have clicks at or after since. It
// calls local for the datasets that this node is to answer for, and repeats r on other nodes for the
// rest. The timeout applies to each request to another node. queryDatasets fails if no node can
// answer for this node's own dataset.
//
// Each dataset contributes at most one result, however many nodes have it. No click is therefore
// counted twice, even if the nodes disagree about who owns a dataset.
func (a *API) queryDatasets(r *route.Request, since time.Time, timeout time.Duration, local datasetQuery) ([]reporting.Response, error) {
	list := a.Datasets.Locate(since)
	responses, errs := make([]reporting.Response, len(list)), make([]error, len(list))
	var all sync.WaitGroup
	for i, d := range list {
		all.Go(func() { responses[i], errs[i] = a.queryDataset(r, d, timeout, local) })
	}
	all.Wait()
	for i, d := range list {
		if d.Name == a.Router.NodeID && errs[i] != nil {
			return nil, errs[i]
		}
	}
	return responses, nil
}

// queryDataset queries the sources of d in order, and returns the first successful response. It only
// returns one from damaged files if there is no other. If all sources fail, it returns a response
// without a result, and the first error.
func (a *API) queryDataset(r *route.Request, d reporting.Dataset, timeout time.Duration, local datasetQuery) (reporting.Response, error) {
	var attempts sync.WaitGroup
	defer attempts.Wait()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	type outcome struct {
		response reporting.Response
		err      error
	}
	outcomes := make(chan outcome, len(d.Sources))
	started, failed := 0, 0
	startNext := func() {
		if started < len(d.Sources) {
			node := d.Sources[started]
			started++
			attempts.Go(func() {
				response, err := a.querySource(ctx, r, d, node, timeout, local)
				outcomes <- outcome{response, err}
			})
		}
	}
	tick := time.NewTicker(fallbackInterval)
	defer tick.Stop()
	var firstErr error
	var damaged *reporting.Response
	for startNext(); failed < started; {
		select {
		case o := <-outcomes:
			if o.err == nil && !o.response.Damaged {
				return o.response, nil
			}
			if o.err == nil && damaged == nil {
				damaged = &o.response
			}
			failed++
			if firstErr == nil {
				firstErr = o.err
			}
			startNext()
		case <-tick.C:
			if a.Datasets.Unreachable(d.Sources[started-1]) {
				if damaged != nil {
					return *damaged, nil
				}
				startNext()
			}
		}
	}
	if damaged != nil {
		return *damaged, nil
	}
	return reporting.Response{Dataset: d}, firstErr
}

// querySource queries the dataset d on one node, which may be this node.
func (a *API) querySource(ctx context.Context, r *route.Request, d reporting.Dataset, node string, timeout time.Duration, local datasetQuery) (reporting.Response, error) {
	if node == a.Router.NodeID {
		return a.queryLocalDataset(ctx, d, local)
	}
	response := reporting.Response{Dataset: d}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	v := a.Router.QueryNode(ctx, r, node, http.Header{datasetHeader: {d.Name}})
	if v.Err != nil {
		return response, v.Err
	}
	if v.Status != http.StatusOK {
		return response, api.NewProblem(api.KindNoAnswer, "node %q responded with status %d", node, v.Status)
	}
	response.Body, response.Damaged = v.Body, v.Header.Get(damagedHeader) != ""
	if text := v.Header.Get(gapsHeader); text != "" {
		var gaps []api.ReportGap
		if err := json.Unmarshal([]byte(text), &gaps); err != nil {
			return response, err
		}
		response.AddGaps(gaps)
	}
	if text := v.Header.Get(missingSinceHeader); text != "" {
		return response, response.MissingSince.UnmarshalText([]byte(text))
	}
	return response, nil
}

// queryLocalDataset runs query on the dataset d, which is stored on this node.
func (a *API) queryLocalDataset(ctx context.Context, d reporting.Dataset, query datasetQuery) (response reporting.Response, err error) {
	response.Dataset = d
	use := func(local LocalDataset) (err error) {
		response.MissingSince = local.MissingSince
		response.AddGaps(local.Gaps)
		response.Value, err = query(ctx, d.Name, local)
		return err
	}
	if d.Name == a.Router.NodeID {
		err = use(LocalDataset{Stats: a.Counts.Link, Reports: a.Reports})
	} else {
		err = a.Datasets.Use(d.Name, use)
	}
	response.Damaged = a.Datasets.Damaged(d.Name)
	return response, err
}

// serveDataset responds to a request from [API.queryDatasets] on another node.
func (a *API) serveDataset(w *route.Response, r *route.Request, query datasetQuery) error {
	name := r.Header.Get(datasetHeader)
	if name == "" {
		name = a.Router.NodeID
	}
	result, err := a.queryLocalDataset(r.Context(), reporting.Dataset{Name: name}, query)
	if result.Damaged {
		w.Header().Set(damagedHeader, "true")
	}
	if err != nil {
		return err
	}
	if !result.MissingSince.IsZero() {
		w.Header().Set(missingSinceHeader, result.MissingSince.UTC().Format(time.RFC3339Nano))
	}
	if len(result.Gaps) > 0 {
		gaps, err := json.Marshal(result.Gaps)
		if err != nil {
			return err
		}
		w.Header().Set(gapsHeader, string(gaps))
	}
	return w.JSON(http.StatusOK, result.Value)
}
