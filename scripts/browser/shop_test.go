package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"turnout/scripts/mockstore"
	"turnout/scripts/mockstore/mockstripe"
)

// shopPages holds the part of a mock shop's page that depends on the kind of store. Each has an element
// with the ID buy, which places an order.
var shopPages = map[string]string{
	// A payment link on the shop's own domain.
	"stripe":  `<a id="buy" href="/order" data-turnout>Buy</a>`,
	"shopify": `<script>window.Shopify = { routes: { root: "/de/" } };</script><a id="buy" href="/order">Buy</a>`,
	// The interface of WooCommerce's order attribution, which remembers the landing URL for only one visit.
	"woocommerce": `<form action="/order"><wc-order-attribution-inputs><input name="entry"></wc-order-attribution-inputs><button id="buy">Buy</button></form>
<script>
  window.wc_order_attribution = {
    params: { allowTracking: true },
    getAttributionData: () => ({ session_entry: location.pathname + location.search }),
    setOrderTracking() { document.forms[0].entry.value = wc_order_attribution.getAttributionData().session_entry; },
  };
  wc_order_attribution.setOrderTracking(true);
</script>`,
}

// A mockShop is a shop with the shop script on its pages. It reports its orders to a node.
type mockShop struct {
	url string

	mu   sync.Mutex
	cart string // the attribute of Shopify's cart that holds the click ID
}

// startShop starts a shop, and connects it to n. The attributes are added to the tag of the script.
func startShop(n *node, store mockstore.Store, attributes string) *mockShop {
	const secret = "whsec_secret_of_the_mock_shop"
	n.call("PUT", "/v1/stores/"+store.Kind(), fmt.Sprintf(`{"kind":%q,"secret":%q}`, store.Kind(), secret))
	s, mux := &mockShop{}, http.NewServeMux()
	mux.HandleFunc("GET /", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, `<!doctype html><script src="%s/_/shop.js" %s></script><h1>Mock shop</h1>%s`, n.visitor, attributes, shopPages[store.Kind()])
	})
	mux.HandleFunc("POST /de/cart/update.js", func(_ http.ResponseWriter, r *http.Request) {
		s.setCart(r.PostFormValue("attributes[turnout_click_id]"))
	})
	// Like Shopify's Hydrogen storefront, this passes the other parameters on to the page.
	mux.HandleFunc("GET /discount/{code}", func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		query.Del("redirect")
		http.SetCookie(w, &http.Cookie{Name: "discount_code", Value: r.PathValue("code"), Path: "/"})
		http.Redirect(w, r, r.FormValue("redirect")+"?"+query.Encode(), http.StatusFound)
	})
	mux.HandleFunc("GET /order", func(w http.ResponseWriter, r *http.Request) {
		order := &mockstore.Order{
			ID: 1, Customer: 1, Time: time.Now(), Currency: "USD", Goods: 8000, Tax: 1520, Shipping: 495,
			Reference: r.FormValue("client_reference_id") + s.getCart(), Landing: r.FormValue("entry"),
		}
		if coupon, err := r.Cookie("discount_code"); err == nil {
			order.Coupon = coupon.Value
		}
		for _, e := range store.Paid(order) {
			if err := e.Send(http.DefaultClient, n.visitor+"/_/stores/"+store.Kind(), secret, time.Now()); err != nil {
				n.t.Error(err)
			}
		}
		fmt.Fprint(w, "Thank you")
	})
	server := httptest.NewServer(mux)
	n.t.Cleanup(server.Close)
	s.url = strings.Replace(server.URL, "127.0.0.1", store.Kind()+".shop.example", 1)
	return s
}

func (s *mockShop) setCart(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cart = id
}

func (s *mockShop) getCart() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cart
}

