package keeper

import (
	"cmp"
	"context"
	"time"

	"turnout/clicklog/click"
	"turnout/raftstore/link"
	"turnout/sales/attribution"
	"turnout/sales/credit"
	"turnout/sales/state/conversions"
)

const (
	lookupBatchSize = 2000

	// inlineTimeout limits how long a postback waits for the lookup of its click. A batch waits
	// a millisecond longer for each conversion, up to maxInlineTimeout: large batches mean that the
	// cluster is busy, and giving up would add a second write for each conversion.
	inlineTimeout    = 25 * time.Millisecond
	maxInlineTimeout = 100 * time.Millisecond

	// missingTimeout is how long a click that no node has is looked for. After a restore, the clicks
	// arrive later than the ledger. A click whose node is unavailable is looked for without a limit.
	missingTimeout = 15 * time.Minute

	// retryPause is the time between two passes over the waiting conversions, as a multiple of the
	// time that a pass takes. The pause is at least retryInterval.
	retryPause = 4
)

// Attribute implements [conversions.Attributor]. If the lookup takes too long (see inlineTimeout), it
// returns nil, and keeps doing so until that lookup has ended. The lookup is not canceled, because its
// node would then be considered unavailable.
func (k *Keeper) Attribute(ctx context.Context, items []conversions.Conversion) []conversions.Attribution {
	if !k.lookingUp.CompareAndSwap(false, true) {
		return nil
	}
	clicks := clickIDs(items)
	done := make(chan map[string]attribution.Result, 1)
	go func() {
		found := k.Origins.Find(ctx, clicks)
		k.lookingUp.Store(false)
		done <- found
	}()
	select {
	case <-time.After(min(inlineTimeout+time.Duration(len(items))*time.Millisecond, maxInlineTimeout)):
		return nil
	case found := <-done:
		return k.attributeFound(items, found)
	}
}

// AttributeOrders is like [Keeper.Attribute], but waits for the lookup, since no sender depends on it.
func (k *Keeper) AttributeOrders(ctx context.Context, items []conversions.Conversion) []conversions.Attribution {
	return k.attributeFound(items, k.Origins.Find(ctx, clickIDs(items)))
}

func clickIDs(items []conversions.Conversion) []string {
	ids := make([]string, len(items))
	for i := range items {
		ids[i] = items[i].ClickID
	}
	return ids
}

// attributeFound returns the attribution of each item. It is zero if the item's click was not found.
func (k *Keeper) attributeFound(items []conversions.Conversion, found map[string]attribution.Result) []conversions.Attribution {
	rules, list := credit.New(k.Store, k.Partners), make([]conversions.Attribution, len(items))
	for i := range items {
		item := &items[i]
		origin, err := click.DecodeOrigin(found[item.ClickID].Origin)
		if err != nil {
			continue
		}
		c := credit.Click{Link: conversions.LinkNumber(item.ClickID), Time: item.Clicked, Slug: item.Slug, Tags: item.Tags, Details: rules.Details(&origin)}
		if a, err := rules.Attribute(&c); err == nil { // Otherwise the leader tries again.
			list[i] = a
		}
	}
	return list
}

// attributeAll looks up the clicks of the new conversions, and of the waiting ones if that is due.
func (k *Keeper) attributeAll(ctx context.Context) error {
	if err := k.attributeQueue(ctx, false); err != nil || time.Now().Before(k.retryAt) {
		return err
	}
	start := time.Now()
	err := k.attributeQueue(ctx, true)
	k.retryAt = time.Now().Add(max(retryPause*time.Since(start), retryInterval))
	return err
}

// attributeQueue makes one pass over the new or the waiting conversions.
func (k *Keeper) attributeQueue(ctx context.Context, waiting bool) error {
	for after, more := (conversions.EntryID{}), true; more; {
		list, err := k.Ledger.UnattributedConversions(waiting, after, lookupBatchSize)
		if err != nil || len(list) == 0 {
			return err
		}
		clicks := make([]string, len(list))
		for i := range list {
			clicks[i] = list[i].ClickID
		}
		found, rules := k.Origins.Find(ctx, clicks), credit.New(k.Store, k.Partners)
		lookups := make([]conversions.Lookup, 0, len(list))
		for _, u := range list {
			v, err := k.lookup(rules, u, found[u.ClickID])
			if err != nil {
				return err
			}
			if !waiting || !v.Retry || !v.MissingSince.Equal(u.MissingSince) {
				lookups = append(lookups, v)
			}
		}
		if err := k.Ledger.AttributeConversions(ctx, lookups); err != nil {
			return err
		}
		after, more = list[len(list)-1].ID, len(list) == lookupBatchSize
	}
	return nil
}

// lookup returns what to store for u, given the result of looking up its click.
func (k *Keeper) lookup(rules *credit.Rules, u conversions.Unattributed, found attribution.Result) (v conversions.Lookup, err error) {
	v.ID = u.ID
	c := credit.Click{Link: u.Link, Time: u.Clicked, Slug: u.Slug, Tags: u.Tags}
	switch origin, missing := click.DecodeOrigin(found.Origin); {
	case missing == nil:
		c.Details = rules.Details(&origin)
	case found.Unavailable:
		v.Retry = true
	default:
		v.MissingSince = cmp.Or(u.MissingSince, k.Now())
		v.Retry = k.Now().Sub(v.MissingSince) < missingTimeout
		c.Lost = !v.Retry
	}
	if u.Versions[0].Source == conversions.SourceUnknown {
		l := &link.Link{Slug: u.Slug, Tags: u.Tags}
		if len(u.Tags) == 0 {
			l = rules.Link(u.Link) // The link's state at the time was not recorded.
			v.Tags = l.Tags
		}
		v.Attribution = rules.AttributeNow(l, c.Details)
		return v, nil
	}
	if v.Attribution, err = rules.Attribute(&c); err != nil || u.Order.Coupon == "" {
		return v, err
	}
	// A coupon counts if the click had no partner. A lost click that may have had one leaves that open.
	late := v.Doubts&conversions.LatePartner != 0
	switch {
	case v.Retry && late:
		v.Partner, v.Doubts = "", 0
	case v.Partner == "" && v.Doubts&conversions.ClickLost != 0:
	case !v.Retry && (v.Partner == "" || late):
		var owner string
		if owner, err = k.Partners.CouponOwner(u.Order.Coupon, u.Time()); owner != "" {
			v.Partner = owner
			v.ByCoupon = true
			v.Doubts = v.Doubts &^ conversions.LatePartner
		}
	}
	return v, err
}
