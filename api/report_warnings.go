package api

import (
	"fmt"
	"time"
)

// Response headers that carry a response's warnings and notices in formats that have no place for
// them, such as CSV. Each occurs once per message.
const (
	WarningHeader = "Turnout-Warning" // the data is incomplete
	NoticeHeader  = "Turnout-Notice"  // the data is complete, but may not be what the client expects
)

// maxListedGaps limits the number of gaps that get a warning of their own, because proxies limit the
// size of headers.
const maxListedGaps = 10

// Period formats a time range for a message.
func Period(from, to time.Time) string {
	return "from " + from.UTC().Format(time.RFC3339) + " to " + to.UTC().Format(time.RFC3339)
}

// Explain adds a warning to r for each part of the data that its other fields mark as missing.
func (r *Report) Explain() {
	r.Warnings = append(r.Warnings, missingDataWarnings(r.MissingNodes, r.From, r.To, r.Gaps)...)
	if r.Since != nil {
		r.Warnings = append(r.Warnings, fmt.Sprintf("clicks %s are missing: there is no older data for this report", Period(r.From, *r.Since)))
	}
	switch {
	case r.Behind == 1:
		r.Warnings = append(r.Warnings, "1 new click is not counted yet")
	case r.Behind > 1:
		r.Warnings = append(r.Warnings, fmt.Sprintf("%d new clicks are not counted yet", r.Behind))
	}
}

// Warnings returns a message for each part of the data that is missing from s at time now.
func (s *LinkStats) Warnings(now time.Time) []string {
	gaps := make([]ReportGap, len(s.Incomplete))
	for i, gap := range s.Incomplete {
		gaps[i] = ReportGap(gap)
	}
	return missingDataWarnings(s.MissingNodes, s.Since, now, gaps)
}

func missingDataWarnings(missingNodes []string, from, to time.Time, gaps []ReportGap) (warnings []string) {
	for _, node := range missingNodes {
		warnings = append(warnings, fmt.Sprintf("node %s did not respond, so its clicks %s are missing", node, Period(from, to)))
	}
	if len(gaps) > maxListedGaps {
		gaps = spanGapsByNode(gaps)
	}
	for _, gap := range gaps {
		warnings = append(warnings, fmt.Sprintf("clicks of node %s are missing in the period %s", gap.Node, Period(gap.From, gap.To)))
	}
	return warnings
}

// spanGapsByNode returns one gap for each node, which covers all of the node's gaps.
func spanGapsByNode(gaps []ReportGap) (spans []ReportGap) {
	index := map[string]int{}
	for _, gap := range gaps {
		i, seen := index[gap.Node]
		if !seen {
			index[gap.Node], spans = len(spans), append(spans, gap)
			continue
		}
		if gap.From.Before(spans[i].From) {
			spans[i].From = gap.From
		}
		if gap.To.After(spans[i].To) {
			spans[i].To = gap.To
		}
	}
	return spans
}
