package partners

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"

	"turnout/admin/clicks/reporting"
	"turnout/admin/linkfile"
	"turnout/admin/route"
	"turnout/admin/sales"
	"turnout/api"
	"turnout/internal/iso4217"
	"turnout/internal/money"
	"turnout/raftstore/module"
	"turnout/sales/salesapi"
	"turnout/sales/state/conversions"
	"turnout/sales/state/statements"
)

// Statements reads and settles the partners' commissions. The methods are documented in
// [statements.Statements].
type Statements interface {
	MonthAt(t time.Time) (m statements.Month, zone string, err error)
	HasStatements(partner string) (bool, error)
	StatementsOf(m statements.Month, now time.Time, always []string) ([]statements.Statement, error)
	StatementHistory(partner string, now time.Time) ([]statements.Statement, error)
	Statement(q statements.Query) (statements.Statement, statements.Page, error)
	StatementLines(q statements.Query) (statements.Page, error)
	PayStatements(ctx context.Context, c statements.Pay) (index uint64, err error)
	ReopenStatement(ctx context.Context, c statements.Reopen) (index uint64, err error)

	ChangeAccount(ctx context.Context, c module.Command) (index uint64, err error)

	PaysByAmount() bool
	Balances(now, cutoff time.Time) ([]statements.Balance, error)
	Payouts() ([]statements.Payout, error)
	Payout(id string) (statements.Payout, *statements.Restore, error)
	CreatePayout(ctx context.Context, c statements.CreatePayout) (index uint64, err error)
	ClosePayout(ctx context.Context, c statements.ClosePayout) (index uint64, err error)
}

// The default and maximum number of lines in a page of a statement.
const (
	defaultStatementPage = 1000
	maxStatementPage     = 10_000
)

// statementParams returns the parameters month and format. It also waits for recent sales to be
// attributed.
func (a *API) statementParams(r *route.Request) (m statements.Month, format string, err error) {
	format = cmp.Or(r.Query.Get("format"), "json")
	if m, _, err = a.Statements.MonthAt(a.Router.Now()); err != nil {
		return m, format, err
	}
	if text := r.Query.Get("month"); text != "" {
		if m, err = statements.ParseMonth(text); err != nil {
			return m, format, api.NewProblem(api.KindBadParameter, "month: %v", err).At("month", text)
		}
	}
	if format != "json" && format != "csv" && format != "xlsx" {
		return m, format, api.NewProblem(api.KindBadParameter, "format: is %q, want json, csv or xlsx", api.Clip(format)).At("format", format)
	}
	return m, format, sales.AwaitLedger(r, a.Conversions)
}

// writeTable responds with the CSV file or workbook that write produces. name has no extension.
func writeTable(w *route.Response, name, format string, write func(io.Writer) error) error {
	contentType := "text/csv; charset=utf-8"
	if format == "xlsx" {
		contentType = linkfile.XLSX.ContentType()
	}
	body := bufio.NewWriterSize(w.Attachment(name+"."+format, contentType), 64<<10)
	if err := write(body); err != nil {
		return err
	}
	return body.Flush()
}

// statementList returns the statements of a month, including those of the partners that have a
// commission but no lines.
func (a *API) statementList(r *route.Request, m statements.Month) (salesapi.StatementList, error) {
	var earning []string
	for name, e := range a.Partners.Partners() {
		if e.Value.Terms() != nil {
			earning = append(earning, name)
		}
	}
	list, err := a.Statements.StatementsOf(m, a.Router.Now(), earning)
	if err != nil {
		return salesapi.StatementList{}, err
	}
	v := reporting.DescribeStatements(m, list)
	for i := range list {
		v.Statements[i].Payee = a.payeeFor(r.Caller, &list[i])
	}
	_, v.TimeZone, err = a.Statements.MonthAt(a.Router.Now())
	return v, err
}

func (a *API) listStatements(w *route.Response, r *route.Request) error {
	m, format, err := a.statementParams(r)
	if err != nil {
		return err
	}
	list, err := a.statementList(r, m)
	switch {
	case err != nil:
		return err
	case format == "json":
		return w.JSON(http.StatusOK, list)
	}
	return writeTable(w, "statements-"+list.Month, format, func(out io.Writer) error { return reporting.WriteStatements(out, format, &list) })
}

