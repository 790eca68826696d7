package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"turnout/scripts/torture/client"
	"turnout/scripts/torture/cluster"
	"turnout/scripts/torture/history"
	"turnout/scripts/torture/world"
)

// This file implements the random starts of -starts.

// maxChaos limits the time for which a start is disturbed. It covers founding, joining and
// promotion.
const maxChaos = 7 * time.Second

// declaredStats counts what happened in a run with -starts.
type declaredStats struct{ starts, kills, cuts atomic.Int64 }

// runDeclared runs the random starts, several at a time. It then wipes nodes of the last cluster.
func (t *torture) runDeclared(ctx context.Context) (err error) {
	if t.cluster, err = t.declare(t.world, t.dir); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, t.cluster.Close()) }()
	var wg sync.WaitGroup
	var failed atomic.Bool
	running := make(chan struct{}, max(t.o.parallel, 1))
	for n := 1; n <= t.o.starts; n++ {
		running <- struct{}{}
		if ctx.Err() != nil || failed.Load() && !t.o.keepGoing {
			break
		}
		wg.Go(func() {
			defer func() { <-running }()
			if err := t.runStart(ctx, n); err != nil && ctx.Err() == nil {
				failed.Store(true)
				t.logf("  VIOLATION in start %d: %v", n, err)
				t.stats.addViolations(fmt.Sprintf("start %d: %v", n, err))
			}
		})
	}
	wg.Wait()
	if ctx.Err() != nil || failed.Load() {
		return ctx.Err()
	}
	return t.runWipes(ctx)
}

func (t *torture) declare(w *world.World, dir string) (*cluster.Cluster, error) {
	return cluster.Declare(cluster.Options{World: w, Program: t.o.turnout, Dir: dir, Voters: t.o.voters})
}

// runStart runs start number n. The last one uses t.cluster, and the others have their own hosts.
func (t *torture) runStart(ctx context.Context, n int) (err error) {
	w, c := t.world, t.cluster
	if n < t.o.starts {
		dir := filepath.Join(t.dir, fmt.Sprint(n))
		if err := os.Mkdir(dir, 0o700); err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		w = world.New()
		defer w.Close()
		if c, err = t.declare(w, dir); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, c.Close()) }()
	}
	began := time.Now()
	if err := errors.Join(t.disturbStart(ctx, w, c, rand.New(rand.NewPCG(t.o.seed, uint64(n)))), checkStart(ctx, c)); err != nil {
		t.saveLogs(fmt.Sprintf("start%d", n), c)
		return err
	}
	t.declared.starts.Add(1)
	t.logf("start %d: one cluster after %.1f s", n, time.Since(began).Seconds())
	return nil
}

// disturbStart starts the nodes in random order or all at once, while it kills them and cuts their
// connections at random. When it returns, all nodes run and the network is healed.
func (t *torture) disturbStart(ctx context.Context, w *world.World, c *cluster.Cluster, r *rand.Rand) error {
	duration, atOnce := time.Duration(r.Int64N(int64(maxChaos))), r.IntN(3) == 0
	chaos, cancel := context.WithTimeout(ctx, duration)
	defer cancel()
	// pause waits for a random part of the duration, and reports whether the chaos continues.
	pause := func(r *rand.Rand, share float64) bool {
		return sleep(chaos, time.Duration(r.Float64()*share*float64(duration))) == nil
	}
	var wg sync.WaitGroup
	errs := make([]error, len(c.Slots))
	for i, s := range c.Slots {
		r := rand.New(rand.NewPCG(r.Uint64(), 0))
		wg.Go(func() {
			if !atOnce {
				pause(r, 0.4)
			}
			for errs[i] = s.Start(ctx); errs[i] == nil && pause(r, 1); errs[i] = errors.Join(errs[i], s.Start(ctx)) {
				errs[i] = s.Kill()
				t.declared.kills.Add(1)
				pause(r, 0.1)
			}
		})
	}
	for more := true; more; more = pause(r, 0.3) {
		order := r.Perm(len(c.Slots))
		from, to := c.Slots[order[0]].Host, c.Slots[order[1]].Host
		w.Heal()
		switch r.IntN(5) {
		case 0:
			w.Isolate(from, world.Rule{Cut: true})
		case 1:
			w.SetRuleBetween(from, to, world.Rule{Cut: true})
		case 2:
			w.SetRule(from, to, world.Rule{Cut: true})
		default:
			continue
		}
		t.declared.cuts.Add(1)
	}
	w.Heal()
	wg.Wait()
	return errors.Join(errs...)
}

// checkStart returns an error unless the nodes have founded exactly one cluster, which accepts a
// write through each of them.
func checkStart(ctx context.Context, c *cluster.Cluster) error {
	if _, err := c.WaitFormed(ctx); err != nil {
		return err
	}
	founded, ledger := 0, history.NewLedger()
	for _, s := range c.Slots {
		log, err := os.ReadFile(s.LogFile())
		if err != nil {
			return err
		}
		founded += strings.Count(string(log), "founded a new cluster")
		tries := 0
		if err := retry(ctx, time.Minute, 50*time.Millisecond, func() error {
			tries++
			if !client.WriteTracked(ctx, ledger, s.API, fmt.Sprintf("start/%s/%d", s.Host.Name, tries), "written") {
				return fmt.Errorf("no write through %s", s.ID())
			}
			return nil
		}); err != nil {
			return err
		}
	}
	// A founder may be killed before its log line is written.
	if exits := c.UnexpectedExits(); founded > 1 || len(exits) > 0 {
		return fmt.Errorf("%d clusters were founded, and these nodes ended by themselves: %q", founded, exits)
	}
	return nil
}
