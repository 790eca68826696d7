package leases

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestNoLimitIsNotCounted(t *testing.T) {
	b := New()
	if !b.Take(7, 0, 0) {
		t.Error("a link without a limit was refused")
	}
	if b.Take(7, 5, 0) {
		t.Error("a limit that nobody has leased clicks of was not refused")
	}
}

// Every node leases clicks of a new limit promptly, without first refusing a visitor.
func TestNewLimitIsLeasedPromptly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(3)
		c.run(t)
		c.setLimit(1, 9000)
		advance(requestDelay + 2*minReportGap)
		for i, p := range c.nodes {
			if left := p.manager.Left(1, 1<<40); left == 0 || left > 9000/idleDivisor {
				t.Errorf("node %d holds %d clicks, want some, but only what one without visitors needs", i, left)
			}
		}
		if c.statements() != 3 {
			t.Errorf("%d statements, want one per node", c.statements())
		}
	})
}

// After Await, the node that created a limit can serve a click, unless other nodes have already
// leased all clicks.
func TestAwait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(3)
		c.run(t)
		for link := range uint64(20) {
			c.setLimit(link+1, 1)
			if link%2 == 1 {
				advance(requestDelay + minReportGap/2) // Let the other nodes request first.
			}
			start := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			c.nodes[link%3].manager.Await(ctx)
			cancel()
			if took := time.Since(start); took > 150*time.Millisecond {
				t.Errorf("limit %d: waited for %v", link, took)
			}
			if link%2 == 0 && c.nodes[link%3].use(link+1, 2) != 1 {
				t.Errorf("limit %d: want 1 click at once", link)
			}
		}
		c.nodes[0].setPartitioned(true)
		c.nodes[0].manager.Set(Account{Link: 100})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		start := time.Now()
		c.nodes[0].manager.Await(ctx)
		if took := time.Since(start); took != time.Second {
			t.Errorf("cut off, waited for %v, want 1 s", took)
		}
	})
}

// Await also waits for a lease when a limit is removed and then set again.
func TestAwaitRestoredLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(3)
		c.delay = 5 * time.Millisecond
		c.run(t)
		c.setLimit(1, 30)
		p := c.nodes[0]
		p.manager.Await(t.Context())
		used := p.use(1, 1)
		c.setLimit(1, 0)
		advance(2 * sweepInterval)
		c.setLimit(1, 30)
		start := time.Now()
		p.manager.Await(t.Context())
		if took := time.Since(start); used != 1 || p.use(1, 1) != 1 || took > 150*time.Millisecond {
			t.Errorf("there is no click after %v, or was none before", took)
		}
	})
}

// Await also waits for a new lease when a limit is lowered below the leased clicks.
func TestAwaitLoweredLimit(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(nodes)
			c.delay = 5 * time.Millisecond
			c.run(t)
			c.setLimit(1, 100)
			p := c.nodes[0]
			p.manager.Await(t.Context())
			p.use(1, 1)
			advance(2 * reportInterval)
			leased := p.manager.Left(1, 100)
			for _, to := range []struct{ max, left uint64 }{{10, 1}, {2, 0}} {
				c.setLimit(1, to.max)
				start := time.Now()
				p.manager.Await(t.Context())
				took := time.Since(start)
				synctest.Wait() // Let the old lease be returned.
				if got := p.use(1, 1); got != int(to.left) || took > 150*time.Millisecond || leased < 10 {
					t.Errorf("%d nodes, lowered to %d with %d leased: %d clicks after %v, want %d", nodes, to.max, leased, got, took, to.left)
				}
			}
		})
	}
}

// Exactly the allowed number of clicks is served, even if all visitors arrive at one node.
func TestLastClicksGoWhereVisitorsAre(t *testing.T) {
	for _, max := range []uint64{1, 2, 5, 50, 3000} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(3)
			c.run(t)
			c.setLimit(1, max)
			used := 0
			for start := time.Now(); time.Since(start) < 20*time.Second; advance(10 * time.Millisecond) {
				used += c.nodes[2].use(1, 20)
			}
			if uint64(used) != max {
				t.Errorf("%d of %d clicks got through", used, max)
			}
			before := c.statements()
			for start := time.Now(); time.Since(start) < time.Minute; advance(10 * time.Millisecond) {
				c.nodes[2].use(1, 1)
			}
			if c.statements() != before {
				t.Errorf("of %d, all used, there were %d statements more in a minute", max, c.statements()-before)
			}
		})
	}
}

