package ship

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/clicklog/sink/sinkerr"
	"turnout/internal/retry"
)

// errNoReason is used when a sink returns a Partial that leaves records undelivered but has no
// error.
var errNoReason = errors.New("the sink left a part of the batch undelivered and gave no reason")

// An outcome is the result of sending a batch. The records up to the offset settled were delivered,
// unless they are listed in dead. The remaining records were not delivered because of err.
type outcome struct {
	settled clicklog.Offset
	dead    []sinkerr.DeadRecord // sorted by offset, and all at or before settled
	err     error
}

// outcomeOf interprets the error that Sink.Send returned for b.
func outcomeOf(b clicklog.Batch, err error) outcome {
	last := b.Records[len(b.Records)-1].Offset
	var p *sinkerr.Partial
	switch {
	case err == nil:
		return outcome{settled: last}
	case errors.As(err, &p):
		out := outcome{settled: min(p.Settled, last), dead: p.Dead, err: p.Err}
		if out.settled < last && out.err == nil {
			out.err = errNoReason
		}
		return out
	case sinkerr.IsPermanent(err):
		out := outcome{settled: last}
		for _, r := range b.Records {
			out.dead = append(out.dead, sinkerr.DeadRecord{Offset: r.Offset, Reason: err.Error()})
		}
		return out
	default:
		return outcome{err: err}
	}
}

// stopAt truncates o just before the record o.dead[i]. That record and all later records then count
// as undelivered, with err as the reason.
func (o *outcome) stopAt(i int, err error) {
	o.settled = o.dead[i].Offset - 1
	o.dead = o.dead[:i]
	o.err = err
}

// deliver sends the records of b that match the sink's type and are new to it. The others count as
// delivered without being sent. The caller must hold the s.sending semaphore.
func (s *Shipper) deliver(ctx context.Context, b clicklog.Batch) outcome {
	last := b.Records[len(b.Records)-1].Offset
	s.mu.Lock()
	sent := s.pos.sent
	s.mu.Unlock()
	b = s.o.Type.filter(sent.omit(b))
	if len(b.Records) == 0 {
		return outcome{settled: last}
	}
	began := time.Now()
	out := outcomeOf(b, s.o.Sink.Send(ctx, b))
	s.metrics.observeSend(out, b, time.Since(began))
	if out.settled == b.Records[len(b.Records)-1].Offset {
		out.settled = last
	}
	return out
}

// send sends the batch and advances the position as far as possible. It returns an error if some
// records have to be retried. If the batch has already been sent but its dead letters couldn't be
// written, send only retries writing them.
func (l *loop) send(ctx context.Context) error {
	out := l.unwritten
	if len(out.dead) == 0 {
		select {
		case l.sending <- struct{}{}:
		case <-ctx.Done():
			return nil
		}
		out = l.deliver(ctx, l.batch)
		<-l.sending
	}
	l.writingDead.Lock()
	l.writeDeadLetters(&out)
	moved := l.advance(out)
	l.writingDead.Unlock()
	if moved {
		l.writeProgress()
	}
	switch {
	case out.err == nil:
		l.recovered()
	case ctx.Err() == nil:
		if moved {
			l.backoff.reset()
		}
		l.failed(out.err)
	}
	return out.err
}

// writeDeadLetters writes the dead letters of out. If it can't write all of them, it truncates out,
// and keeps the rest of the outcome in l.unwritten for the next attempt.
func (l *loop) writeDeadLetters(out *outcome) {
	whole := *out
	l.unwritten = outcome{}
	if len(out.dead) == 0 {
		return
	}
	defer func() {
		whole.dead = whole.dead[len(out.dead):]
		l.unwritten = whole
	}()
	l.mu.Lock()
	capacity := l.o.MaxDead - int(min(l.pos.deadRecords(), uint64(l.o.MaxDead)))
	l.mu.Unlock()
	if capacity < len(out.dead) {
		out.stopAt(capacity, sinkerr.Fault(fmt.Errorf("the limit of %d dead letters has been reached: redrive some; the next one would be: %s",
			l.o.MaxDead, out.dead[capacity].Reason)))
	}
	list := make([]deadLetter, 0, len(out.dead))
	for i, r := 0, l.batch.Records; i < len(out.dead) && len(r) > 0; r = r[1:] {
		if d := out.dead[i]; d.Offset == r[0].Offset {
			list = append(list, deadLetter{Offset: d.Offset, Node: l.batch.Node, Time: l.o.Now().UTC(), Reason: d.Reason, Payload: r[0].Payload})
			i++
		}
	}
	if err := l.deadLetters.add(list); err != nil {
		out.stopAt(0, err)
		return
	}
	l.reportDead(out.dead)
}

