// Package h3 serves visitors over HTTP/3, which saves a round trip on a new connection. It passes
// each request to a [redirect.Server], so the pipeline, the limits and the click log are the same
// as for TCP.
//
// 0-RTT is disabled, because a replayed request would count as another click.
package h3

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"turnout/internal/retry"
	"turnout/redirect"
	"turnout/redirect/overload"
)

const (
	// idleTimeout is much shorter than for TCP, because an idle QUIC connection holds several
	// goroutines, and most visitors send only one request.
	idleTimeout = 5 * time.Second

	// maxHandshakes limits the number of handshakes in progress, because their source addresses are
	// not verified yet. It allows 25,000 visitors per second at a round-trip time of 300 ms.
	maxHandshakes = 8192

	// maxStreams limits the concurrent requests of a connection.
	maxStreams = 16

	// receiveWindow limits the unread data of a connection. It fits the largest postback.
	receiveWindow = 128 << 10

	// shutdownGrace is how long Shutdown waits for requests that are in transit. It then waits just
	// as long for the responses to be delivered.
	shutdownGrace = 250 * time.Millisecond
)

// A Server serves HTTP/3 on one UDP socket.
type Server struct {
	endpoint  *redirect.Endpoint
	options   redirect.Options
	gate      *gate
	transport *quic.Transport
	listener  *quic.Listener
	http      *http3.Server

	handshakes atomic.Int64 // connections whose handshake is in progress

	accepting     context.Context // done when connections should accept no more requests
	stopAccepting context.CancelFunc
	serving       sync.WaitGroup // counts Serve and the goroutines of its connections
}

// connInfo is attached to the context of each connection.
type connInfo struct {
	arrived      time.Time
	endHandshake func()            // decrements Server.handshakes
	session      *redirect.Session // nil until the handshake is complete
}

type connInfoKey struct{}

func infoOf(ctx context.Context) *connInfo { return ctx.Value(connInfoKey{}).(*connInfo) }

// New returns a server that accepts HTTP/3 connections on socket and passes their requests to
// redirects. The caller must call Serve, and later Shutdown to close the socket.
//
// If the previous process had the same resetSecret, its clients learn at once that their connections are gone,
// instead of waiting for a timeout. No other node may know that secret (RFC 9000, section 21.11).
func New(socket *net.UDPConn, redirects *redirect.Server, certs *redirect.Certificates, resetSecret string) (*Server, error) {
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil, fmt.Errorf("serve HTTP/3: %w", err)
	}
	endpoint := redirects.OpenEndpoint(raw)
	o := endpoint.Options()
	s := &Server{endpoint: endpoint, options: o, gate: newGate(socket, endpoint.Port())}
	// http3.Server.IdleTimeout is not set, because its timer keeps closed connections in memory.
	s.http = &http3.Server{Handler: s, MaxHeaderBytes: 2 * o.ReadBufferSize, ReadHeaderTimeout: o.ReadTimeout}
	s.transport = &quic.Transport{
		Conn: s.gate, ConnectionIDLength: overload.ConnectionIDLength, ConnContext: s.newConnContext,
		StatelessResetKey: new(quic.StatelessResetKey(sha256.Sum256([]byte(resetSecret)))),
	}
	s.listener, err = s.transport.Listen(&tls.Config{GetCertificate: certs.Choose, NextProtos: []string{http3.NextProtoH3}}, &quic.Config{
		HandshakeIdleTimeout:           o.ReadTimeout,
		MaxIdleTimeout:                 idleTimeout,
		MaxIncomingStreams:             maxStreams,
		MaxIncomingUniStreams:          maxStreams,
		InitialStreamReceiveWindow:     receiveWindow,
		MaxStreamReceiveWindow:         receiveWindow,
		InitialConnectionReceiveWindow: receiveWindow,
		MaxConnectionReceiveWindow:     receiveWindow,
		DisablePathMTUDiscovery:        true, // a redirect fits in the smallest packet
	})
	if err != nil {
		endpoint.Close()
		return nil, fmt.Errorf("serve HTTP/3: %w", err)
	}
	s.accepting, s.stopAccepting = context.WithCancel(context.Background())
	s.serving.Add(1)
	return s, nil
}

