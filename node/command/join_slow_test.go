//go:build slow

package command

import (
	"strings"
	"testing"

	"turnout/api"
	"turnout/scripts/testnode/inprocess"
)

// TestJoinCommand runs the command that join-token prints, on an empty node and on one that has a
// link.
func TestJoinCommand(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	b := turnout.Start(t, "--node-id", "b")
	c := turnout.Start(t, "--node-id", "c")
	printed := turnout.Run(t, append([]string{"join-token", "--uses", "2"}, a.Flags()...)...).Want(t, exitOK, "turnout join "+a.Cluster+" tj_", "other machines can't reach")
	join := strings.Fields(printed.Out)[1:]

	turnout.Run(t, append([]string{"links", "set", "own", "https://x.example/"}, c.Flags()...)...).Want(t, exitOK)
	turnout.Run(t, append(join, c.Flags()...)...).Want(t, exitFailure, "1 links")
	turnout.Run(t, append(join, b.Flags()...)...).Want(t, exitOK, "node b is a voter of cluster ")
	a.WaitCluster("two voters", func(s api.Cluster) bool { return inprocess.Roles(s) == "a voter, b voter" })
	b.Stop()
	b = turnout.StartIn(t, b.Dir)
	b.WaitCluster("it is a member after a restart", func(s api.Cluster) bool { return inprocess.Roles(s) == "a voter, b voter" })

	turnout.Run(t, append([]string{"join", a.Cluster, "tj_no"}, c.Flags()...)...).Want(t, exitFailure, "token")
	turnout.Run(t, "join", a.Cluster).Want(t, exitUsage, "turnout join-token on a member prints both")
}
