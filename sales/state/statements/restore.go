package statements

import (
	"time"

	"turnout/raftstore/module"
)

// keyRestore is the key of the latest [Restore] in Bucket.
var keyRestore = []byte{'b'}

// A Restore records that the statements come from a backup. Payments that were marked after the backup are
// forgotten. It is stored as JSON.
type Restore struct {
	// BackupTime is when the backup was taken. If Estimated is set, it may have been later. It is zero if unknown.
	BackupTime time.Time `json:"backup_time,omitzero"`
	Estimated  bool      `json:"backup_time_estimated,omitempty"`
	RestoredAt time.Time `json:"restored_at"`
}

// afterRestore implements [module.Module.AfterRestore].
func afterRestore(tx *module.Tx, r module.Restore) error {
	return viewOf(tx.Bolt).putJSON(tx, keyRestore, Restore{BackupTime: r.Taken, Estimated: r.Estimated, RestoredAt: r.Restored})
}

// restoreOf returns the latest restore if it may have forgotten a payment of st, and otherwise nil.
func (v view) restoreOf(st *Statement) (r *Restore, err error) {
	if st.Payment != nil || len(st.Payable)+len(st.Held) == 0 {
		return nil, nil
	}
	return v.restoreSince(st.Partner, st.Month)
}

// restoreSince returns the latest restore if the partner's statement for m could have had lines by then, and otherwise
// nil. A month that hadn't begun could have had lines if the months before it were paid early, and a payout
// that was exported since the restore, with its warning, shows that someone has checked the balance.
func (v view) restoreSince(partner string, m Month) (r *Restore, err error) {
	if err := v.getJSON(keyRestore, &r); r == nil || err != nil {
		return nil, err
	}
	exportedSince := func(t Transfer) bool { return !t.ExportedAt.Before(r.RestoredAt) }
	if checked, err := v.hasTransfer(partner, exportedSince); checked || err != nil {
		return nil, err
	}
	c, err := v.calendar()
	if err != nil {
		return nil, err
	}
	for earlier := c.monthOf(r.RestoredAt); earlier < m; earlier++ {
		var p *Payment
		if err := v.getJSON(monthKey(keyPayment, partner, earlier), &p); err != nil || p == nil || p.At.After(r.RestoredAt) {
			return nil, err
		}
	}
	return r, nil
}

// RestoredAt returns the time of the latest restore, or the zero time if there was none.
func RestoredAt(tx *module.Tx) (time.Time, error) {
	var r Restore
	err := viewOf(tx.Bolt).getJSON(keyRestore, &r)
	return r.RestoredAt, err
}
