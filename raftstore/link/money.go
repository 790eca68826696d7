package link

import (
	"cmp"
	"fmt"
	"math/big"
	"strings"
)

// maxPayoutDigits is how many digits a payout has at most, before and behind its
// point together. More would be a mistake, and less than this fits into 64 bits.
const maxPayoutDigits = 18

// A Payout is an amount of money in decimal, such as "12.50". It is text because
// money is not rounded: nobody makes a float of it. The zero value stands for nothing
// paid, as "0" does.
type Payout string

// ParsePayout reads digits with at most one point among or before them, 18 digits at
// most, with the zero that it puts before a bare point. It keeps the digits behind the
// point as they are and takes needless zeros off the front. The error says what is right.
func ParsePayout(s string) (Payout, error) {
	whole, part, point := strings.Cut(s, ".")
	if point && whole == "" {
		whole = "0"
	}
	switch {
	case !isDigits(whole), point && !isDigits(part):
		return "", fmt.Errorf("%s is not an amount; write digits with at most one decimal point, such as 12.50", quote(s))
	case len(whole)+len(part) > maxPayoutDigits:
		return "", fmt.Errorf("%s has %d digits; at most %d are kept exactly", quote(s), len(whole)+len(part), maxPayoutDigits)
	}
	whole = strings.TrimLeft(whole, "0")
	if whole == "" {
		whole = "0"
	}
	if point {
		whole += "."
	}
	return Payout(whole + part), nil
}

// Compare says whether p is less than q (-1), the same amount (0) or more (1). Both
// must come from [ParsePayout].
func (p Payout) Compare(q Payout) int {
	a, aPart, _ := strings.Cut(string(p), ".")
	b, bPart, _ := strings.Cut(string(q), ".")
	a, b = strings.TrimLeft(a, "0"), strings.TrimLeft(b, "0")
	aPart, bPart = strings.TrimRight(aPart, "0"), strings.TrimRight(bPart, "0")
	// Of whole numbers the longer one is more; behind the point what is cut short is
	// less, which is how texts compare.
	return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b), strings.Compare(aPart, bPart))
}

// Plus returns the sum of both, which must come from [ParsePayout]. Of one that has more digits than a
// payout may have, the last ones behind the point are left out.
func (p Payout) Plus(q Payout) Payout {
	_, pPart, _ := strings.Cut(string(p), ".")
	_, qPart, _ := strings.Cut(string(q), ".")
	decimals := max(len(pPart), len(qPart))
	units := func(s Payout, part string) *big.Int {
		n, _ := new(big.Int).SetString(strings.Replace(string(s), ".", "", 1)+strings.Repeat("0", decimals-len(part)), 10)
		return n
	}
	sum := units(p, pPart)
	text := sum.Add(sum, units(q, qPart)).String()
	text = strings.Repeat("0", max(decimals+1-len(text), 0)) + text
	whole, part := text[:len(text)-decimals], text[len(text)-decimals:]
	if len(whole) > maxPayoutDigits {
		return p // there is no such money
	}
	if part = part[:min(len(part), maxPayoutDigits-len(whole))]; part == "" {
		return Payout(whole)
	}
	return Payout(whole + "." + part)
}

// IsZero reports whether nothing is paid.
func (p Payout) IsZero() bool { return strings.Trim(string(p), "0.") == "" }

// currencies are the codes of ISO 4217 that money is paid in, as of January 2026, with
// those of its funds and metals left out.
const currencies = "AED AFN ALL AMD AOA ARS AUD AWG AZN BAM BBD BDT BGN BHD BIF BMD BND BOB BRL BSD BTN BWP BYN BZD " +
	"CAD CDF CHF CLP CNY COP CRC CUP CVE CZK DJF DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP GEL GHS GIP GMD GNF GTQ GYD " +
	"HKD HNL HTG HUF IDR ILS INR IQD IRR ISK JMD JOD JPY KES KGS KHR KMF KPW KRW KWD KYD KZT LAK LBP LKR LRD LSL LYD " +
	"MAD MDL MGA MKD MMK MNT MOP MRU MUR MVR MWK MXN MYR MZN NAD NGN NIO NOK NPR NZD OMR PAB PEN PGK PHP PKR PLN PYG " +
	"QAR RON RSD RUB RWF SAR SBD SCR SDG SEK SGD SHP SLE SOS SRD SSP STN SVC SYP SZL THB TJS TMT TND TOP TRY TTD TWD TZS " +
	"UAH UGX USD UYU UZS VED VES VND VUV WST XAF XCD XCG XOF XPF YER ZAR ZMW ZWG"

// ParseCurrency returns the code of a currency in capitals, however it is spelled.
// The error says what is right.
func ParseCurrency(s string) (string, error) {
	code := strings.ToUpper(s) // shorter than s where it has letters like ſ, whose capital is S
	if len(s) != 3 || len(code) != 3 || strings.Contains(code, " ") || !strings.Contains(currencies, code) {
		return "", fmt.Errorf("%s is not a currency of ISO 4217; write three letters, such as USD or EUR", quote(s))
	}
	return code, nil
}
