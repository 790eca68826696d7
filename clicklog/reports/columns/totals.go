package columns

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"strconv"
	"strings"

	"turnout/clicklog/click"
	"turnout/clicklog/dimension"
)

// A totalsEncoder computes and encodes the totals of a Builder's columns.
type totalsEncoder struct {
	codes    []uint32 // code ID of each row
	numCodes int
	noteCode int // ID of NoteCode, or -1; such rows are not counted
	// costIDs holds the ID of each row's cost value. It ends at the last row that has a cost.
	costIDs []uint32
	prices  []int64 // price by cost value ID, or nil if no row has a cost
	paid    []bool  // whether rows are billable, by code ID
}

func (b *Builder) newTotalsEncoder() *totalsEncoder {
	t := &totalsEncoder{codes: b.codes.ids, numCodes: len(b.codes.values), noteCode: -1, costIDs: b.dimensions[dimension.Cost].ids, paid: make([]bool, len(b.codes.values))}
	for i, code := range b.codes.values {
		t.paid[i] = Code(code).Kind() == click.KindClick
		if Code(code) == NoteCode {
			t.noteCode = i
		}
	}
	if c := &b.dimensions[dimension.Cost]; len(c.ends) > 0 {
		t.prices = make([]int64, len(c.ends)+1)
		for i := range t.prices {
			t.prices[i] = ParseCost(string(c.value(i)))
		}
	}
	return t
}

// append appends the totals of a column to dst. values is the size of the column's dictionary, and
// ids holds the value ID of every row.
//
// For each value it writes a bitmap of the code IDs that occur with the value, the number of rows
// for each of those codes, and, if the part has costs, the total cost of the rows. All numbers are
// uvarints.
func (t *totalsEncoder) append(dst []byte, values int, ids []uint32) []byte {
	counts, cost := t.count(values, ids), make([]int64, values)
	if t.prices != nil {
		for row, price := range t.costIDs {
			if t.paid[t.codes[row]] {
				cost[ids[row]] += t.prices[price]
			}
		}
	}
	for id := range values {
		counts := counts[id*t.numCodes:][:t.numCodes]
		if t.noteCode >= 0 {
			counts[t.noteCode] = 0
		}
		bitmap := uint64(0)
		for code, n := range counts {
			if n > 0 {
				bitmap |= 1 << code
			}
		}
		dst = binary.AppendUvarint(dst, bitmap)
		for _, n := range counts {
			if n > 0 {
				dst = binary.AppendUvarint(dst, uint64(n))
			}
		}
		if t.prices != nil {
			dst = binary.AppendUvarint(dst, uint64(cost[id]))
		}
	}
	return dst
}

// count returns the number of rows for each combination of value and code. The result is indexed by
// valueID*t.numCodes + codeID.
func (t *totalsEncoder) count(values int, ids []uint32) []uint32 {
	size, stride := values*t.numCodes, 0
	if size <= 4096 {
		// Spread consecutive rows over four arrays, so that an increment doesn't have to wait for
		// the previous store to the same count.
		stride = size
	}
	all := make([]uint32, size+3*stride)
	a := all[:size]
	b := all[stride:][:size]
	c := all[2*stride:][:size]
	d := all[3*stride:][:size]
	codes, numCodes := t.codes, uint32(t.numCodes)
	for ids = ids[:len(codes)]; len(codes) >= 4 && len(ids) >= 4; codes, ids = codes[4:], ids[4:] {
		a[ids[0]*numCodes+codes[0]]++
		b[ids[1]*numCodes+codes[1]]++
		c[ids[2]*numCodes+codes[2]]++
		d[ids[3]*numCodes+codes[3]]++
	}
	for i, code := range codes {
		a[ids[i]*numCodes+code]++
	}
	if stride > 0 {
		for i := range a {
			a[i] += b[i] + c[i] + d[i]
		}
	}
	return a
}

