package command

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"turnout/api"
	"turnout/node/command/client"
	"turnout/sales/salesapi"
)

func importConversionsCommand() *cobra.Command {
	var o client.Options
	params := pflag.NewFlagSet("conversions", pflag.ContinueOnError)
	cmd := &cobra.Command{
		Use:   "conversions FILE",
		Short: "Import leads and sales from a network's report",
		Long: `Import leads and sales from a network's report, a CSV file or Excel workbook, or - for standard input.

Columns and statuses can have the names that networks use, in many languages. The command prints how it read the columns,
and the totals. It refuses a file that it could misread; see turnout formats tables.

A row needs the click ID, or an order number that was
reported before. You can safely import a file again: nothing is counted twice, and partners are notified only of what is
new. If a row differs from a known sale, the row wins, unless you use --only-new. What the file has no column for stays as
it is. The items of an order add up, so put them all into one file. A negative amount is a correction, and is subtracted once.

The exit status is 1 if a row was rejected.`,
		Example: `  turnout import conversions december.xlsx --dry-run
  turnout import conversions december.csv --column txid='Order ref' --column payout='Your share'`,
		Args: client.OneFile,
		RunE: func(cmd *cobra.Command, args []string) error {
			var a salesapi.TableImportResult
			name, err := uploadTable(cmd, &o, args[0], "/v1/import/conversions", params, &a)
			if err != nil {
				return err
			}
			return printTableImport(cmd, name, &a, isSet(params, "dry-run"))
		},
	}
	o.Register(cmd)
	params.Bool("dry-run", false, "book nothing, only show what would happen")
	params.Bool("only-new", false, "skip known conversions, for a file that is older than the latest reports")
	params.StringArray("column", nil, "a field and the name of its column, as `txid=Order`: click_id, txid, status, payout, currency or item")
	addStatusFlags(params)
	addReadingFlags(params)
	addMappingFlags(params)
	cmd.Flags().AddFlagSet(params)
	return cmd
}

// addStatusFlags adds the flags that give the meanings of a network's words for statuses.
func addStatusFlags(params *pflag.FlagSet) {
	params.StringArray("lead-status", nil, "the file's `words` for pending sales, separated by commas")
	params.StringArray("sale-status", nil, "the file's `words` for approved sales")
	params.StringArray("rejected-status", nil, "the file's `words` for declined or reversed sales")
	params.StringArray("ignore-status", nil, "the file's `words` for rows that are not to be imported")
}

// addReadingFlags adds the flags that resolve doubts about a file of conversions, costs or earnings.
func addReadingFlags(params *pflag.FlagSet) {
	params.StringArray("skip-column", nil, "`name` of a column that has no bearing on the amounts; repeatable")
	params.String("currency", "", "`code` of the currency, if the file has none or only a sign such as $ (default: default_currency of the settings)")
	params.String("decimal", "", "how to read amounts such as 1,234: with a decimal `point` or comma (default: as the file shows)")
	params.StringArray("total-label", nil, "`text` that marks a total among rows that look like data; repeatable")
	params.Bool("ignore-totals", false, "import the rows even if they don't add up to the file's total, or one looks like a total")
}

// uploadTable uploads a file of conversions, costs or earnings to path and decodes the response into
// result. It returns the name of the file for messages.
func uploadTable(cmd *cobra.Command, o *client.Options, file, path string, params *pflag.FlagSet, result any) (name string, err error) {
	f, err := client.OpenInput(cmd.InOrStdin(), file)
	if err != nil {
		return "", err
	}
	defer f.Close()
	c, err := o.Client()
	if err != nil {
		return "", err
	}
	err = sendAndAsk(cmd, f, params, func() error {
		u := f.Upload(cmd.ErrOrStderr())
		defer u.Progress.Finish()
		return c.Post(cmd.Context(), path+"?"+queryFromFlags(params).Encode(), "application/octet-stream", u, result)
	})
	if broken, ok := errors.AsType[*client.InterruptedError](err); ok {
		return "", fmt.Errorf("%w\nrepeat the command; nothing is booked twice", broken)
	}
	if p, ok := errors.AsType[*client.Problem](err); ok {
		var others strings.Builder
		for _, e := range p.Others {
			fmt.Fprintf(&others, "\n%s:%d: %s", client.Printable(f.Name), e.Line, client.Printable(client.AsFlags(e.Error)))
		}
		p.Detail = client.AsFlags(p.Detail)
		if p.HasKind(api.KindBadFile) {
			problem := strings.TrimPrefix(p.Detail, fmt.Sprintf("line %d: ", p.Line))
			return "", fmt.Errorf("%s:%d: %s%s\nnothing was booked", client.Printable(f.Name), p.Line, client.Printable(problem), &others)
		}
		if len(p.Others) > 0 {
			return "", fmt.Errorf("%w%s", err, &others)
		}
	}
	return f.Name, client.AsUsage(err)
}

