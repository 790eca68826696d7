package erasure

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"turnout/api"
	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/clicklog/reports"
	"turnout/clicklog/ship"
	"turnout/clicklog/stats"
	"turnout/raftstore/state/erasures"
	"turnout/sales/attribution"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
)

// A Dataset is the click log of one node and the files that are derived from it. Its components
// must be running.
type Dataset struct {
	Node string // ID of the node that served the clicks
	Dir  string // directory with the layout of a data directory
	Copy bool   // another node is responsible for the dataset, and counts its erased records

	// Issued reports whether the click IDs with the given node number belong to the dataset.
	Issued func(number uint32) bool

	Log         *clicklog.Log
	Counter     *stats.Counter
	Reports     *reports.Engine
	Attribution *attribution.Recorder
	Shippers    []*ship.Shipper
}

// A round erases one person from all files of this node, except the store.
type round struct {
	*Service
	subject erasures.Subject
	clicks  map[string]erasures.Click // by ID
	keep    click.KeptParameters

	// found is called with the clicks that the round has located, before it erases them.
	found func([]erasures.Click) error

	counts *erasures.Counts
	left   []string
	sinks  []string
}

// carryOut does this node's part of the current round of o, and updates p.
func (s *Service) carryOut(ctx context.Context, o *erasures.Order, p *erasures.Progress) error {
	clicks, err := erasures.Of(s.opts.Store).ErasureClicks(o.ID)
	if err != nil {
		return err
	}
	r := &round{Service: s, subject: o.Subject, counts: &p.Counts, found: func(clicks []erasures.Click) error {
		return erasures.Of(s.opts.Store).AddErasureClicks(ctx, o.ID, clicks)
	}}
	if o.Stage == erasures.Erasing && p.Round > 0 {
		// Only the click IDs are new. Their times limit the search.
		r.subject.Visitors = nil
		r.subject.AddressKeys = nil
		r.left = slices.Clone(p.Left)
	}
	if err := r.run(ctx, clicks); err != nil {
		return err
	}
	unmatched, err := r.unmatched(ctx)
	if err != nil {
		return err
	}
	p.Round = o.Round
	p.Left = r.left
	p.Sinks = r.sinks
	p.Unmatched = unmatched
	return nil
}

// EraseLocal erases the requested clicks from this node's datasets and from the waiting postbacks,
// without an order. It is for clusters in which some members don't support orders yet.
func (s *Service) EraseLocal(ctx context.Context, in api.EraseRequest) (api.EraseResult, error) {
	var counts erasures.Counts
	var result api.EraseResult
	r := &round{Service: s, subject: subjectOf(in), counts: &counts, found: func(clicks []erasures.Click) error {
		for _, c := range clicks {
			result.ClickIDs = append(result.ClickIDs, c.ID)
		}
		return nil
	}}
	clicks := make([]erasures.Click, len(in.ClickIDs))
	for i, id := range in.ClickIDs {
		clicks[i].ID = id
	}
	err := r.run(ctx, clicks)
	setCounts(&result, counts)
	result.Left = r.left
	if err != nil {
		return result, err
	}
	return result, partners.Of(s.opts.Store).EraseClicks(ctx, r.clickIDs())
}

func subjectOf(in api.EraseRequest) erasures.Subject {
	return erasures.Subject{Visitors: in.Visitors, AddressKeys: in.AddressKeys, Since: in.Since}
}

// run erases the given clicks, and those that r.subject selects.
func (r *round) run(ctx context.Context, clicks []erasures.Click) error {
	select {
	case r.busy <- struct{}{}:
		defer func() { <-r.busy }()
	case <-ctx.Done():
		return ctx.Err()
	}
	r.keep, r.clicks = keptParameters(r.opts.Store), make(map[string]erasures.Click, len(clicks))
	for _, c := range clicks {
		r.clicks[c.ID] = c
	}
	if err := r.opts.Datasets(ctx, func(d *Dataset) error {
		if err := r.erase(ctx, d); err != nil {
			return fmt.Errorf("erase the clicks of node %s: %w", d.Node, err)
		}
		return nil
	}); err != nil {
		return err
	}
	deleted, err := r.opts.Postbacks.Erase(r.clickIDs())
	r.counts.Postbacks += deleted
	return err
}

func (r *round) clickIDs() []string { return slices.Sorted(maps.Keys(r.clicks)) }

// erase removes the person from d.
func (r *round) erase(ctx context.Context, d *Dataset) error {
	e := click.NewEraser(r.clickIDs(), r.subject.Visitors, r.subject.AddressKeys)
	e.Keep, e.HashVisitor = r.keep, stats.HashVisitor
	rows := &reports.Erasure{}
	offsets, located, err := r.search(ctx, d, e, rows)
	if err != nil {
		return err
	}
	ticks, err := r.addEarlierClicks(d, located, rows)
	if err != nil {
		return err
	}
	damaged, err := d.Reports.Erase(ctx, rows, d.Counter, d.Log)
	r.addLeft(d, damaged)
	if err != nil {
		return err
	}
	if rows.Unidentified > 0 {
		r.addLeft(d, []string{fmt.Sprintf("attribution.db, the ledger and imported costs: erase the clicks that have left the click log by their IDs too (found: %d)", rows.Unidentified)})
	}
	if err := d.Attribution.Erase(ctx, ticks, r.keep); err != nil {
		return err
	}
	damaged, err = d.Log.Erase(ctx, e, offsets)
	r.addLeft(d, damaged)
	if d.Copy {
		r.counts.Copied += e.Clicks + e.Conversions
	} else {
		r.counts.Add(erasures.Counts{Clicks: e.Clicks, Conversions: e.Conversions})
	}
	if err != nil {
		return err
	}
	return r.eraseDeadLetters(d, e)
}

