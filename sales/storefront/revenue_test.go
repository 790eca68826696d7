package storefront

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"turnout/raftstore/module"
	"turnout/sales/state/commission"
	"turnout/sales/state/stores"
)

// An event is a webhook. In its body, NOW stands for its time, and PLACED for that of the first event.
type event struct{ topic, body string }

// shopifyOrder returns an event about a paid order of 100.00 with Mia's coupon. Its fields replace those.
func shopifyOrder(fields string) event {
	return event{"orders/updated", `{"id":1,"currency":"USD","created_at":"PLACED","updated_at":"NOW","customer":{"id":7},"discount_codes":[{"code":"MIA&CO"}],
		"financial_status":"paid","subtotal_price":"100.00","total_price":"100.00","total_outstanding":"0.00",` + fields + `"test":false}`}
}

// shopifyRefund returns a refund of the given amount, with further fields.
func shopifyRefund(amount, fields string) string {
	return `{` + fields + `"transactions":[{"kind":"refund","status":"success","amount":"` + amount + `"}]}`
}

// wooOrder is like shopifyOrder for WooCommerce.
func wooOrder(fields string) event {
	return event{"order.updated", `{"id":1,"currency":"USD","date_created_gmt":"PLACED","date_modified_gmt":"NOW","date_paid_gmt":"PLACED","status":"processing",
		"coupon_lines":[{"code":"mia&amp;co"}],"total":"100.00",` + fields + `"version":"10.3"}`}
}

func stripeEvent(topic, fields string) event {
	return event{topic, `{"type":"` + topic + `","created":UNIX,"data":{"object":{"currency":"usd","created":UNIX,` + fields + `}}}`}
}

// stripeSession returns an event about a checkout of 100.00 with Mia's coupon.
func stripeSession(status string) event {
	return stripeEvent("checkout.session.completed", `"payment_intent":"pi_1","amount_total":10000,"discounts":[{"coupon":"MIA&CO"}],"payment_status":"`+status+`"`)
}

const (
	withShipping = `"total_price":"110.00",`
	removedItem  = `"refund_line_items":[{"subtotal":"40.00"}],`
	withLeo      = `"discount_codes":[{"code":"LEO10"}],"coupon_lines":[{"code":"leo10"}],`
	onDelivery   = `"payment_method":"cod","date_paid_gmt":"","total":"103.00","fee_lines":[{"total":"3.00"}],`
	firstInvoice = `"id":"in_1","subscription":"sub_1","billing_reason":"subscription_create",`
	nextInvoice  = `"subscription":"sub_1","billing_reason":"subscription_cycle","total":10000,`
	miasDiscount = `"id":"di_1","subscription":"sub_1","source":{"coupon":"MIA&CO"}`
	deposit      = `"status":"partial-payment","total":"30.00",`
	balance      = `"id":2,"parent_id":1,"created_via":"wc_deposits","total":"70.00","coupon_lines":[],`
	inRupees     = `"currency":"INR","total":"8400.00","meta_data":[{"key":"_wcpay_multi_currency_order_exchange_rate","value":"84"},
		{"key":"_wcpay_multi_currency_order_default_currency","value":"USD"}],`
	charge = `"payment_intent":"pi_1","amount":10000,`
)

type revenueCase struct {
	name   string
	events []event // an hour apart
	want   string
}

