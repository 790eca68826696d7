package conversions

// A rowFilter selects the rows of a block by the link, partner, store and viewer in a [Filter], as
// [search.matches] selects entries.
type rowFilter struct {
	block  *block
	tests  []columnTest
	viewer *Viewer
	// These columns are nil unless there is a viewer.
	link, tags, partner *column

	rows     []int
	accepted []bool // by index in the column that is being tested
}

// A columnTest is a condition for the values of one column. It is evaluated once for each distinct value in a block.
type columnTest struct {
	column  *column
	accepts func(value []byte) bool
}

// newRowFilter returns a rowFilter for the entries that match filter, and adds the columns that it needs to b.
func newRowFilter(b *block, filter Filter) *rowFilter {
	f, q := &rowFilter{block: b, viewer: filter.Viewer}, newSearch(filter)
	if q.Partner != "" || q.NoPartner {
		f.require(PartnerDimension, q.selectsPartner)
	}
	if q.Store != "" {
		f.require(columnStore, func(value []byte) bool { return string(value) == q.Store })
	}
	if q.Links != nil {
		f.require(columnClick, func(value []byte) bool { return q.Viewer.SeesClick(decodeNumber(value)&flagByCoupon != 0) })
		f.require(columnLink, func(value []byte) bool { return q.selectsLink(decodeNumber(value)) })
	}
	if q.Viewer != nil {
		f.link = b.column(columnLink)
		f.tags = b.column(columnTags)
		f.partner = b.column(PartnerDimension)
	}
	return f
}

// require adds a condition for the named column.
func (f *rowFilter) require(name string, accepts func(value []byte) bool) {
	f.tests = append(f.tests, columnTest{f.block.column(name), accepts})
}

// matchingRows returns the numbers of the matching rows of the current block. They are valid until the next call.
func (f *rowFilter) matchingRows() []int {
	f.rows = zeroed(f.rows, len(f.block.units))
	for row := range f.rows {
		f.rows[row] = row
	}
	for _, t := range f.tests {
		if len(f.rows) == 0 {
			break
		}
		f.accepted = zeroed(f.accepted, len(t.column.values))
		for i, value := range t.column.values {
			f.accepted[i] = t.accepts(value)
		}
		f.keep(func(row int) bool { return f.accepted[t.column.rows[row]] })
	}
	if f.viewer != nil {
		f.keep(func(row int) bool {
			return f.viewer.sees(&head{link: decodeNumber(f.link.value(row)), tags: f.tags.value(row), partner: f.partner.value(row)})
		})
	}
	return f.rows
}

func (f *rowFilter) keep(matches func(row int) bool) {
	kept := f.rows[:0]
	for _, row := range f.rows {
		if matches(row) {
			kept = append(kept, row)
		}
	}
	f.rows = kept
}
