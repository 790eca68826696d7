package columns

import (
	"bytes"
	"encoding/binary"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"turnout/clicklog/click"
	"turnout/clicklog/dimension"
	"turnout/internal/durable"
)

// PersonalColumn reports whether the named column holds text that a visitor sent, which an erasure
// removes: the language, the referrer or a query parameter.
func PersonalColumn(name string) bool {
	return dimension.Named(name).Personal || strings.HasPrefix(name, trackedPrefix)
}

// trackedPrefix starts the names of the columns that [Builder.TrackParameters] adds.
const trackedPrefix = "query."

// An Erasure selects the rows from which [Store.Erase] removes personal data. Rows have no click
// ID, so they are identified by their values. The zero value selects no rows.
type Erasure struct {
	// Keep lists the parameters that remain in erased rows.
	Keep click.KeptParameters

	// Visitors holds visitor hashes. Their rows are erased from the parts that can have rows after
	// Since, and whose records are no longer all in the click log.
	Visitors []uint32
	Since    time.Time
	// Unidentified counts the rows that only Visitors has selected. Their click IDs are unknown.
	Unidentified int

	slots     map[Slot]bool            // slots of all keys below
	orphaned  map[Slot]bool            // see AddOrphaned
	visits    map[rowKey]bool          // rows that have a visitor
	anonymous map[rowKey][]click.Click // rows without a visitor, by their personal values
	unlocated map[rowKey]bool          // links and slots of records that are no longer in the log
}

// A rowKey holds the values that narrow down the search for a row.
type rowKey struct {
	link    uint64
	slot    Slot
	code    Code
	visitor uint32
}

func (e *Erasure) addSlot(t time.Time) Slot {
	if e.slots == nil {
		e.orphaned = map[Slot]bool{}
		e.slots = map[Slot]bool{}
		e.visits = map[rowKey]bool{}
		e.anonymous = map[rowKey][]click.Click{}
		e.unlocated = map[rowKey]bool{}
	}
	e.slots[SlotOf(t)] = true
	return SlotOf(t)
}

// Add selects the row that [Builder.Add] created for the same arguments. If visitor is not 0, it
// also selects the visitor's other clicks on that link in the same quarter hour.
func (e *Erasure) Add(c *click.Click, link uint64, visitor uint32) {
	if visitor == 0 {
		e.addAnonymous(c, link, codeOf(c))
		return
	}
	e.AddVisit(c.Time, link, visitor)
}

// AddVisit selects a visitor's clicks on a link in the quarter hour that contains t.
func (e *Erasure) AddVisit(t time.Time, link uint64, visitor uint32) {
	slot := e.addSlot(t)
	e.visits[rowKey{link: link, slot: slot, visitor: visitor}] = true
}

// AddNote selects the row that [Builder.AddNote] created for the same arguments.
func (e *Erasure) AddNote(c *click.Click, link uint64) { e.addAnonymous(c, link, NoteCode) }

func (e *Erasure) addAnonymous(c *click.Click, link uint64, code Code) {
	key := rowKey{link: link, slot: e.addSlot(c.Time), code: code}
	values := click.Click{Variant: -1, Language: bytes.Clone(c.Language), Referrer: bytes.Clone(c.Referrer), Query: bytes.Clone(c.Query)}
	e.anonymous[key] = append(e.anonymous[key], values)
}

// AddUnlocated selects a click of which only the time and the link are known, because its record is
// no longer in the click log. Its row can't be told from the other clicks on that link in the same
// quarter hour, so all of them lose the values that no second visitor in the part shares. Parts
// whose records are all in the log are not affected, nor are places where Visitors selects a row.
func (e *Erasure) AddUnlocated(t time.Time, link uint64) {
	slot := e.addSlot(t)
	e.unlocated[rowKey{link: link, slot: slot}] = true
}

// AddUnlocatedNote is like [Erasure.AddUnlocated] for a row that was added with [Builder.AddNote]. It
// affects only other rows of that kind.
func (e *Erasure) AddUnlocatedNote(t time.Time, link uint64) {
	slot := e.addSlot(t)
	e.unlocated[rowKey{link: link, slot: slot, code: NoteCode}] = true
}

