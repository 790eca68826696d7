package conversions

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"

	"turnout/raftstore/module"
	"turnout/raftstore/state/history"
)

// An Undo reverts the versions that one change in the history wrote. The versions identify their
// change, so an import needs no separate copy of the conversions that it replaced.
type Undo struct {
	Change uint64
	Force  bool // also revert conversions that were reported again after the change
	// LogOffset is an offset in this node's click log; see [Conversion.AfterOffset].
	LogOffset uint64
	// Write applies the updates, like [Conversions.UpdateConversions]. It is nil for a dry run.
	Write func([]Update) ([]Result, error)

	// Records counts the reverted conversions. Its Skipped field counts the conversions that were
	// reported again after the import.
	Records history.Records
	Skipped int

	pending []Update
	existed []bool // for each pending update, whether the conversion is currently not withdrawn
}

// undoImport implements [module.Import.Undo].
func undoImport(ctx context.Context, h module.Host, u *module.Undo) error {
	job := Undo{Change: u.Change.ID, Force: u.Force, LogOffset: u.LogOffset}
	if !u.DryRun {
		job.Write = func(list []Update) ([]Result, error) {
			ctx, err := u.Begin()
			if err != nil {
				return nil, err
			}
			return Of(h).UpdateConversions(ctx, list)
		}
	}
	err := Of(h).UndoConversions(ctx, &job)
	u.Records, u.Skipped = job.Records, job.Skipped
	return err
}

// UndoConversions carries out u and fills in its counts. A conversion that the change created is
// withdrawn. UndoConversions scans the whole ledger, and can be repeated after an error.
func (s *Conversions) UndoConversions(ctx context.Context, u *Undo) error {
	u.Records.Kind = HistoryKind
	encodedChange := binary.AppendUvarint(nil, u.Change)
	if err := s.scanRecords(ctx, LedgerBucket, []byte{}, lastZone[:], func(key, body []byte) error {
		if !bytes.Contains(body, encodedChange) {
			return nil
		}
		var p packedEntry
		if err := p.parse(key, body); err != nil {
			return err
		}
		e, err := p.unpack()
		if err != nil {
			return err
		}
		if update := u.revert(e); update != nil {
			update.Reported = s.log.Now()
			u.pending, u.existed = append(u.pending, *update), append(u.existed, !e.Current().Withdrawn)
		}
		if len(u.pending) < maxReports {
			return nil
		}
		return u.flush()
	}); err != nil {
		return err
	}
	return u.flush()
}

// revert returns the update that restores e to its state before the change. It returns nil if e
// needs no update or has to be skipped.
func (u *Undo) revert(e *Entry) *Update {
	i := slices.IndexFunc(e.Versions, func(v EntryVersion) bool { return v.Import == u.Change })
	if i < 0 {
		return nil
	}
	current, written := e.Current(), &e.Versions[i]
	update := &Update{Seq: current.Seq, Conversion: Conversion{
		ClickID: e.ClickID, Clicked: e.Clicked, TxID: e.TxID, Domain: e.Domain, Slug: e.Slug, AfterOffset: u.LogOffset,
	}}
	before := &EntryVersion{Version: Version{Status: Rejected, Payout: "0", Currency: written.Currency}, Withdrawn: true}
	if i > 0 {
		earlier := Entry{Versions: e.Versions[:i]}
		before, update.Corrections = earlier.Current(), earlier.corrections()
	}
	if current.sameState(before) {
		return nil
	}
	// Later imports don't count if they have been undone, but any other report does.
	reported := slices.ContainsFunc(e.Versions[i:], func(v EntryVersion) bool { return v.Source != SourceImport || v.Confirmed })
	reported = reported || i == 0 && e.Order.Store != "" // An order that agrees with the import adds no version.
	if !u.Force && (reported || !current.sameState(written)) {
		u.Skipped++
		return nil
	}
	update.Status = before.Status
	update.Payout = before.Payout
	update.Currency = before.Currency
	update.Withdrawn = before.Withdrawn
	return update
}

func (v *EntryVersion) sameState(w *EntryVersion) bool {
	return v.Withdrawn == w.Withdrawn && (v.Withdrawn || v.Equal(&w.Version))
}

// flush writes and counts the pending updates.
func (u *Undo) flush() (err error) {
	var results []Result
	if u.Write != nil && len(u.pending) > 0 {
		if results, err = u.Write(u.pending); err != nil {
			return err
		}
	}
	for i := range u.pending {
		switch {
		case results == nil || results[i].Outcome == Booked:
			u.Records.Count(u.existed[i], !u.pending[i].Withdrawn)
		case results[i].Outcome == Conflict:
			u.Skipped++
		}
	}
	u.pending, u.existed = u.pending[:0], u.existed[:0]
	return nil
}
