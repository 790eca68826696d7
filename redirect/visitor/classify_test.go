package visitor_test

import (
	"bufio"
	"os"
	"strings"
	"testing"

	"turnout/redirect/visitor"
)

const (
	chromeDesktop = "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/142.0.0.0 Safari/537.36"
	safariPhone   = "Mozilla/5.0 (iPhone; CPU iPhone OS 18_6 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.6 Mobile/15E148 Safari/604.1"
)

// A sample is a user agent and its classification.
type sample struct{ userAgent, class, device, os, browser string }

// readSamples reads a file in testdata.
func readSamples(t testing.TB, file string) []sample {
	t.Helper()
	f, err := os.Open("testdata/" + file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var all []sample
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "#") {
			continue
		}
		columns := strings.Split(lines.Text(), "\t")
		if len(columns) != 5 {
			t.Fatalf("%d columns in %q, want 5", len(columns), lines.Text())
		}
		all = append(all, sample{columns[4], columns[0], columns[1], columns[2], columns[3]})
	}
	if len(all) < 500 {
		t.Fatalf("only %d user agents", len(all))
	}
	return all
}

// classifySample returns the classification of userAgent as a sample.
func classifySample(c *visitor.Classifier, userAgent string) sample {
	a := c.Classify([]byte(userAgent))
	return sample{userAgent, a.Class.String(), a.Device.String(), a.OS.String(), a.Browser.String()}
}

func TestClassifyKnown(t *testing.T) {
	c := visitor.NewClassifier()
	for _, want := range readSamples(t, "agents.tsv") {
		// Case must not matter, and the repeated call is served from the cache.
		for _, ua := range []string{want.userAgent, strings.ToUpper(want.userAgent), want.userAgent} {
			got := classifySample(c, ua)
			got.userAgent = want.userAgent
			if got != want {
				t.Errorf("%q:\n got %s, %s, %s, %s\nwant %s, %s, %s, %s", ua,
					got.class, got.device, got.os, got.browser, want.class, want.device, want.os, want.browser)
			}
			if robot := c.Classify([]byte(ua)).IsRobot(); robot != (want.class != "person") {
				t.Errorf("%q: IsRobot() = %v for class %s", ua, robot, want.class)
			}
		}
	}
}

// TestClassifyCollected compares the classifier with the labels that other libraries give to real
// user agents.
func TestClassifyCollected(t *testing.T) {
	c := visitor.NewClassifier()
	for _, want := range readSamples(t, "collected.tsv") {
		got := classifySample(c, want.userAgent)
		if want.class == "robot" && got.class != "person" {
			want.class = got.class
		}
		for _, column := range []struct{ name, got, want string }{
			{"class", got.class, want.class}, {"device", got.device, want.device}, {"system", got.os, want.os}, {"browser", got.browser, want.browser},
		} {
			if column.want != "*" && column.got != column.want {
				t.Errorf("%q: its %s is %q, want %q", want.userAgent, column.name, column.got, column.want)
			}
		}
	}
}

func TestNameAppendedToABrowser(t *testing.T) {
	const chrome = "Mozilla/5.0 (Linux; Android 14; Pixel 8) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Mobile Safari/537.36 "
	c := visitor.NewClassifier()
	for name, robot := range map[string]bool{
		"ObservePoint": true, "Hotjar": true, "uptrends": true, "Pixalate.com": true, "LogicMonitor SiteMonitor/1.0": true, "OneTrust": true,
		"Build/AP3A.240617.008": false, "MetaIAB Facebook": false, "Viber/21.0": false, "Notion/3.1": false, "Panasonic": false, "HTC Butterfly": false,
		"Highscreen Expanse": false, "SAMSUNG SM-N9008/N9008ZMU": false, "Freespoke/2.0.2": false, "CocCoc/118.0": false,
	} {
		if got := c.Classify([]byte(chrome + name)); got.IsRobot() != robot {
			t.Errorf("Chrome with %q is classified as %s", name, got.Class)
		}
	}
}

