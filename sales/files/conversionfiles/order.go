package conversionfiles

import (
	"cmp"
	"slices"
	"strings"

	"turnout/internal/advice"
	"turnout/internal/money"
	"turnout/sales/salesapi"
	"turnout/sales/state/conversions"
)

// An order holds the rows of a file that belong to one conversion: its items and corrections.
type order struct {
	txID    string
	known   *conversions.State // the stored conversion, or nil
	rows    []*saleRow
	err     error // the reason why the rows are rejected
	outcome salesapi.RowResult
}

// exists reports whether the order's conversion is already booked.
func (o *order) exists() bool { return o.known != nil && !o.known.Withdrawn }

// newAliases returns the IDs that identify the whole order and that its conversion doesn't have yet.
// An ID that only some items have is omitted, because a postback with it would replace the total.
func (o *order) newAliases() (ids []string) {
	var stored []string
	if o.known != nil {
		stored = o.known.Aliases
	}
	items := slices.DeleteFunc(slices.Clone(o.rows), func(r *saleRow) bool { return r.negative })
	candidates := o.rows[0].ids[:min(len(o.rows[0].ids), 1)]
	if len(items) > 0 {
		candidates = items[0].ids
	}
	for _, id := range candidates {
		if id != o.txID && len(stored)+len(ids) < conversions.MaxAliases && !slices.Contains(stored, id) &&
			!slices.ContainsFunc(items, func(r *saleRow) bool { return !slices.Contains(r.ids, id) }) {
			ids = append(ids, id)
		}
	}
	return ids
}

// A summary is what the rows of an order state. An empty field means that they don't specify it.
type summary struct {
	status      conversions.Status
	currency    string
	gross       money.Amount // the sum of the items, before corrections
	corrections []conversions.Correction
	reversed    bool // a correction has the status Rejected
}

// itemKey returns a string that distinguishes the items of an order. It is empty if the file has
// nothing to tell them apart.
func (r *saleRow) itemKey() string {
	key := strings.Join(append([]string{r.item}, r.otherIDs()...), " ")
	return strings.TrimSpace(key[:min(len(key), conversions.MaxTxID)])
}

// summarize adds up the rows. It fails if they contradict each other.
func (o *order) summarize() (s summary, err error) {
	var items []*saleRow
	var withCurrency *saleRow
	for _, r := range o.rows {
		if r.currency != "" {
			if withCurrency != nil && r.currency != s.currency {
				return s, advice.Fieldf("currency", "line %d of the order is in %s, and line %d in %s", withCurrency.line, s.currency, r.line, r.currency)
			}
			withCurrency, s.currency = r, r.currency
		}
		if r.negative {
			s.corrections = append(s.corrections, conversions.Correction{Amount: r.payout, ID: o.correctionID(r)})
			s.reversed = s.reversed || r.status == conversions.Rejected
			continue
		}
		items = append(items, r)
		// The order is rejected only if all items are, and pending as long as any item is.
		if s.status == 0 || s.status == conversions.Rejected && r.status != 0 || r.status == conversions.Lead {
			s.status = r.status
		}
		if s.gross == "" {
			s.gross = r.payout
		} else if r.payout != "" {
			s.gross = s.gross.Add(r.payout)
		}
	}
	if err := checkItems(items); err != nil {
		return s, err
	}
	if s.status == conversions.Rejected && slices.ContainsFunc(items, func(r *saleRow) bool { return r.status == 0 }) {
		s.status = 0
	}
	if o.isPartialRejection(&s, items) {
		s.status = 0
		s.gross = ""
		s.reversed = true
	}
	for _, r := range items {
		if r.status == conversions.Rejected && s.status != conversions.Rejected && !r.payout.IsZero() {
			s.corrections = append(s.corrections, conversions.Correction{Amount: r.payout, ID: r.itemKey()})
		}
	}
	return s, nil
}

// checkItems returns an error if two rows could be versions of the same sale rather than two items.
func checkItems(items []*saleRow) error {
	if len(items) < 2 {
		return nil
	}
	seen := map[string]*saleRow{}
	for _, r := range items {
		other := seen[r.itemKey()]
		switch {
		case other == nil:
			seen[r.itemKey()] = r
		case r.id() == "":
			return advice.InField("txid", advice.Newf("line %d and line %d are for the same click", other.line, r.line).
				InText("; if these are several sales, set the column with their order numbers: column=txid=NAME").Offer(advice.Column("txid", "")))
		case r.status != other.status:
			return advice.Fieldf("status", "line %d and line %d have different statuses for the same order, and nothing shows that they are different items; keep only the current row", other.line, r.line)
		}
	}
	return nil
}

// isPartialRejection reports whether the rows reject only some items of a known conversion.
func (o *order) isPartialRejection(s *summary, items []*saleRow) bool {
	if s.status != conversions.Rejected || s.gross.IsZero() || !o.exists() || !counts(o.known) {
		return false
	}
	return items[0].item != "" && s.gross.Compare(conversions.Uncorrected(o.known.Payout, o.known.Corrections)) < 0
}

