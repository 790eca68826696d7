package h3

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net"
	"os"
	"runtime"
	"runtime/metrics"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/quicvarint"
	"golang.org/x/net/ipv4"

	"turnout/redirect/overload"
)

const (
	// maxWaiting limits the connection attempts in the gate. Attempts from priority addresses may fill
	// it to twice that number. Each attempt holds up to maxHeldPackets packets.
	maxWaiting = 8192

	// maxHeldPackets is the number of packets stored per connection attempt. It is enough for the
	// largest ClientHello, so any further packets are retransmissions.
	maxHeldPackets = 4

	// The gate remembers for at least rememberFor whether it admitted a connection attempt. It
	// forgets sooner if more than maxRemembered attempts arrive in that time.
	rememberFor   = 5 * time.Second
	maxRemembered = 1 << 16

	// pollInterval is how often the gate checks for spare CPU time while attempts are waiting.
	pollInterval = 250 * time.Microsecond

	// startTimeout is how long the gate waits for quic-go to create the connection for an admitted
	// attempt. After that, the gate may admit the next attempt.
	startTimeout = time.Millisecond

	// maxPause is the longest time between two admissions. It gives HTTP/3 a share of the CPU even
	// if other work keeps goroutines runnable all the time.
	maxPause = 5 * time.Millisecond
)

// A gate is a UDP socket that holds back the first packets of new QUIC connections until there is
// CPU time for their handshakes. A held packet costs almost nothing, whereas quic-go would start
// goroutines and derive keys for it.
//
// The gate cannot use a fixed number of slots, because quic-go does not report when the expensive
// part of a handshake is over. Instead, it admits a connection whenever few goroutines are waiting
// to run. A connection that is waiting for its client has no runnable goroutine, so it does not
// delay other connections.
//
// Except for the channels, the fields are used only by quic-go's reading goroutine.
type gate struct {
	*net.UDPConn
	batch *ipv4.PacketConn
	port  *overload.Port

	queue            *overload.Queue[*attempt]
	attempts, older  map[string]*attempt // by connection ID, in two generations
	rotated          time.Time           // when attempts became the current generation
	released         []packet            // admitted packets that ReadBatch has yet to return
	polled           bool                // the socket has been read since the last admission
	lastAdmission    time.Time
	starting         bool          // an attempt was admitted, and its connection may not exist yet
	started          chan struct{} // signaled by claim
	unclaimed        chan struct{} // one token per admitted attempt that has no connection yet
	arrival          atomic.Int64  // when the latest admitted attempt arrived, in Unix nanoseconds
	hasDeadline      bool          // the socket has a read deadline
	runnable         [1]metrics.Sample
	runnableCapacity uint64
}

// An attempt is a client's attempt to open a connection.
type attempt struct {
	arrived  time.Time
	packets  []packet // nil once the attempt is admitted or rejected
	admitted bool
}

type packet struct {
	data, oob []byte
	addr      net.Addr
}

func newGate(socket *net.UDPConn, port *overload.Port) *gate {
	return &gate{
		UDPConn: socket, batch: ipv4.NewPacketConn(socket), port: port,
		queue: overload.NewQueue[*attempt](port), started: make(chan struct{}, 1), unclaimed: make(chan struct{}, 256),
		runnable:         [1]metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}},
		runnableCapacity: uint64(min(runtime.NumCPU(), runtime.GOMAXPROCS(0))),
	}
}

// ReadBatch is called by quic-go to read from the socket. It blocks until there are packets for
// existing connections or for an admitted attempt.
func (g *gate) ReadBatch(messages []ipv4.Message, flags int) (int, error) {
	for {
		if g.hasDeadline {
			g.hasDeadline = false
			_ = g.UDPConn.SetReadDeadline(time.Time{}) // if this fails, so does the next read
		}
		if len(g.released) == 0 && g.queue.Len() > 0 {
			// Packets of existing connections come first, unless they never stop arriving.
			if time.Since(g.lastAdmission) < maxPause || !g.polled {
				g.polled = true
				if n, err := g.batch.ReadBatch(messages, flags|syscall.MSG_DONTWAIT); err == nil {
					if n = g.holdNew(messages[:n]); n > 0 {
						return n, nil
					}
				}
			}
			g.admitNext()
		}
		if n := min(len(g.released), len(messages)); n > 0 {
			for i, p := range g.released[:n] {
				p.copyTo(&messages[i])
			}
			g.released = g.released[n:]
			return n, nil
		}
		if g.queue.Len() > 0 {
			g.hasDeadline = true
			_ = g.UDPConn.SetReadDeadline(time.Now().Add(pollInterval)) // if this fails, so does the read
		}
		n, err := g.batch.ReadBatch(messages, flags)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			continue
		} else if err != nil {
			return 0, err
		}
		if n = g.holdNew(messages[:n]); n > 0 {
			return n, nil
		}
	}
}

