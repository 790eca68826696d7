// Package rescore evaluates recorded clicks and conversions with a different fraud policy.
package rescore

import (
	"bytes"
	"context"
	"hash/fnv"
	"io"
	"net/netip"
	"slices"
	"time"

	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/raftstore/policy"
	"turnout/redirect/fraud"
	"turnout/redirect/visitor"
)

// A Rescorer passes records through a fraud engine in order, as a node would, and writes them as
// NDJSON with their new verdicts.
type Rescorer struct {
	engine     *fraud.Engine
	classifier *visitor.Classifier
	out        io.Writer

	judgement fraud.Judgement
	click     click.Click
	line      []byte

	records, unidentified uint64
	clicks, conversions   summary
}

// New returns a Rescorer that applies the policy p and writes to out.
func New(p *policy.Fraud, out io.Writer) *Rescorer {
	r := &Rescorer{engine: fraud.New(fraud.Options{}), classifier: visitor.NewClassifier(), out: out}
	r.engine.SetPolicy(p, 1)
	return r
}

// Log rescores the records of the click log in dir.
func (r *Rescorer) Log(ctx context.Context, dir string) error {
	return clicklog.Dump(dir, 0, func(rec clicklog.Record, node string) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		r.records++
		if r.record(node, rec) == nil {
			r.line = append(r.line, '\n')
		} else { // undecodable record: print it as "clicks dump" does
			r.line = rec.AppendJSON(r.line[:0], node)
		}
		_, err := r.out.Write(r.line)
		return err
	})
}

// record rescores rec and stores its JSON in r.line.
func (r *Rescorer) record(node string, rec clicklog.Record) (err error) {
	switch click.RecordType(rec.Payload) {
	case click.TypeClick:
		c := &r.click
		if err := c.Decode(rec.Payload); err != nil {
			return err
		}
		was, reasons := c.Verdict, slices.Clone(c.Reasons)
		if isJudged(c.Kind, c.Status) {
			j := r.judge(c, c.Query)
			r.clicks.add(was, reasons, j)
			c.Score = j.Score
			c.Verdict = j.Verdict
			c.Reasons = j.Reasons
		}
		r.line = c.AppendJSON(r.line[:0], node, uint64(rec.Offset))
		c.Reasons = nil // aliases r.judgement, which the next record overwrites
	case click.TypeConversion:
		c, err := click.DecodeConversion(rec.Payload)
		if err != nil {
			return err
		}
		j := r.judgeConversion(c.SinceClick, c.Verdict, c.Reasons)
		c.Score = j.Score
		c.Verdict = j.Verdict
		c.Reasons = j.Reasons
		r.line = c.AppendJSON(r.line[:0], node, uint64(rec.Offset))
	default:
		r.line, err = click.AppendRecordJSON(r.line[:0], node, uint64(rec.Offset), rec.Payload)
	}
	return err
}

// isJudged reports whether nodes compute a fraud score for a visit with the given kind and status.
// They do not score misses, or prefetches that were denied with 503.
func isJudged(k click.Kind, status int) bool { return k != click.KindMiss && status != 503 }

// judge scores a click. Records contain neither the request headers nor the state of bans and
// honeypots, so any reasons based on that information are copied from the original verdict.
func (r *Rescorer) judge(c *click.Click, query []byte) *fraud.Judgement {
	v := fraud.Visit{
		Now: c.Time, Link: linkHash(c), Path: duplicatePath(c), Kind: c.Kind, Agent: r.classifier.Classify(c.UserAgent), UserAgent: c.UserAgent,
		ReferrerHost: visitor.AppendReferrerHost(nil, c.Referrer), Query: query, ASN: c.ASN, AcceptLanguage: true,
	}
	for _, code := range []policy.Code{policy.Banned, policy.Honeypot, policy.NoBrowserHeaders} {
		if slices.Contains(c.Reasons, code.String()) {
			v.Recorded |= fraud.SetOf(code)
		}
	}
	// c.IP may hold a hash instead of an address, in which case parsing fails.
	v.Client, _ = netip.ParseAddr(string(c.IP))
	if !v.Client.IsValid() || isNetwork(v.Client) {
		if v.Key = c.IPKey; len(v.Key) == 0 {
			v.Key = c.IP
		}
	}
	if !v.Client.IsValid() && len(v.Key) == 0 {
		r.unidentified++
	}
	r.engine.Judge(&v, &r.judgement)
	return &r.judgement
}

// judgeConversion scores a conversion that occurred the given time after its click, and adds it to
// the summary.
func (r *Rescorer) judgeConversion(after time.Duration, was click.Verdict, reasons []string) *fraud.Judgement {
	r.engine.JudgeConversion(after, &r.judgement)
	r.conversions.add(was, reasons, &r.judgement)
	return &r.judgement
}

// duplicatePath returns the path that duplicate detection uses to tell clicks on the same link
// apart. It returns nil if the path ends in the slug, because such a link matches only one path.
func duplicatePath(c *click.Click) []byte {
	path, slug := bytes.TrimSuffix(c.Path, []byte("/")), bytes.TrimSuffix(c.Slug, []byte("/"))
	if before := len(path) - len(slug); before >= 0 && bytes.EqualFold(path[before:], slug) {
		return nil
	}
	return c.Path
}

// linkHash returns a hash of the click's domain and slug, which takes the place of the link number.
func linkHash(c *click.Click) uint64 {
	h := fnv.New64a()
	io.WriteString(h, c.Domain) // writing to a hash cannot fail
	h.Write([]byte{0})
	h.Write(c.Slug)
	return h.Sum64()
}

// isNetwork reports whether a looks like an address shortened by --ip-privacy truncate, that is,
// the start of a /24 or /48.
func isNetwork(a netip.Addr) bool {
	bits := 48
	if a.Is4() {
		bits = 24
	}
	p, err := a.Prefix(bits)
	return err == nil && p.Addr() == a
}
