package services

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"turnout/admin/linkfile/entry"
	"turnout/internal/advice"
	"turnout/internal/textfile"
	"turnout/raftstore/link"
)

// A redirectsDecoder reads a _redirects file, as used by Netlify, Cloudflare Pages and others.
type redirectsDecoder struct{ redirectList }

// netlify describes the patterns of _redirects and netlify.toml.
var netlify = service{slash: slashIgnored}

var (
	lineWithStatus = regexp.MustCompile(`(?m)^[ \t]*(/|https?://)\S*[ \t]+(\S+=\S*[ \t]+)*(/|https?://)\S*[ \t]+[1-5]\d\d!?[ \t]*($|#|[A-Z]\w+=)`)
	// lineWithPattern matches a line whose source is a URL or has a splat, a placeholder or a
	// parameter, none of which map files have.
	lineWithPattern = regexp.MustCompile(`(?m)^[ \t]*(https?://\S+|/\S*\*|/(\S*/)?:[A-Za-z]\S*|/\S*([ \t]+\w+=\S*)+)[ \t]+(/|https?://)[^\s;]*[ \t]*($|#)`)
)

// IsRedirectsFile reports whether a file has a line that only a _redirects file can have. Lines
// with just a path and a target fit other formats too.
func IsRedirectsFile(h *entry.Head) bool {
	return lineWithStatus.Match(h.Data) || lineWithPattern.Match(h.Data)
}

// NewRedirectsDecoder returns a decoder for a _redirects file of Netlify or Cloudflare Pages.
func NewRedirectsDecoder(o entry.Options, file *entry.Text) entry.Decoder {
	return &redirectsDecoder{newRedirectList(o, file, &netlify)}
}

func (r *redirectsDecoder) Next() (entry.Item, error) {
	return r.pass(entry.Decode(&r.Queue, r.Text.ReadLine, r.parseLine))
}

// A redirectLine is a parsed line of a _redirects file, which has the form
//
//	FROM [NAME=VALUE ...] TO [STATUS[!]] [CONDITION=VALUE,... ...]
type redirectLine struct {
	from, to   string
	params     []string
	status     int
	conditions []string
}

func (r *redirectsDecoder) parseLine(at *entry.Item, line []byte) error {
	if !utf8.Valid(line) {
		return entry.ErrInvalidUTF8
	}
	words := strings.Fields(string(line))
	for i, w := range words {
		if w[0] == '#' {
			words = words[:i]
			break
		}
	}
	if len(words) == 0 {
		return nil
	}
	at.Slug = entry.Clip(words[0])
	l, err := r.parseFields(words)
	if err != nil {
		return err
	}
	return r.addNetlifyRedirect(at, &l)
}

func (r *redirectsDecoder) parseFields(words []string) (l redirectLine, err error) {
	l.from, words = words[0], words[1:]
	for len(words) > 0 && !isTarget(words[0]) && strings.Contains(words[0], "=") {
		l.params, words = append(l.params, words[0]), words[1:]
	}
	if len(words) == 0 || !isTarget(words[0]) {
		return l, errors.New("the line has no target, want a path, a target and a status, as in /old https://example.com/new 301")
	}
	l.to, words = words[0], words[1:]
	l.status = cmp.Or(r.Opts.Status, 301)
	if len(words) > 0 && !strings.Contains(words[0], "=") {
		if l.status, err = strconv.Atoi(strings.TrimSuffix(words[0], "!")); err != nil {
			return l, fmt.Errorf("the status is %q, want a number as in 301", entry.Clip(words[0]))
		}
		words = words[1:]
	}
	l.conditions = words
	return l, nil
}

// isTarget reports whether word is a path or a URL, as opposed to a parameter whose value is one.
func isTarget(word string) bool {
	scheme, _, isURL := strings.Cut(word, "://")
	return strings.HasPrefix(word, "/") || isURL && !strings.Contains(scheme, "=")
}

// addNetlifyRedirect queues the links for a line of a _redirects file, or for its equivalent in a
// netlify.toml.
func (q *redirectList) addNetlifyRedirect(at *entry.Item, in *redirectLine) (err error) {
	r := listedRedirect{target: in.to, status: in.status}
	for _, c := range in.conditions {
		name, value, _ := strings.Cut(c, "=")
		switch values := strings.Split(value, ","); strings.ToLower(name) {
		case "country":
			r.when.When.Country = values
		case "language":
			r.when.When.Language = values
		default:
			return fmt.Errorf("the condition %s isn't supported, want Country or Language", entry.Clip(c))
		}
	}
	if in.status == 200 || in.status == 404 {
		return q.skipPage(at, in)
	}
	for _, p := range in.params {
		name, value, _ := strings.Cut(p, "=")
		if variable, ok := strings.CutPrefix(value, ":"); ok {
			r.captureParam(variable, name)
			value = "*"
		}
		if err := r.requireParam(name, []string{value}); err != nil {
			return err
		}
	}
	path := in.from
	if !strings.HasPrefix(path, "/") && strings.Contains(path, "://") {
		if r.domain, path, err = splitSource(strings.Replace(path, "http://", "https://", 1)); err != nil {
			return err
		}
		path = entry.EncodePath(path)
		// Sites list a redirect once for each scheme, but one link serves both.
		_, address, _ := strings.Cut(in.from, "://")
		key := link.Key{Domain: address, Slug: fmt.Sprint(in.params, in.to, in.status, in.conditions)}
		if added, err := q.urlSources.Add(key); !added {
			return err
		}
	}
	var partial bool
	if r.pattern, partial, err = parseSplatPattern(path, in.to); err != nil {
		return err
	}
	if partial {
		q.Text.Note(at.Line, at.Slug, "placeholders and splats within a segment were read as on Cloudflare Pages; Netlify fills them in differently")
	}
	return q.add(at, &r)
}

// skipPage reports a line that serves a page instead of redirecting. Like the rewrites of other
// services, it gets a notice. It is rejected in a strict import, or if its notice could crowd out others.
func (q *redirectList) skipPage(at *entry.Item, in *redirectLine) error {
	reject := q.Opts.Strict || len(q.Text.Notices) >= textfile.MaxNotices/2
	skipped := ""
	if !reject {
		skipped = fmt.Sprintf("line %d was skipped: ", at.Line)
	}
	var m *advice.Message
	switch _, path, _ := entry.SplitWebURL(in.from); {
	case in.status == 200:
		m = advice.Newf("%sstatus 200 shows the page at the old address, but a link can only redirect", skipped)
	case in.from != "/*" && path != "/*":
		m = advice.Newf("%sstatus 404 shows a page for missing paths, but a link can only redirect", skipped)
	default:
		m = advice.Newf("%sstatus 404 shows a page for missing paths; set the domain's ", skipped).
			InText("default_target for that").InSummary("default redirect in the settings for that")
	}
	if reject {
		return m
	}
	q.Text.Advise(at.Line, at.Slug, m)
	return nil
}
