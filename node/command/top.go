package command

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/internal/retry"
	"turnout/node/command/client"
	"turnout/node/command/table"
)

// topInterval is the time between two updates of turnout top --watch.
const topInterval = 2 * time.Second

func topCommand() *cobra.Command {
	var o client.Options
	var limit int
	var watch, asJSON bool
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show the busiest links of the last minute",
		Long: `Show the links with the most clicks in the last minute, across the cluster. Bots and invalid clicks don't count.

If hundreds of different links are clicked per second, some counts are shown as a range. If a node's clicks are missing,
a warning on standard error says so.`,
		Example: `  turnout top
  turnout top --limit 5 --watch`,
		Args: noArgs,
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			for out := cmd.OutOrStdout(); ; {
				body, err := c.Send(cmd.Context(), http.MethodGet, "/v1/top?limit="+strconv.Itoa(limit), nil)
				if watch && cmd.Context().Err() != nil {
					return nil
				}
				if err != nil {
					return withFlagNames(err)
				}
				var top api.TopLinks
				if err := client.Decode(body, &top); err != nil {
					return err
				}
				if asJSON {
					_, err = out.Write(body)
				} else {
					if watch && client.IsTerminal(out) {
						fmt.Fprint(out, "\x1b[H\x1b[2J") // clear the screen
					}
					err = printTop(out, &top)
				}
				client.PrintWarnings(cmd.ErrOrStderr(), top.Warnings, nil)
				if err != nil || !watch || !retry.Sleep(cmd.Context(), topInterval) {
					return err
				}
			}
		}),
	}
	o.Register(cmd)
	cmd.Flags().IntVar(&limit, "limit", 20, "show this `number` of links, at most 1000")
	cmd.Flags().BoolVar(&watch, "watch", false, "update the list every 2 seconds, until you interrupt it")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the API's response as JSON")
	return cmd
}

func printTop(out io.Writer, top *api.TopLinks) error {
	w := table.New(out)
	fmt.Fprintf(w, "%s%d clicks in the minute until %s\n", choose(top.Complete, "", "at least "), top.Clicks, top.Until.UTC().Format(time.RFC3339))
	if len(top.Links) > 0 {
		fmt.Fprintln(w, "\nCLICKS\tSHARE\tLINK")
	}
	for _, l := range top.Links {
		clicks := strconv.FormatUint(l.Clicks, 10)
		if l.MaxError > 0 {
			clicks += fmt.Sprintf(" to %d", l.Clicks+l.MaxError)
		}
		fmt.Fprintf(w, "%s\t%.0f%%\t%s\n", clicks, 100*float64(l.Clicks)/float64(max(top.Clicks, 1)), client.FormatLink(l.Name()))
	}
	return w.Flush()
}
