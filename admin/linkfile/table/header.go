package table

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/internal/advice"
	"turnout/internal/sheet"
	"turnout/raftstore/link"
)

// columnAliases maps field names to the column names that other systems use, in the form that
// sheet.NormalizeName returns. If a file has several aliases of a field, the one listed first wins.
var columnAliases = map[string][]string{
	"slug": {"slashtag", "keyword", "customlink", "backhalf", "shortcode", "alias", "shortpath", "path", "address", "key", "source",
		"redirectfrom", "shortlink", "shorturl", "short", "link"},
	"target":     {"targeturl", "destinationurl", "destination", "longurl", "longlink", "originalurl", "redirecturl", "redirectto", "url", "to"},
	"note":       {"notes", "title", "name", "comment", "comments", "description"},
	"tags":       {"tag", "labels"},
	"status":     {"redirecttype", "statuscode", "httpstatus", "httpcode", "code"},
	"starts_at":  {"validsince", "startdate"},
	"expires_at": {"expires", "expirein", "expiresat", "expiration", "expirationdate", "expirydate", "validuntil", "endsat"},
	"query":      {"paramforwarding", "forwardquery"},
	"max_clicks": {"maxvisits", "clicklimit"},
	"created_at": {"datecreated", "created", "timestamp"},
}

// lastResortNames lists more names for the required fields. They are used only if a table has no
// column for the field otherwise, and if the values fit. Some are also aliases of other fields.
var lastResortNames = map[string]sheet.Words{
	"slug": sheet.NewWords(`from, from url, from path, source url, source path, src, old, old url, old path, old link, old slug, old address, old page,
		legacy url, previous url, request, request url, request path, origin, original, original path, vanity, vanity url, vanity path, short id,
		short name, shortcut, short key, custom alias, custom slug, url slug, url key, permalink, uri, handle, hash, code, url, name, id,
		bitlink, page url,
		alt, alte url, ancienne url, url antigua`),
	"target": sheet.NewWords(`to url, to path, target path, target link, destination path, destination link, dest, dest url, dst, new, new url, new path,
		new link, new address, new page, redirect, redirects to, redirect target, redirect path, redirect link, redirection, location, long, full url,
		final url, original link, affiliate url, affiliate link, landing page, landing page url, href, link, address,
		neu, neue url, nouvelle url, url nueva, ziel, destino, destinazione, cible`),
}

// oldWords and newWords occur in the names of the columns for the two ends of a redirect.
var (
	oldWords = sheet.NewWords(`old, legacy, previous, former, source, from, alte, alter, quelle, von, ancien, ancienne, origine, origen, origem,
		antigua, antiguo, antiga, antigo, vieja, vecchio, vecchia, oud, oude, gammal, gammel, stary, eski, старый`)
	newWords = sheet.NewWords(`new, target, destination, to, neu, neue, neuer, ziel, nach, nouveau, nouvelle, cible, destino, nueva, nuevo,
		nova, novo, nuovo, nuova, destinazione, nieuw, nieuwe, ny, nowy, yeni, новый`)
	// currentWords name the old address only if another column has the new one.
	currentWords  = sheet.NewWords("current, existing, original, broken, live")
	proposedWords = sheet.NewWords("proposed, suggested, recommended, new, target, destination")
)

// vagueStatusNames lists the names of columns that hold the status only if their values are statuses.
var vagueStatusNames = sheet.NewWords(`type, kind, action, http, http status code, redirect, redirect code, redirect status, redirect status code,
	redirect style, redirection type, response, response code, expected status, header, typ, tipo, code http, código, codice, kod, код`)

// suggestedFields maps column names to the link fields that they might correspond to. The match is
// uncertain: a campaign, for example, can be a tag or a UTM parameter. These columns are therefore
// skipped, with a notice that suggests the field.
var suggestedFields = map[string]string{
	"campaign": "tags", "campaigns": "tags", "campaignname": "tags", "category": "tags", "categories": "tags",
	"folder": "tags", "group": "tags", "groups": "tags", "label": "tags",
	"host": "domain", "hostname": "domain",
	"active": "enabled", "isactive": "enabled", "published": "enabled",
	"start": "starts_at", "end": "expires_at", "enddate": "expires_at",
	"limit": "max_clicks",
}

// A header maps the cells of a header row to link fields.
type header struct {
	names   []string  // as written in the file
	columns []*column // parallel to names; nil for an unknown column
	skipped []string  // normalized names of the columns that the user has excluded
}

