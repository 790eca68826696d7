package command

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"turnout/api"
	"turnout/node/command/client"
	"turnout/node/command/table"
)

// formatChange returns a one-line description of c.
func formatChange(c *api.Change) string {
	var text string
	switch c.What {
	case "link":
		text = fmt.Sprintf("link %s: %s", client.FormatLink(c.Links[0]), formatDiff(c.Before, c.After))
		if all := c.Created + c.Updated + c.Deleted; all > 1 {
			text += fmt.Sprintf(" (one of %d links)", all)
		}
	case "links":
		text = fmt.Sprintf("%d links: %d created, %d changed, %d deleted", c.Created+c.Updated+c.Deleted, c.Created, c.Updated, c.Deleted)
		if n := len(c.Links); n <= 3 && uint64(n) == c.Created+c.Updated+c.Deleted {
			names := make([]string, n)
			for i, l := range c.Links {
				names[i] = client.FormatLink(l)
			}
			text += " (" + strings.Join(names, ", ") + ")"
		}
	case "costs", "earnings", "conversions":
		text = fmt.Sprintf("%d %s", c.Count, c.What)
		if c.Name != "" {
			text += " of the source " + c.Name
		}
		text += fmt.Sprintf(": %d booked, %d changed, %d removed", c.Created, c.Updated, c.Deleted)
	default:
		text = formatObject(api.ChangedObject{What: c.What, Name: c.Name, Before: c.Before, After: c.After})
		for _, o := range c.Others {
			text += "; " + formatObject(o)
		}
	}
	if c.How != "call" {
		text = c.How + ", " + text
	}
	if c.Undoes != "" {
		text += "; undoes " + c.Undoes
	}
	if c.UndoneBy != "" {
		text += "; undone by " + c.UndoneBy
	}
	return text
}

// A decision holds the fields that the history has for decisions about money.
type decision struct {
	Entry                                       string
	Partner, Decision, Status, Month, Reference string
	PreviousPartner                             string          `json:"previous_partner"`
	Amount                                      json.RawMessage // a text, or amounts by currency
}

func (d *decision) amount() string {
	var text string
	var amounts map[string]string
	if json.Unmarshal(d.Amount, &text) != nil && json.Unmarshal(d.Amount, &amounts) == nil {
		return choose(len(amounts) > 0, formatAmounts(amounts), "nothing")
	}
	return text
}

// formatObject describes the change of something other than a link.
func formatObject(o api.ChangedObject) string {
	var before, after decision
	_, _ = json.Unmarshal(o.Before, &before), json.Unmarshal(o.After, &after) // Other objects need not fit.
	partner := cmp.Or(after.Partner, "no partner")
	switch {
	case o.What == "credit":
		return fmt.Sprintf("order %s (%s): credited to %s%s", o.Name, after.amount(), partner, choose(after.PreviousPartner != "", " instead of "+after.PreviousPartner, ""))
	case o.What == "review" && after.Partner == "":
		return fmt.Sprintf("order %s: left without a partner", o.Name)
	case o.What == "review":
		return fmt.Sprintf("order %s: commission of %s %s", o.Name, partner, after.Decision)
	case o.What == "sale" && (o.Before == nil || string(o.Before) == "null"):
		return fmt.Sprintf("order %s: added as %s %s%s", o.Name, after.Status, after.amount(), choose(after.Partner != "", ", for "+after.Partner, ""))
	case o.What == "sale" && after.Status+after.amount() == "": // Only the fields that changed are recorded.
		return fmt.Sprintf("order %s: corrected", o.Name)
	case o.What == "sale":
		return fmt.Sprintf("order %s: corrected from %s to %s", o.Name, strings.TrimSpace(before.Status+" "+before.amount()), strings.TrimSpace(after.Status+" "+after.amount()))
	case o.What == "payment" && after.Month == "":
		return fmt.Sprintf("statement %s of %s: reopened, after a payment of %s", before.Month, o.Name, before.amount())
	case o.What == "payment":
		return fmt.Sprintf("statement %s of %s: paid %s%s", after.Month, o.Name, after.amount(), choose(after.Reference != "", " ("+after.Reference+")", ""))
	case o.What == "account":
		return fmt.Sprintf("account of %s: %s of %s%s", o.Name, after.Entry, after.amount(), choose(after.Reference != "", " ("+after.Reference+")", ""))
	case o.What == "payout":
		return fmt.Sprintf("payout %s of %s: %s", o.Name, after.amount(), choose(after.Status == "pending", "exported", after.Status))
	case o.What == "backup":
		return "backup " + o.Name + ": downloaded"
	}
	return strings.TrimSpace(o.What+" "+o.Name) + ": " + formatDiff(o.Before, o.After)
}

