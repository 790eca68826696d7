package link

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"

	"turnout/internal/spelling"
	"turnout/internal/strictjson"
)

type value = strictjson.Value

// decoder decodes the objects in links and settings.
var decoder = strictjson.NewDecoder(spelling.Fields(reflect.TypeFor[Link](), reflect.TypeFor[Settings](), reflect.TypeFor[DomainSettings]()))

// decodeDocument calls set for each member of the JSON object in b. The error is a *FieldError.
func decodeDocument(b []byte, what string, set strictjson.FieldFunc) error {
	v, err := strictjson.Parse(b)
	if err != nil {
		return &FieldError{Problem: err.Error()}
	}
	return decoder.Object(v, what, set)
}

// optionalEnum is [strictjson.Optional] for the enumerated types.
func optionalEnum[T any, P interface {
	*T
	UnmarshalText([]byte) error
}](v value, dst **T) error {
	return strictjson.Optional(v, dst, func(v value, t *T) error { return v.DecodeText(P(t)) })
}

// MarshalJSON encodes all JSON fields of l, including those that have their default value.
func (l Link) MarshalJSON() ([]byte, error) {
	type plain Link // has no MarshalJSON method, which avoids recursion
	if l.Tags == nil {
		l.Tags = []string{}
	}
	if l.Rules == nil {
		l.Rules = []Rule{}
	}
	if l.Split == nil {
		l.Split = []Variant{}
	}
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false) // the caller's encoder decides whether to escape
	if err := e.Encode(plain(l)); err != nil {
		return nil, fmt.Errorf("encode link %q: %w", l.Slug, err)
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}

// DecodeJSON decodes a link. Absent and null fields get their default values. Field names are
// case-sensitive, and unknown or duplicate names are rejected. The result has not been
// canonicalized or validated, and may lack a slug or target. The error is a *[FieldError].
func DecodeJSON(b []byte) (*Link, error) {
	l := New()
	explicit := false
	err := decodeDocument(b, "a link", func(key string, v value) (known bool, err error) {
		explicit = explicit || key == "match" && !v.IsNull()
		return l.setField(key, v)
	})
	if err != nil {
		return nil, err
	}
	if explicit {
		if err := checkExplicitMatch(l); err != nil {
			return nil, err
		}
	}
	return l, nil
}

func (l *Link) setField(key string, v value) (known bool, err error) {
	switch key {
	case "domain":
		err = v.DecodeString(&l.Domain)
	case "slug":
		err = v.DecodeString(&l.Slug)
	case "match":
		err = v.DecodeText(&l.Match)
	case "priority":
		err = v.DecodeInt(&l.Priority)
	case "target":
		err = v.DecodeString(&l.Target)
	case "macros":
		err = v.DecodeBool(&l.Macros)
	case "status":
		err = v.DecodeInt(&l.Status)
	case "enabled":
		err = v.DecodeBool(&l.Enabled)
	case "starts_at":
		err = strictjson.Optional(v, &l.StartsAt, value.DecodeTime)
	case "expires_at":
		err = strictjson.Optional(v, &l.ExpiresAt, value.DecodeTime)
	case "expired_target":
		err = strictjson.Optional(v, &l.ExpiredTarget, value.DecodeString)
	case "query":
		err = v.DecodeText(&l.Query)
	case "referrer_policy":
		err = strictjson.Optional(v, &l.ReferrerPolicy, value.DecodeString)
	case "max_age":
		err = strictjson.Optional(v, &l.MaxAge, value.DecodeInt)
	case "tags":
		err = v.DecodeStrings(&l.Tags)
	case "note":
		err = v.DecodeString(&l.Note)
	case "created_at":
		err = v.DecodeTime(&l.CreatedAt)
	case "updated_at":
		err = v.DecodeTime(&l.UpdatedAt)
	case "revision":
		err = v.DecodeUint64(&l.Revision)
	case "limit", "notices", "broken":
		// Ignore these read-only fields, so that clients can send an API response back.
	default:
		return l.setRoutingField(key, v)
	}
	return true, err
}

