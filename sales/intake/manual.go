package intake

import (
	"context"
	"errors"

	"turnout/api"
	"turnout/redirect"
	"turnout/sales/salesapi"
	"turnout/sales/state/conversions"
)

// BookByHand books a conversion or a correction that a person has entered. A new conversion must
// pass the same checks as a postback; a correction is accepted even after the conversion window.
// Refusals are returned as an [*api.Problem].
func (h *Handler) BookByHand(ctx context.Context, m salesapi.ManualConversion) error {
	err := h.bookByHand(ctx, m)
	if refused, ok := errors.AsType[*refusal](err); ok && refused.Status < 500 {
		return api.NewProblem(api.KindInvalid, "%s: %s", refused.Parameter, refused.Detail).At(refused.Parameter, m.ClickID)
	} else if ok || errors.Is(err, conversions.ErrBusy) {
		return api.NewProblem(api.KindBusy, "%s", err)
	}
	return err
}

func (h *Handler) bookByHand(ctx context.Context, m salesapi.ManualConversion) (err error) {
	settings := h.store.Settings()
	rules := settings.ConversionSettings()
	var c *conversions.Conversion
	switch now := h.now(); {
	case m.Corrects != nil:
		c, err = h.correctionOf(m.Corrects)
	case m.Partner != "" || m.Link != nil:
		c = &conversions.Conversion{ClickID: m.ClickID, Clicked: now, TxID: m.TxID, Reported: now, AfterOffset: uint64(h.logOffset())}
		c.Credit(m.Partner, m.Link)
	default:
		if _, err = h.verifyClickID(m.ClickID, rules.Window(), now); err == nil { // Validate would accept the test ID.
			c, err = h.Validate(&redirect.Postback{ClickID: m.ClickID, TxID: m.TxID, Status: m.Status.String()}, &rules, nil)
		}
	}
	if err != nil {
		return err
	}
	c.Status = m.Status
	c.Payout = m.Payout
	c.Currency = m.Currency
	c.Source = conversions.SourceManual
	c.Author = m.Author
	c.Reason = m.Reason
	c.DefaultCurrency = false
	if m.Refund != "" {
		c.Status = conversions.Rejected
		c.Payout = m.Refund
		c.Refund = true
		c.RefundID = m.RefundID
	}
	result, err := h.convert(ctx, *c)
	switch {
	case err != nil:
		return err
	case result.Outcome == conversions.Expired:
		return ExpiredError(rules.Window())
	case result.Outcome != conversions.Booked && c.Refund:
		return api.NewProblem(api.KindExists, "refund: a refund of %s %s is already booked; if this is another one, correct the amount instead",
			m.Refund, m.Currency).At("refund", string(m.Refund))
	}
	return nil
}

// correctionOf returns a report for the conversion e, without a status or an amount.
func (h *Handler) correctionOf(e *conversions.Entry) (*conversions.Conversion, error) {
	// The fraud score depends on how soon after the click the conversion was first reported.
	c := &conversions.Conversion{
		ClickID: e.ClickID, Clicked: e.Clicked, TxID: e.TxID, Domain: e.Domain, Slug: e.Slug, Reported: e.Time(), AfterOffset: uint64(h.logOffset()),
	}
	err := h.annotate(c, e.Link, nil, nil)
	c.Reported = h.now()
	if conversions.IsCouponID(e.ClickID) {
		// There is no click to judge.
		c.Verdict = 0
		c.Score = 0
		c.Reasons = nil
	}
	return c, err
}
