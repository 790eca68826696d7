package link

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

// parseLink decodes, canonicalizes and validates a link with the given additional JSON fields.
func parseLink(fields string) (*Link, error) {
	l, err := DecodeJSON([]byte(`{"slug":"go/x","target":"https://example.com/",` + fields + `}`))
	if err == nil {
		err = l.Canonicalize()
	}
	if err == nil {
		err = l.Validate(nil)
	}
	return l, err
}

func rule(condition string) string {
	return `"rules":[{"when":{"country":["DE"]},"target":"https://example.com/de"},{"when":` + condition + `,"target":"https://example.com/"}]`
}

// Each error gives the path of the field and says what is valid.
func TestRoutingErrors(t *testing.T) {
	for fields, want := range map[string]string{
		`"rules":{}`:            `rules: must be a list of rules, not {}`,
		`"rules":[1]`:           `rules[0]: the JSON must be an object, not 1`,
		`"rules":[{"when":{}}]`: `rules[0].target: is missing; it must be an absolute URL`,
		`"rules":[{"target":"https://e.com/","weight":1}]`:                                                      `rules[0].weight: is not a field of a rule`,
		`"rules":[{"target":"javascript:alert(1)"}]`:                                                            `rules[0].target: "javascript:alert(1)" has the scheme`,
		`"rules":[{"target":"https://e.com/{Slug}"}]`:                                                           `rules[0].target: "https://e.com/{Slug}" has the unknown macro "{Slug}"`,
		`"rules":[{"target":"https://{sub1}.com/"}]`:                                                            `rules[0].target: "https://{sub1}.com/" has a macro in its scheme or host`,
		`"rules":[` + strings.Repeat(`{"target":"https://e.com/"},`, MaxRules) + `{"target":"https://e.com/"}]`: `rules: has 101 entries; at most 100 are allowed`,
		rule(`[]`):                                                          `rules[1].when: the JSON must be an object, not []`,
		rule(`{"country":"DE"}`):                                            `rules[1].when.country: must be a list of strings, not "DE"`,
		rule(`{"Country":["DE"]}`):                                          `rules[1].when.Country: is not a field of a condition`,
		rule(`{"country":["DE"],"country":[]}`):                             `rules[1].when.country: is given twice`,
		rule(`{"country":["DE","uk"]}`):                                     `rules[1].when.country[1]: "uk" is not assigned by ISO 3166-1; the United Kingdom is GB`,
		rule(`{"country":["DE","USA"]}`):                                    `rules[1].when.country[1]: "USA" is not a country; write its two letters of ISO 3166-1, such as US`,
		rule(`{"region":["US-"]}`):                                          `rules[1].when.region[0]: "US-" is not a region; write its code of ISO 3166-2, such as CA, or US-CA with the country`,
		rule(`{"city":[""]}`):                                               `rules[1].when.city[0]: is empty`,
		rule(`{"asn":["AS3320"]}`):                                          `rules[1].when.asn[0]: must be the number of an autonomous system, such as 3320, not "AS3320"`,
		rule(`{"asn":[1,0]}`):                                               `rules[1].when.asn[1]: is 0; it must be 1 to 4294967295`,
		rule(`{"device":["phone"]}`):                                        `rules[1].when.device[0]: "phone" is not a device that Turnout knows; write one of desktop, mobile, tablet,`,
		rule(`{"os":["OS/2"]}`):                                             `rules[1].when.os[0]: "OS/2" is not an operating system that Turnout knows; write one of Linux, Android,`,
		rule(`{"browser":["Mosaic"]}`):                                      `rules[1].when.browser[0]: "Mosaic" is not a browser that Turnout knows; write one of`,
		rule(`{"language":["english!"]}`):                                   `rules[1].when.language[0]: "english!" is not a language; write a tag of RFC 5646, such as en or pt-BR`,
		rule(`{"language":["english"]}`):                                    `rules[1].when.language[0]: "english" is not a language`,
		rule(`{"cidr":["10.0.0.0/8","10.0.0.0/33"]}`):                       `rules[1].when.cidr[1]: "10.0.0.0/33" is not a network; write an address or a network such as 203.0.113.0/24 or 2001:db8::/32`,
		rule(`{"cidr":["203.0.113.7/24"]}`):                                 `rules[1].when.cidr[0]: "203.0.113.7/24" has host bits set; write 203.0.113.0/24 for the network, or 203.0.113.7/32 for the address`,
		rule(`{"referrer_host":["https://x.com"]}`):                         `rules[1].when.referrer_host[0]: "https://x.com" is not a host; leave out scheme, port and path`,
		rule(`{"query":["src"]}`):                                           `rules[1].when.query: must be an object of parameters and lists of their values, not ["src"]`,
		rule(`{"query":{"src":"ig"}}`):                                      `rules[1].when.query.src: must be a list of strings, not "ig"`,
		rule(`{"query":{"src":[]}}`):                                        `rules[1].when.query.src: is an empty list; write ["*"] for any value, and null where it must be absent`,
		rule(`{"query":{"":["ig"]}}`):                                       `rules[1].when.query: has the name ""; a parameter's name has 1 to 256 bytes`,
		rule(`{"header":{"a b":["x"]}}`):                                    `rules[1].when.header: has "a b", which is not the name of a header field`,
		rule(`{"header":{"A":["x"],"a":["y"]}}`):                            `rules[1].when.header.a: is given twice, in different spellings`,
		rule(`{"header":{"a":["x\r\nb: c"]}}`):                              `rules[1].when.header.a[0]: "x\r\nb: c" is not a value of a header field`,
		rule(`{"between":["2026-11-27T00:00:00Z"]}`):                        `rules[1].when.between: has 1 entries; write the beginning and the end, either of which may be null`,
		rule(`{"between":["tomorrow",null]}`):                               `rules[1].when.between[0]: must be a time such as "2026-11-27T00:00:00Z", not "tomorrow"`,
		rule(`{"between":[null,null]}`):                                     `rules[1].when.between: has neither a beginning nor an end; leave it out`,
		rule(`{"between":["2026-11-27T00:00:00Z","2026-11-27T00:00:00Z"]}`): `rules[1].when.between: ends at 2026-11-27T00:00:00Z, which is not after its beginning 2026-11-27T00:00:00Z`,
		rule(`{"between":[null,"1969-11-27T00:00:00Z"]}`):                   `rules[1].when.between[1]: is in the year 1969; it must be 1970 to 9999`,
		rule(`{"weekday":["friday"]}`):                                      `rules[1].when.weekday[0]: "friday" is not a day of the week; write one of mon, tue, wed, thu, fri, sat, sun`,
		rule(`{"hours":["9-17"]}`):                                          `rules[1].when.hours[0]: "9-17" is not a range of hours; write the start and the end (exclusive), such as "09:00-17:00" or "22:00-06:00"`,
		rule(`{"hours":["09:00-09:00"]}`):                                   `rules[1].when.hours[0]: "09:00-09:00" starts and ends at the same time; write "00:00-24:00" for all day, or leave it out`,
		rule(`{"hours":["24:00-09:00"]}`):                                   `rules[1].when.hours[0]: "24:00-09:00" is not a range of hours`,
		rule(`{"hours":["09:60-10:00"]}`):                                   `rules[1].when.hours[0]: "09:60-10:00" is not a range of hours`,
		rule(`{"hours":["+9:00-10:00"]}`):                                   `rules[1].when.hours[0]: "+9:00-10:00" is not a range of hours`,
		rule(`{"tz":"Berlin"}`):                                             `rules[1].when.tz: "Berlin" is not a time zone; write its IANA name, such as Europe/Berlin or America/New_York`,
		rule(`{"tz":"Local"}`):                                              `rules[1].when.tz: "Local" is not a time zone`,
		rule(`{"tz":"localtime"}`):                                          `rules[1].when.tz: "localtime" is not a time zone`,
		rule(`{"tz":"../../etc/passwd"}`):                                   `rules[1].when.tz: "../../etc/passwd" is not a time zone`,
		rule(`{"not":{"hours":["x"]}}`):                                     `rules[1].when.not.hours[0]: "x" is not a range of hours`,
		rule(`{"not":{"not":{"asn":[1]}}}`):                                 `rules[1].when.not.not: is a double negation; remove both`,
		rule(`{"asn":[` + strings.Repeat("1,", 1000) + `2]}`):               `rules[1].when.asn: has 1001 entries; at most 1000 are allowed`,
		rule(`{"country":[` + strings.Repeat(`"DE",`, 1000) + `"US"]}`):     `rules[1].when.country: has 1001 entries; at most 1000 are allowed`,
		rule(`{"city":["` + strings.Repeat("x", 257) + `"]}`):               `rules[1].when.city[0]: is 257 bytes long; at most 256 are allowed`,
		`"rules":[` + strings.TrimSuffix(strings.Repeat(`{"target":"https://e.com/`+strings.Repeat("x", 1000)+`"},`, 70), ",") + `]`: `rules: takes`,

		`"split":[{"target":"https://e.com/","weight":1}]`:                                                                       `split: has 1 entries; it must have 2 to 100, or none`,
		`"split":[{"target":"https://e.com/","weight":1},{"target":"https://f.com/"}]`:                                           `split[1].weight: is missing or negative; it must be 0 to 1000000`,
		`"split":[{"target":"https://e.com/","weight":1},{"target":"https://f.com/","weight":-1}]`:                               `split[1].weight: is missing or negative; it must be 0 to 1000000`,
		`"split":[{"target":"https://e.com/","weight":0.5},{"target":"https://f.com/","weight":1}]`:                              `split[0].weight: must be a whole number, not 0.5`,
		`"split":[{"target":"https://e.com/","weight":1000001},{"target":"https://f.com/","weight":1}]`:                          `split[0].weight: is 1000001; it must be 0 to 1000000`,
		`"split":[{"target":"https://e.com/","weight":0},{"target":"https://f.com/","weight":0}]`:                                `split: has no weight above 0, so no variant could be chosen`,
		`"split":[{"target":"https://e.com/","weight":1},{"target":"ftp://f.com/","weight":1}]`:                                  `split[1].target: "ftp://f.com/" has the scheme`,
		`"split":[` + strings.Repeat(`{"target":"https://e.com/","weight":1},`, 100) + `{"target":"https://e.com/","weight":1}]`: `split: has 101 entries; it must have 2 to 100, or none`,

		`"max_clicks":0`:                            `max_clicks: is 0; it must be 1 to 1000000000000, or null for no limit`,
		`"max_clicks":-1`:                           `max_clicks: must be a whole number, not -1`,
		`"over_target":"https://e.com/"`:            `over_target: is set, but the link has no limit; set max_clicks too`,
		`"max_clicks":1,"over_target":"mailto:x"`:   `over_target: "mailto:x" has the scheme`,
		`"fraud":"block"`:                           `fraud: the JSON must be an object, not "block"`,
		`"fraud":{"action":"ban"}`:                  `fraud.action: "ban" is not one of ["flag" "reroute" "block"]`,
		`"fraud":{"action":""}`:                     `fraud.action: "" is not one of ["flag" "reroute" "block"]`,
		`"fraud":{"action":"reroute"}`:              `fraud.target: is missing; the action reroute needs one`,
		`"fraud":{"target":"https://e.com/"}`:       `fraud.target: is set, but the action is flag; only reroute has a target`,
		`"fraud":{"action":"reroute","target":"x"}`: `fraud.target: "x" is not absolute`,
		`"honeypot":"yes"`:                          `honeypot: must be true or false, not "yes"`,
	} {
		_, err := parseLink(fields)
		var fault *FieldError
		if !errors.As(err, &fault) || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%.200s:\n got %v\nwant %s", fields, err, want)
		}
	}
}

