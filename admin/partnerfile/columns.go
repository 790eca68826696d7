package partnerfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"turnout/admin/api"
	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/sheet"
	"turnout/internal/advice"
)

// columnNames lists the usual names of each field's column, best first.
var columnNames = map[string]sheet.Words{
	"name":       sheet.NewWords("partner,partner name,influencer,influencer name,name,creator,creator name,affiliate,affiliate name,full name,handle,username,nom,nombre"),
	"coupon":     sheet.NewWords("coupon,coupons,coupon code,discount code,promo code,promotion code,voucher,voucher code,code,gutschein,gutscheincode,rabattcode,code promo,cupón"),
	"commission": sheet.NewWords("commission,commission rate,commission percent,rate,provision,comisión"),
	"target":     sheet.NewWords("destination url,destination,target,target url,landing page,landing page url,product url,long url,url,link,ziel,ziel url"),
	"slug":       sheet.NewWords("slug,short link,keyword,alias"),
	"email":      sheet.NewWords("email,email address,mail,contact email,courriel,correo"),
	"hold_days":  sheet.NewWords("hold days,holding period,holding period days"),
}

// maxFile is the maximum size of a file in bytes.
const maxFile = 8 << 20

// A table is a table of partners whose columns are known.
type table struct {
	*sheet.Table
	columns    map[string]int // index of each field's column
	addedLines int            // 1 if a header row was added in front of the file, otherwise 0
}

// openTable opens a file and finds its columns. Pasted rows often lack a header row. Their columns are
// then named "Column 1" and so on, and recognized by the values in them.
func openTable(src sheet.Source, o *Options) (*table, error) {
	for field := range o.Columns {
		if columnNames[field] == nil {
			return nil, api.NewProblem(api.KindBadParameter, "column: %q is not one of %s", api.Clip(field), api.OneOf(slices.Sorted(maps.Keys(columnNames)))).At("column", field)
		}
	}
	file, err := io.ReadAll(io.LimitReader(src.Body, maxFile+1))
	if err != nil {
		return nil, err
	}
	if len(file) > maxFile {
		return nil, api.NewProblem(api.KindTooLarge, "the file is larger than 8 MiB; remove other sheets and pictures from it")
	}
	t := &table{}
	open := func(file []byte) (err error) {
		t.Table, err = sheet.Open(sheet.Source{Body: bytes.NewReader(file), Spool: src.Spool}, func(names []string) (int, bool) {
			columns := findColumns(names, o, nil)
			_, hasName := columns["name"]
			return len(columns), hasName && (len(columns) > 1 || len(names) == 1) || t.addedLines > 0
		})
		return err
	}
	if err := open(file); err != nil {
		return nil, err
	}
	guesses := guessColumns(t.Names)
	if guesses != nil && t.Separator() != 0 && utf8.Valid(file) {
		header := make([]string, len(t.Names))
		for i := range header {
			header[i] = fmt.Sprint("Column ", i+1)
		}
		file, t.addedLines = slices.Concat([]byte(strings.Join(header, string(t.Separator()))+"\n"), bytes.TrimPrefix(file, []byte("\uFEFF"))), 1
		if err := t.Close(); err != nil {
			return nil, err
		}
		if err := open(file); err != nil {
			return nil, err
		}
	} else if guesses != nil {
		return nil, errors.Join(&entry.FormatError{Line: t.Line, Problem: "the columns have no names; add a first row such as Name, Coupon, Commission, URL"}, t.Close())
	}
	t.columns = findColumns(t.Names, o, guesses)
	if problem := t.missingColumn(o); problem != nil {
		return nil, errors.Join(entry.NewFormatError(t.Line, problem).WithHeader(t.Names), t.Close())
	}
	return t, nil
}

func (t *table) missingColumn(o *Options) error {
	for field, name := range o.Columns {
		if _, found := t.columns[field]; !found {
			return fmt.Errorf("there is no column %q for the %s", api.Clip(name), field)
		}
	}
	if _, found := t.columns["name"]; !found {
		return advice.Newf("no column has the partners' names").InText("; choose it with column=name=NAME").WithCode(advice.MissingColumn).Offer(advice.Column("name", ""))
	}
	return nil
}

// findColumns returns the index of each field's column. The options take precedence over the guesses,
// and those over the usual names.
func findColumns(names []string, o *Options, guesses map[string]int) map[string]int {
	columns, used := map[string]int{}, map[int]bool{}
	for field, name := range o.Columns {
		if i := slices.IndexFunc(names, func(other string) bool { return strings.EqualFold(other, strings.TrimSpace(name)) }); i >= 0 {
			columns[field], used[i] = i, true
		}
	}
	for field, words := range columnNames {
		best := len(words)
		for i, name := range names {
			rank, known := words[sheet.Fold(name)]
			if guess, guessed := guesses[field]; guessed && guess == i {
				rank, known = -1, true
			}
			if known && rank < best && o.Columns[field] == "" && !used[i] && !slices.Contains(o.SkipColumns, name) {
				columns[field], best = i, rank
			}
		}
	}
	return columns
}

// guessColumns returns the fields of the cells in a row of data, or nil if the row may be a header row.
// The first text is taken for the name, and the second for the coupon. A text with an @ after its first
// character is an email address if it follows the name.
func guessColumns(cells []string) map[string]int {
	guesses, texts := map[string]int{}, []string{"name", "coupon"}
	for i, text := range cells {
		amount, isAmount := (&sheet.Cell{Text: text}).Amount()
		switch {
		case strings.Contains(text, "://"):
			guesses["target"] = i
		case len(texts) < 2 && strings.Index(text, "@") > 0: // A handle such as @mia is not an address.
			guesses["email"] = i
		case isAmount && (amount.Percent || amount.Currencies != nil && len(texts) == 0 || amount.Currencies != nil && amount.HasFraction()):
			guesses["commission"] = i // A coupon such as TOP10 could be read as an amount.
		case len(texts) > 0:
			guesses[texts[0]], texts = i, texts[1:]
		}
	}
	_, hasTarget := guesses["target"]
	if _, hasRate := guesses["commission"]; !hasTarget && !hasRate {
		return nil
	}
	return guesses
}

func (t *table) describeColumns() (described api.TableColumns) {
	fields := map[int]string{}
	for field, i := range t.columns {
		fields[i] = field
	}
	for i, name := range t.Names {
		if name != "" {
			described.AddColumn(name, fields[i])
		}
	}
	return described
}
