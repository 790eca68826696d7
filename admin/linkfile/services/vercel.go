package services

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/pcre"
	"turnout/raftstore/link"
)

// vercel describes the patterns of vercel.json. A target refers to a parameter as in the source, or
// by its number, as in $1.
var vercel = service{
	reference: regexp.MustCompile(`:([A-Za-z_]\w*)(?:\([^()]*\))?(?:[*+]|\?$)?|\$([1-9])`),
	slash:     slashSignificant, alwaysAppend: true,
}

var (
	redirectsProperty = regexp.MustCompile(`"redirects"\s*:\s*\[`)
	sourceProperty    = regexp.MustCompile(`"source"\s*:\s*"/`)
	destinationKey    = regexp.MustCompile(`"destination"\s*:`)
	patternSource     = regexp.MustCompile(`"source"\s*:\s*"/[^"]*(/:\w|\(|\*\*)|"source"\s*:\s*"/:\w`)
)

// IsVercel reports whether a file is a JSON object with a list of redirects, outside the "hosting"
// property that Firebase has.
func IsVercel(h *entry.Head) bool {
	return hasRedirectsProperty(h) && !hostingProperty.Match(h.Data)
}

func hasRedirectsProperty(h *entry.Head) bool {
	return h.IsJSON() && h.FirstLine()[0] == '{' && redirectsProperty.Match(h.Data) && destinationKey.Match(h.Data)
}

// isBareList reports whether a file is a JSON array of objects with a source and a destination.
func isBareList(h *entry.Head) bool {
	return arrayOfObjects.Match(h.Data) && sourceProperty.Match(h.Data) && destinationKey.Match(h.Data)
}

// IsPatternList reports whether a file is a JSON array of redirects whose sources have patterns.
func IsPatternList(h *entry.Head) bool { return isBareList(h) && patternSource.Match(h.Data) }

// A routeDecoder reads the redirects of Vercel or Next.js, which have the same properties.
type routeDecoder struct {
	configDecoder[*scriptValue]
	basePath string   // the basePath of Next.js
	locales  []locale // the locales that Next.js accepts before each source
}

// NewVercelDecoder returns a decoder for the redirects of a vercel.json.
func NewVercelDecoder(o entry.Options, file *entry.Text) entry.Decoder {
	d := new(routeDecoder)
	d.redirectList, d.load, d.convert = newRedirectList(o, file, &vercel), d.loadJSON, d.convertRedirect
	return d
}

// loadJSON returns the redirects of a vercel.json, or of a file that has only their list.
func (d *routeDecoder) loadJSON(text string) ([]configEntry[*scriptValue], error) {
	config, err := parseJSON(text)
	if err != nil {
		return nil, err
	}
	for _, v := range config.items {
		if v.key == "trailingSlash" && v.isWord("false") {
			d.service = d.service.withSlash(slashRemoved)
			continue
		}
		noteSetting(d.Text, v.line, v.key)
	}
	return listEntries(config)
}

// skippedSettings explains the settings that affect redirects but aren't imported.
var skippedSettings = map[string]string{
	"rewrites":          "a rewrite shows another page at the old address, but a link can only redirect",
	"routes":            "move its redirects to the list of redirects",
	"bulkRedirectsPath": "import that file too",
	"cleanUrls":         "paths that end in .html aren't redirected to the path without it",
	"trailingSlash":     "a link matches its path with and without the slash",
	"i18n":              "paths that start with a locale aren't redirected unless a source has it",
}

// noteSetting adds a notice if the named setting affects redirects.
func noteSetting(t *entry.Text, line int, name string) {
	if consequence := skippedSettings[name]; consequence != "" {
		t.Note(line, "", "%s was skipped; %s", name, consequence)
	}
}

// listEntries returns the elements of config's "redirects" property, or of config itself if it is
// an array.
func listEntries(config *scriptValue) ([]configEntry[*scriptValue], error) {
	list := config
	if config.kind != arrayValue {
		list = config.get("redirects")
	}
	if list == nil {
		return nil, nil
	}
	if list.kind != arrayValue {
		return nil, &entry.FormatError{Line: list.line, Problem: "redirects isn't an array"}
	}
	entries := make([]configEntry[*scriptValue], len(list.items))
	for i, v := range list.items {
		entries[i] = configEntry[*scriptValue]{v.line, v}
	}
	return entries, nil
}

