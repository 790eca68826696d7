package ship

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"turnout/clicklog"
	"turnout/clicklog/sink/sinkerr"
)

func TestDeadRecords(t *testing.T) {
	inBubble(t, 10, func(t *testing.T, w *harness) {
		w.sink.play(func(_ context.Context, b clicklog.Batch) error {
			if b.Records[0].Offset != 1 {
				return nil
			}
			w.sink.take(b.Records[0], b.Records[2])
			return &sinkerr.Partial{Settled: 4, Dead: []sinkerr.DeadRecord{{Offset: 2, Reason: "bad"}, {Offset: 4, Reason: "worse"}}, Err: errDown}
		})
		w.start()
		w.after(time.Second)
		w.wantDelivered(1, 3, 5, 6, 7, 8, 9, 10)
		w.wantStatus(Running, 8, 2, 0, 0, 0)
		if st := w.status(); st.LastError == "" {
			t.Error("no last error")
		}
		var reasons []string
		_, err := w.s.deadLetters.scan(func(l deadLetter) error { reasons = append(reasons, l.Reason); return nil })
		if err != nil || !slices.Equal(reasons, []string{"bad", "worse"}) {
			t.Errorf("letters say %v, %v", reasons, err)
		}
		w.stop()
	})
}

// The backoff is reset whenever an attempt delivers part of the batch.
func TestProgressShortensTheWait(t *testing.T) {
	inBubble(t, 30, func(t *testing.T, w *harness) {
		w.sink.play(func(_ context.Context, b clicklog.Batch) error {
			w.sink.take(b.Records[0])
			return &sinkerr.Partial{Settled: b.Records[0].Offset, Err: errDown}
		})
		w.start()
		w.after(4 * time.Second) // 30 delays of at most 100 ms
		w.wantDelivered(offsets(1, 30)...)
		w.stop()
	})
}

func TestPermanentAnswerKillsTheBatch(t *testing.T) {
	inBubble(t, 15, func(t *testing.T, w *harness) {
		w.sink.play(func(_ context.Context, b clicklog.Batch) error {
			if b.Records[0].Offset == 1 {
				return sinkerr.Permanent(errors.New("no such thing"))
			}
			return nil
		})
		w.start()
		w.after(2 * time.Second)
		w.wantDelivered(offsets(11, 15)...)
		w.wantStatus(Running, 5, 10, 0, 0, 0)
		w.stop()
	})
}

func TestDeadLettersAreBounded(t *testing.T) {
	inBubble(t, 10, func(t *testing.T, w *harness) {
		w.o.MaxDead = 4
		w.sink.alwaysReturn(sinkerr.Permanent(errors.New("bad")))
		w.start()
		w.after(time.Minute)
		w.wantStatus(Retrying, 0, 4, 6, 0, 0)
		if st := w.status(); !strings.Contains(st.LastError, "the limit of 4 dead letters has been reached") {
			t.Errorf("got last error %q", st.LastError)
		}
		w.sink.play(nil)
		must(t, w.s.Resume()) // somebody has put it right, and says so
		w.after(time.Minute)
		w.wantStatus(Running, 6, 4, 0, 0, 0)
		w.stop()
	})
}

// While the dead letter limit blocks a batch, the batch's delivered records are not resent, either
// during the wait or after it.
func TestRoomForDeadLettersIsWaitedForOnce(t *testing.T) {
	inBubble(t, 10, func(t *testing.T, w *harness) {
		w.o.MaxDead = 2
		rejectOffsets(w, 2, 4, 6, 8)
		w.start()
		w.after(10 * time.Minute)
		w.wantStatus(Retrying, 3, 2, 5, 0, 0) // 1, 3 and 5 are acked; the cursor is at 6
		w.wantDelivered(1, 3, 5, 7, 9, 10)
		if n := w.sink.attempts(); n != 1 {
			t.Errorf("%d attempts, want one", n)
		}
		rejectOffsets(w) // Accept the redriven records.
		_, err := w.s.Redrive(t.Context())
		must(t, err)
		w.after(time.Minute)
		w.wantDelivered(1, 3, 5, 7, 9, 10, 2, 4)
		w.wantStatus(Running, 8, 2, 0, 0, 0)
		w.log.add(1)
		w.after(2 * time.Second)
		w.wantDelivered(1, 3, 5, 7, 9, 10, 2, 4, 11)
		w.stop()
	})
}

