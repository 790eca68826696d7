package demo

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"turnout/api"
	"turnout/clicklog/click"
	"turnout/internal/money"
	"turnout/node/demo/shop"
	"turnout/raftstore/link"
	"turnout/redirect"
	"turnout/sales/salesapi"
	"turnout/sales/state/conversions"
)

// steps lists the ages to which the clock advances, and the edits that are made then. A step writes its
// sales together, so that few syncs of the disk are needed. The last steps are short, so that the newest
// records of the click log are a mix of clicks and sales.
var steps = []struct {
	age  time.Duration
	edit call
}{
	{age: 55 * day},
	{age: 48 * day},
	{age: 41 * day},
	{age: 34 * day},
	{age: 27 * day},
	{20*day + 5*time.Hour, call{"POST /v1/bulk/links", `{"search":{"tag":"spring"},"enabled":false,"add_tags":["archive"]}`}},
	{13*day + 2*time.Hour, call{"PATCH /v1/links/summer/hats", `{"target":"https://shop.example/sun-hats?cid={click_id}"}`}},
	{7*day + 3*time.Hour, call{"DELETE /v1/links/old-catalogue", ""}},
	{3 * day, call{"PUT /v1/links/autumn/preview", `{"target":"https://shop.example/autumn?cid={click_id}","note":"For the next newsletter"}`}},
	{4 * time.Hour, call{"PATCH /v1/links/gift-cards", `{"tags":["gifts"]}`}},
	{age: 40 * time.Minute},
	{age: 5 * time.Minute},
	{age: 0},
}

// A past holds the state of [demo.fillPast].
type past struct {
	*demo
	ids         *click.IDs
	until       time.Time // the clicks before this time have been written
	validClicks int64
	appClickID  string    // of the latest valid click on the app's link
	unpaid      time.Time // start of the first month that hasn't been paid
}

// fillPast simulates the time since the shop opened, and returns when reports show all of it.
func (d *demo) fillPast(ctx context.Context, progress func(days int)) error {
	year, month, _ := d.opened.UTC().Date()
	p := past{demo: d, until: d.clock.now().Add(time.Hour), unpaid: time.Date(year, month, 1, 0, 0, 0, 0, time.UTC)}
	if err := await(ctx, p.loadClickKey); err != nil {
		return err
	}
	for _, step := range steps {
		d.clock.setLag(step.age)
		if err := p.catchUp(ctx); err != nil {
			return err
		}
		if step.edit.route != "" {
			if err := d.call(ctx, d.editorToken, step.edit, nil); err != nil {
				return err
			}
		}
		progress(int((Days*day - step.age) / day))
	}
	if err := p.importCosts(ctx); err != nil {
		return err
	}
	if err := p.makeTrouble(ctx); err != nil {
		return err
	}
	return await(ctx, func() error { return p.checkReports(ctx) })
}

// loadClickKey creates the generator of past click IDs. The node's own generator never goes back in time.
func (p *past) loadClickKey() error {
	keys := p.node.Store.Secrets()
	number, ok := p.node.Store.NodeNumber(p.node.ID)
	if keys == nil || !ok {
		return errors.New("the node has no key for click IDs")
	}
	p.ids = click.NewIDs(click.IDOptions{})
	p.ids.Sign(number, click.Key{ID: keys.Clicks[0].ID, Secret: keys.Clicks[0].Key})
	return nil
}

// catchUp creates the clicks, sales and payments up to the time of the clock.
func (p *past) catchUp(ctx context.Context) error {
	now := p.clock.now()
	if err := p.writeClicks(ctx, now); err != nil {
		return fmt.Errorf("write clicks: %w", err)
	}
	purchases, refunds := p.takeDue(now)
	if err := p.bookAll(ctx, purchases); err != nil {
		return fmt.Errorf("book sales: %w", err)
	}
	if err := p.bookAll(ctx, refunds); err != nil {
		return fmt.Errorf("book refunds: %w", err)
	}
	if err := await(ctx, p.checkBooked); err != nil {
		return err
	}
	if next := p.unpaid.AddDate(0, 1, 0); now.After(next.Add(2 * day)) {
		if err := p.payStatements(ctx, p.unpaid.Format("2006-01")); err != nil {
			return err
		}
		p.unpaid = next
	}
	return nil
}

// writeClicks appends the clicks before end to the click log, and schedules their purchases.
func (p *past) writeClicks(ctx context.Context, end time.Time) (err error) {
	current := map[string]*link.Link{}
	for _, l := range shop.Links {
		if current[l.Value], err = p.node.Store.Get(link.Key{Domain: link.AnyDomain, Slug: l.Value}); err != nil {
			return err
		}
	}
	if current[shopSlug], err = p.node.Store.Get(link.Key{Domain: link.AnyDomain, Match: link.Prefix, Slug: shopSlug}); err != nil {
		return err
	}
	for ; p.until.Before(end); p.until = p.until.Add(p.nextClick(p.until)) {
		v := newVisitor(p.rand)
		l := current[v.slug]
		c := v.click(l, p.ids.Append(nil, p.until, l.Number), p.until)
		if p.rand.IntN(40) == 0 {
			c.Verdict = click.Invalid
			c.Score = 90
			c.Reasons = []string{"rate_ip", "datacenter"}
		} else {
			p.validClicks++
			if p.rand.Float64() < buyerShare {
				p.buy(&v, string(c.Target), c.Time.Add(p.between(2*time.Minute, 30*time.Minute)))
			} else if v.slug == appSlug && end.Sub(c.Time) > time.Minute {
				p.appClickID = string(c.ID)
			}
		}
		if p.node.Clicks.Append(c) != nil { // The ring is full until the disk has caught up.
			if err := await(ctx, func() error { return p.node.Clicks.Append(c) }); err != nil {
				return err
			}
		}
	}
	return p.node.Clicks.Sync(ctx)
}

