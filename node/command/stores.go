package command

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/node/command/client"
	"turnout/node/command/table"
	"turnout/node/usage"
	"turnout/sales/salesapi"
)

func storePath(name string) string { return "/v1/stores/" + url.PathEscape(name) }

func storesCommand() *cobra.Command {
	return withDefault(storesListCommand(), groupCommand("stores", "Connect Shopify, WooCommerce or Stripe, and see their events",
		storesListCommand(),
		showCommand("show NAME", "Show a store's kind, the path of its webhook, and the events to subscribe to", "the name of a store", storePath),
		storesSetCommand(),
		rmCommand("rm NAME...", "Disconnect stores; their conversions stay", "the names of stores", storePath),
		storesCreditCommand(),
		storesLinksCommand(),
	))
}

func storesListCommand() *cobra.Command {
	var o client.Options
	var f salesapi.StoreEventFilter
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "list [NAME]",
		Short: "List the connected stores, their last events, and what became of each",
		Long: `List the connected stores, their last events, and what became of each. With a name, show only that store.

- booked: the order is a new conversion, or its conversion has changed
- duplicate: the conversion was already up to date
- recorded: the event is kept until its order arrives
- unattributed: the order has no valid click ID and no partner's coupon
- ignored: Turnout doesn't use the event
- test: the order is from the store's test mode, and isn't counted
- waiting: the event is stored, and will be booked as soon as the node can write
- invalid: the signature is valid, but the event can't be read
- refused: the store got an error, usually for a bad signature

Each node keeps the last 1,000 events of each store, and its last 20 refused calls until it restarts.`,
		Example: `  turnout stores list shop --order 1042`,
		Args:    argsBetween(0, 1, "at most the name of a store"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			args, err := argsOrNamedList(cmd, c, args, storePath("list"))
			if err != nil {
				return err
			}
			var list salesapi.StoreList
			if err := c.GetJSON(cmd.Context(), "/v1/stores", &list); err != nil {
				return err
			}
			names := args
			if len(args) == 0 {
				for _, s := range list.Stores {
					names = append(names, s.Name)
				}
			}
			list.Stores = slices.DeleteFunc(list.Stores, func(s salesapi.StoreStatus) bool { return !slices.Contains(names, s.Name) })
			events := []salesapi.StoreEvent{}
			query := url.Values{"limit": {strconv.Itoa(f.Limit)}, "outcome": {f.Outcome}, "order": {f.Order}}
			for _, name := range names {
				var page salesapi.StoreEventList
				if err := c.GetJSON(cmd.Context(), storePath(name)+"/events?"+query.Encode(), &page); err != nil {
					return withFlagNames(err)
				}
				events, list.MissingNodes = append(events, page.Events...), append(list.MissingNodes, page.MissingNodes...)
			}
			slices.SortStableFunc(events, func(a, b salesapi.StoreEvent) int { return b.Time.Compare(a.Time) })
			events, list.MissingNodes = events[:max(min(len(events), f.Limit), 0)], slices.Compact(slices.Sorted(slices.Values(list.MissingNodes)))
			if len(list.MissingNodes) > 0 {
				fmt.Fprintf(cmd.ErrOrStderr(), "The events on these nodes are missing, because they did not respond: %s\n", strings.Join(list.MissingNodes, ", "))
			}
			if asJSON {
				return json.NewEncoder(cmd.OutOrStdout()).Encode(map[string]any{"stores": list.Stores, "events": events, "missing_nodes": append([]string{}, list.MissingNodes...)})
			}
			return printStores(cmd.OutOrStdout(), list.Stores, events)
		}),
	}
	o.Register(cmd)
	cmd.Flags().IntVar(&f.Limit, "limit", 20, "show at most this `number` of events")
	cmd.Flags().StringVar(&f.Outcome, "outcome", "", "show only the events with this `outcome`, such as unattributed")
	cmd.Flags().StringVar(&f.Order, "order", "", "show only the events of the order with this `number` or ID")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the stores and events as JSON")
	return cmd
}

