package reporting

import (
	"encoding/csv"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"turnout/internal/money"
	"turnout/internal/sheet"
	"turnout/sales/salesapi"
	"turnout/sales/state/commission"
	"turnout/sales/state/conversions"
	"turnout/sales/state/statements"
)

func describeTotals(t *statements.Totals) salesapi.StatementTotals {
	return salesapi.StatementTotals{
		Lines: t.Lines, Sales: t.Sales, Revenue: t.Revenue.Strings(), Commission: t.Commission.Strings(),
		Held: t.Held.Strings(), InReview: t.InReview.Strings(), Payable: t.Payable.Strings(), Paid: t.Paid.Strings(),
	}
}

func describeOwed(o *statements.Owed) salesapi.Owed {
	v := salesapi.Owed{StatementTotals: describeTotals(&o.Totals), Months: []string{}}
	for _, m := range slices.Compact(slices.Sorted(slices.Values(o.Months))) {
		v.Months = append(v.Months, m.String())
	}
	return v
}

// DescribeStatement converts a statement to its API form. If hideStaff is true, it omits the names of
// the people who marked payments.
func DescribeStatement(st *statements.Statement, hideStaff bool) salesapi.StatementSummary {
	v := salesapi.StatementSummary{
		Partner: st.Partner, Month: st.Month.String(), Status: salesapi.StatusOpen, Total: describeTotals(&st.Totals),
		Reopened: append([]statements.Payment{}, st.Reopened...), UnpaidMonths: []string{}, Owed: describeOwed(&st.Owed), Restore: st.Restore,
		PendingPayout: st.PendingPayout, OpeningBalance: st.Opening.Strings(), ClosingBalance: st.Closing.Strings(),
		Payments: append([]statements.Transfer{}, st.Transfers...),
	}
	for i := 0; hideStaff && i < len(v.Payments); i++ {
		v.Payments[i].By = ""
	}
	if st.Payment != nil {
		v.Status, v.Payment = salesapi.StatusPaid, new(*st.Payment)
		if hideStaff {
			v.Payment.By = ""
		}
	}
	for i := 0; hideStaff && i < len(v.Reopened); i++ {
		v.Reopened[i].By, v.Reopened[i].ReopenedBy = "", ""
	}
	for _, m := range st.Unpaid {
		v.UnpaidMonths = append(v.UnpaidMonths, m.String())
	}
	return v
}

// DescribeStatements converts the statements of a month to their API form, and adds them up.
func DescribeStatements(m statements.Month, list []statements.Statement) salesapi.StatementList {
	v := salesapi.StatementList{Month: m.String(), Statements: []salesapi.StatementSummary{}}
	var total statements.Totals
	var owed statements.Owed
	for i := range list {
		st := &list[i]
		total.Add(&st.Totals)
		owed.Add(&st.Owed.Totals)
		owed.Months = append(owed.Months, st.Owed.Months...)
		v.Statements = append(v.Statements, DescribeStatement(st, false))
	}
	v.Total, v.Owed = describeTotals(&total), describeOwed(&owed)
	return v
}

// DescribeHistory converts all statements of one partner to their API form, and adds them up. hideStaff is as for
// [DescribeStatement].
func DescribeHistory(list []statements.Statement, hideStaff bool) salesapi.StatementHistory {
	var total statements.Totals
	var owed statements.Owed
	for i := range list {
		total.Add(&list[i].Totals)
		owed = list[i].Owed
	}
	// Money that was sent beyond the payable lines, or that came back, is on no statement.
	if len(list) > 0 && !total.Payable.Equal(owed.Payable) {
		total.Paid = total.Paid.Add(total.Payable).Sub(owed.Payable)
		total.Payable = owed.Payable
	}
	v := salesapi.StatementHistory{Total: describeTotals(&total), Owed: describeOwed(&owed), Statements: []salesapi.StatementSummary{}}
	for _, st := range list {
		v.Statements = append(v.Statements, DescribeStatement(&st, hideStaff))
	}
	return v
}

