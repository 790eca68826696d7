package delivery

import (
	"context"
	"slices"
	"time"

	"turnout/clicklog/click"
	"turnout/internal/retry"
	"turnout/raftstore/link"
	"turnout/sales/attribution"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
)

const (
	routeDelay            = 20 * time.Millisecond // lets many routing decisions share one Raft entry
	deferredRetryInterval = 5 * time.Second
	idleInterval          = time.Second
	routeBatchSize        = 1000

	// originTimeout limits how long a conversion waits for the node that served its click. After
	// that, the conversion is sent to the partners that do not filter by click parameters. The
	// decision for the other partners is deferred.
	originTimeout = time.Minute
	// giveUpAfter limits how long a failing postback is retried. It also limits how long a deferred
	// conversion waits for the node that served its click.
	giveUpAfter = 72 * time.Hour
)

// A router decides which partners receive each version of a conversion.
type router struct {
	*Sender
	deferred        map[string]int // number of deferred conversion versions by click ID
	deferredChecked time.Time      // when the deferred versions were last retried
}

func (r *router) run(ctx context.Context) {
	for ctx.Err() == nil {
		changed := r.Partners.PostbacksChanged()
		wait := idleInterval
		if err := r.routeAll(ctx); err != nil {
			changed, wait = nil, retryInterval
		}
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		case <-changed:
			retry.Sleep(ctx, routeDelay)
		}
	}
}

// routeAll selects the partners for all pending versions of conversions. If the deferred versions
// are due for a retry, they go first, because they are older.
func (r *router) routeAll(ctx context.Context) error {
	if first := r.deferredChecked.IsZero(); first || len(r.deferred) > 0 && time.Since(r.deferredChecked) > deferredRetryInterval {
		clear(r.deferred)
		if err := r.route(ctx, true); err != nil {
			return err
		}
		r.deferredChecked = time.Now()
	}
	return r.route(ctx, false)
}

// route selects the partners for new versions of conversions, or for the deferred versions if
// deferred is true. It replicates the decisions in batches.
func (r *router) route(ctx context.Context, deferred bool) error {
	// If a conversion has to wait because its click is unavailable, all later conversions of that
	// click wait too, so that they stay in order.
	unavailable := map[string]bool{}
	for after, more := uint64(0), true; more; {
		list, err := r.Partners.UnroutedConversions(deferred, after, routeBatchSize)
		if err != nil || len(list) == 0 {
			return err
		}
		clicks := make([]string, len(list))
		for i := range list {
			clicks[i] = list[i].ClickID
		}
		found := r.Origins.Find(ctx, clicks)
		var routed []partners.Routing
		for i := range list {
			v := &list[i]
			lookup := found[v.ClickID]
			timeout := originTimeout
			if deferred {
				timeout = giveUpAfter
			}
			if unavailable[v.ClickID] = unavailable[v.ClickID] || lookup.Unavailable || r.awaitsPartner(v); unavailable[v.ClickID] && time.Since(v.Reported) < timeout {
				if deferred {
					r.deferred[v.ClickID]++
				}
				continue
			}
			routing := r.selectPartners(v, lookup)
			if routing.Defer {
				r.deferred[v.ClickID]++
			}
			routed = append(routed, routing)
		}
		if err := r.Partners.RouteConversions(ctx, routed); err != nil {
			r.deferredChecked = time.Time{} // r.deferred may be wrong now, so force a rebuild
			return err
		}
		after, more = list[len(list)-1].Number, len(list) == routeBatchSize
	}
	return nil
}

