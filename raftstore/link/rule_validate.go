package link

import (
	"fmt"
	"slices"
	"strings"

	"turnout/internal/strictjson"
)

// canonicalizeRouting converts the rules and split of l to canonical form. It replaces l.Rules with
// a copy.
func (l *Link) canonicalizeRouting() error {
	if len(l.Rules) > MaxRules {
		return tooManyEntries("rules", len(l.Rules), MaxRules)
	}
	rules := slices.Clone(l.Rules)
	for i := range rules {
		if err := rules[i].When.Canonicalize(CanonicalHost); err != nil {
			return strictjson.InField(fmt.Sprintf("rules[%d].when", i), err)
		}
	}
	l.Rules = rules
	if len(rules) == 0 {
		l.Rules = nil
	}
	if len(l.Split) == 0 {
		l.Split = nil
	}
	return nil
}

// checkRouting validates the routing fields, except for the target URLs in them.
func (l *Link) checkRouting() error {
	if len(l.Rules) > MaxRules {
		return tooManyEntries("rules", len(l.Rules), MaxRules)
	}
	for i := range l.Rules {
		if err := l.Rules[i].When.Validate(CanonicalHost); err != nil {
			return strictjson.InField(fmt.Sprintf("rules[%d].when", i), err)
		}
	}
	if err := l.CheckSplit(); err != nil {
		return err
	}
	// Most links have no rules or split. Skipping the size check for them speeds up large imports.
	if len(l.Rules)+len(l.Split) > 0 {
		if n := len(rulesJSON(l.Rules)) + len(splitBytes(l.Split)); n > MaxRoutingSize {
			return strictjson.Errorf("rules", "takes %d bytes together with split; at most %d are allowed", n, MaxRoutingSize)
		}
	}
	return l.checkActions()
}

// CheckSplit validates the split of l, except for its targets. It is part of [Link.Validate].
func (l *Link) CheckSplit() error {
	if len(l.Split) == 0 {
		return nil
	}
	if n := len(l.Split); n < 2 || n > MaxVariants {
		return strictjson.Errorf("split", "has %d entries; it must have 2 to %d, or none", n, MaxVariants)
	}
	total := 0
	for i, v := range l.Split {
		if v.Weight < 0 || v.Weight > MaxWeight {
			return strictjson.Errorf(fmt.Sprintf("split[%d].weight", i), "is %d; it must be 0 to %d", v.Weight, MaxWeight)
		}
		if err := l.checkVariantIdentity(i); err != nil {
			return err
		}
		total += v.Weight
	}
	if total == 0 {
		return strictjson.Errorf("split", "has no weight above 0, so no variant could be chosen")
	}
	return nil
}

func (l *Link) checkActions() error {
	if n := l.MaxClicks; n != nil && (*n < 1 || *n > MaxClicks) {
		return strictjson.Errorf("max_clicks", "is %d; it must be 1 to %d, or null for no limit", *n, MaxClicks)
	}
	if l.OverTarget != nil && l.MaxClicks == nil {
		return strictjson.Errorf("over_target", "is set, but the link has no limit; set max_clicks too")
	}
	f := l.Fraud
	switch {
	case f == nil:
		return nil
	case f.Action == FraudUnset || int(f.Action) >= len(fraudNames):
		return strictjson.Errorf("fraud.action", "is missing; it must be flag, reroute or block")
	case f.Action == FraudReroute && f.Target == nil:
		return strictjson.Errorf("fraud.target", "is missing; the action reroute needs one")
	case f.Action != FraudReroute && f.Target != nil:
		return strictjson.Errorf("fraud.target", "is set, but the action is %s; only reroute has a target", f.Action)
	}
	return nil
}

// A fieldTargetURL is one of a link's target URLs, with the JSON path of its field.
type fieldTargetURL struct{ field, url string }

// sameAs reports whether o is the same URL in the same field. It ignores the indexes of rules and
// variants, which may have been reordered.
func (t fieldTargetURL) sameAs(o fieldTargetURL) bool {
	field, _, _ := strings.Cut(t.field, "[")
	before, _, _ := strings.Cut(o.field, "[")
	return t.url == o.url && field == before
}

// targets returns all target URLs of l with their fields, starting with l.Target.
func (l *Link) targets() []fieldTargetURL {
	all := make([]fieldTargetURL, 0, 5+len(l.Rules)+len(l.Split))
	all = append(all, fieldTargetURL{"target", l.Target})
	if l.ExpiredTarget != nil {
		all = append(all, fieldTargetURL{"expired_target", *l.ExpiredTarget})
	}
	for i := range l.Rules {
		all = append(all, fieldTargetURL{fmt.Sprintf("rules[%d].target", i), l.Rules[i].Target})
	}
	for i := range l.Split {
		all = append(all, fieldTargetURL{fmt.Sprintf("split[%d].target", i), l.Split[i].Target})
	}
	if l.OverTarget != nil {
		all = append(all, fieldTargetURL{"over_target", *l.OverTarget})
	}
	if l.Fraud != nil && l.Fraud.Target != nil {
		all = append(all, fieldTargetURL{"fraud.target", *l.Fraud.Target})
	}
	if l.Fallback != nil {
		all = append(all, fieldTargetURL{"fallback", *l.Fallback})
	}
	return all
}

// Targets returns every URL that l can redirect to, starting with l.Target.
func (l *Link) Targets() []string {
	placed := l.targets()
	urls := make([]string, len(placed))
	for i, t := range placed {
		urls[i] = t.url
	}
	return urls
}
