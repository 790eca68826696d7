package condition_test

import (
	"net/netip"
	"testing"
	"time"

	"turnout/raftstore/link"
	"turnout/raftstore/link/condition"
)

var app = []byte("com.Instagram.android")

// visitor returns Facts in which every property is known.
func visitor() *condition.Facts {
	return &condition.Facts{
		Now:     time.Date(2026, 11, 20, 14, 5, 39, 0, time.UTC), // a Friday
		Client:  netip.MustParseAddr("203.0.113.7"),
		Country: "US", Region: "CA", City: "São Paulo", ASN: 3320,
		Device: "mobile", OS: "iOS", Browser: "Safari",
		Language: []byte("fr-CH"),
		Query:    []byte("src=ig&sub1=a%20b&flag&src=tt&%73ub2=x+y"),
		Referrer: []byte("www.example.com"),
		Header: func(name string) []byte {
			if name == "x-requested-with" {
				return app
			}
			return nil
		},
		Zones: new(condition.Zones),
	}
}

// compiled canonicalizes, validates and compiles c, loading its time zones into f.Zones.
func compiled(t testing.TB, c condition.Condition, f *condition.Facts) condition.Compiled {
	t.Helper()
	if err := c.Canonicalize(link.CanonicalHost); err != nil {
		t.Fatal(err)
	}
	if err := c.Validate(link.CanonicalHost); err != nil {
		t.Fatal(err)
	}
	return c.Append(nil, f.Zones)
}

type rule = condition.Condition

