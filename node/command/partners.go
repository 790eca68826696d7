package command

import (
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"turnout/api"
	"turnout/node/command/client"
	"turnout/node/usage"
	"turnout/sales/salesapi"
)

func partnersCommand() *cobra.Command {
	cmd := groupCommand("partners", "Manage partners: their links, coupons, commissions and postbacks", partnersListCommand(),
		partnersShowCommand(), partnersSetCommand(), partnersRmCommand(), partnersRefusedCommand(), partnersResendCommand(), partnersTestCommand())
	cmd.Long = `Manage partners: their links, coupons, commissions and postbacks.

A partner, such as an influencer or an affiliate, is credited with the sales from its links and coupons, and can earn a
commission on them. turnout import partners adds many at once, and turnout statements shows what you owe them.

Only a partner with a URL gets postbacks, which notify its own system of each conversion:

- A 400, 409 or 422 means that the partner has refused a postback. A 410 also stops all calls, until you change the partner
  or resend. After any other response except 2xx, or none within 20 s, Turnout retries for three days, at least every 15
  minutes. It honors Retry-After, up to an hour, and doesn't follow redirects.
- The queue holds 100,000 postbacks per partner. Further ones count as refused and can't be resent.
- If the click's node is down, a sale waits for it for a minute. Then partners without --params are notified, with the
  click's values empty and {incomplete} true. Others wait until the node is back, for up to three days, since only that
  node knows whether the sale is theirs.
- turnout status warns about partners that get nothing for a minute, and about postbacks refused in the last day.`
	return withDefault(partnersListCommand(), cmd)
}

func partnersListCommand() *cobra.Command {
	return listCommand("List the partners, with the status of their postbacks", "/v1/partners", printPartners)
}

func partnerPath(name string) string { return "/v1/partners/" + url.PathEscape(name) }

func printPartners(w io.Writer, v *salesapi.PartnerList) error {
	fmt.Fprintln(w, "PARTNER\tWAITING\tSENT\tREFUSED\tPROBLEM")
	for _, p := range v.Partners {
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%s\n", p.Name, p.Waiting, p.Sent, p.Refused, client.Printable(cmp.Or(p.Problem, "-")))
	}
	if u := v.Unknown; u.Waiting+u.Refused > 0 {
		fmt.Fprintf(w, "(clicks not known)\t%d\t-\t%d\t%s\n", u.Waiting, u.Refused, "partners with --params may have missed these conversions")
	}
	return nil
}

func partnersShowCommand() *cobra.Command {
	return showCommand("show NAME", "Show a partner's links, coupons, commission and postbacks", "the name of a partner", partnerPath)
}

