// Package postbacklog records the postbacks that this node received, along with the responses, and
// lets an operator retry refused postbacks.
//
// The log is best effort. Postbacks are queued in memory and written in the background, so logging
// never delays a response.
package postbacklog

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"turnout/redirect"
	"turnout/redirect/postback"
	"turnout/sales/salesapi"
)

const (
	// flushInterval is how often queued postbacks are written.
	flushInterval = 250 * time.Millisecond

	// maxPending limits the queue. Further postbacks are processed as usual but not logged.
	maxPending = 16 << 10
)

// A Log records the postbacks of one node. It is safe for concurrent use.
type Log struct {
	// Peers must be set before [Log.HandOver] or [Log.Handler] is used.
	Peers Peers

	node    string
	handler redirect.Postbacks
	logger  *slog.Logger
	now     func() time.Time
	dropped prometheus.Counter

	mu     sync.Mutex // guards queue, spare and lastID
	queue  []queuedPostback
	spare  []queuedPostback // previous queue, kept for reuse
	lastID int64            // in Unix microseconds; increases unless the clock is set back

	diskMu sync.Mutex // guards the fields below; acquired before mu
	// Refused postbacks have their own files, so that accepted postbacks cannot evict them.
	refused  segmentLog
	accepted segmentLog
	failing  bool
}

// Open opens the log in dir, creating the directory if necessary. node is this node's ID, handler
// processes retries, and retentionTime returns the time by which postbacks expire.
func Open(dir, node string, handler redirect.Postbacks, retentionTime func() time.Time, logger *slog.Logger) (*Log, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	return &Log{
		node: node, handler: handler, logger: logger, now: time.Now,
		refused:  segmentLog{dir: dir, kind: "refused", retentionTime: retentionTime},
		accepted: segmentLog{dir: dir, kind: "taken", retentionTime: retentionTime},
		dropped: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "turnout_postback_log_dropped_total", Help: "Postbacks that were answered but are missing from the postback log.",
		}),
	}, nil
}

// Add implements [redirect.PostbackLog].
func (l *Log) Add(f *postback.Form, p *redirect.Postback, a *redirect.PostbackResponse) {
	l.add(queuedPostback{form: f, p: *p, response: *a})
}

func (l *Log) add(r queuedPostback) (id int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// The ID is also the postback's time, so it must follow a clock that is corrected.
	now := l.now().UnixMicro()
	l.lastID++
	if l.lastID < now || l.lastID > now+time.Minute.Microseconds() {
		l.lastID = now
	}
	r.id = l.lastID
	if len(l.queue) >= maxPending {
		l.dropped.Inc()
		return r.id
	}
	l.queue = append(l.queue, r)
	return r.id
}

// Run writes queued postbacks until ctx is done, then flushes the queue and closes the files. It
// always returns nil.
func (l *Log) Run(ctx context.Context) error {
	t := time.NewTicker(flushInterval)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			l.flush()
		case <-ctx.Done():
			l.flush()
			l.diskMu.Lock()
			defer l.diskMu.Unlock()
			_, _ = l.refused.close(), l.accepted.close() // the files are unbuffered, so closing cannot lose data
			return nil
		}
	}
}

// flush writes the queued postbacks to disk. If that fails, they are counted as dropped.
func (l *Log) flush() {
	l.diskMu.Lock()
	defer l.diskMu.Unlock()
	l.mu.Lock()
	queue := l.queue
	l.queue, l.spare = l.spare, nil
	l.mu.Unlock()
	var refused, accepted []byte
	for i := range queue {
		v := l.newRecord(&queue[i])
		if v.Result == salesapi.PostbackRefused {
			refused = v.appendJSON(refused)
			continue
		}
		if v.RetryOf != "" {
			refused = (&record{Done: v.RetryOf}).appendJSON(refused)
		}
		accepted = v.appendJSON(accepted)
	}
	clear(queue)
	l.mu.Lock()
	l.spare = queue[:0]
	l.mu.Unlock()
	now := l.now()
	err := l.refused.append(refused, now)
	if acceptedErr := l.accepted.append(accepted, now); err == nil {
		err = acceptedErr
	}
	if err != nil {
		l.dropped.Add(float64(len(queue)))
	}
	if (err != nil) != l.failing && len(queue) > 0 {
		if l.failing = err != nil; l.failing {
			l.logger.Warn("postbacks can't be logged; they are answered as usual", "error", err)
		} else {
			l.logger.Info("postbacks are logged again")
		}
	}
}

