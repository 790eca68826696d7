//go:build e2e

// This file replays the "stores" data set: a cluster of the nodes a and b that has booked the orders
// of three stores for six weeks, paid statements and erased two buyers. The data is that of node b,
// which was killed after node a. It has the only copy of a's clicks, events that wait for a leader,
// and an erasure that isn't complete.

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"turnout/api"
	"turnout/internal/testwait"
	"turnout/scripts/mockstore"
	"turnout/scripts/mockstore/mockstripe"
)

// erasedBuyer is in the parameters of the clicks that were erased.
const erasedBuyer = "buyer-who-asked-to-be-erased"

// A storeOrder is an order of the stores data set. Its click ID and its times are in made.json, as
// click_NAME, placed_NAME and refunded_NAME.
type storeOrder struct {
	store mockstore.Store
	mockstore.Order
	renews string           // name of the order that started the subscription
	refund mockstore.Refund // applies once refunded_NAME is set
}

var storeOrders = map[string]storeOrder{
	// November.
	"subscription": {store: mockstripe.Stripe{}, Order: mockstore.Order{ID: 1, Currency: "USD", Goods: 2999, Tax: 210, Subscription: true}, refund: mockstore.Refund{Extra: 1000}},
	"yen":          {store: mockstore.Shopify{}, Order: mockstore.Order{ID: 2, Currency: "JPY", Goods: 12345, Shipping: 500}, refund: mockstore.Refund{Goods: 2345}},
	"coupon":       {store: mockstore.WooCommerce{}, Order: mockstore.Order{ID: 3, Currency: "EUR", Goods: 8991, Discount: 999, Tax: 1708, Coupon: "mia10"}, refund: mockstore.Refund{Goods: 8991, Tax: 1708}},
	"forgotten":    {store: mockstore.Shopify{}, Order: mockstore.Order{ID: 4, Currency: "EUR", Goods: 4004}, refund: mockstore.Refund{Goods: 1001}},
	"invalid":      {store: mockstore.WooCommerce{}, Order: mockstore.Order{ID: 5, Currency: "EUR", Goods: 50000}},
	// December.
	"renewal": {store: mockstripe.Stripe{}, Order: mockstore.Order{ID: 6, Currency: "USD", Goods: 2999, Tax: 210}, renews: "subscription"},
	"held":    {store: mockstripe.Stripe{}, Order: mockstore.Order{ID: 7, Currency: "EUR", Goods: 1999}},
	"waiting": {store: mockstore.Shopify{}, Order: mockstore.Order{ID: 8, Currency: "EUR", Goods: 7777}},
	// After the upgrade.
	"late":         {store: mockstore.WooCommerce{}, Order: mockstore.Order{ID: 9, Currency: "EUR", Goods: 2500}},
	"late_renewal": {store: mockstripe.Stripe{}, Order: mockstore.Order{ID: 10, Currency: "USD", Goods: 3499}, renews: "subscription"},
}

// TestReleasedStores opens the data directory of node b, and restores both kinds of backup that have
// click data.
func TestReleasedStores(t *testing.T) {
	forReleases(t, since(thirdRelease), func(t *testing.T, rel *release) {
		rel.recordIfRequested(t)
		t.Run("data", func(t *testing.T) { testStoresData(t, rel) })
		t.Run("archive", func(t *testing.T) { testStoresArchive(t, rel) })
		t.Run("scheduled", func(t *testing.T) { testStoresScheduledBackup(t, rel) })
	})
}

