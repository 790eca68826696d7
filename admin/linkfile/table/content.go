package table

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"turnout/admin/linkfile/entry"
	"turnout/internal/sheet"
	"turnout/raftstore/link"
)

// A sample holds the first non-empty values of a column. A cell with a hyperlink has its address.
type sample []string

// sampleColumns returns a sample of each of the first n columns of rows.
func sampleColumns(rows []*sheet.Record, n int) []sample {
	samples := make([]sample, n)
	for _, row := range rows {
		for i := range min(row.Len(), n) {
			cell := row.Cell(i)
			if text, _ := cell.Address(); text != "" && !sheet.IsNullWord(text) { // an error is reported with the row
				samples[i] = append(samples[i], text)
			}
		}
	}
	return samples
}

// most reports whether more than half of the values satisfy f.
func (s sample) most(f func(string) bool) bool {
	return 2*len(slices.DeleteFunc(slices.Clone(s), f)) < len(s)
}

func (s sample) hasAddresses() bool { return s.most(sheet.IsAddress) }

// hasStatuses reports whether most values are statuses, apart from those of pages that stay or go.
func (s sample) hasStatuses() bool {
	hasNoRedirect := func(text string) bool { return saysPageStays(text) || removalWords.Has(sheet.Fold(text)) }
	return slices.DeleteFunc(slices.Clone(s), hasNoRedirect).most(redirectStatus.MatchString)
}

// statuses returns the codes of the values that are statuses.
func (s sample) statuses() (codes []int) {
	for _, text := range s {
		if l := link.New(); redirectStatus.MatchString(text) && columnNamed("status").set(l, text) == nil {
			codes = append(codes, l.Status)
		}
	}
	return codes
}

var removalWords = sheet.NewWords("delete, deleted, remove, removed, gone")

var (
	typicalSlug    = regexp.MustCompile(`^[\w./*-]*\pL[\pL\w./*-]*$`)
	shortenerName  = regexp.MustCompile(`(?i)short|long|bitlink|^link$`)
	targetName     = regexp.MustCompile(`(?i)target|destination`)
	redirectStatus = regexp.MustCompile(`(?i)^(30[12378]\.0|30[12378]([ (_-]+(moved|permanent(ly)?|temporar(y|ily)|found|redirect))*\)?|(permanent|temporary|redirect)[ (_-]+30[12378]\)?|permanent|temporary|410( gone)?)$`)
)

var pathSegment = regexp.MustCompile(`^\w[\w-]*$`)

var relativePath = regexp.MustCompile(`^\w[\w%-]*[./][\w./%-]*(?:[?#]\S*)?$`)

// isRelativePath reports whether text can be a path without its leading slash, such as shop/tents or tents.html.
// A single word is not one, because it may be a remark.
func isRelativePath(text string) bool {
	first, _, _ := strings.Cut(text, "/")
	if strings.HasPrefix(first, "http") || !relativePath.MatchString(text) || sheet.IsNullWord(text) {
		return false
	}
	return !strings.Contains(first, ".") || entry.IsPageName(first)
}

// hasRelativePaths reports whether most values are relative paths, as opposed to dates or numbers.
func (s sample) hasRelativePaths() bool {
	return s.most(func(text string) bool { return isRelativePath(text) && strings.ContainsFunc(text, unicode.IsLetter) })
}

// hasSlugs reports whether most values are distinct words or paths.
func (s sample) hasSlugs() bool {
	return s.most(typicalSlug.MatchString) && 2*len(slices.Compact(slices.Sorted(slices.Values(s)))) > len(s)
}

// host returns the host that all addresses have, which is "" for paths. It reports whether there is one.
func (s sample) host() (host string, ok bool) {
	for i, text := range s {
		if !strings.Contains(text, "://") && text[0] != '/' {
			text = "//" + text
		}
		u, err := url.Parse(text)
		if err != nil || i > 0 && u.Host != host {
			return "", false
		}
		host = u.Host
	}
	return host, true
}

