package admin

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
	"turnout/internal/smallsort"
)

// allNodes is the value of the "node" parameter that selects every node.
const allNodes = "all"

// maxFanoutResponse is the maximum size in bytes of one node's response to a request that is sent
// to all nodes. It leaves room for link stats, which can contain maxSteps visitor sketches of 4 KiB
// each.
const maxFanoutResponse = 8 << 20

// A nodeResponse is one node's response in a fan-out.
type nodeResponse struct {
	node string
	peerResponse
	err error // set if the node did not respond
}

// otherNodes returns the IDs of all members except this node. It fails for a forwarded request,
// which must not fan out again.
func (s *Server) otherNodes(r *request) ([]string, error) {
	if r.caller.forwardedBy != "" {
		return nil, api.NewProblem(api.KindNoAnswer, "node %q asked node %q for data that belongs to other nodes", r.caller.forwardedBy, s.opts.NodeID)
	}
	return slices.DeleteFunc(slices.Clone(s.memberIDs()), func(id string) bool { return id == s.opts.NodeID }), nil
}

// queryFor returns a copy of r's query, changed to address a single node instead of all nodes.
func (r *request) queryFor(node string) url.Values {
	q := maps.Clone(r.query)
	q.Del("cluster")
	if q.Has("node") {
		q.Set("node", node)
	}
	return q
}

// fanOut sends r to all other nodes in parallel and returns their responses.
func (s *Server) fanOut(r *request, timeout time.Duration) ([]nodeResponse, error) {
	return s.fanOutWith(r, timeout, func() {})
}

// fanOutWith is like fanOut, but calls local while the requests are in flight.
func (s *Server) fanOutWith(r *request, timeout time.Duration, local func()) ([]nodeResponse, error) {
	nodes, err := s.otherNodes(r)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	responses := make([]nodeResponse, len(nodes))
	var all sync.WaitGroup
	for i, node := range nodes {
		all.Go(func() { responses[i] = s.queryNode(ctx, r, node, nil) })
	}
	local()
	all.Wait()
	return responses, nil
}

// queryNode repeats r on another node, with additional headers.
func (s *Server) queryNode(ctx context.Context, r *request, node string, header http.Header) nodeResponse {
	var body io.Reader
	if len(r.raw) > 0 {
		body = bytes.NewReader(r.raw)
	}
	out, err := s.newPeerRequest(ctx, r, r.queryFor(node).Encode(), body)
	if err != nil {
		return nodeResponse{node: node, err: err}
	}
	maps.Copy(out.Header, header)
	res, err := s.sendToPeer(node, out)
	if err != nil {
		return nodeResponse{node: node, err: err}
	}
	o, err := readPeerResponse(res, maxFanoutResponse)
	return nodeResponse{node, o, err}
}

// decodeResponses decodes the bodies of the successful responses. It also returns the IDs of the
// nodes that failed or sent an invalid body.
func decodeResponses[T any](responses []nodeResponse) (got []T, missing []string) {
	missing = []string{}
	for _, v := range responses {
		var part T
		if v.err != nil || v.status != http.StatusOK || json.Unmarshal(v.body, &part) != nil {
			missing = append(missing, v.node)
			continue
		}
		got = append(got, part)
	}
	return got, missing
}

// sortByNode sorts list in place by node ID and returns it.
func sortByNode[T any](list []T, node func(T) string) []T {
	smallsort.Stable(list, func(a, b T) int { return cmp.Compare(node(a), node(b)) })
	return list
}
