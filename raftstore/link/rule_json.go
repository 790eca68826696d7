package link

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"turnout/internal/strictjson"
	"turnout/raftstore/link/condition"
)

// setRoutingField decodes v into the routing field named key, and reports whether there is such a
// field.
func (l *Link) setRoutingField(key string, v value) (known bool, err error) {
	switch key {
	case "rules":
		l.Rules, err = strictjson.List(v, "rules", decodeRule)
	case "split":
		l.Split, err = strictjson.List(v, "variants", decodeVariant)
	case "sticky":
		err = v.DecodeBool(&l.Sticky)
	case "max_clicks":
		err = strictjson.Optional(v, &l.MaxClicks, value.DecodeUint64)
	case "over_target":
		err = strictjson.Optional(v, &l.OverTarget, value.DecodeString)
	case "fraud":
		err = strictjson.Optional(v, &l.Fraud, decodeFraudAction)
	case "honeypot":
		err = v.DecodeBool(&l.Honeypot)
	case "fallback":
		err = strictjson.Optional(v, &l.Fallback, value.DecodeString)
	default:
		return false, nil
	}
	return true, err
}

func decodeRule(v value, r *Rule) error {
	return decoder.Object(v, "a rule", func(key string, v value) (known bool, err error) {
		switch key {
		case "when":
			err = decodeCondition(v, &r.When)
		case "target":
			err = v.DecodeString(&r.Target)
		default:
			return false, nil
		}
		return true, err
	})
}

func decodeVariant(v value, t *Variant) error {
	t.Weight = -1 // detects a missing weight
	err := decoder.Object(v, "a variant", func(key string, v value) (known bool, err error) {
		switch key {
		case "id":
			t.ID = new(UnassignedID)
			if err = v.DecodeInt(t.ID); err == nil && !v.IsNull() && *t.ID < 0 {
				err = fmt.Errorf("is %d; it must be 0 to %d", *t.ID, MaxVariantID)
			}
		case "name":
			err = v.DecodeString(&t.Name)
			t.Name = strings.TrimSpace(t.Name)
		case "target":
			err = v.DecodeString(&t.Target)
		case "weight":
			err = v.DecodeInt(&t.Weight)
		default:
			return false, nil
		}
		return true, err
	})
	if err == nil && t.Weight < 0 {
		return strictjson.Errorf("weight", "is missing or negative; it must be 0 to %d", MaxWeight)
	}
	return err
}

func decodeFraudAction(v value, f *FraudAction) error {
	f.Action = FraudFlag
	return decoder.Object(v, "fraud", func(key string, v value) (known bool, err error) {
		switch key {
		case "action":
			err = v.DecodeText(&f.Action)
		case "target":
			err = strictjson.Optional(v, &f.Target, value.DecodeString)
		default:
			return false, nil
		}
		return true, err
	})
}

func decodeCondition(v value, c *condition.Condition) error {
	if v.IsNull() {
		return nil
	}
	return decoder.Object(v, "a condition", func(key string, v value) (known bool, err error) {
		switch key {
		case "country":
			c.Country, err = decodeStrings(v)
		case "region":
			c.Region, err = decodeStrings(v)
		case "city":
			c.City, err = decodeStrings(v)
		case "asn":
			c.ASN, err = strictjson.List(v, "numbers", decodeASN)
		case "device":
			c.Device, err = decodeStrings(v)
		case "os":
			c.OS, err = decodeStrings(v)
		case "browser":
			c.Browser, err = decodeStrings(v)
		case "language":
			c.Language, err = decodeStrings(v)
		case "query":
			c.Query, err = decodeValueMap(v, "parameters")
		case "header":
			c.Header, err = decodeValueMap(v, "header fields")
		case "cidr":
			c.CIDR, err = decodeStrings(v)
		case "referrer_host":
			c.ReferrerHost, err = decodeStrings(v)
		case "between":
			err = strictjson.Optional(v, &c.Between, decodeWindow)
		case "weekday":
			c.Weekday, err = decodeStrings(v)
		case "hours":
			c.Hours, err = decodeStrings(v)
		case "tz":
			err = v.DecodeString(&c.TZ)
		case "not":
			err = strictjson.Optional(v, &c.Not, decodeCondition)
		default:
			return false, nil
		}
		return true, err
	})
}

// decodeStrings decodes a list of strings. It returns nil for an empty list.
func decodeStrings(v value) (list []string, err error) {
	err = v.DecodeStrings(&list)
	if len(list) == 0 {
		list = nil
	}
	return list, err
}

func decodeASN(v value, n *uint32) error {
	asn, err := strconv.ParseUint(string(v), 10, 32)
	if err != nil {
		return v.TypeError("the number of an autonomous system, such as 3320")
	}
	*n = uint32(asn)
	return nil
}

// decodeValueMap decodes an object that maps names to lists of strings. A null value is decoded as
// a nil list.
func decodeValueMap(v value, what string) (map[string][]string, error) {
	if v.IsNull() {
		return nil, nil
	}
	if !v.IsObject() {
		return nil, v.TypeError("an object of " + what + " and lists of their values")
	}
	named := map[string][]string{}
	err := decoder.Object(v, what, func(key string, v value) (known bool, err error) {
		var list []string
		err = v.DecodeStrings(&list)
		named[key] = list
		return true, err
	})
	if len(named) == 0 {
		named = nil
	}
	return named, err
}

func decodeWindow(v value, w *condition.Window) error {
	times, err := strictjson.List(v, "two times", func(v value, t **time.Time) error { return strictjson.Optional(v, t, value.DecodeTime) })
	if err == nil && len(times) != 2 {
		return fmt.Errorf("has %d entries; write the beginning and the end, either of which may be null", len(times))
	}
	if err == nil {
		w.From, w.To = times[0], times[1]
	}
	return err
}
