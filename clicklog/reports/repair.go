package reports

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"turnout/clicklog"
	"turnout/clicklog/reports/columns"
	"turnout/clicklog/stats"
)

// Files verifies and repairs the column files of an Engine.
//
// Two copies of a dataset have the same rows, but not the same parts, because each restart begins a new
// part. A repair therefore replaces all parts between two log offsets at which both copies begin one,
// as they do at midnight.
type Files struct {
	Engine  *Engine
	Counter *stats.Counter // feeds Engine, and must be running
}

// endOfLog stands for the offset after all records, including future ones.
const endOfLog = math.MaxUint64

// A defect is a part that is damaged, or that follows records which were damaged when they were read.
type defect struct {
	From, To uint64 // log offsets at which the part begins and ends; From is 0 if it is unknown
	Damaged  bool
	period   stats.Span
}

// defects returns the known defects, oldest first.
func (e *Engine) defects() (list []defect) {
	w, retained := e.writer, uint64(e.db.Log().Retained())
	w.mu.Lock()
	parts := w.store.Parts()
	if w.gap {
		parts = append(parts, columns.PartName{Number: 1, Next: endOfLog, Gap: 1, First: w.gapEnd})
	}
	w.mu.Unlock()
	var previous columns.PartName
	for i, n := range parts {
		if i == 0 && n.Number == 1 {
			previous.Next, previous.Last = 1, n.First
		}
		switch {
		case w.store.Damaged(n):
			list = append(list, defect{previous.Next, n.Next, true, stats.Span{From: n.First.Time(), To: n.End()}})
		case n.Gap > 0 && previous.Next >= retained: // Otherwise the records may have expired.
			list = append(list, defect{previous.Next, n.Next, false, gapBetween(previous, n)})
		}
		previous = n
	}
	return list
}

// gapBetween returns the period in which records may be missing between two parts.
func gapBetween(a, b columns.PartName) stats.Span {
	return stats.Span{From: min(a.Last, b.First).Time(), To: (max(a.Last, b.First) + 1).Time()}
}

// NoteDeletion marks the rows that log no longer has as lost, if the whole directory of column files has
// been deleted. It must be called before [OpenWriter].
func NoteDeletion(dir string, log stats.Log) error {
	if !columns.WasDeleted(dir) {
		return nil
	}
	from, first, err := log.ReplayStart()
	if err != nil || from == 1 {
		return err
	}
	return columns.Recreate(dir, uint64(from), columns.SlotOf(first))
}

// Losses describes the rows that are known to be missing or damaged.
func (f Files) Losses() (losses []string) {
	for _, d := range f.Engine.defects() {
		losses = append(losses, fmt.Sprintf("clicks in reports from %s to %s", d.period.From.UTC().Format(time.RFC3339), d.period.To.UTC().Format(time.RFC3339)))
	}
	return losses
}

// Verify reads the first part whose number is at least from. It returns the number at which to
// continue, or 0 after the last part. [Files.Losses] reports the damage that it finds.
func (f Files) Verify(ctx context.Context, from uint64) (next uint64, err error) {
	w := f.Engine.writer
	for _, n := range w.store.Parts() {
		if n.Number >= from {
			if err = w.store.Verify(n); errors.Is(err, columns.ErrCorrupt) {
				err = nil
			}
			return n.Number + 1, err
		}
	}
	return 0, f.Counter.Do(ctx, func() error {
		if w.store.VerifyOpen() == nil {
			return nil
		}
		return w.Save(w.state.Full) // The rows are still in memory.
	})
}

// A partRequest asks another copy for the parts that replace a defect.
type partRequest struct {
	Defect defect
	Ends   []uint64     // the offsets at which the requester's parts end
	First  columns.Slot // the start of its oldest part
}

// A partOffer is the response to a partRequest, as JSON. The files follow, each after its size as a u64.
type partOffer struct {
	From, To uint64 // the parts replace those between these offsets
	Parts    []columns.PartName
	Next     clicklog.Offset // where to continue reading the log, if To is endOfLog
}

// offer returns the shortest run of parts that includes the defect, and at whose ends the requester's
// parts end too.
func (r *partRequest) offer(parts []columns.PartName) partOffer {
	o := partOffer{To: endOfLog}
	for _, n := range parts {
		o.Parts = append(o.Parts, n)
		switch _, shared := slices.BinarySearch(r.Ends, n.Next); {
		case shared && n.Next <= r.Defect.From:
			o.From, o.Parts = n.Next, nil
		case shared && n.Next >= r.Defect.To:
			o.To = n.Next
			return o
		}
	}
	return o
}

