package sheet

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"turnout/internal/iso4217"
)

// A numberFormat describes how a workbook displays a number.
type numberFormat struct {
	date, percent bool
	decimals      int      // minimum number of digits after the decimal point
	currencies    []string // the currencies that the format's sign can stand for
	// template is set for the format of a code, such as 000 or "A-"0000. It holds the literal text,
	// with a NUL for each digit.
	template string
}

// builtinFormats holds the predefined formats that matter. Workbooks refer to them by number. The
// predefined currency formats show the currency of the reader's computer, so they specify none.
var builtinFormats = func() map[int]*numberFormat {
	formats := map[int]*numberFormat{}
	for _, ids := range [][2]int{{14, 22}, {27, 36}, {45, 47}, {50, 58}} {
		for id := ids[0]; id <= ids[1]; id++ {
			formats[id] = &numberFormat{date: true}
		}
	}
	for _, id := range []int{2, 4, 7, 8, 39, 40, 43, 44} {
		formats[id] = &numberFormat{decimals: 2}
	}
	formats[9], formats[10] = &numberFormat{percent: true}, &numberFormat{percent: true}
	return formats
}()

// Custom formats beyond these limits are ignored. Excel allows about 250 formats of 255 characters.
const (
	maxFormats   = 4096
	maxFormatLen = 1 << 10 // in bytes
)

// readStyles records the number format of each cell style. Dates are stored as plain numbers, so
// only the style identifies them.
func (x *xlsxReader) readStyles() error {
	custom := map[int]*numberFormat{}
	section, parsed := "", 0
	return x.eachElement("xl/styles.xml", func(s *xmlScanner) error {
		switch {
		case s.is("numFmts"), s.is("cellXfs"), s.is("cellStyleXfs"), s.is("cellStyles"), s.is("dxfs"):
			section = string(s.name)
		case s.is("numFmt") && section != "dxfs" && parsed < maxFormats:
			parsed++
			if code := s.attribute("formatCode"); len(code) <= maxFormatLen {
				custom[atoi([]byte(s.attribute("numFmtId")))] = parseNumberFormat(code)
			}
		case s.is("xf") && section == "cellXfs" && len(x.formats) < maxStyles:
			id := atoi([]byte(s.attribute("numFmtId")))
			format, ok := custom[id]
			if !ok {
				format = builtinFormats[id]
			}
			x.formats = append(x.formats, format)
		}
		return nil
	})
}

// formatToken matches one element of a format code: quoted text, a bracketed color, condition or
// currency, an escaped or padding character, or any other character.
var formatToken = regexp.MustCompile(`(?s)"[^"]*"|\[[^\]]*\]|[\\_*].|(?i:general)|.`)

// currencyOfLocale maps the Windows locale IDs in formats such as [$$-1009] to currencies, for the
// signs that several currencies share.
var currencyOfLocale = map[uint64]string{
	0x409: "USD", 0x1009: "CAD", 0xc0c: "CAD", 0xc09: "AUD", 0x1409: "NZD", 0x1004: "SGD", 0x4809: "SGD", 0x80a: "MXN",
	0x2c0a: "ARS", 0x340a: "CLP", 0x240a: "COP", 0x411: "JPY", 0x804: "CNY", 0x41d: "SEK", 0x414: "NOK", 0x406: "DKK", 0x40f: "ISK",
}

// parseNumberFormat parses the first section of a format code, which applies to positive numbers.
func parseNumberFormat(code string) *numberFormat {
	f := &numberFormat{}
	var template, literal strings.Builder
	localCurrency := ""
	hasDigits := false
	hasPoint := false
	isQuantity := false
	for _, token := range formatToken.FindAllString(code, -1) {
		text := ""
		switch c := token[0]; {
		case c == ';':
		case c == '_' || c == '*' || strings.EqualFold(token, "general"):
			continue
		case c == '[':
			if sign, ok := strings.CutPrefix(strings.TrimSuffix(token, "]"), "[$"); ok {
				sign, locale, _ := strings.Cut(sign, "-")
				id, _ := strconv.ParseUint(locale, 16, 32)
				literal.WriteString(sign)
				localCurrency = currencyOfLocale[id]
			}
			continue
		case c == '0' || c == '#' || c == '?':
			hasDigits = true
			if c == '0' && hasPoint {
				f.decimals++
			} else if c == '0' {
				template.WriteByte(0)
			}
			continue
		case c == '.' || c == ',' || c == '%' || c == '@':
			isQuantity = true
			hasPoint = hasPoint || c == '.'
			f.percent = f.percent || c == '%'
			continue
		case c == '"':
			text = strings.Trim(token, `"`)
		case c == '\\':
			text = token[1:]
		default:
			text = token
			f.date = f.date || !hasDigits && strings.ContainsAny(token, "ymdhsYMDHS")
		}
		if token == ";" {
			break
		}
		template.WriteString(text)
		literal.WriteString(text)
	}
	f.currencies = iso4217.OfSign(strings.Trim(literal.String(), " \u00a0()+-"))
	if len(f.currencies) > 1 && slices.Contains(f.currencies, localCurrency) {
		f.currencies = []string{localCurrency}
	}
	if f.currencies != nil && hasDigits {
		f.date = false // the letters are an unquoted currency code
	}
	if !f.date && !isQuantity && f.currencies == nil && strings.Contains(template.String(), "\x00") {
		f.template = template.String()
	}
	return f
}

// display returns the decimal number as f displays it, but without thousands separators, currency
// signs and rounding.
func (f *numberFormat) display(number string) string {
	if f.template == "" || strings.Trim(number, "0123456789") != "" {
		return f.pad(number)
	}
	slots := strings.Count(f.template, "\x00")
	digits := strings.Repeat("0", max(slots-len(number), 0)) + number
	var b strings.Builder
	for _, c := range []byte(f.template) {
		if c != 0 {
			b.WriteByte(c)
			continue
		}
		slots--
		n := len(digits) - slots // the first slot takes any excess digits
		b.WriteString(digits[:n])
		digits = digits[n:]
	}
	return b.String()
}

// pad appends zeros to a decimal number until it has as many decimals as f displays.
func (f *numberFormat) pad(number string) string {
	whole, fraction, _ := strings.Cut(number, ".")
	if len(fraction) >= f.decimals || f.percent || strings.Contains(number, "E") {
		return number
	}
	return whole + "." + fraction + strings.Repeat("0", f.decimals-len(fraction))
}