// List returns up to f.Limit postbacks that match f, newest first.
func (l *Log) List(f salesapi.PostbackFilter) (list []salesapi.PostbackRecord, err error) {
	l.flush()
	oldest := l.now().Add(-retention)
	if f.Since.After(oldest) {
		oldest = f.Since
	}
	for _, from := range []*segmentLog{&l.refused, &l.accepted} {
		if f.Result != "" && (f.Result == salesapi.PostbackRefused) != (from == &l.refused) {
			continue
		}
		err := scanRecords(from, oldest, f.Limit, f.ClickID, func(v *record, retried bool) bool {
			if timeOf(v.ID).Before(oldest) || f.Result != "" && v.Result != f.Result {
				return false
			}
			p := v.toAPI(l.node, retried)
			if (f.ClickID == "" || p.ClickID == f.ClickID) && (f.Match == nil || f.Match(&p)) {
				list = append(list, p)
				return true
			}
			return false
		})
		if err != nil {
			return nil, err
		}
	}
	slices.SortStableFunc(list, func(a, b salesapi.PostbackRecord) int { return b.Time.Compare(a.Time) })
	return list[:min(len(list), f.Limit)], nil
}

// scanRecords is like [segmentLog.scanBackward] for decoded records. It skips the lines that do not
// contain id, the ID of a click or a postback. This is only a substring search, so fn must still
// check for an exact match.
func scanRecords(from *segmentLog, since time.Time, limit int, id string, fn func(v *record, retried bool) bool) error {
	done := map[string]bool{}
	lower, upper := []byte(id), []byte(strings.ToUpper(id))
	return from.scanBackward(since, limit, func(text []byte) bool {
		isMarker := bytes.Contains(text, []byte(`"done":`))
		if !isMarker && !bytes.Contains(text, lower) && !bytes.Contains(text, upper) {
			return false // skip the cost of decoding
		}
		var v record
		if json.Unmarshal(text, &v) != nil {
			return false // the line was truncated by a crash
		}
		if v.Done != "" {
			done[v.Done] = true
			return false
		}
		return fn(&v, done[v.ID])
	})
}

// Retry processes a refused postback again, as if its sender had repeated it, and returns the
// record of the new attempt. It fails if the postback is unknown, was already accepted or was not
// stored completely.
func (l *Log) Retry(id string) (salesapi.PostbackRecord, error) {
	l.flush()
	var found *record
	accepted := false
	err := scanRecords(&l.refused, time.Time{}, 1, id, func(v *record, retried bool) bool {
		if v.ID == id {
			found, accepted = v, retried
		}
		return v.ID == id
	})
	switch {
	case err != nil:
		return salesapi.PostbackRecord{}, err
	case found == nil:
		return salesapi.PostbackRecord{}, fmt.Errorf("%w: node %s has no refused postback %q from the last 30 days", salesapi.ErrNotRetryable, l.node, id)
	case accepted:
		return salesapi.PostbackRecord{}, fmt.Errorf("%w: %s was already accepted", salesapi.ErrNotRetryable, id)
	case found.Query == "":
		return salesapi.PostbackRecord{}, fmt.Errorf("%w: %s is incomplete; ask the sender to report it again", salesapi.ErrNotRetryable, id)
	}
	form, report, err := found.parse()
	r := queuedPostback{form: form, p: redirect.ReportedPostback(&report), retryOf: found.ID}
	r.p.Client, _ = netip.ParseAddr(found.Client)
	r.p.Relayed, r.p.Token = found.Relayed, found.Token
	if hash, decodeErr := hex.DecodeString(found.TokenHash); decodeErr == nil {
		copy(r.p.TokenHash[:], hash)
	}
	if err != nil {
		r.response = redirect.BadParameter(err)
	} else {
		r.response = l.handler.Postback(&r.p)
		r.response.Parameter = form.Name(r.response.Parameter)
	}
	r.id = l.add(r)
	return l.newRecord(&r).toAPI(l.node, false), nil
}

// Describe implements [prometheus.Collector].
func (l *Log) Describe(ch chan<- *prometheus.Desc) { l.dropped.Describe(ch) }

// Collect implements [prometheus.Collector].
func (l *Log) Collect(ch chan<- prometheus.Metric) { l.dropped.Collect(ch) }
