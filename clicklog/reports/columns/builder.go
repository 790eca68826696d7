package columns

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
	"time"

	"turnout/clicklog/click"
	"turnout/clicklog/dimension"
	"turnout/internal/ascii"
)

// A Slot is a quarter hour, counted from the Unix epoch. In every time zone, a day starts at a slot
// boundary.
type Slot uint32

// SlotLength is the duration of a [Slot].
const SlotLength = 15 * time.Minute

const slotSeconds = int64(SlotLength / time.Second)

// SlotOf returns the slot that contains t, clamped to the range of Slot.
func SlotOf(t time.Time) Slot { return Slot(min(max(t.Unix()/slotSeconds, 0), 1<<32-1)) }

// Time returns the start of s in UTC.
func (s Slot) Time() time.Time { return time.Unix(int64(s)*slotSeconds, 0).UTC() }

const (
	// MaxRows is the maximum number of rows in a part.
	MaxRows = 1 << 18

	// MaxValues limits the number of distinct values that a dimension can have in one part. [Other]
	// and the empty value don't count toward the limit.
	MaxValues = 10_000

	// Other replaces the rare values of a dimension that has more than [MaxValues] values, or whose
	// values take too much space.
	Other = "\x00other"

	maxValueBytes      = 200      // longer values are truncated
	maxDictionaryBytes = 16 << 20 // memory limit for a Builder's dictionaries
)

// A Builder collects the rows of a part, which is one column file. The zero value is an empty
// builder. A Builder is not safe for concurrent use.
type Builder struct {
	links      numberColumn
	slots      numberColumn
	codes      numberColumn
	visitors   []uint32 // visitor of each row, or 0 for none
	dimensions [dimension.Count]textColumn
	params     []*paramColumn // columns added by TrackParameters
	paramCache [16]cachedParam
	notes      []Note
	query      []byte // copy of the current click's query, followed by queryEnd

	agents   index       // assigns a number to each combination of device, OS and browser
	agentIDs [][3]uint32 // value IDs of the device, OS and browser, by agent number

	referrers index    // assigns a number to each referrer URL
	hostIDs   []uint32 // value ID of the host, by referrer number

	dictionaryBytes int // approximate memory use of all dictionaries
}

// Rows returns the number of rows.
func (b *Builder) Rows() int { return len(b.visitors) }

// Full reports whether the part has reached its row or memory limit and should be saved.
func (b *Builder) Full() bool {
	return len(b.visitors) >= MaxRows || b.dictionaryBytes >= maxDictionaryBytes
}

// Slots returns the earliest and the latest quarter hour in which b has rows.
func (b *Builder) Slots() (first, last Slot) {
	first = 1<<32 - 1
	for _, s := range b.slots.values {
		first, last = min(first, Slot(s)), max(last, Slot(s))
	}
	return first, last
}

// Reset removes all rows and tracked parameters, but keeps the allocated memory for reuse.
func (b *Builder) Reset() {
	for _, c := range []*numberColumn{&b.links, &b.slots, &b.codes} {
		c.index.reset()
		c.values, c.ids = c.values[:0], c.ids[:0]
	}
	for i := range b.dimensions {
		b.dimensions[i].reset()
	}
	b.params = nil
	clear(b.paramCache[:])
	b.agents.reset()
	b.agentIDs = b.agentIDs[:0]
	b.referrers.reset()
	b.hostIDs = b.hostIDs[:0]
	b.visitors = b.visitors[:0]
	b.notes = nil
	b.dictionaryBytes = 0
}

// A paramColumn stores the values of a query parameter added by [Builder.TrackParameters].
type paramColumn struct {
	name string // lowercase
	textColumn
}

// maxParams limits the number of parameters tracked in addition to the dimensions.
const maxParams = 20

// TrackParameters adds columns for the named query parameters. It affects the rows added from now
// until the next Reset. Parameters that are already dimensions, and any beyond the first 20, are
// ignored.
func (b *Builder) TrackParameters(parameters []string) {
	for _, name := range parameters {
		name = strings.ToLower(name)
		if _, ok := parameterDimension([]byte(name)); ok || len(b.params) == maxParams || slices.ContainsFunc(b.params, func(p *paramColumn) bool { return p.name == name }) {
			continue
		}
		b.params = append(b.params, &paramColumn{name: name})
		clear(b.paramCache[:])
	}
}

// Add adds a row for a click on the link with the given number. visitor is a hash that identifies
// the visitor, or 0 for none.
func (b *Builder) Add(c *click.Click, link uint64, visitor uint32) {
	b.add(c, link, codeOf(c), visitor)
}