// bookAll reports the sales concurrently, so that they share their writes to the disk. Like a real store,
// it repeats a report that the node is too busy for.
func (p *past) bookAll(ctx context.Context, sales []sale) error {
	errs := make([]error, len(sales))
	var wg sync.WaitGroup
	for i := range sales {
		wg.Go(func() { errs[i] = await(ctx, func() error { return p.book(&sales[i]) }) })
	}
	wg.Wait()
	return cmp.Or(errs...)
}

// book hands s to the node as if it had arrived at s.reported.
func (p *past) book(s *sale) error {
	if s.inApp {
		postback := &redirect.Postback{Token: p.postbackToken, ClickID: s.clickID, TxID: s.txID(), Status: "sale", Payout: money.Amount(euros(s.price))}
		if res := p.node.Postbacks.PostbackAt(postback, s.reported); res.Status != http.StatusOK {
			return errors.New(res.Detail)
		}
		return nil
	}
	header, body := s.webhook()
	res := p.node.Orders.StoreCallAt(&redirect.StoreCall{Store: storeName, Header: header.Get, Body: []byte(body)}, s.reported)
	if res.Outcome != salesapi.StoreEventBooked && res.Outcome != salesapi.StoreEventWaiting {
		return fmt.Errorf("order %d is %s: %s", s.number, res.Outcome, res.Reason)
	}
	return nil
}

// checkBooked returns an error unless all reported sales are booked, credited and in the click log.
func (p *past) checkBooked() error {
	activity, err := p.node.Orders.StoreActivity()
	if err != nil || activity[storeName].Waiting > 0 {
		return cmp.Or(err, errors.New("orders are waiting to be booked"))
	}
	ledger := conversions.Of(p.node.Store)
	for _, waiting := range []bool{false, true} {
		if list, err := ledger.UnattributedConversions(waiting, conversions.EntryID{}, 1); err != nil || len(list) > 0 {
			return cmp.Or(err, errors.New("sales are waiting for their clicks"))
		}
	}
	if counts, err := ledger.ConversionCounts(); err != nil || counts.Waiting > 0 {
		return cmp.Or(err, errors.New("sales are waiting to be logged"))
	}
	return nil
}

// checkReports returns an error unless reports have all clicks.
func (p *past) checkReports(ctx context.Context) error {
	var r api.Report
	if err := p.get(ctx, fmt.Sprintf("/v1/reports?by=domain&since=%dd", Days+1), &r); err != nil || r.Total.Clicks >= p.validClicks {
		return err
	}
	return fmt.Errorf("reports have %d of %d clicks", r.Total.Clicks, p.validClicks)
}

// payStatements marks the statements of a month as paid.
func (p *past) payStatements(ctx context.Context, month string) error {
	// A hold can end between the two requests. The node then refuses the outdated amounts.
	return await(ctx, func() error {
		var list salesapi.StatementList
		if err := p.get(ctx, "/v1/statements?month="+month, &list); err != nil {
			return err
		}
		payment := salesapi.PayRequest[map[string]string]{Month: month, Payable: map[string]map[string]string{}, Reference: "Bank transfer " + month}
		for _, s := range list.Statements {
			if s.Total.Lines > 0 {
				payment.Payable[s.Partner] = s.Total.Payable
			}
		}
		if len(payment.Payable) == 0 {
			return nil // The shop opened at the end of that month.
		}
		body, err := json.Marshal(payment)
		if err != nil {
			return err
		}
		return p.call(ctx, p.ownerToken, call{"POST /v1/statements/pay", string(body)}, nil)
	})
}

// importCosts imports the daily costs of the campaigns that newVisitor uses.
func (p *past) importCosts(ctx context.Context) error {
	now := p.clock.now().UTC()
	for _, ads := range []struct{ source, kind string }{{"google", "search"}, {"instagram", "reels"}} {
		file := []byte("day,utm_campaign,cost,currency\n")
		for daysAgo := range Days {
			start := now.Truncate(day).AddDate(0, 0, -daysAgo)
			hours := min(24, 1+int(now.Sub(start).Hours())) // Today's ads haven't run all day yet.
			for i, name := range []string{"hats", "sale", "sandals"} {
				cost := (2000 + 1500*i + p.rand.IntN(1500)) * hours / 24
				file = fmt.Appendf(file, "%s,%s-%s,%s,EUR\n", start.Format(time.DateOnly), name, ads.kind, euros(cost))
			}
		}
		if err := p.call(ctx, p.ownerToken, call{"POST /v1/import/costs?filter=utm_source:" + ads.source, string(file)}, nil); err != nil {
			return err
		}
	}
	return nil
}

// makeTrouble bans an address, and fills the postback log with a network's attempts to get its URL right.
func (p *past) makeTrouble(ctx context.Context) error {
	for _, query := range []string{
		"click_id={click_id}&token=" + p.postbackToken,
		"click_id=" + p.appClickID,
		"click_id=" + p.appClickID + "&token=" + p.postbackToken,
	} {
		if err := p.sendPostback(ctx, query+"&txid=A-1000&payout=4.99"); err != nil {
			return err
		}
	}
	return p.call(ctx, p.ownerToken, call{"POST /v1/bans", `{"prefix":"203.0.113.77","ttl":"30d","reason":"Scrapes all links every hour"}`}, nil)
}
