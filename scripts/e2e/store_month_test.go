//go:build e2e

package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"turnout/internal/testwait"
	"turnout/scripts/freeport"
	"turnout/scripts/mockstore"
	"turnout/scripts/mockstore/mockstripe"
)

// TestAMonthOfOrders plays a month of a shop with twenty partners and three kinds of store, and the
// beginning of the next. Events arrive shuffled and repeated while the leader is killed. Each statement
// must equal the calculation in store_month_books_test.go, in its totals and for every order.
func TestAMonthOfOrders(t *testing.T) {
	t.Parallel()
	m := startShopMonth(t)
	this, next := m.first, m.first.AddDate(0, 1, 0)
	open := func() statementSums {
		want := statementSums{}
		for _, o := range m.orders {
			want.addLine(o, o.earning(), m.openStatus(o))
		}
		return want
	}

	// On the 3rd, the first buyers order.
	for partner := range m.terms {
		for _, store := range monthStores {
			m.placeOrders(partner, store)
		}
	}
	early := slices.Clone(m.orders)
	oldClick := m.click(0)
	m.refundSome(early)
	m.deliver(true)
	m.wantStatements("on the 3rd", this, open())

	// By the 26th, the first clicks are outside the conversion window. New rates and a link that moves to
	// another partner must not change earlier orders, or who gets their renewals.
	m.advanceTo(this.AddDate(0, 0, 25))
	for partner := 0; partner < len(m.terms); partner += 3 {
		m.terms[partner].basisPoints += 275
		m.putPartner(partner)
	}
	m.write("PATCH", "/v1/links/"+partnerName(1), map[string]any{"tags": []string{partnerName(2)}})
	m.awaitWrites()
	for _, store := range monthStores {
		m.pay(m.newOrder(store, 2), func(o *mockstore.Order) { o.Reference = m.click(1) })
		m.pay(m.newOrder(store, -1), func(o *mockstore.Order) { o.Reference = oldClick })
		m.pay(m.newOrder(store, 5), func(o *mockstore.Order) { o.Reference, o.Coupon = oldClick, couponOf(5, store) })
	}
	for _, first := range early {
		if first.Subscription && len(first.Refunds) == 0 && !first.reversed {
			m.renew(first)
		}
	}
	m.refundSome(m.orders)
	m.deliver(true)
	m.wantStatements("on the 26th", this, open())

	// In the next month, the shop pays. What is still held moves to the next statement.
	m.advanceTo(next.AddDate(0, 0, 1))
	m.wantStatements("before paying", this, open())
	m.payAll(this)
	paid, carried, settled := statementSums{}, statementSums{}, map[*monthOrder]earning{}
	for _, o := range m.orders {
		if !o.isHeld(m.now()) {
			settled[o] = o.earning()
			paid.addLine(o, settled[o], "paid")
		}
	}
	m.wantStatements("after paying", this, paid)

	// Later refunds leave the paid statements alone, and become negative lines on the next ones.
	m.refundSome(m.orders)
	m.deliver(false)
	for _, o := range m.orders {
		now, before := o.earning(), settled[o]
		carried.addLine(o, earning{now.revenue - before.revenue, now.commission - before.commission}, m.openStatus(o))
	}
	m.wantStatements("of the next month", next, carried)
	m.wantStatements("after later refunds", this, paid)
	m.wantNoBuyerDetails()
}

var monthStores = []mockstore.Store{mockstripe.Stripe{}, mockstore.Shopify{}, mockstore.WooCommerce{}}

// A shopMonth is a cluster whose clocks show a future month, and the orders that it has been sent.
// Partners are identified by their index in terms.
type shopMonth struct {
	t     *testing.T
	rand  *rand.Rand
	nodes []*node
	first time.Time // noon on the first day of the month

	terms   [20]monthTerms
	orders  []*monthOrder
	pending []storeEvent // not delivered yet
	sent    []storeEvent
}

// A storeEvent is an event of the store whose name and kind are store.
type storeEvent struct {
	mockstore.Event
	store string
}

func partnerName(partner int) string { return fmt.Sprintf("p%02d", partner) }

func storeSecret(kind string) string { return "whsec_secret_of_the_" + kind + "_store" }

// couponOf returns a partner's coupon as the store reports it. Buyers don't mind the case of a code.
func couponOf(partner int, store mockstore.Store) string {
	if store.Kind() == "stripe" {
		return "promo_1Qx" + partnerName(partner)
	}
	return "Save-" + partnerName(partner)
}

