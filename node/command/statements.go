package command

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"turnout/node/command/client"
	"turnout/node/command/table"
	"turnout/node/usage"
	"turnout/sales/salesapi"
)

func statementsCommand() *cobra.Command {
	return withDefault(statementsShowCommand(), groupCommand("statements", "Show what each partner has earned in a month, and mark it as paid",
		statementsListCommand(), statementsShowCommand(), statementsPayCommand(), statementsReopenCommand()))
}

// statementsListCommand returns the form of "statements show" that names no partner.
func statementsListCommand() *cobra.Command {
	cmd := statementsShowCommand()
	cmd.Use, cmd.Args = "list", noArgs
	cmd.Short = "List what is owed now, and what each partner has earned in a month"
	cmd.Long = ""
	cmd.Example = "  turnout statements list --month 2026-11"
	for _, name := range []string{"held-for", "limit", "cursor"} {
		cmd.Flag(name).Hidden = true // These select the lines of one statement.
	}
	return cmd
}

// statementPath returns the API path of the statement of the partner in args, or of all statements.
func statementPath(args []string) string {
	if len(args) == 0 {
		return "/v1/statements"
	}
	return "/v1/statements/" + url.PathEscape(args[0])
}

func statementsShowCommand() *cobra.Command {
	var o client.Options
	var asJSON bool
	var file string
	filters := pflag.NewFlagSet("statements", pflag.ContinueOnError)
	cmd := &cobra.Command{
		Use:   "show PARTNER",
		Short: "Show the lines of a partner's statement",
		Long: `Show what is owed now across all months, and the lines of a partner's statement for one month.
Months begin in the time zone of the setting statement_time_zone. Times are UTC.

A commission is held during the partner's holding period, while its sale waits for a review (see turnout conversions
approve), and while the click is still being looked for. After that it is payable, until you mark the statement as paid.
turnout statements pay marks one month, and turnout payouts pays all months through PayPal, Wise or your bank.`,
		Example: `  turnout statements show mia --month 2026-11 -o mia.xlsx
  turnout statements show mia --held-for review`,
		Args: argsBetween(0, 1, "the name of a partner"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			args, err := argsOrNamedList(cmd, c, args, statementPath([]string{"list"}))
			if err != nil {
				return err
			}
			q := queryFromFlags(filters)
			if len(args) == 0 && (q.Has("held_for") || q.Has("limit") || q.Has("cursor")) {
				return usage.Errorf("--held-for, --limit and --cursor select lines, so they need the name of a partner")
			}
			if file != "" {
				format := fileFormat(file)
				if format != "csv" && format != "xlsx" || asJSON {
					return usage.Errorf("--output: want a file that ends in .csv or .xlsx, without --json")
				}
				q.Set("format", format)
				return downloadFile(cmd, c, statementPath(args)+"?"+q.Encode(), file)
			}
			answer, err := c.Send(cmd.Context(), http.MethodGet, statementPath(args)+"?"+q.Encode(), nil)
			switch {
			case err != nil:
				return withFlagNames(err)
			case asJSON:
				_, err = cmd.OutOrStdout().Write(answer)
				return err
			case len(args) == 1:
				return printStatement(cmd, answer)
			}
			var list salesapi.StatementList
			if err := client.Decode(answer, &list); err != nil {
				return err
			}
			if err := printOwed(cmd.OutOrStdout(), list.Statements, &list.Owed, list.TimeZone); err != nil {
				return err
			}
			return printStatements(cmd, list.Statements, &list.Total)
		}),
	}
	o.Register(cmd)
	filters.String("month", "", "the `month`, such as 2026-11 (default: the current one)")
	filters.String("held-for", "", "only the lines that are held for this `reason`: review, click or period")
	filters.String("limit", "", "maximum `number` of lines (default: 1000, up to 10000; all in a file)")
	filters.String("cursor", "", "continue at this `position`, which the previous page printed")
	cmd.Flags().AddFlagSet(filters)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the API's response as JSON")
	cmd.Flags().StringVarP(&file, "output", "o", "", "`file` to write: .csv or .xlsx")
	return cmd
}