var errRefused = errors.New("connection refused")

// newConnContext is called by quic-go before it creates a connection. Returning an error refuses
// the connection.
func (s *Server) newConnContext(ctx context.Context, _ *quic.ClientInfo) (context.Context, error) {
	arrived, admitted := s.gate.claim()
	if !admitted {
		return nil, errRefused
	}
	if s.handshakes.Load() >= maxHandshakes {
		s.endpoint.Port().Rejected()
		return nil, errRefused
	}
	s.endpoint.Port().Served()
	s.handshakes.Add(1)
	end := func() { s.handshakes.Add(-1) }
	stop := context.AfterFunc(ctx, end)
	return context.WithValue(ctx, connInfoKey{}, &connInfo{arrived: arrived, endHandshake: func() {
		if stop() {
			end()
		}
	}}), nil
}

// Serve accepts connections until Shutdown is called, and then returns nil.
func (s *Server) Serve() error {
	defer s.serving.Done()
	for {
		conn, err := s.listener.Accept(context.Background())
		if errors.Is(err, quic.ErrServerClosed) {
			return nil
		} else if err != nil {
			return fmt.Errorf("serve HTTP/3: %w", err)
		}
		s.serving.Go(func() { s.serveConn(conn) })
	}
}

// serveConn serves a connection until it ends or the server shuts down. Errors are ignored, because
// they mean only that the client has disconnected or violated the protocol.
func (s *Server) serveConn(conn *quic.Conn) {
	disconnect := func() { _ = conn.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeNoError), "") }
	info := infoOf(conn.Context())
	info.endHandshake()
	if info.session = s.endpoint.Admit(conn.RemoteAddr(), info.arrived, disconnect); info.session == nil {
		_ = conn.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeExcessiveLoad), "too many connections")
		return
	}
	defer info.session.Close()
	defer disconnect()
	server, err := s.http.NewRawServerConn(conn)
	if err != nil {
		return
	}
	go func() {
		for {
			stream, err := conn.AcceptUniStream(context.Background())
			if err != nil {
				return
			}
			go server.HandleUnidirectionalStream(stream)
		}
	}()

	// A client can defeat QUIC's idle timeout with pings, so apply the same timeouts as for TCP.
	idle := time.AfterFunc(s.options.ReadTimeout, disconnect)
	defer idle.Stop()
	var requests sync.WaitGroup
	for {
		stream, err := conn.AcceptStream(s.accepting)
		if err != nil {
			break
		}
		idle.Reset(s.options.IdleTimeout)
		requests.Go(func() { server.HandleRequestStream(stream) })
	}
	requests.Wait()
	retry.Sleep(conn.Context(), shutdownGrace) // closing would discard responses that are in transit
}

// Shutdown refuses new connections, waits for the requests in progress, and closes the connections
// and the socket. If ctx is done first, it stops waiting and returns the context's error. After
// Shutdown returns nil, no more clicks are appended.
func (s *Server) Shutdown(ctx context.Context) error {
	s.endpoint.Close()
	err := s.listener.Close()
	grace := time.AfterFunc(shutdownGrace, s.stopAccepting) // new clients may be about to send their request
	defer grace.Stop()
	defer s.stopAccepting()
	done := make(chan struct{})
	go func() {
		s.serving.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-ctx.Done():
		err = errors.Join(err, ctx.Err())
	}
	// Close the socket first. The transport tries to interrupt its read by setting a deadline, but
	// the gate ignores that deadline.
	if err := errors.Join(err, s.gate.Close(), s.transport.Close()); err != nil {
		return fmt.Errorf("stop serving HTTP/3: %w", err)
	}
	return nil
}
