package conversionfiles

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"turnout/internal/money"
	"turnout/internal/testwait"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/raftstore/state/history"
	"turnout/redirect"
	"turnout/sales/intake"
	"turnout/sales/salesapi"
	"turnout/sales/state/conversions"
	_ "turnout/sales/state/partners" // The ledger needs this module.
)

// A bookingTest books rows and postbacks for one click at a time in a real store.
type bookingTest struct {
	*raftstore.Store
	*conversions.Conversions
	t       *testing.T
	ctx     context.Context
	clicks  int
	clicked time.Time
	writes  int // number of calls to UpdateConversions
}

// openBookingTest opens a store. Unless withLedger is set, it behaves as during a rolling upgrade.
func openBookingTest(t *testing.T, withLedger bool) *bookingTest {
	t.Helper()
	store, err := raftstore.Open(raftstore.Options{Dir: t.TempDir(), NodeID: "a", Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	testwait.NoError(t, "the store has a leader", func() error { return store.Linearize(t.Context()) })
	if withLedger {
		if err := conversions.Of(store).StartLedger(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	ctx := raftstore.WithAuthor(t.Context(), history.Author{Name: "ann", How: history.Call})
	return &bookingTest{Store: store, Conversions: conversions.Of(store), t: t, ctx: ctx, clicked: time.Now().Add(-time.Hour)}
}

func (b *bookingTest) AwaitLedger(context.Context) (conversions.LedgerState, error) {
	return b.LedgerState(), nil
}

func (b *bookingTest) UpdateConversions(ctx context.Context, list []conversions.Update) ([]conversions.Result, error) {
	b.writes++
	return b.Conversions.UpdateConversions(ctx, list)
}

func (b *bookingTest) CatchUp() error { return nil }

func (b *bookingTest) Validate(p *redirect.Postback, _ *link.Conversions, _ intake.LinkCache) (*conversions.Conversion, error) {
	return &conversions.Conversion{ClickID: p.ClickID, Clicked: b.clicked, Currency: "USD", Reported: time.Now()}, nil
}

// click returns the ID of the current click.
func (b *bookingTest) click() string { return fmt.Sprintf("c%d", b.clicks) }

var rowSeed = maphash.MakeSeed()

// parse parses a row such as "A,7 #sku sale 2.50 EUR": the IDs, the item, the status, the payout and
// the currency, all of which are optional. A row that starts with "?" has no click ID, and "!" makes
// a row invalid. The ID "O" is known to be the order number. The current click is added to each ID, so that IDs are unique.
func (b *bookingTest) parse(text string) Sale {
	s := Sale{ClickID: b.click(), Hash: maphash.String(rowSeed, strings.TrimSpace(text))}
	for word := range strings.FieldsSeq(text) {
		amount, isAmount := money.ParseDecimal(word)
		_, statusErr := conversions.ParseStatus(word)
		switch {
		case word == "?":
			s.ClickID = ""
		case word == "!":
			s.Err = errors.New("bad row")
		case word[0] == '@': // a column that is not read
		case word[0] == '~': // a skipped column that looks like IDs
			s.SpareIDs = []SpareID{{"Ref", word[1:] + b.click()}}
		case word[0] == '#':
			s.Item = word
		case isAmount:
			s.Payout, s.HasPayout = amount, true
		case statusErr == nil:
			s.Status = word
		case word == "EUR" || word == "USD":
			s.Currency = word
		default:
			for id := range strings.SplitSeq(word, ",") {
				s.IDs = append(s.IDs, id+b.click())
				if id == "O" {
					s.Order = id + b.click()
				}
			}
		}
	}
	return s
}

// postback books a postback that is written like a row. A negative payout makes it a refund.
func (b *bookingTest) postback(text string) {
	b.t.Helper()
	s := b.parse(text)
	c := conversions.Conversion{
		ClickID: b.click(), Clicked: b.clicked, TxID: strings.Join(s.IDs, ""), Status: conversions.Sale,
		Payout: money.Amount(money.Format(s.Payout.Abs())), Currency: "EUR", Reported: time.Now(),
		Details: conversions.Details{Source: conversions.SourcePostback, Refund: s.Payout.IsNegative()},
	}
	if s.Status != "" {
		c.Status, _ = conversions.ParseStatus(s.Status)
	}
	if _, err := b.Convert(b.ctx, c); err != nil {
		b.t.Fatal(err)
	}
}

// file imports rows that are separated by semicolons.
func (b *bookingTest) file(rows string, o salesapi.ConversionTableOptions) (out salesapi.TableImportResult) {
	b.t.Helper()
	if err := NewImporter(b, b, b).book(b.ctx, func(yield func(Sale, error) bool) {
		for i, text := range strings.Split(rows, ";") {
			s := b.parse(text)
			s.Line = i + 2
			if !yield(s, nil) {
				return
			}
		}
	}, o, &out); err != nil {
		b.t.Fatal(err)
	}
	return out
}

func (b *bookingTest) undo(change string, o raftstore.UndoOptions) raftstore.UndoResult {
	b.t.Helper()
	id, _ := strconv.ParseUint(change, 10, 64)
	u, err := b.Undo(b.ctx, id, o)
	if err != nil {
		b.t.Fatal(err)
	}
	return u
}

// state describes the conversions of the current click.
func (b *bookingTest) state() string {
	b.t.Helper()
	list, err := b.StatesOfClick(b.click())
	if err != nil {
		b.t.Fatal(err)
	}
	var parts []string
	for _, s := range list {
		if !s.Withdrawn {
			parts = append(parts, strings.TrimSpace(fmt.Sprintf("%s %s %s %s", strings.TrimSuffix(s.TxID, b.click()), s.Status, s.Payout, s.Currency)))
		}
	}
	return strings.Join(parts, "; ")
}

// A scenario is a sequence of steps for one click. A step is a file, a postback that starts with
// ">", or "undo N" or "force N" for the import or undo in step N.
type scenario struct {
	steps []string
	want  string
	error string // part of the first error of the last file; empty if it has none
}

// run also checks that a dry run predicts each import, and that repeating it changes nothing.
func (b *bookingTest) run(scenarios map[string]scenario) {
	for name, test := range scenarios {
		b.clicks++
		changes := make([]string, len(test.steps))
		var last salesapi.TableImportResult
		for i, step := range test.steps {
			verb, arg, _ := strings.Cut(step, " ")
			switch verb {
			case ">":
				b.postback(arg)
			case "undo", "force":
				n, _ := strconv.Atoi(arg)
				predicted := b.undo(changes[n], raftstore.UndoOptions{Force: verb == "force", DryRun: true})
				if u := b.undo(changes[n], raftstore.UndoOptions{Force: verb == "force"}); u.Records != predicted.Records || u.RecordsSkipped != predicted.RecordsSkipped {
					b.t.Errorf("%s: step %d: the undo did %+v, and its dry run predicted %+v", name, i, u, predicted)
				}
				page, _ := b.Changes(raftstore.ChangeQuery{Limit: 1})
				changes[i] = strconv.FormatUint(page.Changes[0].ID, 10)
			default:
				predicted := b.file(step, salesapi.ConversionTableOptions{DryRun: true})
				last = b.file(step, salesapi.ConversionTableOptions{})
				changes[i], predicted.Change = last.Change, last.Change
				if diff := cmp.Diff(predicted, last); diff != "" {
					b.t.Errorf("%s: step %d (-dry run +import):\n%s", name, i, diff)
				}
				if n := last.Booked + last.Changed + last.Duplicates + last.Rejected; n != strings.Count(step, ";")+1 {
					b.t.Errorf("%s: step %d: %d rows were counted: %+v", name, i, n, last)
				}
				if again := b.file(step, salesapi.ConversionTableOptions{}); again.Booked+again.Changed > 0 || again.Rejected != last.Rejected {
					b.t.Errorf("%s: step %d: importing the file again gave %+v", name, i, again)
				}
			}
		}
		if got := b.state(); got != test.want {
			b.t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
		if errs := fmt.Sprint(last.Errors); (len(last.Errors) > 0) != (test.error != "") || !strings.Contains(errs, test.error) {
			b.t.Errorf("%s: the errors are %s, want %q", name, errs, test.error)
		}
	}
}

func steps(list ...string) []string { return list }

func TestMissingColumnsChangeNothing(t *testing.T) {
	openBookingTest(t, true).run(map[string]scenario{
		"no currency":                  {steps: steps("> A lead 5", "A sale 5"), want: "A sale 5 EUR"},
		"no status":                    {steps: steps("> A lead 5", "A 6"), want: "A lead 6 EUR"},
		"no status for a refusal":      {steps: steps("> A rejected 5", "A 5 EUR"), want: "A rejected 5 EUR"},
		"no payout":                    {steps: steps("> A lead 5", "A sale USD"), want: "A sale 5 EUR"},
		"a currency before the payout": {steps: steps("A lead EUR", "A sale 5"), want: "A sale 5 EUR"},
		"no click":                     {steps: steps("> A lead 5", "? A sale"), want: "A sale 5 EUR"},
		"no order number":              {steps: steps("> A lead 5", "sale 5"), want: "A sale 5 EUR"},
		"a new conversion":             {steps: steps("A 5"), want: "A sale 5 USD"},
		"an unknown order":             {steps: steps("? A 5"), error: "there is no conversion"},
		"one of two orders":            {steps: steps("> A 5", "> B 6", "rejected"), want: "A sale 5 EUR; B sale 6 EUR", error: "its click has other orders"},
	})
}

func TestRowsFindConversionsByAnyID(t *testing.T) {
	openBookingTest(t, true).run(map[string]scenario{
		"the preferred ID":             {steps: steps("> A 5", "A,x rejected 5"), want: "A rejected 5 EUR"},
		"another ID":                   {steps: steps("> x 5", "A,x rejected 5"), want: "x rejected 5 EUR"},
		"another ID without the click": {steps: steps("> x 5", "? A,x 6"), want: "x sale 6 EUR"},
		"an ID from an earlier file":   {steps: steps("> x 5", "A,x 5", "? A rejected"), want: "x rejected 5 EUR"},
		"the postback comes second":    {steps: steps("A,x lead 5 EUR", "> x 5"), want: "A sale 5 EUR"},
		"parts booked separately":      {steps: steps("> x 5", "A,x 5; A,y 2 EUR", "A,z 1 EUR"), want: "x sale 5 EUR; y sale 2 EUR; z sale 1 EUR"},
		"the total of separate parts":  {steps: steps("x,A 5; y,A 2", "A 7"), want: "x sale 5 USD; y sale 2 USD", error: "booked as several"},
		"another part or another ID":   {steps: steps("> x 5", "A,x 5", "A,y 5"), want: "x sale 5 EUR", error: "if it is the same sale"},
		"parts booked together":        {steps: steps("> A 7", "A,x 5; A,y 2"), want: "A sale 7 EUR"},
		"the order number is second":   {steps: steps("> A 7", "x,A 5; y,A 2"), want: "A sale 7 EUR"},
		"a correction with its own ID": {steps: steps("> x 5", "A,x 5; A,y -2"), want: "x sale 3 EUR"},
		"an ID for each row":           {steps: steps("x,A #1 4; y,A #2 2; z,A #2 -1"), want: "x sale 4 USD; y sale 1 USD"},
		"and a later correction":       {steps: steps("x,A #1 4; y,A #2 1", "z,A #2 -1"), want: "x sale 4 USD; y rejected 0 USD"},
		"and two equal corrections":    {steps: steps("x,A #1 4", "y,A #1 -1", "z,A #1 -1"), want: "x sale 2 USD"},
		"an ID in a skipped column":    {steps: steps("> x 5", "A ~x 5"), want: "x sale 5 EUR", error: "set column=txid=Ref"},
		"another ID in that column":    {steps: steps("> x 5", "A ~y 2 EUR"), want: "A sale 2 EUR; x sale 5 EUR"},
		"booked twice":                 {steps: steps("> A 5", "> x 5", "A,x 6"), want: "A sale 5 EUR; x sale 5 EUR", error: "booked twice"},
		"booked twice and repaired":    {steps: steps("> A 5", "> x rejected 5", "A,x 6"), want: "A sale 6 EUR; x rejected 5 EUR"},

		"a postback without an ID":        {steps: steps("> 5", "A 6"), want: "sale 6 EUR"},
		"and a later order":               {steps: steps("> 5", "A 5", "B 2 EUR"), want: "sale 5 EUR; B sale 2 EUR"},
		"and two orders":                  {steps: steps("> 5", "A 2 EUR; B 5"), want: "sale 5 EUR; A sale 2 EUR"},
		"and two orders that don't match": {steps: steps("> 5", "A 2; B 3"), want: "sale 5 EUR", error: "without an order number"},
	})
}

func TestItemsAndCorrectionsAddUp(t *testing.T) {
	openBookingTest(t, true).run(map[string]scenario{
		"equal items":                 {steps: steps("A #1 2; B 1; A #2 2; A @other 2"), want: "A sale 6 USD; B sale 1 USD"},
		"identical rows":              {steps: steps("A 2; A 2"), want: "A sale 2 USD"},
		"a pending item":              {steps: steps("A #1 sale 2; A #2 lead 3"), want: "A lead 5 USD"},
		"a rejected item":             {steps: steps("A #1 rejected 2; A #2 sale 3"), want: "A sale 3 USD"},
		"a rejected item, later":      {steps: steps("A #1 3; A #2 3", "A #1 rejected 3"), want: "A sale 3 USD"},
		"all items, one by one":       {steps: steps("A #1 3; A #2 3", "A #1 rejected 3", "A #2 rejected 3"), want: "A rejected 0 USD"},
		"a correction":                {steps: steps("A sale 14.00; A sale -3.50"), want: "A sale 10.50 USD"},
		"a correction without click":  {steps: steps("? A -3; A 14"), want: "A sale 11 USD"},
		"two equal corrections":       {steps: steps("A 14; A @1 -2; A @2 -2"), want: "A sale 10 USD"},
		"a correction, later":         {steps: steps("A 14", "A -3", "A 14", "A 14; A -3"), want: "A sale 11 USD"},
		"overlapping files":           {steps: steps("A 14; A -3", "A -3; A -1"), want: "A sale 10 USD"},
		"equal corrections of items":  {steps: steps("A 14", "A #1 -3", "A #2 -3"), want: "A sale 8 USD"},
		"a refund and its correction": {steps: steps("> A 14", "> A rejected -3", "A -3"), want: "A sale 11 EUR"},
		"a correction and its refund": {steps: steps("A 14 EUR; A -3", "> A rejected -3", "> A 14"), want: "A sale 11 EUR"},
		"approval after a correction": {steps: steps("A lead 14; A -3", "A sale", "A -3"), want: "A sale 11 USD"},
		"a full return":               {steps: steps("A sale 14", "A sale -14", "A sale 14"), want: "A rejected 0 USD"},
		"a reversal":                  {steps: steps("> A 10", "A rejected -14"), want: "A rejected 0 EUR"},

		"too large a correction":    {steps: steps("A 2; A -3"), error: "is more than"},
		"a correction alone":        {steps: steps("A -3"), error: "neither in the file nor booked"},
		"two statuses":              {steps: steps("A lead 2; A sale 2"), error: "different statuses"},
		"two currencies":            {steps: steps("A #1 2 EUR; A #2 2 USD"), error: "line 2 of the order is in EUR"},
		"a correction in dollars":   {steps: steps("> A 5", "A -2 USD"), want: "A sale 5 EUR", error: "the conversion is in EUR"},
		"an invalid item":           {steps: steps("> A 5", "A #1 2; A #2 !"), want: "A sale 5 EUR", error: "line 3 of the same order"},
		"sales without an order ID": {steps: steps("@1 2; @2 2"), error: "column=txid=NAME"},
	})
}

func TestItemsWithIDsOfTheirOwnAreOneOrder(t *testing.T) {
	const items = "x,O #1 4; y,O #2 2"
	openBookingTest(t, true).run(map[string]scenario{
		"two items":                {steps: steps(items), want: "O sale 6 USD"},
		"one item":                 {steps: steps("x,O #1 4"), want: "x sale 4 USD"},
		"renewals":                 {steps: steps("x,O #1 4; y,O #1 4"), want: "x sale 4 USD; y sale 4 USD"},
		"a correction":             {steps: steps(items+"; z,O #2 -1", "z,O #2 -1"), want: "O sale 5 USD"},
		"a later correction":       {steps: steps(items, "z,O #2 -1"), want: "O sale 5 USD"},
		"two equal corrections":    {steps: steps(items, "z,O #1 -1", "w,O #1 -1"), want: "O sale 4 USD"},
		"a rejected item":          {steps: steps("x,O #1 sale 4; y,O #2 rejected 2", "y,O #2 rejected 2"), want: "O sale 4 USD"},
		"a refund of the order":    {steps: steps("x,O #1 4 EUR; y,O #2 2", "> O rejected -1"), want: "O sale 5 EUR"},
		"a postback for each item": {steps: steps("> x 4", "> y 2", items), want: "x sale 4 EUR; y sale 2 EUR"},
		"one item is booked":       {steps: steps("x,O #1 4", "y,O #2 2; z,O #3 1"), want: "x sale 4 USD; y sale 2 USD; z sale 1 USD"},
		"after an undo":            {steps: steps(items, "undo 0", items), want: "O sale 6 USD"},
	})
}

func TestItemsThatLowerAPayoutAreNoted(t *testing.T) {
	b := openBookingTest(t, true)
	for later, want := range map[string]bool{"A #2 sale 4": true, "A #1 sale 12; A #2 sale 4": false, "A sale 4": false} {
		b.clicks++
		b.file("A #1 lead 12; A #2 lead 4", salesapi.ConversionTableOptions{})
		notices := b.file(later, salesapi.ConversionTableOptions{}).Notices
		if got := strings.Contains(fmt.Sprint(notices), "replaced a higher payout"); got != want {
			t.Errorf("%q: the notices are %v, want one about missing items: %t", later, notices, want)
		}
	}
}

func TestRowsThatMayBeOneSaleAreNoted(t *testing.T) {
	b := openBookingTest(t, true)
	for rows, want := range map[string]bool{"A @monday 2; A @tuesday 2": true, "A #1 2; A #2 2": false, "A 2; A 3": false} {
		b.clicks++
		notices := b.file(rows, salesapi.ConversionTableOptions{}).Notices
		if got := strings.Contains(fmt.Sprint(notices), "differ only in skipped columns"); got != want {
			t.Errorf("%q: the notices are %v, want one about repeated rows: %t", rows, notices, want)
		}
	}
}

func TestUndoImport(t *testing.T) {
	openBookingTest(t, true).run(map[string]scenario{
		"new and changed":            {steps: steps("> A lead 5", "A sale 6; B 1", "undo 1"), want: "A lead 5 EUR"},
		"in reverse order":           {steps: steps("A 1", "A 2", "undo 1", "undo 0")},
		"the undo itself":            {steps: steps("> A 5", "A 6; B 1", "undo 1", "undo 2"), want: "A sale 6 EUR; B sale 1 USD"},
		"and import again":           {steps: steps("A lead 1 EUR", "undo 0", "A 2"), want: "A sale 2 USD"},
		"and correct again":          {steps: steps("A 14; A -1", "A -3", "undo 1", "A -1; A -3"), want: "A sale 10 USD"},
		"and get a postback":         {steps: steps("A 1", "undo 0", "> A 1"), want: "A sale 1 EUR"},
		"after a postback":           {steps: steps("A 1; B 1", "> A 2", "undo 0"), want: "A sale 2 EUR"},
		"after an equal postback":    {steps: steps("A 1 EUR; B 1", "> A 1", "undo 0"), want: "A sale 1 EUR"},
		"after another import":       {steps: steps("A 1; B 1", "A 2", "undo 0"), want: "A sale 2 USD"},
		"after a postback, by force": {steps: steps("A 1; B 1", "> A 2", "undo 0", "force 0")},
	})
}

func TestImportWithoutLedger(t *testing.T) {
	b := openBookingTest(t, false)
	b.run(map[string]scenario{
		"items and a correction": {steps: steps("A #1 lead 2 EUR; A #2 lead 3; A -1", "? A sale"), want: "A sale 4 EUR"},
		"a correction alone":     {steps: steps("A 5", "A -1"), want: "A sale 5 USD", error: "upgraded"},
	})
	if state := b.LedgerState(); state != conversions.LedgerOff {
		t.Errorf("the ledger is in state %d, want it off", state)
	}
}

func TestOrdersOfOneClickShareWrites(t *testing.T) {
	b := openBookingTest(t, true)
	var rows []string
	for i := range batchSize + 100 {
		rows = append(rows, fmt.Sprintf("A%d- 1", i))
	}
	out := b.file(strings.Join(rows, ";"), salesapi.ConversionTableOptions{})
	if out.Booked != len(rows) || b.writes != 2 {
		t.Errorf("%d rows were booked in %d writes, want %d in 2", out.Booked, b.writes, len(rows))
	}
	if u := b.undo(out.Change, raftstore.UndoOptions{}); int(u.Records.Deleted) != len(rows) || b.state() != "" {
		t.Errorf("the undo did %+v, and left %.100q", u.Records, b.state())
	}
}

func TestUnreadableFileChangesNothing(t *testing.T) {
	b := openBookingTest(t, true)
	truncated := errors.New("truncated")
	err := NewImporter(b, b, b).book(b.ctx, func(yield func(Sale, error) bool) {
		for i := range 3 * batchSize {
			yield(b.parse(fmt.Sprintf("A%d- 1", i)), nil)
		}
		yield(Sale{}, truncated)
	}, salesapi.ConversionTableOptions{}, new(salesapi.TableImportResult))
	if !errors.Is(err, truncated) || b.state() != "" {
		t.Errorf("got the error %v and the conversions %.100q, want an error and none", err, b.state())
	}
}

func TestUpdateDoesNotOverwriteConcurrentPostback(t *testing.T) {
	b := openBookingTest(t, true)
	b.postback("A lead 5")
	b.postback("A sale 7")
	stale := conversions.Update{Seq: 1, Conversion: conversions.Conversion{
		ClickID: b.click(), Clicked: b.clicked, TxID: "A" + b.click(), Status: conversions.Sale, Payout: "5", Currency: "EUR",
	}}
	results, err := b.UpdateConversions(b.ctx, []conversions.Update{stale})
	if err != nil || results[0].Outcome != conversions.Conflict || b.state() != "A sale 7 EUR" {
		t.Errorf("got %+v, %v and %q, want a conflict that keeps the postback", results, err, b.state())
	}
}