// printOwed prints what is owed across all months, in total and to each of the partners in list. It prints nothing
// if zone is empty, because the response is then from a version that doesn't have these sums.
func printOwed(out io.Writer, list []salesapi.StatementSummary, total *salesapi.Owed, zone string) error {
	if zone == "" {
		return nil
	}
	w := table.New(out)
	if len(total.Months)+len(total.Payable) == 0 {
		fmt.Fprintln(w, "Nothing is owed now.")
	} else {
		fmt.Fprintln(w, "Owed now, across all months:\nPARTNER\tPAYABLE\tHELD\tOF THAT, IN REVIEW\tOPEN MONTHS")
	}
	rows := 0
	row := func(name string, o *salesapi.Owed) {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", name, formatAmounts(o.Payable), formatAmounts(o.Held), formatAmounts(o.InReview), strings.Join(o.Months, ", "))
		rows++
	}
	for _, st := range list {
		if len(st.Owed.Months)+len(st.Owed.Payable) > 0 {
			row(st.Partner, &st.Owed)
		}
	}
	if rows > 1 {
		row("total", total)
	}
	fmt.Fprintf(w, "\nStatements, with months in %s:\n", zone)
	return w.Flush()
}

// printPaymentWarnings names the statements in list whose payment a restore may have forgotten, and the open
// ones whose payout details have changed or whose partner is in a pending payout.
func printPaymentWarnings(out io.Writer, list []salesapi.StatementSummary) {
	var names []string
	var last salesapi.StatementSummary
	for _, st := range list {
		if st.PendingPayout != "" {
			fmt.Fprintf(out, "note: %s is in the payout %s, which isn't marked as paid yet\n", st.Partner, st.PendingPayout)
		} else if st.Status == salesapi.StatusOpen && st.Total.Lines > 0 {
			printChangedPayee(out, st.Partner, st.Payee)
		}
		if st.Restore != nil {
			names, last = append(names, st.Partner), st
		}
	}
	if r := last.Restore; r != nil {
		fmt.Fprintf(out, "warning: %s may already have been paid for %s: a backup %s was restored at %s, and payments after the backup are forgotten; check your records before you pay\n",
			strings.Join(names, ", "), last.Month, describeBackupTime(r.BackupTime, r.Estimated), formatDate(&r.RestoredAt, ""))
	}
}

// printStatements prints a row for each statement, and one for total unless that is nil.
func printStatements(cmd *cobra.Command, list []salesapi.StatementSummary, total *salesapi.StatementTotals) error {
	w := table.New(cmd.OutOrStdout())
	fmt.Fprintln(w, "PARTNER\tMONTH\tSTATUS\tSALES\tREVENUE\tCOMMISSION\tHELD\tPAYABLE\tPAID")
	row := func(name string, t *salesapi.StatementTotals) {
		fmt.Fprintf(w, "%s\t%d\t%s\t%s\t%s\t%s\t%s\n", name, t.Sales,
			formatAmounts(t.Revenue), formatAmounts(t.Commission), formatAmounts(t.Held), formatAmounts(t.Payable), formatAmounts(t.Paid))
	}
	for _, st := range list {
		row(st.Partner+"\t"+st.Month+"\t"+st.Status, &st.Total)
	}
	if total != nil {
		row("total\t\t", total)
	}
	err := w.Flush()
	printPaymentWarnings(cmd.ErrOrStderr(), list)
	for _, st := range list {
		if len(st.Total.InReview) > 0 {
			fmt.Fprintf(cmd.ErrOrStderr(), "note: %s of %s waits for a review; see: turnout statements %[2]s --month %s --held-for review\n",
				formatAmounts(st.Total.InReview), st.Partner, st.Month)
		}
		if len(st.UnpaidMonths) > 0 {
			fmt.Fprintf(cmd.ErrOrStderr(), "note: %s has earlier statements that are not paid: %s\n", st.Partner, strings.Join(st.UnpaidMonths, ", "))
		}
	}
	return err
}