// DescribeLines converts a page of lines to their API form, as they are at the given time.
func DescribeLines(page *statements.Page, now time.Time) []salesapi.StatementLine {
	lines := make([]salesapi.StatementLine, len(page.Lines))
	for i := range page.Lines {
		l := &page.Lines[i]
		lines[i] = salesapi.StatementLine{
			Time: l.Time, Kind: l.Kind.String(), ClickID: l.ClickID, TxID: l.TxID, Link: l.Link, OrderNumber: l.Number, Coupon: l.Coupon, Note: l.Note,
			Revenue: money.Format(l.Revenue), Currency: l.Currency,
			Rate: l.Rate, Commission: money.Format(l.Commission), CommissionCurrency: l.CommissionCurrency, Status: salesapi.StatusPayable,
		}
		if !l.Due.IsZero() {
			lines[i].HeldUntil = &l.Due
		}
		if hold := l.HeldFor(now); page.Paid || l.Covered {
			lines[i].Status = salesapi.StatusPaid
		} else if hold != statements.NotHeld {
			lines[i].Status, lines[i].HeldFor = salesapi.StatusHeld, hold.String()
		}
	}
	return lines
}

// DescribeCommission sets the fields of c that describe the commission of e. If hideStaff is true, it
// omits the name of the reviewer.
func DescribeCommission(c *salesapi.Conversion, e *conversions.Entry, hideStaff bool) {
	current, terms := e.Current(), e.Commission
	c.NetProfit = c.Payout
	if current.Status == conversions.Rejected {
		c.NetProfit = "0"
	}
	c.ReviewReasons = append([]string{}, e.ReviewReasons()...)
	if e.InReview() {
		c.Review = salesapi.ReviewPending
	}
	if terms == nil {
		return
	}
	c.CommissionTerms, c.CommissionCurrency = &terms.Terms, terms.CurrencyFor(current.Currency)
	amount := current.Commission.Decimal()
	c.Commission = amount.StringFixed(int32(commission.MinorDigits(c.CommissionCurrency)))
	switch {
	case amount.IsZero():
	case c.CommissionCurrency == current.Currency:
		c.NetProfit = money.Format(current.Payout.Decimal().Sub(amount))
	default:
		c.NetProfit = ""
	}
	if terms.Decision == conversions.Undecided {
		return
	}
	c.Review, c.ReviewedAt = salesapi.ReviewApproved, &terms.Reviewed
	if terms.Decision == conversions.Declined {
		c.Review = salesapi.ReviewRejected
	}
	if !hideStaff {
		c.ReviewedBy = terms.Reviewer
	}
}

// A TableWriter writes rows as CSV or as a workbook.
type TableWriter struct {
	Write func(cells []string) error // may modify cells
	Close func() error
}

// NewTableWriter returns a TableWriter for the format "csv" or "xlsx". name is the name of the sheet.
func NewTableWriter(w io.Writer, format, name string, header []string, types []sheet.CellType) TableWriter {
	if format == "xlsx" {
		book := sheet.NewWorkbookWriter(w, name, header, types)
		return TableWriter{book.Write, book.Close}
	}
	out := csv.NewWriter(w)
	_ = out.Write(header) // out keeps the error for Close
	return TableWriter{
		Write: func(cells []string) error {
			// Advertisers choose order numbers and visitors choose sub-IDs. A workbook marks them as
			// text, but CSV has no types.
			for i, kind := range types {
				if kind == sheet.TextCell {
					cells[i] = sheet.EscapeFormula(cells[i])
				}
			}
			return out.Write(cells)
		},
		Close: func() error { out.Flush(); return out.Error() },
	}
}