func isSet(flags *pflag.FlagSet, name string) bool {
	v, err := flags.GetBool(name)
	return err == nil && v
}

// printColumns prints which field each column of the named file was read as, and which columns were
// skipped. It prints nothing if the file is not a table.
func printColumns(w io.Writer, name string, t *api.TableColumns) {
	var used, skipped []string
	for _, c := range t.Columns {
		used = append(used, choose(c.Name == c.Field, c.Field, fmt.Sprintf("%q as %s", c.Name, c.Field)))
	}
	for _, column := range t.SkippedColumns {
		skipped = append(skipped, strconv.Quote(column))
	}
	if len(used) > 0 {
		fmt.Fprintf(w, "%s: columns: %s\n", client.Printable(name), client.Printable(strings.Join(used, ", ")))
	}
	if len(skipped) > 0 {
		fmt.Fprintf(w, "%s: skipped columns: %s\n", client.Printable(name), strings.Join(skipped, ", "))
	}
}

// formatTableTotal formats t, as in "12.00 EUR in 2 rows with status sale".
func formatTableTotal(t salesapi.TableTotal) string {
	text := fmt.Sprintf("%s in %d %s", strings.TrimSpace(t.Amount+" "+t.Currency), t.Rows, choose(t.Rows == 1, "row", "rows"))
	if t.Status != "" {
		text += " with status " + t.Status
	}
	return text
}

func printTableImport(cmd *cobra.Command, name string, a *salesapi.TableImportResult, dryRun bool) error {
	errOut := cmd.ErrOrStderr()
	printColumns(errOut, name, &a.TableColumns)
	for _, t := range a.Totals {
		fmt.Fprintf(errOut, "%s: total: %s\n", client.Printable(name), client.Printable(formatTableTotal(t)))
	}
	for _, n := range a.Notices {
		fmt.Fprintf(errOut, "%s: note: %s\n", client.Printable(name), client.Printable(client.AsFlags(n.Notice)))
	}
	for _, e := range a.Errors {
		fmt.Fprintf(errOut, "%s:%d: %s\n", client.Printable(name), e.Line, client.Printable(client.AsFlags(e.Error)))
	}
	if more := a.Rejected - len(a.Errors); more > 0 {
		fmt.Fprintf(errOut, "%s: lines rejected that are not listed: %d\n", client.Printable(name), more)
	}
	_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s%d booked, %d changed, %d already known, %d ignored, %d rejected\n",
		choose(dryRun, "nothing was booked; it would be: ", ""), a.Booked, a.Changed, a.Duplicates, a.Ignored, a.Rejected)
	if err == nil && a.Change != "" {
		_, err = fmt.Fprintf(errOut, "to undo this import: turnout undo %s\n", client.Printable(a.Change))
	}
	if err == nil && a.Rejected > 0 {
		err = fmt.Errorf("lines rejected: %d", a.Rejected)
	}
	return err
}

// importDays imports a file of amounts by day and prints the result. kind says whether they are costs or earnings.
func importDays(cmd *cobra.Command, o *client.Options, file, kind string, params *pflag.FlagSet) error {
	var a salesapi.CostImportResult
	name, err := uploadTable(cmd, o, file, "/v1/import/"+kind, params, &a)
	if err != nil {
		return err
	}
	sums := map[string]string{}
	for currency, sum := range a.Sums {
		sums[currency] = string(sum)
	}
	if _, err := fmt.Fprintf(cmd.OutOrStdout(), "%s in the file: %s\n", kind, formatAmounts(sums)); err != nil {
		return err
	}
	return printTableImport(cmd, name, &a.TableImportResult, isSet(params, "dry-run"))
}

