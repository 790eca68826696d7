// Package admin implements the HTTP API that operators use to change links and settings and to
// monitor a cluster. It also serves the web console. The API is specified in openapi.yaml, and the
// tests validate the responses against that file.
//
// This package only mounts the areas of the API on one router. Each area is a package with a struct
// API, which has the area's dependencies, and a table of routes in api.go:
//
//	access     tokens, sessions and single sign-on; who the caller is
//	links      links, tags, bulk edits, explanations, imports and exports
//	history    changes and undo
//	clicks     clicks, stats, reports, bans, erasures and sinks
//	sales      conversions, stores, postbacks, costs, earnings and mappings
//	partners   partners, statements and payouts
//	settings   settings, domains, certificates and the country database
//	cluster    members, backups, alerts, metrics and health checks
//	console    the console, the partner page and the API reference
//
// Package route has what all routes share, package linkfile reads and writes files of links, and the
// request and response types are in the packages api and salesapi. The tests in this package send
// requests to all areas together.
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
//   - I12. A token that is bound to links can use only routes marked Bound, and those routes
//     reveal nothing about other links. TestBoundTokens in package node checks every route.
package admin
