package traffic

import (
	"flag"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"turnout/raftstore/link"
	"turnout/scripts/demo/shop"
)

var runs = flag.Int("runs", 1, "number of simulations for each measurement")

// Each link's target is edited every three days on average, without any effect on its sales.
func TestFalseAlarmsInAMonth(t *testing.T) {
	const days = 30
	for _, name := range slices.Sorted(maps.Keys(reportings)) {
		if *runs == 1 && name != "within minutes" {
			continue // One month is enough for a quick run, and this is the most sensitive case.
		}
		total, worst, edits := 0, 0, 0
		for seed := range uint64(*runs) {
			s, r := simulate(t, seed, days, reportings[name]), rand.New(rand.NewPCG(seed, 2))
			alarms, open := 0, 0
			for range days * 24 * 60 {
				for _, l := range s.links {
					if r.IntN(3*24*60) == 0 {
						edits++
						s.edit(l, func(l *link.Link) { l.Target = "https://shop.example/" + strconv.Itoa(edits) + "?cid={click_id}" })
					}
				}
				alerts := s.step()
				if len(alerts) > open {
					alarms += len(alerts) - open
					t.Logf("%s, seed %d: %s", name, seed, alerts[len(alerts)-1].Message)
				}
				open = len(alerts)
			}
			total, worst = total+alarms, max(worst, alarms)
		}
		t.Logf("sales reported %s: %d false alarms in %d months with %d edits, at most %d in a month", name, total, *runs, edits, worst)
		if worst > 1 {
			t.Errorf("sales reported %s: %d false alarms in a month, want at most 1", name, worst)
		}
	}
}

func logDelays(t *testing.T, what string, delays []time.Duration) {
	slices.Sort(delays)
	t.Logf("%s: %d detected, after %s in the median and %s at most", what, len(delays), delays[len(delays)/2], delays[len(delays)-1])
}

// Each link in turn gets 100 more clicks a minute for 20 minutes, at a random time of day.
func TestSpikesAreDetected(t *testing.T) {
	var delays []time.Duration
	for seed := range uint64(*runs) {
		s, r := simulate(t, seed, 14, after(0)), rand.New(rand.NewPCG(seed, 2))
		for i, l := range s.links {
			s.now = opened.Add(time.Duration(3+i)*day + time.Duration(r.IntN(23*60))*time.Minute)
			for minute := range 20 {
				l.minutes[minuteOf(s.now)+minute] += 100
			}
			took, alerts := s.await(true, 3*time.Minute)
			if len(alerts) != 1 || alerts[0].Link.Slug != l.Slug {
				t.Fatalf("got %+v, want a spike of %s", alerts, l.Slug)
			}
			// Ordinary traffic can exceed half the threshold by chance, which delays the end.
			if lasted, _ := s.await(false, time.Hour); took+lasted < 21*time.Minute || took+lasted > 25*time.Minute {
				t.Errorf("the spike of %s ended after %s, want 21m to 25m", l.Slug, took+lasted)
			}
			delays = append(delays, took)
		}
	}
	logDelays(t, "spikes", delays)
}

func TestDailyNewsletterIsNoSpike(t *testing.T) {
	s := simulate(t, 1, 5, after(0))
	for d := range 5 {
		for minute := range 40 {
			s.link("newsletter/weekly").minutes[d*24*60+9*60+10*d+minute] += 200
		}
	}
	for s.now.Before(opened.Add(5 * day)) {
		if alerts := s.step(); len(alerts) > 0 {
			t.Fatalf("at %s: %+v", s.now, alerts)
		}
	}
}

func dropClickID(l *link.Link) { l.Target = "https://shop.example/" }

// Each of the five busiest links in turn loses its click ID, at a random time of day.
func TestBreakagesAreDetected(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(reportings)) {
		var delays []time.Duration
		for seed := range uint64(*runs) {
			s, r := simulate(t, seed, 15, reportings[name]), rand.New(rand.NewPCG(seed, 2))
			for _, choice := range shop.Links[:5] {
				l := s.link(choice.Value)
				s.Detector, s.now = &Detector{Store: s, Stats: s}, opened.Add(9*day+time.Duration(r.IntN(24*60))*time.Minute)
				original, change := l.Link, s.edit(l, dropClickID)
				s.loseSales(l, 15*day)
				took, alerts := s.await(true, 4*day)
				if a := alerts[0]; len(alerts) != 1 || a.Link.Slug != l.Slug || a.Change != change || !strings.HasSuffix(a.Action, "turnout undo "+change) ||
					!strings.Contains(a.Message, "ann changed its destination from https://shop.example/?cid={click_id} to https://shop.example/") {
					t.Fatalf("got %+v, want change %s of %s", alerts, change, l.Slug)
				}
				l.Link, l.changes, delays = original, nil, append(delays, took)
			}
		}
		logDelays(t, "sales reported "+name, delays)
	}
}

// breakLink returns a simulation in which the busiest link has just been edited and loses its sales
// for the given period.
func breakLink(t *testing.T, period time.Duration, edit func(*link.Link)) (s *simulation, l *simulatedLink, change string) {
	s = simulate(t, 1, 11, after(10*time.Minute))
	s.now, l = opened.Add(8*day+10*time.Hour), s.links[0]
	s.loseSales(l, period)
	return s, l, s.edit(l, edit)
}

func TestBreakageEndsWithItsUndo(t *testing.T) {
	s, l, _ := breakLink(t, 15*day, dropClickID)
	s.await(true, day)
	l.changes[0].UndoneBy = 1
	s.edit(l, func(current *link.Link) { current.Target = l.changes[0].Before.Target })
	s.await(false, time.Minute)
}

func TestBreakageEndsWhenSalesReturn(t *testing.T) {
	s, l, change := breakLink(t, 2*day, dropClickID)
	end := s.now.Add(2 * day)
	s.await(true, day)
	s.edit(l, func(l *link.Link) { l.Target += "?attempt=1" })
	for s.now.Before(end) {
		if alerts := s.step(); len(alerts) != 1 || !strings.HasSuffix(alerts[0].Action, "turnout undo "+change+" --force") {
			t.Fatalf("after a failed fix: got %+v, want the first change", alerts)
		}
	}
	s.edit(l, func(l *link.Link) { l.Target += "&c={click_id}" })
	s.await(false, 6*time.Hour)
}

func TestEditsThatCannotBreakALinkAreIgnored(t *testing.T) {
	for name, edit := range map[string]func(*link.Link){
		"note":     func(l *link.Link) { l.Note, l.Tags = "paused", []string{"old"} },
		"disabled": func(l *link.Link) { l.Enabled = false },
	} {
		s, _, _ := breakLink(t, 15*day, edit)
		for range 24 * 60 {
			if alerts := s.step(); len(alerts) > 0 {
				t.Fatalf("%s: got %+v, want no alert", name, alerts)
			}
		}
	}
}

// Between two daily files, many sales are overdue on average, but the silence is usual.
func TestDailyFileOfSalesIsNoBreakage(t *testing.T) {
	s := simulate(t, 1, 11, reportings["in a daily file"])
	s.now = opened.Add(8*day + 30*time.Minute)
	s.edit(s.links[0], func(l *link.Link) { l.Target += "&season=2" })
	for range 2 * 24 * 60 {
		if alerts := s.step(); len(alerts) > 0 {
			t.Fatalf("at %s: %+v", s.now, alerts)
		}
	}
}
