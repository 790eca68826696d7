package storefront

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"turnout/clicklog/click"
	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/module"
	"turnout/raftstore/module/moduletest"
	"turnout/sales/salesapi"
	"turnout/sales/state/commission"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
	"turnout/sales/state/statements"
	"turnout/sales/state/stores"
	"turnout/sales/storefront/storeformat"
)

// connected is when the store of a shop was connected.
var connected = time.Date(2026, 3, 25, 12, 0, 0, 0, time.UTC)

// A shop has one store and its partners. It uses the real parsers, ledger and statements, without a cluster.
type shop struct {
	*moduletest.State
	t        *testing.T
	kind     string
	now      time.Time
	clicked  map[string]string // the partner of each click ID
	outcomes []string          // of the events that were booked, for failure messages
	booker   booker
}

// newShop returns a shop whose partners earn 10 % and have the given coupons.
func newShop(t *testing.T, kind string, coupons map[string]string) *shop {
	var buckets []string
	for _, m := range module.Registered() {
		for _, b := range m.Buckets {
			buckets = append(buckets, b.Name)
		}
	}
	s := &shop{State: moduletest.New(t, buckets...), t: t, kind: kind, now: connected, clicked: map[string]string{}}
	s.Clock = func() time.Time { return s.now }
	for _, m := range module.Registered() {
		s.Modules = append(s.Modules, m.New(s))
	}
	for _, name := range slices.Sorted(maps.Keys(coupons)) {
		s.putPartner(name, coupons[name], commission.Terms{Percent: "10"})
	}
	if _, _, err := stores.Of(s).PutStore(t.Context(), stores.Put{Name: "shop", Settings: stores.Settings{Kind: kind}}); err != nil {
		t.Fatal(err)
	}
	s.booker.Receiver = &Receiver{Options: Options{
		Orders: stores.Of(s), CouponOwner: partners.Of(s).CouponOwner, Clicks: s, Attribute: s.attribute, LogOffset: func() uint64 { return 0 },
		PartnersWithAddress: partners.Of(s).WithAddress,
	}}
	return s
}

func (s *shop) putPartner(name, coupon string, terms commission.Terms) {
	p := partners.Default()
	p.Coupons, p.Commission = []string{coupon}, &terms
	if _, _, err := partners.Of(s).PutPartner(s.t.Context(), name, p, module.Precondition{}); err != nil {
		s.t.Fatal(err)
	}
}

// Propose applies a command after encoding and decoding it.
func (s *shop) Propose(_ context.Context, c module.Command) (module.Result, error) {
	for _, m := range module.Registered() {
		for _, kind := range m.Kinds {
			if kind.Type != reflect.TypeOf(c) {
				continue
			}
			d := record.Decode(c.AppendBody(nil))
			decoded, err := kind.Decode(&d)
			if err != nil {
				return module.Result{}, err
			}
			r := s.Apply(s.now, func(tx *module.Tx, at module.Stamp) (module.Result, error) { return kind.Apply(decoded, tx, at) })
			return r, r.Refusal
		}
	}
	return module.Result{}, fmt.Errorf("no module has the command %T", c)
}

func (s *shop) Replicate(ctx context.Context, c module.MemberCommand) ([]byte, uint64, error) {
	r, err := s.Propose(ctx, c)
	return r.Reply, r.Index, err
}

// click returns the ID of a new click on the partner's link.
func (s *shop) click(partner string, at time.Time) string {
	ids := click.NewIDs(click.IDOptions{}) // A generator never goes back in time.
	ids.Sign(1, click.Key{ID: 1})
	id := string(ids.Append(nil, at, uint64(len(s.clicked)+1)))
	s.clicked[id] = partner
	return id
}

func (*shop) CatchUp() error { return nil }

func (s *shop) CouponWins() bool { return s.Set.ConversionSettings().CouponWins }

func (s *shop) ClickOfOrder(clickID string, placed, received time.Time) (*conversions.Conversion, bool, error) {
	id, err := click.ParseID([]byte(clickID))
	if err != nil || id.Time.After(placed) || placed.Sub(id.Time) > 90*day {
		return nil, false, errors.New("the click doesn't count")
	}
	return &conversions.Conversion{ClickID: clickID, Clicked: id.Time, Reported: received, Domain: "*", Slug: s.clicked[clickID]}, false, nil
}

