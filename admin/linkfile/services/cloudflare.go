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
	"turnout/admin/linkfile/table"
	"turnout/internal/sheet"
	"turnout/raftstore/link"
)

// A cloudflareDecoder reads a Cloudflare bulk redirect list.
type cloudflareDecoder struct {
	entry.Queue
	rows       *sheet.CSVReader
	withScheme entry.KeySet // links whose source URL had a scheme
}

// NewCloudflareDecoder returns a decoder for a Cloudflare bulk redirect list.
func NewCloudflareDecoder(o entry.Options, file *entry.Text) entry.Decoder {
	return &cloudflareDecoder{Queue: entry.NewQueue(o, file, entry.PathCaseSettings(false)), rows: sheet.NewCSVReader(file, table.CountNames)}
}

func (c *cloudflareDecoder) Next() (entry.Item, error) {
	return entry.Decode(&c.Queue, c.rows.Read, c.parseRow)
}

func (c *cloudflareDecoder) parseRow(at *entry.Item, r *sheet.Record) error {
	if err := r.Check(); err != nil {
		return err
	}
	cells := r.Strings()
	if isBulkHeader(cells) {
		return nil
	}
	for len(cells) > 0 && cells[len(cells)-1] == "" { // a spreadsheet may have padded the row
		cells = cells[:len(cells)-1]
	}
	if len(cells) < 2 || len(cells) > 7 {
		return fmt.Errorf("the row has %d cells, want 2 to 7: source, target, status, preserve query string, include subdomains, subpath matching, preserve path suffix", len(cells))
	}
	at.Slug = entry.Clip(cells[0])
	redirect, err := parseBulkRedirect(cells, r.Separator, &c.Opts)
	if err != nil {
		return err
	}
	links, err := redirect.links(&c.Opts)
	if err != nil {
		return err
	}
	for _, l := range links {
		if err := c.CheckHost(l); err != nil {
			return err
		}
	}
	for _, l := range links {
		err = cmp.Or(err, c.addLink(*at, l, redirect.hasScheme))
	}
	return err
}

// isBulkHeader reports whether cells are the field names of Cloudflare's API, in the order of the
// CSV columns. Cloudflare's own files have no header, but export scripts add one.
func isBulkHeader(cells []string) bool {
	names := []string{"sourceurl", "targeturl", "statuscode", "preservequerystring", "includesubdomains", "subpathmatching", "preservepathsuffix"}
	for i, cell := range cells {
		if i >= len(names) || sheet.NormalizeName(cell) != names[i] {
			return false
		}
	}
	return len(cells) > 1
}

// addLink adds one of the links for a row. If a source URL appears both with and without a scheme,
// the row with the scheme wins, whichever comes first. Other duplicates are errors.
func (c *cloudflareDecoder) addLink(at entry.Item, l *link.Link, scheme bool) error {
	if err := c.Canonicalize(at, l); err != nil {
		return err
	}
	errDuplicate := errors.New("the source is a duplicate, maybe in another encoding, and a list can have it only once; the first row is used")
	seen, seenWithScheme := c.Has(l.Key()), c.withScheme.Has(l.Key())
	if seen && scheme != seenWithScheme {
		if !scheme {
			return nil
		}
		errDuplicate = nil
	}
	if err := c.Add(at, l, "", errDuplicate); err != nil {
		return err
	}
	c.Items[len(c.Items)-1].Warning = nil
	if !scheme {
		return nil
	}
	_, err := c.withScheme.Add(l.Key())
	return err
}

// A bulkRedirect is a parsed row of a bulk redirect list.
type bulkRedirect struct {
	host, path     string // path is decoded and starts with a slash
	hasScheme      bool   // the source URL includes "https://"
	target         string
	status         int
	preserveQuery  bool
	subdomains     bool
	subpaths       bool
	preserveSuffix bool
}

