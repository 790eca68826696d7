package gctuner

import (
	"runtime"
	"runtime/metrics"
	"testing"

	"turnout/internal/testwait"
)

// TestMemoryIsReleased allocates as much garbage as an import does, and checks that an idle node
// returns most of it to the OS.
func TestMemoryIsReleased(t *testing.T) {
	gc := newTuner()
	defer gc.setGOGC(defaultGOGC)
	gc.sample()
	var held [][]byte
	for range 256 {
		held = append(held, make([]byte, 1<<20))
	}
	gc.sample()
	if gc.idleCount != 0 {
		t.Fatal("256 MiB are not taken for long work")
	}
	clear(held)
	held = nil
	free := []metrics.Sample{{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}}
	testwait.True(t, "the memory is given back", func() bool {
		gc.sample()
		metrics.Read(free)
		return free[0].Value.Uint64()+free[1].Value.Uint64() < 128<<20
	})
}

func TestLargeHeapLowersGOGC(t *testing.T) {
	gc := newTuner()
	defer gc.setGOGC(defaultGOGC)
	links := make([]byte, 200<<20)
	testwait.True(t, "a large heap is collected often", func() bool { gc.sample(); return gc.percent < 20 })
	runtime.KeepAlive(links)
}
