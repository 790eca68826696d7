package erasures

import (
	"bytes"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/module"
)

// start puts o at the beginning of its first stage.
func (o *Order) start(nodes []string, at module.Stamp) {
	o.Stage = Erasing
	o.Round = 1
	o.Index = at.Index
	o.VerifyAt = at.Time.Add(verifyDelay)
	o.Nodes = map[string]Progress{}
	for _, node := range nodes {
		o.Nodes[node] = Progress{}
	}
}

// An orderTx holds the state needed to apply one command to an order.
type orderTx struct {
	*module.Tx
	store  *Erasures
	bucket *bbolt.Bucket
	order  *Order // nil if the order is unknown or complete
	at     module.Stamp
}

func (e *Erasures) begin(tx *module.Tx, id string, at module.Stamp) (t *orderTx, err error) {
	t = &orderTx{Tx: tx, store: e, bucket: bucketOf(tx.Bolt), at: at}
	t.order, err = readOrder(t.bucket, keyOpen, id)
	return t, err
}

// finish stores the order.
func (t *orderTx) finish() (module.Result, error) {
	t.AfterCommit(t.store.notify)
	key := orderKey(keyOpen, t.order.ID)
	if t.order.Stage == Complete {
		if err := t.bucket.Delete(key); err != nil {
			return module.Result{}, err
		}
		key = orderKey(keyComplete, t.order.ID)
	}
	return module.Result{Index: t.at.Index}, t.Put(t.bucket, key, appendJSON(nil, t.order))
}

// Apply stores the order, and erases its clicks from the replicated state. It also deletes the
// completed orders that have expired.
func (c Create) Apply(e *Erasures, tx *module.Tx, at module.Stamp) (module.Result, error) {
	t, err := e.begin(tx, c.id, at)
	if err != nil || t.order != nil {
		return module.Result{Index: at.Index}, err
	}
	if err := t.prune(at.RetentionTime().Add(-ReceiptRetention)); err != nil {
		return module.Result{}, err
	}
	t.order = &Order{ID: c.id, By: c.by, Created: at.Time, Subject: c.subject}
	t.order.start(tx.State.Nodes(), at)
	clicks := make([]Click, len(c.clickIDs))
	for i, id := range c.clickIDs {
		clicks[i].ID = id
	}
	if _, err := t.addClicks(clicks); err != nil {
		return module.Result{}, err
	}
	return t.finish()
}

// prune deletes the completed orders that were created before oldest. IDs start with the date, so
// those orders come first.
func (t *orderTx) prune(oldest time.Time) error {
	for {
		k, v := t.bucket.Cursor().Seek([]byte{keyComplete})
		if k == nil || k[0] != keyComplete {
			return nil
		}
		body, err := record.Unseal(k, v)
		if err != nil {
			return err
		}
		if o, err := decodeOrder(body); err != nil || !o.Created.Before(oldest) {
			return err
		}
		if err := t.bucket.Delete(bytes.Clone(k)); err != nil {
			return err
		}
	}
}

// addClicks stores the clicks and erases them from the replicated state. It reports whether any of
// them is new to the order.
func (t *orderTx) addClicks(clicks []Click) (added bool, err error) {
	for i := range clicks {
		key := clickKey(clicks[i].ID, t.order.ID)
		added = added || t.bucket.Get(key) == nil
		if err := t.Put(t.bucket, key, clicks[i].appendDetails(nil)); err != nil {
			return false, err
		}
	}
	return added, t.erase(clicks)
}

// erase removes the data of the clicks from the rest of the replicated state.
func (t *orderTx) erase(clicks []Click) error {
	t.order.Index = t.at.Index
	if len(clicks) == 0 {
		return nil
	}
	ids := make([]string, len(clicks))
	for i := range clicks {
		ids[i] = clicks[i].ID
	}
	return t.store.erase(t.Tx, ids)
}

// Apply adds the clicks, and starts a new round of the Erasing stage if any of them is new. It
// refuses with [module.ErrNotFound] if the order is unknown or complete.
func (c AddClicks) Apply(e *Erasures, tx *module.Tx, at module.Stamp) (module.Result, error) {
	t, err := e.begin(tx, c.id, at)
	if err != nil || t.order == nil {
		return module.Result{Refusal: module.ErrNotFound}, err
	}
	added, err := t.addClicks(c.clicks)
	if err != nil {
		return module.Result{}, err
	}
	if added {
		t.order.Stage = Erasing
		t.order.Round++
	}
	return t.finish()
}

// Apply stores the node's progress and advances the order as far as possible. It refuses with
// [module.ErrNotFound] if the order is unknown or complete.
func (c Report) Apply(e *Erasures, tx *module.Tx, at module.Stamp) (module.Result, error) {
	t, err := e.begin(tx, c.id, at)
	if err != nil || t.order == nil {
		return module.Result{Refusal: module.ErrNotFound}, err
	}
	o, nodes := t.order, tx.State.Nodes()
	before := o.Nodes[c.node]
	if o.Stage == Purging {
		c.progress.Unmatched = nil
	}
	o.Nodes[c.node] = c.progress
	for _, node := range nodes {
		if _, ok := o.Nodes[node]; !ok { // The node has joined since the last report.
			o.Nodes[node] = Progress{}
		}
	}
	if o.Stage == Purging {
		if o.FinishedByAll(nodes) {
			o.Stage, o.Completed = Complete, at.Time
		}
		return t.finish()
	}
	if o.Stage == Verifying && c.progress.Counts != before.Counts {
		o.Round++ // Another node may have copied the data before it was erased.
	}
	finished := o.FinishedByAll(nodes)
	if c.progress.Round == before.Round && !finished {
		return t.finish()
	}
	// Until now, the node may have supplied the person's data for new conversions.
	clicks, err := readClicks(t.bucket, o.ID)
	if err == nil {
		err = t.erase(clicks)
	}
	if err == nil && finished {
		err = t.eraseUnmatched(nodes)
	}
	switch {
	case err != nil || !finished:
	case o.Stage == Erasing:
		o.Stage = Verifying
		o.Round++
	default:
		err = t.startPurging(clicks)
	}
	if err != nil {
		return module.Result{}, err
	}
	return t.finish()
}

// eraseUnmatched erases the records that all the given nodes have listed in [Progress.Unmatched], and
// empties the lists.
func (t *orderTx) eraseUnmatched(nodes []string) error {
	var common []uint64
	for i, node := range nodes {
		listed := t.order.Nodes[node].Unmatched
		if i == 0 {
			common = slices.Clone(listed)
		}
		common = slices.DeleteFunc(common, func(fingerprint uint64) bool {
			_, found := slices.BinarySearch(listed, fingerprint)
			return !found
		})
	}
	for node, p := range t.order.Nodes {
		p.Unmatched = nil
		t.order.Nodes[node] = p
	}
	if len(common) == 0 {
		return nil
	}
	return t.store.eraseUnmatched(t.Tx, t.at.Index, common)
}

// startPurging removes everything that identifies the person from the order.
func (t *orderTx) startPurging(clicks []Click) error {
	t.order.Stage, t.order.Subject = Purging, Subject{}
	for i := range clicks {
		if err := t.bucket.Delete(clickKey(clicks[i].ID, t.order.ID)); err != nil {
			return err
		}
	}
	return nil
}
