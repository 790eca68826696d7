package command

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/node/command/client"
	"turnout/node/datadir"
	"turnout/node/usage"
)

func tokensCommand() *cobra.Command {
	return groupCommand("tokens", "List, create and delete the tokens of a cluster",
		tokensListCommand(),
		showListedCommand("show ID", "Show a token, without its secret", "the ID of a token", "tokens", "id"),
		tokensCreateCommand(),
		tokensRmCommand(),
	)
}

func tokensListCommand() *cobra.Command {
	return listCommand("List the tokens, without their secrets", "/v1/tokens", func(w io.Writer, v *api.TokenList) error {
		fmt.Fprintln(w, "ID\tSCOPES\tCREATED\tEXPIRES\tNOTE\tPOSTBACK\tNAME\tLINKS\tLAST USED")
		for _, t := range v.Tokens {
			postback := "-"
			if t.Postback != nil {
				postback = strings.TrimSpace(string(api.Encode(t.Postback)))
			}
			links := cmp.Or(strings.Join(append(t.Tags, t.Domains...), ", "), "all")
			if t.Partner != "" {
				links = "partner " + t.Partner
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", t.ID, strings.Join(t.Scopes, ", "), formatDate(t.CreatedAt, "-"), formatDate(t.ExpiresAt, "never"),
				client.Printable(cmp.Or(t.Note, "-")), client.Printable(postback), client.Printable(cmp.Or(t.Name, "-")), client.Printable(links),
				formatDate(t.LastUsedAt, "-"))
		}
		if len(v.MissingNodes) > 0 {
			fmt.Fprintf(w, "\nThese nodes didn't respond, so tokens may have been used there more recently: %s\n", strings.Join(v.MissingNodes, ", "))
		}
		return nil
	})
}

func tokensCreateCommand() *cobra.Command {
	var o client.Options
	var asJSON bool
	fields := patch{}
	cmd := &cobra.Command{
		Use:   "create",
		Short: "Create a token and print it; its secret is shown only once",
		Long: `Create a token and print it; its secret is shown only once.

A token with --tag or --domain can only read, and only those links, without your notes, and their data. Deleted links
disappear from its reports.

A token with --partner can only read that partner's links, clicks, reports, orders and statements, without costs or profit.
Its scopes are links:read, clicks:read and reports:read, unless you choose fewer.

--postback limits what a token with the scope postback can report, even from one of the allowed_sources:

- tags, domains: the click's link must have one of these tags, or be on one of these domains. Once that link is deleted,
  its clicks get a 403, even if you create it again.
- max_payout: the maximum payout of one conversion, by currency. Other currencies are refused. If there are several, each
  payout must name one.
- sources: addresses and networks that may use the token.`,
		Example: `  turnout tokens create --scope links:write --name 'campaign team'
  turnout tokens create --partner mia
  turnout tokens create --scope reports:read --tag partner-7 --expires-at 2027-12-31T00:00:00Z
  turnout tokens create --scope postback --postback '{"tags":["store"]}' --expires-at 2027-12-31T00:00:00Z`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			for _, field := range []string{"tags", "domains", "partner"} {
				if v, given := fields[field]; given && v == nil { // for example, from an unset shell variable
					return usage.Errorf("--%s: is empty, so the token would see all links; leave it out if you want that", flagName(field))
				}
			}
			c, err := o.Client()
			if err != nil {
				return err
			}
			answer, err := c.Send(cmd.Context(), http.MethodPost, "/v1/tokens", fields)
			if err != nil {
				return withFlagNames(err)
			}
			if !asJSON {
				var made api.Token
				if err := client.Decode(answer, &made); err != nil {
					return err
				}
				answer = []byte(made.Token + "\n")
			}
			_, err = cmd.OutOrStdout().Write(answer)
			return err
		},
	}
	o.Register(cmd)
	fields.fieldFlags(cmd.Flags(), api.TokenRequest{}, map[string]string{
		"scopes":     "what it may do: admin, manage, links:write, links:read, clicks:read, reports:read or postback; repeat the `scope` for several",
		"name":       "a `name` for the history of changes, such as whose token it is",
		"note":       "a `note` for yourself",
		"expires_at": "`time` when it expires, such as 2027-12-31T00:00:00Z (default: never)",
		"tags":       "limit it to links with this `tag`, and their data; repeatable",
		"domains":    "limit it to links on this `domain`; repeatable",
		"partner":    "limit it to the data of the partner with this `name`",
		"postback":   "`JSON` that limits the scope postback: tags, domains, max_payout, sources",
	})
	_ = cmd.RegisterFlagCompletionFunc("scope", cobra.FixedCompletions([]string{"admin", "manage", "links:write", "links:read", "clicks:read", "reports:read", "postback"}, cobra.ShellCompDirectiveNoFileComp))
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the API's response as JSON")
	return cmd
}

func tokensRmCommand() *cobra.Command {
	path := func(id string) string { return "/v1/tokens/" + url.PathEscape(id) }
	return rmCommand("rm ID...", "Delete tokens by ID; they stop working immediately", "the ids of tokens, as turnout tokens list shows them", path)
}

func tokenCommand() *cobra.Command {
	return groupCommand("token", "Replace this node's admin token", tokenResetCommand())
}

func tokenResetCommand() *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "reset",
		Short: "Replace the token in a node's admin.token; the old one stops working",
		Long: `Replace the token in a node's admin.token. The node may be running; the old token stops working within a second.

To replace a token that you supplied with --admin-token-file, edit that file.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			file, err := datadir.ResetAdminToken(dir)
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "a new token is in %s\n", file)
			return err
		},
	}
	cmd.Flags().StringVar(&dir, "data-dir", client.DataDir(), "`directory` of the node")
	return cmd
}