// startShopMonth starts three nodes on the 3rd of next month, and sets up the stores and the partners.
func startShopMonth(t *testing.T) *shopMonth {
	year, month, _ := time.Now().UTC().Date()
	m := &shopMonth{t: t, rand: rand.New(rand.NewPCG(1, 2)), first: time.Date(year, month+1, 1, 12, 0, 0, 0, time.UTC)}
	ahead, join := time.Until(m.first.AddDate(0, 0, 2)), []string(nil)
	for _, id := range []string{"a", "b", "c"} {
		n := &node{t: t, ahead: ahead, dir: filepath.Join(t.TempDir(), "data"), args: nodeArgs(append(join, "--node-id", id, "--cluster", freeport.Address())...)}
		n.start()
		m.nodes = append(m.nodes, n)
		if join == nil {
			join = []string{"--join", n.cluster(), "--join-token", n.joinToken(2)}
		}
	}
	waitVoters(t, m.nodes)
	// All visitors have one address, so the fraud rules would hold their orders for review.
	m.write("PATCH", "/v1/settings", `{"conversions":{"window_days":7},"fraud":{"enabled":false}}`)
	for _, store := range monthStores {
		m.write("PUT", "/v1/stores/"+store.Kind(), map[string]any{"kind": store.Kind(), "secret": storeSecret(store.Kind())})
	}
	for i := range m.terms {
		m.terms[i] = monthTerms{basisPoints: 500 + 125*int64(i), holdDays: 14 * (i % 2), noRenewals: i%7 == 4}
		if i%5 == 3 {
			m.terms[i].fixedCents = 250 + 33*int64(i)
		}
		m.putPartner(i)
		m.write("PUT", "/v1/links/"+partnerName(i), map[string]any{"target": "https://shop.example/?cid={click_id}", "tags": []string{partnerName(i)}})
	}
	m.awaitWrites()
	return m
}

func (m *shopMonth) now() time.Time { return time.Now().Add(m.nodes[0].ahead) }

// advanceTo restarts all nodes with their clocks set to the given time.
func (m *shopMonth) advanceTo(at time.Time) {
	for _, n := range m.nodes {
		n.kill()
	}
	// The clocks must agree, because the time of an order is compared with the time of a new rate.
	ahead := time.Until(at)
	for _, n := range m.nodes {
		n.ahead = ahead
		n.start()
	}
	waitVoters(m.t, m.nodes)
}

// write makes a change through the admin API, and repeats it while the cluster has no leader.
func (m *shopMonth) write(method, path string, body any) {
	m.t.Helper()
	testwait.True(m.t, method+" "+path, func() bool {
		text, status := m.nodes[0].try(method, path, body)
		if status/100 == 4 {
			m.t.Fatalf("%s %s: status %d: %s", method, path, status, text)
		}
		return status/100 == 2
	})
}

// awaitWrites waits until every node has applied all writes and is ready.
func (m *shopMonth) awaitWrites() {
	for _, n := range m.nodes {
		testwait.True(m.t, n.id()+" is up to date", func() bool {
			_, current := n.try("GET", "/v1/settings?consistent=true", nil)
			_, ready := n.try("GET", "/readyz", nil)
			return current == 200 && ready == 200
		})
	}
}

func (m *shopMonth) putPartner(i int) {
	m.write("PUT", "/v1/partners/"+partnerName(i), map[string]any{
		"tags": []string{partnerName(i)}, "commission": m.terms[i].json(),
		"coupons": []string{couponOf(i, mockstripe.Stripe{}), strings.ToUpper(couponOf(i, mockstore.Shopify{}))},
	})
}

// click follows the link that is named after a partner, and returns the click ID.
func (m *shopMonth) click(partner int) string {
	return m.nodes[m.rand.IntN(len(m.nodes))].buyerClick("/" + partnerName(partner))
}

// newOrder adds an order with random amounts, for which the given partner must be credited, or nobody
// if it is negative.
func (m *shopMonth) newOrder(store mockstore.Store, partner int) *monthOrder {
	id := int64(len(m.orders) + 1)
	o := &monthOrder{store: store, Order: mockstore.Order{
		ID: id, Customer: id, Time: m.now(), Currency: []string{"USD", "USD", "EUR", "JPY"}[m.rand.IntN(4)],
		Goods: 999 + m.rand.Int64N(30_000), Discount: m.rand.Int64N(900), Shipping: 495 * m.rand.Int64N(3),
	}}
	o.Tax = o.Goods * []int64{0, 7, 19}[m.rand.IntN(3)] / 100
	if partner >= 0 {
		o.partner, o.terms = partnerName(partner), m.terms[partner]
	}
	m.orders = append(m.orders, o)
	return o
}

