//go:build !cgo

package background_test

import (
	"testing"

	"golang.org/x/sys/unix"

	"turnout/internal/background"
)

// The runtime's monitor thread exists before main runs.
func TestRelaxTimersAffectsExistingThreads(t *testing.T) {
	started, relaxed := make(chan struct{}), make(chan struct{})
	wait := background.Start(func() {
		close(started)
		<-relaxed
		if slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); slack != 400_000 {
			t.Errorf("another thread has a timer slack of %d ns (error %v), want 400,000", slack, err)
		}
	})
	<-started
	background.RelaxTimers()
	close(relaxed)
	wait()
}
