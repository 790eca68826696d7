package partners

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
)

// TimelineBucket is the name of the bucket in links.db that holds the former states of links and partners, as
// far as they decide whose a click is. With them, a sale goes to the partner whose link it was at the click,
// whatever has been edited since. The bucket is written from [module.LevelCredit] on.
//
// A link's change is recorded only if it concerns a slug or tag that some partner has ever selected. Other
// changes make no difference to an earlier click.
const TimelineBucket = "partner_timeline"

// The first byte of a key in TimelineBucket identifies the kind of record. The comments show the rest of the
// key, and the value. Numbers and times in Unix microseconds are u64, big endian.
const (
	keyFormerLink    = 'l' // link number · time of a change → the slug and tags until then
	keyFormerPartner = 'p' // time of a change · name → the selection until then; empty if there was no such partner
	keyRestore       = 'r' // time of a restore → time of its backup
	keyLinkExpiry    = 'x' // time of a change · link number → empty
)

// formerLinkRetention is how long the former state of a link is kept. An order can be booked for 400 days, and its
// click can be as much older. It affects how commands are applied, so it must never change.
const formerLinkRetention = 801 * 24 * time.Hour

func timelineKey(kind byte, numbers ...uint64) []byte {
	key := append(make([]byte, 0, 1+2*8), kind)
	for _, n := range numbers {
		key = binary.BigEndian.AppendUint64(key, n)
	}
	return key
}

func micros(t time.Time) uint64 { return uint64(max(t.UnixMicro(), 0)) }

func timelineOf(tx *bbolt.Tx) *bbolt.Bucket { return tx.Bucket([]byte(TimelineBucket)) }

// A selection holds the fields of a [Partner] that decide which clicks and coupons are its own.
type selection struct {
	Tags    []string          `json:"tags,omitempty"`
	Links   []string          `json:"links,omitempty"`
	Params  map[string]string `json:"params,omitempty"`
	Coupons []string          `json:"coupons,omitempty"`
	HasURL  bool              `json:"has_url,omitempty"` // see [Partner.SelectsClicks]
}

// encodeSelection returns the record for the selection of p, which may be nil.
func encodeSelection(p *Partner) []byte {
	if p == nil {
		return nil
	}
	text, _ := json.Marshal(selection{p.Tags, p.Links, p.Params, p.Coupons, p.URL != ""}) // Strings can always be encoded.
	return text
}

// decodeSelection returns a partner with the selection in body, or nil if body is empty.
func decodeSelection(body []byte) (*Partner, error) {
	if len(body) == 0 {
		return nil, nil
	}
	var s selection
	if err := json.Unmarshal(body, &s); err != nil {
		return nil, fmt.Errorf("%w: former selection of a partner: %w", record.ErrCorrupt, err)
	}
	p := &Partner{Tags: s.Tags, Links: s.Links, Params: s.Params, Coupons: s.Coupons}
	if s.HasURL {
		p.URL = "about:blank"
	}
	return p, nil
}

// recordPartner keeps the selection of old, if next has another one. Either may be nil.
func recordPartner(tx *module.Tx, at module.Stamp, name string, old, next *Partner) error {
	b := timelineOf(tx.Bolt)
	key := append(timelineKey(keyFormerPartner, micros(at.Time)), name...)
	former := encodeSelection(old)
	if bytes.Equal(former, encodeSelection(next)) || b.Get(key) != nil {
		return nil
	}
	return tx.Put(b, key, former)
}

// eachFormerPartner calls fn for each change of a partner from the given time on, oldest first. former is nil if
// the change created the partner.
func eachFormerPartner(tx *bbolt.Tx, from uint64, fn func(name string, former *Partner)) error {
	c := timelineOf(tx).Cursor()
	for k, v := c.Seek(timelineKey(keyFormerPartner, from)); k != nil && k[0] == keyFormerPartner; k, v = c.Next() {
		body, err := record.Unseal(k, v)
		if err != nil {
			return err
		}
		former, err := decodeSelection(body)
		if err != nil {
			return err
		}
		fn(string(k[1+8:]), former)
	}
	return nil
}

// A linkWatch records the changes of links in one transaction.
type linkWatch struct {
	tx          *module.Tx
	tags, slugs map[string]bool // those that any partner has ever selected
}

