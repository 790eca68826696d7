package partners

import (
	"strings"
	"time"
	"unicode"

	"turnout/admin/route"
	"turnout/api"
	"turnout/internal/iso4217"
	"turnout/internal/money"
	"turnout/raftstore/module"
	"turnout/sales/salesapi"
	"turnout/sales/state/commission"
	"turnout/sales/state/statements"
)

func parseCurrency(text string) (string, error) {
	currency, err := iso4217.Parse(text)
	if err != nil {
		return "", api.NewProblem(api.KindInvalid, "currency: %v", err).At("currency", text)
	}
	return currency, nil
}

// maxAmountLength is far below the length that stored amounts can have.
const maxAmountLength = 18

// parseAmount parses the fields amount and currency of a request.
func parseAmount(text, currencyText string) (amount money.Decimal, currency string, err error) {
	if currency, err = parseCurrency(currencyText); err != nil {
		return amount, "", err
	}
	if len(text) > maxAmountLength {
		return amount, "", api.NewProblem(api.KindInvalid, "amount: is %q, want at most %d characters", api.Clip(text), maxAmountLength).At("amount", api.Clip(text))
	}
	digits := int32(commission.MinorDigits(currency))
	amount, ok := money.ParseDecimal(text)
	if !ok || amount.IsZero() || !amount.Equal(amount.Truncate(digits)) {
		problem := api.NewProblem(api.KindInvalid, "amount: is %q, want a number other than 0, with at most %d decimals after a point", api.Clip(text), digits)
		return amount, "", problem.At("amount", text)
	}
	return amount, currency, nil
}

// parseDay returns the start of a day in the time zone of statements. The day must have begun.
func (a *API) parseDay(field, text string) (time.Time, error) {
	now := a.Router.Now()
	_, name, err := a.Statements.MonthAt(now)
	if err != nil {
		return time.Time{}, err
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return time.Time{}, err
	}
	day, err := time.ParseInLocation(time.DateOnly, text, zone)
	if err != nil || day.After(now) || day.Year() < 2000 {
		today := now.In(zone).Format(time.DateOnly)
		return day, api.NewProblem(api.KindInvalid, "%s: is %q, want a date from 2000-01-01 to %s", field, api.Clip(text), today).At(field, text)
	}
	return day, nil
}

func (a *API) changeAccount(w *route.Response, r *route.Request, c module.Command) error {
	ctx, cancel := r.WriteContext()
	defer cancel()
	index, err := a.Statements.ChangeAccount(ctx, c)
	if err == nil {
		w.RaiseIndex(index)
	}
	return err
}

// addToAccount replicates c for the partner in the path, and responds with the current statement.
func (a *API) addToAccount(w *route.Response, r *route.Request, c module.Command) error {
	if err := a.checkPayee(r.Param); err != nil {
		return err
	}
	if err := a.changeAccount(w, r, c); err != nil {
		return err
	}
	now := a.Router.Now()
	m, _, err := a.Statements.MonthAt(now)
	if err != nil {
		return err
	}
	return a.respondWithStatement(w, r, statements.Query{Partner: r.Param, Month: m, Now: now, Limit: defaultStatementPage})
}

func (a *API) recordPayment(w *route.Response, r *route.Request) (err error) {
	var in salesapi.PaymentRequest
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	c := statements.RecordPayment{Partner: r.Param, By: a.Router.Author(r).Name, Reference: in.Reference}
	if c.Amount, c.Currency, err = parseAmount(in.Amount, in.Currency); err != nil {
		return err
	}
	if err := checkReference(in.Reference); err != nil {
		return err
	}
	if in.Date != "" {
		day, err := a.parseDay("date", in.Date)
		if err != nil {
			return err
		}
		c.Date = day.Add(12 * time.Hour).UTC() // Noon is the same day in most other time zones.
	}
	return a.addToAccount(w, r, c)
}

func (a *API) adjustAccount(w *route.Response, r *route.Request) (err error) {
	var in salesapi.AdjustmentRequest
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	c := statements.Adjust{Partner: r.Param, Note: strings.TrimSpace(in.Note)}
	if c.Amount, c.Currency, err = parseAmount(in.Amount, in.Currency); err != nil {
		return err
	}
	if c.Note == "" || len(c.Note) > statements.MaxReference || strings.ContainsFunc(c.Note, unicode.IsControl) {
		return api.NewProblem(api.KindInvalid, "note: want 1 to %d bytes, without control characters", statements.MaxReference).At("note", in.Note)
	}
	return a.addToAccount(w, r, c)
}

func (a *API) returnTransfer(w *route.Response, r *route.Request) (err error) {
	var in salesapi.ReturnRequest
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	c := statements.ReturnTransfer{Payout: r.Param, Partner: in.Partner, By: a.Router.Author(r).Name, Reference: in.Reference}
	if c.Currency, err = parseCurrency(in.Currency); err != nil {
		return err
	}
	if err := checkReference(in.Reference); err != nil {
		return err
	}
	if err := a.changeAccount(w, r, c); err != nil {
		return payoutProblem(err, r.Param)
	}
	return a.getPayout(w, r)
}
