package admin

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"turnout/api"
	"turnout/internal/iso4217"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
	"turnout/sales/salesapi"
)

// importConversions records the conversions in the request body.
func (s *Server) importConversions(w *response, r *request) error {
	m, err := s.importMapping(r, salesapi.MappingOfConversions)
	if err != nil {
		return err
	}
	o := salesapi.ConversionTableOptions{TableMapping: m.TableMapping}
	if o.DryRun, err = r.bool("dry_run"); err != nil {
		return err
	}
	if o.OnlyNew, err = r.bool("only_new"); err != nil {
		return err
	}
	if err := r.checkEncoding(); err != nil {
		return err
	}
	n := newTableResult()
	err = s.opts.ImportConversions(r.Context(), s.tableSource(w, r), o, &n)
	s.opts.Logger.Info("import of conversions", "by", r.caller.id, "dry_run", o.DryRun, "booked", n.Booked, "changed", n.Changed,
		"duplicates", n.Duplicates, "ignored", n.Ignored, "rejected", n.Rejected, "error", err)
	if err != nil {
		return tableProblem(err)
	}
	if err := s.finishImport(w, r, m, o.DryRun, &n); err != nil {
		return err
	}
	return w.json(http.StatusOK, n)
}

// The query parameters of the imports of conversions, costs and earnings.
var (
	tableParams            = []string{"mapping", "save_mapping", "dry_run", "column", "skip_column", "currency", "decimal", "total_label", "ignore_totals"}
	statusParams           = []string{"lead_status", "sale_status", "rejected_status", "ignore_status"}
	conversionImportParams = slices.Concat([]string{"only_new"}, statusParams, tableParams)
	costImportParams       = append([]string{"source", "remove", "tz", "dates", "filter"}, tableParams...)
	earningImportParams    = slices.Concat([]string{"source", "remove", "tz", "dates", "assign"}, statusParams, tableParams)
)

const repeatableTableParams = "assign column skip_column total_label lead_status sale_status rejected_status ignore_status"

// tableMapping parses the parameters that specify how to read a file of conversions or costs.
func (r *request) tableMapping() (m salesapi.TableMapping, err error) {
	if m.Columns, err = r.columns(); err != nil {
		return m, err
	}
	if m.Dates = r.query.Get("dates"); !slices.Contains([]string{"", "day-first", "month-first"}, m.Dates) {
		return m, api.NewProblem(api.KindBadParameter, "dates: want day-first or month-first").At("dates", m.Dates)
	}
	if text := r.query.Get("currency"); text != "" {
		if m.Currency, err = iso4217.Parse(text); err != nil {
			return m, api.NewProblem(api.KindBadParameter, "currency: %s", err).At("currency", text)
		}
	}
	if m.Decimal = r.query.Get("decimal"); !slices.Contains([]string{"", "point", "comma"}, m.Decimal) {
		return m, api.NewProblem(api.KindBadParameter, "decimal: want point or comma").At("decimal", m.Decimal)
	}
	if m.IgnoreTotals, err = r.bool("ignore_totals"); err != nil {
		return m, err
	}
	m.SkipColumns, m.TotalLabels = r.query["skip_column"], r.query["total_label"]
	m.Statuses, err = r.statusWords()
	return m, err
}

// statusWords parses the parameters that list a network's words for each status, such as
// sale_status. It returns the status of each word.
func (r *request) statusWords() (statuses map[string]string, err error) {
	for _, status := range []string{"lead", "sale", "rejected", salesapi.StatusIgnore} {
		name := status + "_status"
		for _, list := range r.query[name] {
			for word := range strings.SplitSeq(list, ",") {
				word = strings.ToLower(strings.TrimSpace(word))
				if word == "" {
					return nil, api.NewProblem(api.KindBadParameter, "%s: want words that are separated by commas", name).At(name, list)
				}
				if other := statuses[word]; other != "" && other != status {
					return nil, api.NewProblem(api.KindBadParameter, "%s: %q already means %s", name, api.Clip(word), other).At(name, list)
				}
				if statuses == nil {
					statuses = map[string]string{}
				}
				statuses[word] = status
			}
		}
	}
	return statuses, nil
}

// tableSource returns the request body as the source of a table.
func (s *Server) tableSource(w *response, r *request) sheet.Source {
	return sheet.Source{
		Body:  &uploadBody{body: r.Body, rc: http.NewResponseController(w)},
		Spool: func() (textfile.Spool, error) { return s.spools.openBody(-1) },
	}
}

// newTableResult returns an empty result whose lists are encoded as [] rather than null.
func newTableResult() salesapi.TableImportResult {
	return salesapi.TableImportResult{Errors: []api.LineError{}, Notices: []api.Notice{}}
}

// tableProblem converts an error caused by a malformed or truncated file to a problem. It returns
// other errors unchanged.
func tableProblem(err error) error {
	var format *textfile.FormatError
	switch {
	case errors.As(err, &format):
		p := api.NewProblem(api.KindBadFile, "%s", err)
		p.Line = format.Line
		p.Header = format.Header
		p.Advice = format.Advice()
		for _, other := range format.Others {
			p.Others = append(p.Others, api.LineError{Line: other.Line, Error: other.Problem, Advice: other.Advice()})
		}
		return p
	case isBodyError(err):
		return api.NewProblem(api.KindIncompleteBody, "%s; repeat the import; nothing is booked twice", err)
	}
	return err
}