// mayLackItems reports whether the rows are items that add up to less than the known conversion.
// The amounts of items aren't stored, so a missing item looks the same as a reduced payout.
func (o *order) mayLackItems() bool {
	if !o.exists() || !counts(o.known) || o.rows[0].item == "" {
		return false
	}
	s, err := o.summarize()
	return err == nil && s.gross != "" && s.status != conversions.Rejected && s.gross.Compare(o.known.Payout) < 0
}

// repeatedItem returns a row that has the same IDs, item and payout as the one before it, or nil.
// Such rows differ only in skipped columns, so they could also be one sale that was exported twice.
func (o *order) repeatedItem() *saleRow {
	for i, r := range o.rows[1:] {
		if !r.negative && !r.payout.IsZero() && r.equal(o.rows[i]) {
			return r
		}
	}
	return nil
}

// agreesWith reports whether the order's amount is consistent with that of k.
func (o *order) agreesWith(k *conversions.State) bool {
	s, err := o.summarize()
	return err == nil && (s.gross == "" || k.Payout.IsZero() || s.gross.Compare(conversions.Uncorrected(k.Payout, k.Corrections)) == 0 ||
		s.gross.Compare(conversions.Uncorrected(k.Payout, s.corrections)) == 0)
}

// nextState returns the state of the conversion after the order's rows have been applied. What the
// rows don't specify stays as it is. A correction that the conversion already has is not subtracted
// again, and a row with the amount before the corrections doesn't take them back.
func (o *order) nextState(defaultCurrency string, hasLedger bool) (next conversions.State, err error) {
	s, err := o.summarize()
	if err != nil {
		return next, err
	}
	current := conversions.State{Version: conversions.Version{Status: conversions.Sale, Payout: "0", Currency: cmp.Or(s.currency, defaultCurrency)}}
	if o.exists() {
		current = *o.known
	}
	next = current
	next.Status = cmp.Or(s.status, current.Status)
	sameCurrency := s.currency == "" || s.currency == current.Currency
	switch {
	case s.gross == "" && len(s.corrections) == 0:
	case s.gross == "" && !o.exists():
		if !s.reversed {
			return next, advice.Fieldf("payout", "the row is a correction, but its order is neither in the file nor booked")
		}
		next.Status, next.Payout = conversions.Rejected, conversions.Uncorrected("0", s.corrections)
	case s.gross == "" && !counts(&current):
	case s.gross == "" && !sameCurrency:
		return next, advice.Fieldf("currency", "the correction is in %s, but the conversion is in %s", s.currency, current.Currency)
	case s.gross == "":
		err = subtract(&next, s.corrections, s.reversed)
		if !hasLedger && counts(&next) {
			err = advice.Fieldf("payout", "a correction without the other rows of its order can be imported once all nodes have been upgraded")
		}
	case s.status == conversions.Rejected:
		if len(current.Corrections) == 0 || counts(&current) {
			next.Payout = s.gross
			next.Currency = cmp.Or(s.currency, current.Currency)
			next.Corrections = nil
		}
	case o.exists() && sameCurrency && s.gross.Compare(conversions.Uncorrected(current.Payout, s.corrections)) == 0:
	case o.exists() && sameCurrency && s.gross.Compare(conversions.Uncorrected(current.Payout, current.Corrections)) == 0:
		err = subtract(&next, s.corrections, s.reversed)
	default:
		next.Payout = s.gross
		next.Currency = cmp.Or(s.currency, current.Currency)
		next.Corrections = nil
		err = subtract(&next, s.corrections, s.reversed)
	}
	// An order of which nothing is left is canceled. One that already is canceled keeps its amount.
	if next.Payout.IsZero() && len(next.Corrections)+len(s.corrections) > 0 {
		next.Status = conversions.Rejected
		if !counts(&current) {
			next = current
		}
	}
	return next, err
}

// subtract subtracts the corrections that c doesn't have yet from its payout. If they exceed the
// payout, subtract fails, unless reversed is set, in which case nothing is left.
func subtract(c *conversions.State, corrections []conversions.Correction, reversed bool) error {
	unmatched := slices.Clone(c.Corrections)
	for _, correction := range corrections {
		if i := slices.IndexFunc(unmatched, func(old conversions.Correction) bool {
			return (old.ID == correction.ID || old.ID == "" || correction.ID == "") && old.Amount.Compare(correction.Amount) == 0
		}); i >= 0 {
			unmatched = slices.Delete(unmatched, i, i+1)
			continue
		}
		if correction.Amount.Compare(c.Payout) > 0 {
			if !reversed {
				return advice.Fieldf("payout", "the correction of -%s is more than the %s that is left of the order", correction.Amount, c.Payout)
			}
			correction.Amount = c.Payout
		}
		if len(c.Corrections) == conversions.MaxCorrections {
			return advice.Fieldf("payout", "the order has more than %d corrections", conversions.MaxCorrections)
		}
		c.Payout, c.Corrections = c.Payout.Sub(correction.Amount), append(slices.Clip(c.Corrections), correction)
	}
	return nil
}
