package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"turnout/admin/clicks"
	"turnout/api"
	"turnout/clicklog"
	"turnout/clicklog/ship"
	"turnout/raftstore"
)

// A sinkController implements [clicks.Sinks] on the node's shippers.
type sinkController struct{ node *Node }

// Sinks returns the status of every sink, including sinks that are no longer configured.
func (s sinkController) Sinks() []clicklog.SinkStatus {
	_, all := s.node.clickStatus()
	return all
}

func (s sinkController) Pause(ctx context.Context, name string) error {
	return awaitDiskWrite(ctx, func() error { return s.control(name, (*ship.Shipper).Pause) })
}

func (s sinkController) Resume(ctx context.Context, name string) error {
	return awaitDiskWrite(ctx, func() error { return s.control(name, (*ship.Shipper).Resume) })
}

func (s sinkController) Rewind(ctx context.Context, name string, to clicks.Position) error {
	return awaitDiskWrite(ctx, func() error {
		return s.control(name, func(sh *ship.Shipper) (err error) {
			if to.Time.IsZero() {
				_, err = sh.Rewind(ctx, clicklog.Offset(to.Offset))
			} else {
				_, err = sh.RewindTime(ctx, to.Time)
			}
			return err
		})
	})
}

// Redrive resends the dead letters of a sink. A delivery failure is reported in the result together
// with the counts. An error is returned only if the request was refused before any record was sent.
func (s sinkController) Redrive(ctx context.Context, name string) (redriven clicklog.Redriven, err error) {
	err = s.control(name, func(sh *ship.Shipper) error {
		var err error
		redriven, err = sh.Redrive(ctx)
		refused := errors.Is(err, ship.ErrPaused) || errors.Is(err, ship.ErrStopped)
		if err == nil || refused && redriven.Acked+redriven.Dead == 0 {
			return err
		}
		redriven.Error = err.Error()
		return nil
	})
	return redriven, err
}

// Forget removes the files of a sink that is no longer configured, and returns its last status.
func (s sinkController) Forget(ctx context.Context, name string) (clicklog.SinkStatus, error) {
	var status clicklog.SinkStatus
	if err := awaitDiskWrite(ctx, func() (err error) { status, err = s.forget(name); return err }); err != nil {
		return clicklog.SinkStatus{}, err
	}
	return status, nil
}

func (s sinkController) forget(name string) (clicklog.SinkStatus, error) {
	all := s.Sinks()
	i := slices.IndexFunc(all, func(st clicklog.SinkStatus) bool { return st.Name == name })
	switch {
	case i < 0:
		return clicklog.SinkStatus{}, api.ErrUnknownSink
	case all[i].State != ship.Detached:
		return clicklog.SinkStatus{}, fmt.Errorf("%w: sink %s is configured; start the node without it first", api.ErrSinkState, name)
	}
	return all[i], ship.Forget(s.node.dir.File("clicks"), name)
}

// control calls fn with the named shipper and converts the resulting error to an admin API error.
// It fails if the sink is unknown or no longer configured.
func (s sinkController) control(name string, fn func(*ship.Shipper) error) error {
	for _, sh := range s.node.shippers {
		if sh.Name() != name {
			continue
		}
		err := fn(sh)
		if errors.Is(err, ship.ErrUnsaved) {
			return fmt.Errorf("%w: %w", raftstore.ErrOutcomeUnknown, err)
		}
		if errors.Is(err, ship.ErrRange) || errors.Is(err, ship.ErrPaused) || errors.Is(err, ship.ErrStopped) {
			return fmt.Errorf("%w: %w", api.ErrSinkState, err)
		}
		return err
	}
	for _, st := range s.Sinks() {
		if st.Name == name {
			return fmt.Errorf("%w: sink %s is detached: name it with --sink to ship to it", api.ErrSinkState, name)
		}
	}
	return api.ErrUnknownSink
}

// awaitDiskWrite calls write in a new goroutine and waits until it returns. If ctx is done first,
// awaitDiskWrite returns [raftstore.ErrOutcomeUnknown], because a write to a hung disk may still
// succeed later.
func awaitDiskWrite(ctx context.Context, write func() error) error {
	done := make(chan error, 1)
	go func() { done <- write() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("%w: the disk does not answer: %w", raftstore.ErrOutcomeUnknown, ctx.Err())
	}
}
