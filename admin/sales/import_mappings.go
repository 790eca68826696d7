package sales

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"turnout/admin/route"
	"turnout/api"
	"turnout/internal/iso4217"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/files/conversionfiles"
	"turnout/sales/files/costfiles"
	"turnout/sales/salesapi"
	"turnout/sales/state/mappings"
)

func (a *API) listMappings(w *route.Response, _ *route.Request) error {
	list := a.Mappings.ListMappings()
	out := salesapi.MappingList{Mappings: make([]salesapi.NamedMapping, len(list))}
	for i, m := range list {
		out.Mappings[i].Name = m.Name
		if err := json.Unmarshal(m.JSON, &out.Mappings[i].Mapping); err != nil {
			return err
		}
	}
	return w.JSON(http.StatusOK, out)
}

func (a *API) getMapping(w *route.Response, r *route.Request) error {
	m, err := a.Mappings.Mapping(r.Param)
	if err != nil {
		return mappingNotFound(err, r.Param)
	}
	return w.JSON(http.StatusOK, m.JSON)
}

func (a *API) putMapping(w *route.Response, r *route.Request) error {
	var m salesapi.Mapping
	if err := r.Decode(w, &m); err != nil {
		return err
	}
	if err := a.validateMapping(&m); err != nil {
		return err
	}
	created, err := a.saveMapping(w, r, r.Param, &m)
	if err != nil {
		return err
	}
	return w.Upserted(created, m)
}

func (a *API) deleteMapping(w *route.Response, r *route.Request) error {
	ctx, cancel := r.WriteContext()
	defer cancel()
	index, err := a.Mappings.DeleteMapping(ctx, r.Param)
	if err != nil {
		return mappingNotFound(err, r.Param)
	}
	return w.NoContent(index)
}

func mappingNotFound(err error, name string) error {
	if errors.Is(err, raftstore.ErrNotFound) {
		return api.NewProblem(api.KindNotFound, "there is no saved mapping %q", api.Clip(name)).At("name", name)
	}
	return err
}

