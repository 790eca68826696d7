package conversions

import (
	"encoding/binary"
	"fmt"
	"iter"
	"strconv"
	"strings"
	"time"

	"turnout/internal/money"
	"turnout/internal/record"
)

// An entry is encoded as follows. Reports and filters need only the fields at the start, and read
// them without allocating. Strings and lists are prefixed with their length in bytes.
//
//	head:    flags · link number · partner · list of tags · list of dimensions
//	entry:   head · list of versions · list of the transaction ID and aliases ·
//	         click ID · time of the click · domain · slug · [commission] · [order]
//	version: flags · microseconds since the entry's time · payout without its decimal point ·
//	         scale u8 · currency · sequence number · [commission, like the payout] ·
//	         [details]
//
// To add a field, put it before the order or append it to the details of a version, and define a flag that
// marks its presence.

// Flags of a head. The lowest two bits hold the ClickState, and the next two hold the state of the
// current version; see [EntryVersion.state].
const (
	flagErased = 1 << (4 + iota)
	flagCarried
	flagInvalid
	flagCommission
	flagOrder
	flagByCoupon
	flagNoClick // the click ID is a placeholder
	flagRenewal
	flagAssigned
	flagDoubts // the lowest of the eight bits that hold the Doubts

	headFlagsEnd = flagDoubts << 8
)

// Flags of a version. The lowest two bits hold the Status, and the next two hold the Source.
const (
	flagEstimated = 1 << (4 + iota)
	flagWithdrawn
	flagDetails
	flagConfirmed
	flagEarns
	flagFromStore // the Source is SourceStore, which doesn't fit in two bits
	flagRejection // the details have a Rejection before the corrections
	versionFlagsEnd
)

func flagIf(set bool, flag uint64) uint64 {
	if set {
		return flag
	}
	return 0
}

// state returns the status under which v is listed and counted, or 0 if v is withdrawn.
func (v *EntryVersion) state() Status {
	if v.Withdrawn {
		return 0
	}
	return v.Status
}

// A head is the start of an encoded entry or carryover. Its slices alias the record.
type head struct {
	flags, link               uint64
	partner, tags, dimensions []byte
}

func appendHead(dst []byte, flags, link uint64, tags []string, a *Attribution) []byte {
	flags |= uint64(a.Click) | flagIf(a.Invalid, flagInvalid) | flagIf(a.ByCoupon, flagByCoupon) | flagIf(a.Assigned, flagAssigned) | uint64(a.Doubts)*flagDoubts
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, flags), link)
	return appendDimensions(appendStrings(record.AppendString(dst, a.Partner), tags), a.Dimensions)
}

func (h *head) read(d *record.Decoder) {
	h.flags, h.link = d.Uvarint("flags"), d.Uvarint("link number")
	h.partner = d.Bytes("partner")
	h.tags = d.Bytes("tags")
	h.dimensions = d.Bytes("dimensions")
	if h.flags >= headFlagsEnd || h.click() > ClickKnown {
		d.Fail("flags")
	}
}

func (h *head) click() ClickState { return ClickState(h.flags & 3) }

// clickFlags returns the flags by which postings are grouped.
func (h *head) clickFlags() uint64 {
	return h.flags & (3 | flagInvalid | flagOrder | flagByCoupon | flagNoClick | flagRenewal)
}

func (h *head) state() Status { return Status(h.flags >> 2 & 3) }

func (h *head) attribution(d *record.Decoder) Attribution {
	a := Attribution{Click: h.click(), Invalid: h.flags&flagInvalid != 0, Partner: string(h.partner), ByCoupon: h.flags&flagByCoupon != 0}
	a.Assigned, a.Doubts = h.flags&flagAssigned != 0, Doubts(h.flags/flagDoubts)
	// All values share the memory of one string.
	text, list := string(h.dimensions), record.Decode(h.dimensions)
	if text != "" {
		a.Dimensions = make([]Dimension, 0, 8)
	}
	for len(list.Rest()) > 0 {
		var name string
		switch code := list.Uvarint("dimension"); {
		case code == 0:
			name = list.String("dimension")
		case code < uint64(len(dimensionNames)):
			name = dimensionNames[code]
		default:
			list.Fail("dimension")
		}
		size := len(list.Bytes("dimension"))
		end := len(text) - len(list.Rest())
		a.Dimensions = append(a.Dimensions, Dimension{name, text[end-size : end]})
	}
	if list.Err() != nil {
		d.Fail("dimensions")
	}
	return a
}

