package click

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"math"
	"slices"
	"strconv"
	"time"
)

// A Conversion records a lead or sale that resulted from a click. A conversion can be reported
// several times. The first report creates version 1, and each report that changes the conversion
// creates a new version with its own record.
//
// All versions of a conversion have the same ClickID and TxID, and Seq is the version number. Each
// version supersedes the previous one, whose values are repeated in the Previous fields. To
// maintain a total, subtract the previous values and add the current ones.
type Conversion struct {
	ID      string    // identifies this version; see [ConversionID]
	Time    time.Time // when this version was reported
	ClickID string
	Domain  string // domain of the clicked link; empty if no longer known
	Slug    string // slug of the clicked link; empty if no longer known

	TxID     string // the advertiser's transaction ID; may be empty
	Status   string // lead, sale or rejected
	Payout   string // decimal amount, such as "12.50"
	Currency string // ISO 4217 code
	Seq      uint64

	// The Previous fields hold the values of the previous version. They are empty in the first
	// version.
	PreviousStatus   string
	PreviousPayout   string
	PreviousCurrency string

	// SinceClick is the time from the click to the report, in whole milliseconds. It is 0 if
	// unknown, which happens when the time in the click ID is ahead of the clock.
	SinceClick time.Duration
	Verdict    Verdict
	Score      int
	Reasons    []string

	Origin *Origin // details of the click; nil if unknown
	Credit Credit
}

// A Credit holds what the ledger knew about a version of a conversion when its record was written. It
// is zero unless the conversion is the order of a store or earns a commission.
type Credit struct {
	Store, OrderNumber string
	Coupon             string // the coupon for which a partner was credited
	// Commission is what the partner earns as of this version, or "" for nothing.
	Commission, CommissionCurrency string
}

// MaxTxID is the maximum length of [Conversion.TxID] in bytes.
const MaxTxID = 128

// Bitmap bits for the optional fields of a conversion.
const (
	conversionDomain uint32 = 1 << iota
	conversionSlug
	conversionTxID
	conversionPrevious
	conversionSince
	conversionScore
	conversionReasons
	conversionOrigin
	conversionErased // personal data was erased and the record is padded with zeros
	conversionCredit

	conversionFields = conversionCredit<<1 - 1
)

// conversionSize is the size of a conversion's fixed part: the common header, the bitmap and the
// verdict.
const conversionSize = headSize + 4 + 1

const (
	maxStatus   = 16
	maxPayout   = 32
	maxCurrency = 8
	maxStore    = 64
	maxCoupon   = 128
)

// ConversionID returns the 26-character ID for this version of the conversion. It ignores c.ID. The
// ID is a hash of ClickID, TxID, Seq, Status, Payout, Currency and the Previous fields, so
// duplicate records have the same ID. After a cluster is restored from a backup, two different
// versions can have the same Seq, but their IDs still differ.
func ConversionID(c *Conversion) string {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 256), c.Seq)
	for _, text := range []string{
		c.ClickID, c.TxID, c.Status, c.Payout, c.Currency, c.PreviousStatus, c.PreviousPayout, c.PreviousCurrency,
	} {
		b = append(append(b, text...), 0) // the fields contain no NUL bytes
	}
	sum := sha256.Sum256(b)
	return conversionIDEncoding.EncodeToString(sum[:16])
}

var conversionIDEncoding = base32.NewEncoding(base32hex).WithPadding(base32.NoPadding)

// AppendConversion appends the binary form of c to dst and returns the extended slice. The record
// is at most [MaxRecord] bytes long. Strings that exceed their limit are truncated.
func AppendConversion(dst []byte, c *Conversion) []byte {
	start := len(dst)
	dst = appendHead(dst, TypeConversion, c.Time)
	dst = append(dst, 0, 0, 0, 0, byte(c.Verdict))
	e := encoder{dst: dst}
	e.text(c.ID, maxID)
	e.text(c.ClickID, maxID)
	e.text(c.Status, maxStatus)
	e.text(c.Payout, maxPayout)
	e.text(c.Currency, maxCurrency)
	e.dst = binary.AppendUvarint(e.dst, c.Seq)
	e.string(conversionDomain, c.Domain, maxDomain, 0)
	e.string(conversionSlug, c.Slug, maxSlug, 0)
	e.string(conversionTxID, c.TxID, MaxTxID, 0)
	if c.PreviousStatus != "" {
		e.has |= conversionPrevious
		e.text(c.PreviousStatus, maxStatus)
		e.text(c.PreviousPayout, maxPayout)
		e.text(c.PreviousCurrency, maxCurrency)
	}
	e.uint(conversionSince, uint64(max(c.SinceClick.Milliseconds(), 0)))
	e.uint(conversionScore, uint64(max(c.Score, 0)))
	e.reasons(c.Reasons)
	if e.has&hasReasons != 0 {
		e.has = e.has&^hasReasons | conversionReasons
	}
	if c.Origin != nil {
		e.bytes(conversionOrigin, c.Origin.Append(make([]byte, 0, 256)), maxOrigin, 0)
	}
	if v := &c.Credit; *v != (Credit{}) {
		e.has |= conversionCredit
		e.text(v.Store, maxStore)
		e.text(v.OrderNumber, MaxTxID)
		e.text(v.Coupon, maxCoupon)
		e.text(v.Commission, maxPayout)
		e.text(v.CommissionCurrency, maxCurrency)
	}
	binary.LittleEndian.PutUint32(e.dst[start+headSize:], e.has)
	return e.dst
}

