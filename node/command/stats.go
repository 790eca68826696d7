package command

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/clicklog/stats"
	"turnout/node/command/client"
	"turnout/node/command/table"
	"turnout/node/usage"
)

// statsOptions holds the flags of "turnout stats".
type statsOptions struct {
	client client.Options
	domain string
	match  string
	number string
	since  string
	step   string
	asJSON bool
}

func statsCommand() *cobra.Command {
	var s statsOptions
	cmd := &cobra.Command{
		Use:   "stats SLUG",
		Short: "Show a link's clicks, visitors, conversions and revenue on all nodes",
		Long: `Show a link's clicks, visitors, conversions and revenue on all nodes. Times are UTC.

- Clicks are records of kind click that aren't invalid. Misses, and visits to a domain's default target, don't belong to
  any link.
- Uniques estimate how many visitors the clicks came from. A visitor is an address (for IPv6, its /64) plus a user agent,
  and counts once a day.
- Bots exclude link previews, which have their own column. In turnout report, bots include them.
- Conversions are leads and sales, excluding rejected ones. They count in the hour they were reported, and so do later
  changes to their status or payout. A single day can therefore be negative, but the total is right.

A renamed link keeps its stats. A deleted link starts at 0 if you create it again; to read its old stats, use --number.`,
		Example: `  turnout stats go/summer-deal --since 7d --step day`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 || args[0] == "" {
				return usage.Errorf("%s wants one argument, the slug of a link; it got %d", cmd.CommandPath(), len(args))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.run(cmd.Context(), args[0], cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	s.client.Register(cmd)
	f := cmd.Flags()
	f.StringVar(&s.domain, "domain", "", "`host` of the link (default: *, all hosts)")
	f.StringVar(&s.match, "match", "", "exact, prefix or regex: the link's `match` (default: exact, or prefix for a slug that ends in /*)")
	f.StringVar(&s.number, "number", "", "`number` of a link that was deleted or replaced, which turnout clicks id shows")
	f.StringVar(&s.since, "since", "", "a `time` such as 2026-11-20 or 2026-11-20T15:00:00Z, or how long ago, such as 36h or 7d (default: all that is kept; 30d by the day, 24h by the hour)")
	f.StringVar(&s.step, "step", "total", "total, or also each `step`: hour or day")
	f.BoolVar(&s.asJSON, "json", false, "print the API's response as JSON")
	return cmd
}

func (s *statsOptions) run(ctx context.Context, slug string, out, notes io.Writer) error {
	c, err := s.client.Client()
	if err != nil {
		return err
	}
	if s.match != "regex" {
		slug = slugOfPath(slug)
	}
	q := url.Values{}
	for name, value := range map[string]string{"domain": s.domain, "match": s.match, "number": s.number, "since": s.since, "step": s.step} {
		if value != "" {
			q.Set(name, value)
		}
	}
	body, err := c.Get(ctx, "/v1/stats/links/"+url.PathEscape(slug)+"?"+q.Encode())
	if err != nil {
		return client.AsUsage(err)
	}
	defer body.Close()
	answer, err := io.ReadAll(body)
	if err != nil {
		return fmt.Errorf("read answer: %w", err)
	}
	var v api.LinkStats
	if err := client.Decode(answer, &v); err != nil {
		return err
	}
	printStatsNotes(notes, &v)
	if s.asJSON {
		_, err = out.Write(answer)
		return err
	}
	return printStats(out, &v)
}

// printStatsNotes prints warnings about clicks that are missing from the counts.
func printStatsNotes(w io.Writer, v *api.LinkStats) {
	if len(v.MissingNodes) > 0 {
		fmt.Fprintf(w, "clicks are missing from nodes that do not answer: %s\n", strings.Join(v.MissingNodes, ", "))
	}
	for _, n := range v.Nodes {
		if n.Behind > 0 {
			fmt.Fprintf(w, "node %s has not counted %d records of its log yet\n", n.Node, n.Behind)
		}
	}
	for _, i := range v.Incomplete {
		fmt.Fprintf(w, "node %s has not counted all clicks from %s to %s\n", i.Node, i.From.Format(time.RFC3339), i.To.Format(time.RFC3339))
	}
}

func printStats(out io.Writer, v *api.LinkStats) error {
	w := table.New(out)
	fmt.Fprintln(w, "TIME\tCLICKS\tUNIQUES\tSUSPECTS\tINVALID\tBOTS\tPREVIEWS\tCONVERSIONS\tREVENUE")
	layout := "2006-01-02 15:04"
	if v.Step == "day" {
		layout = "2006-01-02"
	}
	for _, step := range v.Steps {
		printCounts(w, step.Time.Format(layout), &step.Summary)
	}
	printCounts(w, "since "+v.Since.Format(layout), &v.Total)
	return w.Flush()
}

func printCounts(w io.Writer, what string, c *stats.Summary) {
	fmt.Fprintf(w, "%s\t%d\t%s\t%d\t%d\t%d\t%d\t%d\t%s\n", what, c.Clicks, formatEstimate(c.Uniques, c.UniquesError), c.Suspects, c.Invalid, c.Bots, c.Previews, c.Conversions, formatAmounts(c.Revenue))
}

// formatEstimate formats a visitor count, with its relative standard error unless that is
// negligible.
func formatEstimate(visitors uint64, standardError float64) string {
	if standardError < 0.001 {
		return strconv.FormatUint(visitors, 10)
	}
	return fmt.Sprintf("%d ±%.1f%%", visitors, 100*standardError)
}