// isSourceOf reports whether the addresses in s are certain to be those that redirect to the ones in
// other. isFirst is set if s is the column further left, which is the usual place of the source.
func (s sample) isSourceOf(other sample, isFirst bool) bool {
	host, oneHost := s.host()
	otherHost, otherHasOne := other.host()
	isShorter := len(strings.Join(s, ""))*len(other) < len(strings.Join(other, ""))*len(s)
	if isFirst {
		return oneHost && (host == "" || host == otherHost || !otherHasOne || isShorter)
	}
	return oneHost && host != "" && !otherHasOne && isShorter
}

// addByContent finds the slug, the target and the status of a table without column names. It leaves
// a field out if several columns fit.
func (h *header) addByContent(samples []sample) {
	if at := h.findUnused(samples, sample.hasAddresses); len(at) == 2 && !h.has("slug") && !h.has("target") {
		if a, b := samples[at[0]], samples[at[1]]; a.isSourceOf(b, true) {
			h.useOnly("slug", at[:1])
		} else if b.isSourceOf(a, false) {
			h.useOnly("slug", at[1:])
		}
	}
	h.useOnly("target", h.findUnused(samples, sample.hasAddresses))
	h.useOnly("slug", h.findUnused(samples, func(s sample) bool { return s.hasSlugs() || s.hasAddresses() }))
	h.useOnly("status", h.findUnused(samples, sample.hasStatuses))
}

// findUnused returns the indexes of the columns that have no field, aren't skipped, and fit.
func (h *header) findUnused(samples []sample, fits func(sample) bool) (found []int) {
	for i, s := range samples {
		if h.columns[i] == nil && !h.skips(cmp.Or(h.names[i], sheet.Position(i))) && fits(s) {
			found = append(found, i)
		}
	}
	return found
}

// useOnly gives a field that has no column the one in found, unless there are several.
func (h *header) useOnly(field string, found []int) {
	if len(found) == 1 && !h.has(field) {
		h.columns[found[0]] = columnNamed(field)
	}
}

// addLastResorts finds the required fields that have no column yet among lastResortNames. It doesn't
// change the fields that mapping names. domain is the default domain of the links.
func (h *header) addLastResorts(samples []sample, mapping map[string]string, domain string) {
	find := func(field string) int {
		best, names := -1, lastResortNames[field]
		for i, name := range h.names {
			rank, known := names[sheet.Fold(name)]
			c := h.columns[i]
			isFree := c == nil || (c.name == "note" || c.name == "status") && mapping[c.name] == ""
			fits := samples[i].hasAddresses() || samples[i].hasRelativePaths() || field == "slug" && samples[i].hasSlugs()
			if known && isFree && fits && !h.skips(name) && (best < 0 || rank < names[sheet.Fold(h.names[best])]) {
				best = i
			}
		}
		return best
	}
	h.addOriginalAsSlug(mapping)
	h.addCurrentAndProposed(samples, mapping)
	// "URL", "Link" and "Address" can be either end of a redirect.
	for i, c := range h.columns {
		switch name := sheet.Fold(h.names[i]); {
		case c == nil || mapping[c.name] != "":
		case name == "url" && !h.has("slug") && find("target") >= 0:
			h.columns[i] = nil
		case (name == "link" || name == "address") && !h.has("target") && samples[i].hasAddresses():
			slug := slices.IndexFunc(h.columns, func(other *column) bool { return other != nil && other != c && other.name == "slug" })
			host, oneHost := samples[i].host()
			if slug < 0 && !oneHost {
				slug = find("slug")
			}
			// A crawler lists the pages of a site under "Address", and where it found them under "Source".
			if slug < 0 || name == "address" && host != "" && (entry.EqualButWWW(host, domain) || sheet.Fold(h.names[slug]) == "source") {
				continue
			}
			if !samples[i].most(func(address string) bool { return samples[slug].hasSlugOf(address, domain) }) {
				h.columns[i] = nil
			}
		}
	}
	// Addresses that end in their slugs are the short links if another column is called a target.
	if i, slug := find("target"), h.indexOf("slug"); i >= 0 && slug >= 0 && mapping["target"] == "" && samples[i].most(samples[slug].hasSuffixOf) {
		h.useOnly("target", slices.DeleteFunc(h.findUnused(samples, sample.hasAddresses), func(i int) bool { return !targetName.MatchString(h.names[i]) }))
	}
	hadSlug := h.has("slug")
	for _, field := range []string{"target", "slug"} {
		if i := find(field); i >= 0 && !h.has(field) && mapping[field] == "" {
			h.columns[i] = columnNamed(field)
		}
	}
	// Names such as "Old Wix URL" are too many to list, so one of their words has to do.
	if !hadSlug && mapping["slug"] == "" {
		h.useOnly("slug", h.findAddresses(samples, oldWords, newWords))
	}
	if h.has("slug") && mapping["target"] == "" && (!hadSlug || oldWords.Mentioned(h.names[h.indexOf("slug")])) {
		h.useOnly("target", h.findAddresses(samples, newWords, oldWords))
	}
	// Next to "Old path", the only other addresses are the new ones. Next to "Slug", they could be
	// anything, because such a table may only update other fields.
	if !hadSlug && h.has("slug") && mapping["target"] == "" {
		h.useOnly("target", h.findUnused(samples, sample.hasAddresses))
	}
}