// Totals returns the precomputed totals of the named column as an aggregated part, or nil if p has
// no totals for that column. The result has one weighted row for each combination of value and
// [Code]. The total cost of a value is assigned to the first of its rows.
//
// The caller may read only the named column, the code column, and columns that have a single value.
func (p *Part) Totals(name string) (*Part, error) {
	at := p.directory.Columns[name]
	if at.Totals == nil {
		return nil, nil
	}
	values, err := p.Column(name)
	if err != nil {
		return nil, err
	}
	codes, err := p.Column(Codes)
	if err != nil {
		return nil, err
	}
	b, err := p.readBlob(name, *at.Totals)
	if err != nil {
		return nil, err
	}
	b = b[:at.Totals.Size]
	bad := false
	next := func() uint64 {
		v, n := binary.Uvarint(b)
		bad = bad || n <= 0
		b = b[max(n, 0):]
		return v
	}
	_, hasCosts := p.directory.Columns[Cost]
	t := &Part{source: p}
	ids, codeIDs := make([]uint32, 0, 2*at.Values), make([]uint32, 0, 2*at.Values)
	for id := range at.Values {
		bitmap, first := next(), len(ids)
		for ; bitmap > 0; bitmap &= bitmap - 1 {
			ids, codeIDs = append(ids, uint32(id)), append(codeIDs, uint32(bits.TrailingZeros64(bitmap)))
			t.Weights = append(t.Weights, uint32(next()))
		}
		if !hasCosts {
			continue
		}
		cost := int64(next())
		t.Costs = append(t.Costs, make([]int64, len(ids)-len(t.Costs))...)
		if cost != 0 && first < len(ids) {
			t.Costs[first] = cost
		}
	}
	if bad || len(b) > 0 || bits.Len32(maxOf(codeIDs)) > codes.Width {
		return nil, fmt.Errorf("%w: totals of column %s", ErrCorrupt, name)
	}
	if t.Rows = len(ids); t.Rows == 0 {
		return nil, nil // Totals don't count notes, and p has no other rows.
	}
	t.columns = map[string]*Column{
		name:  {Values: values.Values, Numbers: values.Numbers, Width: values.Width, fill: fillFrom(ids)},
		Codes: {Numbers: codes.Numbers, Width: codes.Width, fill: fillFrom(codeIDs)},
	}
	return t, nil
}

// fillFrom returns a fill function for a column whose rows have the given value IDs.
func fillFrom(ids []uint32) func([]uint32, int) {
	return func(dst []uint32, row int) { copy(dst, ids[row:]) }
}

func maxOf(list []uint32) (most uint32) {
	for _, v := range list {
		most = max(most, v)
	}
	return most
}

// maxCost is the highest cost of one click. It ensures that the costs of a part, in billionths, add
// up without overflowing an int64.
const maxCost = 10_000

// normalizeCost rewrites a cost such as "0,12" or "1.2e-3" in the form that [ParseCost] accepts. It
// keeps a comma that could separate thousands, as in "1,234". It is applied when a row is added, so
// that the rows of existing parts still agree with their stored totals.
func normalizeCost(text string) string {
	text = strings.TrimSpace(text)
	if whole, places, ok := strings.Cut(text, ","); ok && (len(places) != 3 || strings.Trim(whole, "0") == "") {
		text = whole + "." + places
	}
	if strings.Contains(text, "e-") || strings.Contains(text, "E-") {
		if f, err := strconv.ParseFloat(text, 64); err == nil && f <= maxCost {
			return strconv.FormatFloat(f, 'f', 9, 64)
		}
	}
	return text
}

// ParseCost parses a decimal such as "0.12" and returns it in billionths. It returns 0 if text is
// not an unsigned decimal or exceeds 10,000.
func ParseCost(text string) int64 {
	whole, places, _ := strings.Cut(text, ".")
	if whole+places == "" || len(text) > 40 || strings.Trim(whole+places, "0123456789") != "" {
		return 0
	}
	amount := int64(0)
	for _, digit := range whole {
		if amount = 10*amount + int64(digit-'0'); amount > maxCost {
			return 0
		}
	}
	for i := range 9 {
		amount *= 10
		if i < len(places) {
			amount += int64(places[i] - '0')
		}
	}
	if amount > maxCost*1e9 {
		return 0
	}
	return amount
}

// Prices returns the price in billionths for each value ID of c, which must be the [Cost] column.
func (c *Column) Prices() []int64 {
	prices := make([]int64, 1<<c.Width)
	for id, text := range c.Values {
		prices[id] = ParseCost(text)
	}
	return prices
}

// Billable returns a table that reports, for each code ID, whether rows with that code have a cost.
// c must be the [Codes] column. All records of kind click are billable, including invalid clicks.
func (c *Column) Billable() []bool {
	billable := make([]bool, 1<<c.Width)
	for id, code := range c.Numbers {
		billable[id] = Code(code).Kind() == click.KindClick
	}
	return billable
}
