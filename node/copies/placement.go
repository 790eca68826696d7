package copies

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"turnout/clicklog/reports/columns"
	"turnout/raftstore"
	"turnout/raftstore/peer"
	"turnout/raftstore/state/datasets"
)

const (
	// holderTimeout is how long a holder may be unhealthy, or fail to update its copy, before another
	// member makes a new copy. It is long enough for a reboot, because a new copy can be large.
	holderTimeout = 2 * time.Minute
	// nextHolderTimeout is how long a member may be unhealthy before its first copy is complete.
	nextHolderTimeout = 10 * time.Second

	// leavingTimeout is how long a member counts as leaving after its removal was requested.
	leavingTimeout = time.Hour

	// retention is how long a dataset is kept after its last click.
	retention = (columns.RetentionDays + 1) * 24 * time.Hour
)

// A placement is the state of the cluster from which the leader decides where datasets belong.
type placement struct {
	now      time.Time
	expireAt time.Time // datasets whose last click precedes this time have expired
	enabled  bool      // whether the settings ask for copies
	members  []candidate
	removed  []string
}

// A candidate is a member that could store a copy.
type candidate struct {
	id           string
	voter        bool
	leaving      bool
	unreachable  bool
	unhealthyFor time.Duration
	copies       int                        // number of growing datasets of other nodes that it stores
	finished     int                        // number of datasets of former nodes that it stores
	status       map[string]peer.CopyStatus // by dataset ID
}

// count adds d to the datasets that c stores.
func (c *candidate) count(d datasets.Dataset) {
	if !d.Live() {
		c.finished++
	} else if d.Owner != c.id {
		c.copies++
	}
}

// cannotStore reports whether c has long been unable to update its copy of d, as on a full disk.
func (c *candidate) cannotStore(d datasets.Dataset) bool {
	return c.status[d.ID()].FailingFor >= holderTimeout
}

// newPlacement returns the current state of the cluster, whose records are given.
func (m *Manager) newPlacement(records []datasets.Dataset) *placement {
	settings := m.o.Store.Settings()
	p := &placement{now: time.Now().UTC(), enabled: settings.CopiesClicks(), removed: m.o.Store.RemovedNodes()}
	p.expireAt = m.o.Store.RetentionTime().Add(-retention)
	for _, member := range m.o.Store.Members() {
		own, _ := m.o.Registry.Dataset(datasets.ID(member.ID, m.cluster()))
		health := m.o.Peer(member.ID)
		c := candidate{
			id: member.ID, voter: member.Wanted == raftstore.Voter, leaving: p.now.Sub(own.Leaving) < leavingTimeout,
			unreachable: health.Unreachable, unhealthyFor: health.UnhealthyFor, status: health.Status.Copies,
		}
		for _, d := range records {
			if d.AssignedTo(c.id) {
				c.count(d)
			}
		}
		p.members = append(p.members, c)
	}
	return p
}

// place makes the changes to the registry that only the leader decides.
func (m *Manager) place() error {
	records := m.Datasets()
	p := m.newPlacement(records)
	var errs []error
	for _, d := range records {
		next := p.plan(d)
		switch {
		case d.Revision == 0 && !d.Lost:
			continue // a member registers its own dataset
		case d.Revision != 0 && next.Owner == d.Owner && next.Holder == d.Holder && next.NextHolder == d.NextHolder:
			continue
		}
		err := m.put(m.ctx, next)
		errs = append(errs, err)
		if err == nil && next.Lost {
			m.o.Logger.Warn("a node was removed whose click data has no copy; reports name the missing period", "node", d.Node)
		}
	}
	return errors.Join(errs...)
}

// plan returns d with the changes that the state of the cluster requires.
func (p *placement) plan(d datasets.Dataset) datasets.Dataset {
	for _, node := range []*string{&d.Holder, &d.NextHolder} {
		if slices.Contains(p.removed, *node) {
			*node = ""
		}
	}
	owner := p.member(d.Owner)
	holder := p.member(d.Holder)
	next := p.member(d.NextHolder)
	switch {
	case d.Owner == "":
	case slices.Contains(p.removed, d.Owner):
		// A member that has a copy takes the dataset over by itself.
		if d.Holder == "" && d.NextHolder == "" {
			d = lose(d, p.now)
		}
	case owner.id == "":
		// The owner's removal is not committed yet. Its copy is about to be needed.
	case !d.Live() && d.Until.Before(p.expireAt):
		d.Owner = ""
		d.Holder = ""
		d.NextHolder = ""
	case !p.enabled && !owner.leaving:
		if !owner.unreachable { // otherwise the copy may be all that is left
			d.Holder, d.NextHolder = "", ""
		}
	case d.Holder != "" && !holder.leaving && holder.unhealthyFor < holderTimeout && !holder.cannotStore(d) && !(owner.leaving && holder.unreachable):
		d.NextHolder = ""
	case d.NextHolder == "" || next.leaving || next.unhealthyFor >= nextHolderTimeout:
		if d.NextHolder = p.pick(d); d.NextHolder != "" {
			p.member(d.NextHolder).count(d)
		}
	case next.cannotStore(d):
		d.NextHolder = cmp.Or(p.pick(d), d.NextHolder) // it keeps trying if no other member can
	}
	return d
}

// lose returns d, marked as lost at the given time.
func lose(d datasets.Dataset, now time.Time) datasets.Dataset {
	d.Owner = ""
	d.Holder = ""
	d.NextHolder = ""
	d.Lost = true
	if d.Live() {
		d.Until = ceilSecond(now)
	}
	return d
}

// ceilSecond rounds t up to a whole second.
func ceilSecond(t time.Time) time.Time { return t.UTC().Truncate(time.Second).Add(time.Second) }

// member returns the member with the given ID, or a zero candidate if there is none.
func (p *placement) member(id string) *candidate {
	if i := slices.IndexFunc(p.members, func(c candidate) bool { return c.id == id }); i >= 0 {
		return &p.members[i]
	}
	return &candidate{}
}

// pick returns the best member for a new copy of d, or "" if there is none. It prefers voters,
// because replicas come and go, and then the members with the fewest copies. Among equals, it takes
// the first ID after the owner's, so that the copies form a ring.
func (p *placement) pick(d datasets.Dataset) string {
	eligible := slices.DeleteFunc(slices.Clone(p.members), func(c candidate) bool {
		// A member that is leaving is only better than no copy at all.
		return c.id == d.Owner || c.id == d.Holder || c.unreachable || c.unhealthyFor > 0 || c.cannotStore(d) || c.leaving && d.Holder != ""
	})
	if len(eligible) == 0 {
		return ""
	}
	// The copies of voters are spread by the work that they cause. Other data is spread by what
	// accumulates, since the holder of a replica keeps its data when the replica goes.
	load := func(c candidate) int {
		if d.Live() && p.member(d.Owner).voter {
			return c.copies
		}
		return c.copies + c.finished
	}
	return slices.MinFunc(eligible, func(a, b candidate) int {
		return cmp.Or(
			compareBool(a.leaving, b.leaving), compareBool(!a.voter, !b.voter), cmp.Compare(load(a), load(b)),
			compareBool(a.id < d.Owner, b.id < d.Owner), cmp.Compare(a.id, b.id),
		)
	}).id
}

// compareBool orders false before true.
func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}
