package audit

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"
)

const (
	verifyPause = 100 * time.Millisecond
	// maxErrors limits the number of differences that one check returns.
	maxErrors = 10
)

// A report is a response to GET /v1/reports.
type report struct {
	Rows         []map[string]any
	Total        map[string]any
	Behind       int
	Gaps         []gap
	MissingNodes []string `json:"missing_nodes"`
}

// A gap is a period for which a report lacks the clicks of a node.
type gap struct {
	Node     string
	From, To time.Time
}

// since returns the query parameter for a period that includes all of the shop's traffic.
func (s *Shop) since() string { return "since=" + s.start.Format(time.DateOnly) }

// fetch returns the report by d from n, and its rows.
func (s *Shop) fetch(ctx context.Context, n *Node, d dimension) (r report, rows table, err error) {
	if err := n.get(ctx, "/v1/reports?limit=10000&tz=UTC&by="+d.name+"&"+s.since(), &r); err != nil {
		return r, nil, err
	}
	rows = table{}
	for _, row := range r.Rows {
		if !d.exactCost {
			delete(row, "cost")
		}
		if rows[fmt.Sprint(row[d.name])], err = parseCounts(row); err != nil {
			return r, nil, err
		}
	}
	rows[totalRow], err = parseCounts(r.Total)
	return r, rows, err
}

// Verify waits until the reports, stats and conversions that each of the nodes returns equal what
// was sent, and the partners have been notified of all their sales. If that doesn't happen within
// the timeout, it returns the differences. No traffic may be running.
func (s *Shop) Verify(ctx context.Context, timeout time.Duration, nodes ...*Node) error {
	for _, n := range nodes {
		if err := retry(ctx, timeout, verifyPause, func() error { return s.check(ctx, n) }); err != nil {
			return fmt.Errorf("at %s: %w", n.ID, err)
		}
	}
	return retry(ctx, timeout, retryPause, s.checkPartners)
}

// check compares everything that n returns with what was sent. If they are equal, it settles the
// state of all uncertain clicks.
func (s *Shop) check(ctx context.Context, n *Node) error {
	clicks, err := s.survivors(ctx, n)
	if err != nil {
		return err
	}
	var errs []error
	for _, d := range dimensions {
		r, got, err := s.fetch(ctx, n, d)
		if err != nil {
			return err
		}
		s.mu.Lock()
		errs = append(errs, differences("report by "+d.name, got, s.expectLocked(d, clicks))...)
		errs = append(errs, s.checkCompleteLocked(r), s.checkLossIsNamedLocked(r.Gaps, clicks))
		s.mu.Unlock()
	}
	errs = append(errs, s.checkStats(ctx, n, clicks)...)
	errs = append(errs, s.checkList(ctx, n)...)
	if err := joinFirst(errs); err != nil {
		return err
	}
	s.settle(clicks)
	return nil
}

// joinFirst joins the first maxErrors errors that are not nil.
func joinFirst(errs []error) error {
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	return errors.Join(errs[:min(len(errs), maxErrors)]...)
}

// survivors returns the clicks that exist according to n's report by series.
func (s *Shop) survivors(ctx context.Context, n *Node) (clicks []*click, err error) {
	r, rows, err := s.fetch(ctx, n, bySeries)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	errs := []error{s.checkCompleteLocked(r)}
	for _, series := range s.series {
		found, err := series.survivors(rows[series.name]["clicks"])
		clicks, errs = append(clicks, found...), append(errs, err)
	}
	return clicks, joinFirst(errs)
}

// settle records that exactly the given clicks exist.
func (s *Shop) settle(clicks []*click) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range clicks {
		c.state, c.copied = clickKept, time.Since(c.sent) > MaxLoss
	}
	for _, c := range s.clicks {
		if c.state != clickUncertain {
			continue
		}
		c.state = clickLost
		if c.id != "" {
			s.totals.LostClicks++
			s.totals.LongestLoss = max(s.totals.LongestLoss, c.beforeLoss)
		}
	}
}

// checkCompleteLocked returns an error if r lacks anything but the last clicks of destroyed nodes,
// by its own account.
func (s *Shop) checkCompleteLocked(r report) error {
	if len(r.MissingNodes) > 0 || r.Behind > 0 {
		return fmt.Errorf("the report lacks the nodes %q, and is %d records behind", r.MissingNodes, r.Behind)
	}
	for _, g := range r.Gaps {
		destroyed := func(r *series) bool { return r.node.destroyed && r.node.ID == g.Node }
		if !slices.ContainsFunc(s.series, destroyed) {
			return fmt.Errorf("the report has the gap %+v, although that node was not destroyed", g)
		}
	}
	return nil
}