func TestClassifyEdgeCases(t *testing.T) {
	tests := []struct {
		name, ua string
		want     visitor.Class
	}{
		{"nothing", "", visitor.Empty},
		{"a bot named first", "some crawler for Twitterbot", visitor.Preview},
		{"beyond what is looked at", strings.Repeat("x", visitor.MaxUserAgent-10) + " Firefox/1 Googlebot/2.1", visitor.Person},
		{"cut in a token", "Firefox/1" + strings.Repeat("x", visitor.MaxUserAgent-14) + " Googlebot/2.1", visitor.Person},
		{"up to the end", strings.Repeat("x", visitor.MaxUserAgent-10) + " Googlebot", visitor.Search},
		{"no text at all", "\x00\xff\x80\x7f", visitor.Bot},
		{"nothing that is known", "FancyThing/2.0 (nobody; knows)", visitor.Bot},
	}
	c := visitor.NewClassifier()
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := c.Classify([]byte(tt.ua)); got.Class != tt.want {
				t.Errorf("Classify(%q) = %s, want %s", tt.ua, got.Class, tt.want)
			}
		})
	}
}

// TestClassifyMany overflows the cache from several goroutines. A user agent must never get the
// result of the one that it evicted.
func TestClassifyMany(t *testing.T) {
	c := visitor.NewClassifier()
	all := readSamples(t, "agents.tsv")
	for range 4 {
		t.Run("", func(t *testing.T) {
			t.Parallel()
			var ua []byte
			for i := range 200_000 {
				want := all[i%len(all)]
				ua = append(append(ua[:0], want.userAgent...), " (x"...)
				for n := i / len(all); n > 0; n /= 10 {
					ua = append(ua, byte('0'+n%10))
				}
				ua = append(ua, ')')
				if want.class == "person" {
					if got := c.Classify(ua).Browser.String(); got != want.browser {
						t.Fatalf("%q: %s, want %s", ua, got, want.browser)
					}
				}
			}
		})
	}
}

// Every name must fit in a click record and be documented in openapi.yaml.
func TestNames(t *testing.T) {
	doc, err := os.ReadFile("../../admin/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for i := range 256 {
		device, system, browser := visitor.Device(i).String(), visitor.OS(i).String(), visitor.Browser(i).String()
		if len(device) > 16 || len(system) > 32 || len(browser) > 32 {
			t.Errorf("%q, %q or %q is longer than a click keeps", device, system, browser)
		}
		for _, name := range []string{device, system, browser} {
			if name != "" && !strings.Contains(string(doc), "`"+name+"`") {
				t.Errorf("admin/openapi.yaml does not have `%s`", name)
			}
		}
	}
}

func FuzzClassify(f *testing.F) {
	for _, file := range []string{"agents.tsv", "collected.tsv"} {
		for _, a := range readSamples(f, file) {
			f.Add([]byte(a.userAgent))
		}
	}
	f.Add([]byte("cubotbot"))
	c, other := visitor.NewClassifier(), visitor.NewClassifier()
	f.Fuzz(func(t *testing.T, ua []byte) {
		got := c.Classify(ua)
		if again := c.Classify(ua); again != got || other.Classify(ua) != got {
			t.Errorf("Classify(%q) = %v, and then %v", ua, got, again)
		}
		if got.IsRobot() != (got.Device == visitor.Robot) {
			t.Errorf("Classify(%q) = %v", ua, got)
		}
		// No prefix may hide a robot's token.
		if len(ua)+len(" googlebot/2.1") < visitor.MaxUserAgent {
			if with := c.Classify(append(ua[:len(ua):len(ua)], " googlebot/2.1"...)); !with.IsRobot() {
				t.Errorf("Classify(%q) = %v, and with googlebot behind it %v", ua, got, with)
			}
		}
	})
}

// BenchmarkClassify measures a cache hit.
func BenchmarkClassify(b *testing.B) {
	c := visitor.NewClassifier()
	for name, ua := range map[string]string{"chrome": chromeDesktop, "phone": safariPhone, "curl": "curl/8.14.1"} {
		b.Run(name, func(b *testing.B) {
			ua := []byte(ua)
			b.ReportAllocs()
			for b.Loop() {
				c.Classify(ua)
			}
		})
	}
}

// BenchmarkClassifyNew measures a cache miss.
func BenchmarkClassifyNew(b *testing.B) {
	c := visitor.NewClassifier()
	for name, ua := range map[string]string{
		"chrome": chromeDesktop, "longest": strings.Repeat(safariPhone, 4)[:visitor.MaxUserAgent-8],
	} {
		b.Run(name, func(b *testing.B) {
			ua := append([]byte(ua), "00000000"...)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				for j, n := 1, i; j <= 8; j, n = j+1, n/10 {
					ua[len(ua)-j] = byte('0' + n%10)
				}
				c.Classify(ua)
			}
		})
	}
}
