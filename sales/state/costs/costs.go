// Package costs replicates the amounts that ad platforms and networks charged for clicks.
//
// A cost applies to the clicks of one day that meet its conditions, and reports divide it among
// these clicks. A later cost with the same date, conditions and source replaces it. Costs are read
// from disk on demand, and are not cached in memory.
//
// Earnings without click IDs are stored in the same way, in a bucket of their own; see [Costs.Earnings].
package costs

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/ascii"
	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/module"
	"turnout/sales/state/commission"
)

// Bucket is the name of the bucket in links.db that holds the costs, keyed by date, conditions and
// source. The number of costs is stored under keyCount.
const Bucket = "costs"

// Limits on costs. They affect how commands are applied, so they must never change.
const (
	MaxCosts      = 200_000
	MaxConditions = 30
	MaxValue      = 200 // length of a condition's value, in bytes
	RetentionDays = 400 // the maximum age of the clicks in a report
)

// ErrFull is returned when a write would exceed [MaxCosts].
var ErrFull = errors.New("the limit of 200,000 costs or earnings has been reached")

// Link is the name of the condition that selects the clicks on one link. Its value is the link's
// number. Names other than Link and [Only] refer to parameters of the click.
const Link = "link"

// Only is the name of the condition that restricts a cost to clicks with no other parameters. It
// considers only the parameters that reports track. Its value is "true".
const Only = "only"

// A Condition matches the clicks in which Name has the given value, ignoring case.
type Condition struct{ Name, Value string }

// A Cost is the amount charged for a set of clicks on one day.
type Cost struct {
	Date       time.Time   // the calendar date, as midnight UTC
	From, To   time.Time   // start and end of the day in the ad account's time zone
	Conditions []Condition // sorted by name; a click must match all
	Amount     money.Amount
	Currency   string

	// The following fields are stored only by [Replace]. They are zero in the costs of earlier
	// releases.
	Credit bool // Amount was refunded rather than charged
	Source Source
	Change uint64 // ID of the import in the history, or 0

	// Erased is not 0 if [Erase] has removed conditions. It distinguishes the cost from others that
	// have the same date, source and remaining conditions.
	Erased uint64
}

// A Source describes the report that a cost was imported from. A later import uses it to recognize
// the costs that it replaces.
type Source struct {
	Name    string
	Named   bool   // the user chose Name; otherwise it was generated
	Filter  string // the conditions that the import added to every row
	Layout  uint32 // hash of the file's column names
	Mapping uint32 // hash of the columns that became conditions
}

// Signed returns the amount of c, which is negative for a credit.
func (c *Cost) Signed() money.Decimal {
	if c.Credit {
		return c.Amount.Decimal().Neg()
	}
	return c.Amount.Decimal()
}

// Value returns the value of the named condition, or "" if c doesn't have it.
func (c *Cost) Value(name string) string {
	for _, cond := range c.Conditions {
		if cond.Name == name {
			return cond.Value
		}
	}
	return ""
}

// Removal returns the cost that deletes c when it is written.
func (c Cost) Removal() Cost {
	c.Amount, c.Credit = "0", false
	return c
}

// Costs gives a node access to the cluster's costs. It is safe for concurrent use.
type Costs struct {
	log   module.Log
	table table
}

// New returns a Costs that replicates through log.
func New(log module.Log) *Costs { return &Costs{log, costTable} }

// Costs returns the costs whose days overlap the period from since to until.
func (c *Costs) Costs(since, until time.Time) (list []Cost, err error) {
	err = c.log.View(func(tx *bbolt.Tx) error {
		cursor := c.table.in(tx).Cursor()
		for k, v := cursor.Seek(dayKey(since.AddDate(0, 0, -2))); k != nil && bytes.Compare(k, dayKey(until.AddDate(0, 0, 2))) < 0; k, v = cursor.Next() {
			if string(k) == keyCount {
				continue
			}
			cost, err := unseal(k, v)
			if err != nil {
				return err
			}
			if cost.From.Before(until) && cost.To.After(since) {
				list = append(list, cost)
			}
		}
		return nil
	})
	return list, err
}

// CostsOn returns the costs with the given date.
func (c *Costs) CostsOn(date time.Time) (list []Cost, err error) {
	err = c.log.View(func(tx *bbolt.Tx) error {
		list, err = costsOn(c.table.in(tx), date)
		return err
	})
	return list, err
}

