package sheet

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// Fold is like [NormalizeName], but also removes accents, so that "Día" and "DIA" are equal.
func Fold(s string) string {
	if strings.ContainsFunc(s, func(r rune) bool { return r >= utf8.RuneSelf }) {
		s = strings.ReplaceAll(norm.NFKD.String(s), "ı", "i")
	}
	return NormalizeName(s)
}

// Words is a ranked set of words or phrases. Its keys are folded with [Fold], and its values are
// their positions in the original list.
type Words map[string]int

// NewWords returns the set of the comma-separated phrases in lists.
func NewWords(lists ...string) Words {
	w := Words{}
	for phrase := range strings.SplitSeq(strings.Join(lists, ","), ",") {
		if key := Fold(phrase); key != "" && !w.Has(key) {
			w[key] = len(w)
		}
	}
	return w
}

// Has reports whether w contains the folded phrase.
func (w Words) Has(folded string) bool {
	_, ok := w[folded]
	return ok
}

// Mentioned reports whether one of the words of text is in w.
func (w Words) Mentioned(text string) bool {
	for _, word := range SplitWords(text) {
		if w.Has(Fold(word)) {
			return true
		}
	}
	return false
}

// SplitWords returns the runs of letters in text. It also splits words in camel case.
func SplitWords(text string) []string {
	var words []string
	start, previous := -1, ' '
	for i, r := range text + " " {
		isLetter := unicode.IsLetter(r) || unicode.IsMark(r)
		if start >= 0 && (!isLetter || unicode.IsUpper(r) && unicode.IsLower(previous)) {
			words, start = append(words, text[start:i]), -1
		}
		previous = r
		if isLetter && start < 0 {
			start = i
		}
	}
	return words
}

// totalWords lists the labels of total rows.
var totalWords = NewWords(`total, totals, grand total, subtotal, sum, summary, overall, overall total, report total, account total,
	summe, gesamt, gesamtsumme, gesamtergebnis, zwischensumme, insgesamt, ergebnis, total général, sous-total, totaux, somme,
	totales, suma, total geral, totais, soma, totale, totali, totale complessivo, subtotale, totaal, eindtotaal, subtotaal,
	totalt, summa, i alt, yhteensä, razem, łącznie, ogółem, suma końcowa, celkem, spolu, összesen, toplam, genel toplam, σύνολο,
	итого, всего, общий итог, разом, усього, всього, jumlah, tổng, tổng cộng, รวม, المجموع, الإجمالي, סהכ,
	合計, 総計, 小計, 合计, 总计, 總計, 小计, 累計, 累计, 합계, 총계, 소계, 누계, 누적`)

// maxLabelLen is the length in bytes beyond which a text is not the label of a total row.
const maxLabelLen = 200

// IsTotalLabel reports whether text labels a total row, as "Total", "Total: Account" and "Summe
// (3)" do. A name that merely starts with such a word, such as "Total Fitness", is not a label.
func IsTotalLabel(text string) bool {
	if len(text) > maxLabelLen {
		return false
	}
	if end := strings.IndexAny(text, ":(："); end > 0 {
		text = text[:end]
	}
	return totalWords.Has(Fold(text))
}

// MentionsTotal reports whether text has a word for a total, as in "Total of 3 results".
func MentionsTotal(text string) bool {
	return len(text) <= maxLabelLen && (totalWords.Mentioned(text) || IsTotalLabel(text))
}

// NormalizeName lower-cases a column name and removes everything but letters and digits.
func NormalizeName(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, s)
}
