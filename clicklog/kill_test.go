package clicklog

import (
	"bufio"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"turnout/clicklog/click"
	"turnout/scripts/testsize"
)

// childEnv is the environment variable that makes the test binary append to the log in the given
// directory until it is killed.
const childEnv = "TURNOUT_CLICKLOG_TEST_CHILD"

// ringEnv is the environment variable that holds the child's private ring directory.
const ringEnv = "TURNOUT_CLICKLOG_TEST_RING"

// childMain appends clicks and prints the ID of each one after Append has succeeded.
func childMain() {
	l, err := Open(Options{
		Dir: os.Getenv(childEnv), RingDir: os.Getenv(ringEnv), Node: "n1", RingBytes: 1 << 20, SegmentBytes: 64 << 10,
		SyncInterval: 5 * time.Millisecond, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		fmt.Println("failed", err)
		os.Exit(1)
	}
	var wg sync.WaitGroup
	for g := range 3 {
		wg.Go(func() {
			for i := 0; ; i++ {
				c := testClick(i)
				c.ID = fmt.Appendf(nil, "%d-%d-%d", os.Getpid(), g, i)
				switch err := l.Append(c); err {
				case nil:
					_, _ = os.Stdout.Write(fmt.Appendf(nil, "%s\n", c.ID)) // a single write, so the line is never partial
				case ErrFull:
				default:
					fmt.Println("failed", err)
					os.Exit(1)
				}
			}
		})
	}
	wg.Wait()
}

// Every acknowledged click is in the log, no matter when the process is killed.
func TestKill(t *testing.T) {
	dir := t.TempDir()
	rings, err := os.MkdirTemp(defaultRingDir, "test")
	if err != nil {
		rings = t.TempDir() // no /dev/shm on this system, so the log runs without a ring
	}
	t.Cleanup(func() { _ = os.RemoveAll(rings) })
	t.Setenv(ringEnv, rings)
	acked := make(map[string]bool)
	kills := testsize.Choose(8, 25)
	for range kills {
		runChild(t, dir, acked)
	}
	l := mustOpen(t, Options{Dir: dir, RingDir: rings, Node: "n1", RingBytes: 1 << 20, Logger: testLogger(t)})
	tl := &testLog{Log: l, t: t}
	tl.sync()
	got := make(map[string]bool)
	for o, b := range readAllRecords(t, l, 1) {
		var c click.Click
		if err := c.Decode(b); err != nil {
			t.Fatalf("record %d: %v", o, err)
		}
		if got[string(c.ID)] {
			t.Fatalf("click %s is in the log twice", c.ID)
		}
		got[string(c.ID)] = true
	}
	for id := range acked {
		if !got[id] {
			t.Errorf("click %s was acknowledged and is lost", id)
		}
	}
	// Each of 3 goroutines may have been killed between its append and its print.
	if extra := len(got) - len(acked); extra > 3*kills {
		t.Errorf("%d clicks are in the log that nobody appended", extra)
	}
	if c := l.Ledger(); c.Logged != uint64(len(got)) || c.Uncertain[1] != 0 {
		t.Errorf("ledger is %+v, want %d logged and nothing uncertain", c, len(got))
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if r, err := Check(t.Context(), dir); err != nil || !r.OK() || r.Records != uint64(len(got)) {
		t.Errorf("check: %+v, %v", r, err)
	}
	t.Logf("%d acknowledged, %d in the log", len(acked), len(got))
}

// runChild starts a child, kills it after a random number of clicks, and adds the printed IDs to
// acked.
func runChild(t *testing.T, dir string, acked map[string]bool) {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), childEnv+"="+dir)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	left := 1 + rand.IntN(3000)
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "failed") {
			t.Fatal(lines.Text())
		}
		acked[lines.Text()] = true
		left--
		if left == 0 {
			if err := cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
		}
	}
	_ = cmd.Wait() // it was killed
}
