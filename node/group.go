package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// group runs the parts of a node and stops them in order.
//
// The stages are stopped from first to last, each when the one before it has stopped, so a part
// may use the parts behind it. Parts of one stage stop at the same time. If a part ends by
// itself, the group ends.
type group struct {
	stages [][]part
}

type part struct {
	name string
	run  func() error                    // blocks until stopped; nil: there is only something to do at the stop
	stop func(ctx context.Context) error // ends run, or gives up when ctx ends
}

func (g *group) add(name string, run func() error, stop func(context.Context) error) {
	g.addStage(part{name, run, stop})
}

// loop adds a part that works until its context ends. Stopping it waits for that.
func (g *group) loop(name string, work func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	run := func() error {
		defer close(ended)
		return work(ctx)
	}
	g.add(name, run, func(patience context.Context) error {
		cancel()
		select {
		case <-ended:
			return nil
		case <-patience.Done():
			return patience.Err()
		}
	})
}

func (g *group) addStage(parts ...part) {
	g.stages = append(g.stages, parts)
}

// run starts every part, waits until ctx ends or a part does, then stops all of them in order
// within timeout. Later stops run even if earlier ones fail or hang. The errors are joined.
func (g *group) run(ctx context.Context, timeout time.Duration) error {
	parts := slices.Concat(g.stages...)
	type end struct {
		name string
		err  error
	}
	ended := make(chan end, len(parts))
	running := 0
	for _, p := range parts {
		if p.run == nil {
			continue
		}
		running++
		go func() { ended <- end{p.name, p.run()} }()
	}

	var errs []error
	select {
	case <-ctx.Done():
	case e := <-ended:
		running--
		if e.err == nil {
			e.err = errors.New("it stopped unexpectedly")
		}
		errs = append(errs, wrapPart(e.name, e.err))
	}

	stopCtx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	for _, stage := range g.stages {
		errs = append(errs, stopStage(stopCtx, stage))
	}
	for ; running > 0; running-- {
		select {
		case e := <-ended:
			errs = append(errs, wrapPart(e.name, e.err))
		case <-stopCtx.Done():
			return errors.Join(append(errs, fmt.Errorf("%d components did not stop within %s", running, timeout))...)
		}
	}
	return errors.Join(errs...)
}

// stopPatience is how long a stop may go on after the timeout, to do the most urgent of its work.
const stopPatience = 2 * time.Second

// stopStage stops parts at the same time. It leaves a stop behind that ignores ctx, as on a hung
// disk.
func stopStage(ctx context.Context, parts []part) error {
	errs := make([]error, len(parts))
	stops := make([]chan error, len(parts))
	for i, p := range parts {
		stops[i] = make(chan error, 1)
		go func() { stops[i] <- p.stop(ctx) }()
	}
	late := make(chan struct{})
	defer context.AfterFunc(ctx, func() { time.AfterFunc(stopPatience, func() { close(late) }) })()
	for i, p := range parts {
		select {
		case err := <-stops[i]:
			errs[i] = wrapPart("stop "+p.name, err)
		case <-late:
			errs[i] = fmt.Errorf("stop %s: it is stuck", p.name)
		}
	}
	return errors.Join(errs...)
}

// threeQuarters limits a stop that may use all the time it gets to three quarters of it, so that
// the stops after it have some, too.
func threeQuarters(stop func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if end, ok := ctx.Deadline(); ok {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, time.Until(end)*3/4)
			defer cancel()
		}
		return stop(ctx)
	}
}

// within limits a stop to d.
func within(d time.Duration, stop func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, d)
		defer cancel()
		return stop(ctx)
	}
}

func wrapPart(name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", name, err)
}
