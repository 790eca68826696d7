package conversions

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"turnout/internal/money"
	"turnout/internal/record"
)

// A History is a batch of what one node knows about the conversions from before the ledger.
type History struct {
	Versions   []LoggedVersion
	Carryovers []Carryover
}

// A LoggedVersion is a version of a conversion that was found in a click log.
type LoggedVersion struct {
	Pending // Number is unused, and Tags is the only field of Details that is used
	Attribution
}

// A Carryover holds counts and revenue from before the ledger whose conversions can no longer be
// identified, because their records have left the click log. It appears in reports, but not in lists.
type Carryover struct {
	Number uint64    // distinguishes the carryovers of one node
	Time   time.Time // start of the hour or quarter hour
	Link   uint64
	Tags   []string
	Attribution

	Leads, Sales, Rejected int64
	Revenue                map[string]money.Decimal // by three-letter currency code
}

// key returns the key of the carryover's record, given the ID of the node that counted it.
func (c *Carryover) key(node string) []byte {
	return slices.Concat(timeKey(keyCarryover, c.Time), numberKey(0, c.Number)[1:], []byte(node))
}

// append appends the body of the carryover's record, which omits Number and Time.
func (c *Carryover) append(dst []byte) []byte {
	dst = appendHead(dst, 0, c.Link, c.Tags, &c.Attribution)
	for _, n := range []int64{c.Leads, c.Sales, c.Rejected} {
		dst = binary.AppendVarint(dst, n)
	}
	dst = binary.AppendUvarint(dst, uint64(len(c.Revenue)))
	for _, currency := range slices.Sorted(maps.Keys(c.Revenue)) {
		dst = record.AppendString(record.AppendString(dst, currency), money.Format(c.Revenue[currency]))
	}
	return dst
}

func readCarryover(d *record.Decoder) Carryover {
	var h head
	h.read(d)
	c := Carryover{Link: h.link, Tags: decodeStrings(h.tags), Attribution: h.attribution(d)}
	c.readAmounts(d)
	return c
}

// readAmounts reads the fields that follow the head.
func (c *Carryover) readAmounts(d *record.Decoder) {
	c.Leads = d.Varint("leads")
	c.Sales = d.Varint("sales")
	c.Rejected = d.Varint("rejections")
	c.Revenue = map[string]money.Decimal{}
	for range d.Count("number of currencies") {
		currency := d.String("currency")
		amount, ok := money.ParseDecimal(d.String("revenue"))
		if !ok || len(currency) != 3 {
			d.Fail("revenue")
			return
		}
		c.Revenue[currency] = amount
	}
}

// Append appends the encoding of h to dst.
func (h *History) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(h.Versions)))
	for i := range h.Versions {
		v := &h.Versions[i]
		dst = appendHead(AppendPending(dst, &v.Pending), 0, 0, v.Tags, &v.Attribution)
	}
	dst = binary.AppendUvarint(dst, uint64(len(h.Carryovers)))
	for i := range h.Carryovers {
		c := &h.Carryovers[i]
		dst = c.append(record.AppendTime(binary.AppendUvarint(dst, c.Number), c.Time))
	}
	return dst
}

// ReadHistory reads a value written by [History.Append].
func ReadHistory(d *record.Decoder) (h History) {
	for n := d.Count("number of conversions"); n > 0 && d.Err() == nil; n-- {
		v := LoggedVersion{Pending: ReadPending(d)}
		var attribution head
		attribution.read(d)
		v.Tags, v.Attribution = decodeStrings(attribution.tags), attribution.attribution(d)
		if v.Validate() != nil {
			d.Fail("conversion")
		}
		h.Versions = append(h.Versions, v)
	}
	for n := d.Count("number of carryovers"); n > 0 && d.Err() == nil; n-- {
		number, at := d.Uvarint("number"), d.Time("time")
		c := readCarryover(d)
		c.Number, c.Time = number, at
		h.Carryovers = append(h.Carryovers, c)
	}
	return h
}

// Validate returns an error if v cannot be stored in the ledger.
func (v *LoggedVersion) Validate() error {
	if v.Seq == 0 || (v.Previous == nil) != (v.Seq == 1) {
		return errBadSequence
	}
	if p := v.Previous; p != nil {
		previous := v.Conversion
		previous.Status = p.Status
		previous.Payout = p.Payout
		previous.Currency = p.Currency
		if err := previous.validate(); err != nil {
			return err
		}
	}
	return v.validate()
}
