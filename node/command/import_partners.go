package command

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"turnout/node/command/client"
	"turnout/node/command/table"
	"turnout/sales/salesapi"
)

func importPartnersCommand() *cobra.Command {
	var o client.Options
	params := pflag.NewFlagSet("partners", pflag.ContinueOnError)
	cmd := &cobra.Command{
		Use:   "partners FILE",
		Short: "Create partners and their links from a spreadsheet",
		Long: `Create partners and their links from a CSV file or Excel workbook, or - for standard input.

A row has a name, and a coupon or a destination URL or both. It can also have a commission, such as 10% or 5.00 USD, a slug,
hold days, an email address, a PayPal or Wise address or other payout details, and a note.
"Mia Berg" becomes the partner mia-berg, with the link /mia-berg, which has that tag and passes on the click ID.

A column that may mean something else, such as a fee under Rate or a profile under URL, needs --column or --skip-column.
An unusable optional value is left out with a note.

If a row is invalid, nothing is created. That includes a name that other links already have as a tag, because the partner
would earn on them. You can import a file again: existing partners get their rows' email addresses, payout details and notes,
and their terms and links are never changed.`,
		Example: `  turnout import partners influencers.xlsx --dry-run
  turnout import partners names.csv --column name=Handle --commission 10% --target https://store.example/`,
		Args: client.OneFile,
		RunE: func(cmd *cobra.Command, args []string) error {
			var result salesapi.PartnerImportResult
			name, err := uploadTable(cmd, &o, args[0], "/v1/import/partners", params, &result)
			if err != nil {
				return err
			}
			return printPartnerImport(cmd, name, &result, isSet(params, "dry-run"))
		},
	}
	o.Register(cmd)
	params.Bool("dry-run", false, "create nothing, only show what would happen")
	params.StringArray("column", nil, "a field and the name of its column, as `name=Handle`: name, coupon, commission, target, slug, email, hold_days, note, paypal, wise, payout_method, payout_details or account_holder")
	params.StringArray("skip-column", nil, "`name` of a column that is not to be read; repeatable")
	params.String("commission", "", "`rate` for the rows that have none, such as 10% or '5.00 USD'")
	params.String("target", "", "destination `URL` for the rows that have none")
	params.String("hold-days", "", "`number` of days until a commission is payable, for the rows that have none (default 0)")
	params.String("query", "", "`mode` for the visitor's parameters on the new links: drop, append or override (default drop)")
	params.Bool("product-links", false, "let the partners, also existing ones, link to any page of their destination's host")
	cmd.Flags().AddFlagSet(params)
	return cmd
}

func printPartnerImport(cmd *cobra.Command, name string, result *salesapi.PartnerImportResult, dryRun bool) error {
	errOut := cmd.ErrOrStderr()
	printColumns(errOut, name, &result.TableColumns)
	for _, n := range result.Notices {
		fmt.Fprintf(errOut, "%s: note: %s\n", client.Printable(name), client.Printable(n.Notice))
	}
	for _, e := range result.Errors {
		fmt.Fprintf(errOut, "%s:%d: %s\n", client.Printable(name), e.Line, client.Printable(e.Error))
	}
	if result.Rejected > 0 {
		return fmt.Errorf("lines rejected: %d; nothing was created", result.Rejected)
	}
	w := table.New(cmd.OutOrStdout())
	fmt.Fprintln(w, "PARTNER\tCOUPONS\tCOMMISSION\tLINK\tTARGET")
	for _, p := range result.Partners {
		rate := "-"
		if p.Commission != nil {
			rate = p.Commission.Rate()
		}
		cell := func(text string) string { return client.Printable(cmp.Or(text, "-")) }
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", p.Name, cell(strings.Join(p.Coupons, ",")), rate, cell(p.Slug), cell(p.Target))
	}
	updated := choose(result.Updated > 0, fmt.Sprintf("%d updated, ", result.Updated), "")
	fmt.Fprintf(w, "%s%d created, %s%d unchanged\n", choose(dryRun, "nothing was created; it would be: ", ""), result.Created, updated, result.Unchanged)
	return w.Flush()
}
