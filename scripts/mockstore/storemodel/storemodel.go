// Package storemodel simulates Shopify, WooCommerce and Stripe for property tests. A model applies random actions to its orders, emits the
// webhooks that the store would send, and keeps its own books.
//
// The models follow the stores' documentation and source, and share no code with Turnout's parsers. The books change as the actions happen,
// and are never computed from the payloads. They follow these rules:
//
//  1. Revenue is the goods that the buyer has paid for and kept, after discounts, without tax, shipping, duties, tips and fees.
//  2. Nothing is clawed back unless money went back. Goods that were added to an order count once they are paid for.
//  3. Money that goes back, or is not collected, without naming goods or shipping reduces the goods in proportion to what was still paid for
//     at that moment.
//  4. One payment counts once. A gift card or Shopify's store credit counts when it is spent. Stripe's customer balance is not new money, so
//     neither crediting it nor spending it changes revenue.
//  5. An order belongs to the partner of the latest click that the store saw before it, or else of the first partner's coupon that it had
//     when it was paid. [Options.CouponWins] reverses that order. Renewals belong to the partner of the subscription's first order.
//  6. As in WooCommerce's own reports, an order that is paid on delivery counts from when it is processed until it is canceled, and an order
//     in the trash doesn't count.
//
// Pending refunds and disputes are always decided before a history ends.
package storemodel

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

// Options selects a history.
type Options struct {
	Seed    uint64
	Start   time.Time         // the history's first moment; it lasts at most 80 days
	Coupons map[string]string // each partner's code, which for Stripe is the promotion code's ID
	// CouponWins gives an order to the partner of its coupon even if it has a click.
	CouponWins bool

	// Click makes a click on the partner's link at the given time, and returns its click ID.
	Click func(partner string, at time.Time) string
}

// An Event is one webhook.
type Event struct {
	Topic string
	Body  []byte
	Time  time.Time // when the store first sent it
}

// A History is what happened in one store.
type History struct {
	Events  []Event  // in the order of emission
	Actions []string // one line for each action, for failure messages
	Orders  []Order  // the books at the end
}

// An Order is one entry of a model's books.
type Order struct {
	ID       string // for Stripe, the invoice, or else the payment intent, or else the Checkout session
	Partner  string // empty if no partner sent the buyer
	Currency string // ISO 4217, in upper case
	Revenue  string // a decimal number; "0" if nothing is kept
	Renewal  bool   // whether it is a payment of a subscription after its first real one
	Slack    string // the decimal amount by which rounding may change Revenue; normally "0"
	Hidden   string // why the events cannot show the order's true revenue or partner; normally empty
}

const day = 24 * time.Hour

// An object is a JSON object.
type object = map[string]any

// A simulation has the state that all models share: the clock, the source of randomness, and the shop's basic settings.
type simulation struct {
	Options
	rand     *rand.Rand
	now      time.Time
	lastID   int64
	partners []string
	history  History
	notes    []string // details of the current action

	buyers      []*buyer
	currency    currency
	taxRate     int64 // in percent
	taxIncluded bool  // whether prices include the tax
}

type buyer struct {
	id     int64
	credit int64 // gift cards, store credit or customer balance
}

// newSimulation returns a simulation whose IDs are somewhat above firstID, and differ between seeds.
func newSimulation(opts Options, firstID int64) *simulation {
	s := &simulation{Options: opts, rand: rand.New(rand.NewPCG(opts.Seed, uint64(firstID))), partners: slices.Sorted(maps.Keys(opts.Coupons))}
	s.now = opts.Start.Truncate(time.Second).Add(3 * time.Hour) // leaves time for the first clicks
	s.lastID = firstID + int64(opts.Seed%1_000_000)*1000
	for range s.between(1, 3) {
		s.buyers = append(s.buyers, &buyer{id: s.newID()})
	}
	s.currency = pick(s, currencies...)
	s.taxRate = pick[int64](s, 0, 8, 19, 20)
	s.taxIncluded = s.taxRate > 0 && s.chance(50)
	return s
}

// An action is something that can happen to an order of type O. It takes at most four days. Listing it several times makes it more likely.
type action[O any] struct {
	name    string
	allowed func(O) bool
	apply   func(O)
}

