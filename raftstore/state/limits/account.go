package limits

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"turnout/internal/record"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
	"turnout/raftstore/state/limits/leases"
)

// An account tracks the clicks of one limited link. Unless the limit has been lowered below the
// committed clicks,
//
//	max = used + leased + forfeited + left
type account struct {
	key  []byte // encoded link key
	max  uint64 // the link's click limit; 0 if the limit has been removed
	used uint64 // clicks used by sessions that have ended
	// forfeited counts the clicks that were lost because a session ended without reporting them as
	// used or returned.
	forfeited uint64
	leases    []lease
}

// A lease records the clicks of one link that were granted to one node. An account has at most one
// lease per node. All counts are cumulative totals for the session.
type lease struct {
	node         string
	session      uint64
	granted      uint64
	returned     uint64
	used         uint64
	want         uint64    // total grant that the node would like
	need         uint64    // total grant that the node needs to avoid refusing visitors
	needReported time.Time // when need was last reported
}

const (
	// maxCount is the upper bound of the counts in an account, so that their sums cannot overflow.
	maxCount = 1 << 56

	// needTTL is how long a node's urgent request for clicks (lease.need) remains valid. A running
	// node repeats the request every second, so the expiry stops grants to dead nodes.
	needTTL = 3 * time.Second

	// These constants determine how many clicks an idle node should hold; see idleShare. The
	// remaining clicks are first split evenly among the nodes. An idle node holds 1/idleDivisor of
	// its part, up to maxIdleShare. That is too few for small limits, so the node holds at least
	// its part divided by the number of nodes, up to smallIdleShare.
	idleDivisor    = 32
	maxIdleShare   = 1000
	smallIdleShare = 8
)

// sessions holds the current session of each node in the cluster.
type sessions struct {
	current map[string]uint64
	members int // number of nodes, with or without a session; at least 1
}

func (s *sessions) isCurrent(l *lease) bool { return s.current[l.node] == l.session }

// committed returns the number of clicks that the node has used or may still use.
func (l *lease) committed() uint64 { return l.granted - l.returned }

// unused returns the number of committed clicks that the node has not reported as used.
func (l *lease) unused() uint64 { return l.granted - l.returned - l.used }

func (l *lease) inNeed(now time.Time) bool {
	return l.need > l.granted && now.Sub(l.needReported) < needTTL
}

// committed returns the number of clicks that count against the limit: used, forfeited or leased.
func (a *account) committed() uint64 {
	n := a.used + a.forfeited
	for i := range a.leases {
		n += a.leases[i].committed()
	}
	return n
}

// left returns the number of clicks that can still be granted.
func (a *account) left() uint64 {
	if n := a.committed(); n < a.max {
		return a.max - n
	}
	return 0
}

// closeStaleLeases removes the leases of sessions that have ended. Their unused clicks are
// forfeited.
func (a *account) closeStaleLeases(s *sessions) {
	a.leases = slices.DeleteFunc(a.leases, func(l lease) bool {
		if s.isCurrent(&l) {
			return false
		}
		a.used += l.used
		a.forfeited += l.unused()
		return true
	})
}

// lease returns the node's lease, creating it for the current session if necessary.
func (a *account) lease(node string, s *sessions) *lease {
	i, found := slices.BinarySearchFunc(a.leases, node, func(l lease, node string) int { return strings.Compare(l.node, node) })
	if !found {
		a.leases = slices.Insert(a.leases, i, lease{node: node, session: s.current[node]})
	}
	return &a.leases[i]
}

// applyReport applies a report from the node's current session, makes new grants, and returns the
// total number of clicks granted to the node.
func (a *account) applyReport(node string, item *leases.Item, s *sessions, at module.Stamp) (granted uint64) {
	a.closeStaleLeases(s)
	l := a.lease(node, s)
	before := l.returned
	// A node cannot use or return more clicks than it was granted.
	l.used = max(l.used, min(item.Used, l.granted-l.returned))
	l.returned = max(l.returned, min(item.Returned, l.granted-l.used))
	l.want = max(l.want, min(item.Want, maxCount))
	// Ignore item.Need if a newer report has already been applied.
	if item.Used >= l.used && item.Returned >= l.returned {
		l.need, l.needReported = min(item.Need, maxCount), at.Time
	}
	if l.returned > before {
		a.grant("", node, s, at) // Returned clicks go to other nodes.
	} else {
		a.grant(node, "", s, at)
	}
	return l.granted
}

