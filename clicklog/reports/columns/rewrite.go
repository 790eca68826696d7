package columns

import (
	"fmt"
	"maps"
	"slices"
)

// decodeColumn returns the named column and the value ID of each row.
func (p *Part) decodeColumn(name string) (*Column, []uint32, error) {
	c, err := p.Column(name)
	if err != nil {
		return nil, nil, err
	}
	ids := make([]uint32, p.Rows)
	c.Fill(ids, 0)
	values := len(c.Values)
	if name == Links || name == Slots || name == Codes {
		values = len(c.Numbers)
	}
	if len(ids) > 0 && int(maxOf(ids)) >= values {
		return nil, nil, fmt.Errorf("%w: column %s refers to a value that it doesn't have", ErrCorrupt, name)
	}
	return c, ids, nil
}

// replaceColumns returns the encoding of p with the given columns replaced. Values that no row uses
// are dropped from their dictionaries. All other blobs are copied unchanged.
func (p *Part) replaceColumns(replaced []*editedColumn) ([]byte, error) {
	e := &encoder{directory: p.directory, order: make([]uint32, p.Rows)}
	e.directory.Columns = map[string]columnInfo{}
	for row := range e.order {
		e.order[row] = uint32(row)
	}
	totals, err := p.newTotalsEncoder()
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(p.directory.Columns)) {
		info := p.directory.Columns[name]
		if i := slices.IndexFunc(replaced, func(c *editedColumn) bool { return c.name == name }); i >= 0 {
			e.totals = nil
			if info.Totals != nil {
				e.totals = totals
			}
			values, ids := replaced[i].compact()
			e.appendColumn(name, len(values), func(id int) { e.appendText([]byte(values[id])) }, ids)
			continue
		}
		copied, err := e.copyBlob(p, name, info.blob)
		if err == nil && info.Totals != nil {
			info.Totals, err = e.copyBlob(p, name, *info.Totals)
		}
		if err != nil {
			return nil, err
		}
		info.blob = *copied
		e.directory.Columns[name] = info
	}
	return e.finish(), nil
}

// copyBlob appends a blob of p to e.buf, and returns its new location.
func (e *encoder) copyBlob(p *Part, name string, from blob) (*blob, error) {
	b, err := p.readBlob(name, from)
	if err != nil {
		return nil, err
	}
	at := len(e.buf)
	e.buf = append(e.buf, b[:from.Size]...)
	return e.blobFrom(at), nil
}

// compact returns the values that are in use, starting with the empty value, and each row's index
// in that list.
func (c *editedColumn) compact() (values []string, ids []uint32) {
	values, ids = []string{""}, make([]uint32, len(c.ids))
	newID := make([]uint32, len(c.values))
	for row, id := range c.ids {
		if id != 0 && newID[id] == 0 {
			newID[id], values = uint32(len(values)), append(values, c.values[id])
		}
		ids[row] = newID[id]
	}
	return values, ids
}

// newTotalsEncoder returns a totalsEncoder for the rows of p.
func (p *Part) newTotalsEncoder() (*totalsEncoder, error) {
	codes, codeIDs, err := p.decodeColumn(Codes)
	if err != nil {
		return nil, err
	}
	t := &totalsEncoder{codes: codeIDs, numCodes: len(codes.Numbers), noteCode: slices.Index(codes.Numbers, uint64(NoteCode)), paid: codes.Billable()}
	if _, ok := p.directory.Columns[Cost]; ok {
		costs, ids, err := p.decodeColumn(Cost)
		if err != nil {
			return nil, err
		}
		t.costIDs, t.prices = ids, costs.Prices()
	}
	return t, nil
}
