package demo

import (
	"context"
	"maps"
	"slices"

	"turnout/api"
)

// Links that need special treatment.
const (
	splitSlug = "summer/sale"  // has two variants
	shopSlug  = "sandal-fan/*" // carries a partner's product links
	appSlug   = "app"          // has rules, and its sales are reported by postbacks
)

const (
	storeName   = "shop"
	storeSecret = "demo-secret-of-the-fictional-shop"
)

// setUpCalls are the requests that configure the shop.
var setUpCalls = []call{
	{"PATCH /v1/settings", `{"conversions":{"default_currency":"EUR"}}`},
	{"PATCH /v1/settings", `{"program_name":"Sun & Sand Creators","program_payment_terms":"We pay in the first week of each month."}`},
	// These alerts would be about the machine that happens to run the demo.
	{"PATCH /v1/settings", `{"alerts":{"mute":["TurnoutClicksUnsynced","TurnoutDiskNearlyFull","TurnoutOverloaded"]}}`},
	{"PUT /v1/domains/go.shop.example", `{"default_target":"https://shop.example/"}`},
	{"PUT /v1/stores/" + storeName, `{"kind":"shopify","secret":"` + storeSecret + `"}`},
	{"PUT /v1/partners/sandal-fan", `{"links":["creators/sandal-fan","sandal-fan/*"],"coupons":["SANDALFAN10"],"commission":{"percent":"12"},
		"display_name":"Mia Müller","email":"mia@sandal-fan.example","payout":{"method":"paypal","email":"mia@sandal-fan.example"},"note":"Posts on Fridays."}`},
	{"PUT /v1/partners/beach-blog", `{"links":["creators/beach-blog"],"coupons":["BEACH15"],"commission":{"percent":"10","hold_days":7},
		"display_name":"李娜","email":"li@beach-blog.example","payout":{"method":"wise","email":"li@beach-blog.example","holder":"Li Na"}}`},
	{"PUT /v1/partners/travel-podcast", `{"tags":["podcast"],"commission":{"amount":"5.00"},
		"display_name":"The Travel Podcast","email":"hello@podcast.example","payout":{"method":"paypal","email":"billing@podcast.example"}}`},
	{"POST /v1/tokens", `{"name":"ad-agency","scopes":["links:read","reports:read"],"tags":["summer"]}`},
}

// links holds the body of each link by slug. It includes all of [shop.Links].
var links = map[string]string{
	"summer/sandals": `{"target":"https://shop.example/sandals?cid={click_id}","query":"append","tags":["summer","ads"]}`,
	"summer/hats":    `{"target":"https://shop.example/hats?cid={click_id}","query":"append","tags":["summer","ads"]}`,
	splitSlug: `{"target":"https://shop.example/sale?cid={click_id}","query":"append","tags":["summer","ads"],"note":"Does a video sell better?","split":[
		{"name":"Product grid","target":"https://shop.example/sale?cid={click_id}","weight":50},
		{"name":"Video","target":"https://shop.example/sale-video?cid={click_id}","weight":50}]}`,
	"newsletter/weekly":   `{"target":"https://shop.example/new?cid={click_id}","query":"append","tags":["newsletter"]}`,
	"creators/sandal-fan": `{"target":"https://shop.example/sandals?cid={click_id}","tags":["creators"]}`,
	"creators/beach-blog": `{"target":"https://shop.example/beach?cid={click_id}","tags":["creators"]}`,
	shopSlug:              `{"target":"https://shop.example/{+path}?cid={click_id}","query":"append","tags":["creators"]}`,
	appSlug: `{"target":"https://shop.example/app?cid={click_id}","tags":["app"],"rules":[
		{"when":{"os":["iOS"]},"target":"https://ios.apps.example/shop?cid={click_id}"},
		{"when":{"os":["Android"]},"target":"https://android.apps.example/shop?cid={click_id}"}]}`,
	"podcast/42": `{"target":"https://shop.example/?utm_source=podcast&utm_campaign=episode-42&cid={click_id}","tags":["podcast"]}`,
	"gift-cards": `{"target":"https://shop.example/gift-cards?cid={click_id}","rules":[
		{"when":{"country":["DE","AT","CH"]},"target":"https://shop.example/de/gutscheine?cid={click_id}"}]}`,
	"press":         `{"target":"https://press.shop.example/kit?cid={click_id}","fallback":"https://shop.example/about?cid={click_id}"}`,
	"spring/sale":   `{"target":"https://shop.example/spring?cid={click_id}","tags":["spring"]}`,
	"spring/boots":  `{"target":"https://shop.example/boots?cid={click_id}","tags":["spring"]}`,
	"giveaway":      `{"target":"https://shop.example/giveaway?cid={click_id}","max_clicks":500,"over_target":"https://shop.example/"}`,
	"help/*":        `{"target":"https://help.shop.example/{path}"}`,
	"old-catalogue": `{"target":"https://shop.example/catalogue.pdf"}`,
}

// setUp creates the tokens, the links, the settings, the store and the partners.
func (d *demo) setUp(ctx context.Context) (err error) {
	if err := await(ctx, func() error { return d.node.Store.Linearize(ctx) }); err != nil {
		return err
	}
	if d.ownerToken, err = d.createToken(ctx, `{"name":"Shop owner","scopes":["admin"]}`); err != nil {
		return err
	}
	if d.editorToken, err = d.createToken(ctx, `{"name":"Marketing","scopes":["links:write","clicks:read"]}`); err != nil {
		return err
	}
	if d.postbackToken, err = d.createToken(ctx, `{"name":"app-network","scopes":["postback"]}`); err != nil {
		return err
	}
	for _, slug := range slices.Sorted(maps.Keys(links)) {
		if err := d.call(ctx, d.editorToken, call{"PUT /v1/links/" + slug, links[slug]}, nil); err != nil {
			return err
		}
	}
	// With the node's real address, the links that a user creates in the demo work.
	address := call{"PATCH /v1/settings", `{"public_url":"http://` + d.node.Listen + `"}`}
	for _, c := range append([]call{address}, setUpCalls...) {
		if err := d.call(ctx, d.ownerToken, c, nil); err != nil {
			return err
		}
	}
	d.partnerToken, err = d.createToken(ctx,
		`{"name":"sandal-fan","partner":"sandal-fan","scopes":["links:read","reports:read"],"note":"Invitation to the partner page"}`)
	return err
}

func (d *demo) createToken(ctx context.Context, properties string) (string, error) {
	var t api.Token
	err := d.call(ctx, d.node.AdminToken, call{"POST /v1/tokens", properties}, &t)
	return t.Token, err
}
