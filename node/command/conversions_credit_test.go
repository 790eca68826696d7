package command

import (
	"encoding/json"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"turnout/api"
	"turnout/node/datadir"
	"turnout/sales/salesapi"
	"turnout/scripts/mockstore"
)

const shopSecret = "the secret of the shop"

// startShopNode returns a node with the WooCommerce store "shop", and the partners mia and leo, who earn 10%.
func startShopNode(t *testing.T) *salesNode {
	n := startSalesNode(t)
	n.call(201, "PUT", "/v1/stores/shop", `{"kind":"woocommerce","secret":"`+shopSecret+`"}`)
	for _, name := range []string{"mia", "leo"} {
		n.call(201, "PUT", "/v1/partners/"+name, `{"tags":["`+name+`"],"commission":{"percent":"10"}}`)
	}
	return n
}

// placeOrder has a store report a paid order of 100 USD, without a click.
func (n *salesNode) placeOrder(store string, id int64, coupon string) *mockstore.Order {
	n.t.Helper()
	o := &mockstore.Order{ID: id, Time: time.Now(), Currency: "USD", Goods: 10000, Coupon: coupon}
	n.deliver(store, mockstore.WooCommerce{}.Paid(o))
	return o
}

// refundOrder has the store "shop" report a refund of the given number of cents.
func (n *salesNode) refundOrder(o *mockstore.Order, cents int64) {
	n.t.Helper()
	o.Refunds = append(o.Refunds, mockstore.Refund{Time: o.Time.Add(time.Duration(len(o.Refunds)+1) * time.Minute), Goods: cents})
	n.deliver("shop", mockstore.WooCommerce{}.Refunded(o))
}

// deliver sends events to a store's webhook, and waits until they are booked.
func (n *salesNode) deliver(store string, events []mockstore.Event) {
	n.t.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for _, e := range events {
		if err := e.Send(client, n.base+"/_/stores/"+store, shopSecret, time.Now()); err != nil {
			n.t.Fatal(err)
		}
	}
	n.waitOutput(`"waiting":0`, "stores", store, "--json")
}

func (n *salesNode) statements() (list salesapi.StatementList) {
	n.t.Helper()
	if err := json.Unmarshal([]byte(n.run("statements", "--json").Want(n.t, exitOK).Out), &list); err != nil {
		n.t.Fatal(err)
	}
	return list
}

// wantPayable checks the USD that are payable to leo and to mia, across all months.
func (n *salesNode) wantPayable(leo, mia string) {
	n.t.Helper()
	for _, st := range n.statements().Statements {
		if got, want := st.Owed.Payable["USD"], choose(st.Partner == "leo", leo, mia); got != want {
			n.t.Errorf("%q USD are payable to %s, want %q", got, st.Partner, want)
		}
	}
}

func TestSaleAddedByHandIsTheStoresOrder(t *testing.T) {
	n := startShopNode(t)
	o := n.placeOrder("shop", 1007, "SPRING")
	add := []string{"conversions", "add", "--txid", "#1007", "--partner"}
	n.run(append(add, "leo", "--payout", "120")...).Want(t, exitOK, "this is order 1007 of the store shop", "were not used: the order is booked as sale, 100.00 USD", "leo (credited by hand)")
	n.run(append(add, "leo")...).Want(t, exitOK)
	n.run(append(add, "mia", "--payout", "100")...).Want(t, exitFailure, "which is credited to leo")

	// The order is not booked again when its coupon gets a partner.
	n.run("partners", "set", "leo", "--coupons", "SPRING").Want(t, exitOK)
	n.deliver("shop", mockstore.WooCommerce{}.Paid(o))
	if got := n.orders(); got != "1007" {
		t.Errorf("the conversions are %q, want only 1007", got)
	}
	n.wantPayable("10.00", "")

	n.refundOrder(o, 10000)
	n.wantPayable("0.00", "")
}

