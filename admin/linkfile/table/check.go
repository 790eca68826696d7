package table

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/internal/advice"
	"turnout/internal/sheet"
	"turnout/raftstore/link"
)

// The names of columns only suggest their fields. The checks in this file confirm that guess by its
// result: they decode the first rows, before any of them is returned, and look at the links.

// A trial is one of the first rows of a table, and what it would turn into.
type trial struct {
	record *sheet.Record
	link   *link.Link // nil if the row would be rejected or skipped
	err    error
}

// cell returns the text of column i, or the address of its hyperlink.
func (t trial) cell(i int) string {
	if i < 0 || i >= t.record.Len() {
		return ""
	}
	cell := t.record.Cell(i)
	text, _ := cell.Address() // An error is reported with the row.
	return text
}

// mayLoop reports whether the link leads to itself if the host of its target is the site's.
func (t trial) mayLoop() bool {
	host, _, _ := entry.SplitWebURL(t.link.Target)
	return entry.DomainCovers(t.link.Domain, host) && isAddressOf(t.link.Target, t.link)
}

// tryRows decodes the first rows without consuming them or adding notices.
func (r *tableDecoder) tryRows() (trials []trial) {
	quiet := *r
	quiet.text = new(entry.Text)
	for _, record := range r.Preview() {
		it := quiet.decodeRow(record, 0, 0)
		trials = append(trials, trial{record, it.Link, it.Err})
	}
	return trials
}

// confirmColumns drops the columns that the first rows show to be misread, and returns a doubt if
// the result is still unlikely.
func (r *tableDecoder) confirmColumns() error {
	for i, reason := r.findMisreadColumn(); i >= 0; i, reason = r.findMisreadColumn() {
		r.text.Note(r.Line, "", "the column %s was skipped, because %s", r.quoted(i), reason)
		r.columns[i] = nil
		r.o.SkipColumns = append(slices.Clone(r.o.SkipColumns), sheet.Position(i))
		r.target = r.indexOf("target")
		if r.keepsMissing() {
			r.findMissing(r.Line)
		}
	}
	return r.checkResult()
}

var statusCode = regexp.MustCompile(`\b[34]\d\d\b`)

// findMisreadColumn returns the index of a column whose guessed field the first rows disprove, and
// the reason. The index is -1 if there is none.
func (r *tableDecoder) findMisreadColumn() (int, string) {
	trials := r.tryRows()
	if i := r.guessed("status"); i >= 0 {
		hasCodes := slices.ContainsFunc(trials, func(t trial) bool { return statusCode.MatchString(t.cell(i)) })
		for _, t := range trials {
			// A link checker reports 200 for a working target, and a contract can be "permanent" too.
			text := t.cell(i)
			isUnusable := text != "" && t.err != nil && t.err != errNotMoved && columnNamed("status").set(link.New(), text) != nil
			mayHaveTarget := r.target < 0 || t.cell(r.target) != ""
			if mayHaveTarget && (text == "200" && t.err != errNotMoved || isUnusable && !hasCodes) {
				return i, fmt.Sprintf("%q is not the status of a redirect", entry.Clip(text))
			}
		}
	}
	loops := func(t trial) bool {
		host, _, _ := entry.SplitWebURL(t.link.Target)
		return r.isOwnHost(host) && t.mayLoop()
	}
	if r.hasVagueTarget() && mostLinks(trials, loops) {
		return r.target, "it has the links' own addresses"
	}
	return -1, ""
}

// hasVagueTarget reports whether the name of the target's column, such as "Full URL", also suits the
// links' own addresses, in a table that may only update other fields.
func (r *tableDecoder) hasVagueTarget() bool {
	return r.guessed("target") >= 0 && !newWords.Mentioned(r.Names[r.target]) && !r.unnamed && r.keepsMissing() && !r.o.Replaces
}

// guessed returns the index of the column for a field, unless the user has chosen that column or its
// name leaves no doubt. It returns -1 then, and if there is no such column.
func (r *tableDecoder) guessed(field string) int {
	i := r.indexOf(field)
	if i < 0 || r.o.Columns[field] != "" {
		return -1
	}
	name := sheet.NormalizeName(r.Names[i])
	if name == field || name != "code" && slices.Contains(columnAliases[field], name) { // A code may be a coupon.
		return -1
	}
	return i
}