// printStatement prints the statement in a response, with its payments and lines.
func printStatement(cmd *cobra.Command, answer []byte) error {
	var st salesapi.Statement
	if err := client.Decode(answer, &st); err != nil {
		return err
	}
	out, list := cmd.OutOrStdout(), []salesapi.StatementSummary{st.StatementSummary}
	if err := printOwed(out, list, &st.Owed, st.TimeZone); err != nil {
		return err
	}
	if err := printStatements(cmd, list, nil); err != nil {
		return err
	}
	for _, p := range st.Reopened {
		fmt.Fprintf(out, "reopened by %s at %s, after %s had marked it as paid\n", cell(p.ReopenedBy), formatDate(&p.ReopenedAt, ""), cell(p.By))
	}
	if p := st.Payment; p != nil {
		fmt.Fprintf(out, "marked as paid by %s at %s%s\n", cell(p.By), formatDate(&p.At, ""), choose(p.Reference != "", ": "+cell(p.Reference), ""))
	}
	printTransfers(cmd.ErrOrStderr(), &st.StatementSummary)
	if st.NextCursor != nil {
		defer fmt.Fprintf(cmd.ErrOrStderr(), "there are more lines: add --cursor %s, or write all of them to a file with -o\n", client.Printable(*st.NextCursor))
	}
	return printLines(out, st.Lines)
}

func printLines(out io.Writer, lines []salesapi.StatementLine) error {
	w := table.New(out)
	fmt.Fprintln(w, "\nTIME\tKIND\tORDER\tLINK\tREVENUE\tRATE\tCOMMISSION\tSTATUS")
	for _, l := range lines {
		status := l.Status
		switch l.HeldFor {
		case "period":
			status += " until " + formatDate(l.HeldUntil, "")
		case "review":
			status += " for review of click " + l.ClickID
		case "click":
			status += " until the click is found"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s %s\t%s\t%s %s\t%s\n", l.Time.UTC().Format(time.DateTime), l.Kind, cell(cmp.Or(l.OrderNumber, l.TxID, l.Note)), cell(cmp.Or(l.Link, choose(l.Coupon != "", "coupon "+l.Coupon, ""))),
			l.Revenue, l.Currency, l.Rate, l.Commission, l.CommissionCurrency, status)
	}
	return w.Flush()
}

func statementsPayCommand() *cobra.Command {
	var o client.Options
	var pay salesapi.PayRequest[map[string]string]
	var yes bool
	var amount string
	cmd := &cobra.Command{
		Use:   "pay [PARTNER]",
		Short: "Mark a month's statement as paid, for one partner or for all",
		Long: `Mark a month's statement as paid, for one partner or for all whose statements are open. Turnout moves no money.
Partners in a pending payout are left out; see turnout payouts.

The command shows the payable amounts and asks for confirmation. If they change before you confirm, nothing is marked.
A paid statement is frozen, and records the name of your token. These go to the partner's next open statement instead:

- lines that are still held;
- the lines of a currency whose payable sum is negative, so that later earnings make up for them;
- refunds and sales that arrive later.

To take back a mistake, use turnout statements reopen.`,
		Example: `  turnout statements pay --month 2026-11
  turnout statements pay mia --month 2026-11 --amount '128.40 USD' --reference 'transfer 4711'`,
		Args: argsBetween(0, 1, "the name of a partner"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if pay.Month == "" || amount != "" && len(args) == 0 {
				return usage.Errorf("%s wants --month, such as --month 2026-11, and the name of a partner if there is an --amount", cmd.CommandPath())
			}
			due, err := statementsToPay(cmd, c, args, pay.Month)
			if err != nil {
				return withFlagNames(err)
			}
			pay.Payable = map[string]map[string]string{}
			for _, st := range due {
				pay.Payable[st.Partner] = st.Total.Payable
			}
			if yes || amount != "" { // Otherwise it comes with the table.
				printPaymentWarnings(cmd.ErrOrStderr(), due)
			}
			switch {
			case len(due) == 0:
				return fmt.Errorf("no statement for %s is open and has lines, other than those that payouts pay; nothing was changed", pay.Month)
			case amount != "":
				pay.Payable[args[0]], err = parseAmounts("--amount", amount)
			case !yes:
				if err = printStatements(cmd, due, nil); err == nil {
					fmt.Fprint(cmd.ErrOrStderr(), "Type yes to mark the payable amounts as paid: ")
					err = confirm(cmd.InOrStdin(), "yes")
				}
			}
			if err != nil {
				return err
			}
			var list salesapi.StatementList
			if err := c.SendJSON(cmd.Context(), http.MethodPost, "/v1/statements/pay", pay, &list); err != nil {
				return withFlagNames(err)
			}
			for _, st := range list.Statements {
				if pay.Payable[st.Partner] != nil && st.Payment != nil {
					fmt.Fprintf(cmd.OutOrStdout(), "marked %s as paid for %s: %s\n", st.Month, st.Partner, choose(len(st.Payment.Amount) > 0, formatAmounts(st.Payment.Amount), "nothing"))
				}
			}
			return nil
		}),
	}
	o.Register(cmd)
	cmd.Flags().StringVar(&pay.Month, "month", "", "the `month`, such as 2026-11")
	cmd.Flags().StringVar(&pay.Reference, "reference", "", "`text` to record with the payment, such as the number of a bank transfer")
	cmd.Flags().StringVar(&amount, "amount", "", "don't ask, but fail unless these `amounts` are payable, such as '12.50 USD, 900 JPY'")
	cmd.Flags().BoolVar(&yes, "yes", false, "don't ask, and mark whatever is payable now")
	return cmd
}

