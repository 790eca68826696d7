package conversions

import (
	"cmp"
	"encoding/base32"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"turnout/internal/record"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
)

// Details holds the fields of a [Conversion] that only the ledger uses. They are not part of a
// [Pending].
type Details struct {
	Source  Source
	Author  string   // name of the user who entered or imported the conversion, at most 255 bytes
	Import  uint64   // ID of the import, or 0
	Aliases []string // other IDs of the conversion; they are added even if the report is a duplicate
	Tags    []string // the tags of the click's link; see [Entry]
	// attribution is set if the click was found before the conversion was proposed. See [Attributor].
	attribution Attribution
	link        uint64 // number of the link, if the click ID is a placeholder; see [Conversion.Credit]

	// Refund is true if Payout is an amount that was paid back. Status must be Rejected. If the amount
	// is less than the conversion's payout, it reduces the payout instead of canceling the conversion.
	Refund   bool
	RefundID string // distinguishes refunds of the same amount; may be empty
	// DefaultCurrency is true if the sender named no currency. A refund is then in the currency of the
	// conversion.
	DefaultCurrency bool
	// NewTxIDName is true if TxID was sent under a name that the first release ignored, such as
	// order_id. An earlier version of the conversion may then be stored without a transaction ID.
	NewTxIDName bool
	Withdrawn   bool   // see [EntryVersion]; Status must be Rejected
	Reason      Reason // why a person has rejected the conversion, or 0; Status must be Rejected
}

// Credit assigns a new conversion that has no click to a partner and a link. partner may be empty, and l
// may be nil. The click ID must be a result of [CouponID].
func (c *Conversion) Credit(partner string, l *link.Link) {
	c.attribution = (Attribution{Click: ClickKnown, Partner: partner})
	if l != nil {
		c.link = l.Number
		c.Domain = l.Domain
		c.Slug = l.Slug
		c.Tags = l.Tags
	}
}

func (c *Conversion) validateDetails() error {
	badID := func(id string) bool { return len(id) > MaxTxID || !printable(id) }
	switch {
	case c.Source > SourceManual:
		return fmt.Errorf("source %d is unknown", c.Source)
	case len(c.Author) > record.MaxName:
		return fmt.Errorf("author of %d bytes is longer than %d", len(c.Author), record.MaxName)
	case len(c.Aliases) > MaxAliases || slices.ContainsFunc(c.Aliases, badID) || badID(c.RefundID):
		return fmt.Errorf("there are more than %d other IDs, or one is longer than %d bytes or is not text", MaxAliases, MaxTxID)
	case len(c.Tags) > link.MaxTags || slices.ContainsFunc(c.Tags, func(tag string) bool { return len(tag) > record.MaxName }):
		return errors.New("tags are too many or too long")
	case !c.Reason.Valid():
		return fmt.Errorf("reason %d is unknown", c.Reason)
	case (c.Refund || c.Withdrawn || c.Reason != 0) && c.Status != Rejected:
		return fmt.Errorf("a refund, withdrawal or rejection has the status %v", c.Status)
	}
	return nil
}

// entryVersion returns the version that c reports, without a sequence number.
func (c *Conversion) entryVersion() EntryVersion {
	v := EntryVersion{
		Version: Version{Status: c.Status, Payout: c.Payout, Currency: c.Currency},
		Time:    c.Reported, Source: c.Source, Author: c.Author, Import: c.Import, Withdrawn: c.Withdrawn,
	}
	if c.Reason != 0 {
		v.Rejection = Rejection{Reason: c.Reason, Revenue: "0"}
	}
	if c.Refund && !c.Payout.IsZero() {
		v.Refund, v.RefundID = c.Payout, c.RefundID
	}
	return v
}

// Flags in the encoding of Details. The lowest two bits hold the Source.
const (
	detailRefund = 1 << (2 + iota)
	detailDefaultCurrency
	detailNewTxIDName
	detailWithdrawn
	detailAttribution
	detailLink
	detailReason
	detailFlagsEnd
)

