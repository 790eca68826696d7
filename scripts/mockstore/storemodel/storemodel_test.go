//go:build slow

package storemodel

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"
)

var start = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func options(seed uint64) Options {
	return Options{
		Seed: seed, Start: start, Coupons: map[string]string{"mia": "MIA&CO", "leo": "LEO10"},
		Click: func(partner string, at time.Time) string { return fmt.Sprint(partner, at.Unix()) },
	}
}

var stores = []struct {
	name    string
	history func(Options) History
	check   func(*testing.T, History)
	actions string // what a sample must contain, separated by commas
}{
	{"Shopify", Shopify, checkShopify, ": pay,capture a part,expire,add an item,remove an item,exchange,: discount,refund what is owed,refund items," +
		"refund shipping,refund an amount,refund everything,: cancel,without a refund,pending,fails,store credit,gift card,spends credit,won,lost,: renew," +
		"free,tip,duties,pays in,click after the order"},
	{"WooCommerce", WooCommerce, checkWooCommerce, ": pay,fail to pay,complete,custom status,add an item,remove an item,exchange,: discount," +
		"replace the coupon,after payment,refund items,refund shipping,refund an amount,refund everything,is deleted,: cancel,trash,restored,won,lost," +
		": renew,end the subscription,free,fee,by cod,buys a gift card,spends a gift card,sub-orders"},
	{"Stripe", Stripe, checkStripe, ": pay,credit before payment,waived,void,settle the debit,: capture [,capture a part,cancel the authorization," +
		"refund an amount,refund everything,fails,credit after payment,to the customer balance,from the customer balance,paid back outside,paid outside," +
		"grant customer balance,won,lost,trial,: renew,change the plan,downgrade,replace the coupon,end the subscription,free,with an invoice"},
}

func TestSameSeedGivesSameHistory(t *testing.T) {
	for _, store := range stores {
		for seed := range uint64(20) {
			h := store.history(options(seed))
			if !reflect.DeepEqual(h, store.history(options(seed))) {
				t.Errorf("%s: seed %d gives two histories", store.name, seed)
			}
			if reflect.DeepEqual(h.Actions, store.history(options(seed+1)).Actions) {
				t.Errorf("%s: seeds %d and %d give the same actions", store.name, seed, seed+1)
			}
		}
	}
}

func TestHistoriesAreConsistentAndHaveEveryAction(t *testing.T) {
	for _, store := range stores {
		t.Run(store.name, func(t *testing.T) {
			var actions strings.Builder
			var orders, hidden int
			for seed := range uint64(200) {
				h := store.history(options(seed))
				log := strings.Join(h.Actions, "\n")
				actions.WriteString(log)
				last := start
				for _, e := range h.Events {
					if e.Time.Before(last) || e.Time.Sub(start) > 80*day || e.Time.Nanosecond() != 0 {
						t.Errorf("%s is sent at %v, after an event at %v", e.Topic, e.Time, last)
					}
					last = e.Time
				}
				for _, o := range h.Orders {
					orders++
					if o.Hidden != "" {
						hidden++
					}
				}
				store.check(t, h)
				if t.Failed() {
					t.Fatalf("seed %d:\n%s", seed, log)
				}
			}
			for want := range strings.SplitSeq(store.actions, ",") {
				if !strings.Contains(actions.String(), want) {
					t.Errorf("no action has %q", want)
				}
			}
			if hidden*20 > orders {
				t.Errorf("%d of %d orders are hidden, want at most 5 %%", hidden, orders)
			}
		})
	}
}

// A document is a decoded payload, or a part of one.
type document map[string]any

func decode(t *testing.T, e Event) document {
	decoder := json.NewDecoder(bytes.NewReader(e.Body))
	decoder.UseNumber()
	var d document
	if err := decoder.Decode(&d); err != nil {
		t.Fatal(err)
	}
	return d
}

// minor returns a decimal number that has all of its currency's decimals in minor units.
func minor(decimal any) int64 {
	n, err := strconv.ParseInt(strings.Replace(fmt.Sprint(decimal), ".", "", 1), 10, 64)
	if err != nil {
		panic(err)
	}
	return n
}

// sum adds the amounts at a path such as "refunds.transactions.amount", over all elements of the lists on the way.
func (d document) sum(path string) int64 {
	name, rest, _ := strings.Cut(path, ".")
	switch v := d[name].(type) {
	case nil:
		return 0
	case map[string]any:
		return document(v).sum(rest)
	case []any:
		var total int64
		for _, element := range v {
			total += document(element.(map[string]any)).sum(rest)
		}
		return total
	default:
		return minor(v)
	}
}

func equal(t *testing.T, e Event, what string, got, want int64) {
	t.Helper()
	if got != want {
		t.Errorf("%s at %v: %s is %d, want %d", e.Topic, e.Time, what, got, want)
	}
}

// checkRevenue checks that no order has more revenue than the money that the shop has for it.
func checkRevenue(t *testing.T, h History, money map[string]int64) {
	t.Helper()
	for _, o := range h.Orders {
		if revenue := minor(o.Revenue); revenue < 0 || revenue > max(0, money[o.ID]) {
			t.Errorf("order %s has revenue %s, but %d minor units of money", o.ID, o.Revenue, money[o.ID])
		}
	}
}

