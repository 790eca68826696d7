package costfiles

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"turnout/internal/advice"
	"turnout/internal/sheet"
	"turnout/sales/files/moneytable"
)

// exportByDay tells the user how to get a file that can be imported.
func (f *File) exportByDay() string {
	if f.opts.Earnings {
		return "export a report that has the day of each amount (at Amazon: Earnings)"
	}
	return "export the report with a row for each day (in Google Ads: Segment, Time, Day; in Meta: Breakdown, Day)"
}

// checkDays finds the columns with the days, and the order of day and month. It records a doubt if
// the dates may be the starts of longer periods.
func (f *File) checkDays() {
	t := f.table
	dates := slices.DeleteFunc(t.Undecided(), func(c *moneytable.Column) bool { return !c.HasDates() })
	unknown := f.day == nil && f.click == nil
	if unknown && (len(dates) == 1 || len(dates) == 2 && dates[1].Index == dates[0].Index+1) {
		f.day = dates[0]
		t.Use(f.day, dayField)
	} else if unknown {
		t.DoubtMissing(advice.Newf("there is no column with the day; %s", f.exportByDay()), dayField)
	}
	// Next to a column of days, an end date is that of the campaign.
	isDay := f.day != nil && (dayNames.Has(sheet.Fold(f.day.Title)) || f.opts.Earnings && earningDayNames.Has(sheet.Fold(f.day.Title)))
	if f.end != nil && (f.day == nil || !f.end.Explicit && isDay) {
		t.Skip(f.end)
		f.end = nil
	}
	if f.day == nil {
		return
	}
	f.findDateOrder()
	days := sortedDates(f.day, f.likelyOrder)
	// Campaigns that each have one row could also have started on consecutive days.
	isDaily := isConsecutive(days) && !slices.ContainsFunc(f.selectors, func(s selector) bool { return s.Repeats == 0 })
	if i := slices.IndexFunc(dates, func(c *moneytable.Column) bool { return c.Index == f.day.Index+1 }); i >= 0 && f.end == nil && !isDay && f.endsPeriods(dates[i], days, isDaily) {
		f.end = dates[i]
		t.Use(f.end, endField)
	}
	periodic := isPeriodic(days) || periodStems.In(f.day.Title) || slices.ContainsFunc(t.Titles(), statesLongerPeriods)
	problem := advice.Newf("the column %s may hold the start of a longer period; %s", f.day.Quoted(), f.exportByDay())
	switch {
	case f.end != nil || isDaily:
	case f.day.Explicit && periodic:
		t.Note("each row was booked on one day, although the column %s seems to hold weeks or months", f.day.Quoted())
	case periodic:
		t.Doubt(problem)
	case !f.day.Explicit && !isDay && (unknown || !isConsecutive(days)):
		t.Doubt(problem.InText(", or set column=day=%s if each row is one day", moneytable.Argument(f.day.Name)).
			InSummary(", or use this column if each row is one day").Offer(advice.Column(dayField, f.day.Name)))
	}
}

// endsPeriods reports whether c holds the ends of periods that start on the sorted days. If those
// look like the days of a daily report, the names must also be a pair such as "Start Time" and "End
// Time", and the first period must not end on the next day, which may mean its midnight.
func (f *File) endsPeriods(c *moneytable.Column, days []time.Time, isDaily bool) bool {
	ends := sortedDates(c, f.likelyOrder)
	if len(ends) == 0 || len(days) == 0 || ends[0].Before(days[0]) {
		return false
	}
	isPair := sheet.Fold(c.Title) == strings.Replace(sheet.Fold(f.day.Title), "start", "end", 1)
	return !isDaily || isPair && ends[0].Sub(days[0]) != 24*time.Hour
}

// statesLongerPeriods reports whether a title specifies that each row covers more than a day, as
// Microsoft's "Report Aggregation: Monthly" does.
func statesLongerPeriods(title string) bool {
	_, rest, _ := strings.Cut(strings.ToLower(title), "aggregation:")
	words := strings.Fields(rest)
	return len(words) > 0 && periodStems.In(words[0])
}

const fullDate = `(\d{4}-\d\d-\d\d|\d\d?[/.-]\d\d?[/.-]\d{4}|\pL+ \d\d?, \d{4})`

// dateRange matches a period such as "2026-03-01 to 2026-03-31". A single date is ignored, because it may be the export date.
var dateRange = regexp.MustCompile(fullDate + ` (?:to|-|–) ` + fullDate)

