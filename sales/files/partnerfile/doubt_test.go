package partnerfile

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"turnout/internal/sheet/sheettest"
	"turnout/internal/textfile"
)

func TestValuesMustConfirmAColumn(t *testing.T) {
	// want is the first remedy, or empty if the file raises no doubt.
	for file, want := range map[string]string{
		"Name,Rate,Code\nMia,$250,MIA10\n":                                         "skip_column  Rate",
		"Name,Rate,Code\nMia,250,MIA10\n":                                          "skip_column  Rate",
		"Name,Rate,Code\nMia,10%,MIA10\n":                                          "",
		"Name,Rate,Code,Anteil\nMia,$250,MIA10,10%\n":                              "column commission Anteil",
		"Name,Commission,Code,Fee\nMia,$5,MIA10,$250\n":                            "",
		"Name,Commission,Code,Revenue\nMia,$125,MIA10,$1250\n":                     "skip_column  Commission",
		"Name,Commission,Code,Revenue\nMia,10%,MIA10,$1250\n":                      "",
		"Name,Commission,Code,Commission rate\nMia,$125,MIA10,10%\n":               "column commission Commission rate",
		"Name,Code,Discount,Engagement rate\nMia,MIA10,10%,4%\n":                   "",
		"Name,Code,Anteil\nMia,MIA10,10%\n":                                        "column commission Anteil",
		"Name,Kod,URL\nMia,MIA10,https://shop.example/\n":                          "column coupon Kod",
		"Name,Code,Seite\nMia,MIA10,https://shop.example/\n":                       "column target Seite",
		"Name,Code,Destination\nMia,MIA10,https://www.instagram.com/mia\n":         "skip_column  Destination",
		"Name,Code,Destination\nMia,MIA10,https://www.youtube.com/watch?v=1\n":     "",
		"Name,Code,URL\nMia,MIA10,https://a.example/\nLeo,L,https://b.example/\n":  "skip_column  URL",
		"Name,Code,Link\nMia,MIA10,https://unknown.example/mia\n":                  "skip_column  Link",
		"Name,Code,Landing page\nMia,MIA10,https://shop.example/mia\n":             "",
		"Name,Code,Email,Website\nMia,MIA10,mia@x.example,https://tiktok.com/@m\n": "",
	} {
		_, err := Read(t.Context(), fixedStore{}, fixedStore{}, sheettest.Source(file), Options{})
		got := ""
		if doubt, ok := errors.AsType[*textfile.FormatError](err); ok {
			c := doubt.Advice().Choices[0]
			got = strings.Join([]string{c.Parameter, c.Field, c.Value}, " ")
		} else if err != nil {
			t.Fatal(err)
		}
		if got != want {
			t.Errorf("%sgot the remedy %q, want %q: %v", file, got, want, err)
		}
	}
}

func TestLinkNeverLeadsToItself(t *testing.T) {
	plan, err := Read(t.Context(), fixedStore{}, fixedStore{}, sheettest.Source("Name,Destination\nMia,https://GO.example/Mia/\n"), Options{})
	if err != nil || !strings.Contains(fmt.Sprint(plan.Errors), "lead to itself") {
		t.Errorf("got %+v and %v, want a rejected row", plan, err)
	}
}

func TestOptionalColumnsNeverCostARow(t *testing.T) {
	for _, test := range []struct{ names, cells, notice string }{
		{"Email", "tbd", `left out for Mia: email: "tbd"`},
		{"Email", "Mia <mia@x.example>", ""},
		{"PayPal", "paypal.me/mia", `"paypal.me/mia" is not one email address`},
		{"Payment method", "PayPal", "payout.email: is missing"},
		{"PayPal,IBAN", "mia@x.example,DE02120300000000202051", "several ways to pay"},
		{"Notes", strings.Repeat("x", 1001), "note: has 1001 characters"},
		{"Commission", "tbd", `the commission "tbd"`},
		{"Commission,Hold days", "5%,monthly", `the holding period "monthly"`},
		{"Destination", "tbd", `the destination "tbd"`},
		{"Destination,Short link", "https://shop.example/,https://short.example/a", "can't be a slug"},
	} {
		file := "Name,Coupon," + test.names + "\nMia,MIA10," + test.cells + "\n"
		plan, err := Read(t.Context(), fixedStore{}, fixedStore{}, sheettest.Source(file), Options{})
		if err != nil {
			t.Fatal(err)
		}
		if plan.Created != 1 {
			t.Errorf("%s: the row was rejected: %v", test.names, plan.Errors)
		}
		if got := fmt.Sprint(plan.Notices); !strings.Contains(got, test.notice) || (test.notice == "") != (len(plan.Notices) == 0) {
			t.Errorf("%s: the notices are %s, want %q", test.names, got, test.notice)
		}
	}
}

func TestMissingDisplayNameIsNoUpdate(t *testing.T) {
	plan, err := Read(t.Context(), fixedStore{}, fixedStore{}, sheettest.Source("Name\nOld\n"), Options{})
	if err != nil {
		t.Fatal(err)
	}
	if plan.Unchanged != 1 || len(plan.updates) != 1 {
		t.Errorf("%d partners are unchanged and %d get a display name, want 1 and 1", plan.Unchanged, len(plan.updates))
	}
}