// grant distributes the remaining clicks. It first serves the nodes that are running out, except
// for returner. It then grants the clicks that requester wants, up to maxGrant. Either name may be
// empty. For fairness, the first node to be served rotates with the log index.
func (a *account) grant(requester, returner string, s *sessions, at module.Stamp) {
	for i := range a.leases {
		l := &a.leases[(uint64(i)+at.Index)%uint64(len(a.leases))]
		if s.isCurrent(l) && l.inNeed(at.Time) && l.node != returner {
			deficit := l.need - l.granted
			l.granted += min(max(l.want, l.need)-l.granted, max(deficit, a.maxGrant(l, s.members)), a.left())
		}
	}
	for i := range a.leases {
		if l := &a.leases[i]; l.node == requester && l.want > l.granted {
			l.granted += min(l.want-l.granted, a.maxGrant(l, s.members))
		}
	}
}

// maxGrant returns the maximum number of additional clicks to grant to l. A node that is running
// out may be granted more.
//
// A node that has had visitors may hold half of the available clicks. That leaves some for later
// requests, and limits the loss if the node dies. An idle node gets only a small share, so that
// busy nodes do not run out. In a single-node cluster, the node may hold all clicks.
func (a *account) maxGrant(l *lease, members int) uint64 {
	left, held := a.left(), l.unused()
	if members <= 1 {
		return left
	}
	limit := (left + held + 1) / 2
	if l.used == 0 && l.need <= l.granted {
		limit = min(limit, max(1, idleShare(left, members)))
	}
	return min(left, limit-min(limit, held))
}

// idleShare returns the number of clicks that a node without visitors should hold, given the number
// of clicks left.
func idleShare(left uint64, members int) uint64 {
	even := left / uint64(members)
	return max(min(even/uint64(members), smallIdleShare), min(even/idleDivisor, maxIdleShare))
}

// view returns the account as seen by the lease manager of the given node.
func (a *account) view(number uint64, node string, s *sessions, now time.Time) leases.Account {
	left := a.left()
	depleted := left == 0
	held := uint64(0)
	v := leases.Account{Link: number, Revoked: a.max == 0 || a.committed() > a.max, Exhausted: depleted}
	for i := range a.leases {
		switch l := &a.leases[i]; {
		case !s.isCurrent(l):
		case l.node == node:
			v.Session, v.Granted = l.session, l.granted
			held = l.unused()
		default:
			needs := depleted && l.inNeed(now)
			v.PeerLow = v.PeerLow || needs
			v.PeerEmpty = v.PeerEmpty || needs && l.unused() == 0
			v.Exhausted = v.Exhausted && l.unused() == 0
		}
	}
	// Include the node's own clicks. Otherwise each grant would lower its share, and the node would
	// return the difference.
	v.IdleShare = idleShare(left+held, s.members)
	return v
}

func (a *account) append(dst []byte) []byte {
	dst = record.AppendBytes(dst, a.key)
	for _, n := range []uint64{a.max, a.used, a.forfeited, uint64(len(a.leases))} {
		dst = binary.AppendUvarint(dst, n)
	}
	for i := range a.leases {
		l := &a.leases[i]
		dst = binary.LittleEndian.AppendUint64(record.AppendString(dst, l.node), l.session)
		for _, n := range []uint64{l.granted, l.returned, l.used, l.want, l.need} {
			dst = binary.AppendUvarint(dst, n)
		}
		dst = record.AppendTime(dst, l.needReported)
	}
	return dst
}

func decodeAccount(b []byte) (*account, error) {
	d := record.Decode(b)
	a := &account{key: append([]byte(nil), d.Bytes("link key")...)}
	a.max = d.Uvarint("limit")
	a.used = readClicks(&d)
	a.forfeited = readClicks(&d)
	for range d.Count("number of leases") {
		l := lease{node: d.Name("node id"), session: readSession(&d)}
		l.granted = readClicks(&d)
		l.returned = readClicks(&d)
		l.used = readClicks(&d)
		l.want = readClicks(&d)
		l.need = readClicks(&d)
		l.needReported = d.Time("time of need")
		if n := len(a.leases); l.returned+l.used > l.granted || n > 0 && a.leases[n-1].node >= l.node {
			d.Fail("lease")
		}
		a.leases = append(a.leases, l)
	}
	if err := d.Done(); err != nil {
		return nil, err
	}
	if _, err := link.DecodeKey(a.key); err != nil {
		return nil, fmt.Errorf("link of a limit: %w", err)
	}
	return a, nil
}

// readClicks reads a number of clicks, which must not exceed maxCount.
func readClicks(d *record.Decoder) uint64 {
	n := d.Uvarint("number of clicks")
	if n > maxCount {
		d.Fail("number of clicks")
		return 0
	}
	return n
}

// readSession reads a session ID, which must not be 0.
func readSession(d *record.Decoder) uint64 {
	b := d.Take(8, "session")
	if b == nil {
		return 0
	}
	n := binary.LittleEndian.Uint64(b)
	if n == 0 {
		d.Fail("session")
	}
	return n
}
