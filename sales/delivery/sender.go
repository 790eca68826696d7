// Package delivery sends outgoing postbacks that notify partners of conversions. The queues are
// replicated by package [turnout/sales/state/partners].
//
// The leader delivers for the whole cluster. It selects the partners for each version of a
// conversion, calls them and replicates the outcomes. After a failover, the new leader continues
// and repeats only the calls whose outcomes had not been replicated.
//
//   - A partner receives the versions of one conversion in order. Different conversions do not
//     block each other.
//   - A failed postback is retried with exponential backoff for three days.
//   - After five consecutive failures, a partner's server is considered down and is probed with one
//     postback at a time until it accepts or refuses one.
//   - The status codes 400, 409 and 422 are permanent refusals and are not retried.
//   - So is 410, which also stops all calls to the partner, as Standard Webhooks asks. Its postbacks
//     wait until it is edited or its refused postbacks are resent.
//   - Only public addresses and the networks in the private_networks setting are called.
package delivery

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"turnout/api"
	"turnout/internal/outbound"
	"turnout/internal/retry"
	"turnout/raftstore/link"
	"turnout/sales/attribution"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
	"turnout/sales/state/stores"
)

// Store is the subset of raftstore.Store that a Sender uses.
type Store interface {
	Settings() link.Settings
	LinkByNumber(number uint64) (*link.Link, error)
}

// Partners is the subset of [partners.Partners] that this package uses.
type Partners interface {
	Partners() map[string]partners.Entry
	PostbacksChanged() <-chan struct{}
	PostbackCounts() (map[string]partners.Counts, error)
	UnroutedConversions(aside bool, after uint64, limit int) ([]partners.Unrouted, error)
	WaitingPostbacks(partner string, after uint64, limit int) ([]partners.Postback, error)
	RouteConversions(ctx context.Context, list []partners.Routing) error
	RecordPostbackOutcomes(ctx context.Context, list []partners.Outcome, problems map[string]string) error
}

// Options configures a Sender. All fields but Transport are required.
type Options struct {
	Store           Store
	Partners        Partners
	Stores          func() map[string]stores.Store
	ConversionEntry func(clickID, txID string) (*conversions.Entry, error)
	Origins         attribution.Source // looks up the clicks of conversions
	IsLeader        func() bool
	Decrypt         func(secret string) (string, error) // decrypts a partner's stored secret or header
	Version         string                              // program version for the User-Agent header
	RetentionTime   func() time.Time                    // returns the time by which waiting postbacks expire
	Transport       http.RoundTripper                   // by default, connects to public and allowed addresses
}

// A Sender delivers postbacks to partners while its node is the leader. It implements
// [prometheus.Collector].
type Sender struct {
	Options
	client http.Client

	calls       *prometheus.CounterVec
	waitingDesc *prometheus.Desc
	refusedDesc *prometheus.Desc
}

// New returns a Sender. Call [Sender.Run] to start delivery.
func New(o Options) *Sender {
	dialer := &outbound.Dialer{Allowed: func() []netip.Prefix {
		settings := o.Store.Settings()
		return settings.Networks()
	}}
	if o.Transport == nil {
		o.Transport = &http.Transport{
			DialContext: dialer.DialContext, MaxIdleConnsPerHost: maxConcurrentCalls, IdleConnTimeout: time.Minute, MaxResponseHeaderBytes: 64 << 10,
		}
	}
	return &Sender{
		Options: o,
		client: http.Client{
			Timeout:       callTimeout,
			Transport:     o.Transport,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
		calls: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "turnout_partner_calls_total", Help: "Postbacks from this node to partners, by result: sent, failed (retried) or refused.",
		}, []string{"result"}),
		waitingDesc: prometheus.NewDesc("turnout_partner_postbacks_waiting", "Postbacks waiting to be sent to partners, on all nodes.", nil, nil),
		refusedDesc: prometheus.NewDesc("turnout_partner_postbacks_refused", "Postbacks that partners refused or that were given up, and that were not resent, on all nodes.", nil, nil),
	}
}

// Run delivers postbacks whenever this node is the leader. It returns nil when ctx is done.
func (s *Sender) Run(ctx context.Context) error {
	for {
		if s.IsLeader() {
			s.runAsLeader(ctx)
		}
		if !retry.Sleep(ctx, leaderPollInterval) {
			return nil
		}
	}
}

// leaderPollInterval is how often a Sender checks whether its node is the leader.
const leaderPollInterval = 100 * time.Millisecond