// formatDiff describes the difference between two JSON objects, either of which may be null.
func formatDiff(before, after json.RawMessage) string {
	var old, current map[string]json.RawMessage
	if json.Unmarshal(before, &old) != nil || json.Unmarshal(after, &current) != nil {
		return "changed"
	}
	switch {
	case old == nil && current == nil:
		return "changed and deleted"
	case old == nil:
		return strings.TrimSpace("created " + string(current["target"]))
	case current == nil:
		return "deleted"
	}
	var parts []string
	for _, c := range api.ChangedFields(old, current) {
		parts = append(parts, fmt.Sprintf("%s %s → %s", c.Field, formatValue(c.Before), formatValue(c.After)))
	}
	if parts == nil {
		return "saved without changes"
	}
	return strings.Join(parts, ", ")
}

// formatValue formats a JSON value for a table, truncating it if necessary.
func formatValue(v json.RawMessage) string {
	const most = 80
	if text := []rune(string(v)); len(text) > most {
		return string(text[:most]) + "…"
	}
	if v == nil || string(v) == "null" {
		return "unset"
	}
	return string(v)
}

func changesCommand() *cobra.Command {
	var o client.Options
	var asJSON bool
	filters := pflag.NewFlagSet("changes", pflag.ContinueOnError)
	cmd := &cobra.Command{
		Use:   "changes [SLUG]",
		Short: "Show who changed what, newest first",
		Long: `Show who changed links, settings, domains, partners, stores, tokens and saved mappings, and who imported conversions, costs
and earnings, newest first. Decisions about money are listed too: credits, reviews, sales that were added or corrected by
hand, payments and reopenings. So are downloads of backups. With a SLUG, show only that link's changes.

An import is one change, however many rows it has. To undo a change, use turnout undo.

Changes show the name of the token that made them. The admin.token of node a shows up as "admin on a".`,
		Example: `  turnout changes --since 1h
  turnout changes --what credit,review,sale,payment
  turnout changes go/summer-deal`,
		Args: argsBetween(0, 1, "at most the slug of a link"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			q := queryFromFlags(filters)
			if len(args) == 1 {
				q.Set("slug", args[0])
				if q.Get("match") != "regex" {
					q.Set("slug", slugOfPath(args[0]))
				}
			}
			path := "/v1/changes?" + q.Encode()
			if asJSON {
				answer, err := c.Send(cmd.Context(), http.MethodGet, path, nil)
				if err == nil {
					_, err = cmd.OutOrStdout().Write(answer)
				}
				return withFlagNames(err)
			}
			var page api.ChangePage
			if err := c.GetJSON(cmd.Context(), path, &page); err != nil {
				return withFlagNames(err)
			}
			if len(args) == 1 && len(page.Changes) == 0 {
				fmt.Fprintf(cmd.ErrOrStderr(), "note: found no changes of a link with the slug %q; leave it out to list all changes\n", args[0])
			}
			w := table.New(cmd.OutOrStdout())
			fmt.Fprintln(w, "ID\tTIME\tBY\tCHANGE")
			for _, change := range page.Changes {
				fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", change.ID, change.Time.UTC().Format("2006-01-02 15:04:05"), client.Printable(change.By), client.Printable(formatChange(&change)))
			}
			if err := w.Flush(); err != nil || page.NextCursor == nil {
				return err
			}
			_, err := fmt.Fprintf(cmd.ErrOrStderr(), "note: there may be older ones; continue with --cursor %s\n", *page.NextCursor)
			return err
		}),
	}
	o.Register(cmd)
	filters.String("domain", "", "`host` of the link (default: *, all hosts)")
	filters.String("match", "", "exact, prefix or regex: the link's `match`")
	filters.String("by", "", "only changes by the token with this `name`")
	filters.String("how", "", "only changes made in this `way`: call, import, console or bulk")
	filters.String("what", "", "only these `kinds`, separated by commas: link, settings, domain, token, partner, store, mapping, costs, earnings, conversions, credit, review, sale, payment, payout, account or backup")
	filters.String("since", "", "a `time` such as 2026-11-20T15:00:00Z, or how long ago, such as 90m or 7d")
	filters.String("until", "", "the end, a `time` as with --since")
	filters.Int("limit", 100, "maximum `number` of changes")
	filters.String("cursor", "", "`next_cursor` of the previous page")
	cmd.Flags().AddFlagSet(filters)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the API's response as JSON")
	return cmd
}

