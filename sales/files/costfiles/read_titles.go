package costfiles

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"turnout/internal/sheet"
)

// dateInTitle matches dates such as 2026-12-24, 12/24/2026, December 24, 2026 and 24 Dec 2026.
var dateInTitle = regexp.MustCompile(`\d{4}-\d\d-\d\d|\d\d?[/.]\d\d?[/.]\d{4}|\pL+ \d\d?, \d{4}|\d\d? \pL+ \d{4}`)

// maxTitleDates is the maximum number of dates that are read from the titles of a report.
const maxTitleDates = 10

// periodInTitles returns the earliest and the latest date in the titles of a report. It returns zero
// times if there are fewer than two dates, or if one is invalid or ambiguous.
func periodInTitles(titles []string) (first, last time.Time) {
	texts := dateInTitle.FindAllString(strings.Join(titles, "\n"), maxTitleDates)
	var order sheet.DateOrder
	for _, text := range texts {
		order |= sheet.OrderOf(text)
	}
	var days []time.Time
	for _, text := range texts {
		if day, err := sheet.ParseDay(text, order); err == nil {
			days = append(days, day)
		}
	}
	if len(days) < 2 || len(days) < len(texts) {
		return time.Time{}, time.Time{}
	}
	slices.SortFunc(days, time.Time.Compare)
	return days[0], days[len(days)-1]
}

// statesLongerPeriods reports whether a title says that each row covers more than a day, as
// Microsoft's "Report Aggregation: Monthly" does.
func statesLongerPeriods(title string) bool {
	_, unit, ok := strings.Cut(strings.ToLower(title), "aggregation:")
	return ok && periodStems.In(unit)
}
