// Package route is the core of the admin API. A [Router] finds the [Route] for a request, has its [Gate]
// check the caller, and serves the request or sends it to another node. Handlers return errors, which
// [ToProblem] converts to RFC 9457 problem responses.
//
// The router has its own listener and limits, so it stays responsive when visitors overload the node.
// Comments refer to the invariants of package admin by their numbers, such as I9.
//
// # Paths
//
// A slug can be almost any text, so paths are matched exactly as they were sent: "//" and ".." are
// not cleaned, and no request is redirected. The rest of the path after /v1/links/ is the slug,
// percent-encoded once. Its slashes may be literal or %2F. The slug of the root path, "/", is %2F.
//
// # Forwarding
//
// A route specifies which node serves it: the receiving node, the leader, or a node named in the
// request. A request for another node is sent over the cluster port to that node's [Router.Peer].
//
//	client ─ ServeHTTP ─ destination ─┬─ handle ─ Store        served locally
//	                                  ├─ forward ─ roundTrip   write: buffer the response, catch up
//	                                  │          └ relay       read: stream the response
//	                                  └─ handle ─ FanOut       query all nodes, merge the results
//	node ─── Peer ────── destination ─── handle ─ Store
//
// If a write could not be sent, nothing was changed, and the problem is no-leader or no-answer. If
// the response was lost, or the receiving node does not apply the write in time, the problem is
// outcome-unknown.
package route