// AddOrphaned records that a row at time t can't be located through the click log, because an older
// version has erased its record but not the row. That quarter hour is then treated as if its records
// had left the log.
func (e *Erasure) AddOrphaned(t time.Time) {
	slot := e.addSlot(t)
	e.orphaned[slot] = true
}

// mayMatch reports whether the named part can have a selected row. inLog specifies that all records
// of the part are still in the click log.
func (e *Erasure) mayMatch(n PartName, inLog bool) bool {
	for slot := range e.slots {
		if n.First <= slot && slot <= n.Last {
			return true
		}
	}
	return !inLog && len(e.Visitors) > 0 && n.End().After(e.Since)
}

// Erase removes the personal data of the selected rows from the finished part n. It replaces the
// part's file atomically, and leaves it alone if there is nothing to remove. The rows and all
// totals that don't depend on the removed values stay. inLog specifies that all records of the part
// are still in the click log. The error wraps [ErrCorrupt] if the part is damaged.
func (s *Store) Erase(n PartName, e *Erasure, inLog bool) error {
	if !e.mayMatch(n, inLog) {
		return nil
	}
	s.rewriteMu.Lock()
	defer s.rewriteMu.Unlock()
	return s.Read(n, func(p *Part) error {
		rows, err := readRows(p)
		if err != nil {
			return err
		}
		selected, err := rows.choose(e, inLog)
		if err != nil || !selected {
			return err
		}
		data, err := p.replaceColumns(rows.changed())
		if err != nil {
			return err
		}
		return durable.Write(filepath.Join(s.dir, n.file()), data)
	})
}

// partRows holds the decoded columns of a part that is being erased.
type partRows struct {
	part     *Part
	keys     []rowKey
	personal []*editedColumn // sorted by name; nil until readPersonal is called
}

// An editedColumn is a decoded text column.
type editedColumn struct {
	name    string
	values  []string // the empty value has ID 0
	ids     []uint32
	changed bool
}

func readRows(p *Part) (*partRows, error) {
	visitors, err := p.Visitors(1)
	if err != nil {
		return nil, err
	}
	r := &partRows{part: p, keys: make([]rowKey, p.Rows)}
	for name, set := range map[string]func(*rowKey, uint64){
		Links: func(k *rowKey, v uint64) { k.link = v },
		Slots: func(k *rowKey, v uint64) { k.slot = Slot(v) },
		Codes: func(k *rowKey, v uint64) { k.code = Code(v) },
	} {
		c, ids, err := p.decodeColumn(name)
		if err != nil {
			return nil, err
		}
		for row, id := range ids {
			set(&r.keys[row], c.Numbers[id])
		}
	}
	for row, v := range visitors {
		r.keys[row].visitor = v
	}
	return r, nil
}

func (r *partRows) readPersonal() error {
	for _, name := range slices.Sorted(maps.Keys(r.part.directory.Columns)) {
		if !PersonalColumn(name) {
			continue
		}
		c, ids, err := r.part.decodeColumn(name)
		if err != nil {
			return err
		}
		r.personal = append(r.personal, &editedColumn{name: name, values: c.Values, ids: ids})
	}
	return nil
}

// choose clears the personal values of the rows that e selects, and reports whether any value was
// cleared.
func (r *partRows) choose(e *Erasure, inLog bool) (bool, error) {
	var visits, anonymous, unlocated []int
	resolved := map[rowKey]bool{} // keys of e.unlocated whose rows Visitors has located
	for row, k := range r.keys {
		inLog := inLog && !e.orphaned[k.slot]
		switch {
		case k.visitor != 0 && !inLog && slices.Contains(e.Visitors, k.visitor):
			visits = append(visits, row)
			place := rowKey{link: k.link, slot: k.slot}
			resolved[place] = true
			if !e.unlocated[place] && !e.visits[rowKey{link: k.link, slot: k.slot, visitor: k.visitor}] {
				e.Unidentified++
			}
		case !e.slots[k.slot]:
		case e.visits[rowKey{link: k.link, slot: k.slot, visitor: k.visitor}]:
			visits = append(visits, row)
		case !inLog && (e.unlocated[rowKey{link: k.link, slot: k.slot}] || k.code == NoteCode && e.unlocated[k]):
			unlocated = append(unlocated, row)
		}
		if e.anonymous[k] != nil {
			anonymous = append(anonymous, row)
		}
	}
	unlocated = slices.DeleteFunc(unlocated, func(row int) bool {
		k := r.keys[row]
		return k.code != NoteCode && resolved[rowKey{link: k.link, slot: k.slot}]
	})
	if len(visits)+len(anonymous)+len(unlocated) == 0 {
		return false, nil
	}
	if err := r.readPersonal(); err != nil {
		return false, err
	}
	selected := append(visits, r.matchValues(e, anonymous)...)
	for _, c := range r.personal {
		shared := r.sharedValues(c)
		for _, row := range unlocated {
			if !shared[c.ids[row]] {
				c.clear(row, e.Keep)
			}
		}
		for _, row := range selected {
			c.clear(row, e.Keep)
		}
	}
	return len(r.changed()) > 0, nil
}

