package partners

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"turnout/internal/money"
	"turnout/raftstore/module"
	"turnout/sales/state/commission"
	"turnout/sales/state/conversions"
)

// Limits on a partner's coupons.
const (
	maxCoupons = 1000
	maxCoupon  = 255 // in bytes
)

// Terms returns the partner's commission, or nil if it has none. A payout_share below 100 % is a
// commission of that percentage. p may be nil.
func (p *Partner) Terms() *commission.Terms {
	switch {
	case p == nil:
		return nil
	case p.Commission == nil && p.Share != "" && p.Share.Compare("100") != 0:
		return &commission.Terms{Percent: p.Share, RoundDown: true}
	}
	return p.Commission
}

// Commission implements [conversions.Partners].
func (p *Partners) Commission(tx *module.Tx, name string) (*commission.Terms, error) {
	e, err := partnerType.Read(tx.Bolt, name)
	if e == nil || err != nil {
		return nil, err
	}
	return e.Value.Terms(), nil
}

// ShareOf returns the amount and currency that an outgoing postback reports for a conversion: the
// commission, or else the payout_share, rounded down as by [money.Amount.Percent].
func (p *Partner) ShareOf(payout money.Amount, currency string) (money.Amount, string) {
	if p.Commission != nil {
		return p.Commission.Of(payout, currency), p.Commission.CurrencyFor(currency)
	}
	return payout.Percent(p.Share), currency
}

// AsBooked returns a copy of the named partner p whose [Partner.ShareOf] uses the terms that the ledger
// booked version v of e with. It changes nothing if e is nil, or has no commission for the partner.
func (p Partner) AsBooked(name string, e *conversions.Entry, v *conversions.Pending) Partner {
	if e == nil || e.Commission == nil || e.Partner != name {
		return p
	}
	i := slices.IndexFunc(e.Versions, func(booked conversions.EntryVersion) bool { return booked.Seq == v.Seq })
	switch c := e.Commission; {
	case i >= 0 && v.Status == conversions.Sale && e.Versions[i].Commission == "":
		p.Commission = &commission.Terms{Percent: "0"} // for example, a renewal after the last month
	case c.RoundDown:
		p.Commission, p.Share = nil, c.Percent
	default:
		p.Commission = &c.Terms
	}
	return p
}

// validateCommission validates and normalizes Share, Coupons and Commission, which are the fields that
// commands use. It is also called when a command is decoded, so it must not become stricter.
func (p *Partner) validateCommission() error {
	share, err := money.ParseAmount(string(p.Share))
	if err != nil || share.Compare("100") > 0 {
		return fieldError("payout_share", `%q is not a percentage from "0" to "100"`, string(p.Share))
	}
	p.Share = share
	if len(p.Coupons) > maxCoupons {
		return fieldError("coupons", "has %d codes, want at most %d", len(p.Coupons), maxCoupons)
	}
	var codes []string
	for _, code := range p.Coupons {
		code = strings.TrimSpace(code)
		if code == "" || len(code) > maxCoupon || !utf8.ValidString(code) || strings.ContainsFunc(code, unicode.IsControl) {
			return fieldError("coupons", "%.40q is not a code of 1 to %d bytes without control characters", code, maxCoupon)
		}
		if !hasCoupon(codes, code) {
			codes = append(codes, code)
		}
	}
	p.Coupons = codes
	if p.Commission == nil {
		return nil
	}
	terms := *p.Commission // It may be shared with a stored partner.
	if field, err := terms.Normalize(); err != nil {
		return fieldError(strings.TrimSuffix("commission."+field, "."), "%v", err)
	}
	p.Commission = &terms
	if p.Share.Compare("100") != 0 {
		return fieldError("payout_share", "is %q, but there is also a commission, which replaces it; leave out one of them", p.Share)
	}
	return nil
}

func hasCoupon(codes []string, code string) bool {
	return slices.ContainsFunc(codes, func(other string) bool { return strings.EqualFold(other, code) })
}

// ByCoupon returns the name of the partner that has a coupon code. It ignores case and surrounding
// white space.
func ByCoupon(entries map[string]Entry, code string) (name string, ok bool) {
	code = strings.TrimSpace(code)
	for name, e := range entries {
		if hasCoupon(e.Value.Coupons, code) {
			return name, true
		}
	}
	return "", false
}

// couponConflict returns a *[link.FieldError] as conflict if a partner other than the named one has
// one of the coupons. err reports a storage failure.
func couponConflict(tx *module.Tx, name string, coupons []string) (conflict, err error) {
	if len(coupons) == 0 {
		return nil, nil
	}
	entries, err := partnerType.ReadAll(tx.Bolt)
	delete(entries, name)
	for _, code := range coupons {
		if other, taken := ByCoupon(entries, code); taken {
			return fieldError("coupons", "%q already belongs to the partner %s, and case is ignored; remove it there first", code, other), err
		}
	}
	return nil, err
}
