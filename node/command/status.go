package command

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/mod/semver"

	"turnout/api"
	"turnout/clicklog/ship"
	"turnout/node/command/client"
	"turnout/node/command/table"
	"turnout/raftstore"
)

func statusCommand() *cobra.Command {
	var o client.Options
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show how a node and its cluster are doing",
		Long: `Show how a running node and its cluster are doing: which nodes are unhealthy, since when, and what to do about it. It also
shows which click data has only one copy.

If the cluster has a problem, such as a node or a sink that is down, a failed backup or a broken target, the exit status is 1
and standard error lists the problems. See turnout alerts.`,
		Args: noArgs,
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			var cluster api.Cluster
			if err := c.GetJSON(cmd.Context(), "/v1/cluster", &cluster); err != nil {
				return err
			}
			var ledger api.Ledger
			if err := c.GetJSON(cmd.Context(), "/v1/ledger", &ledger); err != nil {
				return err
			}
			if err := printStatus(cmd.OutOrStdout(), cluster, ledger, time.Now()); err != nil {
				return err
			}
			if len(cluster.Nodes) > 1 && cluster.Leader != "" {
				if err := printPropagation(cmd, c); err != nil {
					return err
				}
			}
			if cluster.Alerts == nil {
				return olderNodeError(&cluster, &ledger)
			}
			return alertsError(cluster.Alerts)
		}),
	}
	o.Register(cmd)
	return cmd
}

// printPropagation prints how long edits take to reach all nodes. It ignores request errors,
// because older leaders lack this route.
func printPropagation(cmd *cobra.Command, c *client.Client) error {
	var e api.Propagation
	err := c.GetJSON(cmd.Context(), "/v1/cluster/everywhere", &e)
	if err != nil || e.Edits == 0 {
		return nil
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "\nedits are live on all nodes after %.0f ms (median of the last %d), 99%% after %.0f ms\n", e.P50Millis, e.Edits, e.P99Millis)
	return err
}

// alertsError returns an error that lists the alerts that need an operator, or nil if there are none.
func alertsError(alerts []api.Alert) error {
	var lines []string
	for _, a := range alerts {
		if a.Fails() {
			lines = append(lines, fmt.Sprintf("  %s since %s: %s", a.Severity, a.Since.UTC().Format(time.RFC3339), client.Printable(a.Message)))
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return fmt.Errorf("%d %s; to see what to do, run: turnout alerts\n%s", len(lines), choose(len(lines) == 1, "problem", "problems"), strings.Join(lines, "\n"))
}

// olderNodeError is like alertsError for a node whose version has no alerts. It returns an error if
// there is no leader, a node is unhealthy or a sink is down.
func olderNodeError(c *api.Cluster, l *api.Ledger) error {
	var problems []string
	if c.Leader == "" {
		problems = append(problems, "no leader is known")
	}
	for _, n := range c.Nodes {
		if !n.Healthy {
			problems = append(problems, "node "+n.ID+" is unhealthy")
		}
	}
	for _, s := range l.Sinks {
		if s.State == ship.Retrying {
			problems = append(problems, "sink "+s.Name+" is down")
		}
	}
	if len(problems) == 0 {
		return nil
	}
	return errors.New(strings.Join(problems, ", "))
}

func printStatus(out io.Writer, c api.Cluster, l api.Ledger, now time.Time) error {
	w := table.New(out)
	fmt.Fprintf(w, "cluster %s, leader %s, term %d\n\n", c.ID, cmp.Or(c.Leader, "unknown"), c.Term)
	fmt.Fprintln(w, "NODE\tADDRESS\tROLE\tSTATE\tHEALTH\tAPPLIED\tLAG\tVERSION")
	for _, n := range c.Nodes {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%d\t%d\t%s\n", n.ID, cmp.Or(n.Address, "-"), n.Role, n.State, healthText(&n, now), n.AppliedIndex, n.Lag, n.Version)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	printAdvice(out, c)
	printClickData(out, &c)
	printLedger(w, l)
	return w.Flush()
}

// healthText returns the HEALTH column for n.
func healthText(n *api.Node, now time.Time) string {
	switch {
	case n.Healthy:
		return "ok"
	case n.UnhealthySince == nil:
		return "unhealthy"
	}
	return fmt.Sprintf("unhealthy since %s (%s)", n.UnhealthySince.UTC().Format(time.RFC3339), now.Sub(*n.UnhealthySince).Round(time.Second))
}

// printAdvice prints warnings and hints. They appear below the table, so that the commands in them
// are easy to copy.
func printAdvice(out io.Writer, c api.Cluster) {
	var advice []string
	for _, v := range c.Warnings {
		advice = append(advice, "warning: "+v)
	}
	for _, n := range c.Nodes {
		if n.Hint != "" {
			advice = append(advice, n.ID+": "+n.Hint)
		}
	}
	if next := nextUpgrade(&c); next != "" {
		advice = append(advice, next)
	}
	if len(advice) > 0 {
		fmt.Fprintf(out, "\n%s\n", strings.Join(advice, "\n"))
	}
}

// printLedger prints one node's click totals and the status of its sinks.
func printLedger(w io.Writer, l api.Ledger) {
	fmt.Fprintf(w, "\nclicks of %s as of offset %d: %d served = %d logged + %d unlogged", l.Node, l.AsOf, l.Served, l.Logged, l.Unlogged)
	if l.Uncertain[1] > 0 {
		fmt.Fprintf(w, "; %d to %d more may be lost since a power cut or the loss of its ring", l.Uncertain[0], l.Uncertain[1])
	}
	fmt.Fprintln(w)
	if len(l.Sinks) > 0 {
		fmt.Fprintln(w, "\nSINK\tSTATE\tACKED\tDEAD\tWAITING\tDROPPED\tSKIPPED\tLAG\tLAST ERROR")
	}
	for _, s := range l.Sinks {
		if s.LastErrorAt != nil {
			s.LastError = s.LastErrorAt.UTC().Format(time.RFC3339) + " " + s.LastError
		}
		fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%d\t%d\t%d\t%.1f s\t%s\n", s.Name, s.State, s.Acked, s.Dead, s.Waiting, s.Dropped, s.Skipped, s.LagSeconds, s.LastError)
		if c := s.Conversions; c.Dead+c.Waiting > 0 {
			fmt.Fprintf(w, "  conversions\t\t\t%d\t%d\n", c.Dead, c.Waiting)
		}
	}
}

// nextUpgrade returns a hint that names the next node to upgrade, or "" if all nodes run the same
// release. The leader is upgraded last, because the other nodes can still be downgraded as long as
// it runs the old release.
func nextUpgrade(c *api.Cluster) string {
	newest := ""
	for _, n := range c.Nodes {
		if semver.Compare("v"+n.Version, "v"+newest) > 0 {
			newest = n.Version
		}
	}
	var next *api.Node
	for i := range c.Nodes {
		n := &c.Nodes[i]
		old := semver.IsValid("v"+n.Version) && semver.Compare("v"+n.Version, "v"+newest) < 0
		if old && (next == nil || upgradeOrder(c, n) < upgradeOrder(c, next)) {
			next = n
		}
	}
	if next == nil {
		return ""
	}
	return fmt.Sprintf("next to upgrade: node %s at %s, which runs %s and not %s", next.ID, next.Address, next.Version, newest)
}

// upgradeOrder ranks nodes for a rolling upgrade: replicas first, then followers, then the leader.
func upgradeOrder(c *api.Cluster, n *api.Node) int {
	switch {
	case n.ID == c.Leader:
		return 2
	case n.Role == string(raftstore.Replica):
		return 0
	}
	return 1
}
