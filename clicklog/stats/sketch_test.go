package stats

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// hashOf returns the hash of visitor n for the given seed.
func hashOf(seed, n uint64) uint64 {
	b := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, seed), n)
	return newHasher.bytes(b).sum()
}

// Over many sketches, the estimates are within four standard errors and their mean shows no bias.
func TestEstimate(t *testing.T) {
	const sketches = 12
	for _, n := range []uint64{0, 1, 10, 500, 768, 769, 1000, 3000, 10_000, 50_000} {
		var sum, worst float64
		for seed := range uint64(sketches) {
			var s Sketch
			for i := range n {
				s.add(couponOf(hashOf(seed, i)))
			}
			got, stdErr := s.Estimate()
			off := float64(got) - float64(n)
			sum += off
			worst = max(worst, math.Abs(off))
			if limit := 4*stdErr*float64(n) + 1; math.Abs(off) > limit {
				t.Errorf("seed %d: %d values are estimated as %d, off by more than %.0f", seed, n, got, limit)
			}
			if (n > 768) != (stdErr == DenseError) {
				t.Errorf("%d values have a standard error of %v", n, stdErr)
			}
		}
		if mean := sum / sketches; math.Abs(mean) > 4*DenseError*float64(n)/math.Sqrt(sketches)+1 {
			t.Errorf("%d values are off by %.1f in the mean", n, mean)
		}
		t.Logf("%d values: off by %.1f in the mean, %.0f at most", n, sum/sketches, worst)
	}
}

// Registers computed from coupons equal the registers that a plain HyperLogLog computes from the
// hashes.
func TestRegistersAreThoseOfTheHash(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		hashes := rapid.SliceOfN(rapid.OneOf(
			rapid.Uint64(),
			rapid.Map(rapid.IntRange(0, 63), func(i int) uint64 { return 1 << i }),
			rapid.Just[uint64](0),
		), maxCoupons+1, maxCoupons+100).Draw(t, "hashes")
		want := make([]byte, numRegisters)
		var s Sketch
		s.registers = make([]byte, numRegisters)
		for _, h := range hashes {
			s.add(couponOf(h))
			r := h >> (64 - precision)
			want[r] = max(want[r], byte(bits.LeadingZeros64(h<<precision|1<<(precision-1))+1))
		}
		if !bytes.Equal(s.registers, want) {
			t.Fatal("the registers are others")
		}
	})
}

// Merging sketches of subsets, in any order, gives the sketch of their union.
func TestMergedSketchesAreTheWhole(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.SampledFrom([]int{0, 1, 5, 100, maxCoupons - 1, maxCoupons, maxCoupons + 1, 2000}).Draw(t, "n")
		parts := make([]Sketch, rapid.IntRange(1, 5).Draw(t, "parts"))
		seed := rapid.Uint64().Draw(t, "seed")
		skew := rapid.IntRange(1, 4).Draw(t, "skew")
		var whole, merged Sketch
		for i := range uint64(n) {
			h := hashOf(seed, i)
			whole.add(couponOf(h))
			for range 1 + h%3 {
				parts[int(h>>8)%len(parts)/skew].add(couponOf(h))
			}
		}
		for _, i := range rapid.Permutation(indices(parts)).Draw(t, "order") {
			merged.Merge(&parts[i])
		}
		if got, want := merged.append(nil), whole.append(nil); !bytes.Equal(got, want) {
			t.Fatalf("merged: %d bytes %.20x…, whole: %d bytes %.20x…", len(got), got, len(want), want)
		}
	})
}

// A VisitorSet yields the same sketch as adding its values to a Sketch directly.
func TestVisitorSet(t *testing.T) {
	for _, values := range []uint64{0, 1, 5, 700, maxCoupons, maxCoupons + 1, 5000} {
		var want, got Sketch
		var set VisitorSet
		for i := range 3 * values {
			coupon := couponOf(hashOf(1, i%max(values, 1)))
			want.add(coupon)
			set.Add(coupon)
			if i == values/2 {
				set.MoveTo(&got)
			}
		}
		set.MoveTo(&got)
		if !bytes.Equal(got.append(nil), want.append(nil)) {
			n, _ := got.Estimate()
			t.Errorf("%d values make another sketch, of %d", values, n)
		}
	}
}

