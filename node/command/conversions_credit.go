package command

import (
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"turnout/node/command/client"
	"turnout/node/usage"
)

// reviewReasons explains the values of api.Conversion.ReviewReasons.
var reviewReasons = map[string]string{
	"invalid_click":     "the click was invalid",
	"late_partner":      "the link or coupon had no partner when the buyer used it",
	"click_lost":        "no node has the click any more",
	"unknown_edits":     "the link or the partners may have been different at the time of the click",
	"before_connection": "the order is older than its store's connection, so its commission may have been paid already",
	"not_refunded":      "the order was canceled, but the store has reported no refund",
	"same_number":       "a sale with this order number but another amount was added by hand",
	"self_referral":     "the buyer gave the partner's own email address",
	"before_restore":    "the sale may have been paid between a backup and its restore",
}

// withAction appends an element to the path of a conversion, which may have a query.
func withAction(path, action string) string {
	path, query, _ := strings.Cut(path, "?")
	return path + "/" + action + "?" + query
}

// conversionsReviewCommand returns the subcommand of "conversions" that makes the given decision.
func conversionsReviewCommand(verb, decision, short string) *cobra.Command {
	var o conversionCall
	cmd := &cobra.Command{
		Use:   verb + " [CLICK_ID]",
		Short: short,
		Long: short + `.

turnout conversions list --held lists such sales, and turnout conversions show says why one is held. A rejected sale keeps its
revenue. You can change the decision later. If the commission was paid by then, the next statement has the difference.

A sale whose click is lost may be held without a partner. Credit it to one, or reject it to leave it without.`,
		Example: "  turnout conversions " + verb + " --txid order-1",
		Args:    argsBetween(0, 1, "a click ID"),
		RunE: o.client.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			path, err := o.path(cmd, c, args)
			if err != nil {
				return err
			}
			return o.send(cmd, c, http.MethodPost, withAction(path, "review"), map[string]string{"decision": decision})
		}),
	}
	o.register(cmd, selectingTxIDUsage)
	return cmd
}

// A creditCall is a command that credits a conversion or an order to a partner.
type creditCall struct {
	conversionCall
	partner   string
	noPartner bool
}

const creditHelp = `The sale earns the partner's commission, and no later event or edit changes its partner. If the previous partner has been
paid, their next statement gets a negative line. The history records the decision with the name of your token.`

func (o *creditCall) registerPartner(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.partner, "partner", "", "`name` of the partner to credit")
	cmd.Flags().BoolVar(&o.noPartner, "no-partner", false, "credit no partner")
}

func (o *creditCall) checkPartner(cmd *cobra.Command) error {
	if (o.partner == "") != o.noPartner {
		return usage.Errorf("%s wants either --partner NAME or --no-partner", cmd.CommandPath())
	}
	return nil
}

func conversionsCreditCommand() *cobra.Command {
	var o creditCall
	cmd := &cobra.Command{
		Use:   "credit [CLICK_ID]",
		Short: "Move a conversion to another partner, or to none",
		Long: "Move a conversion to another partner, or to none. For an order that is not a conversion yet, use turnout stores credit.\n\n" +
			creditHelp,
		Example: `  turnout conversions credit --txid order-1 --partner mia`,
		Args:    argsBetween(0, 1, "a click ID"),
		RunE: o.client.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if err := o.checkPartner(cmd); err != nil {
				return err
			}
			path, err := o.path(cmd, c, args)
			if err != nil {
				return err
			}
			return o.send(cmd, c, http.MethodPost, withAction(path, "credit"), map[string]string{"partner": o.partner})
		}),
	}
	o.register(cmd, selectingTxIDUsage)
	o.registerPartner(cmd)
	return cmd
}

func storesCreditCommand() *cobra.Command {
	var o creditCall
	var order string
	cmd := &cobra.Command{
		Use:   "credit NAME",
		Short: "Credit an order to a partner, even if it has no click or coupon",
		Long: `Credit any order that the store has reported to a partner, even if it has no click or coupon. The order keeps following
the store's payments and refunds.

` + creditHelp,
		Example: `  turnout stores credit shop --order 1042 --partner mia`,
		Args:    argsBetween(1, 1, "the name of a store"),
		RunE: o.client.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if err := o.checkPartner(cmd); err != nil {
				return err
			}
			return o.send(cmd, c, http.MethodPost, storePath(args[0])+"/credit", map[string]string{"order": order, "partner": o.partner})
		}),
	}
	o.client.Register(cmd)
	cmd.Flags().StringVar(&order, "order", "", "`number` or ID of the order")
	cmd.Flags().BoolVar(&o.asJSON, "json", false, "print the API's response as JSON")
	o.registerPartner(cmd)
	return cmd
}