func TestSaleAddedByHandForALinkOrAClick(t *testing.T) {
	n := startShopNode(t)
	n.run("links", "set", "shoes", salesTarget, "--tag", "mia").Want(t, exitOK)
	n.placeOrder("shop", 1007, "")
	n.run("conversions", "add", n.browse("/shoes", 0), "--txid", "1007", "--payout", "100").Want(t, exitFailure, "is order 1007 of the store shop")
	n.run("conversions", "add", "--slug", "shoes", "--txid", "1007", "--json").Want(t, exitOK, `"store":"shop"`, `"slug":"shoes","partner":"mia","assigned":true`)
	n.wantPayable("", "10.00")

	n.call(201, "PUT", "/v1/stores/outlet", `{"kind":"woocommerce","secret":"`+shopSecret+`"}`)
	n.placeOrder("shop", 1008, "")
	n.placeOrder("outlet", 1008, "")
	n.run("conversions", "add", "--partner", "leo", "--txid", "1008", "--payout", "100").Want(t, exitUsage, "ID 1008 in the store outlet, ID 1008 in the store shop")
	n.run("stores", "credit", "outlet", "--order", "1008", "--partner", "leo").Want(t, exitOK)
	n.wantPayable("10.00", "10.00")
}

func TestCreditMovesAPaidOrder(t *testing.T) {
	n := startShopNode(t)
	n.run("partners", "set", "mia", "--coupons", "MIA10").Want(t, exitOK)
	o := n.placeOrder("shop", 1007, "MIA10")
	n.run("statements", "pay", "mia", "--month", n.statements().Month, "--amount", "10 USD").Want(t, exitOK)

	n.run("conversions", "credit", "--txid", "1007").Want(t, exitUsage, "either --partner NAME or --no-partner")
	n.run("conversions", "credit", "--txid", "1007", "--partner", "noa").Want(t, exitUsage, `there is no partner "noa"`)
	n.run("conversions", "credit", "--txid", "1007", "--partner", "leo").Want(t, exitOK, "leo (credited by hand)")
	n.wantPayable("10.00", "-10.00")
	n.refundOrder(o, 4000)
	n.wantPayable("6.00", "-10.00")

	if out := n.as(`{"partner":"leo"}`).run("conversions", "--json").Want(t, exitOK, `"txid":"1007"`).Out; strings.Contains(out, "MIA10") {
		t.Errorf("leo sees the coupon of mia: %s", out)
	}
	n.run("stores", "credit", "shop", "--order", "#1007", "--no-partner").Want(t, exitOK)
	n.wantPayable("0.00", "-10.00")
}

// as creates a token from its JSON description, and returns a copy of n whose commands use it.
func (n *salesNode) as(description string) *salesNode {
	n.t.Helper()
	var made api.Token
	if err := json.Unmarshal([]byte(n.call(201, "POST", "/v1/tokens", description)), &made); err != nil {
		n.t.Fatal(err)
	}
	other := *n
	other.flags = append(slices.Clone(n.flags), "--data-dir", tempFiles(n.t, map[string]string{datadir.AdminTokenFile: made.Token}))
	return &other
}

func TestStoresSetListsOptionalEventsAndWarnsOfASharedSecret(t *testing.T) {
	n := startShopNode(t)
	set := func(args ...string) []string { return append([]string{"stores", "set"}, args...) }
	n.run(set("shop")...).Want(t, exitOK, "subscription.created, if you use WooCommerce Subscriptions")
	if r := n.run(set("outlet", "--kind", "shopify", "--secret", "another")...).Want(t, exitOK, "disputes/update, if you use Shopify Payments"); strings.Contains(r.ErrOut, "warning") {
		t.Errorf("a store with its own secret got a warning: %s", r.ErrOut)
	}
	n.run(set("outlet", "--secret", shopSecret)...).Want(t, exitOK, "warning: the store shop has the same secret")
}