func TestRewindWhileDeadLettersWaitForRoom(t *testing.T) {
	inBubble(t, 10, func(t *testing.T, w *harness) {
		w.o.MaxDead = 1
		rejectOffsets(w, 2, 4)
		w.start()
		w.after(time.Minute)
		w.wantStatus(Retrying, 2, 1, 7, 0, 0)
		rejectOffsets(w)
		_, err := w.s.Rewind(t.Context(), 1)
		must(t, err)
		w.after(time.Minute)
		w.wantStatus(Running, 10, 0, 0, 0, 0)
		w.stop()
	})
}

func TestDeadLettersThatCannotBeWrittenHoldTheSink(t *testing.T) {
	inBubble(t, 3, func(t *testing.T, w *harness) {
		rejectOffsets(w, 2)
		w.open()
		must(t, os.Mkdir(w.s.deadLetters.path, 0o700)) // a directory is in the way
		w.ran = make(chan error, 1)
		go func() { w.ran <- w.s.Run(t.Context()) }()
		w.after(time.Minute)
		w.wantStatus(Retrying, 1, 0, 2, 0, 0)
		must(t, os.Remove(w.s.deadLetters.path))
		w.after(time.Minute)
		w.wantStatus(Running, 2, 1, 0, 0, 0)
		w.wantDelivered(1, 3)
		w.stop()
	})
}

func TestASinkThatGivesNoReasonIsNotAskedInALoop(t *testing.T) {
	inBubble(t, 3, func(t *testing.T, w *harness) {
		w.sink.alwaysReturn(&sinkerr.Partial{})
		w.start()
		w.after(time.Minute)
		if n := w.sink.attempts(); n > 40 {
			t.Errorf("%d attempts in a minute", n)
		}
		w.stop()
	})
}

func TestRecordsThatTheLogLostAreDropped(t *testing.T) {
	inBubble(t, 20, func(t *testing.T, w *harness) {
		w.log.lose(1, 3)
		w.log.lose(8, 8)
		w.start()
		w.after(2 * time.Second)
		w.wantStatus(Running, 16, 0, 0, 4, 0)
		w.stop()
		w.start()
		w.wantStatus(Running, 16, 0, 0, 4, 0)
		w.log.add(3)
		w.log.lose(21, 23)
		w.stop() // does not wait for what will never come
	})
}

func TestDamagedCursor(t *testing.T) {
	inBubble(t, 10, func(t *testing.T, w *harness) {
		w.start()
		w.stop()
		path := filepath.Join(w.dir, "sinks", "x.json")
		must(t, writeFile(path, []byte("{}\n")))
		w.start()
		w.stop()
		w.wantDelivered(append(offsets(1, 10), offsets(1, 10)...)...)
		if b, err := os.ReadFile(path + ".broken"); err != nil || string(b) != "{}\n" {
			t.Errorf("aside: %q, %v", b, err)
		}
		if w.logs.count("cursor is damaged") != 1 {
			t.Error("it was not logged")
		}
	})
}

// An unreadable cursor doesn't prevent startup.
func TestUnreadableCursor(t *testing.T) {
	inBubble(t, 10, func(t *testing.T, w *harness) {
		w.start()
		w.stop()
		path := filepath.Join(w.dir, "sinks", "x.json")
		must(t, os.Remove(path))
		must(t, os.Mkdir(path, 0o700)) // Reading a directory fails even for root.
		w.start()
		w.stop()
		w.wantDelivered(append(offsets(1, 10), offsets(1, 10)...)...)
		if _, err := os.Stat(path + ".broken"); err != nil {
			t.Errorf("it is not kept aside: %v", err)
		}
		if w.logs.count("unreadable") != 1 {
			t.Error("it was not logged")
		}
	})
}

