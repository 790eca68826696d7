package clicklog

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"turnout/clicklog/click"
)

// Verify reads the first segment that starts at or after the offset from, and reports its damaged
// records as a reader would. It returns the offset at which to continue, or 0 at the end of the log.
func (l *Log) Verify(ctx context.Context, from uint64) (next uint64, err error) {
	segs := *l.segs.Load()
	i := slices.IndexFunc(segs, func(s *segment) bool { return s.base >= from })
	if i < 0 {
		return 0, nil
	}
	s := segs[i]
	damage, err := l.findDamage(s)
	if len(damage) == 0 || !slices.Contains(*l.segs.Load(), s) { // Retention may have deleted s.
		return s.base + 1, err
	}
	if i == len(segs)-1 {
		// New records must not go to a file that is damaged or gone.
		if err := l.writer.seal(ctx); err != nil {
			return s.base + 1, err
		}
		damage, err = l.findDamage(s)
	}
	for _, d := range damage {
		l.reportDamage(d)
	}
	return s.base + 1, err
}

// VerifyEnd verifies the newest segment if its file has been deleted or cut off, so that new records
// stop going there. It costs one system call otherwise.
func (l *Log) VerifyEnd(ctx context.Context) (err error) {
	segs := *l.segs.Load()
	if len(segs) == 0 {
		return nil
	}
	s := segs[len(segs)-1]
	last, end := Offset(s.last.Load()), s.validEnd.Load()
	if info, statErr := os.Stat(s.path); (statErr != nil || !s.packed.Load() && info.Size() < end) && !l.HasDamage(last, last+1) {
		_, err = l.Verify(ctx, s.base)
	}
	return err
}

// checkSpare returns an error unless the spare has the header that was just written to its open file.
func (l *Log) checkSpare(head []byte) error {
	f, err := l.fs.open("open:spare", l.sparePath())
	if err != nil {
		return err
	}
	defer f.Close()
	found := make([]byte, len(head))
	if _, err := f.ReadAt(found, 0); err != nil || !slices.Equal(found, head) {
		return errors.Join(errors.New("the file for the next segment has been replaced"), err)
	}
	return nil
}

// findDamage returns the durable records of s that can't be read.
func (l *Log) findDamage(s *segment) (damage []damagedRange, err error) {
	last := s.last.Load() // before validEnd, so that the scan includes this record
	if last < s.base {
		return nil, nil
	}
	f, err := l.openSegment(s.path)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := l.fs.list("list:log", l.opts.Dir); err != nil {
			return nil, err // The whole disk may be unavailable.
		}
		return []damagedRange{{s.name(), 0, span{s.base, last}}}, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if checkPacked(f, s) == nil {
		return nil, nil
	}
	found, err := newScanner(f, headerBytes, s.validEnd.Load(), s.base).walk(0, nil)
	if err != nil {
		return nil, err
	}
	for _, h := range found.holes {
		damage = append(damage, damagedRange{s.name(), f.filePos(h.at), h.missing})
	}
	if from := max(found.last+1, s.base); from <= last {
		damage = append(damage, damagedRange{s.name(), f.filePos(found.end), span{from, last}})
	}
	return damage, nil
}

// damaged returns the offsets that are known to be damaged.
func (l *Log) damaged() spanSet {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.state.Damaged)
}

// Losses describes the records that are known to be damaged.
func (l *Log) Losses() (losses []string) {
	for _, p := range l.damaged() {
		losses = append(losses, fmt.Sprintf("the records %d to %d of the click log", p.From, p.To))
	}
	return losses
}

// HasDamage reports whether a record in the range [from, end) is known to be damaged.
func (l *Log) HasDamage(from, end Offset) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return from < end && slices.ContainsFunc(l.state.Damaged, func(p span) bool { return p.To >= uint64(from) && p.From < uint64(end) })
}

// Retained returns the offset below which retention has deleted the records. It equals [Log.Oldest]
// unless the oldest records are damaged.
func (l *Log) Retained() Offset {
	if damaged := l.damaged(); len(damaged) > 0 {
		return min(l.Oldest(), Offset(damaged[0].From))
	}
	return l.Oldest()
}

// ReplayStart returns the offset from which data can be derived from the log again, and the time of
// the first click from there on. If there is none, it returns the current time.
func (l *Log) ReplayStart() (from Offset, first time.Time, err error) {
	r := l.NewReader(0)
	defer r.Close()
	for from = l.Durable() + 1; ; {
		b, err := r.TryNext(0, copyBytes)
		if err != nil || len(b.Records) == 0 {
			return from, l.now(), err
		}
		for record := range b.All() {
			from = min(from, record.Offset)
			if click.RecordType(record.Payload) == click.TypeClick {
				first, _ = click.RecordTime(record.Payload)
				return from, first, nil
			}
		}
	}
}