var matching = []struct {
	name string
	c    condition.Condition
	want bool
}{
	{"nothing said", rule{}, true},
	{"only a zone", rule{TZ: "Europe/Berlin"}, true},
	{"country", rule{Country: []string{"DE", "us"}}, true},
	{"other country", rule{Country: []string{"DE", "SE"}}, false},
	{"region", rule{Region: []string{"ny", "ca"}}, true},
	{"region of the country", rule{Region: []string{"us-ca"}}, true},
	{"region of another country", rule{Region: []string{"IT-CA"}}, false},
	{"city", rule{City: []string{"SÃO PAULO"}}, true},
	{"other city", rule{City: []string{"São"}}, false},
	{"network", rule{ASN: []uint32{65000, 3320, 1}}, true},
	{"other network", rule{ASN: []uint32{65000, 3321, 1}}, false},
	{"device", rule{Device: []string{"Tablet", "MOBILE"}}, true},
	{"other device", rule{Device: []string{"desktop"}}, false},
	{"system", rule{OS: []string{"ios"}}, true},
	{"other system", rule{OS: []string{"Android", "macOS"}}, false},
	{"browser", rule{Browser: []string{"bluesky", "safari"}}, true},
	{"other browser", rule{Browser: []string{"Chrome"}}, false},
	{"fields are all needed", rule{Country: []string{"US"}, Device: []string{"desktop"}}, false},
	{"fields all hold", rule{Country: []string{"US"}, Device: []string{"mobile"}, OS: []string{"iOS"}}, true},

	{"language", rule{Language: []string{"de", "FR"}}, true},
	{"other language", rule{Language: []string{"de", "en"}}, false},
	{"language with region", rule{Language: []string{"fr-CH"}}, true},
	{"language of another region", rule{Language: []string{"fr-CA"}}, false},
	{"language is no prefix of letters", rule{Language: []string{"f"}}, false},
	{"language is not", rule{Not: &rule{Language: []string{"de"}}}, true},
	{"language is not, but is", rule{Not: &rule{Language: []string{"fr"}}}, false},

	{"parameter", rule{Query: map[string][]string{"src": {"fb", "ig"}}}, true},
	{"parameter, second of the name", rule{Query: map[string][]string{"src": {"tt"}}}, true},
	{"parameter decoded", rule{Query: map[string][]string{"sub1": {"a b"}, "sub2": {"x y"}}}, true},
	{"parameter in capitals", rule{Query: map[string][]string{"src": {"IG"}}}, false},
	{"parameter of any value", rule{Query: map[string][]string{"sub1": {"*"}}}, true},
	{"parameter without a value", rule{Query: map[string][]string{"flag": {""}}}, true},
	{"parameter absent", rule{Query: map[string][]string{"gone": nil, "Src": nil}}, true},
	{"parameter absent, but there", rule{Query: map[string][]string{"gone": nil, "src": nil}}, false},
	{"parameter any, but absent", rule{Query: map[string][]string{"gone": {"*"}}}, false},
	{"header", rule{Header: map[string][]string{"X-Requested-With": {"com.instagram.ANDROID"}}}, true},
	{"header of any value", rule{Header: map[string][]string{"X-Requested-With": {"*"}}}, true},
	{"header other", rule{Header: map[string][]string{"X-Requested-With": {"com.instagram"}}}, false},
	{"header absent", rule{Header: map[string][]string{"X-Other": nil}}, true},
	{"header absent, but there", rule{Header: map[string][]string{"X-Requested-With": nil}}, false},

	{"prefix", rule{CIDR: []string{"10.0.0.0/8", "203.0.113.0/24", "2001:db8::/32"}}, true},
	{"address", rule{CIDR: []string{"203.0.113.7"}}, true},
	{"mapped address", rule{CIDR: []string{"::ffff:203.0.113.7"}}, true},
	{"prefix within another", rule{CIDR: []string{"203.0.113.128/25", "203.0.0.0/16", "203.0.114.0/24"}}, true},
	{"prefix behind one within it", rule{CIDR: []string{"203.0.113.0/30", "203.0.0.0/16"}}, true},
	{"prefix of odd length", rule{CIDR: []string{"203.0.113.0/29"}}, true},
	{"next prefix of odd length", rule{CIDR: []string{"203.0.113.8/29", "203.0.112.0/24"}}, false},
	{"all addresses", rule{CIDR: []string{"0.0.0.0/0"}}, true},
	{"all addresses of IPv6", rule{CIDR: []string{"::/0"}}, false},

	{"referrer", rule{ReferrerHost: []string{"WWW.example.com"}}, true},
	{"referrer below", rule{ReferrerHost: []string{"*.example.com"}}, true},
	{"referrer itself is not below", rule{ReferrerHost: []string{"*.www.example.com"}}, false},
	{"referrer with the same end", rule{ReferrerHost: []string{"ww.example.com"}}, false},
	{"any referrer", rule{ReferrerHost: []string{"*"}}, true},
	{"no referrer", rule{ReferrerHost: []string{""}}, false},

	{"not", rule{Not: &rule{Country: []string{"DE"}}}, true},
	{"not as a whole", rule{Not: &rule{Country: []string{"US"}, Device: []string{"tv"}}}, true},
	{"not, but is", rule{Country: []string{"US"}, Not: &rule{Device: []string{"mobile"}}}, false},
	{"not of nothing", rule{Not: &rule{}}, true},

	{"window", rule{Between: window("2026-11-20T14:05:39Z", "2026-11-20T14:05:40Z")}, true},
	{"window over", rule{Between: window("", "2026-11-20T14:05:39Z")}, false},
	{"window to come", rule{Between: window("2026-11-20T14:05:40Z", "")}, false},
	{"window far off", rule{Between: window("1970-01-01T00:00:00Z", "9999-01-01T00:00:00Z")}, true},
	{"day", rule{Weekday: []string{"thu", "FRI"}}, true},
	{"other day", rule{Weekday: []string{"sat"}}, false},
	{"day there", rule{Weekday: []string{"sat"}, TZ: "Pacific/Kiritimati"}, true},
	{"hours", rule{Hours: []string{"9:00-12:00", "14:05-14:06"}}, true},
	{"hours over", rule{Hours: []string{"09:00-14:05"}}, false},
	{"hours over midnight", rule{Hours: []string{"22:00-14:06"}}, true},
	{"hours over midnight that begin", rule{Hours: []string{"14:05-06:00"}}, true},
	{"hours over midnight that are over", rule{Hours: []string{"22:00-14:05"}}, false},
	{"hours all day", rule{Hours: []string{"00:00-24:00"}}, true},
	{"hours there", rule{Hours: []string{"09:05-09:06"}, TZ: "America/New_York"}, true},
	{"day and hours", rule{Hours: []string{"14:00-15:00"}, Weekday: []string{"mon"}}, false},
	{"zone goes for not", rule{TZ: "America/New_York", Not: &rule{Hours: []string{"09:00-10:00"}}}, false},
	{"not has its own zone", rule{TZ: "America/New_York", Not: &rule{TZ: "UTC", Hours: []string{"09:00-10:00"}}}, true},
}

func window(from, to string) *condition.Window {
	at := func(s string) *time.Time {
		if s == "" {
			return nil
		}
		v, err := time.Parse(time.RFC3339, s)
		if err != nil {
			panic(err)
		}
		return &v
	}
	return &condition.Window{From: at(from), To: at(to)}
}