var revenueCases = map[string][]revenueCase{
	stores.Shopify: {
		{"an added item counts once it is paid for", []event{
			shopifyOrder(``), shopifyOrder(`"financial_status":"partially_paid","subtotal_price":"115.00","total_price":"115.00","total_outstanding":"15.00",`),
		}, "1 sale 100.00 mia"},
		{"an item that was removed before the capture does not explain a refund", []event{
			shopifyOrder(`"financial_status":"authorized","total_outstanding":"100.00",`),
			shopifyOrder(`"refunds":[{` + removedItem + `"transactions":[]}],`),
			shopifyOrder(`"financial_status":"partially_refunded","refunds":[{` + removedItem + `"transactions":[]},` + shopifyRefund("20.00", "") + `],`),
		}, "1 sale 40.00 mia"},
		{"a discount counts when it is refunded, and only once", []event{
			shopifyOrder(``), shopifyOrder(`"subtotal_price":"80.00","total_price":"80.00","total_outstanding":"-20.00",`),
			shopifyOrder(`"financial_status":"partially_refunded","subtotal_price":"80.00","total_price":"80.00","refunds":[` + shopifyRefund("20.00", "") + `],`),
		}, "1 sale 80.00 mia"},
		{"the first event may show an overpayment", []event{
			shopifyOrder(`"subtotal_price":"80.00","total_price":"80.00","total_outstanding":"-20.00",`),
			shopifyOrder(`"financial_status":"partially_refunded","subtotal_price":"80.00","total_price":"80.00","refunds":[` + shopifyRefund("20.00", "") + `],`),
		}, "1 sale 80.00 mia"},
		{"one event shows a return and a further refund", []event{
			shopifyOrder(`"financial_status":"partially_refunded","refunds":[` + shopifyRefund("55.00", removedItem) + `],`),
		}, "1 sale 45.00 mia"},
		{"a restocking fee is no revenue", []event{
			shopifyOrder(``), shopifyOrder(`"financial_status":"partially_refunded","refunds":[` + shopifyRefund("35.00", removedItem) + `],`),
		}, "1 sale 60.00 mia"},
		{"refunded shipping is listed three times", []event{
			shopifyOrder(withShipping + `"financial_status":"partially_refunded","refunds":[` + shopifyRefund("30.00", `"order_adjustments":[
				{"kind":"shipping_refund","amount":"-10.00"},{"kind":"shipping_refund","amount":"10.00"},{"kind":"shipping_refund","amount":"-10.00"}],`) + `],`),
		}, "1 sale 80.00 mia"},
		{"refunded shipping changes nothing after another refund", []event{
			shopifyOrder(withShipping + `"financial_status":"partially_refunded","refunds":[` + shopifyRefund("5.50", "") + `],`),
			shopifyOrder(`"total_price":"110.00","financial_status":"partially_refunded","refunds":[` + shopifyRefund("5.50", "") + `,` +
				shopifyRefund("4.00", `"order_adjustments":[{"kind":"shipping_refund","amount":"-4.00"}],`) + `],`),
		}, "1 sale 95.00 mia"},
		{"refunded shipping includes tax", []event{
			shopifyOrder(`"taxes_included":true,"subtotal_price":"120.00","total_price":"132.00","line_items":[{"tax_lines":[{"price":"20.00"}]}],
				"financial_status":"partially_refunded","refunds":[` + shopifyRefund("12.00", `"refund_shipping_lines":[{"subtotal_amount_set":{"shop_money":{"amount":"10.00"}},
				"shipping_line":{"discounted_price":"12.00","tax_lines":[{"price":"2.00"}]}}],`) + `],`),
		}, "1 sale 100.00 mia"},
		{"an event without its refunds", []event{
			shopifyOrder(``), shopifyOrder(`"financial_status":"partially_refunded","current_subtotal_price":"60.00",`),
		}, "1 sale 60.00 mia"},
		{"a gift card counts when it is spent", []event{
			shopifyOrder(`"line_items":[{"gift_card":true,"price":"100.00"}],`), shopifyOrder(`"id":2,"created_at":"NOW",`),
		}, "1 lead 0.00 mia; 2 sale 100.00 mia"},
		{"an exchange is no second payment", []event{
			shopifyOrder(``), shopifyOrder(`"financial_status":"partially_refunded","subtotal_price":"130.00","total_price":"130.00",
				"refunds":[` + shopifyRefund("70.00", `"refund_line_items":[{"subtotal":"100.00"}],`) + `],`),
			{"disputes/update", `{"id":5,"order_id":1,"status":"lost","amount":"15.00","currency":"USD"}`},
		}, "1 sale 15.00 mia"},
		{"prices include duties", []event{
			shopifyOrder(`"duties_included":true,"current_total_duties_set":{"shop_money":{"amount":"12.00"}},`),
		}, "1 sale 88.00 mia"},
		{"a free order is a lead", []event{shopifyOrder(`"subtotal_price":"0.00","total_price":"0.00",`)}, "1 lead 0.00 mia"},
		{"a canceled order without a refund is held", []event{
			shopifyOrder(``), shopifyOrder(`"cancelled_at":"NOW","current_subtotal_price":"0.00","refunds":[{"refund_line_items":[{"subtotal":"100.00"}]}],`),
		}, "1 sale 100.00 mia [not_refunded]"},
		{"an unpaid order starts no subscription", []event{
			shopifyOrder(`"financial_status":"voided",`), shopifyOrder(withLeo + `"id":2,"created_at":"NOW",`),
			shopifyOrder(`"id":3,"created_at":"NOW","source_name":"subscription_contract","discount_codes":[],`),
		}, "1 rejected 0.00 mia; 2 sale 100.00 leo; 3 sale 100.00 leo renewal"},
		{"an order that is paid after a renewal has not started the subscription", []event{
			shopifyOrder(`"financial_status":"pending",`),
			shopifyOrder(`"id":2,"created_at":"NOW","source_name":"subscription_contract","discount_codes":[],`), shopifyOrder(``),
		}, "1 sale 100.00 mia"},
		{"an order from before the store was connected is held", []event{
			shopifyOrder(`"created_at":"2026-03-10T12:00:00Z","financial_status":"partially_refunded","refunds":[` + shopifyRefund("20.00", "") + `],`),
		}, "1 sale 80.00 mia [before_connection]"},
	},
	stores.WooCommerce: {
		{"a balance adds to its deposit", []event{wooOrder(deposit), wooOrder(balance), wooOrder(balance + `"id":3,"status":"pending","date_paid_gmt":"",`)},
			"1 sale 100.00 mia"},
		{"a balance is refunded", []event{wooOrder(deposit), wooOrder(balance), wooOrder(balance + `"status":"refunded",`)}, "1 sale 30.00 mia"},
		{"WooPayments has the rate", []event{wooOrder(inRupees), wooOrder(inRupees + `"refunds":[{"total":"-840.00"}],`)}, "1 sale 90.00 mia"},
		{"FOX has the rate", []event{
			wooOrder(`"currency":"EUR","meta_data":[{"key":"_woocs_order_rate","value":0.8},{"key":"_woocs_order_base_currency","value":"USD"}],`),
		}, "1 sale 125.00 mia"},
		{"CURCY adds the rate later", []event{
			wooOrder(`"currency":"EUR",`),
			wooOrder(`"currency":"EUR","meta_data":[{"key":"wmc_order_info","value":{"JPY":{"rate":1,"is_main":1},"EUR":{"rate":"0.00625"}}}],`),
		}, "1 sale 16000 mia"},
		{"a rate of zero converts nothing", []event{wooOrder(strings.Replace(inRupees, `"84"`, `"0"`, 1))}, "1 sale 8400.00 mia"},
		{"a price with tax is rounded as a whole", []event{
			wooOrder(`"total":"30.93","total_tax":"5.37","shipping_total":"4.09","shipping_tax":"0.86","refunds":[{"total":"-12.99"}],
				"line_items":[{"total":"21.47","total_tax":"4.51","quantity":2}],`),
		}, "1 sale 10.73 mia"},
		{"an order in the trash is rejected", []event{wooOrder(``), {"order.deleted", `{"id":1}`}}, "1 rejected 0.00 mia"},
		{"refunded shipping changes nothing", []event{
			wooOrder(`"total":"110.00","shipping_total":"10.00",`), wooOrder(`"total":"110.00","shipping_total":"10.00","refunds":[{"total":"-10.00"}],`),
		}, "1 sale 100.00 mia"},
		{"half a cent is rounded up", []event{wooOrder(`"total":"120.00","total_tax":"20.00","refunds":[{"total":"-0.03"}],`)}, "1 sale 99.98 mia"},
		{"an added item does not explain an earlier refund", []event{
			wooOrder(`"total":"110.00","shipping_total":"10.00","refunds":[{"total":"-22.00"}],`),
			wooOrder(`"total":"132.00","shipping_total":"10.00","refunds":[{"total":"-22.00"}],"line_items":[{"total":"22.00"}],`),
		}, "1 sale 102.00 mia"},
		{"cash on delivery stays a sale in a custom status, without its fee", []event{
			wooOrder(onDelivery), wooOrder(onDelivery + `"status":"shipped",`),
		}, "1 sale 100.00 mia"},
		{"cash on delivery is refused", []event{wooOrder(onDelivery), wooOrder(onDelivery + `"status":"cancelled",`)}, "1 rejected 0.00 mia"},
		{"a canceled order without a refund is held", []event{wooOrder(``), wooOrder(`"status":"cancelled",`)}, "1 sale 100.00 mia [not_refunded]"},
		{"a marketplace's order counts once", []event{wooOrder(``), wooOrder(`"id":2,"parent_id":1,`)}, "1 sale 100.00 mia"},
		{"a coupon that is added after the payment gets no renewals", []event{
			wooOrder(`"coupon_lines":[],`), wooOrder(``), {"subscription.created", `{"id":9,"parent_id":1}`},
			wooOrder(`"id":2,"date_created_gmt":"NOW","coupon_lines":[],"meta_data":[{"key":"_subscription_renewal","value":"9"}],`),
		}, ""},
		{"the coupon at the time of payment counts", []event{
			wooOrder(withLeo + `"status":"pending","date_paid_gmt":"",`), wooOrder(``), wooOrder(withLeo),
		}, "1 sale 100.00 mia"},
	},
	stores.Stripe: {
		{"a credit note lowers an open invoice", []event{
			stripeEvent("invoice.paid", `"id":"in_1","total":10000,"pre_payment_credit_notes_amount":4000,"discount":{"coupon":"MIA&CO"}`),
		}, "in_1 sale 60.00 mia"},
		{"the first payment after a trial is no renewal", []event{
			stripeEvent("invoice.paid", firstInvoice+`"total":0,"discount":{"coupon":"MIA&CO"}`),
			stripeEvent("invoice.paid", nextInvoice+`"id":"in_2"`), stripeEvent("invoice.paid", nextInvoice+`"id":"in_3"`),
		}, "in_1 lead 0.00 mia; in_2 sale 100.00 mia; in_3 sale 100.00 mia renewal"},
		{"a subscription that is free until its billing date has no first invoice", []event{
			stripeEvent("checkout.session.completed", `"id":"cs_1","subscription":"sub_1","payment_status":"no_payment_required","amount_total":0,
				"discounts":[{"coupon":"MIA&CO"}]`),
			stripeEvent("invoice.paid", nextInvoice+`"id":"in_1"`), stripeEvent("invoice.paid", nextInvoice+`"id":"in_2"`),
		}, "cs_1 lead 0.00 mia; in_1 sale 100.00 mia; in_2 sale 100.00 mia renewal"},
		{"a manual invoice does not start its subscription again", []event{
			stripeEvent("invoice.paid", firstInvoice+`"total":0,"discount":{"coupon":"MIA&CO"}`),
			stripeEvent("invoice.paid", nextInvoice+`"id":"in_2"`), stripeEvent("invoice.paid", nextInvoice+`"id":"in_3","billing_reason":"manual"`),
		}, "in_1 lead 0.00 mia; in_2 sale 100.00 mia; in_3 sale 100.00 mia renewal"},
		{"a part of a payment is disputed", []event{
			stripeSession("paid"), stripeEvent("charge.dispute.closed", `"id":"du_1","payment_intent":"pi_1","amount":3000,"status":"lost"`),
		}, "pi_1 sale 70.00 mia"},
		{"a subscription gets its coupon without a checkout", []event{
			stripeEvent("customer.discount.created", miasDiscount), stripeEvent("invoice.paid", firstInvoice+`"total":10000,"discounts":["di_1"]`),
		}, "in_1 sale 100.00 mia"},
		{"a coupon that a paying customer adds earns nothing", []event{
			stripeEvent("invoice.paid", firstInvoice+`"total":10000`), stripeEvent("customer.discount.created", miasDiscount),
			stripeEvent("invoice.paid", nextInvoice+`"id":"in_2","discount":{"coupon":"MIA&CO"}`),
		}, ""},
		{"a refund is a part of an invoice and of the debt that it collects", []event{
			stripeEvent("invoice.paid", `"id":"in_1","payment_intent":"pi_1","total":4000,"starting_balance":6000,"discount":{"coupon":"MIA&CO"}`),
			stripeEvent("charge.refunded", charge+`"amount_refunded":5000`),
		}, "in_1 sale 20.00 mia"},
		{"Adaptive Pricing has changed the currency", []event{
			stripeEvent("checkout.session.completed", `"payment_intent":"pi_1","payment_status":"paid","discounts":[{"coupon":"MIA&CO"}],
				"currency":"jpy","amount_total":15000,"currency_conversion":{"amount_total":10000,"source_currency":"usd"}`),
			stripeEvent("charge.refunded", `"payment_intent":"pi_1","currency":"jpy","amount":15000,"amount_refunded":1500`),
		}, "pi_1 sale 90.00 mia"},
		{"a checkout is not captured", []event{stripeSession("unpaid")}, ""},
		{"a checkout is captured later, in part", []event{
			stripeSession("unpaid"), stripeEvent("charge.captured", charge+`"amount_captured":9000`),
		}, "pi_1 sale 90.00 mia"},
		{"a refund fails, and a smaller one follows", []event{
			stripeSession("paid"), stripeEvent("charge.refunded", charge+`"amount_refunded":10000`),
			stripeEvent("refund.failed", charge+`"id":"re_1","status":"failed"`), stripeEvent("charge.refunded", charge+`"amount_refunded":2500`),
		}, "pi_1 sale 75.00 mia"},
	},
}

