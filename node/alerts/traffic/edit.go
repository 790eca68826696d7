package traffic

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"turnout/api"
	"turnout/internal/excerpt"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/state/conversions"
)

const (
	// A link is checked for editWindow after an edit, at intervals that grow with the edit's age. Of
	// several edits, the last maxEdits are considered.
	minEditInterval = 5 * time.Minute
	maxEditInterval = time.Hour
	editWindow      = 7 * day
	maxEdits        = 5

	// minBaseline is the number of conversions that a link needs in the week before the edit, and
	// maxConversions is the most that one query reads.
	minBaseline    = 20
	maxConversions = 20_000

	// A link has stopped converting if at least minExpected conversions were expected from the clicks
	// after the edit, and as many again for each that has arrived. If conversions are independent,
	// the chance of none is e⁻¹⁰, or 1 in 22,000.
	minExpected = 10
	// Networks that report in batches are not independent. The link must therefore also have had
	// silenceFactor times as many clicks as in its longest run without a conversion before the edit.
	silenceFactor = 1.5
	// After enoughConversions, an edit is considered harmless.
	enoughConversions = 50
)

type editState struct {
	revision  uint64 // of the link that the other fields refer to
	checkedAt time.Time
	harmless  bool // no further checks are needed
	// firstHour is the number of clicks that were seen between the last write and the end of its
	// hour. The hourly stats can't separate them from the clicks before the write.
	firstHour float64
	alert     *api.Alert
}

func (d *Detector) checkEdits(ctx context.Context, links []*watchedLink, now time.Time) (lastErr error) {
	var due []*watchedLink
	for _, w := range links {
		s := &w.edit
		if s.revision != w.Revision {
			*s = editState{revision: w.Revision, alert: s.alert}
		}
		if now.Sub(w.UpdatedAt) >= time.Minute && !now.After(endOfHour(w.UpdatedAt)) {
			s.firstHour += float64(w.clicks)
		}
		age, interval := now.Sub(w.UpdatedAt), minEditInterval
		if s.alert == nil {
			interval = min(max(age/10, minEditInterval), maxEditInterval)
		}
		if !s.harmless && now.Sub(s.checkedAt) >= interval && (age < editWindow || s.alert != nil) {
			due = append(due, w)
		}
	}
	slices.SortStableFunc(due, func(a, b *watchedLink) int { return a.edit.checkedAt.Compare(b.edit.checkedAt) })
	for _, w := range due[:min(len(due), queriesPerStep)] {
		w.edit.checkedAt = now
		if err := d.checkEditsOf(ctx, w, now); err != nil {
			lastErr = err
		}
	}
	return lastErr
}

func endOfHour(t time.Time) time.Time { return t.Truncate(time.Hour).Add(time.Hour) }

// checkEditsOf updates the alert of w. If the link hasn't converted since several edits, the alert
// names the first of them, since the later ones were probably attempts to fix it.
func (d *Detector) checkEditsOf(ctx context.Context, w *watchedLink, now time.Time) error {
	key, since := w.Key(), now.Add(-editWindow)
	if a := w.edit.alert; a != nil && a.Since.Before(since) {
		since = a.Since
	}
	page, err := d.Store.Changes(raftstore.ChangeQuery{Link: &key, Since: since, Limit: 100})
	if err != nil {
		return err
	}
	var alert *api.Alert
	harmless, edits := true, 0
	for i := range page.Changes {
		c := &page.Changes[i]
		if !w.Enabled || c.Before == nil || c.After == nil || c.UndoneBy != 0 || redirectsAlike(c.Before, c.After) || redirectsAlike(c.Before, w.Link) {
			continue
		}
		o, err := d.measure(ctx, w, c.Time, now)
		if err != nil {
			return err
		}
		harmless = harmless && !o.undecided
		if o.stopped {
			alert = w.describeBreakage(c, &o, i > 0)
		}
		edits++
		if edits == maxEdits || !o.stopped && o.observed > 0 {
			break
		}
	}
	w.edit.alert, w.edit.harmless = alert, harmless
	return nil
}

// redirectsAlike reports whether a and b differ at most in their names, tags and notes.
func redirectsAlike(a, b *link.Link) bool {
	c := *a
	c.Domain = b.Domain
	c.Slug = b.Slug
	c.Tags = b.Tags
	c.Note = b.Note
	return c.Same(b)
}

// An outcome compares a link's conversions after an edit with those before it.
type outcome struct {
	clicks, expected float64
	observed         int
	stopped          bool
	undecided        bool // further clicks may change the outcome
}