// eachDimension iterates over the names and values of the dimensions. It allocates only for a name
// that has no code.
func (h *head) eachDimension(yield func(name string, value []byte) bool) {
	for list := record.Decode(h.dimensions); len(list.Rest()) > 0; {
		var name string
		if code := list.Uvarint("dimension"); code > 0 && code < uint64(len(dimensionNames)) {
			name = dimensionNames[code]
		} else {
			name = list.String("dimension")
		}
		if !yield(name, list.Bytes("dimension")) {
			return
		}
	}
}

// dimensionNames lists the dimensions whose names are stored as a one-byte code, which is the index.
// Other names are stored in full, after the code 0. The codes must never change.
var dimensionNames = []string{
	"", "country", "device", "os", "browser", "language", "referrer", "variant",
	"utm_source", "utm_medium", "utm_campaign", "utm_content", "utm_term", "sub1", "sub2", "sub3", "sub4", "sub5",
}

func dimensionCode(name string) byte {
	for code, known := range dimensionNames {
		if name == known {
			return byte(code)
		}
	}
	return 0
}

func appendDimensions(dst []byte, dimensions []Dimension) []byte {
	list := make([]byte, 0, 256)
	for _, d := range dimensions {
		code := dimensionCode(d.Name)
		list = append(list, code)
		if code == 0 {
			list = record.AppendString(list, d.Name)
		}
		list = record.AppendString(list, d.Value)
	}
	return record.AppendBytes(dst, list)
}

func appendStrings(dst []byte, texts []string) []byte {
	list := make([]byte, 0, 128)
	for _, s := range texts {
		list = record.AppendString(list, s)
	}
	return record.AppendBytes(dst, list)
}

// eachString iterates over the contents of a list that appendStrings wrote.
func eachString(list []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for d := record.Decode(list); len(d.Rest()) > 0; {
			if !yield(d.Bytes("text")) {
				return
			}
		}
	}
}

func decodeStrings(list []byte) (texts []string) {
	for s := range eachString(list) {
		texts = append(texts, string(s))
	}
	return texts
}

// A packedVersion is an encoded version, parsed only as far as reports need it.
type packedVersion struct {
	flags, offset, seq uint64
	units              uint64 // the payout is units / 10^scale
	scale              uint8
	currency           [3]byte
	commission         packedAmount // zero if the version earns none
	details            []byte
}

// A packedAmount is an amount of money whose value is units / 10^scale.
type packedAmount struct {
	units    uint64
	scale    uint8
	currency [3]byte
}

func appendAmount(dst []byte, amount money.Amount, currency string) []byte {
	whole, fraction, _ := strings.Cut(string(amount), ".")
	units, _ := strconv.ParseUint(whole+fraction, 10, 64) // An Amount has at most 18 digits.
	return append(append(binary.AppendUvarint(dst, units), byte(len(fraction))), currency...)
}

func (a *packedAmount) read(d *record.Decoder) {
	a.units = d.Uvarint("amount")
	if b := d.Take(4, "currency"); b != nil {
		a.scale, a.currency = b[0], [3]byte(b[1:])
	}
	if a.units >= 1e18 || a.scale >= 18 {
		d.Fail("amount")
	}
}

func formatAmount(units uint64, scale uint8) money.Amount {
	text := strconv.FormatUint(units, 10)
	if scale := int(scale); scale > 0 {
		text = strings.Repeat("0", max(scale+1-len(text), 0)) + text
		text = text[:len(text)-scale] + "." + text[len(text)-scale:]
	}
	return money.Amount(text)
}