// Equivalent inputs have one canonical form, which survives a round trip.
func TestRoutingIsCanonicalized(t *testing.T) {
	for fields, want := range map[string]string{
		`"rules":[]`:                            `"rules":[],"split":[],"sticky":true`,
		`"rules":[{"target":"https://e.com/"}]`: `"rules":[{"when":{},"target":"https://e.com/"}]`,
		rule(`null`):                            rule(`{}`),
		rule(`{"country":["us","US","de"],"region":["us-ca"],"city":[],"asn":null,"device":["Mobile"],"os":["IOS"],"browser":["SAFARI"],"language":["EN-us","iw","zh-hans-cn"]}`): rule(`{"country":["US","DE"],"region":["US-CA"],"device":["mobile"],"os":["iOS"],"browser":["Safari"],"language":["en-US","he","zh-Hans-CN"]}`),
		rule(`{"query":{"b":["2","*"],"a":null,"c":["x","x"]},"header":{"X-App":["Y"]}}`):                                                                                         rule(`{"query":{"a":null,"b":["*"],"c":["x"]},"header":{"x-app":["Y"]}}`),
		rule(`{"cidr":["203.0.113.7","::ffff:10.0.0.0/104","2001:DB8::/32"],"referrer_host":["","*.BÜCHER.example","*"]}`):                                                        rule(`{"cidr":["203.0.113.7/32","10.0.0.0/8","2001:db8::/32"],"referrer_host":["","*.xn--bcher-kva.example","*"]}`),
		rule(`{"between":["2026-11-27T01:00:00.0000009+01:00",null],"weekday":["FRI"],"hours":["9:00-17:00"],"tz":"Europe/Berlin","not":{"country":[]}}`):                         rule(`{"between":["2026-11-27T00:00:00Z",null],"weekday":["fri"],"hours":["09:00-17:00"],"tz":"Europe/Berlin"}`),
		`"sticky":false`: `"split":[],"sticky":false`,
		`"sticky":null`:  `"split":[],"sticky":true`,
		`"split":[{"weight":1,"target":"https://e.com/"},{"target":"https://e.com/","weight":0}],"sticky":false`: `"split":[{"target":"https://e.com/","weight":1},{"target":"https://e.com/","weight":0}],"sticky":false`,
		`"fraud":{}`:                 `"fraud":{"action":"flag","target":null}`,
		`"max_clicks":1000000000000`: `"max_clicks":1000000000000`,
	} {
		l, err := parseLink(fields)
		if err != nil {
			t.Errorf("%s: %v", fields, err)
			continue
		}
		b, err := l.MarshalJSON()
		if err != nil || !strings.Contains(string(b), want) {
			t.Errorf("%s:\n got %s, %v\nwant %s", fields, b, err, want)
		}
		again, err := DecodeJSON(b)
		if err == nil {
			err = again.Canonicalize()
		}
		if err != nil || !reflect.DeepEqual(again, l) || !again.Same(l) {
			t.Errorf("%s: read back as %+v, %v", fields, again, err)
		}
	}
}

