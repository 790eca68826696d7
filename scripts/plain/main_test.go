package main

import "testing"

func TestUnrelatedWorkIsReported(t *testing.T) {
	for header, want := range map[string]int{
		"done":                        0,
		"err := f(); err != nil":      0,
		"n, err = f(); err != nil":    0,
		"v.size = f(); v.size > most": 0,
		"n++; n > most":               1,
		"f(); done":                   1,
		"c <- 1; done":                1,
		"_ = f(); done":               1,
		"n = f(); err != nil":         1, // "nil" contains an n
		"v.size = f(); v.done":        1,
		"a {} else if n = 1; b":       1,
	} {
		found, err := check("example.go", "package p; func _() { if "+header+" {} }")
		if err != nil {
			t.Fatal(err)
		}
		if len(found) != want {
			t.Errorf("if %s: got %d reports, want %d", header, len(found), want)
		}
	}
}
