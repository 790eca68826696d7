package partners

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/module"
	"turnout/sales/state/conversions"
)

func exists(tx *module.Tx, name string) bool {
	return tx.Bolt.Bucket([]byte(Bucket)).Get([]byte(name)) != nil
}

// beforeWrite implements [collection.Type.BeforeWrite]. It refuses a coupon that another partner has.
func beforeWrite(tx *module.Tx, at module.Stamp, name string, old, next *Partner) (refusal, err error) {
	if next != nil {
		if conflict, err := couponConflict(tx, name, next.Coupons); conflict != nil || err != nil {
			return conflict, err
		}
		next.stampPayout(old, at.Time)
	}
	if old != nil {
		if err := conversions.ChangeTerms(tx, name, old.Terms(), next.Terms(), at.Time); err != nil {
			return nil, err
		}
	}
	if tx.State.Level() >= module.LevelCredit {
		if err := recordPartner(tx, at, name, old, next); err != nil {
			return nil, err
		}
		// Earlier levels kept the tokens of a deleted partner, and a new one must not inherit them.
		if old == nil || next == nil {
			if err := tx.State.RevokeTokens(name); err != nil {
				return nil, err
			}
		}
	}
	p := Of(tx.State)
	p.changedIn, p.watch = tx, nil
	tx.AfterCommit(func() { p.changedIn = nil })
	if next == nil {
		return nil, deletePostbacks(tx, name)
	}
	return nil, nil
}

// deletePostbacks deletes a partner's postbacks and counts.
func deletePostbacks(tx *module.Tx, name string) error {
	b := tx.Bolt.Bucket([]byte(DeliveriesBucket))
	for _, prefix := range [][]byte{partnerPrefix(keyWaiting, name), partnerPrefix(keyRefused, name)} {
		for k, _ := b.Cursor().Seek(prefix); bytes.HasPrefix(k, prefix); k, _ = b.Cursor().Seek(prefix) {
			// The key is cloned because Delete can move the underlying memory.
			if err := b.Delete(bytes.Clone(k)); err != nil {
				return err
			}
		}
	}
	return b.Delete(countsKey(name))
}

// Enqueue queues a new version of a conversion, so that the leader can decide which partners to
// notify. It does nothing if no partner has a URL.
func (p *Partners) Enqueue(tx *module.Tx, v *conversions.Pending) error {
	needed := p.summary.Load().anyURL
	// The result must not depend on which commands share a transaction, since that differs between nodes.
	if p.changedIn == tx || tx.Reload {
		entries, err := partnerType.ReadAll(tx.Bolt)
		if err != nil {
			return err
		}
		needed = anyURL(entries)
	}
	if !needed {
		return nil
	}
	tx.AfterCommit(p.notify)
	body := conversions.AppendPending(nil, v)
	if v.Former != "" {
		body = record.AppendString(body, v.Former)
	}
	return tx.Put(tx.Bolt.Bucket([]byte(DeliveriesBucket)), numberKey(unroutedPrefix(false), v.Number), body)
}

// A deliveryTx holds the state needed to apply one command to DeliveriesBucket.
type deliveryTx struct {
	*module.Tx
	bucket *bbolt.Bucket
	counts map[string]*Counts
	// order lists the keys of counts, so that all nodes write the counts in the same order.
	order []string
}

func begin(p *Partners, tx *module.Tx) *deliveryTx {
	tx.AfterCommit(p.notify)
	return &deliveryTx{Tx: tx, bucket: tx.Bolt.Bucket([]byte(DeliveriesBucket)), counts: map[string]*Counts{}}
}

func (c *deliveryTx) countsFor(partner string) (*Counts, error) {
	if n := c.counts[partner]; n != nil {
		return n, nil
	}
	n, key := Counts{}, countsKey(partner)
	if v := c.bucket.Get(key); v != nil {
		body, err := record.Unseal(key, v)
		if err == nil {
			n, err = decodeCounts(body)
		}
		if err != nil {
			return nil, err
		}
	}
	c.counts[partner], c.order = &n, append(c.order, partner)
	return &n, nil
}

func (c *deliveryTx) finish(at module.Stamp) (module.Result, error) {
	for _, partner := range c.order {
		if err := c.Put(c.bucket, countsKey(partner), c.counts[partner].append(nil)); err != nil {
			return module.Result{}, err
		}
	}
	return module.Result{Index: at.Index}, nil
}

// take deletes the record with the given key and returns its body, or nil if it does not exist.
func (c *deliveryTx) take(key []byte) ([]byte, error) {
	body, err := module.Get(c.bucket, key)
	if body == nil || err != nil {
		return nil, err
	}
	body = bytes.Clone(body)
	return body, c.bucket.Delete(key)
}

// A Routing is the leader's decision about which partners to notify of one version of a conversion.
type Routing struct {
	Number   uint64
	Deferred bool     // the version is in the deferred queue; see [Unrouted]
	Origin   []byte   // encoded details of the click; nil if unknown
	To       []string // names of the partners to notify
	// Defer moves the version to the deferred queue. Partners that filter by click parameters are
	// then notified later, once the click's details are available.
	Defer bool
	Lost  bool // the click's details are lost, so some partners may be missed
}

