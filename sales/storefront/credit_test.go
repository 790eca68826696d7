package storefront

import (
	"fmt"
	"testing"
	"time"

	"turnout/raftstore/link"
	"turnout/raftstore/module"
	"turnout/sales/state/commission"
	"turnout/sales/state/conversions"
	"turnout/sales/state/stores"
)

const day = 24 * time.Hour

// restore tells the modules that the shop has just been restored from a backup that was taken when it was connected.
func (s *shop) restore() {
	for _, m := range module.Registered() {
		if m.AfterRestore != nil {
			s.Apply(s.now, func(tx *module.Tx, at module.Stamp) (module.Result, error) {
				return module.Result{}, m.AfterRestore(tx, module.Restore{Taken: connected, Restored: at.Time})
			})
		}
	}
}

func (s *shop) setCouponWins(wins bool) {
	rules := link.DefaultConversions()
	rules.CouponWins = wins
	s.Set.Conversions = &rules
}

func TestSaleThatABackupMayHaveMissedIsHeld(t *testing.T) {
	s := openShop(t, stores.Shopify)
	s.send(shopifyOrder(``), connected)
	s.send(shopifyOrder(`"id":2,"financial_status":"pending",`), connected)
	s.restore()
	s.now = s.now.Add(time.Hour)
	for _, fields := range []string{``, `"id":2,`, `"id":3,`, `"id":4,"created_at":"NOW",`} {
		s.send(shopifyOrder(fields), s.now)
	}
	s.want("1 sale 100.00 mia; 2 sale 100.00 mia [before_restore]; 3 sale 100.00 mia [before_restore]; 4 sale 100.00 mia", "mia 20, leo 0")
}

func TestPostbackForAClickBeforeARestoreIsHeld(t *testing.T) {
	s := openShop(t, stores.Shopify)
	s.restore()
	for txID, clicked := range map[string]time.Time{"before": connected.Add(-time.Hour), "after": s.now.Add(time.Second)} {
		c := conversions.Conversion{
			ClickID: s.click("leo", clicked), Clicked: clicked, Reported: s.now.Add(time.Minute), TxID: txID, Status: conversions.Sale, Payout: "100.00", Currency: "USD",
		}
		c.Source = conversions.SourcePostback
		s.noError(s.Propose(t.Context(), conversions.Book{Convert: conversions.Convert{By: "a", Items: []conversions.Conversion{c}}}))
	}
	s.attributeRest()
	s.now = s.now.Add(time.Hour)
	s.want("after sale 100.00 leo; before sale 100.00 leo [before_restore]", "mia 0, leo 10")
}

func TestSettingChoosesBetweenClickAndCouponOnce(t *testing.T) {
	for wins, partner := range map[bool]string{false: "leo", true: "mia"} {
		s := openShop(t, stores.Shopify)
		_, click := s.withClick("leo")
		s.setCouponWins(wins)
		s.send(shopifyOrder(click), connected)
		s.setCouponWins(!wins)
		s.send(shopifyOrder(click), connected.Add(time.Hour))
		s.send(shopifyOrder(`"id":2,"created_at":"NOW","source_name":"subscription_contract",`), connected.Add(2*time.Hour))
		if got, want := s.ledger(), fmt.Sprintf("1 sale 100.00 %s; 2 sale 100.00 %[1]s renewal", partner); got != want {
			t.Errorf("with coupon_wins %t, got %q, want %q", wins, got, want)
		}
	}
}

func TestOrderThatLosesItsCouponReturnsToItsClick(t *testing.T) {
	s := openShop(t, stores.Shopify)
	s.setCouponWins(true)
	_, click := s.withClick("leo")
	s.send(shopifyOrder(click+`"financial_status":"pending",`), connected)
	s.want("1 lead 100.00 mia", "mia 0, leo 0")
	s.send(shopifyOrder(click+noCoupon), connected.Add(time.Hour))
	s.want("1 sale 100.00 leo", "mia 0, leo 10")
}

