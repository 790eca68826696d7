package command

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"turnout/api"
	"turnout/node/command/client"
	"turnout/node/command/table"
)

// A linkSummary holds the fields of a link that the tables display.
type linkSummary struct {
	Domain    string     `json:"domain"`
	Slug      string     `json:"slug"`
	Target    string     `json:"target"`
	Status    int        `json:"status"`
	Enabled   bool       `json:"enabled"`
	StartsAt  *time.Time `json:"starts_at"`
	ExpiresAt *time.Time `json:"expires_at"`
	Tags      []string   `json:"tags"`

	Broken []api.BrokenTarget `json:"broken"`
}

func linksListCommand() *cobra.Command {
	var o client.Options
	var asJSON bool
	filters := pflag.NewFlagSet("list", pflag.ContinueOnError)
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List links, or only those that match the flags",
		Example: `  turnout links list --tag summer --text store.example`,
		Args:    noArgs,
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			var err error
			switch q := queryFromFlags(filters); {
			case asJSON:
				err = printLinksJSON(cmd, c, q)
			case q.Get("broken") == "true":
				err = printBrokenTargets(cmd, c, q)
			default:
				err = printLinksTable(cmd, c, q)
			}
			return withFlagNames(err)
		}),
	}
	o.Register(cmd)
	filters.String("domain", "", "only links of this `host`")
	filters.String("prefix", "", "only links whose slugs begin with this `text`")
	filters.String("tag", "", "only links with this `tag`")
	filters.String("text", "", "only links with this `text` in their slug, a target, a tag or the note, ignoring case")
	filters.Bool("broken", false, "only links with broken targets, and why; see the setting check_targets")
	filters.String("sort", "", "`order` of the links: name, newest or edited (default: name)")
	filters.String("at", "", atUsage)
	cmd.Flags().AddFlagSet(filters)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print all of them as one JSON object")
	return cmd
}

// eachPage lists the links that match q and calls fn for each page.
func eachPage[L any](cmd *cobra.Command, c *client.Client, q url.Values, fn func(links []L) error) error {
	q.Set("limit", "1000")
	for {
		var page api.LinkPage[L]
		if err := c.GetJSON(cmd.Context(), "/v1/links?"+q.Encode(), &page); err != nil {
			return err
		}
		if err := fn(page.Links); err != nil || page.NextCursor == nil {
			return err
		}
		q.Set("cursor", *page.NextCursor)
	}
}

// printLinksTable prints each page as soon as it arrives, so column widths can differ between
// pages.
func printLinksTable(cmd *cobra.Command, c *client.Client, q url.Values) error {
	now := time.Now()
	w := table.New(cmd.OutOrStdout())
	fmt.Fprintln(w, "SLUG\tDOMAIN\tSTATUS\tTAGS\tTARGET")
	return eachPage(cmd, c, q, func(links []linkSummary) error {
		for _, l := range links {
			tags := cmp.Or(strings.Join(l.Tags, ", "), "-")
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", client.Printable(l.Slug), l.Domain, l.state(now), client.Printable(tags), client.Printable(l.Target))
		}
		return w.Flush()
	})
}

// printBrokenTargets prints one line per broken target.
func printBrokenTargets(cmd *cobra.Command, c *client.Client, q url.Values) error {
	w := table.New(cmd.OutOrStdout())
	fmt.Fprintln(w, "SLUG\tDOMAIN\tSINCE\tREASON\tTARGET")
	return eachPage(cmd, c, q, func(links []linkSummary) error {
		for _, l := range links {
			for _, b := range l.Broken {
				fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", client.Printable(l.Slug), l.Domain, b.Since.Format(time.RFC3339), client.Printable(b.Reason), client.Printable(b.Target))
			}
		}
		return w.Flush()
	})
}

// state returns the link's redirect status, or the reason why the link is inactive at the given
// time.
func (l *linkSummary) state(now time.Time) string {
	switch {
	case !l.Enabled:
		return "disabled"
	case l.StartsAt != nil && now.Before(*l.StartsAt):
		return "not yet"
	case l.ExpiresAt != nil && !now.Before(*l.ExpiresAt):
		return "expired"
	}
	return fmt.Sprint(l.Status)
}

// printLinksJSON prints the links of all pages as a single [api.LinkPage].
func printLinksJSON(cmd *cobra.Command, c *client.Client, q url.Values) error {
	out := bufio.NewWriter(cmd.OutOrStdout())
	before := `{"links":[` + "\n"
	err := eachPage(cmd, c, q, func(links []json.RawMessage) error {
		for _, l := range links {
			out.WriteString(before)
			out.Write(l)
			before = ",\n"
		}
		return out.Flush()
	})
	if err != nil {
		return err
	}
	if before != ",\n" {
		out.WriteString(before)
	}
	out.WriteString("],\"next_cursor\":null}\n")
	return out.Flush()
}
