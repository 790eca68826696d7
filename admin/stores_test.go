package admin_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"turnout/raftstore"
	"turnout/sales/salesapi"
	"turnout/sales/state/stores"
)

// fakeStores has the store "shop", with one event. It checks writes, but doesn't apply them.
type fakeStores struct{}

func (fakeStores) Stores() map[string]stores.Store {
	return map[string]stores.Store{"shop": {Name: "shop", Value: stores.Settings{Kind: stores.Shopify, Secret: "hunter2"}, Created: time.Unix(1e9, 0), Revision: 7}}
}

func (fakeStores) PutStore(_ context.Context, c stores.Put) (created bool, index uint64, err error) {
	switch {
	case c.Name != "shop":
		return false, 0, raftstore.ErrNotFound
	case c.IfAbsent, c.IfRevision != 0 && c.IfRevision != 7:
		return false, 0, raftstore.ErrConflict
	}
	return false, 1, nil
}

func (fakeStores) Webhook(name, _ string) (path string, events []string, optional map[string]string) {
	return "/_/stores/" + name, []string{"orders/paid"}, map[string]string{"disputes/update": "you have disputes"}
}

// fakeOrders are the orders of the store. The number of one is the ID of another, which can't be booked.
var fakeOrders = []stores.KnownOrder{
	{Store: "shop", ID: "5001", Number: "#1007", ClickID: knownID, TxID: "1"},
	{Store: "shop", ID: "1007", Number: "#12"},
}

func (fakeStores) FindOrders(_, number string) ([]stores.KnownOrder, error) {
	bare := strings.TrimPrefix(number, "#")
	return slices.DeleteFunc(slices.Clone(fakeOrders), func(o stores.KnownOrder) bool { return o.ID != bare && o.Number != "#"+bare }), nil
}

func (fakeStores) AssignOrder(_ context.Context, c stores.Assign) (stores.Result, uint64, error) {
	if c.Order == "1007" {
		return stores.Result{Outcome: stores.TooOld, Order: c.Order}, 1, nil
	}
	return stores.Result{Outcome: stores.Booked, Order: c.Order}, 1, nil
}

func (fakeStores) StoreActivity() (map[string]salesapi.StoreActivity, error) {
	return map[string]salesapi.StoreActivity{"shop": {Waiting: 1, LastEventAt: new(time.Unix(1e9, 0))}}, nil
}

func (fakeStores) StoreEvents(salesapi.StoreEventFilter) (events []salesapi.StoreEvent, waiting int, err error) {
	return []salesapi.StoreEvent{{Time: time.Unix(1e9, 0), Store: "shop", Outcome: salesapi.StoreEventWaiting}}, 1, nil
}

func TestStoreSecretIsNeverReturned(t *testing.T) {
	a := newTestServer(t)
	for name, got := range map[string]result{
		"list":          a.get("/v1/stores").want(t, 200, ""),
		"get":           a.get("/v1/stores/shop").want(t, 200, ""),
		"put":           a.put("/v1/stores/shop", `{"kind":"shopify","secret":" hunter2\n"}`).want(t, 200, ""),
		"an API key":    a.put("/v1/stores/shop", `{"kind":"stripe","secret":"sk_live_hunter2"}`).want(t, 400, "invalid"),
		"a long secret": a.put("/v1/stores/shop", `{"kind":"stripe","secret":"`+strings.Repeat("hunter2", 100)+`"}`).want(t, 400, "invalid"),
	} {
		if strings.Contains(string(got.body), "hunter2") {
			t.Errorf("%s: the response has the secret: %s", name, got.body)
		}
	}
}

func TestStoreRequestsAreChecked(t *testing.T) {
	a := newTestServer(t)
	a.put("/v1/stores/shop", string(a.get("/v1/stores/shop").body)).want(t, 200, "")
	a.put("/v1/stores/my%20shop", `{"kind":"stripe"}`).want(t, 400, "invalid")
	a.put("/v1/stores/shop", `{"kind":"stripe","secrte":"x"}`).want(t, 400, "invalid")
	a.get("/v1/stores/other").want(t, 404, "not-found")
	a.get("/v1/stores/other/events").want(t, 404, "not-found")
	a.get("/v1/stores/shop/events?outcome=lost").want(t, 400, "bad-parameter")
}

func TestCreditNamesExactlyOneOrder(t *testing.T) {
	a := newRouteAPI(t)
	for _, tt := range []struct {
		path, body string
		status     int
		want       string
	}{
		{"/v1/stores/shop/credit", `{"order":"#1007","partner":"acme"}`, 200, `"txid":"1"`},
		{"/v1/stores/shop/credit", `{"order":" 5001 ","partner":""}`, 200, `"txid":"1"`},
		{"/v1/stores/shop/credit", `{"order":"1007","partner":"acme"}`, 409, "order #12 of the store shop can't be credited, because it was placed more than"},
		{"/v1/stores/shop/credit", `{"order":"#9","partner":"acme"}`, 404, `has reported no order \"#9\"`},
		{"/v1/stores/shop/credit", `{"order":"#1007","partner":"mia"}`, 400, `there is no partner \"mia\"`},
		{"/v1/stores/shop/credit", `{"order":"#1007"}`, 400, "partner: is missing"},
		{"/v1/stores/other/credit", `{"order":"#1007","partner":"acme"}`, 404, "there is no store"},
		{"/v1/conversions", `{"txid":"1007","partner":"acme","payout":"5"}`, 400, "(ID 5001 in the store shop, ID 1007 in the store shop)"},
	} {
		if got := a.post(tt.path, tt.body); got.status != tt.status || !strings.Contains(got.body, tt.want) {
			t.Errorf("POST %s %s = %d %s, want %d with %s", tt.path, tt.body, got.status, got.body, tt.status, tt.want)
		}
	}
}
