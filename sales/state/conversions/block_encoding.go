package conversions

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"time"

	"turnout/internal/record"
)

// A block has a row for each posting, and is encoded by column, so that a report decodes only the
// columns that it needs. Strings and columns are prefixed with their length in bytes.
//
//	block:   number of rows · numbers (the amounts' units) · (name · column)…
//	column:  number of values · values · numbers (the index of each row's value)
//	numbers: smallest number · width u8 · for each row, the difference from it in width bytes, little endian
//
// The index 0 means the empty value, which is not stored. A column without other values is omitted.

// Names of the columns, other than those of the click's dimensions and [PartnerDimension].
const (
	columnSlot      = ".slot"       // number of the quarter hour since the Unix epoch, as a uvarint
	columnEntrySlot = ".entry-slot" // like columnSlot, for the time of the posting's entry
	columnKind      = ".kind"       // postingKind
	columnClick     = ".click"
	columnLink      = ".link"
	columnTags      = ".tags"
	columnStore     = ".store"
)

// slotLength is the precision of the times in a block. All time zones are offset by a multiple of it.
const slotLength = 15 * time.Minute

func slotOf(micros int64) uint64 { return uint64(micros / slotLength.Microseconds()) }

// A block is closed when it has reached one of these sizes. They affect how commands are applied, so
// they must never change.
const (
	maxBlockRows       = 1 << 15
	maxBlockValueBytes = 1 << 20
)

// A blockBuilder encodes postings as a block.
type blockBuilder struct {
	columns    map[string]*columnBuilder
	allColumns bool // whether to add a column for each dimension that is seen
	units      []uint64
	valueBytes int
	buf        []byte

	slot, entrySlot, kind, click, link, tags, partner, store *columnBuilder // nil if the column is not wanted
}

type columnBuilder struct {
	values  []byte
	indexes map[string]uint64
	rows    []uint64 // ends with the last row whose value is not empty
	last    []byte   // value of that row
}

// newBlockBuilder returns a builder for the named columns, or for all columns if names is nil.
func newBlockBuilder(names []string) *blockBuilder {
	b := &blockBuilder{columns: map[string]*columnBuilder{}, allColumns: names == nil}
	for _, name := range names {
		b.columns[name] = new(columnBuilder)
	}
	b.slot, b.entrySlot, b.kind, b.click = b.column(columnSlot), b.column(columnEntrySlot), b.column(columnKind), b.column(columnClick)
	b.link, b.tags, b.partner, b.store = b.column(columnLink), b.column(columnTags), b.column(PartnerDimension), b.column(columnStore)
	return b
}

func (b *blockBuilder) column(name string) *columnBuilder {
	c := b.columns[name]
	if c == nil && b.allColumns {
		c = new(columnBuilder)
		b.columns[name] = c
	}
	return c
}

func (b *blockBuilder) full() bool {
	return len(b.units) >= maxBlockRows || b.valueBytes >= maxBlockValueBytes
}

// add adds a row for a posting of e.
func (b *blockBuilder) add(e *packedEntry, p *posting) {
	b.setNumber(b.slot, slotOf(p.at))
	b.setNumber(b.entrySlot, slotOf(e.id.micros()))
	b.setNumber(b.click, e.clickFlags())
	b.setNumber(b.link, e.link)
	b.buf = p.kind.append(b.buf[:0])
	b.set(b.kind, b.buf)
	b.set(b.tags, e.tags)
	b.set(b.partner, e.partner)
	if b.store != nil {
		b.set(b.store, e.storeName())
	}
	for name, value := range e.eachDimension {
		b.set(b.column(name), value)
	}
	b.units = append(b.units, p.units)
}

func (b *blockBuilder) setNumber(c *columnBuilder, n uint64) {
	b.buf = binary.AppendUvarint(b.buf[:0], n)
	b.set(c, b.buf)
}

// set sets the value of the next row in c, which may be nil. The first value of a row takes precedence.
func (b *blockBuilder) set(c *columnBuilder, value []byte) {
	row := len(b.units)
	if c == nil || len(value) == 0 || len(c.rows) > row {
		return
	}
	var index uint64
	if bytes.Equal(value, c.last) {
		index = c.rows[len(c.rows)-1]
	} else {
		c.last, index = append(c.last[:0], value...), c.indexes[string(value)]
	}
	if index == 0 {
		if c.indexes == nil {
			c.indexes = map[string]uint64{}
		}
		index = uint64(len(c.indexes) + 1)
		c.indexes[string(value)], c.values = index, record.AppendBytes(c.values, value)
		b.valueBytes += len(value)
	}
	c.padTo(row)
	c.rows = append(c.rows, index)
}

func (c *columnBuilder) padTo(rows int) {
	for len(c.rows) < rows {
		c.rows = append(c.rows, 0)
	}
}

// append appends the block to dst. No rows may be added afterwards.
func (b *blockBuilder) append(dst []byte) []byte {
	dst = appendNumbers(binary.AppendUvarint(dst, uint64(len(b.units))), b.units)
	for _, name := range slices.Sorted(maps.Keys(b.columns)) {
		if c := b.columns[name]; len(c.rows) > 0 {
			c.padTo(len(b.units))
			b.buf = appendNumbers(append(binary.AppendUvarint(b.buf[:0], uint64(len(c.indexes))), c.values...), c.rows)
			dst = record.AppendBytes(record.AppendString(dst, name), b.buf)
		}
	}
	return dst
}