func TestCursorAheadOfItsLog(t *testing.T) {
	inBubble(t, 30, func(t *testing.T, w *harness) {
		w.start()
		w.stop()
		w.log, w.sink = newFakeLog(5), &fakeSink{}
		w.start()
		w.log.add(3)
		w.stop()
		w.wantDelivered(6, 7, 8)
		w.wantStatus(Running, 3, 0, 0, 0, 5)
		if w.logs.count("ahead of the click log") != 1 {
			t.Error("it was not logged")
		}
	})
}

// A replaced log is shipped from its beginning, even to a sink that was detached at the time and
// whose cursor the new log has since passed.
func TestCursorOfAnotherLog(t *testing.T) {
	inBubble(t, 5, func(t *testing.T, w *harness) {
		w.start()
		w.after(2 * time.Second)
		must(t, w.s.Pause())
		w.stop()
		w.log, w.sink = newFakeLog(8), &fakeSink{}
		w.log.id = "another"
		list, err := DetachedSinks(w.log, &fakeReader{l: w.log}, w.dir, nil, clicklog.Counts{AsOf: 8, Logged: 8})
		if err != nil || len(list) != 1 || list[0].Waiting != 8 || list[0].LastError == "" {
			t.Errorf("detached: got %+v, %v, want 8 waiting and the reason", list, err)
		}
		w.start()
		w.wantStatus(Paused, 0, 0, 8, 0, 0)
		must(t, w.s.Resume())
		w.stop()
		w.wantDelivered(offsets(1, 8)...)
		w.wantStatus(Running, 8, 0, 0, 0, 0)
	})
}

func TestALogThatCannotBeReadIsTriedAgain(t *testing.T) {
	inBubble(t, 5, func(t *testing.T, w *harness) {
		w.log.fail(errors.New("input/output error"))
		w.start()
		w.after(time.Minute)
		w.wantStatus(Retrying, 0, 0, 5, 0, 0)
		w.log.fail(nil)
		w.after(time.Minute)
		w.wantDelivered(1, 2, 3, 4, 5)
		w.stop()
	})
}

// If the cursor can't be saved, the sink still opens and ships, and the log keeps the records that
// a restart would need.
func TestOpenWhereNoCursorCanBeSaved(t *testing.T) {
	inBubble(t, 10, func(t *testing.T, w *harness) {
		w.start()
		w.after(2 * time.Second)
		w.crash()
		w.log.acked = map[string]clicklog.Offset{}
		w.log.add(10)
		blocked := w.s.paths.cursor + ".tmp"
		must(t, os.Mkdir(blocked, 0o700)) // a directory is in the way
		for range 2 {
			w.open()
			if got, ok := w.log.acked["x"]; !ok || got != 10 {
				t.Fatalf("the log was told %d, %t, want the 10 that the cursor on the disk has", got, ok)
			}
			must(t, w.s.o.Sink.Close())
		}
		w.start()
		w.after(time.Minute)
		w.wantDelivered(offsets(1, 20)...)
		if got := w.log.ackedBy("x"); got != 10 {
			t.Errorf("the log was told %d, want 10", got)
		}
		must(t, os.Remove(blocked))
		w.after(2 * time.Second)
		if got := w.log.ackedBy("x"); got != 20 {
			t.Errorf("the log was told %d, want 20", got)
		}
		w.stop()
	})
}

// The sink opens even if the directory for its cursor can't be created.
func TestOpenWhereNoDirectoryCanBeMade(t *testing.T) {
	inBubble(t, 10, func(t *testing.T, w *harness) {
		room := filepath.Join(w.dir, "room")
		w.dir = filepath.Join(w.dir, "log")
		must(t, os.Symlink(room, w.dir)) // a dangling symlink
		w.start()
		w.after(2 * time.Second)
		w.wantDelivered(offsets(1, 10)...)
		must(t, os.Mkdir(room, 0o700))
		w.after(2 * time.Second)
		if got := w.log.ackedBy("x"); got != 10 {
			t.Errorf("the log was told %d, want 10", got)
		}
		w.stop()
	})
}

