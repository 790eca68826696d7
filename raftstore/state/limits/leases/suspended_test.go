package leases

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// While a lease must stay empty, refused visitors cause no statements. Afterwards, the remaining
// clicks are served.
func TestVisitorsWithoutClicks(t *testing.T) {
	for name, tt := range map[string]struct {
		limit, used int
		begin, end  func(c *cluster)
		after       int // clicks served from 3 to 6 seconds after end is called
	}{
		"lowered": {
			4000, 200,
			func(c *cluster) { c.setLimit(1, 20) },
			func(c *cluster) { c.setLimit(1, 2000) },
			600,
		},
		"lowered and raised a little": {
			4000, 200,
			func(c *cluster) { c.setLimit(1, 20) },
			func(c *cluster) { c.setLimit(1, 210) },
			0,
		},
		"suspended": {
			4000, 200,
			func(c *cluster) { c.nodes[0].failLog(errPartitioned) },
			func(c *cluster) { c.nodes[0].failLog(nil) },
			600,
		},
		"lowered and suspended": {
			4000, 200,
			func(c *cluster) { c.setLimit(1, 20); c.nodes[0].failLog(errPartitioned) },
			func(c *cluster) { c.setLimit(1, 4000); advance(2 * sweepInterval); c.nodes[0].failLog(nil) },
			600,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(2)
				c.run(t)
				c.setLimit(1, uint64(tt.limit))
				visit := func(visitors int) (used int) {
					for range visitors {
						used += c.nodes[0].use(1, 1)
						time.Sleep(5 * time.Millisecond)
					}
					return used
				}
				used := 0
				for used < tt.used {
					used += visit(1)
				}
				tt.begin(c)
				advance(2 * sweepInterval)
				before := c.statements()
				used += visit(4000)
				if n := c.statements() - before; n > 4 || used != tt.used {
					t.Errorf("there were %d statements and %d clicks while visitors came and got nothing for 20 s", n, used-tt.used)
				}
				advance(2 * sweepInterval) // Pause the visitors, and then resume them.
				visit(1000)
				tt.end(c)
				used += visit(600)
				if after := visit(600); after != tt.after || after == 0 && used != tt.used+10 {
					t.Errorf("when it was over, %d clicks got through, and then %d of 600", used-tt.used, after)
				}
			})
		})
	}
}

// Visitors that were refused during a suspension do not inflate the next lease.
func TestLeaseAfterSuspension(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(2)
		c.run(t)
		c.setLimit(1, 100_000)
		advance(time.Second)
		p := c.nodes[0]
		p.failLog(errPartitioned)
		advance(2 * sweepInterval)
		p.use(1, 1)
		advance(4 * sweepInterval)
		for range 10_000 {
			p.use(1, 1)
			advance(10 * time.Millisecond)
		}
		p.failLog(nil)
		held := uint64(0)
		for range 300 {
			p.use(1, 1)
			held = max(held, p.manager.Left(1, 1<<40))
			advance(10 * time.Millisecond)
		}
		if held == 0 || held > 2000 {
			t.Errorf("well again, a node with 100 visitors a second held %d clicks", held)
		}
	})
}

// Await returns immediately for a lease that must stay empty, and causes no ongoing statements.
func TestAwaitWithoutClicks(t *testing.T) {
	for name, begin := range map[string]func(c *cluster){
		"suspended":  func(c *cluster) { c.nodes[0].failLog(errPartitioned); advance(2 * sweepInterval); c.setLimit(1, 10) },
		"taken away": func(c *cluster) { c.nodes[0].manager.Set(Account{Link: 1, Revoked: true}) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(2)
				c.run(t)
				begin(c)
				before, p := c.statements(), c.nodes[0]
				start := time.Now()
				p.manager.Await(t.Context())
				if took := time.Since(start); took > 0 {
					t.Errorf("waited for %v", took)
				}
				advance(10 * time.Second)
				if n := c.statements() - before; n > 4 {
					t.Errorf("there were %d statements in 10 s", n)
				}
				p.failLog(nil)
				c.setLimit(1, 10)
				advance(2 * sweepInterval)
				if item := p.lastReport(1); item.Want == 0 || item.Need != 0 {
					t.Errorf("when it was over, %+v was stated, want no need: nobody waits", item)
				}
			})
		})
	}
}

// Return completes even while visitors keep arriving.
func TestReturnAmongVisitors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(2)
		c.delay = 5 * time.Millisecond
		c.run(t)
		c.setLimit(1, 4000)
		advance(time.Second)
		p := c.nodes[0]
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		var visitors sync.WaitGroup
		visitors.Go(func() {
			for ctx.Err() == nil {
				p.use(1, 1)
				time.Sleep(time.Millisecond)
			}
		})
		if err := p.manager.Return(ctx); err != nil {
			t.Errorf("leases were not returned: %v", err)
		}
		cancel()
		visitors.Wait()
	})
}

// When clicks become obtainable again, the node requests them, and later refusals trigger reports
// again.
func TestRequestsResume(t *testing.T) {
	for name, none := range map[string]Account{
		"revoked":           {Link: 1, Revoked: true},
		"spent":             {Link: 1, Exhausted: true},
		"revoked and spent": {Link: 1, Revoked: true, Exhausted: true},
	} {
		b := New()
		collect := func() int {
			s, leases := b.collect(true)
			b.handleOutcome(&s, leases, nil, nil)
			return len(leases)
		}
		b.SetKnownSession(b.session)
		b.Set(Account{Link: 1})
		b.Set(none)
		for b.Take(1, 1, 0); collect() > 0; b.Take(1, 1, 0) {
		}
		for len(b.hot) > 0 {
			b.sweep()
		}
		b.Set(Account{Link: 1})
		if collect() != 1 {
			t.Errorf("%s: nothing was stated when it was over", name)
		}
		b.sweep()
		if b.Take(1, 1, 0) || collect() != 1 {
			t.Errorf("%s: a visitor who was turned away later was not heeded", name)
		}
	}
}

// A suspended node can still return its leases after a call to Await.
func TestReturnAfterAwait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(2)
		c.run(t)
		c.nodes[0].failLog(errPartitioned)
		advance(2 * sweepInterval)
		c.setLimit(1, 10)
		c.nodes[0].manager.Await(t.Context())
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := c.nodes[0].manager.Return(ctx); err != nil {
			t.Errorf("leases were not returned: %v", err)
		}
	})
}
