package alerts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"turnout/api"
	"turnout/internal/retry"
	"turnout/node/alerts/webhook"
)

const (
	// An alert that comes back within relapseWindow of its end must be absent four times as long
	// as before to end again, up to maxLinger. This keeps a flapping problem from filling a channel.
	defaultLinger = time.Minute
	relapseWindow = 2 * time.Hour
	maxLinger     = time.Hour

	maxRetryDelay = 5 * time.Minute

	// stopTimeout limits how long a stopping node waits for a post and for the exchange after it.
	// Canceling them at once would make the next sender repeat the message.
	stopTimeout = 2 * time.Second
	// saveTimeout limits how long a hanging disk can delay posting.
	saveTimeout = time.Second
)

const webhookFailing = "TurnoutWebhookFailing"

// A notifier holds the state of posting that is not shared with other nodes.
type notifier struct {
	absentSince map[key]time.Time // when the condition of each open alert was first found absent
	failures    int               // consecutive failed posts
	retryAt     time.Time
	failedURL   string // encrypted URL at which the posts failed

	saving atomic.Bool
	saved  []entry // contents of the journal's file; guarded by saving
}

var errNoWebhook = errors.New("there is no webhook; set one with: turnout alerts webhook URL")

// webhook returns the URL and the format of the webhook.
func (m *Monitor) webhook() (url, format string, err error) {
	settings := m.opts.Settings()
	if settings.Webhook == "" {
		return "", "", errNoWebhook
	}
	if url, err = m.opts.Decrypt(settings.Webhook); err != nil {
		return "", "", fmt.Errorf("its URL can't be decrypted, as after restoring a backup, so set it again: %w", err)
	}
	return url, cmp.Or(settings.Format, webhook.FormatOf(url)), nil
}

// webhookProblems is the probe of the condition webhookFailing.
func (m *Monitor) webhookProblems() []api.Alert {
	m.mu.Lock()
	defer m.mu.Unlock()
	return alertIf(m.postErr != nil, "node %s can't post alerts to the webhook: %v", m.opts.NodeID, m.postErr)
}

func (m *Monitor) setPostError(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil && m.postErr == nil {
		m.opts.Logger.Error("can't post alerts to the webhook; retrying", "error", err)
	}
	m.postErr = err
}

// TestWebhook posts a test message.
func (m *Monitor) TestWebhook(ctx context.Context) api.WebhookTestResult {
	url, format, err := m.webhook()
	if err == nil {
		err = m.opts.Post(ctx, url, format, m.message([]webhook.Event{{Status: webhook.Test, Alert: api.Alert{
			Name: "TurnoutTest", Title: "The webhook works", Severity: api.SeverityInfo, Since: time.Now().UTC().Truncate(time.Second),
			Message: "this is a test message, and nothing is wrong",
		}}}))
	}
	if err != nil {
		return api.WebhookTestResult{Format: format, Error: err.Error()}
	}
	return api.WebhookTestResult{Delivered: true, Format: format}
}

func (m *Monitor) message(events []webhook.Event) *webhook.Message {
	return &webhook.Message{Cluster: m.opts.Health.Cluster().ID, Sender: m.opts.NodeID, Alerts: events}
}

// notify updates the journal and posts its changes, if this node is the sender.
func (m *Monitor) notify(ctx context.Context) {
	c := m.opts.Health.Cluster()
	findings := m.findings(&c) // All nodes track the problems' ages, to be ready to take over.
	url, format, err := m.webhook()
	if err != nil || !m.isSender(&c) {
		m.absentSince = nil
		m.failures = 0
		m.retryAt = time.Time{}
		if errors.Is(err, errNoWebhook) {
			m.mu.Lock()
			clear(m.journal)
			m.mu.Unlock()
		}
		// A follower may simply not have fetched a new key yet.
		if errors.Is(err, errNoWebhook) || c.Leader != m.opts.NodeID {
			err = nil
		}
		m.setPostError(err)
		return
	}
	now, encryptedURL := time.Now(), m.opts.Settings().Webhook
	unposted := m.reconcile(&c, findings, now)
	if len(unposted) == 0 {
		m.failures, m.retryAt = 0, time.Time{}
		m.setPostError(nil)
		return
	}
	if now.Before(m.retryAt) && encryptedURL == m.failedURL {
		return
	}
	err = m.post(ctx, url, format, unposted[:min(len(unposted), webhook.MaxEvents)])
	m.setPostError(err)
	if err == nil {
		m.failures, m.retryAt = 0, time.Time{}
		return
	}
	delay := retry.Backoff(interval, maxRetryDelay, m.failures)
	if refusal, ok := errors.AsType[*webhook.StatusError](err); ok {
		delay = max(delay, min(refusal.RetryAfter, time.Hour))
	}
	m.failures++
	m.retryAt = time.Now().Add(delay)
	m.failedURL = encryptedURL
}