// A conversion is the time of a click, and the time at which its conversion was reported.
type conversion struct{ clicked, reported time.Time }

// measure returns the outcome of an edit of w at the given time.
//
// Conversions of earlier clicks keep arriving after an edit has broken a link, so only those of
// later clicks count. They may take days, so a click is only expected to have converted to the extent
// that earlier clicks had at its age.
func (d *Detector) measure(ctx context.Context, w *watchedLink, edit, now time.Time) (o outcome, err error) {
	after, _, err := d.readConversions(ctx, w.Number, edit, now)
	if err != nil {
		return o, err
	}
	for _, c := range after {
		if c.clicked.After(edit) {
			o.observed++
		}
	}
	if o.observed >= enoughConversions {
		return o, nil
	}
	until := edit.Truncate(time.Hour)
	before, from, err := d.readConversions(ctx, w.Number, until.Add(-historyDays*day), until)
	if err != nil || len(before) < minBaseline {
		return o, err
	}
	h, err := d.readClicks(ctx, w, from.Add(time.Hour-1), now)
	if err != nil {
		return o, err
	}
	before = slices.DeleteFunc(before, func(c conversion) bool { return c.reported.Before(h.start) })
	baseline := h.between(h.start, until)
	if len(before) < minBaseline || baseline == 0 {
		return o, nil
	}

	firstHour, hourEnd := 0.0, endOfHour(edit)
	if hourEnd.Equal(endOfHour(w.UpdatedAt)) {
		firstHour = w.edit.firstHour
	}
	clicksUntil := func(t time.Time) float64 {
		share := float64(t.Sub(edit)) / float64(max(1, min(hourEnd.Sub(edit), now.Sub(edit))))
		return firstHour*min(max(share, 0), 1) + h.between(hourEnd, t)
	}
	longestSilence, next := 0.0, until
	for _, c := range before {
		o.expected += clicksUntil(now.Add(-c.reported.Sub(c.clicked))) / baseline
		longestSilence, next = max(longestSilence, h.between(c.reported, next)), c.reported
	}
	longestSilence = max(longestSilence, h.between(h.start, next))
	o.clicks, o.undecided = clicksUntil(now), true
	o.stopped = o.expected >= float64(minExpected*(1+o.observed)) && o.clicks > silenceFactor*longestSilence
	return o, nil
}

// readConversions returns the conversions of a link that were reported in a period, newest first.
// If there are more than maxConversions, it returns the newest, and from is later than since.
func (d *Detector) readConversions(ctx context.Context, number uint64, since, until time.Time) (list []conversion, from time.Time, err error) {
	filter := conversions.Filter{Since: since, Until: until, Links: func(n uint64) bool { return n == number }}
	for cursor := ""; len(list) < maxConversions; {
		var entries []conversions.Entry
		if entries, cursor, err = d.ListConversions(ctx, filter, cursor, 1000); err != nil {
			return nil, since, err
		}
		for i := range entries {
			list = append(list, conversion{entries[i].Clicked, entries[i].Time()})
		}
		if cursor == "" {
			return list, since, nil
		}
	}
	return list, list[len(list)-1].reported, nil
}

// describeBreakage returns the alert about change c. editedSince specifies that the link has been
// changed again, so that an ordinary undo would skip it.
func (w *watchedLink) describeBreakage(c *raftstore.Change, o *outcome, editedSince bool) *api.Alert {
	a := w.newAlert(c.Time)
	a.Change = strconv.FormatUint(c.ID, 10)
	what := "changed how it redirects"
	if c.Before.Target != c.After.Target {
		what = fmt.Sprintf("changed its destination from %s to %s", excerpt.Clip(c.Before.Target, 150), excerpt.Clip(c.After.Target, 150))
	}
	a.Message = fmt.Sprintf("the link %s has had %d conversions from %.0f clicks since change %s, where about %.0f were expected: %s %s",
		excerpt.Clip(a.Subject, 100), o.observed, o.clicks, a.Change, o.expected, excerpt.Clip(c.Name, 80), what)
	a.Action = "to undo the change, run: turnout undo " + a.Change
	if editedSince {
		a.Action = "to undo the change and the link's later ones, run: turnout undo " + a.Change + " --force"
	}
	if n := c.Size(); n > 1 {
		a.Action = fmt.Sprintf("the change affected %d links; %s", n, a.Action)
	}
	return a
}
