package node

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"turnout/api"
	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/clicklog/ship"
	sinkanswer "turnout/clicklog/sink/sinkerr"
	"turnout/node/datadir"
	"turnout/raftstore"
)

// oneClick is a fake click log with a single record.
type oneClick struct{}

func (oneClick) ID() string                           { return "one" }
func (oneClick) Durable() clicklog.Offset             { return 1 }
func (oneClick) Oldest() clicklog.Offset              { return 1 }
func (oneClick) Start() (clicklog.Offset, uint64)     { return 1, 0 }
func (oneClick) GapRecords() []clicklog.Offset        { return nil }
func (oneClick) Ledger() clicklog.Counts              { return clicklog.Counts{Served: 1, Logged: 1, AsOf: 1} }
func (oneClick) SetAcked(_ string, _ clicklog.Offset) {}

type oneClickReader struct{ next clicklog.Offset }

func (r *oneClickReader) Seek(o clicklog.Offset) { r.next = o }
func (r *oneClickReader) Close()                 {}

func (r *oneClickReader) Next(ctx context.Context, _, _ int) (clicklog.Batch, error) {
	if r.next > 1 {
		<-ctx.Done()
		return clicklog.Batch{}, ctx.Err()
	}
	return r.TryNext(0, 0)
}

func (r *oneClickReader) TryNext(_, _ int) (clicklog.Batch, error) {
	if r.next > 1 {
		return clicklog.Batch{}, nil
	}
	c := click.Click{Time: time.Now(), Rule: -1, Variant: -1}
	r.next = 2
	return clicklog.Batch{Node: "a", Next: 2, Records: []clicklog.Record{{Offset: 1, Clicks: 1, Payload: c.AppendBinary(nil)}}}, nil
}

// sinkFunc is a sink whose Send calls the function.
type sinkFunc func(ctx context.Context) error

func (f sinkFunc) Send(ctx context.Context, _ clicklog.Batch) error { return f(ctx) }
func (f sinkFunc) Close() error                                     { return nil }
func (f sinkFunc) String() string                                   { return "func://" }

// newShippers returns a shipper for each sink. Each shipper reads its own log with a single click.
func newShippers(t *testing.T, sinks map[string]sinkFunc) (all []*ship.Shipper) {
	t.Helper()
	for name, sink := range sinks {
		s, err := ship.Open(ship.Options{
			Name: name, Dir: t.TempDir(), Log: oneClick{}, Sink: sink, MaxAge: time.Hour,
			NewReader: func(from clicklog.Offset) ship.Reader { return &oneClickReader{from} },
		})
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, s)
	}
	return all
}

// Clicks that can't be shipped before shutdown are safe in the log. An unresponsive sink must not
// keep other sinks from getting their last clicks, or use up the time of later stages.
func TestStopWithSinksThatDoNotAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		delivered, hang := 0, make(chan struct{})
		var g group
		g.addStage((&Node{logger: slog.New(slog.DiscardHandler), shippers: newShippers(t, map[string]sinkFunc{
			"blackhole": func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
			"mount":     func(context.Context) error { <-hang; return nil },
			"works":     func(context.Context) error { delivered++; return nil },
		})}).shipperComponents()...)
		var left error
		g.add("log", nil, func(ctx context.Context) error { left = ctx.Err(); return nil })
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := g.run(ctx, 30*time.Second); err != nil {
			t.Errorf("the stop failed: %v", err)
		}
		if took := time.Since(began) - time.Minute; took > time.Second {
			t.Errorf("the stop took %v, in which no visitor is answered", took)
		}
		if delivered != 1 {
			t.Errorf("the sink that works got %d batches, want 1", delivered)
		}
		if left != nil {
			t.Errorf("no time was left for the click log: %v", left)
		}
		close(hang)
		synctest.Wait() // wait for the abandoned goroutine
	})
}

// A hungDisk is a sink that simulates a hung disk. It blocks in String, which the shipper calls
// while saving its cursor.
type hungDisk struct {
	sinkFunc
	release chan struct{} // if non-nil, String blocks until it is closed
}

func (h *hungDisk) String() string {
	if h.release != nil {
		<-h.release
	}
	return "func://"
}

