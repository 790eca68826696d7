package partners

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"turnout/admin/links/linkowner"
	"turnout/admin/partners/partnerguard"
	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore"
	"turnout/sales/files/partnerfile"
	"turnout/sales/salesapi"
	"turnout/sales/state/commission"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
	"turnout/sales/storelink"
)

func (a *API) listPartners(w *route.Response, _ *route.Request) error {
	counts, err := a.Partners.PostbackCounts()
	if err != nil {
		return err
	}
	known := a.Partners.Partners()
	out := salesapi.PartnerList{Partners: []salesapi.Partner{}}
	for _, name := range slices.Sorted(maps.Keys(known)) {
		c := counts[name]
		it := salesapi.Partner{
			Name: name, Settings: known[name].Value, Revision: known[name].Revision,
			Waiting: c.Waiting, Sent: c.Sent, Refused: c.Refused, Problem: c.Problem,
		}
		if c.Problem != "" {
			it.Since = &c.Since
		}
		out.Partners = append(out.Partners, it)
	}
	out.Unknown.Waiting, out.Unknown.Refused = counts[""].Waiting, counts[""].Refused
	return w.JSON(http.StatusOK, out)
}

func partnerNotFound(err error, name string) error {
	if errors.Is(err, raftstore.ErrNotFound) {
		return api.NewProblem(api.KindNotFound, "there is no partner %q", api.Clip(name)).At("name", name)
	}
	return err
}

func (a *API) getPartner(w *route.Response, r *route.Request) error {
	e, ok := a.Partners.Partners()[r.Param]
	if !ok {
		return partnerNotFound(raftstore.ErrNotFound, r.Param)
	}
	return w.Versioned(r, e.Revision, e.Value)
}

// partnerPrecondition returns the precondition for a write to the partner named in the path.
func (a *API) partnerPrecondition(r *route.Request) (raftstore.Precondition, error) {
	return r.Precondition(func() (uint64, error) { return a.Partners.Partners()[r.Param].Revision, nil })
}

