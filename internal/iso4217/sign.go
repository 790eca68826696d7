package iso4217

import "strings"

// signs lists currency signs and abbreviations, in lower case and without dots, and the currencies
// that use them. Codes are also listed in upper case, which is how most files have them.
var signs = func() map[string][]string {
	m := map[string][]string{}
	for line := range strings.SplitSeq(signTable, ";") {
		names, codes, _ := strings.Cut(line, "=")
		for name := range strings.FieldsSeq(names) {
			m[name] = strings.Fields(codes)
		}
	}
	for code := range strings.FieldsSeq(currencies) {
		m[code] = []string{code}
		m[strings.ToLower(code)] = m[code]
	}
	return m
}()

const signTable = `$ = USD CAD AUD NZD SGD HKD TWD MXN ARS CLP COP UYU DOP JMD TTD BBD BSD BZD BMD BND FJD GYD KYD LRD NAD SBD SRD XCD BRL;
	us$ $us u$s = USD; ca$ can$ $ca = CAD; c$ = CAD NIO; a$ au$ $au = AUD; nz$ = NZD; s$ sg$ = SGD; hk$ = HKD; nt$ = TWD;
	mx$ mex$ = MXN; r$ = BRL; ar$ = ARS; col$ = COP; € euro euros = EUR; £ = GBP; ¥ ￥ = JPY CNY; jp¥ 円 = JPY; cn¥ rmb = CNY;
	元 = CNY TWD; ₩ ￦ 원 = KRW; ₹ = INR; rs ₨ = INR PKR LKR NPR MUR; ₽ руб р = RUB; ₴ грн = UAH; ₸ = KZT; ₺ tl = TRY; ₪ = ILS;
	฿ = THB; ₫ đ = VND; ₱ = PHP; ₦ = NGN; rp = IDR; rm = MYR; zł zl = PLN; kč = CZK; ft = HUF; lei = RON; лв = BGN;
	kr = SEK NOK DKK ISK; fr sfr = CHF; s/ = PEN`

// OfSign returns the ISO 4217 codes that a currency sign, abbreviation or code can stand
// for, or nil if it is unknown. Callers must not modify the result.
func OfSign(sign string) []string {
	if sign == "" || len(sign) > 12 {
		return nil
	}
	if codes := signs[sign]; codes != nil {
		return codes
	}
	return signs[strings.ToLower(signPunctuation.Replace(sign))]
}

var signPunctuation = strings.NewReplacer(".", "", " ", "", "\u00a0", "")
