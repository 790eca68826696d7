package sheet

import "testing"

func TestNoPartOfACellIsAFormula(t *testing.T) {
	for text, want := range map[string]string{
		"=1+1":      "'=1+1",
		"x;=1+1;":   "x;'=1+1;",
		`x; "@A1`:   `x;' "@A1`,
		"-a;+b\t-c": "'-a;'+b\t'-c",
		"x\r\n=1":   "x\r\n'=1",
		"a;b=c":     "a;b=c",
	} {
		if got := EscapeFormula(text); got != want {
			t.Errorf("EscapeFormula(%q) = %q, want %q", text, got, want)
		}
	}
}