// reportDead counts dead records in the metrics, and logs them at most once a minute.
func (l *loop) reportDead(dead []sinkerr.DeadRecord) {
	if len(dead) == 0 {
		return
	}
	last, now := dead[len(dead)-1], l.o.Now()
	l.metrics.dead.Add(float64(len(dead)))
	l.mu.Lock()
	l.outage.recordError(errors.New(last.Reason), now)
	l.mu.Unlock()
	l.unreported += len(dead)
	if now.Before(l.reportedAt.Add(time.Minute)) {
		return
	}
	l.o.Logger.Warn("a sink rejected records for good; they are now dead letters",
		"records", l.unreported, "offset", last.Offset, "reason", last.Reason)
	l.unreported, l.reportedAt = 0, now
}

// advance moves the position past the records that were delivered or rejected according to out. It
// reports whether the position moved.
func (l *loop) advance(out outcome) (moved bool) {
	letters := l.deadLettersInGaps(out.settled)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.batchEpoch != l.epoch {
		return false // The batch was invalidated while it was in flight.
	}
	dead := out.dead
	rest := l.batch.Records
	newest := rest[len(rest)-1]
	for len(rest) > 0 && rest[0].Offset <= out.settled {
		lost := uint64(rest[0].Offset - min(rest[0].Offset, l.pos.next))
		isDead := len(dead) > 0 && dead[0].Offset == rest[0].Offset
		if isDead {
			dead = dead[1:]
		}
		missing := 0
		for missing < len(letters) && letters[missing].From < rest[0].Offset {
			missing++
		}
		l.dropped += lost - min(lost, uint64(missing)) // Records with a dead letter aren't lost.
		l.pos.advance(rest[0], isDead, letters[:missing]...)
		rest = rest[1:]
		letters = letters[missing:]
		moved = true
	}
	l.dirty = l.dirty || moved
	l.batch.Records, l.buffered = rest, rangeOf(rest)
	switch {
	case len(rest) > 0:
		l.oldest, _ = click.RecordTime(rest[0].Payload)
	case l.pos.next <= l.o.Log.Durable():
		// Until the next batch is read, approximate its age with that of the last record sent.
		l.oldest, _ = click.RecordTime(newest.Payload)
	default:
		l.oldest = time.Time{}
	}
	return moved
}

// An outage describes a sink's current series of failures. It also keeps the most recent error,
// even after the sink has recovered.
type outage struct {
	failures int // consecutive failed attempts
	// fault is true once a failure that needs an operator has been logged during this outage.
	fault       bool
	since       time.Time
	lastError   string
	lastErrorAt time.Time
}

func (o *outage) recordError(err error, now time.Time) {
	o.lastError, o.lastErrorAt = err.Error(), now.UTC()
}

// failed records a failed attempt and schedules the next one. It logs the first failure of an
// outage, and the first failure that needs an operator's attention.
func (l *loop) failed(err error) {
	now := l.o.Now()
	wait := l.backoff.next(sinkerr.RetryDelay(err))
	l.notBefore = now.Add(wait)
	l.metrics.retries.Inc()
	l.mu.Lock()
	l.outage.recordError(err, now)
	l.outage.failures++
	first := l.outage.failures == 1
	if first {
		l.outage.since = now
	}
	fault := !l.outage.fault && sinkerr.IsFault(err)
	l.outage.fault = l.outage.fault || fault
	l.mu.Unlock()
	switch {
	case fault:
		l.o.Logger.Error("a sink rejects all records; fix its settings or the destination; retrying", "url", l.o.Sink.String(), "error", err)
	case first:
		l.o.Logger.Warn("a sink is failing; retrying", "url", l.o.Sink.String(), "error", err)
	}
}

// recovered ends the current outage, if any.
func (l *loop) recovered() {
	l.backoff.reset()
	l.notBefore = time.Time{}
	l.mu.Lock()
	was := l.outage
	l.outage.failures, l.outage.fault = 0, false
	l.mu.Unlock()
	if was.failures > 0 {
		l.o.Logger.Info("a sink works again", "failures", was.failures, "duration", l.o.Now().Sub(was.since))
	}
}

// maxRetryDelay limits the retry delay that a destination can request.
const maxRetryDelay = 5 * time.Minute

// A backoff computes the delays after consecutive failures. Each delay is random, up to a bound
// that doubles, so that nodes don't all retry at the same time.
type backoff struct {
	initial, limit time.Duration
	failures       int
}

// next records a failure and returns the delay before the next attempt. The delay is at least
// retryDelay, unless retryDelay exceeds maxRetryDelay, in which case that limit is used instead.
func (b *backoff) next(retryDelay time.Duration) time.Duration {
	bound := retry.Backoff(b.initial, b.limit, b.failures)
	b.failures++
	return max(rand.N(bound+1), min(retryDelay, maxRetryDelay))
}

func (b *backoff) reset() { b.failures = 0 }
