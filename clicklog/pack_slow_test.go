//go:build slow

package clicklog

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"syscall"
	"testing"

	"turnout/scripts/testsize"
)

// No record is lost if the process crashes or the power fails at any step of packing.
func TestCrashWhilePacking(t *testing.T) {
	ops := []string{"create:packed", "write:packed", "sync:packed", "rename:packed", "syncdir:packed"}
	for _, op := range ops {
		for _, k := range testsize.Choose([]int{2}, []int{1, 2, 5}) {
			for _, power := range []bool{false, true} {
				tl := packable(t)
				calls := 0
				tl.fs.on(func(got string) error {
					if got == op {
						calls++
						if calls == k {
							return errDead
						}
					}
					return nil
				})
				tl.pack()
				disk := tl.fs.afterCrash()
				if power {
					disk = tl.fs.afterPowerCut(rand.New(rand.NewPCG(uint64(k), 9)))
				}
				_ = tl.Close()
				if power {
					tl.removeRing()
				}
				tl.reopen(disk)
				tl.verify()
				tl.pack()
				tl.verify()
			}
		}
	}
}

// Damage to a packed segment loses only the affected blocks. Gap records report exactly the lost
// records, and are not repeated after a restart.
func TestDamageToPacked(t *testing.T) {
	tl := packable(t)
	tl.pack()
	path := tl.packedFiles()[1]
	whole, disk := tl.fs.content(path), tl.fs.afterCrash()
	_ = tl.Close()
	tl.removeRing()
	src := &segmentFile{seed: tl.seed}
	if err := src.findBlocksIn(whole); err != nil || len(src.index) < 3 {
		t.Fatalf("%d blocks, %v", len(src.index), err)
	}
	rnd := rand.New(rand.NewPCG(3, 4))
	damages := map[string]func([]byte) []byte{
		"header":  func(b []byte) []byte { b[20] ^= 1; return b },
		"trailer": func(b []byte) []byte { b[len(b)-20] ^= 1; return b },
		"header and trailer": func(b []byte) []byte {
			b[20] ^= 1
			b[len(b)-20] ^= 1
			return b
		},
		"index":             func(b []byte) []byte { b[len(b)-trailerBytes-footerBytes-5] ^= 1; return b },
		"cut in the middle": func(b []byte) []byte { return b[:len(b)/2] },
		"cut in the header": func(b []byte) []byte { return b[:100] },
		"empty":             func([]byte) []byte { return nil },
	}
	for i := range testsize.Choose(3, 12) {
		at := rnd.IntN(len(whole))
		damages[fmt.Sprintf("bit %d", i)] = func(b []byte) []byte { b[at] ^= 1 << (at % 8); return b }
		page := rnd.IntN(len(whole) / 4096)
		damages[fmt.Sprintf("page %d", i)] = func(b []byte) []byte { clear(b[page*4096:][:4096]); return b }
	}
	for name, damage := range damages {
		t.Run(name, func(t *testing.T) {
			broken := damage(bytes.Clone(whole))
			hit := hitBlocks(src.index, whole, broken)
			one := *tl
			one.t, one.opts.RingDir = t, t.TempDir()
			one.reopen(withFile(disk, path, broken))
			lost := one.expectGaps()
			if worst := hit * maxBlockSize / 40; len(lost) > worst || (hit > 0 && len(lost) == 0) {
				t.Errorf("%d records are lost, %d blocks were hit", len(lost), hit)
			}
			one.reopenCleanly()
			if again := one.expectGaps(); !maps.Equal(again, lost) {
				t.Errorf("%d records are lost after another start, before it were %d", len(again), len(lost))
			}
		})
	}
}

// After a disk error, packing succeeds on the next attempt.
func TestPackFails(t *testing.T) {
	for _, op := range []string{"create:packed", "write:packed", "sync:packed", "rename:packed", "syncdir:packed", "open:segment"} {
		tl := packable(t)
		tl.fs.on(func(got string) error { return failOn(got, op, syscall.ENOSPC) })
		tl.pack()
		tl.fs.on(nil)
		tl.verify()
		tl.pack()
		if len(tl.packedFiles()) < 2 {
			t.Errorf("%s: %v are packed after the fault", op, tl.packedFiles())
		}
		tl.verify()
	}
}
