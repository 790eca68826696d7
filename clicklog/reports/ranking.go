package reports

import (
	"cmp"
	"math"

	"turnout/clicklog/stats"
)

// A ranking finds the largest rows of a report using a fixed amount of memory, even if there are
// millions of rows. It hashes each row to a cell and adds the row's size to that cell. A cell's sum
// is an upper bound on the size of each of its rows, so collisions can't make a large row look
// small.
type ranking struct {
	// cells holds the sum of the row sizes in each cell, capped at math.MaxUint32. A cell without
	// rows is 0.
	cells []uint32
}

const cellBits = 21

// cellOf returns the cell for a row hash. It uses the upper bits, because rowIndex uses the lower
// bits.
func cellOf(hash uint64) uint64 { return hash >> (64 - cellBits) }

func newRanking() *ranking { return &ranking{make([]uint32, 1<<cellBits)} }

// add adds size to the cell of a row. The cell becomes nonzero even if size is 0.
func (r *ranking) add(hash uint64, size int64) {
	cell := &r.cells[cellOf(hash)]
	*cell = uint32(min(max(int64(*cell)+size, 1), math.MaxUint32))
}

// prefetch loads the cells for hashes into the CPU cache. It must not be inlined, or the compiler
// would remove the loads.
//
//go:noinline
func (r *ranking) prefetch(hashes []uint64) (sum uint32) {
	for _, hash := range hashes {
		sum += r.cells[cellOf(hash)]
	}
	return sum
}

// merge adds the cells of o to r.
func (r *ranking) merge(o *ranking) {
	for i, size := range o.cells {
		r.cells[i] = uint32(min(uint64(r.cells[i])+uint64(size), math.MaxUint32))
	}
}

// largest returns the cells with the highest sums. It selects enough cells to contain approximately
// the given number of rows.
func (r *ranking) largest(rows int) cellSet {
	var list []uint32
	for i, size := range r.cells {
		if size > 0 {
			list = append(list, uint32(i))
		}
	}
	// Estimate the number of rows per occupied cell from the fraction of empty cells, assuming that
	// hashes are uniform.
	rowsPerCell := 1 + math.Log(float64(len(r.cells))/max(float64(len(r.cells)-len(list)), 1))
	if limit := int(float64(rows) / rowsPerCell); len(list) > limit {
		quickselect(list, limit, func(a, b uint32) int {
			return cmp.Or(cmp.Compare(r.cells[b], r.cells[a]), cmp.Compare(a, b))
		})
		list = list[:limit]
	}
	set := make(cellSet, 1<<cellBits/64)
	for _, cell := range list {
		set[cell/64] |= 1 << (cell % 64)
	}
	return set
}

// A cellSet is a bit set of ranking cells.
type cellSet []uint64

func (s cellSet) has(hash uint64) bool {
	cell := cellOf(hash)
	return s[cell/64]>>(cell%64)&1 > 0
}

// sizeOf returns the size by which rows are ranked.
func sizeOf(c *stats.ClickCounts) int64 { return c[stats.Clicks] + c[stats.Invalid] + c[stats.Bots] }

// startRanking discards the rows and keeps only their sizes, in r.ranking. It is called once a
// report has more than MaxRows rows.
func (r *report) startRanking() {
	if r.ranking == nil {
		r.ranking = newRanking()
	}
	for k, t := range r.rows {
		r.ranking.add(hashKey(k), sizeOf(t.ClickCounts()))
	}
	r.registry.each(func(k rowKey, number uint32) {
		if int(number) < len(r.counts) {
			r.ranking.add(hashKey(k), sizeOf(&r.counts[number]))
		}
	})
	r.rows, r.denseRows = map[rowKey]*rowTally{}, denseRows{registry: r.registry}
}

// selectRows selects the largest rows and resets r for the second pass, which counts all remaining
// rows as Other. It selects about 2*MaxRows rows, because a large row can share its cell in the
// ranking with small rows.
func (r *report) selectRows() {
	r.startRanking()
	r.selected = r.ranking.largest(2 * MaxRows)
	r.ranking = nil
	r.registry = newRowRegistry()
	r.total = rowTally{}
}

// truncate keeps the largest rows, up to limit, and merges the rest into one Other row per time
// step. Ties are broken by label and step.
func (r *report) truncate(limit int) {
	type sized struct {
		rowKey
		*rowTally
		size int64
	}
	rows := make([]sized, 0, len(r.rows))
	for k, t := range r.rows {
		if k.label != Other {
			rows = append(rows, sized{k, t, sizeOf(t.ClickCounts())})
		}
	}
	if len(r.rows) <= limit || len(rows) <= limit {
		return
	}
	quickselect(rows, limit, func(a, b sized) int {
		if a.size != b.size {
			return cmp.Compare(b.size, a.size)
		}
		return cmp.Or(cmp.Compare(a.label, b.label), cmp.Compare(a.step, b.step))
	})
	for _, row := range rows[limit:] {
		r.row(rowKey{Other, row.step}).merge(row.rowTally)
		delete(r.rows, row.rowKey)
	}
}

// quickselect reorders list so that its first n elements are the n smallest according to compare,
// in no particular order. It is faster than sorting the whole list.
func quickselect[T any](list []T, n int, compare func(a, b T) int) {
	for from, to := 0, len(list)-1; from < to; {
		pivot := list[from+(to-from)/2]
		i := from
		j := to
		for i <= j {
			for compare(list[i], pivot) < 0 {
				i++
			}
			for compare(list[j], pivot) > 0 {
				j--
			}
			if i <= j {
				list[i], list[j] = list[j], list[i]
				i++
				j--
			}
		}
		// Now the elements up to j are at most the pivot, and the elements from i on are at least
		// the pivot.
		switch {
		case n <= j:
			to = j
		case n >= i:
			from = i
		default:
			return
		}
	}
}
