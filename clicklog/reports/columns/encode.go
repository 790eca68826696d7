package columns

import (
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"math/bits"
	"slices"
	"strconv"

	"turnout/clicklog/dimension"
)

const magic = "TURNCOL1"

// A directory lists the blobs of a part and their locations. It is stored as JSON.
type directory struct {
	Rows    int                   `json:"rows"`
	Samples []int                 `json:"samples"` // number of rows in each visitor sample; see Samples
	Columns map[string]columnInfo `json:"columns"`
}

type columnInfo struct {
	blob
	Values int `json:"values"` // number of values in the dictionary
	Width  int `json:"width"`  // bits per row
	// Totals locates the column's precomputed totals. It is nil if the part was still being filled
	// or was written by an older version.
	Totals *blob `json:"totals,omitempty"`
}

type blob struct {
	Offset int64  `json:"at"`
	Size   int64  `json:"size"`
	CRC    uint32 `json:"crc"`
}

// Names of the columns that are not dimensions. Their values are in [Column.Numbers].
const (
	Links = "link"
	Slots = "slot"
	Codes = "code"
)

// Names of the blobs that are not columns. The visitors are split across several numbered blobs, so
// that reading a small sample of visitors requires only the first blob.
const (
	visitorsBlob = "visitor"
	notesBlob    = "note"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Samples lists the sampling rates at which large reports can estimate unique visitors: one in 16
// and one in 4. The rows of a part are ordered so that the sampled visitors come first.
var Samples = [...]int{16, 4}

// sampleOf returns the index of the smallest sample that includes visitor, or len(Samples) if none
// does. It depends only on the visitor, so a sample has the same visitors in every part.
func sampleOf(visitor uint32) int {
	switch bits := visitor * 0x9e3779b1 >> 28; {
	case visitor == 0 || bits >= 4:
		return len(Samples)
	case bits > 0:
		return 1
	}
	return 0
}

// An encoder builds the encoding of a part.
type encoder struct {
	buf       []byte
	directory directory
	order     []uint32 // the Builder's row numbers in output order
	padded    []uint32 // buffer for pad
	totals    *totalsEncoder
}

// orderRows sets e.order so that the rows of sampled visitors come first, starting with the
// smallest sample. It records the sample sizes in the directory.
func (e *encoder) orderRows(visitors []uint32) {
	var at [len(Samples) + 1]int
	for _, v := range visitors {
		at[sampleOf(v)]++
	}
	sum := 0
	for i, n := range at {
		at[i] = sum
		sum += n
		if i < len(Samples) {
			e.directory.Samples = append(e.directory.Samples, sum)
		}
	}
	e.order = make([]uint32, len(visitors))
	for row, v := range visitors {
		i := sampleOf(v)
		e.order[at[i]] = uint32(row)
		at[i]++
	}
}

// Encode returns the rows encoded as a part. If totals is true, the part includes per-column
// totals, which speed up reports on a single column. Computing totals is not worthwhile for a part
// that will be rewritten.
func (b *Builder) Encode(totals bool) []byte {
	rows := len(b.visitors)
	e := &encoder{buf: make([]byte, 0, 16*rows+4096), directory: directory{Rows: rows, Columns: map[string]columnInfo{}}}
	e.orderRows(b.visitors)
	if totals {
		e.totals = b.newTotalsEncoder()
	}
	for name, c := range map[string]*numberColumn{Links: &b.links, Slots: &b.slots, Codes: &b.codes} {
		e.appendColumn(name, len(c.values), func(i int) { e.buf = binary.AppendUvarint(e.buf, c.values[i]) }, c.ids)
	}
	from := 0
	for i, to := range append(e.directory.Samples, rows) {
		e.appendBlob(visitorsBlob+strconv.Itoa(i), columnInfo{}, func() {
			for _, row := range e.order[from:to] {
				e.buf = binary.LittleEndian.AppendUint32(e.buf, b.visitors[row])
			}
		})
		from = to
	}
	all := make([]*textColumn, 0, dimension.Count+maxParams)
	names := make([]string, 0, cap(all))
	for d := range dimension.Count {
		all, names = append(all, &b.dimensions[d]), append(names, d.Name())
	}
	for i := range b.params {
		p := b.params[i]
		all, names = append(all, &p.textColumn), append(names, ParameterColumn(p.name))
	}
	limitable := slices.Clone(all)
	limitable[dimension.Cost] = nil // Sums of costs must stay exact.
	for i, limit := range limitColumns(limitable, rows) {
		if c := all[i]; len(c.ends) > 0 {
			values, value, ids := c.limited(limit)
			e.appendColumn(names[i], values, func(i int) { e.appendText(value(i)) }, ids)
		}
	}
	if len(b.notes) > 0 {
		bodies := make(map[uint32][]byte, len(b.notes))
		for _, n := range b.notes {
			bodies[uint32(n.Row)] = n.Body
		}
		e.appendBlob(notesBlob, columnInfo{Values: len(b.notes)}, func() {
			for i, row := range e.order {
				if body, ok := bodies[row]; ok {
					e.buf = binary.AppendUvarint(e.buf, uint64(i))
					e.appendText(body)
				}
			}
		})
	}
	return e.finish()
}

// finish appends the directory and the footer, and returns the encoded part.
func (e *encoder) finish() []byte {
	text, err := json.Marshal(e.directory)
	if err != nil {
		panic("BUG: " + err.Error()) // The directory contains only strings and numbers.
	}
	e.buf = append(e.buf, text...)
	e.buf = binary.LittleEndian.AppendUint32(e.buf, uint32(len(text)))
	e.buf = binary.LittleEndian.AppendUint32(e.buf, crc32.Checksum(text, castagnoli))
	return append(e.buf, magic...)
}

// appendColumn appends a column's blob and, if enabled, its totals. appendValue appends the
// dictionary value with the given ID.
func (e *encoder) appendColumn(name string, values int, appendValue func(int), ids []uint32) {
	width := bits.Len(uint(max(values, 1) - 1))
	ids = e.pad(ids)
	e.appendBlob(name, columnInfo{Values: values, Width: width}, func() {
		for i := range values {
			appendValue(i)
		}
		e.buf = pack(e.buf, ids, e.order, width)
	})
	if e.totals == nil || name == Codes || name == Cost {
		return
	}
	c, at := e.directory.Columns[name], len(e.buf)
	e.buf = e.totals.append(e.buf, values, ids)
	c.Totals = e.blobFrom(at)
	e.directory.Columns[name] = c
}

// pad returns ids extended with zeros to the number of rows. The result is only valid until the
// next call.
func (e *encoder) pad(ids []uint32) []uint32 {
	if len(ids) == len(e.order) {
		return ids
	}
	if e.padded == nil {
		e.padded = make([]uint32, len(e.order))
	}
	clear(e.padded[copy(e.padded, ids):])
	return e.padded
}

func (e *encoder) appendText(b []byte) {
	e.buf = append(binary.AppendUvarint(e.buf, uint64(len(b))), b...)
}

// appendBlob calls write, which appends a blob to e.buf, and adds the blob to the directory.
func (e *encoder) appendBlob(name string, c columnInfo, write func()) {
	at := len(e.buf)
	write()
	c.blob = *e.blobFrom(at)
	e.directory.Columns[name] = c
}

// blobFrom returns the location and checksum of the bytes in e.buf from offset at to the end.
func (e *encoder) blobFrom(at int) *blob {
	return &blob{Offset: int64(at), Size: int64(len(e.buf) - at), CRC: crc32.Checksum(e.buf[at:], castagnoli)}
}

// pack appends the IDs of the rows to dst in the given order, using width bits for each.
func pack(dst []byte, ids, order []uint32, width int) []byte {
	if width == 0 {
		return dst
	}
	size, start := packedSize(len(order), width), len(dst)
	dst = slices.Grow(dst, size+padding)[:start+size+padding]
	to := dst[start:]
	// word holds the bits that don't form a whole byte yet, and filled is their number.
	word := uint64(0)
	filled := 0
	shift := width & 31
	// Four IDs and up to 7 leftover bits fit in one word.
	if width <= 14 {
		for ; len(order) >= 4; order = order[4:] {
			four := uint64(ids[order[0]]) | uint64(ids[order[1]])<<shift | (uint64(ids[order[2]])|uint64(ids[order[3]])<<shift)<<(2*shift)
			word |= four << (filled & 7)
			binary.LittleEndian.PutUint64(to, word)
			filled += 4 * width
			to = to[filled>>3:]
			word >>= filled &^ 7 & 63
			filled &= 7
		}
	}
	for _, row := range order {
		word |= uint64(ids[row]) << (filled & 7)
		binary.LittleEndian.PutUint64(to, word)
		filled += width
		to = to[filled>>3:]
		word >>= filled &^ 7 & 63
		filled &= 7
	}
	return dst[:start+size]
}

func packedSize(rows, width int) int { return (rows*width + 7) / 8 }

// unpack fills dst with the IDs of the rows starting at row. packed must end with padding.
func unpack(dst []uint32, packed []byte, row, width int) {
	mask := uint32(1)<<width - 1
	bit, shift := row*width, width&31
	// Four IDs fit in one word, even at an offset of 7 bits.
	if width <= 14 {
		for ; len(dst) >= 4; dst = dst[4:] {
			word := binary.LittleEndian.Uint64(packed[bit>>3:]) >> (bit & 7)
			dst[0] = uint32(word) & mask
			word >>= shift
			dst[1] = uint32(word) & mask
			word >>= shift
			dst[2] = uint32(word) & mask
			word >>= shift
			dst[3] = uint32(word) & mask
			bit += 4 * width
		}
	}
	for i := range dst {
		dst[i] = uint32(binary.LittleEndian.Uint64(packed[bit>>3:])>>(bit&7)) & mask
		bit += width
	}
}

// unpackAdd is like unpack, but adds table[id] to each element of dst instead of storing the ID.
func unpackAdd(dst []uint32, packed []byte, row, width int, table []uint32) {
	mask := uint32(1)<<width - 1
	bit, shift := row*width, width&31
	table = table[:mask+1]
	if width <= 14 {
		for ; len(dst) >= 4; dst = dst[4:] {
			word := binary.LittleEndian.Uint64(packed[bit>>3:]) >> (bit & 7)
			dst[0] += table[uint32(word)&mask]
			word >>= shift
			dst[1] += table[uint32(word)&mask]
			word >>= shift
			dst[2] += table[uint32(word)&mask]
			word >>= shift
			dst[3] += table[uint32(word)&mask]
			bit += 4 * width
		}
	}
	for i := range dst {
		dst[i] += table[uint32(binary.LittleEndian.Uint64(packed[bit>>3:])>>(bit&7))&mask]
		bit += width
	}
}