// findAddresses returns the indexes of the unused columns of addresses whose names have one of words, but
// none of opposites.
func (h *header) findAddresses(samples []sample, words, opposites sheet.Words) []int {
	return slices.DeleteFunc(h.findUnused(samples, sample.hasAddresses), func(i int) bool {
		return !words.Mentioned(h.names[i]) || opposites.Mentioned(h.names[i])
	})
}

// addOriginalAsSlug handles a table with "Original URL" and "Redirect to" but no slug. Its original URL is
// the old address, whereas that of a link shortener is the target.
func (h *header) addOriginalAsSlug(mapping map[string]string) {
	original := h.indexOf("target")
	if original < 0 || sheet.Fold(h.names[original]) != "originalurl" || h.has("slug") || mapping["slug"] != "" || mapping["target"] != "" {
		return
	}
	for i, name := range h.names {
		if h.columns[i] == nil && !h.skips(name) && redirectToNames.Has(sheet.Fold(name)) {
			h.columns[original], h.columns[i] = columnNamed("slug"), columnNamed("target")
			return
		}
	}
}

var redirectToNames = sheet.NewWords("redirect to, redirects to")

// addCurrentAndProposed handles a table whose only two columns of addresses have names such as "Current URL"
// and "New URL". The current addresses must be on one host, unlike the originals of a link shortener.
func (h *header) addCurrentAndProposed(samples []sample, mapping map[string]string) {
	var at []int
	for i, s := range samples {
		if s.hasAddresses() && !h.skips(h.names[i]) && (h.columns[i] == nil || h.columns[i].name == "target") {
			at = append(at, i)
		}
	}
	if len(at) != 2 || h.has("slug") || mapping["slug"] != "" || mapping["target"] != "" {
		return
	}
	for n, current := range at {
		proposed := at[1-n]
		name := h.names[proposed]
		isProposed := proposedWords.Mentioned(name) && !oldWords.Mentioned(name) && !strings.Contains(sheet.Fold(name), "short")
		if currentWords.Mentioned(h.names[current]) && isProposed && samples[current].isSourceOf(samples[proposed], true) {
			h.columns[current], h.columns[proposed] = columnNamed("slug"), columnNamed("target")
		}
	}
}

