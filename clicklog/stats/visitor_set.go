package stats

// A VisitorSet builds a [Sketch] from a stream of visitor hashes with many duplicates. It removes
// duplicates with a hash table, which is faster than the repeated sorting in a Sketch. The zero
// value is an empty set.
type VisitorSet struct {
	// slots is an open-addressed hash table of visitor hashes, in which 0 marks a free slot. It is
	// at most three quarters full.
	slots []uint32
	n     int
	// registers holds the HyperLogLog registers, as in Sketch. It replaces slots once the set has
	// more than maxCoupons values.
	registers []byte
}

// Add adds a visitor to the set. coupon is the visitor's hash from [Entry.Visitor], and must not be
// 0.
func (v *VisitorSet) Add(coupon uint32) {
	if v.registers != nil {
		(&Sketch{registers: v.registers}).updateRegister(coupon)
		return
	}
	if v.slots == nil {
		v.grow()
	}
	if v.insert(coupon) {
		v.n++
		if v.n > maxCoupons || 4*v.n > 3*len(v.slots) {
			v.grow()
		}
	}
}

func (v *VisitorSet) insert(coupon uint32) (added bool) {
	mask := uint32(len(v.slots) - 1)
	for i := coupon * 0x9e3779b1 >> 16 & mask; ; i = (i + 1) & mask {
		switch v.slots[i] {
		case coupon:
			return false
		case 0:
			v.slots[i] = coupon
			return true
		}
	}
}

func (v *VisitorSet) grow() {
	old := v.slots
	if v.n > maxCoupons {
		v.slots, v.registers = nil, make([]byte, numRegisters)
	} else {
		v.slots = make([]uint32, max(8, 2*len(old)))
	}
	for _, coupon := range old {
		switch {
		case coupon == 0:
		case v.registers != nil:
			v.Add(coupon)
		default:
			v.insert(coupon)
		}
	}
}

// Merge adds all values of o to v.
func (v *VisitorSet) Merge(o *VisitorSet) {
	if o.registers != nil && v.registers == nil {
		coupons := v.slots
		*v = VisitorSet{registers: make([]byte, numRegisters)}
		v.Merge(&VisitorSet{slots: coupons})
	}
	for i, rank := range o.registers {
		v.registers[i] = max(v.registers[i], rank)
	}
	for _, coupon := range o.slots {
		if coupon != 0 {
			v.Add(coupon)
		}
	}
}

// Estimate returns the same result as [Sketch.Estimate] would for the values in v.
func (v *VisitorSet) Estimate() (n uint64, stdErr float64) {
	if v.registers != nil || v.n == 0 {
		return (&Sketch{registers: v.registers}).Estimate()
	}
	return uint64(v.n), SparseError
}

// MoveTo adds all values of v to s and empties v.
func (v *VisitorSet) MoveTo(s *Sketch) {
	all := Sketch{registers: v.registers}
	for _, coupon := range v.slots {
		if coupon != 0 {
			all.coupons = append(all.coupons, coupon)
		}
	}
	*v = (VisitorSet{})
	if len(all.coupons)+len(all.registers) > 0 {
		s.Merge(&all)
	}
}
