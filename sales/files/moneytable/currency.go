package moneytable

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"turnout/api"
	"turnout/internal/advice"
	"turnout/internal/iso4217"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
)

// wordOrSign matches a word or currency sign, such as "EUR", "€" or "CA$", with a preceding "in".
var wordOrSign = regexp.MustCompile(`(?i)(?:(?:^|[ _(])(in|en|em|w|i|в)[ _])?(\pL{0,3}\p{Sc}|\pL+)`)

// wordlikeCurrencies holds the currency codes and abbreviations that are also words or names.
var wordlikeCurrencies = sheet.NewWords(`all, top, try, cup, pen, mad, bob, gel, sos, mop, ron, cop, bam, dop, yer, amd, php, sar, mur, kes,
	ars, ern, mnt, mvr, lak, std, sek, rub, lei, fr, ft, rs, rm, rp, tl, kr, р, đ, euro, euros`)

// CutCurrency removes the currency from a column name or title, such as "Cost (EUR)" or "Provision
// in €". It returns no currencies if the text mentions none, or several that differ.
func CutCurrency(text string) (rest string, currencies []string) {
	rest = text
	if len(text) > maxNameLen {
		return text, nil
	}
	matches := wordOrSign.FindAllStringSubmatchIndex(text, -1)
	for _, m := range slices.Backward(matches) {
		word := text[m[4]:m[5]]
		found := iso4217.OfSign(word)
		if found == nil {
			continue
		}
		before, after := strings.TrimRight(text[:m[4]], " "), strings.Trim(text[m[5]:], " .")
		delimited := m[2] >= 0 || strings.HasSuffix(before, "(") || strings.HasSuffix(before, "[") || strings.HasSuffix(before, ",") || strings.HasSuffix(before, ":")
		endsName := after == "" || after[0] == ')' || after[0] == ']'
		capitalized := len(word) == 3 && word == strings.ToUpper(word) && text != strings.ToUpper(text)
		if wordlikeCurrencies.Has(sheet.Fold(word)) && (!endsName || !capitalized && (!delimited || strings.EqualFold(word, "all"))) {
			continue
		}
		if currencies = sheet.CommonCurrencies(currencies, found); currencies == nil {
			return text, nil
		}
		rest = rest[:m[0]] + " " + rest[m[1]:]
	}
	return rest, currencies
}

// isCurrency reports whether value is a currency code or sign, and not just a word.
func isCurrency(value string) bool {
	return sheet.ParseCurrencies(value) != nil && (!wordlikeCurrencies.Has(sheet.Fold(value)) || strings.HasPrefix(sheet.Fold(value), "euro") ||
		len(value) == 3 && value == strings.ToUpper(value) && value != "ALL")
}

// findCurrency sets the currencies that apply to rows without one of their own. It records a doubt
// if the file contradicts itself about the currency of the amounts.
func (t *Table) findCurrency() {
	f := &t.format
	f.inName = t.amount.currencies
	f.inFile = t.amount.signs
	f.mixed = t.amount.mixedSigns
	if t.currency != nil {
		if t.currency.Explicit {
			f.inName = nil
		}
		for _, value := range t.currency.Values {
			found := sheet.ParseCurrencies(value)
			if found == nil {
				continue
			}
			if sheet.CommonCurrencies(f.inName, found) == nil {
				t.Doubt(advice.Newf("the amounts are in the column %s, but the column %s has the currency %q", t.amount.Quoted(), t.currency.Quoted(), value).
					InText("; set skip_column=%s if it is about other amounts, or else column=currency=%[1]s", Argument(t.currency.Name)).
					Offer(advice.Set("skip_column", t.currency.Name), advice.Column(Currency, t.currency.Name)))
				t.currency.Explicit = true
				t.Skip(t.currency)
				t.currency = nil
				f.inFile = t.amount.signs
				f.mixed = t.amount.mixedSigns
				break
			}
			f.inFile = sheet.CommonCurrencies(f.inFile, found)
			f.mixed = f.mixed || f.inFile == nil
		}
	}
	if f.mixed {
		f.inFile = nil
	}
	if inTitles := t.currenciesInTitles(); !f.mixed && len(f.inFile) != 1 && sheet.CommonCurrencies(f.inFile, inTitles) != nil {
		if f.inFile == nil && f.inName == nil && t.mapping.Currency == "" {
			t.note(0, 1, "the currency was taken from the rows above the column names")
		}
		f.inFile = sheet.CommonCurrencies(f.inFile, inTitles)
	}
	t.checkOtherCurrencies()
}

// statesCurrency matches the titles in which a code is a currency, such as "Amounts in CAD",
// "Costs (CAD)" and "Unit: CAD", as opposed to "CAD software".
var statesCurrency = regexp.MustCompile(`\p{Sc}|(?:^| )(?i:in|en|em|w|i|в) |\(\pL{2,3}\)|: [A-Z]{3}$`)

// currenciesInText returns the currencies that a title or footnote can refer to, or nil.
func currenciesInText(text string) (currencies []string) {
	if isCurrency(text) {
		return sheet.ParseCurrencies(text)
	}
	if len(text) <= maxNameLen && (statesCurrency.MatchString(text) || currencyNames.Mentioned(text)) {
		_, currencies = CutCurrency(text)
	}
	return currencies
}

// currenciesInTitles returns the currencies that the rows above the header row agree on, or nil.
func (t *Table) currenciesInTitles() (currencies []string) {
	for _, title := range t.sheet.Titles {
		found := currenciesInText(title)
		if currencies = sheet.CommonCurrencies(currencies, found); currencies == nil && found != nil {
			return nil
		}
	}
	return currencies
}

// checkOtherCurrencies records a doubt if an unused column suggests another currency than the one
// that would be used.
func (t *Table) checkOtherCurrencies() {
	f := &t.format
	assumed, _ := t.resolveCurrency(nil, "") // empty if the rows differ or the file has no currency
	unspecified := assumed == "" && !f.mixed && f.inName == nil && f.inFile == nil
	if unspecified {
		assumed = t.defaultCurrency
	}
	var evidence, currency string // suggest a currency for amounts that have none
	for _, c := range t.Undecided() {
		switch {
		case c.Most(isCurrency):
			differs := slices.ContainsFunc(c.Values, func(value string) bool {
				return isCurrency(value) && !slices.Contains(sheet.ParseCurrencies(value), assumed)
			})
			// A column such as "Order currency" is harmless if the amounts have their own currency.
			settled := t.currency != nil && t.currency.Explicit || len(f.inName) == 1 || f.mixed && t.currency == nil ||
				t.currency != nil && (t.spec.UnrelatedStems.In(c.Title) || t.isRelated(t.currency)) && !t.isRelated(c) ||
				!unspecified && derivedStems.In(c.Title)
			if (differs || unspecified) && !settled {
				likely := t.currency == nil && f.inFile == nil && (unspecified || !t.spec.UnrelatedStems.In(c.Title)) || t.spec.AmountStems.In(c.Title)
				t.DoubtSkipped(c, "currencies", Currency, likely)
				if likely {
					t.currency = c
					t.findCurrency()
					return
				}
			}
		case unspecified && evidence == "" && c.HasNumbers():
			if found := sheet.CommonCurrencies(c.currencies, c.signs); found != nil && !slices.Contains(found, assumed) {
				evidence, currency = fmt.Sprintf("the column %s is in %s", c.Quoted(), found[0]), found[0]
			}
		}
	}
	// A footnote may be about only some rows or another amount, and titles may contradict each other.
	for _, text := range slices.Concat(t.sheet.Titles, t.footnotes) {
		if found := currenciesInText(text); unspecified && found != nil && !slices.Contains(found, assumed) {
			evidence, currency = fmt.Sprintf("the file has the note %q", textfile.Clip(text)), found[0]
			break
		}
	}
	if evidence != "" {
		t.Doubt(advice.Newf("the column %s has no currency, but %s", t.amount.Quoted(), evidence).
			InText("; set the currency of the amounts, as in currency=%s", currency).Offer(advice.Set("currency", currency), advice.Ask("currency")))
		t.mapping.Currency = currency
	} else if unspecified && t.amount.nonZero && (t.currency == nil || t.currency.Count == 0) {
		m := advice.Newf("the file has no currency, so new amounts are in %s", t.defaultCurrency).InText("; for another one, set currency=CODE").Offer(advice.Ask("currency"))
		t.notices = append(t.notices, api.Notice{Notice: m.Error(), Times: 1, Advice: &m.Advice})
	}
}

// resolveCurrency returns the currency of an amount, given the currencies that its sign can stand
// for and the text of its row's currency cell. It returns "" if neither the file nor the mapping
// specifies one.
func (t *Table) resolveCurrency(signs []string, cell string) (string, error) {
	f := &t.format
	stated := f.inName
	if cell != "" {
		if stated = sheet.ParseCurrencies(cell); stated == nil {
			_, err := iso4217.Parse(cell)
			return "", err
		}
		stated = sheet.CommonCurrencies(stated, f.inName)
	}
	candidates := sheet.CommonCurrencies(signs, stated)
	switch {
	case candidates == nil && signs != nil:
		return "", fmt.Errorf("the amount has the sign of %s, but its currency is given as %s", signs[0], stated[0])
	case candidates == nil && t.mapping.Currency != "":
		return t.mapping.Currency, nil
	case candidates == nil && f.mixed:
		return "", advice.Newf("the row has no currency, and the other rows have several").InText("; set currency=CODE for such rows").Offer(advice.Ask("currency"))
	case candidates == nil:
		if candidates = f.inFile; candidates == nil {
			return "", nil
		}
	}
	if len(candidates) == 1 {
		return candidates[0], nil
	}
	// Several currencies share the sign. A dollar sign on its own has always meant USD.
	preferred := []string{t.mapping.Currency, t.defaultCurrency, "USD"}
	if len(f.inFile) == 1 {
		preferred = slices.Insert(preferred, 1, f.inFile[0])
	}
	for _, code := range preferred {
		if slices.Contains(candidates, code) {
			return code, nil
		}
	}
	m := advice.Newf("the currency could be %s", strings.Join(candidates, " or ")).InText("; set it, as in currency=%s", candidates[0])
	for _, code := range candidates {
		m.Offer(advice.Set("currency", code))
	}
	return "", m
}

// currencyCell returns the text in the row's column of currencies, or "" if there is none.
func (t *Table) currencyCell(cells []sheet.Cell) string {
	if t.currency == nil || cells[t.currency.Index].IsEmpty() {
		return ""
	}
	return textfile.Clip(cells[t.currency.Index].Text)
}
