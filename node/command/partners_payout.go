package command

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"turnout/node/usage"
	"turnout/sales/state/partners"
)

// payoutDetailFlags are the flags of "partners set" that change a partner's payout details.
type payoutDetailFlags struct{ *pflag.FlagSet }

func (f *payoutDetailFlags) register(cmd *cobra.Command) {
	f.FlagSet = pflag.NewFlagSet("payout", pflag.ContinueOnError)
	f.String("paypal", "", "pay the partner through PayPal, at this email `address`")
	f.String("wise", "", "pay the partner through Wise, at this email `address`")
	f.String("payout-details", "", "pay the partner in another way, which this `text` describes, such as an IBAN")
	f.String("account-holder", "", "`name` of the holder of the payout account (default: the display name)")
	f.Bool("business", false, "the account holder is a company")
	cmd.Flags().AddFlagSet(f.FlagSet)
	cmd.MarkFlagsMutuallyExclusive("paypal", "wise", "payout-details")
}

func (f *payoutDetailFlags) changed() (changed bool) {
	f.VisitAll(func(flag *pflag.Flag) { changed = changed || flag.Changed })
	return changed
}

// applyTo changes the payout details in partner, which is the decoded JSON of a partner.
func (f *payoutDetailFlags) applyTo(partner map[string]any) error {
	if !f.changed() {
		return nil
	}
	payout, _ := partner["payout"].(map[string]any)
	for _, m := range []struct{ flag, method, field string }{
		{"paypal", partners.PayPal, "email"}, {"wise", partners.Wise, "email"}, {"payout-details", partners.ByHand, "details"},
	} {
		switch text := f.Lookup(m.flag).Value.String(); {
		case !f.Changed(m.flag):
		case text != "":
			payout = map[string]any{"method": m.method, m.field: text, "holder": payout["holder"], "business": payout["business"]}
		case payout["method"] == m.method:
			payout = nil
		}
	}
	if payout == nil && (f.Changed("account-holder") || f.Changed("business")) {
		return usage.Errorf("the partner has no payout account; add --paypal, --wise or --payout-details")
	}
	if f.Changed("account-holder") {
		payout["holder"] = f.Lookup("account-holder").Value.String()
	}
	if f.Changed("business") {
		payout["business"] = f.Lookup("business").Value.String() == "true"
	}
	partner["payout"] = payout
	return nil
}