// Supply writes the parts that [Files.Repair] of another copy has asked for.
func (f Files) Supply(ctx context.Context, want []byte, out io.Writer) error {
	var r partRequest
	if err := json.Unmarshal(want, &r); err != nil {
		return err
	}
	w := f.Engine.writer
	o := r.offer(w.store.Parts())
	if err := f.checkOffer(&r, o); err != nil {
		return err
	}
	if o.To == endOfLog {
		if _, err := f.Counter.Flush(ctx); err != nil {
			return err
		}
		if err := f.Counter.Do(ctx, func() error {
			err := w.finishPart()
			o = r.offer(w.store.Parts())
			o.Next = w.state.Next
			return err
		}); err != nil {
			return err
		}
		if len(o.Parts) == 0 && r.Defect.Damaged {
			return clicklog.ErrNoCopy
		}
		if err := f.checkOffer(&r, o); err != nil {
			return err
		}
	}
	header, err := json.Marshal(o)
	if err == nil {
		_, err = out.Write(header)
	}
	for i := 0; err == nil && i < len(o.Parts); i++ {
		var content []byte
		if content, err = w.store.Content(o.Parts[i]); err == nil {
			_, err = out.Write(append(binary.LittleEndian.AppendUint64(nil, uint64(len(content))), content...))
		}
	}
	return err
}

// checkOffer returns [clicklog.ErrNoCopy] unless the offered parts are better than those they replace.
func (f Files) checkOffer(r *partRequest, o partOffer) error {
	if o.From == 0 && len(o.Parts) > 0 && len(r.Ends) > 0 {
		first := o.Parts[0]
		if complete := first.Number == 1 && first.Gap == 0; !complete && first.First > r.First && (first.Next > r.Defect.To || r.Ends[0] < r.Defect.To) {
			return clicklog.ErrNoCopy // The requester's parts go back further.
		}
	}
	for _, d := range f.Engine.defects() {
		if d.To > o.From && d.To <= o.To && (d.Damaged || !r.Defect.Damaged) {
			return clicklog.ErrNoCopy
		}
	}
	for _, n := range o.Parts {
		if n.Gap > 0 && !r.Defect.Damaged {
			return clicklog.ErrNoCopy
		}
		if err := f.Engine.writer.store.Verify(n); err != nil {
			return err
		}
	}
	return nil
}

// Repair replaces defective parts with those of another copy. Failing that, it reads their records
// and all later ones again, if the log still has them.
func (f Files) Repair(ctx context.Context, fetch clicklog.Fetch) (failure error) {
	store, log := f.Engine.writer.store, f.Engine.db.Log()
	for _, d := range f.Engine.defects() {
		if !slices.Contains(f.Engine.defects(), d) {
			continue // It was replaced along with an earlier part.
		}
		r := partRequest{Defect: d}
		for i, n := range store.Parts() {
			r.Ends = append(r.Ends, n.Next)
			if i == 0 {
				r.First = n.First
			}
		}
		err := fetch(r, func(in io.Reader) error { return errors.Join(f.receive(ctx, in), store.DiscardStaged()) })
		if from := clicklog.Offset(d.From); err != nil && from >= log.Retained() && from <= log.Durable()+1 && !log.HasDamage(from, endOfLog) {
			err = errors.Join(f.replace(ctx, partOffer{From: d.From, To: endOfLog, Next: from}), store.DiscardStaged())
		}
		if err != nil && !errors.Is(err, clicklog.ErrNoCopy) {
			failure = err
		}
	}
	return errors.Join(failure, f.Counter.Do(ctx, func() error { store.SaveDamage(); return nil }))
}

// receive installs the parts that [Files.Supply] wrote.
func (f Files) receive(ctx context.Context, in io.Reader) error {
	var o partOffer
	header := json.NewDecoder(in)
	if err := header.Decode(&o); err != nil {
		return err
	}
	in = io.MultiReader(header.Buffered(), in)
	for _, n := range o.Parts {
		var size int64
		if err := binary.Read(in, binary.LittleEndian, &size); err != nil {
			return err
		}
		if err := f.Engine.writer.store.Stage(n, in, size); err != nil {
			return err
		}
	}
	return f.replace(ctx, o)
}

// replace installs the staged parts of o.
func (f Files) replace(ctx context.Context, o partOffer) error {
	w, log := f.Engine.writer, f.Engine.db.Log()
	if o.To == endOfLog {
		if err := log.AwaitOffset(ctx, o.Next); err != nil {
			return err
		}
	}
	defer f.Engine.paid.reset()
	// The caller deletes the staged files next, so this must not return early.
	return f.Counter.Do(context.WithoutCancel(ctx), func() error {
		// After the log has gone back, the offsets no longer tell which records a part has.
		previous := uint64(0)
		for _, n := range w.store.Parts() {
			if n.Next <= previous || n.Next > uint64(log.Durable())+1 {
				return clicklog.ErrNoCopy
			}
			previous = n.Next
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		err := w.store.Replace(o.From, o.To, o.Parts)
		if err == nil && o.To == endOfLog {
			w.builder.Reset()
			w.state, w.gap = stats.ColumnState{From: o.Next, Next: o.Next}, false
		}
		return err
	})
}
