package admin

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

	"turnout/admin/linkfile"
	"turnout/admin/reporting"
	"turnout/api"
	"turnout/clicklog/reports"
	"turnout/internal/calendar"
	"turnout/internal/sheet"
)

// reportQuery lists the query parameters of a report.
var reportQuery = []string{"by", "since", "until", "tz", "tag", "domain", "prefix", "slug", "filter", "sort", "order", "limit", "compare", "format", "sample", "paid_sales"}

// defaultReportPeriod is the period that a report covers if there is no since parameter.
const defaultReportPeriod = 7 * 24 * time.Hour

// report responds with a report for the whole cluster. If the request comes from another node that
// is assembling a report, it responds with the partial result of one dataset.
func (s *Server) report(w *response, r *request) error {
	q, err := s.parseReportQuery(r)
	if err != nil {
		return err
	}
	c := reporting.New(reporting.Config{
		Store: s.opts.Store, Ledger: s.opts.Postings, Partners: s.opts.Partners, Costs: s.opts.Costs, Earnings: s.opts.Earnings, Now: s.opts.Now,
		Broadcast: func(q *reporting.Query, body []byte, timeout time.Duration, local reporting.LocalQuery) ([]reporting.Response, error) {
			return s.broadcastReport(*r, q, body, timeout, local)
		},
	}, q)
	if r.caller.forwardedBy != "" {
		var body io.Reader
		if r.ContentLength != 0 {
			body = r.Body
		}
		return s.serveDataset(w, r, func(ctx context.Context, name string, d LocalDataset) (any, error) {
			return c.ServePeer(ctx, name, d.Reports, body)
		})
	}
	format := cmp.Or(r.query.Get("format"), "json")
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
	name := q.FileName(format, s.opts.Now())
	if len(v.Warnings) > 0 { // A browser keeps the name with the file, but not the headers.
		name = "incomplete-" + name
	}
	return w.report(v, format, name)
}

// broadcastReport implements [reporting.Config.Broadcast] by repeating r for each dataset.
func (s *Server) broadcastReport(r request, q *reporting.Query, body []byte, timeout time.Duration, local reporting.LocalQuery) ([]reporting.Response, error) {
	// Replace relative times and defaults, so that all nodes use the same values.
	r.query.Set("by", q.By())
	r.query.Set("since", q.Since.Format(time.RFC3339))
	r.query.Set("until", q.Until.UTC().Format(time.RFC3339))
	r.query.Set("sample", strconv.Itoa(q.Sample))
	// Only the coordinator sorts, and nodes of earlier versions would refuse some orders.
	r.query.Del("sort")
	r.query.Del("order")
	r.query.Del("paid_sales") // Likewise, only the coordinator reads the ledger.
	r.raw = body
	// A cost is divided over all clicks of its day, which may begin before the report does.
	return s.queryDatasets(&r, q.Since.Add(-maxCostPeriod), timeout, func(ctx context.Context, name string, d LocalDataset) (any, error) {
		return local(ctx, name, d.Reports)
	})
}

// maxCostPeriod is an upper bound on the period that an imported cost covers.
const maxCostPeriod = 48 * time.Hour

// report writes v in the given format. All formats except JSON are sent as an attachment with the
// given file name.
func (w *response) report(v *api.Report, format, name string) error {
	w.warn(v.MissingNodes, v.Warnings)
	for _, notice := range v.Notices {
		w.Header().Add(api.NoticeHeader, notice)
	}
	w.Header().Set("Turnout-Period", v.From.UTC().Format(time.RFC3339)+"/"+v.To.UTC().Format(time.RFC3339))
	switch format {
	case "json":
		return w.json(http.StatusOK, v)
	case "ndjson":
		var b bytes.Buffer
		for _, row := range v.Rows {
			b.Write(api.Encode(row))
		}
		_, err := w.attachment(name, ndjsonType).Write(b.Bytes())
		return err
	}
	table := reporting.Table(v)
	if format == "xlsx" {
		return sheet.WriteXLSX(w.attachment(name, linkfile.XLSX.ContentType()), table, len(v.By))
	}
	return csv.NewWriter(w.attachment(name, "text/csv; charset=utf-8")).WriteAll(table)
}