// Route is the command that turns queued conversions into postbacks. The partner from whom a conversion was taken
// gets a rejection.
type Route struct{ items []Routing }

// AppendBody implements [module.Command].
func (c Route) AppendBody(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(c.items)))
	for i := range c.items {
		it := &c.items[i]
		dst = record.AppendBytes(record.AppendBool(binary.AppendUvarint(dst, it.Number), it.Deferred), it.Origin)
		dst = binary.AppendUvarint(record.AppendBool(record.AppendBool(dst, it.Defer), it.Lost), uint64(len(it.To)))
		for _, partner := range it.To {
			dst = record.AppendString(dst, partner)
		}
	}
	return dst
}

// DecodeRoute decodes a command written by [Route.AppendBody].
func DecodeRoute(d *record.Decoder) (Route, error) {
	c := Route{}
	for range d.Count("number of conversions") {
		it := Routing{Number: d.Uvarint("number"), Deferred: d.Bool("place"), Origin: bytes.Clone(d.Bytes("click")), Defer: d.Bool("wait"), Lost: d.Bool("loss")}
		if len(it.Origin) > maxOrigin {
			d.Fail("click")
		}
		for range d.Count("number of partners") {
			it.To = append(it.To, d.Name("partner"))
		}
		c.items = append(c.items, it)
	}
	return c, d.Done()
}

// Apply removes each conversion from the routing queue, and queues a postback for each selected
// partner. It skips partners that no longer exist.
func (c Route) Apply(p *Partners, tx *module.Tx, at module.Stamp) (module.Result, error) {
	t := begin(p, tx)
	for i := range c.items {
		if err := t.route(&c.items[i], at); err != nil {
			return module.Result{}, err
		}
	}
	return t.finish(at)
}

func (c *deliveryTx) route(it *Routing, at module.Stamp) error {
	key := numberKey(unroutedPrefix(it.Deferred), it.Number)
	body, err := c.take(key)
	if body == nil || err != nil {
		return err // A nil body means that the version was already routed.
	}
	v, err := decodeUnrouted(key, body)
	if err != nil {
		return err
	}
	for _, partner := range it.To {
		if !exists(c.Tx, partner) {
			continue
		}
		n, err := c.countsFor(partner)
		if err != nil {
			return err
		}
		if n.Waiting >= MaxWaiting {
			n.Refused, n.RefusedAt = n.Refused+1, at.Time
			continue
		}
		n.Waiting++
		b := Postback{Pending: v.Pending, Origin: it.Origin, Since: at.Time}
		if partner == v.Former {
			b.Status, b.Payout = conversions.Rejected, "0"
		}
		if err := c.Put(c.bucket, numberKey(partnerPrefix(keyWaiting, partner), it.Number), b.append(nil)); err != nil {
			return err
		}
	}
	if !it.Defer && !it.Lost && !it.Deferred {
		return nil
	}
	n, err := c.countsFor("")
	if err != nil {
		return err
	}
	if it.Deferred {
		n.Waiting--
	}
	if it.Lost || it.Defer && n.Waiting >= MaxWaiting {
		n.Refused, n.RefusedAt = n.Refused+1, at.Time
		return nil
	}
	if !it.Defer {
		return nil
	}
	n.Waiting++
	return c.Put(c.bucket, numberKey(unroutedPrefix(true), it.Number), body)
}

// An Outcome is the final result of delivering a postback.
type Outcome struct {
	Partner  string
	Number   uint64
	Sent     bool
	Response string // why the postback was abandoned, if Sent is false
}

// RecordOutcomes is the command that dequeues postbacks after they were sent or abandoned. It also
// updates [Counts.Problem].
type RecordOutcomes struct {
	items []Outcome
	// problems maps partner names to their current delivery problems. An empty value clears the
	// problem.
	problems map[string]string
}

// AppendBody implements [module.Command].
func (c RecordOutcomes) AppendBody(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(c.items)))
	for i := range c.items {
		it := &c.items[i]
		dst = record.AppendBool(binary.AppendUvarint(record.AppendString(dst, it.Partner), it.Number), it.Sent)
		dst = record.AppendString(dst, it.Response)
	}
	dst = binary.AppendUvarint(dst, uint64(len(c.problems)))
	for partner, problem := range c.problems {
		dst = record.AppendString(record.AppendString(dst, partner), problem)
	}
	return dst
}

// DecodeRecordOutcomes decodes a command written by [RecordOutcomes.AppendBody].
func DecodeRecordOutcomes(d *record.Decoder) (RecordOutcomes, error) {
	c := RecordOutcomes{problems: map[string]string{}}
	for range d.Count("number of postbacks") {
		c.items = append(c.items, Outcome{Partner: d.Name("partner"), Number: d.Uvarint("number"), Sent: d.Bool("result"), Response: d.String("answer")})
		if len(c.items[len(c.items)-1].Response) > MaxResponse {
			d.Fail("answer")
		}
	}
	for range d.Count("number of problems") {
		partner := d.Name("partner")
		if c.problems[partner] = d.String("problem"); len(c.problems[partner]) > MaxResponse {
			d.Fail("problem")
		}
	}
	return c, d.Done()
}

