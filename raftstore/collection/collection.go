// Package collection replicates a set of named objects, such as partners. It gives each object a
// revision, checks preconditions and the limit on their number, keeps the objects in memory and in
// backups, and records changes in the history, from which they can be undone.
//
// A new kind of object needs only this package:
//
//	var offers = &collection.Type[Offer]{
//		Noun: "offer", Plural: "offers", Max: 1000, Validate: validate,
//		Bucket: module.Bucket{Number: 60, Name: "offers", Level: module.LevelAccounts},
//		Of:     module.Of[*collection.Collection[Offer]],
//	}
//
//	func Of(h module.Host) *collection.Collection[Offer] { return offers.Of(h) }
//
//	func init() {
//		module.Register(offers.AddTo(module.Module{
//			New:   func(log module.Log) any { return offers.New(log, nil) },
//			Kinds: []module.Kind{offers.Kind(150)},
//		}))
//	}
//
// The bucket takes the next free number. Its level is the one that has not been released yet, by its own name:
// [module.LatestLevel] changes with each release.
package collection

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
)

// An Entry is a stored object.
type Entry[T any] struct {
	Name string
	// Value shares its slices and maps with other copies. They must not be modified.
	Value    T
	Revision uint64 // Raft index of the last write
	// Created and Updated are zero unless the type has an encoding that stores them.
	Created, Updated time.Time
}

// A Type describes a kind of object. The history holds the JSON encoding of T, which must be an object.
type Type[T any] struct {
	Noun   string // identifies the objects in the history; must never change
	Plural string
	Max    int           // the number of objects that there can be
	Bucket module.Bucket // only Number, Name and Level are used
	// Of returns the collection of a store.
	Of func(module.Host) *Collection[T]
	// Validate returns a *[link.FieldError] if the name or value is invalid, and may normalize the value.
	// It is called before a write is proposed, so its rules can change.
	Validate func(name string, v *T) error

	// The remaining fields are optional.

	// CheckStored returns an error if applying commands could fail for v. It is called when a command or a
	// backup is decoded, so it must accept whatever an earlier version has accepted.
	CheckStored func(v *T) error
	// BeforeWrite is called while a write is applied, after its precondition was checked. old or next is nil
	// if the object doesn't exist. It may refuse the write, but only before it has changed anything.
	// It may set the fields of next that depend on old or on the time.
	BeforeWrite func(tx *module.Tx, at module.Stamp, name string, old, next *T) (refusal, err error)
	// RecordUnchanged lists an object in the history even if the write didn't change it.
	RecordUnchanged bool
	// Private lists the JSON fields whose values the history must not keep. It shows only that they changed. Such
	// a change can't be undone, and undoing a deletion restores the object without them.
	Private []string

	// AppendEntry and DecodeEntry replace the default encoding of records, which is the revision followed by
	// JSON. Command converts a write to the command of a type that doesn't use [Type.Kind].
	AppendEntry func(dst []byte, e *Entry[T]) []byte
	DecodeEntry func(key, body []byte) (Entry[T], error)
	Command     func(Write[T]) module.Command
}

// AddTo returns m with the type's bucket, and with the functions that load the objects and undo changes.
// m must have no Load function of its own.
func (t *Type[T]) AddTo(m module.Module) module.Module {
	bucket := module.Bucket{Number: t.Bucket.Number, Name: t.Bucket.Name, Level: t.Bucket.Level, Check: t.Check}
	m.Buckets = append(m.Buckets, bucket)
	m.Load = func(tx *bbolt.Tx) (func(module.Host), error) {
		entries, err := t.ReadAll(tx)
		return func(h module.Host) { t.Of(h).publish(entries) }, err
	}
	if m.Revert == nil {
		m.Revert = map[string]module.Reverter{}
	}
	m.Revert[t.Noun] = t.revert
	return m
}

// A Collection gives a node access to the objects of one [Type]. It is safe for concurrent use.
type Collection[T any] struct {
	t        *Type[T]
	log      module.Log
	entries  atomic.Pointer[map[string]Entry[T]] // copy on write
	onChange func(map[string]Entry[T])
}

// New returns an empty collection that replicates through log. If onChange is not nil, it is called with
// all entries now and after each change, but never concurrently.
func (t *Type[T]) New(log module.Log, onChange func(map[string]Entry[T])) *Collection[T] {
	c := &Collection[T]{t: t, log: log, onChange: onChange}
	c.publish(map[string]Entry[T]{})
	return c
}

func (c *Collection[T]) publish(entries map[string]Entry[T]) {
	c.entries.Store(&entries)
	if c.onChange != nil {
		c.onChange(entries)
	}
}

// All returns the entries by name. The caller must not modify the map.
func (c *Collection[T]) All() map[string]Entry[T] { return *c.entries.Load() }

// Check returns a *[link.FieldError] if the name or value is invalid, or if there is no room for another
// object. It may normalize v.
func (c *Collection[T]) Check(name string, v *T) error {
	if err := c.t.Validate(name, v); err != nil {
		return err
	}
	if name == "" || len(name) > record.MaxName {
		return &link.FieldError{Field: "name", Problem: fmt.Sprintf("has %d bytes; want 1 to %d", len(name), record.MaxName)}
	}
	all := c.All()
	if _, exists := all[name]; !exists && len(all) >= c.t.Max {
		return &link.FieldError{Field: "name", Problem: fmt.Sprintf("there are %d %s, which is the maximum; remove one first", c.t.Max, c.t.Plural)}
	}
	return nil
}

// Put creates or replaces an object, if p holds. It must be called on the leader. It returns whether the
// object was created, and the index of the write, which is the new revision. It fails as
// [Collection.Check] does, with [module.ErrConflict], or with a common write error (see
// raftstore.Store.Put).
func (c *Collection[T]) Put(ctx context.Context, name string, v T, p module.Precondition) (created bool, index uint64, err error) {
	if err := c.Check(name, &v); err != nil {
		return false, 0, err
	}
	r, err := c.log.Propose(ctx, c.t.command(Write[T]{Name: name, Value: &v, Precondition: p}))
	return r.Created, r.Index, err
}

// Delete deletes an object, if p holds, and returns the index of the write. It must be called on the
// leader. It fails with [module.ErrNotFound], [module.ErrConflict] or a common write error (see
// raftstore.Store.Put).
func (c *Collection[T]) Delete(ctx context.Context, name string, p module.Precondition) (index uint64, err error) {
	if name == "" || len(name) > record.MaxName {
		return 0, module.ErrNotFound
	}
	r, err := c.log.Propose(ctx, c.t.command(Write[T]{Name: name, Precondition: p}))
	return r.Index, err
}
