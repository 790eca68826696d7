package sheet_test

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"turnout/internal/money"
	"turnout/internal/sheet"
	"turnout/internal/sheet/sheettest"
	"turnout/internal/textfile"
)

const sheetPart = "xl/worksheets/sheet1.xml"

func firstRow([]string) (int, bool) { return 0, true }

// readTexts returns the text of each cell below the header row.
func readTexts(file string) (texts []string, err error) {
	table, err := sheet.Open(sheettest.Source(file), firstRow)
	if err != nil {
		return nil, err
	}
	defer table.Close()
	for {
		row, err := table.Next()
		if errors.Is(err, io.EOF) {
			return texts, nil
		}
		if err != nil {
			return texts, err
		}
		for _, cell := range row.Cells {
			texts = append(texts, cell.Text)
		}
	}
}

func TestAmounts(t *testing.T) {
	for text, want := range map[string]string{
		"12.50": "12.50", "12,5": "12.5", ".5": "0.5", "1.234,56": "1234.56", "1,234,567": "1234567", "1\u202f234,5": "1234.5", "1'234.50": "1234.50",
		"12,34,567.00": "1234567.00", "0,125": "0.125", "1.25e1": "12.5", "12.300000000000001": "12.3", "１２": "12",
		"-3": "-3", "\u22123,50": "-3.50", "3.50-": "-3.50", "($7.00)": "-7.00 USD", "-€7": "-7 EUR", "€-7": "-7 EUR",
		"CA$7.00": "7.00 CAD", "R$ 7,00": "7.00 BRL", "$7.00 AUD": "7.00 AUD", "12,- Kč": "12 CZK", "Rs.50": "50 INR", "7 eur": "7 EUR",
		"1,234": "ambiguous", "€7 USD": "invalid", "1,23,4": "invalid", "20.12.2026": "invalid", "7 apples": "invalid", "(7": "invalid", "1-2": "invalid",
		"1234567890123456789": "has more than 18 digits",
	} {
		a, ok := (&sheet.Cell{Text: text}).Amount()
		got := "invalid"
		if ok && a.Ambiguous != 0 {
			got = "ambiguous"
		} else if ok {
			value, err := a.Value(0)
			got = money.Format(value)
			if err != nil {
				got = err.Error()
			} else if a.Currencies != nil {
				got += " " + a.Currencies[0]
			}
		}
		if got != want {
			t.Errorf("%q is read as %s, want %s", text, got, want)
		}
	}
}

