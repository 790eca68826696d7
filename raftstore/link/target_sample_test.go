package link

import "testing"

func TestSamples(t *testing.T) {
	for target, want := range map[string]string{
		"https://shop.example/a?b=1#c":                           "https://shop.example/a?b=1#c",
		"https://shop.example":                                   "https://shop.example/",
		"https://shop.example:8443?a":                            "https://shop.example:8443?a",
		"https://shop.example/{country}?cid={click_id}&s={sub1}": "https://shop.example/US?cid=0&s=",
		"https://shop.example/{{a}}":                             "https://shop.example/{a}",
		"https://shop.example/p?id={query.id}":                   "https://shop.example", // which may be a page or none
		"https://shop.example{+uri}":                             "https://shop.example",
		"https://shop.example/{slug}":                            "https://shop.example",
		"myapp://open/{slug}":                                    "",
	} {
		l := New()
		l.Slug, l.Target = "a", target
		got := ""
		for _, s := range l.Samples() {
			got = s.URL
			if host := s.URL[:s.OriginLen]; host != "https://shop.example" && host != "https://shop.example:8443" {
				t.Errorf("the host of %s is %q", target, host)
			}
		}
		if got != want {
			t.Errorf("of %s: got %q, want %q", target, got, want)
		}
	}
}

func TestSampleFilterRulesOutOnlyOtherPages(t *testing.T) {
	var targets []string
	for _, host := range []string{"https://a.example", "https://a.example:8443", "http://b.example"} {
		for _, rest := range []string{"", "/", "?x=1", "#top", "/p", "/p/", "/p?id={click_id}", "/p?id={query.id}", "/{country}/p", "/{path}", "/größe", "{+uri}", "/{{a}}", "/p?q=ü", "/p?u=https://a.example/"} {
			targets = append(targets, host+rest)
		}
	}
	for _, macros := range []bool{true, false} {
		for _, target := range targets {
			l := New()
			l.Slug, l.Match, l.Target, l.Macros = "a", Prefix, target, macros
			samples := l.Samples()
			if len(samples) != 1 {
				t.Fatalf("%s has %d samples, want 1", target, len(samples))
			}
			for _, url := range []string{samples[0].URL, samples[0].URL[:samples[0].OriginLen]} {
				f := NewSampleFilter()
				f.Add(url)
				if !f.MayContain([]byte(target)) {
					t.Errorf("a filter with %s rules out %s", url, target)
				}
			}
		}
	}
	f := NewSampleFilter()
	f.Add("https://a.example/p?id=0")
	f.Add("https://b.example/")
	for _, target := range []string{"https://a.example/q?id={click_id}", "https://b.example/p", "https://c.example/{country}", "mailto:a@a.example"} {
		if f.MayContain([]byte(target)) {
			t.Errorf("the filter doesn't rule out %s", target)
		}
	}
}
