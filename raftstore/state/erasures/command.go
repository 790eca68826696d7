package erasures

import (
	"encoding/binary"
	"slices"

	"turnout/internal/record"
)

// Create is the command that stores a new order.
type Create struct {
	node, id, by string
	subject      Subject
	clickIDs     []string
}

// Proposer implements [module.MemberCommand].
func (c Create) Proposer() string { return c.node }

// AppendBody implements [module.Command].
func (c Create) AppendBody(dst []byte) []byte {
	dst = record.AppendString(record.AppendString(record.AppendString(dst, c.node), c.id), c.by)
	dst = record.AppendTime(dst, c.subject.Since)
	return appendStrings(appendStrings(appendStrings(dst, c.subject.Visitors), c.subject.AddressKeys), c.clickIDs)
}

// maxYear is the last year that JSON can represent.
const maxYear = 9999

// DecodeCreate decodes a command written by [Create.AppendBody].
func DecodeCreate(d *record.Decoder) (Create, error) {
	c := Create{node: d.Name("node id"), id: d.Name("erasure id"), by: d.String("author")}
	if c.subject.Since = d.Time("time"); c.subject.Since.Year() < 0 || c.subject.Since.Year() > maxYear {
		d.Fail("time")
	}
	c.subject.Visitors = readNames(d, "visitor")
	c.subject.AddressKeys = readNames(d, "ip key")
	c.clickIDs = readNames(d, "click id")
	return c, d.Done()
}

// AddClicks is the command that adds clicks to an order.
type AddClicks struct {
	node, id string
	clicks   []Click
}

// Proposer implements [module.MemberCommand].
func (c AddClicks) Proposer() string { return c.node }

// AppendBody implements [module.Command].
func (c AddClicks) AppendBody(dst []byte) []byte {
	dst = binary.AppendUvarint(record.AppendString(record.AppendString(dst, c.node), c.id), uint64(len(c.clicks)))
	for i := range c.clicks {
		dst = c.clicks[i].appendDetails(record.AppendString(dst, c.clicks[i].ID))
	}
	return dst
}

// DecodeAddClicks decodes a command written by [AddClicks.AppendBody].
func DecodeAddClicks(d *record.Decoder) (AddClicks, error) {
	c := AddClicks{node: d.Name("node id"), id: d.Name("erasure id")}
	for range d.Count("number of clicks") {
		click := Click{ID: d.Name("click id")}
		click.readDetails(d)
		c.clicks = append(c.clicks, click)
	}
	return c, d.Done()
}

// Report is the command that replaces a node's progress with an order.
type Report struct {
	node, id string
	progress Progress
}

// Proposer implements [module.MemberCommand].
func (c Report) Proposer() string { return c.node }

// AppendBody implements [module.Command].
func (c Report) AppendBody(dst []byte) []byte {
	p := &c.progress
	dst = record.AppendString(record.AppendString(dst, c.node), c.id)
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, p.Round), p.Purged)
	for _, n := range p.Counts.fields() {
		dst = binary.AppendVarint(dst, int64(*n))
	}
	dst = binary.AppendUvarint(dst, uint64(len(p.Unmatched)))
	for _, fingerprint := range p.Unmatched {
		dst = binary.BigEndian.AppendUint64(dst, fingerprint)
	}
	return record.AppendString(appendStrings(appendStrings(dst, p.Left), p.Sinks), p.Problem)
}

// DecodeReport decodes a command written by [Report.AppendBody].
func DecodeReport(d *record.Decoder) (Report, error) {
	c := Report{node: d.Name("node id"), id: d.Name("erasure id")}
	p := &c.progress
	p.Round, p.Purged = d.Uvarint("round"), d.Uvarint("index")
	for _, n := range p.Counts.fields() {
		*n = int(d.Varint("number of records"))
	}
	for range d.Count("number of fingerprints") {
		if b := d.Take(8, "fingerprint"); len(b) == 8 {
			p.Unmatched = append(p.Unmatched, binary.BigEndian.Uint64(b))
		}
	}
	if len(p.Unmatched) > MaxUnmatched || !slices.IsSorted(p.Unmatched) {
		d.Fail("fingerprint")
	}
	for range d.Count("number of files") {
		p.Left = append(p.Left, d.String("file"))
	}
	p.Sinks, p.Problem = readNames(d, "sink"), d.String("problem")
	return c, d.Done()
}

// fields returns pointers to the counts, in the order in which they are encoded.
func (c *Counts) fields() []*int {
	return []*int{&c.Clicks, &c.Conversions, &c.DeadLetters, &c.Postbacks, &c.Copied}
}

func appendStrings(dst []byte, list []string) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	for _, s := range list {
		dst = record.AppendString(dst, s)
	}
	return dst
}

// readNames reads a list written by appendStrings. Each element must be a valid name; see
// [record.Decoder.Name].
func readNames(d *record.Decoder, what string) (list []string) {
	for range d.Count(what) {
		list = append(list, d.Name(what))
	}
	return list
}