func TestACursorThatCannotBeSavedStopsNothing(t *testing.T) {
	inBubble(t, 10, func(t *testing.T, w *harness) {
		w.start()
		must(t, os.Mkdir(w.s.paths.cursor+".tmp", 0o700)) // a directory is in the way
		w.after(time.Minute)
		w.log.add(10)
		w.after(time.Minute)
		w.wantDelivered(offsets(1, 20)...)
		if got := w.log.ackedBy("x"); got != 0 {
			t.Errorf("the log was told %d, though no cursor is on the disk", got)
		}
		if n := w.logs.count("can't save a sink's cursor"); n != 1 {
			t.Errorf("logged %d times, want once", n)
		}
		must(t, os.Remove(w.s.paths.cursor+".tmp"))
		w.after(2 * time.Second)
		if got := w.log.ackedBy("x"); got != 20 {
			t.Errorf("the log was told %d, want 20", got)
		}
		w.stop()
	})
}

// A slowDisk is a sink that simulates a slow save of the cursor, by delaying the String call that
// save makes.
type slowDisk struct{ *fakeSink }

func (s slowDisk) String() string {
	<-time.After(2 * time.Second) // uses synctest's fake clock
	return s.fakeSink.String()
}

// If saving the cursor takes longer than SaveEvery, there is still time for shipping, even if the
// save fails.
func TestACursorThatIsSavedSlowly(t *testing.T) {
	for _, broken := range []bool{false, true} {
		inBubble(t, 1000, func(t *testing.T, w *harness) {
			w.o.Sink = slowDisk{w.sink}
			w.open()
			blocked := w.s.paths.cursor + ".tmp"
			if broken {
				must(t, os.Mkdir(blocked, 0o700))
			}
			w.ran = make(chan error, 1)
			go func() { w.ran <- w.s.Run(t.Context()) }()
			w.after(20 * time.Second)
			if got := len(w.sink.delivered()); got != 1000 {
				t.Errorf("broken %t: delivered %d of 1000 records in 20 s", broken, got)
			}
			must(t, ignore(os.Remove(blocked), os.ErrNotExist))
			w.stop()
		})
	}
}

// A letter is written before its record is marked as dead. A redrive removes the letters of
// unmarked records, so it must not run between the two steps.
func TestNoLetterIsThrownAwayBeforeItsTime(t *testing.T) {
	log, dir := newFakeLog(2), t.TempDir()
	sink, minutes := &fakeSink{}, atomic.Int64{}
	sink.alwaysReturn(sinkerr.Permanent(errDown))
	var s *Shipper
	letters, redriven := 0, make(chan error, 1)
	said := writerFunc(func(line []byte) (int, error) {
		if bytes.Contains(line, []byte("rejected records for good")) {
			letters++
			if letters == 2 {
				go func() { _, err := s.Redrive(t.Context()); redriven <- err }()
				select {
				case err := <-redriven:
					redriven <- err
				case <-time.After(200 * time.Millisecond): // The redrive is blocked, as expected.
				}
			}
		}
		return len(line), nil
	})
	s, err := Open(Options{
		Name: "x", Dir: dir, Log: log, Sink: sink, MaxRecords: 1, Logger: slog.New(slog.NewTextHandler(said, nil)),
		NewReader: func(from clicklog.Offset) Reader { return &fakeReader{l: log, next: from} },
		Now:       func() time.Time { return time.Unix(60*minutes.Add(1), 0) }, // Advance the clock, so that each rejection is logged.
	})
	must(t, err)
	ran := make(chan error, 1)
	go func() { ran <- s.Run(t.Context()) }()
	must(t, <-redriven)
	for s.Next() < 3 {
		runtime.Gosched()
	}
	must(t, s.Stop(t.Context()))
	must(t, <-ran)
	var kept []clicklog.Offset
	_, err = s.deadLetters.scan(func(l deadLetter) error { kept = append(kept, l.Offset); return nil })
	must(t, err)
	if !slices.Equal(kept, offsets(1, 2)) {
		t.Errorf("there are letters of %v, want of 1 and 2", kept)
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }
