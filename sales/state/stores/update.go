package stores

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/sales/state/conversions"
)

// An Update holds the facts in one event of a store. It must have an order, a payment or a
// subscription. The inbox of a node stores updates as JSON, so the field names must not change.
type Update struct {
	Store    string    `json:"store"`
	Received time.Time `json:"received"`

	Order    string    `json:"order,omitempty"` // the store's ID of the order, which becomes the transaction ID
	Placed   time.Time `json:"placed,omitzero"` // when the order was placed; zero if the event doesn't show it
	Snapshot Snapshot  `json:"snapshot,omitzero"`
	Payment  Payment   `json:"payment,omitzero"` // if Order is set too, the payment belongs to it

	Subscription string `json:"subscription,omitempty"` // a result of [HashID]
	Role         Role   `json:"role,omitempty"`
	Trash        Trash  `json:"trash,omitempty"`
	// Part is true if Order only repeats a part of another order. The update then has nothing else.
	Part bool `json:"part,omitempty"`
	// Parent is set if Order is an installment of that order. Part is then true too, for the levels that ignore
	// installments, but the update has a snapshot.
	Parent string `json:"parent,omitempty"`
	// Exchange is set if the snapshot is in the buyer's currency, and the event has the rate.
	Exchange Exchange `json:"exchange,omitzero"`
	// BoughtBy has the partners whose email address the buyer gave.
	BoughtBy conversions.PartnerSet `json:"bought_by,omitempty"`

	// Credit and Attribution are added just before the update is proposed. Attribution describes
	// Credit.Click. It is stored only in the ledger.
	Credit      Credit                  `json:"-"`
	Attribution conversions.Attribution `json:"-"`
}

// A Role is the relation of an order to its subscription.
type Role uint8

// The values of Role are stored on disk, and must not change.
const (
	// RoleOrigin is an order that may have started the subscription. The subscription gets the
	// credit that the order has at the time.
	RoleOrigin Role = iota
	// RoleParent is like RoleOrigin, but the subscription also gets a credit that arrives later.
	RoleParent
	// RoleFirst is the first payment of the subscription. It shares its credit in both directions.
	RoleFirst
	// RoleRenewal is a later payment. It inherits the credit of the subscription.
	RoleRenewal
)

// HashID returns the form in which the ID of a subscription or customer of a store is kept.
func HashID(store, id string) string {
	sum := sha256.Sum256([]byte(store + "\x00" + id))
	return hex.EncodeToString(sum[:hashLen/2])
}

// hashLen is the length of the result of HashID.
const hashLen = 24

// A Snapshot is the state of an order as one event reports it. The zero value means that the event
// has none.
type Snapshot struct {
	// Rank orders the snapshots of an order. The highest is the current one.
	Rank   int64              `json:"rank"`
	Status conversions.Status `json:"status"`
	Reason conversions.Reason `json:"reason,omitempty"` // why the order is rejected, if it is
	// Revenue is the price of the goods that the buyer has kept. It ignores money that went back without goods if
	// there are Details, the refunds of a Payment, and all refunds if the order is rejected.
	Revenue  money.Amount `json:"revenue"`
	Total    money.Amount `json:"total,omitempty"` // the price of all that the buyer has kept, with tax and shipping
	Currency string       `json:"currency"`
	Number   string       `json:"number,omitempty"` // the order number that people see

	Details `json:"details,omitzero"`
}

// compare returns a positive number if s supersedes t. Stores report times in seconds, so among
// snapshots of equal rank it prefers the snapshot from a later stage of the order.
func (s *Snapshot) compare(t *Snapshot) int {
	if s.Status == 0 || t.Status == 0 {
		return cmp.Compare(s.Status, t.Status)
	}
	// An event that is sent again after an upgrade has details, and so replaces the snapshot without them.
	if order := cmp.Or(cmp.Compare(s.Rank, t.Rank), cmp.Compare(min(s.Stage, 1), min(t.Stage, 1)), cmp.Compare(s.Status, t.Status)); order != 0 {
		return order
	}
	switch {
	case s.Canceled && !t.Canceled:
		return 1
	case t.Canceled && !s.Canceled:
		return -1
	}
	return cmp.Or(s.Refunded.Compare(t.Refunded), cmp.Compare(s.Stage, t.Stage), t.Due.Compare(s.Due), t.Revenue.Compare(s.Revenue),
		s.Total.Compare(t.Total), cmp.Compare(s.Currency, t.Currency), cmp.Compare(s.Number, t.Number), cmp.Compare(s.Reason, t.Reason),
		cmp.Compare(s.Coupons, t.Coupons), cmp.Compare(s.PaidAt, t.PaidAt), s.Withheld.Compare(t.Withheld))
}