func importCostsCommand() *cobra.Command {
	var o client.Options
	params := pflag.NewFlagSet("costs", pflag.ContinueOnError)
	cmd := &cobra.Command{
		Use:   "costs FILE",
		Short: "Import click costs from an ad platform's report",
		Long: `Import click costs from the daily report of Google Ads, Meta, Microsoft, TikTok, Taboola or a tracker: a CSV file or Excel
workbook, or - for standard input. Reports spread each cost evenly over that day's matching clicks, to the cent or to the
precision of the bills, so that the rows add up to the amount billed.

A row needs a day, an amount, and what identifies the clicks: a campaign (utm_campaign), another utm parameter, a sub-ID
(sub1 to sub20) or a link (slug or domain/slug). If there are several such columns, all must match. Columns can have the
names that platforms use.

A row for a single click needs its click_id and no day. It counts for all clicks of that day on the same link with the
same utm parameters and sub-IDs.

Put all rows of a day into one file. Rows for the same day and clicks add up, and a negative amount is a credit. The file
replaces all costs of its source for the days that it has rows for, so you can import it again, even with other columns.
Without --source, the file replaces an earlier import that it is recognized as a new version of. If you have several
accounts with one platform, give each its own --source.

A cost without clicks appears in reports under the value in its own row, or else as (unknown). If turnout report --by
utm_campaign shows such a campaign, it has a different name in your links.

200,000 campaign days are kept for 400 days, on all nodes and in backups. All nodes must run a version that supports
costs. The exit status is 1 if a row was rejected.`,
		Example: `  turnout import costs google.csv --tz Europe/Berlin --filter utm_source:google --dry-run
  turnout import costs meta.xlsx --column sub2='Ad ID'`,
		Args: client.OneFile,
		RunE: func(cmd *cobra.Command, args []string) error {
			return importDays(cmd, &o, args[0], salesapi.MappingOfCosts, params)
		},
	}
	o.Register(cmd)
	params.Bool("dry-run", false, "book nothing, only show what would happen")
	params.Bool("remove", false, "remove the costs that the file has rows for")
	params.String("source", "", "`name` of the ad account; the file replaces the costs of that name for its days")
	params.String("tz", "", "`zone` in which days begin for the ad account, such as Europe/Berlin (default UTC)")
	params.String("filter", "", "the file is only about clicks such as `utm_source:google`")
	params.String("dates", "", "how to read dates such as 3/4/2026: `day-first` or month-first (default: as the file shows)")
	params.StringArray("column", nil, "a field and the name of its column, as `campaign=Kampagne`: day, cost, currency, click_id, link, campaign, sub1 and so on")
	addReadingFlags(params)
	addMappingFlags(params)
	cmd.Flags().AddFlagSet(params)
	return cmd
}

func importEarningsCommand() *cobra.Command {
	var o client.Options
	params := pflag.NewFlagSet("earnings", pflag.ContinueOnError)
	cmd := &cobra.Command{
		Use:   "earnings FILE",
		Short: "Import earnings from a report without click IDs, such as Amazon's",
		Long: `Import earnings from a report that has no click IDs, such as Amazon's earnings report: a CSV file or Excel workbook, or -
for standard input. They count as revenue in turnout report, but not as conversions, and partners earn nothing from them.
If the report has click IDs, or postbacks report the same sales, use turnout import conversions instead.

A row needs a day, an amount, and a link, tag or tracking ID. A tracking ID belongs to the link with that slug, or else to
the tag with that name. For other IDs, use --assign, and keep it for the next file with --save-mapping. --assign '*=tag:TAG'
applies to all rows that have no other link or tag.

Rows for the same day add up, and a negative amount is subtracted. Rejected rows are skipped if the file has statuses. The
file replaces the earnings of its source from its first day to its last, so you can import it again. Without --source, it
replaces an earlier import that has the same columns and one of its links, tags or tracking IDs.

200,000 daily sums are kept for 400 days, on all nodes and in backups. All nodes must run a version that supports
earnings. The exit status is 1 if a row was rejected.`,
		Example: `  turnout import earnings november.csv --assign blog-20=go/deal --assign books-20=tag:books --save-mapping amazon
  turnout import earnings december.csv --mapping amazon`,
		Args: client.OneFile,
		RunE: func(cmd *cobra.Command, args []string) error {
			return importDays(cmd, &o, args[0], salesapi.MappingOfEarnings, params)
		},
	}
	o.Register(cmd)
	params.Bool("dry-run", false, "book nothing, only show what would happen")
	params.Bool("remove", false, "remove the earnings that the file has rows for")
	params.StringArray("assign", nil, "a tracking ID and its link or tag, as `ID=SLUG` or ID=tag:TAG; repeatable")
	params.String("source", "", "`name` of the account; the file replaces the earnings of that name for its period")
	params.String("tz", "", "`zone` in which days begin for the network, such as America/Los_Angeles (default UTC)")
	params.String("dates", "", "how to read dates such as 3/4/2026: `day-first` or month-first (default: as the file shows)")
	params.StringArray("column", nil, "a field and the name of its column, as `tracking_id=Site`: day, earnings, currency, status, link, tag or tracking_id")
	addStatusFlags(params)
	addReadingFlags(params)
	addMappingFlags(params)
	cmd.Flags().AddFlagSet(params)
	return cmd
}
