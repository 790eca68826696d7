package conversions

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"time"

	"turnout/internal/money"
)

// An Entry is the ledger's record of one conversion.
type Entry struct {
	ID      EntryID
	ClickID string
	Clicked time.Time
	TxID    string
	Aliases []string // other order or transaction IDs of the conversion
	Order   Order

	// Link is the number of the clicked link. Domain and Slug name the link as it was when the
	// conversion was first reported, and are empty if it had been deleted. Tags are those at the click, as
	// far as they are known.
	Link         uint64
	Domain, Slug string
	Tags         []string

	Attribution
	// Erased is true if the click's personal data was removed. The entry can still be attributed, so
	// that it finds its partner; lookups of an erased click return no personal data.
	Erased bool

	// Versions lists the versions, oldest first. It is never empty. Sequence numbers can be missing
	// if the conversion is older than the ledger, or has more than [MaxVersions] versions.
	Versions []EntryVersion

	// FirstOrder is set if the conversion renews a subscription. It is the time of the first order.
	FirstOrder time.Time
	// Commission is nil unless the conversion has been a sale of a partner with a commission. It is
	// set when the entry is stored, and is shared between copies of the entry.
	Commission *Commission

	// carried is true if the money of the estimated versions is already part of a [Carryover].
	carried bool
}

// An EntryID identifies an [Entry]. It consists of the time of the first version in Unix
// microseconds and a serial number, both big endian, so IDs sort by time. An ID changes only if the
// migration finds out when a conversion was really reported.
type EntryID [12]byte

func newEntryID(at time.Time, serial uint32) (id EntryID) {
	binary.BigEndian.PutUint64(id[:], uint64(max(at.UnixMicro(), 0)))
	binary.BigEndian.PutUint32(id[8:], serial)
	return id
}

// String returns id in hexadecimal.
func (id EntryID) String() string { return hex.EncodeToString(id[:]) }

func (id EntryID) isZero() bool { return id == EntryID{} }

func (id EntryID) micros() int64 { return int64(binary.BigEndian.Uint64(id[:])) }

func (id EntryID) serial() uint32 { return binary.BigEndian.Uint32(id[8:]) }

func (id EntryID) compare(o EntryID) int { return bytes.Compare(id[:], o[:]) }

// An Attribution holds what reports need to know about a conversion's click. It applies to all
// versions of the conversion.
type Attribution struct {
	Click      ClickState
	Invalid    bool        // the click's fraud verdict was "invalid"
	Partner    string      // the partner that is credited, if any
	Dimensions []Dimension // dimensions with an empty value are omitted
	// ByCoupon is true if the click isn't Partner's, who was credited for a coupon or by a person instead.
	ByCoupon bool
	// Assigned is true if a person has chosen Partner; see [Assign].
	Assigned bool
	Doubts   Doubts
}

// A Dimension is an attribute of a click that reports can group and filter by.
type Dimension struct{ Name, Value string }

// Dimension returns the value of the named dimension, or "" if it has none.
func (a *Attribution) Dimension(name string) string {
	for _, d := range a.Dimensions {
		if d.Name == name {
			return d.Value
		}
	}
	return ""
}

// A ClickState specifies how much is known about a conversion's click.
type ClickState uint8

// The values of ClickState are stored on disk, and must not change.
const (
	ClickUnknown ClickState = iota // no dimension is known
	ClickShort                     // the device, OS, browser, language and referrer were not stored
	ClickKnown                     // all dimensions are known
)

// Knows reports whether the named dimension is known for a click in state s.
func (s ClickState) Knows(dimension string) bool {
	return s == ClickKnown || s == ClickShort && !slices.Contains([]string{"device", "os", "browser", "language", "referrer"}, dimension)
}

// A Source specifies how a version was reported.
type Source uint8

// The values of Source are stored on disk, and must not change.
const (
	SourceUnknown Source = iota // the version was accepted before the ledger existed
	SourcePostback
	SourceImport
	SourceManual
	SourceStore // set only by [OrderTx]
)

var sourceNames = [...]string{"unknown", "postback", "import", "manual", "store"}

func (s Source) String() string { return sourceNames[s] }

// An EntryVersion is one version of a conversion in the ledger.
type EntryVersion struct {
	Version
	Seq uint64
	// Time is when the version was reported. It is never before the time of the preceding version.
	Time time.Time
	// Estimated is true if the version is older than the ledger and its time is unknown. Time is then
	// that of the preceding version, or of the click.
	Estimated bool

	Source Source
	Author string // name of the user who entered or imported the version
	Import uint64 // ID of the import that wrote the version, or 0
	// Confirmed is true if a postback has repeated this version after it was imported.
	Confirmed bool
	// Withdrawn is true if the version takes back a conversion that should not have been booked.
	// Sinks and partners see a rejection, but lists and reports omit the conversion.
	Withdrawn bool

	Refund   money.Amount // the amount of the refund that led to this version, or ""
	RefundID string
	// Corrections lists the amounts that were subtracted from Payout by an import, or because their
	// refunds arrived before the sale.
	Corrections []Correction
	Rejection   Rejection // zero unless a reason was reported; see [EntryVersion.Reason]

	// Commission is what the partner earns as of this version, or "" for nothing. It is calculated
	// when the entry is stored.
	Commission         money.Amount
	CommissionCurrency string
}

// Limits on an entry. They affect how commands are applied, so they must never change.
const (
	// MaxVersions is the number of versions that an entry keeps. Beyond that, the second oldest
	// version is dropped, and reports count its change at the time of the version after it.
	MaxVersions = 500
	// MaxAliases is the number of aliases that an entry keeps. Further aliases are ignored.
	MaxAliases = 8
)

// Current returns the latest version.
func (e *Entry) Current() *EntryVersion { return &e.Versions[len(e.Versions)-1] }

