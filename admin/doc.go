// Package admin implements the HTTP API that operators use to change links and settings and to
// monitor a cluster. It also serves the web console. The API is specified in openapi.yaml, and the
// tests validate the responses against that file.
//
// The server has its own listener and limits, so it stays responsive when visitors overload the
// node. Each entry of the table in routes.go maps a method and a pattern to the required scopes and
// a handler. Handlers return errors, which ToProblem converts to RFC 9457 problem responses.
//
// The request and response types are in package api. Package importer applies link files, package
// reporting merges the nodes' reports, and package linkfile reads and writes the file formats.
//
// # Files
//
//	server.go, router.go, routes.go   the server, and the steps that all requests share
//	request*.go, response.go          parameters, bodies and responses
//	precondition.go, errors.go        If-Match and If-None-Match; errors as problems
//	auth*.go, tokens*.go              authentication, scopes and token bindings
//	forward*.go, fanout.go            requests that one other node, or every node, serves
//	propagation.go                    waiting until all nodes have applied a write
//	import*.go, export.go, backup.go  uploads and downloads
//	spool.go                          temporary files for uploads and downloads
//	options.go                        what the server needs from the rest of the node
//
// The other files hold the handlers of one resource each, such as links*.go and partners.go.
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
// request. A request for another node is sent over the cluster port to that node's [Server.Peer].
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
//
// # Invariants
//
//   - I1. Only these routes need no token: /livez, /readyz, /openapi.yaml, the console's files (/
//     and /console/), and the routes under /v1/session that sign in and out. GET /v1/session
//     and /v1/geoip accept any valid token. Every other route needs a token, or a session of package
//     sso, with one of its scopes. Tokens are compared by hash, in constant time, and are never
//     logged.
//   - I2. The Turnout-Index header never exceeds the Raft index that the response reflects. A read
//     takes the index before it reads, and a write reports its own index.
//   - I3. A write with an unknown outcome is reported as outcome-unknown, never as a success or as a
//     failure.
//   - I4. The memory used by a request is bounded. Buffered bodies have a limit per route. Whatever
//     the size of its file, an import holds at most two batches of about 32 MiB each, and two tables
//     of the keys and regular expressions it has seen, limited to about 64 MiB and 50 MiB.
//   - I5. If a response cannot be completed, the connection is aborted, so that the client cannot
//     mistake a partial response for a complete one.
//   - I6. A strict import changes nothing if any line is invalid. A replacement makes all of its
//     links, and the settings they need, visible atomically. A truncated body is always an error,
//     but a merge that is not strict may already have written earlier batches.
//   - I7. Temporary files leave 128 MiB free on the data directory's file system, or 1/40 of a file
//     system smaller than 5 GiB. They are removed when the request or the process ends.
//   - I8. No route lets a token that may only change links change settings.
//   - I9. A forwarded request is never forwarded again. The headers that identify the caller are
//     trusted only on the cluster port. Both nodes check the scopes. Tokens never leave the
//     receiving node, except that the leader verifies a stored token or link before it starts a session.
//   - I10. A write that was forwarded to the leader is reported as successful only after the
//     receiving node has applied it. The exception is the removal of the receiving node itself.
//   - I11. A response that covers all nodes lists the nodes that are missing from it.
//   - I12. A token that is bound to links can use only routes marked allowBound, and those routes
//     reveal nothing about other links. TestBoundTokens in package node checks every route.
package admin
