package erasure

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"turnout/clicklog/click"
	"turnout/clicklog/reports"
	"turnout/clicklog/reports/columns"
	"turnout/raftstore/state/erasures"
	"turnout/sales/state/conversions"
	"turnout/sales/state/costs"
)

// Two kinds of replicated records have values of clicks but no click IDs: costs that were imported by
// click ID, and carryovers. One record can stand for the clicks of many people, as with a campaign
// name, and must then keep its values. So after erasing its clicks, each node reports the records near
// the erased clicks whose values none of its clicks has. The records that all nodes report are erased.

// clickTimes returns the sorted times of the round's clicks, by link number.
func (r *round) clickTimes() map[uint64][]time.Time {
	times := map[uint64][]time.Time{}
	for text := range r.clicks {
		if id, err := click.ParseID([]byte(text)); err == nil && id.Signed {
			times[id.Link] = append(times[id.Link], id.Time)
		}
	}
	for _, list := range times {
		slices.SortFunc(list, time.Time.Compare)
	}
	return times
}

// scanCarryovers calls fn for each carryover that may be a sale of one of the round's clicks.
func (r *round) scanCarryovers(fn func(*conversions.Carryover)) error {
	times := r.clickTimes()
	if len(times) == 0 {
		return nil
	}
	return conversions.Of(r.opts.Store).ScanCarryovers(func(c *conversions.Carryover) {
		if clicks := times[c.Link]; len(clicks) > 0 && c.Click != conversions.ClickUnknown && columns.SlotOf(c.Time) >= columns.SlotOf(clicks[0]) {
			fn(c)
		}
	})
}

// candidates returns the records that may have values of the round's clicks. It maps the fingerprint
// of each to a selector for the clicks with the same values.
func (r *round) candidates() (map[uint64]reports.Cost, error) {
	times, selectors := r.clickTimes(), map[uint64]reports.Cost{}
	if len(times) == 0 {
		return nil, nil
	}
	if err := costs.Of(r.opts.Store).ScanClickCosts(func(c *costs.Cost) {
		s := reports.Cost{From: c.From, To: c.To, Exact: true}
		for _, cond := range c.Conditions {
			if cond.Name == costs.Link {
				s.Link, _ = strconv.ParseUint(cond.Value, 10, 64) // The importer has formatted the number.
			} else if cond.Name != costs.Only {
				s.Filters = append(s.Filters, reports.Filter{Dimension: cond.Name, Value: cond.Value})
			}
		}
		// A file can book a click on a neighboring day, for example if its time zone is wrong.
		const margin = 24 * time.Hour
		if slices.ContainsFunc(times[s.Link], func(t time.Time) bool { return t.After(c.From.Add(-margin)) && t.Before(c.To.Add(margin)) }) {
			s.From, s.To = c.Date.Add(-2*margin), c.Date.Add(3*margin) // the same for all time zones
			selectors[c.Fingerprint()] = s
		}
	}); err != nil {
		return nil, err
	}
	now := time.Now()
	err := r.scanCarryovers(func(c *conversions.Carryover) {
		s := reports.Cost{From: time.Unix(0, 0), To: now.Add(time.Hour), Link: c.Link}
		for _, d := range c.Dimensions {
			if columns.PersonalColumn(d.Name) {
				s.Filters = append(s.Filters, reports.Filter{Dimension: d.Name, Value: d.Value})
			}
		}
		if len(s.Filters) > 0 {
			selectors[c.Fingerprint()] = s
		}
	})
	return selectors, err
}

// unmatched returns the sorted fingerprints of the candidates that match no click on this node. It
// must be called after the clicks have been erased.
func (r *round) unmatched(ctx context.Context) ([]uint64, error) {
	selectors, err := r.candidates()
	if err != nil || len(selectors) == 0 {
		return nil, err
	}
	if err := r.opts.Datasets(ctx, func(d *Dataset) error {
		var fingerprints []uint64
		var list []reports.Cost
		for fingerprint, s := range selectors {
			fingerprints, list = append(fingerprints, fingerprint), append(list, s)
		}
		clicks, err := d.Reports.CountPaid(ctx, list)
		for i, n := range clicks {
			if n > 0 {
				delete(selectors, fingerprints[i])
			}
		}
		return err
	}); err != nil {
		return nil, err
	}
	fingerprints := slices.Sorted(maps.Keys(selectors))
	if len(fingerprints) > erasures.MaxUnmatched {
		const note = "links.db: the clicks' links have too many costs by click ID or sales from before the ledger, so some may keep the person's sub-IDs"
		fingerprints = fingerprints[:erasures.MaxUnmatched]
		if !slices.Contains(r.left, note) {
			r.left = append(r.left, note)
		}
	}
	return fingerprints, nil
}
