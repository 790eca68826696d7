// Package message helps sinks that publish to a message broker. It encodes each record of a batch
// as a message, and combines the results of the messages into one result for the batch.
package message

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/clicklog/sink/sinkerr"
)

// errUnsent is the initial error of a message, before any attempt to send it.
var errUnsent = errors.New("not sent")

// A Message is a record encoded for a broker.
type Message struct {
	Offset clicklog.Offset
	ID     []byte // the record's ID, or NODE-OFFSET if it has none
	Slug   []byte // empty if the record has no slug
	Body   []byte // the record as JSON

	// These are the lengths of Body, ID and Slug, which are stored consecutively in Batch.buf.
	bodyLen, idLen, slugLen int
	err                     error
}

// Pending reports whether m is neither delivered nor permanently rejected.
func (m *Message) Pending() bool { return m.err != nil && !sinkerr.IsPermanent(m.err) }

// Settle records the result of sending m. err is nil if m was delivered, and is marked with
// [sinkerr.Permanent] if m can never be delivered. Any other error means that m should be retried.
// A later call overrides an earlier one.
func (m *Message) Settle(err error) { m.err = err }

// A Batch holds the messages for a batch of records, in offset order. It can be reused for the next
// batch, and is not safe for concurrent use.
type Batch struct {
	Node     string
	Messages []Message

	click click.Click
	buf   []byte
}

// Send implements a sink's Send method. It encodes the records of the batch from as messages, and
// passes the valid messages to deliver with a context that expires after timeout. deliver must call
// [Message.Settle] for each message that it finishes, and return an error if it stops early.
func (b *Batch) Send(ctx context.Context, from clicklog.Batch, timeout time.Duration, deliver func(context.Context, []*Message) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	b.encode(from)
	pending := b.pending()
	if len(pending) == 0 {
		return b.result(nil)
	}
	sendCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := deliver(sendCtx, pending)
	switch {
	case err == nil:
	case ctx.Err() != nil:
		err = ctx.Err()
	case sendCtx.Err() != nil:
		err = fmt.Errorf("no answer within %v: %w", timeout, err)
	}
	return b.result(err)
}

// encode encodes each record in the given batch as a message. A record that can't be decoded
// becomes a permanently rejected message. The previous messages' data is overwritten, unless
// Abandon was called.
func (b *Batch) encode(from clicklog.Batch) {
	b.Node = from.Node
	b.Messages = b.Messages[:0]
	b.buf = b.buf[:0]
	for r := range from.All() {
		m := Message{Offset: r.Offset, err: errUnsent}
		if err := b.add(&m, r); err != nil {
			m.err = sinkerr.Permanent(err)
		}
		b.Messages = append(b.Messages, m)
	}
	at := 0
	// Slice the buffer only now, because appending may have moved it.
	for i := range b.Messages {
		m := &b.Messages[i]
		id := at + m.bodyLen
		slug := at + m.bodyLen + m.idLen
		end := at + m.bodyLen + m.idLen + m.slugLen
		m.Body = b.buf[at:id:id]
		m.ID = b.buf[id:slug:slug]
		m.Slug = b.buf[slug:end:end]
		at = end
	}
}

// add appends the body, ID and slug of r to b.buf. It appends nothing if r can't be decoded.
func (b *Batch) add(m *Message, r clicklog.Record) (err error) {
	start := len(b.buf)
	var id, slug []byte
	switch click.RecordType(r.Payload) {
	case click.TypeClick:
		if err := b.click.Decode(r.Payload); err != nil {
			return err
		}
		id, slug = b.click.ID, b.click.Slug
		b.buf = b.click.AppendJSON(b.buf, b.Node, uint64(r.Offset))
	case click.TypeConversion:
		c, err := click.DecodeConversion(r.Payload)
		if err != nil {
			return err
		}
		id, slug = []byte(c.ID), []byte(c.Slug)
		b.buf = c.AppendJSON(b.buf, b.Node, uint64(r.Offset))
	default:
		if b.buf, err = click.AppendRecordJSON(b.buf, b.Node, uint64(r.Offset), r.Payload); err != nil {
			return err
		}
	}
	m.bodyLen = len(b.buf) - start
	if len(id) > 0 {
		b.buf = append(b.buf, id...)
	} else {
		b.buf = strconv.AppendUint(append(append(b.buf, b.Node...), '-'), uint64(r.Offset), 10)
	}
	m.idLen, m.slugLen = len(b.buf)-start-m.bodyLen, len(slug)
	b.buf = append(b.buf, slug...)
	return nil
}

// pending returns the messages that still have to be sent, in order.
func (b *Batch) pending() []*Message {
	var pending []*Message
	for i := range b.Messages {
		if b.Messages[i].Pending() {
			pending = append(pending, &b.Messages[i])
		}
	}
	return pending
}

// Abandon makes the next Send allocate a new buffer. Call it if a client library may still be
// reading the current messages.
func (b *Batch) Abandon() { b.buf = nil }

// result returns the error that a sink reports for the batch, or nil if all messages were
// delivered. The first pending message and all later messages are reported as undelivered. If no
// attempt was made to send that message, a non-nil cause is reported as the reason.
func (b *Batch) result(cause error) error {
	var p sinkerr.Partial
	settled := 0
	for i := range b.Messages {
		m := &b.Messages[i]
		if m.Pending() {
			p.Err = m.err
			if errors.Is(m.err, errUnsent) && cause != nil {
				p.Err = cause
			}
			break
		}
		if m.err != nil {
			p.Dead = append(p.Dead, sinkerr.DeadRecord{Offset: m.Offset, Reason: m.err.Error()})
		}
		p.Settled = m.Offset
		settled++
	}
	switch {
	case p.Err == nil && len(p.Dead) == 0:
		return nil
	case settled == 0:
		return p.Err
	default:
		return &p
	}
}
