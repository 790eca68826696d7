// Package storelink makes the destination of a partner's link carry its click ID into a store's order, without the
// shop script. Each store reports the page on which a visit began, but with a limit:
//
//   - WooCommerce replaces that page only for a new source of traffic, such as a URL with a UTM parameter. Without
//     one, an order has the page of an earlier visit.
//   - Shopify cuts the page's path and query off after 255 characters.
//
// The console applies the same rules while a link is edited; see admin/console/pages/links/store-fit.js.
package storelink

import (
	"regexp"
	"slices"
	"strings"

	"turnout/clicklog/click"
	"turnout/sales/state/stores"
)

// maxLandingSite is the number of characters that Shopify keeps of a path and query.
const maxLandingSite = 255

var (
	webAddress   = regexp.MustCompile(`^(https?://[^/?#]+)([^?#]*)\?([^#]*)(.*)$`)
	clickIDMacro = regexp.MustCompile(`\{(click_id|clickid|clickId)\}`)
	sourcePair   = regexp.MustCompile(`^utm_(source|medium|campaign|content|term)=.`)
)

// A destination is a web address with a click ID in its query.
type destination struct {
	origin, path, fragment string
	pairs                  []string
	clickID                int // index in pairs
}

// parse returns nil if target is no such address, or is a payment link of Stripe.
func parse(target string) *destination {
	parts := webAddress.FindStringSubmatch(target)
	if parts == nil || parts[1] == "https://buy.stripe.com" {
		return nil
	}
	d := &destination{origin: parts[1], path: parts[2], pairs: strings.Split(parts[3], "&"), fragment: parts[4]}
	d.clickID = slices.IndexFunc(d.pairs, clickIDMacro.MatchString)
	if d.clickID < 0 {
		return nil
	}
	return d
}

// isCutOff reports whether Shopify drops the click ID, or may do so needlessly for a path that the visitor chooses.
func (d *destination) isCutOff() bool {
	if d.clickID > 0 && strings.Contains(d.path, "{") {
		return true
	}
	length := 0
	text := clickIDMacro.ReplaceAllLiteralString(d.path+"?"+strings.Join(d.pairs[:d.clickID+1], "&"), strings.Repeat("0", click.IDLen))
	for _, c := range []byte(text) {
		if c <= ' ' || c > '~' {
			length += len("%00")
		} else {
			length++
		}
	}
	return length > maxLandingSite
}

// Works reports whether a store of the given kind finds the click ID of target. It returns true for a target without
// a click ID, since that isn't meant for a store.
func Works(target, kind string) bool {
	switch d := parse(target); {
	case d == nil:
	case kind == stores.WooCommerce:
		return slices.ContainsFunc(d.pairs, sourcePair.MatchString)
	case kind == stores.Shopify:
		return !d.isCutOff()
	}
	return true
}

// Fit returns target as stores of the given kinds need it: with a UTM parameter for WooCommerce, and with the click
// ID first for Shopify. If its path is too long, Shopify still cuts the click ID off.
func Fit(target string, kinds ...string) string {
	d := parse(target)
	if d == nil {
		return target
	}
	if slices.Contains(kinds, stores.Shopify) {
		d.pairs = slices.Concat(d.pairs[d.clickID:d.clickID+1], d.pairs[:d.clickID], d.pairs[d.clickID+1:])
	}
	if slices.Contains(kinds, stores.WooCommerce) && !Works(target, stores.WooCommerce) {
		d.pairs = append(d.pairs, "utm_source=affiliate")
	}
	return d.origin + d.path + "?" + strings.Join(d.pairs, "&") + d.fragment
}

// Kinds returns the distinct kinds of the given stores, in the order of [stores.Kinds].
func Kinds(connected map[string]stores.Store) (kinds []string) {
	for _, kind := range stores.Kinds {
		for _, s := range connected {
			if s.Value.Kind == kind {
				kinds = append(kinds, kind)
				break
			}
		}
	}
	return kinds
}
