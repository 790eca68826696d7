package command

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"turnout/api"
	"turnout/clicklog/dimension"
	"turnout/node/command/client"
	"turnout/node/command/table"
)

func reportCommand() *cobra.Command {
	var o client.Options
	var asJSON bool
	var file string
	filters := pflag.NewFlagSet("report", pflag.ContinueOnError)
	cmd := &cobra.Command{
		Use:   "report",
		Short: "Show clicks, visitors, conversions and revenue of many links, by day, country, tag and more",
		Long: `Show clicks, visitors, conversions and revenue on all nodes, for all links or only those that match the flags.

` + wrap("--by sets what each row is: link, tag or domain; hour, day, week or month; "+strings.Join(dimension.Summary(), ", ")+
			" or partner; or one of these with a time, link, tag or domain. Reports go back 400 days.") + `

- Sums are exact. Up to 10,000 of a day's largest values get their own rows, and the rest are combined as "other".
- Visitors are estimated, with the standard error. Beyond 8 million clicks on a node, the estimate samples one visitor in
  4, and beyond 32 million, one in 16. In the API, sample=1 uses all of them.
- Bots include link previews, which turnout stats counts separately. If there are any, a column shows how many.
- The period begins with a whole hour, or a whole day, week or month if the rows are those, and ends with a whole quarter
  hour. If that extends the period that you asked for, a note on standard error says so.
- If data is missing, a warning on standard error names the node and the period, whatever the format.
- Conversions are grouped with their clicks, or as (unknown) if the click is no longer known.
- Each version of a conversion counts when it was reported, so a refund lowers the revenue of its own day.
- Revenue includes the payouts of leads. If there are any, a column shows that part as pending. It also includes what
  turnout import earnings has booked.
- Costs are what turnout import costs has booked. Other clicks cost what their parameter cost says, in the
  default_currency of the settings. Invalid clicks cost money too.
- Profit is revenue minus cost, by currency. --sort compares currencies using the exchange_rates of the settings.
- If partners earn a commission, columns show it and the net profit after it.
- RATE is conversions per click, and EPC is revenue per click. COST/SALE and ROI count both costs and commissions as money
  spent. A dash means that the ratio is undefined, or that it would compare currencies without an exchange rate.
- With --by link,variant, or --by variant --slug SLUG, each split is compared: its variants by name, and whether the one
  with the most sales per click is significantly better than all others (exact binomial test, p < 0.05 after Bonferroni's
  correction).
- Of a visitor's parameters, the first one of a name counts, ignoring case, up to 200 bytes.
- A click counts for one partner: among those whose parameters, tags and links match, the one with the most conditions,
  then the first by name. Parameters other than sub1 to sub20 and utm_* count only once a partner uses them.
  A conversion keeps the partner that its click had when the conversion was first reported.
- After an upgrade from 1.0, reports go back to the oldest click that was in the log.`,
		Example: `  turnout report --by country --tag summer --since 7d
  turnout report --by link,day --since 30d -o summer.xlsx`,
		Args: noArgs,
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			c.Timeout = 0 // large reports take a long time
			q := queryFromFlags(filters)
			if file != "" {
				q.Set("format", fileFormat(file))
				return downloadFile(cmd, c, "/v1/reports?"+q.Encode(), file)
			}
			answer, err := c.Send(cmd.Context(), "GET", "/v1/reports?"+q.Encode(), nil)
			if err != nil {
				return withFlagNames(err)
			}
			return printReport(cmd, answer, asJSON)
		}),
	}
	o.Register(cmd)
	filters.String("by", "day", "what a row is: `names`, separated by commas")
	filters.String("since", "", "a `time` such as 2026-11-20, or how long ago, such as 36h or 7d (default 7d)")
	filters.String("until", "", "the end, a `time` as with --since")
	filters.String("tz", "", "`zone` in which days begin, such as Europe/Berlin (default UTC)")
	filters.String("tag", "", "only links with this `tag`")
	filters.String("domain", "", "only links of this `host`")
	filters.String("prefix", "", "only links whose slugs begin with this `text`")
	filters.String("slug", "", "only links with this `slug`")
	filters.String("filter", "", "only clicks such as `country:DE,device:mobile`")
	filters.String("sort", "", "a `column` such as clicks, sales, revenue, revenue:EUR, net_profit, conversion_rate, roi or name")
	filters.String("order", "", "`asc` or desc (default: times and names ascend, numbers descend)")
	filters.Int("limit", 1000, "maximum `number` of rows; one more has the rest")
	filters.String("compare", "", "`previous` also shows the period before, and a number of days such as 7d the same times that much earlier")
	cmd.Flags().AddFlagSet(filters)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the API's response as JSON")
	cmd.Flags().StringVarP(&file, "output", "o", "", "`file` to write: .csv, .xlsx, .ndjson or .json")
	return cmd
}