// addVagueStatus finds the status among the columns with vagueStatusNames, if it has no column yet.
// Such a column also replaces a "Redirect type" whose values aren't statuses, and adds to a "Status"
// that only has words such as "live".
func (h *header) addVagueStatus(samples []sample) {
	found := slices.DeleteFunc(h.findUnused(samples, sample.hasStatuses), func(i int) bool { return !isVagueStatusName(h.names[i]) })
	// Columns such as "Action" and "HTTP" may have the same redirects in other words. A 410 that only one
	// of them has may be the old page's current status, so the one with the fewest codes is used.
	redirects := func(i int) []int {
		return slices.DeleteFunc(samples[i].statuses(), func(status int) bool { return status == 410 })
	}
	if len(found) > 1 && !slices.ContainsFunc(found, func(i int) bool { return !slices.Equal(redirects(i), redirects(found[0])) }) {
		found = []int{slices.MinFunc(found, func(i, j int) int { return len(samples[i].statuses()) - len(samples[j].statuses()) })}
	}
	if i := h.indexOf("status"); i >= 0 && len(found) == 1 && sheet.Fold(h.names[i]) == "redirecttype" && !samples[i].hasStatuses() {
		h.columns[i] = nil
	} else if i >= 0 && len(found) == 1 && !slices.ContainsFunc(samples[i], redirectStatus.MatchString) {
		h.columns[found[0]] = h.columns[i]
	}
	h.useOnly("status", found)
}

var permanentNames = sheet.NewWords("permanent, is permanent")

// permanentColumn marks a column that indicates whether a redirect is permanent. The decoder reads its cells itself.
var permanentColumn = &column{name: "status"}

// parseFlag parses true or false, also as PostgreSQL abbreviates them.
func parseFlag(text string) (value, ok bool) {
	value, err := sheet.ParseBool(text)
	return value || text == "t", err == nil || text == "t" || text == "f"
}

// addPermanent finds a column of flags with one of permanentNames. Beside an expiry, it means that a link has none.
func (h *header) addPermanent(samples []sample) {
	isFlag := func(text string) bool {
		_, ok := parseFlag(text)
		return ok
	}
	for i, name := range h.names {
		isFree := h.columns[i] == nil && !h.has("expires_at") && !h.skips(name)
		if permanentNames.Has(sheet.Fold(name)) && (isFree || h.indexOf("status") == i) && samples[i].most(isFlag) {
			h.columns[i] = permanentColumn
		}
	}
}

// hasVagueName reports whether the meaning of a column depends on its values.
func (h *header) hasVagueName() bool {
	for i, name := range h.names {
		if h.columns[i] == nil && (isVagueStatusName(name) || isComparisonName(name)) || permanentNames.Has(sheet.Fold(name)) {
			return true
		}
	}
	return (h.has("priority") || h.has("match")) && !h.has("macros") // Turnout's exports have all three.
}

func isVagueStatusName(name string) bool {
	return vagueStatusNames.Has(sheet.Fold(name)) || slices.Contains(columnAliases["status"], sheet.Fold(name))
}

// hasSuffixOf reports whether address ends in one of the values, as a short link ends in its slug.
func (s sample) hasSuffixOf(address string) bool {
	return slices.ContainsFunc(s, func(slug string) bool { return strings.HasSuffix(address, "/"+strings.TrimPrefix(slug, "/")) })
}

// hasSlugOf is like hasSuffixOf, but also ignores a query and a trailing slash if address can be on domain.
func (s sample) hasSlugOf(address, domain string) bool {
	host, _, isURL := entry.SplitWebURL(address)
	mayBeOwn := !isURL || domain == "" || entry.DomainCovers(domain, host) || entry.EqualButWWW(host, domain)
	bare, _, _ := strings.Cut(address, "?")
	return s.hasSuffixOf(address) || mayBeOwn && (s.hasSuffixOf(bare) || s.hasSuffixOf(strings.TrimSuffix(bare, "/")))
}
