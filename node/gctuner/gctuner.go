// Package gctuner tunes the garbage collector for a node's heap, which consists mostly of links: a
// lot of data with few pointers.
package gctuner

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"turnout/internal/retry"
)

const (
	sampleInterval = time.Second

	// busyThreshold is an allocation rate in bytes per sample. Above this rate, the node is
	// considered busy with bulk work, such as an import or a flood of TLS handshakes.
	busyThreshold = 64 << 20

	// A node is considered idle after idleSamples consecutive samples below busyThreshold.
	idleSamples = 5

	// garbageTarget is roughly how many bytes of garbage an idle node accumulates between
	// collections. With a target of 4 MiB, serving a redirect and shipping its click would cost
	// about 5% more.
	garbageTarget = 32 << 20

	minGOGC     = 10
	defaultGOGC = 100 // Go's default
	// GOGC is capped because it also scales Go's minimum heap size, which is 4 MiB at GOGC=100.
	maxGOGC = 400
)

// A tuner adjusts GOGC. By default, Go lets garbage grow to the size of the live heap, so a million
// links would need twice their size in memory. Links are stored in a few large pointer-free blocks
// that are very cheap to mark, so an idle node can afford to collect often. During bulk work, the
// tuner never sets GOGC below the default.
type tuner struct {
	samples       []metrics.Sample
	lastAllocated uint64 // cumulative bytes allocated as of the last sample
	// releasePending is true while the memory freed after bulk work hasn't been returned to the OS.
	releasePending bool
	idleCount      int // consecutive idle samples
	percent        int // current GOGC
}

func newTuner() *tuner {
	return &tuner{percent: defaultGOGC, samples: []metrics.Sample{
		{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
	}}
}

// Run adjusts GOGC until ctx is done. It returns immediately if the GOGC or GOMEMLIMIT environment
// variable is set.
func Run(ctx context.Context) {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	t := newTuner()
	defer t.setGOGC(defaultGOGC)
	for retry.Sleep(ctx, sampleInterval) {
		t.sample()
	}
}

// sample reads the heap metrics and adjusts GOGC. On an idle node, it also returns unused memory to
// the OS.
func (t *tuner) sample() {
	metrics.Read(t.samples)
	allocated := t.samples[0].Value.Uint64()
	live := t.samples[1].Value.Uint64()
	free := t.samples[2].Value.Uint64()
	delta := allocated - t.lastAllocated
	t.lastAllocated = allocated
	percent := int(min(maxGOGC, max(minGOGC, garbageTarget*100/max(live, 1))))
	if delta > busyThreshold {
		t.idleCount, t.releasePending = 0, true
		t.setGOGC(max(percent, defaultGOGC))
		return
	}
	t.idleCount++
	if t.idleCount < idleSamples {
		return
	}
	t.setGOGC(percent)
	if t.releasePending || free > 2*garbageTarget {
		debug.FreeOSMemory()
		t.idleCount, t.releasePending = 0, false
	}
}

// setGOGC sets GOGC to percent. It ignores small changes, because each change briefly stops the
// world.
func (t *tuner) setGOGC(percent int) {
	if d := percent - t.percent; d > 5 || d < -5 {
		t.percent = percent
		debug.SetGCPercent(percent)
	}
}