// indexOf returns the index of the main column for a field, or -1. The slug can have further columns.
func (r *tableDecoder) indexOf(field string) int { return slices.Index(r.columns, columnNamed(field)) }

// checkResult returns a doubt if the links of the first rows are unlikely to be what the table means.
func (r *tableDecoder) checkResult() error {
	trials := r.tryRows()
	doubt := cmp.Or(r.doubtTargets(trials), r.doubtUnusedTargets(trials), r.doubtAddresses(trials), r.doubtDomains(trials))
	if doubt == nil {
		return nil
	}
	var sample []string
	for _, t := range trials {
		if t.link != nil && len(sample) < advice.SampleSize {
			sample = append(sample, entry.Describe(t.link))
		}
	}
	return doubt.WithSample(sample...)
}

// doubtTargets checks that a guessed column doesn't replace stored targets with what may be the links'
// own addresses. The cluster need not know the host at which its visitors arrive.
func (r *tableDecoder) doubtTargets(trials []trial) *advice.Message {
	i := r.target
	if !r.hasVagueTarget() || r.o.Stored == nil {
		return nil
	}
	changesTarget := func(t trial) bool {
		if t.link == nil {
			return false
		}
		stored, _ := r.o.Stored(t.link.Key()) // If the store fails, so does the import.
		return stored != nil && stored.Target != t.link.Target
	}
	if !mostLinks(trials, trial.mayLoop) || !slices.ContainsFunc(trials, changesTarget) {
		return nil
	}
	m := advice.Newf("the column %s would replace the targets of existing links, but it seems to have their own addresses", r.quoted(i))
	m.Answer("keep the targets", advice.Set("skip_column", r.name(i)))
	return m.Answer("read "+r.quoted(i)+" as the target", advice.Column("target", r.name(i)))
}

// doubtUnusedTargets checks that no skipped column has addresses on other sites while new links get no
// target, or short links get a guessed one on the site itself.
func (r *tableDecoder) doubtUnusedTargets(trials []trial) *advice.Message {
	var m *advice.Message
	lacksTarget := func(t trial) bool {
		stored, err := r.o.Stored(t.link.Key())
		return stored == nil && err == nil && t.link.Enabled && len(t.link.Rules)+len(t.link.Split) == 0
	}
	staysOnSite := func(t trial) bool {
		host, _, _ := entry.SplitWebURL(t.cell(r.target))
		return r.isOwnHost(host) && !sheet.IsAddress(t.cell(r.indexOf("slug")))
	}
	switch {
	case r.target < 0 && r.o.Stored != nil && mostLinks(trials, lacksTarget):
		m = advice.Newf("the links are new, but no column is known to have their targets")
	case r.guessed("target") >= 0 && mostLinks(trials, staysOnSite):
		m = advice.Newf("the links would lead to the site's own addresses in the column %s", r.quoted(r.target))
	default:
		return nil
	}
	for i, c := range r.columns {
		leavesSite := func(t trial) bool {
			host, _, isURL := entry.SplitWebURL(t.cell(i))
			return isURL && !r.isOwnHost(host)
		}
		if c == nil && !r.skips(i) && mostLinks(trials, leavesSite) {
			m.Answer("read "+r.quoted(i)+" as the target", advice.Column("target", r.name(i)))
		}
	}
	switch {
	case len(m.Answers) == 0:
		return nil
	case r.target >= 0:
		m.Answer("read "+r.quoted(r.target)+" as the target", advice.Column("target", r.name(r.target)))
	}
	return m
}

