package link

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"turnout/internal/iso4217"
	"turnout/internal/money"
	"turnout/internal/strictjson"
	"turnout/raftstore/link/condition"
)

// Limits of [Conversions].
const (
	MaxWindowDays     = 400
	MaxAllowedSources = 1000
)

// Conversions holds the settings for reporting sales and leads.
type Conversions struct {
	// WindowDays is how many days after a click its conversions are accepted, from 1 to 400. It
	// also determines how long the keys that verify click IDs are kept, and how long duplicate
	// reports are detected.
	WindowDays int `json:"window_days"`
	// AllowedSources lists the addresses and networks that may report conversions without a token.
	AllowedSources []string `json:"allowed_sources"`
	// DefaultCurrency is the currency of payouts that don't specify one.
	DefaultCurrency string `json:"default_currency"`
	// AddUp specifies that a click's sales are summed if they have no order number. By default,
	// each such sale replaces the previous one. The field is omitted when false because older
	// versions reject it.
	AddUp bool `json:"add_up,omitempty"`
	// CouponWins gives an order to the partner of its coupon even if its click is another partner's. The field
	// is omitted when false because older versions reject it.
	CouponWins bool `json:"coupon_wins,omitempty"`
	// ExchangeRates maps a currency to the value of one unit in DefaultCurrency. Reports use it to
	// sort rows that have several currencies. The field is omitted when empty because older
	// versions reject it.
	ExchangeRates map[string]money.Amount `json:"exchange_rates,omitempty"`
}

// DefaultConversions returns the defaults: a 90-day window, no allowed sources, and US dollars.
func DefaultConversions() Conversions {
	return Conversions{WindowDays: 90, AllowedSources: []string{}, DefaultCurrency: "USD"}
}

// ConversionSettings returns s.Conversions, or the defaults if s or that field is nil.
func (s *Settings) ConversionSettings() Conversions {
	if s == nil || s.Conversions == nil {
		return DefaultConversions()
	}
	return *s.Conversions
}

// StatementZone returns the time zone that StatementTimeZone names. It must not be called while a command is
// applied, because the rules of a zone can differ between nodes.
func (s *Settings) StatementZone() (*time.Location, error) {
	zone, err := condition.LoadZone(cmp.Or(s.StatementTimeZone, "UTC"))
	if err != nil {
		return nil, strictjson.Errorf("statement_time_zone", "%s is not a time zone; want a name such as America/New_York", quote(s.StatementTimeZone))
	}
	return zone, nil
}

// Window returns WindowDays as a duration.
func (c *Conversions) Window() time.Duration { return time.Duration(c.WindowDays) * 24 * time.Hour }

// Allows reports whether the address a may report conversions without a token.
func (c *Conversions) Allows(a netip.Addr) bool {
	return slices.ContainsFunc(c.AllowedSources, func(text string) bool {
		p, err := netip.ParsePrefix(text)
		return err == nil && p.Contains(a)
	})
}

// decodeConversions decodes the conversion settings, following the rules of [DecodeJSON].
func decodeConversions(v value, dst **Conversions) error {
	if v.IsNull() {
		return nil
	}
	c := DefaultConversions()
	err := decoder.Object(v, "conversions", func(key string, v value) (known bool, err error) {
		switch key {
		case "window_days":
			err = v.DecodeInt(&c.WindowDays)
		case "allowed_sources":
			err = v.DecodeStrings(&c.AllowedSources)
		case "default_currency":
			err = v.DecodeString(&c.DefaultCurrency)
		case "add_up":
			err = v.DecodeBool(&c.AddUp)
		case "coupon_wins":
			err = v.DecodeBool(&c.CouponWins)
		case "exchange_rates":
			err = decodeExchangeRates(v, &c.ExchangeRates)
		default:
			return false, nil
		}
		return true, err
	})
	if err == nil {
		*dst = &c
	}
	return err
}

// decodeExchangeRates decodes an object that maps currencies to decimal strings.
func decodeExchangeRates(v value, dst *map[string]money.Amount) error {
	if v.IsNull() {
		return nil
	}
	rates := map[string]money.Amount{}
	err := decoder.Object(v, "exchange_rates", func(currency string, v value) (bool, error) {
		var text string
		err := v.DecodeString(&text)
		rates[currency] = money.Amount(text)
		return true, err
	})
	if err == nil && len(rates) > 0 {
		*dst = rates
	}
	return err
}

