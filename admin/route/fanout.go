package route

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"turnout/api"
)

// AllNodes is the value of the "node" parameter that selects every node.
const AllNodes = "all"

// MaxFanoutResponse is the maximum size in bytes of one node's response to a request that is sent
// to all nodes. It leaves room for link stats, which can contain 1,000 visitor sketches of 4 KiB each.
const MaxFanoutResponse = 8 << 20

// A NodeResponse is one node's response in a fan-out.
type NodeResponse struct {
	Node string
	PeerResponse
	Err error // set if the node did not respond
}

// OtherNodes returns the IDs of all members except this node. It fails for a forwarded request,
// which must not fan out again.
func (rt *Router) OtherNodes(r *Request) ([]string, error) {
	if r.Caller.ForwardedBy != "" {
		return nil, api.NewProblem(api.KindNoAnswer, "node %q asked node %q for data that belongs to other nodes", r.Caller.ForwardedBy, rt.NodeID)
	}
	return slices.DeleteFunc(slices.Clone(rt.MemberIDs()), func(id string) bool { return id == rt.NodeID }), nil
}

// QueryFor returns a copy of r's query, changed to address a single node instead of all nodes.
func (r *Request) QueryFor(node string) url.Values {
	q := maps.Clone(r.Query)
	q.Del("cluster")
	if q.Has("node") {
		q.Set("node", node)
	}
	return q
}

// FanOut sends r to all other nodes in parallel and returns their responses.
func (rt *Router) FanOut(r *Request, timeout time.Duration) ([]NodeResponse, error) {
	return rt.FanOutWith(r, timeout, func() {})
}

// FanOutWith is like FanOut, but calls local while the requests are in flight.
func (rt *Router) FanOutWith(r *Request, timeout time.Duration, local func()) ([]NodeResponse, error) {
	nodes, err := rt.OtherNodes(r)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	responses := make([]NodeResponse, len(nodes))
	var all sync.WaitGroup
	for i, node := range nodes {
		all.Go(func() { responses[i] = rt.QueryNode(ctx, r, node, nil) })
	}
	local()
	all.Wait()
	return responses, nil
}

// QueryNode repeats r on another node, with additional headers.
func (rt *Router) QueryNode(ctx context.Context, r *Request, node string, header http.Header) NodeResponse {
	var body io.Reader
	if len(r.Raw) > 0 {
		body = bytes.NewReader(r.Raw)
	}
	out, err := rt.NewPeerRequest(ctx, r, r.QueryFor(node).Encode(), body)
	if err != nil {
		return NodeResponse{Node: node, Err: err}
	}
	maps.Copy(out.Header, header)
	res, err := rt.sendToPeer(node, out)
	if err != nil {
		return NodeResponse{Node: node, Err: err}
	}
	o, err := readPeerResponse(res, MaxFanoutResponse)
	return NodeResponse{node, o, err}
}

// DecodeResponses decodes the bodies of the successful responses. It also returns the IDs of the
// nodes that failed or sent an invalid body.
func DecodeResponses[T any](responses []NodeResponse) (got []T, missing []string) {
	missing = []string{}
	for _, v := range responses {
		var part T
		if v.Err != nil || v.Status != http.StatusOK || json.Unmarshal(v.Body, &part) != nil {
			missing = append(missing, v.Node)
			continue
		}
		got = append(got, part)
	}
	return got, missing
}

// SortByNode sorts list in place by node ID and returns it.
func SortByNode[T any](list []T, node func(T) string) []T {
	slices.SortStableFunc(list, func(a, b T) int { return cmp.Compare(node(a), node(b)) })
	return list
}
