package conversions

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/module"
)

// A State describes a conversion as far as an import needs to know it. It is also available for a
// conversion that is not in the ledger yet.
type State struct {
	TxID    string
	Aliases []string
	Version
	Seq         uint64
	Withdrawn   bool
	Corrections []Correction // the amounts that have been subtracted from Payout
}

// StatesOfClick returns the conversions of a click, sorted by transaction ID.
func (s *Conversions) StatesOfClick(clickID string) (list []State, err error) {
	err = s.log.View(func(tx *bbolt.Tx) error {
		c, prefix := tx.Bucket([]byte(Bucket)).Cursor(), versionKey(clickID, "")
		k, v := c.Seek(prefix)
		if !bytes.HasPrefix(k, prefix) {
			return nil // Opening the other buckets would cost more than the search.
		}
		for l := viewLedger(tx); bytes.HasPrefix(k, prefix); k, v = c.Next() {
			stored, err := unsealStoredVersion(k, v)
			if err != nil {
				return err
			}
			e, err := l.entry(stored.entry)
			if err != nil {
				return err
			}
			state := State{TxID: string(k[len(prefix):]), Version: stored.Version, Seq: stored.seq}
			if e != nil {
				state.Aliases = e.Aliases
				state.Withdrawn = e.Current().Withdrawn
				state.Corrections = e.corrections()
			}
			list = append(list, state)
		}
		return nil
	})
	return list, err
}

// ClicksByTxID returns, for each of the given IDs, the clicks that have a conversion with that
// transaction ID or alias. It omits withdrawn conversions. It scans the keys of all conversions, so
// look up many IDs at once.
func (s *Conversions) ClicksByTxID(ids map[string]bool) (clicks map[string][]string, err error) {
	clicks = map[string][]string{}
	err = s.log.View(func(tx *bbolt.Tx) error {
		l := viewLedger(tx)
		scan := func(b *bbolt.Bucket, prefix []byte) error {
			c := b.Cursor()
			for k, _ := c.Seek(prefix); k != nil && bytes.HasPrefix(k, prefix); k, _ = c.Next() {
				clickID, id, _ := bytes.Cut(k[len(prefix):], []byte{0})
				if !ids[string(id)] {
					continue
				}
				stored, txID, err := l.lookUp(string(clickID), string(id))
				if err != nil {
					return err
				}
				// An alias that is also a transaction ID of the click was found by the first scan.
				if stored == nil || len(prefix) > 0 && txID == string(id) {
					continue
				}
				e, err := l.entry(stored.entry)
				if err != nil {
					return err
				}
				if e == nil || !e.Current().Withdrawn {
					clicks[string(id)] = append(clicks[string(id)], string(clickID))
				}
			}
			return nil
		}
		if err := scan(l.versions, nil); err != nil {
			return err
		}
		return scan(l.index, []byte{keyAlias})
	})
	return clicks, err
}

// An Update sets a conversion to the values that an import or an undo has computed. Unlike a
// postback, it is taken literally, and its TxID is never resolved as an alias.
type Update struct {
	Conversion
	// Seq is the version from which the values were computed, or 0 if the conversion did not exist.
	Seq         uint64
	Corrections []Correction // the amounts that have been subtracted from Payout
}

func (u *Update) append(dst []byte) []byte {
	dst = u.Details.append(appendConversion(dst, &u.Conversion))
	return appendCorrections(binary.AppendUvarint(dst, u.Seq), u.Corrections)
}

// UpdateConversions applies the updates, adds them to the change that the author in ctx refers to,
// and returns the outcome of each. The outcome is [Conflict] if the conversion has changed since
// [Update.Seq]. UpdateConversions must be called on the leader. Until the ledger exists, the updates
// are booked like postbacks, and are not recorded in the history.
//
// UpdateConversions returns an error if an update is invalid, or a common write error (see
// raftstore.Store.Put). A long list is split into several commands, so some updates may be applied
// despite an error.
func (s *Conversions) UpdateConversions(ctx context.Context, list []Update) (results []Result, err error) {
	var scratch []byte
	for len(list) > 0 {
		c := Import{by: s.log.NodeID()}
		n := 0
		for size := 0; n < min(len(list), maxReports) && size < maxCommandSize; n++ {
			if err := list[n].validate(); err != nil {
				return nil, fmt.Errorf("update a conversion: %w", err)
			}
			scratch = list[n].append(scratch[:0])
			size += len(scratch)
		}
		c.updates, list = list[:n], list[n:]
		convert := c.asConvert()
		var command module.Command = convert
		if s.LedgerState() != LedgerOff {
			s.attributeBatch(ctx, convert.Items)
			for i := range c.updates {
				c.updates[i].attribution = convert.Items[i].attribution
			}
			command = c
		}
		r, err := s.log.Propose(ctx, command)
		if err != nil {
			return nil, err
		}
		batch, err := decodeResults(r.Reply, n)
		if err != nil {
			return nil, err
		}
		results = append(results, batch...)
	}
	return results, nil
}

