package admin_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"turnout/api"
	"turnout/internal/money"
	"turnout/raftstore/module"
	"turnout/sales/salesapi"
	"turnout/sales/state/conversions"
	"turnout/sales/state/statements"
)

// fakeStatements has one open statement, whose two lines are on separate pages. The tests of the
// command line cover statements with a real node.
type fakeStatements struct{}

// MonthAt is a month ahead of UTC, so that tests can tell whether it was used.
func (fakeStatements) MonthAt(t time.Time) (statements.Month, string, error) {
	return statements.MonthOf(t) + 1, "Pacific/Auckland", nil
}

func (fakeStatements) HasStatements(partner string) (bool, error) { return partner == "deleted", nil }

func (f fakeStatements) StatementsOf(m statements.Month, _ time.Time, _ []string) ([]statements.Statement, error) {
	st, _, err := f.Statement(statements.Query{Partner: "acme", Month: m})
	return []statements.Statement{st}, err
}

func (f fakeStatements) StatementHistory(_ string, now time.Time) ([]statements.Statement, error) {
	return f.StatementsOf(statements.MonthOf(now), now, nil)
}

func (f fakeStatements) Statement(q statements.Query) (statements.Statement, statements.Page, error) {
	earned := statements.Money{"USD": money.Amount("2.50").Decimal()}
	st := statements.Statement{
		Partner: q.Partner, Month: q.Month, Unpaid: []statements.Month{q.Month - 1},
		Totals:   statements.Totals{Lines: 2, Sales: 2, Revenue: statements.Money{"JPY": money.Amount("1800").Decimal()}, Commission: earned, Payable: earned},
		Reopened: []statements.Payment{{Amount: earned.Strings(), By: "anna", At: testTime, ReopenedBy: "ben", ReopenedAt: testTime}},
	}
	st.Owed = statements.Owed{Totals: st.Totals, Months: []statements.Month{q.Month - 1, q.Month}}
	held := statements.Money{"EUR": money.Amount("7.00").Decimal()}
	st.Owed.Commission, st.Owed.Held = statements.Money{}.Add(earned).Add(held), held
	st.Restore = &statements.Restore{BackupTime: testTime, Estimated: true, RestoredAt: testTime}
	page, err := f.StatementLines(q)
	return st, page, err
}

func (fakeStatements) StatementLines(q statements.Query) (statements.Page, error) {
	l := statements.Line{
		Amounts: statements.Amounts{Sales: 1, Revenue: money.Amount("900").Decimal(), Currency: "JPY", Commission: money.Amount("1.25").Decimal(), CommissionCurrency: "USD"},
		Order:   statements.Order{ClickID: "c", TxID: "=1+1", Number: "#7", Coupon: "MIA10", Link: "deal", Rate: "1.25 USD"}, Time: time.Date(2026, 11, 2, 3, 4, 5, 0, time.UTC),
	}
	switch q.Cursor {
	case "":
		return statements.Page{Lines: []statements.Line{l}, Next: "second"}, nil
	case "second":
		l.TxID, l.Kind = "2", statements.KindRenewal
		return statements.Page{Lines: []statements.Line{l}}, nil
	}
	return statements.Page{}, statements.ErrStaleCursor
}

func (fakeStatements) PayStatements(context.Context, statements.Pay) (uint64, error) { return 1, nil }

func (fakeStatements) ReopenStatement(context.Context, statements.Reopen) (uint64, error) {
	return 1, nil
}

func (fakeStatements) ChangeAccount(context.Context, module.Command) (uint64, error) { return 1, nil }

func (fakeStatements) PaysByAmount() bool { return true }

func (fakeStatements) Balances(_, _ time.Time) ([]statements.Balance, error) {
	return []statements.Balance{{Partner: "acme", Payable: statements.Money{"USD": money.Amount("2.50").Decimal()}}}, nil
}

func (f fakeStatements) Payouts() ([]statements.Payout, error) {
	p, _, err := f.Payout("P1")
	return []statements.Payout{p}, err
}

func (fakeStatements) Payout(id string) (statements.Payout, *statements.Restore, error) {
	return statements.Payout{
		PayoutHeader: statements.PayoutHeader{ID: id, Service: "wise", Status: statements.PayoutPaid, CreatedBy: "anna", CreatedAt: testTime},
		Items:        []statements.PayoutItem{{Partner: "acme", Amount: map[string]string{"USD": "2.50"}}},
	}, nil, nil
}

func (fakeStatements) CreatePayout(context.Context, statements.CreatePayout) (uint64, error) {
	return 1, nil
}

func (fakeStatements) ClosePayout(context.Context, statements.ClosePayout) (uint64, error) {
	return 1, nil
}

func (*fakeLedger) ReviewConversion(context.Context, conversions.Review) (uint64, error) {
	return 1, nil
}

func (*fakeLedger) AssignConversion(context.Context, conversions.Assign) (uint64, error) {
	return 1, nil
}

func TestDefaultMonthIsThatOfTheStatementTimeZone(t *testing.T) {
	a := newRouteAPI(t)
	for _, path := range []string{"/v1/statements", "/v1/statements/acme"} {
		var got salesapi.StatementList
		a.get(path).want(t, 200, "").json(t, &got)
		if got.Month != "2026-12" || got.TimeZone != "Pacific/Auckland" {
			t.Errorf("GET %s has the month %s in %s, want 2026-12 in Pacific/Auckland", path, got.Month, got.TimeZone)
		}
	}
}

