// Package traffic detects links whose traffic jumps, and links that stop converting after an edit.
//
// The leader looks at the busiest links once a minute. It derives what is usual for a link from
// the hourly stats, the ledger and the history, so a new leader reaches the same conclusions without
// any state of its own.
package traffic

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"turnout/api"
	"turnout/internal/retry"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/state/conversions"
)

const (
	day = 24 * time.Hour
	// historyDays is how many days of a link's past define what is usual for it.
	historyDays = 7

	// linksPerStep is the number of links that each step looks at, and maxWatched the number that
	// are remembered. A link is forgotten if it is not among the busiest for forgetAfter.
	linksPerStep = 200
	maxWatched   = 5000
	forgetAfter  = time.Hour

	// queriesPerStep limits how many links' histories each detector reads in one step.
	queriesPerStep = 20
	stepTimeout    = 50 * time.Second
)

// Store is the subset of [raftstore.Store] that a [Detector] uses.
type Store interface {
	LinkByNumber(number uint64) (*link.Link, error)
	Changes(q raftstore.ChangeQuery) (raftstore.ChangePage, error)
}

// Stats provides the clicks of the whole cluster.
type Stats interface {
	TopLinks(ctx context.Context, limit int) (api.TopLinks, error)
	HourlyStats(ctx context.Context, number uint64, since time.Time) (api.LinkStats, error)
}

// A Detector watches the traffic of the busiest links.
type Detector struct {
	Store           Store
	ListConversions func(ctx context.Context, f conversions.Filter, cursor string, limit int) ([]conversions.Entry, string, error)
	Stats           Stats
	// Active reports whether this node should watch. It must be false unless the node is the leader.
	Active func() bool
	Logger *slog.Logger

	links             map[uint64]*watchedLink // by number; only Step uses it
	spikes, breakages atomic.Pointer[[]api.Alert]
}

// A watchedLink is a link that was recently among the busiest.
type watchedLink struct {
	*link.Link
	seenAt time.Time
	clicks uint64 // in the last minute

	spike spikeState
	edit  editState
}

// Spikes returns an alert for each link whose traffic is far above its usual level.
func (d *Detector) Spikes() []api.Alert { return d.load(&d.spikes) }

// Breakages returns an alert for each link that has stopped converting after an edit.
func (d *Detector) Breakages() []api.Alert { return d.load(&d.breakages) }

func (d *Detector) load(p *atomic.Pointer[[]api.Alert]) []api.Alert {
	if alerts := p.Load(); alerts != nil {
		return slices.Clone(*alerts)
	}
	return nil
}

// Run calls Step once a minute until ctx is done.
func (d *Detector) Run(ctx context.Context) error {
	for retry.Sleep(ctx, time.Minute) {
		if !d.Active() {
			d.links = nil
			d.publish()
			continue
		}
		stepCtx, cancel := context.WithTimeout(ctx, stepTimeout)
		if err := d.Step(stepCtx, time.Now()); err != nil && ctx.Err() == nil {
			d.Logger.Debug("the traffic of some links could not be checked", "error", err)
		}
		cancel()
	}
	return nil
}

// Step looks at the clicks of the minute before now. A link whose history can't be read keeps its
// state, and Step returns the last such error.
func (d *Detector) Step(ctx context.Context, now time.Time) error {
	top, err := d.Stats.TopLinks(ctx, linksPerStep)
	if err != nil {
		return err
	}
	links := d.watch(top.Links, now)
	spikeErr := d.checkSpikes(ctx, links, now)
	if err = d.checkEdits(ctx, links, now); err == nil {
		err = spikeErr
	}
	d.publish()
	return err
}

// watch updates the watched links with the clicks of the last minute, and returns them.
func (d *Detector) watch(top []api.TopLink, now time.Time) []*watchedLink {
	if d.links == nil {
		d.links = map[uint64]*watchedLink{}
	}
	for _, w := range d.links {
		w.clicks = 0
	}
	for _, t := range top {
		if d.links[t.Number] == nil && len(d.links) < maxWatched {
			d.links[t.Number] = &watchedLink{}
		}
		if w := d.links[t.Number]; w != nil {
			w.clicks, w.seenAt = t.Clicks, now
		}
	}
	for number, w := range d.links {
		var err error
		if w.Link, err = d.Store.LinkByNumber(number); err != nil || now.Sub(w.seenAt) > forgetAfter && w.edit.alert == nil {
			delete(d.links, number)
		}
	}
	return slices.Collect(maps.Values(d.links))
}

func (d *Detector) publish() {
	var spikes, breakages []api.Alert
	for _, w := range d.links {
		if w.spike.alert != nil {
			spikes = append(spikes, *w.spike.alert)
		}
		if w.edit.alert != nil {
			breakages = append(breakages, *w.edit.alert)
		}
	}
	d.spikes.Store(&spikes)
	d.breakages.Store(&breakages)
}

// newAlert returns an alert about w without a message.
func (w *watchedLink) newAlert(since time.Time) *api.Alert {
	name, subject := api.NameOf(w.Key()), w.Slug
	if w.Domain != link.AnyDomain {
		subject = w.Domain + "/" + subject
	}
	if w.Match != link.Exact {
		subject += " (" + w.Match.String() + ")"
	}
	return &api.Alert{Subject: subject, Link: &name, Since: since}
}
