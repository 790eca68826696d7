package traffic

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"turnout/api"
)

// A link has a spike if it gets spikeFactor times its usual clicks, and at least minSpikeClicks, in
// each of spikeMinutes minutes in a row. The spike lasts until a minute has less than half of that.
const (
	spikeFactor    = 5
	minSpikeClicks = 20
	spikeMinutes   = 3
)

type spikeState struct {
	hour  time.Time // the hour for which usual and known were determined
	usual float64   // clicks per minute
	known bool      // false if the link has less than a day of history

	minutes int // consecutive minutes above the threshold
	alert   *api.Alert
}

func (d *Detector) checkSpikes(ctx context.Context, links []*watchedLink, now time.Time) (lastErr error) {
	slices.SortFunc(links, func(a, b *watchedLink) int { return cmp.Compare(b.clicks, a.clicks) })
	hour, queries := now.Truncate(time.Hour), 0
	for _, w := range links {
		s := &w.spike
		if w.clicks >= minSpikeClicks && !s.hour.Equal(hour) && queries < queriesPerStep {
			queries++
			if h, err := d.readClicks(ctx, w, hour.Add(-historyDays*day-time.Hour), now); err != nil {
				lastErr = err
			} else {
				s.usual, s.known = usualClicks(h, hour)
				s.hour = hour
			}
		}
		// The level of the previous hour covers the current one too, and an older level doesn't.
		current := s.known && (hour.Sub(s.hour) <= time.Hour || s.alert != nil)
		threshold := max(spikeFactor*s.usual, minSpikeClicks)
		if s.alert != nil {
			threshold /= 2
		}
		if !current || float64(w.clicks) < threshold {
			s.minutes, s.alert = 0, nil
			continue
		}
		s.minutes++
		if s.minutes >= spikeMinutes {
			s.alert = w.newAlert(now.Add(-time.Duration(s.minutes) * time.Minute))
			s.alert.Message = fmt.Sprintf("the link %s gets %d clicks a minute, and usually %.1f at this time of day", s.alert.Subject, w.clicks, s.usual)
		}
	}
	return lastErr
}

// usualClicks returns the clicks per minute that are usual around the given hour. For each earlier
// day, it takes the busiest of the same hour and its two neighbors, and then the median of the days.
// A daily newsletter is therefore usual, while a single earlier spike is not.
func usualClicks(h *hourlyClicks, hour time.Time) (perMinute float64, known bool) {
	var days []float64
	for at := hour.Add(-day); !at.Add(-time.Hour).Before(h.start); at = at.Add(-day) {
		busiest := 0.0
		for i := time.Duration(-1); i <= 1; i++ {
			busiest = max(busiest, h.between(at.Add(i*time.Hour), at.Add((i+1)*time.Hour)))
		}
		days = append(days, busiest)
	}
	if len(days) == 0 {
		return 0, false
	}
	slices.Sort(days)
	return days[len(days)/2] / 60, true
}
