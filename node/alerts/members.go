package alerts

import (
	"fmt"
	"strings"
	"time"

	"turnout/api"
	"turnout/node/health"
)

// maxSkew is the largest difference between two nodes' clocks that is not a problem.
// docs/cluster.md lists the features that depend on clocks.
const maxSkew = 500 * time.Millisecond

// Health is the subset of [health.Watcher] that a [Monitor] uses.
type Health interface {
	Cluster() api.Cluster
	Peer(id string) health.Peer
	Removed() error
}

// A membership is this node's view of the cluster's members at one moment.
type membership struct {
	self     string
	leader   string
	members  []member
	removed  error // non-nil if this node was removed
	clickLog error // non-nil if this node can't sync its clicks
}

type member struct {
	api.Node
	health.Peer
}

func (m *Monitor) membership(c *api.Cluster) *membership {
	v := &membership{self: m.opts.NodeID, leader: c.Leader, removed: m.opts.Health.Removed(), clickLog: m.opts.CheckClickLog()}
	for _, n := range c.Nodes {
		v.members = append(v.members, member{n, m.opts.Health.Peer(n.ID)})
	}
	return v
}

// A cause is the reason why a member is unhealthy. Each has a condition of its own.
type cause int

const (
	healthy cause = iota
	unreachable
	diskFull
	fenced
	unsynced
	leaderless
	otherCause
)

func (v *membership) causeOf(m *member) cause {
	switch raft := &m.Status.Raft; {
	case m.Healthy:
		return healthy
	case m.State == "unreachable":
		return unreachable
	case raft.DiskFull:
		return diskFull
	case raft.Fenced != "":
		return fenced
	case m.ID == v.self && v.clickLog != nil:
		return unsynced
	case m.Status.Healthy && raft.Leader == "":
		return leaderless
	}
	return otherCause
}

// unhealthy returns an alert for each member that is unhealthy for the given reason. The argument
// of format is the member's ID.
func (v *membership) unhealthy(reason cause, format string) (alerts []api.Alert) {
	for i := range v.members {
		if m := &v.members[i]; v.causeOf(m) == reason {
			a := api.Alert{Node: m.ID, Message: fmt.Sprintf(format, m.ID)}
			if reason != leaderless { // That hint assumes that the whole cluster has no leader.
				a.Action = m.Hint
			}
			if m.UnhealthySince != nil {
				a.Since = *m.UnhealthySince
			}
			alerts = append(alerts, a)
		}
	}
	return alerts
}

func unreachableNodes(v *membership) []api.Alert { return v.unhealthy(unreachable, "node %s is down") }

func nodesWithFullDisk(v *membership) []api.Alert {
	return v.unhealthy(diskFull, "the disk of node %s is full")
}

func fencedNodes(v *membership) []api.Alert {
	return v.unhealthy(fenced, "node %s has left its cluster because of a disk error")
}

func unsyncedClicks(v *membership) []api.Alert {
	if v.clickLog == nil {
		return nil
	}
	return []api.Alert{{Node: v.self, Message: fmt.Sprintf("the clicks of node %s are not synced: %v", v.self, v.clickLog)}}
}

func leaderlessNodes(v *membership) []api.Alert {
	if v.leader == "" {
		return nil // noLeader reports this once
	}
	return v.unhealthy(leaderless, "node %s has lost contact with the leader, and keeps redirecting with the links that it has")
}

func otherwiseUnhealthyNodes(v *membership) []api.Alert {
	return v.unhealthy(otherCause, "node %s is unhealthy")
}

func noLeader(v *membership) []api.Alert {
	if v.leader != "" {
		return nil
	}
	var down []string
	for _, a := range unreachableNodes(v) {
		down = append(down, a.Node)
	}
	message := fmt.Sprintf("node %s knows no leader, so it can't change links", v.self)
	if len(down) > 0 {
		message += ", and it can't reach " + strings.Join(down, ", ")
	}
	return []api.Alert{{Message: message}}
}

func removedNode(v *membership) []api.Alert {
	if v.removed == nil {
		return nil
	}
	return []api.Alert{{Node: v.self, Message: v.removed.Error() + ": it no longer receives link changes", Action: health.RemovedNodeAdvice}}
}

func twoVoters(v *membership) []api.Alert {
	voters := 0
	for i := range v.members {
		if v.members[i].Role == "voter" {
			voters++
		}
	}
	return alertIf(voters == 2, "there are two voters: if either of them fails, no link can be changed")
}

func skewedClocks(v *membership) (alerts []api.Alert) {
	for i := range v.members {
		if m := &v.members[i]; !m.Unreachable && m.Skew.Abs() > maxSkew {
			alerts = append(alerts, api.Alert{Node: m.ID, Message: fmt.Sprintf(
				"the clock of node %s differs by %s from that of %s: rules, bans and the expiry of tokens depend on clocks", m.ID, m.Skew.Round(time.Millisecond), v.self)})
		}
	}
	return alerts
}

func overloadedNodes(v *membership) (alerts []api.Alert) {
	for i := range v.members {
		if m := &v.members[i]; !m.Unreachable && m.Status.Overload != "" {
			alerts = append(alerts, api.Alert{Node: m.ID, Message: fmt.Sprintf("node %s is overloaded: %s", m.ID, m.Status.Overload), Action: "Add cores or replicas."})
		}
	}
	return alerts
}