// Validate rejects a condition that has any field in non-canonical form.
func TestValidateWantsCanonicalConditions(t *testing.T) {
	for condition, field := range map[string]string{
		`{"country":["us"]}`: "country[0]", `{"cidr":["10.0.0.1"]}`: "cidr[0]", `{"hours":["9:00-10:00"]}`: "hours[0]",
		`{"header":{"A":["b"]}}`: "header.A", `{"not":{"device":["TV"]}}`: "not.device[0]",
	} {
		l := plainLink()
		if err := json.Unmarshal([]byte(`[{"when":`+condition+`,"target":"https://e.com/"}]`), &l.Rules); err != nil {
			t.Fatal(err)
		}
		var fault *FieldError
		if err := l.Validate(nil); !errors.As(err, &fault) || fault.Field != "rules[0].when."+field || !strings.Contains(fault.Problem, "is not in canonical form; write ") {
			t.Errorf("%s: %v", condition, err)
		}
	}
}

// Tightened settings apply only to targets that are new in their field.
func TestValidateUpdateKeepsRuleTargets(t *testing.T) {
	wide := &Settings{AllowedSchemes: []string{"http", "https", "myapp"}}
	l := plainLink()
	l.Rules = []Rule{{Target: "myapp://a"}}
	l.Split = []Variant{{Target: "myapp://b", Weight: 1}, {Target: "https://e.com/", Weight: 1}}
	if err := l.Validate(wide); err != nil {
		t.Fatal(err)
	}
	changed := *l
	changed.Rules = []Rule{{Target: "https://first.example/"}, l.Rules[0]}
	if err := changed.ValidateUpdate(l, nil); err != nil {
		t.Errorf("a rule that moved: %v", err)
	}
	changed.Rules = []Rule{{Target: "myapp://b"}}
	if err := changed.ValidateUpdate(l, nil); err == nil || !strings.HasPrefix(err.Error(), "rules[0].target: ") {
		t.Errorf("the target of a variant in a rule: %v", err)
	}
}

