package link

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

func TestOutlineAgreesWithTheDecodedLink(t *testing.T) {
	var o Outline // It is reused, as in a scan.
	rapid.Check(t, func(t *rapid.T) {
		l := drawLink(t)
		if err := o.Read(l.AppendBinary(nil)); err != nil {
			t.Fatal(err)
		}
		tags := []string{}
		for _, tag := range o.Tags {
			tags = append(tags, string(tag))
		}
		want := []any{l.Key(), append([]string{}, l.Tags...), l.CreatedAt.UnixMicro(), l.UpdatedAt.UnixMicro()}
		if diff := cmp.Diff(want, []any{Key{string(o.Domain), o.Match, string(o.Slug)}, tags, o.CreatedAt, o.UpdatedAt}); diff != "" {
			t.Errorf("outline (-want +got):\n%s", diff)
		}
		for _, target := range l.Targets() {
			if !o.MayHaveTarget(func(b []byte) bool { return string(b) == target }) {
				t.Errorf("the outline lacks the target %q", target)
			}
		}
		for _, field := range append(append(l.Targets(), l.Tags...), l.Slug, l.Note, l.Domain, "absent") {
			for _, text := range []string{field, strings.ToUpper(field), strings.ToLower(field)} {
				if found, certain := NewTextSearch(text).Match(&o); certain && found != l.MatchesSearch("", text) {
					t.Errorf("the search for %q in the outline returns %t, unlike that in the link", text, found)
				}
			}
		}
	})
}

func TestOutlineOfTruncatedLinkIsRefused(t *testing.T) {
	b := routingLink().AppendBinary(nil)
	if err := new(Outline).Read(b[:3]); !errors.Is(err, ErrCorrupt) {
		t.Errorf("got %v, want ErrCorrupt", err)
	}
}

func TestEachCapitalLetterIsDetectedAtEachPosition(t *testing.T) {
	for c := range 256 {
		for i := range 10 {
			b := []byte("a@[`{z/09~")
			b[i] = byte(c)
			if got, want := isLowerASCII(b), c < 0x80 && (c < 'A' || c > 'Z'); got != want {
				t.Errorf("isLowerASCII(%q) = %t, want %t", b, got, want)
			}
		}
	}
}
