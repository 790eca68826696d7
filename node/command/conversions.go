package command

import (
	"cmp"
	"context"
	"errors"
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
	"github.com/spf13/pflag"

	"turnout/api"
	"turnout/node/command/client"
	"turnout/node/command/table"
	"turnout/node/usage"
	"turnout/sales/salesapi"
)

func conversionsCommand() *cobra.Command {
	return withDefault(conversionsListCommand(), groupCommand("conversions", "List, show, add, correct and credit leads and sales",
		conversionsListCommand(), conversionsShowCommand(), conversionsAddCommand(), conversionsCorrectCommand(), conversionsCreditCommand(),
		conversionsReviewCommand("approve", salesapi.ReviewApproved, "Approve a commission that is held for review"),
		conversionsReviewCommand("reject", salesapi.ReviewRejected, "Reject a commission that is held for review")))
}

func conversionsListCommand() *cobra.Command {
	var o client.Options
	var asJSON bool
	var file string
	filters := pflag.NewFlagSet("conversions", pflag.ContinueOnError)
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List leads and sales, newest first, or write all of them to a file",
		Long: `List leads and sales in their current version, newest first, however they were reported. Times are UTC.

--since and --until refer to when a conversion was first reported. --link, --tag, --domain and --prefix refer to links as
they are now. A file has all matching conversions, with each click's country, device, sub-IDs and so on. A workbook
continues on another sheet after 1,048,575 rows. To see postbacks that were refused, use turnout postbacks.`,
		Example: `  turnout conversions list --link go/summer --status sale --since 7d
  turnout conversions list --partner adnet --since 2026-11-01 --until 2026-12-01 -o november.xlsx`,
		Args: noArgs,
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			q := queryFromFlags(filters)
			if file != "" {
				format := fileFormat(file)
				if format == "json" || asJSON {
					return usage.Errorf("--output: JSON has only one page; want a file that ends in .csv, .xlsx or .ndjson, without --json")
				}
				q.Set("format", format)
				return downloadFile(cmd, c, "/v1/conversions?"+q.Encode(), file)
			}
			answer, err := c.Send(cmd.Context(), http.MethodGet, "/v1/conversions?"+q.Encode(), nil)
			if err != nil {
				return withFlagNames(err)
			}
			if asJSON {
				_, err = cmd.OutOrStdout().Write(answer)
				return err
			}
			var page salesapi.ConversionPage
			if err := client.Decode(answer, &page); err != nil {
				return err
			}
			if page.NextCursor != nil {
				defer fmt.Fprintf(cmd.ErrOrStderr(), "there are more: add --cursor %s, or write all of them to a file with -o\n", client.Printable(*page.NextCursor))
			}
			if err := printConversions(cmd.OutOrStdout(), page.Conversions); err != nil || page.Totals == nil {
				return err
			}
			return printConversionTotals(cmd.OutOrStdout(), page.Totals)
		}),
	}
	o.Register(cmd)
	filters.String("since", "", "a `time` such as 2026-11-20, or how long ago, such as 36h or 7d (default: all that are kept)")
	filters.String("until", "", "the end, which is excluded: a `time` as with --since")
	filters.String("tz", "", "`zone` in which days begin, and of the times in a file, such as Europe/Berlin (default UTC)")
	filters.String("link", "", "only those of the link with this `slug`, or HOST/SLUG")
	filters.String("tag", "", "only those of links with this `tag`")
	filters.String("domain", "", "only those of links of this `host`")
	filters.String("prefix", "", "only those of links whose slugs begin with this `text`")
	filters.String("partner", "", "only those of the partner with this `name`, or (none)")
	filters.String("status", "", "only those with this `status`: lead, sale or rejected")
	filters.String("txid", "", "only those with this order `number`")
	filters.String("click-id", "", "only those of this `click`")
	filters.String("store", "", "only the orders of the store with this `name`")
	filters.Bool("held", false, "only those that are held for review")
	filters.Bool("totals", false, "also print the totals of all matching conversions")
	filters.String("limit", "", "maximum `number` of conversions (default: 100, up to 1000; all in a file)")
	filters.String("cursor", "", "continue at this `position`, which the previous page printed")
	cmd.Flags().AddFlagSet(filters)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the API's response as JSON")
	cmd.Flags().StringVarP(&file, "output", "o", "", "`file` to write: .csv, .xlsx or .ndjson")
	return cmd
}