// newStatementTable is like NewTableWriter. columns lists the names, each followed by # for numbers or
// @ for times.
func newStatementTable(w io.Writer, format, name, columns string) TableWriter {
	header := strings.Fields(columns)
	types := make([]sheet.CellType, len(header))
	for i, column := range header {
		switch header[i] = strings.TrimRight(column, "#@"); column[len(header[i]):] {
		case "#":
			types[i] = sheet.NumberCell
		case "@":
			types[i] = sheet.TimeCell
		default:
			types[i] = sheet.TextCell
		}
	}
	return NewTableWriter(w, format, name, header, types)
}

func timeCell(t *time.Time) string {
	if t == nil {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

func payeeCells(p *salesapi.Payee) []string {
	if p == nil {
		p = &salesapi.Payee{}
	}
	changed := ""
	if p.Changed {
		changed = timeCell(&p.SetAt)
	}
	return []string{p.Name, p.Method, p.Account, p.Holder, changed}
}

// WriteStatements writes a table with a row for each partner and currency.
func WriteStatements(w io.Writer, format string, list *salesapi.StatementList) error {
	table := newStatementTable(w, format, "statements",
		"partner month status currency sales# revenue# commission# held# in_review# payable# paid# paid_at@ paid_by reference unpaid_months "+
			"owed_held# owed_in_review# owed_payable# owed_months time_zone restored_at@ "+
			"payee payout_method payout_account account_holder payout_changed_at@ pending_payout")
	for _, st := range list.Statements {
		t := &st.Total
		all := maps.Clone(t.Revenue)
		maps.Copy(all, t.Commission)
		maps.Copy(all, st.Owed.Commission)
		maps.Copy(all, st.Owed.Payable)
		if len(all) == 0 {
			all[""] = ""
		}
		payment := []string{"", "", ""}
		if p := st.Payment; p != nil {
			payment = []string{timeCell(&p.At), p.By, p.Reference}
		}
		restored := ""
		if st.Restore != nil {
			restored = timeCell(&st.Restore.RestoredAt)
		}
		// Only the partner's first row has the number of sales, so that the column can be summed.
		sales := strconv.FormatInt(t.Sales, 10)
		for _, c := range slices.Sorted(maps.Keys(all)) {
			row := []string{st.Partner, st.Month, st.Status, c, sales, t.Revenue[c], t.Commission[c], t.Held[c], t.InReview[c], t.Payable[c], t.Paid[c]}
			row = append(append(row, payment...), strings.Join(st.UnpaidMonths, " "))
			row = append(row, st.Owed.Held[c], st.Owed.InReview[c], st.Owed.Payable[c], strings.Join(st.Owed.Months, " "), list.TimeZone, restored)
			row = append(append(row, payeeCells(st.Payee)...), st.PendingPayout)
			if err := table.Write(row); err != nil {
				return err
			}
			sales = ""
		}
	}
	return table.Close()
}

// WriteLines writes a table of the lines of a statement. page is the first page of q, and next reads
// the others.
func WriteLines(w io.Writer, format string, q statements.Query, page statements.Page, next func(statements.Query) (statements.Page, error)) (err error) {
	table := newStatementTable(w, format, "statement",
		"partner month time@ kind txid link revenue# currency rate commission# commission_currency status held_for held_until@ click_id order_number coupon note")
	for month := q.Month.String(); ; {
		for _, l := range DescribeLines(&page, q.Now) {
			if err := table.Write([]string{
				q.Partner, month, timeCell(&l.Time), l.Kind, l.TxID, l.Link, l.Revenue, l.Currency, l.Rate, l.Commission, l.CommissionCurrency,
				l.Status, l.HeldFor, timeCell(l.HeldUntil), l.ClickID, l.OrderNumber, l.Coupon, l.Note,
			}); err != nil {
				return err
			}
		}
		if q.Cursor = page.Next; q.Cursor == "" {
			return table.Close()
		}
		if page, err = next(q); err != nil {
			return err
		}
	}
}
