package reporting

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"turnout/api"
	"turnout/clicklog/dimension"
	"turnout/clicklog/reports"
	"turnout/clicklog/reports/columns"
	"turnout/internal/calendar"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/state/partners"
)

// A Query specifies a report. Its grouping, filters and sort order are set with the Parse methods.
type Query struct {
	Since, Until time.Time      // Until is exclusive
	Zone         *time.Location // time zone of hours, days, weeks and months
	Extended     bool           // whether the period is longer than the one that was requested
	Compared     bool           // whether the report is compared with an earlier period
	// PaidSales restricts the conversions to those of traffic that has costs in the period. It doesn't
	// restrict the clicks.
	PaidSales bool
	// Sample is the sampling factor. The report counts one in every Sample visitors.
	Sample int
	// Limit is the maximum number of rows to list individually. The remaining rows are summed into
	// a row named "other".
	Limit int

	// Binding restricts the report to what the caller's token may see. If it names a partner, the
	// report covers that partner's clicks and conversions on any link, and has no costs.
	Binding *raftstore.LinkBinding
	// These fields restrict the report to matching links. A zero value matches all links. A link must
	// have one of the Slugs, which may have an extra leading slash.
	Tag, Domain, Prefix string
	Slugs               []string

	by []string
	// These fields hold the report's time, link and click dimensions, taken from the list in by. A
	// field is empty if the report has no dimension of that kind.
	timeDim  string
	linkDim  string
	clickDim string
	filters  []reports.Filter
	sort     string
	order    string // "asc", "desc", or empty for the column's default
	// sortCurrency, if set, sorts the rows by their revenue in that currency alone. If it is empty,
	// all currencies are converted and summed.
	sortCurrency string
	// compareDays is how many days earlier the compared period is. If it is 0, that period ends at Since.
	compareDays int
}

// AlignUntil moves Until forward to the end of its quarter hour, because clicks are stored by the
// quarter hour.
func (q *Query) AlignUntil() {
	q.Until = q.Until.Add(columns.SlotLength - 1).Truncate(columns.SlotLength)
}

// AlignSince moves Since back to the start of its time bucket, so that the first bucket is complete.
// A report without a time dimension is aligned to the hour. ParseBy must be called first.
func (q *Query) AlignSince() {
	q.Since = bucketFunc(cmp.Or(q.timeDim, "hour"), q.Zone)(q.Since).UTC()
}

// ParseBy sets the grouping from a comma-separated list of one or two dimensions. Two dimensions
// must be of different kinds: time, link attribute or click attribute. The default is "day". Like
// the other Parse methods, ParseBy returns an [*api.Problem] for invalid input.
func (q *Query) ParseBy(text string) error {
	if text == "" {
		text = "day"
	}
	for name := range strings.SplitSeq(text, ",") {
		name = strings.TrimSpace(name)
		dim := &q.clickDim
		switch {
		case slices.Contains(timeDimensions, name):
			dim = &q.timeDim
		case slices.Contains(linkDimensions, name):
			dim = &q.linkDim
		case !isClickDimension(name):
			return api.NewProblem(api.KindBadParameter, "by: %q is not one of %s", api.Clip(name), api.OneOf(dimensionNames())).At("by", text)
		}
		if *dim != "" || len(q.by) == 2 {
			return api.NewProblem(api.KindBadParameter, "by: want one dimension, optionally combined with a time, link, tag or domain, such as country,day").At("by", text)
		}
		*dim = name
		q.by = append(q.by, name)
	}
	return nil
}

// By returns the grouping in the form that [Query.ParseBy] accepts.
func (q *Query) By() string { return strings.Join(q.by, ",") }

// ParseFilter adds the filters in a list such as "country:DE,device:mobile".
func (q *Query) ParseFilter(text string) error {
	if text == "" {
		return nil
	}
	for part := range strings.SplitSeq(text, ",") {
		name, value, ok := strings.Cut(part, ":")
		if !ok || !isClickDimension(name) {
			return api.NewProblem(api.KindBadParameter, "filter: want conditions such as country:DE,device:mobile").At("filter", text)
		}
		if value == noValue {
			value = ""
		}
		q.filters = append(q.filters, reports.Filter{Dimension: name, Value: value})
	}
	return nil
}

// ParseSort sets the sort order from a column name, or from "revenue:" followed by a currency code.
// By default, rows are sorted by time if the report has a time dimension, and otherwise by clicks.
// order is "asc" or "desc". If it is empty, times and names ascend, and numbers descend.
func (q *Query) ParseSort(text, order string) error {
	q.sort, q.order = text, order
	if order != "" && order != "asc" && order != "desc" {
		return api.NewProblem(api.KindBadParameter, "order: want asc or desc").At("order", order)
	}
	column, currency, _ := strings.Cut(q.sort, ":")
	q.sortCurrency = strings.ToUpper(currency)
	switch columns := sortColumns(); {
	case q.forPartner() && (strings.Contains(column, "cost") || strings.Contains(column, "profit") || column == "roi"):
		return api.NewProblem(api.KindForbidden, "sort: the token is bound to a partner, and can't see costs or profit").At("sort", q.sort)
	case column == "revenue" && len(q.sortCurrency) == 3:
		q.sort = column
		return nil
	case q.sort != "" && !slices.Contains(columns, q.sort):
		return api.NewProblem(api.KindBadParameter, "sort: want %s", api.OneOf(columns)).At("sort", q.sort)
	}
	return nil
}