// doubtAddresses checks that the addresses which a table lists for its links will redirect. These are
// the addresses on the site's own host, and those that end in their slugs if no host is known.
func (r *tableDecoder) doubtAddresses(trials []trial) *advice.Message {
	slug := r.indexOf("slug")
	if r.o.Columns["slug"] != "" || r.target < 0 {
		return nil
	}
	for i, c := range r.columns {
		if c != nil && (c.name != "slug" || i == slug) || r.skips(i) {
			continue
		}
		var example, prefix string
		isLost := func(t trial) bool {
			address := t.cell(i)
			host, path, ok := splitAddress(address)
			if !ok || path == "" || isAddressOf(address, t.link) || sheet.IsAddress(t.cell(slug)) || t.link.Match != link.Exact {
				return false
			}
			targetHost, targetPath, _ := splitAddress(t.link.Target)
			before, endsInSlug := strings.CutSuffix(path, "/"+t.link.Slug)
			if entry.EqualButWWW(host, targetHost) && path == targetPath || !r.isOwnHost(host) && (r.o.Domain != "" || !endsInSlug || host == targetHost) {
				return false
			}
			if example == "" && endsInSlug && r.o.Prefix == "" && !r.o.Replaces {
				prefix = before + "/"
			}
			example = cmp.Or(example, address)
			return true
		}
		if !mostLinks(trials, isLost) {
			continue
		}
		m := advice.Newf("the addresses in the column %s would not redirect, such as %s", r.quoted(i), entry.Clip(example))
		if prefix != "" {
			m.Answer("put the links under /"+entry.Clip(prefix), advice.Set("prefix", prefix))
		}
		m.Answer("read "+r.quoted(i)+" as the slug", advice.Column("slug", r.name(i)), advice.Set("skip_column", r.name(slug)))
		return m.Answer("import the links as they are", advice.Set("skip_column", r.name(i)))
	}
	return nil
}

// doubtDomains checks that a guessed column doesn't make links of other sites' home pages, while
// another column could have the slugs.
func (r *tableDecoder) doubtDomains(trials []trial) *advice.Message {
	slug := r.guessed("slug")
	isForeignHome := func(t trial) bool {
		return t.link.Slug == link.RootSlug && t.link.Domain != link.AnyDomain && !r.isOwnHost(t.link.Domain)
	}
	if slug < 0 || r.target < 0 || r.samples == nil || !mostLinks(trials, isForeignHome) {
		return nil
	}
	m := advice.Newf("the column %s would make links on domains that the cluster doesn't know", r.quoted(slug))
	for i, c := range r.columns {
		if (c == nil || c.name == "note") && !r.skips(i) && r.samples[i].hasSlugs() {
			m.Answer("read "+r.quoted(i)+" as the slug", advice.Column("slug", r.name(i)), advice.Column("target", r.name(r.target)))
		}
	}
	if len(m.Answers) == 0 {
		return nil
	}
	return m.Answer("redirect those domains", advice.Column("slug", r.name(slug)), advice.Column("target", r.name(r.target)))
}

// mostLinks reports whether more than half of the trials that give a link satisfy f.
func mostLinks(trials []trial, f func(trial) bool) bool {
	balance := 0
	for _, t := range trials {
		switch {
		case t.link == nil:
		case f(t):
			balance++
		default:
			balance--
		}
	}
	return balance > 0
}

// splitAddress returns the host of a URL and its decoded path, without the slashes around that.
func splitAddress(address string) (host, path string, ok bool) {
	host, _, ok = entry.SplitWebURL(address)
	u, err := url.Parse(address)
	if !ok || err != nil {
		return "", "", false
	}
	return host, strings.Trim(u.Path, "/"), true
}

// isAddressOf reports whether the path of a URL finds the exact link l.
func isAddressOf(address string, l *link.Link) bool {
	_, path, ok := splitAddress(address)
	return ok && l.Match == link.Exact && strings.EqualFold(path, strings.Trim(l.Slug, "/"))
}

// isOwnHost reports whether the user or the cluster names host as one of the site's.
func (r *tableDecoder) isOwnHost(host string) bool {
	return host != "" && (strings.EqualFold(host, r.o.Domain) || r.o.Serves != nil && r.o.Serves(host))
}

// name returns the name by which a parameter refers to column i.
func (r *tableDecoder) name(i int) string { return cmp.Or(r.Names[i], sheet.Position(i)) }

func (r *tableDecoder) quoted(i int) string { return fmt.Sprintf("%q", entry.Clip(r.name(i))) }

// skips reports whether the user has excluded column i.
func (r *tableDecoder) skips(i int) bool {
	return slices.ContainsFunc(r.o.SkipColumns, func(name string) bool {
		return name == sheet.Position(i) || sheet.NormalizeName(name) == sheet.NormalizeName(r.name(i))
	})
}
