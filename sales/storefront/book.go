package storefront

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"turnout/internal/retry"
	"turnout/sales/salesapi"
	"turnout/sales/state/conversions"
	"turnout/sales/state/stores"
)

const (
	retryInterval = 250 * time.Millisecond
	pruneInterval = time.Hour
	// catchUpInterval limits the age of the links and partners by which orders are credited. Catching up
	// before every batch would halve a follower's throughput.
	catchUpInterval = time.Second
)

// Run books the events in the inbox until ctx is done. Errors are retried, so Run always returns nil.
func (r *Receiver) Run(ctx context.Context) error {
	prune := time.NewTicker(pruneInterval)
	defer prune.Stop()
	b := booker{Receiver: r}
	for ctx.Err() == nil {
		n, err := b.bookBatch(ctx)
		if ctx.Err() == nil && r.health.setStalled(err) {
			r.Logger.Warn("can't book the events of stores yet; they are kept and retried", "error", err)
		}
		switch {
		case err != nil:
			r.inbox.checkpoint()
			retry.Sleep(ctx, retryInterval)
		case n == 0:
			select {
			case <-ctx.Done():
			case <-r.inbox.added:
			case <-prune.C:
				if err := cmp.Or(r.inbox.dropRecent(r.Orders.Stores()), r.Orders.PruneOrders(ctx)); err != nil && ctx.Err() == nil {
					r.Logger.Warn("can't delete the expired orders of stores; retrying in an hour", "error", err)
				}
			}
		}
	}
	return nil
}

// A booker holds the state of [Receiver.Run].
type booker struct {
	*Receiver
	caughtUp time.Time // when this node last caught up with the leader
}

// A credited is an item whose click IDs and coupons have been checked.
type credited struct {
	*item
	click    *conversions.Conversion // nil if there is no valid click
	problems []string                // why the other click IDs and the coupons don't count
}

// bookBatch books the oldest events in the inbox, and returns their number.
func (b *booker) bookBatch(ctx context.Context) (int, error) {
	items, err := b.inbox.oldest(stores.MaxUpdates)
	if len(items) == 0 || err != nil {
		return 0, err
	}
	if err := b.book(ctx, items); err != nil {
		return 0, err
	}
	if err := b.inbox.finish(items); err != nil {
		return 0, err
	}
	for _, it := range items {
		b.health.count(&it.Event)
	}
	return len(items), nil
}

// book credits and books the items, and sets the outcomes of their events.
func (b *booker) book(ctx context.Context, items []*item) error {
	batch, stale, err := b.creditAll(items)
	if err == nil && (stale || time.Since(b.caughtUp) > catchUpInterval) {
		if err := b.Clicks.CatchUp(); err != nil {
			return err
		}
		b.caughtUp = time.Now()
		batch, _, err = b.creditAll(items)
	}
	if err != nil {
		return err
	}
	b.attribute(ctx, batch)
	var updates []stores.Update
	var live []*credited
	for i := range batch {
		c := &batch[i]
		switch err := c.Update.Check(); {
		case err != nil: // One such event must not hold up the others.
			c.Event.Outcome, c.Event.Reason = salesapi.StoreEventInvalid, err.Error()
		case c.Test:
			c.describeTest(b.Clicks.CouponWins())
		default:
			updates, live = append(updates, c.Update), append(live, c)
		}
	}
	results, err := b.Orders.BookOrders(ctx, updates, b.LogOffset())
	if err != nil {
		return err
	}
	for i, c := range live {
		c.describe(&results[i])
	}
	return nil
}

