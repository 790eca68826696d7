package raftstore

import (
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"turnout/raftstore/collection"
	"turnout/raftstore/link"
	"turnout/sales/state/partners"
)

// releasedFields lists the fields that the first release supports. The list must not change. Any
// other field needs a case in level.go, or members that run the first release would get commands
// they cannot decode.
const releasedFields = `
link: domain slug match priority target macros status enabled starts_at expires_at expired_target query
	referrer_policy max_age rules.target split.target split.weight sticky max_clicks over_target
	fraud.action fraud.target honeypot tags note created_at updated_at revision Number
	rules.when.country rules.when.region rules.when.city rules.when.asn rules.when.device rules.when.os
	rules.when.browser rules.when.language rules.when.query rules.when.header rules.when.cidr
	rules.when.referrer_host rules.when.between.From rules.when.between.To rules.when.weekday
	rules.when.hours rules.when.tz rules.when.not
settings: default_target default_status case slug_from prefetch allowed_schemes allowed_target_hosts
	conversions.window_days conversions.allowed_sources conversions.default_currency
	fraud.Enabled fraud.Suspect fraud.Invalid fraud.Action fraud.Target fraud.Allow fraud.Block
	fraud.DatacenterASNs fraud.BlockedASNs fraud.Referrers fraud.SubIDs fraud.BanFor
	fraud.Signals[18].Points fraud.Signals[18].Over fraud.Signals[18].Within fraud.Signals[18].Bans
domain: default_target default_status case slug_from prefetch
token: ID Hash Scopes Note CreatedAt ExpiresAt
	Postback.Tags Postback.Domains Postback.MaxPayout Postback.Sources`

// laterFields lists the level of each field that was added after the first release.
var laterFields = map[uint64]string{
	levelHistory: `
link: Change fallback
settings: acme.accept_terms acme.contact acme.directory acme.external_account.hmac_key acme.external_account.key_id
	check_targets conversions.add_up conversions.exchange_rates history_days private_networks
domain: files hsts_max_age http https own_links_only
token: Name Links.Domains Links.Tags
partner: links method params payout_share secret statuses tags url`,
	levelLedger: `
link: NextVariantID split.id split.name
settings: alerts.format alerts.mute alerts.webhook copy_clicks partner_page_host public_url
	geoip.account_id geoip.edition geoip.license_key geoip.provider geoip.url
	sso.client_id sso.client_secret sso.console_url sso.extra_scopes sso.groups_claim sso.issuer sso.label sso.session_hours
	sso.grants.email_domain sso.grants.group sso.grants.scopes
token: Links.Partner
partner: body coupons headers
	commission.amount commission.currency commission.hold_days commission.percent commission.renewal_months commission.RoundDown`,
	levelCredit: `
partner: display_name email note payout_replaced payout_set_at
	payout.business payout.details payout.email payout.holder payout.method
settings: program_name program_payment_terms public_console public_partner_page sso.grants.email statement_time_zone`,
	levelAccounts: `
settings: conversions.coupon_wins`,
}

// A command needs exactly the level that introduced the fields that it has.
func TestFieldsHaveLevels(t *testing.T) {
	levels := map[string]uint64{}
	add := func(level uint64, list string) {
		kind := ""
		for _, word := range strings.Fields(list) {
			if name, ok := strings.CutSuffix(word, ":"); ok {
				kind = name
			} else {
				levels[kind+"."+word] = level
			}
		}
	}
	add(levelFirstRelease, releasedFields)
	for level, list := range laterFields {
		add(level, list)
	}
	unused := maps.Clone(levels)
	check := func(field string, commands ...command) {
		for _, c := range commands {
			if got := max(requiredLevel(c), levelFirstRelease); got != levels[field] {
				t.Errorf("%T with %s needs level %d, want %d", c, field, got, levels[field])
			}
		}
		delete(unused, field)
	}
	eachField("link", func(field string, l link.Link) {
		check(field, putLink{link: &l}, putLinks{links: []*link.Link{&l}}, stageLinks{links: []*link.Link{&l}})
	})
	eachField("settings", func(field string, s link.Settings) {
		check(field, putSettings{settings: s}, stageCommands{commands: []command{putSettings{settings: s}}})
	})
	eachField("domain", func(field string, d link.DomainSettings) { check(field, putDomain{settings: d}) })
	eachField("token", func(field string, k Token) { check(field, createToken{token: k}, restoreToken{token: k}) })
	eachField("partner", func(field string, p partners.Partner) {
		p.URL = "https://partner.example/" // The second release requires one.
		check(field, collection.Write[partners.Partner]{Value: &p})
	})
	for field := range unused {
		t.Errorf("%s is gone", field)
	}
}