// checkPayee returns a problem unless the named partner exists, or had statements before it was deleted.
func (a *API) checkPayee(name string) error {
	if _, exists := a.Partners.Partners()[name]; exists {
		return nil
	}
	found, err := a.Statements.HasStatements(name)
	if err == nil && (!found || strings.ContainsRune(name, 0)) {
		return api.NewProblem(api.KindNotFound, "there is no partner %q", api.Clip(name)).At("partner", name)
	}
	return err
}

// checkOwnStatements returns a problem if a partner asks for the statements of another.
func checkOwnStatements(r *route.Request) error {
	if own := r.Caller.Partner(); own != "" && own != r.Param {
		return api.NewProblem(api.KindNotFound, "the token sees only the statements of %s", own).At("partner", r.Param)
	}
	return nil
}

// listStatementMonths responds with all statements of a partner and their total.
func (a *API) listStatementMonths(w *route.Response, r *route.Request) error {
	if err := checkOwnStatements(r); err != nil {
		return err
	}
	if err := a.checkPayee(r.Param); err != nil {
		return err
	}
	if err := sales.AwaitLedger(r, a.Conversions); err != nil {
		return err
	}
	list, err := a.Statements.StatementHistory(r.Param, a.Router.Now())
	if err != nil {
		return err
	}
	v := reporting.DescribeHistory(list, !r.Caller.Binding.Empty())
	if _, v.TimeZone, err = a.Statements.MonthAt(a.Router.Now()); err != nil {
		return err
	}
	return w.JSON(http.StatusOK, v)
}

// getStatement responds with a statement and a page of its lines, or with a file of all its lines.
func (a *API) getStatement(w *route.Response, r *route.Request) error {
	if err := checkOwnStatements(r); err != nil {
		return err
	}
	m, format, err := a.statementParams(r)
	if err != nil {
		return err
	}
	q := statements.Query{Partner: r.Param, Month: m, Now: a.Router.Now(), Cursor: r.Query.Get("cursor")}
	if q.HeldFor, err = statements.ParseHold(r.Query.Get("held_for")); err != nil {
		return api.NewProblem(api.KindBadParameter, "held_for: %v", err).At("held_for", r.Query.Get("held_for"))
	}
	if format != "json" && (r.Query.Has("limit") || q.Cursor != "") {
		return api.NewProblem(api.KindBadParameter, "format: a file has all lines; leave out limit and cursor").At("format", format)
	}
	limit, err := r.Number("limit", 1, maxStatementPage, defaultStatementPage)
	q.Limit = int(limit)
	if err != nil {
		return err
	}
	if err := a.checkPayee(q.Partner); err != nil {
		return err
	}
	if format == "json" {
		return a.respondWithStatement(w, r, q)
	}
	read := func(q statements.Query) (statements.Page, error) {
		if err := a.Router.Recheck(r.Caller); err != nil {
			return statements.Page{}, err
		}
		page, err := a.Statements.StatementLines(q)
		hideOthersClicks(r.Caller, page.Lines)
		return page, err
	}
	page, err := read(q)
	if err != nil {
		return err
	}
	return writeTable(w, "statement-"+q.Partner+"-"+m.String(), format, func(out io.Writer) error {
		return reporting.WriteLines(out, format, q, page, read)
	})
}

// hideOthersClicks replaces the IDs of clicks that were not on the partner's links, if the caller is the partner.
func hideOthersClicks(caller route.Caller, lines []statements.Line) {
	for i := range lines {
		if l := &lines[i]; l.Link == "" && l.Kind < statements.KindBonus && caller.Partner() != "" {
			l.ClickID = conversions.HideClickID(l.ClickID, l.TxID)
		}
	}
}

func (a *API) respondWithStatement(w *route.Response, r *route.Request, q statements.Query) error {
	st, page, err := a.Statements.Statement(q)
	if err != nil {
		return statementProblem(err)
	}
	hideOthersClicks(r.Caller, page.Lines)
	v := salesapi.Statement{StatementSummary: reporting.DescribeStatement(&st, !r.Caller.Binding.Empty()), Lines: reporting.DescribeLines(&page, q.Now)}
	v.Payee = a.payeeFor(r.Caller, &st)
	if page.Next != "" {
		v.NextCursor = &page.Next
	}
	if _, v.TimeZone, err = a.Statements.MonthAt(q.Now); err != nil {
		return err
	}
	return w.JSON(http.StatusOK, v)
}

