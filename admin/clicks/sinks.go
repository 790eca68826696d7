package clicks

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"turnout/admin/route"
	"turnout/api"
	"turnout/clicklog"
)

// nodeSinks lists the sinks of one node.
type nodeSinks struct {
	Node  string                `json:"node"`
	Sinks []clicklog.SinkStatus `json:"sinks"`
}

// clusterSinks lists the sinks of all nodes.
type clusterSinks struct {
	Nodes        []nodeSinks `json:"nodes"`
	MissingNodes []string    `json:"missing_nodes"`
}

func (a *API) listSinks(w *route.Response, r *route.Request) error {
	local := nodeSinks{a.Router.NodeID, route.NonNil(a.Sinks.Sinks())}
	if r.Query.Get("node") != route.AllNodes {
		return w.JSON(http.StatusOK, local)
	}
	responses, err := a.Router.FanOut(r, route.PeerHeaderTimeout)
	if err != nil {
		return err
	}
	c := clusterSinks{}
	c.Nodes, c.MissingNodes = route.DecodeResponses[nodeSinks](responses)
	c.Nodes = route.SortByNode(append(c.Nodes, local), func(n nodeSinks) string { return n.Node })
	return w.JSON(http.StatusOK, c)
}

func (a *API) pauseSink(w *route.Response, r *route.Request) error {
	return a.changeSink(w, r, a.withState(a.Sinks.Pause))
}

func (a *API) resumeSink(w *route.Response, r *route.Request) error {
	return a.changeSink(w, r, a.withState(a.Sinks.Resume))
}

const (
	// redriveRunTime limits how long one request resends dead letters. Any remaining dead letters
	// need another request.
	redriveRunTime = 2 * time.Minute

	// redriveTimeout is the time limit for the whole request. It leaves the node some time to
	// report its result.
	redriveTimeout = redriveRunTime + route.WriteTimeout
)

func (a *API) redriveSink(w *route.Response, r *route.Request) error {
	return a.changeSink(w, r, func(ctx context.Context, name string) (clicklog.SinkStatus, error) {
		ctx, cancel := context.WithTimeout(ctx, redriveRunTime)
		defer cancel()
		defer context.AfterFunc(a.Router.Stopping, cancel)()
		done, err := a.Sinks.Redrive(ctx, name)
		if err != nil {
			return clicklog.SinkStatus{}, err
		}
		state, err := a.sinkState(name)
		state.Redriven = &done
		return state, err
	})
}

func (a *API) forgetSink(w *route.Response, r *route.Request) error {
	return a.changeSink(w, r, a.Sinks.Forget)
}

// A rewindRequest is the body of POST /v1/sinks/{name}/rewind. Exactly one field must be set.
type rewindRequest struct {
	Offset *uint64    `json:"offset"`
	Time   *time.Time `json:"time"`
}

func (a *API) rewindSink(w *route.Response, r *route.Request) error {
	var in rewindRequest
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	var to Position
	switch {
	case (in.Offset == nil) == (in.Time == nil):
		return api.NewProblem(api.KindInvalid, "want either offset or time").At("offset", "")
	case in.Offset != nil && *in.Offset == 0:
		return api.NewProblem(api.KindInvalid, "offset: want at least 1, the offset of the first record").At("offset", "0")
	case in.Offset != nil:
		if r.Query.Get("node") == route.AllNodes {
			return api.NewProblem(api.KindInvalid, "offset: each node has its own offsets; want time, or one node").At("offset", strconv.FormatUint(*in.Offset, 10))
		}
		to.Offset = *in.Offset
	case in.Time.IsZero():
		return api.NewProblem(api.KindInvalid, "time: want a real time, such as 2026-11-27T00:00:00Z").At("time", in.Time.Format(time.RFC3339))
	default:
		to.Time = *in.Time
	}
	return a.changeSink(w, r, a.withState(func(ctx context.Context, name string) error { return a.Sinks.Rewind(ctx, name, to) }))
}

// A sinkAction modifies a sink and returns its new status.
type sinkAction func(ctx context.Context, name string) (clicklog.SinkStatus, error)

// withState returns a sinkAction that calls do and then looks up the sink's status.
func (a *API) withState(do func(ctx context.Context, name string) error) sinkAction {
	return func(ctx context.Context, name string) (clicklog.SinkStatus, error) {
		if err := do(ctx, name); err != nil {
			return clicklog.SinkStatus{}, err
		}
		return a.sinkState(name)
	}
}

