package storefront

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"turnout/internal/money"
	"turnout/raftstore/module"
	"turnout/sales/state/commission"
	"turnout/sales/state/conversions"
	"turnout/sales/state/statements"
	"turnout/sales/state/stores"
)

const noCoupon = `"name":"#1007","discount_codes":[],`

// withClick returns the fields of a Shopify order that came from a click on the partner's link.
func (s *shop) withClick(partner string) (id, fields string) {
	id = s.click(partner, connected.Add(-time.Minute))
	return id, `"landing_site":"/?cid=` + id + `",`
}

func (s *shop) noError(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// addByHand books the sale #1007 for Leo, with a click unless clickID is empty.
func (s *shop) addByHand(clickID string, status conversions.Status, payout money.Amount) {
	s.t.Helper()
	c := conversions.Conversion{ClickID: clickID, Clicked: s.now, Reported: s.now, TxID: "#1007", Status: status, Payout: payout, Currency: "USD"}
	c.Source = conversions.SourceManual
	if clickID == "" {
		c.ClickID = conversions.CouponID("", c.TxID)
		c.Credit("leo", nil)
	}
	s.noError(s.Propose(s.t.Context(), conversions.Book{Convert: conversions.Convert{By: "a", Items: []conversions.Conversion{c}}}))
	s.attributeRest()
}

func (s *shop) review(d conversions.Decision) {
	s.t.Helper()
	s.noError(conversions.Of(s).ReviewConversion(s.t.Context(), conversions.Review{ID: s.conversions()[0].ID, Decision: d, By: "ann"}))
}

// want compares the ledger, and what is payable or paid to Mia and Leo.
func (s *shop) want(ledger, earned string) {
	s.t.Helper()
	var got []string
	for _, partner := range []string{"mia", "leo"} {
		total, _ := s.statements(partner)
		got = append(got, fmt.Sprint(partner, " ", total.Payable["USD"].Add(total.Paid["USD"])))
	}
	if s.ledger() != ledger || strings.Join(got, ", ") != earned {
		s.t.Errorf("got %q and %q, want %q and %q\n%s", s.ledger(), got, ledger, earned, strings.Join(s.outcomes, "\n"))
	}
}

func TestOrderTakesTheSaleThatWasAddedByHand(t *testing.T) {
	t.Run("with its click", func(t *testing.T) {
		s := openShop(t, stores.Shopify)
		id, click := s.withClick("leo")
		s.addByHand(id, conversions.Sale, "120.00")
		s.send(shopifyOrder(noCoupon+click), connected)
		s.want("#1007 sale 100.00 leo", "mia 0, leo 10")
	})
	t.Run("with a click that the store doesn't know", func(t *testing.T) {
		s := openShop(t, stores.Shopify)
		id, _ := s.withClick("leo")
		s.addByHand(id, conversions.Sale, "120.00")
		for i := range 2 {
			s.send(shopifyOrder(`"name":"#1007",`), connected.Add(time.Duration(i)*time.Hour))
			s.want("#1007 sale 100.00 leo", "mia 0, leo 10")
		}
	})
	t.Run("long before the store was connected", func(t *testing.T) {
		s := openShop(t, stores.Shopify)
		s.addByHand("", conversions.Sale, "100.00")
		s.send(shopifyOrder(noCoupon+`"created_at":"2025-10-01T00:00:00Z","financial_status":"refunded","refunds":[`+shopifyRefund("100.00", "")+`],`), connected)
		s.want("#1007 rejected 0.00 leo", "mia 0, leo 0")
	})
	t.Run("unless it may be another store's", func(t *testing.T) {
		s := openShop(t, stores.Shopify)
		if _, _, err := stores.Of(s).PutStore(t.Context(), stores.Put{Name: "other", Settings: stores.Settings{Kind: stores.Shopify}}); err != nil {
			t.Fatal(err)
		}
		s.addByHand("", conversions.Sale, "30.00")
		s.send(shopifyOrder(`"name":"#1007",`), connected)
		s.want("#1007 sale 30.00 leo; 1 sale 100.00 mia [same_number]", "mia 0, leo 3")
	})
}

func TestOrderTakesTheSaleOfItsClickWithItsNumber(t *testing.T) {
	for _, source := range []conversions.Source{conversions.SourceImport, conversions.SourcePostback} {
		s := openShop(t, stores.Shopify)
		id, click := s.withClick("leo")
		c := conversions.Conversion{ClickID: id, Clicked: s.now, Reported: s.now, TxID: "1007", Status: conversions.Sale, Payout: "120.00", Currency: "USD"}
		c.Source = source
		s.noError(s.Propose(t.Context(), conversions.Book{Convert: conversions.Convert{By: "a", Items: []conversions.Conversion{c}}}))
		s.send(shopifyOrder(noCoupon+click), connected)
		s.want("1007 sale 100.00 leo", "mia 0, leo 10")
		s.send(shopifyOrder(noCoupon+click+`"financial_status":"refunded",`), connected.Add(time.Hour))
		s.want("1007 rejected 0.00 leo", "mia 0, leo 0")
	}
}

func TestCouponThatAPartnerGotAfterTheOrderIsHeld(t *testing.T) {
	s, order := openShop(t, stores.Shopify), shopifyOrder(`"discount_codes":[{"code":"SUMMER"}],`)
	s.send(order, connected)
	s.putPartner("leo", "SUMMER", commission.Terms{Percent: "10"})
	s.send(order, connected.Add(time.Hour))
	s.want("1 sale 100.00 leo [late_partner]", "mia 0, leo 0")
}

func TestLaterClickUndoesNoReview(t *testing.T) {
	s := openShop(t, stores.Shopify)
	s.send(shopifyOrder(`"cancelled_at":"PLACED",`), connected)
	s.review(conversions.Declined)
	_, click := s.withClick("leo")
	s.send(shopifyOrder(click), connected.Add(time.Hour))
	s.want("1 sale 100.00 mia", "mia 0, leo 0")
	s.review(conversions.Approved) // The doubt is gone, but a decision can still be changed.
	s.want("1 sale 100.00 mia", "mia 10, leo 0")
}

func TestCreditReplacesAnEarlierRejection(t *testing.T) {
	s := openShop(t, stores.Shopify)
	s.send(shopifyOrder(`"created_at":"2026-03-20T00:00:00Z",`), connected)
	s.review(conversions.Declined)
	s.noError(conversions.Of(s).AssignConversion(t.Context(), conversions.Assign{ID: s.conversions()[0].ID, Partner: "mia", By: "bob"}))
	s.want("1 sale 100.00 mia", "mia 10, leo 0")
}

func TestSaleFromBeforeTheUpgradeKeepsItsCoupon(t *testing.T) {
	s := openShop(t, stores.Shopify)
	s.InUse = module.LevelLedger
	s.send(shopifyOrder(""), connected)
	s.InUse = module.LevelCredit
	s.send(shopifyOrder(noCoupon), connected.Add(time.Hour))
	s.want("1 sale 100.00 mia", "mia 10, leo 0")
}

func TestReviewHoldsNoDeduction(t *testing.T) {
	s := openShop(t, stores.WooCommerce)
	s.send(wooOrder(""), connected)
	total, _ := s.statements("mia")
	pay := statements.Pay{Month: statements.MonthOf(s.now), Payable: map[string]statements.Money{"mia": total.Payable}, By: "ann"}
	s.noError(statements.Of(s).PayStatements(t.Context(), pay))
	s.send(wooOrder(`"status":"cancelled","refunds":[{"total":"-40.00"}],`), connected.Add(time.Hour))
	s.want("1 sale 60.00 mia [not_refunded]", "mia 6, leo 0")
}
