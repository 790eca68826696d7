package sales

import (
	"slices"
	"strings"

	"turnout/admin/route"
	"turnout/api"
	"turnout/internal/iso4217"
	"turnout/sales/salesapi"
)

// The query parameters of the imports of conversions, costs and earnings.
var (
	tableParams            = []string{"mapping", "save_mapping", "dry_run", "column", "skip_column", "currency", "decimal", "total_label", "ignore_totals"}
	statusParams           = []string{"lead_status", "sale_status", "rejected_status", "ignore_status"}
	conversionImportParams = slices.Concat([]string{"only_new"}, statusParams, tableParams)
	costImportParams       = append([]string{"source", "remove", "tz", "dates", "filter"}, tableParams...)
	earningImportParams    = slices.Concat([]string{"source", "remove", "tz", "dates", "assign"}, statusParams, tableParams)
)

const repeatableTableParams = "assign column skip_column total_label lead_status sale_status rejected_status ignore_status"

// parseTableMapping parses the parameters that specify how to read a file of conversions or costs.
func parseTableMapping(r *route.Request) (m salesapi.TableMapping, err error) {
	if m.Columns, err = r.Columns(); err != nil {
		return m, err
	}
	if m.Dates = r.Query.Get("dates"); !slices.Contains([]string{"", "day-first", "month-first"}, m.Dates) {
		return m, api.NewProblem(api.KindBadParameter, "dates: want day-first or month-first").At("dates", m.Dates)
	}
	if text := r.Query.Get("currency"); text != "" {
		if m.Currency, err = iso4217.Parse(text); err != nil {
			return m, api.NewProblem(api.KindBadParameter, "currency: %s", err).At("currency", text)
		}
	}
	if m.Decimal = r.Query.Get("decimal"); !slices.Contains([]string{"", "point", "comma"}, m.Decimal) {
		return m, api.NewProblem(api.KindBadParameter, "decimal: want point or comma").At("decimal", m.Decimal)
	}
	if m.IgnoreTotals, err = r.Bool("ignore_totals"); err != nil {
		return m, err
	}
	m.SkipColumns, m.TotalLabels = r.Query["skip_column"], r.Query["total_label"]
	m.Statuses, err = parseStatusWords(r)
	return m, err
}

// parseStatusWords parses the parameters that list a network's words for each status, such as
// sale_status. It returns the status of each word.
func parseStatusWords(r *route.Request) (statuses map[string]string, err error) {
	for _, status := range []string{"lead", "sale", "rejected", salesapi.StatusIgnore} {
		name := status + "_status"
		for _, list := range r.Query[name] {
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

// newTableResult returns an empty result whose lists are encoded as [] rather than null.
func newTableResult() salesapi.TableImportResult {
	return salesapi.TableImportResult{Errors: []api.LineError{}, Notices: []api.Notice{}}
}
