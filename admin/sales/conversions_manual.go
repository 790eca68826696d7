package sales

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"turnout/admin/route"
	"turnout/api"
	"turnout/internal/iso4217"
	"turnout/internal/money"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/salesapi"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
	"turnout/sales/state/stores"
)

// A conversionRequest is the body of a request that adds or corrects a conversion. Fields that are
// nil were left out.
type conversionRequest struct {
	ClickID  *string         `json:"click_id"`
	TxID     *string         `json:"txid"`
	Status   *string         `json:"status"`
	Payout   json.RawMessage `json:"payout"` // a string or a number
	Currency *string         `json:"currency"`
}

// An addRequest is the body of a request that adds a conversion. Without a click ID, it names the
// partner or the link to credit.
type addRequest struct {
	conversionRequest
	Partner string `json:"partner"`
	Domain  string `json:"domain"`
	Match   string `json:"match"`
	Slug    string `json:"slug"`
}

// A correctRequest is the body of a request that corrects or refunds a conversion.
type correctRequest struct {
	conversionRequest
	Refund   json.RawMessage `json:"refund"` // a string or a number
	RefundID string          `json:"refund_id"`
	Reason   string          `json:"rejection_reason"`
}

// parseAmountField parses the named field, which is a JSON string or number.
func parseAmountField(name string, value json.RawMessage) (money.Amount, error) {
	// A number is parsed from its text, because a float64 would round it.
	var text string
	if json.Unmarshal(value, &text) != nil {
		text = string(value)
	}
	amount, err := money.ParseAmount(text)
	if err != nil {
		return "", api.NewProblem(api.KindInvalid, "%s: %v", name, err).At(name, text)
	}
	return amount, nil
}

func (in *conversionRequest) hasPayout() bool { return in.Payout != nil && string(in.Payout) != "null" }

// checkPayout returns a problem if a new conversion with the given status needs a payout, and the request has none.
func (in *conversionRequest) checkPayout(status conversions.Status) error {
	if status == conversions.Sale && !in.hasPayout() {
		return api.NewProblem(api.KindInvalid, "payout: is missing; a sale needs an amount such as 12.50, or 0").At("payout", "")
	}
	return nil
}

// applyTo sets the fields of v that the request specifies.
func (in *conversionRequest) applyTo(v *conversions.Version) (err error) {
	if in.Status != nil {
		if v.Status, err = conversions.ParseStatus(*in.Status); err != nil {
			return api.NewProblem(api.KindInvalid, "status: is %q, want lead, sale or rejected", api.Clip(*in.Status)).At("status", *in.Status)
		}
	}
	if in.hasPayout() {
		if v.Payout, err = parseAmountField("payout", in.Payout); err != nil {
			return err
		}
	}
	if in.Currency != nil {
		if v.Currency, err = iso4217.Parse(*in.Currency); err != nil {
			return api.NewProblem(api.KindInvalid, "currency: %v", err).At("currency", *in.Currency)
		}
	}
	return nil
}