// A Credit names the click and the coupon that led to an order. Either may be missing.
type Credit struct {
	Click   Click
	Coupon  string
	Partner string // the partner whose coupon it is
}

// A Click is a verified click. Its fields are those of a [conversions.Conversion].
type Click struct {
	ID             string
	Time           time.Time
	Domain, Slug   string
	Tags           []string
	Verdict, Score uint8
	Reasons        []string
}

// IsZero reports whether c has neither a click nor a coupon.
func (c *Credit) IsZero() bool { return c.Click.ID == "" && c.Coupon == "" }

// merge keeps the later click and the coupon that sorts first, and reports whether c has changed. A
// click or coupon that c already has keeps its link and partner.
func (c *Credit) merge(other *Credit) (changed bool) {
	if other.Click.ID > c.Click.ID { // Click IDs sort by time.
		c.Click, changed = other.Click, true
	}
	if other.Coupon != "" && (c.Coupon == "" || other.Coupon < c.Coupon) {
		c.Coupon = other.Coupon
		c.Partner = other.Partner
		changed = true
	}
	return changed
}

// conversion returns a report of version v of a conversion of c.
func (c *Click) conversion(txID string, v conversions.Version) conversions.Conversion {
	return conversions.Conversion{
		ClickID: c.ID, Clicked: c.Time, TxID: txID, Status: v.Status, Payout: v.Payout, Currency: v.Currency,
		Domain: c.Domain, Slug: c.Slug, Verdict: c.Verdict, Score: c.Score, Reasons: c.Reasons,
		Details: conversions.Details{Tags: c.Tags},
	}
}

// Check returns an error if u cannot be booked.
func (u *Update) Check() error {
	for _, id := range []string{u.Order, u.Parent, u.Snapshot.Number, u.Payment.ID} {
		if conversions.CheckTxID(id) != nil {
			return fmt.Errorf("the ID %.40q is longer than %d bytes, or is not text", id, conversions.MaxTxID)
		}
	}
	if err := cmp.Or(checkAmounts(u.Snapshot.Total, u.Payment.Charged, u.Payment.Refunded), u.checkDetails()); err != nil {
		return err
	}
	switch {
	case !validName.MatchString(u.Store) || u.Received.Unix() <= 0 || u.Received.Year() > 9999:
		return errors.New("the store or the time of the event is missing")
	case u.Order+u.Payment.ID+u.Subscription == "", u.Order == "" && u.Snapshot != Snapshot{}:
		return errors.New("the order has no ID")
	case u.Placed.After(u.Received) || u.Placed.Unix() <= 0 && (u.Snapshot != Snapshot{} || !u.Placed.IsZero()):
		return errors.New("the time of the order is out of range")
	case !u.Snapshot.Reason.Valid() || u.Snapshot.Reason != 0 && u.Snapshot.Status != conversions.Rejected:
		return errors.New("the reason of the rejection is invalid")
	case u.Subscription != "" && len(u.Subscription) != hashLen || u.Role > RoleRenewal:
		return errors.New("the subscription is malformed")
	case len(u.Credit.Coupon) > record.MaxName || len(u.Credit.Partner) > record.MaxName || len(u.Payment.Currency) > 3:
		return errors.New("the coupon, partner or currency is too long")
	}
	click, v := u.Credit.Click, conversions.Version{Status: conversions.Lead, Payout: "0", Currency: "USD"}
	if click.ID == "" {
		click = Click{ID: "0", Time: u.Received}
	}
	if s := &u.Snapshot; *s != (Snapshot{}) {
		v = conversions.Version{Status: s.Status, Payout: s.Revenue, Currency: s.Currency}
	}
	c := click.conversion(u.Order, v)
	return c.Check()
}