// The number of statements does not grow with the number of clicks.
func TestStatementsAreFew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(3)
		c.run(t)
		c.setLimit(1, 10_000_000)
		advance(time.Second)
		used := 0
		for start := time.Now(); time.Since(start) < 10*time.Second; advance(time.Millisecond) {
			used += c.nodes[0].use(1, 20)
		}
		if used != 200_000 {
			t.Errorf("%d clicks at 20,000 a second, want all", used)
		}
		if c.statements() > 150 {
			t.Errorf("%d statements in 10 s", c.statements())
		}
		advance(10 * time.Second)
		if left := c.nodes[0].manager.Left(1, 1<<40); left > 2*10_000_000/idleDivisor {
			t.Errorf("idle, the node still holds %d clicks", left)
		}
	})
}

func TestCutOffNodeStopsAndComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(2)
		c.run(t)
		c.setLimit(1, 4000)
		advance(time.Second)
		c.nodes[0].setPartitioned(true)
		held := c.nodes[0].leased(1)
		if n := c.nodes[0].use(1, 4000); uint64(n) != held || n == 0 {
			t.Errorf("cut off, a node used %d clicks, want the %d that it held", n, held)
		}
		c.nodes[0].setPartitioned(false)
		advance(2 * maxRetryDelay)
		if got := c.nodes[0].lastReport(1).Used; got != held {
			t.Errorf("it stated %d clicks, want %d", got, held)
		}
		if c.nodes[0].use(1, minHotTarget) != minHotTarget {
			t.Error("it has no new lease")
		}
	})
}

func TestUnhealthyNodeReturnsLeases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(2)
		c.run(t)
		c.setLimit(1, 4000)
		advance(time.Second)
		c.nodes[0].use(1, 10)
		c.nodes[0].failLog(errPartitioned)
		advance(2 * reportInterval)
		if n := c.nodes[0].use(1, 10); n != 0 {
			t.Errorf("a node that can't keep clicks used %d", n)
		}
		if got := c.nodes[0].lastReport(1); got.Used != 10 || got.Returned != c.nodes[0].leased(1)-10 {
			t.Errorf("it stated %+v, want all returned but the 10 it used", got)
		}
		c.nodes[0].failLog(nil)
		advance(2 * sweepInterval)
		if n := c.nodes[0].use(1, 10); n != 10 {
			t.Errorf("well again, it used %d clicks, want 10", n)
		}
	})
}

// A single unlogged click suspends the node, since later clicks may be lost too.
func TestUnloggedClick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(2)
		c.run(t)
		c.setLimit(1, 4000)
		advance(time.Second)
		p := c.nodes[0]
		p.use(1, 10)
		p.manager.Unlogged(1)
		advance(2 * minReportGap)
		if got := p.lastReport(1); p.manager.Take(1, 1, 0) || got.Used != 10 || got.Returned != p.leased(1)-10 {
			t.Errorf("a node that could not log a click stated %+v, want all returned", got)
		}
		advance(2 * sweepInterval)
		if p.use(1, 10) != 10 {
			t.Error("it has no new lease when its log is well")
		}
	})
}

func TestLoweredLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(3)
		c.run(t)
		c.setLimit(1, 3000)
		advance(time.Second)
		used := c.nodes[0].use(1, 30)
		c.setLimit(1, 100)
		advance(time.Second)
		for range 100 {
			for _, p := range c.nodes {
				used += p.use(1, 10)
			}
			advance(50 * time.Millisecond)
		}
		if used != 100 {
			t.Errorf("lowered to 100, it was used %d times", used)
		}
		c.setLimit(1, 200)
		advance(time.Second)
		for range 100 {
			used += c.nodes[1].use(1, 10)
			advance(50 * time.Millisecond)
		}
		if used != 200 {
			t.Errorf("raised to 200, it was used %d times", used)
		}
	})
}

func TestReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(2)
		c.run(t)
		c.setLimit(1, 4000)
		advance(time.Second)
		c.nodes[0].use(1, 10)
		if err := c.nodes[0].manager.Return(t.Context()); err != nil {
			t.Fatal(err)
		}
		if item := c.nodes[0].lastReport(1); item.Used != 10 || item.Returned != c.nodes[0].leased(1)-10 {
			t.Errorf("it stated %+v, want all returned but 10 used", item)
		}
		if c.nodes[0].manager.Take(1, 1, 0) {
			t.Error("a click was used after all had been returned")
		}
		c.nodes[1].setPartitioned(true)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := c.nodes[1].manager.Return(ctx); err == nil {
			t.Error("returned, although nobody was told")
		}
	})
}

// Leases become void when another process or a restored backup replaces the session.
func TestLostSessionIsVoid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(1)
		c.run(t)
		c.setLimit(1, 4000)
		advance(time.Second)
		p := c.nodes[0]
		var before, after uint64
		c.locked(func() {
			before = p.session
			p.session, p.items, p.granted = 99, map[uint64]Item{}, map[uint64]uint64{}
		})
		p.manager.SetKnownSession(99)
		if p.manager.Take(1, 1, 0) {
			t.Error("a click was used of a lease that is void")
		}
		advance(time.Second)
		c.locked(func() { after = p.session })
		if after == before || after == 99 || p.use(1, 10) != 10 {
			t.Errorf("no new session was begun: %d", after)
		}
	})
}

func TestDropAndLoad(t *testing.T) {
	b := New()
	b.Load(0, []Account{{Link: 1}, {Link: 2}, {Link: 3}})
	b.Drop(2)
	b.Drop(2)
	b.Load(0, []Account{{Link: 3}, {Link: 4}})
	for link, want := range map[uint64]bool{1: false, 2: false, 3: true, 4: true} {
		if got := b.index.Load().find(link) != nil; got != want {
			t.Errorf("limit %d is there: %v, want %v", link, got, want)
		}
	}
}

// Concurrent calls to Take neither lose clicks nor count them twice.
func TestTakeConcurrently(t *testing.T) {
	c := newCluster(3)
	c.run(t)
	const max, links = 5000, 3
	for link := range uint64(links) {
		c.setLimit(link+1, max)
	}
	var used [links]atomic.Int64
	var wg sync.WaitGroup
	for _, p := range c.nodes {
		for link := range links {
			wg.Go(func() {
				deadline := time.Now().Add(30 * time.Second)
				for used[link].Load() < max && time.Now().Before(deadline) {
					used[link].Add(int64(p.use(uint64(link+1), 10)))
				}
			})
		}
	}
	wg.Wait()
	for link := range used {
		if n := used[link].Load(); n != max {
			t.Errorf("limit %d was used %d times, want %d", link+1, n, max)
		}
	}
	for _, p := range c.nodes {
		if err := p.manager.Return(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for link := range uint64(links) {
		var stated uint64
		for _, p := range c.nodes {
			stated += p.lastReport(link + 1).Used
		}
		if stated != max {
			t.Errorf("limit %d: %d uses were stated, want %d", link+1, stated, max)
		}
	}
}

func TestIndex(t *testing.T) {
	x := newIndex(0)
	for n := range uint64(10_000) {
		x = x.with(&lease{link: n + 1})
		if n%3 == 2 {
			x.remove(x.find(n - 1))
		}
	}
	seen := 0
	for l := range x.all() {
		seen++
		if x.find(l.link) != l {
			t.Fatalf("lease %d is not found", l.link)
		}
	}
	if seen != x.live || seen != 10_000-3333 {
		t.Errorf("%d leases, %d counted, want %d", seen, x.live, 10_000-3333)
	}
	if x.find(1) != nil || x.find(20_000) != nil {
		t.Error("a lease that is gone was found")
	}
}
