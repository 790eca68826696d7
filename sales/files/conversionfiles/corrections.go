package conversionfiles

import (
	"slices"

	"turnout/internal/money"
	"turnout/sales/state/conversions"
)

// moveCorrections handles the corrections that have a transaction ID of their own, in reports that
// give one to each row. It moves each to a conversion with which it shares another ID, which is the
// order number.
func (m *matcher) moveCorrections(known []conversions.State) {
	isStray := func(o *order) bool {
		return o.err == nil && o.known == nil && len(o.rows) == 1 && o.rows[0].negative && len(o.rows[0].ids) > 1
	}
	if !slices.ContainsFunc(m.orders, isStray) {
		return
	}
	parts := map[string][]orderPart{} // by order number
	for _, o := range m.orders {
		for _, r := range o.rows {
			for _, id := range r.otherIDs() {
				if o.err == nil && !r.negative && len(parts[id]) < maxParts {
					parts[id] = append(parts[id], orderPart{o.txID, r.item, r.payout, nil})
				}
			}
		}
	}
	for _, k := range known {
		for _, id := range k.Aliases {
			if !k.Withdrawn && len(parts[id]) < maxParts {
				parts[id] = append(parts[id], orderPart{k.TxID, "", k.Payout, k.Corrections})
			}
		}
	}
	moved := map[*order]bool{}
	for _, o := range slices.Clone(m.orders) {
		if !isStray(o) {
			continue
		}
		r := o.rows[0]
		if i := slices.IndexFunc(r.ids[1:], func(id string) bool { return len(parts[id]) > 0 }) + 1; i > 0 {
			// The row's own ID then distinguishes it from other corrections of the same item.
			r.ids[0], r.ids[i] = r.ids[i], r.ids[0]
			r.order = 0
			best := slices.MaxFunc(parts[r.id()], func(a, b orderPart) int { return a.fit(r) - b.fit(r) })
			m.add(best.txID, r)
			moved[o] = true
		}
	}
	m.orders = slices.DeleteFunc(m.orders, func(o *order) bool { return moved[o] })
}

// correctionID returns the ID under which the negative row r is stored as a correction of o. It is the same
// whether or not [matcher.moveCorrections] has moved the row.
func (o *order) correctionID(r *saleRow) string {
	// Earlier releases stored the order number instead of the row's own ID.
	isStored := func(c conversions.Correction) bool { return c.ID == r.itemKey() }
	if r.order <= 0 || o.known != nil && slices.ContainsFunc(o.known.Corrections, isStored) {
		return r.itemKey()
	}
	moved := saleRow{item: r.item, ids: slices.Clone(r.ids)}
	moved.ids[r.order] = r.id()
	return moved.itemKey()
}

// maxParts limits the conversions of one order among which that of a correction is searched.
const maxParts = 1000

// An orderPart is one of the conversions of an order, as a row or the store has it.
type orderPart struct {
	txID, item  string
	payout      money.Amount
	corrections []conversions.Correction
}

// fit returns a number that is greater the more likely it is that r corrects p.
func (p *orderPart) fit(r *saleRow) int {
	key, covers := r.itemKey(), p.payout.Compare(r.payout)
	switch {
	case slices.ContainsFunc(p.corrections, func(c conversions.Correction) bool { return c.ID == key }):
		return 4
	case covers >= 0 && p.item != "" && p.item == r.item:
		return 3
	}
	return [...]int{0, 2, 1}[covers+1]
}