func TestMatch(t *testing.T) {
	for _, tt := range matching {
		f := visitor()
		c := compiled(t, tt.c, f)
		if got := condition.Match(c, f); got != tt.want {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
		if got := condition.Match(c, f); got != tt.want {
			t.Errorf("%s: %v the second time", tt.name, got)
		}
	}
}

// If nothing is known about a request, only negated conditions and checks for absence match.
func TestUnknownFacts(t *testing.T) {
	for _, tt := range matching {
		f := &condition.Facts{Now: visitor().Now, Zones: new(condition.Zones)}
		c := compiled(t, tt.c, f)
		asks := tt.c.Not == nil && tt.c.Between == nil && len(tt.c.Weekday) == 0 && len(tt.c.Hours) == 0 && !tt.c.Empty()
		for _, m := range []map[string][]string{tt.c.Query, tt.c.Header} {
			for _, values := range m {
				asks = asks && values != nil
			}
		}
		asks = asks && !(len(tt.c.ReferrerHost) == 1 && tt.c.ReferrerHost[0] == "")
		if asks && condition.Match(c, f) {
			t.Errorf("%s: meant, though nothing is known", tt.name)
		}
	}
	f := new(condition.Facts)
	for _, c := range []rule{{Not: &rule{Country: []string{"US"}}}, {ReferrerHost: []string{""}}} {
		if b := compiled(t, c, f); !condition.Match(b, f) {
			t.Errorf("%+v: not meant", c)
		}
	}
}

// In a long list of prefixes, each matches exactly its own addresses.
func TestPrefixes(t *testing.T) {
	var c rule
	for i := range 250 {
		c.CIDR = append(c.CIDR, netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(i), 0, 0}), 17).String())
		c.CIDR = append(c.CIDR, netip.PrefixFrom(netip.AddrFrom16([16]byte{0x20, 1, 0xd, 0xb8, byte(i)}), 41).String())
	}
	f := visitor()
	b := compiled(t, c, f)
	for i := range 256 {
		for host, want := range map[netip.Addr]bool{
			netip.AddrFrom4([4]byte{10, byte(i), 127, 255}):                               i < 250,
			netip.AddrFrom4([4]byte{10, byte(i), 128, 0}):                                 false,
			netip.AddrFrom16([16]byte{0x20, 1, 0xd, 0xb8, byte(i), 127, 15: 255}):         i < 250,
			netip.AddrFrom16([16]byte{0x20, 1, 0xd, 0xb8, byte(i), 128}):                  false,
			netip.AddrFrom16([16]byte{10: 0xff, 11: 0xff, 12: 10, 13: byte(i), 14: 0}):    i < 250,
			netip.AddrFrom16([16]byte{10: 0xff, 11: 0xff, 12: 11, 13: byte(i), 14: 0x80}): false,
		} {
			f.Client = host
			if got := condition.Match(b, f); got != want {
				t.Fatalf("%s: %v, want %v", host, got, want)
			}
		}
	}
	f.Client = netip.Addr{}
	if condition.Match(b, f) {
		t.Error("an unknown address matches")
	}
}

// The hour that is skipped in spring never matches, and the hour that is repeated in autumn matches
// twice.
func TestDaylightSavingTime(t *testing.T) {
	f := visitor()
	c := compiled(t, rule{Hours: []string{"02:00-03:00"}, TZ: "Europe/Berlin"}, f)
	count := func(day time.Time) (minutes int) {
		for range 24 * 60 {
			*f = condition.Facts{Now: day, Zones: f.Zones}
			if condition.Match(c, f) {
				minutes++
			}
			day = day.Add(time.Minute)
		}
		return minutes
	}
	for day, want := range map[time.Time]int{
		time.Date(2026, 3, 28, 12, 0, 0, 0, time.UTC):  0, // daylight saving time starts on the 29th
		time.Date(2026, 10, 24, 12, 0, 0, 0, time.UTC): 120,
		time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC):   60,
	} {
		if got := count(day); got != want {
			t.Errorf("%s: %d minutes, want %d", day, got, want)
		}
	}
}

// Hours in a time zone that can't be loaded never match.
func TestUnknownZone(t *testing.T) {
	f := visitor()
	c := rule{Hours: []string{"00:00-24:00"}, TZ: "Nowhere/At_All"}
	if condition.Match(c.Append(nil, f.Zones), f) {
		t.Error("hours of an unknown zone hold")
	}
	c.TZ = "Europe/Berlin"
	b := c.Append(nil, f.Zones)
	f.Zones = nil
	if condition.Match(b, f) {
		t.Error("hours hold without zones")
	}
}

// The language "no" matches both written forms of Norwegian.
func TestNorwegian(t *testing.T) {
	for _, tt := range []struct {
		want, tag string
		fits      bool
	}{
		{"no", "nb-NO", true}, {"no", "nn", true}, {"no", "no", true}, {"no-NO", "nb-NO", true}, {"nb", "nb-NO", true},
		{"no-NO", "nb", false}, {"no", "nbl", false}, {"nb", "nn-NO", false}, {"nb", "no", false}, {"nob", "nb", false}, {"no", "en", false},
	} {
		f := visitor()
		f.Language = []byte(tt.tag)
		if got := condition.Match(compiled(t, rule{Language: []string{tt.want}}, f), f); got != tt.fits {
			t.Errorf("%s fits %s: %v, want %v", tt.want, tt.tag, got, tt.fits)
		}
	}
}
