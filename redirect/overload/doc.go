// Package overload keeps a node useful when more visitors arrive than it can serve.
//
// A server that starts a handshake for every connection spends its CPU time on visitors who leave
// before they get a response. This package limits the damage in two places:
//
//   - A [Queue] holds connections until there is CPU time for their handshake. When it is backed
//     up, it serves the newest connection first and rejects those that have waited too long.
//   - Rejecting a connection also costs CPU time. When that cost becomes significant, a [Port]
//     attaches a socket filter that makes the kernel drop a share of the connection attempts.
//
// The [Monitor] adjusts the filters, decides when handshakes should be cheap, and reports how many cores the node lacks.
//
// # Invariants
//
//   - I1. Nothing is rejected until a connection has waited for two seconds. Package h3 also has two
//     fixed limits, which bound its memory.
//   - I2. A filter is attached only while more connections arrive than the port serves, and only
//     after the port's backlog exceeds 0.4 s of work or the kernel's own queue overflows. The exception is
//     the filter that sends HTTP/3 visitors to TCP while handshakes are cheap.
//   - I3. A filter drops only the packets that start a connection, and never those from a priority
//     address. A retransmitted packet gets the same verdict as the original.
//   - I4. The monitor's goroutine ends within about a second after the backlog, the filters and cheap
//     handshakes have ended.
package overload