// search finds the person's records in the log of d, selects their rows, and adds the clicks to the
// round. It returns the offsets of the records and the set of the clicks' IDs.
func (r *round) search(ctx context.Context, d *Dataset, e *click.Eraser, rows *reports.Erasure) (offsets []clicklog.Offset, located map[string]bool, err error) {
	located = map[string]bool{}
	var added []erasures.Click
	var entry stats.Entry
	err = d.Log.Scan(ctx, r.lowerBound(), func(record clicklog.Record) {
		if click.IsErased(record.Payload) && click.LinkOf(record.Payload) == 0 {
			at, _ := click.RecordTime(record.Payload)
			rows.AddOrphaned(at)
		}
		if !e.Matches(record.Payload) {
			return
		}
		entry.Decode(record)
		rows.AddEntry(&entry)
		offsets = append(offsets, record.Offset)
		if entry.Type != click.TypeClick || len(entry.Click.ID) == 0 {
			return
		}
		c := erasures.Click{ID: string(entry.Click.ID), Node: d.Node, Visitor: entry.Visitor}
		located[c.ID] = true
		if r.clicks[c.ID] != c {
			added = append(added, c)
		}
	})
	if err == nil {
		err = r.add(added)
	}
	return offsets, located, err
}

func (r *round) add(clicks []erasures.Click) error {
	if len(clicks) == 0 {
		return nil
	}
	for _, c := range clicks {
		r.clicks[c.ID] = c
	}
	return r.found(clicks)
}

// lowerBound returns the earliest time at which one of the person's clicks can have occurred, so
// that older log segments can be skipped. If only click IDs are sought, their timestamps can give a
// tighter bound than the subject.
func (r *round) lowerBound() time.Time {
	if len(r.subject.Visitors)+len(r.subject.AddressKeys) > 0 {
		return r.subject.Since
	}
	oldest := time.Now()
	for text := range r.clicks {
		id, err := click.ParseID([]byte(text))
		if err != nil || id.Time.After(time.Now()) { // A time in the future comes from a wrong clock.
			return r.subject.Since
		}
		if id.Time.Before(oldest) {
			oldest = id.Time
		}
	}
	if oldest.Before(r.subject.Since) {
		return r.subject.Since
	}
	return oldest
}

// addEarlierClicks selects the rows of the person's clicks and conversions whose records are no
// longer in the log of d, since reports go back further than the log. It returns the ticks of all
// the person's clicks that belong to d, including the located ones.
func (r *round) addEarlierClicks(d *Dataset, located map[string]bool, rows *reports.Erasure) (ticks []uint64, err error) {
	rows.Keep, rows.Since = r.keep, r.subject.Since
	for _, visitor := range r.subject.Visitors {
		rows.Visitors = append(rows.Visitors, stats.HashVisitor(&click.Click{Visitor: []byte(visitor)}))
	}
	for text, c := range r.clicks {
		id, err := click.ParseID([]byte(text))
		if err != nil || !id.Signed {
			continue
		}
		if err := r.addEarlierSales(text, rows); err != nil {
			return nil, err
		}
		switch {
		case located[text]:
		case !d.Issued(id.Node):
			continue
		case c.Visitor != 0:
			rows.AddVisit(id.Time, id.Link, c.Visitor)
		case c.Node == "":
			rows.AddUnlocated(id.Time, id.Link)
		}
		ticks = append(ticks, id.Tick)
	}
	if conversions.Of(r.opts.Store).LedgerState() == conversions.LedgerComplete {
		// The carryovers were made from such rows, which reports no longer use.
		err = r.scanCarryovers(func(c *conversions.Carryover) { rows.AddUnlocatedNote(c.Time, c.Link) })
	}
	return ticks, err
}

// addEarlierSales selects the rows that a click's conversions may have in parts that are older than
// the log. Reports no longer use such rows once the ledger is complete.
func (r *round) addEarlierSales(clickID string, rows *reports.Erasure) error {
	if conversions.Of(r.opts.Store).LedgerState() != conversions.LedgerComplete {
		return nil
	}
	entries, err := conversions.Of(r.opts.Store).ConversionsOfClick(clickID)
	for i := range entries {
		for _, v := range entries[i].Versions {
			rows.AddUnlocatedNote(v.Time, entries[i].Link)
		}
	}
	return err
}

// eraseDeadLetters erases the records that the sinks of d have rejected.
func (r *round) eraseDeadLetters(d *Dataset, e *click.Eraser) error {
	letters, err := ship.Erase(filepath.Join(d.Dir, "clicks"), d.Shippers, e)
	r.counts.DeadLetters += letters
	if err != nil {
		return fmt.Errorf("erase dead letters: %w", err)
	}
	for _, s := range d.Shippers {
		if !slices.Contains(r.sinks, s.Name()) {
			r.sinks = append(r.sinks, s.Name())
		}
	}
	// A dead letter can outlive its record in the log.
	var added []erasures.Click
	for _, id := range e.ClickIDs() {
		if _, known := r.clicks[id]; !known {
			added = append(added, erasures.Click{ID: id})
		}
	}
	return r.add(added)
}

// addLeft records files of d that may still contain the person's data.
func (r *round) addLeft(d *Dataset, files []string) {
	for _, file := range files {
		if d.Node != r.opts.NodeID {
			file = "click data of node " + d.Node + ": " + file
		}
		if !slices.Contains(r.left, file) {
			r.left = append(r.left, file)
		}
	}
}