// commentKey matches the properties that people use as comments, which JSON lacks.
var commentKey = regexp.MustCompile(`(?i)^(?:[_#]|//|\$?comments?$|description$|notes?$)`)

// checkEntry returns an error unless v is an object with a destination, whose properties are all
// literals with one of the given names, or comments.
func checkEntry(v *scriptValue, names ...string) error {
	if !v.isLiteral() {
		return errors.New("the entry is computed by code, which isn't run; write it out, or import the list as JSON")
	}
	if v.get("destination").string() == "" {
		return errors.New(`want an object like {"source": "/old", "destination": "https://example.com/new"}`)
	}
	for _, item := range v.items {
		if !slices.Contains(names, item.key) && !commentKey.MatchString(item.key) {
			return fmt.Errorf("the property %q isn't supported, want %s", entry.Clip(item.key), strings.Join(names, ", "))
		}
	}
	return nil
}

// parseStatus returns the status in v, or fallback if v is nil.
func parseStatus(v *scriptValue, fallback int) (int, error) {
	if v == nil {
		return fallback, nil
	}
	status, err := strconv.Atoi(v.text)
	if err != nil {
		return 0, fmt.Errorf("%s is %q, want a status such as 301", v.key, entry.Clip(v.text))
	}
	return status, nil
}

// convertRedirect converts one entry of the list.
func (d *routeDecoder) convertRedirect(at *entry.Item, v *scriptValue) error {
	if err := d.convertInLocale(at, v, locale{}); err != nil {
		return err
	}
	for _, loc := range d.locales {
		if err := d.convertInLocale(at, v, loc); err != nil {
			return err
		}
	}
	return nil
}

// convertInLocale converts an entry for the paths of one locale.
func (d *routeDecoder) convertInLocale(at *entry.Item, v *scriptValue, loc locale) (err error) {
	source := v.get("source").string()
	at.Slug = entry.Clip(source)
	if err := checkEntry(v, "source", "destination", "permanent", "statusCode", "has", "missing", "basePath", "locale"); err != nil {
		return err
	}
	r := listedRedirect{target: normalizeDestination(v.get("destination").string())}
	switch permanent := v.get("permanent"); {
	case permanent.isWord("true"):
		r.status = 308
	case permanent.isWord("false"):
		r.status = 307
	case permanent != nil:
		return fmt.Errorf("permanent is %q, want true or false without quotes", entry.Clip(permanent.text))
	}
	if r.status, err = parseStatus(v.get("statusCode"), cmp.Or(r.status, d.Opts.Status, 308)); err != nil {
		return err
	}
	if d.service.slash == slashRemoved && source != "/" && strings.HasSuffix(source, "/") {
		d.hasRevived = true
		d.Text.Note(at.Line, at.Slug, "sources that end in a slash now apply; unless trailingSlash was true, they never matched, because the slash was removed first")
	}
	if address, _, _ := strings.Cut(r.target, "#"); d.service.ownParamsWin && strings.Contains(strings.TrimSuffix(address, "?"), "?") {
		d.Text.Note(at.Line, at.Slug, "if a visitor has the same parameter as the destination, both values are sent; Next.js sent only the destination's")
	}
	source, r.target = prependPath(loc.sourcePrefix, source), prependPath(loc.targetPrefix, r.target)
	if !v.get("basePath").isWord("false") {
		source, r.target = prependPath(d.basePath, source), prependPath(d.basePath, r.target)
	}
	for _, list := range []*scriptValue{v.get("has"), v.get("missing")} {
		if list == nil {
			continue
		}
		if list.kind != arrayValue {
			return fmt.Errorf("%s isn't an array of conditions", list.key)
		}
		for _, c := range list.items {
			if err := addCondition(&r, c, list.key == "missing"); err != nil {
				return err
			}
		}
	}
	if r.pattern, err = parseRoutePattern(source, d.service); err != nil {
		return err
	}
	if slices.ContainsFunc(r.pattern, func(t pathToken) bool { return strings.Contains(t.expr, "%") }) {
		d.Text.Note(at.Line, at.Slug, "line %d has a %% in a regex, but paths are decoded before they are matched; write the characters themselves", at.Line)
	}
	return d.add(at, &r)
}