func TestDecisionsAboutMoneyAreInTheHistory(t *testing.T) {
	n := startShopNode(t)
	ann, bob := n.as(`{"name":"ann","scopes":["admin"]}`), n.as(`{"name":"bob","scopes":["admin"]}`)
	n.run("links", "set", "shoes", salesTarget, "--tag", "mia").Want(t, exitOK)
	n.postback(n.click("go.example.com", "/shoes"), "txid=1&payout=20") // An HTTP library's click is invalid.
	month, _ := n.monthOf("1")
	n.run("conversions", "show", "--txid", "1").Want(t, exitOK, "held because", "the click was invalid")
	n.placeOrder("shop", 1007, "")

	ann.run("conversions", "reject", "--txid", "1").Want(t, exitOK)
	bob.run("conversions", "approve", "--txid", "1").Want(t, exitOK)
	ann.run("stores", "credit", "shop", "--order", "1007", "--partner", "mia").Want(t, exitOK)
	bob.run("conversions", "credit", "--txid", "1007", "--partner", "leo").Want(t, exitOK)
	ann.run("conversions", "add", "--txid", "2", "--partner", "leo", "--payout", "50").Want(t, exitOK)
	bob.run("conversions", "correct", "--txid", "2", "--refund", "10").Want(t, exitOK)
	ann.run("statements", "pay", "--month", month, "--yes", "--reference", "transfer 7").Want(t, exitOK)
	bob.run("statements", "reopen", "leo", "--month", month).Want(t, exitOK)
	ann.run("backup", "-o", filepath.Join(t.TempDir(), "backup")).Want(t, exitOK)

	const kinds = "credit,review,sale,payment,backup"
	out := n.run("changes", "--what", kinds).Want(t, exitOK,
		"ann  order 1: commission of mia rejected\n",
		"bob  order 1: commission of mia approved\n",
		"ann  order 1007 (100.00 USD): credited to mia\n",
		"bob  order 1007 (100.00 USD): credited to leo instead of mia\n",
		"ann  order 2: added as sale 50 USD, for leo\n",
		"bob  order 2: corrected from 50 USD to 40 USD\n",
		"ann  statement "+month+" of leo: paid 14.00 USD (transfer 7); statement "+month+" of mia: paid 2.00 EUR",
		"bob  statement "+month+" of leo: reopened, after a payment of 14.00 USD\n",
		"ann  backup turnout-",
	).Out
	lines := strings.Split(strings.TrimSpace(out), "\n")[1:]
	if len(lines) != 9 {
		t.Errorf("the history has %d such changes, want 9:\n%s", len(lines), out)
	}
	for _, line := range lines {
		n.run("undo", strings.Fields(line)[0]).Want(t, exitFailure, "can't undo it; ")
	}
	n.run("changes", "--what", "review", "--limit", "1").Want(t, exitOK, "commission of mia approved") // Other kinds don't fill the page.
	n.run("changes", "--what", "money").Want(t, exitUsage, `is "money", want link,`)
	n.as(`{"scopes":["links:read"]}`).run("changes", "--what", kinds, "--json").Want(t, exitOK, `"changes":[]`)
}

func TestRestoreWarnsOfForgottenPayments(t *testing.T) {
	n := startShopNode(t)
	n.run("conversions", "add", "--txid", "1", "--partner", "mia", "--payout", "50").Want(t, exitOK)
	backup, month := filepath.Join(t.TempDir(), "backup"), n.statements().Month
	before := time.Now()
	n.run("backup", "-o", backup).Want(t, exitOK)
	after := time.Now()

	restored := &salesNode{t: t, flags: turnout.Start(t).Flags()}
	out := restored.run("restore", backup).Want(t, exitOK, "payments are forgotten").ErrOut
	r := restored.statements().Statements[1].Restore
	if r == nil || r.Estimated || r.BackupTime.Before(before.Truncate(time.Second)) || r.BackupTime.After(after) {
		t.Fatalf("the statement's restore is %+v, want a backup from between %v and %v", r, before, after)
	}
	from := "a backup from " + formatDate(&r.BackupTime, "")
	if !strings.Contains(out, from) {
		t.Errorf("restore printed %q, want %q", out, from)
	}
	warning := "warning: mia may already have been paid for " + month + ": " + from
	restored.run("statements").Want(t, exitOK, warning)
	restored.run("statements", "pay", "--month", month, "--yes").Want(t, exitOK, warning)
	if r := restored.run("statements").Want(t, exitOK); r.ErrOut != "" {
		t.Errorf("the paid statement still has a warning: %s", r.ErrOut)
	}
}
