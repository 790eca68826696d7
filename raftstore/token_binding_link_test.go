package raftstore

import (
	"reflect"
	"testing"
)

func TestTokensKeepTheirLinks(t *testing.T) {
	s := newFSM(t, t.TempDir())
	for id, b := range map[string]*LinkBinding{
		"tags": {Tags: []string{"a", "b"}}, "domains": {Domains: []string{"*"}}, "both": {Tags: []string{"a"}, Domains: []string{"go.brand.com"}}, "none": nil,
		"partner": {Partner: "mia"},
	} {
		token := Token{ID: id, Scopes: []string{"reports:read"}, Links: b}
		if got := requiredLevel(createToken{token}); (got >= levelHistory) != (b != nil) || (got == levelLedger) != (id == "partner") {
			t.Errorf("%s: takes level %d", id, got)
		}
		apply(t, s, epoch, createToken{token})
		img, err := loadImage(s.linksDB.db)
		if err != nil {
			t.Fatal(err)
		}
		if got := img.control.tokens[id].Links; !reflect.DeepEqual(got, b) {
			t.Errorf("%s: read back as %+v, want %+v", id, got, b)
		}
	}
}

func TestLinksThatATokenSees(t *testing.T) {
	l := newLink("a", "https://example.com/")
	l.Domain, l.Tags, l.Note = "go.brand.com", []string{"winter", "summer"}, "pays 40 %"
	for _, test := range []struct {
		b    *LinkBinding
		want bool
	}{
		{nil, true}, {&LinkBinding{Tags: []string{"x", "summer"}}, true}, {&LinkBinding{Tags: []string{"x"}}, false}, {&LinkBinding{Domains: []string{"go.brand.com"}}, true},
		{&LinkBinding{Domains: []string{"*"}}, false}, {&LinkBinding{Tags: []string{"summer"}, Domains: []string{"*"}}, false},
	} {
		if got := test.b.Allows(l); got != test.want {
			t.Errorf("%+v: %v", test.b, got)
		}
		if test.b.Allows(nil) != (test.b == nil) {
			t.Errorf("%+v: a link that is gone", test.b)
		}
		if shown := test.b.Filter(l); (shown != nil) != test.want || shown != nil && (shown.Note != "") != (test.b == nil) || l.Note == "" {
			t.Errorf("%+v: shown %+v", test.b, shown)
		}
	}
}