func appendNumbers(dst []byte, numbers []uint64) []byte {
	if len(numbers) == 0 {
		return append(dst, 0, 0)
	}
	smallest := slices.Min(numbers)
	width := (bits.Len64(slices.Max(numbers)-smallest) + 7) / 8
	dst = append(binary.AppendUvarint(dst, smallest), byte(width))
	for _, n := range numbers {
		dst = binary.LittleEndian.AppendUint64(dst, n-smallest)[:len(dst)+width]
	}
	return dst
}

// readNumbers reads what appendNumbers wrote into dst, which must have one element for each row. It
// returns the smallest and the largest number.
func readNumbers(d *record.Decoder, dst []uint64) (smallest, largest uint64) {
	smallest, width := d.Uvarint("smallest number"), int(min(d.Uvarint("width"), 9))
	if width > 8 {
		d.Fail("width")
	}
	b := d.Take(width*len(dst), "numbers")
	if d.Err() != nil {
		return 0, 0
	}
	// The narrow cases are the common ones, and are worth their own loops.
	switch width {
	case 0:
		for i := range dst {
			dst[i] = smallest
		}
		return smallest, smallest
	case 1:
		for i, n := range b {
			dst[i] = smallest + uint64(n)
			largest = max(largest, dst[i])
		}
	case 2:
		for i := range dst {
			dst[i] = smallest + uint64(binary.LittleEndian.Uint16(b[2*i:]))
			largest = max(largest, dst[i])
		}
	default:
		for i := range dst {
			var n uint64
			for j, digit := range b[i*width:][:width] {
				n |= uint64(digit) << (8 * j)
			}
			dst[i] = smallest + n
			largest = max(largest, dst[i])
		}
	}
	return smallest, largest
}

// hasColumn reports whether the encoded block has the named column.
func hasColumn(body []byte, name string) bool {
	d := record.Decode(body)
	rows := min(d.Uvarint("number of rows"), 2*maxBlockRows)
	d.Uvarint("smallest number")
	d.Take(int(rows*min(d.Uvarint("width"), 8)), "numbers")
	for len(d.Rest()) > 0 {
		if string(d.Bytes("name")) == name {
			return true
		}
		d.Bytes("column")
	}
	return false
}

// A block holds some decoded columns of an encoded block, and aliases its values.
type block struct {
	units   []uint64
	columns map[string]*column // the columns to decode
	kind    *column
	kinds   []postingKind // the decoded values of kind
}

func newBlock() *block {
	b := &block{columns: map[string]*column{}}
	b.kind = b.column(columnKind)
	return b
}

// keep removes all rows but the given ones, which must be in ascending order.
func (b *block) keep(rows []int) {
	compact := func(list []uint64) []uint64 {
		for i, row := range rows {
			list[i] = list[row]
		}
		return list[:len(rows)]
	}
	b.units = compact(b.units)
	for _, c := range b.columns {
		c.rows = compact(c.rows)
	}
}

func (b *block) kindOf(row int) *postingKind { return &b.kinds[b.kind.rows[row]] }

type column struct {
	values [][]byte
	rows   []uint64 // indexes into values
	varies bool     // false if all rows are known to have the same value
}

func (c *column) value(row int) []byte { return c.values[c.rows[row]] }

// decodeNumber decodes a value that [blockBuilder.setNumber] wrote.
func decodeNumber(value []byte) uint64 {
	n, _ := binary.Uvarint(value)
	return n
}

// column adds the named column to the columns that decode reads, and returns it.
func (b *block) column(name string) *column {
	if b.columns[name] == nil {
		b.columns[name] = new(column)
	}
	return b.columns[name]
}

// decode sets b to the block in body, reusing the memory of b.
func (b *block) decode(body []byte) error {
	d := record.Decode(body)
	rows := d.Uvarint("number of rows")
	if rows > 2*maxBlockRows {
		d.Fail("number of rows")
		rows = 0
	}
	b.units = zeroed(b.units, int(rows))
	readNumbers(&d, b.units)
	for _, c := range b.columns {
		c.values = zeroed(c.values, 1)
		c.rows = zeroed(c.rows, int(rows))
		c.varies = false
	}
	for len(d.Rest()) > 0 {
		c, list := b.columns[string(d.Bytes("name"))], record.Decode(d.Bytes("column"))
		if c == nil {
			continue
		}
		for range list.Count("number of values") {
			c.values = append(c.values, list.Bytes("value"))
		}
		smallest, largest := readNumbers(&list, c.rows)
		c.varies = smallest != largest
		if list.Done() != nil || largest >= uint64(len(c.values)) {
			d.Fail("column")
		}
	}
	err := d.Err()
	b.kinds = zeroed(b.kinds, len(b.kind.values))
	for i := 1; i < len(b.kinds) && err == nil; i++ {
		err = b.kinds[i].decode(b.kind.values[i])
	}
	if err != nil {
		return fmt.Errorf("decode a block of postings: %w", err)
	}
	return nil
}

// zeroed returns n zero elements, in the memory of s if that is large enough.
func zeroed[T any](s []T, n int) []T {
	s = slices.Grow(s[:0], n)[:n]
	clear(s)
	return s
}