// Import is the command that applies a batch of updates. It requires the ledger.
type Import struct {
	by      string // ID of the node whose outbox receives the new versions
	updates []Update
}

func (c Import) asConvert() Convert {
	convert := Convert{By: c.by, Items: make([]Conversion, 0, len(c.updates))}
	for i := range c.updates {
		convert.Items = append(convert.Items, c.updates[i].Conversion)
	}
	return convert
}

// AppendBody implements [module.Command].
func (c Import) AppendBody(dst []byte) []byte {
	dst = binary.AppendUvarint(record.AppendString(dst, c.by), uint64(len(c.updates)))
	for i := range c.updates {
		dst = c.updates[i].append(dst)
	}
	return dst
}

// Level implements the optional method of [module.Command].
func (c Import) Level() (need uint64) {
	for i := range c.updates {
		need = max(need, c.updates[i].attribution.level())
	}
	return need
}

// DecodeImport decodes a command written by [Import.AppendBody].
func DecodeImport(from *record.Decoder) (Import, error) {
	d := &decoder{from}
	c := Import{by: d.nodeName()}
	n := d.Count("number of conversions")
	if n > maxReports {
		d.Fail("number of conversions")
		n = 0
	}
	c.updates = make([]Update, n)
	for i := range c.updates {
		u := &c.updates[i]
		u.Conversion = d.conversion()
		d.details(&u.Conversion)
		u.Seq, u.Corrections = d.Uvarint("version"), readCorrections(from)
	}
	return c, d.Done()
}

// Apply stores the updates, and replies with one encoded [Result] for each. It refuses with
// [ErrNoLedger] if there is no ledger.
func (c Import) Apply(store *Conversions, tx *module.Tx, at module.Stamp) (module.Result, error) {
	t, err := store.begin(tx)
	if err != nil {
		return module.Result{}, err
	}
	if t.ledger.meta.state == LedgerOff {
		return module.Result{Refusal: ErrNoLedger}, nil
	}
	var reply []byte
	booked := uint64(0)
	for i := range c.updates {
		result, err := t.update(c.by, &c.updates[i])
		if err != nil {
			return module.Result{}, err
		}
		if result.Outcome == Booked {
			booked++
		}
		reply = appendResult(reply, result)
	}
	if err := t.updateCounts(c.by, func(n *nodeCounts) { n.accepted += booked }); err != nil {
		return module.Result{}, err
	}
	return module.Result{Index: at.Index, Reply: reply}, t.finish()
}

// update stores u as a new version and adds it to node's outbox. If u equals the current version,
// only its aliases are stored.
func (c *conversionTx) update(node string, u *Update) (Result, error) {
	prev, err := c.current(&u.Conversion)
	switch {
	case err != nil:
		return Result{}, err
	case prev == nil && (u.Seq != 0 || !u.Clicked.After(c.prunedThrough)):
		return Result{Outcome: Expired}, nil
	}
	old, e, err := c.ledger.edit(&u.Conversion, prev)
	if err != nil {
		return Result{}, err
	}
	v := u.entryVersion()
	newAliases := e.addAliases(u.Aliases)
	existed := false
	if prev == nil {
		e.Attribution = u.attribution
	} else {
		existed = !e.Current().Withdrawn
		if prev.Equal(&v.Version) && existed != v.Withdrawn {
			if newAliases {
				err = c.ledger.store(old, e, prev)
			}
			return Result{Outcome: Duplicate, Seq: prev.seq}, err
		}
		if prev.seq != u.Seq {
			return Result{Outcome: Conflict, Seq: prev.seq}, nil
		}
	}
	v.Seq = u.Seq + 1
	v.Source = SourceImport
	v.Corrections = u.Corrections
	if change := c.Change; change != nil {
		v.Import, v.Author = change.ID, change.Name
		change.Records.Kind = HistoryKind
		change.Records.Count(existed, !v.Withdrawn)
	}
	e.setVersion(v)
	if err := c.ledger.store(old, e, prev); err != nil {
		return Result{}, err
	}
	return Result{Outcome: Booked, Seq: v.Seq}, c.publish(node, &Pending{Conversion: u.Conversion, Seq: v.Seq}, prev)
}