func (a *API) sinkState(name string) (clicklog.SinkStatus, error) {
	all := a.Sinks.Sinks()
	i := slices.IndexFunc(all, func(v clicklog.SinkStatus) bool { return v.Name == name })
	if i < 0 {
		return clicklog.SinkStatus{}, api.ErrUnknownSink
	}
	return all[i], nil
}

// changeSink applies do to the sink named in the path and responds with the new status.
func (a *API) changeSink(w *route.Response, r *route.Request, do sinkAction) error {
	if r.Query.Get("node") == route.AllNodes {
		return a.changeSinkOnAll(w, r, do)
	}
	state, err := a.changeLocalSink(r, do)
	if err != nil {
		return err
	}
	return w.JSON(http.StatusOK, state)
}

// changeLocalSink applies do to this node's sink and returns the new status.
func (a *API) changeLocalSink(r *route.Request, do sinkAction) (clicklog.SinkStatus, error) {
	ctx, cancel := r.WriteContext()
	defer cancel()
	state, err := do(ctx, r.Param)
	if errors.Is(err, api.ErrUnknownSink) {
		err = api.NewProblem(api.KindNotFound, "there is no sink %q on node %q", api.Clip(r.Param), a.Router.NodeID).At("name", r.Param)
	}
	return state, err
}

// sinkResults holds each node's result of a sink operation with node=all.
type sinkResults struct {
	Nodes        []sinkResult  `json:"nodes"`
	Refused      []refusedNode `json:"refused"`
	MissingNodes []string      `json:"missing_nodes"`
}

type sinkResult struct {
	Node string              `json:"node"`
	Sink clicklog.SinkStatus `json:"sink"`
}

type refusedNode struct {
	Node    string          `json:"node"`
	Problem json.RawMessage `json:"problem"`
}

// changeSinkOnAll is like changeSink, but runs on all nodes. If every node refuses, it returns this
// node's error.
func (a *API) changeSinkOnAll(w *route.Response, r *route.Request, do sinkAction) error {
	var local route.NodeResponse
	var localErr error
	responses, err := a.Router.FanOutWith(r, r.Route.TimeLimit(), func() {
		var state clicklog.SinkStatus
		if state, localErr = a.changeLocalSink(r, do); localErr == nil {
			local = route.NodeResponse{Node: a.Router.NodeID, PeerResponse: route.PeerResponse{Status: http.StatusOK, Body: api.Encode(state)}}
			return
		}
		p := route.ToProblem(localErr)
		local = route.NodeResponse{Node: a.Router.NodeID, PeerResponse: route.PeerResponse{Status: p.Status, Body: api.Encode(p)}}
	})
	if err != nil {
		return err
	}
	c := sinkResults{Nodes: []sinkResult{}, Refused: []refusedNode{}, MissingNodes: []string{}}
	for _, v := range route.SortByNode(append(responses, local), func(v route.NodeResponse) string { return v.Node }) {
		result := sinkResult{Node: v.Node}
		switch {
		case v.Err != nil || !json.Valid(v.Body):
			c.MissingNodes = append(c.MissingNodes, v.Node)
		case v.Status == http.StatusOK && json.Unmarshal(v.Body, &result.Sink) == nil:
			c.Nodes = append(c.Nodes, result)
		default:
			c.Refused = append(c.Refused, refusedNode{v.Node, v.Body})
		}
	}
	if len(c.Nodes) == 0 && len(c.MissingNodes) == 0 {
		return localErr
	}
	return w.JSON(http.StatusOK, c)
}

// Sinks inspects and controls the destinations that this node ships its clicks to. Its methods return
// [api.ErrUnknownSink], or an error that wraps [api.ErrSinkState], if the request is at fault.
type Sinks interface {
	Sinks() []clicklog.SinkStatus
	Pause(ctx context.Context, name string) error
	Resume(ctx context.Context, name string) error
	Rewind(ctx context.Context, name string, to Position) error

	// Redrive resends a sink's dead letters until none are left or ctx is done. It returns an error
	// only if it could not start.
	Redrive(ctx context.Context, name string) (clicklog.Redriven, error)

	// Forget removes the state of a sink that is no longer configured, so that a new sink with the
	// same name starts fresh. It returns the sink's final status.
	Forget(ctx context.Context, name string) (clicklog.SinkStatus, error)
}

// A Position is the point in the click log that a sink is rewound to: an offset, or the first
// record at or after a time.
type Position struct {
	Offset uint64 // used if Time is zero
	Time   time.Time
}
