package sales

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"turnout/admin/clicks/reporting"
	"turnout/admin/route"
	"turnout/api"
	"turnout/internal/money"
	"turnout/raftstore/link"
	"turnout/sales/salesapi"
	"turnout/sales/state/conversions"
)

// Conversions reads the ledger. The methods are documented in [conversions.Conversions].
type Conversions interface {
	AwaitLedger(ctx context.Context) (conversions.LedgerState, error)
	ReviewConversion(ctx context.Context, c conversions.Review) (index uint64, err error)
	AssignConversion(ctx context.Context, c conversions.Assign) (index uint64, err error)
	ListConversions(ctx context.Context, f conversions.Filter, cursor string, limit int) (list []conversions.Entry, next string, err error)
	SumConversions(ctx context.Context, f conversions.Filter) (*conversions.Totals, error)
	ConversionsOfClick(clickID string) ([]conversions.Entry, error)
}

// conversionParams are the query parameters of GET /v1/conversions.
var conversionParams = []string{
	"since", "until", "tz", "link", "slug", "prefix", "tag", "domain", "partner", "status", "txid", "click_id", "search", "store", "held",
	"limit", "cursor", "format", "totals",
}

// noPartner is the value of the partner parameter that selects the conversions without a partner. It
// is how reports show them.
const noPartner = "(none)"

// maxConversionPage is the maximum number of conversions in a page of the list.
const maxConversionPage = 1000

// listConversions responds with a page of the ledger, or with a file of all matching conversions.
func (a *API) listConversions(w *route.Response, r *route.Request) error {
	q, err := a.parseConversionQuery(r)
	if err != nil {
		return err
	}
	withTotals, err := r.Bool("totals")
	if err != nil {
		return err
	}
	if format := cmp.Or(r.Query.Get("format"), "json"); format != "json" {
		if withTotals {
			return api.NewProblem(api.KindBadParameter, "totals: only the format json has totals").At("totals", r.Query.Get("totals"))
		}
		return a.exportConversions(w, r, q, format)
	}
	limit, err := r.Number("limit", 1, maxConversionPage, 100)
	if err != nil {
		return err
	}
	if err := AwaitLedger(r, a.Conversions); err != nil {
		return err
	}
	page, err := a.conversionPage(r, q, r.Query.Get("cursor"), int(limit))
	if err == nil && withTotals {
		page.Totals, err = a.conversionTotals(r, q)
	}
	if err != nil {
		return err
	}
	return w.JSON(http.StatusOK, page)
}

// AwaitLedger waits briefly for new conversions to be attributed. It returns a problem if the
// ledger doesn't hold all conversions yet, so that a partial list is never taken for a complete one.
func AwaitLedger(r *route.Request, ledger Conversions) error {
	state, err := ledger.AwaitLedger(r.Context())
	switch {
	case err != nil || state == conversions.LedgerComplete:
		return err
	case state == conversions.LedgerOff:
		return api.NewProblem(api.KindUpgradePending, "conversions can be listed and corrected once all nodes have been upgraded")
	}
	return api.NewProblem(api.KindStale, "the conversions from before the upgrade are still being added to the ledger; this needs all nodes to be running").Retry(2 * time.Second)
}

// A conversionQuery selects conversions from the ledger.
type conversionQuery struct {
	filter conversions.Filter // without a Viewer
	zone   *time.Location
}

func (a *API) parseConversionQuery(r *route.Request) (q conversionQuery, err error) {
	f, now := &q.filter, a.Router.Now()
	if q.zone, err = route.ZoneParam(r); err != nil {
		return q, err
	}
	if f.Since, err = route.ReportTime(r, "since", q.zone, now); err != nil {
		return q, err
	}
	if f.Until, err = route.ReportTime(r, "until", q.zone, now); err != nil {
		return q, err
	}
	if !f.Until.IsZero() && !f.Since.Before(f.Until) {
		return q, api.NewProblem(api.KindBadParameter, "until: want a time after since").At("until", r.Query.Get("until"))
	}
	if name := r.Query.Get("status"); name != "" {
		if f.Status, err = conversions.ParseStatus(name); err != nil {
			return q, api.NewProblem(api.KindBadParameter, "status: is %q, want lead, sale or rejected", api.Clip(name)).At("status", name)
		}
	}
	if f.Partner = r.Query.Get("partner"); f.Partner == noPartner {
		f.Partner, f.NoPartner = "", true
	}
	f.Order, f.ClickID = r.Query.Get("txid"), strings.ToLower(r.Query.Get("click_id"))
	if err := a.parseSearch(r, f); err != nil {
		return q, err
	}
	f.Store = r.Query.Get("store")
	if f.InReview, err = r.Bool("held"); err != nil {
		return q, err
	}
	f.Links, err = a.parseLinkSelection(r)
	return q, err
}