// checkAmounts returns an error unless each amount is empty or in canonical form.
func checkAmounts(amounts ...money.Amount) error {
	for _, a := range amounts {
		if a == "" {
			continue
		}
		if parsed, err := money.ParseAmount(string(a)); err != nil || parsed != a {
			return fmt.Errorf("%.40q is not an amount", a)
		}
	}
	return nil
}

func (u *Update) append(dst []byte) []byte {
	dst = record.AppendTime(record.AppendString(dst, u.Store), u.Received)
	dst = record.AppendTime(record.AppendString(dst, u.Order), u.Placed)
	dst = u.Payment.append(record.AppendString(u.Snapshot.append(dst), u.Payment.ID))
	dst = append(record.AppendString(dst, u.Subscription), byte(u.Role))
	return conversions.AppendAttribution(u.Credit.append(dst), &u.Attribution)
}

func readUpdate(d *record.Decoder) Update {
	u := Update{
		Store: d.String("store"), Received: d.Time("time of the event"), Order: d.String("order"), Placed: d.Time("time of the order"),
		Snapshot: readSnapshot(d), Payment: readPayment(d, d.String("payment")),
		Subscription: d.String("subscription"), Role: Role(readByte(d, "role")),
		Credit: readCredit(d), Attribution: conversions.ReadAttribution(d),
	}
	return u
}

// append appends s. Its first byte has the status in the low four bits, and the reason in the others.
func (s *Snapshot) append(dst []byte) []byte {
	dst = append(dst, byte(s.Status)|byte(s.Reason)<<4)
	if s.Status == 0 {
		return dst
	}
	return appendTexts(binary.AppendVarint(dst, s.Rank), string(s.Revenue), string(s.Total), s.Currency, s.Number)
}

func readSnapshot(d *record.Decoder) (s Snapshot) {
	b := readByte(d, "status")
	if s.Status, s.Reason = conversions.Status(b&15), conversions.Reason(b>>4); !s.Reason.Valid() {
		d.Fail("reason")
	}
	if s.Status != 0 {
		s.Rank = d.Varint("rank")
		s.Revenue = money.Amount(d.String("revenue"))
		s.Total = money.Amount(d.String("total"))
		s.Currency, s.Number = d.String("currency"), d.String("order number")
	}
	return s
}

func (c *Credit) append(dst []byte) []byte {
	dst = appendTexts(dst, c.Coupon, c.Partner, c.Click.ID)
	if c.Click.ID == "" {
		return dst
	}
	dst = appendTexts(record.AppendTime(dst, c.Click.Time), c.Click.Domain, c.Click.Slug)
	return appendList(append(appendList(dst, c.Click.Tags), c.Click.Verdict, c.Click.Score), c.Click.Reasons)
}

func readCredit(d *record.Decoder) Credit {
	c := Credit{Coupon: d.String("coupon"), Partner: d.String("partner")}
	if id := d.String("click id"); id != "" {
		c.Click = Click{
			ID: id, Time: d.Time("time of the click"), Domain: d.String("domain"), Slug: d.String("slug"), Tags: readList(d, "tags"),
			Verdict: readByte(d, "verdict"), Score: readByte(d, "score"), Reasons: readList(d, "reasons"),
		}
	}
	return c
}

func readByte(d *record.Decoder, what string) byte {
	if b := d.Take(1, what); b != nil {
		return b[0]
	}
	return 0
}

// appendTexts appends a fixed number of strings.
func appendTexts(dst []byte, texts ...string) []byte {
	for _, s := range texts {
		dst = record.AppendString(dst, s)
	}
	return dst
}

// appendList appends a list of strings, prefixed with their number.
func appendList(dst []byte, list []string) []byte {
	return appendTexts(binary.AppendUvarint(dst, uint64(len(list))), list...)
}

func readList(d *record.Decoder, what string) (list []string) {
	for range d.Count(what) {
		list = append(list, d.String(what))
	}
	return list
}

// maxLinked limits the lists by which records refer to each other. It affects how commands are
// applied, so it must never change.
const maxLinked = 200

// addLinked appends id to list unless it is there already. A full list drops its oldest element.
func addLinked(list []string, id string) []string {
	if slices.Contains(list, id) {
		return list
	}
	return append(list[max(len(list)+1-maxLinked, 0):], id)
}