// creditAll sets the credit of each item. stale is true if catching up with the leader could change one.
func (b *booker) creditAll(items []*item) (batch []credited, stale bool, err error) {
	batch = make([]credited, len(items))
	for i, it := range items {
		c := &batch[i]
		c.item, it.Update.Credit = it, stores.Credit{}
		for _, id := range it.ClickIDs {
			click, maybeStale, err := b.verifyClick(it, id)
			stale = stale || maybeStale
			if err != nil {
				c.problems = append(c.problems, err.Error())
			} else if c.click == nil || click.ClickID > c.click.ClickID { // Click IDs sort by time.
				c.click = click
			}
		}
		credit := &it.Update.Credit
		if v := c.click; v != nil {
			credit.Click = stores.Click{ID: v.ClickID, Time: v.Clicked, Domain: v.Domain, Slug: v.Slug, Tags: v.Tags, Verdict: v.Verdict, Score: v.Score, Reasons: v.Reasons}
		}
		for _, code := range it.Coupons {
			partner, err := b.CouponOwner(code, it.Update.Placed)
			if err != nil {
				return nil, false, err
			}
			if partner != "" {
				credit.Coupon, credit.Partner = strings.ToUpper(code), partner // WooCommerce reports codes in lower case.
				break
			}
		}
		if len(it.Coupons) > 0 && credit.Coupon == "" {
			c.problems = append(c.problems, fmt.Sprintf("no partner has the coupon %q", it.Coupons[0]))
			stale = stale || c.click == nil
		}
	}
	return batch, stale, nil
}

// verifyClick is like [Clicks.ClickOfOrder] for a click ID of an item.
func (b *booker) verifyClick(it *item, id string) (click *conversions.Conversion, stale bool, err error) {
	u := &it.Update
	click, stale, err = b.Clicks.ClickOfOrder(id, u.Placed, u.Received)
	switch {
	case err == nil:
	case it.PlacedBy.After(u.Placed):
		return b.Clicks.ClickOfOrder(id, it.PlacedBy, u.Received)
	case u.Role == stores.RoleRenewal && b.Orders.Stores()[u.Store].Value.Kind == stores.Shopify:
		// Only the click shows which of a customer's orders a renewal continues.
		if booked, readErr := b.Orders.BookedClick(u.Store, id); readErr == nil && booked != nil && booked.Clicked.Before(u.Placed) {
			return booked, false, nil
		}
	}
	return click, stale, err
}

// attribute looks up the clicks of a batch.
func (b *booker) attribute(ctx context.Context, batch []credited) {
	var clicks []conversions.Conversion
	var updates []*stores.Update
	for i := range batch {
		if c := &batch[i]; c.click != nil {
			clicks, updates = append(clicks, *c.click), append(updates, &c.Update)
		}
	}
	for i, a := range b.Attribute(ctx, clicks) {
		updates[i].Attribution = a
	}
}

// whyUncredited explains why the event has no credit.
func (c *credited) whyUncredited() string {
	switch {
	case len(c.problems) > 0:
		return strings.Join(c.problems[:min(len(c.problems), 3)], "; ")
	case c.Update.Role >= stores.RoleFirst:
		return "the subscription has no click ID or coupon so far"
	}
	return "the order has no click ID or coupon"
}

// describeTest sets the outcome of an event from a store's test mode. It shows what a live event would
// have been credited to.
func (c *credited) describeTest(couponWins bool) {
	e, u := &c.Event, &c.Update
	e.Outcome, e.Reason = salesapi.StoreEventTest, "test mode, so it is not counted"
	e.Status = u.Snapshot.Status.String()
	revenue, currency := u.Exchange.Convert(u.Snapshot.Revenue, u.Snapshot.Currency)
	e.Revenue = string(revenue)
	e.Currency = currency
	e.ClickID = u.Credit.Click.ID
	e.Coupon = u.Credit.Coupon
	e.Partner = cmp.Or(u.Attribution.Partner, u.Credit.Partner)
	if couponWins {
		e.Partner = cmp.Or(u.Credit.Partner, e.Partner)
	}
	// Refunds and the invoices of a subscription get their credit from other events.
	if u.Credit.IsZero() && (len(c.problems) > 0 || u.Snapshot.Status != 0 && u.Role < stores.RoleFirst) {
		e.Reason += "; " + c.whyUncredited()
	}
}