func (s *shop) attribute(_ context.Context, clicks []conversions.Conversion) (found []conversions.Attribution) {
	for i := range clicks {
		found = append(found, conversions.Attribution{Click: conversions.ClickKnown, Partner: s.clicked[clicks[i].ClickID]})
	}
	return found
}

// parse returns the item for an event that is received a microsecond after the last one.
func (s *shop) parse(topic string, body []byte) *item {
	s.t.Helper()
	s.now = s.now.Add(time.Microsecond)
	header := func(name string) string {
		if name == "X-Shopify-Topic" || name == "X-WC-Webhook-Topic" {
			return topic
		}
		return ""
	}
	it := s.booker.parseItem(&storeformat.Request{Store: "shop", Header: header, Body: body, Received: s.now}, storeformat.Of(s.kind))
	if it.Event.Outcome == salesapi.StoreEventInvalid {
		s.t.Fatalf("%s is invalid: %s\n%s", topic, it.Event.Reason, body)
	}
	s.checkRoundTrip(it)
	return it
}

// checkRoundTrip checks that an item is the same whether it comes from the inbox's cache or from its file.
func (s *shop) checkRoundTrip(it *item) {
	s.t.Helper()
	var stored item
	value, err := encodeValue(it)
	if err == nil {
		err = decodeValue(value, &stored)
	}
	if got, want := fmt.Sprintf("%+v", stored), fmt.Sprintf("%+v", *it); err != nil || got != want {
		s.t.Fatalf("the stored item (error %v) is\n%s\nwant\n%s", err, got, want)
	}
}

// book books the items that are not ignored, in one command.
func (s *shop) book(items ...*item) {
	s.t.Helper()
	items = slices.DeleteFunc(slices.Clone(items), func(it *item) bool { return !it.waiting() })
	if err := s.booker.book(s.t.Context(), items); err != nil {
		s.t.Fatal(err)
	}
	for _, it := range items {
		e := &it.Event
		s.outcomes = append(s.outcomes, fmt.Sprintf("%s %s: %s %s %s %s; %s", e.Type, e.Order, e.Outcome, e.Status, e.Revenue, e.Partner, e.Reason))
	}
	s.attributeRest()
}

// attributeRest does the work of package keeper, for the orders that were booked by an event without their click.
func (s *shop) attributeRest() {
	s.t.Helper()
	list, err := conversions.Of(s).UnattributedConversions(false, conversions.EntryID{}, 1000)
	var lookups []conversions.Lookup
	for _, u := range list {
		lookups = append(lookups, conversions.Lookup{ID: u.ID, Attribution: conversions.Attribution{Click: conversions.ClickKnown, Partner: s.clicked[u.ClickID]}})
	}
	if err := errors.Join(err, conversions.Of(s).AttributeConversions(s.t.Context(), lookups)); err != nil {
		s.t.Fatal(err)
	}
}

// statements returns the sums of a partner's statements, and the revenue of their lines by order.
func (s *shop) statements(partner string) (total statements.Totals, revenue map[string]money.Decimal) {
	s.t.Helper()
	all := module.Of[*statements.Statements](s)
	list, err := all.StatementHistory(partner, s.now)
	if err != nil {
		s.t.Fatal(err)
	}
	revenue = map[string]money.Decimal{}
	for i := range list {
		total.Add(&list[i].Totals)
		page, err := all.StatementLines(statements.Query{Partner: partner, Month: list[i].Month, Now: s.now, Limit: 10_000})
		if err != nil {
			s.t.Fatal(err)
		}
		for _, l := range page.Lines {
			revenue[l.TxID] = revenue[l.TxID].Add(l.Revenue)
		}
	}
	return total, revenue
}

// conversions returns the conversions that have not been withdrawn.
func (s *shop) conversions() []conversions.Entry {
	s.t.Helper()
	entries, _, err := conversions.Of(s).ListConversions(s.t.Context(), conversions.Filter{}, "", 1000)
	if err != nil {
		s.t.Fatal(err)
	}
	return slices.DeleteFunc(entries, func(e conversions.Entry) bool { return e.Current().Withdrawn })
}