// normalizeDestination resolves the syntax that is special to a destination's query and fragment. In
// the query, a "+" after a name is a space, not a modifier. The fragment can have escaped characters.
func normalizeDestination(destination string) string {
	address, fragment, hasFragment := strings.Cut(destination, "#")
	if path, query, ok := strings.Cut(address, "?"); ok {
		address = path + "?" + nameWithPlus.ReplaceAllString(query, "${1}%20")
	}
	if hasFragment {
		address += "#" + escapedChar.ReplaceAllString(fragment, "$1")
	}
	return address
}

var nameWithPlus = regexp.MustCompile(`(:[A-Za-z_]\w*)\+`)

// escapedChar matches a character that a backslash makes literal in a pattern.
var escapedChar = regexp.MustCompile(`\\([?*+(){}])`)

// prependPath returns address below prefix if it is a path, and unchanged otherwise.
func prependPath(prefix, address string) string {
	switch {
	case prefix == "" || !strings.HasPrefix(address, "/"):
		return address
	case address == "/":
		return prefix
	}
	return prefix + address
}

// anyValue matches a regex that accepts any value. Its group is the name of the capture, if any.
var anyValue = regexp.MustCompile(`^(?:\.[*+]|\((?:\?<(\w+)>)?\.[*+]\))$`)

var nonLetters = regexp.MustCompile(`[^A-Za-z]+`)

// addCondition adds an element of "has" or "missing" to r.
func addCondition(r *listedRedirect, c *scriptValue, missing bool) (err error) {
	kind := c.get("type").string()
	key := c.get("key").string()
	value := c.get("value")
	unsupported := fmt.Errorf("the condition on the %s isn't supported; want a host, or a query parameter or header that has a fixed value, any value or is missing",
		entry.Clip(strings.TrimSpace(kind+" "+key)))
	if eq := value.get("eq").string(); eq != "" && len(value.items) == 1 {
		value = &scriptValue{kind: stringValue, text: regexp.QuoteMeta(eq)}
	}
	values, name := []string{"*"}, key
	switch m := anyValue.FindStringSubmatch(value.string()); {
	case missing && (value != nil || kind == "host"):
		return unsupported
	case missing:
		values = nil
	case m != nil:
		name = m[1]
	case value != nil:
		if values, name = enumerateValues(value.string()), ""; values == nil || slices.Contains(values, "*") { // In a rule, a star is any value.
			return unsupported
		}
	}
	alias := name
	if value == nil { // Next.js calls the value of page_id ":pageid".
		alias = cmp.Or(nonLetters.ReplaceAllString(name, ""), name)
	}
	isUsed := name != "" && (strings.Contains(r.target, ":"+name) || strings.Contains(r.target, ":"+strings.ToLower(alias)))
	when := &r.when.When
	switch {
	case kind == "host" && len(values) == 1 && values[0] != "*" && r.domain == "":
		if r.domain, err = link.CanonicalHost(values[0]); err != nil {
			return entry.HostError(err)
		}
	case key == "":
		return unsupported
	case kind == "query":
		if name != "" && !missing {
			r.captureParam(name, key)
			if r.macros[alias] == "" {
				r.captureParam(alias, key)
			}
		}
		return r.requireParam(key, values)
	case kind != "header", isUsed, when.Header[key] != nil:
		return unsupported
	case strings.EqualFold(key, "x-vercel-ip-country") && values != nil && values[0] != "*":
		when.Country = values
	case strings.HasPrefix(strings.ToLower(key), "x-vercel-"): // only Vercel's proxy sets these
		return unsupported
	default:
		if when.Header == nil {
			when.Header = map[string][]string{}
		}
		when.Header[key] = values
	}
	return nil
}

// enumerateValues returns the few values that the regex expr matches, or nil if there are more or
// the regex has a named capture. Dots are treated as literal, which is almost always the intent.
func enumerateValues(expr string) []string {
	x, err := pcre.Parse("^(?:"+strings.NewReplacer(`\.`, `\.`, ".*", ".*", ".+", ".+", ".", `\.`).Replace(expr)+")$", false)
	if err != nil || expr == "" || strings.Join(x.Groups, "") != "" {
		return nil
	}
	return pcre.Enumerate(x.Tree)
}