// addConversion books a conversion that was entered by hand. Repeating the request changes nothing,
// but it never overwrites a conversion that has other values.
func (a *API) addConversion(w *route.Response, r *route.Request) error {
	var in addRequest
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	var m salesapi.ManualConversion
	if in.ClickID != nil {
		m.ClickID = strings.ToLower(strings.TrimSpace(*in.ClickID))
	}
	switch credited := in.Partner+in.Domain+in.Match+in.Slug != ""; {
	case m.ClickID == "" && !credited:
		return api.NewProblem(api.KindInvalid, "click_id: is missing; want the value that {click_id} put into the URL, or else a partner or a link").At("click_id", "")
	case m.ClickID != "" && credited:
		return api.NewProblem(api.KindInvalid, "click_id: the click determines the partner and the link; want either a click ID or those").At("click_id", m.ClickID)
	}
	settings, _ := a.Store.SettingsWithRevision()
	m.Version = conversions.Version{Status: conversions.Sale, Payout: "0", Currency: settings.ConversionSettings().DefaultCurrency}
	if in.TxID != nil {
		m.TxID = strings.TrimSpace(*in.TxID)
	}
	if len(m.TxID) > conversions.MaxTxID || strings.ContainsFunc(m.TxID, unicode.IsControl) {
		return api.NewProblem(api.KindInvalid, "txid: want at most %d bytes, without control characters", conversions.MaxTxID).At("txid", m.TxID)
	}
	if err := in.applyTo(&m.Version); err != nil {
		return err
	}
	if m.ClickID == "" {
		return a.addWithoutClick(w, r, &in, m)
	}
	if err := in.checkPayout(m.Status); err != nil {
		return err
	}
	view := a.newConversionView(r)
	entries, err := a.conversionsOf(r, view, m.ClickID)
	if err != nil {
		return err
	}
	e := findOrder(entries, m.TxID)
	if e == nil {
		return a.addForClick(w, r, m)
	}
	if now := e.Current(); !now.Equal(&m.Version) {
		return api.NewProblem(api.KindExists, "the click already has a conversion with the order number %q (%v, %s %s); correct it, or use another order number",
			m.TxID, now.Status, now.Payout, now.Currency).At("txid", m.TxID)
	}
	return w.JSON(http.StatusOK, view.describeWithVersions(e))
}

// addForClick books m, which is new to its click, unless it has the number of a store's order. The store decides
// which click an order has, so a second conversion would neither replace the order nor follow its refunds.
func (a *API) addForClick(w *route.Response, r *route.Request, m salesapi.ManualConversion) error {
	o, err := a.knownOrder("", "txid", m.TxID)
	if err != nil {
		return err
	}
	if o != nil {
		return api.NewProblem(api.KindExists, "txid: %q is %s, which is not booked for this click; name a partner or a link instead of the click, or if this is another sale, use another order number",
			m.TxID, describeOrder(o)).At("txid", m.TxID)
	}
	return a.bookByHand(w, r, m)
}

// addWithoutClick books m for the partner or link that in names. Only the order number identifies such a
// conversion, so no other conversion may have it. If a store has reported an order with that number, m is that order.
func (a *API) addWithoutClick(w *route.Response, r *route.Request, in *addRequest, m salesapi.ManualConversion) error {
	if m.TxID == "" {
		return api.NewProblem(api.KindInvalid, "txid: is missing; a sale without a click needs an order number").At("txid", "")
	}
	if err := a.resolveCredit(in, &m); err != nil {
		return err
	}
	if err := AwaitLedger(r, a.Conversions); err != nil {
		return err
	}
	known, _, err := a.Conversions.ListConversions(r.Context(), conversions.Filter{Order: cmp.Or(strings.TrimPrefix(m.TxID, "#"), m.TxID)}, "", 1)
	if err != nil {
		return err
	}
	o, err := a.knownOrder("", "txid", m.TxID)
	if err != nil {
		return err
	}
	if o != nil && (o.ClickID != "" || len(known) == 0) {
		if done, err := a.addOrder(w, r, in, &m, o); done || err != nil {
			return err
		}
	}
	if err := in.checkPayout(m.Status); err != nil {
		return err
	}
	m.ClickID = conversions.CouponID("", m.TxID)
	if len(known) == 0 {
		return a.bookByHand(w, r, m)
	}
	e := &known[0]
	sameLink := m.Link == nil && e.Link == 0 || m.Link != nil && e.Link == m.Link.Number
	if now := e.Current(); e.ClickID != m.ClickID || e.Partner != m.Partner || !sameLink || !now.Equal(&m.Version) {
		return api.NewProblem(api.KindExists, "txid: there is already a conversion with the order number %q (%v, %s %s); correct it, or use another order number",
			m.TxID, now.Status, now.Payout, now.Currency).At("txid", m.TxID)
	}
	return w.JSON(http.StatusOK, a.newConversionView(r).describeWithVersions(e))
}

