package admin

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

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

func (s *Server) listSinks(w *response, r *request) error {
	local := nodeSinks{s.opts.NodeID, nonNil(s.opts.Sinks.Sinks())}
	if r.query.Get("node") != allNodes {
		return w.json(http.StatusOK, local)
	}
	responses, err := s.fanOut(r, peerHeaderTimeout)
	if err != nil {
		return err
	}
	c := clusterSinks{}
	c.Nodes, c.MissingNodes = decodeResponses[nodeSinks](responses)
	c.Nodes = sortByNode(append(c.Nodes, local), func(n nodeSinks) string { return n.Node })
	return w.json(http.StatusOK, c)
}

func (s *Server) pauseSink(w *response, r *request) error {
	return s.changeSink(w, r, s.withState(s.opts.Sinks.Pause))
}

func (s *Server) resumeSink(w *response, r *request) error {
	return s.changeSink(w, r, s.withState(s.opts.Sinks.Resume))
}

const (
	// redriveRunTime limits how long one request resends dead letters. Any remaining dead letters
	// need another request.
	redriveRunTime = 2 * time.Minute

	// redriveTimeout is the time limit for the whole request. It leaves the node some time to
	// report its result.
	redriveTimeout = redriveRunTime + writeTimeout
)

func (s *Server) redriveSink(w *response, r *request) error {
	return s.changeSink(w, r, func(ctx context.Context, name string) (clicklog.SinkStatus, error) {
		ctx, cancel := context.WithTimeout(ctx, redriveRunTime)
		defer cancel()
		defer context.AfterFunc(s.stopping, cancel)()
		done, err := s.opts.Sinks.Redrive(ctx, name)
		if err != nil {
			return clicklog.SinkStatus{}, err
		}
		state, err := s.sinkState(name)
		state.Redriven = &done
		return state, err
	})
}

func (s *Server) forgetSink(w *response, r *request) error {
	return s.changeSink(w, r, s.opts.Sinks.Forget)
}

// A rewindRequest is the body of POST /v1/sinks/{name}/rewind. Exactly one field must be set.
type rewindRequest struct {
	Offset *uint64    `json:"offset"`
	Time   *time.Time `json:"time"`
}

func (s *Server) rewindSink(w *response, r *request) error {
	var in rewindRequest
	if err := r.decode(w, &in); err != nil {
		return err
	}
	var to Position
	switch {
	case (in.Offset == nil) == (in.Time == nil):
		return api.NewProblem(api.KindInvalid, "want either offset or time").At("offset", "")
	case in.Offset != nil && *in.Offset == 0:
		return api.NewProblem(api.KindInvalid, "offset: want at least 1, the offset of the first record").At("offset", "0")
	case in.Offset != nil:
		if r.query.Get("node") == allNodes {
			return api.NewProblem(api.KindInvalid, "offset: each node has its own offsets; want time, or one node").At("offset", strconv.FormatUint(*in.Offset, 10))
		}
		to.Offset = *in.Offset
	case in.Time.IsZero():
		return api.NewProblem(api.KindInvalid, "time: want a real time, such as 2026-11-27T00:00:00Z").At("time", in.Time.Format(time.RFC3339))
	default:
		to.Time = *in.Time
	}
	return s.changeSink(w, r, s.withState(func(ctx context.Context, name string) error { return s.opts.Sinks.Rewind(ctx, name, to) }))
}

// A sinkAction modifies a sink and returns its new status.
type sinkAction func(ctx context.Context, name string) (clicklog.SinkStatus, error)

// withState returns a sinkAction that calls do and then looks up the sink's status.
func (s *Server) withState(do func(ctx context.Context, name string) error) sinkAction {
	return func(ctx context.Context, name string) (clicklog.SinkStatus, error) {
		if err := do(ctx, name); err != nil {
			return clicklog.SinkStatus{}, err
		}
		return s.sinkState(name)
	}
}

func (s *Server) sinkState(name string) (clicklog.SinkStatus, error) {
	all := s.opts.Sinks.Sinks()
	i := slices.IndexFunc(all, func(v clicklog.SinkStatus) bool { return v.Name == name })
	if i < 0 {
		return clicklog.SinkStatus{}, ErrUnknownSink
	}
	return all[i], nil
}

// changeSink applies do to the sink named in the path and responds with the new status.
func (s *Server) changeSink(w *response, r *request, do sinkAction) error {
	if r.query.Get("node") == allNodes {
		return s.changeSinkOnAll(w, r, do)
	}
	state, err := s.changeLocalSink(r, do)
	if err != nil {
		return err
	}
	return w.json(http.StatusOK, state)
}

// changeLocalSink applies do to this node's sink and returns the new status.
func (s *Server) changeLocalSink(r *request, do sinkAction) (clicklog.SinkStatus, error) {
	ctx, cancel := r.writeContext()
	defer cancel()
	state, err := do(ctx, r.param)
	if errors.Is(err, ErrUnknownSink) {
		err = api.NewProblem(api.KindNotFound, "there is no sink %q on node %q", api.Clip(r.param), s.opts.NodeID).At("name", r.param)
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
func (s *Server) changeSinkOnAll(w *response, r *request, do sinkAction) error {
	var local nodeResponse
	var localErr error
	responses, err := s.fanOutWith(r, r.route.writeTimeout(), func() {
		var state clicklog.SinkStatus
		if state, localErr = s.changeLocalSink(r, do); localErr == nil {
			local = nodeResponse{node: s.opts.NodeID, peerResponse: peerResponse{status: http.StatusOK, body: api.Encode(state)}}
			return
		}
		p := toProblem(localErr)
		local = nodeResponse{node: s.opts.NodeID, peerResponse: peerResponse{status: p.Status, body: api.Encode(p)}}
	})
	if err != nil {
		return err
	}
	c := sinkResults{Nodes: []sinkResult{}, Refused: []refusedNode{}, MissingNodes: []string{}}
	for _, v := range sortByNode(append(responses, local), func(v nodeResponse) string { return v.node }) {
		result := sinkResult{Node: v.node}
		switch {
		case v.err != nil || !json.Valid(v.body):
			c.MissingNodes = append(c.MissingNodes, v.node)
		case v.status == http.StatusOK && json.Unmarshal(v.body, &result.Sink) == nil:
			c.Nodes = append(c.Nodes, result)
		default:
			c.Refused = append(c.Refused, refusedNode{v.node, v.body})
		}
	}
	if len(c.Nodes) == 0 && len(c.MissingNodes) == 0 {
		return localErr
	}
	return w.json(http.StatusOK, c)
}
