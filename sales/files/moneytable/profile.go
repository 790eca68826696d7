package moneytable

import (
	"errors"
	"hash/maphash"
	"io"
	"slices"
	"strconv"
	"strings"

	"turnout/internal/sheet"
	"turnout/internal/textfile"
)

// A Profile summarizes the values of a column in bounded space. It ignores empty cells, the labels
// of total rows, and notes such as a copyright line.
type Profile struct {
	Count int // number of values
	// Values holds the first MaxValues distinct values in order, shortened to maxValueLen bytes.
	Values []string
	// Repeats is the number of times that one of Values occurred again.
	Repeats int
	// Order holds the orders of day and month that the column's dates imply.
	Order sheet.DateOrder

	seen map[string]bool // the elements of Values
	hash uint64          // of all values and their lines

	// These fields count the kinds of the first sampleSize values.
	sampled, dates, numbers, percentages int

	// These fields describe the values that are numbers.
	nonZero, fractional bool
	sumWithPoint        float64  // of the absolute values in the sample, if the decimal mark is a point
	sumWithComma        float64  // the same if it is a comma
	hasDecimals         bool     // a value has a fraction that can't be a group of thousands
	point, comma        bool     // a value implies that decimal mark
	plain               bool     // a value has no mark
	signs               []string // the currencies that fit all currency signs; nil if there is no sign
	mixedSigns          bool     // no currency fits all signs
}

// MaxValues is the maximum number of distinct values that a Profile keeps.
const MaxValues = 64

const (
	maxValueLen = 100
	// sampleSize is the number of values after which a column's kind is settled. Parsing the rest
	// as another kind would only waste time.
	sampleSize = 200
)

var profileSeed = maphash.MakeSeed()

// profile reads the whole table and fills in the profile of each column.
func (t *Table) profile() error {
	for {
		row, err := t.sheet.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if row.Err != nil {
			continue
		}
		isNote := len(row.Cells) > 1 && countValues(row.Cells) == 1
		for i := range row.Cells {
			cell, c := &row.Cells[i], t.Columns[i]
			if isNote && len(t.footnotes) < sheet.MaxTitleRows && len(cell.Text) <= maxNameLen && strings.Contains(cell.Text, " ") && !startsAmount(cell.Text) {
				t.footnotes = append(t.footnotes, strings.Clone(cell.Text))
			}
			if cell.IsEmpty() || cell.Err != nil || isNote && (c.fields == nil || strings.Contains(cell.Text, " ")) {
				continue
			}
			// Testing every value for a label would be slow, and a long column has enough other values.
			if len(c.Values) == MaxValues || c.seen[cell.Text] || !t.isTotalLabel(cell.Text) {
				c.add(cell, row.Line, slices.Contains(c.fields, t.spec.Amount))
			}
		}
	}
}

func countValues(cells []sheet.Cell) int {
	n := 0
	for i := range cells {
		if !cells[i].IsEmpty() {
			n++
		}
	}
	return n
}

// add adds a value to p. If isAmount is set, the value is parsed as a number whatever the kind of
// the others.
func (p *Profile) add(cell *sheet.Cell, line int, isAmount bool) {
	p.Count++
	p.hash = (p.hash ^ maphash.String(profileSeed, cell.Text) + uint64(line)) * 0x9e3779b97f4a7c15
	value := cell.Text
	if len(value) > maxValueLen {
		value = strings.ToValidUTF8(value[:maxValueLen], "")
	}
	repeated := p.seen[value]
	if repeated {
		p.Repeats++
	} else if len(p.Values) < MaxValues {
		if p.seen == nil {
			p.seen = map[string]bool{}
		}
		value = strings.Clone(value)
		p.seen[value], p.Values = true, append(p.Values, value)
	}
	sampling := p.sampled < sampleSize
	if sampling || isAmount || p.numbers > 0 {
		p.addNumber(cell, sampling)
	}
	if sampling {
		p.sampled++
		if isDate(cell) {
			p.dates++
		}
	}
	if p.dates > 0 && !repeated && strings.ContainsAny(value[:min(len(value), 3)], "/-") || sampling {
		p.Order |= sheet.OrderOf(value)
	}
}

func (p *Profile) addNumber(cell *sheet.Cell, sampling bool) {
	a, ok := cell.Amount()
	if !ok {
		return
	}
	if sampling && a.Percent {
		p.percentages++
	} else if sampling {
		withPoint, _ := a.Value('.') // zero if it is too long
		withComma, _ := a.Value(',')
		p.numbers++
		p.sumWithPoint += withPoint.Abs().InexactFloat64()
		p.sumWithComma += withComma.Abs().InexactFloat64()
	}
	p.point, p.comma = p.point || a.Decimal == '.', p.comma || a.Decimal == ','
	p.hasDecimals = p.hasDecimals || a.HasFraction() && a.Ambiguous == 0
	p.plain = p.plain || !a.HasFraction() && !a.IsZero()
	p.nonZero, p.fractional = p.nonZero || !a.IsZero(), p.fractional || a.HasFraction()
	if a.Currencies != nil && !p.mixedSigns {
		p.signs = sheet.CommonCurrencies(p.signs, a.Currencies)
		p.mixedSigns = p.signs == nil
	}
}

// isDate reports whether cell is clearly a date. Numbers that could be serial dates or Unix times
// don't count.
func isDate(cell *sheet.Cell) bool {
	if cell.Type != sheet.TextCell || strings.Trim(cell.Text, "0123456789") == "" && len(cell.Text) != len("20261224") {
		return cell.Type == sheet.TimeCell
	}
	if _, isNumber := cell.Amount(); isNumber && strings.ContainsAny(cell.Text, ".,") {
		return false
	}
	_, err := sheet.ParseDay(cell.Text, sheet.DayFirst)
	return err == nil
}

// HasDates reports whether most values are dates.
func (p *Profile) HasDates() bool { return 2*p.dates > p.sampled }

// HasNumbers reports whether at least half of the values are numbers other than percentages.
func (p *Profile) HasNumbers() bool { return p.numbers > 0 && 2*p.numbers >= p.sampled }

// HasAmounts reports whether the values are numbers that have decimals or a currency sign.
func (p *Profile) HasAmounts() bool {
	return p.HasNumbers() && (p.fractional || p.signs != nil || p.mixedSigns)
}

// mean returns the typical size of the numbers, for a comparison with those of other. A number such
// as 1,234 has thousands, unless the values of p, or else of other, show that its mark is the decimal mark.
func (p *Profile) mean(other *Profile) float64 {
	point, comma := p.point, p.comma
	if !point && !comma {
		point, comma = other.point, other.comma
	}
	sum := max(p.sumWithPoint, p.sumWithComma)
	if point && !comma {
		sum = p.sumWithPoint
	} else if comma && !point {
		sum = p.sumWithComma
	}
	return sum / float64(max(p.numbers, 1))
}

// Most reports whether more than half of the distinct values satisfy f.
func (p *Profile) Most(f func(value string) bool) bool {
	n := 0
	for _, value := range p.Values {
		if f(value) {
			n++
		}
	}
	return 2*n > len(p.Values)
}

// Examples returns the first values, quoted for a message.
func (p *Profile) Examples() string {
	var quoted []string
	for _, value := range p.Values[:min(len(p.Values), 2)] {
		quoted = append(quoted, strconv.Quote(textfile.Clip(value)))
	}
	return strings.Join(quoted, " and ")
}
