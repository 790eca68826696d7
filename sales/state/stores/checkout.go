package stores

import (
	"slices"

	"turnout/sales/state/conversions"
)

// A Stripe checkout session that names no invoice is recorded as an order with the ID of its payment. If
// that payment turns out to belong to an invoice, two orders describe the same purchase.

// A namedOrder is an order with its ID.
type namedOrder struct {
	id string
	order
}

// purchase returns the invoice and the checkouts that describe the same purchase as the order with the
// given ID, starting with the invoice. It returns nil if there is no invoice with an amount.
func (m *merger) purchase(id string, o *order) (orders []namedOrder, err error) {
	invoice := namedOrder{id, *o}
	if slices.Contains(o.payments, id) {
		if invoice.id, err = m.invoiceOf(id); invoice.id == "" || err != nil {
			return nil, err
		}
		if found, err := m.get(m.key(keyOrder, invoice.id), &invoice.order); !found || err != nil {
			return nil, err
		}
	}
	if invoice.snapshot.Status == 0 {
		return nil, nil
	}
	orders = append(orders, invoice)
	for _, paymentID := range invoice.payments {
		checkout, owner := namedOrder{id: paymentID}, ""
		found, err := m.get(m.key(keyOrder, paymentID), &checkout.order)
		if found && err == nil {
			owner, err = m.invoiceOf(paymentID)
		}
		if err != nil {
			return nil, err
		}
		if owner == invoice.id {
			orders = append(orders, checkout)
		}
	}
	return orders, nil
}

// invoiceOf returns the ID of the first invoice that is known to have the given payment, or "".
func (m *merger) invoiceOf(paymentID string) (string, error) {
	var p payment
	_, err := m.get(m.key(keyPayment, paymentID), &p)
	if i := slices.IndexFunc(p.orders, func(id string) bool { return id != paymentID }); i >= 0 {
		return p.orders[i], err
	}
	return "", err
}

// deduplicate returns the order under which the purchase of o is booked. If several orders describe the
// purchase, that order gets the invoice's amounts and the best credit, and the others are withdrawn.
func (m *merger) deduplicate(id string, o *order) (namedOrder, error) {
	if len(o.payments) == 0 {
		return namedOrder{id, *o}, nil
	}
	orders, err := m.purchase(id, o)
	if len(orders) < 2 || err != nil {
		return namedOrder{id, *o}, err
	}
	merged := orders[0].order
	for i := range orders[1:] {
		merged.own.merge(&orders[1+i].own)
		merged.boughtBy = merged.boughtBy.With(orders[1+i].boughtBy.Names()...)
		merged.placed = earlier(merged.placed, orders[1+i].placed)
		if x := orders[1+i].extension; x != nil && x.exchange != (Exchange{}) {
			merged.extension = x // Only a checkout has the rate.
		}
	}
	keep, err := m.orderToKeep(orders, merged.credit().Click.ID)
	if err != nil {
		return namedOrder{}, err
	}
	// The credit keeps the invoice from expiring before the order that is booked for it.
	orders[0].own, orders[0].placed = merged.own, merged.placed
	for i := range orders {
		other := &orders[i]
		if i == keep {
			continue
		}
		if other.clickID != "" {
			if err := m.withdraw(&other.order); err != nil {
				return namedOrder{}, err
			}
		}
		if err := m.put(m.key(keyOrder, other.id), &other.order); err != nil {
			return namedOrder{}, err
		}
	}
	kept := &orders[keep]
	merged.clickID = kept.clickID
	merged.txID = kept.txID
	merged.booked = kept.booked
	return namedOrder{kept.id, merged}, nil
}

// orderToKeep returns the index of the order under which a purchase with the given click is booked. It prefers
// an order that is booked already, so that sinks and partners see as few changes as possible. If a person has
// rejected one of two conversions, that was the duplicate, so it prefers the other.
func (m *merger) orderToKeep(orders []namedOrder, clickID string) (keep int, err error) {
	const unbooked, rejected, otherClick, sameClick, assigned = 0, 1, 2, 3, 4
	best := unbooked
	for i, o := range orders {
		if o.clickID == "" {
			continue
		}
		rank := otherClick
		switch e, err := m.ledger.Entry(o.clickID, o.txID); {
		case err != nil:
			return 0, err
		case e != nil && e.RejectedByHand():
			rank = rejected
		case e != nil && e.Assigned:
			rank = assigned
		case o.clickID == clickID:
			rank = sameClick
		}
		if rank > best {
			keep, best = i, rank
		}
	}
	return keep, nil
}

// dropPart withdraws the conversion that an earlier release has booked for an order that is a part of another one,
// unless a person has credited it.
func (m *merger) dropPart(id string) (Result, error) {
	var o order
	r := Result{Outcome: Uncredited, Order: id}
	if _, err := m.get(m.key(keyOrder, id), &o); o.clickID == "" || err != nil {
		return r, err
	}
	if e, err := m.ledger.Entry(o.clickID, o.txID); err != nil || e != nil && e.Assigned {
		return r, err
	}
	if err := m.withdraw(&o); err != nil {
		return r, err
	}
	r.Outcome = Booked
	return r, m.put(m.key(keyOrder, id), &order{placed: o.placed})
}

// withdraw takes back the conversion that was booked for o.
func (m *merger) withdraw(o *order) error {
	err := m.ledger.Withdraw(o.clickID, o.txID, m.update.Received)
	o.clickID = ""
	o.txID = ""
	o.booked = conversions.Version{}
	return err
}