func TestDays(t *testing.T) {
	want := time.Date(2026, 3, 4, 0, 0, 0, 0, time.UTC)
	for _, text := range []string{
		"2026-03-04", "2026-3-4", "20260304", "46085", "4.3.26", "04/03/2026", "04-03-2026", "2026/3/4", "2026. 3. 4.", "2026年3月4日", "4-Mar-26",
		"Wed, Mar 4, 2026", "March 4th, 2026", "Mi., 4. März 2026", "4 de marzo de 2026", "2026-03-04T23:30:00-08:00", "2026-03-04 11:30 PM PST",
	} {
		if got, err := sheet.ParseDay(text, sheet.DayFirst); err != nil || !got.Equal(want) {
			t.Errorf("%q is read as %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"2026-02-30", "March 2026", "2026-03-04 - 2026-03-10", "Week of 2026-03-04", "1 2 2026", "2026-03-04 25:00", ""} {
		if got, err := sheet.ParseDay(text, sheet.DayFirst); err == nil {
			t.Errorf("%q is read as %v, want an error", text, got)
		}
	}
	if _, err := sheet.ParseDay("04/03/2026", sheet.DayFirst|sheet.MonthFirst); !errors.Is(err, sheet.ErrAmbiguousDate) {
		t.Errorf("with conflicting orders, got the error %v, want ErrAmbiguousDate", err)
	}
}

// oddSheet uses the parts of XML that spreadsheets rarely write.
const oddSheet = `<?xml version="1.0"?><!-- it's > all --><x:worksheet xmlns:x="urn:x"><x:sheetData>
<x:row><x:c t = 'str' note="a>b"><x:v>name</x:v></x:c></x:row>
<x:row><x:c t="inlineStr"><x:is><x:t>a&amp;b &#233;&#xE9;<![CDATA[<'>]]></x:t></x:is></x:c></x:row></x:sheetData></x:worksheet>`

func TestXMLSyntax(t *testing.T) {
	got, err := readTexts(sheettest.Workbook{Parts: map[string]string{sheetPart: oddSheet}}.String())
	if want := "a&b éé<'>"; err != nil || len(got) != 1 || got[0] != want {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}

// Any sheet is either read or refused as malformed.
func FuzzSheet(f *testing.F) {
	f.Add(oddSheet)
	f.Add(`<sheetData><row r="1"><c r="B1"><f t="shared" si="0">HYPERLINK(A1&amp;"x")</f></c></row><row><c r="B2"><f si="0"/><v>1</v></c></row></sheetData>` +
		`<mergeCell ref="B1:C9"/><hyperlink ref="A1:D3" id="x" location="y"/>`)
	f.Fuzz(func(t *testing.T, part string) {
		_, err := readTexts(sheettest.Workbook{Parts: map[string]string{sheetPart: part}}.String())
		if _, ok := errors.AsType[*textfile.FormatError](err); err != nil && !ok {
			t.Errorf("got the error %v, want a FormatError", err)
		}
	})
}

// Shared strings beyond the first megabytes are read from disk.
func TestManySharedStrings(t *testing.T) {
	w := sheettest.Workbook{Rows: [][]sheettest.Cell{sheettest.Texts("name")}}
	text := func(i int) string { return fmt.Sprint(i, "/", strings.Repeat("x", i%7*1000)) }
	const rows = 1000
	for i := range rows {
		w.Rows = append(w.Rows, sheettest.Texts(text(i)))
	}
	got, err := readTexts(w.String())
	if err != nil || len(got) != rows {
		t.Fatalf("got %d rows and %v, want %d", len(got), err, rows)
	}
	for i := range got {
		if got[i] != text(i) {
			t.Fatalf("row %d has %.20q", i, got[i])
		}
	}
}

// A file beyond the limits is refused before any row is returned.
func TestLimits(t *testing.T) {
	workbook := func(parts ...string) string {
		w := sheettest.Workbook{Parts: map[string]string{}}
		for i := 0; i < len(parts); i += 2 {
			w.Parts[parts[i]] = parts[i+1]
		}
		return w.String()
	}
	sheetOf := func(row string, n int) string { return "<sheetData>" + strings.Repeat(row, n) + "</sheetData>" }
	for name, tt := range map[string]struct{ file, want string }{
		"equal rows":    {"a,b\n" + strings.Repeat("1,2\n", 4_000_000), "more than 2000000 rows"},
		"a wide table":  {strings.Repeat("a,", 4000) + strings.Repeat("\n1", 20_000), "more than 50000000 cells"},
		"distant cells": {workbook(sheetPart, sheetOf(`<row><c r="EZZ1"><v>1</v></c></row>`, 20_000)), "more than 50000000 cells"},
		"one long shared string": {
			workbook("xl/sharedStrings.xml", "<sst><si><t>"+strings.Repeat("x", 200<<10)+"</t></si></sst>", sheetPart, sheetOf(`<row><c t="s"><v>0</v></c></row>`, 20_000)),
			"unpacks to far more than a table would",
		},
	} {
		texts, err := readTexts(tt.file)
		if _, ok := errors.AsType[*textfile.FormatError](err); !ok || !strings.Contains(err.Error(), tt.want) || len(texts) > 0 {
			t.Errorf("%s: got %d cells and %v, want %q", name, len(texts), err, tt.want)
		}
	}
}
