package delivery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"turnout/clicklog/click"
	"turnout/raftstore/link"
	"turnout/sales/attribution"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
	"turnout/sales/state/stores"
)

// A fakeStore is an in-memory Store.
type fakeStore struct {
	entries map[string]*conversions.Entry // by transaction ID; not modified while a Sender runs

	mu       sync.Mutex // guards the fields below
	settings link.Settings
	partners map[string]partners.Entry
	unsorted map[bool][]partners.Unrouted // keyed by whether the versions are deferred
	sorted   []partners.Routing
	waiting  []partners.Postback // postbacks for partner "a"
	outcomes []partners.Outcome
	problems []string
	kept     uint64 // number of refused postbacks that can be resent
	problem  string // problem reported for partner "a"
	changed  chan struct{}
}

func newFakeStore() *fakeStore {
	s := &fakeStore{settings: link.DefaultSettings(), partners: map[string]partners.Entry{}, unsorted: map[bool][]partners.Unrouted{}, changed: make(chan struct{})}
	s.settings.PrivateNetworks = []string{"127.0.0.0/8"}
	return s
}

func (s *fakeStore) Settings() link.Settings {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.settings
}

func (s *fakeStore) LinkByNumber(n uint64) (*link.Link, error) {
	l := link.New()
	l.Tags = []string{"summer"}
	return l, nil
}

func (s *fakeStore) Partners() map[string]partners.Entry { return s.partners }

func (s *fakeStore) PostbacksChanged() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changed
}

func (s *fakeStore) notify() {
	close(s.changed)
	s.changed = make(chan struct{})
}

func (s *fakeStore) PostbackCounts() (map[string]partners.Counts, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return map[string]partners.Counts{"a": {Waiting: uint64(len(s.waiting)), Problem: s.problem, Kept: s.kept}}, nil
}

func (s *fakeStore) UnroutedConversions(aside bool, after uint64, limit int) (list []partners.Unrouted, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, v := range s.unsorted[aside] {
		if v.Number > after && len(list) < limit {
			list = append(list, v)
		}
	}
	return list, nil
}

func (s *fakeStore) WaitingPostbacks(_ string, _ uint64, limit int) ([]partners.Postback, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.waiting[:min(len(s.waiting), limit)]), nil
}

func (s *fakeStore) RouteConversions(_ context.Context, list []partners.Routing) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sorted = append(s.sorted, list...)
	for _, it := range list {
		at := slices.IndexFunc(s.unsorted[it.Deferred], func(v partners.Unrouted) bool { return v.Number == it.Number })
		v := s.unsorted[it.Deferred][at]
		s.unsorted[it.Deferred] = slices.Delete(s.unsorted[it.Deferred], at, at+1)
		v.Deferred = it.Defer
		if it.Defer {
			s.unsorted[true] = append(s.unsorted[true], v)
		}
	}
	return nil
}

func (s *fakeStore) RecordPostbackOutcomes(_ context.Context, list []partners.Outcome, problems map[string]string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, it := range list {
		s.waiting = slices.DeleteFunc(s.waiting, func(v partners.Postback) bool { return v.Number == it.Number })
	}
	s.outcomes = append(s.outcomes, list...)
	for _, why := range problems {
		s.problems = append(s.problems, why)
	}
	s.notify()
	return nil
}

// A fakeSource is an attribution.Source with fixed results.
type fakeSource map[string]attribution.Result

func (c fakeSource) Find(context.Context, []string) map[string]attribution.Result { return c }

func testSender(s *fakeStore, clicks fakeSource) *Sender {
	return New(Options{
		RetentionTime: time.Now,
		Store:         s, Partners: s, Stores: s.Stores, ConversionEntry: s.ConversionEntry,
		Origins: clicks, IsLeader: func() bool { return true }, Version: "v1",
		Decrypt: func(string) (string, error) { return "", errors.New("no key") },
	})
}

func (s *fakeStore) addPartner(name string, change func(*partners.Partner)) {
	p := partners.Default()
	p.URL = "https://partner.example/"
	change(&p)
	s.partners[name] = partners.Entry{Name: name, Value: p}
}

func originWithQuery(query string) attribution.Result {
	o := click.Origin{Query: []byte(query), Variant: -1}
	return attribution.Result{Origin: o.Append(nil)}
}

func version(n uint64, id string, status conversions.Status, reported time.Time) partners.Unrouted {
	return partners.Unrouted{Pending: conversions.Pending{Number: n, Seq: n, Conversion: conversions.Conversion{
		ClickID: id, TxID: "t", Slug: "go/deal", Status: status, Payout: "2", Currency: "EUR", Reported: reported, Clicked: reported.Add(-time.Minute),
	}}}
}