func (v *packedVersion) read(d *record.Decoder) {
	v.flags = d.Uvarint("flags")
	v.offset = d.Uvarint("time")
	v.units = d.Uvarint("payout")
	if b := d.Take(4, "currency"); b != nil {
		v.scale, v.currency = b[0], [3]byte(b[1:])
	}
	v.seq, v.commission = d.Uvarint("version"), (packedAmount{})
	if v.flags&flagEarns != 0 {
		v.commission.read(d)
	}
	v.details = nil
	if v.flags&flagDetails != 0 {
		v.details = d.Bytes("details")
	}
	if v.flags >= versionFlagsEnd || v.flags&3 == 0 || v.units >= 1e18 || v.scale >= 18 {
		d.Fail("version")
	}
}

// state is like [EntryVersion.state]. It returns 0 for the zero packedVersion.
func (v *packedVersion) state() Status {
	if v.flags&flagWithdrawn != 0 {
		return 0
	}
	return Status(v.flags & 3)
}

func (v *EntryVersion) append(dst []byte, id EntryID) []byte {
	rejected := v.Rejection.Reason != 0
	hasDetails := rejected || v.Author != "" || v.Import != 0 || v.Refund != "" || v.RefundID != "" || len(v.Corrections) > 0
	dst = binary.AppendUvarint(dst, uint64(v.Status)|uint64(v.Source&3)<<2|flagIf(v.Source == SourceStore, flagFromStore)|flagIf(v.Estimated, flagEstimated)|
		flagIf(v.Withdrawn, flagWithdrawn)|flagIf(hasDetails, flagDetails)|flagIf(v.Confirmed, flagConfirmed)|flagIf(v.Commission != "", flagEarns)|
		flagIf(rejected, flagRejection))
	dst = binary.AppendUvarint(dst, uint64(max(v.Time.UnixMicro()-id.micros(), 0)))
	dst = binary.AppendUvarint(appendAmount(dst, v.Payout, v.Currency), v.Seq)
	if v.Commission != "" {
		dst = appendAmount(dst, v.Commission, v.CommissionCurrency)
	}
	if !hasDetails {
		return dst
	}
	details := binary.AppendUvarint(record.AppendString(nil, v.Author), v.Import)
	details = record.AppendString(record.AppendString(details, string(v.Refund)), v.RefundID)
	if rejected {
		details = record.AppendString(append(details, byte(v.Rejection.Reason)), string(v.Rejection.Revenue))
	}
	if len(v.Corrections) > 0 {
		details = appendCorrections(details, v.Corrections)
	}
	return record.AppendBytes(dst, details)
}

func (v *packedVersion) unpack(id EntryID) (EntryVersion, error) {
	full := EntryVersion{
		Version: Version{Status: Status(v.flags & 3), Payout: formatAmount(v.units, v.scale), Currency: string(v.currency[:])},
		Seq:     v.seq, Time: time.UnixMicro(id.micros() + int64(v.offset)).UTC(), Source: Source(v.flags >> 2 & 3),
		Estimated: v.flags&flagEstimated != 0, Withdrawn: v.flags&flagWithdrawn != 0, Confirmed: v.flags&flagConfirmed != 0,
	}
	if v.flags&flagFromStore != 0 {
		full.Source = SourceStore
	}
	if c := &v.commission; v.flags&flagEarns != 0 {
		full.Commission, full.CommissionCurrency = formatAmount(c.units, c.scale), string(c.currency[:])
	}
	if v.flags&flagDetails == 0 {
		return full, nil
	}
	d := record.Decode(v.details)
	full.Author, full.Import = d.String("author"), d.Uvarint("import")
	full.Refund, full.RefundID = money.Amount(d.String("refund")), d.String("refund id")
	if v.flags&flagRejection != 0 {
		full.Rejection = readRejection(&d)
	}
	if len(d.Rest()) > 0 {
		full.Corrections = readCorrections(&d)
	}
	return full, d.Done()
}

func (e *Entry) append(dst []byte) []byte {
	flags := uint64(e.Current().state())<<2 | flagIf(e.Erased, flagErased) | flagIf(e.carried, flagCarried) |
		flagIf(e.Commission != nil || !e.FirstOrder.IsZero(), flagCommission) | flagIf(e.Order.Store != "", flagOrder) |
		flagIf(IsCouponID(e.ClickID), flagNoClick) | flagIf(!e.FirstOrder.IsZero(), flagRenewal)
	dst = appendHead(dst, flags, e.Link, e.Tags, &e.Attribution)
	versions := make([]byte, 0, 128)
	for i := range e.Versions {
		versions = e.Versions[i].append(versions, e.ID)
	}
	dst = appendStrings(record.AppendBytes(dst, versions), e.orderIDs())
	dst = record.AppendTime(record.AppendString(dst, e.ClickID), e.Clicked)
	dst = record.AppendString(record.AppendString(dst, e.Domain), e.Slug)
	if flags&flagCommission != 0 {
		dst = e.appendCommission(dst)
	}
	if flags&flagOrder != 0 {
		dst = e.Order.append(dst)
	}
	return dst
}