// statementsToPay returns the statement of the partner in args, or else all open statements that have
// lines, and that no payout or payment has paid a part of, or is about to.
func statementsToPay(cmd *cobra.Command, c *client.Client, args []string, month string) (due []salesapi.StatementSummary, err error) {
	path := statementPath(args) + "?consistent=true&month=" + url.QueryEscape(month)
	if len(args) == 1 {
		var st salesapi.Statement
		err := c.GetJSON(cmd.Context(), path+"&limit=1", &st)
		return []salesapi.StatementSummary{st.StatementSummary}, err
	}
	var list salesapi.StatementList
	err = c.GetJSON(cmd.Context(), path, &list)
	for _, st := range list.Statements {
		if st.Status == salesapi.StatusOpen && st.Total.Lines > 0 && st.PendingPayout == "" && len(st.Total.Paid) == 0 {
			due = append(due, st)
		}
	}
	return due, err
}

// parseAmounts is the inverse of formatAmounts. The server validates the numbers and currencies.
func parseAmounts(flag, text string) (map[string]string, error) {
	amounts := map[string]string{}
	for part := range strings.SplitSeq(text, ",") {
		fields := strings.Fields(part)
		if len(fields) != 2 || amounts[fields[1]] != "" {
			return nil, usage.Errorf("%s: is %q, want one amount for each currency, such as '12.50 USD, 900 JPY'", flag, text)
		}
		amounts[fields[1]] = fields[0]
	}
	return amounts, nil
}

func statementsReopenCommand() *cobra.Command {
	var o client.Options
	var month string
	cmd := &cobra.Command{
		Use:   "reopen PARTNER",
		Short: "Take back a payment that was marked by mistake",
		Long: `Take back a payment that was marked by mistake. The statement's lines become payable again, and the unpaid lines that went
to later months because of the payment return. The statement keeps a record of the payment and of who took it back.

Use this only if the money was not sent. To change a sale that was really paid, use turnout conversions correct.`,
		Example: `  turnout statements reopen mia --month 2026-11`,
		Args:    argsBetween(1, 1, "the name of a partner"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			var st salesapi.Statement
			if err := c.SendJSON(cmd.Context(), http.MethodPost, statementPath(args)+"/reopen", map[string]string{"month": month}, &st); err != nil {
				return withFlagNames(err)
			}
			return printStatements(cmd, []salesapi.StatementSummary{st.StatementSummary}, nil)
		}),
	}
	o.Register(cmd)
	cmd.Flags().StringVar(&month, "month", "", "the `month`, such as 2026-11")
	return cmd
}