// parseHeader matches the cells of a header row to link fields. The mapping gives explicit column
// names by field. Aliases apply only to the columns that are neither mapped nor listed in skip. It
// fails if a matched name appears twice.
func parseHeader(cells []string, mapping map[string]string, skip []string) (*header, error) {
	h := &header{names: cells, columns: make([]*column, len(cells))}
	for _, name := range skip {
		if at := position(cells, name); at >= 0 {
			name = cmp.Or(cells[at], name)
		}
		h.skipped = append(h.skipped, sheet.NormalizeName(name))
	}
	reserved := slices.Clone(h.skipped)
	for _, name := range mapping {
		reserved = append(reserved, sheet.NormalizeName(name))
	}
	for i := range columns {
		if at := position(cells, mapping[columns[i].name]); at >= 0 {
			h.columns[at] = &columns[i]
		}
	}
	for i := range columns {
		c := &columns[i]
		words := append([]string{sheet.NormalizeName(c.name)}, columnAliases[c.name]...)
		words = slices.DeleteFunc(words, func(word string) bool { return slices.Contains(reserved, word) })
		if name, ok := mapping[c.name]; ok {
			if position(cells, name) >= 0 {
				continue
			}
			words = []string{sheet.NormalizeName(name)}
		}
		for _, word := range words {
			at := slices.IndexFunc(cells, func(cell string) bool { return sheet.NormalizeName(cell) == word })
			if at < 0 || h.columns[at] != nil {
				continue
			}
			h.columns[at] = c
			for _, other := range cells[at+1:] {
				if word != "" && sheet.NormalizeName(other) == word {
					return h, fmt.Errorf("column %q is there twice", strings.TrimSpace(other))
				}
			}
			break
		}
	}
	h.addFallbackColumns(cells)
	h.addForeignColumns()
	return h, nil
}

// position returns the index of the column that a name such as "#2" refers to, or -1. A column that
// has that name takes precedence.
func position(cells []string, name string) int {
	for i := 0; i < len(cells) && strings.HasPrefix(name, "#"); i++ {
		if sheet.Position(i) == name && !slices.Contains(cells, name) {
			return i
		}
	}
	return -1
}

// addFallbackColumns handles files that have more than one column for slug, note or expires_at. The
// additional columns set the field only if it is still empty. Exports often have two such columns,
// for example a generated short URL for every link and a custom URL for some links.
func (h *header) addFallbackColumns(cells []string) {
	for i := range columns {
		c := &columns[i]
		if !slices.Contains([]string{"slug", "note", "expires_at"}, c.name) || !h.has(c.name) {
			continue
		}
		for at, cell := range cells {
			if h.columns[at] == nil && !h.skips(cell) && slices.Contains(columnAliases[c.name], sheet.NormalizeName(cell)) {
				fallback := *c
				fallback.set = func(l *link.Link, text string) error {
					if c.get(l) != "" {
						return nil
					}
					return c.set(l, text)
				}
				h.columns[at] = &fallback
			}
		}
	}
}

// skips reports whether the user has excluded the named column.
func (h *header) skips(name string) bool {
	return slices.Contains(h.skipped, sheet.NormalizeName(name))
}

// has reports whether the header has a column for the named field.
func (h *header) has(name string) bool { return h.indexOf(name) >= 0 }

// hasOwnMatch reports whether the header has a column for the match in Turnout's terms.
func (h *header) hasOwnMatch() bool {
	return h.has("match") && !slices.Contains(h.columns, comparisonColumn)
}

// indexOf returns the index of the first column for the named field, or -1.
func (h *header) indexOf(name string) int {
	return slices.IndexFunc(h.columns, func(c *column) bool { return c != nil && c.name == name })
}

// isShlinkExport reports whether h has the columns that Shlink's web client exports. They don't
// include whether a link forwards the visitor's parameters, which it does by default.
func (h *header) isShlinkExport() bool {
	has := func(name string) bool {
		return slices.ContainsFunc(h.names, func(cell string) bool { return sheet.NormalizeName(cell) == name })
	}
	return has("shortcode") && has("shorturl") && has("longurl") && !h.has("query")
}

