//go:build e2e

package e2e

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/shopspring/decimal"

	"turnout/api"
	"turnout/internal/testwait"
	"turnout/sales/salesapi"
	"turnout/scripts/mockstore"
)

var creditSeedsFlag = flag.Int("credit-seeds", 3, "histories in TestNoSaleIsPayableTwiceOrToAStranger")

var (
	creditPartners = []string{"mia", "leo", "ada"}
	creditTags     = []string{"red", "green", "blue", "gold"}
	creditSlugs    = []string{"a", "b", "c", "d", "e"}
)

// A creditHistory takes random steps, and notes who may be paid for each order.
type creditHistory struct {
	program
	rnd *rand.Rand

	clicks   []creditClick
	sales    []*creditSale
	credited map[string]string // by order number: the partner whom an admin has chosen last, or "" for nobody
	restores int

	backup         []byte
	backupCredited map[string]string
}

type creditClick struct {
	id, partner string // partner had the link at the time
	restores    int    // before the click
}

// A creditSale is an order of 100 USD. It is reported by a postback, or by the store if order is set.
type creditSale struct {
	number string
	click  creditClick
	order  *mockstore.Order
}

// Apart from the payments that a restore forgets, which are on no statement afterwards, an order earns at most
// once, and only for a partner who sent the buyer or whom an admin has credited.
func TestNoSaleIsPayableTwiceOrToAStranger(t *testing.T) {
	for seed := range *creditSeedsFlag {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			h := &creditHistory{program: startProgram(t), rnd: rand.New(rand.NewPCG(uint64(seed), 0)), credited: map[string]string{}}
			for i, name := range creditPartners {
				h.putPartner(name, creditTags[i])
			}
			for _, slug := range creditSlugs {
				h.putTagged(slug, creditPick(h, creditTags))
			}
			h.visit()
			h.sell()
			h.takeBackup()
			steps := []func(){
				h.visit, h.visit, h.visit, h.sell, h.sell, h.sell, h.report, h.report, h.refund,
				h.retag, h.retag, h.editPartner, h.importLinks, h.undo, h.credit, h.credit, h.addByHand, h.pay,
			}
			for i := 1; i <= 200; i++ {
				switch n := h.rnd.IntN(100); {
				case n < 1:
					h.restore()
				case n < 4:
					h.takeBackup()
				default:
					creditPick(h, steps)()
				}
				if i%20 == 0 {
					h.checkNothingIsOverpaid()
				}
			}
			h.checkSendersArePaid()
		})
	}
}

func creditPick[T any](h *creditHistory, list []T) T { return list[h.rnd.IntN(len(list))] }

// visit clicks a link, and finds out from the API whose it is.
func (h *creditHistory) visit() {
	slug := creditPick(h, creditSlugs)
	var l struct{ Tags []string }
	var list salesapi.PartnerList
	h.get("/v1/links/"+slug, &l)
	h.get("/v1/partners", &list)
	c := creditClick{id: h.click(slug), restores: h.restores}
	for _, p := range list.Partners {
		if c.partner == "" && slices.Equal(p.Settings.Tags, l.Tags) { // Of several, the first name wins.
			c.partner = p.Name
		}
	}
	h.clicks = append(h.clicks, c)
}

func (h *creditHistory) sell() {
	id := len(h.sales) + 1
	s := &creditSale{number: strconv.Itoa(id), click: creditPick(h, h.clicks[max(len(h.clicks)-8, 0):])}
	if h.rnd.IntN(3) > 0 {
		if h.rnd.IntN(3) == 0 {
			s.click = creditClick{restores: h.restores}
		}
		s.order = &mockstore.Order{
			ID: int64(id), Time: time.Now().Add(time.Second), Currency: "USD", Goods: 100_00, Reference: s.click.id,
			Coupon: creditPick(h, []string{"", "", "nobody", "mia", "ada"}),
		}
		if h.rnd.IntN(6) == 0 { // Someone is quicker than the store.
			h.addSaleByHand(s)
		}
	}
	h.sales = append(h.sales, s)
	h.reportSale(s)
}

// report reports a sale again, which a restore may have forgotten.
func (h *creditHistory) report() { h.reportSale(creditPick(h, h.sales)) }

func (h *creditHistory) reportSale(s *creditSale) {
	if s.order == nil {
		h.book(s.click.id, "payout=100&txid="+s.number)
		return
	}
	h.send(mockstore.WooCommerce{}.Paid(s.order)[1:])
}

func (h *creditHistory) refund() {
	if o := creditPick(h, h.sales).order; o != nil && len(o.Refunds) == 0 {
		o.Refunds = []mockstore.Refund{{Time: time.Now().Add(time.Minute), Goods: creditPick(h, []int64{40_00, 100_00})}}
		h.send(mockstore.WooCommerce{}.Refunded(o))
	}
}

func (h *creditHistory) retag() { h.putTagged(creditPick(h, creditSlugs), creditPick(h, creditTags)) }

func (h *creditHistory) editPartner() {
	h.putPartner(creditPick(h, creditPartners), creditPick(h, creditTags))
}

func (h *creditHistory) importLinks() {
	var file strings.Builder
	for _, slug := range creditSlugs[:1+h.rnd.IntN(len(creditSlugs))] {
		fmt.Fprintf(&file, `{"slug":%q,"target":"https://shop.example/?cid={click_id}","tags":[%q]}`+"\n", slug, creditPick(h, creditTags))
	}
	h.call(200, "POST", "/v1/import?format=ndjson", file.String())
}