// awaitText waits until get returns want.
func awaitText(t *testing.T, what, want string, get func() string) {
	t.Helper()
	wait.NoError(t, what+" is as expected", func() error {
		if got := get(); got != want {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
}

// buyerAgent is the user agent of an ordinary browser. Turnout takes that of headless Chromium for a bot.
const buyerAgent = "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/143.0.0.0 Safari/537.36"

// A visitor follows a partner's link to a shop, leaves, returns directly and buys.
func TestReturningBuyerCreditsThePartner(t *testing.T) {
	n := startNode(t)
	n.call("PATCH", "/v1/settings", `{"fraud":{"enabled":false}}`) // the browser is automated
	p := openPage(t)
	if _, err := chromedp.Call(p.ctx, emulation.SetUserAgentOverride, emulation.SetUserAgentOverrideParams{UserAgent: buyerAgent}); err != nil {
		t.Fatal(err)
	}
	for _, store := range []mockstore.Store{mockstripe.Stripe{}, mockstore.Shopify{}, mockstore.WooCommerce{}} {
		shop, partner := startShop(n, store, ""), "on-"+store.Kind()
		n.call("PUT", "/v1/partners/"+partner, fmt.Sprintf(`{"tags":[%q],"commission":{"percent":"10"}}`, partner))
		n.call("PUT", "/v1/links/"+partner, fmt.Sprintf(`{"target":"%s/products/box?cid={click_id}","tags":[%q]}`, shop.url, partner))
		months := []time.Time{time.Now()}

		p.do(chromedp.Navigate(n.visitor + "/" + partner))
		id := p.run(`return new URLSearchParams(location.search).get("cid")`)
		if store.Kind() == "shopify" {
			awaitText(t, "the cart on the first visit", id, shop.getCart)
		}
		p.do(chromedp.Navigate(n.visitor + "/robots.txt"))
		shop.setCart("") // The cart has expired by the time the visitor returns.
		p.do(chromedp.Navigate(shop.url + "/"))
		if store.Kind() == "shopify" {
			awaitText(t, "the cart on the second visit", id, shop.getCart)
		}
		p.do(chromedp.Click(chromedp.CSS("#buy")))

		awaitText(t, "the commission of "+partner, id+" 80.00 8.00", func() (lines string) {
			// The test may run at the turn of the month.
			if now := time.Now(); now.UTC().Month() != months[len(months)-1].UTC().Month() {
				months = append(months, now)
			}
			for _, month := range months {
				var statement struct {
					Lines []struct {
						ClickID             string `json:"click_id"`
						Revenue, Commission string
					}
				}
				n.get("/v1/statements/"+partner+"?month="+month.UTC().Format("2006-01"), &statement)
				for _, l := range statement.Lines {
					lines += l.ClickID + " " + l.Revenue + " " + l.Commission
				}
			}
			return lines
		})
	}
}

// shopClick creates a link to a shop, follows it outside the browser, and returns the click ID.
func (n *node) shopClick() string {
	n.t.Helper()
	n.call("PUT", "/v1/links/shop", `{"target":"https://shop.example/?cid={click_id}"}`)
	target, err := url.Parse(n.visit("/shop", "DE", "203.0.113.1", buyerAgent))
	if err != nil {
		n.t.Fatal(err)
	}
	return target.Query().Get("cid")
}

// wantCookie fails the test unless the page's cookies are the click ID's, or none if id is empty.
func (p *page) wantCookie(when, id string) {
	p.t.Helper()
	if got := p.run("return document.cookie"); strings.TrimPrefix(got, "turnout_click_id=") != id {
		p.t.Errorf("%s, the cookies are %q, want the click ID %q", when, got, id)
	}
}

func TestShopScriptTagsStripeElements(t *testing.T) {
	n, p := startNode(t), openPage(t)
	shop, id := startShop(n, mockstripe.Stripe{}, "defer"), n.shopClick()
	p.do(chromedp.Navigate(shop.url + "/?anything=" + id))
	p.run(`document.body.innerHTML = '<div><a href="https://buy.stripe.com/a?locale=de#top"></a><a href="https://buy.stripe.com/b?client_reference_id=user-7"></a>' +
		'<a href="https://buy.stripe.com.shop.example/c"></a><a href="/later"></a><stripe-pricing-table></stripe-pricing-table>' +
		'<stripe-buy-button></stripe-buy-button><stripe-buy-button client-reference-id="user-7"></stripe-buy-button></div>'`)
	p.run(`document.querySelector("[href='/later']").href = "https://buy.stripe.com/d"`)
	got := p.run(`return [...document.querySelectorAll("div > *")].map((e) => e.href ?? e.getAttribute("client-reference-id")).join(" ")`)
	want := "https://buy.stripe.com/a?locale=de&client_reference_id=ID#top https://buy.stripe.com/b?client_reference_id=user-7 " +
		"https://buy.stripe.com.shop.example/c https://buy.stripe.com/d?client_reference_id=ID ID ID user-7"
	if got = strings.ReplaceAll(got, id, "ID"); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestShopScriptKeepsTheLatestClick(t *testing.T) {
	n, p := startNode(t), openPage(t)
	shop, first, second := startShop(n, mockstripe.Stripe{}, `data-domain="shop.example" data-days="30"`), n.shopClick(), n.shopClick()
	p.do(chromedp.Navigate(shop.url + "/?token=da39a3ee5e6b4b0d3255bfef95601890afd80709"))
	p.wantCookie("after a hash of the same length", "")
	for _, id := range []string{first, second, first} {
		p.do(chromedp.Navigate(shop.url + "/?cid=" + id))
	}
	p.do(chromedp.Navigate(strings.Replace(shop.url, "stripe.", "www.", 1)))
	p.wantCookie("on another subdomain after a bookmark of the first click", second)
}

func TestShopScriptWaitsForConsent(t *testing.T) {
	n, p := startNode(t), openPage(t)
	shop, id := startShop(n, mockstore.Shopify{}, "data-consent"), n.shopClick()
	p.do(chromedp.Navigate(shop.url + "/?cid=" + id))
	p.run(`document.body.innerHTML = '<a href="https://buy.stripe.com/a"></a>'`)
	wantLink := func(when, want string) {
		t.Helper()
		if got := p.run(`return document.querySelector("a").search`); got != want {
			t.Errorf("%s, the payment link has the query %q, want %q", when, got, want)
		}
	}
	p.wantCookie("before consent", "")
	wantLink("before consent", "")

	p.run(`window.turnoutConsent = true`)
	p.wantCookie("with consent", id)
	wantLink("with consent", "?client_reference_id="+id)
	awaitText(t, "the cart with consent", id, shop.getCart)

	p.run(`window.turnoutConsent = false`)
	p.wantCookie("after withdrawal", "")
	wantLink("after withdrawal", "")
	awaitText(t, "the cart after withdrawal", "", shop.getCart)

	// A consent banner may run before the script does.
	early := startShop(n, mockstripe.Stripe{}, `data-consent defer></script><script>window.turnoutConsent = true</script><script`)
	p.do(chromedp.Navigate(early.url + "/?cid=" + id))
	p.wantCookie("with earlier consent", id)
}