// isSender reports whether this node outranks all reachable members that can post. A node that is
// not the leader also defers to a leader that is up but missed the last exchange.
func (m *Monitor) isSender(c *api.Cluster) bool {
	if m.opts.Health.Removed() != nil {
		return false
	}
	rank := func(node, leader string) int {
		switch leader {
		case node:
			return 0
		case "":
			return 2
		}
		return 1
	}
	own := rank(m.opts.NodeID, c.Leader)
	m.mu.Lock()
	defer m.mu.Unlock()
	if own == 1 && m.reports[c.Leader] == nil {
		return false
	}
	for node, r := range m.reports {
		if r.CanPost && cmp.Or(cmp.Compare(rank(node, r.Leader), own), cmp.Compare(node, m.opts.NodeID)) < 0 {
			return false
		}
	}
	return true
}

// canJudge reports whether this node knows if the problem of a exists. The caller must hold m.mu.
func (m *Monitor) canJudge(c *api.Cluster, a *api.Alert) bool {
	hasChecked := func(node string) bool {
		if node == m.opts.NodeID {
			return m.checked
		}
		return m.reports[node] != nil && m.reports[node].Checked
	}
	switch kind := condition(a.Name); {
	case kind.ClusterWide:
		return hasChecked(c.Leader)
	case kind.NeedsLeader:
		return c.Leader != ""
	case a.Node == "":
		return true
	}
	isMember := slices.ContainsFunc(c.Nodes, func(n api.Node) bool { return n.ID == a.Node })
	return hasChecked(a.Node) || !isMember && c.Leader != ""
}

// reconcile records in the journal which alerts have started and ended. It returns the entries
// whose status has not been posted yet.
func (m *Monitor) reconcile(c *api.Cluster, findings []finding, now time.Time) (unposted []entry) {
	muted := m.opts.Settings().Mute
	m.mu.Lock()
	defer m.mu.Unlock()
	present := map[key]bool{}
	for _, f := range findings {
		present[keyOf(&f.Alert)] = true
		if f.Due && !f.Muted && f.Name != webhookFailing && m.canJudge(c, &f.Alert) {
			m.journal.start(f.Alert, now)
		}
	}
	absentSince := map[key]time.Time{}
	for _, e := range m.journal.entries() {
		k := keyOf(&e.Alert)
		switch {
		case slices.Contains(muted, k.name):
			if e.Posted != webhook.Resolved {
				e.Ended, e.Posted = now.UTC(), webhook.Resolved
				m.journal.update(e, now)
			}
		case e.Ended.IsZero() && !present[k] && m.canJudge(c, &e.Alert):
			absentSince[k] = cmp.Or(m.absentSince[k], now)
			linger := retry.Backoff(cmp.Or(condition(k.name).Linger, defaultLinger), maxLinger, 2*e.Relapses)
			if now.Sub(absentSince[k]) >= linger {
				e.Ended = absentSince[k].UTC().Truncate(time.Second)
				m.journal.update(e, now)
			}
		}
		if e.Posted != e.status() {
			unposted = append(unposted, e)
		}
	}
	m.absentSince = absentSince
	return unposted
}

// start records that a has started, unless it is open already.
func (j journal) start(a api.Alert, now time.Time) {
	e, known := j[keyOf(&a)]
	switch {
	case !known:
		j.prune(now, maxEntries-1)
		if len(j) < maxEntries {
			j.update(entry{Alert: a}, now)
		}
	case e.Ended.IsZero():
	case e.Posted != webhook.Resolved: // The end was never posted, so the alert simply continues.
		e.Ended = time.Time{}
		j.update(e, now)
	case a.Since.Sub(e.Ended) < relapseWindow:
		j.update(entry{Alert: a, Relapses: e.Relapses + 1}, now)
	default:
		j.update(entry{Alert: a}, now)
	}
}

// post sends the entries in one message. If that succeeds, it records them as posted on all
// reachable nodes.
func (m *Monitor) post(ctx context.Context, url, format string, entries []entry) error {
	postCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(stopTimeout, cancel) })()

	events := make([]webhook.Event, len(entries))
	for i, e := range entries {
		events[i] = webhook.Event{Status: e.status(), Alert: e.Alert, Ended: e.Ended}
	}
	if err := m.opts.Post(postCtx, url, format, m.message(events)); err != nil {
		return err
	}
	m.mu.Lock()
	for _, e := range entries {
		e.Posted = e.status()
		m.journal.update(e, time.Now())
	}
	req := request{Journal: m.journal.entries()}
	m.mu.Unlock()
	m.saveJournal()
	m.exchange(postCtx, req)
	return nil
}

// saveJournal writes the journal to its file if it has changed. It waits up to saveTimeout.
func (m *Monitor) saveJournal() {
	if m.saving.Swap(true) {
		return
	}
	m.mu.Lock()
	entries := m.journal.entries()
	m.mu.Unlock()
	if slices.EqualFunc(entries, m.saved, func(a, b entry) bool { return a.Version == b.Version }) {
		m.saving.Store(false)
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer m.saving.Store(false)
		// After an error, the journal is still in memory and on the other nodes, and the next round
		// tries again. The disk's problems have alerts of their own.
		if writeJournal(m.opts.JournalFile, entries) == nil {
			m.saved = entries
		}
	}()
	waitFor(context.Background(), done, saveTimeout)
}
