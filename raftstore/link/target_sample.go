package link

import (
	"bytes"
	"slices"
	"strings"
	"unicode/utf8"

	"turnout/internal/ascii"
)

// A Sample is a URL that can be requested to check whether a target is broken.
type Sample struct {
	Target string // the target as stored in the link
	// URL is the target with example values for its macros. If the page depends on the request, URL
	// holds only the scheme and host.
	URL       string
	OriginLen int // length of the scheme and host in URL
}

// Samples returns a Sample for each HTTP or HTTPS target of a valid link.
func (l *Link) Samples() []Sample {
	sc, err := l.macroScope()
	if err != nil {
		return nil
	}
	targets := l.targets()
	samples := make([]Sample, 0, len(targets))
	var scratch []byte
	for _, t := range targets {
		p, err := Compile(t.url, l.Macros, sc.groups)
		if err != nil {
			continue
		}
		var host int
		if scratch, host = p.Sample(scratch[:0]); host > 0 {
			samples = append(samples, Sample{t.url, string(scratch), host})
		}
	}
	return samples
}

// Sample appends a URL for checking the target to dst, which must be empty; see [Sample]. It also
// returns the length of the URL's scheme and host. The length is 0 if the target is not an HTTP or
// HTTPS URL.
func (p Program) Sample(dst []byte) (url []byte, originLen int) {
	in, rest, _ := p.next()
	scheme, afterScheme, _ := bytes.Cut(in.arg, []byte("://")) // the host is always in the first literal
	if in.op != opLiteral || len(afterScheme) == 0 || !isHTTP(string(scheme)) {
		return dst, 0
	}
	dst = append(dst, in.arg...)
	if originLen = bytes.IndexAny(afterScheme, "/?#"); originLen < 0 {
		originLen = len(afterScheme)
		dst = append(dst, '/') // distinguishes the root page from the host as a whole
	}
	originLen += len(scheme) + len("://")
	for {
		if in, rest, _ = rest.next(); in.op == 0 {
			return dst, originLen
		}
		if in.op == opLiteral {
			dst = append(dst, in.arg...)
			continue
		}
		value, ok := in.sample()
		if !ok {
			return dst[:originLen], originLen
		}
		dst = append(dst, value...)
	}
}

// sample returns an example value for a macro. ok is false if the macro may select the page, so
// that a made-up value is unlikely to work.
func (in *instr) sample() (value string, ok bool) {
	switch in.op {
	case opClickID, opTimestamp, opVariant:
		return "0", true
	case opCountry:
		return "US", true
	case opDevice:
		return "desktop", true
	case opOS:
		return "Windows", true
	case opBrowser:
		return "Chrome", true
	case opLanguage:
		return "en", true
	case opScheme:
		return "https", true
	case opReferrerHost:
		return "", true
	case opParam: // sub-IDs are optional, but other parameters may select the page
		name := string(in.arg)
		digits, sub := strings.CutPrefix(name, "sub")
		return "", sub && ascii.IsDigits(digits) || slices.Contains(paramMacros, name)
	}
	return "", false
}

// A SampleFilter is a set of the URLs and origins of samples. It rules out most targets that have neither,
// and is much faster than [Link.Samples].
type SampleFilter struct {
	origins map[string]bool // true if the origin itself is in the set, false if only some of its URLs are
	pages   map[string]bool
}

// NewSampleFilter returns an empty set.
func NewSampleFilter() *SampleFilter {
	return &SampleFilter{origins: map[string]bool{}, pages: map[string]bool{}}
}

// Add adds a URL or an origin to the set.
func (f *SampleFilter) Add(url string) {
	page, originLen, _ := cutPage([]byte(url))
	origin := url[:originLen]
	f.origins[origin] = f.origins[origin] || origin == url
	f.pages[string(page)] = true
}

// MayContain returns false only if the set has neither the URL nor the origin of the sample of target.
func (f *SampleFilter) MayContain(target []byte) bool {
	page, originLen, literal := cutPage(target)
	if !literal && originLen == len(page) {
		return true
	}
	whole, known := f.origins[string(page[:originLen])]
	return whole || known && (!literal || f.pages[string(page)])
}

// cutPage returns a URL or target without its query, fragment and final slash, and the length of its origin.
// If literal is false, page ends early, at a macro or at a character that is escaped in a sample.
func cutPage(url []byte) (page []byte, originLen int, literal bool) {
	page, literal = url, true
	for i, c := range url {
		if c == '?' || c == '#' || c == '{' || c == '}' || c >= utf8.RuneSelf {
			page, literal = url[:i], c == '?' || c == '#'
			break
		}
	}
	if literal {
		page = bytes.TrimSuffix(page, []byte("/"))
	}
	host := bytes.IndexByte(page, '/') + len("//")
	if slash := bytes.IndexByte(page[min(host, len(page)):], '/'); slash >= 0 {
		return page, host + slash, literal
	}
	return page, len(page), literal
}