// unknown returns the quoted names of the unmatched columns. It returns an error if one of them
// looks like a misspelling of a missing field.
func (h *header) unknown() (names []string, err error) {
	for i, name := range h.names {
		if h.columns[i] != nil || h.skips(name) || sheet.NormalizeName(name) == "" {
			continue
		}
		for _, c := range columns {
			if !h.has(c.name) && isTypo(sheet.NormalizeName(name), sheet.NormalizeName(c.name)) {
				return nil, advice.Newf("column %q is unknown; did you mean %s?", entry.Clip(name), c.name).WithSummary("the column %q may be misspelled", entry.Clip(name)).
					WithCode(advice.MisspelledColumn).Offer(advice.Column(c.name, name), advice.Set("skip_column", name))
			}
		}
		names = append(names, fmt.Sprintf("%q", entry.Clip(name)))
	}
	return names, nil
}

// addSuggestions extends and returns the notice about unknown columns. It adds a hint for each
// unknown column that is listed in suggestedFields, or that has the only unused addresses in samples, which may be nil.
func (h *header) addSuggestions(notice *advice.Message, samples []sample) *advice.Message {
	suggested, addresses := map[string]bool{}, h.findUnused(samples, sample.hasAddresses)
	for i, name := range h.names {
		word := sheet.NormalizeName(name)
		field := suggestedFields[word]
		if field == "" && len(addresses) == 1 && addresses[0] == i {
			field = "target"
		}
		if h.columns[i] != nil || h.skips(name) || field == "" || h.has(field) || suggested[field] {
			continue
		}
		suggested[field] = true
		notice.InText("; to import %q as %s, rename the column to %s or set column=%s=%s", entry.Clip(name), field, field, field, word).Offer(advice.Column(field, name))
	}
	return notice
}

// isTypo reports whether a and b have at least four bytes each and differ by at most one insertion,
// deletion, substitution or transposition.
func isTypo(a, b string) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	if len(a) < 4 || len(b)-len(a) > 1 {
		return false
	}
	i := 0
	for i < len(a) && a[i] == b[i] {
		i++
	}
	if len(a) == len(b) {
		return a[min(i+1, len(a)):] == b[min(i+1, len(b)):] || i+2 <= len(a) && a[i] == b[i+1] && a[i+1] == b[i] && a[i+2:] == b[i+2:]
	}
	return a[i:] == b[i+1:]
}

// foreignColumns lists the columns that other systems use to restrict or reroute a link. Ignoring
// them would let blocked visitors through or send visitors to the wrong target. A value in one of
// these columns therefore disables the link or causes it to be rejected.
var foreignColumns = []struct {
	words []string
	column
}{
	{[]string{"paused", "banned", "disabled"}, column{name: "enabled", set: func(l *link.Link, s string) error {
		off, err := sheet.ParseBool(s)
		l.Enabled = l.Enabled && !off
		return err
	}}},
	{[]string{"linkstatus"}, column{name: "enabled", set: func(l *link.Link, s string) error {
		off := strings.EqualFold(s, "disabled")
		if !off && !strings.EqualFold(s, "enabled") && s != "publish" { // BetterLinks writes "publish".
			return fmt.Errorf("%q is neither enabled nor disabled", entry.Clip(s))
		}
		l.Enabled = l.Enabled && !off
		return nil
	}}},
	{[]string{"password", "passwordrequired"}, column{name: "password", set: func(_ *link.Link, s string) error {
		if asks, err := sheet.ParseBool(s); err == nil && !asks {
			return nil
		}
		return errors.New("links can't ask for a password; clear the cell if everybody may follow the link")
	}}},
	{[]string{"routingrules"}, column{name: "rules", set: func(_ *link.Link, s string) error {
		if s == "[]" {
			return nil
		}
		return errors.New("the link sends some visitors elsewhere, which can't be converted; clear the cell to import it without that")
	}}},
}

// addForeignColumns matches the remaining unknown columns against foreignColumns. It includes
// skipped columns, so that skipping all unmapped columns can't remove a restriction.
func (h *header) addForeignColumns() {
	for at, name := range h.names {
		for i := range foreignColumns {
			if h.columns[at] == nil && slices.Contains(foreignColumns[i].words, sheet.NormalizeName(name)) {
				h.columns[at] = &foreignColumns[i].column
			}
		}
	}
}

// CountNames returns the number of names that are link fields or their aliases. Package sheet
// uses it to detect the separator of a CSV file.
func CountNames(names []string) int {
	n := 0
	for _, name := range names {
		word := sheet.NormalizeName(name)
		if slices.ContainsFunc(columns, func(c column) bool {
			return word == sheet.NormalizeName(c.name) || slices.Contains(columnAliases[c.name], word)
		}) {
			n++
		}
	}
	return n
}