func testStoresData(t *testing.T, rel *release) {
	r := newReplay(t, rel, "stores", "stores")
	n := r.start(unpackDir(t, rel.file("stores.tar.zst")))
	r.call(n, "GET /v1/stores/shopify/events?outcome=waiting")
	r.call(n, "GET /v1/stores/stripe/events?outcome=waiting")
	r.call(n, "GET /v1/statements?month=2026-12")
	n.stop()

	// Once node b is alone, it books the events, takes over a's clicks and finishes the erasure.
	r.recover(n, "b")
	waitBooked(n, 9)
	waitTakeover(n)
	waitErasure(n, r.values["erasure_unfinished"], "complete")
	for _, store := range monthStores {
		r.call(n, "GET /v1/stores/"+store.Kind()+"/events")
	}
	r.call(n, "GET /v1/erasures")
	r.script(n, "stores.reads")
	if rel.atLeast(fourthRelease) {
		r.script(n, "stores.commands")
	}
	continueStores(r, n)
	if rel.atLeast(fourthRelease) {
		r.script(n, "decisions.commands")
	}
	n.stop()
	// An erasure leaves the copy that "turnout recover" made, and says so in its receipt.
	files := slices.DeleteFunc(filesWith(t, []*node{n}, erasedBuyer), func(name string) bool { return strings.Contains(name, "/before-recover-") })
	if len(files) > 0 {
		t.Errorf("the erased buyers are in %q", files)
	}
	r.finish()
}

func testStoresArchive(t *testing.T, rel *release) {
	r := newReplay(t, rel, "stores_archive", "stores")
	n := restoreStores(r, rel.file("stores.backup"))
	r.script(n, "stores.reads")
	// A backup lacks the key that decrypts the stores' secrets, so the operator has to set them again.
	putStores(n)
	continueStores(r, n)
	n.stop()
	r.finish()
}

func testStoresScheduledBackup(t *testing.T, rel *release) {
	r := newReplay(t, rel, "stores_scheduled", "stores")
	dir := unpackDir(t, rel.file("stores_scheduled.tar.zst"))
	r.hide(dir, "BACKUPS")
	n := restoreStores(r, scheduledBackup(t, dir))
	r.call(n, "GET /v1/statements?month=2026-11")
	r.call(n, "GET /v1/reports?since=2026-11-01&by=link,country&sort=name")
	n.stop()
	r.finish()
}

// restoreStores restores a backup of the data set into a new node.
func restoreStores(r *replay, backup string) *node {
	r.t.Helper()
	r.index = 0 // The new cluster assigns its own revisions.
	n := r.start(filepath.Join(r.t.TempDir(), "data"), "--node-id", "fresh")
	r.command("restore", backup, "--admin", n.admin, "--data-dir", n.dir)
	waitBooked(n, 8)
	return n
}

// continueStores sends new events about the release's orders and clicks, and then the script stores.calls.
func continueStores(r *replay, n *node) {
	r.t.Helper()
	sales := len(n.ledgerEntries())
	now := replayTime.Format(time.RFC3339)
	// An order from before a restore would be held. A time in the future stands for that of the order's arrival.
	later := replayTime.Add(time.Hour).Format(time.RFC3339)
	r.values["click_late"] = r.values["click_unsold"]
	r.values["placed_late"] = later
	r.values["placed_late_renewal"] = later
	r.values["refunded_forgotten"] = now
	sendOrder(n, "yen", r.values, mockstore.Store.Refunded) // a repetition
	sendOrder(n, "forgotten", r.values, mockstore.Store.Refunded)
	sendOrder(n, "late", r.values, mockstore.Store.Paid)
	sendOrder(n, "late_renewal", r.values, mockstore.Store.Paid)
	waitBooked(n, sales+2)
	r.script(n, "stores.calls")
}

// putStores creates a store of each kind, which is named after its kind, or sets its secret again.
func putStores(n *node) {
	n.t.Helper()
	for _, store := range monthStores {
		if body, status := n.try("PUT", "/v1/stores/"+store.Kind(), map[string]any{"kind": store.Kind(), "secret": storeSecret(store.Kind())}); status/100 != 2 {
			n.t.Fatalf("putting the store %s: status %d: %s", store.Kind(), status, body)
		}
	}
}

// mockOrder returns the named order of storeOrders, with its click ID and times from made.
func mockOrder(t *testing.T, name string, made scriptValues) *mockstore.Order {
	t.Helper()
	parse := func(key string) time.Time {
		at, err := time.Parse(time.RFC3339, made[key])
		try(t, err)
		return at
	}
	o := storeOrders[name]
	o.Customer, o.Time, o.Reference = o.ID, parse("placed_"+name), made["click_"+name]
	if o.renews != "" {
		o.RenewalOf = mockOrder(t, o.renews, made)
		o.Customer = o.RenewalOf.Customer
	}
	if made["refunded_"+name] != "" {
		o.refund.Time = parse("refunded_" + name)
		o.Refunds = []mockstore.Refund{o.refund}
	}
	return &o.Order
}

