package bansync

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"time"

	"turnout/raftstore/state/bans"
	"turnout/redirect/fraud"
)

// logInterval is the minimum time between log lines about new bans.
const logInterval = time.Minute

// balancerHint is the advice given when a private address is banned. Such an address is more likely
// to be a load balancer than a visitor.
const balancerHint = "if it is your load balancer, add it to the nodes' start option --trusted-proxy, and lift the ban"

// A banSummary accumulates the bans that this node has added since it last logged them.
type banSummary struct {
	added      int
	first      bans.Ban
	private    netip.Prefix // first private address, if any
	lastLogged time.Time
}

// add adds a proposed batch to the summary. added is the number of bans in the batch that were new.
func (n *banSummary) add(batch []bans.Ban, added int) {
	if added == 0 {
		return
	}
	if n.added == 0 {
		n.first = batch[0]
	}
	n.added += added
	for _, b := range batch {
		if !n.private.IsValid() && fraud.IsInternal(b.Prefix.Addr()) {
			n.private = b.Prefix
		}
	}
}

// log logs and resets the summary if it isn't empty. Unless force is set, it logs at most once per
// logInterval.
func (n *banSummary) log(logger *slog.Logger, now time.Time, force bool) {
	if n.added == 0 || !force && now.Sub(n.lastLogged) < logInterval {
		return
	}
	level := slog.LevelInfo
	args := []any{"addresses", n.added, "first", n.first.Prefix.String(), "reason", n.first.Reason}
	if n.private.IsValid() {
		level = slog.LevelWarn
		args = append(args, "private", n.private.String(), "hint", balancerHint)
	}
	logger.Log(context.Background(), level, "banned offenders that this node found", args...)
	*n = banSummary{lastLogged: now}
}

// privateBans returns the bans in list that apply to private addresses.
func privateBans(list []fraud.Ban) (private []fraud.Ban) {
	for _, b := range list {
		if fraud.IsInternal(b.Prefix.Addr()) {
			private = append(private, b)
		}
	}
	return private
}

// Warning returns a warning if any private address is banned at time now. Otherwise it returns "".
func (w *Watcher) Warning(now time.Time) string {
	private := w.private.Load()
	if private == nil {
		return ""
	}
	var first netip.Prefix
	n := 0
	for _, b := range *private {
		if !b.Until.After(now) {
			continue
		}
		n++
		if n == 1 || b.Prefix.Compare(first) < 0 {
			first = b.Prefix
		}
	}
	switch n {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("%s is banned and is a private address: %s", first, balancerHint)
	}
	return fmt.Sprintf("%d private addresses are banned, %s among them: %s", n, first, balancerHint)
}
