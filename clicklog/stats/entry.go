package stats

import (
	"time"

	"turnout/clicklog"
	"turnout/clicklog/click"
)

// An Entry is a decoded record of the click log. A [Counter] decodes each record once and passes
// the same Entry to all of its consumers. The Entry aliases the record's payload. Type determines
// which of the other fields are valid.
type Entry struct {
	Offset clicklog.Offset
	Type   click.Type
	Time   time.Time // zero if the record's header is damaged
	Valid  bool      // whether the record could be decoded
	Link   uint64    // number of the link, from the click ID; 0 if the ID has none

	Click click.Click
	// Visitor is a 32-bit hash of the visitor, for counting unique visitors. It is 0 if the click
	// doesn't count as a visit.
	Visitor uint32
	id      click.ID

	Conversion click.Conversion
	Delta      Tally // change in counts and revenue since the conversion's previous version

	gap click.Gap
}

// Decode decodes r into e. If the record is damaged or has an unknown type, e.Valid is false.
func (e *Entry) Decode(r clicklog.Record) {
	e.Offset = r.Offset
	e.Type = click.RecordType(r.Payload)
	e.Link = 0
	e.Time, _ = click.RecordTime(r.Payload)
	var err error
	switch e.Type {
	case click.TypeClick:
		err = e.decodeClick(r.Payload)
	case click.TypeConversion:
		err = e.decodeConversion(r.Payload)
	case click.TypeGap:
		e.gap, err = click.DecodeGap(r.Payload)
	default:
		err = ErrCorrupt
	}
	e.Valid = err == nil
}

func (e *Entry) decodeClick(payload []byte) error {
	c := &e.Click
	if err := c.Decode(payload); err != nil {
		return err
	}
	e.id, e.Visitor = click.ID{}, 0
	if len(c.ID) > 0 {
		e.id, _ = click.ParseID(c.ID) // An ID in another format has no link number.
	} else {
		e.id.Link, e.Visitor = click.Remainder(payload)
	}
	if c.Kind != click.KindMiss {
		e.Link = e.id.Link
	}
	if e.Visitor == 0 {
		e.Visitor = HashVisitor(c)
	}
	return nil
}

// HashVisitor returns the value of [Entry.Visitor] for c.
func HashVisitor(c *click.Click) uint32 {
	if c.Kind == click.KindClick && c.Verdict != click.Invalid {
		if hash, ok := visitorHash(c); ok {
			return couponOf(hash)
		}
	}
	return 0
}

// decodeConversion decodes one version of a conversion. It sets e.Delta to the difference from the
// previous version, so that the sum of all deltas equals the latest version.
func (e *Entry) decodeConversion(payload []byte) (err error) {
	if e.Conversion, err = click.DecodeConversion(payload); err != nil {
		return err
	}
	c := &e.Conversion
	payout, err := parsePayout(c.Payout, c.Currency)
	if err != nil {
		return err
	}
	previous, err := parsePayout(c.PreviousPayout, c.PreviousCurrency)
	if err != nil {
		return err
	}
	e.Link = click.LinkOf(payload)
	e.Delta = Tally{}
	e.Delta.addConversion(c.Status, payout, 1)
	if c.PreviousStatus != "" {
		e.Delta.addConversion(c.PreviousStatus, previous, -1)
	}
	return nil
}

// visitorHash returns a hash that identifies the click's visitor within one day. It uses the
// record's visitor ID, or the IP address and user agent for records from versions without visitor
// IDs. It returns false if the record has neither a visitor ID nor an address.
func visitorHash(c *click.Click) (uint64, bool) {
	if len(c.Visitor) > 0 {
		return newHasher.bytes(c.Visitor).sum(), true
	}
	if len(c.IP) == 0 {
		return 0, false
	}
	h := (newHasher ^ hasher(hourOf(c.Time).day())).bytes(c.IP)
	return (h ^ hasher(len(c.IP))).bytes(c.UserAgent).sum(), true
}