// parseReportQuery parses and validates the parameters that define a report.
func (s *Server) parseReportQuery(r *request) (q reporting.Query, err error) {
	now := s.opts.Now()
	q.Binding, q.Tag = r.caller.binding, r.query.Get("tag")
	if q.Slugs, err = r.slugs(); err != nil {
		return q, err
	}
	if q.Domain, err = r.domain(); err != nil {
		return q, err
	}
	if q.Prefix, err = r.slugPrefix(); err != nil {
		return q, err
	}
	if q.Zone, err = r.zone(); err != nil {
		return q, err
	}
	if err := cmp.Or(q.ParseBy(r.query.Get("by")), q.ParseFilter(r.query.Get("filter"))); err != nil {
		return q, err
	}
	if q.PaidSales, err = r.bool("paid_sales"); err != nil {
		return q, err
	}
	if q.PaidSales && q.Binding.PartnerName() != "" {
		return q, api.NewProblem(api.KindForbidden, "paid_sales: the token is bound to a partner, and can't see costs").At("paid_sales", r.query.Get("paid_sales"))
	}
	// A token that is bound to links must not find out which partners exist.
	if r.caller.forwardedBy == "" && r.caller.binding.Empty() {
		if err := q.CheckPartners(s.opts.Partners.Partners()); err != nil {
			return q, err
		}
	}
	if q.Since, err = r.reportTime("since", q.Zone, now); err != nil {
		return q, err
	}
	if q.Until, err = r.reportTime("until", q.Zone, now); err != nil {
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
		return q, api.NewProblem(api.KindBadParameter, "until: want a time after since").At("until", r.query.Get("until"))
	}
	q.AlignSince()
	if !until.IsZero() && r.caller.forwardedBy == "" {
		q.AlignUntil()
	}
	q.Extended = q.Since.Before(since) || !until.IsZero() && q.Until.After(until)
	limit, err := r.number("limit", 1, reports.MaxRows, 1000)
	if err != nil {
		return q, err
	}
	sample, err := r.number("sample", 1, 16, uint64(s.opts.Reports.SampleFor(q.Since, q.Until)))
	if err != nil {
		return q, err
	}
	q.Limit, q.Sample = int(limit), int(sample)
	err = cmp.Or(q.ParseSort(r.query.Get("sort"), r.query.Get("order")), q.ParseCompare(r.query.Get("compare")))
	return q, err
}

// zone returns the time zone named by the tz parameter. The default is UTC.
func (r *request) zone() (*time.Location, error) { return parseZone(r.query.Get("tz")) }

// parseZone parses the value of a tz parameter.
func parseZone(name string) (*time.Location, error) {
	zone, err := time.LoadLocation(name) // an empty name means UTC
	if err != nil || name == "Local" {
		return nil, api.NewProblem(api.KindBadParameter, "tz: want a time zone such as Europe/Berlin").At("tz", name)
	}
	return zone, nil
}

// reportTime parses the since or until parameter. The value is a time, a duration before now, or a
// date, which stands for its start in zone. reportTime returns the zero time if the parameter is
// absent or if until is in the future.
func (r *request) reportTime(name string, zone *time.Location, now time.Time) (time.Time, error) {
	text := r.query.Get(name)
	t, err := time.Parse(time.DateOnly, text)
	if err == nil {
		t = calendar.StartOfDay(t.Year(), t.Month(), t.Day(), zone)
	} else {
		t, err = time.Parse(time.RFC3339, text)
	}
	switch {
	case err != nil || t.After(now) && name == "since":
		return r.timeOrAge(name, now)
	case t.After(now):
		return time.Time{}, nil
	}
	return t, nil
}