// cell formats text for a table, with a dash in place of an empty string.
func cell(text string) string { return client.Printable(cmp.Or(text, "-")) }

// conversionLink returns the name of c's link as reports show it.
func conversionLink(c *salesapi.Conversion) string {
	if c.Domain == "*" || c.Slug == "" {
		return c.Slug
	}
	return c.Domain + "/" + c.Slug
}

// commissionCell formats c's commission, with the state of its review.
func commissionCell(c *salesapi.Conversion) string {
	return cell(strings.TrimSpace(c.Commission+" "+c.CommissionCurrency)) + choose(c.Review != "", " (review "+c.Review+")", "")
}

func printConversions(out io.Writer, list []salesapi.Conversion) error {
	w := table.New(out)
	commissions := slices.ContainsFunc(list, func(c salesapi.Conversion) bool { return c.Commission+c.Review != "" })
	fmt.Fprintln(w, "TIME\tORDER\tSTATUS\tPAYOUT\tLINK\tPARTNER\tSOURCE\tCLICK"+choose(commissions, "\tCOMMISSION\tNET PROFIT", ""))
	for _, c := range list {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s %s\t%s\t%s\t%s\t%s", c.Time.UTC().Format(time.DateTime), cell(cmp.Or(c.OrderNumber, c.TxID)), c.Status, c.Payout, c.Currency,
			cell(conversionLink(&c)), cell(c.Partner), c.Source, c.ClickID)
		fmt.Fprintln(w, choose(commissions, "\t"+commissionCell(&c)+"\t"+choose(c.NetProfit != "", c.NetProfit+" "+c.Currency, "-"), ""))
	}
	return w.Flush()
}

func printConversionTotals(out io.Writer, t *salesapi.ConversionTotals) error {
	list := func(amounts map[string]string) string {
		var texts []string
		for _, currency := range slices.Sorted(maps.Keys(amounts)) {
			texts = append(texts, amounts[currency]+" "+currency)
		}
		return cell(strings.Join(texts, ", "))
	}
	w := table.New(out)
	fmt.Fprintf(w, "\nsales\t%d\nleads\t%d\nrejected\t%d\n", t.Sales, t.Leads, t.Rejected)
	fmt.Fprintf(w, "revenue\t%s\nof which leads\t%s\ncommission\t%s\n", list(t.Revenue), list(t.PendingRevenue), list(t.Commission))
	return w.Flush()
}

// A conversionCall is a command that responds with one conversion.
type conversionCall struct {
	client client.Options
	txID   string
	asJSON bool
	fields *pflag.FlagSet // the flags that become fields of the request body
}

func (o *conversionCall) register(cmd *cobra.Command, txIDUsage string) {
	o.client.Register(cmd)
	cmd.Flags().StringVar(&o.txID, "txid", "", txIDUsage)
	cmd.Flags().BoolVar(&o.asJSON, "json", false, "print the API's response as JSON")
}

func (o *conversionCall) registerFields(cmd *cobra.Command, statusDefault, currencyDefault string) {
	o.fields = pflag.NewFlagSet(cmd.Name(), pflag.ContinueOnError)
	o.fields.String("status", "", "the `status`: lead, sale or rejected"+statusDefault)
	o.fields.String("payout", "", "the `amount`, such as 12.50")
	o.fields.String("currency", "", "ISO 4217 `code`, such as EUR"+currencyDefault)
	cmd.Flags().AddFlagSet(o.fields)
}

// body returns the fields that the user has set.
func (o *conversionCall) body() map[string]string {
	body := map[string]string{}
	for name, values := range queryFromFlags(o.fields) {
		body[name] = values[0]
	}
	return body
}