// text appends a required string field, which has no bit in the bitmap.
func (e *encoder) text(s string, limit int) {
	e.dst = appendLimited(e.dst, s, limit)
}

// DecodeConversion decodes the binary form of a conversion. Any error wraps [ErrCorrupt].
func DecodeConversion(b []byte) (Conversion, error) {
	at, err := decodeHead(b, TypeConversion, conversionSize)
	if err != nil {
		return Conversion{}, err
	}
	c := Conversion{Time: at, Verdict: Verdict(b[conversionSize-1])}
	if int(c.Verdict) >= len(verdictNames) {
		return Conversion{}, corrupt("verdict %d", c.Verdict)
	}
	has := binary.LittleEndian.Uint32(b[headSize:])
	d := decoder{rest: b[conversionSize:], has: has}
	text := func() string { return string(d.take(d.uvarint())) }
	c.ID, c.ClickID = text(), text()
	c.Status, c.Payout, c.Currency = text(), text(), text()
	c.Seq = d.uvarint()
	c.Domain, c.Slug = d.string(conversionDomain, ""), d.string(conversionSlug, "")
	c.TxID = d.string(conversionTxID, "")
	if has&conversionPrevious != 0 {
		c.PreviousStatus, c.PreviousPayout, c.PreviousCurrency = text(), text(), text()
	}
	c.SinceClick = time.Duration(d.uint(conversionSince, math.MaxInt64/uint64(time.Millisecond))) * time.Millisecond
	c.Score = int(d.uint(conversionScore, math.MaxInt))
	if has&conversionReasons != 0 {
		d.has |= hasReasons
		c.Reasons = d.reasons(nil)
	}
	if has&conversionOrigin != 0 {
		o, err := DecodeOrigin(slices.Clone(d.take(d.uvarint())))
		if err != nil {
			return Conversion{}, err
		}
		c.Origin = &o
	}
	if has&conversionCredit != 0 {
		c.Credit = Credit{Store: text(), OrderNumber: text(), Coupon: text(), Commission: text(), CommissionCurrency: text()}
	}
	if d.bad || len(d.rest) > 0 && has&^conversionFields == 0 && has&conversionErased == 0 {
		return Conversion{}, corrupt("a field is longer than its record, or bytes are left over")
	}
	return c, nil
}

// AppendJSON appends c to dst as a JSON object, without a trailing newline. Unknown strings are
// written as "" and unknown numbers as 0; "seconds_since_click" is 0 only if it is unknown. The
// "previous_" fields are null in the first version. The fields of a zero [Credit] are omitted.
func (c *Conversion) AppendJSON(dst []byte, node string, offset uint64) []byte {
	schema, credited := conversionSchema, c.Credit != Credit{}
	if credited {
		schema = creditSchema
	}
	dst = append(append(append(dst, `{"schema":`...), schema...), `,"type":"conversion","id":`...)
	dst = appendString(dst, c.ID)
	dst = appendCommonFields(dst, node, offset, c.Time)
	dst = appendString(append(dst, `,"click_id":`...), c.ClickID)
	dst = appendString(append(dst, `,"domain":`...), c.Domain)
	dst = appendString(append(dst, `,"slug":`...), c.Slug)
	dst = appendString(append(dst, `,"txid":`...), c.TxID)
	dst = appendString(append(dst, `,"status":`...), c.Status)
	first := c.PreviousStatus == ""
	dst = appendNullable(append(dst, `,"previous_status":`...), first, c.PreviousStatus)
	dst = strconv.AppendUint(append(dst, `,"seq":`...), c.Seq, 10)
	dst = appendString(append(dst, `,"payout":`...), c.Payout)
	dst = appendString(append(dst, `,"currency":`...), c.Currency)
	dst = appendNullable(append(dst, `,"previous_payout":`...), first, c.PreviousPayout)
	dst = appendNullable(append(dst, `,"previous_currency":`...), first, c.PreviousCurrency)
	dst = strconv.AppendInt(append(dst, `,"seconds_since_click":`...), c.seconds(), 10)
	dst = append(append(dst, `,"verdict":"`...), c.Verdict.String()...)
	dst = strconv.AppendInt(append(dst, `","score":`...), int64(c.Score), 10)
	dst = appendReasons(append(dst, `,"reasons":`...), c.Reasons)
	dst = appendOriginJSON(dst, c.Origin)
	if credited {
		dst = c.Credit.appendJSON(dst)
	}
	return append(dst, '}')
}

func (c *Credit) appendJSON(dst []byte) []byte {
	dst = appendString(append(dst, `,"store":`...), c.Store)
	dst = appendString(append(dst, `,"order_number":`...), c.OrderNumber)
	dst = appendString(append(dst, `,"coupon":`...), c.Coupon)
	dst = appendNullable(append(dst, `,"commission":`...), c.Commission == "", c.Commission)
	return appendNullable(append(dst, `,"commission_currency":`...), c.Commission == "", c.CommissionCurrency)
}

// seconds returns SinceClick in whole seconds. The result is 0 if SinceClick is unknown, and
// otherwise at least 1.
func (c *Conversion) seconds() int64 {
	if c.SinceClick <= 0 {
		return 0
	}
	return max(int64(c.SinceClick/time.Second), 1)
}

// appendNullable appends null if isNull is set, and otherwise s as a JSON string.
func appendNullable(dst []byte, isNull bool, s string) []byte {
	if isNull {
		return append(dst, "null"...)
	}
	return appendString(dst, s)
}