func parseBulkRedirect(cells []string, separator byte, o *entry.Options) (b bulkRedirect, err error) {
	if b.host, b.path, err = splitSource(cells[0]); err != nil {
		return b, err
	}
	b.hasScheme = strings.Contains(cells[0], "://")
	b.target, b.status = cells[1], cmp.Or(o.Status, 301)
	if len(cells) > 2 && cells[2] != "" {
		digits, _ := sheet.NormalizeInt(cells[2], separator)
		b.status, err = strconv.Atoi(digits)
		if err != nil || !slices.Contains([]int{301, 302, 307, 308}, b.status) {
			return b, fmt.Errorf("the status is %q, want 301, 302, 307 or 308", entry.Clip(cells[2]))
		}
	}
	flags := []*bool{&b.preserveQuery, &b.subdomains, &b.subpaths, &b.preserveSuffix}
	for i, text := range cells[min(len(cells), 3):] {
		if *flags[i], err = sheet.ParseBool(cmp.Or(text, "false")); err != nil {
			return b, fmt.Errorf("cell %d is %q, want TRUE or FALSE", i+4, entry.Clip(text))
		}
	}
	return b, nil
}

// links returns the links for b. Each slug from expandSubpaths gets a link in the host's domain
// and, if subdomains are included, in its wildcard domain.
func (b *bulkRedirect) links(o *entry.Options) ([]*link.Link, error) {
	slug, err := entry.PathToSlug(b.path)
	if err != nil {
		return nil, err
	}
	if err := o.CheckPrefix(slug, false); err != nil {
		return nil, err
	}
	if b.preserveQuery && strings.ContainsRune(b.target, '?') {
		return nil, errors.New("the target can't have a query if the visitor's is preserved")
	}
	slugs, targets, err := b.expandSubpaths(slug)
	if err != nil {
		return nil, err
	}
	domains := []string{b.host}
	if b.subdomains {
		domains = append(domains, "*."+b.host)
	}
	var links []*link.Link
	for _, domain := range domains {
		for i, slug := range slugs {
			l := link.New()
			l.Domain = domain
			l.Slug = slug
			l.Target = targets[i]
			l.Status = b.status
			if strings.HasSuffix(slug, "/*") && b.subpaths {
				l.Match = link.Prefix
			}
			if b.preserveQuery {
				l.Query = link.QueryAppend
			}
			links = append(links, l)
		}
	}
	return links, nil
}

// expandSubpaths returns the slugs that b needs in one domain, and the target for each.
func (b *bulkRedirect) expandSubpaths(slug string) (slugs, targets []string, err error) {
	target := entry.EscapeBraces(b.target)
	if !b.subpaths {
		return []string{slug}, []string{target}, nil
	}
	if strings.HasSuffix(slug, "/*") {
		return nil, nil, fmt.Errorf(`%q ends in "/*", which would match all paths below it`, entry.Clip(slug))
	}
	folder := strings.HasSuffix(b.path, "/")
	prefix := slug + "/*"
	if folder {
		prefix = strings.TrimPrefix(b.path, "/") + "*"
		if b.path == "/" {
			prefix = "/*"
		}
	}
	switch {
	case !b.preserveSuffix && folder:
		return []string{prefix}, []string{target}, nil
	case !b.preserveSuffix:
		return []string{slug, prefix}, []string{target, target}, nil
	}
	if _, host, _ := strings.Cut(target, "://"); !strings.ContainsAny(host, "/?#") {
		target += "/"
	}
	if folder && strings.HasSuffix(withoutQuery(target), "/") {
		return []string{prefix}, []string{joinPath(target, "{+path}")}, nil
	}
	if folder {
		return []string{slug, prefix}, []string{target, joinPath(target, "{+path}")}, nil
	}
	// The path with a trailing slash needs its own link, so that the slash is appended to the
	// target. Otherwise the link for the path without the slash would handle it.
	return []string{slug, slug + "/", prefix}, []string{target, joinPath(target, ""), joinPath(target, "{+path}")}, nil
}

