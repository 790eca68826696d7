package sales

import (
	"bufio"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"turnout/admin/clicks/reporting"
	"turnout/admin/linkfile"
	"turnout/admin/route"
	"turnout/api"
	"turnout/clicklog/dimension"
	"turnout/internal/sheet"
	"turnout/sales/salesapi"
)

// exportConversions responds with a file of the conversions that match q. It reads the ledger a
// page at a time, so the size of the file affects neither memory nor the length of transactions. If
// reading fails later on, the response is aborted, so that the client can't take it for complete.
func (a *API) exportConversions(w *route.Response, r *route.Request, q conversionQuery, format string) error {
	contentType, known := map[string]string{"csv": "text/csv; charset=utf-8", "xlsx": linkfile.XLSX.ContentType(), "ndjson": route.NDJSONType}[format]
	if !known {
		return api.NewProblem(api.KindBadParameter, "format: want json, csv, xlsx or ndjson").At("format", format)
	}
	left, err := r.Number("limit", 1, math.MaxInt64, math.MaxInt64)
	if err != nil {
		return err
	}
	if err := AwaitLedger(r, a.Conversions); err != nil {
		return err
	}
	page, err := a.conversionPage(r, q, r.Query.Get("cursor"), int(min(left, maxConversionPage)))
	if err != nil {
		return err
	}
	name := "conversions-" + a.Router.Now().In(q.zone).Format(time.DateOnly) + "." + format
	body := bufio.NewWriterSize(w.Attachment(name, contentType), 64<<10)
	if r.Method == http.MethodHead {
		return w.Empty(http.StatusOK)
	}
	file := newConversionFile(body, format, q.zone)
	for {
		for i := range page.Conversions {
			if err := file.write(&page.Conversions[i]); err != nil {
				return err
			}
		}
		if left -= uint64(len(page.Conversions)); left == 0 || page.NextCursor == nil {
			break
		}
		if err := a.Router.Recheck(r.Caller); err != nil {
			return err
		}
		if page, err = a.conversionPage(r, q, *page.NextCursor, int(min(left, maxConversionPage))); err != nil {
			return err
		}
	}
	if err := file.close(); err != nil {
		return err
	}
	return body.Flush()
}

// A conversionFile writes conversions in one format.
type conversionFile struct {
	write func(*salesapi.Conversion) error
	close func() error
}

func newConversionFile(w io.Writer, format string, zone *time.Location) conversionFile {
	if format == "ndjson" {
		return conversionFile{
			write: func(c *salesapi.Conversion) error { _, err := w.Write(api.Encode(c)); return err },
			close: func() error { return nil },
		}
	}
	table := conversionColumns(zone)
	header, types := make([]string, len(table)), make([]sheet.CellType, len(table))
	for i, column := range table {
		header[i], types[i] = column.name, column.kind
	}
	out, cells := reporting.NewTableWriter(w, format, "conversions", header, types), make([]string, len(table))
	return conversionFile{
		write: func(c *salesapi.Conversion) error {
			for i, column := range table {
				cells[i] = column.value(c)
			}
			return out.Write(cells)
		},
		close: out.Close,
	}
}

// A conversionColumn is a column of a CSV or xlsx export.
type conversionColumn struct {
	name  string
	kind  sheet.CellType
	value func(*salesapi.Conversion) string
}

// conversionColumns returns the columns of an export whose times are in zone. New columns go at the
// end.
func conversionColumns(zone *time.Location) []conversionColumn {
	local := func(t time.Time) string { return t.In(zone).Format(time.RFC3339) }
	table := []conversionColumn{
		{"click_id", sheet.TextCell, func(c *salesapi.Conversion) string { return c.ClickID }},
		{"txid", sheet.TextCell, func(c *salesapi.Conversion) string { return c.TxID }},
		{"status", sheet.TextCell, func(c *salesapi.Conversion) string { return c.Status }},
		{"payout", sheet.NumberCell, func(c *salesapi.Conversion) string { return c.Payout }},
		{"currency", sheet.TextCell, func(c *salesapi.Conversion) string { return c.Currency }},
		{"time", sheet.TimeCell, func(c *salesapi.Conversion) string { return local(c.Time) }},
		{"updated_at", sheet.TimeCell, func(c *salesapi.Conversion) string { return local(c.UpdatedAt) }},
		{"clicked_at", sheet.TimeCell, func(c *salesapi.Conversion) string { return local(c.ClickedAt) }},
		{"seq", sheet.NumberCell, func(c *salesapi.Conversion) string { return strconv.FormatUint(c.Seq, 10) }},
		{"source", sheet.TextCell, func(c *salesapi.Conversion) string { return c.Source }},
		{"author", sheet.TextCell, func(c *salesapi.Conversion) string { return c.Author }},
		{"other_ids", sheet.TextCell, func(c *salesapi.Conversion) string { return strings.Join(c.OtherIDs, " ") }},
		{"domain", sheet.TextCell, func(c *salesapi.Conversion) string { return c.Domain }},
		{"slug", sheet.TextCell, func(c *salesapi.Conversion) string { return c.Slug }},
		{"partner", sheet.TextCell, func(c *salesapi.Conversion) string { return c.Partner }},
	}
	for _, name := range dimension.Names() {
		table = append(table, conversionColumn{name, sheet.TextCell, func(c *salesapi.Conversion) string { return c.Click[name] }})
	}
	table = append(table, []conversionColumn{
		{"commission", sheet.NumberCell, func(c *salesapi.Conversion) string { return c.Commission }},
		{"commission_currency", sheet.TextCell, func(c *salesapi.Conversion) string { return c.CommissionCurrency }},
		{"net_profit", sheet.NumberCell, func(c *salesapi.Conversion) string { return c.NetProfit }},
		{"review", sheet.TextCell, func(c *salesapi.Conversion) string { return c.Review }},
		{"store", sheet.TextCell, func(c *salesapi.Conversion) string { return c.Store }},
		{"order_number", sheet.TextCell, func(c *salesapi.Conversion) string { return c.OrderNumber }},
		{"coupon", sheet.TextCell, func(c *salesapi.Conversion) string { return c.Coupon }},
		{"renewal", sheet.TextCell, func(c *salesapi.Conversion) string { return strconv.FormatBool(c.Renewal) }},
		{"rejection_reason", sheet.TextCell, func(c *salesapi.Conversion) string { return c.RejectionReason }},
		{"original_payout", sheet.NumberCell, func(c *salesapi.Conversion) string { return c.OriginalPayout }},
		{"review_reasons", sheet.TextCell, func(c *salesapi.Conversion) string { return strings.Join(c.ReviewReasons, " ") }},
		{"assigned", sheet.TextCell, func(c *salesapi.Conversion) string { return strconv.FormatBool(c.Assigned) }},
	}...)
	return table
}