func partnersSetCommand() *cobra.Command {
	var o client.Options
	var sign bool
	var terms commissionFlags
	var payout payoutDetailFlags
	var headers []string
	fields := pflag.NewFlagSet("partner", pflag.ContinueOnError)
	cmd := &cobra.Command{
		Use:   "set NAME",
		Short: "Add a partner, or change its links, coupons, commission or postbacks",
		Long: `Add a partner, or change some of its settings. An empty value, as in --tags '', resets a setting to its default.

A partner is credited with the sales of the clicks that match its --tags, --links and --params, and with the orders that use
its --coupons. Without any of these, a partner with a --url gets all sales. A change of the commission applies to sales from
now on; see turnout statements for what has been earned.

When a lead becomes a sale, or a sale's payout changes, the partner gets another postback. If you add leads or rejections
to --statuses, include {status} in the URL. Values are escaped, so they can't add a parameter or change the destination.
These are the macros:

- {sub1} to {sub20}, {query.NAME}: the visitor's parameters, such as {query.gclid}
- {payout}, {currency}: the partner's commission, or the whole payout if it has none
- {status}, {txid}, {seq}, {timestamp}: from the conversion; the last is when it was reported, in Unix seconds
- {id}: the postback's ID
- {click_id}, {seconds_since_click}, {slug}, {domain}, {country}, {variant}, {verdict}: from the click
- {incomplete}: true if only the click's ID is known, else false

--body posts JSON instead of a form. Inside its strings, macros are escaped. Elsewhere, they become numbers, booleans or
strings, as in {"order":"{txid}","amount":{payout}}.

With --sign or --secret, postbacks are signed according to Standard Webhooks. For a GET, the signed body is the query, as
sent. The secret and the headers are stored encrypted, with a key that isn't in backups: after a restore to other nodes,
set them again.`,
		Example: `  turnout partners set mia --tags mia --coupons MIA10 --commission 10% --hold-days 30
  turnout partners set mia --display-name 'Mia Müller' --email mia@example.com --paypal mia@example.com
  turnout partners set acme --url 'https://acme.example/postback?cid={sub2}&sum={payout}&cur={currency}' --params sub1=acme --payout-share 70`,
		Args: argsBetween(1, 1, "the name of a partner"),
		RunE: func(cmd *cobra.Command, args []string) error {
			changes, err := partnerChanges(fields)
			if err != nil {
				return err
			}
			secret := ""
			if sign {
				key := make([]byte, 32)
				rand.Read(key) // never returns an error
				secret = "whsec_" + base64.StdEncoding.EncodeToString(key)
				changes["secret"] = secret
			}
			if changes["body"] != nil && !fields.Changed("method") {
				changes["method"] = http.MethodPost
			}
			if len(changes)+len(headers) == 0 && !terms.changed() && !payout.changed() {
				return usage.Errorf("%s: nothing to set: specify fields such as --url; see: %s --help", cmd.CommandPath(), cmd.CommandPath())
			}
			c, err := o.Client()
			if err != nil {
				return err
			}
			partner := map[string]any{}
			err = c.GetJSON(cmd.Context(), partnerPath(args[0]), &partner)
			if err != nil && !client.HasKind(err, api.KindNotFound) {
				return err
			}
			if err := cmp.Or(terms.applyTo(partner), payout.applyTo(partner)); err != nil {
				return err
			}
			maps.Copy(partner, changes)
			if err := setHeaders(partner, headers); err != nil {
				return err
			}
			answer, err := c.Send(cmd.Context(), http.MethodPut, partnerPath(args[0]), partner)
			if err != nil {
				return withFlagNames(err)
			}
			if secret != "" {
				fmt.Fprintf(cmd.ErrOrStderr(), "The partner verifies the postbacks with this secret, which is not shown again:\n%s\n", secret)
			}
			var saved struct {
				GivesLinks []api.GivenLinks `json:"gives_links"`
			}
			if err := client.Decode(answer, &saved); err != nil {
				return err
			}
			printGivenLinks(cmd.ErrOrStderr(), saved.GivesLinks)
			return printFields(cmd.OutOrStdout(), answer, "gives_links")
		},
	}
	o.Register(cmd)
	fields.String("display-name", "", "the partner's `name` as people see it, in any script")
	fields.String("email", "", "the partner's email `address`")
	fields.String("note", "", "`text` for those who manage partners; the partner doesn't see it")
	fields.String("url", "", "`URL` to call, with macros such as {click_id}, {payout} and {sub1}")
	fields.String("method", "", "`GET`, or POST with the parameters as a form")
	fields.String("body", "", "`JSON` to post, with macros in its values")
	cmd.Flags().StringArrayVar(&headers, "header", nil, "secret `header` to send, such as 'Authorization: Bearer KEY'; without a value, it is removed; repeatable")
	fields.String("statuses", "", "which conversions it is notified of: a `list` of lead, sale and rejected (default: sale)")
	fields.String("tags", "", "only conversions of links with a tag in this `list`")
	fields.String("links", "", "only conversions of links with a slug in this `list`")
	fields.String("params", "", "only conversions of visitors who came with the parameters in this `list`, such as sub1=acme,src=mail")
	fields.String("coupons", "", "`list` of coupon codes that credit an order to the partner, ignoring case")
	fields.String("payout-share", "", "a commission in `percent` that is rounded down; --commission replaces it")
	fields.String("secret", "", "`secret` that signs the postbacks: whsec_ and 24 to 64 bytes in base64")
	cmd.Flags().AddFlagSet(fields)
	terms.register(cmd)
	payout.register(cmd)
	cmd.Flags().BoolVar(&sign, "sign", false, "create a new secret that signs the postbacks, and print it")
	cmd.MarkFlagsMutuallyExclusive("sign", "secret")
	return cmd
}

