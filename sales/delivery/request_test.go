package delivery

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
)

func TestRetryAfter(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		header, date string
		want         time.Duration
	}{
		{"", "", 0},
		{"soon", "", 0},
		{"-5", "", 0},
		{"120", "", 2 * time.Minute},
		{"99999999999999999999", "", time.Hour},
		{"Sun, 01 Mar 2026 12:05:00 GMT", "", 5 * time.Minute},
		{"Sunday, 01-Mar-26 12:05:00 GMT", "", 5 * time.Minute},
		{"Sun, 01 Mar 2026 09:05:00 GMT", "Sun, 01 Mar 2026 09:00:00 GMT", 5 * time.Minute},
		{"Sun, 01 Mar 2026 11:00:00 GMT", "", 0},
		{"Mon, 02 Mar 2026 12:00:00 GMT", "", time.Hour},
	} {
		if got := retryAfter(http.Header{"Retry-After": {test.header}, "Date": {test.date}}, now); got != test.want {
			t.Errorf("Retry-After %q with Date %q: got %v, want %v", test.header, test.date, got, test.want)
		}
	}
}

// After a 410, no leader calls the partner until it is edited or its refused postbacks are resent.
func TestGoneStopsCalls(t *testing.T) {
	for name, resume := range map[string]func(*fakeStore){
		"edited": func(s *fakeStore) { e := s.partners["a"]; e.Revision++; s.partners["a"] = e },
		"resent": func(s *fakeStore) { s.kept = 0 },
	} {
		t.Run(name, func(t *testing.T) {
			s, now := newFakeStore(), time.Now()
			server := newPartnerServer(t, func(*http.Request, string) int { return http.StatusGone })
			s.addPartner("a", func(p *partners.Partner) { p.URL = server.URL + "/?n={seq}" })
			s.enqueue(version(1, "x", conversions.Sale, now))
			r := &reporter{wakeup: make(chan struct{}, 1), problems: map[string]string{}}
			// step runs one round of a dispatcher, and returns the number of calls that it made.
			step := func(d *dispatcher) int {
				d.refresh()
				q := d.queues["a"]
				d.dispatch(t.Context(), q, now.Add(24*time.Hour))
				calls := q.inFlight
				for range calls {
					d.finishCall(<-d.results, now)
				}
				return calls
			}
			d := newDispatcher(testSender(s, nil), r)
			step(d)
			if !slices.Equal(r.outcomes, []partners.Outcome{{Partner: "a", Number: 1, Response: "410 Gone"}}) {
				t.Fatalf("the outcomes are %+v, want one refusal", r.outcomes)
			}
			s.waiting, s.kept, s.problem = nil, 1, r.problems["a"]
			s.enqueue(version(2, "y", conversions.Sale, now))
			next := newDispatcher(testSender(s, nil), r)
			if same, other := step(d), step(next); same+other != 0 {
				t.Errorf("after a 410, the leader made %d calls and the next leader %d", same, other)
			}
			resume(s)
			if calls := step(next); calls != 1 {
				t.Errorf("made %d calls after resuming, want 1", calls)
			}
		})
	}
}
