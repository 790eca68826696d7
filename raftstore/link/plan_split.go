package link

import "math/bits"

// weightedVariant uses a random number to select one of the variants in b, in proportion to their
// weights.
func weightedVariant(b []byte, random, total uint64) (int, Program) {
	at, _ := bits.Mul64(random, total)
	for len(b) > 0 {
		var weight, id uint64
		var target []byte
		weight, b = cutUvarint(b)
		id, b = cutUvarint(b)
		target, b = cutBytes(b)
		if at < weight {
			return int(id), target
		}
		at -= weight
	}
	return -1, nil
}

// rendezvous selects one of the variants in b by weighted rendezvous hashing. Each variant has the
// score -log(h)/weight, where h is a hash of the seed and the variant's ID. The lowest score
// wins. As a result, each variant's share is proportional to its weight, and changing one weight
// doesn't affect the other scores.
func rendezvous(b []byte, seed uint64) (int, Program) {
	best := -1
	bestWeight := uint64(1)
	bestLog := uint64(0)
	var bestTarget Program
	for len(b) > 0 {
		var weight, id uint64
		var target []byte
		weight, b = cutUvarint(b)
		id, b = cutUvarint(b)
		target, b = cutBytes(b)
		if weight == 0 {
			continue
		}
		log := negLog2(mix(seed + (id+1)*0x9e3779b97f4a7c15))
		if best < 0 || lessRatio(log, weight, bestLog, bestWeight) {
			best = int(id)
			bestWeight = weight
			bestLog = log
			bestTarget = target
		}
	}
	return best, bestTarget
}

// lessRatio reports whether a/b < c/d, without rounding.
func lessRatio(a, b, c, d uint64) bool {
	hi1, lo1 := bits.Mul64(a, d)
	hi2, lo2 := bits.Mul64(c, b)
	return hi1 < hi2 || hi1 == hi2 && lo1 < lo2
}

// mix is the SplitMix64 finalizer. Every output bit depends on every input bit.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// logBits is the number of fractional bits in the fixed-point logarithms.
const logBits = 57

// logSteps[i] is log2(1 + i/256), in units of 2⁻⁵⁷.
var logSteps = func() (t [256]uint64) {
	for i := range t {
		m := uint64(256+i) << 55 // 1 ≤ m/2⁶³ < 2
		for range logBits {      // the next bit of the logarithm is set if m² ≥ 2
			hi, lo := bits.Mul64(m, m)
			t[i] = t[i]<<1 | hi>>63
			m = hi
			if hi>>63 == 0 {
				m = hi<<1 | lo>>63
			}
		}
	}
	return t
}()

// logTerms[n-1] is the Taylor coefficient 1/(n·ln 2), in units of 2⁻⁶².
var logTerms = [...]uint64{
	6653256548922161245, 3326628274461080622, 2217752182974053748, 1663314137230540311, 1330651309784432249, 1108876091487026874,
}

// negLog2 returns -log2(h/2⁶⁴) in units of 2⁻⁵⁷. The result is accurate to 2⁻⁵⁰ and is never 0. It
// uses integer arithmetic because all nodes must get the same result, and floating-point rounding
// differs on CPUs with fused multiply-add.
func negLog2(h uint64) uint64 {
	h |= 1 // avoid log(0)
	zeros := bits.LeadingZeros64(h)
	m := h << zeros                          // 1 ≤ m/2⁶³ < 2
	step := m >> 55 & 0xff                   // m/2⁶³ = (1 + step/256)(1 + x/2⁶³)
	x := m & (1<<55 - 1) << 8 / (256 + step) // x < 2⁵⁵
	sum := logTerms[len(logTerms)-1]         // Taylor series of log2(1+x), by Horner's method
	for n := len(logTerms) - 2; n >= 0; n-- {
		sum = logTerms[n] - mulFixed(sum, x)
	}
	fraction := logSteps[step] + mulFixed(sum, x)>>(62-logBits)
	whole := uint64(zeros+1) << logBits
	return whole - min(fraction, whole-1)
}

// mulFixed returns v · x/2⁶³.
func mulFixed(v, x uint64) uint64 {
	hi, lo := bits.Mul64(v, x)
	return hi<<1 | lo>>63
}
