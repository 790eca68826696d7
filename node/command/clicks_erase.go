package command

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/node/command/client"
	"turnout/node/command/table"
	"turnout/node/usage"
)

func clicksEraseCommand() *cobra.Command {
	var o client.Options
	var in api.EraseRequest
	var since string
	cmd := &cobra.Command{
		Use:   "erase",
		Short: "Erase one person's clicks on all nodes, and print a receipt",
		Long: `Erase one person's clicks on all nodes, and print a receipt.

Identify them by click ID, or by the visitor or ip_key in their records, which stay the same for one day. "turnout clicks
find" shows all three. Counts and money stay in reports and stats, and a sale keeps its click ID and order number.

The cluster stores the erasure, so a node that is down carries it out when it is back. Within a day, the nodes also clear
the last traces from their files. "turnout clicks erasures" shows the progress.

Keep the receipt: it has the click IDs, for anybody else who has the clicks, and Turnout forgets them. The exit status is 1
if a node hasn't erased the clicks yet, or has files that may still contain some. The receipt lists them.`,
		Example: `  turnout clicks erase --click-id 6haag5o38000000004000000040tfoc4hf2crjjm
  turnout clicks erase --visitor d2ed611ff889f928 --since 7d`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if len(in.ClickIDs)+len(in.Visitors)+len(in.AddressKeys) == 0 {
				return usage.Errorf("%s: want --click-id, --visitor or --ip-key", cmd.CommandPath())
			}
			in.ClickIDs = append([]string{}, in.ClickIDs...)
			in.Visitors = append([]string{}, in.Visitors...)
			in.AddressKeys = append([]string{}, in.AddressKeys...)
			if in.Since, err = parseSinceFlag(since); err != nil {
				return err
			}
			answer, err := postWithoutTimeout(cmd, &o, "/v1/clicks/erase", in)
			if err != nil {
				return err
			}
			return printEraseReceipt(cmd, answer)
		},
	}
	o.Register(cmd)
	f := cmd.Flags()
	f.StringArrayVar(&in.ClickIDs, "click-id", nil, "the click with this `id`; repeatable, like --visitor and --ip-key")
	f.StringArrayVar(&in.Visitors, "visitor", nil, "all clicks whose record has this `visitor`")
	f.StringArrayVar(&in.AddressKeys, "ip-key", nil, "all clicks whose record has this `ip_key`")
	f.StringVar(&since, "since", "", sinceOldestClickHelp)
	return cmd
}

// printEraseReceipt prints a receipt as JSON, and the next step to standard error. It returns an
// error if the receipt shows that a node may still serve some of the records.
func printEraseReceipt(cmd *cobra.Command, body []byte) error {
	if _, err := cmd.OutOrStdout().Write(body); err != nil {
		return err
	}
	var receipt api.EraseReceipt
	if err := client.Decode(body, &receipt); err != nil {
		return err
	}
	switch receipt.State {
	case api.ErasurePartial:
		fmt.Fprintln(cmd.ErrOrStderr(), "Some nodes run an older version, so traces remain in files. Erase the receipt's click IDs again when all nodes are upgraded.")
	case api.ErasurePending, api.ErasureErased:
		fmt.Fprintf(cmd.ErrOrStderr(), "The nodes that are up clear the last traces by %s. To check: turnout clicks erasures %s\n", formatErasureTime(receipt.Due), receipt.ID)
	}
	var problems []string
	if missing := strings.Join(receipt.MissingNodes, ", "); missing != "" && receipt.ID == "" {
		problems = append(problems, "no answer from "+missing+": repeat the command when they are back")
	} else if missing != "" {
		problems = append(problems, "not erased yet on "+missing+": each node does so by itself when it can, so there is no need to repeat the erasure")
	}
	for _, n := range receipt.Nodes {
		if len(n.Left) > 0 {
			problems = append(problems, fmt.Sprintf("files on node %s that may still contain these clicks: %d", n.Node, len(n.Left)))
		}
	}
	if len(problems) > 0 {
		return errors.New(strings.Join(problems, "; "))
	}
	return nil
}

func clicksErasuresCommand() *cobra.Command {
	var o client.Options
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "erasures [ID]",
		Short: "List the erasures and their progress, or print the current receipt of one",
		Long: `List the erasures of the last 400 days and their progress, newest first. With an ID, print that erasure's current receipt,
with the same exit status as "turnout clicks erase".

An erasure is "pending" until every node has erased the clicks, then "erased" while files still have traces of them, and
then "complete".`,
		Args: argsBetween(0, 1, "the ID in a receipt"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			path := "/v1/erasures"
			if len(args) > 0 {
				path += "/" + url.PathEscape(args[0])
			}
			answer, err := c.Send(cmd.Context(), http.MethodGet, path, nil)
			switch {
			case err != nil:
				return err
			case len(args) > 0:
				return printEraseReceipt(cmd, answer)
			case asJSON:
				_, err = cmd.OutOrStdout().Write(answer)
				return err
			}
			var list struct{ Erasures []api.EraseReceipt }
			if err := client.Decode(answer, &list); err != nil {
				return err
			}
			return printErasures(cmd.OutOrStdout(), list.Erasures)
		}),
	}
	o.Register(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the list as JSON")
	return cmd
}

func printErasures(out io.Writer, receipts []api.EraseReceipt) error {
	w := table.New(out)
	fmt.Fprintln(w, "ID\tSTATE\tCLICKS\tBY\tDUE\tCOMPLETED\tWAITING FOR")
	for _, r := range receipts {
		clicks := 0
		for _, n := range r.Nodes {
			clicks += n.Clicks
		}
		var tasks []string
		for _, t := range r.Pending {
			tasks = append(tasks, fmt.Sprintf("%s (%s)", t.Node, cmp.Or(client.Printable(t.Problem), t.Task)))
		}
		fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\t%s\t%s\n", r.ID, r.State, clicks, client.Printable(r.By),
			formatErasureTime(r.Due), formatErasureTime(r.Completed), cmp.Or(strings.Join(tasks, ", "), "-"))
	}
	return w.Flush()
}

// formatErasureTime formats an optional time of a receipt.
func formatErasureTime(t *time.Time) string {
	if t == nil {
		return "-"
	}
	return t.UTC().Format("2006-01-02 15:04 UTC")
}
