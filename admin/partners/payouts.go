package partners

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"turnout/admin/route"
	"turnout/admin/sales"
	"turnout/api"
	"turnout/internal/money"
	"turnout/sales/files/payoutfile"
	"turnout/sales/salesapi"
	"turnout/sales/state/statements"
)

// payees returns the payees of all partners.
func (a *API) payees() map[string]salesapi.Payee {
	payees := map[string]salesapi.Payee{}
	for name, e := range a.Partners.Partners() {
		payees[name] = salesapi.PayeeOf(&e)
	}
	return payees
}

// payeeFor returns the payee of st, or nil if the partner was deleted or the caller doesn't manage partners.
func (a *API) payeeFor(caller route.Caller, st *statements.Statement) *salesapi.Payee {
	e, ok := a.Partners.Partners()[st.Partner]
	if !ok || !caller.Meets(route.Manage) {
		return nil
	}
	return new(salesapi.PayeeOf(&e).Since(st.Owed.LastSent))
}

func payoutProblem(err error, id string) error {
	switch {
	case errors.Is(err, statements.ErrNoPayout):
		return api.NewProblem(api.KindNotFound, "there is no payout %q", api.Clip(id)).At("id", id)
	case errors.Is(err, statements.ErrPayoutState):
		return api.NewProblem(api.KindStatementState, "%v", err)
	}
	return err
}

func (a *API) listPayouts(w *route.Response, _ *route.Request) error {
	list, err := a.Statements.Payouts()
	if err != nil {
		return err
	}
	out := salesapi.PayoutList{Payouts: []salesapi.PayoutSummary{}}
	for i := range list {
		out.Payouts = append(out.Payouts, payoutfile.Summarize(&list[i]))
	}
	return w.JSON(http.StatusOK, out)
}

// planPayout returns the payout that the body of r asks for.
func (a *API) planPayout(w *route.Response, r *route.Request) (plan payoutfile.Plan, err error) {
	var in salesapi.PayoutRequest
	if err := r.Decode(w, &in); err != nil {
		return plan, err
	}
	service := payoutfile.Services[in.Service]
	if service == nil {
		names := api.OneOf(slices.Sorted(maps.Keys(payoutfile.Services)))
		return plan, api.NewProblem(api.KindInvalid, "service: is %q, want one of %s", api.Clip(in.Service), names).At("service", in.Service)
	}
	minimum, err := parseMoney("minimum", in.Minimum)
	if err != nil {
		return plan, err
	}
	if len(minimum) < len(in.Minimum) || slices.ContainsFunc(slices.Collect(maps.Values(minimum)), money.Decimal.IsNegative) {
		return plan, api.NewProblem(api.KindInvalid, "minimum: is %s, want one amount of zero or more for each currency", api.Clip(string(api.Encode(in.Minimum)))).At("minimum", "")
	}
	if err := sales.AwaitLedger(r, a.Conversions); err != nil {
		return plan, err
	}
	var cutoff time.Time
	if in.Through != "" {
		day, err := a.parseDay("through", in.Through)
		if err != nil {
			return plan, err
		}
		cutoff = day.AddDate(0, 0, 1)
	}
	byAmount := a.Statements.PaysByAmount()
	balances, err := a.Statements.Balances(a.Router.Now(), cutoff)
	plan = service.Plan(balances, a.payees(), minimum)
	plan.Through = in.Through
	plan.ByAmount = byAmount || in.Service == payoutfile.Bank // An older member can't write the bank's list.
	return plan, err
}

func (a *API) createPayout(w *route.Response, r *route.Request) error {
	dryRun, err := r.Bool("dry_run")
	if err != nil {
		return err
	}
	plan, err := a.planPayout(w, r)
	if err != nil {
		return err
	}
	status := http.StatusOK
	if !dryRun && len(plan.Items) > 0 {
		ctx, cancel := r.WriteContext()
		defer cancel()
		plan.ID = payoutfile.NewID()
		plan.CreatedBy = a.Router.Author(r).Name
		status = http.StatusCreated
		index, err := a.Statements.CreatePayout(ctx, statements.CreatePayout{Payout: plan.Payout})
		if err != nil {
			return payoutProblem(err, plan.ID)
		}
		w.RaiseIndex(index)
		if plan.Payout, _, err = a.Statements.Payout(plan.ID); err != nil {
			return err
		}
	}
	out := payoutfile.Describe(&plan.Payout, a.payees())
	out.LeftOut, out.Restore = plan.LeftOut, plan.Restore
	out.Warnings = plan.Warnings
	return w.JSON(status, out)
}

func (a *API) readPayout(id string) (salesapi.Payout, error) {
	p, restore, err := a.Statements.Payout(id)
	out := payoutfile.Describe(&p, a.payees())
	out.Restore = restore
	return out, payoutProblem(err, id)
}

func (a *API) getPayout(w *route.Response, r *route.Request) error {
	p, err := a.readPayout(r.Param)
	if err != nil {
		return err
	}
	return w.JSON(http.StatusOK, p)
}

// getPayoutFile needs a node that has caught up, so that it never hands out the file of a payout that has been paid.
func (a *API) getPayoutFile(w *route.Response, r *route.Request) error {
	decimalComma, err := r.Bool("decimal_comma")
	if err != nil {
		return err
	}
	p, err := a.readPayout(r.Param)
	if err != nil {
		return err
	}
	var file bytes.Buffer
	currency := r.Query.Get("currency")
	if err := payoutfile.Write(&file, &p, currency, decimalComma); err != nil {
		return err
	}
	return writeTable(w, payoutfile.Name(&p, currency), "csv", func(out io.Writer) error {
		_, err := file.WriteTo(out)
		return err
	})
}

func (a *API) payPayout(w *route.Response, r *route.Request) error {
	var in struct {
		Reference string `json:"reference"`
	}
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	if err := checkReference(in.Reference); err != nil {
		return err
	}
	return a.closePayout(w, r, statements.PayoutPaid, in.Reference)
}

func (a *API) cancelPayout(w *route.Response, r *route.Request) error {
	return a.closePayout(w, r, statements.PayoutCanceled, "")
}

func (a *API) closePayout(w *route.Response, r *route.Request, status, reference string) error {
	ctx, cancel := r.WriteContext()
	defer cancel()
	index, err := a.Statements.ClosePayout(ctx, statements.ClosePayout{ID: r.Param, Status: status, By: a.Router.Author(r).Name, Reference: reference})
	if err != nil {
		return payoutProblem(err, r.Param)
	}
	w.RaiseIndex(index)
	return a.getPayout(w, r)
}
