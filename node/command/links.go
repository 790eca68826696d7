package command

import (
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/node/command/client"
)

func linksCommand() *cobra.Command {
	return groupCommand("links", "Create, list, change and delete links",
		linksListCommand(), linksShowCommand(), linksSetCommand(), linksEditCommand(), linksRmCommand(), linksRenameCommand(), linksRestoreCommand())
}

// linkOptions holds the flags of the commands that address individual links.
type linkOptions struct {
	client client.Options
	domain string
	match  string
}

func (l *linkOptions) register(cmd *cobra.Command) {
	l.client.Register(cmd)
	f := cmd.Flags()
	f.StringVar(&l.domain, "domain", "", "`host` of the link (default: *, all hosts)")
	f.StringVar(&l.match, "match", "", "exact, prefix or regex: the link's `match` (default: exact, or prefix for a slug that ends in /*)")
	cmd.ValidArgsFunction = l.complete
}

// slug converts a command-line argument to a slug. Regular expressions are left unchanged.
func (l *linkOptions) slug(name string) string {
	if l.match == "regex" {
		return name
	}
	return slugOfPath(name)
}

// path returns the API path and query for the named link. action is an optional suffix for the
// path, such as "/rename".
func (l *linkOptions) path(name, action string) string {
	q := url.Values{}
	if l.domain != "" {
		q.Set("domain", l.domain)
	}
	if l.match != "" {
		q.Set("match", l.match)
	}
	return "/v1/links/" + url.PathEscape(l.slug(name)) + action + "?" + q.Encode()
}

// completionTimeout limits the request for shell completions.
const completionTimeout = 2 * time.Second

// complete is a cobra completion function that suggests the slugs with the typed prefix.
func (l *linkOptions) complete(cmd *cobra.Command, args []string, name string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 && cmd.Name() != "rm" {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	c, err := l.client.Client()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	c.Timeout = completionTimeout
	q := url.Values{"prefix": {name}, "limit": {"50"}}
	if l.domain != "" {
		q.Set("domain", l.domain)
	}
	var page api.LinkPage[linkSummary]
	if err := c.GetJSON(cmd.Context(), "/v1/links?"+q.Encode(), &page); err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var slugs []string
	for _, one := range page.Links {
		slugs = append(slugs, one.Slug)
	}
	return slugs, cobra.ShellCompDirectiveNoFileComp
}

func linksShowCommand() *cobra.Command {
	var l linkOptions
	var asJSON bool
	var at string
	cmd := &cobra.Command{
		Use:     "show SLUG",
		Aliases: []string{"get"},
		Short:   "Show a link with all its fields",
		Example: `  turnout links show go/summer-deal`,
		Args:    argsBetween(1, 1, "the slug of a link"),
		RunE: func(cmd *cobra.Command, args []string) error {
			path := l.path(args[0], "")
			if at != "" {
				path += "&at=" + url.QueryEscape(at)
			}
			return printResource(cmd, &l.client, path, asJSON)
		},
	}
	l.register(cmd)
	cmd.Flags().StringVar(&at, "at", "", atUsage)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the API's response as JSON")
	return cmd
}

// atUsage is the help text of the --at flag.
const atUsage = "show the state at a `time` such as 2026-11-20T15:00:00Z, or how long ago, such as 90m or 7d"

func linksRmCommand() *cobra.Command {
	var l linkOptions
	cmd := &cobra.Command{
		Use:     "rm SLUG...",
		Aliases: []string{"delete"},
		Short:   "Delete links; their visitors then get a 404",
		Example: `  turnout links rm go/summer-deal go/autumn-deal`,
		Args:    argsBetween(1, 1<<20, "the slugs of links"),
		RunE:    l.client.WithClient(deleteResources(func(name string) string { return l.path(name, "") })),
	}
	l.register(cmd)
	return cmd
}

func linksRenameCommand() *cobra.Command {
	var l linkOptions
	var keepOld bool
	cmd := &cobra.Command{
		Use:   "rename SLUG NEW",
		Short: "Change a link's slug; it keeps its stats and click IDs",
		Long: `Change a link's slug. It keeps its stats, and earlier clicks can still convert.

With --keep-old, the old slug keeps working. It becomes a separate link, with its own stats.`,
		Example: `  turnout links rename go/sumer-deal go/summer-deal --keep-old`,
		Args:    argsBetween(2, 2, "the slug of a link and its new slug"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return l.rename(cmd, args[0], args[1], keepOld)
		},
	}
	l.register(cmd)
	cmd.Flags().BoolVar(&keepOld, "keep-old", false, "keep the old slug working")
	return cmd
}

func (l *linkOptions) rename(cmd *cobra.Command, from, to string, keepOld bool) error {
	c, err := l.client.Client()
	if err != nil {
		return err
	}
	body := patch{"slug": l.slug(to), "keep_old": keepOld}
	answer, err := c.Send(cmd.Context(), http.MethodPost, l.path(from, "/rename"), body)
	if err != nil {
		return withFlagNames(err)
	}
	if err := printLinkNotices(cmd, answer); err != nil {
		return err
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "renamed %s to %s\n", client.Printable(l.slug(from)), client.Printable(l.slug(to)))
	return err
}

func linksRestoreCommand() *cobra.Command {
	var l linkOptions
	cmd := &cobra.Command{
		Use:     "restore SLUG",
		Short:   "Restore a deleted link, with its stats and click IDs",
		Example: `  turnout links restore go/summer-deal`,
		Args:    argsBetween(1, 1, "the slug of a link that was deleted"),
		RunE: l.client.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if _, err := c.Send(cmd.Context(), http.MethodPost, l.path(args[0], "/restore"), nil); err != nil {
				return withFlagNames(err)
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "restored %s\n", client.Printable(l.slug(args[0])))
			return err
		}),
	}
	l.register(cmd)
	return cmd
}