// pay completes an order with the function edit, and queues the events of its payment.
func (m *shopMonth) pay(o *monthOrder, edit func(*mockstore.Order)) {
	edit(&o.Order)
	o.Time = m.now() // edit may have made a click
	m.queue(o, o.store.Paid(&o.Order))
}

func (m *shopMonth) queue(o *monthOrder, events []mockstore.Event) {
	for _, e := range events {
		m.pending = append(m.pending, storeEvent{e, o.store.Kind()})
	}
}

// placeOrders places an order for each way in which a partner can be credited, and some that don't count.
func (m *shopMonth) placeOrders(partner int, store mockstore.Store) {
	other := (partner + 1) % len(m.terms)
	m.pay(m.newOrder(store, partner), func(o *mockstore.Order) { o.Coupon = couponOf(partner, store) })
	m.pay(m.newOrder(store, partner), func(o *mockstore.Order) { o.Reference, o.Subscription, o.Shipping = m.click(partner), true, 0 })
	m.pay(m.newOrder(store, partner), func(o *mockstore.Order) {
		if store.Kind() == "stripe" {
			o.Reference = m.click(partner)
		} else {
			o.Landing = "/products/box?utm_source=social&cid=" + m.click(partner)
		}
	})
	switch partner % 5 {
	case 0: // The click's partner takes precedence over the coupon's.
		m.pay(m.newOrder(store, partner), func(o *mockstore.Order) { o.Reference, o.Coupon = m.click(partner), couponOf(other, store) })
	case 1:
		m.pay(m.newOrder(store, partner), func(o *mockstore.Order) { o.Coupon, o.Subscription, o.Shipping = couponOf(partner, store), true, 0 })
	case 2:
		m.pay(m.newOrder(store, -1), func(o *mockstore.Order) { o.Coupon = "WELCOME" })
	case 3: // The ID has a wrong signature.
		m.pay(m.newOrder(store, -1), func(o *mockstore.Order) { o.Reference = m.click(partner)[:32] + "00000000" })
	case 4:
		if store.Kind() != "woocommerce" {
			m.pay(m.newOrder(store, -1), func(o *mockstore.Order) { o.Reference, o.Test = m.click(partner), true })
		}
	}
}

// renew places the next order of a subscription. It has neither a click ID nor a coupon.
func (m *shopMonth) renew(first *monthOrder) {
	partner := 0
	for partnerName(partner) != first.partner {
		partner++
	}
	m.pay(m.newOrder(first.store, partner), func(o *mockstore.Order) {
		o.RenewalOf, o.Customer, o.Currency, o.Shipping = &first.Order, first.Customer, first.Currency, 0
	})
}

// refundSome refunds some of the orders in part or in full, and reverses others.
func (m *shopMonth) refundSome(orders []*monthOrder) {
	for _, o := range orders {
		before := o.Refunded()
		if o.reversed || before.Amount() == o.Total() {
			continue
		}
		refund := func(r mockstore.Refund) {
			r.Time = m.now().Add(time.Duration(len(o.Refunds)+1) * time.Second)
			o.Refunds = append(o.Refunds, r)
			m.queue(o, o.store.Refunded(&o.Order))
		}
		switch dice := m.rand.IntN(20); {
		case dice == 0:
			o.reversed = true
			m.queue(o, o.store.Reversed(&o.Order, m.now().Add(10*time.Second)))
		case dice == 1 && before.Extra > 0:
			refund(mockstore.Refund{Extra: o.Total() - before.Amount()})
		case dice == 1:
			refund(mockstore.Refund{Goods: o.Goods - before.Goods, Tax: o.Tax - before.Tax, Extra: o.Shipping})
		case dice < 6:
			// There are at most six partial refunds, so something is always left. An order has either
			// returns or refunds without a return.
			for range 1 + dice%2 {
				if goods := 1 + m.rand.Int64N(o.Goods/7); o.ID%2 == 0 {
					refund(mockstore.Refund{Goods: goods, Tax: o.Tax * goods / o.Goods})
				} else {
					refund(mockstore.Refund{Extra: goods})
				}
			}
		}
	}
}