// describe sets the outcome of an event from the result of booking it.
func (c *credited) describe(r *stores.Result) {
	e := &c.Event
	e.Order = cmp.Or(r.Order, e.Order)
	e.Number = cmp.Or(r.Number, e.Number)
	e.ClickID = r.ClickID
	e.Coupon = r.Coupon
	e.Partner = r.Partner
	e.Status = r.Status.String()
	e.Revenue = string(r.Payout)
	e.Currency = r.Currency
	if c.Update.Part && r.Order == c.Update.Order { // An installment has the result of its first order.
		e.Outcome, e.Reason = salesapi.StoreEventIgnored, "the order is a part of another order, which has the payment"
		if r.Outcome == stores.Booked {
			e.Outcome, e.Reason = salesapi.StoreEventBooked, "withdrawn, because "+e.Reason
		}
		return
	}
	switch r.Outcome {
	case stores.Booked:
		e.Outcome, e.Reason = salesapi.StoreEventBooked, c.whyBooked(r)
	case stores.Unchanged:
		e.Outcome, e.Reason = salesapi.StoreEventDuplicate, "the order is already booked with this status and amount"
	case stores.Overridden:
		e.Outcome, e.Reason = salesapi.StoreEventIgnored, "the order was corrected by hand, and that correction stays"
	case stores.TooOld:
		e.Outcome, e.Reason = salesapi.StoreEventIgnored, "the order is older than 400 days, or was placed more than a conversion window before the store was connected"
	case stores.Uncredited:
		e.Outcome, e.Reason = salesapi.StoreEventUnattributed, c.whyUncredited()
	case stores.Incomplete:
		e.Outcome, e.Reason = salesapi.StoreEventRecorded, "kept until the event with the order's amount arrives"
		if c.Update.Snapshot.Stage == stores.Awaiting {
			e.Reason = "kept until the payment succeeds or is captured"
		}
	default:
		e.Outcome, e.Reason = salesapi.StoreEventIgnored, "the store has been deleted"
	}
	if r.InReview {
		e.Reason += "; held for review"
	}
}

// rejections describes the reasons that an order's event can give for rejecting it. In Stripe, refunds and
// disputes are events about a payment instead.
var rejections = map[conversions.Reason]string{
	conversions.ReasonRefunded:      "refunded in full",
	conversions.ReasonCanceled:      "rejected, because the order was canceled",
	conversions.ReasonPaymentFailed: "rejected, because the payment failed",
}

func (c *credited) whyBooked(r *stores.Result) string {
	reason := "credited to the click"
	switch {
	case r.ClickID+r.Coupon == "":
		reason = "credited by hand"
	case r.ClickID == "", r.Partner != "" && r.Partner == c.Update.Credit.Partner && r.Partner != c.Update.Attribution.Partner:
		reason = "credited to the coupon " + r.Coupon
	}
	if r.Renewal {
		reason = "a renewal, " + reason + " of its first order"
	}
	switch disputed := c.Update.Payment.Lost || len(c.Update.Payment.Disputes) > 0; {
	case disputed && r.Status == conversions.Rejected:
		return "rejected, because a dispute was lost"
	case disputed:
		return "reduced by a lost dispute"
	case len(c.Update.Payment.Failed) > 0 && r.Status == conversions.Sale:
		return "a refund has failed, so its amount counts again"
	case c.Update.Trash == stores.Trashed:
		return "rejected, because the order was moved to the trash"
	case r.Status == conversions.Rejected:
		return cmp.Or(rejections[c.Update.Snapshot.Reason], "refunded in full, or lost in a dispute")
	case r.Status == conversions.Lead:
		return reason + "; a lead, because no goods have been paid for"
	case r.Refunded:
		return "reduced by a refund"
	}
	return reason
}
