package demo

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"time"

	"turnout/internal/retry"
	"turnout/redirect"
)

// At the shop's usual rate, a user would wait a quarter of an hour for an order. So the demo begins with
// a rush, which fades before it distorts the day's figures.
const (
	rushTraffic    = 4   // additional visitors, as a multiple of the usual ones
	rushBuyerShare = 0.1 // added to buyerShare
	rushHalfLife   = 7 * time.Minute
)

// checkoutTime is the time from a live click to its order. A much faster order would be suspect.
const checkoutTime = 8 * time.Second

// runLive sends visitors and their orders to the node until ctx is done. It ignores failed requests,
// because the demo's user is free to delete links, tokens and the store.
func (d *demo) runLive(ctx context.Context) {
	start := time.Now()
	first := newVisitor(d.rand)
	first.slug, first.query = "creators/sandal-fan", "sub1=bio" // The partner's page gets an order at once.
	d.visit(ctx, &first, true)
	for next := start; retry.Sleep(ctx, 250*time.Millisecond); {
		now := time.Now()
		if now.After(next) {
			rush := math.Exp2(-float64(now.Sub(start)) / float64(rushHalfLife))
			v := newVisitor(d.rand)
			d.visit(ctx, &v, d.rand.Float64() < buyerShare+rush*rushBuyerShare)
			next = now.Add(time.Duration(float64(d.nextClick(now)) / (1 + rush*rushTraffic)))
		}
		purchases, refunds := d.takeDue(now)
		for _, s := range append(purchases, refunds...) {
			_ = d.sendSale(ctx, &s)
		}
	}
}

// visit requests v's link, without following the redirect.
func (d *demo) visit(ctx context.Context, v *visitor, buys bool) {
	res, _, err := send(ctx, http.MethodGet, "http://"+d.node.Listen+"/"+v.path()+"?"+v.query, v.header(), "")
	if err == nil && buys {
		d.buy(v, res.Header.Get("Location"), time.Now().Add(checkoutTime))
	}
}

// sendSale reports s to the visitors' port. A refusal is not an error.
func (d *demo) sendSale(ctx context.Context, s *sale) error {
	if s.inApp {
		return d.sendPostback(ctx, fmt.Sprintf("click_id=%s&txid=%s&payout=%s&token=%s", s.clickID, s.txID(), euros(s.price), d.postbackToken))
	}
	header, body := s.webhook()
	_, _, err := send(ctx, http.MethodPost, "http://"+d.node.Listen+redirect.PathStores+storeName, header, body)
	return err
}

// sendPostback sends the postback of a sale to the visitors' port. A refusal is not an error.
func (d *demo) sendPostback(ctx context.Context, query string) error {
	_, _, err := send(ctx, http.MethodGet, "http://"+d.node.Listen+"/_/postback?status=sale&"+query, http.Header{}, "")
	return err
}
