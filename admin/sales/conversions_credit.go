package sales

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore"
	"turnout/sales/salesapi"
	"turnout/sales/state/conversions"
	"turnout/sales/state/stores"
)

// reviewConversion approves or rejects a commission that is held for review.
func (a *API) reviewConversion(w *route.Response, r *route.Request) error {
	var in struct {
		Decision string `json:"decision"`
	}
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	decision, known := map[string]conversions.Decision{salesapi.ReviewApproved: conversions.Approved, salesapi.ReviewRejected: conversions.Declined}[in.Decision]
	if !known {
		return api.NewProblem(api.KindInvalid, "decision: is %q, want approved or rejected", api.Clip(in.Decision)).At("decision", in.Decision)
	}
	e, err := a.requestedConversion(r, a.newConversionView(r))
	if err != nil {
		return err
	}
	if decision == conversions.Approved && e.Partner == "" && e.Doubts&conversions.ClickLost != 0 {
		return api.NewProblem(api.KindStatementState, "the sale has no partner, because its click is lost, so there is no commission to approve; credit it to a partner, or reject it to leave it without one")
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	index, err := a.Conversions.ReviewConversion(ctx, conversions.Review{ID: e.ID, Decision: decision, By: a.Router.Author(r).Name})
	if errors.Is(err, conversions.ErrNothingToReview) {
		return api.NewProblem(api.KindStatementState, "%v; to take back another sale's commission, correct its status to rejected", err)
	} else if err != nil {
		return err
	}
	w.RaiseIndex(index)
	return a.getConversion(w, r)
}

// checkCredited returns a problem unless name is that of a partner, or empty for no partner.
func (a *API) checkCredited(name *string) error {
	if name == nil {
		return api.NewProblem(api.KindInvalid, `partner: is missing; want the name of a partner, or "" for none`).At("partner", "")
	}
	if _, ok := a.Partners.Partners()[*name]; *name != "" && !ok {
		return api.NewProblem(api.KindInvalid, "partner: there is no partner %q", api.Clip(*name)).At("partner", *name)
	}
	return nil
}

// creditConversion moves a conversion to the partner in the request.
func (a *API) creditConversion(w *route.Response, r *route.Request) error {
	var in struct {
		Partner *string `json:"partner"`
	}
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	if err := a.checkCredited(in.Partner); err != nil {
		return err
	}
	e, err := a.requestedConversion(r, a.newConversionView(r))
	if err != nil {
		return err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	index, err := a.Conversions.AssignConversion(ctx, conversions.Assign{ID: e.ID, Partner: *in.Partner, By: a.Router.Author(r).Name, AfterOffset: a.Log.Last()})
	if err != nil {
		return err
	}
	w.RaiseIndex(index)
	return a.getConversion(w, r)
}

// creditOrder credits an order of the store in the path to the partner in the request.
func (a *API) creditOrder(w *route.Response, r *route.Request) error {
	var in struct {
		Order   string  `json:"order"`
		Partner *string `json:"partner"`
	}
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	if in.Order = strings.TrimSpace(in.Order); in.Order == "" {
		return api.NewProblem(api.KindInvalid, "order: is missing; want the order's number, such as #1007, or its ID").At("order", "")
	}
	if err := a.checkCredited(in.Partner); err != nil {
		return err
	}
	if _, ok := a.Stores.Stores()[r.Param]; !ok {
		return storeNotFound(r.Param)
	}
	o, err := a.knownOrder(r.Param, "order", in.Order)
	if err != nil {
		return err
	}
	if o == nil {
		return api.NewProblem(api.KindNotFound, "order: the store %s has reported no order %q, or it is no longer kept; have the store send it again, or add the sale by hand",
			r.Param, api.Clip(in.Order)).At("order", in.Order)
	}
	e, unbookable, err := a.assignOrder(w, r, stores.Assign{Store: o.Store, Order: o.ID, Partner: *in.Partner})
	if err != nil {
		return err
	}
	if e == nil {
		return api.NewProblem(api.KindStatementState, "%s can't be credited, because %s; you can add the sale by hand", describeOrder(o), unbookable)
	}
	return w.JSON(http.StatusOK, a.newConversionView(r).describeWithVersions(e))
}

func describeOrder(o *stores.KnownOrder) string {
	return fmt.Sprintf("order %s of the store %s", cmp.Or(o.Number, o.ID), o.Store)
}

// knownOrder returns the order that has text as its number or ID, or nil if there is none. If store is empty, it
// searches all stores. field names text in problems.
//
// One order's number can be another's ID. A leading "#" then selects the number, and if the store is given, any
// other text selects the ID. What is still ambiguous is a problem.
func (a *API) knownOrder(store, field, text string) (*stores.KnownOrder, error) {
	found, err := a.Stores.FindOrders(store, text)
	if err != nil || len(found) == 0 {
		return nil, err
	}
	bare, isNumber := strings.CutPrefix(text, "#")
	preferred := slices.DeleteFunc(slices.Clone(found), func(o stores.KnownOrder) bool {
		if isNumber {
			return strings.TrimPrefix(cmp.Or(o.Number, o.ID), "#") != bare
		}
		return store != "" && o.ID != text
	})
	if len(preferred) > 0 {
		found = preferred
	}
	if len(found) == 1 {
		return &found[0], nil
	}
	var names []string
	for _, o := range found[:min(len(found), 10)] {
		names = append(names, fmt.Sprintf("ID %s in the store %s", o.ID, o.Store))
	}
	return nil, api.NewProblem(api.KindInvalid, "%s: %d orders are known as %q (%s); credit one of them by its store and ID",
		field, len(found), api.Clip(text), strings.Join(names, ", ")).At(field, text)
}

// assignOrder credits an order in the caller's name, and returns its conversion. If the order can't be booked,
// assignOrder changes nothing and returns the reason instead.
func (a *API) assignOrder(w *route.Response, r *route.Request, c stores.Assign) (e *conversions.Entry, unbookable string, err error) {
	if err := AwaitLedger(r, a.Conversions); err != nil {
		return nil, "", err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	c.By, c.AfterOffset = a.Router.Author(r).Name, a.Log.Last()
	result, index, err := a.Stores.AssignOrder(ctx, c)
	switch {
	case errors.Is(err, raftstore.ErrNotFound):
		return nil, "it is no longer kept", nil
	case err != nil:
		return nil, "", err
	case result.Outcome == stores.Incomplete:
		return nil, "the store hasn't reported its payment yet", nil
	case result.Outcome == stores.TooOld:
		return nil, fmt.Sprintf("it was placed more than %.0f days ago", stores.MaxOrderAge.Hours()/24), nil
	}
	w.RaiseIndex(index)
	o, err := a.knownOrder(c.Store, "order", result.Order) // It differs from c.Order if that was a duplicate.
	if err == nil && o != nil {
		e, err = a.conversionOfOrder(r, o)
	}
	if err == nil && e == nil {
		err = api.NewProblem(api.KindNotFound, "the order was credited, but has been withdrawn since")
	}
	return e, "", err
}

// conversionOfOrder returns the conversion of o, or nil if it has none.
func (a *API) conversionOfOrder(r *route.Request, o *stores.KnownOrder) (*conversions.Entry, error) {
	if o.ClickID == "" {
		return nil, nil
	}
	entries, err := a.conversionsOf(r, a.newConversionView(r), o.ClickID)
	return findOrder(entries, o.TxID), err
}
