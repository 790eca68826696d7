package admin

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

	"turnout/admin/linkowner"
	"turnout/api"
	"turnout/internal/smallsort"
	"turnout/raftstore"
	"turnout/sales/files/partnerfile"
	"turnout/sales/salesapi"
	"turnout/sales/state/commission"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
)

func (s *Server) listPartners(w *response, _ *request) error {
	counts, err := s.opts.Partners.PostbackCounts()
	if err != nil {
		return err
	}
	known := s.opts.Partners.Partners()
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
	return w.json(http.StatusOK, out)
}

func partnerNotFound(err error, name string) error {
	if errors.Is(err, raftstore.ErrNotFound) {
		return api.NewProblem(api.KindNotFound, "there is no partner %q", api.Clip(name)).At("name", name)
	}
	return err
}

func (s *Server) getPartner(w *response, r *request) error {
	e, ok := s.opts.Partners.Partners()[r.param]
	if !ok {
		return partnerNotFound(raftstore.ErrNotFound, r.param)
	}
	return w.versioned(r, e.Revision, e.Value)
}

// partnerPrecondition returns the precondition for a write to the partner named in the path.
func (s *Server) partnerPrecondition(r *request) (raftstore.Precondition, error) {
	return r.precondition(func() (uint64, error) { return s.opts.Partners.Partners()[r.param].Revision, nil })
}

