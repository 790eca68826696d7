package alerts

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"turnout/api"
)

const (
	exchangeTimeout = 3 * time.Second
	// maxExchangeBytes limits requests and reports. The limits on findings and on the journal keep
	// them far smaller.
	maxExchangeBytes = 8 << 20
)

// A report is a node's response to the other nodes.
type report struct {
	Findings []finding    `json:"findings"`
	Checked  bool         `json:"checked"` // false until Findings is complete for the first time
	Load     api.NodeLoad `json:"load"`
	Leader   string       `json:"leader"`
	CanPost  bool         `json:"can_post"` // the node has the webhook's URL
	Journal  []entry      `json:"journal"`
}

// A request asks for a node's report, and may bring it the caller's journal.
type request struct {
	Journal []entry `json:"journal,omitempty"`
}

// exchange sends req to all other members, and replaces their reports with the responses.
func (m *Monitor) exchange(ctx context.Context, req request) {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	nodes := m.opts.Health.Cluster().Nodes
	responses := make([]*report, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		if n.ID != m.opts.NodeID && n.State != "unreachable" {
			// A member that fails, or that runs a version without alerts, is listed as missing.
			wg.Go(func() { responses[i], _ = m.fetchReport(ctx, n.ID, req) })
		}
	}
	wg.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reports = map[string]*report{}
	for i, r := range responses {
		if r != nil {
			m.journal.merge(r.Journal, time.Now())
			m.reports[nodes[i].ID], r.Journal = r, nil
		}
	}
}

func (m *Monitor) fetchReport(ctx context.Context, node string, req request) (*report, error) {
	body, err := json.Marshal(req)
	if err != nil {
		return nil, err
	}
	res, err := m.opts.Call(ctx, node, body)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("status %d", res.StatusCode)
	}
	if body, err = io.ReadAll(io.LimitReader(res.Body, maxExchangeBytes)); err != nil {
		return nil, err
	}
	r := new(report)
	if err := json.Unmarshal(body, r); err != nil {
		return nil, err
	}
	return r, nil
}

// ServeHTTP responds to another member's request with this node's report.
func (m *Monitor) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(exchangeTimeout)) // if this fails, so does the read
	var req request
	if err := json.NewDecoder(io.LimitReader(r.Body, maxExchangeBytes)).Decode(&req); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	_ = json.NewEncoder(w).Encode(m.respond(req)) // the peer detects a truncated response
}

// respond merges the journal in req, and returns this node's report.
func (m *Monitor) respond(req request) *report {
	c := m.opts.Health.Cluster()
	members := m.membership(&c)
	_, _, err := m.webhook()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.journal.merge(req.Journal, time.Now())
	r := &report{
		Findings: slices.Clone(m.local), Checked: m.checked, Load: m.load, Leader: c.Leader,
		CanPost: err == nil && !m.stopped && members.removed == nil, Journal: m.journal.entries(),
	}
	for _, f := range m.observe(members) {
		if f.Node == m.opts.NodeID {
			r.Findings = append(r.Findings, f)
		}
	}
	return r
}
