// Package kafka implements a sink that produces to a Kafka topic, with one message per record.
//
// A batch is delivered when all in-sync replicas have all of its records (acks=all). The producer
// is idempotent, so its internal retries create no duplicates, but the shipper's retries after a
// failure can. A node's records stay in order within a partition. With key=node, the default, they
// all go to the same partition.
//
// A message's key is the record's node, slug or ID, as configured in the URL. Its value is the
// record as JSON. The "id" header is the record's ID, or NODE-OFFSET if the record has none. The
// timestamp is the time of producing, because a topic with a retention period would delete an old
// click on arrival.
//
// If the broker rejects records as too large or invalid, the batch is bisected until the bad record
// is isolated, and that record is dead. All other errors are retried. An unknown topic, missing
// authorization, wrong credentials, an untrusted certificate or a rejected timestamp is also
// reported as a fault that needs an operator.
package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"turnout/clicklog"
	"turnout/clicklog/sink/address"
	"turnout/clicklog/sink/message"
	"turnout/clicklog/sink/sinkerr"
)

// A Sink produces records to one topic.
type Sink struct {
	config
	address address.Address

	client  *kgo.Client // nil before the first Send and after disconnect
	healthy bool        // whether the client's last call succeeded
	closed  bool
	batch   message.Batch

	// limit is the maximum number of records to produce at once, or 0 for no limit. It is halved
	// when the broker rejects records, and doubles after each successful Send.
	limit int
}

// New returns a sink for a URL of the form kafka://[USER:PASSWORD@]BROKER[,BROKER…]/TOPIC. It
// doesn't connect. The parameters are:
//
//   - key: the message key, which selects the partition: node (the default), slug or id.
//   - compress: zstd (the default), lz4, snappy, gzip or none.
//   - sasl: the mechanism if the URL has a user: plain (the default), scram-sha-256 or
//     scram-sha-512.
//   - timeout: the time limit for one batch, 30s by default.
//   - tls: on or off. The default is off, unless one of the files is set.
//   - ca_file, cert_file, key_file: PEM files, which are read for each connection.
func New(a address.Address) (*Sink, error) {
	c, err := parse(a)
	if err != nil {
		return nil, fmt.Errorf("kafka URL: %w", err)
	}
	return &Sink{config: c, address: a}, nil
}

// String returns the sink's URL with the credentials replaced by "***".
func (s *Sink) String() string { return s.redacted }

// Send produces the records of b and waits for all acknowledgements.
func (s *Sink) Send(ctx context.Context, b clicklog.Batch) error {
	if s.closed {
		return errors.New("send: sink is closed")
	}
	return s.batch.Send(ctx, b, s.timeout, s.deliver)
}

func (s *Sink) deliver(ctx context.Context, pending []*message.Message) error {
	if err := s.connect(ctx); err != nil {
		return err
	}
	rejections := 0
	for len(pending) > 0 {
		chunk := pending
		if s.limit > 0 && len(chunk) > s.limit {
			chunk = chunk[:s.limit]
		}
		n, err := s.produce(ctx, chunk)
		pending = pending[n:]
		switch {
		case err == nil:
		case !isRejection(err):
			s.healthy = false
			if isTopicMissing(err) {
				// The client remembers the topic's ID, and would never accept a recreated topic.
				s.disconnect()
			}
			return s.classify(err)
		case len(chunk) == 1:
			pending[0].Settle(sinkerr.Permanent(s.address.Redact(err)))
			pending, s.limit = pending[1:], 0
		default:
			rejections++
			s.limit = (len(chunk) + 1) / 2
		}
	}
	if s.limit *= 2; s.limit >= len(s.batch.Messages) && rejections == 0 {
		s.limit = 0
	}
	return nil
}

// Close closes the connection and abandons any messages in flight.
func (s *Sink) Close() error {
	s.closed = true
	s.disconnect()
	return nil
}

func (s *Sink) disconnect() {
	if s.client != nil {
		s.client.Close()
	}
	s.client, s.healthy = nil, false
}
