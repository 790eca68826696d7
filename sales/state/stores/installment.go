package stores

import "turnout/sales/state/conversions"

// WooCommerce Deposits collects the rest of an order's price through further orders. Their revenue is added to the
// first order, so that a purchase is one sale, with one partner and one fixed commission.

// isInstallment reports whether o pays for a part of another order.
func (o *order) isInstallment() bool { return o.extension != nil && o.extension.parent != "" }

// linkInstallment records that o, the update's order, is an installment of the update's parent.
func (m *merger) linkInstallment(o *order) error {
	var parent order
	key := m.key(keyOrder, m.update.Parent)
	if _, err := m.get(key, &parent); err != nil {
		return err
	}
	parent.extend()
	parent.extension.installments = addLinked(parent.extension.installments, m.update.Order)
	o.extension.parent = m.update.Parent
	return m.put(key, &parent)
}

// addInstallments adds what the installments of o have paid to v, which is the result of o alone.
func (m *merger) addInstallments(o *order, v *conversions.Version) error {
	for _, id := range o.extension.installments {
		var installment order
		if _, err := m.get(m.key(keyOrder, id), &installment); err != nil {
			return err
		}
		if installment.snapshot.Status == 0 {
			continue
		}
		paid, _, err := m.computeFromMoney(&installment)
		if err != nil {
			return err
		}
		if paid.Status == conversions.Sale && paid.Currency == v.Currency {
			v.Status = conversions.Sale
			v.Payout = (&account{kept: portion{goods: v.Payout.Decimal().Add(paid.Payout.Decimal())}}).revenue(v.Payout)
		}
	}
	return nil
}

// computePurchase is like [merger.computeFromMoney], with the rules of [module.LevelAccounts]. The result includes
// the installments of o, and is in the store's currency.
func (m *merger) computePurchase(o *order) (conversions.Version, conversions.Reason, error) {
	v, reason, err := m.computeFromMoney(o)
	if err != nil || v.Status == 0 {
		return v, reason, err
	}
	err = m.addInstallments(o, &v)
	if v.Status != conversions.Rejected {
		reason = 0
	}
	v.Payout, v.Currency = o.inStoreCurrency(v.Payout)
	return v, reason, err
}