// canonicalRates returns a copy of c.ExchangeRates with canonical currencies and amounts. It fails
// if a currency or rate is invalid, or if a rate is zero.
func (c *Conversions) canonicalRates() (map[string]money.Amount, error) {
	if len(c.ExchangeRates) == 0 {
		return nil, nil
	}
	const field = "conversions.exchange_rates"
	if n := len(c.ExchangeRates); n > maxRates {
		return nil, tooManyEntries(field, n, maxRates)
	}
	rates := make(map[string]money.Amount, len(c.ExchangeRates))
	for name, text := range c.ExchangeRates {
		currency, err := iso4217.Parse(name)
		if err != nil {
			return nil, strictjson.InField(field, err)
		}
		rate, err := money.ParseAmount(string(text))
		if err != nil {
			return nil, strictjson.InField(field+"."+name, err)
		}
		if rate.IsZero() {
			return nil, strictjson.Errorf(field+"."+name, "is 0; write what one %s is worth, such as 1.08", currency)
		}
		rates[currency] = rate
	}
	return rates, nil
}

// maxRates limits the number of exchange rates. It exceeds the number of currencies.
const maxRates = 200

// canonicalize converts the networks, currencies and rates of c to canonical form. c may be nil.
func (c *Conversions) canonicalize() error {
	if c == nil {
		return nil
	}
	sources, err := canonicalNetworks("conversions.allowed_sources", c.AllowedSources, MaxAllowedSources)
	if err != nil {
		return err
	}
	currency, err := iso4217.Parse(c.DefaultCurrency)
	if err != nil {
		return strictjson.InField("conversions.default_currency", err)
	}
	rates, err := c.canonicalRates()
	if err != nil {
		return err
	}
	c.AllowedSources = sources
	c.DefaultCurrency = currency
	c.ExchangeRates = rates
	return nil
}

// validate checks that c is valid and in canonical form. c may be nil.
func (c *Conversions) validate() error {
	if c == nil {
		return nil
	}
	if c.WindowDays < 1 || c.WindowDays > MaxWindowDays {
		return strictjson.Errorf("conversions.window_days", "is %d; it must be 1 to %d", c.WindowDays, MaxWindowDays)
	}
	canonical := *c
	if err := canonical.canonicalize(); err != nil {
		return err
	}
	if canonical.DefaultCurrency != c.DefaultCurrency {
		return strictjson.Errorf("conversions.default_currency", "%s is not in canonical form; write %s", quote(c.DefaultCurrency), quote(canonical.DefaultCurrency))
	}
	if !slices.Equal(canonical.AllowedSources, c.AllowedSources) {
		return strictjson.Errorf("conversions.allowed_sources", "is not in canonical form")
	}
	if !maps.Equal(canonical.ExchangeRates, c.ExchangeRates) {
		return strictjson.Errorf("conversions.exchange_rates", "is not in canonical form")
	}
	return nil
}

// canonicalNetworks returns the networks of the named field in CIDR notation, without duplicates.
// The result is not nil. It fails if a network is invalid or if there are more than limit.
func canonicalNetworks(field string, networks []string, limit int) ([]string, error) {
	if len(networks) > limit {
		return nil, tooManyEntries(field, len(networks), limit)
	}
	canonical := make([]string, 0, len(networks))
	for _, text := range networks {
		p, err := ParseNetwork(text)
		if err != nil {
			return nil, strictjson.InField(field, err)
		}
		if text = p.String(); !slices.Contains(canonical, text) {
			canonical = append(canonical, text)
		}
	}
	return canonical, nil
}

// ParseNetwork parses a network such as 203.0.113.0/24, or an address as a network that contains
// only that address. It rejects a network with host bits set.
func ParseNetwork(text string) (netip.Prefix, error) {
	a, err := netip.ParseAddr(text)
	if err == nil && a.Zone() == "" {
		return netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen()), nil
	}
	p, err := netip.ParsePrefix(text)
	switch {
	case err != nil || p.Addr().Is4In6():
		return p, fmt.Errorf("%s is not an address or a network; write one such as 203.0.113.0/24", quote(text))
	case p != p.Masked():
		return p, fmt.Errorf("%s has host bits set; write %s", quote(text), p.Masked())
	}
	return p, nil
}
