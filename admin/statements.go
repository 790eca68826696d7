package admin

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

	"turnout/admin/linkfile"
	"turnout/admin/reporting"
	"turnout/api"
	"turnout/internal/iso4217"
	"turnout/internal/money"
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

	Balances(now time.Time) ([]statements.Balance, error)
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
func (s *Server) statementParams(r *request) (m statements.Month, format string, err error) {
	format = cmp.Or(r.query.Get("format"), "json")
	if m, _, err = s.opts.Statements.MonthAt(s.opts.Now()); err != nil {
		return m, format, err
	}
	if text := r.query.Get("month"); text != "" {
		if m, err = statements.ParseMonth(text); err != nil {
			return m, format, api.NewProblem(api.KindBadParameter, "month: %v", err).At("month", text)
		}
	}
	if format != "json" && format != "csv" && format != "xlsx" {
		return m, format, api.NewProblem(api.KindBadParameter, "format: is %q, want json, csv or xlsx", api.Clip(format)).At("format", format)
	}
	return m, format, s.awaitLedger(r)
}

// table responds with the CSV file or workbook that write produces. name has no extension.
func (w *response) table(name, format string, write func(io.Writer) error) error {
	contentType := "text/csv; charset=utf-8"
	if format == "xlsx" {
		contentType = linkfile.XLSX.ContentType()
	}
	body := bufio.NewWriterSize(w.attachment(name+"."+format, contentType), 64<<10)
	if err := write(body); err != nil {
		return err
	}
	return body.Flush()
}

// statementList returns the statements of a month, including those of the partners that have a
// commission but no lines.
func (s *Server) statementList(r *request, m statements.Month) (salesapi.StatementList, error) {
	var earning []string
	for name, e := range s.opts.Partners.Partners() {
		if e.Value.Terms() != nil {
			earning = append(earning, name)
		}
	}
	list, err := s.opts.Statements.StatementsOf(m, s.opts.Now(), earning)
	if err != nil {
		return salesapi.StatementList{}, err
	}
	v := reporting.DescribeStatements(m, list)
	for i := range list {
		v.Statements[i].Payee = s.payeeFor(r.caller, &list[i])
	}
	_, v.TimeZone, err = s.opts.Statements.MonthAt(s.opts.Now())
	return v, err
}

func (s *Server) listStatements(w *response, r *request) error {
	m, format, err := s.statementParams(r)
	if err != nil {
		return err
	}
	list, err := s.statementList(r, m)
	switch {
	case err != nil:
		return err
	case format == "json":
		return w.json(http.StatusOK, list)
	}
	return w.table("statements-"+list.Month, format, func(out io.Writer) error { return reporting.WriteStatements(out, format, &list) })
}

// checkPayee returns a problem unless the named partner exists, or had statements before it was deleted.
func (s *Server) checkPayee(name string) error {
	if _, exists := s.opts.Partners.Partners()[name]; exists {
		return nil
	}
	found, err := s.opts.Statements.HasStatements(name)
	if err == nil && (!found || strings.ContainsRune(name, 0)) {
		return api.NewProblem(api.KindNotFound, "there is no partner %q", api.Clip(name)).At("partner", name)
	}
	return err
}

// checkOwnStatements returns a problem if a partner asks for the statements of another.
func (r *request) checkOwnStatements() error {
	if own := r.caller.partner(); own != "" && own != r.param {
		return api.NewProblem(api.KindNotFound, "the token sees only the statements of %s", own).At("partner", r.param)
	}
	return nil
}

// listStatementMonths responds with all statements of a partner and their total.
func (s *Server) listStatementMonths(w *response, r *request) error {
	if err := r.checkOwnStatements(); err != nil {
		return err
	}
	if err := s.checkPayee(r.param); err != nil {
		return err
	}
	if err := s.awaitLedger(r); err != nil {
		return err
	}
	list, err := s.opts.Statements.StatementHistory(r.param, s.opts.Now())
	if err != nil {
		return err
	}
	v := reporting.DescribeHistory(list, !r.caller.binding.Empty())
	if _, v.TimeZone, err = s.opts.Statements.MonthAt(s.opts.Now()); err != nil {
		return err
	}
	return w.json(http.StatusOK, v)
}

