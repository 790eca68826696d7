package sheet

import (
	"bytes"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"turnout/internal/textfile"
)

// A linkFormula is a formula that calls HYPERLINK. Files store only the text that such a cell
// shows, so the address has to be taken from the formula.
type linkFormula struct {
	column int
	// operands are concatenated to form the address. They are nil if the formula is anything other
	// than a concatenation of strings and of cells in the same row.
	operands []operand
	showsURL bool // the call has no second argument, so the cell's value is the address
}

// An operand is a string, or a reference to a cell in the same row.
type operand struct {
	text   string
	column int // -1 for a string
}

var (
	hyperlinkCall = regexp.MustCompile(`(?i)^\s*HYPERLINK\(`)
	// formulaOperand matches a string or a cell reference, and the operator that follows it.
	formulaOperand = regexp.MustCompile(`^\s*(?:"((?:[^"]|"")*)"|\$?([A-Z]{1,3}\d+))\s*([&,;)])`)
	quotedString   = regexp.MustCompile(`"[^"]*"`)
)

// Limits on the HYPERLINK formulas that are evaluated.
const (
	maxSharedLinks = 4096 // formulas that are remembered for the cells that share them
	maxOperands    = 64
	maxFormulaLen  = 8192 // length in bytes; Excel's limit
)

// parseLinkFormula parses the formula of a cell in the given row and column. It returns nil if the
// formula doesn't call HYPERLINK.
func parseLinkFormula(formula string, row, column int) *linkFormula {
	if !strings.Contains(strings.ToUpper(formula), "HYPERLINK(") {
		return nil
	}
	f := &linkFormula{column: column}
	call := hyperlinkCall.FindString(formula)
	if call == "" || len(formula) > maxFormulaLen {
		return f
	}
	f.showsURL = hasOneArgument(formula)
	var operands []operand
	for rest := formula[len(call):]; ; {
		m := formulaOperand.FindStringSubmatch(rest)
		if m == nil || len(operands) == maxOperands {
			return f
		}
		o := operand{text: strings.ReplaceAll(m[1], `""`, `"`), column: -1}
		if m[2] != "" {
			var referencedRow int
			if o.column, referencedRow = parseReference([]byte(m[2])); referencedRow != row {
				return f
			}
		}
		operands, rest = append(operands, o), rest[len(m[0]):]
		if m[3] != "&" {
			f.operands = operands
			return f
		}
	}
}

// hasOneArgument reports whether the outermost call in formula has no second argument.
func hasOneArgument(formula string) bool {
	depth := 0
	for _, c := range quotedString.ReplaceAllString(formula, "") {
		switch {
		case c == '(':
			depth++
		case c == ')':
			depth--
		case depth == 1 && (c == ',' || c == ';'):
			return false
		}
	}
	return true
}

// evaluate returns the address of f for the row c, and reports whether it could be calculated.
func (f *linkFormula) evaluate(c *Record) (address string, ok bool) {
	var b strings.Builder
	for _, o := range f.operands {
		b.WriteString(o.text)
		if o.column >= 0 && o.column < c.Len() {
			if c.Cell(o.column).Err != nil {
				return "", false
			}
			b.WriteString(c.cell(o.column))
		}
		if b.Len() > textfile.MaxLine {
			return "", false
		}
	}
	return b.String(), f.operands != nil
}

// linkFormula returns the HYPERLINK formula of cell, or nil if it has none.
func (x *xlsxReader) linkFormula(cell *rawCell) *linkFormula {
	at := &x.cursor
	if !cell.hasFormula {
		return nil
	}
	if len(bytes.TrimSpace(cell.formula)) == 0 {
		f := at.sharedLinks[cell.sharedAs]
		if f == nil && len(at.sharedLinks) == maxSharedLinks || f != nil && f.column != cell.column {
			return &linkFormula{column: cell.column}
		}
		return f
	}
	f := parseLinkFormula(string(cell.formula), at.row, cell.column)
	if f != nil && atoi([]byte(cell.sharedAs)) >= 0 && len(at.sharedLinks) < maxSharedLinks {
		if at.sharedLinks == nil {
			at.sharedLinks = map[string]*linkFormula{}
		}
		at.sharedLinks[cell.sharedAs] = f
	}
	return f
}

// HasHyperlink reports whether c has a hyperlink, even one whose address is unknown.
func (c *Cell) HasHyperlink() bool { return c.url != "" || c.urlErr != nil }

// Address returns the URL in c. That is its hyperlink if it has one, because the text of such a
// cell is often a label or a shortened address.
//
// A spreadsheet keeps the hyperlink when the text of a cell is edited, so Address fails if the text
// is another complete URL.
func (c *Cell) Address() (string, error) {
	switch {
	case c.urlErr != nil:
		return "", c.urlErr
	case c.url == "":
		return c.Text, c.Err
	}
	target := textfile.Trim(c.url)
	if scheme, _, ok := strings.Cut(c.Text, "://"); ok && !strings.ContainsAny(scheme, " =") {
		text, linked := comparableURL(c.Text), comparableURL(target)
		shortened := strings.TrimRight(text, ".…")
		switch {
		case extends(text, linked):
			return c.Text, nil // has everything that the hyperlink has, and no percent-encoded braces
		case !extends(linked, text) && (shortened == text || !strings.HasPrefix(linked, shortened)):
			return "", fmt.Errorf("the cell shows %q, but its hyperlink leads to %q; remove the hyperlink, or show its address", textfile.Clip(c.Text), textfile.Clip(target))
		}
	}
	return encodedClickID.ReplaceAllLiteralString(target, "{click_id}"), nil
}

// encodedClickID matches the macro for the click ID as spreadsheets store it in a hyperlink.
var encodedClickID = regexp.MustCompile(`%7[Bb]click_id%7[Dd]`)

// comparableURL removes the differences that a spreadsheet introduces when it links a URL.
func comparableURL(s string) string {
	if unescaped, err := url.PathUnescape(s); err == nil {
		s = unescaped
	}
	if _, rest, ok := strings.Cut(s, "://"); ok {
		host, path, _ := strings.Cut(rest, "/")
		s = strings.TrimPrefix(strings.ToLower(host), "www.") + "/" + path
	}
	return strings.TrimSuffix(s, "/")
}

// extends reports whether the URL long equals short, or adds a path, parameters or a fragment.
func extends(long, short string) bool {
	rest, ok := strings.CutPrefix(long, short)
	return ok && (rest == "" || strings.IndexByte("/?&#", rest[0]) >= 0)
}