// addOrder credits o to the partner and link of m, and responds with its conversion. It never takes an order from
// another partner. It does nothing and returns false if o has no conversion and can't be booked.
func (a *API) addOrder(w *route.Response, r *route.Request, in *addRequest, m *salesapi.ManualConversion, o *stores.KnownOrder) (done bool, err error) {
	e, err := a.conversionOfOrder(r, o)
	created := e == nil
	switch {
	case err != nil:
		return false, err
	case m.Status == conversions.Rejected:
		return false, api.NewProblem(api.KindExists, "txid: %q is %s; to reject it, correct its conversion", m.TxID, describeOrder(o)).At("txid", m.TxID)
	case !created && e.Partner != "" && e.Partner != m.Partner:
		return false, api.NewProblem(api.KindExists, "txid: %q is %s, which is credited to %s; to move it, credit it to the other partner",
			m.TxID, describeOrder(o), e.Partner).At("txid", m.TxID)
	case created || e.Partner != m.Partner || !e.Assigned && m.Partner != "":
		var unbookable string
		if e, unbookable, err = a.assignOrder(w, r, stores.Assign{Store: o.Store, Order: o.ID, Partner: m.Partner, Link: m.Link}); err != nil || e == nil && created {
			return false, err
		} else if e == nil {
			return false, api.NewProblem(api.KindExists, "txid: %q is %s, and %s; credit its conversion instead", m.TxID, describeOrder(o), unbookable).At("txid", m.TxID)
		}
	}
	c, now := a.newConversionView(r).describeWithVersions(e), e.Current()
	c.Notices = []string{"this is " + describeOrder(o) + ", so it follows the store's payments and refunds"}
	if now.Status != m.Status || in.hasPayout() && now.Payout.Compare(m.Payout) != 0 || in.Currency != nil && now.Currency != m.Currency {
		c.Notices = append(c.Notices, fmt.Sprintf("the status and amount that you gave were not used: the order is booked as %v, %s %s; correct the conversion if that is wrong",
			now.Status, c.Payout, c.Currency))
	}
	if created {
		w.Header().Set("Location", conversionPath(e.ClickID, e.TxID))
	}
	return true, w.Upserted(created, c)
}

func conversionPath(clickID, txID string) string {
	return "/v1/conversions/" + clickID + "?txid=" + url.QueryEscape(txID)
}

// resolveCredit sets the link and the partner of m. The partner of a link is the one who gets
// its clicks that have no parameters.
func (a *API) resolveCredit(in *addRequest, m *salesapi.ManualConversion) error {
	if err := a.checkCredited(&in.Partner); err != nil {
		return err
	}
	m.Partner = in.Partner
	if in.Domain+in.Match+in.Slug == "" {
		return nil
	}
	if in.Partner != "" {
		return api.NewProblem(api.KindInvalid, "partner: the link determines the partner; want either a partner or a link").At("partner", in.Partner)
	}
	key, err := link.ParseKey(in.Domain, in.Match, in.Slug)
	if err != nil {
		return err
	}
	if m.Link, err = a.Store.Get(key); errors.Is(err, raftstore.ErrNotFound) {
		return api.NewProblem(api.KindInvalid, "slug: there is no link %q on the domain %s", api.Clip(in.Slug), cmp.Or(in.Domain, "*")).At("slug", in.Slug)
	} else if err != nil {
		return err
	}
	for _, e := range partners.Ranked(a.Partners.Partners()) {
		if m.Partner == "" && len(e.Value.Params) == 0 && e.Value.MatchesLink(m.Link) {
			m.Partner = e.Name
		}
	}
	return nil
}

