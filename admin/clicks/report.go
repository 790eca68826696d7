package clicks

import (
	"bytes"
	"cmp"
	"context"
	"encoding/csv"
	"io"
	"net/http"
	"slices"
	"strconv"
	"time"

	"turnout/admin/clicks/reporting"
	"turnout/admin/linkfile"
	"turnout/admin/route"
	"turnout/api"
	"turnout/clicklog/reports"
	"turnout/internal/sheet"
)

// reportQuery lists the query parameters of a report.
var reportQuery = []string{"by", "since", "until", "tz", "tag", "domain", "prefix", "slug", "filter", "sort", "order", "limit", "compare", "format", "sample", "paid_sales"}

// defaultReportPeriod is the period that a report covers if there is no since parameter.
const defaultReportPeriod = 7 * 24 * time.Hour

// report responds with a report for the whole cluster. If the request comes from another node that
// is assembling a report, it responds with the partial result of one dataset.
func (a *API) report(w *route.Response, r *route.Request) error {
	q, err := a.parseReportQuery(r)
	if err != nil {
		return err
	}
	c := reporting.New(reporting.Config{
		Store: a.Store, Ledger: a.Postings, Partners: a.Partners, Costs: a.Costs.Costs, Earnings: a.Earnings.Costs, Now: a.Router.Now,
		Broadcast: func(q *reporting.Query, body []byte, timeout time.Duration, local reporting.LocalQuery) ([]reporting.Response, error) {
			return a.broadcastReport(*r, q, body, timeout, local)
		},
	}, q)
	if r.Caller.ForwardedBy != "" {
		var body io.Reader
		if r.ContentLength != 0 {
			body = r.Body
		}
		return a.serveDataset(w, r, func(ctx context.Context, name string, d LocalDataset) (any, error) {
			return c.ServePeer(ctx, name, d.Reports, body)
		})
	}
	format := cmp.Or(r.Query.Get("format"), "json")
	if formats := []string{"json", "csv", "xlsx", "ndjson"}; !slices.Contains(formats, format) {
		return api.NewProblem(api.KindBadParameter, "format: want %s", api.OneOf(formats)).At("format", format)
	}
	v, err := c.Run(r.Context())
	if err != nil {
		return err
	}
	if q.Compared {
		if err := c.Compare(r.Context(), v); err != nil {
			return err
		}
	}
	name := q.FileName(format, a.Router.Now())
	if len(v.Warnings) > 0 { // A browser keeps the name with the file, but not the headers.
		name = "incomplete-" + name
	}
	return writeReport(w, v, format, name)
}

// broadcastReport implements [reporting.Config.Broadcast] by repeating r for each dataset.
func (a *API) broadcastReport(r route.Request, q *reporting.Query, body []byte, timeout time.Duration, local reporting.LocalQuery) ([]reporting.Response, error) {
	// Replace relative times and defaults, so that all nodes use the same values.
	r.Query.Set("by", q.By())
	r.Query.Set("since", q.Since.Format(time.RFC3339))
	r.Query.Set("until", q.Until.UTC().Format(time.RFC3339))
	r.Query.Set("sample", strconv.Itoa(q.Sample))
	// Only the coordinator sorts, and nodes of earlier versions would refuse some orders.
	r.Query.Del("sort")
	r.Query.Del("order")
	r.Query.Del("paid_sales") // Likewise, only the coordinator reads the ledger.
	r.Raw = body
	// A cost is divided over all clicks of its day, which may begin before the report does.
	return a.queryDatasets(&r, q.Since.Add(-maxCostPeriod), timeout, func(ctx context.Context, name string, d LocalDataset) (any, error) {
		return local(ctx, name, d.Reports)
	})
}

// maxCostPeriod is an upper bound on the period that an imported cost covers.
const maxCostPeriod = 48 * time.Hour