func undoCommand() *cobra.Command {
	var o client.Options
	var dryRun, force bool
	cmd := &cobra.Command{
		Use:   "undo CHANGE",
		Short: "Undo a change and restore everything that it affected, all at once",
		Long: `Undo a change. All links that it affected are restored at the same moment for all visitors. Links that have changed again
since are listed and skipped, unless you use --force. An undo is a change, so you can undo it.

Links come back with their stats and click IDs, but count their max_clicks from zero. With a million links, an undo takes
as long as the import did.

Undoing an import of conversions skips those that a postback has reported since, and notifies partners of the others.
Undoing an import of costs or earnings skips the days that were imported again since.

To undo changes to partners, sales or costs, you need the scope manage, and for settings, stores or tokens, admin.
You can't restore a deleted token, because
its secret isn't kept. A credit, review, correction or payment can't be undone either: make a new decision instead.`,
		Example: `  turnout changes --since 1h
  turnout undo 1766527931104032 --dry-run`,
		Args: argsBetween(1, 1, "the id of a change, as turnout changes shows it"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			c.Timeout = 0 // undoing millions of links takes minutes
			q := url.Values{}
			if dryRun {
				q.Set("dry_run", "true")
			}
			if force {
				q.Set("force", "true")
			}
			var result api.UndoResult
			if err := c.SendJSON(cmd.Context(), http.MethodPost, "/v1/changes/"+url.PathEscape(args[0])+"/undo?"+q.Encode(), nil, &result); err != nil {
				return withFlagNames(err)
			}
			return printUndoResult(cmd, &result, dryRun)
		}),
	}
	o.Register(cmd)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "change nothing, only show what would happen")
	cmd.Flags().BoolVar(&force, "force", false, "also undo links, conversions and costs that have changed again since")
	return cmd
}

func printUndoResult(cmd *cobra.Command, u *api.UndoResult, dryRun bool) error {
	out := cmd.OutOrStdout()
	if d := u.Differences; d != nil {
		client.PrintLinks(out, "+ ", d.Created, u.Created)
		client.PrintLinks(out, "~ ", d.Updated, u.Updated)
		client.PrintLinks(out, "- ", d.Deleted, u.Deleted)
	}
	verb := choose(dryRun, "would undo", "undone")
	switch {
	case u.Created+u.Updated+u.Deleted > 0:
		fmt.Fprintf(out, "%s: %d %s restored, %d reverted, %d deleted\n", verb, u.Created, cmp.Or(u.What, "links"), u.Updated, u.Deleted)
	case len(u.Settings) == 0:
		fmt.Fprintln(out, choose(dryRun, "would undo nothing", "nothing was undone"))
	}
	for _, name := range u.Settings {
		fmt.Fprintf(out, "%s: %s\n", verb, client.Printable(name))
	}
	if u.LeftTotal > 0 {
		fmt.Fprintf(out, "changed again since, so not undone (--force undoes these too): %d\n", u.LeftTotal)
		if u.What == "" {
			client.PrintLinks(out, "= ", u.Left, u.LeftTotal)
		}
	}
	for _, name := range u.SettingsLeft {
		fmt.Fprintf(out, "changed again since, or gone for good, so not undone: %s\n", client.Printable(name))
	}
	return nil
}