// deliver sends the pending events to random nodes in random order, along with repetitions of these and
// of earlier events. If killLeader is true, the leader is killed on the way, and restarted afterwards.
// An event is sent again only if it was sent to that node.
func (m *shopMonth) deliver(killLeader bool) {
	events := slices.Clone(m.pending)
	m.sent, m.pending = append(m.sent, m.pending...), nil
	for range len(events) / 3 {
		events = append(events, m.sent[m.rand.IntN(len(m.sent))])
	}
	m.rand.Shuffle(len(events), func(i, j int) { events[i], events[j] = events[j], events[i] })
	m.awaitWrites()
	leader, followers := leaderOf(m.t, m.nodes)
	const senders = 64
	client := &http.Client{Timeout: 2 * time.Minute, Transport: &http.Transport{MaxIdleConnsPerHost: senders}}
	defer client.CloseIdleConnections()
	send := func(e storeEvent, n *node) error {
		return e.Send(client, "http://"+n.visitor+"/_/stores/"+e.store, storeSecret(e.store), m.now())
	}
	var wg sync.WaitGroup
	slots := make(chan struct{}, senders)
	for i, e := range events {
		if killLeader && i == len(events)/2 {
			leader.kill()
		}
		slots <- struct{}{}
		n := m.nodes[m.rand.IntN(len(m.nodes))]
		wg.Go(func() {
			defer func() { <-slots }()
			err := send(e, n)
			if err != nil && killLeader && n == leader {
				err = send(e, followers[i%2])
			}
			if err != nil {
				m.t.Error(err)
			}
		})
	}
	wg.Wait()
	if m.t.Failed() {
		m.t.FailNow()
	}
	if killLeader {
		leader.start()
	}
	waitEventsBooked(followers[0])
}

// openStatus returns the status of an order's lines on a statement that isn't paid.
func (m *shopMonth) openStatus(o *monthOrder) string {
	if o.isHeld(m.now()) {
		return "held"
	}
	return "payable"
}

// wantStatements waits until the statements of all partners for a month have the wanted amounts. It reads
// them from all nodes in turn.
func (m *shopMonth) wantStatements(when string, month time.Time, want statementSums) {
	m.t.Helper()
	if len(want) < 4*len(m.terms) {
		m.t.Fatalf("the statements %s are expected to have only %d amounts", when, len(want))
	}
	testwait.NoError(m.t, "the statements "+when+" are right", func() error {
		got := statementSums{}
		for i := range m.terms {
			path := "/v1/statements/" + partnerName(i) + "?consistent=true&limit=1000&month=" + month.Format("2006-01")
			body, status := m.nodes[i%len(m.nodes)].try("GET", path, nil)
			if status != 200 {
				return fmt.Errorf("GET %s: status %d: %s", path, status, body)
			}
			try(m.t, got.addStatement(partnerName(i), body))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			return fmt.Errorf("in minor units (-want +got):\n%s", diff)
		}
		return nil
	})
}

// payAll marks the statements of a month as paid, with the amounts that they show.
func (m *shopMonth) payAll(month time.Time) {
	var list struct {
		Statements []struct {
			Partner string
			Total   struct{ Payable map[string]string }
		}
	}
	try(m.t, json.Unmarshal(m.nodes[0].call(200, "GET", "/v1/statements?month="+month.Format("2006-01"), nil), &list))
	payable := map[string]map[string]string{}
	for _, s := range list.Statements {
		payable[s.Partner] = s.Total.Payable
	}
	m.write("POST", "/v1/statements/pay", map[string]any{"month": month.Format("2006-01"), "payable": payable})
}

// wantNoBuyerDetails stops the nodes, and checks that no file has a buyer's name, address or email.
func (m *shopMonth) wantNoBuyerDetails() {
	for _, n := range m.nodes {
		n.kill()
		try(m.t, filepath.WalkDir(n.dir, func(path string, d fs.DirEntry, err error) error {
			if err != nil || !d.Type().IsRegular() {
				return err
			}
			content, err := os.ReadFile(path)
			for _, detail := range []string{mockstore.BuyerName, mockstore.BuyerEmail, mockstore.BuyerAddress} {
				if bytes.Contains(content, []byte(detail)) {
					m.t.Errorf("%s contains %q", path, detail)
				}
			}
			return err
		}))
	}
}
