package clicklog

import (
	"errors"
	"time"
)

const (
	alarmInterval = 500 * time.Millisecond
	// alarmQuietPeriod is how long logging must work without a failure before an outage counts as
	// over.
	alarmQuietPeriod = 2 * time.Second
)

// An alarm warns the operator when clicks go unlogged. It logs one line when an outage begins, and
// another with the number of unlogged clicks when the outage ends.
//
// The alarm runs in its own goroutine and only reads memory. Request handlers must not block on the
// logger, and the writer and maintenance goroutines may be stuck in disk I/O.
type alarm struct {
	l        *Log
	unlogged uint64 // unlogged clicks as of the last poll

	active          bool
	unloggedAtStart uint64 // value of unlogged when the outage began
	startedAt       time.Time
	lastIncrease    time.Time // when unlogged last increased
}

func newAlarm(l *Log) *alarm {
	return &alarm{l: l, unlogged: l.ring.unlogged.Load()}
}

func (a *alarm) run() {
	t := time.NewTicker(alarmInterval)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			a.poll()
		case <-a.l.stop:
			a.poll()
			if a.active {
				a.l.logger.Error("click log closed while clicks were not being logged", "unlogged", a.unlogged-a.unloggedAtStart, "in_all", a.unlogged)
			}
			return
		}
	}
}

// poll checks the count of unlogged clicks and logs the start or the end of an outage.
func (a *alarm) poll() {
	_, _, count, _ := a.l.ring.totals()
	now := a.l.now()
	switch {
	case count > a.unlogged:
		if !a.active {
			a.active = true
			a.unloggedAtStart = a.unlogged
			a.startedAt = now
			a.l.logger.Error("clicks are being redirected without being logged",
				"error", a.reason(), "unlogged", count-a.unlogged, "unsynced_for", a.l.UnsyncedAge())
		}
		a.unlogged, a.lastIncrease = count, now
	case a.active && now.Sub(a.lastIncrease) >= alarmQuietPeriod && a.l.Health() == nil:
		a.active = false
		a.l.lastRejection.Store(nil)
		a.l.logger.Info("clicks are logged again", "unlogged", count-a.unloggedAtStart, "in_all", count, "after", now.Sub(a.startedAt))
	}
}

// reason returns the reason why the log is rejecting clicks, or why it most recently rejected one.
func (a *alarm) reason() error {
	if err := a.l.Health(); err != nil {
		return err
	}
	if err := a.l.lastRejection.Load(); err != nil {
		return a.l.writer.withCause(*err)
	}
	return errors.New("the log was not asked to keep them")
}