// Apply records the outcomes and problems. It ignores postbacks and partners that no longer exist.
func (c RecordOutcomes) Apply(p *Partners, tx *module.Tx, at module.Stamp) (module.Result, error) {
	t := begin(p, tx)
	for i := range c.items {
		if err := t.recordOutcome(&c.items[i], at); err != nil {
			return module.Result{}, err
		}
	}
	for _, partner := range slices.Sorted(maps.Keys(c.problems)) {
		if !exists(tx, partner) {
			continue
		}
		n, err := t.countsFor(partner)
		if err != nil {
			return module.Result{}, err
		}
		if problem := c.problems[partner]; problem == "" {
			n.Problem, n.Since = "", at.Time
		} else {
			if n.Problem == "" {
				n.Since = at.Time
			}
			n.Problem = problem
		}
	}
	return t.finish(at)
}

func (c *deliveryTx) recordOutcome(it *Outcome, at module.Stamp) error {
	key := numberKey(partnerPrefix(keyWaiting, it.Partner), it.Number)
	body, err := c.take(key)
	if body == nil || err != nil {
		return err // A nil body means that the outcome is already recorded or the partner was removed.
	}
	n, err := c.countsFor(it.Partner)
	if err != nil {
		return err
	}
	n.Waiting--
	if it.Sent {
		n.Sent++
		return nil
	}
	n.Refused, n.RefusedAt = n.Refused+1, at.Time
	b, err := decodePostback(key, body)
	if err != nil {
		return err
	}
	prefix := partnerPrefix(keyRefused, it.Partner)
	n.Kept++
	if n.Kept > MaxRefused {
		n.Kept--
		oldest, _ := c.bucket.Cursor().Seek(prefix)
		if err := c.bucket.Delete(bytes.Clone(oldest)); err != nil {
			return err
		}
	}
	r := Refusal{Postback: b, At: at.Time, Response: it.Response}
	return c.Put(c.bucket, numberKey(prefix, it.Number), r.append(nil))
}

// Resend is the command that queues a partner's abandoned postbacks for delivery again. It discards
// a postback if a newer version of the conversion has superseded it, because the partner would
// treat the old version as the latest.
type Resend struct{ partner string }

// AppendBody implements [module.Command].
func (c Resend) AppendBody(dst []byte) []byte { return record.AppendString(dst, c.partner) }

// DecodeResend decodes a command written by [Resend.AppendBody].
func DecodeResend(d *record.Decoder) (Resend, error) {
	c := Resend{partner: d.Name("partner")}
	return c, d.Done()
}

// Apply requeues the abandoned postbacks. It refuses with [module.ErrNotFound] if the partner
// does not exist.
func (c Resend) Apply(p *Partners, tx *module.Tx, at module.Stamp) (module.Result, error) {
	e, err := partnerType.Read(tx.Bolt, c.partner)
	if err != nil {
		return module.Result{}, err
	}
	if e == nil {
		return module.Result{Refusal: module.ErrNotFound}, nil
	}
	t := begin(p, tx)
	n, err := t.countsFor(c.partner)
	if err != nil {
		return module.Result{}, err
	}
	list, err := t.takeRefused(c.partner)
	if err != nil {
		return module.Result{}, err
	}
	n.RefusedAt = time.Time{} // This clears the warning about recent refusals.
	n.Kept, n.Refused = n.Kept-uint64(len(list)), n.Refused-uint64(len(list))
	newest := map[[2]string]uint64{} // highest refused Seq of each conversion
	for i := range list {
		newest[[2]string{list[i].ClickID, list[i].TxID}] = list[i].Seq
	}
	for i := range list {
		r := &list[i]
		current, seq, err := conversions.Current(tx.Bolt, r.ClickID, r.TxID)
		if err != nil {
			return module.Result{}, err
		}
		if seq > newest[[2]string{r.ClickID, r.TxID}] && (current.Status == conversions.Rejected || slices.Contains(e.Value.Statuses, current.Status.String())) {
			continue
		}
		r.Since = at.Time
		n.Waiting++
		if err := t.Put(t.bucket, numberKey(partnerPrefix(keyWaiting, c.partner), r.Number), r.Postback.append(nil)); err != nil {
			return module.Result{}, err
		}
	}
	return t.finish(at)
}

// takeRefused deletes the partner's abandoned postbacks, and returns them in order of Number.
func (c *deliveryTx) takeRefused(partner string) (list []Refusal, err error) {
	prefix := partnerPrefix(keyRefused, partner)
	for k, _ := c.bucket.Cursor().Seek(prefix); bytes.HasPrefix(k, prefix); k, _ = c.bucket.Cursor().Seek(prefix) {
		k = bytes.Clone(k)
		body, err := c.take(k)
		if err != nil {
			return nil, err
		}
		r, err := decodeRefusal(k, body)
		if err != nil {
			return nil, err
		}
		list = append(list, r)
	}
	return list, nil
}