func (v *Details) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(v.Source)|flagIf(v.Refund, detailRefund)|flagIf(v.DefaultCurrency, detailDefaultCurrency)|
		flagIf(v.NewTxIDName, detailNewTxIDName)|flagIf(v.Withdrawn, detailWithdrawn)|flagIf(v.attribution.Click != ClickUnknown, detailAttribution)|
		flagIf(v.link != 0, detailLink)|flagIf(v.Reason != 0, detailReason))
	if v.Reason != 0 {
		dst = append(dst, byte(v.Reason))
	}
	if v.link != 0 {
		dst = binary.AppendUvarint(dst, v.link)
	}
	if v.attribution.Click != ClickUnknown {
		dst = appendHead(dst, 0, 0, nil, &v.attribution)
	}
	dst = binary.AppendUvarint(record.AppendString(dst, v.Author), v.Import)
	return record.AppendString(appendStrings(appendStrings(dst, v.Aliases), v.Tags), v.RefundID)
}

// details reads the Details of c.
func (d *decoder) details(c *Conversion) {
	flags := d.Uvarint("flags")
	var reason Reason
	if flags&detailReason != 0 {
		reason = readReason(d.Decoder)
	}
	var number uint64
	if flags&detailLink != 0 {
		if number = d.Uvarint("link number"); number == 0 {
			d.Fail("link number")
		}
	}
	var attribution Attribution
	if flags&detailAttribution != 0 {
		var h head
		h.read(d.Decoder)
		attribution = h.attribution(d.Decoder)
	}
	c.Details = Details{
		attribution: attribution, link: number, Reason: reason,
		Source: Source(flags & 3), Refund: flags&detailRefund != 0, DefaultCurrency: flags&detailDefaultCurrency != 0,
		NewTxIDName: flags&detailNewTxIDName != 0, Withdrawn: flags&detailWithdrawn != 0,
		Author: d.String("author"), Import: d.Uvarint("import"),
		Aliases: decodeStrings(d.Bytes("aliases")), Tags: decodeStrings(d.Bytes("tags")), RefundID: d.String("refund id"),
	}
	if flags >= detailFlagsEnd || c.validateDetails() != nil {
		d.Fail("details of a conversion")
	}
}

// Book is like [Convert], but includes the [Details] of each conversion. It replaces Convert once the
// ledger exists.
type Book struct{ Convert }

// AppendBody implements [module.Command].
func (c Book) AppendBody(dst []byte) []byte {
	dst = c.Convert.AppendBody(dst)
	for i := range c.Items {
		dst = c.Items[i].Details.append(dst)
	}
	return dst
}

// Level implements the optional method of [module.Command].
func (c Book) Level() (need uint64) {
	for i := range c.Items {
		need = max(need, c.Items[i].attribution.level())
	}
	return need
}

// DecodeBook decodes a command written by [Book.AppendBody].
func DecodeBook(from *record.Decoder) (Book, error) {
	d := &decoder{from}
	c := Book{d.convert()}
	for i := range c.Items {
		d.details(&c.Items[i])
	}
	return c, d.Done()
}

// Apply is like [Convert.Apply].
func (c Book) Apply(store *Conversions, tx *module.Tx, at module.Stamp) (module.Result, error) {
	return c.Convert.Apply(store, tx, at)
}

// resolve returns the current version of the conversion that item reports, or nil if it is new. If
// item refers to the conversion by another ID, resolve sets item.TxID to the conversion's own.
func (l *ledgerTx) resolve(item *Conversion) (*storedVersion, error) {
	stored, txID, err := l.lookUp(item.ClickID, item.TxID)
	item.TxID = txID
	if stored != nil || err != nil || !item.NewTxIDName {
		return stored, err
	}
	// The first release booked this sender's conversions without their order number.
	if stored, err = readCurrent(l.versions, item.ClickID, ""); stored == nil || err != nil || len(stored.recent) > 0 {
		return nil, err
	}
	if e, err := l.entry(stored.entry); err != nil || e != nil && (e.Current().Source != SourceUnknown || len(e.Aliases) > 0) {
		return nil, err
	}
	// A sale with another amount is more likely to be a second order than a correction.
	if stored.Status != Lead && item.Status != Rejected && stored.Payout.Compare(item.Payout) != 0 {
		return nil, nil
	}
	item.TxID, item.Aliases = "", append([]string{item.TxID}, item.Aliases...)
	return stored, nil
}