// clear sets the value of row to the empty string, unless the value is kept.
func (c *editedColumn) clear(row int, keep click.KeptParameters) {
	value := c.values[c.ids[row]]
	if value != "" && value != Other && !keep.Contains(strings.TrimPrefix(c.name, trackedPrefix), value) {
		c.ids[row], c.changed = 0, true
	}
}

// changed returns the columns in which a value was cleared.
func (r *partRows) changed() []*editedColumn {
	return slices.DeleteFunc(slices.Clone(r.personal), func(c *editedColumn) bool { return !c.changed })
}

// sharedValues reports, for each value ID of c, whether at least two visitors have that value.
func (r *partRows) sharedValues(c *editedColumn) []bool {
	shared, first := make([]bool, len(c.values)), make([]uint32, len(c.values))
	for row, id := range c.ids {
		switch v := r.keys[row].visitor; {
		case first[id] == 0:
			first[id] = v
		case v != 0 && v != first[id]:
			shared[id] = true
		}
	}
	return shared
}

// matchValues returns one of the candidate rows for each record without a visitor that e selects.
// The row has the same personal values as the record, so it doesn't matter which of several such
// rows is chosen.
func (r *partRows) matchValues(e *Erasure, candidates []int) (rows []int) {
	type group struct {
		key rowKey
		ids string // value IDs of the personal columns
	}
	groups, keys := map[group][]int{}, map[rowKey]bool{}
	for _, row := range candidates {
		var ids []byte
		for _, c := range r.personal {
			ids = binary.AppendUvarint(ids, uint64(c.ids[row]))
		}
		g := group{r.keys[row], string(ids)}
		groups[g], keys[g.key] = append(groups[g], row), true
	}
	var tracked []string
	dictionaries := make([]map[string]int, len(r.personal))
	for i, c := range r.personal {
		if name, ok := strings.CutPrefix(c.name, trackedPrefix); ok {
			tracked = append(tracked, name)
		}
		dictionaries[i] = make(map[string]int, len(c.values))
		for id, value := range c.values {
			dictionaries[i][value] = id
		}
	}
	var b Builder
	for key := range keys {
		for i := range e.anonymous[key] {
			// The additional parameters may not have been tracked yet when the row was added.
			for _, parameters := range [][]string{tracked, nil} {
				values := b.valuesOf(&e.anonymous[key][i], parameters)
				var ids []byte
				for i, c := range r.personal {
					id, ok := dictionaries[i][values[c.name]]
					if !ok {
						id = dictionaries[i][Other]
					}
					ids = binary.AppendUvarint(ids, uint64(id))
				}
				if g := (group{key, string(ids)}); len(groups[g]) > 0 {
					rows, groups[g] = append(rows, groups[g][0]), groups[g][1:]
					break
				}
			}
		}
	}
	return rows
}

// valuesOf resets b, and returns the values that a row for c has, by column name.
func (b *Builder) valuesOf(c *click.Click, tracked []string) map[string]string {
	b.Reset()
	b.TrackParameters(tracked)
	b.Add(c, 1, 0)
	values := map[string]string{}
	add := func(name string, column *textColumn) {
		if len(column.ids) > 0 {
			values[name] = string(column.value(int(column.ids[0])))
		}
	}
	for d := range dimension.Count {
		add(d.Name(), &b.dimensions[d])
	}
	for _, p := range b.params {
		add(ParameterColumn(p.name), &p.textColumn)
	}
	return values
}