// AddNote adds a row for an event that resulted from a click, such as a conversion, and attaches
// body to the row. c holds the known dimensions of the click, except that c.Time is the time of the
// event. The Builder retains body.
func (b *Builder) AddNote(c *click.Click, link uint64, body []byte) {
	b.notes = append(b.notes, Note{b.Rows(), body})
	b.add(c, link, NoteCode, 0)
}

func (b *Builder) add(c *click.Click, link uint64, code Code, visitor uint32) {
	b.setString(dimension.Country, c.Country)
	b.setAgent(c)
	b.setBytes(&b.dimensions[dimension.Language], c.Language)
	b.setReferrer(c.Referrer)
	if c.Variant >= 0 && b.dimensions[dimension.Variant].setByHash(len(b.visitors), mix(uint64(c.Variant))) {
		b.addValue(&b.dimensions[dimension.Variant], strconv.Itoa(c.Variant))
	}
	b.setParameters(c.Query)
	b.links.add(link)
	b.slots.add(uint64(SlotOf(c.Time)))
	b.codes.add(uint64(code))
	b.visitors = append(b.visitors, visitor)
}

// A cachedParam remembers the parameter name at one position of the previous query, along with its
// column. Consecutive clicks usually have the same parameters in the same order, so comparing with
// the cached name saves most lookups.
type cachedParam struct {
	name []byte // includes the "="; empty if the entry is unused
	// words holds the first 16 bytes of name, for fast comparison. If name is shorter, masks
	// excludes the unused bytes.
	words  [2]uint64
	masks  [2]uint64
	column *textColumn // nil if the parameter is not stored
}

// matches reports whether pair starts with the cached name. pair must be at least 16 bytes long.
func (n *cachedParam) matches(pair []byte) bool {
	differs := (binary.LittleEndian.Uint64(pair)^n.words[0])&n.masks[0] | (binary.LittleEndian.Uint64(pair[8:])^n.words[1])&n.masks[1]
	return differs == 0 && len(n.name) > 0 && (len(n.name) <= 16 || bytes.HasPrefix(pair[16:], n.name[16:]))
}

// set caches the given parameter name and its column.
func (n *cachedParam) set(name []byte, column *textColumn) {
	n.name = append(append(n.name[:0], name...), '=')
	var first, mask [16]byte
	for i := range copy(first[:], n.name) {
		mask[i] = 0xff
	}
	for i := range n.words {
		n.words[i], n.masks[i] = binary.LittleEndian.Uint64(first[8*i:]), binary.LittleEndian.Uint64(mask[8*i:])
	}
	n.column = column
}

// queryEnd is appended to each query, so that every value ends with "&" and 16 bytes can be read at
// the start of any name.
const queryEnd = "&\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"

// setParameters sets the current row's values from a query string. It accounts for most of the time
// spent adding a row.
func (b *Builder) setParameters(query []byte) {
	if len(query) == 0 {
		return
	}
	b.query = append(append(b.query[:0], query...), queryEnd...)
	row, rest := len(b.visitors), b.query
	for place := 0; len(rest) > len(queryEnd); place++ {
		n := &b.paramCache[place%len(b.paramCache)]
		if !n.matches(rest) {
			pair := rest[:bytes.IndexByte(rest, '&')]
			name, _, ok := bytes.Cut(pair, []byte("="))
			column := b.parameterColumn(name)
			if !ok {
				if column != nil && len(column.ids) <= row {
					column.setID(row, 0)
				}
				rest = rest[len(pair)+1:]
				continue
			}
			n.set(name, column)
		}
		value := rest[len(n.name):]
		c := n.column
		// Skip parameters that are not stored. If a parameter is repeated, the first value is used.
		if c == nil || len(c.ids) > row {
			rest = value[bytes.IndexByte(value, '&')+1:]
			continue
		}
		key, size := hashQueryValue(value)
		rest = value[size+1:]
		if size == 0 {
			c.setID(row, 0)
		} else if c.setByHash(row, key) {
			b.addValue(c, string(unescape(value[:size])))
		}
	}
}

// parameterColumn returns the column of the named parameter, or nil if the parameter is not stored.
func (b *Builder) parameterColumn(name []byte) *textColumn {
	if d, ok := parameterDimension(name); ok {
		return &b.dimensions[d]
	}
	name = trimAmp(name)
	for _, p := range b.params {
		if ascii.EqualFold(name, p.name) {
			return &p.textColumn
		}
	}
	return nil
}

