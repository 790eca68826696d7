package services

import (
	"cmp"
	"errors"
	"regexp"
	"strconv"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/internal/advice"
	"turnout/raftstore/link"
)

// firebase describes the patterns of Firebase Hosting.
var firebase = service{reference: regexp.MustCompile(`:([A-Za-z_]\w*|[1-9]\b)\*?`), alwaysAppend: true}

var (
	hostingProperty = regexp.MustCompile(`"hosting"\s*:\s*[\[{]`)
	typeProperty    = regexp.MustCompile(`"type"\s*:\s*30\d`)
)

// IsFirebase reports whether a file is a firebase.json with redirects, or their list alone.
func IsFirebase(h *entry.Head) bool {
	return hasRedirectsProperty(h) && hostingProperty.Match(h.Data) || isBareList(h) && typeProperty.Match(h.Data)
}

// A firebaseDecoder reads the redirects of a firebase.json.
type firebaseDecoder struct{ configDecoder[*scriptValue] }

// NewFirebaseDecoder returns a decoder for the redirects of a firebase.json.
func NewFirebaseDecoder(o entry.Options, file *entry.Text) entry.Decoder {
	d := new(firebaseDecoder)
	d.redirectList, d.load, d.convert = newRedirectList(o, file, &firebase), d.loadSite, d.convertRedirect
	return d
}

// loadSite returns the redirects of the file's site. It fails if several sites have redirects,
// because the file doesn't name their domains.
func (d *firebaseDecoder) loadSite(text string) ([]configEntry[*scriptValue], error) {
	site, err := parseJSON(text)
	if err != nil {
		return nil, err
	}
	if hosting := site.get("hosting"); hosting != nil && hosting.kind == arrayValue {
		var found *scriptValue
		for _, s := range hosting.items {
			if list := s.get("redirects"); list == nil || len(list.items) == 0 {
				continue
			}
			if found != nil {
				return nil, entry.NewFormatError(s.line, advice.Newf(
					"this site has redirects, and so has the one in line %d; import each from a copy of the file without the others, with its own domain", found.line).InText("=HOST"))
			}
			found, site = s, s
		}
	} else if hosting != nil {
		site = hosting
	}
	for _, v := range site.items {
		noteSetting(d.Text, v.line, v.key)
	}
	return listEntries(site)
}

// convertRedirect converts one entry of the list.
func (d *firebaseDecoder) convertRedirect(at *entry.Item, v *scriptValue) (err error) {
	source, expr := cmp.Or(v.get("source"), v.get("glob")).string(), v.get("regex").string()
	at.Slug = entry.Clip(source + expr)
	if err := checkEntry(v, "source", "glob", "regex", "destination", "type"); err != nil {
		return err
	}
	r := listedRedirect{target: v.get("destination").string()}
	if r.status, err = parseStatus(v.get("type"), cmp.Or(d.Opts.Status, 301)); err != nil {
		return err
	}
	rooted := "/" + strings.TrimPrefix(source, "/")
	switch {
	case (source == "") == (expr == ""):
		err = errors.New("want either a source or a regex")
	case expr != "":
		r.matcher, err = wholePathMatcher(expr)
	case source[0] == '!':
		err = errors.New("it matches all paths except some, which a link can't")
	case placeholder.MatchString(source):
		r.pattern, err = parseRoutePattern(rooted)
	default:
		r.pattern, err = parseGlob(rooted)
	}
	if err != nil {
		return err
	}
	return d.add(at, &r)
}

// wholePathMatcher returns a regex link for the paths that the RE2 expression expr matches as a
// whole.
func wholePathMatcher(expr string) (*pathMatcher, error) {
	re, err := link.CompileRegex(expr)
	if err != nil {
		return nil, err
	}
	m := &pathMatcher{match: link.Regex, slug: "^(?:" + expr + ")$", macros: map[string]string{}}
	for i, name := range re.SubexpNames()[1:] {
		number := strconv.Itoa(i + 1)
		m.macros[number], m.macros[name] = "{+"+number+"}", "{+"+cmp.Or(name, number)+"}"
	}
	return m, nil
}
