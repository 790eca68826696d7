package sheet

import (
	"regexp"
	"strings"
)

// EscapeFormula inserts an apostrophe wherever a spreadsheet could find the start of a formula in text,
// which visitors may control.
func EscapeFormula(text string) string {
	if strings.ContainsAny(text, ";\t\r\n") {
		text = innerFormula.ReplaceAllString(text, "$1'$2")
	}
	if text != "" && strings.ContainsRune("=+-@\t\r", rune(text[0])) {
		return "'" + text
	}
	return text
}

// innerFormula matches a formula within a cell. A spreadsheet whose list separator isn't the comma starts a
// new cell there, even if the text is in quotes.
var innerFormula = regexp.MustCompile(`([;\t\r\n])([ "]*[-=+@])`)
