package demo

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// buyerShare is the share of visitors who buy something.
const buyerShare = 1.0 / 70

// coupons holds the code that the visitors of a partner's link often use.
var coupons = map[string]string{"creators/sandal-fan": "SANDALFAN10", shopSlug: "SANDALFAN10", "creators/beach-blog": "BEACH15"}

// A sale is one report about a purchase: a webhook of the store, or a postback of the app's network.
type sale struct {
	reported, placed time.Time
	number           int // assigned when the sale is first due
	clickID, coupon  string
	inApp            bool
	price, refunded  int // in cents
}

// buy schedules a purchase by v, who was redirected to target.
func (d *demo) buy(v *visitor, target string, at time.Time) {
	u, err := url.Parse(target)
	if err != nil || !u.Query().Has("cid") {
		return // The demo's user has edited the link.
	}
	if v.slug == splitSlug && !strings.Contains(target, "video") && d.rand.IntN(5) < 2 {
		return // The video sells better.
	}
	s := sale{reported: at, placed: at, clickID: u.Query().Get("cid"), price: 1990 + 500*d.rand.IntN(20)}
	if v.slug == appSlug {
		s.inApp, s.price = true, 499
	}
	if code := coupons[v.slug]; code != "" && d.rand.IntN(2) == 0 {
		s.coupon, s.price = code, s.price*9/10
		if d.rand.IntN(3) == 0 {
			s.clickID = "" // The buyer came back on another device.
		}
	}
	d.schedule(s)
}

// schedule adds s to d.pending, which is sorted by time.
func (d *demo) schedule(s sale) {
	i, _ := slices.BinarySearchFunc(d.pending, s, func(a, b sale) int { return a.reported.Compare(b.reported) })
	d.pending = slices.Insert(d.pending, i, s)
}

// takeDue removes and returns the purchases and the refunds that are reported before the given time. It
// schedules a full or partial refund for some of the orders.
func (d *demo) takeDue(until time.Time) (purchases, refunds []sale) {
	for len(d.pending) > 0 && d.pending[0].reported.Before(until) {
		s := d.pending[0]
		d.pending = d.pending[1:]
		if s.refunded > 0 {
			refunds = append(refunds, s)
			continue
		}
		d.lastSale++
		s.number = 1000 + d.lastSale
		purchases = append(purchases, s)
		if !s.inApp && d.rand.IntN(20) == 0 {
			s.reported, s.refunded = s.placed.Add(d.between(day, 6*day)), s.price/(1+d.rand.IntN(2))
			d.schedule(s)
		}
	}
	return purchases, refunds
}

// between returns a random duration in the given range.
func (d *demo) between(shortest, longest time.Duration) time.Duration {
	return shortest + time.Duration(d.rand.Int64N(int64(longest-shortest)))
}

func euros(cents int) string { return fmt.Sprintf("%d.%02d", cents/100, cents%100) }

// txID returns the network's ID of a sale in the app.
func (s *sale) txID() string { return fmt.Sprint("A-", s.number) }

// webhook returns the signed event in which Shopify would report s.
func (s *sale) webhook() (header http.Header, body string) {
	topic := "orders/paid"
	status := "paid"
	codes := ""
	refunds := ""
	if s.coupon != "" {
		codes = fmt.Sprintf(`{"code":%q}`, s.coupon)
	}
	if s.refunded > 0 {
		topic, status = "orders/updated", "partially_refunded"
		refunds = fmt.Sprintf(`{"refund_line_items":[{"subtotal":%q}],"transactions":[{"kind":"refund","status":"success","amount":%[1]q}]}`, euros(s.refunded))
	}
	if s.refunded == s.price {
		status = "refunded"
	}
	body = fmt.Sprintf(`{
		"id":%d, "name":"#%[1]d", "created_at":%q, "updated_at":%q, "financial_status":%q,
		"currency":"EUR", "subtotal_price":%q, "total_price":%[5]q,
		"note_attributes":[{"name":"turnout_click_id","value":%q}], "discount_codes":[%s], "refunds":[%s]}`,
		s.number, s.placed.Format(time.RFC3339), s.reported.Format(time.RFC3339), status, euros(s.price), s.clickID, codes, refunds)
	mac := hmac.New(sha256.New, []byte(storeSecret))
	mac.Write([]byte(body))
	return http.Header{
		"Content-Type":          {"application/json"},
		"X-Shopify-Topic":       {topic},
		"X-Shopify-Event-Id":    {fmt.Sprint(s.number, "-", status)},
		"X-Shopify-Hmac-Sha256": {base64.StdEncoding.EncodeToString(mac.Sum(nil))},
	}, body
}
