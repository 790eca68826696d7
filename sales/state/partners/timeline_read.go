package partners

import (
	"bytes"
	"encoding/binary"
	"strings"
	"sync"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
)

// A Past describes a link and the partners at an earlier time.
type Past struct {
	// Link has the link's slug and tags, as far as any partner selects them. It is nil if they haven't changed.
	Link *link.Link
	// Partners lists the partners in the order of [Ranked]. Only the fields that select clicks and coupons are
	// reliable. The caller must not modify the slice.
	Partners []Entry
	// Changed is true if the link or a partner has changed since.
	Changed bool
	// Unsure is true if the state may have been another one: a restore has forgotten the edits of that time, or
	// a later edit was dated by a clock that was far ahead.
	Unsure bool
}

// maxClockLead is how far ahead of this node's clock a change can be dated without being suspect.
const maxClockLead = 10 * time.Minute

// At returns the state of the link with the given number, and of the partners, at the given time. To get a
// consistent result, read the current link before calling At.
func (p *Partners) At(number uint64, at time.Time) (past Past, err error) {
	current, t := p.summary.Load(), micros(at)
	past.Partners = current.ranked
	err = p.log.View(func(tx *bbolt.Tx) error {
		c, future := timelineOf(tx).Cursor(), micros(p.log.Now().Add(maxClockLead))
		if k, v := c.Seek(timelineKey(keyFormerLink, number, t+1)); bytes.HasPrefix(k, timelineKey(keyFormerLink, number)) {
			body, err := record.Unseal(k, v)
			if err == nil {
				past.Link, err = decodeFormerLink(body)
			}
			if err != nil {
				return err
			}
			past.Changed, past.Unsure = true, binary.BigEndian.Uint64(k[1+8:]) > future
		}
		if k, _ := c.Seek(timelineKey(keyFormerPartner, t+1)); k != nil && k[0] == keyFormerPartner {
			var err error
			if past.Partners, err = current.rankedBefore(tx, binary.BigEndian.Uint64(k[1:])); err != nil {
				return err
			}
			past.Changed = true
		}
		for k, v := c.Seek(timelineKey(keyRestore, t+1)); k != nil && k[0] == keyRestore; k, v = c.Next() {
			taken, err := record.Unseal(k, v)
			if err != nil {
				return err
			}
			past.Unsure = past.Unsure || binary.BigEndian.Uint64(taken) <= t
		}
		return nil
	})
	return past, err
}

// A summary holds what is derived from the current partners.
type summary struct {
	ranked     []Entry
	paramNames []string // sorted keys of all partners' Params
	anyURL     bool
	addresses  func() *addressIndex

	mu     sync.Mutex
	former map[uint64][]Entry // caches the results of rankedBefore
}

// maxCachedRankings limits the size of summary.former.
const maxCachedRankings = 64

// rankedBefore returns the partners as they were before the change at the given time.
func (s *summary) rankedBefore(tx *bbolt.Tx, change uint64) ([]Entry, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ranked, ok := s.former[change]; ok {
		return ranked, nil
	}
	entries, reverted := make(map[string]Entry, len(s.ranked)), map[string]bool{}
	for _, e := range s.ranked {
		entries[e.Name] = e
	}
	if err := eachFormerPartner(tx, change, func(name string, former *Partner) {
		switch {
		case reverted[name]:
		case former == nil:
			delete(entries, name)
		default:
			entries[name] = Entry{Name: name, Value: *former}
		}
		reverted[name] = true
	}); err != nil {
		return nil, err
	}
	if s.former == nil || len(s.former) >= maxCachedRankings {
		s.former = map[uint64][]Entry{}
	}
	s.former[change] = Ranked(entries)
	return s.former[change], nil
}

// InOrder returns the current partners in the order of [Ranked]. The caller must not modify the slice.
func (p *Partners) InOrder() []Entry { return p.summary.Load().ranked }

// CouponOwner returns the name of the partner that had a coupon code at the given time, or else of the one that
// has it now, or "". It ignores case and surrounding white space.
func (p *Partners) CouponOwner(code string, at time.Time) (string, error) {
	past, err := p.At(0, at)
	lists := [][]Entry{past.Partners}
	if past.Changed {
		lists = append(lists, p.InOrder())
	}
	code = strings.TrimSpace(code)
	for _, list := range lists {
		for i := range list {
			if hasCoupon(list[i].Value.Coupons, code) {
				return list[i].Name, err
			}
		}
	}
	return "", err
}

// GotCouponAfter reports whether the named partner lacked a coupon code at the given time, and has been changed
// since. It must be called while a command is applied.
func GotCouponAfter(tx *module.Tx, name, code string, at time.Time) (late bool, err error) {
	found := false
	err = eachFormerPartner(tx.Bolt, micros(at)+1, func(changed string, former *Partner) {
		if changed == name && !found {
			found, late = true, former == nil || !hasCoupon(former.Coupons, code)
		}
	})
	return late, err
}
