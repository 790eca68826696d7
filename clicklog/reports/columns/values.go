package columns

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"turnout/clicklog/click"
	"turnout/clicklog/dimension"
)

// A Value is a click's value in one column.
type Value struct{ Column, Text string }

// ValuesOf returns the values that a [Builder] stores for the click with origin o, apart from empty
// values and the cost. parameters lists the additional query parameters to include; see
// [ParameterColumn].
func ValuesOf(o *click.Origin, parameters []string) []Value {
	values := make([]Value, 0, 12)
	add := func(column, text string) {
		if text != "" {
			values = append(values, Value{column, storedText(text)})
		}
	}
	add(dimension.Country.Name(), o.Country)
	add(dimension.Device.Name(), o.Device)
	add(dimension.OS.Name(), o.OS)
	add(dimension.Browser.Name(), o.Browser)
	add(dimension.Language.Name(), string(o.Language))
	if len(o.Referrer) > 0 {
		add(dimension.Referrer.Name(), string(referrerHost(o.Referrer)))
	}
	if o.Variant >= 0 {
		add(dimension.Variant.Name(), strconv.Itoa(o.Variant))
	}
	ParametersOf(o.Query, add)
	for _, name := range parameters {
		column := ParameterColumn(name)
		if !strings.HasPrefix(column, trackedPrefix) {
			continue
		}
		for pair := range bytes.SplitSeq(o.Query, []byte("&")) {
			if key, text, _ := bytes.Cut(pair, []byte("=")); strings.EqualFold(string(trimAmp(key)), name) {
				add(column, string(unescape(text)))
				break
			}
		}
	}
	return values
}

// storedText truncates text to maxValueBytes and replaces invalid UTF-8.
func storedText(text string) string {
	if len(text) <= maxValueBytes && utf8.ValidString(text) {
		return text
	}
	return strings.ToValidUTF8(text[:min(len(text), maxValueBytes)], "\ufffd")
}

// Values returns a row's values in the named columns, apart from empty values.
func (p *Part) Values(row int, names []string) (values []Value, err error) {
	var id [1]uint32
	for _, name := range names {
		c, err := p.Column(name)
		if err != nil {
			return nil, err
		}
		c.Fill(id[:], row)
		if c.Values[id[0]] != "" {
			values = append(values, Value{name, strings.Clone(c.Values[id[0]])})
		}
	}
	return values, nil
}

// Number returns a row's value in one of the columns [Links], [Slots] and [Codes].
func (p *Part) Number(row int, name string) (uint64, error) {
	c, err := p.Column(name)
	if err != nil {
		return 0, err
	}
	var id [1]uint32
	c.Fill(id[:], row)
	return c.Numbers[id[0]], nil
}

// HasParameters reports whether values includes every parameter in wanted. A missing value is empty.
func HasParameters(values []Value, wanted map[string]string) bool {
	for name, text := range wanted {
		column, got := ParameterColumn(name), ""
		if i := slices.IndexFunc(values, func(v Value) bool { return v.Column == column }); i >= 0 {
			got = values[i].Text
		}
		if got != text {
			return false
		}
	}
	return true
}