func TestSameComparesRouting(t *testing.T) {
	for i, change := range []func(*Link){
		func(l *Link) { l.Rules = nil },
		func(l *Link) { l.Rules = []Rule{{When: l.Rules[0].When, Target: "https://other.example/"}} },
		func(l *Link) { l.Rules = []Rule{{Target: l.Rules[0].Target}} },
		func(l *Link) { l.Split = []Variant{l.Split[1], l.Split[0]} },
		func(l *Link) { l.Sticky = false },
		func(l *Link) { l.MaxClicks = nil },
		func(l *Link) { l.OverTarget = ptr("https://other.example/") },
		func(l *Link) { l.Fraud = nil },
		func(l *Link) { l.Fraud = &FraudAction{Action: FraudBlock} },
		func(l *Link) { l.Honeypot = true },
		func(l *Link) { l.Fallback = ptr("https://other.example/") },
	} {
		l, err := parseLink(rule(`{"device":["tv"]}`) + `,"split":[{"target":"https://a.example/","weight":1},{"target":"https://b.example/","weight":2}],
			"max_clicks":5,"over_target":"https://e.com/","fraud":{"action":"reroute","target":"https://e.com/"}`)
		if err != nil {
			t.Fatal(err)
		}
		other := *l
		if !l.Same(&other) {
			t.Fatal("a link is not the same as itself")
		}
		change(&other)
		if l.Same(&other) {
			t.Errorf("change %d is not seen", i)
		}
	}
}

func TestTargets(t *testing.T) {
	l, err := parseLink(rule(`{}`) + `,"split":[{"target":"https://a.example/","weight":1},{"target":"https://b.example/","weight":2}],"max_clicks":5,
		"over_target":"https://over.example/","fraud":{"action":"reroute","target":"https://fraud.example/"},"expires_at":"2030-01-01T00:00:00Z","expired_target":"https://late.example/",
		"fallback":"https://instead.example/"`)
	if err != nil {
		t.Fatal(err)
	}
	want := "[https://example.com/ https://late.example/ https://example.com/de https://example.com/ https://a.example/ https://b.example/ https://over.example/ https://fraud.example/ https://instead.example/]"
	if got := fmt.Sprint(l.Targets()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