func printStores(out io.Writer, stores []salesapi.StoreStatus, events []salesapi.StoreEvent) error {
	if len(stores) == 0 {
		_, err := fmt.Fprintln(out, "No store is connected. Connect one with: turnout stores set NAME --kind KIND --secret SECRET")
		return err
	}
	w := table.New(out)
	fmt.Fprintln(w, "STORE\tKIND\tLAST EVENT\tWAITING\tPROBLEM")
	for _, s := range stores {
		problem := cmp.Or(s.Problem, choose(s.HasSecret, "", "it has no secret yet"))
		fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%s\n", s.Name, s.Kind, formatDate(s.LastEventAt, "never"), s.Waiting, cell(problem))
	}
	if len(events) > 0 {
		fmt.Fprintln(w, "\nTIME\tSTORE\tEVENT\tORDER\tAMOUNT\tPARTNER\tOUTCOME\tREASON")
	}
	for _, e := range events {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", e.Time.UTC().Format(time.DateTime), e.Store, cell(e.Type), cell(cmp.Or(e.Number, e.Order)),
			cell(strings.TrimSpace(e.Revenue+" "+e.Currency)), cell(e.Partner), e.Outcome, cell(e.Reason))
	}
	return w.Flush()
}

// webhookPages describes where each kind of store has its webhooks.
var webhookPages = map[string]string{
	"stripe":      "In Stripe, open Developers > Webhooks, and add a destination",
	"shopify":     "In Shopify, open Settings > Notifications > Webhooks, and create a webhook in JSON format for each event",
	"woocommerce": "In WooCommerce, open Settings > Advanced > Webhooks, and add an active webhook with this secret for each event",
}

func storesSetCommand() *cobra.Command {
	var o client.Options
	var kind, secret, host string
	cmd := &cobra.Command{
		Use:   "set NAME",
		Short: "Connect a store, and print the URL and the events for its webhook",
		Long: `Connect a store or change its secret, and print the URL and the events for its webhook.

Stripe and Shopify show the secret only after the webhook has been created. Run this command without --secret to get the URL,
and again with it. For WooCommerce, choose a long, random secret and enter it in both places.

The secret is stored encrypted, with a key that isn't in backups: after a restore to other nodes, set it again.`,
		Example: `  turnout stores set shop --kind shopify --secret "$SECRET" --host go.example.com`,
		Args:    argsBetween(1, 1, "the name of a store"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
			var store salesapi.Store
			if kind == "" {
				if err := c.GetJSON(cmd.Context(), storePath(args[0]), &store); client.HasKind(err, api.KindNotFound) {
					return usage.Errorf("--kind: a new store needs one; want stripe, shopify or woocommerce")
				} else if err != nil {
					return err
				}
				kind = store.Kind
			}
			if host == "" {
				if host, err = defaultHost(cmd.Context(), c); err != nil {
					return err
				}
			}
			origin, err := originOf(host)
			if err != nil {
				return err
			}
			if err := c.SendJSON(cmd.Context(), http.MethodPut, storePath(args[0]), map[string]string{"kind": kind, "secret": secret}, &store); err != nil {
				return withFlagNames(err)
			}
			out := cmd.OutOrStdout()
			fmt.Fprintf(out, "%s:\n\nURL     %s\nEvents  %s\n", webhookPages[store.Kind], origin+store.Path, strings.Join(store.Events, "\n        "))
			for _, event := range store.OptionalEvents {
				fmt.Fprintf(out, "        %s, if %s\n", event, store.NeededIf[event])
			}
			for _, warning := range store.Warnings {
				fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s\n", client.Printable(warning))
			}
			if host == hostPlaceholder {
				fmt.Fprintf(out, "\nReplace %s with the host of your links.\n", hostPlaceholder)
			}
			if !store.HasSecret {
				fmt.Fprintf(out, "\nEvents are refused until you set the webhook's secret: turnout stores set %s --secret SECRET\n", store.Name)
			}
			return nil
		}),
	}
	o.Register(cmd)
	cmd.Flags().StringVar(&kind, "kind", "", "`kind` of store: stripe, shopify or woocommerce")
	cmd.Flags().StringVar(&secret, "secret", "", "`secret` with which the store signs its events (default: unchanged)")
	cmd.Flags().StringVar(&host, "host", "", "`host` of your links, such as go.example.com, or http://HOST:PORT (default: the setting public_url, or the host with most links)")
	_ = cmd.RegisterFlagCompletionFunc("kind", cobra.FixedCompletions(slices.Sorted(maps.Keys(webhookPages)), cobra.ShellCompDirectiveNoFileComp))
	return cmd
}