// writeReport writes v in the given format. All formats except JSON are sent as an attachment with the
// given file name.
func writeReport(w *route.Response, v *api.Report, format, name string) error {
	w.Warn(v.MissingNodes, v.Warnings)
	for _, notice := range v.Notices {
		w.Header().Add(api.NoticeHeader, notice)
	}
	w.Header().Set("Turnout-Period", v.From.UTC().Format(time.RFC3339)+"/"+v.To.UTC().Format(time.RFC3339))
	switch format {
	case "json":
		return w.JSON(http.StatusOK, v)
	case "ndjson":
		var b bytes.Buffer
		for _, row := range v.Rows {
			b.Write(api.Encode(row))
		}
		_, err := w.Attachment(name, route.NDJSONType).Write(b.Bytes())
		return err
	}
	table := reporting.Table(v)
	if format == "xlsx" {
		return sheet.WriteXLSX(w.Attachment(name, linkfile.XLSX.ContentType()), table, len(v.By))
	}
	return csv.NewWriter(w.Attachment(name, "text/csv; charset=utf-8")).WriteAll(table)
}

// parseReportQuery parses and validates the parameters that define a report.
func (a *API) parseReportQuery(r *route.Request) (q reporting.Query, err error) {
	now := a.Router.Now()
	q.Binding, q.Tag = r.Caller.Binding, r.Query.Get("tag")
	if q.Slugs, err = route.SlugParams(r); err != nil {
		return q, err
	}
	if q.Domain, err = r.Domain(); err != nil {
		return q, err
	}
	if q.Prefix, err = route.PrefixParam(r); err != nil {
		return q, err
	}
	if q.Zone, err = route.ZoneParam(r); err != nil {
		return q, err
	}
	if err := cmp.Or(q.ParseBy(r.Query.Get("by")), q.ParseFilter(r.Query.Get("filter"))); err != nil {
		return q, err
	}
	if q.PaidSales, err = r.Bool("paid_sales"); err != nil {
		return q, err
	}
	if q.PaidSales && q.Binding.PartnerName() != "" {
		return q, api.NewProblem(api.KindForbidden, "paid_sales: the token is bound to a partner, and can't see costs").At("paid_sales", r.Query.Get("paid_sales"))
	}
	// A token that is bound to links must not find out which partners exist.
	if r.Caller.ForwardedBy == "" && r.Caller.Binding.Empty() {
		if err := q.CheckPartners(a.Partners.Partners()); err != nil {
			return q, err
		}
	}
	if q.Since, err = route.ReportTime(r, "since", q.Zone, now); err != nil {
		return q, err
	}
	if q.Until, err = route.ReportTime(r, "until", q.Zone, now); err != nil {
		return q, err
	}
	since, until := q.Since, q.Until // zero if absent
	if q.Until.IsZero() {
		q.Until = now.Add(api.MaxClockSkew) // include the latest clicks of nodes whose clocks are ahead
	}
	if q.Since.IsZero() {
		q.Since = q.Until.Add(-defaultReportPeriod)
	}
	if !q.Since.Before(q.Until) {
		return q, api.NewProblem(api.KindBadParameter, "until: want a time after since").At("until", r.Query.Get("until"))
	}
	q.AlignSince()
	if !until.IsZero() && r.Caller.ForwardedBy == "" {
		q.AlignUntil()
	}
	q.Extended = q.Since.Before(since) || !until.IsZero() && q.Until.After(until)
	limit, err := r.Number("limit", 1, reports.MaxRows, 1000)
	if err != nil {
		return q, err
	}
	sample, err := r.Number("sample", 1, 16, uint64(a.Reports.SampleFor(q.Since, q.Until)))
	if err != nil {
		return q, err
	}
	q.Limit, q.Sample = int(limit), int(sample)
	err = cmp.Or(q.ParseSort(r.Query.Get("sort"), r.Query.Get("order")), q.ParseCompare(r.Query.Get("compare")))
	return q, err
}
