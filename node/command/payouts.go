package command

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"turnout/node/command/client"
	"turnout/node/command/table"
	"turnout/node/usage"
	"turnout/sales/files/payoutfile"
	"turnout/sales/salesapi"
)

func payoutsCommand() *cobra.Command {
	return groupCommand("payouts", "Export what is payable as files for PayPal, Wise or your bank, and mark it as paid",
		payoutsListCommand(), payoutsCreateCommand(), payoutsShowCommand(), payoutsDownloadCommand(), payoutsPayCommand(), payoutsCancelCommand(),
		payoutsReturnCommand())
}

func payoutPath(id string) string { return "/v1/payouts/" + url.PathEscape(id) }

var payoutIDArg = argsBetween(1, 1, "the ID of a payout")

func payoutsListCommand() *cobra.Command {
	var o client.Options
	var asJSON bool
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List the payouts, newest first",
		Example: "  turnout payouts list",
		Args:    noArgs,
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			var list salesapi.PayoutList
			if err := c.GetJSON(cmd.Context(), "/v1/payouts", &list); err != nil {
				return err
			}
			if asJSON {
				return json.NewEncoder(cmd.OutOrStdout()).Encode(list)
			}
			w := table.New(cmd.OutOrStdout())
			fmt.Fprintln(w, "ID\tSERVICE\tSTATUS\tCREATED\tBY\tPARTNERS\tTOTAL")
			for _, p := range list.Payouts {
				fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%d\t%s\n", p.ID, p.Service, p.Status, formatDate(&p.CreatedAt, ""), cell(p.CreatedBy), p.Partners, formatAmounts(p.Total))
			}
			return w.Flush()
		}),
	}
	o.Register(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the API's response as JSON")
	return cmd
}

func payoutsCreateCommand() *cobra.Command {
	var o client.Options
	var minimum, through string
	var dryRun, asJSON bool
	cmd := &cobra.Command{
		Use:   "create SERVICE",
		Short: "Reserve what is payable through paypal, wise or bank, across all months",
		Long: `Reserve what is payable through paypal, wise or bank, across all months, and list the partners who are left out.

Then download the files, upload them to the service, and mark the payout as paid. Until you do that or cancel it, its
partners can't be paid in another way. Sales and refunds that arrive meanwhile don't change its amounts.`,
		Example: `  turnout payouts create paypal --minimum '25 USD' --dry-run
  turnout payouts create bank --through 2026-11-30`,
		Args: argsBetween(1, 1, "paypal, wise or bank"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
			in := salesapi.PayoutRequest{Service: args[0], Through: through}
			if minimum != "" {
				if in.Minimum, err = parseAmounts("--minimum", minimum); err != nil {
					return err
				}
			}
			var p salesapi.Payout
			if err := c.SendJSON(cmd.Context(), http.MethodPost, fmt.Sprint("/v1/payouts?dry_run=", dryRun), in, &p); err != nil {
				return err
			}
			if err := printPayout(cmd, &p, asJSON); err != nil || dryRun {
				return err
			}
			if p.ID == "" {
				return fmt.Errorf("nothing is payable through %s, so no payout was created", p.Service)
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "get its files with: turnout payouts download %s\n", p.ID)
			return nil
		}),
	}
	o.Register(cmd)
	cmd.Flags().StringVar(&minimum, "minimum", "", "leave out what is below these `amounts`, such as '25 USD, 3000 JPY'")
	cmd.Flags().StringVar(&through, "through", "", "leave out what was earned after this `day`, such as 2026-11-30")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show the amounts")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the API's response as JSON")
	return cmd
}

func payoutsShowCommand() *cobra.Command {
	var o client.Options
	var asJSON bool
	cmd := &cobra.Command{
		Use:     "show ID",
		Short:   "Show who gets what in a payout",
		Example: "  turnout payouts show PK3M7Q2A",
		Args:    payoutIDArg,
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			var p salesapi.Payout
			if err := c.GetJSON(cmd.Context(), payoutPath(args[0]), &p); err != nil {
				return err
			}
			return printPayout(cmd, &p, asJSON)
		}),
	}
	o.Register(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the API's response as JSON")
	return cmd
}

func payoutsDownloadCommand() *cobra.Command {
	var o client.Options
	var dir string
	var decimalComma bool
	cmd := &cobra.Command{
		Use:     "download ID",
		Short:   "Save a file for each currency of a pending payout",
		Example: "  turnout payouts download PK3M7Q2A",
		Args:    payoutIDArg,
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if info, err := os.Stat(dir); err != nil || !info.IsDir() {
				return usage.Errorf("--dir: is %q, want an existing directory", dir)
			}
			var p salesapi.Payout
			if err := c.GetJSON(cmd.Context(), payoutPath(args[0])+"?consistent=true", &p); err != nil {
				return err
			}
			printPayoutWarnings(cmd.ErrOrStderr(), &p)
			for _, currency := range slices.Sorted(maps.Keys(p.Total)) {
				name := filepath.Join(dir, filepath.Base(payoutfile.Name(&p, currency)+".csv"))
				if err := downloadFile(cmd, c, fmt.Sprintf("%s/file?currency=%s&decimal_comma=%t", payoutPath(p.ID), currency, decimalComma), name); err != nil {
					return withFlagNames(err)
				}
				fmt.Fprintf(cmd.OutOrStdout(), "wrote %s: %s %s\n", name, p.Total[currency], currency)
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "once the money is sent, run: turnout payouts pay %s\n", p.ID)
			return nil
		}),
	}
	o.Register(cmd)
	cmd.Flags().StringVar(&dir, "dir", ".", "`directory` for the files")
	cmd.Flags().BoolVar(&decimalComma, "decimal-comma", false, "write 12,50 instead of 12.50, if your PayPal account asks for it")
	return cmd
}

