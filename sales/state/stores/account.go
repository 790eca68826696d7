package stores

import (
	"cmp"

	"github.com/shopspring/decimal"

	"turnout/internal/money"
)

// precision is the number of decimals of intermediate results. It affects how commands are applied, so it must never
// change.
const precision = 18

// A portion is an amount of money, and the price of the goods that it pays for. The money is in the currency of an
// order's total, and the goods are in that of its revenue.
type portion struct{ goods, money money.Decimal }

func (p portion) plus(q portion) portion  { return portion{p.goods.Add(q.goods), p.money.Add(q.money)} }
func (p portion) minus(q portion) portion { return portion{p.goods.Sub(q.goods), p.money.Sub(q.money)} }

// share returns the given amount of money with a proportional part of the goods of p.
func (p portion) share(amount money.Decimal) portion {
	switch {
	case amount.Equal(p.money):
		return p
	case amount.IsZero() || p.money.IsZero():
		return portion{money: amount}
	}
	return portion{p.goods.Mul(amount).DivRound(p.money, precision), amount}
}

func (s *Snapshot) price() portion { return portion{s.Revenue.Decimal(), s.Total.Decimal()} }

// An account follows the money of an order through its snapshots. An edit changes only what is open. Goods count
// when they are paid for, and stop counting when money goes back.
type account struct {
	kept portion // what the buyer has paid, and has not got back
	open portion // what the buyer has yet to pay; negative if the store owes a refund

	previous Snapshot
	sold     bool // whether any goods were ever paid for
	reduced  bool // whether any money went back without goods
}

// advance books the changes from the previous snapshot to s. The first snapshot, and one that is settled but doesn't
// show its balance, are taken to be paid for.
func (a *account) advance(s *Snapshot) {
	if s.Due == "" && (s.Stage == Settled || s.Stage == 0) {
		*a = account{sold: a.sold}
	}
	previous := &a.previous
	first, change := previous.Status == 0, s.price().minus(previous.price())
	refund := s.Refunded.Decimal().Sub(previous.Refunded.Decimal())
	unexplained := s.Unexplained.Decimal().Sub(previous.Unexplained.Decimal())
	if refund.IsZero() && s.Returned != "" && previous.Returned != "" {
		// A new item may change the guess at what an earlier refund was for. The first guess stands.
		change = change.plus(portion{s.Returned.Decimal().Sub(previous.Returned.Decimal()), unexplained.Neg()})
	}
	refunded := refund.IsPositive()

	// A refund is first of all for what has left the order, now or earlier.
	if refunded && change.money.IsNegative() {
		returned := change.share(decimal.Max(change.money, refund.Neg()))
		a.kept = a.kept.plus(returned)
		change = change.minus(returned)
		refund = refund.Add(returned.money)
	}
	if a.open = a.open.plus(change); refund.IsPositive() && a.open.money.IsNegative() {
		owed := a.open.share(decimal.Max(a.open.money, refund.Neg()))
		a.settle(owed)
		refund = refund.Add(owed.money)
	}
	// If goods were also added, the change doesn't show all that was returned, and the buyer owes that much more.
	if named := refund.Sub(decimal.Max(unexplained, decimal.Zero)); named.IsPositive() && (first || change.money.IsPositive()) {
		a.settle(s.price().share(named.Neg()))
		refund = refund.Sub(named)
	}
	a.collect(s, first)
	if refund.IsPositive() {
		a.giveBack(refund)
	}
	// A conversion between currencies is not exact, so it limits the goods only where that may be needed.
	if refunded && (a.reduced || s.Rate == "") {
		limit := a.kept.money.DivRound(cmp.Or(s.Rate, "1").Decimal(), precision)
		a.kept.goods = decimal.Max(decimal.Min(a.kept.goods, limit), decimal.Zero)
	}
	a.previous = *s
}

// settle books the payment of p, which is a refund if it is negative.
func (a *account) settle(p portion) { a.kept, a.open = a.kept.plus(p), a.open.minus(p) }

// collect books the payments that the balance of s shows.
func (a *account) collect(s *Snapshot, first bool) {
	due := s.Due.Decimal()
	switch {
	case a.open.money.IsZero() || s.Overpaid && a.open.money.IsPositive():
		a.settle(a.open)
	case s.Overpaid:
	case (s.Due != "" || first) && due.LessThan(a.open.money):
		a.settle(a.open.share(a.open.money.Sub(due)))
	}
	if s.Overpaid && first {
		a.settle(portion{money: due})
	}
	a.sold = a.sold || a.kept.goods.IsPositive()
}

// giveBack books money that went back without goods. It reduces the goods in proportion.
func (a *account) giveBack(amount money.Decimal) {
	a.reduced = true
	if amount.LessThan(a.kept.money) {
		a.kept = a.kept.minus(a.kept.share(amount))
	} else {
		a.kept = portion{}
	}
}

// revenue returns the goods that are paid for, rounded to the decimals of like.
func (a *account) revenue(like money.Amount) money.Amount {
	return money.Amount(decimal.Max(a.kept.goods, decimal.Zero).StringFixed(int32(money.Scale(like.Decimal()))))
}