// eachField calls fn for each field of T, including nested fields, with a value in which only that
// field is set.
func eachField[T any](name string, fn func(field string, v T)) {
	setEach(reflect.TypeFor[T](), name, nil, func(field string, v reflect.Value) { fn(field, v.Interface().(T)) })
}

// setEach implements eachField for any type. A recursive occurrence of a type counts as a single
// field.
func setEach(t reflect.Type, name string, outer []reflect.Type, fn func(string, reflect.Value)) {
	v := func() reflect.Value { return reflect.New(t).Elem() }
	switch {
	case t == reflect.TypeFor[time.Time]():
		fn(name, reflect.ValueOf(time.Unix(1, 0)))
	case t == reflect.TypeFor[netip.Prefix]():
		fn(name, reflect.ValueOf(netip.MustParsePrefix("192.0.2.0/24")))
	case slices.Contains(outer, t):
		fn(name, v())
	case t.Kind() == reflect.Struct:
		for _, f := range reflect.VisibleFields(t) {
			if !f.IsExported() {
				continue // such fields are derived, and never stored
			}
			if f.Anonymous {
				continue // its fields follow
			}
			field, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if field == "" || field == "-" {
				field = f.Name
			}
			setEach(f.Type, name+"."+field, append(slices.Clip(outer), t), func(field string, in reflect.Value) {
				s := v()
				s.FieldByIndex(f.Index).Set(in)
				fn(field, s)
			})
		}
	case t.Kind() == reflect.Pointer:
		setEach(t.Elem(), name, outer, func(field string, in reflect.Value) {
			p := reflect.New(t.Elem())
			p.Elem().Set(in)
			fn(field, p)
		})
	case t.Kind() == reflect.Slice:
		setEach(t.Elem(), name, outer, func(field string, in reflect.Value) { fn(field, reflect.Append(v(), in)) })
	case t.Kind() == reflect.Array: // The last element is the newest.
		if t.Elem().Kind() == reflect.Struct {
			name = fmt.Sprintf("%s[%d]", name, t.Len())
		}
		setEach(t.Elem(), name, outer, func(field string, in reflect.Value) {
			a := v()
			a.Index(t.Len() - 1).Set(in)
			fn(field, a)
		})
	case t.Kind() == reflect.Map:
		setEach(t.Elem(), name, outer, func(field string, in reflect.Value) {
			m := reflect.MakeMap(t)
			m.SetMapIndex(reflect.ValueOf("x").Convert(t.Key()), in)
			fn(field, m)
		})
	default:
		x := v()
		switch {
		case x.CanInt():
			x.SetInt(1)
		case x.CanUint():
			x.SetUint(1)
		case t.Kind() == reflect.Bool:
			x.SetBool(true)
		case t.Kind() == reflect.String:
			x.SetString("x")
		default:
			panic("set a " + t.String())
		}
		fn(name, x)
	}
}

func TestManagerScopeWaitsForAllNodes(t *testing.T) {
	token := Token{Scopes: []string{link.ScopeManage}}
	var grant putSettings
	grant.settings.SSO = &link.SSO{Grants: []link.SSOGrant{{Scopes: token.Scopes}}}
	for _, c := range []command{createToken{token: token}, restoreToken{token: token}, grant} {
		if got := requiredLevel(c); got != levelCredit {
			t.Errorf("%T needs level %d, want %d", c, got, levelCredit)
		}
	}
}