// undo reverts one of the latest edits of links and partners, unless a later edit is in the way.
func (h *creditHistory) undo() {
	var page api.ChangePage
	h.get("/v1/changes?limit=10", &page)
	edits := slices.DeleteFunc(page.Changes, func(c api.Change) bool {
		return !slices.Contains([]string{"link", "links", "partner"}, c.What) || c.Created > 0 || c.Updated == 0
	})
	if len(edits) == 0 {
		return
	}
	if out, status := h.try("POST", "/v1/changes/"+creditPick(h, edits).ID+"/undo", nil); status != 200 && status != 409 {
		h.t.Fatalf("undo: status %d: %s", status, out)
	}
}

func (h *creditHistory) credit() {
	s, partner := creditPick(h, h.sales), creditPick(h, append([]string{""}, creditPartners...))
	path, body := "/v1/conversions/"+s.click.id+"/credit?txid="+s.number, map[string]string{"partner": partner}
	if s.order != nil {
		path, body["order"] = "/v1/stores/shop/credit", s.number
	}
	switch out, status := h.try("POST", path, body); {
	case status == 200:
		h.credited[s.number] = partner
	case status != 404 || h.restores == 0: // A restore may have forgotten the sale.
		h.t.Fatalf("POST %s %v: status %d: %s", path, body, status, out)
	}
}

func (h *creditHistory) addByHand() {
	if s := creditPick(h, h.sales); s.order != nil {
		h.addSaleByHand(s)
	}
}

func (h *creditHistory) addSaleByHand(s *creditSale) {
	partner := creditPick(h, creditPartners)
	body := map[string]string{"partner": partner, "txid": "#" + s.number, "status": "sale", "payout": "100.00", "currency": "USD"}
	switch out, status := h.try("POST", "/v1/conversions", body); status {
	case 200, 201:
		h.credited[s.number] = partner
	case 409:
	default:
		h.t.Fatalf("add %v: status %d: %s", body, status, out)
	}
}

// pay marks a partner's current statement as paid, or reopens it.
func (h *creditHistory) pay() {
	path := "/v1/statements/" + creditPick(h, creditPartners)
	var st salesapi.Statement
	h.get(path, &st)
	if st.Payment != nil {
		if h.rnd.IntN(3) == 0 {
			h.call(200, "POST", path+"/reopen", map[string]string{"month": st.Month})
		}
		return
	}
	if out, status := h.try("POST", path+"/pay", salesapi.PayRequest[string]{Month: st.Month, Payable: st.Total.Payable}); status != 200 && status != 409 {
		h.t.Fatalf("pay: status %d: %s", status, out)
	}
}

func (h *creditHistory) takeBackup() {
	h.backup, h.backupCredited = h.call(200, "GET", "/v1/backup", nil), maps.Clone(h.credited)
}

func (h *creditHistory) restore() {
	h.checkNothingIsOverpaid()
	h.kill()
	h.program, h.credited = restoreProgram(h.t, h.backup), maps.Clone(h.backupCredited)
	h.restores++
}

// earners returns the partners who may be paid for s.
func (h *creditHistory) earners(s *creditSale) []string {
	if partner, ok := h.credited[s.number]; ok {
		return []string{partner}
	}
	// The coupon counts if the click has no partner, or a restore has forgotten which it had.
	if s.order != nil && (s.click.partner == "" || s.click.restores < h.restores) {
		return []string{s.click.partner, s.order.Coupon}
	}
	return []string{s.click.partner}
}

func (h *creditHistory) checkNothingIsOverpaid() {
	h.t.Helper()
	due, _ := h.shares(creditPartners...)
	for _, s := range h.sales {
		var sum decimal.Decimal
		for _, partner := range creditPartners {
			amount := due[share{partner, s.number}]
			sum = sum.Add(amount)
			if !amount.IsZero() && !slices.Contains(h.earners(s), partner) {
				h.t.Fatalf("order %s earns %v for %s, but only %q may be paid: %s", s.number, amount, partner, h.earners(s), h.call(200, "GET", "/v1/conversions?txid="+s.number, nil))
			}
		}
		if sum.GreaterThan(decimal.NewFromInt(10)) {
			h.t.Fatalf("order %s earns %v: %s", s.number, sum, h.call(200, "GET", "/v1/conversions?txid="+s.number, nil))
		}
	}
}

// checkSendersArePaid checks the exact commission of each sale about which no restore has left a doubt.
func (h *creditHistory) checkSendersArePaid() {
	testwait.NoError(h.t, "the commissions", func() error {
		due, _ := h.shares(creditPartners...)
		for _, s := range h.sales {
			earners, want := h.earners(s), decimal.NewFromInt(10)
			if s.order != nil {
				want = decimal.New(s.order.Goods-s.order.Refunded().Goods, -3)
			}
			partner := cmp.Or(earners...)
			if got := due[share{partner, s.number}]; s.click.restores == h.restores && slices.Contains(creditPartners, partner) && !got.Equal(want) {
				return fmt.Errorf("order %s earns %v for %s, want %v: %s", s.number, got, partner, want, h.call(200, "GET", "/v1/conversions?txid="+s.number, nil))
			}
		}
		return nil
	})
}