// maxCompareDays is the largest number of days by which a report can look back for a comparison.
const maxCompareDays = 400

// ParseCompare sets the period to compare with: "previous" for the preceding period of the same
// length, or a number of days such as "7d" for the same times that many days earlier.
func (q *Query) ParseCompare(text string) error {
	q.Compared = text != ""
	if text == "" || text == "previous" {
		return nil
	}
	number, ok := strings.CutSuffix(text, "d")
	days, err := strconv.Atoi(number)
	if !ok || err != nil || days < 1 || days > maxCompareDays {
		return api.NewProblem(api.KindBadParameter, "compare: want previous, or a number of days from 1d to %dd", maxCompareDays).At("compare", text)
	}
	q.compareDays = days
	return nil
}

// previousPeriod returns the period that the report is compared with.
func (q *Query) previousPeriod() (since, until time.Time) {
	if q.compareDays == 0 {
		return q.Since.Add(-q.Until.Sub(q.Since)), q.Since
	}
	return q.Since.In(q.Zone).AddDate(0, 0, -q.compareDays).UTC(), q.Until.In(q.Zone).AddDate(0, 0, -q.compareDays).UTC()
}

// CheckPartners returns an error if a filter refers to a partner that does not exist.
func (q *Query) CheckPartners(entries map[string]partners.Entry) error {
	for _, f := range q.filters {
		known := func(name string) bool { return strings.EqualFold(name, f.Value) }
		if f.Dimension == reports.ByPartner && f.Value != "" && !slices.ContainsFunc(slices.Collect(maps.Keys(entries)), known) {
			return api.NewProblem(api.KindBadParameter, "filter: there is no partner %q", api.Clip(f.Value)).At("filter", f.Value)
		}
	}
	return nil
}

// FileName returns the name for downloading the report in the given format. It includes the
// dimensions and the first and last day.
func (q *Query) FileName(format string, now time.Time) string {
	last := q.Until.Add(-time.Nanosecond)
	if last.After(now) {
		last = now
	}
	from, to := q.Since.In(q.Zone).Format(time.DateOnly), last.In(q.Zone).Format(time.DateOnly)
	if from != to {
		from += "_" + to
	}
	return "report-" + strings.Join(q.by, "-") + "-" + from + "." + format
}

// SelectsLink reports whether l matches the query's binding, tag, domain, prefix and slugs.
func (q *Query) SelectsLink(l *link.Link) bool {
	return (q.forPartner() || q.Binding.Allows(l)) && (q.Tag == "" || slices.Contains(q.Binding.VisibleTags(l.Tags), q.Tag)) && (q.Domain == "" || l.Domain == q.Domain) &&
		strings.HasPrefix(l.Slug, q.Prefix) && (len(q.Slugs) == 0 || slices.Contains(q.Slugs, l.Slug) || slices.Contains(q.Slugs, "/"+l.Slug))
}

// filtersLinks reports whether the query is restricted to a subset of the links.
func (q *Query) filtersLinks() bool {
	return !q.Binding.Empty() && !q.forPartner() || q.Tag != "" || q.Domain != "" || q.Prefix != "" || len(q.Slugs) > 0
}

// forPartner reports whether the caller's token is bound to a partner.
func (q *Query) forPartner() bool { return q.Binding.PartnerName() != "" }

// These dimensions are available in addition to the attributes stored with each click.
var (
	timeDimensions = []string{"hour", "day", "week", "month"}
	linkDimensions = []string{"link", "tag", "domain"}
)

func isClickDimension(name string) bool {
	return name == reports.ByPartner || slices.Contains(dimension.Names(), name)
}

// dimensionNames lists all dimensions for use in an error message.
func dimensionNames() []string {
	return slices.Concat(linkDimensions, timeDimensions, dimension.Summary(), []string{reports.ByPartner})
}

// bucketFunc returns a function that truncates a time to the start of its hour, day, week or month
// in zone.
func bucketFunc(unit string, zone *time.Location) func(time.Time) time.Time {
	return func(t time.Time) time.Time {
		t = t.In(zone)
		year, month, day := t.Date()
		switch unit {
		case "hour":
			return t.Add(-time.Duration(t.Minute())*time.Minute - time.Duration(t.Second())*time.Second - time.Duration(t.Nanosecond()))
		case "week": // weeks start on Monday
			day -= (int(t.Weekday()) + 6) % 7
		case "month":
			day = 1
		}
		return calendar.StartOfDay(year, month, day, zone)
	}
}

// labelsFor returns the labels of l in the query's link dimension. There is a single label, except for
// the tag dimension, which has one label per tag.
func (q *Query) labelsFor(l *link.Link) []string {
	switch q.linkDim {
	case "link":
		return []string{linkLabel(l)}
	case "domain":
		return []string{l.Domain}
	case "tag":
		if tags := q.Binding.VisibleTags(l.Tags); len(tags) > 0 {
			return tags
		}
		return []string{noValue}
	}
	return []string{""}
}

// linkLabel returns the name of l in reports.
func linkLabel(l *link.Link) string {
	if l.Domain == link.AnyDomain {
		return l.Slug
	}
	return l.Domain + "/" + l.Slug
}

// Reports show noValue for an empty dimension, such as a missing tag or country. They show
// unknownValue for a conversion or cost whose click is not known. Conversions that have no click get
// couponValue if they came by a coupon, and noClickValue if they were added by hand.
const (
	noValue      = "(none)"
	unknownValue = "(unknown)"
	couponValue  = "(coupon)"
	noClickValue = "(no click)"
)
