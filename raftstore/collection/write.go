package collection

import (
	"bytes"
	"maps"

	"turnout/internal/record"
	"turnout/raftstore/module"
	"turnout/raftstore/state/history"
)

// A Write is the command that creates, replaces or deletes an object.
type Write[T any] struct {
	Name  string
	Value *T // nil to delete the object
	module.Precondition
}

// AppendBody implements [module.Command].
func (w Write[T]) AppendBody(dst []byte) []byte {
	return append(record.AppendString(w.Precondition.Append(dst), w.Name), jsonOf(w.Value)...)
}

// Level returns the command level that the value needs, if *T has such a method; see [module.Command].
func (w Write[T]) Level() uint64 {
	if v, ok := any(w.Value).(interface{ Level() uint64 }); ok && w.Value != nil {
		return v.Level()
	}
	return 0
}

// Kind returns the kind of the type's [Write] commands. It has the level of the bucket.
func (t *Type[T]) Kind(number uint8, traits ...module.Trait) module.Kind {
	apply := func(w Write[T], _ any, tx *module.Tx, at module.Stamp) (module.Result, error) {
		return t.Of(tx.State).Apply(w, tx, at)
	}
	return module.Define(number, "put "+t.Noun, t.Bucket.Level, t.decodeWrite, apply, append(traits, module.Tracked)...)
}

func (t *Type[T]) decodeWrite(d *record.Decoder) (Write[T], error) {
	w := Write[T]{Precondition: module.ReadPrecondition(d), Name: d.Name(t.Noun)}
	if d.Err() != nil || len(d.Rest()) == 0 {
		return w, d.Err()
	}
	w.Value = new(T)
	if err := t.decodeJSON(d.Rest(), w.Value); err != nil {
		return w, err
	}
	return w, t.checkStored(w.Value)
}

func (t *Type[T]) command(w Write[T]) module.Command {
	if t.Command != nil {
		return t.Command(w)
	}
	return w
}

// Apply carries out w and records it in the history. It refuses with [module.ErrNotFound],
// [module.ErrConflict] or the refusal of [Type.BeforeWrite].
func (c *Collection[T]) Apply(w Write[T], tx *module.Tx, at module.Stamp) (module.Result, error) {
	t := c.t
	old, err := t.Read(tx.Bolt, w.Name)
	if err != nil {
		return module.Result{}, err
	}
	next := Entry[T]{Name: w.Name, Revision: at.Index, Created: at.Time, Updated: at.Time}
	var before *T
	var revision uint64
	if old != nil {
		before = &old.Value
		revision = old.Revision
		next.Created = old.Created
	}
	switch {
	case old == nil && w.Value == nil && w.Precondition == module.Precondition{}:
		return module.Result{Refusal: module.ErrNotFound}, nil
	case !w.Holds(revision):
		return module.Result{Refusal: module.ErrConflict}, nil
	}
	if t.BeforeWrite != nil {
		if refusal, err := t.BeforeWrite(tx, at, w.Name, before, w.Value); refusal != nil || err != nil {
			return module.Result{Refusal: refusal}, err
		}
	}
	if was, is := jsonOf(before), jsonOf(w.Value); tx.Change != nil && (t.RecordUnchanged || !bytes.Equal(was, is)) {
		if err := tx.Change.AddObject(t.Noun, w.Name, t.hide(was, nil), t.hide(is, was)); err != nil {
			return module.Result{}, err
		}
	}
	r, key := module.Result{Index: at.Index, Created: old == nil}, []byte(w.Name)
	if w.Value == nil {
		c.afterCommit(tx, func(entries map[string]Entry[T]) { delete(entries, w.Name) })
		return r, t.bucket(tx.Bolt).Delete(key)
	}
	next.Value = *w.Value
	body := t.appendEntry(nil, &next)
	// Memory must hold exactly what a restart would load.
	if next, err = t.decodeEntry(key, body); err != nil {
		return r, err
	}
	c.afterCommit(tx, func(entries map[string]Entry[T]) { entries[w.Name] = next })
	return r, tx.Put(t.bucket(tx.Bolt), key, body)
}

// afterCommit arranges for change to edit the entries in memory once tx is committed.
func (c *Collection[T]) afterCommit(tx *module.Tx, change func(map[string]Entry[T])) {
	tx.AfterCommit(func() {
		entries := maps.Clone(c.All())
		change(entries)
		c.publish(entries)
	})
}

// revert implements [module.Reverter].
func (t *Type[T]) revert(h module.Host, o history.ObjectDiff, force bool) (module.Command, error) {
	current, exists := t.Of(h).All()[o.Name]
	var present []byte
	if exists {
		present = jsonOf(&current.Value)
	}
	created, deleted := len(o.Before) == 0, len(o.After) == 0
	switch {
	case t.editsPrivate(o):
		return module.Irreversible(h, o, force)
	case (created || deleted) && !force && !bytes.Equal(t.hide(present, nil), o.After):
		return nil, nil
	case !exists && (created || !deleted):
		return nil, nil // The history has only the fields that changed.
	}
	w := Write[T]{Name: o.Name, Precondition: module.Precondition{IfRevision: current.Revision, IfAbsent: !exists}}
	if created {
		return t.command(w), nil
	}
	w.Value = new(T)
	o.Before, _ = t.withoutPrivate(o.Before)
	if ok, err := o.Revert(present, force, w.Value); !ok || err != nil {
		return nil, err
	}
	return t.command(w), t.Validate(o.Name, w.Value)
}