// Pause respects its deadline while the disk hangs.
func TestPauseWhileTheDiskHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &hungDisk{}
		s, err := ship.Open(ship.Options{
			Name: "x", Dir: t.TempDir(), Log: oneClick{}, Sink: disk,
			NewReader: func(from clicklog.Offset) ship.Reader { return &oneClickReader{from} },
		})
		if err != nil {
			t.Fatal(err)
		}
		disk.release = make(chan struct{})
		time.AfterFunc(time.Minute, func() { close(disk.release) })
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		began := time.Now()
		err = sinkController{&Node{shippers: []*ship.Shipper{s}}}.Pause(ctx, "x")
		if took := time.Since(began); !errors.Is(err, raftstore.ErrOutcomeUnknown) || took > 5*time.Second {
			t.Errorf("after %v: %v, want %v", took, err, raftstore.ErrOutcomeUnknown)
		}
		<-disk.release
		synctest.Wait()
		if err := s.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// If the pause can't be saved, the sink is paused anyway and the outcome is reported as unknown.
func TestPauseThatCannotBeSaved(t *testing.T) {
	dir := t.TempDir()
	s, err := ship.Open(ship.Options{
		Name: "x", Dir: dir, Log: oneClick{}, Sink: sinkFunc(nil),
		NewReader: func(from clicklog.Offset) ship.Reader { return &oneClickReader{from} },
	})
	if err != nil {
		t.Fatal(err)
	}
	files := filepath.Join(dir, "sinks")
	if err := errors.Join(os.RemoveAll(files), os.WriteFile(files, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	err = sinkController{&Node{shippers: []*ship.Shipper{s}}}.Pause(t.Context(), "x")
	if st := s.Status(clicklog.Counts{AsOf: 1, Logged: 1}); !errors.Is(err, raftstore.ErrOutcomeUnknown) || st.State != ship.Paused {
		t.Errorf("the sink is %s: %v, want it paused and %v", st.State, err, raftstore.ErrOutcomeUnknown)
	}
	if err := errors.Join(os.Remove(files), s.Stop(t.Context())); err != nil {
		t.Error(err)
	}
}

// Forget respects its deadline even if reading the sink's cursor blocks.
func TestForgetWhileTheDiskHangs(t *testing.T) {
	dir := datadir.Dir{Path: t.TempDir()}
	log, err := clicklog.Open(clicklog.Options{Dir: dir.File("clicks"), RingDir: dir.Path, Node: "a", RingBytes: 4 << 20, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cursor := filepath.Join(dir.File("clicks"), "sinks", "x.json")
	if err := errors.Join(os.Mkdir(filepath.Dir(cursor), 0o700), syscall.Mkfifo(cursor, 0o600)); err != nil {
		t.Fatal(err)
	}
	thaw := func() { // unblocks the reader of the cursor
		if err := os.WriteFile(cursor, nil, 0); err != nil {
			t.Error(err)
		}
	}
	late := time.AfterFunc(5*time.Second, thaw)
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	n := &Node{dir: &dir, clicks: log, logger: slog.New(slog.DiscardHandler)}
	if st, err := (sinkController{n}).Forget(ctx, "x"); !errors.Is(err, raftstore.ErrOutcomeUnknown) {
		t.Errorf("got %+v, %v, want %v", st, err, raftstore.ErrOutcomeUnknown)
	}
	if !late.Stop() {
		t.Fatal("it waited for the disk")
	}
	thaw()
}

// Redrive reports the remaining dead letters even if the destination is down. It returns an error
// only if nothing was attempted.
func TestRedriveReportsRemaining(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answers := sinkanswer.Permanent(errors.New("bad"))
		n := &Node{shippers: newShippers(t, map[string]sinkFunc{"x": func(context.Context) error { return answers }})}
		s := n.shippers[0]
		ran := make(chan error, 1)
		go func() { ran <- s.Run(t.Context()) }()
		<-time.After(time.Hour) // fake time
		synctest.Wait()
		answers = errors.New("down")
		got, err := sinkController{n}.Redrive(t.Context(), "x")
		if err != nil || got.Left != 1 || got.Acked != 0 || !strings.Contains(got.Error, "down") {
			t.Errorf("got %+v, %v, want one left because it is down", got, err)
		}
		answers = nil
		if got, err := (sinkController{n}).Redrive(t.Context(), "x"); err != nil || got != (clicklog.Redriven{Acked: 1}) {
			t.Errorf("got %+v, %v, want one acked", got, err)
		}
		answers = sinkanswer.Permanent(errors.New("bad"))
		if _, err := s.Rewind(t.Context(), 1); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Hour)
		synctest.Wait()
		if err := errors.Join(s.Stop(t.Context()), <-ran); err != nil {
			t.Fatal(err)
		}
		if got, err := (sinkController{n}).Redrive(t.Context(), "x"); !errors.Is(err, api.ErrSinkState) {
			t.Errorf("got %+v, %v of a sink that is stopped, want %v", got, err, api.ErrSinkState)
		}
	})
}
