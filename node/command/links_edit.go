package command

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/node/command/client"
	"turnout/node/usage"
)

// bulkOptions holds the flags of turnout links edit.
type bulkOptions struct {
	linkOptions
	edit            api.BulkEdit
	search          api.LinkSearch
	find, with      string
	enable, disable bool
	all             bool
}

func linksEditCommand() *cobra.Command {
	var o bulkOptions
	var dryRun, asJSON bool
	cmd := &cobra.Command{
		Use:   "edit [SLUG...]",
		Short: "Change or delete many links at once, as one change that can be undone",
		Long: `Change or delete many links at once. Name the links, select them with the filters of turnout links list, or use --all.

All links change at the same moment for all visitors. If one of them would become invalid, none is changed. --find looks
for plain, case-sensitive text in every target of a link, including those of rules and splits, and the fallback.`,
		Example: `  turnout links edit --tag summer --find /summer-sale --replace /autumn-sale --dry-run
  turnout links edit go/a go/b --add-tag archive --disable`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.setSelection(args); err != nil {
				return err
			}
			if err := o.setActions(cmd); err != nil {
				return err
			}
			c, err := o.client.Client()
			if err != nil {
				return err
			}
			c.Timeout = 0 // editing millions of links takes minutes
			var result api.BulkResult
			if err := c.SendJSON(cmd.Context(), http.MethodPost, "/v1/bulk/links?dry_run="+strconv.FormatBool(dryRun), &o.edit, &result); err != nil {
				return err
			}
			if asJSON {
				err = json.NewEncoder(cmd.OutOrStdout()).Encode(result)
			} else {
				printBulkResult(cmd.OutOrStdout(), &result)
			}
			if result.Rejected > 0 {
				return fmt.Errorf("nothing would be changed, because of the links that can't be edited: %d", result.Rejected)
			}
			return err
		},
	}
	o.register(cmd)
	f := cmd.Flags()
	f.Lookup("domain").Usage = "`host` of the named links (default: *), or else only links of this host"
	f.StringVar(&o.search.Prefix, "prefix", "", "only links whose slugs begin with this `text`")
	f.StringVar(&o.search.Tag, "tag", "", "only links with this `tag`")
	f.StringVar(&o.search.Text, "text", "", "only links with this `text` in their slug, a target, a tag or the note, ignoring case")
	f.BoolVar(&o.search.Broken, "broken", false, "only links with broken targets")
	f.BoolVar(&o.all, "all", false, "select all links")
	f.StringArrayVar(&o.edit.AddTags, "add-tag", nil, "add this `tag`; can be repeated")
	f.StringArrayVar(&o.edit.RemoveTags, "remove-tag", nil, "remove this `tag`; can be repeated")
	f.StringVar(&o.find, "find", "", "`text` to look for in the targets")
	f.StringVar(&o.with, "replace", "", "`text` to put in its place; may be empty")
	f.BoolVar(&o.enable, "enable", false, "enable the links")
	f.BoolVar(&o.disable, "disable", false, "disable the links")
	f.BoolVar(&o.edit.Delete, "delete", false, "delete the links")
	f.BoolVar(&dryRun, "dry-run", false, "change nothing, only show what would happen")
	f.BoolVar(&asJSON, "json", false, "print the API's response as JSON")
	return cmd
}

// setSelection puts the named links or the search into o.edit.
func (o *bulkOptions) setSelection(slugs []string) error {
	if len(slugs) > 0 {
		if o.all || o.search != (api.LinkSearch{}) {
			return usage.Errorf("want either the slugs of links or flags that select them, not both")
		}
		for _, slug := range slugs {
			o.edit.Links = append(o.edit.Links, api.SelectedLink{Domain: o.domain, Match: o.match, Slug: o.slug(slug)})
		}
		return nil
	}
	o.search.Domain, o.edit.Search = o.domain, &o.search
	switch filtered := o.search != (api.LinkSearch{}); {
	case o.match != "":
		return usage.Errorf("--match: applies only to links that are named by their slugs")
	case filtered == o.all:
		return usage.Errorf("want either the slugs of links, a filter such as --tag, or --all")
	}
	return nil
}

// setActions puts the actions that need more than one flag into o.edit.
func (o *bulkOptions) setActions(cmd *cobra.Command) error {
	e := &o.edit
	switch replaces := cmd.Flags().Changed("replace"); {
	case replaces != (o.find != ""):
		return usage.Errorf("want --find together with --replace")
	case o.enable && o.disable:
		return usage.Errorf("want either --enable or --disable")
	case replaces:
		e.Replace = &api.TextReplacement{Find: o.find, With: &o.with}
	}
	if o.enable || o.disable {
		e.Enabled = &o.enable
	}
	if modifies := len(e.AddTags)+len(e.RemoveTags) > 0 || e.Replace != nil || e.Enabled != nil; modifies == e.Delete {
		return usage.Errorf("want either --delete, or any of --add-tag, --remove-tag, --find, --enable and --disable")
	}
	return nil
}

func printGivenLinks(out io.Writer, list []api.GivenLinks) {
	for _, g := range list {
		fmt.Fprintf(out, "note: %s\n", client.Printable(g.Notice()))
	}
}

func printBulkResult(out io.Writer, r *api.BulkResult) {
	if d := r.Differences; d != nil {
		for _, c := range d.Fields {
			fmt.Fprintf(out, "~ %s: %s\n", client.FormatLink(c.LinkName), client.Printable(fmt.Sprintf("%s %s → %s", c.Field, c.Before, c.After)))
		}
		if len(d.Fields) == api.MaxListed {
			fmt.Fprintf(out, "(only the first %d changes are listed)\n", api.MaxListed)
		}
		client.PrintLinks(out, "- ", d.Deleted, r.Deleted)
	}
	for _, l := range r.Errors {
		fmt.Fprintf(out, "! %s\n", client.FormatLink(l))
	}
	printGivenLinks(out, r.GivesLinks)
	fmt.Fprintf(out, "%s%d changed, %d deleted, %d unchanged\n", choose(r.Differences != nil, "dry run: ", ""), r.Updated, r.Deleted, r.Unchanged)
	if r.Skipped > 0 {
		fmt.Fprintf(out, "skipped, because someone else changed them meanwhile: %d\n", r.Skipped)
	}
	if r.Change != "" {
		fmt.Fprintf(out, "To undo this: turnout undo %s\n", r.Change)
	}
}