// checkLossIsNamedLocked returns an error unless the gaps cover every click that got a redirect and
// is not among the survivors.
func (s *Shop) checkLossIsNamedLocked(gaps []gap, survivors []*click) error {
	exists := make(map[*click]bool, len(survivors))
	for _, c := range survivors {
		exists[c] = true
	}
	for _, c := range s.clicks {
		if c.id == "" || exists[c] {
			continue
		}
		// The node recorded the click at some time between the request and the response.
		covers := func(g gap) bool {
			return g.Node == c.series.node.ID && !g.From.After(c.answered) && !g.To.Before(c.sent)
		}
		if !slices.ContainsFunc(gaps, covers) {
			return fmt.Errorf("the click on %s at %s is lost, but the report's gaps are %+v", c.series.node.ID, c.sent.UTC().Format(time.RFC3339Nano), gaps)
		}
	}
	return nil
}

// checkStats compares the stats of each link.
func (s *Shop) checkStats(ctx context.Context, n *Node, clicks []*click) []error {
	s.mu.Lock()
	rows := s.expectLocked(byLink, clicks)
	s.mu.Unlock()
	got, want := table{}, table{}
	for _, slug := range links {
		var stats struct{ Total map[string]any }
		if err := n.get(ctx, "/v1/stats/links/"+slug+"?step=total&"+s.since(), &stats); err != nil {
			return []error{err}
		}
		total, err := parseCounts(stats.Total)
		if err != nil {
			return []error{err}
		}
		// Only reports promise pending revenue.
		got[slug], want[slug] = total.without("pending_revenue"), rows[slug].without("pending_revenue")
	}
	return differences("stats", got, want)
}

// checkList compares the list of conversions.
func (s *Shop) checkList(ctx context.Context, n *Node) []error {
	got, want := table{}, table{}
	add := func(to table, txid, clickID, status, currency string, cents int64) {
		row := to.row(txid + " of click " + clickID)
		row.add(status, 1)
		if status != rejected {
			row.add(currency, cents)
		}
	}
	for cursor := ""; ; {
		var page struct {
			Conversions []struct {
				ClickID                        string `json:"click_id"`
				Txid, Status, Payout, Currency string
			}
			NextCursor string `json:"next_cursor"`
		}
		if err := n.get(ctx, "/v1/conversions?limit=1000"+cursor, &page); err != nil {
			return []error{err}
		}
		for _, v := range page.Conversions {
			cents, err := parseCents(v.Payout)
			if err != nil {
				return []error{fmt.Errorf("conversion %s: %w", v.Txid, err)}
			}
			add(got, v.Txid, v.ClickID, v.Status, v.Currency, cents)
		}
		if page.NextCursor == "" {
			break
		}
		cursor = "&cursor=" + url.QueryEscape(page.NextCursor)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, v := range s.conversions {
		add(want, v.txid, v.click.id, v.status, v.currency, v.cents)
	}
	return differences("list of conversions", got, want)
}

// checkPartners returns an error unless each sale was sent to the partner that its click came from,
// and to no other.
func (s *Shop) checkPartners() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var errs []error
	for _, v := range s.conversions {
		var want []string
		if v.sold && v.attributed && slices.Contains(partners, v.click.source) {
			want = []string{v.click.source}
		}
		if got := s.notified[v.txid]; !slices.Equal(got, want) {
			errs = append(errs, fmt.Errorf("%s, for a click on %s, was sent to the partners %q, want %q", v.txid, v.click.series.node.ID, got, want))
		}
	}
	return joinFirst(errs)
}

// checkBounds fetches a report from a random node while traffic and faults are running. The report
// must count no click twice. Unless it admits to being incomplete, it must also count every click
// that has a second copy. A failed request is not an error.
func (s *Shop) checkBounds(ctx context.Context) error {
	n := s.randomNode()
	if n == nil {
		return nil
	}
	r, rows, err := s.fetch(ctx, n, bySeries)
	if err != nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	complete := s.checkCompleteLocked(r) == nil
	for _, series := range s.series {
		var least, most int64
		for _, c := range series.clicks {
			if c.state != clickLost {
				most++
			}
			if c.copied && complete {
				least++
			}
		}
		if got := rows[series.name]["clicks"]; got < least || got > most {
			return fmt.Errorf("at %s, %s counted %d clicks of the series %s, want %d to %d; missing nodes: %q, gaps: %+v",
				time.Now().Format("15:04:05.000"), n.ID, got, series.name, least, most, r.MissingNodes, r.Gaps)
		}
	}
	return nil
}