// sendOrder sends n the events of one step of the named order of storeOrders.
func sendOrder(n *node, name string, made scriptValues, step func(mockstore.Store, *mockstore.Order) []mockstore.Event) {
	n.t.Helper()
	store := storeOrders[name].store
	n.sendEvents(store, step(store, mockOrder(n.t, name, made)))
}

// sendEvents sends n events for the store that putStores has created for their kind.
func (n *node) sendEvents(store mockstore.Store, events []mockstore.Event) {
	n.t.Helper()
	for _, e := range events {
		try(n.t, e.Send(adminClient, "http://"+n.visitor+"/_/stores/"+store.Kind(), storeSecret(store.Kind()), time.Now().Add(n.ahead)))
	}
}

// clickIDOf returns the parameter cid of the target that res redirects to.
func clickIDOf(t *testing.T, res *http.Response) string {
	t.Helper()
	target, err := res.Location()
	try(t, err)
	return target.Query().Get("cid")
}

// A ledgerEntry holds the fields of a listed conversion that show whether it is attributed.
type ledgerEntry struct {
	ClickID string `json:"click_id"`
	Click   map[string]string
}

func (n *node) ledgerEntries() []ledgerEntry {
	n.t.Helper()
	var list struct{ Conversions []ledgerEntry }
	try(n.t, json.Unmarshal(n.call(200, "GET", "/v1/conversions?consistent=true&limit=1000", nil), &list))
	return list.Conversions
}

// waitEventsBooked waits until no node of n's cluster has a waiting event of a store.
func waitEventsBooked(n *node) {
	n.t.Helper()
	testwait.Within(2*time.Minute).NoError(n.t, "all events are booked", func() error {
		var list struct {
			Stores  []struct{ Waiting int }
			Missing []string `json:"missing_nodes"`
		}
		body, status := n.try("GET", "/v1/stores", nil)
		if status != 200 || json.Unmarshal(body, &list) != nil || len(list.Missing) > 0 ||
			slices.ContainsFunc(list.Stores, func(s struct{ Waiting int }) bool { return s.Waiting > 0 }) {
			return fmt.Errorf("status %d: %s", status, body)
		}
		return nil
	})
}

// waitBooked waits until no event is waiting, and the ledger has the given number of sales, all with
// the details of their clicks. It also waits until the clicks are counted.
func waitBooked(n *node, sales int) {
	n.t.Helper()
	waitEventsBooked(n)
	testwait.Equal(n.t, "all sales are attributed", sales, func() int {
		return len(slices.DeleteFunc(n.ledgerEntries(), func(e ledgerEntry) bool { return e.Click == nil && !strings.HasPrefix(e.ClickID, "coupon") }))
	})
	testwait.True(n.t, "all conversions are in the log", func() bool { return n.conversions().Waiting == 0 })
	n.stats("mia")
}

// waitTakeover waits until n owns all click data of its cluster.
func waitTakeover(n *node) {
	n.t.Helper()
	testwait.NoError(n.t, "the copy is taken over", func() error {
		if all := n.clickData().Datasets; slices.ContainsFunc(all, func(d api.Dataset) bool { return d.Owner != "b" }) {
			return fmt.Errorf("the click data is %+v", all)
		}
		return nil
	})
}

// waitErasure waits until an erasure has the given state.
func waitErasure(n *node, id, state string) {
	n.t.Helper()
	testwait.NoError(n.t, "the erasure is "+state, func() error {
		var receipt struct{ State string }
		body := n.call(200, "GET", "/v1/erasures/"+id, nil)
		try(n.t, json.Unmarshal(body, &receipt))
		if receipt.State != state {
			return fmt.Errorf("its receipt is %s", body)
		}
		return nil
	})
}

// scheduledBackup returns the path of the newest scheduled backup in dir, or "" if there is none.
func scheduledBackup(t *testing.T, dir string) string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "*.backup"))
	try(t, err)
	if len(paths) == 0 {
		return ""
	}
	return paths[len(paths)-1]
}