// partnerChanges converts the flags that the user has set to fields of a partner. A nil value
// resets the field to its default.
func partnerChanges(flags *pflag.FlagSet) (changes map[string]any, err error) {
	changes = map[string]any{}
	flags.VisitAll(func(f *pflag.Flag) {
		name, text := strings.ReplaceAll(f.Name, "-", "_"), f.Value.String()
		switch {
		case !f.Changed:
		case text == "":
			changes[name] = nil
		case slices.Contains([]string{"statuses", "tags", "links", "coupons"}, name):
			changes[name] = strings.Split(text, ",")
		case name == "params":
			params := map[string]string{}
			for pair := range strings.SplitSeq(text, ",") {
				param, value, ok := strings.Cut(pair, "=")
				if !ok {
					err = usage.Errorf("--params: %q has no =, want a list like sub1=acme,src=mail", pair)
				}
				params[param] = value
			}
			changes[name] = params
		default:
			changes[name] = text
		}
	})
	return changes, err
}

// setHeaders applies the values of the --header flags to a partner. An empty flag removes all headers.
func setHeaders(partner map[string]any, flags []string) error {
	for _, flag := range flags {
		headers, _ := partner["headers"].(map[string]any)
		if headers == nil || flag == "" {
			headers = map[string]any{}
		}
		name, value, ok := strings.Cut(flag, ":")
		if !ok && flag != "" {
			return usage.Errorf("--header: has no colon, want a name and a value like 'Authorization: Bearer KEY'")
		}
		maps.DeleteFunc(headers, func(other string, _ any) bool { return strings.EqualFold(other, name) })
		if value = strings.TrimSpace(value); value != "" {
			headers[name] = value
		}
		partner["headers"] = headers
	}
	return nil
}

func partnersRmCommand() *cobra.Command {
	return rmCommand("rm NAME...", "Remove partners and their waiting postbacks", "the names of partners", partnerPath)
}

func partnersRefusedCommand() *cobra.Command {
	path := func(args []string) string { return partnerPath(args[0]) + "/refused" }
	return tableCommand("refused NAME", "List the last 1,000 postbacks that a partner refused, with its responses", argsBetween(1, 1, "the name of a partner"), path, printRefused)
}

func printRefused(w io.Writer, v *salesapi.RefusedPostbackList) error {
	fmt.Fprintln(w, "TIME\tSALE\tORDER\tANSWER")
	for _, p := range v.Postbacks {
		fmt.Fprintf(w, "%s\t%s %s %s\t%s\t%s\n", p.Time.UTC().Format(time.DateTime), p.Status, p.Payout, p.Currency,
			client.Printable(cmp.Or(p.TxID, "-")), client.Printable(p.Answer))
	}
	return nil
}

func partnersResendCommand() *cobra.Command {
	var o client.Options
	cmd := &cobra.Command{
		Use:   "resend NAME",
		Short: "Resend postbacks that a partner refused, once you have fixed the cause",
		Args:  argsBetween(1, 1, "the name of a partner"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			_, err := c.Send(cmd.Context(), http.MethodPost, partnerPath(args[0])+"/resend", nil)
			return err
		}),
	}
	o.Register(cmd)
	return cmd
}

func partnersTestCommand() *cobra.Command {
	var o client.Options
	cmd := &cobra.Command{
		Use:   "test NAME",
		Short: "Call a partner's URL with a made-up sale, and show the response",
		Long: `Call a partner's URL with a made-up sale, and show the response. The click ID is test, and so is the start of the order
number. Nothing is counted.`,
		Args: argsBetween(1, 1, "the name of a partner"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			var v salesapi.PartnerTestResult
			if err := c.SendJSON(cmd.Context(), http.MethodPost, partnerPath(args[0])+"/test", nil, &v); err != nil {
				return err
			}
			out := cmd.OutOrStdout()
			fmt.Fprintf(out, "%s %s\n", v.Method, client.Printable(v.URL))
			if v.Form != "" {
				fmt.Fprintln(out, client.Printable(v.Form))
			}
			if v.Status == 0 {
				return fmt.Errorf("the partner did not answer: %s", client.Printable(v.Answer))
			}
			fmt.Fprintln(out, strings.TrimSpace(fmt.Sprintf("%d %s\n%s", v.Status, http.StatusText(v.Status), client.Printable(v.Answer))))
			if v.Status/100 != 2 {
				return errors.New("the partner did not accept it; a real sale would be retried or refused")
			}
			return nil
		}),
	}
	o.Register(cmd)
	return cmd
}