// runAsLeader runs the router, the dispatcher and the reporter until ctx is done or this node loses
// leadership.
func (s *Sender) runAsLeader(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	var jobs sync.WaitGroup
	defer jobs.Wait()
	defer cancel()
	r := &reporter{sender: s, wakeup: make(chan struct{}, 1), problems: map[string]string{}}
	jobs.Go(func() { r.run(ctx) })
	jobs.Go(func() { (&router{Sender: s, deferred: map[string]int{}}).run(ctx) })
	jobs.Go(func() { newDispatcher(s, r).run(ctx) })
	for s.IsLeader() {
		if !retry.Sleep(ctx, leaderPollInterval) {
			return
		}
	}
}

// A reporter replicates delivery outcomes and partner problems in batches.
type reporter struct {
	sender *Sender
	wakeup chan struct{}

	mu       sync.Mutex // guards outcomes and problems
	outcomes []partners.Outcome
	problems map[string]string
}

const (
	reportInterval = 50 * time.Millisecond
	retryInterval  = time.Second
)

func (r *reporter) addOutcome(p partners.Outcome) {
	r.mu.Lock()
	r.outcomes = append(r.outcomes, p)
	r.mu.Unlock()
	r.wake()
}

// setProblem records why postbacks to a partner are failing. An empty problem clears the record.
func (r *reporter) setProblem(partner, problem string) {
	r.mu.Lock()
	r.problems[partner] = problem
	r.mu.Unlock()
	r.wake()
}

func (r *reporter) wake() {
	select {
	case r.wakeup <- struct{}{}:
	default:
	}
}

func (r *reporter) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.wakeup:
		}
		r.mu.Lock()
		list, problems := r.outcomes, r.problems
		r.outcomes, r.problems = nil, map[string]string{}
		r.mu.Unlock()
		// Recording outcomes is idempotent, so a retry is safe.
		for r.sender.Partners.RecordPostbackOutcomes(ctx, list, problems) != nil {
			if !retry.Sleep(ctx, retryInterval) {
				return // the next leader will send these postbacks again
			}
		}
		if !retry.Sleep(ctx, reportInterval) {
			return
		}
	}
}

// Problems returns alerts about the partners that are failing, and about the postbacks that were
// refused or lost in the last 24 hours.
func (s *Sender) Problems() (failing, refused []api.Alert) {
	counts, err := s.Partners.PostbackCounts()
	if err != nil {
		return nil, nil // the store reports its own errors
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		c := counts[name]
		if name == "" {
			if time.Since(c.RefusedAt) < refusalWarningPeriod {
				refused = append(refused, api.Alert{Message: "partners were not notified of some conversions, because their clicks are unknown", Action: "see turnout partners"})
			}
			continue
		}
		if c.Problem != "" && time.Since(c.Since) > problemWarningDelay {
			problem := partners.WithoutBody(c.Problem) // The body may echo the URL, including its secrets.
			message := fmt.Sprintf("partner %s has received no postbacks since %s, and has %d waiting: %s", name, c.Since.Format(time.DateTime), c.Waiting, problem)
			failing = append(failing, api.Alert{Subject: name, Since: c.Since, Message: message, Action: "see turnout partners"})
		}
		if time.Since(c.RefusedAt) < refusalWarningPeriod {
			message := fmt.Sprintf("postbacks to partner %s were refused in the last %d hours", name, refusalWarningPeriod/time.Hour)
			refused = append(refused, api.Alert{Subject: name, Message: message, Action: "see turnout partners refused " + name})
		}
	}
	return failing, refused
}

const (
	problemWarningDelay  = time.Minute
	refusalWarningPeriod = 24 * time.Hour
)

// Describe implements [prometheus.Collector].
func (s *Sender) Describe(ch chan<- *prometheus.Desc) {
	s.calls.Describe(ch)
	ch <- s.waitingDesc
	ch <- s.refusedDesc
}

// Collect implements [prometheus.Collector].
func (s *Sender) Collect(ch chan<- prometheus.Metric) {
	s.calls.Collect(ch)
	counts, err := s.Partners.PostbackCounts()
	if err != nil {
		ch <- prometheus.NewInvalidMetric(s.waitingDesc, err)
		return
	}
	var waiting, refused uint64
	for _, c := range counts {
		waiting += c.Waiting
		refused += c.Refused
	}
	ch <- prometheus.MustNewConstMetric(s.waitingDesc, prometheus.GaugeValue, float64(waiting))
	ch <- prometheus.MustNewConstMetric(s.refusedDesc, prometheus.GaugeValue, float64(refused))
}
