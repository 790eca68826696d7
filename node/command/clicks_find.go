package command

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/node/command/client"
	"turnout/node/command/table"
	"turnout/node/usage"
)

func clicksFindCommand() *cobra.Command {
	var o client.Options
	var q api.ClickSearch
	var since string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "find",
		Short: "Find one person's clicks on all nodes, newest first",
		Long: `Find one person's clicks on all nodes, newest first. A click must match all the flags that you set.

This reads the click logs, so it takes a while if they are large; --since shortens it. --order also finds a click that has
left the log. The exit status is 1 if a node didn't respond.`,
		Example: `  turnout clicks find --text jo@example.com
  turnout clicks find --order A-1001
  turnout clicks find --ip 203.0.113.7 --since 2d --json`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if q.Text+q.Order+q.IP+q.ClickID+q.Visitor == "" {
				return usage.Errorf("%s: want --text, --order, --ip, --click-id or --visitor", cmd.CommandPath())
			}
			if q.Since, err = parseSinceFlag(since); err != nil {
				return err
			}
			answer, err := postWithoutTimeout(cmd, &o, "/v1/clicks/search", q)
			if err != nil {
				return err
			}
			var found api.FoundClicks
			if err := client.Decode(answer, &found); err != nil {
				return err
			}
			if asJSON {
				_, err = cmd.OutOrStdout().Write(answer)
			} else {
				err = printFoundClicks(cmd.OutOrStdout(), found.Clicks)
			}
			if found.More {
				fmt.Fprintf(cmd.ErrOrStderr(), "more than %d clicks match: narrow the search, or raise --limit\n", len(found.Clicks))
			}
			if err == nil && len(found.MissingNodes) > 0 {
				err = fmt.Errorf("clicks may be missing, because these nodes didn't respond: %s", strings.Join(found.MissingNodes, ", "))
			}
			return err
		},
	}
	o.Register(cmd)
	f := cmd.Flags()
	f.StringVar(&q.Text, "text", "", "`text`, such as an email address, in the click's parameters, referrer, path or target")
	f.StringVar(&q.Order, "order", "", "order `number` of one of the click's sales")
	f.StringVar(&q.IP, "ip", "", "the visitor's `address`; with --ip-privacy truncate, this finds their whole network")
	f.StringVar(&q.ClickID, "click-id", "", "the click's `id`")
	f.StringVar(&q.Visitor, "visitor", "", "the `visitor` in the click's record")
	f.StringVar(&since, "since", "", sinceOldestClickHelp)
	f.IntVar(&q.Limit, "limit", 100, "maximum `number` of clicks, up to 1000")
	f.BoolVar(&asJSON, "json", false, "print the API's response as JSON, which adds ip_key, user agent and referrer")
	return cmd
}

const sinceOldestClickHelp = "`time` of the oldest click, such as 2026-11-20 or 7d, to skip older ones"

// parseSinceFlag parses the value of --since. It returns the zero time if text is empty.
func parseSinceFlag(text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	since, err := api.ParseSince(text, time.Now())
	if err != nil {
		return since, usage.Errorf("--since: %w", err)
	}
	return since, nil
}

// postWithoutTimeout sends a request that may take minutes, and returns the response body.
func postWithoutTimeout(cmd *cobra.Command, o *client.Options, path string, body any) ([]byte, error) {
	c, err := o.Client()
	if err != nil {
		return nil, err
	}
	c.Timeout = 0 // liveness checks still detect a dead node
	answer, err := c.Send(cmd.Context(), http.MethodPost, path, body)
	if err != nil {
		return nil, client.AsUsage(err)
	}
	return answer, nil
}

func printFoundClicks(out io.Writer, clicks []api.FoundClick) error {
	w := table.New(out)
	fmt.Fprintln(w, "TIME\tCLICK\tVISITOR\tIP\tLINK\tQUERY")
	for _, c := range clicks {
		fmt.Fprint(w, c.Time.UTC().Format(time.DateTime))
		for _, field := range []string{c.ID, c.Visitor, c.IP, c.Slug, api.Clip(c.Query)} {
			fmt.Fprint(w, "\t", cmp.Or(client.Printable(field), "-"))
		}
		fmt.Fprintln(w)
	}
	return w.Flush()
}