// correctConversion adds a version to a conversion. Fields that the body omits keep their values.
func (a *API) correctConversion(w *route.Response, r *route.Request) error {
	var in correctRequest
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	switch corrects := in.Status != nil || in.hasPayout() || in.Currency != nil || in.Reason != ""; {
	case in.ClickID != nil || in.TxID != nil:
		return api.NewProblem(api.KindInvalid, "click_id and txid identify a conversion, and can't be changed; reject it and add another")
	case corrects && (in.Refund != nil || in.RefundID != ""):
		return api.NewProblem(api.KindInvalid, "refund: can't be combined with status, payout, currency or rejection_reason").At("refund", "")
	case !corrects && in.Refund == nil:
		return api.NewProblem(api.KindInvalid, "nothing to correct; want status, payout, currency or refund")
	}
	e, err := a.requestedConversion(r, a.newConversionView(r))
	if err != nil {
		return err
	}
	m := salesapi.ManualConversion{ClickID: e.ClickID, TxID: e.TxID, Version: e.Current().Version, Corrects: e}
	if in.Refund != nil {
		return a.refundConversion(w, r, &in, m)
	}
	if err := in.applyTo(&m.Version); err != nil {
		return err
	}
	if m.Reason, err = in.reasonFor(m.Status, e.Current()); err != nil {
		return api.NewProblem(api.KindInvalid, "rejection_reason: %v", err).At("rejection_reason", in.Reason)
	}
	return a.bookByHand(w, r, m)
}

// reasonFor returns the reason for a correction that changes current to the given status. A conversion that
// stays rejected keeps its reason, unless the request has another.
func (in *correctRequest) reasonFor(status conversions.Status, current *conversions.EntryVersion) (conversions.Reason, error) {
	switch {
	case status != conversions.Rejected && in.Reason != "":
		return 0, fmt.Errorf("the status is %v; only a rejected conversion has a reason", status)
	case status != conversions.Rejected:
		return 0, nil
	case in.Reason == "":
		return current.Reason(), nil
	}
	return conversions.ParseReason(in.Reason)
}

// refundConversion subtracts the refund in the request from m.Corrects.
func (a *API) refundConversion(w *route.Response, r *route.Request, in *correctRequest, m salesapi.ManualConversion) (err error) {
	if m.Refund, err = parseAmountField("refund", in.Refund); err != nil {
		return err
	}
	m.RefundID = in.RefundID
	earlier := slices.IndexFunc(m.Corrects.Versions, func(v conversions.EntryVersion) bool { return v.RefundID == m.RefundID && m.RefundID != "" })
	switch {
	case conversions.CheckTxID(m.RefundID) != nil:
		return api.NewProblem(api.KindInvalid, "refund_id: want at most %d bytes, without control characters", conversions.MaxTxID).At("refund_id", m.RefundID)
	case earlier >= 0 && m.Corrects.Versions[earlier].Refund.Compare(m.Refund) == 0:
		return w.JSON(http.StatusOK, a.newConversionView(r).describeWithVersions(m.Corrects))
	case earlier >= 0:
		return api.NewProblem(api.KindExists, "refund: this refund is already booked, with an amount of %s", m.Corrects.Versions[earlier].Refund).At("refund", string(m.Refund))
	case m.Status == conversions.Rejected || m.Payout.IsZero():
		return api.NewProblem(api.KindInvalid, "refund: nothing is left to refund").At("refund", string(m.Refund))
	case m.Refund.IsZero() || m.Refund.Compare(m.Payout) > 0:
		return api.NewProblem(api.KindInvalid, "refund: want more than 0, and at most %s %s", m.Payout, m.Currency).At("refund", string(m.Refund))
	}
	return a.bookByHand(w, r, m)
}

// bookByHand books m in the caller's name, and responds with the resulting conversion.
func (a *API) bookByHand(w *route.Response, r *route.Request, m salesapi.ManualConversion) error {
	ctx, cancel := r.WriteContext()
	defer cancel()
	m.Author = a.Router.Author(r).Name
	if err := a.Intake.BookByHand(ctx, m); err != nil {
		return err
	}
	view := a.newConversionView(r)
	entries, err := a.conversionsOf(r, view, m.ClickID)
	if err != nil {
		return err
	}
	e := findOrder(entries, m.TxID)
	if e == nil {
		return api.NewProblem(api.KindNotFound, "the conversion was booked, but has been withdrawn since")
	}
	w.RaiseIndex(a.Store.AppliedIndex())
	if m.Corrects == nil {
		w.Header().Set("Location", conversionPath(e.ClickID, m.TxID))
	}
	return w.Upserted(m.Corrects == nil, view.describeWithVersions(e))
}
