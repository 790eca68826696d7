package admin_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"turnout/admin/clicks"
	"turnout/api"
	"turnout/clicklog"
)

// fakeClicks is an in-memory click log in which line n has offset n.
type fakeClicks struct {
	mu    sync.Mutex
	node  string // node ID included in each line, if not empty
	lines []string
	more  chan struct{} // closed when a line is added
	fail  error         // returned by Read after the first line
}

func newFakeClicks(n int) *fakeClicks {
	c := &fakeClicks{more: make(chan struct{})}
	for range n {
		c.add()
	}
	return c
}

func (c *fakeClicks) add() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lines = append(c.lines, c.line(len(c.lines)+1))
	close(c.more)
	c.more = make(chan struct{})
}

// setNode rewrites the lines to include the given node ID.
func (c *fakeClicks) setNode(node string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.node = node
	for i := range c.lines {
		c.lines[i] = c.line(i + 1)
	}
}

func (c *fakeClicks) line(offset int) string {
	if c.node == "" {
		return fmt.Sprintf("{\"offset\":%d}\n", offset)
	}
	return fmt.Sprintf("{\"node\":%q,\"offset\":%d}\n", c.node, offset)
}

// pad lengthens the first line by n bytes.
func (c *fakeClicks) pad(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lines[0] = strings.Repeat(" ", n) + c.lines[0]
}

// Only returns an empty log, because the fake's clicks have no links.
func (c *fakeClicks) Only(func() func([]byte) bool) clicks.Log { return newFakeClicks(0) }

func (c *fakeClicks) Last() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return uint64(len(c.lines))
}

func (c *fakeClicks) linesAfter(after uint64) (lines []string, more chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lines[min(after, uint64(len(c.lines))):], c.more
}

func (c *fakeClicks) Read(_ context.Context, after uint64, limit int, w io.Writer) error {
	lines, _ := c.linesAfter(after)
	for _, line := range lines[:min(limit, len(lines))] {
		if _, err := io.WriteString(w, line); err != nil {
			return err
		}
		if c.fail != nil {
			return c.fail
		}
	}
	return nil
}

func (c *fakeClicks) Tail(ctx context.Context, after uint64, w io.Writer) error {
	for {
		lines, more := c.linesAfter(after)
		for _, line := range lines {
			if _, err := io.WriteString(w, line); err != nil {
				return err
			}
			after++
		}
		select {
		case <-more:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// fakeSinks has a single sink named "warehouse".
type fakeSinks struct {
	mu    sync.Mutex
	calls []string
	state error // if not nil, returned by every operation

	hangs       chan struct{} // if not nil, Redrive closes it and blocks
	redriveTime time.Duration // time limit of the last Redrive
}

func (s *fakeSinks) Sinks() []clicklog.SinkStatus {
	return []clicklog.SinkStatus{{Name: "warehouse", URL: "https://collector.example.com/", State: "running", Acked: 2, Waiting: 1, LagSeconds: 0.5}}
}

func (s *fakeSinks) call(name, what string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if name != "warehouse" {
		return fmt.Errorf("%w: %s", api.ErrUnknownSink, name)
	}
	if s.state != nil {
		return s.state
	}
	s.calls = append(s.calls, what)
	return nil
}

func (s *fakeSinks) Pause(_ context.Context, name string) error  { return s.call(name, "pause") }
func (s *fakeSinks) Resume(_ context.Context, name string) error { return s.call(name, "resume") }

// Redrive blocks until ctx is done if s.hangs is set.
func (s *fakeSinks) Redrive(ctx context.Context, name string) (clicklog.Redriven, error) {
	if end, ok := ctx.Deadline(); ok {
		s.redriveTime = time.Until(end)
	}
	done := clicklog.Redriven{Acked: 5, Dead: 1}
	if s.hangs != nil {
		close(s.hangs)
		<-ctx.Done()
		done.Left, done.Error = 7, ctx.Err().Error()
	}
	return done, s.call(name, "redrive")
}
func (s *fakeSinks) Forget(_ context.Context, name string) (clicklog.SinkStatus, error) {
	at := time.Unix(1764000000, 0).UTC()
	return clicklog.SinkStatus{Name: name, State: "detached", Acked: 3, LastError: "refused", LastErrorAt: &at}, s.call(name, "forget")
}
func (s *fakeSinks) Rewind(_ context.Context, name string, to clicks.Position) error {
	return s.call(name, fmt.Sprintf("rewind %d %s", to.Offset, to.Time.Format(time.RFC3339)))
}
