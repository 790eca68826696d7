package command

import (
	"fmt"
	"maps"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/internal/sheet"
	"turnout/node/command/client"
	"turnout/node/usage"
	"turnout/raftstore/link"
)

// linkFieldUsage has the help texts of the flags for a link's fields.
var linkFieldUsage = map[string]string{
	"priority":        "order among the regexes of a domain, lowest `number` first (default: 0 for a new link)",
	"macros":          "`true` or false: whether to expand {…} macros in targets (default: true for a new link)",
	"status":          "`status` of the redirect: 301, 302, 303, 307 or 308 (default: 302 for a new link)",
	"enabled":         "`true` or false: false answers 410 (default: true for a new link)",
	"starts_at":       "`time` of the first redirect, such as 2026-11-27, in UTC, or 2026-11-27T09:00:00+01:00",
	"expires_at":      "`time` from which visitors get the expired target, or 410",
	"expired_target":  "`URL` for visitors who come after expires-at",
	"query":           "what happens to visitors' parameters: `drop`, append or override (default: drop for a new link)",
	"referrer_policy": "`Referrer-Policy` that is sent with the redirect",
	"max_age":         "`seconds` that browsers may cache a 301 or 308",
	"rules":           "`JSON` of the rules that send some visitors elsewhere",
	"split":           "`JSON` of the split: targets and their weights, and optionally ids and names",
	"sticky":          "`true` or false: whether visitors keep their variant of the split (default: true for a new link)",
	"max_clicks":      "maximum number of `clicks`",
	"over_target":     "`URL` for visitors beyond max-clicks",
	"fraud":           "`JSON` of what a fraudulent visit gets, such as {\"action\":\"block\"}",
	"honeypot":        "`true` or false: whether each visit counts as fraud (default: false for a new link)",
	"fallback":        "`URL` for visitors while the target is broken; see the setting check_targets",
	"tags":            "a `tag`; repeatable; replaces the link's current tags",
	"note":            "a `note` for yourself",
}

func linksSetCommand() *cobra.Command {
	var l linkOptions
	var asJSON bool
	changes := patch{}
	cmd := &cobra.Command{
		Use:   "set SLUG [TARGET]",
		Short: "Create a link, or change some of its fields",
		Long: `Create a link, or change some of its fields. An empty value, as in --note '', resets a field to its default. A new link
needs a TARGET.`,
		Example: `  turnout links set go/summer-deal 'https://store.example/p/123?cid={click_id}' --tag summer --tag store
  turnout links set go/summer-deal --status 301 --expires-at 2026-12-01T00:00:00Z`,
		Args: argsBetween(1, 2, "the slug of a link, and a target to send it to another one"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 2 {
				changes["target"] = args[1]
			}
			if len(changes) == 0 {
				return usage.Errorf("%s: nothing to set: specify a TARGET, or fields such as --tag; see: %s --help", cmd.CommandPath(), cmd.CommandPath())
			}
			for field, parse := range map[string]func(string) (time.Time, error){"starts_at": sheet.ParseTime, "expires_at": sheet.ParseEnd} {
				if text, ok := changes[field].(string); ok {
					t, err := parse(text)
					if err != nil {
						return usage.Errorf("--%s: %w", flagName(field), err)
					}
					changes[field] = t
				}
			}
			return l.set(cmd, args[0], changes, asJSON)
		},
	}
	l.register(cmd)
	changes.fieldFlags(cmd.Flags(), link.Link{}, linkFieldUsage, "domain", "slug", "match", "target", "created_at", "updated_at", "revision")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the link as JSON")
	return cmd
}

// set patches a link. If the link does not exist and changes has a target, set creates it.
func (l *linkOptions) set(cmd *cobra.Command, name string, changes patch, asJSON bool) error {
	c, err := l.client.Client()
	if err != nil {
		return err
	}
	created := false
	answer, err := c.Send(cmd.Context(), http.MethodPatch, l.path(name, ""), changes)
	if client.HasKind(err, api.KindNotFound) && changes["target"] != nil {
		created = true
		answer, err = c.Send(cmd.Context(), http.MethodPost, "/v1/links", l.createBody(name, changes))
	}
	if client.HasKind(err, api.KindNotFound) {
		return fmt.Errorf("%w; name a TARGET to create it", err)
	}
	if err != nil {
		return withFlagNames(err)
	}
	if asJSON {
		_, err = cmd.OutOrStdout().Write(answer)
		return err
	}
	if err := printLinkNotices(cmd, answer); err != nil {
		return err
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s %s\n", choose(created, "created", "changed"), client.Printable(l.slug(name)))
	printShortURL(cmd, c, answer)
	return err
}

// printLinkNotices prints the notices in the response to the write of a link.
func printLinkNotices(cmd *cobra.Command, answer []byte) error {
	var result struct {
		Notices []string `json:"notices"`
	}
	if err := client.Decode(answer, &result); err != nil {
		return err
	}
	for _, notice := range result.Notices {
		fmt.Fprintf(cmd.ErrOrStderr(), "notice: %s\n", client.Printable(notice))
	}
	return nil
}

// createBody returns the request body for creating the link. It contains changes plus the slug,
// domain and match type.
func (l *linkOptions) createBody(name string, changes patch) patch {
	body := maps.Clone(changes)
	body["slug"] = l.slug(name)
	for name, value := range map[string]string{"domain": l.domain, "match": l.match} {
		if value != "" {
			body[name] = value
		}
	}
	return body
}
