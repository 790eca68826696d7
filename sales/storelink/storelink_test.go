package storelink

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/raftstore/link"
	"turnout/sales/state/stores"
)

const shop = "https://shop.example"

func TestFitMakesADestinationWork(t *testing.T) {
	campaign := "utm_campaign=" + strings.Repeat("a", 220)
	longest := "/" + strings.Repeat("a", 209)
	japanese := "/products/" + strings.Repeat("帽", 23)
	for _, tt := range []struct {
		kind, target, want string
		before, after      bool
	}{
		{stores.WooCommerce, "/?cid={click_id}#top", "/?cid={click_id}&utm_source=affiliate#top", false, true},
		{stores.WooCommerce, "/?utm_id=7&cid={click_id}", "/?utm_id=7&cid={click_id}&utm_source=affiliate", false, true},
		{stores.WooCommerce, "/?utm_medium=story&cid={click_id}", "/?utm_medium=story&cid={click_id}", true, true},
		{stores.WooCommerce, "/?a=1", "/?a=1", true, true},
		{stores.Shopify, "/?" + campaign + "&cid={click_id}&a=1", "/?cid={click_id}&" + campaign + "&a=1", false, true},
		{stores.Shopify, "/{+path}?a=1&cid={click_id}", "/{+path}?cid={click_id}&a=1", false, true},
		{stores.Shopify, longest + "?cid={click_id}", longest + "?cid={click_id}", true, true},
		{stores.Shopify, longest + "a?cid={click_id}", longest + "a?cid={click_id}", false, false},
		{stores.Shopify, japanese + "?cid={click_id}", japanese + "?cid={click_id}", false, false},
		{stores.Stripe, "/?a=1&cid={click_id}", "/?a=1&cid={click_id}", true, true},
	} {
		got := Fit(shop+tt.target, tt.kind)
		if got != shop+tt.want {
			t.Errorf("Fit(%s, %s) = %s, want %s", tt.target, tt.kind, got, tt.want)
		}
		if before, after := Works(shop+tt.target, tt.kind), Works(got, tt.kind); before != tt.before || after != tt.after {
			t.Errorf("%s works with %s: %t, and after Fit %t; want %t and %t", tt.target, tt.kind, before, after, tt.before, tt.after)
		}
	}
}

func TestCheckCorrectsRulesAndVariants(t *testing.T) {
	const plain, fitted = shop + "/?cid={click_id}", shop + "/?cid={click_id}&utm_source=affiliate"
	l := &link.Link{Target: shop, Rules: []link.Rule{{Target: plain}}, Split: []link.Variant{{Target: plain, Weight: 1}}}
	got := Check(l, stores.WooCommerce).Correction
	if diff := cmp.Diff([]string{shop, fitted, fitted}, []string{got.Target, got.Rules[0].Target, got.Split[0].Target}); diff != "" {
		t.Errorf("destinations (-want +got):\n%s", diff)
	}
	if l.Rules[0].Target != plain {
		t.Errorf("Check has changed the link's rule to %s", l.Rules[0].Target)
	}
	if got := Check(l, stores.Shopify); got != nil {
		t.Errorf("for Shopify, got %+v, want nil", got)
	}
}