func costsOn(b *bbolt.Bucket, date time.Time) (list []Cost, err error) {
	cursor, prefix := b.Cursor(), dayKey(date)
	for k, v := cursor.Seek(prefix); bytes.HasPrefix(k, prefix); k, v = cursor.Next() {
		cost, err := unseal(k, v)
		if err != nil {
			return nil, err
		}
		list = append(list, cost)
	}
	return list, nil
}

// CheckCosts returns an error if a cost in list is invalid, or [ErrFull] if writing the costs in
// that order would exceed [MaxCosts].
func (c *Costs) CheckCosts(list []Cost) error {
	return c.log.View(func(tx *bbolt.Tx) error {
		b := c.table.in(tx)
		count, err := readCount(b)
		if err != nil {
			return err
		}
		// The first write prunes the expired costs.
		cursor, cutoff := b.Cursor(), pruneCutoff(c.log.RetentionTime())
		for k, _ := cursor.First(); k != nil && bytes.Compare(k, cutoff) < 0; k, _ = cursor.Next() {
			count--
		}
		for i := range list {
			if err := list[i].Validate(); err != nil {
				return err
			}
		}
		if !fits(b, count, list) {
			return ErrFull
		}
		return nil
	})
}

// BookCosts stores the costs in list without their sources, and without recording them in the
// history. It is for clusters with members that don't support [Replace] yet. Each cost replaces the
// stored cost with the same date and conditions, or deletes it if the amount is 0.
//
// BookCosts can fail with [ErrFull] or a common write error (see raftstore.Store.Put). A long list
// is split into several commands, so some costs may be stored despite an error.
func (c *Costs) BookCosts(ctx context.Context, list []Cost) error {
	for batch := range batches(list) {
		reply, _, err := c.log.Submit(ctx, Book{node: c.log.NodeID(), costs: batch})
		if err != nil {
			return err
		}
		if len(reply) > 0 {
			return ErrFull
		}
	}
	return nil
}

// batches splits list into slices that each fit into one command.
func batches(list []Cost) iter.Seq[[]Cost] {
	return func(yield func([]Cost) bool) {
		var scratch []byte
		for len(list) > 0 {
			n, size := 0, 0
			for ; n < len(list) && size < maxCommandSize; n++ {
				scratch = list[n].appendRecord(scratch[:0])
				size += len(scratch)
			}
			if !yield(list[:n]) {
				return
			}
			list = list[n:]
		}
	}
}

// maxCommandSize is the approximate maximum size of a command, in bytes.
const maxCommandSize = 64 << 10

// SameCharge reports whether c and o have the same amount, currency and period.
func (c *Cost) SameCharge(o *Cost) bool {
	return c.Amount.Compare(o.Amount) == 0 && c.Credit == o.Credit && c.Currency == o.Currency && c.From.Equal(o.From) && c.To.Equal(o.To)
}

// keyCount is the key of the record that counts the costs. It sorts after all dates.
const keyCount = "\xff"

const day = 24 * time.Hour

// dayKey returns the key prefix of the costs for date: the number of days since the Unix epoch.
func dayKey(date time.Time) []byte {
	return binary.BigEndian.AppendUint32(nil, uint32(max(date.Unix(), 0)/int64(day/time.Second)))
}

func (c *Cost) key() []byte {
	key := c.clicksKey()
	if c.Source.Name != "" {
		key = append(append(key, 0), c.Source.Name...) // No condition starts with a length of 0.
	}
	if c.Erased != 0 {
		key = binary.BigEndian.AppendUint64(append(key, 0, 0), c.Erased)
	}
	return key
}

// Clicks returns a string that is equal for costs with the same date and conditions.
func (c *Cost) Clicks() string { return string(c.clicksKey()) }

func (c *Cost) clicksKey() []byte {
	key := dayKey(c.Date)
	for _, cond := range c.Conditions {
		key = record.AppendString(record.AppendString(key, cond.Name), ascii.ToLower(cond.Value))
	}
	return key
}

// appendRecord appends the record's body to dst. A cost without a source has the format of earlier
// releases, unless it has been erased.
func (c *Cost) appendRecord(dst []byte) []byte {
	dst = c.append(dst)
	if c.Source.Name == "" && c.Erased == 0 {
		return dst
	}
	s := &c.Source
	dst = record.AppendString(record.AppendBool(record.AppendString(dst, s.Name), s.Named), s.Filter)
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(s.Layout)), uint64(s.Mapping))
	dst = binary.AppendUvarint(record.AppendBool(dst, c.Credit), c.Change)
	if c.Erased == 0 {
		return dst
	}
	return binary.AppendUvarint(dst, c.Erased)
}