// Merged VisitorSets give the same estimate as a Sketch of all their values.
func TestVisitorSetsAddUp(t *testing.T) {
	for _, values := range [][2]uint64{{0, 0}, {0, 5}, {5, 0}, {500, 500}, {5, 5000}, {5000, 5}, {5000, 5000}} {
		var want, got Sketch
		var sets [2]VisitorSet
		for i := range sets {
			for v := range values[i] {
				coupon := couponOf(hashOf(1, v+300*uint64(i)))
				want.add(coupon)
				sets[i].Add(coupon)
			}
		}
		sets[0].Merge(&sets[1])
		wantN, wantErr := want.Estimate()
		if n, stdErr := sets[0].Estimate(); n != wantN || stdErr != wantErr {
			t.Errorf("%d values: %d ± %g, want %d ± %g", values, n, stdErr, wantN, wantErr)
		}
		sets[0].MoveTo(&got)
		if !bytes.Equal(got.append(nil), want.append(nil)) {
			t.Errorf("%d values make another sketch", values)
		}
	}
}

func indices[T any](list []T) []int {
	all := make([]int, len(list))
	for i := range all {
		all[i] = i
	}
	return all
}

func TestSketchBytes(t *testing.T) {
	for _, n := range []uint64{0, 1, 7, maxCoupons, maxCoupons + 1} {
		var s, back Sketch
		for i := range n {
			s.add(couponOf(hashOf(1, i)))
		}
		b := s.append(nil)
		if err := back.decode(b); err != nil {
			t.Fatal(err)
		}
		if again := back.append(nil); !bytes.Equal(b, again) {
			t.Errorf("a sketch of %d values has other bytes when it was decoded", n)
		}
		if want := map[uint64]int{0: 0, 1: 5, 7: 29, maxCoupons: 3073, maxCoupons + 1: 3073}[n]; len(b) != want {
			t.Errorf("a sketch of %d values has %d bytes, want %d", n, len(b), want)
		}
		for cut := range b {
			if back.decode(b[:cut]) == nil && cut%4 != 1 && cut != 0 {
				t.Errorf("%d of %d bytes of a sketch were taken for one", cut, len(b))
			}
		}
	}
}

// The hash must never change, because it is stored in files and exchanged between versions.
func TestHashIsForEver(t *testing.T) {
	for text, want := range map[string]uint64{"": 0xefd01f60ba992926, "visitor": 0xf0ad79c6635df74a} {
		if got := newHasher.bytes([]byte(text)).sum(); got != want {
			t.Errorf("the hash of %q is %#x, want %#x", text, got, want)
		}
	}
}

// A sketch stays small if the same few visitors are added many times.
func TestFewVisitorsStaySmall(t *testing.T) {
	var s Sketch
	for i := range uint64(100_000) {
		s.add(couponOf(hashOf(1, i%10)))
	}
	if s.Size() > 256 {
		t.Errorf("10 visitors take %d bytes", s.Size())
	}
	if n, _ := s.Estimate(); n != 10 {
		t.Errorf("10 visitors are estimated as %d", n)
	}
}

func FuzzSketch(f *testing.F) {
	for _, n := range []uint64{0, 1, 3, maxCoupons, 2000} {
		var s Sketch
		for i := range n {
			s.add(couponOf(hashOf(1, i)))
		}
		f.Add(s.append(nil))
	}
	f.Add([]byte{formCoupons, 0, 0, 0, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		var s, other Sketch
		if s.decode(b) != nil {
			return
		}
		if got := s.append(nil); !bytes.Equal(got, b) {
			t.Fatalf("%x was read as %x", b, got)
		}
		s.Estimate()
		other.add(42)
		other.Merge(&s)
		other.add(43)
		if s.registers == nil && !slices.IsSorted(s.coupons) {
			t.Fatal("merging changed the other one")
		}
	})
}

func BenchmarkSketchAdd(b *testing.B) {
	var s Sketch
	b.ReportAllocs()
	for i := uint64(0); b.Loop(); i++ {
		s.add(couponOf(hashOf(1, i%500)))
	}
}
