package reporting

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"turnout/api"
	"turnout/clicklog/reports"
	"turnout/clicklog/stats"
	"turnout/internal/money"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/state/costs"
)

// earningsValue is what reports show for a dimension by which earnings can't be split.
const earningsValue = "(earnings)"

// addEarnings adds the earnings without click IDs to the revenue in results. They are known only by day,
// and by link or tag, and are never divided further. If the query needs more than that, addEarnings
// says so in report.
func (c *Coordinator) addEarnings(ctx context.Context, results []*reports.Result, report *api.Report) ([]*reports.Result, error) {
	// Earnings belong to no partner.
	if slices.ContainsFunc(c.q.filters, func(f reports.Filter) bool { return f.Dimension == reports.ByPartner && f.Value != "" }) {
		return results, nil
	}
	list, err := c.cfg.Earnings(c.q.Since, c.q.Until)
	if err != nil || len(list) == 0 {
		return results, err
	}
	s := earningSums{Coordinator: c, rows: map[earningRow]revenue{}, total: revenue{}, labels: map[[2]string][]string{}, otherTags: map[string]bool{}}
	for i := range list {
		s.add(&list[i])
	}
	if err := s.explain(ctx, report); err != nil || len(s.rows) == 0 || s.filtersClicks() {
		return results, err
	}
	var rows []reports.ConversionRow
	for row, sum := range s.rows {
		rows = append(rows, reports.ConversionRow{Label: row.label, Step: row.step, Conversions: stats.Conversions{Revenue: sum}})
	}
	return reports.AddConversions(results, rows, reports.ConversionRow{Conversions: stats.Conversions{Revenue: s.total}}), nil
}

// revenue holds amounts by currency.
type revenue = map[string]money.Decimal

// An earningRow identifies a row of a report.
type earningRow struct {
	label string
	step  int64
}

// earningSums adds up the earnings of the links and tags that a query selects.
type earningSums struct {
	*Coordinator
	rows   map[earningRow]revenue
	total  revenue
	labels map[[2]string][]string // cache for labelsOf, by link number and tag

	otherTags  map[string]bool // the tags that have earnings in the period, but aren't selected
	hasTag     bool            // the sums include earnings of a tag
	hasPartDay bool            // the period begins or ends within a day that has selected earnings
}

func (s *earningSums) add(e *costs.Cost) {
	middle, inPeriod := s.middleOf(e)
	tag, labels := e.Value(costs.Tag), s.labelsOf(e)
	if len(labels) == 0 {
		if tag != "" && inPeriod {
			s.otherTags[tag] = true
		}
		return
	}
	s.hasPartDay = s.hasPartDay || e.From.Before(s.q.Since) || e.To.After(s.q.Until) && s.q.Until.Before(s.cfg.Now())
	if !inPeriod {
		return
	}
	var step int64 // 0 in a report by hour, which shows it as "other"
	if s.q.timeDim != "" && s.q.timeDim != "hour" {
		step = bucketFunc(s.q.timeDim, s.q.Zone)(middle).Unix()
	}
	amount := e.Signed()
	for _, label := range labels {
		row := earningRow{label, step}
		if s.rows[row] == nil {
			s.rows[row] = revenue{}
		}
		s.rows[row][e.Currency] = s.rows[row][e.Currency].Add(amount)
	}
	s.total[e.Currency], s.hasTag = s.total[e.Currency].Add(amount), s.hasTag || tag != ""
}

// labelsOf returns the labels of the rows for e, or nil if the query excludes its link or tag.
func (s *earningSums) labelsOf(e *costs.Cost) []string {
	tag := e.Value(costs.Tag)
	key := [2]string{e.Value(costs.Link), tag}
	labels, ok := s.labels[key]
	if ok {
		return labels
	}
	if tag == "" {
		number, _ := strconv.ParseUint(key[0], 10, 64) // validated when the earnings were booked
		labels = slices.Clone(s.linkLabels(number))
	} else if labels = s.labelsOfLink(&link.Link{Domain: earningsValue, Tags: []string{tag}}); labels != nil && s.q.linkDim == "link" {
		labels = []string{"(tag " + tag + ")"}
	}
	for i, label := range labels {
		if s.q.clickDim == reports.ByPartner {
			labels[i] = reports.JoinLabel("", label)
		} else if s.q.clickDim != "" {
			labels[i] = reports.JoinLabel(earningsValue, label)
		}
	}
	s.labels[key] = labels
	return labels
}

// filtersClicks reports whether the query has a filter that earnings can't be tested against.
func (s *earningSums) filtersClicks() bool {
	return s.q.PaidSales || slices.ContainsFunc(s.q.filters, func(f reports.Filter) bool { return f.Dimension != reports.ByPartner })
}

// explain adds a warning to report if it may lack earnings, and a notice if they are in other rows than
// their clicks.
func (s *earningSums) explain(ctx context.Context, report *api.Report) error {
	shared, err := s.selectsLinkWithTag(ctx, s.otherTags)
	if s.filtersClicks() {
		reason := "the filter can't be applied to them"
		if s.q.PaidSales {
			reason = "the share of paid traffic in them is unknown"
		}
		if shared || len(s.rows) > 0 {
			report.Warnings = append(report.Warnings, "earnings without click IDs are missing from the revenue, because "+reason)
		}
		return err
	}
	if shared {
		report.Warnings = append(report.Warnings, "earnings that were imported for a whole tag are missing from the revenue, because the share of the selected links is unknown")
	}
	var unsplit []string
	for _, name := range s.q.by {
		if name == "hour" || name == s.q.clickDim && name != reports.ByPartner || name == s.q.linkDim && name != "tag" && s.hasTag {
			unsplit = append(unsplit, name)
		}
	}
	if len(unsplit) > 0 && len(s.rows) > 0 {
		report.Notices = append(report.Notices, "earnings that can't be split by "+strings.Join(unsplit, " or ")+" have rows of their own")
	}
	if s.q.linkDim == "tag" && s.hasTag {
		report.Notices = append(report.Notices, "earnings that were imported for a tag don't count for the other tags of its links")
	}
	if s.hasPartDay {
		report.Notices = append(report.Notices, "earnings are known only by day, and a day counts in full if its noon is in the period")
	}
	return err
}

// selectsLinkWithTag reports whether the query selects a link that has one of the given tags.
func (c *Coordinator) selectsLinkWithTag(ctx context.Context, tags map[string]bool) (bool, error) {
	if len(tags) == 0 {
		return false, nil
	}
	scans := []raftstore.ListQuery{{Prefix: c.q.Prefix}}
	if len(c.q.Slugs) > 0 {
		scans = nil
		for _, slug := range c.q.Slugs {
			scans = append(scans, raftstore.ListQuery{Prefix: slug, WholeSlug: true}, raftstore.ListQuery{Prefix: strings.TrimPrefix(slug, "/"), WholeSlug: true})
		}
	}
	errFound := errors.New("found")
	for _, q := range slices.Compact(scans) {
		q.Domain = c.q.Domain
		err := c.cfg.Store.Scan(ctx, q, func(o *link.Outline) error {
			if !slices.ContainsFunc(o.Tags, func(tag []byte) bool { return tags[string(tag)] }) {
				return nil
			}
			l := link.Link{Domain: string(o.Domain), Slug: string(o.Slug)}
			for _, tag := range o.Tags {
				l.Tags = append(l.Tags, string(tag))
			}
			if c.q.SelectsLink(&l) {
				return errFound
			}
			return nil
		})
		if errors.Is(err, errFound) {
			return true, nil
		} else if err != nil {
			return false, err
		}
	}
	return false, nil
}
