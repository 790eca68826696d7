package partnerfile

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/internal/sheet/sheettest"
	"turnout/raftstore/link"
)

func TestProductLinksAreOptional(t *testing.T) {
	const file = "Name,URL\nMia,store.example/hat?variant=7&utm_source=mia#top\nLeo,https://buy.stripe.com/x\nKai,https://net.example/{click_id}?a=1\n"
	for _, test := range []struct {
		options Options
		want    []string
	}{
		{Options{}, []string{"mia drop [mia]", "leo drop [leo]", "kai drop [kai]"}},
		{Options{ProductLinks: true, Query: link.QueryAppend}, []string{"mia append [mia]", "mia/* append [mia]", "leo append [leo]", "kai append [kai]"}},
	} {
		plan, err := Read(t.Context(), fixedStore{}, fixedStore{}, sheettest.Source(file), test.options)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, l := range plan.newLinks {
			got = append(got, fmt.Sprint(l.Slug, " ", l.Query, " ", l.Tags))
		}
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("links with %+v (-want +got):\n%s", test.options, diff)
		}
	}
}

func TestShopLinkKeepsOnlyTrackingParameters(t *testing.T) {
	got := ShopLink("mia", "https://store.example:8443/hat?variant=7&utm_source=mia&c={click_id}#top").Target
	if want := "https://store.example:8443/{+path}?utm_source=mia&c={click_id}"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
