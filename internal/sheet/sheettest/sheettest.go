// Package sheettest builds tables for tests.
package sheettest

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"html"
	"os"
	"slices"
	"strings"

	"turnout/internal/sheet"
	"turnout/internal/textfile"
)

// Source returns a source that reads file.
func Source(file string) sheet.Source {
	return sheet.Source{Body: strings.NewReader(file), Spool: Spool}
}

// Spool returns an unlinked temporary file.
func Spool() (textfile.Spool, error) {
	f, err := os.CreateTemp("", "spool-*")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// A Cell is a cell of a [Workbook]. The zero Cell is empty.
type Cell struct {
	Text      string
	Number    string // used if Text is empty
	Format    string // number format code
	Formula   string // stored with Text or Number as its value, if either is set
	Error     string // such as "#DIV/0!"
	Hyperlink string
}

// Texts returns a row of text cells.
func Texts(texts ...string) []Cell {
	row := make([]Cell, len(texts))
	for i, text := range texts {
		row[i].Text = text
	}
	return row
}

// A Workbook is a workbook with one sheet of at most 26 columns.
type Workbook struct {
	Rows   [][]Cell
	Merged []string // ranges such as "A2:A4"
	// Uncalculated asks the reader to calculate all formulas when it opens the workbook.
	Uncalculated bool
	// Parts adds or replaces entries of the zip archive.
	Parts map[string]string
}

// String returns the contents of the file.
func (w Workbook) String() string {
	var rows, texts, links, relationships, formats, styles, merged strings.Builder
	var codes []string
	numTexts := 0
	for y, row := range w.Rows {
		fmt.Fprintf(&rows, `<row r="%d">`, y+1)
		for x, c := range row {
			ref := fmt.Sprintf("%c%d", 'A'+x, y+1)
			if c.Format != "" && !slices.Contains(codes, c.Format) {
				codes = append(codes, c.Format)
				fmt.Fprintf(&formats, `<numFmt numFmtId="%d" formatCode="%s"/>`, 163+len(codes), html.EscapeString(c.Format))
				fmt.Fprintf(&styles, `<xf numFmtId="%d"/>`, 163+len(codes))
			}
			kind := "n"
			value := c.Number
			formula := ""
			switch {
			case c.Error != "":
				kind, value = "e", c.Error
			case c.Text != "" && c.Formula != "":
				kind, value = "str", c.Text
			case c.Text != "":
				fmt.Fprintf(&texts, "<si><t>%s</t></si>", html.EscapeString(c.Text))
				kind, value = "s", fmt.Sprint(numTexts)
				numTexts++
			}
			if c.Formula != "" {
				formula = "<f>" + html.EscapeString(c.Formula) + "</f>"
			}
			fmt.Fprintf(&rows, `<c r="%s" s="%d" t="%s">%s<v>%s</v></c>`, ref, slices.Index(codes, c.Format)+1, kind, formula, html.EscapeString(value))
			if c.Hyperlink != "" {
				address, fragment, _ := strings.Cut(c.Hyperlink, "#")
				fmt.Fprintf(&links, `<hyperlink ref="%s" r:id="link%[1]s" location="%s"/>`, ref, fragment)
				fmt.Fprintf(&relationships, `<Relationship Id="link%s" Target="%s" TargetMode="External"/>`, ref, html.EscapeString(address))
			}
		}
		rows.WriteString("</row>")
	}
	for _, ref := range w.Merged {
		fmt.Fprintf(&merged, `<mergeCell ref="%s"/>`, ref)
	}
	parts := map[string]string{
		"xl/workbook.xml":            fmt.Sprintf(`<workbook><sheets><sheet name="Sheet1" r:id="rId1"/></sheets><calcPr fullCalcOnLoad="%t"/></workbook>`, w.Uncalculated),
		"xl/_rels/workbook.xml.rels": `<Relationships><Relationship Id="rId1" Target="worksheets/sheet1.xml"/></Relationships>`,
		"xl/styles.xml":              fmt.Sprintf(`<styleSheet><numFmts>%s</numFmts><cellXfs><xf numFmtId="0"/>%s</cellXfs></styleSheet>`, &formats, &styles),
		"xl/sharedStrings.xml":       fmt.Sprintf("<sst>%s</sst>", &texts),
		"xl/worksheets/sheet1.xml": fmt.Sprintf("<worksheet><sheetData>%s</sheetData><mergeCells>%s</mergeCells><hyperlinks>%s</hyperlinks></worksheet>",
			&rows, &merged, &links),
		"xl/worksheets/_rels/sheet1.xml.rels": fmt.Sprintf("<Relationships>%s</Relationships>", &relationships),
	}
	for name, text := range w.Parts {
		parts[name] = text
	}
	var file bytes.Buffer
	archive := zip.NewWriter(&file)
	var errs []error
	for name, text := range parts {
		part, err := archive.Create(name)
		if err == nil {
			_, err = part.Write([]byte(text))
		}
		errs = append(errs, err)
	}
	if err := errors.Join(append(errs, archive.Close())...); err != nil {
		panic(err) // writing to memory can't fail
	}
	return file.String()
}