// parseSearch adds the parameter search to f: as a click ID if that click has a conversion, and otherwise
// as an order number.
func (a *API) parseSearch(r *route.Request, f *conversions.Filter) error {
	text := strings.TrimSpace(r.Query.Get("search"))
	if text == "" {
		return nil
	}
	if f.Order+f.ClickID != "" {
		return api.NewProblem(api.KindBadParameter, "search: can't be combined with txid or click_id").At("search", text)
	}
	entries, err := a.Conversions.ConversionsOfClick(strings.ToLower(text))
	if len(entries) > 0 {
		f.ClickID = strings.ToLower(text)
	} else {
		f.Order = text
	}
	return err
}

// parseLinkSelection returns a function that reports whether the link with a given number matches
// the parameters link, slug, prefix, tag and domain. It returns nil if they are all absent. As in
// reports, the parameters apply to links as they are now, and a deleted link matches none.
func (a *API) parseLinkSelection(r *route.Request) (selects func(number uint64) bool, err error) {
	q := reporting.Query{Tag: r.Query.Get("tag")}
	if q.Slugs, err = route.SlugParams(r); err != nil {
		return nil, err
	}
	if r.Caller.Partner() != "" {
		q.Binding = r.Caller.Binding // hides the tags that aren't the partner's
	}
	if q.Domain, err = r.Domain(); err != nil {
		return nil, err
	}
	if q.Prefix, err = route.PrefixParam(r); err != nil {
		return nil, err
	}
	name := r.Query.Get("link")
	if name+q.Tag+q.Domain+q.Prefix == "" && len(q.Slugs) == 0 {
		return nil, nil
	}
	return func(number uint64) bool {
		l, err := a.Store.LinkByNumber(number)
		return err == nil && q.SelectsLink(l) && (name == "" || name == l.Slug || name == "/"+l.Slug || name == l.Domain+"/"+l.Slug)
	}, nil
}

// conversionPage returns up to limit conversions that match q and that the caller may see.
func (a *API) conversionPage(r *route.Request, q conversionQuery, cursor string, limit int) (salesapi.ConversionPage, error) {
	page, view := salesapi.ConversionPage{Conversions: []salesapi.Conversion{}}, a.newConversionView(r)
	if !view.restrict(&q.filter, r) {
		return page, nil
	}
	entries, next, err := a.Conversions.ListConversions(r.Context(), q.filter, cursor, limit)
	for i := range entries {
		page.Conversions = append(page.Conversions, view.describe(&entries[i]))
	}
	if next != "" {
		page.NextCursor = &next
	}
	return page, err
}

// conversionTotals sums up the conversions that match q and that the caller may see.
func (a *API) conversionTotals(r *route.Request, q conversionQuery) (_ *salesapi.ConversionTotals, err error) {
	t := new(conversions.Totals)
	if a.newConversionView(r).restrict(&q.filter, r) {
		if t, err = a.Conversions.SumConversions(r.Context(), q.filter); err != nil {
			return nil, err
		}
	}
	totals := &salesapi.ConversionTotals{
		Leads: t.Count(conversions.Lead), Sales: t.Count(conversions.Sale), Rejected: t.Count(conversions.Rejected),
		Revenue: formatAmounts(t.Revenue()), PendingRevenue: formatAmounts(t.Pending()), Commission: formatAmounts(t.Commission()),
	}
	if r.Caller.Binding.PartnerName() == "" {
		settings, _ := a.Store.SettingsWithRevision()
		totals.Converted = reporting.ConvertTotals(totals, settings.ConversionSettings())
	}
	return totals, nil
}

