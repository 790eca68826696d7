package statements

import (
	"bytes"
	"context"
	"encoding/binary"
	"maps"
	"slices"
	"sort"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/module"
)

// keyCalendar is the key of the calendar in Bucket. Without one, months are in UTC.
var keyCalendar = []byte{'z'}

// A calendar lists the times at which months begin in a time zone. The leader works them out, because the rules
// of a zone can differ between nodes.
type calendar struct {
	zone   string
	first  Month
	starts []byte // of first and the following months: Unix seconds as u64, big endian
}

// A calendar begins calendarPast months ago, which covers every line that can still be booked, and has
// calendarMonths months.
const calendarPast, calendarMonths = 24, 120

func (c calendar) len() int { return len(c.starts) / 8 }

// monthOf returns the month that contains t. Outside the calendar, months are in UTC.
func (c calendar) monthOf(t time.Time) Month {
	next := sort.Search(c.len(), func(i int) bool { return int64(binary.BigEndian.Uint64(c.starts[8*i:])) > t.Unix() })
	if next == 0 || next == c.len() {
		return MonthOf(t)
	}
	return c.first + Month(next-1)
}

// calendarFor returns the calendar of a zone. It is the same throughout a year, unless the zone's rules change.
func calendarFor(zone *time.Location, now time.Time) calendar {
	c := calendar{zone: zone.String(), first: Month(now.UTC().Year()*12 - calendarPast)}
	for m := c.first; m < c.first+calendarMonths; m++ {
		start := time.Date(int(m/12), time.Month(m%12+1), 1, 0, 0, 0, 0, zone)
		if start.Day() != 1 { // The clocks went forward at midnight.
			_, start = start.ZoneBounds()
		}
		c.starts = binary.BigEndian.AppendUint64(c.starts, uint64(start.Unix()))
	}
	return c
}

func (c calendar) append(dst []byte) []byte {
	return append(binary.AppendUvarint(record.AppendString(dst, c.zone), uint64(c.first)), c.starts...)
}

// readCalendar reads the rest of d. The result aliases it.
func readCalendar(d *record.Decoder) calendar {
	c := calendar{zone: d.Name("time zone"), first: Month(d.Uvarint("month"))}
	if c.starts = d.Take(len(d.Rest()), "months"); len(c.starts)%8 != 0 {
		d.Fail("months")
	}
	return c
}

func (v view) calendar() (calendar, error) {
	body, err := module.Get(v.Bucket, keyCalendar)
	if body == nil || err != nil {
		return calendar{zone: "UTC"}, err
	}
	d := record.Decode(body)
	c := readCalendar(&d)
	return c, d.Done()
}

// MonthAt returns the month of statements that contains t, and the name of their time zone.
func (s *Statements) MonthAt(t time.Time) (m Month, zone string, err error) {
	err = s.log.View(func(tx *bbolt.Tx) error {
		c, err := viewOf(tx).calendar()
		m, zone = c.monthOf(t), c.zone
		return err
	})
	return m, zone, err
}

// UseTimeZone makes months begin in the given zone, unless they do already; see [SetCalendar]. The leader must call
// it regularly, which also extends the calendar. It fails with a common write error (see raftstore.Store.Put).
func (s *Statements) UseTimeZone(ctx context.Context, zone *time.Location) error {
	want, same := calendarFor(zone, s.log.Now()), false
	if err := s.log.View(func(tx *bbolt.Tx) error {
		c, err := viewOf(tx).calendar()
		same = c.zone == "UTC" && want.zone == "UTC" || bytes.Equal(c.append(nil), want.append(nil))
		return err
	}); err != nil || same {
		return err
	}
	_, err := s.log.Propose(ctx, SetCalendar{want})
	return err
}

// SetCalendar is the command that changes when months begin. A sale on an open statement moves to its new month,
// unless that month is paid, or the sale isn't in the month of its own time anyway.
type SetCalendar struct{ calendar calendar }

// AppendBody implements [module.Command].
func (c SetCalendar) AppendBody(dst []byte) []byte { return c.calendar.append(dst) }

// DecodeSetCalendar decodes a command written by [SetCalendar.AppendBody].
func DecodeSetCalendar(d *record.Decoder) (SetCalendar, error) {
	c := readCalendar(d)
	c.starts = bytes.Clone(c.starts)
	return SetCalendar{c}, d.Done()
}

// Apply stores the calendar and moves the lines.
func (c SetCalendar) Apply(_ *Statements, tx *module.Tx, at module.Stamp) (module.Result, error) {
	v := viewOf(tx.Bolt)
	old, err := v.calendar()
	if err != nil {
		return module.Result{}, err
	}
	old.starts = bytes.Clone(old.starts)
	if old.zone != c.calendar.zone {
		for _, partner := range slices.Sorted(maps.Keys(v.partners())) {
			if err := v.changeMonths(tx, partner, old, c.calendar); err != nil {
				return module.Result{}, err
			}
		}
	}
	return module.Result{Index: at.Index}, tx.Put(v.Bucket, keyCalendar, c.calendar.append(nil))
}

// changeMonths moves the partner's unpaid sales from their months in one calendar to those in another. Time zones
// differ by less than a month.
func (v view) changeMonths(tx *module.Tx, partner string, from, to calendar) error {
	for _, m := range v.months(partner) {
		for _, target := range []Month{m - 1, m + 1} {
			if v.isPaid(partner, m) || v.isPaid(partner, target) {
				continue
			}
			// The lines of a sale are adjacent, and follow the first one.
			var sale uint32
			started, moves := false, false
			if err := v.move(tx, partner, m, target, func(key, body []byte, _ *packedLine) (bool, error) {
				l, err := decodeLine(key, body)
				if !started || l.sale != sale {
					started = true
					sale = l.sale
					moves = from.monthOf(l.Time) == m && to.monthOf(l.Time) == target
				}
				return moves, err
			}); err != nil {
				return err
			}
		}
	}
	return nil
}