func (a *API) saveMapping(w *route.Response, r *route.Request, name string, m *salesapi.Mapping) (created bool, err error) {
	body, err := json.Marshal(m)
	if err != nil {
		return false, err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	created, index, err := a.Mappings.PutMapping(ctx, mappings.Mapping{Name: name, JSON: body})
	w.RaiseIndex(index)
	return created, err
}

// validateMapping returns an error if a field of m is invalid, and normalizes its currency.
func (a *API) validateMapping(m *salesapi.Mapping) (err error) {
	invalid := func(field, value, want string) error {
		return api.NewProblem(api.KindInvalid, "%s: is %q, want %s", field, api.Clip(value), want).At(field, value)
	}
	switch {
	case m.Kind != salesapi.MappingOfConversions && m.Kind != salesapi.MappingOfCosts && m.Kind != salesapi.MappingOfEarnings:
		return invalid("kind", m.Kind, "conversions, costs or earnings")
	case m.Kind != salesapi.MappingOfEarnings && len(m.Assign) > 0:
		return invalid("kind", m.Kind, "earnings, because the mapping has assign")
	case m.Kind == salesapi.MappingOfEarnings && m.Filter != "":
		return invalid("kind", m.Kind, "costs, because the mapping has a filter")
	case m.Kind == salesapi.MappingOfConversions && m.Zone+m.Filter+m.Source != "":
		return invalid("kind", m.Kind, "costs, because the mapping has tz, filter or source")
	case m.Kind == salesapi.MappingOfCosts && len(m.Statuses) > 0:
		return invalid("kind", m.Kind, "conversions, because the mapping has statuses")
	case !slices.Contains([]string{"", "day-first", "month-first"}, m.Dates):
		return invalid("dates", m.Dates, "day-first or month-first")
	case !slices.Contains([]string{"", "point", "comma"}, m.Decimal):
		return invalid("decimal", m.Decimal, "point or comma")
	}
	for _, word := range slices.Sorted(maps.Keys(m.Statuses)) {
		if !slices.Contains([]string{"lead", "sale", "rejected", "ignore"}, m.Statuses[word]) {
			return invalid("statuses", m.Statuses[word], "lead, sale, rejected or ignore")
		}
	}
	for _, field := range slices.Sorted(maps.Keys(m.Columns)) {
		if _, err := fieldNames[m.Kind](field); err != nil {
			return api.NewProblem(api.KindInvalid, "columns: %s", err).At("columns", field)
		}
		if strings.TrimSpace(m.Columns[field]) == "" {
			return invalid("columns", m.Columns[field], "the name of a column for "+api.Clip(field))
		}
	}
	if text := m.Currency; text != "" {
		if m.Currency, err = iso4217.Parse(text); err != nil {
			return invalid("currency", text, "an ISO 4217 code such as EUR")
		}
	}
	_, err = costOptionsOf(m)
	return err
}

// importMapping returns the mapping for an import of the given kind. It consists of the saved
// mapping that r names, if any, overridden by the parameters of r. If r asks to save the result,
// importMapping also checks that it can be saved, so that the import doesn't fail after booking.
func (a *API) importMapping(r *route.Request, kind string) (*salesapi.Mapping, error) {
	given, err := parseTableMapping(r)
	if err != nil {
		return nil, err
	}
	m := &salesapi.Mapping{Kind: kind}
	if r.Query.Has("mapping") {
		if m, err = a.loadMapping(r.Query.Get("mapping"), kind); err != nil {
			return nil, err
		}
	}
	// A field can have several names, such as campaign and utm_campaign.
	fieldName := fieldNames[kind]
	for key := range given.Columns {
		if name, err := fieldName(key); err == nil {
			maps.DeleteFunc(m.Columns, func(saved, _ string) bool { other, _ := fieldName(saved); return other == name })
		}
	}
	m.Override(&given)
	m.AddAssignments(r.Query["assign"])
	m.Zone = cmp.Or(r.Query.Get("tz"), m.Zone)
	m.Filter = cmp.Or(r.Query.Get("filter"), m.Filter)
	m.Source = cmp.Or(r.Query.Get("source"), m.Source)
	if !r.Query.Has("save_mapping") {
		return m, nil
	}
	name := r.Query.Get("save_mapping")
	body, err := json.Marshal(m)
	if err == nil {
		err = a.Mappings.CheckMapping(mappings.Mapping{Name: name, JSON: body})
	}
	if bad, ok := errors.AsType[*link.FieldError](err); ok {
		return nil, api.NewProblem(api.KindBadParameter, "save_mapping: %s", bad.Problem).At("save_mapping", name)
	}
	return m, err
}

// loadMapping returns the saved mapping with the given name, which must be of the given kind.
func (a *API) loadMapping(name, kind string) (*salesapi.Mapping, error) {
	saved, err := a.Mappings.Mapping(name)
	if errors.Is(err, raftstore.ErrNotFound) {
		list := a.Mappings.ListMappings()
		names := make([]string, len(list))
		for i := range list {
			names[i] = list[i].Name
		}
		return nil, api.NewProblem(api.KindBadParameter, "mapping: there is no saved mapping %q; saved are: %s", api.Clip(name), cmp.Or(api.Clip(strings.Join(names, ", ")), "none")).At("mapping", name)
	}
	m := new(salesapi.Mapping)
	if err == nil {
		err = json.Unmarshal(saved.JSON, m)
	}
	if err == nil && m.Kind != kind {
		err = api.NewProblem(api.KindBadParameter, "mapping: %q is for files of %s, want one for %s", name, m.Kind, kind).At("mapping", name)
	}
	return m, err
}

// finishImport completes an import of conversions, costs or earnings that has succeeded. It saves
// the import's mapping if r asks for that.
func (a *API) finishImport(w *route.Response, r *route.Request, m *salesapi.Mapping, dryRun bool, out *salesapi.TableImportResult) (err error) {
	w.RaiseIndex(a.Store.AppliedIndex())
	switch {
	case !r.Query.Has("save_mapping"):
	case dryRun:
		out.Note(0, "a dry run doesn't save the mapping")
	default:
		_, err = a.saveMapping(w, r, r.Query.Get("save_mapping"), m)
	}
	return err
}

// Mappings is the subset of [mappings.Mappings] that this package uses.
type Mappings interface {
	Mapping(name string) (mappings.Mapping, error)
	ListMappings() []mappings.Mapping
	CheckMapping(m mappings.Mapping) error
	PutMapping(ctx context.Context, m mappings.Mapping) (created bool, index uint64, err error)
	DeleteMapping(ctx context.Context, name string) (index uint64, err error)
}

// fieldNames has a function for each kind of mapping. It returns the name of the field that a key of the
// mapping's columns refers to, or an error if there is no such field.
var fieldNames = map[string]func(key string) (string, error){
	salesapi.MappingOfConversions: conversionfiles.FieldName,
	salesapi.MappingOfCosts:       costfiles.FieldName,
	salesapi.MappingOfEarnings:    costfiles.EarningsFieldName,
}