func payoutsPayCommand() *cobra.Command {
	var o client.Options
	var reference string
	cmd := &cobra.Command{
		Use:   "pay ID",
		Short: "Mark exactly the amounts of a payout as paid",
		Long: `Mark exactly the amounts of a payout as paid. Turnout moves no money. Repeating the command changes nothing.

Each amount is recorded as a payment in its partner's account. Whatever has changed since the export stays in the balance.`,
		Example: "  turnout payouts pay PK3M7Q2A --reference 'batch 4711'",
		Args:    payoutIDArg,
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return closePayout(cmd, c, payoutPath(args[0])+"/pay", map[string]string{"reference": reference})
		}),
	}
	o.Register(cmd)
	cmd.Flags().StringVar(&reference, "reference", "", "`text` to record with the payments, which partners can see")
	return cmd
}

func payoutsCancelCommand() *cobra.Command {
	var o client.Options
	cmd := &cobra.Command{
		Use:     "cancel ID",
		Short:   "Cancel a payout whose files weren't sent, so that its amounts can be paid again",
		Example: "  turnout payouts cancel PK3M7Q2A",
		Args:    payoutIDArg,
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return closePayout(cmd, c, payoutPath(args[0])+"/cancel", nil)
		}),
	}
	o.Register(cmd)
	return cmd
}

func payoutsReturnCommand() *cobra.Command {
	var o client.Options
	var in salesapi.ReturnRequest
	cmd := &cobra.Command{
		Use:     "return ID PARTNER CURRENCY",
		Short:   "Record that one transfer of a paid payout came back, so that its amount is owed again",
		Example: "  turnout payouts return PK3M7Q2A mia EUR --reference 'account closed'",
		Args:    argsBetween(3, 3, "the ID of a payout, the name of a partner and a currency"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			in.Partner, in.Currency = args[1], args[2]
			var p salesapi.Payout
			if err := c.SendJSON(cmd.Context(), http.MethodPost, payoutPath(args[0])+"/return", in, &p); err != nil {
				return withFlagNames(err)
			}
			return printPayout(cmd, &p, false)
		}),
	}
	o.Register(cmd)
	cmd.Flags().StringVar(&in.Reference, "reference", "", "`text` to record with the return, which the partner can see")
	return cmd
}

func closePayout(cmd *cobra.Command, c *client.Client, path string, body any) error {
	var p salesapi.Payout
	if err := c.SendJSON(cmd.Context(), http.MethodPost, path, body, &p); err != nil {
		return withFlagNames(err)
	}
	_, err := fmt.Fprintln(cmd.OutOrStdout(), describePayout(&p))
	return err
}

func describePayout(p *salesapi.Payout) string {
	return fmt.Sprintf("payout %s of %s through %s is %s", p.ID, formatAmounts(p.Total), p.Service, p.Status)
}

func printPayout(cmd *cobra.Command, p *salesapi.Payout, asJSON bool) error {
	defer printPayoutWarnings(cmd.ErrOrStderr(), p)
	if asJSON {
		return json.NewEncoder(cmd.OutOrStdout()).Encode(p)
	}
	w := table.New(cmd.OutOrStdout())
	if p.ID != "" {
		fmt.Fprintln(w, describePayout(p))
	}
	fmt.Fprintln(w, "PARTNER\tAMOUNT\tPAYEE")
	for _, it := range p.Items {
		payee := "(changed or deleted since the export)"
		if it.Payee != nil {
			payee = client.Printable(it.Payee.Name + " <" + it.Payee.Account + ">")
		}
		for _, currency := range it.Returned {
			payee += "; " + currency + " returned"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", it.Partner, formatAmounts(it.Amount), payee)
	}
	fmt.Fprintf(w, "total\t%s\n", formatAmounts(p.Total))
	if len(p.LeftOut) > 0 {
		fmt.Fprintln(w, "\nLEFT OUT\tAMOUNT\tREASON")
	}
	for _, left := range p.LeftOut {
		fmt.Fprintf(w, "%s\t%s %s\t%s\n", left.Partner, left.Amount, left.Currency, left.Detail)
	}
	return w.Flush()
}

func printPayoutWarnings(out io.Writer, p *salesapi.Payout) {
	if !p.ClosedAt.IsZero() {
		return
	}
	for _, it := range p.Items {
		printChangedPayee(out, it.Partner, it.Payee)
	}
	for _, warning := range p.Warnings {
		fmt.Fprintln(out, "warning:", client.Printable(warning))
	}
	if r := p.Restore; r != nil {
		fmt.Fprintf(out, "warning: these amounts may already have been paid: a backup %s was restored at %s; check your records before you pay\n",
			describeBackupTime(r.BackupTime, r.Estimated), formatDate(&r.RestoredAt, ""))
	}
}

func printChangedPayee(out io.Writer, partner string, p *salesapi.Payee) {
	if p != nil && p.Changed {
		fmt.Fprintf(out, "warning: the payout details of %s were changed at %s; confirm them before you pay\n", partner, formatDate(&p.SetAt, ""))
	}
}