// path returns the API path of the conversion that args and --txid identify. Without a click ID, it
// looks for the order number among all conversions.
func (o *conversionCall) path(cmd *cobra.Command, c *client.Client, args []string) (string, error) {
	query := ""
	if cmd.Flags().Changed("txid") {
		query = "?txid=" + url.QueryEscape(o.txID)
	}
	if len(args) == 1 {
		return "/v1/conversions/" + url.PathEscape(args[0]) + query, nil
	}
	if o.txID == "" {
		return "", usage.Errorf("%s wants a click ID, or an order number in --txid", cmd.CommandPath())
	}
	clickID, err := clickOfOrder(cmd.Context(), c, o.txID)
	return "/v1/conversions/" + clickID + query, err
}

// clickOfOrder returns the click ID of the only conversion with the given order number.
func clickOfOrder(ctx context.Context, c *client.Client, txID string) (string, error) {
	var page salesapi.ConversionPage
	err := c.GetJSON(ctx, "/v1/conversions?limit=2&txid="+url.QueryEscape(txID), &page)
	switch {
	case err != nil:
		return "", err
	case len(page.Conversions) == 0:
		return "", fmt.Errorf("there is no conversion with the order number %q", txID)
	case len(page.Conversions) > 1:
		return "", usage.Errorf("several clicks have the order number %q; add one of the click IDs that turnout conversions list --txid lists", txID)
	}
	return page.Conversions[0].ClickID, nil
}

// send makes the request and prints the conversion in the response.
func (o *conversionCall) send(cmd *cobra.Command, c *client.Client, method, path string, body any) error {
	answer, err := c.Send(cmd.Context(), method, path, body)
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Field == "click_id" && p.HasKind(api.KindInvalid) {
		return usage.Errorf("CLICK_ID%s", strings.TrimPrefix(p.Detail, p.Field))
	} else if err != nil {
		return withFlagNames(err)
	}
	if o.asJSON {
		_, err = cmd.OutOrStdout().Write(answer)
		return err
	}
	var v salesapi.Conversion
	if err := client.Decode(answer, &v); err != nil {
		return err
	}
	for _, notice := range v.Notices {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: %s\n", client.Printable(notice))
	}
	return printConversion(cmd.OutOrStdout(), &v)
}

func printConversion(out io.Writer, c *salesapi.Conversion) error {
	w := table.New(out)
	fmt.Fprintf(w, "order\t%s\n", cell(strings.Join(append([]string{c.TxID}, c.OtherIDs...), ", ")))
	fmt.Fprintf(w, "status\t%s\npayout\t%s %s\nlink\t%s\npartner\t%s\n", c.Status, c.Payout, c.Currency, cell(conversionLink(c)), cell(c.Partner)+choose(c.Assigned, " (credited by hand)", ""))
	if c.RejectionReason != "" {
		fmt.Fprintf(w, "reason\t%s\n", c.RejectionReason)
	}
	if c.OriginalPayout != "" {
		fmt.Fprintf(w, "originally\t%s %s\n", c.OriginalPayout, c.Currency)
	}
	if c.CommissionTerms != nil {
		fmt.Fprintf(w, "commission\t%s\nrate\t%s\n", commissionCell(c), c.CommissionTerms.Rate())
	}
	if c.Review != "" {
		for _, reason := range c.ReviewReasons {
			fmt.Fprintf(w, "%s\t%s\n", choose(c.Review == salesapi.ReviewPending, "held because", "was held because"), cell(cmp.Or(reviewReasons[reason], reason)))
		}
	}
	if c.ReviewedAt != nil {
		fmt.Fprintf(w, "reviewed\t%s by %s\n", c.ReviewedAt.UTC().Format(time.DateTime), cell(c.ReviewedBy))
	}
	fmt.Fprintf(w, "click\t%s\nclicked\t%s\n", c.ClickID, c.ClickedAt.UTC().Format(time.DateTime))
	for _, name := range slices.Sorted(maps.Keys(c.Click)) {
		fmt.Fprintf(w, "%s\t%s\n", name, cell(c.Click[name]))
	}
	fmt.Fprintln(w, "\nVERSION\tTIME\tSTATUS\tPAYOUT\tREFUND\tSOURCE\tBY")
	for _, v := range c.Versions {
		at := "unknown"
		if v.Time != nil {
			at = v.Time.UTC().Format(time.DateTime)
		}
		fmt.Fprintln(w, strings.Join([]string{strconv.FormatUint(v.Seq, 10), at, v.Status, v.Payout + " " + v.Currency, cell(v.Refund), v.Source, cell(v.Author)}, "\t"))
	}
	return w.Flush()
}

