package stores

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/module"
	"turnout/sales/state/conversions"
)

// OrdersBucket is the name of the bucket in links.db that holds the records of all stores' orders.
const OrdersBucket = "store_orders"

// The first byte of a key in OrdersBucket identifies the kind of record. The comments show the rest
// of the key, and the value.
const (
	keyClick        = 'c' // click ID · 0x00 · key of a subscription that is credited to the click → empty
	keyErased       = 'e' // click ID → empty; see [recordTx.markErased]
	keyOrder        = 'o' // store · 0x00 · order ID → order
	keyPayment      = 'p' // store · 0x00 · payment ID → payment
	keySubscription = 's' // store · 0x00 · hashed ID → subscription
	keyExpiry       = 'x' // Unix seconds (u64, big endian) · key of a record to examine then → empty
)

func recordKey(kind byte, store, id string) []byte {
	return append(append(append(append(make([]byte, 0, len(store)+len(id)+2), kind), store...), 0), id...)
}

func clickKey(clickID string, subscriptionKey []byte) []byte {
	return append(recordKey(keyClick, clickID, ""), subscriptionKey...)
}

func erasedKey(clickID string) []byte { return append([]byte{keyErased}, clickID...) }

func expiryKey(at time.Time, key []byte) []byte {
	return append(binary.BigEndian.AppendUint64([]byte{keyExpiry}, uint64(max(at.Unix(), 0))), key...)
}

// A value is an order, a payment or a subscription.
type value interface {
	append(dst []byte) []byte
	read(d *record.Decoder)
}

// An order holds everything that the events have reported about an order.
type order struct {
	placed   time.Time // the earliest time that any event reported
	snapshot Snapshot
	payments []string
	own      Credit

	parentOf   []string // the subscriptions in which the order has RoleParent
	renewal    bool
	inherited  Credit    // the credit of the subscription; it takes precedence over own
	firstOrder time.Time // when the order that earned the inherited credit was placed

	// These fields describe the result that was last booked. clickID is empty if there is none.
	clickID, txID string
	booked        conversions.Version

	details  *orderDetails          // nil until the order gets an event under [module.LevelCredit]
	boughtBy conversions.PartnerSet // from all events; stored only with details

	extension *orderExtension // nil until the order gets an event under [module.LevelAccounts]; requires details
}

func (o *order) credit() *Credit {
	switch {
	case !o.inherited.IsZero():
		return &o.inherited
	case o.details != nil && o.details.lateCoupon:
		return &Credit{Click: o.own.Click}
	}
	return &o.own
}

func (o *order) append(dst []byte) []byte {
	dst = o.own.append(appendList(o.snapshot.append(record.AppendTime(dst, o.placed)), o.payments))
	dst = record.AppendTime(o.inherited.append(record.AppendBool(appendList(dst, o.parentOf), o.renewal)), o.firstOrder)
	dst = append(appendTexts(dst, o.clickID, o.txID, string(o.booked.Payout), o.booked.Currency), byte(o.booked.Status))
	if o.details == nil {
		return dst
	}
	dst = o.details.append(o.snapshot.Details.append(dst))
	if o.boughtBy != "" || o.extension != nil {
		dst = record.AppendString(dst, string(o.boughtBy))
	}
	if o.extension != nil {
		dst = o.extension.append(dst)
	}
	return dst
}

func (o *order) read(d *record.Decoder) {
	*o = order{
		placed: d.Time("time of the order"), snapshot: readSnapshot(d), payments: readList(d, "payments"), own: readCredit(d),
		parentOf: readList(d, "subscriptions"), renewal: d.Bool("renewal"), inherited: readCredit(d), firstOrder: d.Time("time of the first order"),
		clickID: d.String("click id"), txID: d.String("transaction"),
		booked: conversions.Version{Payout: money.Amount(d.String("payout")), Currency: d.String("currency"), Status: conversions.Status(readByte(d, "status"))},
	}
	if len(d.Rest()) > 0 {
		o.snapshot.Details, o.details = readDetails(d), &orderDetails{}
		o.details.read(d)
	}
	if len(d.Rest()) > 0 {
		o.boughtBy = conversions.PartnerSet(d.String("partners"))
	}
	if len(d.Rest()) > 0 {
		o.extension = readExtension(d)
	}
}

// A payment is a [Payment] and the orders that it belongs to. Stripe can report one payment under both
// a checkout session and an invoice.
type payment struct {
	Payment
	orders []string
}

func (p *payment) append(dst []byte) []byte {
	dst = appendList(p.Payment.append(dst), p.orders)
	if p.hasDetails() {
		return p.appendDetails(dst)
	}
	return dst
}

func (p *payment) read(d *record.Decoder) {
	*p = (payment{readPayment(d, ""), readList(d, "orders")})
	if len(d.Rest()) > 0 {
		p.readDetails(d)
	}
}

// A recordTx reads and writes OrdersBucket while one command is applied.
type recordTx struct {
	tx     *module.Tx
	bucket *bbolt.Bucket
	now    time.Time
	buf    []byte
}

func beginRecords(tx *module.Tx, now time.Time) *recordTx {
	return &recordTx{tx: tx, bucket: tx.Bolt.Bucket([]byte(OrdersBucket)), now: now}
}

// get reads the record with the given key into v, and reports whether it exists.
func (t *recordTx) get(key []byte, v value) (found bool, err error) {
	body, err := module.Get(t.bucket, key)
	if body == nil || err != nil {
		return false, err
	}
	return true, decodeValue(key, body, v)
}

// put stores v unless it is unchanged. It schedules the expiry of a new record.
func (t *recordTx) put(key []byte, v value) error {
	old, err := module.Get(t.bucket, key)
	if t.buf = v.append(t.buf[:0]); err != nil || bytes.Equal(old, t.buf) {
		return err
	}
	if err := t.tx.Put(t.bucket, key, t.buf); err != nil || old != nil {
		return err
	}
	return t.tx.Put(t.bucket, expiryKey(t.now.Add(minRetention), key), nil)
}

func decodeValue(key, body []byte, v value) error {
	d := record.Decode(body)
	v.read(&d)
	if err := d.Done(); err != nil {
		return fmt.Errorf("decode record %q of a store: %w", key, err)
	}
	return nil
}

// CheckRecord returns an error if key and body are not a valid record of OrdersBucket.
func CheckRecord(key, body []byte) error {
	switch kind := key[0]; {
	case kind == keyOrder:
		return decodeValue(key, body, new(order))
	case kind == keyPayment:
		return decodeValue(key, body, new(payment))
	case kind == keySubscription:
		return decodeValue(key, body, new(subscription))
	case len(body) == 0 && (kind == keyClick || kind == keyErased || kind == keyExpiry && len(key) > expiryLen):
		return nil
	}
	return fmt.Errorf("%w: key %q among the orders of stores", record.ErrCorrupt, key)
}