// withoutQuery returns target without its query and fragment.
func withoutQuery(target string) string {
	if i := strings.IndexAny(target, "?#"); i >= 0 {
		return target[:i]
	}
	return target
}

// joinPath appends rest to the path of target, with exactly one slash between them. The query and
// fragment are kept.
func joinPath(target, rest string) string {
	path := withoutQuery(target)
	return strings.TrimSuffix(path, "/") + "/" + rest + target[len(path):]
}

var bulkSource = regexp.MustCompile(`^(https?://)?[\w*-]+(\.[\w-]+)+(/.*)?$`)

var bulkTarget = regexp.MustCompile(`^[a-z]+://`)

// IsCloudflareBulk reports whether the first row of a file looks like a bulk redirect, or like the
// header of a bulk redirect list. It passes over plain pairs whose source starts with http://, which this
// format rejects, so a file of only such pairs is left to be read as a table.
func IsCloudflareBulk(h *entry.Head) bool {
	for row := range sheet.HeadRows(h, table.CountNames) {
		if len(row) == 2 && strings.HasPrefix(row[0], "http://") {
			continue
		}
		return isBulkHeader(row) || len(row) > 1 && len(row) < 8 && bulkSource.MatchString(row[0]) && !entry.IsPageName(row[0]) && bulkTarget.MatchString(row[1])
	}
	return false
}

// A cloudflareEncoder writes a Cloudflare bulk redirect list.
type cloudflareEncoder struct {
	o    entry.Options
	seen entry.KeySet // source URLs already written
}

// NewCloudflareEncoder returns an encoder for Cloudflare bulk redirect lists.
func NewCloudflareEncoder(o entry.Options) entry.Encoder { return &cloudflareEncoder{o: o} }

func (w *cloudflareEncoder) Append(dst []byte, l *link.Link) ([]byte, error) {
	switch {
	case entry.SingleHost(l.Domain) == "":
		return dst, errors.New("a source must name a single host")
	case l.Match == link.Regex:
		return dst, errors.New("a source can't be an expression")
	case l.Status == 303:
		return dst, errors.New("its status is 303, which Cloudflare doesn't support")
	}
	plain := *l
	suffix := false
	if l.Match == link.Prefix && l.Macros {
		plain.Target, suffix = strings.CutSuffix(l.Target, "/{+path}")
		if suffix {
			plain.Target += "/"
		}
	}
	target, err := literalTarget(&plain)
	if err != nil {
		return dst, err
	}
	path := "/" + entry.EncodePath(entry.Stem(l))
	flag := map[bool]string{true: "TRUE", false: "FALSE"}
	cells := []string{l.Domain + path, target, fmt.Sprint(l.Status),
		flag[l.Query == link.QueryAppend], "FALSE", flag[l.Match == link.Prefix], flag[suffix]}
	redirect, err := parseBulkRedirect(cells, ',', &w.o)
	var read []*link.Link
	if err == nil {
		read, err = redirect.links(&w.o)
	}
	if err == nil && len(read) != 1 {
		err = errors.New("its row would stand for several links")
	}
	if err != nil {
		return dst, entry.CheckRoundTrip(l, nil, err, &w.o)
	}
	if err := entry.CheckRoundTrip(l, read[0], nil, &w.o); err != nil {
		return dst, err
	}
	if added, err := w.seen.Add(link.Key{Slug: cells[0]}); err != nil || !added {
		return dst, cmp.Or(err, errors.New("another link has its source; a list can have that only once"))
	}
	return sheet.AppendRow(dst, cells), nil
}

func (w *cloudflareEncoder) Settings() link.DomainSettings { return entry.PathCaseSettings(false) }

func (w *cloudflareEncoder) Finish(dst []byte) ([]byte, error) { return dst, nil }