// DecodeSettings decodes the cluster's settings, following the rules of [DecodeJSON]. The result is
// in canonical form but has not been validated.
func DecodeSettings(b []byte) (Settings, error) {
	s := DefaultSettings()
	err := decodeDocument(b, "the settings", func(key string, v value) (known bool, err error) {
		switch key {
		case "default_target":
			err = strictjson.Optional(v, &s.DefaultTarget, value.DecodeString)
			s.DefaultTarget = repairDefaultPtr(s.DefaultTarget)
		case "default_status":
			err = v.DecodeInt(&s.DefaultStatus)
		case "case":
			err = v.DecodeText(&s.Case)
		case "slug_from":
			err = v.DecodeText(&s.SlugFrom)
		case "prefetch":
			err = v.DecodeText(&s.Prefetch)
		case "allowed_schemes":
			err = v.DecodeStrings(&s.AllowedSchemes)
		case "allowed_target_hosts":
			err = v.DecodeStrings(&s.AllowedTargetHosts)
		case "public_url":
			err = v.DecodeString(&s.PublicURL)
		case "statement_time_zone":
			err = v.DecodeString(&s.StatementTimeZone)
		case "conversions":
			err = decodeConversions(v, &s.Conversions)
		case "fraud":
			err = decodePolicy(v, &s.Fraud)
		case "sso":
			err = strictjson.Optional(v, &s.SSO, decodeSSO)
		case "geoip":
			err = strictjson.Optional(v, &s.GeoIP, decodeGeoIP)
		case "check_targets":
			err = strictjson.Optional(v, &s.CheckTargets, value.DecodeString)
		case "private_networks":
			err = v.DecodeStrings(&s.PrivateNetworks)
		case "history_days":
			err = strictjson.Optional(v, &s.HistoryDays, value.DecodeInt)
		case "copy_clicks":
			err = strictjson.Optional(v, &s.CopyClicks, value.DecodeBool)
		case "alerts":
			err = decodeAlerts(v, &s.Alerts)
		case "public_console":
			err = v.DecodeBool(&s.PublicConsole)
		case "public_partner_page":
			err = v.DecodeBool(&s.PublicPartnerPage)
		case "program_name":
			err = v.DecodeString(&s.ProgramName)
		case "program_payment_terms":
			err = v.DecodeString(&s.ProgramPaymentTerms)
		case "partner_page_host":
			err = v.DecodeString(&s.PartnerPageHost)
		case "acme":
			err = decodeACME(v, &s.ACME)
		default:
			return false, nil
		}
		return true, err
	})
	if err == nil {
		err = s.Canonicalize()
	}
	return s, err
}

// DecodeDomainSettings decodes a domain's settings, following the rules of [DecodeJSON]. The result
// has not been validated.
func DecodeDomainSettings(b []byte) (*DomainSettings, error) {
	d := new(DomainSettings)
	err := decodeDocument(b, "a domain", func(key string, v value) (known bool, err error) {
		switch key {
		case "default_target":
			err = strictjson.Optional(v, &d.DefaultTarget, value.DecodeString)
			d.DefaultTarget = repairDefaultPtr(d.DefaultTarget)
		case "default_status":
			err = strictjson.Optional(v, &d.DefaultStatus, value.DecodeInt)
		case "case":
			err = optionalEnum(v, &d.Case)
		case "slug_from":
			err = optionalEnum(v, &d.SlugFrom)
		case "prefetch":
			err = optionalEnum(v, &d.Prefetch)
		case "own_links_only":
			err = strictjson.Optional(v, &d.OwnLinksOnly, value.DecodeBool)
		case "files":
			err = decodeFiles(v, &d.Files)
		case "https":
			err = optionalEnum(v, &d.HTTPS)
		case "http":
			err = optionalEnum(v, &d.HTTP)
		case "hsts_max_age":
			err = strictjson.Optional(v, &d.HSTSMaxAge, value.DecodeInt)
		default:
			return false, nil
		}
		return true, err
	})
	if err != nil {
		return nil, err
	}
	return d, nil
}