// admitNext releases the packets of the next attempt, if there is CPU time for it.
func (g *gate) admitNext() {
	// Wait until the previous attempt's connection is being created. Until then, the count of
	// runnable goroutines does not include its work.
	if g.starting {
		select {
		case <-g.started:
		case <-time.After(startTimeout):
		}
		g.starting = false
	}
	now := time.Now()
	if now.Sub(g.lastAdmission) < maxPause {
		metrics.Read(g.runnable[:])
		if g.runnable[0].Value.Uint64() >= g.runnableCapacity {
			return
		}
	}
	a, ok := g.queue.Pop(now, func(a *attempt) {
		a.packets = nil
		g.port.Rejected()
	})
	if !ok {
		return
	}
	select {
	case <-g.started: // discard a late signal for an earlier attempt
	default:
	}
	g.arrival.Store(a.arrived.UnixNano())
	select {
	case g.unclaimed <- struct{}{}:
	default:
	}
	g.released = a.packets
	g.starting = true
	g.lastAdmission = now
	g.polled = false
	a.packets, a.admitted = nil, true
}

// claim must be called when quic-go is about to create a connection. It may be called from any
// goroutine. It returns the arrival time of the latest admitted attempt.
//
// If every admitted attempt has a connection, claim returns false. The packet has then bypassed the
// gate by using a connection ID that no conforming client would choose.
func (g *gate) claim() (arrived time.Time, ok bool) {
	select {
	case <-g.unclaimed:
		arrived = time.Unix(0, g.arrival.Load())
	default:
		return arrived, false
	}
	select {
	case g.started <- struct{}{}:
	default:
	}
	return arrived, true
}

// holdNew filters messages in place, holding back the packets of attempts that have not been
// admitted. It moves the remaining packets to the front and returns their number.
func (g *gate) holdNew(messages []ipv4.Message) (n int) {
	for i := range messages {
		m := &messages[i]
		p := packet{m.Buffers[0][:m.N], m.OOB[:m.NN], m.Addr}
		if id := attemptID(p.data); id != nil && g.hold(id, p) {
			continue
		}
		if n != i {
			p.copyTo(&messages[n])
		}
		n++
	}
	return n
}

// hold stores or discards a packet of the attempt with the given ID. If the attempt has already
// been admitted, hold returns false and the caller must deliver the packet.
func (g *gate) hold(id []byte, p packet) bool {
	a := g.attempts[string(id)]
	if a == nil {
		a = g.older[string(id)]
	}
	if a == nil {
		now := time.Now()
		if len(g.attempts) >= maxRemembered || now.Sub(g.rotated) > rememberFor {
			g.older = g.attempts
			g.attempts = make(map[string]*attempt)
			g.rotated = now
		}
		a = &attempt{arrived: now}
		g.attempts[string(id)] = a
		priority := g.port.HasPriority(p.addr.(*net.UDPAddr).AddrPort().Addr().Unmap(), now)
		if n := g.queue.Len(); n >= 2*maxWaiting || n >= maxWaiting && !priority {
			g.port.Rejected()
			return true
		}
		a.packets = make([]packet, 0, 2)
		g.queue.Push(a, priority, now)
	}
	if a.packets != nil && len(a.packets) < maxHeldPackets {
		a.packets = append(a.packets, packet{bytes.Clone(p.data), bytes.Clone(p.oob), p.addr})
	}
	return !a.admitted
}

func (p packet) copyTo(m *ipv4.Message) {
	m.N = copy(m.Buffers[0], p.data)
	m.NN = copy(m.OOB, p.oob)
	m.Addr = p.addr
}

// attemptID returns the destination connection ID of a well-formed Initial packet that may open a
// connection (RFC 9000, sections 7.2, 14.1 and 17.2.2). It returns nil for any other packet.
func attemptID(packet []byte) []byte {
	const minSize, longHeader, fixedBit, typeMask, minID, maxID = 1200, 0x80, 0x40, 0x30, 8, 20
	if len(packet) < minSize || packet[0]&(longHeader|fixedBit) != longHeader|fixedBit {
		return nil
	}
	version, packetType := quic.Version(binary.BigEndian.Uint32(packet[1:])), packet[0]&typeMask
	if !(version == quic.Version1 && packetType == 0x00 || version == quic.Version2 && packetType == 0x10) {
		return nil
	}
	id, rest := packet[6:][:packet[5]], packet[6+int(packet[5]):]
	if len(id) < minID || len(id) > maxID || rest[0] > maxID {
		return nil
	}
	rest = rest[1+rest[0]:] // skip the source connection ID
	for range 2 {           // skip the token and the payload
		size, n, err := quicvarint.Parse(rest)
		if err != nil || size > uint64(len(rest)-n) {
			return nil
		}
		rest = rest[n+int(size):]
	}
	return id
}
