package reports

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"time"

	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/clicklog/dimension"
	"turnout/clicklog/reports/columns"
	"turnout/clicklog/stats"
)

// A CountedConversion is a change to the conversions of a link that this node has counted, but whose
// record is no longer available.
type CountedConversion struct {
	Time time.Time // start of the quarter hour, or of the hour
	Link uint64
	stats.Conversions

	Known  bool // whether Values describes the click
	Short  bool // the click's device, OS, browser, language and referrer are unknown
	Values []columns.Value
}

// A ConversionSink receives the conversions from [Engine.ExportConversions].
type ConversionSink interface {
	// Logged receives a record of the click log, and reports whether it can use the record. If not,
	// the record is treated as if it had left the log.
	Logged(*click.Conversion) (bool, error)
	Counted(*CountedConversion) error
}

// ExportConversions passes everything that this node knows about conversions to sink, so that each
// version is included once. It uses the most detailed source that still has a version: log, which
// must be the log that e counts, then the column files, and then the hourly counts. parameters lists
// the additional query parameters to read from the column files.
//
// It needs about 30 bytes of memory for each conversion in the log.
func (e *Engine) ExportConversions(ctx context.Context, log *clicklog.Log, parameters []string, sink ConversionSink) error {
	// The sources are read from the one that lags the most to the one that lags the least, so that a
	// record that is appended meanwhile is known to be in the log.
	s, err := e.writer.snapshot()
	if err != nil {
		return err
	}
	if err := e.db.CatchUp(ctx, e.db.Next); err != nil {
		return err
	}
	x := &conversionExport{sink: sink, names: dimension.Names(), inLog: map[uint64]int32{}}
	for _, name := range parameters {
		if column := columns.ParameterColumn(name); !slices.Contains(x.names, column) {
			x.names = append(x.names, column)
		}
	}
	counted, _, err := e.db.Scan(ctx, time.Time{}, x)
	if err != nil {
		return err
	}
	if counted < s.next {
		return errors.New("the hourly counts have not caught up with the click log yet")
	}
	if err := x.readLog(ctx, log, s.next, counted); err != nil {
		return err
	}
	// The log has the newest records, so its conversions are matched with the newest rows.
	for _, name := range slices.Backward(append(slices.Clone(s.parts), openPart)) {
		if err := ctx.Err(); err != nil {
			return err
		}
		// The conversions in a damaged part remain in the hourly counts.
		if err := s.read(name, x.readPart); err != nil && !errors.Is(err, columns.ErrCorrupt) {
			return err
		}
	}
	return x.exportHours()
}

// A conversionExport holds the state of [Engine.ExportConversions]. It implements [stats.Scanner].
type conversionExport struct {
	sink  ConversionSink
	names []string // columns to read
	// hours holds the hourly counts, minus the conversions that have been passed to the sink.
	hours map[linkHour]*stats.Conversions
	// inLog counts the exported records that have yet to be matched with a row, by noteHash.
	inLog map[uint64]int32
}

type linkHour struct {
	link uint64
	hour int64 // hours since the Unix epoch
}

func (x *conversionExport) Reset() { x.hours = map[linkHour]*stats.Conversions{} }

func (x *conversionExport) Wants(time.Time, uint64) bool { return true }

func (x *conversionExport) Add(hour time.Time, link uint64, tally *stats.Tally) {
	if !tally.HasConversions() {
		return
	}
	key, sum := linkHour{link, hour.Unix() / 3600}, stats.Tally{}
	if earlier := x.hours[key]; earlier != nil {
		sum.SetConversions(*earlier)
	}
	sum.Merge(tally)
	c := sum.Conversions()
	x.hours[key] = &c
}

func (x *conversionExport) subtract(at time.Time, link uint64, c stats.Conversions) {
	if rest := x.hours[linkHour{link, at.Unix() / 3600}]; rest != nil {
		rest.Subtract(c)
	}
}

// noteHash identifies the rows that can stand for a record. delta is an encoded [stats.Tally].
func noteHash(slot columns.Slot, link uint64, delta []byte) uint64 {
	return maphash.Bytes(rowSeed, delta) ^ maphash.Comparable(rowSeed, [2]uint64{uint64(slot), link})
}

// readLog exports the conversions in log. The column files include the records before the offset
// inParts, and the hourly counts those before counted.
func (x *conversionExport) readLog(ctx context.Context, log *clicklog.Log, inParts, counted clicklog.Offset) error {
	const batchBytes = 256 << 10
	r := log.NewReader(log.Oldest())
	defer r.Close()
	var e stats.Entry
	for next, last := log.Oldest(), log.Durable(); next <= last; {
		batch, err := r.TryNext(0, batchBytes)
		if err = errors.Join(err, ctx.Err()); err != nil || len(batch.Records) == 0 {
			return err
		}
		next = batch.Next
		for _, record := range batch.Records {
			if click.RecordType(record.Payload) != click.TypeConversion {
				continue
			}
			e.Decode(record)
			if !e.Valid {
				continue
			}
			used, err := x.sink.Logged(&e.Conversion)
			if err != nil {
				return err
			}
			if used && e.Offset < counted {
				x.subtract(e.Time, e.Link, e.Delta.Conversions())
			}
			if used && e.Offset < inParts {
				x.inLog[noteHash(columns.SlotOf(e.Time), e.Link, e.Delta.Append(nil))]++
			}
		}
	}
	return nil
}

// readPart exports the conversions in p that are not in the log.
func (x *conversionExport) readPart(p *columns.Part) error {
	notes, err := p.Notes()
	if err != nil {
		return err
	}
	var delta stats.Tally
	for _, n := range slices.Backward(notes) {
		if len(n.Body) == 0 || delta.Decode(n.Body[1:]) != nil {
			return fmt.Errorf("%w: a conversion", columns.ErrCorrupt)
		}
		slot, err := p.Number(n.Row, columns.Slots)
		if err != nil {
			return err
		}
		c := CountedConversion{Time: columns.Slot(slot).Time(), Conversions: delta.Conversions(), Known: n.Body[0] != unknownClick, Short: n.Body[0] == shortClick}
		if c.Link, err = p.Number(n.Row, columns.Links); err != nil {
			return err
		}
		if hash := noteHash(columns.Slot(slot), c.Link, n.Body[1:]); x.inLog[hash] > 0 {
			x.inLog[hash]--
			continue
		}
		if c.Values, err = p.Values(n.Row, x.names); err != nil {
			return err
		}
		x.subtract(c.Time, c.Link, c.Conversions)
		if err := x.sink.Counted(&c); err != nil {
			return err
		}
	}
	return nil
}

// exportHours exports what remains of the hourly counts.
func (x *conversionExport) exportHours() error {
	for key, c := range x.hours {
		for currency, amount := range c.Revenue {
			if amount.IsZero() {
				delete(c.Revenue, currency)
			}
		}
		// No version lowers the number of conversions, so a negative number means that the hourly
		// counts were incomplete.
		if c.Leads+c.Sales+c.Rejected < 0 || c.Leads == 0 && c.Sales == 0 && c.Rejected == 0 && len(c.Revenue) == 0 {
			continue
		}
		if err := x.sink.Counted(&CountedConversion{Time: time.Unix(key.hour*3600, 0).UTC(), Link: key.link, Conversions: *c}); err != nil {
			return err
		}
	}
	return nil
}