func TestSelectPartners(t *testing.T) {
	s := newFakeStore()
	ids := click.NewIDs(click.IDOptions{})
	ids.Sign(1, click.Key{ID: 1})
	id := string(ids.Append(nil, time.Now(), 3))
	s.addPartner("all", func(*partners.Partner) {})
	s.addPartner("leads", func(p *partners.Partner) { p.Statuses = []string{"lead"} })
	s.addPartner("tag", func(p *partners.Partner) { p.Tags = []string{"winter", "summer"} })
	s.addPartner("other tag", func(p *partners.Partner) { p.Tags = []string{"winter"} })
	s.addPartner("link", func(p *partners.Partner) { p.Links = []string{"go/deal"} })
	s.addPartner("other link", func(p *partners.Partner) { p.Links = []string{"deal"} })
	s.addPartner("param", func(p *partners.Partner) { p.Params = map[string]string{"sub1": "a b"} })
	s.addPartner("other param", func(p *partners.Partner) { p.Params = map[string]string{"sub1": "a b", "sub2": ""} })
	sorter := &router{Sender: testSender(s, nil), deferred: map[string]int{}}
	always := []string{"all", "link", "tag"}
	for name, test := range map[string]struct {
		known attribution.Result
		aside bool
		want  partners.Routing
	}{
		"a known click":              {originWithQuery("sub1=a+b"), false, partners.Routing{To: []string{"all", "link", "param", "tag"}}},
		"of another partner":         {originWithQuery("sub1=a"), false, partners.Routing{To: always}},
		"its node is away":           {attribution.Result{Unavailable: true}, false, partners.Routing{To: always, Defer: true}},
		"it is forgotten":            {attribution.Result{}, false, partners.Routing{To: always, Lost: true}},
		"its node is back":           {originWithQuery("sub1=a+b"), true, partners.Routing{To: []string{"param"}}},
		"its node never came back":   {attribution.Result{Unavailable: true}, true, partners.Routing{Lost: true}},
		"its node has forgotten it":  {attribution.Result{}, true, partners.Routing{Lost: true}},
		"and it was nobody's anyway": {originWithQuery(""), true, partners.Routing{}},
	} {
		v := version(1, id, conversions.Sale, time.Now())
		v.Deferred = test.aside
		got := sorter.selectPartners(&v, test.known)
		got.Number, got.Deferred, got.Origin = 0, false, nil
		if !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: %+v, want %+v", name, got, test.want)
		}
	}
}

// TestVersionsKeepTheirOrder checks that later versions for a click wait while an earlier version
// waits for the click's node.
func TestVersionsKeepTheirOrder(t *testing.T) {
	s, now := newFakeStore(), time.Now()
	s.addPartner("a", func(p *partners.Partner) {
		p.Params, p.Statuses = map[string]string{"sub1": "x"}, []string{"lead", "sale"}
	})
	s.unsorted[false] = []partners.Unrouted{
		version(1, "away", conversions.Lead, now.Add(-2*time.Minute)), version(2, "here", conversions.Sale, now), version(3, "away", conversions.Sale, now),
	}
	clicks := fakeSource{"away": {Unavailable: true}, "here": originWithQuery("sub1=x")}
	r := &router{Sender: testSender(s, clicks), deferred: map[string]int{}}
	round := func(want ...string) {
		t.Helper()
		s.sorted = nil
		if err := r.routeAll(t.Context()); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, it := range s.sorted {
			got = append(got, fmt.Sprint(it.Number, it.Deferred, it.Defer, it.To))
		}
		if !slices.Equal(got, want) {
			t.Errorf("sorted are %q, want %q", got, want)
		}
	}
	round("1 false true []", "2 false false [a]")
	round()
	clicks["away"] = originWithQuery("sub1=x")
	round("3 false true []") // deferred after version 1, which is not yet due for a retry
	r.deferredChecked = now.Add(-time.Hour)
	round("1 true false [a]", "3 true false [a]")
}

// A partnerServer records the postbacks it receives and replies with the status that respond
// returns.
type partnerServer struct {
	*httptest.Server
	mu       sync.Mutex // guards the fields below
	respond  func(r *http.Request, form string) int
	requests []string
}

func newPartnerServer(t *testing.T, answer func(r *http.Request, form string) int) *partnerServer {
	d := &partnerServer{respond: answer}
	d.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		d.requests = append(d.requests, r.URL.RawQuery+string(body))
		status := d.respond(r, string(body))
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(status)
	}))
	t.Cleanup(d.Close)
	return d
}

func (s *fakeStore) enqueue(versions ...partners.Unrouted) {
	for _, v := range versions {
		s.waiting = append(s.waiting, partners.Postback{Pending: v.Pending, Since: v.Reported})
	}
}

