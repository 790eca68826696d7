package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"turnout/admin/session"
	"turnout/api"
	"turnout/node/command/client"
	"turnout/raftstore"
)

func loginCommand() *cobra.Command {
	var o client.Options
	var adminPort bool
	cmd := &cobra.Command{
		Use:   "login",
		Short: "Print a link that signs you in to the console",
		Long: `Print a link that signs you in to the console.

The link works once, for 15 minutes, and gives the browser the rights of the token that this command uses. It leads to the
public console if that is on, and otherwise to the admin port. Only the link goes to standard output.`,
		Args: noArgs,
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			return printSignInLink(cmd.Context(), c, adminPort, cmd.OutOrStdout(), cmd.ErrOrStderr())
		}),
	}
	o.Register(cmd)
	cmd.Flags().BoolVar(&adminPort, "private", false, "lead to the admin port, which also has backups, even if the console is public")
	return cmd
}

// printSignInLink writes a new sign-in link to out, and how to use it to notes.
func printSignInLink(ctx context.Context, c *client.Client, adminPort bool, out, notes io.Writer) error {
	var link api.SignInLink
	if err := c.SendJSON(ctx, http.MethodPost, "/v1/sign-in-links", nil, &link); err != nil {
		return fmt.Errorf("%w\nOn the admin port, you can also sign in with the token in admin.token", err)
	}
	if link.URL == "" || adminPort {
		if c.URL() == "" {
			return errors.New("a browser can't reach the admin API on a Unix socket; publish the console with: turnout setup HOST")
		}
		link.URL = api.SignInURL(c.URL()+"/", link.Token)
		if tunnel := tunnelCommand(c.URL(), os.Getenv); tunnel != "" {
			fmt.Fprintf(notes, "If your browser is on another computer, run this there first:\n\n  %s\n\n", tunnel)
		}
	}
	fmt.Fprintf(notes, "Open this link to sign in. It works once, for %.0f minutes:\n\n", session.LinkLifetime.Minutes())
	_, err := fmt.Fprintln(out, link.URL)
	return err
}

// tunnelCommand returns the ssh command that makes address work on another computer, or "" if it needs none.
func tunnelCommand(address string, getenv func(string) string) string {
	u, err := url.Parse(address)
	if err != nil || u.Port() == "" || !raftstore.IsLoopback(u.Host) {
		return ""
	}
	server, _ := os.Hostname() // replaced with a placeholder if it is unknown
	port := ""
	// The variable has the client's address and port, and then the server's. sudo removes it.
	if fields := strings.Fields(getenv("SSH_CONNECTION")); len(fields) == 4 {
		server = fields[2]
		if fields[3] != "22" {
			port = " -p " + fields[3]
		}
	}
	return fmt.Sprintf("ssh -L %s:%s%s %s@%s", u.Port(), net.JoinHostPort(u.Hostname(), u.Port()), port,
		cmp.Or(getenv("SUDO_USER"), getenv("USER"), "USER"), cmp.Or(server, "HOST"))
}