// setAgent sets the current row's device, OS and browser. There are few distinct combinations, so
// it looks up all three at once.
func (b *Builder) setAgent(c *click.Click) {
	key := hash([]byte(c.Device)) + 3*hash([]byte(c.OS)) + 5*hash([]byte(c.Browser))
	row := len(b.visitors)
	at, fresh := b.agents.lookup(key)
	if fresh {
		b.setString(dimension.Device, c.Device)
		b.setString(dimension.OS, c.OS)
		b.setString(dimension.Browser, c.Browser)
		var ids [3]uint32
		for i, d := range [...]dimension.ID{dimension.Device, dimension.OS, dimension.Browser} {
			if c := &b.dimensions[d]; len(c.ids) > row {
				ids[i] = c.ids[row]
			}
		}
		b.agentIDs = append(b.agentIDs, ids)
		return
	}
	ids := &b.agentIDs[at]
	b.dimensions[dimension.Device].setID(row, ids[0])
	b.dimensions[dimension.OS].setID(row, ids[1])
	b.dimensions[dimension.Browser].setID(row, ids[2])
}

// setReferrer sets the current row's referrer host. It parses each distinct referrer only once.
func (b *Builder) setReferrer(raw []byte) {
	if len(raw) == 0 {
		return
	}
	row, c := len(b.visitors), &b.dimensions[dimension.Referrer]
	at, fresh := b.referrers.lookup(hash(raw))
	if !fresh {
		c.setID(row, b.hostIDs[at])
		return
	}
	if host := referrerHost(raw); len(host) > 0 {
		b.setBytes(c, host)
	} else {
		c.setID(row, 0)
	}
	b.hostIDs = append(b.hostIDs, c.ids[row])
	b.dictionaryBytes += 40
}

// setBytes sets the current row's value in c, unless value is empty.
func (b *Builder) setBytes(c *textColumn, value []byte) {
	if len(value) > 0 && c.setByHash(len(b.visitors), hash(value)) {
		b.addValue(c, string(value))
	}
}

// setString is like setBytes for a string value of dimension d.
func (b *Builder) setString(d dimension.ID, value string) {
	if c := &b.dimensions[d]; value != "" && c.setByHash(len(b.visitors), hash([]byte(value))) {
		b.addValue(c, value)
	}
}

// addValue appends a new value to the dictionary of c. It truncates the value to maxValueBytes and
// replaces invalid UTF-8.
func (b *Builder) addValue(c *textColumn, value string) {
	if c == &b.dimensions[dimension.Cost] {
		value = shortenCost(normalizeCost(value))
	}
	value = storedText(value)
	c.text = append(c.text, value...)
	c.ends = append(c.ends, uint32(len(c.text)))
	// Add 40 bytes for the value's entries in c.index and c.ends.
	b.dictionaryBytes += len(value) + 40
}

// A numberColumn is a dictionary-encoded column of integers under construction.
type numberColumn struct {
	index  index
	values []uint64
	ids    []uint32 // value ID of each row
}

func (c *numberColumn) add(value uint64) {
	// Skip the lookup if the previous row has the same value, as is usual for times.
	if n := len(c.ids); n > 0 && c.values[c.ids[n-1]] == value {
		c.ids = append(c.ids, c.ids[n-1])
		return
	}
	id, fresh := c.index.lookup(mix(value))
	if fresh {
		c.values = append(c.values, value)
	}
	c.ids = append(c.ids, id)
}

// A textColumn is a dictionary-encoded column of strings under construction. ID 0 is the empty
// string, which is also the value of all rows beyond len(ids).
//
// Values are identified by their hash alone. With 10^5 values in a part, the probability of a
// collision is less than 10^-9.
type textColumn struct {
	index index // maps a value's hash to its ID minus one
	text  []byte
	ends  []uint32 // end offset in text of each value, starting with ID 1
	ids   []uint32
}

// setByHash assigns a value to row, given the value's hash in key. It reports whether the value is
// new, in which case the caller must add it to the dictionary.
func (c *textColumn) setByHash(row int, key uint64) (fresh bool) {
	if at := c.index.probeFirst(key); at > 0 {
		c.setID(row, at)
		return false
	}
	id, fresh := c.index.probe(key)
	c.setID(row, id+1)
	return fresh
}

// setID sets the value ID of row. Rows must be set in increasing order.
func (c *textColumn) setID(row int, id uint32) {
	for len(c.ids) < row {
		c.ids = append(c.ids, 0)
	}
	c.ids = append(c.ids, id)
}

func (c *textColumn) reset() {
	c.index.reset()
	c.text = c.text[:0]
	c.ends = c.ends[:0]
	c.ids = c.ids[:0]
}

// value returns the text of the value with the given ID.
func (c *textColumn) value(id int) []byte {
	switch id {
	case 0:
		return nil
	case 1:
		return c.text[:c.ends[0]]
	}
	return c.text[c.ends[id-2]:c.ends[id-1]]
}
