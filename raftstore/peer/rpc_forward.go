package peer

import (
	"context"
	"net/http"
	"net/url"

	"turnout/raftstore"
)

// forwardedHeader is the name of the header that identifies the node that forwarded a request.
// serveForwarded sets the header, overwriting any value sent by the client.
const forwardedHeader = "Turnout-Forwarded"

// Forward sends r to the admin API of another member and returns the response, regardless of its
// status. Bodies are streamed in both directions. If r has "Expect: 100-continue", its body is not
// read until the member requests it. Connecting times out after 2 seconds. After that, only ctx
// limits the request and the reading of the response.
//
// The error wraps raftstore.ErrNoLeader if nothing was sent, in which case a retry is safe, or
// raftstore.ErrOutcomeUnknown if the member may have processed the request.
func (n *Network) Forward(ctx context.Context, to raftstore.Member, r *http.Request) (*http.Response, error) {
	out := r.Clone(ctx)
	out.RequestURI = ""
	out.URL = &url.URL{Scheme: "http", Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: r.URL.RawQuery, ForceQuery: r.URL.ForceQuery}
	for _, h := range []string{"Connection", "Keep-Alive", "Proxy-Connection", "Te", "Trailer", "Transfer-Encoding", "Upgrade"} {
		out.Header.Del(h)
	}
	if r.ContentLength == 0 {
		out.Body = http.NoBody
	}
	n.metrics.forwarded.WithLabelValues("out").Inc()
	client := n.writeTransport
	if readOnly(r) {
		client = n.readTransport
	}
	resp, err := roundTrip(ctx, client, to, out)
	if err != nil {
		n.metrics.failed("forward")
	}
	return resp, err
}

// serveForwarded passes a forwarded request to the admin API. The forwarding member is trusted to
// have authenticated the user. Each route of the API says whether that member may be a replica.
func (n *Network) serveForwarded(w http.ResponseWriter, r *http.Request, admin http.Handler) {
	from := caller(r)
	n.metrics.forwarded.WithLabelValues("in").Inc()
	r.Header.Set(forwardedHeader, from.node)
	admin.ServeHTTP(w, r)
}

func readOnly(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }
