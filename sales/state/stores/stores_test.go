package stores

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/bbolt"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/module"
	"turnout/raftstore/module/moduletest"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
	"turnout/sales/state/statements"
)

var start = time.Date(2026, 1, 10, 12, 0, 0, 0, time.UTC)

// A fixture is a ledger with the stores "shop" and "other", which were connected at start.
type fixture struct {
	*moduletest.State
	t        *testing.T
	registry *Registry
	ledger   *conversions.Conversions
	now      time.Time
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, now: start, State: moduletest.New(t, Bucket, OrdersBucket, statements.Bucket, partners.Bucket, partners.DeliveriesBucket, partners.TimelineBucket,
		conversions.Bucket, conversions.OutboxBucket, conversions.LedgerBucket, conversions.IndexBucket, conversions.BlockBucket)}
	f.Clock = func() time.Time { return f.now }
	f.ledger = conversions.New(f)
	f.registry = New(f, f.ledger)
	f.Modules = []any{f.registry, partners.New(f)}
	for _, name := range []string{"shop", "other"} {
		if _, _, err := f.registry.PutStore(t.Context(), Put{Name: name, Settings: Settings{Kind: Stripe}}); err != nil {
			t.Fatal(err)
		}
	}
	return f
}

// Propose applies a command after encoding and decoding it.
func (f *fixture) Propose(_ context.Context, c module.Command) (module.Result, error) {
	d := record.Decode(c.AppendBody(nil))
	r := f.Apply(f.now, func(tx *module.Tx, at module.Stamp) (module.Result, error) {
		switch c := c.(type) {
		case conversions.Start:
			return c.Apply(f.ledger, tx, at)
		case conversions.Book:
			return c.Apply(f.ledger, tx, at)
		case Put:
			decoded, err := DecodePut(&d)
			if err != nil {
				return module.Result{}, err
			}
			return decoded.Apply(f.registry, tx, at)
		}
		decoded, err := DecodeBook(&d)
		if err != nil {
			return module.Result{}, err
		}
		return decoded.Apply(f.registry, tx, at)
	})
	return r, r.Refusal
}

func (f *fixture) Replicate(ctx context.Context, c module.MemberCommand) ([]byte, uint64, error) {
	r, err := f.Propose(ctx, c)
	return r.Reply, r.Index, err
}

// book books the updates as if they had just been received, and returns their outcomes.
func (f *fixture) book(updates ...Update) (outcomes []Outcome) {
	f.t.Helper()
	updates = slices.Clone(updates)
	for i := range updates {
		updates[i].Received = f.now
		if updates[i].Store == "" {
			updates[i].Store = "shop"
		}
	}
	results, err := f.registry.BookOrders(f.t.Context(), updates, 0)
	if err != nil {
		f.t.Fatal(err)
	}
	for _, r := range results {
		outcomes = append(outcomes, r.Outcome)
	}
	return outcomes
}

func (f *fixture) wantOutcome(want Outcome, u Update) {
	f.t.Helper()
	if got := f.book(u)[0]; got != want {
		f.t.Errorf("order %q: got outcome %d, want %d", u.Order, got, want)
	}
}

// correct changes an order of the click c1 by hand.
func (f *fixture) correct(order string, status conversions.Status, payout money.Amount) {
	f.t.Helper()
	c := conversions.Conversion{ClickID: "c1", Clicked: start, TxID: order, Status: status, Payout: payout, Currency: "USD", Reported: start}
	c.Source = conversions.SourceManual
	if _, err := f.Propose(f.t.Context(), conversions.Book{Convert: conversions.Convert{By: "a", Items: []conversions.Conversion{c}}}); err != nil {
		f.t.Fatal(err)
	}
}

// wantLedger compares the conversions with want.
func (f *fixture) wantLedger(want ...string) {
	f.t.Helper()
	if diff := cmp.Diff(want, f.conversions()); diff != "" {
		f.t.Fatalf("ledger (-want +got):\n%s", diff)
	}
}

// conversions describes each conversion in the ledger, in sorted order.
func (f *fixture) conversions() (got []string) {
	f.t.Helper()
	entries, _, err := f.ledger.ListConversions(f.t.Context(), conversions.Filter{}, "", 1000)
	if err != nil {
		f.t.Fatal(err)
	}
	for _, e := range entries {
		click, v := e.ClickID, e.Current()
		if conversions.IsCouponID(click) {
			click = e.Order.Coupon
		}
		line := fmt.Sprint(e.TxID, " ", v.Status, " ", v.Payout, " ", click, " ", e.Partner)
		if !e.FirstOrder.IsZero() {
			line += fmt.Sprint(" renews day ", int(e.FirstOrder.Sub(start)/day))
		}
		got = append(got, line)
	}
	slices.Sort(got)
	return got
}

// keys returns the first byte of each key in OrdersBucket, except the expiry keys. It also checks the
// records as a restore does.
func (f *fixture) keys() (kinds string) {
	f.t.Helper()
	if err := f.View(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte(OrdersBucket)).ForEach(func(k, v []byte) error {
			body, err := record.Unseal(k, v)
			kinds += strings.Trim(string(k[:1]), string(rune(keyExpiry)))
			return errors.Join(err, CheckRecord(k, body))
		})
	}); err != nil {
		f.t.Fatal(err)
	}
	return kinds
}

// sale returns a paid order that was placed on the given day after start, with a total of 120.
func sale(id string, placed int, revenue money.Amount, options ...func(*Update)) Update {
	u := Update{Order: id, Placed: start.Add(time.Duration(placed) * day), Snapshot: Snapshot{Status: conversions.Sale, Revenue: revenue, Total: "120.00", Currency: "USD"}}
	for _, option := range options {
		option(&u)
	}
	return u
}

func click(id, partner string) func(*Update) {
	return func(u *Update) {
		u.Credit.Click = Click{ID: id, Time: start, Domain: "*", Slug: "link", Tags: []string{"tag"}}
		u.Attribution = conversions.Attribution{Click: conversions.ClickKnown, Partner: partner, Dimensions: []conversions.Dimension{{Name: "sub1", Value: "reel"}}}
	}
}

func coupon(u *Update) { u.Credit.Coupon, u.Credit.Partner = "BOB10", "bob" }

func paidBy(id string) func(*Update) { return func(u *Update) { u.Payment.ID = id } }

func version(rank int64, status conversions.Status) func(*Update) {
	return func(u *Update) { u.Snapshot.Rank, u.Snapshot.Status = rank, status }
}

func member(id string, role Role) func(*Update) {
	return func(u *Update) { u.Subscription, u.Role = HashID("shop", id), role }
}

func noSnapshot(u *Update) { u.Snapshot = Snapshot{} }

func refund(payment string, amount money.Amount) Update {
	return Update{Payment: Payment{ID: payment, Charged: "120.00", Refunded: amount, Currency: "USD"}}
}

func TestOrderOfEventsDoesNotMatter(t *testing.T) {
	events := []Update{
		// Partial refunds, which report running totals.
		sale("a", 0, "100.00", click("c1", "mia"), paidBy("pa")), refund("pa", "12.00"), refund("pa", "30.00"),
		// A full refund, a lost dispute, and a refund in another currency.
		sale("b", 0, "100.00", click("c1", "mia"), paidBy("pb")), refund("pb", "120.00"),
		sale("c", 0, "100.00", coupon, paidBy("pc")), {Payment: Payment{ID: "pc", Lost: true}}, refund("pc", "1.00"),
		sale("d", 0, "100.00", coupon, paidBy("pd")), {Payment: Payment{ID: "pd", Charged: "18000", Refunded: "6000", Currency: "JPY"}},
		// Snapshots, some of the same second, of which only one has the click.
		sale("e", 0, "100.00", version(1, conversions.Lead), click("c2", "mia")), sale("e", 0, "100.00", version(1, conversions.Sale)),
		sale("e", 0, "90.00", version(2, conversions.Sale)), sale("e", 0, "80.00", version(2, conversions.Sale)),
		// A failed payment that succeeds later.
		sale("f", 0, "100.00", version(1, conversions.Rejected), coupon), sale("f", 0, "100.00", version(2, conversions.Sale), coupon),
		// The latest click beats the coupon, unless it has no partner.
		sale("g", 0, "100.00", coupon), sale("g", 0, "100.00", click("c3", "zoe")), sale("g", 0, "100.00", click("c4", "mia")),
		sale("h", 0, "100.00", coupon), sale("h", 0, "100.00", click("c5", "")),
		// Stripe: the session has the click, and only an invoice's payment links a refund to its renewal.
		sale("i1", 1, "20.00", version(1, conversions.Sale), click("c6", "mia"), member("s1", RoleFirst)), sale("i1", 2, "20.00", version(2, conversions.Sale), member("s1", RoleFirst)),
		sale("i2", 31, "20.00", member("s1", RoleRenewal)), {Order: "i2", Payment: Payment{ID: "pi"}}, refund("pi", "60.00"),
		sale("i3", 62, "20.00", member("s1", RoleRenewal), coupon),
		// Stripe: a session without an invoice.
		sale("", 3, "", noSnapshot, coupon, member("s2", RoleFirst)), sale("j1", 3, "20.00", member("s2", RoleFirst)),
		// WooCommerce: a separate event names the parent order.
		sale("k1", 4, "30.00", click("c7", "mia")), {Order: "k1", Subscription: HashID("shop", "s3"), Role: RoleParent}, sale("k2", 34, "30.00", member("s3", RoleRenewal)),
		// Shopify: a customer's renewals follow the first credited order, but other orders don't.
		sale("l1", 5, "40.00", coupon, member("u1", RoleOrigin)), sale("l2", 6, "40.00", click("c8", "mia"), member("u1", RoleOrigin)),
		sale("l3", 7, "40.00", member("u1", RoleOrigin)), sale("l4", 35, "40.00", member("u1", RoleRenewal)),
		// Shopify: the customer had subscribed before following a link.
		sale("m1", 8, "50.00", member("u2", RoleRenewal)), sale("m2", 9, "50.00", click("c9", "mia"), member("u2", RoleOrigin)), sale("m3", 38, "50.00", member("u2", RoleRenewal)),
		// An order that is nobody's.
		sale("n", 0, "100.00", paidBy("pn")), refund("pn", "10.00"),
	}
	for seed := range uint64(40) {
		f, random := newFixture(t), rand.New(rand.NewPCG(seed, 0))
		f.now = start.Add(62 * day)
		shuffled := slices.Clone(events)
		for range len(events) / 2 {
			shuffled = append(shuffled, events[random.IntN(len(events))])
		}
		random.Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
		for batch := range slices.Chunk(shuffled, 1+random.IntN(20)) {
			f.book(batch...)
		}
		t.Log("seed", seed)
		f.wantLedger(
			"a sale 75.00 c1 mia", "b rejected 0.00 c1 mia", "c rejected 0.00 BOB10 bob", "d sale 66.67 BOB10 bob", "e sale 80.00 c2 mia",
			"f sale 100.00 BOB10 bob", "g sale 100.00 c4 mia", "h sale 100.00 c5 bob",
			"i1 sale 20.00 c6 mia", "i2 sale 10.00 c6 mia renews day 1", "i3 sale 20.00 c6 mia renews day 1", "j1 sale 20.00 BOB10 bob",
			"k1 sale 30.00 c7 mia", "k2 sale 30.00 c7 mia renews day 4",
			"l1 sale 40.00 BOB10 bob", "l2 sale 40.00 c8 mia", "l4 sale 40.00 BOB10 bob renews day 5", "m2 sale 50.00 c9 mia",
		)
		if slices.Contains(f.book(events...), Booked) {
			t.Fatal("repeating all events has booked one again")
		}
		f.keys()
	}
}

func TestPaymentOfACheckoutAndAnInvoiceCountsOnce(t *testing.T) {
	none := func(*Update) {}
	for name, tt := range map[string]struct {
		session, invoice func(*Update)
		want             string
	}{
		"the same click":      {click("c1", "mia"), click("c1", "mia"), "c1 mia"},
		"different clicks":    {click("c1", "mia"), click("c2", "zoe"), "c2 zoe"},
		"a coupon, a click":   {coupon, click("c1", "mia"), "c1 mia"},
		"two coupons":         {coupon, coupon, "BOB10 bob"},
		"only on the session": {click("c1", "mia"), none, "c1 mia"},
		"only on the invoice": {none, click("c1", "mia"), "c1 mia"},
	} {
		// A session that names no invoice has the ID of its payment.
		events := []Update{
			sale("pi", 0, "110.00", version(1, conversions.Sale), paidBy("pi"), tt.session), sale("in", 0, "100.00", version(2, conversions.Sale), tt.invoice),
			{Order: "in", Payment: Payment{ID: "pi"}}, refund("pi", "30.00"),
		}
		for _, order := range [][]int{{0, 1, 2, 3}, {1, 0, 3, 2}, {2, 0, 1, 3}, {3, 2, 1, 0}, {1, 2, 3, 0}} {
			f := newFixture(t)
			f.book(events[order[0]], events[order[1]], events[order[2]], events[order[3]])
			if slices.Contains(f.book(events...), Booked) {
				t.Errorf("%s, in the order %v: repeating all events has booked one again", name, order)
			}
			// The transaction ID is that of either event.
			if got := f.conversions(); len(got) != 1 || got[0][len("pi "):] != "sale 75.00 "+tt.want {
				t.Errorf("%s, in the order %v: the ledger has %q, want one sale of 75.00 for %s", name, order, got, tt.want)
			}
		}
	}

	// An invoice that was paid in two checkouts. The conversion that was booked first stays.
	f := newFixture(t)
	f.book(sale("p1", 0, "40.00", click("c1", "mia"), paidBy("p1")), sale("p2", 0, "60.00", click("c1", "mia"), paidBy("p2")))
	f.book(Update{Order: "in", Payment: Payment{ID: "p1"}}, Update{Order: "in", Payment: Payment{ID: "p2"}}, sale("in", 0, "100.00", version(2, conversions.Sale)))
	f.now = start.Add(minRetention + day)
	if err := f.registry.PruneOrders(t.Context()); err != nil {
		t.Fatal(err)
	}
	f.wantOutcome(Booked, refund("p2", "60.00"))
	f.wantLedger("p1 sale 50.00 c1 mia")
}

func TestPurchaseOutlastsTheRejectionOfItsDuplicate(t *testing.T) {
	for rejected, kept := range map[string]string{"in": "pi", "pi": "in"} {
		f := newFixture(t)
		f.book(sale("pi", 0, "100.00", paidBy("pi"), click("c1", "mia")), sale("in", 0, "100.00", click("c1", "mia")))
		f.correct(rejected, conversions.Rejected, "0")
		f.book(Update{Order: "in", Payment: Payment{ID: "pi"}})
		f.wantLedger(kept + " sale 100.00 c1 mia")
	}
}

func TestRejectedOrdersKeepTheirReasonAndAmount(t *testing.T) {
	rejected := func(rank int64, reason conversions.Reason) Update {
		return sale("c", 0, "100.00", coupon, version(rank, conversions.Rejected), func(u *Update) { u.Snapshot.Reason = reason })
	}
	events := []Update{
		sale("a", 0, "100.00", coupon, paidBy("pa")), refund("pa", "30.00"), refund("pa", "120.00"),
		sale("b", 0, "100.00", coupon, paidBy("pb")), refund("pb", "120.00"), {Payment: Payment{ID: "pb", Lost: true}},
		sale("c", 0, "100.00", coupon), rejected(1, conversions.ReasonRefunded), rejected(2, conversions.ReasonCanceled),
	}
	for range 2 {
		f := newFixture(t)
		f.book(events...)
		for id, want := range map[string]string{"a": "refunded 100.00", "b": "disputed 100.00", "c": "canceled 100.00"} {
			e, err := f.ledger.ConversionEntry(conversions.CouponID("shop", id), id)
			if err != nil {
				t.Fatal(err)
			}
			if got := fmt.Sprint(e.Current().Reason(), " ", e.OriginalPayout(len(e.Versions)-1)); got != want {
				t.Errorf("order %s is %q, want %q", id, got, want)
			}
		}
		slices.Reverse(events)
	}
}

func TestCorrectionsByHandOutlastEvents(t *testing.T) {
	f := newFixture(t)
	a, b := sale("a", 0, "100.00", click("c1", "mia"), paidBy("pa")), sale("b", 0, "100.00", click("c1", "mia"), paidBy("pb"))
	f.book(a, b)
	f.correct("a", conversions.Sale, "90.00")
	f.correct("b", conversions.Rejected, "0")
	f.wantOutcome(Overridden, a)
	f.wantOutcome(Overridden, refund("pb", "30.00"))
	f.wantLedger("a sale 90.00 c1 mia", "b rejected 0 c1 mia")
	f.wantOutcome(Booked, refund("pa", "60.00"))
	f.wantLedger("a sale 50.00 c1 mia", "b rejected 0 c1 mia")
}

func TestStoresMayShareOrderIDs(t *testing.T) {
	f := newFixture(t)
	other := func(u *Update) { u.Store = "other" }
	f.book(sale("1", 0, "10.00", click("c1", "mia")), sale("1", 0, "20.00", click("c1", "mia"), other), sale("1", 0, "15.00", other))
	f.wantLedger("1 sale 10.00 c1 mia", "other:1 sale 15.00 c1 mia")
	f.wantOutcome(UnknownStore, sale("1", 0, "10.00", coupon, func(u *Update) { u.Store = "gone" }))
}

func TestRecordsExpireAndOldOrdersAreNotBooked(t *testing.T) {
	f := newFixture(t)
	f.wantOutcome(TooOld, sale("before", -200, "10.00", coupon))
	first := sale("a", 0, "100.00", click("c1", "mia"), paidBy("pa"), member("s", RoleFirst))
	f.book(first, sale("b", 0, "100.00", paidBy("pb"), member("nobody's", RoleFirst)))
	for _, step := range []struct {
		day  time.Duration
		keys string
	}{{29, "coooppss"}, {31, "coopss"}, {101, "coops"}, {399, "cops"}, {401, "cs"}} {
		f.now = start.Add(step.day * day)
		if f.registry.PruneOrders(t.Context()) != nil || f.keys() != step.keys {
			t.Errorf("on day %d, the records are %q, want %q", step.day, f.keys(), step.keys)
		}
	}
	f.wantOutcome(TooOld, first)

	// A renewal after two years still has the partner and the dimensions of the click.
	f.now = start.Add(730 * day)
	f.wantOutcome(Booked, sale("c", 730, "100.00", member("s", RoleRenewal)))
	f.wantLedger("a sale 100.00 c1 mia", "c sale 100.00 c1 mia renews day 0")
	if e, err := f.ledger.ConversionEntry("c1", "c"); err != nil || e.Dimension("sub1") != "reel" || e.Slug != "link" || e.Current().Source != conversions.SourceStore {
		t.Errorf("the renewal is %+v, %v", e, err)
	}
	f.now = start.Add((730 + 801) * day)
	if f.registry.PruneOrders(t.Context()) != nil || f.keys() != "" {
		t.Errorf("the records %q never expire", f.keys())
	}
}

func TestErasureUnlinksTheCustomer(t *testing.T) {
	f := newFixture(t)
	renewal := sale("a2", 0, "10.00", member("a", RoleRenewal))
	events := []Update{
		sale("a1", 0, "10.00", click("c1", "mia"), member("a", RoleOrigin)), renewal,
		sale("c1", 0, "10.00", coupon, member("c", RoleOrigin)), sale("c2", 0, "10.00", member("c", RoleRenewal)),
		sale("d1", 0, "10.00", click("c3", "mia")), {Order: "d1", Subscription: HashID("shop", "d"), Role: RoleParent},
		sale("e1", 0, "10.00", click("c4", "mia"), member("e", RoleFirst)),
	}
	f.book(append(events, sale("b1", 0, "10.00", click("c2", "mia"), member("b", RoleOrigin)))...)
	f.Apply(f.now, func(tx *module.Tx, _ module.Stamp) (r module.Result, err error) {
		for _, m := range module.Registered() {
			if m.Erase != nil {
				err = errors.Join(err, m.Erase(tx, []string{"c1", conversions.CouponID("shop", "c1"), "c3", "c4"}))
			}
		}
		return r, err
	})
	wantUnlinked := func(when string) {
		t.Helper()
		if err := f.View(func(tx *bbolt.Tx) error {
			return tx.Bucket([]byte(OrdersBucket)).ForEach(func(k, v []byte) error {
				for _, id := range []string{"a", "c", "d", "e"} {
					if k[0] != keyExpiry && strings.Contains(string(k)+string(v), HashID("shop", id)) {
						t.Errorf("%s, the record %q has the hash of %s", when, k, id)
					}
				}
				return nil
			})
		}); err != nil {
			t.Fatal(err)
		}
	}
	if got := f.keys(); got != "cooooooos" {
		t.Errorf("the records are %q, want one subscription with its index", got)
	}
	wantUnlinked("after the erasure")

	// Stores send an order again when it is shipped or refunded, and a cookie can bring the click ID back.
	f.wantOutcome(Unchanged, renewal)
	f.book(events...)
	f.wantOutcome(Booked, sale("a1", 0, "5.00", version(1, conversions.Sale), member("a", RoleOrigin)))
	f.wantOutcome(Booked, sale("a4", 0, "10.00", click("c1", "mia"), member("a", RoleOrigin)))
	wantUnlinked("after further events")
	for _, id := range []string{"a", "c", "d", "e"} {
		f.wantOutcome(Uncredited, sale(id+"3", 0, "10.00", member(id, RoleRenewal)))
	}
	f.wantOutcome(Booked, sale("b2", 0, "10.00", member("b", RoleRenewal)))
}

func TestErasureUnlinksAClickWithoutAConversion(t *testing.T) {
	f := newFixture(t)
	f.book(sale("a1", 0, "10.00"))
	f.Apply(f.now, func(tx *module.Tx, at module.Stamp) (module.Result, error) {
		return Assign{Store: "shop", Order: "a1", Partner: "leo", node: "a"}.Apply(f.registry, tx, at)
	})
	withClick := sale("a1", 0, "10.00", click("c1", "mia"), member("a", RoleOrigin))
	f.wantOutcome(Unchanged, withClick)
	f.Apply(f.now, func(tx *module.Tx, _ module.Stamp) (module.Result, error) {
		return module.Result{}, EraseClicks(tx, []string{"c1"})
	})
	f.now = start.Add(MaxOrderAge - day)
	f.book(withClick)
	if got := f.keys(); got != "eo" {
		t.Errorf("the records are %q, want only the erased click and the order", got)
	}
	f.wantOutcome(Uncredited, sale("a2", 30, "10.00", member("a", RoleRenewal)))

	f.now = start.Add(creditedRetention + day)
	if err := f.registry.PruneOrders(t.Context()); err != nil || f.keys() != "" {
		t.Errorf("after their expiry, the records are %q, with the error %v", f.keys(), err)
	}
}

func TestPutStore(t *testing.T) {
	f := newFixture(t)
	for _, tt := range []struct {
		put    Put
		secret string
		err    error
	}{
		{Put{Settings: Settings{Stripe, "one"}, Precondition: module.Precondition{IfPresent: true}}, "one", nil},
		{Put{Settings: Settings{Stripe, ""}, KeepSecret: true}, "one", nil},
		{Put{Settings: Settings{Stripe, "two"}, Precondition: module.Precondition{IfAbsent: true}}, "one", module.ErrConflict},
		{Put{Settings: Settings{Stripe, "two"}, Precondition: module.Precondition{IfRevision: 1}}, "one", module.ErrConflict},
		{Put{Settings: Settings{Shopify, ""}, KeepSecret: true}, "", nil},
	} {
		f.now, tt.put.Name = f.now.Add(time.Hour), "shop"
		_, _, err := f.registry.PutStore(t.Context(), tt.put)
		if got := f.registry.Stores()["shop"]; !errors.Is(err, tt.err) || got.Value.Secret != tt.secret || !got.Created.Equal(start) {
			t.Errorf("%+v: got %+v, %v", tt.put, got, err)
		}
	}
	for _, want := range []error{nil, module.ErrNotFound} {
		if _, _, err := f.registry.PutStore(t.Context(), Put{Name: "other", Delete: true}); !errors.Is(err, want) {
			t.Errorf("deleting a store: got %v, want %v", err, want)
		}
	}
	var reloaded map[string]Store
	if err := f.View(func(tx *bbolt.Tx) (err error) {
		reloaded, err = storeType.ReadAll(tx)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(f.registry.Stores(), reloaded); diff != "" || len(reloaded) != 1 {
		t.Errorf("after a reload, the stores are %v (-before +after):\n%s", reloaded, diff)
	}
}
