//go:build slow

package clicklog

import (
	"os"
	"testing"

	"pgregory.net/rapid"
)

// TestModel compares the log with the model after every step.
func TestModel(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		dir, err := os.MkdirTemp(t.TempDir(), "ring")
		if err != nil {
			t.Fatal(err)
		}
		volatile := rapid.Bool().Draw(rt, "volatile")
		m := &model{lost: make(map[Offset]bool), retired: make(map[Offset][]byte)}
		m.testLog = openTest(t, nil, func(o *Options) {
			o.RingDir = dir
			if volatile {
				withoutRing(o)
			}
			o.Always = rapid.Bool().Draw(rt, "always")
		})
		rt.Repeat(map[string]func(*rapid.T){
			"append":   m.append,
			"sync":     func(*rapid.T) { m.sync() },
			"close":    m.close,
			"crash":    m.crashed,
			"powercut": m.powerCut,
			"fault":    m.fault,
			"unlogged": func(*rapid.T) { m.CountUnlogged(1) },
			"retain":   m.retain,
			"pack":     func(*rapid.T) { m.pack() },
			"ahead":    func(*rapid.T) { _ = m.ensureSpare() }, // may hit an injected fault
			"":         m.check,
		})
		m.verifyModel(rt)
		if err := m.Close(); err != nil {
			rt.Fatal(err)
		}
	})
}
