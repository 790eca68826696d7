//go:build e2e

package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/shopspring/decimal"

	"turnout/api"
	"turnout/internal/testwait"
	"turnout/sales/salesapi"
	"turnout/scripts/mockstore"
)

// A program is a node with a WooCommerce store, whose partners earn 10 %.
type program struct{ *node }

func startProgram(t *testing.T) program {
	p := program{startNode(t)}
	p.call(200, "PATCH", "/v1/settings", `{"conversions":{"allowed_sources":["127.0.0.0/8"]},"fraud":{"allow":["127.0.0.0/8"]}}`)
	p.call(201, "PUT", "/v1/stores/shop", map[string]string{"kind": "woocommerce", "secret": storeSecret("shop")})
	return p
}

// restoreProgram returns a new node that has restored the backup.
func restoreProgram(t *testing.T, backup []byte) program {
	p := program{startNode(t)}
	p.call(200, "POST", "/v1/restore", bytes.NewReader(backup))
	p.call(200, "PUT", "/v1/stores/shop", map[string]string{"kind": "woocommerce", "secret": storeSecret("shop")})
	return p
}

// get decodes the response to a request into v.
func (p program) get(path string, v any) {
	p.t.Helper()
	try(p.t, json.Unmarshal(p.call(200, "GET", path, nil), v))
}

// put creates or replaces an object.
func (p program) put(path string, body any) {
	p.t.Helper()
	if out, status := p.try("PUT", path, body); status != 200 && status != 201 {
		p.t.Fatalf("PUT %s: status %d: %s", path, status, out)
	}
}

// putPartner gives a partner a tag, and the coupon of her name.
func (p program) putPartner(name, tag string) {
	p.t.Helper()
	p.put("/v1/partners/"+name, fmt.Sprintf(`{"tags":[%q],"coupons":[%q],"commission":{"percent":"10"}}`, tag, name))
}

func (p program) putTagged(slug string, tags ...string) {
	p.t.Helper()
	p.put("/v1/links/"+slug, map[string]any{"target": "https://shop.example/?cid={click_id}", "tags": append([]string{}, tags...)})
}

// click returns the ID of a new click. Click IDs count in milliseconds, so it keeps one between the click and any edit.
func (p program) click(slug string) (id string) {
	p.t.Helper()
	nextMillisecond := func() {
		began := time.Now()
		testwait.True(p.t, "the next millisecond", func() bool { return time.Since(began) > time.Millisecond })
	}
	nextMillisecond()
	defer nextMillisecond()
	testwait.True(p.t, "a click ID for "+slug, func() bool { id = p.buyerClick("/" + slug); return len(id) == 40 })
	return id
}

func (p program) send(events []mockstore.Event) {
	p.t.Helper()
	for _, e := range events {
		try(p.t, e.Send(http.DefaultClient, "http://"+p.visitor+"/_/stores/shop", storeSecret("shop"), time.Now()))
	}
}

// A share is a partner's commission for an order.
type share struct{ partner, order string }

// shares returns the commissions on all statements that are payable or paid, and those that are held.
func (p program) shares(partners ...string) (due, held map[share]decimal.Decimal) {
	p.t.Helper()
	due, held = map[share]decimal.Decimal{}, map[share]decimal.Decimal{}
	for _, name := range partners {
		var months salesapi.StatementHistory
		p.get("/v1/statements/"+name+"/months", &months)
		for _, m := range months.Statements {
			var st salesapi.Statement
			p.get("/v1/statements/"+name+"?limit=1000&month="+m.Month, &st)
			for _, l := range st.Lines {
				key, sums := share{name, strings.TrimPrefix(l.TxID, "#")}, due
				if l.Status == salesapi.StatusHeld {
					sums = held
				}
				if sums[key] = sums[key].Add(decimal.RequireFromString(l.Commission)); sums[key].IsZero() {
					delete(sums, key)
				}
			}
		}
	}
	return due, held
}

// wantShares waits until the commissions of Mia and Leo are as given, in the form "map[{mia 1}:10]".
func (p program) wantShares(due, held string) {
	p.t.Helper()
	testwait.Equal(p.t, "the commissions", "due "+due+", held "+held, func() string {
		due, held := p.shares("mia", "leo")
		return fmt.Sprint("due ", due, ", held ", held)
	})
}

func (p program) lastChange() string {
	p.t.Helper()
	var page api.ChangePage
	p.get("/v1/changes?limit=1", &page)
	return page.Changes[0].ID
}

