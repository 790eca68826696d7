package money

import (
	"math/big"
	"strings"
	"testing"
)

func TestParseAmount(t *testing.T) {
	for in, want := range map[string]Amount{
		"12.50": "12.50", "0": "0", "000": "0", "0.10": "0.10", "007.5": "7.5", ".5": "0.5", ".05": "0.05", ".0": "0.0", "999999999999999999": "999999999999999999", "1.00000000000000001": "1.00000000000000001",
	} {
		if got, err := ParseAmount(in); err != nil || got != want {
			t.Errorf("%s: got %q, %v; want %q", in, got, err, want)
		}
	}
	for _, in := range []string{"", ".", ".5.", "..5", "5.", "-1", "+1", "1e3", "1,5", "1.2.3", " 1", "{payout}", "1234567890123456789", "1.000000000000000000", ".000000000000000000", "٣"} {
		if got, err := ParseAmount(in); err == nil {
			t.Errorf("%s: got %q, want an error", in, got)
		} else if !strings.Contains(err.Error(), quote(in)) {
			t.Errorf("%s: the error %q does not name it", in, err)
		}
	}
}

func TestCompareAmounts(t *testing.T) {
	all := []Amount{"0", "0.00", "0.10", "0.1", "0.09", "1", "1.0", "9.99", "10", "10.01", "10.1", "999999999999999999", "0.000000000000000001"}
	for _, a := range all {
		for _, b := range all {
			x, _ := new(big.Rat).SetString(string(a))
			y, _ := new(big.Rat).SetString(string(b))
			if got, want := a.Compare(b), x.Cmp(y); got != want {
				t.Errorf("%s and %s: got %d, want %d", a, b, got, want)
			}
		}
		if x, _ := new(big.Rat).SetString(string(a)); a.IsZero() != (x.Sign() == 0) {
			t.Errorf("%s: zero %v", a, a.IsZero())
		}
	}
	if !Amount("").IsZero() || Amount("").Compare("0.0") != 0 {
		t.Error("the zero value is not equivalent to 0")
	}
}

func FuzzParseAmount(f *testing.F) {
	for _, s := range []string{"12.50", "0", "1e9", "-1", "..", "1234567890.12345678"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		p, err := ParseAmount(s)
		if err != nil {
			return
		}
		want, ok := new(big.Rat).SetString(s)
		got, _ := new(big.Rat).SetString(string(p))
		if !ok || got.Cmp(want) != 0 {
			t.Fatalf("%q became %q", s, p)
		}
		if again, err := ParseAmount(string(p)); err != nil || again != p {
			t.Fatalf("%q read again is %q, %v", p, again, err)
		}
	})
}

func TestAdd(t *testing.T) {
	for _, test := range [][3]Amount{
		{"12.50", "0.5", "13.00"}, {"0", "0", "0"}, {"0.05", "0.05", "0.10"}, {"99", "1", "100"},
		{"123456789012345", "0.123456", "123456789012345.123"}, {"999999999999999999", "1", "999999999999999999"},
	} {
		got := test[0].Add(test[1])
		if again, err := ParseAmount(string(got)); got != test[2] || again != got || err != nil {
			t.Errorf("%s and %s are %s (%v), want %s", test[0], test[1], got, err, test[2])
		}
	}
}

func TestPercent(t *testing.T) {
	for _, c := range []struct{ amount, percent, want Amount }{
		{"10", "100.0", "10"}, {"10", "50", "5.00"}, {"0.999", "33.3", "0.332"}, {"0.01", "99", "0.00"}, {"12.5", "0", "0.00"},
	} {
		if got := c.amount.Percent(c.percent); got != c.want {
			t.Errorf("%s%% of %s = %s, want %s", c.percent, c.amount, got, c.want)
		}
	}
}

func TestParseAndFormatDecimal(t *testing.T) {
	for _, c := range []struct{ in, exact, rounded string }{
		{"0", "0", "0.00"},
		{"100", "100", "100.00"},
		{"-012.500", "-12.500", "-12.50"},
		{".125", "0.125", "0.125"},
		{"92233720368547758.08", "92233720368547758.08", "92233720368547758.08"}, // exceeds an int64
		{"4.", "4", "4.00"},
		{"0.9999999995", "0.9999999995", "1.00"},
		{"-0.0000000015", "-0.0000000015", "-0.000000002"},
		{"-0.0000000001", "-0.0000000001", "0.00"},
	} {
		d, ok := ParseDecimal(c.in)
		if !ok {
			t.Errorf("ParseDecimal(%q) failed", c.in)
		}
		if got := Format(d); got != c.exact {
			t.Errorf("Format(%s) = %s, want %s", c.in, got, c.exact)
		}
		if got := FormatRounded(d); got != c.rounded {
			t.Errorf("FormatRounded(%s) = %s, want %s", c.in, got, c.rounded)
		}
	}
	for _, in := range []string{"", ".", "-", "+1", "--1", "1.2.3", "1_0", "0x1", "1e3", "1e-999999999", strings.Repeat("9", 1<<20)} {
		if d, ok := ParseDecimal(in); ok || !d.IsZero() {
			t.Errorf("ParseDecimal(%.20q) succeeded", in)
		}
	}
}