// run applies 3 to 12 random actions, each in a later second than the one before, and returns the history. Both create and the actions may
// append to *orders.
func run[O interface{ book() *account }](s *simulation, orders *[]O, create func(*buyer) O, actions []action[O]) History {
	for range s.between(3, 12) {
		s.wait(pick(s, 5*time.Second, time.Hour, 2*day))
		start := s.now
		var order O
		var possible []action[O]
		if len(*orders) > 0 && s.chance(80) {
			order = pick(s, *orders...)
			for _, a := range actions {
				if !order.book().closed && a.allowed(order) {
					possible = append(possible, a)
				}
			}
		}
		name := "order"
		if len(possible) == 0 {
			order = create(pick(s, s.buyers...))
		} else {
			a := pick(s, possible...)
			name = a.name
			a.apply(order)
		}
		b := order.book()
		s.history.Actions = append(s.history.Actions, fmt.Sprintf("%s %s: %s %q; revenue %s, partner %q",
			start.UTC().Format(time.DateTime), b.id, name, s.notes, s.currency.format(b.kept.goods), b.partner))
		s.notes = nil
	}
	for _, o := range *orders {
		s.history.Orders = append(s.history.Orders, o.book().order(s.currency))
	}
	return s.history
}

// note adds a detail to the line of the current action.
func (s *simulation) note(format string, args ...any) {
	s.notes = append(s.notes, fmt.Sprintf(format, args...))
}

func (s *simulation) emit(topic string, body object) {
	data, err := json.Marshal(body)
	if err != nil {
		panic(err)
	}
	s.history.Events = append(s.history.Events, Event{Topic: topic, Body: data, Time: s.now})
}

// wait advances the clock by at least a second and at most limit.
func (s *simulation) wait(limit time.Duration) {
	s.now = s.now.Add(time.Duration(s.between(1, int64(limit/time.Second))) * time.Second)
}

// maybeWait advances the clock by a few seconds, or leaves the next event in the same second as the last one.
func (s *simulation) maybeWait() {
	if s.chance(50) {
		s.wait(5 * time.Second)
	}
}

func (s *simulation) newID() int64 {
	s.lastID++
	return s.lastID
}

func (s *simulation) chance(percent int) bool { return s.rand.IntN(100) < percent }

// between returns a number from low to high, inclusive.
func (s *simulation) between(low, high int64) int64 { return low + s.rand.Int64N(high-low+1) }

func pick[T any](s *simulation, from ...T) T { return from[s.rand.IntN(len(from))] }

// part returns between a tenth and nine tenths of amount, and at least 1.
func (s *simulation) part(amount int64) int64 { return max(1, amount*s.between(10, 90)/100) }

// taxed returns the value of goods with the given price, which includes the tax if the shop's prices do.
func (s *simulation) taxed(price int64) value {
	if s.taxIncluded {
		return value{goods: divide(price*100, 100+s.taxRate), money: price}
	}
	return value{goods: price, money: price + divide(price*s.taxRate, 100)}
}

// shown returns the price that the shop shows for a result of taxed.
func (s *simulation) shown(v value) int64 {
	if s.taxIncluded {
		return v.money
	}
	return v.goods
}

func (s *simulation) randomPrice() int64 { return s.between(1000, 12000) }

// randomShipping returns a shipping charge, which may be zero. Its goods are the charge without tax.
func (s *simulation) randomShipping() value { return s.taxed(pick[int64](s, 0, 490, 750, 1200)) }

// click makes a click on a random partner's link between oldest and newest minutes ago.
func (s *simulation) click(oldest, newest int64) (partner, id string) {
	if len(s.partners) == 0 {
		return "", ""
	}
	partner = pick(s, s.partners...)
	s.note("click on %s's link", partner)
	return partner, s.Click(partner, s.now.Add(-time.Duration(s.between(newest, oldest))*time.Minute))
}

// randomCode returns a partner's coupon code, or sometimes unowned.
func (s *simulation) randomCode(unowned string) string {
	code := unowned
	if len(s.partners) > 0 && s.chance(80) {
		code = s.Coupons[pick(s, s.partners...)]
	}
	s.note("code %s", code)
	return code
}

// randomCodes returns up to two different coupon codes.
func (s *simulation) randomCodes() []string {
	var codes []string
	for range pick(s, 0, 0, 1, 1, 1, 2) {
		codes = append(codes, s.randomCode("WELCOME10"))
	}
	return slices.Compact(codes)
}

// partnerOf chooses between clicked, which may be empty, and the owner of the first code that has one.
func (s *simulation) partnerOf(clicked string, codes ...string) string {
	if clicked != "" && !s.CouponWins {
		return clicked
	}
	for _, code := range codes {
		for _, partner := range s.partners {
			if s.Coupons[partner] == code {
				return partner
			}
		}
	}
	return clicked
}

// orNull returns v, or nil if v is its type's zero value.
func orNull[T comparable](v T) any {
	if v == *new(T) {
		return nil
	}
	return v
}

// timeOrNull formats t in the given zone, or returns nil if t is zero.
func timeOrNull(t time.Time, zone *time.Location, layout string) any {
	if t.IsZero() {
		return nil
	}
	return t.In(zone).Format(layout)
}