func checkShopify(t *testing.T, h History) {
	received := map[string]int64{} // in the buyer's currency
	money := map[string]int64{}
	for _, e := range h.Events {
		if e.Topic == "order_transactions/create" {
			if d := decode(t, e); d["status"] == "success" {
				sign := map[any]int64{"sale": 1, "capture": 1, "refund": -1}[d["kind"]]
				received[fmt.Sprint(d["order_id"])] += sign * d.sum("amount")
			}
		}
		if e.Topic != "orders/updated" {
			continue
		}
		d := decode(t, e)
		id := fmt.Sprint(d["id"])
		total := d.sum("subtotal_price") + d.sum("total_tip_received") + d.sum("shipping_lines.price")
		if d["duties_included"] != true {
			total += d.sum("original_total_duties_set.shop_money.amount")
		}
		if d["taxes_included"] == false {
			total += d.sum("total_tax")
		}
		equal(t, e, "total_price", d.sum("total_price"), total)
		equal(t, e, "total_tax", d.sum("total_tax"), d.sum("line_items.tax_lines.price")+d.sum("shipping_lines.tax_lines.price"))
		if total > 0 {
			money[id] = received[id] * total / d.sum("total_price_set.presentment_money.amount")
		}
		if d.sum("refunds.transactions.amount") == 0 && d["financial_status"] != "authorized" {
			equal(t, e, "total_outstanding", d.sum("total_outstanding"), d.sum("current_total_price")-money[id])
		}
	}
	checkRevenue(t, h, money)
}

// inStoreCurrency converts minor units of a WooCommerce order's currency, if the order has an exchange rate.
func (d document) inStoreCurrency(amount int64, h History) int64 {
	list, _ := d["meta_data"].([]any)
	for _, element := range list {
		if meta := element.(map[string]any); meta["key"] == "_wcpay_multi_currency_order_exchange_rate" {
			unit := int64(1)
			for _, o := range h.Orders {
				_, decimals, _ := strings.Cut(o.Revenue, ".")
				unit = max(unit, minor("1"+strings.Repeat("0", len(decimals))))
			}
			return amount * unit / minor(meta["value"])
		}
	}
	return amount
}

func checkWooCommerce(t *testing.T, h History) {
	money := map[string]int64{}
	deposits := map[string]string{} // the order whose balance each later payment pays
	for _, e := range h.Events {
		if e.Topic == "order.deleted" {
			continue
		}
		d := decode(t, e)
		tax := d.sum("line_items.total_tax") + d.sum("fee_lines.total_tax") + d.sum("shipping_lines.total_tax")
		total := d.sum("line_items.total") + d.sum("fee_lines.total") + d.sum("shipping_total") + tax
		equal(t, e, "total_tax", d.sum("total_tax"), tax)
		equal(t, e, "total", d.sum("total"), total-d.sum("gift_cards.amount"))
		money[fmt.Sprint(d["id"])] = d.inStoreCurrency(total+d.sum("refunds.total"), h)
		if d["created_via"] == "wc_deposits" {
			deposits[fmt.Sprint(d["id"])] = fmt.Sprint(d["parent_id"])
		}
		if d["status"] == "refunded" && d.sum("parent_id") == 0 {
			equal(t, e, "the sum of the refunds", -d.sum("refunds.total"), total)
		}
	}
	for payment, order := range deposits {
		money[order] += money[payment]
	}
	checkRevenue(t, h, money)
}

func checkStripe(t *testing.T, h History) {
	money := map[string]int64{}
	refunded := map[any]int64{} // by charge
	for _, e := range h.Events {
		d := document(decode(t, e)["data"].(map[string]any)["object"].(map[string]any))
		switch e.Topic {
		case "checkout.session.completed":
			if tax := d.sum("amount_total") - d.sum("amount_subtotal") + d.sum("total_details.amount_discount") - d.sum("total_details.amount_shipping"); tax != 0 {
				equal(t, e, "the tax on top of the prices", tax, d.sum("total_details.amount_tax"))
			}
		case "invoice.paid":
			equal(t, e, "total", d.sum("total"), d.sum("total_excluding_tax")+d.sum("total_taxes.amount")+d.sum("total_tax_amounts.amount"))
			fromBalance := d.sum("ending_balance") - d.sum("starting_balance")
			equal(t, e, "amount_due", d.sum("amount_due"), d.sum("total")-fromBalance-d.sum("pre_payment_credit_notes_amount"))
			if d["paid_out_of_band"] != true {
				equal(t, e, "amount_paid", d.sum("amount_paid"), d.sum("amount_due"))
			}
			money[d["id"].(string)] = d.sum("amount_due")
		case "payment_intent.succeeded":
			money[d["id"].(string)] = d.sum("amount_received")
		case "refund.created":
			refunded[d["charge"]] += d.sum("amount")
		case "refund.failed":
			refunded[d["charge"]] -= d.sum("amount")
		case "charge.refunded":
			equal(t, e, "amount_refunded", d.sum("amount_refunded"), refunded[d["id"]])
		}
	}
	checkRevenue(t, h, money)
}