// getStatement responds with a statement and a page of its lines, or with a file of all its lines.
func (s *Server) getStatement(w *response, r *request) error {
	if err := r.checkOwnStatements(); err != nil {
		return err
	}
	m, format, err := s.statementParams(r)
	if err != nil {
		return err
	}
	q := statements.Query{Partner: r.param, Month: m, Now: s.opts.Now(), Cursor: r.query.Get("cursor")}
	if q.HeldFor, err = statements.ParseHold(r.query.Get("held_for")); err != nil {
		return api.NewProblem(api.KindBadParameter, "held_for: %v", err).At("held_for", r.query.Get("held_for"))
	}
	if format != "json" && (r.query.Has("limit") || q.Cursor != "") {
		return api.NewProblem(api.KindBadParameter, "format: a file has all lines; leave out limit and cursor").At("format", format)
	}
	limit, err := r.number("limit", 1, maxStatementPage, defaultStatementPage)
	q.Limit = int(limit)
	if err != nil {
		return err
	}
	if err := s.checkPayee(q.Partner); err != nil {
		return err
	}
	if format == "json" {
		return s.respondWithStatement(w, r, q)
	}
	read := func(q statements.Query) (statements.Page, error) {
		if err := s.recheckToken(r.caller); err != nil {
			return statements.Page{}, err
		}
		page, err := s.opts.Statements.StatementLines(q)
		hideOthersClicks(r.caller, page.Lines)
		return page, err
	}
	page, err := read(q)
	if err != nil {
		return err
	}
	return w.table("statement-"+q.Partner+"-"+m.String(), format, func(out io.Writer) error {
		return reporting.WriteLines(out, format, q, page, read)
	})
}

// hideOthersClicks replaces the IDs of clicks that were not on the partner's links, if the caller is the partner.
func hideOthersClicks(caller principal, lines []statements.Line) {
	for i := range lines {
		if l := &lines[i]; l.Link == "" && caller.partner() != "" {
			l.ClickID = conversions.HideClickID(l.ClickID, l.TxID)
		}
	}
}

func (s *Server) respondWithStatement(w *response, r *request, q statements.Query) error {
	st, page, err := s.opts.Statements.Statement(q)
	if err != nil {
		return statementProblem(err)
	}
	hideOthersClicks(r.caller, page.Lines)
	v := salesapi.Statement{StatementSummary: reporting.DescribeStatement(&st, !r.caller.binding.Empty()), Lines: reporting.DescribeLines(&page, q.Now)}
	v.Payee = s.payeeFor(r.caller, &st)
	if page.Next != "" {
		v.NextCursor = &page.Next
	}
	if _, v.TimeZone, err = s.opts.Statements.MonthAt(q.Now); err != nil {
		return err
	}
	return w.json(http.StatusOK, v)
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
func (s *Server) pay(w *response, r *request, in salesapi.PayRequest[map[string]string]) (m statements.Month, err error) {
	c := statements.Pay{Payable: map[string]statements.Money{}, By: s.author(r).Name, Reference: in.Reference}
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
		if err := s.checkPayee(partner); err != nil {
			return m, err
		}
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	index, err := s.opts.Statements.PayStatements(ctx, c)
	w.raiseIndex(index)
	return c.Month, statementProblem(err)
}

// payStatements marks the statements of several partners as paid; see [statements.Statements.PayStatements].
func (s *Server) payStatements(w *response, r *request) error {
	var in salesapi.PayRequest[map[string]string]
	if err := r.decode(w, &in); err != nil {
		return err
	}
	m, err := s.pay(w, r, in)
	if err != nil {
		return err
	}
	list, err := s.statementList(r, m)
	if err != nil {
		return err
	}
	return w.json(http.StatusOK, list)
}

func (s *Server) payStatement(w *response, r *request) error {
	var in salesapi.PayRequest[string]
	if err := r.decode(w, &in); err != nil {
		return err
	}
	m, err := s.pay(w, r, salesapi.PayRequest[map[string]string]{Month: in.Month, Payable: map[string]map[string]string{r.param: in.Payable}, Reference: in.Reference})
	if err != nil {
		return err
	}
	return s.respondWithStatement(w, r, statements.Query{Partner: r.param, Month: m, Now: s.opts.Now(), Limit: defaultStatementPage})
}

func (s *Server) reopenStatement(w *response, r *request) error {
	var in struct {
		Month string `json:"month"`
	}
	if err := r.decode(w, &in); err != nil {
		return err
	}
	m, err := parseMonthField(in.Month)
	if err != nil {
		return err
	}
	if err := s.checkPayee(r.param); err != nil {
		return err
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	index, err := s.opts.Statements.ReopenStatement(ctx, statements.Reopen{Partner: r.param, Month: m, By: s.author(r).Name})
	if err != nil {
		return statementProblem(err)
	}
	w.raiseIndex(index)
	return s.respondWithStatement(w, r, statements.Query{Partner: r.param, Month: m, Now: s.opts.Now(), Limit: defaultStatementPage})
}