// orderIDs returns the transaction ID, followed by the aliases.
func (e *Entry) orderIDs() []string { return append([]string{e.TxID}, e.Aliases...) }

// A packedEntry is an encoded entry whose lists have not been parsed. Its slices alias the record.
type packedEntry struct {
	id EntryID
	head
	versions, orderIDs, rest []byte
}

// unseal verifies and parses a record of LedgerBucket.
func (p *packedEntry) unseal(key, value []byte) error {
	body, err := record.Unseal(key, value)
	if err != nil {
		return err
	}
	return p.parse(key, body)
}

func (p *packedEntry) parse(key, body []byte) error {
	if len(key) != len(p.id) {
		return fmt.Errorf("%w: key %x in the ledger", record.ErrCorrupt, key)
	}
	d := record.Decode(body)
	p.id = EntryID(key)
	p.read(&d)
	p.versions, p.orderIDs = d.Bytes("versions"), d.Bytes("transaction")
	p.rest = d.Rest()
	if len(p.versions) == 0 || len(p.orderIDs) == 0 {
		d.Fail("versions")
	}
	return p.wrap(d.Err())
}

func (p *packedEntry) wrap(err error) error {
	if err != nil {
		return fmt.Errorf("decode ledger entry %v: %w", p.id, err)
	}
	return nil
}

func (p *packedEntry) unpack() (*Entry, error) {
	d, ids := record.Decode(p.rest), decodeStrings(p.orderIDs)
	e := &Entry{
		ID: p.id, TxID: ids[0], Link: p.link, Tags: decodeStrings(p.tags), Attribution: p.attribution(&d),
		Erased: p.flags&flagErased != 0, carried: p.flags&flagCarried != 0,
		ClickID: d.String("click id"), Clicked: d.Time("time of the click"), Domain: d.String("domain"), Slug: d.String("slug"),
	}
	if p.flags&flagCommission != 0 {
		e.readCommission(&d)
	}
	if p.flags&flagOrder != 0 {
		e.Order = readOrder(&d)
	}
	if len(ids) > 1 {
		e.Aliases = ids[1:]
	}
	for list := record.Decode(p.versions); len(list.Rest()) > 0; {
		var packed packedVersion
		packed.read(&list)
		if list.Err() != nil {
			return nil, p.wrap(list.Err())
		}
		v, err := packed.unpack(p.id)
		if err != nil {
			return nil, p.wrap(err)
		}
		e.Versions = append(e.Versions, v)
	}
	return e, p.wrap(d.Done())
}

// storeName returns the Order.Store of the entry without unpacking it.
func (p *packedEntry) storeName() []byte {
	if p.flags&flagOrder == 0 {
		return nil
	}
	d := record.Decode(p.rest)
	_ = d.Bytes("click id")
	_ = d.Time("time of the click")
	_ = d.Bytes("domain")
	_ = d.Bytes("slug")
	if p.flags&flagCommission != 0 {
		new(Entry).readCommission(&d)
	}
	return d.Bytes("store")
}

// inReview is like [Entry.InReview]. It returns true for a malformed entry, so that the caller gets the
// error when it unpacks the entry.
func (p *packedEntry) inReview() bool {
	if p.flags < flagDoubts && (p.flags&flagInvalid == 0 || p.flags&flagCommission == 0) {
		return false
	}
	e, err := p.unpack()
	return err != nil || e.InReview()
}

// CheckEntry returns an error if key and body are not a valid record of LedgerBucket.
func CheckEntry(key, body []byte) error {
	var p packedEntry
	if err := p.parse(key, body); err != nil {
		return err
	}
	_, err := p.unpack()
	return err
}
