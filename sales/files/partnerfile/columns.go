package partnerfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"turnout/api"
	"turnout/internal/advice"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
	"turnout/sales/files/moneytable"
)

// columnNames lists the usual names of each field's column, best first.
var columnNames = map[string]sheet.Words{
	"name":       sheet.NewWords("partner,partner name,influencer,influencer name,name,creator,creator name,affiliate,affiliate name,full name,display name,handle,username,nom,nombre"),
	"coupon":     sheet.NewWords("coupon,coupons,coupon code,discount code,promo code,promotion code,voucher,voucher code,code,gutschein,gutscheincode,rabattcode,code promo,cupón"),
	"commission": sheet.NewWords("commission,commission rate,commission percent,rate,provision,comisión"),
	"target":     sheet.NewWords("destination url,destination,target,target url,landing page,landing page url,product url,long url,url,link,ziel,ziel url"),
	"slug":       sheet.NewWords("slug,short link,keyword,alias"),
	"email":      sheet.NewWords("email,email address,mail,contact email,courriel,correo"),
	"hold_days":  sheet.NewWords("hold days,holding period,holding period days"),
	"note":       sheet.NewWords("note,notes,comment,comments,remarks,notiz,bemerkung,notas"),

	"paypal":         sheet.NewWords("paypal,paypal email,paypal email address,paypal address,paypal account,paypal konto,paypal adresse"),
	"wise":           sheet.NewWords("wise,wise email,wise email address,wise address,wise account,transferwise"),
	"payout_method":  sheet.NewWords("payout method,payment method,zahlungsart"),
	"payout_details": sheet.NewWords("payout details,payment details,payout email,payment email,payment info,bank details,bank account,iban,bankverbindung"),
	"account_holder": sheet.NewWords("account holder,account holder name,beneficiary,payee,kontoinhaber"),
}

// firstNames and lastNames are the names of the columns that together replace one for the whole name.
var (
	firstNames = sheet.NewWords("first name,given name,forename,vorname,prénom")
	lastNames  = sheet.NewWords("last name,family name,surname,nachname,nom de famille,apellido,apellidos")
)

// maxFile is the maximum size of a file in bytes.
const maxFile = 8 << 20

// A table is a table of partners whose columns are known.
type table struct {
	*sheet.Table
	columns  map[string]int       // index of each field's column
	lastName int                  // index of a column that continues the name, or -1
	values   map[int][]sheet.Cell // the first values of each column
	leftOut  []string             // describes the unusable values in the current row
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
	t := &table{lastName: -1, values: map[int][]sheet.Cell{}}
	t.Table, err = sheet.Open(sheet.Source{Body: bytes.NewReader(file), Spool: src.Spool}, func(names []string) (int, bool) {
		columns := findColumns(names, o, nil)
		_, hasName := columns["name"]
		return len(columns), hasName && (len(columns) > 1 || len(names) == 1)
	})
	if err != nil {
		return nil, err
	}
	var guesses map[string]int
	if t.Unnamed {
		for i := range t.Names {
			t.Names[i] = fmt.Sprint("Column ", i+1)
		}
		guesses = guessColumns(t.Preview()[0], len(t.Names))
	}
	t.columns = findColumns(t.Names, o, guesses)
	if i, found := t.columns["name"]; found && firstNames.Has(sheet.Fold(t.Names[i])) {
		t.lastName = slices.IndexFunc(t.Names, func(name string) bool { return lastNames.Has(sheet.Fold(name)) && o.Columns["name"] == "" })
	}
	if problem := t.missingColumn(o); problem != nil {
		return nil, errors.Join(textfile.NewFormatError(t.Line, problem).WithHeader(t.Names), t.Close())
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
		if i := moneytable.FindColumn(names, name); i >= 0 {
			columns[field], used[i] = i, true
		}
	}
	for _, name := range o.SkipColumns {
		used[moneytable.FindColumn(names, name)] = true
	}
	titles := make([]string, len(names))
	for i, name := range names {
		title, _ := moneytable.CutCurrency(name)
		titles[i] = sheet.Fold(title)
	}
	for field, words := range columnNames {
		best := len(words) + 1
		for i, title := range titles {
			rank, known := words[title]
			if field == "name" && firstNames.Has(title) {
				rank, known = len(words), true
			}
			if guess, guessed := guesses[field]; guessed && guess == i {
				rank, known = -1, true
			}
			if known && rank < best && o.Columns[field] == "" && !used[i] {
				columns[field], best = i, rank
			}
		}
	}
	return columns
}

// guessColumns returns the fields of the cells in a row of data, or nil if the row has too little to go by.
// The first text is taken for the name, and the second for the coupon. A text with an @ after its first
// character is an email address if it follows the name.
func guessColumns(row *sheet.Record, width int) map[string]int {
	guesses, texts := map[string]int{}, []string{"name", "coupon"}
	for i := range min(row.Len(), width) {
		cell := row.Cell(i)
		text := cell.Text
		amount, isAmount := cell.Amount()
		switch {
		case len(texts) < 2 && strings.Index(text, "@") > 0 && !sheet.IsAddress(text): // A handle such as @mia is not an address.
			guesses["email"] = i
		case strings.Contains(text, "://") || len(texts) < 2 && (sheet.IsAddress(text) || cell.HasHyperlink()):
			guesses["target"] = i
		case isAmount && (amount.Percent || amount.Currencies != nil && len(texts) == 0 || amount.Currencies != nil && amount.HasFraction()):
			guesses["commission"] = i // A coupon such as TOP10 could be read as an amount.
		case isAmount && amount.Currencies == nil && len(texts) == 2: // the number of the row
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
	fields[t.lastName] = "name"
	for i, name := range t.Names {
		if name != "" {
			described.AddColumn(name, fields[i])
		}
	}
	return described
}
