package conversions

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/link"
)

// Limits on conversions. They affect how commands are applied, so they must never change.
const (
	maxReports = 512 // conversions per Convert command
	maxAdopt   = 512 // outbox entries per Adopt command
	// maxClickID, MaxTxID and maxReason are lengths in bytes.
	maxClickID = 40
	MaxTxID    = 128
	maxReason  = 24
	maxReasons = 8
	maxVerdict = 2
	maxScore   = 100
	maxSlug    = 2 * link.MaxSlug // allows for the longer slugs of regex links
	// maxPrune is the number of old conversions that one command may remove. It exceeds maxReports
	// so that pruning keeps up with additions.
	maxPrune = 2 * maxReports
)

// Convert is the command that records a batch of conversions.
type Convert struct {
	By    string // ID of the node that received the conversions
	Items []Conversion
}

func (c Convert) Proposer() string { return c.By }

func (c Convert) AppendBody(dst []byte) []byte {
	dst = record.AppendString(dst, c.By)
	dst = binary.AppendUvarint(dst, uint64(len(c.Items)))
	for i := range c.Items {
		dst = appendConversion(dst, &c.Items[i])
	}
	return dst
}

// DecodeConvert decodes a command written by [Convert.AppendBody].
func DecodeConvert(from *record.Decoder) (Convert, error) {
	d := &decoder{from}
	c := d.convert()
	return c, d.Done()
}

func (d *decoder) convert() Convert {
	c := Convert{By: d.nodeName()}
	n := d.Count("number of conversions")
	if n > maxReports {
		d.Fail("number of conversions")
		n = 0
	}
	c.Items = make([]Conversion, 0, n)
	for range n {
		c.Items = append(c.Items, d.conversion())
	}
	return c
}

// A decoder extends [record.Decoder] with methods for this package's types.
type decoder struct{ *record.Decoder }

func newDecoder(b []byte) *decoder {
	d := record.Decode(b)
	return &decoder{&d}
}

// nodeName reads a node ID. It rejects zero bytes, which are separators in outbox keys.
func (d *decoder) nodeName() string {
	name := d.Name("node id")
	if strings.ContainsRune(name, 0) {
		d.Fail("node id")
	}
	return name
}

func appendConversion(dst []byte, c *Conversion) []byte {
	dst = record.AppendString(dst, c.ClickID)
	dst = record.AppendTime(dst, c.Clicked)
	dst = record.AppendString(dst, c.TxID)
	dst = append(dst, byte(c.Status))
	dst = record.AppendString(record.AppendString(dst, string(c.Payout)), c.Currency)
	dst = record.AppendTime(dst, c.Reported)
	dst = record.AppendString(record.AppendString(dst, c.Domain), c.Slug)
	dst = append(dst, c.Verdict, c.Score)
	dst = binary.AppendUvarint(dst, uint64(len(c.Reasons)))
	for _, r := range c.Reasons {
		dst = record.AppendString(dst, r)
	}
	return binary.AppendUvarint(dst, c.AfterOffset)
}

func (d *decoder) conversion() Conversion {
	c := Conversion{ClickID: d.String("click id"), Clicked: d.Time("time of the click"), TxID: d.String("transaction")}
	c.Status = d.conversionStatus()
	c.Payout, c.Currency = money.Amount(d.String("payout")), d.String("currency")
	c.Reported = d.Time("time of the report")
	c.Domain, c.Slug = d.String("domain"), d.String("slug")
	if b := d.Take(2, "verdict"); b != nil {
		c.Verdict, c.Score = b[0], b[1]
	}
	for range min(d.Count("number of reasons"), maxReasons+1) {
		c.Reasons = append(c.Reasons, d.String("reason"))
	}
	c.AfterOffset = d.Uvarint("offset")
	if d.Err() == nil && c.validate() != nil {
		d.Fail("conversion")
	}
	return c
}

func (d *decoder) conversionStatus() Status {
	b := d.Take(1, "conversion status")
	if b == nil || !Status(b[0]).valid() {
		d.Fail("conversion status")
		return 0
	}
	return Status(b[0])
}

// validate returns an error if a field of c is malformed or out of range.
func (c *Conversion) validate() error {
	payout, err := money.ParseAmount(string(c.Payout))
	switch {
	case len(c.ClickID) == 0 || len(c.ClickID) > maxClickID || strings.ContainsFunc(c.ClickID, notBase32Hex):
		return fmt.Errorf("click id %q is not 1 to %d characters of base32hex", c.ClickID, maxClickID)
	case c.Clicked.IsZero() || c.Clicked.Year() < 1970 || c.Clicked.Year() > 9999:
		return fmt.Errorf("time of the click %v is out of range", c.Clicked)
	case len(c.TxID) > MaxTxID || !printable(c.TxID):
		return fmt.Errorf("transaction of %d bytes is longer than %d, or has bytes that are not text", len(c.TxID), MaxTxID)
	case !c.Status.valid():
		return fmt.Errorf("conversion status %d is unknown", c.Status)
	case err != nil:
		return fmt.Errorf("payout: %w", err)
	case payout != c.Payout:
		return fmt.Errorf("payout %q is not in the form %q", c.Payout, payout)
	case len(c.Currency) != 3 || strings.ContainsFunc(c.Currency, func(r rune) bool { return r < 'A' || r > 'Z' }):
		return fmt.Errorf("currency %q is not three capital letters", c.Currency)
	case len(c.Domain) > record.MaxName || len(c.Slug) > maxSlug:
		return errors.New("domain or slug is too long")
	case c.Verdict > maxVerdict || c.Score > maxScore:
		return fmt.Errorf("verdict %d or score %d is out of range", c.Verdict, c.Score)
	case len(c.Reasons) > maxReasons || slices.ContainsFunc(c.Reasons, func(r string) bool { return len(r) > maxReason }):
		return errors.New("reasons are too many or too long")
	}
	return c.validateDetails()
}