// inStatedPeriod reports whether the titles state exactly one period, unambiguously, and the sorted days lie within it.
func (f *File) inStatedPeriod(days []time.Time) bool {
	ranges := dateRange.FindAllStringSubmatch(strings.Join(f.table.Titles(), "\n"), 2)
	if len(ranges) != 1 || len(days) == 0 {
		return false
	}
	// The titles may be in another order, because a spreadsheet reformats only the cells that are dates.
	from, to := ranges[0][1], ranges[0][2]
	order := sheet.OrderOf(from) | sheet.OrderOf(to)
	first, firstErr := sheet.ParseDay(from, order)
	last, lastErr := sheet.ParseDay(to, order)
	return firstErr == nil && lastErr == nil && !days[0].Before(first) && !days[len(days)-1].After(last)
}

// findDateOrder sets the order of day and month, as far as the options, the dates or the period in
// the titles determine it, and the order to suggest otherwise.
func (f *File) findDateOrder() {
	witnesses := map[sheet.DateOrder]int{}
	for _, value := range f.day.Values {
		witnesses[sheet.OrderOf(value)]++
	}
	isFuture := func(days []time.Time) bool { return len(days) > 0 && f.isFuture(days[len(days)-1]) }
	f.dateOrder, f.likelyOrder = f.day.Order, sheet.DayFirst
	for _, order := range []sheet.DateOrder{sheet.DayFirst, sheet.MonthFirst} {
		days, swapped := sortedDates(f.day, order), sortedDates(f.day, otherOrder(order))
		switch {
		case f.opts.Dates != "":
			if f.opts.Dates == orderNames[order] {
				f.dateOrder = order
			}
		case f.day.Order == 0 && !isFuture(days) && (isFuture(swapped) || f.inStatedPeriod(days) && !f.inStatedPeriod(swapped)):
			f.dateOrder = order
		case f.day.Order&otherOrder(order) != 0 && witnesses[otherOrder(order)] <= 1 && witnesses[order] > 2:
			f.dateOrder, f.strayOrder = order, otherOrder(order)
		}
		if f.dateOrder == order {
			f.likelyOrder = order
			return
		}
		if isLikelier(days, swapped) {
			f.likelyOrder = order
		}
	}
}

var orderNames = map[sheet.DateOrder]string{sheet.DayFirst: "day-first", sheet.MonthFirst: "month-first"}

func otherOrder(order sheet.DateOrder) sheet.DateOrder {
	return order ^ (sheet.DayFirst | sheet.MonthFirst)
}

func (f *File) isFuture(day time.Time) bool { return day.After(f.env.Now.Add(24 * time.Hour)) }

// isLikelier reports whether a report is more likely to have the dates a than b. Its days are close
// together, unless it is by month, and they are recent.
func isLikelier(a, b []time.Time) bool {
	if len(a) == 0 || len(b) == 0 {
		return false
	}
	lastA, lastB := a[len(a)-1], b[len(b)-1]
	if spanA, spanB := lastA.Sub(a[0]), lastB.Sub(b[0]); spanA != spanB && !startsMonths(a) && !startsMonths(b) {
		return spanA < spanB
	}
	return lastA.After(lastB)
}

// sortedDates returns the first distinct dates of a column in ascending order.
func sortedDates(c *moneytable.Column, order sheet.DateOrder) (days []time.Time) {
	for _, value := range c.Values {
		if day, err := sheet.ParseDay(value, order); err == nil {
			days = append(days, day)
		}
	}
	slices.SortFunc(days, time.Time.Compare)
	return slices.CompactFunc(days, time.Time.Equal)
}

func startsMonths(days []time.Time) bool {
	return len(days) >= 2 && !slices.ContainsFunc(days, func(day time.Time) bool { return day.Day() != 1 })
}

// isPeriodic reports whether days look like those of a report by month or by week.
func isPeriodic(days []time.Time) bool {
	return startsMonths(days) || len(days) >= 3 && !slices.ContainsFunc(days, func(day time.Time) bool { return day.Weekday() != days[0].Weekday() })
}

// isConsecutive reports whether most of the sorted days are next to another one.
func isConsecutive(days []time.Time) bool {
	n := 0
	for i, day := range days {
		if i > 0 && day.Sub(days[i-1]) == 24*time.Hour || i+1 < len(days) && days[i+1].Sub(day) == 24*time.Hour {
			n++
		}
	}
	return 2*n > len(days)
}
