package costs

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/module"
	"turnout/raftstore/state/history"
)

// ImportCosts writes the costs in list as one change, and returns the ID of that change, or 0 if it
// is not recorded. See [Costs.ReplaceCosts] for the arguments and errors. ImportCosts writes nothing
// if a cost is invalid, if the costs don't fit, or if dryRun is set.
//
// While a member runs a release without [Replace], the costs are stored without their sources, and a
// named source or a credit fails with raftstore.ErrUpgrade. So do earnings until all members support them.
func (c *Costs) ImportCosts(ctx context.Context, source string, list []Cost, dryRun bool) (change uint64, err error) {
	tooOld := c.log.CheckLevel(tables[c.table].level)
	if tooOld != nil && c.table == earningTable {
		return 0, fmt.Errorf("store earnings: %w", tooOld)
	}
	if tooOld != nil && slices.ContainsFunc(list, func(c Cost) bool { return c.Credit || c.Source.Named }) {
		return 0, fmt.Errorf("store credits or the name of a source: %w", tooOld)
	}
	if err := c.CheckCosts(list); err != nil || dryRun || len(list) == 0 {
		return 0, err
	}
	if tooOld != nil {
		return 0, c.BookCosts(ctx, list)
	}
	if ctx, change, err = c.log.BeginImport(ctx); err != nil {
		return 0, err
	}
	for i := range list {
		list[i].Change = change
	}
	return change, c.ReplaceCosts(ctx, source, list)
}

// ReplaceCosts writes the costs in list, in order, and adds them to the change that the author in
// ctx refers to. Each cost replaces the stored cost with the same date, conditions and source name,
// or deletes it if the amount is 0. The source argument is shown in the history. ReplaceCosts must
// be called on the leader.
//
// ReplaceCosts can fail with [ErrFull] or a common write error (see raftstore.Store.Put). A long
// list is split into several commands, so some costs may be stored despite an error.
func (c *Costs) ReplaceCosts(ctx context.Context, source string, list []Cost) error {
	for batch := range batches(list) {
		if _, err := c.log.Propose(ctx, Replace{table: c.table, source: source, costs: batch}); err != nil {
			return err
		}
	}
	return nil
}

// Replace is the command that writes costs with their sources, and saves the previous costs for an
// undo. See [Costs.ReplaceCosts].
type Replace struct {
	table  table
	source string
	costs  []Cost
}

// Level returns the command level that c needs; see [module.Command].
func (c Replace) Level() uint64 { return tables[c.table].level }

// AppendBody implements [module.Command].
func (c Replace) AppendBody(dst []byte) []byte {
	dst = binary.AppendUvarint(record.AppendString(dst, c.source), uint64(len(c.costs)))
	for i := range c.costs {
		dst = appendDated(dst, &c.costs[i])
	}
	if c.table == earningTable {
		dst = record.AppendBool(dst, true)
	}
	return dst
}

// DecodeReplace decodes and validates a command written by [Replace.AppendBody].
func DecodeReplace(d *record.Decoder) (Replace, error) {
	c := Replace{source: d.String("source")}
	for range d.Count("number of costs") {
		c.costs = append(c.costs, readDated(d))
	}
	if len(d.Rest()) > 0 {
		c.table = earningTable
		if !d.Bool("earnings") {
			d.Fail("earnings")
		}
	}
	return c, d.Done()
}

// appendDated appends the date and the record of c, prefixed with their length.
func appendDated(dst []byte, c *Cost) []byte {
	return record.AppendBytes(dst, c.appendRecord(dayKey(c.Date)))
}

// readDated reads and validates a value written by [appendDated].
func readDated(d *record.Decoder) Cost {
	b := d.Bytes("cost")
	if len(b) < 4 {
		d.Fail("cost")
		return Cost{}
	}
	inner := record.Decode(b[4:])
	c := readRecord(&inner, binary.BigEndian.Uint32(b))
	if inner.Done() != nil || c.Validate() != nil {
		d.Fail("cost")
	}
	return c
}

// Apply prunes old costs and writes the costs in c. It refuses with [ErrFull] if that would exceed
// [MaxCosts].
func (c Replace) Apply(_ *Costs, tx *module.Tx, at module.Stamp) (module.Result, error) {
	r, b := module.Result{Index: at.Index}, c.table.in(tx.Bolt)
	initial, err := readCount(b)
	if err != nil {
		return r, err
	}
	count, err := prune(b, initial, at)
	if err != nil {
		return r, err
	}
	if !fits(b, count, c.costs) {
		r.Refusal = ErrFull
		return r, putCount(tx, b, initial, count)
	}
	var versions []byte
	for i := range c.costs {
		after := &c.costs[i]
		before, err := get(b, after)
		if err != nil {
			return r, err
		}
		if count, err = put(tx, b, count, after); err != nil {
			return r, err
		}
		if tx.Change != nil {
			tx.Change.Records.Count(before.exists(), after.exists())
			versions = appendDated(appendDated(versions, &before), after)
		}
	}
	if len(versions) > 0 {
		tx.Change.Records.Kind, tx.Change.Records.Source = tables[c.table].historyKind, c.source
		key := binary.BigEndian.AppendUint64(history.Key(tx.Change.ID), at.Index)
		if err := tx.Put(tx.Bolt.Bucket([]byte(VersionsBucket)), key, versions); err != nil {
			return r, err
		}
	}
	return r, putCount(tx, b, initial, count)
}

// exists reports whether c is a cost rather than the removal of one.
func (c *Cost) exists() bool { return !c.Amount.IsZero() }

// get returns the stored cost that writing c would replace, or the removal of c if there is none.
func get(b *bbolt.Bucket, c *Cost) (Cost, error) {
	key := c.key()
	if v := b.Get(key); v != nil {
		return unseal(key, v)
	}
	return c.Removal(), nil
}

// fits reports whether b, which holds count costs, stays within [MaxCosts] while list is written.
func fits(b *bbolt.Bucket, count uint64, list []Cost) bool {
	if count+uint64(len(list)) <= MaxCosts {
		return true
	}
	for i := range list {
		switch stored := b.Get(list[i].key()) != nil; {
		case stored && !list[i].exists():
			count--
		case !stored && list[i].exists():
			count++
			if count > MaxCosts {
				return false
			}
		}
	}
	return true
}

// VersionsBucket is the name of the bucket in links.db that holds the costs before and after each
// recorded [Replace] command:
//
//	change ID u64 big endian · Raft index u64 big endian → pairs of costs
//
// A cost that did not exist has the amount 0.
const VersionsBucket = "cost_versions"

// A write is the state of one cost before and after a change.
type write struct{ before, after Cost }

func decodeVersions(body []byte) (list []write, err error) {
	d := record.Decode(body)
	for len(d.Rest()) > 0 {
		list = append(list, write{readDated(&d), readDated(&d)})
	}
	return list, d.Done()
}

// CheckVersions returns an error if body is not a valid record of VersionsBucket.
func CheckVersions(_, body []byte) error {
	_, err := decodeVersions(body)
	return err
}

// DeleteVersions deletes the versions that were saved for a change.
func DeleteVersions(tx *bbolt.Tx, change uint64) error {
	b, prefix := tx.Bucket([]byte(VersionsBucket)), history.Key(change)
	var keys [][]byte
	cursor := b.Cursor()
	for k, _ := cursor.Seek(prefix); bytes.HasPrefix(k, prefix); k, _ = cursor.Next() {
		keys = append(keys, bytes.Clone(k))
	}
	for _, k := range keys {
		if err := b.Delete(k); err != nil {
			return err
		}
	}
	return nil
}