func (s *Server) putPartner(w *response, r *request) error {
	body, err := r.object(w)
	if err != nil {
		return err
	}
	sent := maps.Clone(body)
	maps.DeleteFunc(body, func(name string, _ json.RawMessage) bool { return !body.has(name) }) // null selects the default
	delete(body, "gives_links")                                                                 // A client may send back what it got.
	if body.has("body") && string(body["body"]) != `""` {
		body.setDefault("method", http.MethodPost)
	}
	p := partners.Default()
	if err := body.decode(&p); err != nil {
		return withoutHeaderValues(err)
	}
	var payout object
	if json.Unmarshal(body["payout"], &payout) == nil {
		if err := payout.decodeMember("payout", p.Payout); err != nil { // This finds unknown fields.
			return err
		}
	}
	if c := p.Commission; c != nil && c.Amount != "" && c.Currency == "" {
		settings, _ := s.opts.Store.SettingsWithRevision()
		c.Currency = settings.ConversionSettings().DefaultCurrency
	}
	condition, err := s.partnerPrecondition(r)
	if err != nil {
		return err
	}
	if err := p.Validate(); err != nil {
		return withoutHeaderValues(body.annotate(err))
	}
	given, err := linkowner.OfPartner(r.Context(), s.opts.Store, s.opts.Partners.Partners(), r.param, p)
	if err != nil {
		return err
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	if p.Secret != "" && !p.Encrypted() {
		if p.Secret, err = s.opts.EncryptSecret(ctx, p.Secret); err != nil {
			return err
		}
	}
	if err := p.EncryptHeaders(func(plain string) (string, error) { return s.opts.EncryptSecret(ctx, plain) }); err != nil {
		return err
	}
	before, known := s.opts.Partners.Partners()[r.param]
	created, index, err := s.putKeepingPerson(ctx, r, &p, sent, condition)
	if err != nil {
		return body.annotate(err)
	}
	if known {
		before.Value.Person = p.Person // These fields are never dropped, and must not be logged.
		s.reportDropped(w, r, body, before.Value, p)
	}
	w.raiseIndex(index)
	w.setRevision(index)
	return w.upserted(created, struct {
		partners.Partner
		GivesLinks []api.GivenLinks `json:"gives_links,omitempty"`
	}{p, given})
}

// putKeepingPerson stores p, and updates it to what was stored. The fields of [partners.Person] that weren't sent keep
// their values, because older clients don't know them.
func (s *Server) putKeepingPerson(ctx context.Context, r *request, p *partners.Partner, sent object, condition raftstore.Precondition) (created bool, index uint64, err error) {
	name := r.param
	for {
		// A new leader may not have applied the latest write yet.
		if err := s.opts.Store.Linearize(ctx); err != nil {
			return false, 0, err
		}
		old, exists := s.opts.Partners.Partners()[name]
		if err := r.caller.checkPostbackChange(&old.Value, p); err != nil {
			return false, 0, err
		}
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
		created, index, err = s.opts.Partners.PutPartner(ctx, name, *p, cmp.Or(condition, unchanged))
		if condition == (raftstore.Precondition{}) && errors.Is(err, raftstore.ErrConflict) {
			continue
		}
		if e := s.opts.Partners.Partners()[name]; err == nil && e.Revision == index {
			p.Person = e.Value.Person
		}
		return created, index, err
	}
}

// checkPostbackChange returns a problem if next sends other requests than old, and p isn't an admin. Whoever chooses
// them can reach the nodes' private network, and have the secret headers of any partner sent elsewhere.
func (p principal) checkPostbackChange(old, next *partners.Partner) error {
	sameMethod := old.Method == next.Method || next.URL == ""
	sameSecrets := old.Secret == next.Secret && maps.Equal(old.Headers, next.Headers)
	if p.hasAnyScope(adminOnly) || old.URL == next.URL && old.Body == next.Body && sameMethod && sameSecrets {
		return nil
	}
	problem := api.NewProblem(api.KindForbidden, "the url, method, body, headers and secret of a partner's postbacks can only be changed with the scope %s", api.ScopeAdmin)
	problem.Scopes = toStrings(adminOnly)
	return problem
}

// withoutHeaderValues removes the offending value from a problem with a partner's secret headers.
func withoutHeaderValues(err error) error {
	if p, ok := errors.AsType[*api.Problem](err); ok && strings.HasPrefix(p.Field, "header") {
		p.Value = ""
	}
	return err
}

func (s *Server) deletePartner(w *response, r *request) error {
	condition, err := s.partnerPrecondition(r)
	if err != nil {
		return err
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	index, err := s.opts.Partners.DeletePartner(ctx, r.param, condition)
	if err != nil {
		return partnerNotFound(err, r.param)
	}
	return w.noContent(index)
}

func (s *Server) listRefusedPostbacks(w *response, r *request) error {
	e, ok := s.opts.Partners.Partners()[r.param]
	if !ok {
		return partnerNotFound(raftstore.ErrNotFound, r.param)
	}
	list, err := s.opts.Partners.RefusedPostbacks(r.param)
	if err != nil {
		return err
	}
	out := salesapi.RefusedPostbackList{Postbacks: []salesapi.RefusedPostback{}}
	for i := range list {
		v := &list[i]
		entries, err := s.opts.Conversions.ConversionsOfClick(v.ClickID)
		if err != nil {
			return err
		}
		p := e.Value
		if at := slices.IndexFunc(entries, func(c conversions.Entry) bool { return c.TxID == v.TxID }); at >= 0 {
			p = p.AsBooked(r.param, &entries[at], &v.Pending)
		}
		payout, currency := p.ShareOf(v.Payout, v.Currency)
		out.Postbacks = append(out.Postbacks, salesapi.RefusedPostback{
			Time: v.At, Answer: v.Response, ClickID: v.ClickID, TxID: v.TxID, Seq: v.Seq, Status: v.Status.String(),
			Payout: string(payout), Currency: currency,
		})
	}
	smallsort.Stable(out.Postbacks, func(a, b salesapi.RefusedPostback) int { return b.Time.Compare(a.Time) })
	return w.json(http.StatusOK, out)
}

func (s *Server) resendPostbacks(w *response, r *request) error {
	ctx, cancel := r.writeContext()
	defer cancel()
	index, err := s.opts.Partners.ResendPostbacks(ctx, r.param)
	if err != nil {
		return partnerNotFound(err, r.param)
	}
	return w.noContent(index)
}

// partnerTestTimeout is slightly longer than the 20 seconds that a partner has to respond.
const partnerTestTimeout = 22 * time.Second

func (s *Server) testPartner(w *response, r *request) error {
	e, ok := s.opts.Partners.Partners()[r.param]
	if !ok {
		return partnerNotFound(raftstore.ErrNotFound, r.param)
	}
	if e.Value.URL == "" {
		return api.NewProblem(api.KindInvalid, "the partner %q has no URL to call; set one first", r.param).At("url", "")
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	return w.json(http.StatusOK, s.opts.TryPartner(ctx, e.Value))
}

var partnerImportParams = []string{"dry_run", "column", "skip_column", "commission", "target", "hold_days", "query", "product_links"}

// importPartners creates the partners in the request body and their links, unless a row is invalid.
func (s *Server) importPartners(w *response, r *request) (err error) {
	o := partnerfile.Options{SkipColumns: r.query["skip_column"], Commission: strings.TrimSpace(r.query.Get("commission")), Target: r.query.Get("target")}
	if o.Columns, err = r.columns(); err != nil {
		return err
	}
	days, err := r.number("hold_days", 0, commission.MaxHoldDays, 0)
	o.HoldDays = int(days)
	if err != nil {
		return err
	}
	if o.ProductLinks, err = r.bool("product_links"); err != nil {
		return err
	}
	if mode := r.query.Get("query"); mode != "" {
		if err := o.Query.UnmarshalText([]byte(mode)); err != nil {
			return api.NewProblem(api.KindBadParameter, "query: %v", err).At("query", mode)
		}
	}
	dryRun, err := r.bool("dry_run")
	if err != nil {
		return err
	}
	if err := r.checkEncoding(); err != nil {
		return err
	}
	// A new leader may not have applied the latest partners and links yet.
	if err := s.opts.Store.Linearize(r.Context()); err != nil {
		return syncProblem(err)
	}
	plan, err := partnerfile.Read(r.Context(), s.opts.Store, s.opts.Partners, s.tableSource(w, r), o)
	switch {
	case err != nil:
		return tableProblem(err)
	case dryRun:
		return w.json(http.StatusOK, plan.PartnerImportResult)
	case plan.Rejected > 0:
		first := plan.Errors[0]
		p := api.NewProblem(api.KindRejectedLines, "nothing was created, because line %d is invalid: %s (invalid lines in all: %d)", first.Line, first.Error, plan.Rejected)
		p.Line, p.Others = first.Line, plan.Errors[1:min(len(plan.Errors), api.MaxListed)]
		return p
	}
	// The import continues if the client disconnects, so that it isn't left half done.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), partnerImportTimeout)
	defer cancel()
	index, err := plan.Apply(ctx, s.author(r))
	if err != nil {
		p := toProblem(err)
		p.Detail = "the import stopped partway; repeat it to create the rest: " + p.Detail
		return p
	}
	w.raiseIndex(index)
	return w.json(http.StatusOK, plan.PartnerImportResult)
}

// partnerImportTimeout allows for three writes for each of the maximum number of partners.
const partnerImportTimeout = 5 * time.Minute
