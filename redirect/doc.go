// Package redirect turns a visitor's request into a Location and hands one click
// to the log. Every visitor waits for this code, so it reads memory only.
//
// # Flow
//
//	connection → admitted (limits, PROXY protocol, TLS) → head read
//	→ method, body, target, host checked: 4xx, connection closed, not recorded
//	→ /_/healthz, /_/readyz, /robots.txt …: answered, not recorded
//	→ /_/postback: a conversion is booked, and only its sender waits
//	→ visitor's address, country, user agent, language, pseudonyms
//	→ lookup by host and path → prefetch? → fraud score → disabled? not started? expired?
//	→ turned away for fraud? → clicks used up? → a rule? → a variant? → target with macros and query
//	→ click appended → answer written
//
// To follow a request through the source, read handler.go (read, decide, log, answer), identify.go (the
// visitor), pipeline.go (the questions), location.go (the target) and response.go. [Server.Explain] asks
// the same questions for a visitor who did not come, and says what each found.
//
// # Plain requests
//
// On Linux, a connection without TLS and PROXY header begins in a loop. There is one loop for each core.
// It has the sockets of many visitors, and serves those who are ready in batches: it reads each request with one
// system call, loads all their links, answers all, and sends each answer with another call. An idle
// connection is a socket and 300 bytes. After the first request that is not plain,
// a goroutine and fasthttp serve the connection; they serve all others from the start, and all if the
// log waits for the disk. Plain heads are read by our own code, and everything from the address of the
// visitor to the click is the same for both. FuzzPlain compares the answers, FuzzPlainHead what is
// taken for a valid head.
//
// # What would not make it cheaper
//
// Shares are of all CPU that a node takes while it also ships its clicks to a file, as perf has them:
//
//   - Remembering what is known of recent visitors. Address, agent, language and hashes take 2 %
//     together, and agents are remembered already (0.3 %).
//   - Profile-guided optimization: 1 to 2 %, for a build that takes a minute longer.
//   - Huge pages for the heap, or loading the ring's next lines ahead: no difference.
//   - Pausing for 0.1 ms so that batches fill: a tenth less at 20,000 redirects a second, but the median
//     visitor waits twice as long. Under full load, batches are full anyway.
//   - For TLS, our own accepting and no close_notify for those who have left: no difference. Half of a new
//     connection is crypto/tls's key exchange, signature and key derivation.
//   - One P for one core instead of the three that package background asks for: no difference.
//   - Waiting in epoll_wait itself and not by Go's poller: a sixth dearer.
//   - Accepting all who are queued before the first one is answered: no difference.
//
// # Invariants
//
//   - I1. The click is appended before the first byte of its answer is written. An
//     answer whose click could not be appended is counted as unlogged before it is
//     written, or replaced by 503, as [Policy] says.
//   - I2. A redirect waits for memory only: never for a disk, a quorum, a name
//     server, another node or a visitor's network. In a batch it also waits for a few others
//     to be answered. Two may wait where their own contracts say so: the [Appender], and
//     [Limits] for a click of a link that may be used up. Loops leave the visitors who would
//     have to wait to fasthttp.
//   - I3. Location is, byte for byte, what the link's program and the query mode
//     made. No library normalizes, escapes or completes it.
//   - I4. The path is decoded exactly once, from the target as it was received, and
//     never normalized.
//   - I5. What is malformed is refused before it is looked up, and the connection is
//     closed, so that two readers of one stream cannot disagree about where the
//     next request begins.
//   - I6. The recorded address is the socket's, unless a network that the operator
//     named says otherwise. What stands in the field that is named for countries
//     counts from such a network alone.
//   - I7. A panic costs the answer it happened in: 500, the connection closed, the
//     stack logged, a counter moved. The process lives.
//   - I8. A hit, a miss and a gone link are answered without allocating, also where
//     the link has rules, a split or a limit, and with fraud checks.
//   - I9. Whatever a request sends, its answer has the same header fields as that of
//     any other request for that link in that state.
//
// # What a refused request gets
//
// A malformed head, target or host, a body and a missing host are 400, a method
// other than GET and HEAD 405, an HTTP version that is not 1.x 505, a head that
// does not fit the buffer 431, one that takes too long 408, an expectation 417. A
// target that the visitor's own query made longer than [MaxLocation] is 414. A
// postback may come by POST, with a body of up to 64 KiB; a longer one
// is 413, and whoever asks first whether to send one gets 100.
package redirect
