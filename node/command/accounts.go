package command

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"turnout/node/command/client"
	"turnout/node/usage"
	"turnout/sales/salesapi"
)

// splitAmount splits the value of --amount. The server validates both parts.
func splitAmount(text string) (amount, currency string, err error) {
	fields := strings.Fields(text)
	if len(fields) != 2 {
		return "", "", usage.Errorf("--amount: is %q, want an amount and its currency, such as '12.50 USD'", text)
	}
	return fields[0], fields[1], nil
}

// addToAccount posts an entry of a partner's account, and prints what is payable afterwards.
func addToAccount(cmd *cobra.Command, c *client.Client, path string, body any) error {
	var st salesapi.Statement
	if err := c.SendJSON(cmd.Context(), http.MethodPost, path, body, &st); err != nil {
		return withFlagNames(err)
	}
	_, err := fmt.Fprintf(cmd.OutOrStdout(), "recorded; payable to %s now: %s\n", st.Partner, choose(len(st.Owed.Payable) > 0, formatAmounts(st.Owed.Payable), "nothing"))
	return err
}

func accountsCommand() *cobra.Command {
	return groupCommand("accounts", "Record a payment, a bonus or a deduction in a partner's account", accountsPayCommand(), accountsAdjustCommand())
}

func accountsPayCommand() *cobra.Command {
	var o client.Options
	var in salesapi.PaymentRequest
	var amount string
	cmd := &cobra.Command{
		Use:   "pay PARTNER",
		Short: "Record a payment of any amount",
		Long: `Record a payment of any amount. A difference to what was owed stays in the partner's balance.
A negative amount records money that came back, or corrects a payment that was recorded by mistake.`,
		Example: "  turnout accounts pay mia --amount '110 USD' --date 2026-12-01 --reference 'transfer 4711'",
		Args:    argsBetween(1, 1, "the name of a partner"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
			if in.Amount, in.Currency, err = splitAmount(amount); err != nil {
				return err
			}
			return addToAccount(cmd, c, statementPath(args)+"/payments", in)
		}),
	}
	o.Register(cmd)
	cmd.Flags().StringVar(&amount, "amount", "", "the `amount` that was sent, such as '110 USD'")
	cmd.Flags().StringVar(&in.Date, "date", "", "the `day` on which it was sent (default: today)")
	cmd.Flags().StringVar(&in.Reference, "reference", "", "`text` to record with the payment, which the partner can see")
	return cmd
}

func accountsAdjustCommand() *cobra.Command {
	var o client.Options
	var in salesapi.AdjustmentRequest
	var amount string
	cmd := &cobra.Command{
		Use:     "adjust PARTNER",
		Short:   "Add a bonus, or a deduction if the amount is negative",
		Example: "  turnout accounts adjust mia --amount '50 USD' --note 'Fee for the December post'",
		Args:    argsBetween(1, 1, "the name of a partner"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
			if in.Amount, in.Currency, err = splitAmount(amount); err != nil {
				return err
			}
			return addToAccount(cmd, c, statementPath(args)+"/adjustments", in)
		}),
	}
	o.Register(cmd)
	cmd.Flags().StringVar(&amount, "amount", "", "the `amount`, such as '50 USD' or '-5 USD'")
	cmd.Flags().StringVar(&in.Note, "note", "", "`text` that tells the partner what it is for")
	return cmd
}

// printTransfers prints the payments of a month between its balances. It prints nothing if the month has no payments
// other than that of its statement.
func printTransfers(out io.Writer, st *salesapi.StatementSummary) {
	if len(st.Payments) == 0 || st.Payment != nil {
		return
	}
	fmt.Fprintln(out, "opening balance:", formatAmounts(st.OpeningBalance))
	for _, t := range st.Payments {
		fmt.Fprintf(out, "%s at %s: %s %s%s\n", choose(t.Returned, "returned", "paid"), formatDate(&t.Date, ""), t.Amount, t.Currency,
			choose(t.Reference != "", " ("+cell(t.Reference)+")", ""))
	}
	fmt.Fprintln(out, "closing balance:", formatAmounts(st.ClosingBalance))
}
