package demo

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"turnout/clicklog/click"
	"turnout/node/demo/shop"
	"turnout/raftstore/link"
)

// scale divides the traffic of package shop, so that the demo starts quickly.
const scale = 10

// nextClick returns the random time from a click at the given time until the next one. The daily peak
// is two hours before the demo's start, so that it opens on a busy shop.
func (d *demo) nextClick(at time.Time) time.Duration {
	return scale * shop.NextClick(d.rand, at.Sub(d.opened))
}

// A browser is a user agent with the names that Turnout derives from it.
type browser struct{ os, name, agent string }

// browsers lists the browsers for each device.
var browsers = map[string][]browser{
	"mobile": {
		{"iOS", "Safari", "Mozilla/5.0 (iPhone; CPU iPhone OS 17_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/17.5 Mobile/15E148 Safari/604.1"},
		{"Android", "Chrome", "Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Mobile Safari/537.36"},
	},
	"tablet": {{"iOS", "Safari", "Mozilla/5.0 (iPad; CPU OS 17_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/17.5 Mobile/15E148 Safari/604.1"}},
	"desktop": {
		{"Windows", "Chrome", "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36"},
		{"Linux", "Firefox", "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"},
	},
}

var languages = map[string]string{"DE": "de", "AT": "de", "CH": "de", "FR": "fr", "GB": "en", "NL": "nl", "ES": "es", "PL": "pl", "IT": "it"}

// posts lists the labels that creators use, and the products that they link to.
var posts = []struct{ label, page string }{{"story-3", "products/cork-sandals"}, {"haul-video", "products/straw-hat"}, {"bio", ""}}

// A visitor is someone who follows a link.
type visitor struct {
	slug, query               string
	page                      string // the rest of the path, if slug is shopSlug
	country, device, referrer string
	browser                   browser
	person                    int // visitors with the same number have the same address
}

func newVisitor(r *rand.Rand) visitor {
	v := visitor{slug: shop.Pick(r, shop.Links), country: shop.Pick(r, shop.Countries), device: shop.Pick(r, shop.Devices), referrer: shop.Pick(r, shop.Referrers)}
	v.browser = browsers[v.device][r.IntN(len(browsers[v.device]))]
	v.person = r.IntN(15_000)
	switch group, name, _ := strings.Cut(v.slug, "/"); {
	case group == "summer" && strings.Contains(v.referrer, "google"):
		v.query = "utm_source=google&utm_medium=cpc&utm_campaign=" + name + "-search"
	case group == "summer" && strings.Contains(v.referrer, "instagram"):
		v.query = "utm_source=instagram&utm_medium=paid-social&utm_campaign=" + name + "-reels"
	case group == "newsletter":
		v.query, v.referrer = "utm_source=newsletter&utm_medium=email&utm_campaign=weekly", ""
	case group == "creators":
		post := posts[r.IntN(len(posts))]
		v.query = "sub1=" + post.label
		if name == "sandal-fan" && post.page != "" {
			v.slug, v.page = shopSlug, post.page
		}
	}
	return v
}

// path returns the path that the visitor requests, without its leading slash.
func (v *visitor) path() string { return strings.Replace(v.slug, "*", v.page, 1) }

// address returns the visitor's IP address, in the range that is reserved for documentation.
func (v *visitor) address() string { return fmt.Sprintf("2001:db8:%x::", 1+v.person) }

// header returns the headers of the visitor's request, as a proxy would pass it on.
func (v *visitor) header() http.Header {
	return http.Header{
		"User-Agent": {v.browser.agent}, "Referer": {v.referrer}, "X-Country": {v.country}, "Accept-Language": {languages[v.country]},
		"X-Forwarded-For": {v.address()}, "Sec-Fetch-Mode": {"navigate"},
	}
}

// rule returns the index of the rule in [links] that v matches, or -1.
func (v *visitor) rule() int {
	switch {
	case v.slug == appSlug:
		return slices.Index([]string{"iOS", "Android"}, v.browser.os)
	case v.slug == "gift-cards" && languages[v.country] == "de":
		return 0
	}
	return -1
}

// click returns the record of a past visit to l.
func (v *visitor) click(l *link.Link, id []byte, at time.Time) *click.Click {
	c := &click.Click{
		ID: id, Time: at, Domain: l.Domain, Slug: []byte(l.Slug), Revision: l.Revision, Status: l.Status, Rule: v.rule(), Variant: -1,
		Query: []byte(v.query), Referrer: []byte(v.referrer), Country: v.country, Language: []byte(languages[v.country]),
		UserAgent: []byte(v.browser.agent), Device: v.device, OS: v.browser.os, Browser: v.browser.name,
		IP: []byte(v.address()), Visitor: fmt.Appendf(nil, "%08x%08x", at.Unix()/86400, v.person),
	}
	target := l.Target
	if c.Rule >= 0 {
		target = l.Rules[c.Rule].Target
	} else if len(l.Split) > 0 {
		variant := l.Split[v.person%len(l.Split)]
		c.Variant, target = *variant.ID, variant.Target
	}
	target = strings.Replace(target, "{+path}", v.page, 1)
	c.Target = []byte(strings.Replace(target, "{click_id}", string(id), 1))
	return c
}