func statementProblem(err error) error {
	if _, ok := errors.AsType[*statements.ConflictError](err); ok || errors.Is(err, statements.ErrStaleCursor) {
		return api.NewProblem(api.KindStatementState, "%v", err)
	}
	return err
}

func parseMonthField(text string) (statements.Month, error) {
	m, err := statements.ParseMonth(text)
	if err != nil {
		return m, api.NewProblem(api.KindInvalid, "month: %v", err).At("month", text)
	}
	return m, nil
}

// parseMoney parses the amounts by currency in a field of a request.
func parseMoney(field string, amounts map[string]string) (statements.Money, error) {
	m := statements.Money{}
	for _, name := range slices.Sorted(maps.Keys(amounts)) {
		currency, err := iso4217.Parse(name)
		if err != nil {
			return nil, api.NewProblem(api.KindInvalid, "%s: %v", field, err).At(field, name)
		}
		amount, ok := money.ParseDecimal(amounts[name])
		m[currency] = m[currency].Add(amount)
		if !ok {
			return nil, api.NewProblem(api.KindInvalid, "%s: %q is not an amount such as 12.50", field, api.Clip(amounts[name])).At(field, amounts[name])
		}
	}
	return m, nil
}

func checkReference(text string) error {
	if len(text) > statements.MaxReference || strings.ContainsFunc(text, unicode.IsControl) {
		return api.NewProblem(api.KindInvalid, "reference: want at most %d bytes, without control characters", statements.MaxReference).At("reference", text)
	}
	return nil
}

// pay marks the statements in the request as paid, and returns their month.
func (a *API) pay(w *route.Response, r *route.Request, in salesapi.PayRequest[map[string]string]) (m statements.Month, err error) {
	c := statements.Pay{Payable: map[string]statements.Money{}, By: a.Router.Author(r).Name, Reference: in.Reference}
	if c.Month, err = parseMonthField(in.Month); err != nil {
		return m, err
	}
	if err := checkReference(c.Reference); err != nil {
		return m, err
	}
	if len(in.Payable) == 0 {
		return m, api.NewProblem(api.KindInvalid, `payable: is missing or empty; want the amounts of each partner to pay, as in {"mia":{"USD":"12.50"}}`).At("payable", "")
	}
	for _, partner := range slices.Sorted(maps.Keys(in.Payable)) {
		if in.Payable[partner] == nil {
			return m, api.NewProblem(api.KindInvalid, `payable: is missing for %q; want the amounts that the statement shows, as in {"USD":"12.50"}`, api.Clip(partner)).At("payable", "")
		}
		if c.Payable[partner], err = parseMoney("payable", in.Payable[partner]); err != nil {
			return m, err
		}
		if err := a.checkPayee(partner); err != nil {
			return m, err
		}
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	index, err := a.Statements.PayStatements(ctx, c)
	w.RaiseIndex(index)
	return c.Month, statementProblem(err)
}

// payStatements marks the statements of several partners as paid; see [statements.Statements.PayStatements].
func (a *API) payStatements(w *route.Response, r *route.Request) error {
	var in salesapi.PayRequest[map[string]string]
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	m, err := a.pay(w, r, in)
	if err != nil {
		return err
	}
	list, err := a.statementList(r, m)
	if err != nil {
		return err
	}
	return w.JSON(http.StatusOK, list)
}

func (a *API) payStatement(w *route.Response, r *route.Request) error {
	var in salesapi.PayRequest[string]
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	m, err := a.pay(w, r, salesapi.PayRequest[map[string]string]{Month: in.Month, Payable: map[string]map[string]string{r.Param: in.Payable}, Reference: in.Reference})
	if err != nil {
		return err
	}
	return a.respondWithStatement(w, r, statements.Query{Partner: r.Param, Month: m, Now: a.Router.Now(), Limit: defaultStatementPage})
}

func (a *API) reopenStatement(w *route.Response, r *route.Request) error {
	var in struct {
		Month string `json:"month"`
	}
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	m, err := parseMonthField(in.Month)
	if err != nil {
		return err
	}
	if err := a.checkPayee(r.Param); err != nil {
		return err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	index, err := a.Statements.ReopenStatement(ctx, statements.Reopen{Partner: r.Param, Month: m, By: a.Router.Author(r).Name})
	if err != nil {
		return statementProblem(err)
	}
	w.RaiseIndex(index)
	return a.respondWithStatement(w, r, statements.Query{Partner: r.Param, Month: m, Now: a.Router.Now(), Limit: defaultStatementPage})
}