// readRecord reads a value written by [Cost.appendRecord], which must end the input of d.
func readRecord(d *record.Decoder, date uint32) Cost {
	c := readCost(d, date)
	if len(d.Rest()) > 0 {
		c.Source = Source{
			Name: d.String("source"), Named: d.Bool("source"), Filter: d.String("filter"),
			Layout: uint32(d.Uvarint("layout")), Mapping: uint32(d.Uvarint("mapping")),
		}
		c.Credit, c.Change = d.Bool("credit"), d.Uvarint("change")
		if len(d.Rest()) > 0 {
			c.Erased = d.Uvarint("erasure")
		}
		if c.Source.Name == "" && c.Erased == 0 {
			d.Fail("source")
		}
	}
	return c
}

// append appends the fields that all releases store. The conditions are repeated in the body,
// because the key holds their values in lower case.
func (c *Cost) append(dst []byte) []byte {
	dst = record.AppendTime(record.AppendTime(dst, c.From), c.To)
	dst = binary.AppendUvarint(dst, uint64(len(c.Conditions)))
	for _, cond := range c.Conditions {
		dst = record.AppendString(record.AppendString(dst, cond.Name), cond.Value)
	}
	return record.AppendString(record.AppendString(dst, string(c.Amount)), c.Currency)
}

func unseal(key, value []byte) (Cost, error) {
	body, err := record.Unseal(key, value)
	if err != nil {
		return Cost{}, err
	}
	return decode(key, body)
}

func decode(key, body []byte) (Cost, error) {
	if len(key) < 4 {
		return Cost{}, fmt.Errorf("%w: key %x of a cost", record.ErrCorrupt, key)
	}
	d := record.Decode(body)
	c := readRecord(&d, binary.BigEndian.Uint32(key))
	if err := d.Done(); err != nil {
		return c, err
	}
	if !bytes.Equal(c.key(), key) {
		return c, fmt.Errorf("%w: key %x of a cost", record.ErrCorrupt, key)
	}
	return c, c.Validate()
}

func readCost(d *record.Decoder, date uint32) Cost {
	c := Cost{Date: time.Unix(int64(date)*int64(day/time.Second), 0).UTC(), From: d.Time("time"), To: d.Time("time")}
	for range d.Count("number of conditions") {
		c.Conditions = append(c.Conditions, Condition{d.String("condition"), d.String("condition")})
	}
	c.Amount, c.Currency = money.Amount(d.String("amount")), d.String("currency")
	return c
}

// Validate returns an error if a field of c is malformed or out of range.
func (c *Cost) Validate() error {
	if !c.From.Before(c.To) || c.To.Sub(c.From) > 2*day || c.From.Sub(c.Date).Abs() > day {
		return fmt.Errorf("%w: a cost from %v to %v", record.ErrCorrupt, c.From, c.To)
	}
	if len(c.Conditions) == 0 || len(c.Conditions) > MaxConditions || !slices.IsSortedFunc(c.Conditions, func(a, b Condition) int { return strings.Compare(a.Name, b.Name) }) {
		return fmt.Errorf("%w: a cost of %v", record.ErrCorrupt, c.Conditions)
	}
	for _, cond := range c.Conditions {
		if cond.Name == "" || cond.Value == "" || len(cond.Name)+len(cond.Value) > 2*MaxValue {
			return fmt.Errorf("%w: a cost of %v", record.ErrCorrupt, c.Conditions)
		}
	}
	if len(c.Source.Name) > record.MaxName || c.Credit && c.Source.Name == "" {
		return fmt.Errorf("%w: a cost from the source %q", record.ErrCorrupt, c.Source.Name)
	}
	if p, err := money.ParseAmount(string(c.Amount)); err != nil || p != c.Amount {
		return fmt.Errorf("%w: a cost of %q", record.ErrCorrupt, string(c.Amount))
	}
	if !commission.IsCurrency(c.Currency) {
		return fmt.Errorf("%w: a cost in %q", record.ErrCorrupt, c.Currency)
	}
	return nil
}

// Check returns an error if key and body are not a valid record of Bucket.
func Check(key, body []byte) error {
	if string(key) == keyCount {
		d := record.Decode(body)
		d.Uvarint("number of costs")
		return d.Done()
	}
	_, err := decode(key, body)
	return err
}
