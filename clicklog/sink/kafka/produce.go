package kafka

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"turnout/clicklog/sink/message"
	"turnout/internal/retry"
)

const (
	// These settings control the client's internal retries. With the library's defaults, it would
	// take five seconds to notice that a broker is back.
	recordRetries = 5
	minBackoff    = 100 * time.Millisecond
	maxBackoff    = time.Second
	metadataAge   = 250 * time.Millisecond
)

// connect creates s.client if it is nil, and pings the brokers unless the last call succeeded. A
// failed ping reports a problem sooner and more clearly than unacknowledged records do.
func (s *Sink) connect(ctx context.Context) error {
	if s.client == nil {
		client, err := kgo.NewClient(s.options()...)
		if err != nil {
			return s.address.Classify(err, true)
		}
		s.client = client
	}
	if s.healthy {
		return nil
	}
	if err := s.client.Ping(ctx); err != nil {
		if ctx.Err() != nil {
			s.disconnect()
		}
		return s.classify(err)
	}
	s.healthy = true
	return nil
}

func (s *Sink) options() []kgo.Opt {
	codecs := map[string]kgo.CompressionCodec{
		"zstd": kgo.ZstdCompression(), "lz4": kgo.Lz4Compression(), "snappy": kgo.SnappyCompression(),
		"gzip": kgo.GzipCompression(), "none": kgo.NoCompression(),
	}
	dial := func(ctx context.Context, _, target string) (net.Conn, error) { return s.tls.Dial(ctx, target) }
	o := []kgo.Opt{
		kgo.SeedBrokers(s.brokers...), kgo.ClientID("turnout"), kgo.Dialer(dial), kgo.DisableClientMetrics(),
		kgo.DefaultProduceTopic(s.topic), kgo.RequiredAcks(kgo.AllISRAcks()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(codecs[s.compress], kgo.NoCompression()),
		kgo.MetadataMinAge(metadataAge), kgo.RequestRetries(1), kgo.RecordRetries(recordRetries),
		kgo.RetryBackoffFn(func(n int) time.Duration { return retry.Backoff(minBackoff, maxBackoff, n) }),
	}
	if s.user == "" {
		return o
	}
	login := scram.Auth{User: s.user, Pass: s.password}
	switch s.sasl {
	case "scram-sha-256":
		return append(o, kgo.SASL(login.AsSha256Mechanism()))
	case "scram-sha-512":
		return append(o, kgo.SASL(login.AsSha512Mechanism()))
	default:
		return append(o, kgo.SASL(plain.Auth{User: s.user, Pass: s.password}.AsMechanism()))
	}
}

// An inFlight collects the results of records that are being produced. It can outlive the call to
// produce if that call times out.
type inFlight struct {
	done chan struct{} // closed when all records have a result

	mu          sync.Mutex
	remaining   int
	firstFailed int   // index of the first failed record, or the number of records if none failed
	err         error // error of the record at firstFailed
}

// complete records the result of record i.
func (f *inFlight) complete(i int, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil && i < f.firstFailed {
		f.firstFailed, f.err = i, err
	}
	f.remaining--
	if f.remaining == 0 {
		close(f.done)
	}
}

// produce sends chunk and waits for the results. It marks the messages before the first failure as
// delivered, and returns their number together with the failed message's error. Later messages
// count as undelivered too, to preserve the order.
func (s *Sink) produce(ctx context.Context, chunk []*message.Message) (n int, err error) {
	f := &inFlight{done: make(chan struct{}), remaining: len(chunk), firstFailed: len(chunk)}
	for i, m := range chunk {
		r := &kgo.Record{Value: m.Body, Key: s.keyOf(m), Headers: []kgo.RecordHeader{{Key: "id", Value: m.ID}}}
		s.client.Produce(ctx, r, func(_ *kgo.Record, err error) { f.complete(i, err) })
	}
	select {
	case <-f.done:
	case <-ctx.Done():
		// The only way to cancel records in flight is to close the client. A request without a
		// response may still have succeeded, so the retry can create duplicates.
		s.disconnect()
		s.batch.Abandon()
		return 0, ctx.Err()
	}
	for _, m := range chunk[:f.firstFailed] {
		m.Settle(nil)
	}
	return f.firstFailed, f.err
}

// keyOf returns the Kafka key of m, which selects its partition.
func (s *Sink) keyOf(m *message.Message) []byte {
	switch s.key {
	case "slug":
		return m.Slug
	case "id":
		return m.ID
	default:
		return []byte(s.batch.Node)
	}
}

// isRejection reports whether the broker rejected records because of their size or contents. The
// broker returns the same error for all records that were sent together with the bad one.
func isRejection(err error) bool {
	return isAny(err, kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord)
}

// isTopicMissing reports whether err means that the topic doesn't exist or has been recreated.
func isTopicMissing(err error) bool {
	return isAny(err, kerr.UnknownTopicOrPartition, kerr.UnknownTopicID)
}

// classify marks err as a fault if an operator has to fix its cause. That includes a rejected
// timestamp, which means that either this node's clock or the broker's is wrong.
func (s *Sink) classify(err error) error {
	var eof *kgo.ErrFirstReadEOF
	return s.address.Classify(err, errors.As(err, &eof) || isTopicMissing(err) || isAny(err,
		kerr.InvalidTopicException, kerr.PolicyViolation,
		kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.SaslAuthenticationFailed,
		kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState, kerr.UnsupportedCompressionType, kerr.InvalidTimestamp))
}

func isAny(err error, causes ...error) bool {
	for _, cause := range causes {
		if errors.Is(err, cause) {
			return true
		}
	}
	return false
}