const selectingTxIDUsage = "order `number`; needed without a click ID, or if the click has several conversions"

func conversionsShowCommand() *cobra.Command {
	var o conversionCall
	cmd := &cobra.Command{
		Use:     "show [CLICK_ID]",
		Short:   "Show a conversion with its click, and all its versions with who reported them",
		Example: `  turnout conversions show --txid order-1`,
		Args:    argsBetween(0, 1, "a click ID"),
		RunE: o.client.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			path, err := o.path(cmd, c, args)
			if err != nil {
				return err
			}
			return o.send(cmd, c, http.MethodGet, path, nil)
		}),
	}
	o.register(cmd, selectingTxIDUsage)
	return cmd
}

func conversionsAddCommand() *cobra.Command {
	var o conversionCall
	cmd := &cobra.Command{
		Use:   "add [CLICK_ID]",
		Short: "Add a lead or sale that was never reported",
		Long: `Add a lead or sale that was never reported. It counts from now, and reaches sinks and partners as if a postback had
reported it. The click must be within the conversion window. The name of your token is recorded with it.
Without a click ID, give --partner or --slug, and an order number that no other conversion has.

If a store has reported an order with that number, the sale is that order: it gets the store's amount, and follows its
refunds. This needs --partner or --slug instead of a click ID.`,
		Example: `  turnout conversions add "$CID" --txid order-2 --payout 12.50 --currency EUR
  turnout conversions add --partner mia --txid order-3 --payout 80`,
		Args: argsBetween(0, 1, "a click ID"),
		RunE: o.client.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			body := o.body()
			body["txid"] = o.txID
			if len(args) == 1 {
				body["click_id"] = args[0]
			}
			return o.send(cmd, c, http.MethodPost, "/v1/conversions", body)
		}),
	}
	o.register(cmd, "the advertiser's order `number`; without one, the click has one conversion")
	o.registerFields(cmd, " (default sale)", " (default: default_currency of the settings)")
	o.fields.String("partner", "", "without a click ID: `name` of the partner to credit")
	o.fields.String("slug", "", "without a click ID: `slug` of the link to credit, together with its partner")
	o.fields.String("domain", "", "`host` of that link (default *)")
	cmd.Flags().AddFlagSet(o.fields)
	return cmd
}

func conversionsCorrectCommand() *cobra.Command {
	var o conversionCall
	cmd := &cobra.Command{
		Use:   "correct [CLICK_ID]",
		Short: "Change the status, payout or currency of a conversion, or refund it",
		Long: `Change the status, payout or currency of a conversion; what you leave out stays as it is. This adds a version with the name
of your token, and notifies sinks and partners. It also works after the conversion window. A later postback or import can
change the conversion again.`,
		Example: `  turnout conversions correct --txid order-1 --payout 10.00
  turnout conversions correct --txid order-1 --status rejected --rejection-reason duplicate
  turnout conversions correct --txid order-1 --refund 5.00`,
		Args: argsBetween(0, 1, "a click ID"),
		RunE: o.client.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if len(o.body()) == 0 {
				return usage.Errorf("%s wants --status, --payout or --currency, or else --refund", cmd.CommandPath())
			}
			path, err := o.path(cmd, c, args)
			if err != nil {
				return err
			}
			return o.send(cmd, c, http.MethodPatch, path, o.body())
		}),
	}
	o.register(cmd, selectingTxIDUsage)
	o.registerFields(cmd, "", "")
	o.fields.String("refund", "", "`amount` to subtract; a refund of all that is left rejects the conversion")
	o.fields.String("refund-id", "", "`text` that tells refunds of the same amount apart")
	o.fields.String("rejection-reason", "", "the `reason` that the partner sees: refunded, canceled, payment_failed, disputed, duplicate or ineligible")
	cmd.Flags().AddFlagSet(o.fields)
	return cmd
}