// Time returns when the conversion was first reported.
func (e *Entry) Time() time.Time { return e.Versions[0].Time }

// OrderNumber returns the transaction ID, or the first alias if the conversion was booked without a
// transaction ID.
func (e *Entry) OrderNumber() string {
	if e.TxID == "" && len(e.Aliases) > 0 {
		return e.Aliases[0]
	}
	return e.TxID
}

// Next returns the version that results when c is reported for e, without its sequence number. The
// outcome is [Booked], [Duplicate] or [WrongCurrency]. e is nil for a new conversion.
func (e *Entry) Next(c *Conversion) (EntryVersion, Outcome) {
	v := c.entryVersion()
	if e == nil {
		return v, Booked
	}
	current := e.Current()
	if c.DefaultCurrency {
		v.Currency = current.Currency
	}
	reduces := v.Refund != "" && current.Status != Rejected && !current.Payout.IsZero()
	switch {
	case v.Refund != "" && (slices.ContainsFunc(e.Versions, v.sameRefund) || e.beforeRefunds().hasCorrection(v.Refund)):
		return v, Duplicate
	case reduces && v.Currency != current.Currency && v.Refund.Compare(current.Payout) != 0:
		// A larger number in another currency can still be a partial refund.
		return v, WrongCurrency
	case reduces && v.Refund.Compare(current.Payout) < 0:
		v.Version = Version{Status: current.Status, Payout: current.Payout.Sub(v.Refund), Currency: current.Currency}
		return v, Booked
	case current.Equal(&v.Version) && current.Withdrawn == v.Withdrawn && (c.Reason == 0 || c.Reason == current.Reason()):
		return v, Duplicate
	case c.Source == SourceManual || v.Status == Rejected:
		return v, Booked
	}
	if refunds := e.earlyRefunds(v.Currency); len(refunds) > 0 {
		if sum := Uncorrected("0", refunds); sum.Compare(v.Payout) < 0 {
			v.Payout, v.Corrections = v.Payout.Sub(sum), refunds
		}
		return v, Booked
	}
	// A report of the amount before the partial refunds must not take the refunds back.
	gross := e.beforeRefunds()
	repeated := gross != current && gross.Payout.Compare(v.Payout) == 0 ||
		len(gross.Corrections) > 0 && current.Status != Rejected && Uncorrected(gross.Payout, gross.Corrections).Compare(v.Payout) == 0
	if repeated && gross.Currency == v.Currency {
		v.Payout = current.Payout
		if v.Status == current.Status {
			return v, Duplicate
		}
		v.Refund = "0" // The version changes only the status, so beforeRefunds must skip it.
	}
	return v, Booked
}

// earlyRefunds returns the distinct refunds that arrived before their sale. It returns nil unless all
// versions of e are refunds in the given currency.
func (e *Entry) earlyRefunds(currency string) (refunds []Correction) {
	for i := range e.Versions {
		v := &e.Versions[i]
		if v.Status != Rejected || v.Refund == "" || v.Currency != currency {
			return nil
		}
		if !slices.ContainsFunc(e.Versions[:i], v.equalRefund) {
			refunds = append(refunds, Correction{Amount: v.Refund})
		}
	}
	return refunds
}

// sameRefund reports whether w is a partial refund that v repeats.
func (v *EntryVersion) sameRefund(w EntryVersion) bool {
	return w.Refund != "" && w.Status != Rejected && v.equalRefund(w)
}

// equalRefund compares the refunds of v and w by ID if both have one, and otherwise by amount.
func (v *EntryVersion) equalRefund(w EntryVersion) bool {
	if v.RefundID != "" && w.RefundID != "" {
		return v.RefundID == w.RefundID
	}
	return v.Refund.Compare(w.Refund) == 0
}

// beforeRefunds returns the latest version that is not the result of a partial refund.
func (e *Entry) beforeRefunds() *EntryVersion {
	i := len(e.Versions) - 1
	for i > 0 && e.Versions[i].Refund != "" && e.Versions[i].Status != Rejected {
		i--
	}
	return &e.Versions[i]
}

// setVersion inserts v in the order of sequence numbers. If e already has that version, it is
// replaced only if it is estimated and v is not.
func (e *Entry) setVersion(v EntryVersion) {
	i := len(e.Versions)
	for i > 0 && e.Versions[i-1].Seq >= v.Seq {
		i--
	}
	switch {
	case i == len(e.Versions) || e.Versions[i].Seq != v.Seq:
		e.Versions = slices.Insert(e.Versions, i, v)
	case e.Versions[i].Estimated && !v.Estimated:
		e.Versions[i] = v
	}
	if len(e.Versions) > MaxVersions {
		e.Versions = slices.Delete(e.Versions, 1, 2)
	}
	// Estimate the unknown times, and keep the times in order even if the nodes' clocks differ.
	previous := e.Clicked
	for i := range e.Versions {
		v := &e.Versions[i]
		if v.Estimated || v.Time.Unix() <= 0 || i > 0 && v.Time.Before(previous) {
			v.Time = previous
		}
		previous = v.Time
	}
}

// addAliases adds the IDs that e does not have yet, and reports whether there were any.
func (e *Entry) addAliases(ids []string) (added bool) {
	for _, id := range ids {
		if id != "" && id != e.TxID && len(e.Aliases) < MaxAliases && !slices.Contains(e.Aliases, id) {
			e.Aliases, added = append(e.Aliases, id), true
		}
	}
	return added
}

// clone returns a copy of e whose versions and aliases can be changed without affecting e.
func (e *Entry) clone() *Entry {
	c := *e
	c.Versions, c.Aliases = slices.Clone(e.Versions), slices.Clone(e.Aliases)
	return &c
}