// runUntil runs a Sender until ok returns true. ok is called with s.mu held.
func runUntil(t *testing.T, s *fakeStore, ok func() bool) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- testSender(s, fakeSource{}).Run(ctx) }()
	deadline := time.After(time.Minute)
	for {
		s.mu.Lock()
		done, changed := ok(), s.changed
		s.mu.Unlock()
		if done {
			break
		}
		select {
		case <-changed:
		case <-deadline:
			t.Fatal("not within a minute")
		}
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

func TestPartnerResponses(t *testing.T) {
	for status, want := range map[int]string{
		200: "sent ", 204: "sent ", 400: "refused 400 Bad Request", 409: "refused 409 Conflict", 422: "refused 422 Unprocessable Entity", 404: "failed 404 Not Found",
		302: "failed 302 Found: redirects are not followed, use the final URL", 503: "failed 503 Service Unavailable",
	} {
		s := newFakeStore()
		d := newPartnerServer(t, func(r *http.Request, form string) int {
			if r.Method != http.MethodPost || form != "p=1.00&s=&c=&i=true" || r.Header.Get("Content-Type") != "application/x-www-form-urlencoded" || r.Header.Get("Webhook-Id") == "" {
				t.Errorf("asked %s %s: %q", r.Method, r.URL, form)
			}
			return status
		})
		p := partners.Default()
		p.URL, p.Method, p.Share = d.URL+"/?p={payout}&s={sub1}&c={variant}&i={incomplete}", "POST", "50"
		v := version(1, "x", conversions.Sale, time.Now())
		r := testSender(s, nil).send(t.Context(), &p, &partners.Postback{Pending: v.Pending})
		if got := r.label() + " " + r.message; got != want {
			t.Errorf("%d: %s, want %s", status, got, want)
		}
		s.settings.PrivateNetworks = nil
		r = testSender(s, nil).send(t.Context(), &p, &partners.Postback{Pending: v.Pending})
		if r.sent || !strings.Contains(r.message, "its address is not public") || len(d.requests) != 1 {
			t.Errorf("a server that nobody has allowed: %+v", r)
		}
		p.Secret = link.EncryptedSecret + "x"
		if r := testSender(s, nil).send(t.Context(), &p, &partners.Postback{Pending: v.Pending}); !strings.Contains(r.message, "the secret can't be read, set it again") {
			t.Errorf("without the key of the secret: %+v", r)
		}
	}
}

// TestRefusedIsAGauge checks the metric's type. The value decreases when postbacks are resent, so
// it cannot be a counter.
func TestRefusedIsAGauge(t *testing.T) {
	const want = `# HELP turnout_partner_postbacks_refused Postbacks that partners refused or that were given up, and that were not resent, on all nodes.
# TYPE turnout_partner_postbacks_refused gauge
turnout_partner_postbacks_refused 0
`
	if err := testutil.CollectAndCompare(testSender(newFakeStore(), nil), strings.NewReader(want), "turnout_partner_postbacks_refused"); err != nil {
		t.Error(err)
	}
}

// TestWarningsKeepSecrets checks that warnings omit response bodies. A body may echo the partner's
// URL, which not every reader of warnings may see.
func TestWarningsKeepSecrets(t *testing.T) {
	s := newFakeStore()
	for problem, want := range map[string]string{
		"404 Not Found: no page /pb?password=x": "and has 0 waiting: 404 Not Found; see turnout partners",
		"connect to 127.0.0.1: not public":      "and has 0 waiting: connect to 127.0.0.1: not public; see turnout partners",
	} {
		s.problem = problem
		if got, _ := testSender(s, nil).Problems(); len(got) != 1 || !strings.HasSuffix(got[0].Text(), want) {
			t.Errorf("%s: %+v", problem, got)
		}
	}
}

// TestFailingPostbacksDoNotBlockNewerOnes checks that the window grows past old postbacks that keep
// failing.
func TestFailingPostbacksDoNotBlockNewerOnes(t *testing.T) {
	s := newFakeStore()
	s.addPartner("a", func(p *partners.Partner) { p.URL = "http://127.0.0.1/" })
	now := time.Now()
	const old, all = 3 * minWindow, 3*minWindow + 20
	for n := range uint64(all) {
		s.enqueue(version(n+1, fmt.Sprint(n), conversions.Sale, now))
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // real calls fail immediately; the test supplies the results
	q := newDispatcher(testSender(s, nil), &reporter{wakeup: make(chan struct{}, 1), problems: map[string]string{}})
	sent, calls := 0, 0
	for ; sent < all-old && calls < 1000; now = now.Add(time.Second) {
		q.refresh()
		one := q.queues["a"]
		q.dispatch(ctx, one, now)
		q.inFlight.Wait()
		for _, it := range one.items {
			if !it.inFlight {
				continue
			}
			calls++
			it.result = (result{message: "500"})
			if it.Number > old {
				it.result = result{sent: true}
				sent++
			}
			q.finishCall(it, now)
		}
	}
	if sent < all-old {
		t.Errorf("%d newer ones were sent with %d calls", sent, calls)
	}
}

// TestCircuitBreaker checks that a server that is down is probed with one postback at a time, and
// that all postbacks become due when it recovers.
func TestCircuitBreaker(t *testing.T) {
	s := newFakeStore()
	s.addPartner("a", func(p *partners.Partner) { p.URL = "http://127.0.0.1/" })
	now := time.Now()
	for n := range uint64(20) {
		s.enqueue(version(n+1, fmt.Sprint(n), conversions.Sale, now))
	}
	q := newDispatcher(testSender(s, nil), &reporter{wakeup: make(chan struct{}, 1), problems: map[string]string{}})
	q.refresh()
	one := q.queues["a"]
	fail := func(it *item, trial bool, at time.Time) {
		it.inFlight, it.queue.inFlight, it.probe = true, it.queue.inFlight+1, trial
		it.result = result{message: "503"}
		q.finishCall(it, at)
	}
	for _, it := range one.items {
		fail(it, false, now) // all calls were in flight at once
	}
	if one.cooldown != minBackoff || !one.cooldownEnd.Equal(now.Add(minBackoff)) {
		t.Errorf("after failures at one time it rests for %v", one.cooldown)
	}
	for range 10 {
		now = one.cooldownEnd
		fail(one.items[0], true, now)
	}
	if one.cooldown != maxCooldown {
		t.Errorf("after many trials it rests for %v", one.cooldown)
	}
	if again := q.dispatch(t.Context(), one, now); !again.Equal(one.cooldownEnd) || one.inFlight != 0 {
		t.Errorf("while it rests there are %d calls", one.inFlight)
	}
	s.partners["a"] = partners.Entry{Name: "a", Value: s.partners["a"].Value, Revision: 2}
	q.refresh()
	if one.cooldownEnd.After(now) || slices.ContainsFunc(one.items, func(it *item) bool { return !it.nextAttempt.IsZero() }) {
		t.Error("it still rests after the partner was set right")
	}
	it := one.items[3]
	it.inFlight, one.inFlight, it.result = true, 1, result{sent: true}
	q.finishCall(it, now)
	if one.cooldown != 0 || slices.ContainsFunc(one.items, func(it *item) bool { return !it.nextAttempt.IsZero() && !it.done }) {
		t.Error("postbacks wait although the server is back")
	}
	it = one.items[0]
	fail(it, false, now.AddDate(1, 0, 0))
	if it.done {
		t.Error("a jump of the clock has ended the retries")
	}
	it.Since = time.Now().Add(-giveUpAfter - time.Minute)
	fail(it, false, now)
	if last := q.reporter.outcomes[len(q.reporter.outcomes)-1]; !it.done || last.Sent || last.Response != "503" {
		t.Errorf("after three days: %+v", last)
	}
}

// TestTrial checks that a test postback matches the partner's filters and is subject to the same
// rules as a real one.
func TestTrial(t *testing.T) {
	s := newFakeStore()
	d := newPartnerServer(t, func(r *http.Request, form string) int {
		if id := r.Header.Get("Webhook-Id"); !strings.HasPrefix(id, "test-") || !strings.Contains(r.URL.RawQuery+form, "i="+id+"&") || r.Header.Get("Webhook-Signature") == "" {
			t.Errorf("asked %s with %v", r.URL, r.Header)
		}
		return 403
	})
	p := partners.Default()
	p.URL, p.Share, p.Params, p.Statuses = d.URL+"/?i={id}&c={click_id}&s={sub1}&x={sub2}&p={payout}{currency}&st={status}", "70", map[string]string{"sub1": "a&b"}, []string{"lead"}
	p.Secret = "whsec_" + strings.Repeat("AAAA", 8)
	for _, method := range []string{"GET", "POST"} {
		p.Method = method
		got := testSender(s, nil).Try(t.Context(), p)
		if !strings.HasSuffix(got.URL+"?"+got.Form, "&c=test&s=a%26b&x=test&p=0.70USD&st=lead"+map[string]string{"GET": "?"}[method]) || got.Method != method || got.Status != 403 {
			t.Errorf("%+v", got)
		}
	}
	s.settings.PrivateNetworks = nil
	if got := testSender(s, nil).Try(t.Context(), p); got.Status != 0 || !strings.Contains(got.Answer, "its address is not public") || len(d.requests) != 2 {
		t.Errorf("a server that nobody has allowed: %+v", got)
	}
}

func (*fakeStore) Stores() map[string]stores.Store { return map[string]stores.Store{"shop": {}} }

func (s *fakeStore) ConversionEntry(_, txID string) (*conversions.Entry, error) {
	return s.entries[txID], nil
}
