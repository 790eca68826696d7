package stats

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"slices"
)

// ErrCorrupt indicates that stored or received data can't be decoded.
var ErrCorrupt = errors.New("corrupt stats")

// A Sketch estimates the number of distinct values added to it. For up to 768 values, it stores a
// 32-bit hash of each value, called a coupon, and is practically exact. Beyond that it becomes a
// HyperLogLog with 4,096 registers.
//
// A sketch's contents depend only on the set of values added, so merging the sketches of subsets
// gives the sketch of their union. The zero value is an empty sketch. A Sketch is not safe for
// concurrent use.
//
// Existing HyperLogLog libraries can't replace this type: they use different bits of the hash than
// the stored sketches, and their encodings depend on the order of insertion.
type Sketch struct {
	// coupons holds a hash of each value (see couponOf) until the sketch switches to registers, and
	// is nil afterwards. coupons[:sorted] is sorted and has no duplicates.
	coupons []uint32
	sorted  int

	registers []byte // highest rank per register, or nil in sparse form
}

const (
	addressBits = 26 // number of hash bits that are stored unchanged
	rankBits    = 6
	maxRank     = 64 - addressBits + 1

	precision    = 12
	numRegisters = 1 << precision
	maxRegister  = 64 - precision + 1

	// maxCoupons is the number of values above which a sketch switches to HyperLogLog registers. At
	// this number, both encodings have the same size.
	maxCoupons = packedBytes / 4
)

// These are the relative standard errors of an estimate. SparseError applies to at most 768 values,
// and DenseError to more.
const (
	DenseError  = 0.0163 // 1.04 / √4096, rounded up
	SparseError = 0.0001 // hash collisions are rare among 768 values
)

// couponOf reduces a 64-bit hash to the 32-bit value that a Sketch stores. The result holds the top
// 26 bits of the hash, followed by a 6-bit rank: the number of leading zeros in the remaining bits,
// plus one. The result is never 0. The hash must be the same on all nodes and in all versions.
func couponOf(hash uint64) uint32 {
	return uint32(hash>>(64-addressBits))<<rankBits | uint32(bits.LeadingZeros64(hash<<addressBits|1<<(addressBits-1))+1)
}

// add adds a value to s. coupon is the value's hash, as returned by couponOf.
func (s *Sketch) add(coupon uint32) {
	if s.registers != nil {
		s.updateRegister(coupon)
		return
	}
	if len(s.coupons) == cap(s.coupons) && !s.grow() {
		s.updateRegister(coupon)
		return
	}
	s.coupons = append(s.coupons, coupon)
}

// grow removes duplicates from s.coupons and ensures that at least half of its capacity is free, so
// that compaction stays rare. It returns false if the sketch has switched to HyperLogLog registers.
func (s *Sketch) grow() bool {
	s.compact()
	if len(s.coupons) > cap(s.coupons)/2 {
		s.coupons = slices.Grow(s.coupons, len(s.coupons))
	}
	return s.registers == nil
}

// updateRegister adds a hashed value to the HyperLogLog registers.
func (s *Sketch) updateRegister(coupon uint32) {
	const restBits = addressBits - precision
	address, rank := coupon>>rankBits, coupon&(1<<rankBits-1)
	register := address >> restBits
	// The register's rank is based on all hash bits after the register index. The first of those
	// bits are in address, and the coupon's rank covers the others.
	if rest := address & (1<<restBits - 1); rest != 0 {
		rank = uint32(bits.LeadingZeros32(rest)) - (32 - restBits) + 1
	} else {
		rank += restBits
	}
	s.registers[register] = max(s.registers[register], byte(rank))
}

// compact sorts and deduplicates s.coupons. If more than maxCoupons remain, it switches the sketch
// to HyperLogLog registers.
func (s *Sketch) compact() {
	if s.registers != nil || s.sorted == len(s.coupons) {
		return
	}
	slices.Sort(s.coupons)
	s.coupons = slices.Compact(s.coupons)
	s.sorted = len(s.coupons)
	if s.sorted <= maxCoupons {
		return
	}
	s.registers = make([]byte, numRegisters)
	for _, c := range s.coupons {
		s.updateRegister(c)
	}
	s.coupons, s.sorted = nil, 0
}

// Merge adds all values of o to s. It may compact o, but doesn't change the values that o
// represents.
func (s *Sketch) Merge(o *Sketch) {
	o.compact()
	s.compact()
	coupons := o.coupons
	switch {
	case s.registers == nil && o.registers == nil:
		s.coupons = append(s.coupons, coupons...)
		s.compact()
		return
	case s.registers == nil:
		coupons = s.coupons
		s.coupons = nil
		s.sorted = 0
		s.registers = slices.Clone(o.registers)
	case o.registers != nil:
		for i, r := range o.registers {
			s.registers[i] = max(s.registers[i], r)
		}
	}
	for _, c := range coupons {
		s.updateRegister(c)
	}
}

// Estimate returns the approximate number of distinct values and the relative standard error of
// that number.
func (s *Sketch) Estimate() (n uint64, stdErr float64) {
	s.compact()
	switch {
	case s.registers != nil:
		return uint64(math.Round(estimate(s.registers))), DenseError
	case len(s.coupons) == 0:
		return 0, 0
	}
	return uint64(len(s.coupons)), SparseError
}

