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

// restoreOf returns the latest restore if it may have forgotten a payment of st, and otherwise nil. That is the case
// for an unpaid statement of a month that had begun by then.
func (v view) restoreOf(st *Statement) (r *Restore, err error) {
	if st.Payment != nil || st.Lines == 0 {
		return nil, nil
	}
	return v.restoreSince(st.Month)
}

// restoreSince returns the latest restore if it was in month m or later, and otherwise nil.
func (v view) restoreSince(m Month) (r *Restore, err error) {
	if err := v.getJSON(keyRestore, &r); r == nil || err != nil {
		return nil, err
	}
	c, err := v.calendar()
	if err != nil || m > c.monthOf(r.RestoredAt) {
		return nil, err
	}
	return r, nil
}
