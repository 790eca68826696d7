package command

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/node/command/client"
	"turnout/node/usage"
	"turnout/raftstore"
)

func joinCommand() *cobra.Command {
	var o client.Options
	var role string
	cmd := &cobra.Command{
		Use:   "join ADDRESS TOKEN",
		Short: "Add this machine's running node to a cluster",
		Long: `Add this machine's running node to a cluster. To get this command with its arguments, run turnout join-token on any member.
The node stays a member when it restarts. A node with its own links, tokens or settings can't join, because it would lose
them.

If the other nodes can't reach this one, it is rejected, and the error says which address to set with --cluster or
--advertise.`,
		Example: "  turnout join 10.0.0.1:8082 tj_…",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 2 {
				return usage.Errorf("%s wants two arguments, the cluster address of a member and a token; it got %d; turnout join-token on a member prints both", cmd.CommandPath(), len(args))
			}
			return nil
		},
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			var joined api.JoinResult
			if err := c.SendJSON(cmd.Context(), http.MethodPost, "/v1/cluster/join", map[string]string{"address": withPort(args[0]), "token": args[1], "role": role}, &joined); err != nil {
				return withFlagNames(err)
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "node %s is a %s of cluster %s; turnout status says when it has all links\n", joined.Node, joined.Role, joined.Cluster)
			return err
		}),
	}
	o.Register(cmd)
	cmd.Flags().StringVar(&role, "role", "voter", "`voter` (counts for quorum) or replica (a copy near the visitors)")
	return cmd
}

// withPort appends the default cluster port to an address that has no port.
func withPort(address string) string {
	if _, err := netip.ParseAddr(address); err == nil || !strings.Contains(address, ":") {
		return net.JoinHostPort(address, "8082")
	}
	return address
}

func joinTokenCommand() *cobra.Command {
	var o client.Options
	var uses int
	cmd := &cobra.Command{
		Use:   "join-token",
		Short: "Print the command that adds another machine's node to the cluster",
		Long:  "Create a token, which is valid for 15 minutes, and print the command that adds another machine's node to this cluster.",
		Args:  noArgs,
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			var cluster api.Cluster
			if err := c.GetJSON(cmd.Context(), "/v1/cluster", &cluster); err != nil {
				return err
			}
			var made api.JoinToken
			if err := c.SendJSON(cmd.Context(), http.MethodPost, "/v1/cluster/join-tokens", map[string]int{"uses": uses}, &made); err != nil {
				return withFlagNames(err)
			}
			address := memberAddress(&cluster)
			if raftstore.IsLoopback(address) {
				fmt.Fprintf(cmd.ErrOrStderr(), "warning: other machines can't reach %s: start the node with --cluster and an address of this machine first\n", address)
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "turnout join %s %s\n", address, made.Token)
			return err
		}),
	}
	o.Register(cmd)
	cmd.Flags().IntVar(&uses, "uses", 1, "`number` of nodes that may join with the token")
	return cmd
}

// memberAddress returns the cluster address of the leader. If no leader is known, it returns the
// address of the first member.
func memberAddress(c *api.Cluster) (address string) {
	for _, n := range c.Nodes {
		if address == "" || n.ID == c.Leader {
			address = n.Address
		}
	}
	return address
}
