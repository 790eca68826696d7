package salesapi

import (
	"slices"
	"time"

	"turnout/api"
	"turnout/internal/advice"
	"turnout/internal/money"
	"turnout/sales/state/costs"
)

// A TableMapping specifies how to read a file of conversions or costs. All fields are optional, and
// the reader infers from the file what they leave open.
type TableMapping struct {
	// Columns maps field names to the file's column names.
	Columns map[string]string `json:"columns,omitempty"`
	// SkipColumns lists the columns that are not read, even if they look relevant.
	SkipColumns []string `json:"skip_columns,omitempty"`
	// Statuses maps the file's status words to "lead", "sale", "rejected" or "ignore".
	Statuses map[string]string `json:"statuses,omitempty"`
	// Currency is the ISO 4217 code for the rows that do not specify a currency.
	Currency string `json:"currency,omitempty"`
	// Dates is "day-first" or "month-first", and resolves dates such as 3/4/2026.
	Dates string `json:"dates,omitempty"`
	// Decimal is "point" or "comma", and resolves amounts such as 1,234.
	Decimal string `json:"decimal,omitempty"`
	// TotalLabels lists the labels of total rows that otherwise look like data. They replace the
	// built-in labels for such rows.
	TotalLabels []string `json:"total_labels,omitempty"`
	// IgnoreTotals imports the rows even if they don't add up to the file's total, or if one of them
	// looks like a total.
	IgnoreTotals bool `json:"ignore_totals,omitempty"`
}

// StatusIgnore is the value in [TableMapping.Statuses] for rows that are not imported.
const StatusIgnore = "ignore"

// A TableTotal is the sum of the readable rows of a file that have the same currency and status.
type TableTotal struct {
	Currency string `json:"currency,omitempty"` // empty for conversions whose currency the file doesn't specify
	Status   string `json:"status,omitempty"`   // empty for costs, and for rows without a status
	Amount   string `json:"amount"`
	Rows     int    `json:"rows"`
}

// ConversionTableOptions configure an import of conversions.
type ConversionTableOptions struct {
	TableMapping
	OnlyNew bool // do not update existing conversions
	DryRun  bool // report the result of each row without recording anything
}

// CostTableOptions configure an import of costs, or of earnings without click IDs.
type CostTableOptions struct {
	TableMapping
	Filters []costs.Condition // conditions added to every row
	Zone    *time.Location    // time zone of the file's dates
	Source  string            // name of the ad account or report; empty if it is to be inferred
	Remove  bool              // delete the file's costs instead of recording them
	DryRun  bool              // report the result of each row without recording anything

	Earnings bool // the file has earnings rather than costs
	// Assigned maps tracking IDs in lower case, or [AllOthers], to a link's slug or to "tag:" and a tag.
	Assigned map[string]string
}

// AllOthers is the key in [CostTableOptions.Assigned] for the rows that have no other link or tag.
const AllOthers = "*"

// Kind returns [MappingOfCosts] or [MappingOfEarnings], which are also the nouns for messages.
func (o *CostTableOptions) Kind() string {
	if o.Earnings {
		return MappingOfEarnings
	}
	return MappingOfCosts
}

// A RowResult is the outcome of importing a valid row of conversions or costs.
type RowResult uint8

// The outcomes of importing a row.
const (
	RowIgnored RowResult = iota
	RowBooked
	RowChanged // the row updates an existing record
	RowDuplicate
)

// A TableImportResult counts the results of the rows in a file. It is the response to POST
// /v1/import/conversions.
type TableImportResult struct {
	Booked     int             `json:"booked"`
	Changed    int             `json:"changed"`
	Duplicates int             `json:"duplicates"`
	Ignored    int             `json:"ignored"`
	Rejected   int             `json:"rejected"`
	Errors     []api.LineError `json:"errors"` // first MaxListed rejected lines
	Notices    []api.Notice    `json:"notices"`

	api.TableColumns
	Totals []TableTotal `json:"totals,omitempty"`

	// Change is the ID of the import in the history. It is empty if nothing was recorded.
	Change string `json:"change,omitempty"`
}

// Count adds n rows with the given outcome.
func (r *TableImportResult) Count(outcome RowResult, n int) {
	switch outcome {
	case RowBooked:
		r.Booked += n
	case RowChanged:
		r.Changed += n
	case RowDuplicate:
		r.Duplicates += n
	case RowIgnored:
		r.Ignored += n
	}
}

// Reject counts a rejected row. Errors stays sorted by line, whatever the order of the calls.
func (r *TableImportResult) Reject(line int, err error) {
	r.Rejected++
	at, _ := slices.BinarySearchFunc(r.Errors, line+1, func(e api.LineError, line int) int { return e.Line - line })
	if at < api.MaxListed {
		r.Errors = slices.Insert(r.Errors[:min(len(r.Errors), api.MaxListed-1)], at, api.LineError{Line: line, Error: err.Error(), Advice: advice.Of(err)})
	}
}

// Note adds a notice about one row, or increments the count of an equal notice.
func (r *TableImportResult) Note(line int, text string) { r.note(line, text, nil) }

// Advise is like Note for a notice that has advice.
func (r *TableImportResult) Advise(line int, m *advice.Message) { r.note(line, m.Error(), &m.Advice) }

func (r *TableImportResult) note(line int, text string, a *advice.Advice) {
	if i := slices.IndexFunc(r.Notices, func(n api.Notice) bool { return n.Notice == text }); i >= 0 {
		r.Notices[i].Times++
	} else if len(r.Notices) < api.MaxListed {
		r.Notices = append(r.Notices, api.Notice{Line: line, Notice: text, Times: 1, Advice: a})
	}
}

// A CostImportResult is the response to POST /v1/import/costs and /v1/import/earnings.
type CostImportResult struct {
	TableImportResult
	Sums map[string]money.Amount `json:"sums"` // total cost in the file by currency

	Source  string `json:"source,omitempty"`  // name of the source that the costs belong to
	Removed int    `json:"removed,omitempty"` // number of replaced costs that the file has no rows for
}
