package nats

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"turnout/clicklog/sink/message"
)

const (
	window      = 1000 // limit on unacknowledged messages
	dialTimeout = 10 * time.Second
)

// A publisher is one connection to a server. It never reconnects; the Sink creates a new publisher
// instead.
type publisher struct {
	subject string
	conn    *nats.Conn
	stream  jetstream.JetStream
	dialer  dialer

	once sync.Once
	done chan struct{} // closed when the connection is closed or unusable
	err  error         // the cause; set before done is closed
}

// connect connects to one of the servers and stores the connection in s.publisher.
func (s *Sink) connect(ctx context.Context) error {
	p := &publisher{subject: s.subject, done: make(chan struct{}), dialer: dialer{ctx: ctx}}
	options := []nats.Option{
		nats.Name("turnout"), nats.NoReconnect(), nats.Timeout(s.timeout), nats.SetCustomDialer(&p.dialer),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
			if errors.Is(err, nats.ErrPermissionViolation) {
				p.fail(err)
			}
		}),
		nats.ClosedHandler(func(c *nats.Conn) { p.fail(c.LastError()) }),
	}
	config, err := s.tls.Config("")
	switch {
	case err != nil:
		return err
	case config != nil:
		options = append(options, nats.Secure(config))
	}
	switch {
	case s.creds != "":
		options = append(options, nats.UserCredentials(s.creds))
	case s.token != "":
		options = append(options, nats.Token(s.token))
	case s.user != "":
		options = append(options, nats.UserInfo(s.user, s.password))
	}
	defer context.AfterFunc(ctx, p.dialer.close)()
	if p.conn, err = nats.Connect(strings.Join(s.servers, ","), options...); err != nil {
		return err
	}
	p.stream, err = jetstream.New(p.conn, jetstream.WithPublishAsyncMaxPending(2*window))
	s.publisher = p
	return err
}

// A dialer keeps a reference to the connection that it dialed. Closing that connection interrupts
// calls that are blocked inside the NATS library.
type dialer struct {
	ctx context.Context // context for connecting

	mu  sync.Mutex
	raw net.Conn
}

// Dial implements [nats.CustomDialer].
func (d *dialer) Dial(_, target string) (net.Conn, error) {
	raw, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(d.ctx, "tcp", target)
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.raw = raw
	return raw, d.ctx.Err()
}

func (d *dialer) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.raw != nil {
		d.raw.Close()
	}
}

// fail marks the publisher as unusable because of err. Only the first call has an effect.
func (p *publisher) fail(err error) {
	p.once.Do(func() {
		p.err = err
		if err == nil {
			p.err = nats.ErrConnectionClosed
		}
		close(p.done)
	})
}

// failed reports whether the publisher is unusable.
func (p *publisher) failed() bool {
	select {
	case <-p.done:
		return true
	default:
		return p.conn.IsClosed()
	}
}

func (p *publisher) close() {
	p.dialer.close()
	p.conn.Close()
}

// publish publishes messages and waits for their acknowledgements. It returns the number of leading
// messages that were delivered and, if there are more messages, the reason why the next one failed.
func (p *publisher) publish(ctx context.Context, messages []*message.Message) (n int, err error) {
	defer context.AfterFunc(ctx, p.dialer.close)()
	acks := make([]jetstream.PubAckFuture, 0, len(messages))
	for _, m := range messages {
		var ack jetstream.PubAckFuture
		// Disable the library's retries, which would let later messages overtake this one.
		ack, err = p.stream.PublishMsgAsync(&nats.Msg{Subject: p.subject, Data: m.Body},
			jetstream.WithMsgID(string(m.ID)), jetstream.WithRetryAttempts(0))
		if err != nil {
			break
		}
		acks = append(acks, ack)
	}
	n = len(acks)
	for i, ack := range acks {
		select {
		case <-ack.Ok():
		case refused := <-ack.Err():
			// Keep waiting for the later messages, which are already in flight. If the caller
			// retried before their results arrive, they could be stored ahead of this message.
			if i < n {
				n, err = i, refused
			}
		case <-p.done:
			return min(i, n), p.err
		case <-ctx.Done():
			return min(i, n), ctx.Err()
		}
	}
	return n, err
}

// isTooLarge reports whether err means that a message exceeds the size limit of the server or the
// stream.
func isTooLarge(err error) bool {
	return errors.Is(err, nats.ErrMaxPayload) || apiCode(err) == jetstream.JSErrCodeStreamMessageExceedsMaximum
}

func apiCode(err error) jetstream.ErrorCode {
	var apiErr *jetstream.APIError
	if errors.As(err, &apiErr) {
		return apiErr.ErrorCode
	}
	return 0
}

// isFault reports whether err will persist until an operator intervenes.
//
// A server that rejects the client certificate sends an alert and closes the connection. If the
// library notices the closed connection first, it only reports a generic TLS error, so that counts
// as a fault too.
func isFault(err error) bool {
	if errors.Is(err, nats.ErrTLS) && isClosed(err) {
		return true
	}
	for _, cause := range []error{
		nats.ErrAuthorization, nats.ErrAuthExpired, nats.ErrAuthRevoked, nats.ErrAccountAuthExpired, nats.ErrPermissionViolation,
		nats.ErrSecureConnRequired, nats.ErrSecureConnWanted, nats.ErrNkeysNotSupported, nats.ErrHeadersNotSupported,
		nats.ErrNoResponders, jetstream.ErrNoStreamResponse, fs.ErrNotExist, fs.ErrPermission,
	} {
		if errors.Is(err, cause) {
			return true
		}
	}
	switch apiCode(err) {
	case jetstream.JSErrCodeJetStreamNotEnabled, jetstream.JSErrCodeJetStreamNotEnabledForAccount, jetstream.JSErrCodeStreamNotFound:
		return true
	default:
		return false
	}
}

// isClosed reports whether err means that the peer closed the connection.
func isClosed(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET)
}