func formatAmounts(amounts map[string]money.Decimal) map[string]string {
	texts := make(map[string]string, len(amounts))
	for currency, amount := range amounts {
		texts[currency] = money.Format(amount)
	}
	return texts
}

// getConversion responds with one conversion and its versions.
func (a *API) getConversion(w *route.Response, r *route.Request) error {
	view := a.newConversionView(r)
	e, err := a.requestedConversion(r, view)
	if err != nil {
		return err
	}
	return w.JSON(http.StatusOK, view.describeWithVersions(e))
}

// conversionsOf returns the conversions of a click that are visible in view.
func (a *API) conversionsOf(r *route.Request, view *conversionView, clickID string) ([]conversions.Entry, error) {
	if err := AwaitLedger(r, a.Conversions); err != nil {
		return nil, err
	}
	entries, err := a.Conversions.ConversionsOfClick(strings.ToLower(clickID))
	return slices.DeleteFunc(entries, func(e conversions.Entry) bool {
		return e.Current().Withdrawn || !view.viewer.Sees(e.Link, e.Tags, e.Partner)
	}), err
}

// findOrder returns the entry with the given order number or other ID, or nil if there is none.
func findOrder(entries []conversions.Entry, txID string) *conversions.Entry {
	i := slices.IndexFunc(entries, func(e conversions.Entry) bool { return e.TxID == txID })
	if i < 0 {
		i = slices.IndexFunc(entries, func(e conversions.Entry) bool { return slices.Contains(e.Aliases, txID) })
	}
	if i < 0 && txID != "" {
		i = slices.IndexFunc(entries, func(e conversions.Entry) bool { return e.Order.Number == "#"+txID })
	}
	if i < 0 {
		return nil
	}
	return &entries[i]
}

// requestedConversion returns the conversion that the click ID in the path and the txid parameter
// identify. The parameter is optional if the click has only one conversion.
func (a *API) requestedConversion(r *route.Request, view *conversionView) (*conversions.Entry, error) {
	entries, err := a.conversionsOf(r, view, r.Param)
	txID := r.Query.Get("txid")
	if err == nil && len(entries) == 0 && txID != "" && r.Caller.Partner() != "" {
		entries, err = a.conversionsOfHiddenClick(r, view, txID)
	}
	switch {
	case err != nil:
		return nil, err
	case len(entries) == 0:
		return nil, api.NewProblem(api.KindNotFound, "the click %q has no conversion", api.Clip(r.Param)).At("click_id", r.Param)
	case !r.Query.Has("txid") && len(entries) == 1:
		return &entries[0], nil
	case !r.Query.Has("txid"):
		return nil, api.NewProblem(api.KindBadParameter, "txid: the click has %d conversions; want the order number of one, such as %q", len(entries), entries[0].OrderNumber()).At("txid", "")
	}
	if e := findOrder(entries, txID); e != nil {
		return e, nil
	}
	return nil, api.NewProblem(api.KindNotFound, "the click has no conversion with the order number %q", api.Clip(txID)).At("txid", txID)
}

// conversionsOfHiddenClick returns the partner's conversion with the given order number, if the path has the
// placeholder of its click ID; see [conversions.HideClickID].
func (a *API) conversionsOfHiddenClick(r *route.Request, view *conversionView, order string) ([]conversions.Entry, error) {
	f := conversions.Filter{Order: order}
	view.restrict(&f, r)
	entries, _, err := a.Conversions.ListConversions(r.Context(), f, "", maxConversionPage)
	return slices.DeleteFunc(entries, func(e conversions.Entry) bool { return conversions.HideClickID(e.ClickID, e.OrderNumber()) != r.Param }), err
}

// A conversionView converts ledger entries to what one caller may see of them. It caches links, so
// it should be used for only one page.
type conversionView struct {
	store  Store
	viewer *conversions.Viewer   // nil unless the caller's token is bound to links
	links  map[uint64]*link.Link // by number; nil for a deleted link
}

func (a *API) newConversionView(r *route.Request) *conversionView {
	return &conversionView{store: a.Store, viewer: reporting.NewViewer(a.Store, a.Partners, r.Caller.Binding), links: map[uint64]*link.Link{}}
}

