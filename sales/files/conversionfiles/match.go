package conversionfiles

import (
	"slices"

	"turnout/internal/advice"
	"turnout/internal/textfile"
	"turnout/sales/files/moneytable"
	"turnout/sales/state/conversions"
)

// A matcher assigns the rows of one click to conversions.
type matcher struct {
	byTxID, byAlias map[string]*conversions.State
	sharedAliases   map[string]bool // aliases that several conversions have
	orders          []*order
	orderByTxID     map[string]*order
}

// match groups the rows of one click by the conversion that they report. The rows must be sorted by
// their preferred IDs, and known lists the click's stored conversions.
func (b *booking) match(rows []*saleRow, known []conversions.State) []*order {
	m := &matcher{
		byTxID: map[string]*conversions.State{}, byAlias: map[string]*conversions.State{},
		sharedAliases: map[string]bool{}, orderByTxID: map[string]*order{},
	}
	for i := range known {
		k := &known[i]
		m.byTxID[k.TxID] = k
		for _, alias := range k.Aliases {
			if !k.Withdrawn {
				m.sharedAliases[alias], m.byAlias[alias] = m.byAlias[alias] != nil, k
			}
		}
	}
	var withoutID []*saleRow
	for len(rows) > 0 {
		var group []*saleRow
		if group, rows = cutRun(rows, (*saleRow).id); group[0].id() == "" {
			withoutID = group
		} else {
			m.addGroup(group)
		}
	}
	if len(withoutID) > 0 {
		m.addWithoutID(withoutID, known, b.rules.AddUp)
	}
	m.joinItems()
	m.moveCorrections(known)
	m.checkSpareIDs()
	if claimed := m.claimUnnumbered(b.rules.AddUp); claimed != nil && !claimed.agreesWith(claimed.known) {
		b.out.Note(int(claimed.rows[0].line), "an order replaced its click's conversion that had no order number and another amount")
	}
	return m.orders
}

// add adds rows to the order for the conversion with the given transaction ID.
func (m *matcher) add(txID string, rows ...*saleRow) {
	o := m.orderByTxID[txID]
	if o == nil {
		o = &order{txID: txID, known: m.byTxID[txID]}
		m.orderByTxID[txID], m.orders = o, append(m.orders, o)
	}
	o.rows = append(o.rows, rows...)
}

// fail adds rows that can't be assigned to a conversion.
func (m *matcher) fail(err error, rows ...*saleRow) {
	m.orders = append(m.orders, &order{rows: rows, err: err})
}

// counts reports whether k is a conversion that contributes to the revenue.
func counts(k *conversions.State) bool { return k != nil && k.Status != conversions.Rejected }

// addGroup assigns rows that have the same preferred ID, which is typically the order number.
// Postbacks may have used that ID for the whole order, or another ID for each of its parts.
func (m *matcher) addGroup(group []*saleRow) {
	id := group[0].id()
	whole := m.byTxID[id]
	var parts []*conversions.State // the conversions that were booked under the rows' other IDs
	var rest []*saleRow
	var partOf map[*saleRow]*conversions.State
	column := 0 // index of the matching ID among a row's other IDs
	for _, r := range group {
		i := slices.IndexFunc(r.otherIDs(), func(id string) bool { return m.byTxID[id] != nil && !m.byTxID[id].Withdrawn })
		if i < 0 {
			rest = append(rest, r)
			continue
		}
		if partOf == nil {
			partOf = map[*saleRow]*conversions.State{}
		}
		part := m.byTxID[r.otherIDs()[i]]
		partOf[r], column = part, i
		if len(parts) < 2 && !slices.Contains(parts, part) {
			parts = append(parts, part) // Only whether there are several matters.
		}
	}
	if len(parts) > 0 && len(rest) == 0 && counts(whole) {
		if i := slices.IndexFunc(group, func(r *saleRow) bool { return counts(partOf[r]) }); i >= 0 {
			m.fail(advice.Fieldf("txid", "the order is booked twice, as %q and as %q; reject one of these conversions, and import the file again", id, partOf[group[i]].TxID), group...)
		} else {
			m.add(id, group...)
		}
		return
	}
	for _, r := range group {
		if part := partOf[r]; part != nil {
			m.add(part.TxID, r)
		}
	}
	aliased := m.byAlias[id]
	for _, r := range rest {
		others := r.otherIDs()
		switch {
		case whole != nil && !whole.Withdrawn, len(parts) == 0 && aliased == nil:
			m.add(id, r)
		case len(parts) == 0 && !m.sharedAliases[id]:
			if aliased.TxID == "" || len(others) == 0 || r.negative || slices.Contains(aliased.Aliases, others[0]) {
				m.add(aliased.TxID, r)
				break
			}
			m.fail(advice.InField("txid", advice.Newf("the order %q is booked as %q, but the row has the ID %q; if it is the same sale, skip the column with that ID", id, aliased.TxID, others[0]).
				InText(", and otherwise choose it with column=txid=NAME").Offer(advice.Column("txid", ""))), r)
		case len(others) > 0 && !r.negative:
			// This is a new part of an order whose parts are booked separately.
			m.add(others[min(column, len(others)-1)], r)
		case len(parts) == 1:
			m.add(parts[0].TxID, r)
		default:
			m.fail(advice.Fieldf("txid", "the order %q is booked as several conversions, and the row has the ID of none of them", id), r)
		}
	}
}

