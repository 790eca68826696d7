package command

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"turnout/node/command/client"
	"turnout/node/command/table"
	"turnout/node/usage"
	"turnout/sales/salesapi"
)

func postbacksListCommand() *cobra.Command {
	var o client.Options
	var asJSON bool
	filters := pflag.NewFlagSet("postbacks", pflag.ContinueOnError)
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List the postbacks of the last 30 days and their results, newest first",
		Example: `  turnout postbacks list --result refused`,
		Args:    noArgs,
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			answer, err := c.Send(cmd.Context(), http.MethodGet, "/v1/postbacks?"+queryFromFlags(filters).Encode(), nil)
			if err != nil {
				return withFlagNames(err)
			}
			if asJSON {
				_, err = cmd.OutOrStdout().Write(answer)
				return err
			}
			var page salesapi.PostbackList
			if err := client.Decode(answer, &page); err != nil {
				return err
			}
			if len(page.MissingNodes) > 0 {
				fmt.Fprintf(cmd.ErrOrStderr(), "postbacks are missing from nodes that did not answer: %s\n", strings.Join(page.MissingNodes, ", "))
			}
			return printPostbacks(cmd.OutOrStdout(), page.Postbacks)
		}),
	}
	o.Register(cmd)
	filters.String("result", "", "only those with this `result`: refused, booked, duplicate, ignored or test")
	filters.String("click-id", "", "only those of this `click`")
	filters.String("since", "", "only those since a `time` such as 2026-11-20, or how long ago, such as 36h or 7d")
	filters.String("limit", "", "maximum `number` of postbacks, 1 to 1000 (default: 100)")
	filters.String("node", "", "only those that this `node` received")
	cmd.Flags().AddFlagSet(filters)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the API's response as JSON")
	return cmd
}

func printPostbacks(out io.Writer, list []salesapi.PostbackRecord) error {
	w := table.New(out)
	fmt.Fprintln(w, "TIME\tID\tRESULT\tSALE\tORDER\tCLICK\tREASON")
	for _, p := range list {
		sale := strings.TrimSpace(p.Status + " " + p.Payout + " " + p.Currency)
		result := p.Result + choose(p.Retried, ", retried", "")
		why := p.Reason
		if why != "" {
			why += " (" + p.Query + ")"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", p.Time.UTC().Format(time.DateTime), p.ID, result, cmp.Or(sale, "-"),
			client.Printable(cmp.Or(p.TxID, "-")), client.Printable(cmp.Or(p.ClickID, "-")), client.Printable(cmp.Or(why, "-")))
	}
	return w.Flush()
}

func postbacksRetryCommand() *cobra.Command {
	var o client.Options
	var all bool
	cmd := &cobra.Command{
		Use:   "retry [ID...]",
		Short: "Process refused postbacks again, once you have fixed the cause",
		Example: `  turnout postbacks retry node-a.k2x7c1a0qz
  turnout postbacks retry --all`,
		Args: argsBetween(0, 1<<20, "the ids of refused postbacks, as turnout postbacks shows them"),
		RunE: func(cmd *cobra.Command, ids []string) error {
			if all != (len(ids) == 0) {
				return usage.Errorf("%s: want the ids of refused postbacks, as turnout postbacks shows them, or --all", cmd.CommandPath())
			}
			c, err := o.Client()
			if err != nil {
				return err
			}
			if all {
				if ids, err = refusedPostbacks(cmd.Context(), c); err != nil {
					return err
				}
			}
			return retryPostbacks(cmd, c, ids)
		},
	}
	o.Register(cmd)
	cmd.Flags().BoolVar(&all, "all", false, "all that were refused and haven't succeeded since, 1000 at most")
	return cmd
}

// refusedPostbacks returns the IDs of the refused postbacks that can be retried, oldest first.
func refusedPostbacks(ctx context.Context, c *client.Client) (ids []string, err error) {
	var page salesapi.PostbackList
	if err := c.GetJSON(ctx, "/v1/postbacks?result=refused&limit=1000", &page); err != nil {
		return nil, err
	}
	for _, p := range slices.Backward(page.Postbacks) {
		if !p.Retried && p.RetryOf == "" {
			ids = append(ids, p.ID)
		}
	}
	return ids, nil
}

func retryPostbacks(cmd *cobra.Command, c *client.Client, ids []string) error {
	refused := 0
	for _, id := range ids {
		var p salesapi.PostbackRecord
		if err := c.SendJSON(cmd.Context(), http.MethodPost, "/v1/postbacks/"+url.PathEscape(id)+"/retry", nil, &p); err != nil {
			return err
		}
		if p.Result == salesapi.PostbackRefused {
			refused++
		}
		fmt.Fprintf(cmd.OutOrStdout(), "%s %s\n", id, strings.TrimSuffix(p.Result+": "+client.Printable(p.Reason), ": "))
	}
	if refused > 0 {
		return fmt.Errorf("%d of %d were refused again", refused, len(ids))
	}
	return nil
}