func TestSaleWithALostClickIsCreditedRatherThanApproved(t *testing.T) {
	ledger := newFakeLedger("1")
	ledger.entries[0].Attribution = conversions.Attribution{Doubts: conversions.ClickLost}
	a := newTestServer(t, ledger.install)
	var got salesapi.Conversion
	a.get("/v1/conversions/"+knownID).want(t, 200, "").json(t, &got)
	if got.Review != salesapi.ReviewPending || !cmp.Equal(got.ReviewReasons, []string{"click_lost"}) {
		t.Errorf("the review is %q for %q, want pending for click_lost", got.Review, got.ReviewReasons)
	}
	path := "/v1/conversions/" + knownID + "/review"
	if body := a.post(path, `{"decision":"approved"}`).want(t, 409, "statement-state").body; !strings.Contains(body, "credit it to a partner") {
		t.Errorf("the refusal doesn't say what to do: %s", body)
	}
	a.post(path, `{"decision":"rejected"}`).want(t, 200, "")
}

func TestStatementFilesHaveAllLinesAndNoFormulas(t *testing.T) {
	a := newRouteAPI(t)
	for path, want := range map[string]string{
		"/v1/statements/deleted?month=2026-11&format=csv": `partner,month,time,kind,txid,link,revenue,currency,rate,commission,commission_currency,status,held_for,held_until,click_id,order_number,coupon,note
deleted,2026-11,2026-11-02T03:04:05Z,sale,'=1+1,deal,900,JPY,1.25 USD,1.25,USD,payable,,,c,#7,MIA10,
deleted,2026-11,2026-11-02T03:04:05Z,renewal,2,deal,900,JPY,1.25 USD,1.25,USD,payable,,,c,#7,MIA10,
`,
		"/v1/statements?month=2026-11&format=csv": `partner,month,status,currency,sales,revenue,commission,held,in_review,payable,paid,paid_at,paid_by,reference,unpaid_months,owed_held,owed_in_review,owed_payable,owed_months,time_zone,restored_at,payee,payout_method,payout_account,account_holder,payout_changed_at,pending_payout
acme,2026-11,open,EUR,2,,,,,,,,,,2026-10,7.00,,,2026-10 2026-11,Pacific/Auckland,2026-11-20T07:30:00Z,acme,,,,,
acme,2026-11,open,JPY,,1800,,,,,,,,,2026-10,,,,2026-10 2026-11,Pacific/Auckland,2026-11-20T07:30:00Z,acme,,,,,
acme,2026-11,open,USD,,,2.50,,,2.50,,,,,2026-10,,,2.50,2026-10 2026-11,Pacific/Auckland,2026-11-20T07:30:00Z,acme,,,,,
`,
	} {
		if diff := cmp.Diff(want, string(a.do(call{method: "GET", path: path}).body)); diff != "" {
			t.Errorf("GET %s (-want +got):\n%s", path, diff)
		}
	}
}

func TestBadStatementRequestsAreRefused(t *testing.T) {
	a := newRouteAPI(t)
	for _, tt := range []struct {
		path, body string
		status     int
		detail     string
	}{
		{"/v1/statements?month=2026-13", "", 400, "want one like 2026-12"},
		{"/v1/statements?format=pdf", "", 400, "want json, csv or xlsx"},
		{"/v1/statements/nobody", "", 404, "there is no partner"},
		{"/v1/statements/acme?held_for=ever", "", 400, "want review, click or period"},
		{"/v1/statements/acme?format=csv&limit=1", "", 400, "a file has all lines"},
		{"/v1/statements/acme?cursor=stale", "", 409, "start again"},
		{"/v1/statements/acme/pay", `{"payable":{}}`, 400, "is not a month"},
		{"/v1/statements/acme/pay", `{"month":"2026-11","payable":{"USD":"1,25"}}`, 400, "is not an amount"},
		{"/v1/statements/acme/pay", `{"month":"2026-11","payable":{"dollars":"1"}}`, 400, "is not a currency"},
		{"/v1/statements/acme/pay", `{"month":"2026-11","payable":{},"reference":"a\nb"}`, 400, "control characters"},
		{"/v1/payouts", `{"service":"wise","minimum":{"USD":"-1"}}`, 400, "zero or more"},
		{"/v1/payouts", `{"service":"wise","minimum":{"USD":"1,5"}}`, 400, "is not an amount"},
		{"/v1/statements/pay", `{"month":"2026-11","payable":{"acme":{},"nobody":{}}}`, 404, "there is no partner"},
	} {
		c := call{method: "GET", path: tt.path}
		if tt.body != "" {
			c.method, c.body = "POST", tt.body
		}
		if got := a.do(c); got.status != tt.status || !strings.Contains(string(got.body), tt.detail) {
			t.Errorf("%s %s %s = %d %s, want %d with %q", c.method, c.path, c.body, got.status, got.body, tt.status, tt.detail)
		}
	}
}

func TestPartnerTokenSeesOnlyItsOwnStatement(t *testing.T) {
	a := newRouteAPI(t)
	a.put("/v1/partners/mia", `{"coupons":["MIA10"],"commission":{"percent":"10"}}`).want(t, 201, "")
	var made api.Token
	a.post("/v1/tokens", `{"partner":"mia"}`).want(t, 201, "").json(t, &made)
	own := a.do(call{method: "GET", path: "/v1/statements/mia", token: made.Token}).want(t, 200, "")
	if body := string(own.body); strings.Contains(body, "anna") || strings.Contains(body, `"ben"`) {
		t.Errorf("the partner sees the names of the staff: %s", body)
	}
	for _, other := range []string{"acme", "acme?format=csv", "deleted", "nobody"} {
		a.do(call{method: "GET", path: "/v1/statements/" + other, token: made.Token}).want(t, 404, "not-found")
	}
}