func (a *API) putPartner(w *route.Response, r *route.Request) error {
	body, err := r.Object(w)
	if err != nil {
		return err
	}
	sent := maps.Clone(body)
	maps.DeleteFunc(body, func(name string, _ json.RawMessage) bool { return !body.Has(name) }) // null selects the default
	delete(body, "gives_links")                                                                 // A client may send back what it got.
	if body.Has("body") && string(body["body"]) != `""` {
		body.SetDefault("method", http.MethodPost)
	}
	p := partners.Default()
	if err := body.Decode(&p); err != nil {
		return withoutHeaderValues(err)
	}
	var payout route.Object
	if json.Unmarshal(body["payout"], &payout) == nil {
		if err := payout.DecodeMember("payout", p.Payout); err != nil { // This finds unknown fields.
			return err
		}
	}
	if c := p.Commission; c != nil && c.Amount != "" && c.Currency == "" {
		settings, _ := a.Store.SettingsWithRevision()
		c.Currency = settings.ConversionSettings().DefaultCurrency
	}
	condition, err := a.partnerPrecondition(r)
	if err != nil {
		return err
	}
	if err := p.Validate(); err != nil {
		return withoutHeaderValues(body.Annotate(err))
	}
	given, err := linkowner.OfPartner(r.Context(), a.Store, a.Partners.Partners(), r.Param, p)
	if err != nil {
		return err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	if p.Secret != "" && !p.Encrypted() {
		if p.Secret, err = a.Secrets.EncryptSecret(ctx, p.Secret); err != nil {
			return err
		}
	}
	if err := p.EncryptHeaders(func(plain string) (string, error) { return a.Secrets.EncryptSecret(ctx, plain) }); err != nil {
		return err
	}
	before, known := a.Partners.Partners()[r.Param]
	created, index, err := a.putKeepingPerson(ctx, r, &p, sent, condition)
	if err != nil {
		return body.Annotate(err)
	}
	if known {
		before.Value.Person = p.Person // These fields are never dropped, and must not be logged.
		a.Router.ReportDropped(w, r, body, before.Value, p)
	}
	w.RaiseIndex(index)
	w.SetRevision(index)
	return w.Upserted(created, struct {
		partners.Partner
		GivesLinks []api.GivenLinks `json:"gives_links,omitempty"`
	}{p, given})
}

// putKeepingPerson stores p, and updates it to what was stored. The fields of [partners.Person] that weren't sent keep
// their values, because older clients don't know them.
func (a *API) putKeepingPerson(ctx context.Context, r *route.Request, p *partners.Partner, sent route.Object, condition raftstore.Precondition) (created bool, index uint64, err error) {
	name := r.Param
	for {
		// A new leader may not have applied the latest write yet.
		if err := a.Store.Linearize(ctx); err != nil {
			return false, 0, err
		}
		old, exists := a.Partners.Partners()[name]
		if sent["display_name"] == nil {
			p.DisplayName = old.Value.DisplayName
		}
		if sent["email"] == nil {
			p.Email = old.Value.Email
		}
		if sent["payout"] == nil {
			p.Payout = old.Value.Payout
		}
		if sent["note"] == nil {
			p.Note = old.Value.Note
		}
		// Without a precondition, the write could revert a concurrent change of those fields.
		unchanged := raftstore.Precondition{IfRevision: old.Revision, IfAbsent: !exists}
		created, index, err = a.partnersFor(r).PutPartner(ctx, name, *p, cmp.Or(condition, unchanged))
		if condition == (raftstore.Precondition{}) && errors.Is(err, raftstore.ErrConflict) {
			continue
		}
		if e := a.Partners.Partners()[name]; err == nil && e.Revision == index {
			p.Person = e.Value.Person
		}
		return created, index, err
	}
}

// partnersFor returns the partners as the caller of r may write them. Handlers write partners only through it.
func (a *API) partnersFor(r *route.Request) partnerguard.Writer {
	return partnerguard.Writer{Store: a.Partners, Caller: r.Caller}
}

// withoutHeaderValues removes the offending value from a problem with a partner's secret headers.
func withoutHeaderValues(err error) error {
	if p, ok := errors.AsType[*api.Problem](err); ok && strings.HasPrefix(p.Field, "header") {
		p.Value = ""
	}
	return err
}

func (a *API) deletePartner(w *route.Response, r *route.Request) error {
	condition, err := a.partnerPrecondition(r)
	if err != nil {
		return err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	index, err := a.partnersFor(r).DeletePartner(ctx, r.Param, condition)
	if err != nil {
		return partnerNotFound(err, r.Param)
	}
	return w.NoContent(index)
}

func (a *API) listRefusedPostbacks(w *route.Response, r *route.Request) error {
	e, ok := a.Partners.Partners()[r.Param]
	if !ok {
		return partnerNotFound(raftstore.ErrNotFound, r.Param)
	}
	list, err := a.Partners.RefusedPostbacks(r.Param)
	if err != nil {
		return err
	}
	out := salesapi.RefusedPostbackList{Postbacks: []salesapi.RefusedPostback{}}
	for i := range list {
		v := &list[i]
		entries, err := a.Conversions.ConversionsOfClick(v.ClickID)
		if err != nil {
			return err
		}
		p := e.Value
		if at := slices.IndexFunc(entries, func(c conversions.Entry) bool { return c.TxID == v.TxID }); at >= 0 {
			p = p.AsBooked(r.Param, &entries[at], &v.Pending)
		}
		payout, currency := p.ShareOf(v.Payout, v.Currency)
		out.Postbacks = append(out.Postbacks, salesapi.RefusedPostback{
			Time: v.At, Answer: v.Response, ClickID: v.ClickID, TxID: v.TxID, Seq: v.Seq, Status: v.Status.String(),
			Payout: string(payout), Currency: currency,
		})
	}
	slices.SortStableFunc(out.Postbacks, func(x, y salesapi.RefusedPostback) int { return y.Time.Compare(x.Time) })
	return w.JSON(http.StatusOK, out)
}

func (a *API) resendPostbacks(w *route.Response, r *route.Request) error {
	ctx, cancel := r.WriteContext()
	defer cancel()
	index, err := a.Partners.ResendPostbacks(ctx, r.Param)
	if err != nil {
		return partnerNotFound(err, r.Param)
	}
	return w.NoContent(index)
}

// partnerTestTimeout is slightly longer than the 20 seconds that a partner has to respond.
const partnerTestTimeout = 22 * time.Second

func (a *API) testPartner(w *route.Response, r *route.Request) error {
	e, ok := a.Partners.Partners()[r.Param]
	if !ok {
		return partnerNotFound(raftstore.ErrNotFound, r.Param)
	}
	if e.Value.URL == "" {
		return api.NewProblem(api.KindInvalid, "the partner %q has no URL to call; set one first", r.Param).At("url", "")
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	return w.JSON(http.StatusOK, a.Node.TryPartner(ctx, e.Value))
}

var partnerImportParams = []string{"dry_run", "column", "skip_column", "commission", "target", "hold_days", "query", "product_links"}

// importPartners creates the partners in the request body and their links, unless a row is invalid.
func (a *API) importPartners(w *route.Response, r *route.Request) (err error) {
	o := partnerfile.Options{SkipColumns: r.Query["skip_column"], Commission: strings.TrimSpace(r.Query.Get("commission")), Target: r.Query.Get("target")}
	o.StoreKinds = storelink.Kinds(a.Stores.Stores())
	if o.Columns, err = r.Columns(); err != nil {
		return err
	}
	days, err := r.Number("hold_days", 0, commission.MaxHoldDays, 0)
	o.HoldDays = int(days)
	if err != nil {
		return err
	}
	if o.ProductLinks, err = r.Bool("product_links"); err != nil {
		return err
	}
	if mode := r.Query.Get("query"); mode != "" {
		if err := o.Query.UnmarshalText([]byte(mode)); err != nil {
			return api.NewProblem(api.KindBadParameter, "query: %v", err).At("query", mode)
		}
	}
	dryRun, err := r.Bool("dry_run")
	if err != nil {
		return err
	}
	if err := r.CheckEncoding(); err != nil {
		return err
	}
	// A new leader may not have applied the latest partners and links yet.
	if err := a.Store.Linearize(r.Context()); err != nil {
		return route.SyncProblem(err)
	}
	plan, err := partnerfile.Read(r.Context(), a.Store, a.partnersFor(r), a.Router.TableSource(w, r), o)
	switch {
	case err != nil:
		return route.TableProblem(err)
	case dryRun:
		return w.JSON(http.StatusOK, plan.PartnerImportResult)
	case plan.Rejected > 0:
		first := plan.Errors[0]
		p := api.NewProblem(api.KindRejectedLines, "nothing was created, because line %d is invalid: %s (invalid lines in all: %d)", first.Line, first.Error, plan.Rejected)
		p.Line, p.Others = first.Line, plan.Errors[1:min(len(plan.Errors), api.MaxListed)]
		return p
	}
	// The import continues if the client disconnects, so that it isn't left half done.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), partnerImportTimeout)
	defer cancel()
	index, err := plan.Apply(ctx, a.Router.Author(r))
	if err != nil {
		p := route.ToProblem(err)
		p.Detail = "the import stopped partway; repeat it to create the rest: " + p.Detail
		return p
	}
	w.RaiseIndex(index)
	return w.JSON(http.StatusOK, plan.PartnerImportResult)
}

// partnerImportTimeout allows for three writes for each of the maximum number of partners.
const partnerImportTimeout = 5 * time.Minute