// edit returns the stored entry of a conversion, which may be nil, and a copy to change. stored is the
// conversion's record in Bucket, or nil. If there is no entry yet, the copy has the version in stored,
// if any.
func (l *ledgerTx) edit(c *Conversion, stored *storedVersion) (old, e *Entry, err error) {
	if stored != nil && !stored.entry.isZero() {
		if old, err = l.entry(stored.entry); err != nil {
			return nil, nil, err
		}
	}
	if old != nil {
		return old, old.clone(), nil
	}
	e = &Entry{ClickID: c.ClickID, Clicked: c.Clicked, TxID: c.TxID, Link: cmp.Or(c.link, LinkNumber(c.ClickID)), Domain: c.Domain, Slug: c.Slug, Tags: c.Tags}
	if stored != nil {
		e.setVersion(EntryVersion{Version: stored.Version, Seq: stored.seq, Estimated: true})
	}
	return nil, e, nil
}

var clickIDEncoding = base32.NewEncoding("0123456789abcdefghijklmnopqrstuv")

// LinkNumber returns the link number in a signed click ID, and 0 for any other text. The number is in
// bytes 11 to 15 of the ID; see package clicklog/click, which the store must not import.
func LinkNumber(clickID string) uint64 {
	var id [maxClickID * 5 / 8]byte
	if len(clickID) != maxClickID {
		return 0
	}
	if _, err := clickIDEncoding.Decode(id[:], []byte(clickID)); err != nil {
		return 0
	}
	return binary.BigEndian.Uint64(id[11:]) >> 24
}

// store stores e in place of old, and makes the conversion's record in Bucket match it. stored is the
// previous record, or nil; it supplies the list of recent sales.
func (l *ledgerTx) store(old, e *Entry, stored *storedVersion) error {
	if err := l.put(old, e); err != nil {
		return err
	}
	next := storedVersion{clicked: e.Clicked, seq: e.Current().Seq, Version: e.Current().Version, entry: e.ID}
	if stored != nil {
		next.recent = stored.recent
	}
	l.buf = next.append(l.buf[:0])
	return l.tx.Put(l.versions, versionKey(e.ClickID, e.TxID), l.buf)
}

// book enters the report in p into the ledger, and sets the status and amount in p to those of the
// resulting version. prev is the conversion's record in Bucket, or nil. If p is a running total of
// sales, recent lists the latest of them.
func (l *ledgerTx) book(p *Pending, prev *storedVersion, recent []recentSale) (Result, error) {
	old, e, err := l.edit(&p.Conversion, prev)
	if err != nil {
		return Result{}, err
	}
	if prev == nil {
		e.Attribution = p.attribution
	}
	changed := e.addAliases(p.Aliases)
	v, outcome := p.entryVersion(), Booked
	switch {
	case prev == nil:
	case recent == nil:
		v, outcome = e.Next(&p.Conversion)
	case prev.Equal(&v.Version):
		outcome = Duplicate
	}
	if outcome != Booked {
		if current := e.Current(); outcome == Duplicate && p.Source == SourcePostback && current.Source == SourceImport && !current.Confirmed {
			current.Confirmed, changed = true, true
		}
		if changed && outcome == Duplicate {
			err = l.store(old, e, prev)
		}
		return Result{Outcome: outcome, Seq: prev.seq}, err
	}
	v.Seq = 1
	if prev != nil {
		v.Seq = prev.seq + 1
		if v.Refund != "" && v.Status != Rejected {
			recent = prev.recent // A repeat of a sale in the total is still a duplicate.
		}
	}
	e.setVersion(v)
	p.Status = v.Status
	p.Payout = v.Payout
	p.Currency = v.Currency
	return Result{Outcome: Booked, Seq: v.Seq}, l.store(old, e, &storedVersion{recent: recent})
}