// send books an event that the store sent at the given time.
func (s *shop) send(e event, at time.Time) {
	s.t.Helper()
	times := strings.NewReplacer("PLACED", connected.Format(time.RFC3339), "NOW", at.Format(time.RFC3339), "UNIX", fmt.Sprint(at.Unix()))
	s.book(s.parse(e.topic, []byte(times.Replace(e.body))))
}

// ledger describes the conversions.
func (s *shop) ledger() string {
	var lines []string
	for _, e := range s.conversions() {
		line := fmt.Sprint(e.TxID, " ", e.Current().Status, " ", e.Current().Payout, " ", e.Partner)
		if !e.FirstOrder.IsZero() {
			line += " renewal"
		}
		if e.InReview() {
			line += fmt.Sprint(" ", e.ReviewReasons())
		}
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return strings.Join(lines, "; ")
}

// openShop returns a shop with the partners Mia and Leo, a day after it was connected.
func openShop(t *testing.T, kind string) *shop {
	s := newShop(t, kind, map[string]string{"mia": "MIA&CO", "leo": "LEO10"})
	s.now = connected.Add(24 * time.Hour)
	return s
}

func TestRevenueFollowsTheMoney(t *testing.T) {
	for kind, cases := range revenueCases {
		for _, tt := range cases {
			t.Run(kind+"/"+tt.name, func(t *testing.T) {
				for name, order := range map[string]func([]event) iter.Seq2[int, event]{"in order": slices.All[[]event], "backward": slices.Backward[[]event]} {
					s := openShop(t, kind)
					for i, e := range order(tt.events) {
						s.send(e, connected.Add(time.Duration(i)*time.Hour))
					}
					if diff := cmp.Diff(tt.want, s.ledger()); diff != "" {
						t.Errorf("%s (-want +got):\n%s\n%s", name, diff, strings.Join(s.outcomes, "\n"))
					}
				}
			})
		}
	}
}

func TestFreeOrderEarnsNoFixedCommission(t *testing.T) {
	for kind, free := range map[string]event{
		stores.Shopify:     shopifyOrder(`"subtotal_price":"0.00","total_price":"0.00",`),
		stores.WooCommerce: wooOrder(`"total":"4.90","shipping_total":"4.90",`),
	} {
		s := openShop(t, kind)
		s.putPartner("mia", "MIA&CO", commission.Terms{Amount: "5", Currency: "USD"})
		s.send(free, connected)
		if total, _ := s.statements("mia"); total.Lines != 0 || s.ledger() != "1 lead 0.00 mia" {
			t.Errorf("%s: the statements have %+v, and the ledger %q", kind, total, s.ledger())
		}
	}
}

func TestCanceledOrderIsHeldUntilItIsRefunded(t *testing.T) {
	s := openShop(t, stores.WooCommerce)
	for i, tt := range []struct{ fields, want string }{
		{``, "payable 10, in review 0"},
		{`"status":"cancelled",`, "payable 0, in review 10"},
		{``, "payable 10, in review 0"},
		{`"status":"cancelled","refunds":[{"total":"-100.00"}],`, "payable 0, in review 0"},
	} {
		s.send(wooOrder(tt.fields), connected.Add(time.Duration(i)*time.Hour))
		total, _ := s.statements("mia")
		if got := fmt.Sprintf("payable %s, in review %s", total.Payable["USD"], total.InReview["USD"]); got != tt.want {
			t.Errorf("after event %d, got %q, want %q", i, got, tt.want)
		}
	}
}

func TestOrderWithManyStatesKeepsItsRevenue(t *testing.T) {
	s := openShop(t, stores.Shopify)
	for i := range 100 {
		s.send(shopifyOrder(fmt.Sprintf(`"subtotal_price":"%d.00","total_price":"%[1]d.00",`, 101+i)), connected.Add(time.Duration(i)*time.Minute))
	}
	if got, want := s.ledger(), "1 sale 200.00 mia"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestClusterWithAnOlderMemberBooksWhatThatMemberCan(t *testing.T) {
	s := openShop(t, stores.Shopify)
	s.InUse = module.LevelLedger
	s.send(shopifyOrder(`"financial_status":"partially_refunded","refunds":[`+shopifyRefund("55.00", removedItem)+`],`), connected)
	canceled := shopifyOrder(`"id":2,"cancelled_at":"NOW",`)
	s.send(canceled, connected)
	if got, want := s.ledger(), "1 sale 45.00 mia; 2 rejected 0.00 mia"; got != want {
		t.Errorf("before the upgrade, got %q, want %q", got, want)
	}
	s.InUse = module.LevelCredit
	s.send(canceled, connected)
	if got, want := s.ledger(), "1 sale 45.00 mia; 2 sale 100.00 mia [not_refunded]"; got != want {
		t.Errorf("after an event was sent again, got %q, want %q", got, want)
	}
}

func TestPartThatWasBookedBeforeAnUpgradeIsWithdrawn(t *testing.T) {
	s := openShop(t, stores.WooCommerce)
	s.InUse = module.LevelLedger
	s.send(wooOrder(``), connected)
	s.send(wooOrder(`"id":2,`), connected) // The third release doesn't read parent_id.
	s.InUse = module.LevelCredit
	s.send(wooOrder(`"id":2,"parent_id":1,`), connected)
	if got, want := s.ledger(), "1 sale 100.00 mia"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTrialAcrossAnUpgradeHasOneFirstSale(t *testing.T) {
	events := []event{
		stripeEvent("invoice.paid", firstInvoice+`"total":0,"discount":{"coupon":"MIA&CO"}`),
		stripeEvent("invoice.paid", nextInvoice+`"id":"in_2"`), stripeEvent("invoice.paid", nextInvoice+`"id":"in_3"`),
	}
	for upgrade := range events {
		s := openShop(t, stores.Stripe)
		s.InUse = module.LevelLedger
		for i, e := range events {
			if i == upgrade {
				s.InUse = module.LevelCredit
			}
			s.send(e, connected.Add(time.Duration(i)*time.Hour))
		}
		if upgrade == 2 { // The first payment was booked as a renewal, until the trial's invoice is sent again.
			s.send(events[0], connected)
		}
		if got, want := s.ledger(), "in_1 lead 0.00 mia; in_2 sale 100.00 mia; in_3 sale 100.00 mia renewal"; got != want {
			t.Errorf("with an upgrade before event %d, got %q, want %q", upgrade, got, want)
		}
	}
}
