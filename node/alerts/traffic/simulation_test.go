package traffic

import (
	"context"
	"math/rand/v2"
	"slices"
	"sort"
	"strconv"
	"testing"
	"time"

	"turnout/api"
	"turnout/clicklog/stats"
	"turnout/node/demo/shop"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/raftstore/state/history"
	"turnout/sales/state/conversions"
)

// opened is the time at which the simulated shop opens.
var opened = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// A reporting returns when the sale of a click at the given time is reported.
type reporting func(r *rand.Rand, clicked time.Time) time.Time

func after(mean time.Duration) reporting {
	return func(r *rand.Rand, clicked time.Time) time.Time {
		return clicked.Add(time.Duration(r.ExpFloat64() * float64(mean)))
	}
}

var reportings = map[string]reporting{
	"within minutes": after(10 * time.Minute),
	"within days":    after(day),
	"in a daily file": func(_ *rand.Rand, clicked time.Time) time.Time {
		return clicked.Truncate(day).Add(day + 6*time.Hour)
	},
}

// A simulation holds the whole past and future of the demo's shop, and shows a Detector the part
// before now. It implements [Store] and [Stats].
type simulation struct {
	*Detector
	t     *testing.T
	now   time.Time
	links []*simulatedLink // by number, from 1
}

type simulatedLink struct {
	*link.Link
	minutes []uint64            // clicks
	sales   []conversions.Entry // newest first
	changes []raftstore.Change  // newest first
}

func simulate(t *testing.T, seed uint64, days int, report reporting) *simulation {
	s := &simulation{t: t, now: opened}
	s.Detector = &Detector{Store: s, ListConversions: s.ListConversions, Stats: s}
	for i, choice := range shop.Links {
		l := link.New()
		l.Slug, l.Target, l.Number, l.CreatedAt, l.UpdatedAt = choice.Value, "https://shop.example/?cid={click_id}", uint64(i+1), opened, opened
		s.links = append(s.links, &simulatedLink{Link: l, minutes: make([]uint64, days*24*60)})
	}
	r := rand.New(rand.NewPCG(seed, 1))
	for age := time.Duration(0); age < time.Duration(days)*day; age += shop.NextClick(r, age) {
		l := s.link(shop.Pick(r, shop.Links))
		if r.IntN(40) == 0 { // invalid
			continue
		}
		l.minutes[age/time.Minute]++
		if r.Float64() < float64(shop.SalesPerDay(int(age/day)+1))/shop.ClicksPerDay(age) {
			clicked := opened.Add(age)
			l.sales = append(l.sales, conversions.Entry{Clicked: clicked, Versions: []conversions.EntryVersion{{Time: report(r, clicked)}}})
		}
	}
	for _, l := range s.links {
		slices.SortFunc(l.sales, func(a, b conversions.Entry) int { return b.Time().Compare(a.Time()) })
	}
	return s
}

func (s *simulation) link(slug string) *simulatedLink {
	return s.links[slices.IndexFunc(s.links, func(l *simulatedLink) bool { return l.Slug == slug })]
}

// step lets a minute pass, and returns all alerts.
func (s *simulation) step() []api.Alert {
	s.now = s.now.Add(time.Minute)
	if err := s.Step(s.t.Context(), s.now); err != nil {
		s.t.Fatal(err)
	}
	return append(s.Spikes(), s.Breakages()...)
}

// await steps until there is an alert, or until there is none if present is false. It returns the
// time that this took.
func (s *simulation) await(present bool, limit time.Duration) (took time.Duration, alerts []api.Alert) {
	s.t.Helper()
	for start := s.now; s.now.Sub(start) < limit; {
		if alerts = s.step(); (len(alerts) > 0) == present {
			return s.now.Sub(start), alerts
		}
	}
	s.t.Fatalf("after %s, the alerts are %+v", limit, alerts)
	return 0, nil
}

// edit changes l now, and returns the ID of the change.
func (s *simulation) edit(l *simulatedLink, change func(*link.Link)) string {
	before, after := l.Link, new(*l.Link)
	change(after)
	after.Revision, after.UpdatedAt = before.Revision+1, s.now
	c := history.Change{ID: uint64(s.now.UnixMicro()), Time: s.now, Author: history.Author{Name: "ann"}, Updated: 1}
	l.Link, l.changes = after, slices.Insert(l.changes, 0, raftstore.Change{Change: c, Before: before, After: after})
	return strconv.FormatUint(c.ID, 10)
}

// loseSales removes the sales of l's clicks in a period that starts now.
func (s *simulation) loseSales(l *simulatedLink, period time.Duration) {
	l.sales = slices.DeleteFunc(l.sales, func(e conversions.Entry) bool { return e.Clicked.After(s.now) && e.Clicked.Sub(s.now) < period })
}

func minuteOf(t time.Time) int { return int(t.Sub(opened) / time.Minute) }

func (s *simulation) TopLinks(context.Context, int) (top api.TopLinks, err error) {
	for _, l := range s.links {
		if clicks := l.minutes[minuteOf(s.now)-1]; clicks > 0 {
			top.Links = append(top.Links, api.TopLink{Number: l.Number, Clicks: clicks})
		}
	}
	return top, nil
}

func (s *simulation) HourlyStats(_ context.Context, number uint64, since time.Time) (v api.LinkStats, err error) {
	for from, end := max(0, minuteOf(since)), minuteOf(s.now); from < end; from += 60 {
		step := stats.StepSummary{Time: opened.Add(time.Duration(from) * time.Minute)}
		for _, clicks := range s.links[number-1].minutes[from:min(from+60, end)] {
			step.Clicks += int64(clicks)
		}
		if step.Clicks > 0 {
			v.Steps = append(v.Steps, step)
		}
	}
	return v, nil
}

func (s *simulation) LinkByNumber(number uint64) (*link.Link, error) {
	return s.links[number-1].Link, nil
}

func (s *simulation) Changes(q raftstore.ChangeQuery) (page raftstore.ChangePage, err error) {
	for _, c := range s.link(q.Link.Slug).changes {
		if !c.Time.Before(q.Since) {
			page.Changes = append(page.Changes, c)
		}
	}
	return page, nil
}

func (s *simulation) ListConversions(_ context.Context, f conversions.Filter, _ string, _ int) ([]conversions.Entry, string, error) {
	sales := s.links[slices.IndexFunc(s.links, func(l *simulatedLink) bool { return f.Links(l.Number) })].sales
	firstBefore := func(t time.Time) int {
		return sort.Search(len(sales), func(i int) bool { return sales[i].Time().Before(t) })
	}
	return sales[firstBefore(f.Until):firstBefore(f.Since)], "", nil
}
