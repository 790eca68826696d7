package partnerfile

import (
	"fmt"
	"strings"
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

func TestLinksWorkWithTheConnectedStores(t *testing.T) {
	file := "Name,URL\nMia,store.example/hat?variant=7\nLeo,store.example/" + strings.Repeat("帽", 30) + "\n"
	plan, err := Read(t.Context(), fixedStore{}, fixedStore{}, sheettest.Source(file), Options{ProductLinks: true, StoreKinds: []string{"shopify", "woocommerce"}})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"https://store.example/hat?cid={click_id}&variant=7&utm_source=affiliate", "https://store.example/{+path}?cid={click_id}&utm_source=affiliate"}
	if diff := cmp.Diff(want, []string{plan.newLinks[0].Target, plan.newLinks[1].Target}); diff != "" {
		t.Errorf("destinations (-want +got):\n%s", diff)
	}
	if len(plan.Notices) != 1 || plan.Notices[0].Line != 3 {
		t.Errorf("got the notices %+v, want one about the long path in line 3", plan.Notices)
	}
}