// watchLinks implements [module.Module.WatchLinks].
func watchLinks(tx *module.Tx) (module.LinkWatcher, error) {
	p := Of(tx.State)
	if p.watch == nil || p.watch.tx != tx {
		w := &linkWatch{tx: tx, tags: map[string]bool{}, slugs: map[string]bool{}}
		entries, err := partnerType.ReadAll(tx.Bolt)
		for name, e := range entries {
			w.add(name, &e.Value)
		}
		if err := cmp.Or(err, eachFormerPartner(tx.Bolt, 0, w.add)); err != nil {
			return nil, err
		}
		p.watch = w
		tx.AfterCommit(func() { p.watch = nil })
	}
	if len(p.watch.tags)+len(p.watch.slugs) == 0 {
		return nil, nil
	}
	return p.watch.record, nil
}

func (w *linkWatch) add(_ string, p *Partner) {
	if p == nil {
		return
	}
	for _, tag := range p.Tags {
		w.tags[tag] = true
	}
	for _, slug := range p.Links {
		w.slugs[slug] = true
	}
}

// gains reports whether to has a selected slug or tag that from lacks.
func (w *linkWatch) gains(from, to *link.Link) bool {
	return to.Slug != from.Slug && w.slugs[to.Slug] ||
		slices.ContainsFunc(to.Tags, func(tag string) bool { return w.tags[tag] && !slices.Contains(from.Tags, tag) })
}

// record implements [module.LinkWatcher].
func (w *linkWatch) record(at module.Stamp, old, next *link.Link) error {
	if next == nil {
		next = &link.Link{}
	}
	b, key := timelineOf(w.tx.Bolt), timelineKey(keyFormerLink, old.Number, micros(at.Time))
	if !w.gains(old, next) && !w.gains(next, old) || b.Get(key) != nil {
		return nil
	}
	body := record.AppendString(nil, old.Slug)
	for _, tag := range old.Tags {
		body = record.AppendString(body, tag)
	}
	if err := cmp.Or(w.tx.Put(b, key, body), w.tx.Put(b, timelineKey(keyLinkExpiry, micros(at.Time), old.Number), nil)); err != nil {
		return err
	}
	return pruneFormerLinks(b, at.RetentionTime().Add(-formerLinkRetention))
}

// pruneFormerLinks deletes up to two states that ended before the given time, which keeps up with new ones.
func pruneFormerLinks(b *bbolt.Bucket, before time.Time) error {
	for range 2 {
		key, _ := b.Cursor().Seek([]byte{keyLinkExpiry}) // No other kind of key sorts after these.
		if key == nil || bytes.Compare(key, timelineKey(keyLinkExpiry, micros(before))) >= 0 {
			return nil
		}
		key = bytes.Clone(key)
		if err := cmp.Or(b.Delete(slices.Concat([]byte{keyFormerLink}, key[1+8:], key[1:1+8])), b.Delete(key)); err != nil {
			return err
		}
	}
	return nil
}

func decodeFormerLink(body []byte) (*link.Link, error) {
	d := record.Decode(body)
	l := &link.Link{Slug: d.String("slug")}
	for d.Err() == nil && len(d.Rest()) > 0 {
		l.Tags = append(l.Tags, d.String("tag"))
	}
	return l, d.Done()
}

// afterRestore implements [module.Module.AfterRestore]. The edits between the backup and the restore are
// unknown. A backup without a time has no timeline either, so nothing could be said about its clicks.
func afterRestore(tx *module.Tx, r module.Restore) error {
	Of(tx.State).watch = nil
	if r.Estimated {
		return nil
	}
	return tx.Put(timelineOf(tx.Bolt), timelineKey(keyRestore, micros(r.Restored)), binary.BigEndian.AppendUint64(nil, micros(r.Taken)))
}

// checkTimeline returns an error if key and body are not a valid record of TimelineBucket.
func checkTimeline(key, body []byte) (err error) {
	switch kind, n := key[0], len(key)-1; {
	case kind == keyFormerLink && n == 16:
		_, err = decodeFormerLink(body)
	case kind == keyFormerPartner && n > 8:
		_, err = decodeSelection(body)
	case kind == keyRestore && n == 8 && len(body) == 8, kind == keyLinkExpiry && n == 16:
	default:
		err = fmt.Errorf("%w: key %q in the partners' timeline", record.ErrCorrupt, key)
	}
	return err
}
