package sales

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"turnout/admin/route"
	"turnout/api"
	"turnout/clicklog/dimension"
	"turnout/internal/advice"
	"turnout/internal/money"
	"turnout/sales/salesapi"
	"turnout/sales/state/costs"
)

// importCosts records the costs in the request body.
func (a *API) importCosts(w *route.Response, r *route.Request) error {
	return a.importDays(w, r, salesapi.MappingOfCosts)
}

// importEarnings records the earnings without click IDs in the request body.
func (a *API) importEarnings(w *route.Response, r *route.Request) error {
	return a.importDays(w, r, salesapi.MappingOfEarnings)
}

// importDays records the amounts by day in the request body. kind says whether they are costs or earnings.
func (a *API) importDays(w *route.Response, r *route.Request, kind string) error {
	m, err := a.importMapping(r, kind)
	if err != nil {
		return err
	}
	o, err := costOptionsOf(m)
	if err != nil {
		return err
	}
	if o.DryRun, err = r.Bool("dry_run"); err != nil {
		return err
	}
	if o.Remove, err = r.Bool("remove"); err != nil {
		return err
	}
	if err := r.CheckEncoding(); err != nil {
		return err
	}
	// A new leader may not have applied the latest import yet.
	if !o.DryRun {
		if err := a.Store.Linearize(r.Context()); err != nil {
			return err
		}
	}
	n := salesapi.CostImportResult{TableImportResult: newTableResult(), Sums: map[string]money.Amount{}}
	err = a.CostFiles.Import(r.Context(), a.Router.TableSource(w, r), o, &n)
	a.Router.Logger.Info("import of "+kind, "by", r.Caller.ID, "dry_run", o.DryRun, "remove", o.Remove, "booked", n.Booked, "changed", n.Changed,
		"duplicates", n.Duplicates, "ignored", n.Ignored, "rejected", n.Rejected, "error", err)
	if errors.Is(err, costs.ErrFull) {
		p := api.NewProblem(api.KindTooLarge, "%s; remove those of a file with remove=true", err)
		p.Advice = &advice.Advice{Summary: err.Error(), Choices: []advice.Choice{advice.Set("remove", "true")}}
		return p
	}
	if err != nil {
		return route.TableProblem(err)
	}
	if err := a.finishImport(w, r, m, o.DryRun, &n.TableImportResult); err != nil {
		return err
	}
	return w.JSON(http.StatusOK, n)
}

// maxSourceName is the maximum length in bytes of the name of a source of costs.
const maxSourceName = 255

// parseAssignments parses the values of the parameter assign into [api.CostTableOptions.Assigned].
func parseAssignments(list []string) (map[string]string, error) {
	assigned := map[string]string{}
	for _, text := range list {
		id, target, _ := strings.Cut(text, "=")
		id, target = strings.ToLower(strings.TrimSpace(id)), strings.TrimSpace(target)
		if id == "" || target == "" || len(target) > costs.MaxValue {
			return nil, api.NewProblem(api.KindBadParameter, "assign: want a tracking ID and a link or tag of at most %d bytes, such as blog-20=go/deal or blog-20=tag:books", costs.MaxValue).At("assign", text)
		}
		if other := assigned[id]; other != "" && other != target {
			return nil, api.NewProblem(api.KindBadParameter, "assign: %q is already assigned to %q", api.Clip(id), other).At("assign", text)
		}
		assigned[id] = target
	}
	return assigned, nil
}

// costOptionsOf parses the fields of m into the options of an import.
func costOptionsOf(m *salesapi.Mapping) (o salesapi.CostTableOptions, err error) {
	o.TableMapping, o.Source = m.TableMapping, strings.TrimSpace(m.Source)
	if o.Zone, err = route.ParseZone(m.Zone); err != nil {
		return o, err
	}
	if len(o.Source) > maxSourceName || !utf8.ValidString(o.Source) || strings.ContainsFunc(o.Source, unicode.IsControl) {
		return o, api.NewProblem(api.KindBadParameter, "source: want a name of at most %d bytes without control characters", maxSourceName).At("source", m.Source)
	}
	o.Earnings = m.Kind == salesapi.MappingOfEarnings
	if o.Assigned, err = parseAssignments(m.Assign); err != nil {
		return o, err
	}
	if m.Filter == "" {
		return o, nil
	}
	for part := range strings.SplitSeq(m.Filter, ",") {
		name, value, ok := strings.Cut(part, ":")
		if !ok || !slices.Contains(dimension.Names(), name) || value == "" || len(value) > costs.MaxValue || strings.ContainsFunc(value, unicode.IsControl) {
			return o, api.NewProblem(api.KindBadParameter, "filter: want conditions such as utm_source:google").At("filter", m.Filter)
		}
		o.Filters = append(o.Filters, costs.Condition{Name: name, Value: value})
	}
	return o, nil
}