func TestRetaggingMovesNoClick(t *testing.T) {
	t.Parallel()
	p := startProgram(t)
	p.putPartner("mia", "mia")
	p.putPartner("leo", "leo")
	p.putTagged("story", "mia")
	p.putTagged("newsletter")
	hers, own := p.click("story"), p.click("newsletter")
	p.call(200, "POST", "/v1/bulk/links", `{"links":[{"slug":"story"},{"slug":"newsletter"}],"add_tags":["leo"],"remove_tags":["mia"]}`)
	edit := p.lastChange()
	p.book(hers, "txid=1&payout=100")
	p.book(own, "txid=2&payout=200")
	p.book(p.click("story"), "txid=3&payout=300")
	p.call(200, "POST", "/v1/changes/"+edit+"/undo", nil)
	p.wantShares("map[{leo 3}:30 {mia 1}:10]", "map[{leo 2}:20]")
}

func TestEditingPartnersMovesNoClick(t *testing.T) {
	t.Parallel()
	p := startProgram(t)
	p.putPartner("mia", "summer")
	p.putTagged("story", "summer")
	id := p.click("story")
	p.putPartner("mia", "winter")
	p.putPartner("leo", "summer")
	p.book(id, "txid=1&payout=100")
	p.wantShares("map[{mia 1}:10]", "map[]")
}

func TestRestoreGivesNoClickToAnotherLink(t *testing.T) {
	t.Parallel()
	p := startProgram(t)
	p.putPartner("mia", "mia")
	p.putPartner("leo", "leo")
	p.putTagged("first")
	p.click("first") // The backup has the key of click IDs.
	backup := p.call(200, "GET", "/v1/backup", nil)
	p.putTagged("mia", "mia")
	p.putTagged("leo", "leo")
	id := p.click("mia")

	p = restoreProgram(t, backup)
	p.putTagged("leo", "leo")
	p.putTagged("mia", "mia")
	p.book(id, "txid=1&payout=100")
	p.book(p.click("leo"), "txid=2&payout=200")
	var sale salesapi.ConversionPage
	p.get("/v1/conversions?txid=1", &sale)
	if len(sale.Conversions) != 1 || sale.Conversions[0].Slug != "" {
		t.Errorf("the sale of a link that the restore has forgotten is %+v, want one without a link", sale.Conversions)
	}
	p.wantShares("map[{leo 2}:20]", "map[]")
}

func TestClickAfterTheOrderDoesNotCount(t *testing.T) {
	t.Parallel()
	p, woo := startProgram(t), mockstore.WooCommerce{}
	p.putPartner("mia", "mia")
	p.putPartner("leo", "leo")
	p.putTagged("leo", "leo")
	o := &mockstore.Order{ID: 7, Time: time.Now().AddDate(0, 0, -20), Currency: "USD", Goods: 100_00, Coupon: "mia"}
	p.send(woo.Paid(o))
	p.wantShares("map[]", "map[{mia 7}:10]") // The order is older than the connection to its store.

	o.Reference, o.Refunds = p.click("leo"), []mockstore.Refund{{Time: time.Now(), Goods: 30_00}}
	p.send(woo.Refunded(o))
	p.wantShares("map[]", "map[{mia 7}:7]")
}

func TestPartnerIsToldOfASaleThatHasMoved(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	got := map[string][]string{}
	network := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		got[r.URL.Path] = append(got[r.URL.Path], r.URL.RawQuery)
	}))
	defer network.Close()
	wait := func(want string) {
		t.Helper()
		testwait.Equal(t, "the postbacks", want, func() string {
			mu.Lock()
			defer mu.Unlock()
			return fmt.Sprint(got)
		})
	}
	p := startProgram(t)
	p.call(200, "PATCH", "/v1/settings", `{"private_networks":["127.0.0.0/8"]}`)
	for _, name := range []string{"mia", "leo"} {
		p.put("/v1/partners/"+name, fmt.Sprintf(`{"tags":[%q],"url":"%s/%[1]s?{status}:{slug}","statuses":["sale","rejected"],"commission":{"percent":"10"}}`, name, network.URL))
	}
	p.putTagged("story", "mia")
	id := p.click("story")
	p.book(id, "txid=1&payout=100")
	wait("map[/mia:[sale:story]]")
	p.call(200, "POST", "/v1/conversions/"+id+"/credit?txid=1", `{"partner":"leo"}`)
	wait("map[/leo:[sale:] /mia:[sale:story rejected:story]]") // Leo learns nothing about Mia's click.
	p.wantShares("map[{leo 1}:10]", "map[]")

	p.call(200, "POST", "/v1/conversions/"+id+"/credit?txid=1", `{"partner":""}`)
	p.book(id, "txid=1&payout=80")
	p.book(p.click("story"), "txid=2&payout=0&status=rejected") // Postbacks are sent in order.
	wait("map[/leo:[sale: rejected:] /mia:[sale:story rejected:story rejected:story]]")
}