// selectPartners returns the routing decision for v, given the result of looking up its click.
func (r *router) selectPartners(v *partners.Unrouted, lookup attribution.Result) partners.Routing {
	routing := partners.Routing{Number: v.Number, Deferred: v.Deferred, Origin: lookup.Origin}
	params := parametersOf(lookup.Origin)
	earlierDeferred := !v.Deferred && r.deferred[v.ClickID] > 0 // v must not overtake a deferred version
	entry, _ := r.ConversionEntry(v.ClickID, v.TxID)            // After an error, v is routed by its click alone.
	var l *link.Link
	var order *conversions.Entry
	if entry != nil && entry.Versions[0].Source != conversions.SourceUnknown {
		l = &link.Link{Tags: entry.Tags} // The postback must not go to the partner who has the link now.
	} else if id, err := click.ParseID([]byte(v.ClickID)); err == nil {
		l, _ = r.Store.LinkByNumber(id.Link) // l is nil if the link was deleted, so no tag matches
	}
	if entry != nil && (entry.Order.Store != "" || entry.Assigned || conversions.IsCouponID(v.ClickID)) {
		order = entry
	}
	// The version that assigns a sale to a partner is no news to the others.
	reassigned := v.Status != conversions.Rejected && v.Previous != nil && v.Previous.Equal(&conversions.Version{Status: v.Status, Payout: v.Payout, Currency: v.Currency})
	for name, e := range r.Partners.Partners() {
		p := &e.Value
		switch {
		case name == v.Former && p.Commission != nil: // It gets a rejection; see [partners.Route].
			if p.URL != "" && !v.Deferred && slices.Contains(p.Statuses, conversions.Rejected.String()) {
				routing.To = append(routing.To, name)
			}
		// The click may have expired, there may be only a coupon, or the partner may have been edited since.
		case entry != nil && entry.Partner == name && (order != nil || len(p.Params) == 0):
			if p.URL != "" && !v.Deferred && slices.Contains(p.Statuses, v.Status.String()) {
				routing.To = append(routing.To, name)
			}
		case p.URL == "", !p.SelectsClicks(), reassigned,
			len(p.Params) > 0 && order != nil && order.Click != conversions.ClickUnknown && lookup.Origin == nil && !lookup.Unavailable,
			v.Deferred && len(p.Params) == 0, // this partner was handled before v was deferred
			!slices.Contains(p.Statuses, v.Status.String()),
			len(p.Links) > 0 && !slices.Contains(p.Links, v.Slug),
			len(p.Tags) > 0 && (l == nil || !slices.ContainsFunc(p.Tags, func(tag string) bool { return slices.Contains(l.Tags, tag) })),
			p.Commission != nil && entry != nil && (entry.Partner != "" || entry.Assigned) && entry.Partner != name: // it would be told of a commission that it doesn't get
		case len(p.Params) > 0 && (lookup.Unavailable || earlierDeferred):
			routing.Defer = !v.Deferred
			routing.Lost = v.Deferred
		case len(p.Params) > 0 && lookup.Origin == nil,
			p.Commission != nil && lookup.Origin == nil && !lookup.Unavailable && entry != nil && entry.Partner == "" && r.isContested(name, entry):
			routing.Lost = true
		case matchesParams(params, p.Params):
			routing.To = append(routing.To, name)
		}
	}
	slices.Sort(routing.To)
	return routing
}

// awaitsPartner reports whether v is a new order of a store for which the ledger has yet to choose
// between the partner of the click and that of the coupon.
func (r *router) awaitsPartner(v *partners.Unrouted) bool {
	order := r.storeOrder(v)
	return order != nil && order.Partner == "" && !order.Assigned && order.Order.Coupon != "" && order.Click == conversions.ClickUnknown && time.Since(v.Reported) < originTimeout
}

// storeOrder returns the ledger's entry for v if v is the order of a store or has no click, and otherwise nil.
func (r *router) storeOrder(v *partners.Unrouted) *conversions.Entry {
	noClick := conversions.IsCouponID(v.ClickID)
	if len(r.Stores()) == 0 && !noClick {
		return nil // This saves a lookup for each postback.
	}
	e, err := r.ConversionEntry(v.ClickID, v.TxID)
	if err != nil || e == nil || e.Order.Store == "" && !noClick {
		return nil // After an error, v is routed by its click alone.
	}
	return e
}

// matchesParams reports whether params contains every name and value in wanted.
func matchesParams(params, wanted map[string]string) bool {
	for name, value := range wanted {
		if got, ok := params[name]; !ok || got != value {
			return false
		}
	}
	return true
}