func TestRenewalEarnsByItsPeriodAndNotByItsPayment(t *testing.T) {
	s := openShop(t, stores.Stripe)
	s.putPartner("mia", "MIA&CO", commission.Terms{Percent: "10", RenewalMonths: new(1)})
	s.send(stripeEvent("invoice.paid", firstInvoice+`"total":10000,"discount":{"coupon":"MIA&CO"}`), connected)
	for month := 1; month <= 2; month++ {
		billed := connected.AddDate(0, month, 0)
		s.now = billed.Add(7 * day)
		s.send(stripeEvent("invoice.paid", nextInvoice+fmt.Sprintf(`"id":"in_%d"`, month+1)), billed)
	}
	s.want("in_1 sale 100.00 mia; in_2 sale 100.00 mia renewal; in_3 sale 100.00 mia renewal", "mia 20, leo 0")
}

func TestShopifyRenewalFollowsTheClickThatItRepeats(t *testing.T) {
	s := openShop(t, stores.Shopify)
	s.putPartner("leo", "LEO10", commission.Terms{Percent: "10", RenewalMonths: new(4)})
	s.send(shopifyOrder(``), connected)
	subscribed := connected.Add(40 * day)
	fields := `"created_at":"NOW","discount_codes":[],"note_attributes":[{"value":"` + s.click("leo", subscribed.Add(-10*day)) + `"}],`
	s.now = subscribed
	s.send(shopifyOrder(fields+`"id":2,`), s.now)
	for _, month := range []int{4, 5} { // The click has left the conversion window.
		s.now = subscribed.AddDate(0, month, 0)
		s.send(shopifyOrder(fields+fmt.Sprintf(`"id":%d,"source_name":"subscription_contract",`, month)), s.now)
	}
	s.want("1 sale 100.00 mia; 2 sale 100.00 leo; 4 sale 100.00 leo renewal; 5 sale 100.00 leo renewal", "mia 10, leo 20")
}

func TestClickCountsUntilADraftIsPlaced(t *testing.T) {
	for _, tt := range []struct {
		via     string
		clicked time.Duration // after the order was created, which is an hour before it is paid
		want    string
	}{
		{"store-api", 20 * time.Minute, "1 sale 100.00 leo"},
		{"store-api", 90 * time.Minute, "1 sale 100.00 mia"},
		{"checkout", 20 * time.Minute, "1 sale 100.00 mia"},
	} {
		s := openShop(t, stores.WooCommerce)
		s.send(wooOrder(fmt.Sprintf(`"created_via":%q,"date_paid_gmt":%q,"meta_data":[{"value":"/?cid=%s"}],`,
			tt.via, connected.Add(time.Hour).Format(time.RFC3339), s.click("leo", connected.Add(tt.clicked)))), connected.Add(2*time.Hour))
		if got := s.ledger(); got != tt.want {
			t.Errorf("%s with a click after %v: got %q, want %q", tt.via, tt.clicked, got, tt.want)
		}
	}
}

func TestInstallmentsEarnOneFixedCommission(t *testing.T) {
	s := openShop(t, stores.WooCommerce)
	s.putPartner("mia", "MIA&CO", commission.Terms{Amount: "5", Currency: "USD"})
	s.send(wooOrder(deposit), connected)
	s.send(wooOrder(balance), connected)
	s.want("1 sale 100.00 mia", "mia 5, leo 0")
}

func TestSaleFromBeforeAnUpgradeKeepsTheBuyersCurrency(t *testing.T) {
	s := openShop(t, stores.WooCommerce)
	s.InUse = module.LevelCredit
	s.send(wooOrder(inRupees), connected)
	s.send(wooOrder(balance), connected)
	s.InUse = module.LevelAccounts
	s.send(wooOrder(inRupees+`"status":"completed",`), connected.Add(time.Hour))
	s.want("1 sale 8400.00 mia", "mia 0, leo 0")
}