// restrict limits f to the conversions that the caller may see. It returns false if f names a partner
// that is hidden, because a bound token must not find out which other partners exist.
func (v *conversionView) restrict(f *conversions.Filter, r *route.Request) bool {
	if f.Partner != "" && !v.showsPartner(f.Partner) {
		return false
	}
	f.Viewer, f.Partner = v.viewer, cmp.Or(f.Partner, r.Caller.Partner())
	return true
}

// showsPartner reports whether the caller may learn the name of a partner.
func (v *conversionView) showsPartner(name string) bool {
	return v.viewer == nil || slices.Contains(v.viewer.Partners, name)
}

// author returns who entered a version. A bound token doesn't get the names of the operator's staff.
func (v *conversionView) author(version *conversions.EntryVersion) string {
	if v.viewer != nil {
		return ""
	}
	return version.Author
}

func (v *conversionView) describe(e *conversions.Entry) salesapi.Conversion {
	if !v.viewer.SeesClick(e.ByCoupon) {
		hidden := *e
		hidden.Link = 0
		hidden.Domain = ""
		hidden.Slug = ""
		hidden.Click = conversions.ClickUnknown
		hidden.ClickID, hidden.Clicked = conversions.HideClickID(e.ClickID, e.OrderNumber()), e.Time()
		e = &hidden
	}
	current := e.Current()
	c := salesapi.Conversion{
		ClickID: e.ClickID, TxID: e.OrderNumber(), Status: current.Status.String(), Payout: string(cmp.Or(current.Payout, "0")), Currency: current.Currency,
		Time: e.Time().UTC(), UpdatedAt: current.Time.UTC(), ClickedAt: e.Clicked.UTC(),
		Seq: current.Seq, Source: current.Source.String(), Author: v.author(current), Domain: e.Domain, Slug: e.Slug,
	}
	c.Reversal = reversalOf(e, len(e.Versions)-1)
	c.Store = e.Order.Store
	c.OrderNumber = e.Order.Number
	c.Renewal = !e.FirstOrder.IsZero()
	c.Assigned, c.Coupon = e.Assigned, e.Order.Coupon
	if v.viewer != nil {
		c.Coupon = e.CreditedCoupon() // Any other may be another partner's.
	}
	c.OtherIDs = slices.DeleteFunc(append([]string{}, e.Aliases...), func(id string) bool { return id == c.TxID })
	l, known := v.links[e.Link]
	if !known {
		if found, err := v.store.LinkByNumber(e.Link); err == nil {
			l = found
		}
		v.links[e.Link] = l
	}
	if l != nil {
		c.Domain, c.Slug = l.Domain, l.Slug
	}
	if v.showsPartner(e.Partner) {
		c.Partner = e.Partner
	}
	reporting.DescribeCommission(&c, e, v.viewer != nil)
	if v.viewer != nil && v.viewer.Partner != "" {
		c.NetProfit, c.ReviewReasons = "", []string{}
	}
	if e.Click != conversions.ClickUnknown && !conversions.IsCouponID(e.ClickID) {
		c.Click = make(map[string]string, len(e.Dimensions))
		for _, d := range e.Dimensions {
			c.Click[d.Name] = d.Value
		}
	}
	return c
}

// reversalOf describes the refunds or the rejection that led to e.Versions[i].
func reversalOf(e *conversions.Entry, i int) salesapi.Reversal {
	return salesapi.Reversal{RejectionReason: e.Versions[i].Reason().String(), OriginalPayout: string(e.OriginalPayout(i))}
}

func (v *conversionView) describeWithVersions(e *conversions.Entry) salesapi.Conversion {
	c := v.describe(e)
	for i := range e.Versions {
		from := &e.Versions[i]
		version := salesapi.ConversionVersion{
			Seq: from.Seq, Status: from.Status.String(), Payout: string(cmp.Or(from.Payout, "0")), Currency: from.Currency,
			Source: from.Source.String(), Author: v.author(from), Reversal: reversalOf(e, i),
		}
		if !from.Estimated {
			version.Time = new(from.Time.UTC())
		}
		if !from.Refund.IsZero() {
			version.Refund = string(from.Refund)
		}
		c.Versions = append(c.Versions, version)
	}
	return c
}