// estimate implements the improved raw estimator from O. Ertl, "New cardinality estimation
// algorithms for HyperLogLog sketches" (2017), which needs no bias correction table.
func estimate(registers []byte) float64 {
	var count [maxRegister + 1]float64
	for _, r := range registers {
		count[r]++
	}
	const m = float64(numRegisters)
	z := m * tau(1-count[maxRegister]/m)
	for k := maxRegister - 1; k >= 1; k-- {
		z = 0.5 * (z + count[k])
	}
	z += m * sigma(count[0]/m)
	return m * m / (2 * math.Ln2 * z)
}

func sigma(x float64) float64 {
	if x == 1 {
		return math.Inf(1)
	}
	y, z := 1.0, x
	for before := math.NaN(); z != before; {
		x *= x
		before = z
		z += x * y
		y += y
	}
	return z
}

func tau(x float64) float64 {
	if x == 0 || x == 1 {
		return 0
	}
	y, z := 1.0, 1-x
	for before := math.NaN(); z != before; {
		x = math.Sqrt(x)
		before = z
		y *= 0.5
		z -= (1 - x) * (1 - x) * y
	}
	return z / 3
}

// The first byte of an encoded sketch identifies its form, and also serves as a version.
const (
	formCoupons   = 1 // sparse: ascending coupons, u32 each
	formRegisters = 2 // dense: registers, 6 bits each

	packedBytes = numRegisters * 6 / 8
)

// append appends the encoding of s to dst. An empty sketch encodes to zero bytes.
func (s *Sketch) append(dst []byte) []byte {
	s.compact()
	if s.registers != nil {
		dst = append(dst, formRegisters)
		for r := s.registers; len(r) > 0; r = r[4:] {
			four := uint32(r[0])<<18 | uint32(r[1])<<12 | uint32(r[2])<<6 | uint32(r[3])
			dst = append(dst, byte(four>>16), byte(four>>8), byte(four))
		}
		return dst
	}
	if len(s.coupons) > 0 {
		dst = append(dst, formCoupons)
	}
	for _, c := range s.coupons {
		dst = binary.BigEndian.AppendUint32(dst, c)
	}
	return dst
}

// decode sets s to the sketch encoded in b. It doesn't retain b.
func (s *Sketch) decode(b []byte) error {
	*s = Sketch{}
	switch {
	case len(b) == 0:
		return nil
	case b[0] == formCoupons:
		return s.decodeCoupons(b[1:])
	case b[0] == formRegisters:
		return s.decodeRegisters(b[1:])
	}
	return fmt.Errorf("%w: a sketch of form %d", ErrCorrupt, b[0])
}

func (s *Sketch) decodeCoupons(b []byte) error {
	n := len(b) / 4
	if n == 0 || n > maxCoupons || len(b)%4 != 0 {
		return fmt.Errorf("%w: a sketch of %d bytes", ErrCorrupt, len(b))
	}
	s.coupons, s.sorted = make([]uint32, n), n
	for i := range n {
		c := binary.BigEndian.Uint32(b[4*i:])
		if rank := c & (1<<rankBits - 1); rank == 0 || rank > maxRank || i > 0 && c <= s.coupons[i-1] {
			return fmt.Errorf("%w: coupon %#x of a sketch", ErrCorrupt, c)
		}
		s.coupons[i] = c
	}
	return nil
}

func (s *Sketch) decodeRegisters(b []byte) error {
	if len(b) != packedBytes {
		return fmt.Errorf("%w: registers of %d bytes", ErrCorrupt, len(b))
	}
	s.registers = make([]byte, 0, numRegisters)
	for ; len(b) > 0; b = b[3:] {
		four := uint32(b[0])<<16 | uint32(b[1])<<8 | uint32(b[2])
		s.registers = append(s.registers, byte(four>>18), byte(four>>12&63), byte(four>>6&63), byte(four&63))
	}
	for _, r := range s.registers {
		if r > maxRegister {
			return fmt.Errorf("%w: register %d of a sketch", ErrCorrupt, r)
		}
	}
	return nil
}

// Size returns the approximate memory use of s in bytes. It is 0 for the zero Sketch.
func (s *Sketch) Size() int { return 4*cap(s.coupons) + len(s.registers) }

// A hasher computes a 64-bit hash: FNV-1a followed by the MurmurHash3 finalizer, because the upper
// bits of FNV are poorly distributed. The hashes are stored in files and sent between nodes, so the
// algorithm must never change.
type hasher uint64

const newHasher hasher = 14695981039346656037

func (h hasher) bytes(b []byte) hasher {
	for _, c := range b {
		h = (h ^ hasher(c)) * 1099511628211
	}
	return h
}

func (h hasher) sum() uint64 {
	v := uint64(h)
	v = (v ^ v>>33) * 0xff51afd7ed558ccd
	v = (v ^ v>>33) * 0xc4ceb9fe1a85ec53
	return v ^ v>>33
}
