package conversions

import (
	"turnout/raftstore/module"
	"turnout/sales/state/statements"
)

// checkRestore sets the doubt BeforeRestore if e has just become a sale, and could have done so before the latest
// restore. A postback doesn't say when its sale was made, so that may be any time since its click. old may be nil.
func (l *ledgerTx) checkRestore(old, e *Entry) error {
	sale := e.firstSale()
	if sale == nil || old.firstSale() != nil || l.tx.State.Level() < module.LevelAccounts {
		return nil
	}
	earliest := e.Clicked
	switch {
	case sale.Source == SourceUnknown, sale.Source == SourceManual, old == nil && e.Assigned:
		return nil // The sale is older than the ledger, or a person has just decided about it.
	case e.Order.Placed != 0:
		earliest = e.Order.placedAt()
	}
	restored, err := statements.RestoredAt(l.tx)
	if earliest.Before(restored) {
		e.Doubts |= BeforeRestore
	}
	return err
}
