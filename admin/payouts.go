package admin

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"

	"turnout/api"
	"turnout/internal/money"
	"turnout/sales/files/payoutfile"
	"turnout/sales/salesapi"
	"turnout/sales/state/statements"
)

// payees returns the payees of all partners.
func (s *Server) payees() map[string]salesapi.Payee {
	payees := map[string]salesapi.Payee{}
	for name, e := range s.opts.Partners.Partners() {
		payees[name] = salesapi.PayeeOf(&e)
	}
	return payees
}

// payeeFor returns the payee of st, or nil if the partner was deleted or the caller doesn't manage partners.
func (s *Server) payeeFor(caller principal, st *statements.Statement) *salesapi.Payee {
	e, ok := s.opts.Partners.Partners()[st.Partner]
	if !ok || !caller.hasAnyScope(canManage) {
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

func (s *Server) listPayouts(w *response, _ *request) error {
	list, err := s.opts.Statements.Payouts()
	if err != nil {
		return err
	}
	out := salesapi.PayoutList{Payouts: []salesapi.PayoutSummary{}}
	for i := range list {
		out.Payouts = append(out.Payouts, payoutfile.Summarize(&list[i]))
	}
	return w.json(http.StatusOK, out)
}

// planPayout returns the payout that the body of r asks for.
func (s *Server) planPayout(w *response, r *request) (plan payoutfile.Plan, err error) {
	var in salesapi.PayoutRequest
	if err := r.decode(w, &in); err != nil {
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
	if err := s.awaitLedger(r); err != nil {
		return plan, err
	}
	balances, err := s.opts.Statements.Balances(s.opts.Now())
	return service.Plan(balances, s.payees(), minimum), err
}

func (s *Server) createPayout(w *response, r *request) error {
	dryRun, err := r.bool("dry_run")
	if err != nil {
		return err
	}
	plan, err := s.planPayout(w, r)
	if err != nil {
		return err
	}
	status := http.StatusOK
	if !dryRun && len(plan.Items) > 0 {
		ctx, cancel := r.writeContext()
		defer cancel()
		plan.ID = payoutfile.NewID()
		plan.CreatedBy = s.author(r).Name
		status = http.StatusCreated
		index, err := s.opts.Statements.CreatePayout(ctx, statements.CreatePayout{Payout: plan.Payout})
		if err != nil {
			return payoutProblem(err, plan.ID)
		}
		w.raiseIndex(index)
		if plan.Payout, _, err = s.opts.Statements.Payout(plan.ID); err != nil {
			return err
		}
	}
	out := payoutfile.Describe(&plan.Payout, s.payees())
	out.LeftOut, out.Restore = plan.LeftOut, plan.Restore
	return w.json(status, out)
}

func (s *Server) readPayout(id string) (salesapi.Payout, error) {
	p, restore, err := s.opts.Statements.Payout(id)
	out := payoutfile.Describe(&p, s.payees())
	out.Restore = restore
	return out, payoutProblem(err, id)
}

func (s *Server) getPayout(w *response, r *request) error {
	p, err := s.readPayout(r.param)
	if err != nil {
		return err
	}
	return w.json(http.StatusOK, p)
}

// getPayoutFile needs a node that has caught up, so that it never hands out the file of a payout that has been paid.
func (s *Server) getPayoutFile(w *response, r *request) error {
	decimalComma, err := r.bool("decimal_comma")
	if err != nil {
		return err
	}
	p, err := s.readPayout(r.param)
	if err != nil {
		return err
	}
	var file bytes.Buffer
	currency := r.query.Get("currency")
	if err := payoutfile.Write(&file, &p, currency, decimalComma); err != nil {
		return err
	}
	return w.table(payoutfile.Name(&p, currency), "csv", func(out io.Writer) error {
		_, err := file.WriteTo(out)
		return err
	})
}

func (s *Server) payPayout(w *response, r *request) error {
	var in struct {
		Reference string `json:"reference"`
	}
	if err := r.decode(w, &in); err != nil {
		return err
	}
	if err := checkReference(in.Reference); err != nil {
		return err
	}
	return s.closePayout(w, r, statements.PayoutPaid, in.Reference)
}

func (s *Server) cancelPayout(w *response, r *request) error {
	return s.closePayout(w, r, statements.PayoutCanceled, "")
}

func (s *Server) closePayout(w *response, r *request, status, reference string) error {
	ctx, cancel := r.writeContext()
	defer cancel()
	index, err := s.opts.Statements.ClosePayout(ctx, statements.ClosePayout{ID: r.param, Status: status, By: s.author(r).Name, Reference: reference})
	if err != nil {
		return payoutProblem(err, r.param)
	}
	w.raiseIndex(index)
	return s.getPayout(w, r)
}