// joinItems makes one conversion of the items of a new order, in reports that give each row a
// transaction ID of its own. Rows for the same item, such as renewals, stay apart.
func (m *matcher) joinItems() {
	if len(m.orders) < 2 {
		return
	}
	parts := map[string][]*order{} // by order number
	for _, o := range m.orders {
		if r := o.rows[0]; r.order > 0 && !r.negative {
			parts[r.ids[r.order]] = append(parts[r.ids[r.order]], o)
		}
	}
	for number, list := range parts {
		isSettled := func(o *order) bool { return o.err != nil || o.exists() }
		isOtherItem := func(o *order) bool { return o.rows[0].item != list[0].rows[0].item }
		if m.byAlias[number] != nil || m.orderByTxID[number] != nil || slices.ContainsFunc(list, isSettled) || !slices.ContainsFunc(list, isOtherItem) {
			continue
		}
		whole := list[0]
		whole.txID, whole.known = number, m.byTxID[number]
		m.orderByTxID[number] = whole
		for _, o := range list[1:] {
			whole.rows = append(whole.rows, o.rows...)
			o.rows = nil
		}
	}
	m.orders = slices.DeleteFunc(m.orders, func(o *order) bool { return o.rows == nil })
}

// checkSpareIDs rejects the new orders that a postback has booked under a value in a skipped column.
func (m *matcher) checkSpareIDs() {
	for _, o := range m.orders {
		for _, r := range o.rows {
			for _, id := range r.spare {
				if k := m.byTxID[id.Value]; o.err == nil && !o.exists() && k != nil && !k.Withdrawn {
					o.err = advice.InField("txid", advice.Newf("the click has a conversion with the ID %q, which the row has in the skipped column %q", id.Value, textfile.Clip(id.Column)).
						InText("; if it is the same sale, set column=txid=%s, or else skip_column=%[1]s", moneytable.Argument(id.Column)).
						Offer(advice.Column("txid", id.Column), advice.Set("skip_column", id.Column)))
				}
			}
		}
	}
}

// addWithoutID assigns rows that have only a click ID. They belong to the click's conversion without
// an order number, or else to its only conversion.
func (m *matcher) addWithoutID(rows []*saleRow, known []conversions.State, addUp bool) {
	existing := slices.DeleteFunc(slices.Clone(known), func(k conversions.State) bool { return k.Withdrawn })
	switch {
	case addUp:
		m.fail(advice.InField("txid", advice.Newf("the row has no order number, and ").
			InText("with the setting conversions.add_up, it would count again with every import").
			InSummary("since such sales are set to add up, it would count again with every import")), rows...)
	case len(existing) > 0 && existing[0].TxID == "" && m.orderByTxID[""] == nil, len(existing) == 0 && len(m.orders) == 0:
		m.add("", rows...)
	case len(existing) == 1 && len(m.orders) == 0:
		m.add(existing[0].TxID, rows...)
	default:
		m.fail(advice.InField("txid", advice.Newf("the row has no order number, and its click has other orders").
			InText("; if the file has order numbers, set their column: column=txid=NAME").Offer(advice.Column("txid", ""))), rows...)
	}
}

// claimUnnumbered handles a conversion that a postback booked without an order number, when the
// file has orders of the same click that are not booked yet. One of them must be that conversion.
// claimUnnumbered returns that order, or nil if there is none.
func (m *matcher) claimUnnumbered(addUp bool) *order {
	unnumbered := m.byTxID[""]
	if unnumbered == nil || unnumbered.Withdrawn || len(unnumbered.Aliases) > 0 || m.orderByTxID[""] != nil {
		return nil
	}
	candidates := slices.DeleteFunc(slices.Clone(m.orders), func(o *order) bool { return o.err != nil || o.exists() })
	i := slices.IndexFunc(candidates, func(o *order) bool { return o.agreesWith(unnumbered) })
	// With add_up, the conversion can be the sum of several orders, so only an equal amount identifies it.
	if i < 0 && len(candidates) == 1 && !addUp && counts(unnumbered) {
		i = 0
	}
	if i >= 0 {
		candidates[i].txID, candidates[i].known = "", unnumbered
		return candidates[i]
	}
	if counts(unnumbered) {
		for _, o := range candidates {
			o.err = advice.Fieldf("txid", "the click has a conversion of %s %s without an order number, which may include this order; "+
				"reject that conversion, and import the file again", unnumbered.Payout, unnumbered.Currency)
		}
	}
	return nil
}