func printReport(cmd *cobra.Command, answer []byte, asJSON bool) error {
	var v struct {
		api.Report
		Rows []json.RawMessage `json:"rows"` // the names of a row's members depend on By
	}
	if err := client.Decode(answer, &v); err != nil {
		return err
	}
	if v.Warnings == nil { // the node runs a version without this field
		v.Explain()
	}
	defer client.PrintWarnings(cmd.ErrOrStderr(), v.Warnings, v.Notices)
	if asJSON {
		_, err := cmd.OutOrStdout().Write(answer)
		return err
	}
	w := table.New(cmd.OutOrStdout())
	fmt.Fprintf(w, "%s\tCLICKS\tVISITORS\tSUSPECTS\tINVALID\tBOTS\tCONVERSIONS\tREVENUE\tCOST\tPROFIT", strings.ToUpper(strings.Join(v.By, "\t")))
	previews := v.Total.Previews > 0
	pending := len(v.Total.PendingRevenue) > 0
	headers, measures := measureColumns(&v.Total)
	fmt.Fprintln(w, choose(previews, "\tPREVIEWS IN BOTS", "")+choose(pending, "\tPENDING IN REVENUE", "")+headers)
	row := func(name string, c *api.ReportCounts) {
		fmt.Fprintf(w, "%s\t%d\t%s\t%d\t%d\t%d\t%d\t%s\t%s\t%s", name, c.Clicks, formatEstimate(c.Visitors, c.VisitorsError), c.Suspects, c.Invalid, c.Bots,
			c.Conversions, formatAmounts(c.Revenue), formatAmounts(c.Cost), formatAmounts(c.Profit))
		fmt.Fprintln(w, choose(previews, fmt.Sprint("\t", c.Previews), "")+choose(pending, "\t"+formatAmounts(c.PendingRevenue), "")+measures(c))
	}
	for _, raw := range v.Rows {
		var counts api.ReportCounts
		var values map[string]any
		if json.Unmarshal(raw, &counts) != nil || json.Unmarshal(raw, &values) != nil {
			return fmt.Errorf("read answer: a row is %s", raw)
		}
		names := make([]string, len(v.By))
		for i, name := range v.By {
			names[i] = client.Printable(fmt.Sprint(values[name]))
		}
		row(strings.Join(names, "\t"), &counts)
	}
	blank := strings.Repeat("\t", len(v.By)-1)
	row("total"+blank, &v.Total)
	if v.Previous != nil {
		row("before"+blank, v.Previous)
	}
	for i := range v.Splits {
		printSplit(w, &v.Splits[i])
	}
	return w.Flush()
}

// measureColumns returns the headers of the columns for commissions, ratios and coupons that apply to a
// report with the given total, and a function that formats a row's cells. Each cell starts with a tab.
func measureColumns(total *api.ReportCounts) (headers string, cells func(*api.ReportCounts) string) {
	commission := len(total.Commission) > 0
	converted := total.Conversions > 0
	coupons := total.CouponConversions != 0
	net, spent := commission && total.NetProfit != nil, len(total.Cost) > 0 || commission && total.Cost != nil
	headers = choose(commission, "\tCOMMISSION", "") + choose(net, "\tNET PROFIT", "") + choose(converted, "\tRATE\tEPC", "") + choose(spent, "\tCOST/SALE\tROI", "") +
		choose(coupons, "\tBY COUPON", "")
	return headers, func(c *api.ReportCounts) string {
		return choose(commission, "\t"+formatAmounts(c.Commission), "") + choose(net, "\t"+formatAmounts(c.NetProfit), "") +
			choose(converted, "\t"+formatRatio(c.ConversionRate)+"\t"+formatAmounts(c.EarningsPerClick), "") +
			choose(spent, "\t"+formatAmounts(c.CostPerSale)+"\t"+formatRatio(c.ROI), "") + choose(coupons, fmt.Sprint("\t", c.CouponConversions), "")
	}
}

// formatRatio formats a ratio as a percentage, or as "-" if it is nil.
func formatRatio(ratio *float64) string {
	if ratio == nil {
		return "-"
	}
	return fmt.Sprintf("%.2f%%", *ratio*100)
}

func printSplit(w io.Writer, s *api.SplitResult) {
	fmt.Fprintf(w, "\nSplit of %s:\nVARIANT\tNAME\tCLICKS\tSALES\tSALES/CLICK\n", client.Printable(s.Link))
	leader := ""
	for _, v := range s.Variants {
		fmt.Fprintf(w, "%d\t%s\t%d\t%d\t%s\n", v.ID, choose(v.Removed, "(removed)", cell(v.Name)), v.Clicks, v.Sales, formatRatio(v.SalesPerClick))
		if s.Leader != nil && *s.Leader == v.ID {
			leader = choose(v.Name != "", cell(v.Name), fmt.Sprint("Variant ", v.ID))
		}
	}
	switch {
	case s.Leader == nil:
		fmt.Fprintln(w, "No variant leads.")
	case s.PValue == nil:
		fmt.Fprintf(w, "%s leads, but that can't be tested: data is missing, or a variant has more cancellations than sales.\n", leader)
	case s.Significant:
		fmt.Fprintf(w, "%s leads, and its advantage is statistically significant (p = %.4f).\n", leader, *s.PValue)
	default:
		fmt.Fprintf(w, "%s leads, but that may be chance (p = %.4f).\n", leader, *s.PValue)
	}
}

// formatAmounts formats amounts in the order of their currencies, as in "1.50 EUR, 2.00 USD". It
// returns "-" if there are none.
func formatAmounts(amounts map[string]string) string {
	var parts []string
	for _, currency := range slices.Sorted(maps.Keys(amounts)) {
		parts = append(parts, amounts[currency]+" "+currency)
	}
	if parts == nil {
		return "-"
	}
	return strings.Join(parts, ", ")
}

// wrap breaks a paragraph into lines that are as wide as those of the other help texts.
func wrap(paragraph string) string {
	const width = 125
	var lines []string
	for word := range strings.FieldsSeq(paragraph) {
		if last := len(lines) - 1; last >= 0 && len(lines[last])+1+len(word) <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return strings.Join(lines, "\n")
}
