// Package redirect serves visitors. It turns each request into a redirect and appends one click to
// the log. Every visitor waits for this code, so it only reads from memory.
//
// # Request flow
//
//	connection → admission (limits, PROXY protocol, TLS) → request head
//	→ invalid method, body, target or host: 4xx, connection closed, not recorded
//	→ the host of the [Site]: its page, not recorded
//	→ /_/healthz, /_/readyz, /_/shop.js, /robots.txt …: fixed response, not recorded
//	→ /_/postback: a conversion is booked; only its sender waits
//	→ visitor's address, country, user agent, language, pseudonyms
//	→ lookup by host and path → prefetch? → fraud score → disabled? not started? expired?
//	→ blocked for fraud? → click limit reached? → rules → split → target with macros and query
//	→ click appended → response written
//
// To follow a request through the source, read handler.go, identify.go (the visitor), pipeline.go
// (the stages), location.go (the target URL) and response.go. [Server.Explain] runs the same stages
// for a hypothetical visitor and reports the result of each.
//
// # The fast path
//
// On Linux, a TCP connection starts in an event loop. Each listener has one loop per core. A loop
// serves its ready connections in batches: it reads each request with one system call, prefetches
// all their links, builds all responses, and sends each with one more system call. An idle
// connection has no goroutine.
//
// A loop also reads PROXY headers and runs TLS handshakes, as coroutines. It starts a new handshake
// only after it has served all other ready connections. An [overload.Queue] chooses the next
// handshake. Package h3 serves HTTP/3 through an [Endpoint].
//
// Loops handle only "plain" requests, as defined by parseHead. At the first request that is not
// plain, the connection is handed off to a goroutine and fasthttp. On other systems, or if
// appending a click may wait for the disk, fasthttp serves every request. Both paths share all code
// from identifying the visitor to appending the click. FuzzPlain checks that they produce the same
// responses, and FuzzPlainHead that they accept the same request heads.
//
// # Invariants
//
//   - I1. A click is appended before the first byte of its response is written. If appending fails,
//     the click is counted as unlogged before the response is written, or the response is replaced
//     by 503, depending on the [Policy]. Misses beyond [Options.MissBudget] are the exception: they
//     are aggregated and appended once per second.
//   - I2. A redirect never waits for a disk, a quorum, a name server, another node or another
//     visitor's network. In a batch, it waits for the other requests of that batch to be processed.
//     Only two dependencies may block, as their contracts describe: the [Appender], and [Limits]
//     when a link's clicks may be used up. Loops hand off the requests that would block to
//     fasthttp.
//   - I3. Location is exactly the bytes produced by the link's target program and query mode. No
//     library normalizes, escapes or completes it.
//   - I4. A well-formed path is percent-decoded once and first looked up as it is, without
//     normalization. A malformed path is repaired before the lookup (see repairTarget). Only if a
//     path matches no link, or only a catch-all or a default target, are cleaned forms of it tried
//     (see findNear).
//   - I5. A malformed request that cannot be repaired is rejected before the lookup and its
//     connection is closed, so that a proxy and this server cannot disagree about where the next
//     request begins.
//   - I6. The recorded address is the socket's peer address, unless a trusted proxy supplies
//     another. The country header is likewise used only if it comes from a trusted proxy.
//   - I7. A panic affects only the request in which it occurs. The response is 500, the connection
//     is closed, the stack is logged and a counter is incremented. The process keeps running.
//   - I8. Responding to a hit, a miss or a disabled link does not allocate, even with rules, a
//     split, a click limit or fraud checks. Repairing a path, redacting a token and dropping
//     parameters may allocate.
//   - I9. A request cannot add header fields to its response. All requests with the same outcome
//     for a link get the same set of fields.
//
// # Rejected requests
//
//	400  malformed head, target or host; missing host; unexpected body
//	405  method other than GET and HEAD (GET and POST for postbacks)
//	408  head not received in time
//	413  postback body longer than 64 KiB
//	414  Location longer than MaxLocation because of the visitor's query
//	417  Expect header in HTTP/1.1, except on a postback, which gets 100 Continue
//	431  head larger than the read buffer
//	505  HTTP version other than 1.0 and 1.1
package redirect