// CheckTxID returns an error if id can't be stored as a transaction ID or alias.
func CheckTxID(id string) error {
	if len(id) > MaxTxID || !printable(id) {
		return fmt.Errorf("txid: %.40q is longer than %d bytes, or has bytes that are not text", id, MaxTxID)
	}
	return nil
}

func notBase32Hex(r rune) bool { return (r < '0' || r > '9') && (r < 'a' || r > 'v') }

// printable reports whether s is valid UTF-8 without control characters.
func printable(s string) bool {
	return utf8.ValidString(s) && strings.IndexFunc(s, unicode.IsControl) < 0
}

// MarkLogged is the command that removes entries from a node's outbox after the node has written
// them to its click log.
type MarkLogged struct {
	node    string
	numbers []uint64
}

func (c MarkLogged) Proposer() string { return c.node }

func (c MarkLogged) AppendBody(dst []byte) []byte {
	dst = record.AppendString(dst, c.node)
	dst = binary.AppendUvarint(dst, uint64(len(c.numbers)))
	for _, n := range c.numbers {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

// DecodeMarkLogged decodes a command written by [MarkLogged.AppendBody].
func DecodeMarkLogged(from *record.Decoder) (MarkLogged, error) {
	d := &decoder{from}
	c := MarkLogged{node: d.nodeName()}
	n := d.Count("number of conversions")
	if n > maxLogged {
		d.Fail("number of conversions")
		n = 0
	}
	c.numbers = make([]uint64, 0, n)
	for range n {
		c.numbers = append(c.numbers, d.Uvarint("number of a conversion"))
	}
	return c, d.Done()
}

// Adopt is the command that moves up to maxAdopt entries from a removed node's outbox to another
// node's outbox. The result's More field is set if entries remain.
type Adopt struct {
	from, to string
	after    uint64
}

func (c Adopt) AppendBody(dst []byte) []byte {
	return binary.AppendUvarint(record.AppendString(record.AppendString(dst, c.from), c.to), c.after)
}

// DecodeAdopt decodes a command written by [Adopt.AppendBody].
func DecodeAdopt(from *record.Decoder) (Adopt, error) {
	d := &decoder{from}
	c := Adopt{from: d.nodeName(), to: d.nodeName(), after: d.Uvarint("offset")}
	return c, d.Done()
}

// A storedVersion is the current version of a conversion, as stored in Bucket.
type storedVersion struct {
	clicked time.Time
	seq     uint64
	Version
	// recent lists the latest sales that are included in Payout. It is nil unless sales are summed.
	recent []recentSale
	entry  EntryID // zero if the conversion is not in the ledger
}

func (r *storedVersion) append(dst []byte) []byte {
	dst = binary.AppendUvarint(record.AppendTime(dst, r.clicked), r.seq)
	dst = appendRecent(appendVersion(dst, &r.Version), r.recent)
	if r.entry.isZero() {
		return dst
	}
	if len(r.recent) == 0 {
		dst = append(dst, 0) // The empty list cannot be omitted here.
	}
	return append(dst, r.entry[:]...)
}

func decodeStoredVersion(b []byte) (storedVersion, error) {
	d := newDecoder(b)
	r := storedVersion{clicked: d.Time("time of the click"), seq: d.Uvarint("version")}
	r.Version, r.recent = d.version(), d.recent()
	if len(d.Rest()) > 0 {
		copy(r.entry[:], d.Take(len(r.entry), "entry id"))
	}
	return r, d.Done()
}

func appendVersion(dst []byte, v *Version) []byte {
	dst = append(dst, byte(v.Status))
	return record.AppendString(record.AppendString(dst, string(v.Payout)), v.Currency)
}

func (d *decoder) version() Version {
	return Version{
		Status: d.conversionStatus(), Payout: money.Amount(d.String("payout")), Currency: d.String("currency"),
	}
}

// AppendPending appends the encoding of p to dst. It omits Number, which is stored in the record's
// key.
func AppendPending(dst []byte, p *Pending) []byte {
	dst = appendConversion(dst, &p.Conversion)
	dst = binary.AppendUvarint(dst, p.Seq)
	dst = record.AppendBool(dst, p.Previous != nil)
	if p.Previous != nil {
		dst = appendVersion(dst, p.Previous)
	}
	return dst
}

func decodePending(key, value []byte) (p Pending, err error) {
	if _, p.Number, err = splitOutboxKey(key); err != nil {
		return p, err
	}
	body, err := record.Unseal(key, value)
	if err != nil {
		return p, err
	}
	d, number := record.Decode(body), p.Number
	p = ReadPending(&d)
	p.Number = number
	if err := d.Done(); err != nil {
		return p, fmt.Errorf("decode conversion %q: %w", key, err)
	}
	return p, nil
}

// ReadPending reads a value written by [AppendPending]. The result's Number is 0.
func ReadPending(from *record.Decoder) (p Pending) {
	d := &decoder{from}
	p.Conversion, p.Seq = d.conversion(), d.Uvarint("version")
	if d.Bool("previous version") {
		v := d.version()
		p.Previous = &v
	}
	return p
}
