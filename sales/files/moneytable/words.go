package moneytable

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"turnout/internal/sheet"
)

// Stems is a list of folded words that identify the subject of a column name.
type Stems []string

// NewStems returns the comma-separated stems in list.
func NewStems(list string) Stems {
	var stems Stems
	for stem := range sheet.NewWords(list) {
		stems = append(stems, stem)
	}
	return stems
}

// wholeStems holds the longer stems that also occur in unrelated words, as "custo" does in "customer".
var wholeStems = sheet.NewWords("custo")

// In reports whether name contains one of the stems. A stem of up to four letters must be a whole
// word, unless its script doesn't separate words. Longer stems, other than wholeStems, can be part of
// a compound.
func (s Stems) In(name string) bool {
	if len(name) > maxNameLen {
		return false
	}
	folded, words := sheet.Fold(name), sheet.SplitWords(name)
	for i, word := range words {
		words[i] = sheet.Fold(word)
	}
	return slices.ContainsFunc(s, func(stem string) bool {
		first, _ := utf8.DecodeRuneInString(stem)
		if utf8.RuneCountInString(stem) > 4 && !wholeStems.Has(stem) || unicode.In(first, unicode.Han, unicode.Katakana, unicode.Hiragana, unicode.Hangul) {
			return strings.Contains(folded, stem)
		}
		return stem == folded || slices.Contains(words, stem)
	})
}

// currencyNames holds the names of a column of currencies, preferred ones first.
var currencyNames = sheet.NewWords(`commission currency, payout currency, currency, currency code, account currency, transaction currency,
	cnv currency, offer currency, event revenue currency, ccy, währung, waehrung, währungscode, devise, code de la devise, code devise, monnaie,
	moneda, código de moneda, divisa, moeda, código da moeda, valuta, codice valuta, valutacode, valutakod, valutakode, munteenheid,
	valuutta, valuuttakoodi, waluta, kod waluty, měna, kód měny, pénznem, monedă, para birimi, para birimi kodu, νόμισμα,
	валюта, код валюты, mata uang, tiền tệ, 通貨, 通貨コード, 货币, 币种, 货币代码, 幣別, 통화, 통화 코드`)

// rateStems occur in the names of ratios and averages, which are never the amount.
var rateStems = NewStems(`rate, ratio, percent, pct, per, avg, average, epc, ecpc, ecpm, cpc, cpm, cpv, cpl, cpp, ctr, cvr, cr, roi, roas, return on,
	satz, prozent, provisionssatz, durchschn, pro, taux, moy, moyen, par, tasa, porcentaje, promedio, medio, prom, por, taxa, méd,
	tasso, percentuale, gem, stawka, śr, oran, ort, ставка, процент, средн, 率, 単価, 平均, 율, 평균`)

// derivedStems occur in the names of amounts that are calculated from the amount, that limit it, or
// that someone else gets.
var derivedStems = NewStems(`converted, cumulative, running, lifetime, mtd, ytd, budget, limit, cap, target, goal, remaining, planned, forecast,
	original, previous, old, shipping, delivery, network fee, kumuliert, umgerechnet`)

// qualifiers holds the words that don't change the meaning of a name such as "Cost" or "Commission".
var qualifiers = sheet.NewWords(`total, net, daily, actual, est, estimated, your, my, our, ad, ads, advertising, media, marketing, campaign, affiliate,
	publisher, partner, referral, earned, due, amount, amt`)

// countStems occur in the names of counts and identifiers, which are numbers but not amounts.
var countStems = NewStems(`id, no, nr, number, code, count, quantity, qty, items, units, clicks, impr, impressions, views, adds, orders,
	nights, days, year, month, week, hour,
	anzahl, menge, nummer, klicks, quantité, numéro, clics, cantidad, impresiones, quantidade, cliques, impressões, quantità, clic, aantal,
	klikken, vertoningen, antal, klick, visningar, ilość, kliknięcia, wyświetlenia, adet, tıklama, gösterim, количество, клики, показы,
	数量, 回数, クリック, 点击, 展示, 수량, 클릭, 노출`)

// statisticLabels holds the labels of summary rows that are not sums.
var statisticLabels = sheet.NewWords(`average, avg, mean, median, minimum, maximum, durchschnitt, mittelwert, moyenne, promedio, média,
	gemiddelde, średnia, среднее, 平均, 평균`)

// allWords holds the words with which a pivot table marks a row that isn't broken down by a column.
var allWords = sheet.NewWords(`all, alle, tous, toutes, tout, todos, todas, todo, tutti, tutte, alla, wszystkie, tümü, все, すべて, 全部, 전체`)
