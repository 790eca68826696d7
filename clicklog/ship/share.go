package ship

import (
	"context"
	"fmt"
	"log/slog"

	"turnout/clicklog"
)

// Next returns the offset of the first record that the sink has neither acknowledged nor
// permanently rejected.
func (s *Shipper) Next() clicklog.Offset {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pos.next
}

// Share opens a Shipper that delivers the records of another log to the sink of s, such as the log
// of a node that was removed. dir is the directory of that log. Unless the log already has a cursor
// for the sink, shipping begins at offset start.
//
// The two Shippers take turns, and the new one waits while s is paused. Stopping it doesn't close
// the sink.
func (s *Shipper) Share(dir string, log *clicklog.Log, start clicklog.Offset, logger *slog.Logger) (*Shipper, error) {
	o := s.o
	o.Dir = dir
	o.Log = log
	o.Sink = sharedSink{s}
	o.Logger = logger
	o.NewReader = func(from clicklog.Offset) Reader { return log.NewReader(from) }
	o.Hold = nil
	o.start = min(max(start, 1), log.Durable()+1)
	return Open(o)
}

// A sharedSink sends to the sink of another Shipper.
type sharedSink struct{ owner *Shipper }

func (s sharedSink) Send(ctx context.Context, b clicklog.Batch) error {
	s.owner.mu.Lock()
	paused := s.owner.paused
	s.owner.mu.Unlock()
	if paused {
		return fmt.Errorf("sink %s: %w", s.owner.o.Name, ErrPaused)
	}
	select {
	case s.owner.sending <- struct{}{}:
		defer func() { <-s.owner.sending }()
		return s.owner.o.Sink.Send(ctx, b)
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (sharedSink) Close() error { return nil }

func (s sharedSink) String() string { return s.owner.o.Sink.String() }
