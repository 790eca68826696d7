//go:build slow

package raftstore

import (
	"errors"
	"fmt"
	"time"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/state/history"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
	"turnout/sales/state/statements"
	"turnout/sales/state/stores"
)

// describeMoney adds what stores report about an order's payments and refunds to u.
func (c *scenario) describeMoney(u *stores.Update) {
	u.Part = u.Order != "" && c.rnd.IntN(30) == 0
	if u.Snapshot.Status != 0 {
		if len(c.orders)%4 == 0 {
			u.BoughtBy = "leo mia"
		}
		u.Snapshot.Details = stores.Details{
			Stage: pick(c.rnd, stores.Awaiting, stores.Unpaid, stores.Promised, stores.Unsettled, stores.Settled, stores.Settled, stores.Settled),
			Due:   pick[money.Amount](c.rnd, "", "0", "0", "60.00"), Refunded: pick[money.Amount](c.rnd, "", "", "30.00"),
			Overpaid: c.rnd.IntN(10) == 0, Canceled: c.rnd.IntN(10) == 0, Rate: pick[money.Amount](c.rnd, "", "", "1.25"),
			Returned: pick[money.Amount](c.rnd, "", "0", "10.00"), PaidAt: pick(c.rnd, 0, 0, u.Placed.UnixMicro()),
		}
		if u.Snapshot.Refunded != "" {
			u.Snapshot.Unexplained = pick[money.Amount](c.rnd, "", "10.00")
		}
		if u.Credit.Coupon != "" {
			u.Snapshot.Coupons = stores.HashCoupons("LEO10", u.Credit.Coupon, "MIA10") // Other events may name their partners.
		}
	}
	if u.Payment.ID != "" {
		u.Payment.Captured, u.Payment.Lost = c.rnd.IntN(4) > 0, false
		if c.rnd.IntN(8) == 0 {
			u.Payment.Disputes = []stores.Dispute{{ID: fmt.Sprint("dp_", c.rnd.IntN(2)), Amount: "40.00", Currency: "USD"}}
		}
		u.Payment.Latest, u.Payment.LatestAt = u.Payment.Refunded, c.now().Unix()
		if c.rnd.IntN(8) == 0 {
			u.Payment.Failed = []stores.FailedRefund{{ID: fmt.Sprint("re_", c.rnd.IntN(2)), Amount: "10.00", Failed: c.now().Unix()}}
		}
	}
}

// decide makes a person's decision about credit, or an edit that must not move any.
func (c *scenario) decide() {
	s, ctx, partner := c.s, c.ctx, pick(c.rnd, "mia", "leo", "ada", "")
	switch c.rnd.IntN(4) {
	case 0:
		for _, e := range must(conversions.Of(s).ConversionsOfClick(pick(c.rnd, c.clicks...).ClickID)) {
			if !e.Current().Withdrawn {
				must(conversions.Of(s).AssignConversion(ctx, conversions.Assign{ID: e.ID, Partner: partner, By: "ann", AfterOffset: 9}))
			}
		}
	case 1, 2:
		if len(c.orders) == 0 {
			return
		}
		u := pick(c.rnd, c.orders...)
		if _, _, err := stores.Of(s).AssignOrder(ctx, stores.Assign{Store: u.Store, Order: u.Order, Partner: partner, By: "ann"}); !errors.Is(err, ErrNotFound) {
			check(err)
		}
	case 3:
		must(s.Put(ctx, taggedLink("own", pick(c.rnd, "own", "mia", "leo")), Precondition{}))
	}
}

// laterOperations changes the months of statements, records a download, and completes the carryovers.
func (c *scenario) laterOperations() {
	check(statements.Of(c.s).UseTimeZone(c.ctx, time.FixedZone("Pacific/Kiritimati", 14*60*60)))
	for _, method := range []string{partners.PayPal, partners.Wise} {
		check(c.putPartner("li", func(p *partners.Partner) {
			p.Person = partners.Person{DisplayName: "李娜", Email: "li@x.example", Note: "VIP", Payout: &partners.Payout{Method: method, Email: "li@x.example"}}
		}))
	}
	check(c.s.RecordDownload(c.ctx, history.Author{Name: "ann", How: history.Console}, "turnout.backup"))
	h := conversions.History{Carryovers: []conversions.Carryover{{
		Time: c.now().Add(-day), Link: 5, Sales: 1, Revenue: map[string]money.Decimal{"USD": money.Amount("20.00").Decimal()},
	}}}
	must(c.s.propose(c.ctx, must(conversions.DecodeReconcile(new(record.Decode(h.Append(nil)))))))
}

// accounts pays by transfers, one of which comes back, and adds a bonus.
func (c *scenario) accounts() {
	s, amount := statements.Of(c.s), money.Amount("12.50").Decimal()
	must(s.ChangeAccount(c.ctx, statements.Adjust{Partner: "mia", Amount: amount, Currency: "CHF", Note: "a post"}))
	c.payout(statements.PayoutCanceled, "USD")
	c.payout(statements.PayoutPaid, "USD")
	id := c.payout(statements.PayoutPaid, "CHF")
	must(s.ChangeAccount(c.ctx, statements.ReturnTransfer{Payout: id, Partner: "mia", Currency: "CHF", By: "ann"}))
	must(s.ChangeAccount(c.ctx, statements.RecordPayment{Partner: "mia", Amount: amount, Currency: "USD", By: "ann", Reference: "cash"}))
}

// payout exports all that is payable in a currency, and closes the payout with the given status after another sale.
func (c *scenario) payout(status, currency string) (id string) {
	s := statements.Of(c.s)
	header := statements.PayoutHeader{ID: status + c.now().Format(time.RFC3339Nano), Service: "paypal", CreatedBy: "ann"}
	p := statements.Payout{PayoutHeader: header, ByAmount: true}
	for _, b := range must(s.Balances(c.now(), time.Time{})) {
		if amount := b.Payable[currency]; amount.IsPositive() {
			p.Items = append(p.Items, statements.PayoutItem{Partner: b.Partner, Amount: statements.Money{currency: amount}.Strings()})
		}
	}
	must(s.CreatePayout(c.ctx, statements.CreatePayout{Payout: p}))
	c.postback()
	must(s.ClosePayout(c.ctx, statements.ClosePayout{ID: p.ID, Status: status, By: "bob", Reference: "batch"}))
	return p.ID
}
