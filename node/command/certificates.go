package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/node/command/client"
	"turnout/raftstore/link"
)

func certificatesCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "certificates",
		Short: "List and renew the cluster's automatic certificates",
		Long: `List and renew the cluster's automatic certificates.

If a certificate fails, the list and turnout status say what is wrong, how to fix it, and when the next attempt is. The
old certificate stays in use. These are the usual causes:

- No address found, or can't connect: the domain's A and AAAA records must point only to your nodes. The authority tries
  port 80 first, and port 443 the next time.
- Unexpected response: an outdated record, often the AAAA, points to another server.
- Rate limits: wait; Turnout does too. Let's Encrypt allows five failures an hour per name, and 50 certificates a week for
  example.com and everything below it. For more hosts than that, use one certificate for *.example.com.

Certificates, their keys and the account are replicated, encrypted with a key that members share and keep in
certificates.key in their data directories.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(
		certificatesListCommand(),
		showListedCommand("show HOST", "Show a certificate and any problem with it", "the host of a certificate", "certificates", "domain"),
		certificatesRenewCommand(),
	)
	return cmd
}

func certificatesListCommand() *cobra.Command {
	return listCommand("List the certificates and any problems with them", "/v1/certificates", func(w io.Writer, list *api.CertificateList) error {
		fmt.Fprintln(w, "DOMAIN\tSTATE\tENDS\tRENEWAL\tNEXT TRY\tISSUER")
		for _, c := range list.Certificates {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", c.Domain, c.State, formatDate(c.NotAfter, "-"), formatDate(c.RenewAt, "-"), formatDate(c.NextTry, "-"), client.Printable(cmp.Or(c.Issuer, "-")))
		}
		for _, c := range list.Certificates {
			if c.Problem != "" {
				fmt.Fprintf(w, "\n%s: %s\n  %s\n", c.Domain, client.Printable(c.Problem), client.Printable(c.Action))
			}
		}
		return nil
	})
}

// printCertificateOrder prints the state of host's certificate order, after the user has set https
// to auto.
func printCertificateOrder(ctx context.Context, c *client.Client, out io.Writer, host string) error {
	var list api.CertificateList
	if err := c.SendJSON(ctx, http.MethodGet, "/v1/certificates?consistent=true", nil, &list); err != nil {
		return err
	}
	host, _ = link.CanonicalHost(host) // the node has already validated it
	for _, t := range list.Certificates {
		switch {
		case t.Domain != host:
		case t.Problem != "":
			fmt.Fprintf(out, "\nno new certificate yet: %s; %s\n", client.Printable(t.Problem), client.Printable(t.Action))
		case t.State == api.CertificateOrdered:
			fmt.Fprintln(out, "\nThe certificate is being ordered. See how that goes with: turnout certificates list")
		}
	}
	return nil
}

func certificatesRenewCommand() *cobra.Command {
	var o client.Options
	cmd := &cobra.Command{
		Use:   "renew HOST...",
		Short: "Replace certificates and their keys, or retry immediately after a failure",
		Args:  argsBetween(1, 1<<20, "the domains of certificates"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			for _, host := range args {
				if _, err := c.Send(cmd.Context(), http.MethodPost, "/v1/certificates/"+url.PathEscape(host)+"/renew", nil); err != nil {
					if p, ok := errors.AsType[*client.Problem](err); ok {
						return errors.New(p.Detail)
					}
					return err
				}
				fmt.Fprintf(cmd.OutOrStdout(), "ordering %s\n", client.Printable(host))
			}
			return nil
		}),
	}
	o.Register(cmd)
	return cmd
}
