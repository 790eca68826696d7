package importer

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"turnout/admin/linkfile"
	"turnout/admin/linkfile/entry"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// Some entries become regex links although the file doesn't ask for that. Exact and prefix links take
// precedence over regex links wherever they are in the file, so these entries are decided at its end.

// maxRespellings limits the number of respellings in a file, because each one is tried on every
// path that has no exact or prefix link.
const maxRespellings = 100

// respellings records the entries that redirect a path to another spelling of it, such as /blog to /blog/.
type respellings struct {
	targets map[link.Key]string // the path that they lead to, by domain and folded path
	notice  api.Notice
}

// acceptRespelling imports a suspect that loops only because exact links ignore case and trailing
// slashes. It becomes a regex link for just its own spelling. Other exact links are rejected.
func (in *Importer) acceptRespelling(s *suspect) error {
	it := s.item
	l := *s.link
	r := &in.respellings
	key := link.Key{Domain: l.Domain, Slug: strings.ToLower(strings.Trim(l.Slug, "/"))}
	// Spellings with different targets could redirect to each other.
	earlier, repeated := r.targets[key]
	if l.Domain != s.host || strings.Contains(l.Target, "{") || repeated && earlier != s.path || r.notice.Times == maxRespellings {
		in.reject(s.item, s.loopError())
		return nil
	}
	l.Match, l.Slug = link.Regex, entry.PathRegex(s.link)
	it.Link = &l
	hidden, err := in.isHidden(&l, entry.ExamplePath(s.link))
	if err != nil {
		return err
	}
	// An earlier import may have stored a respelling that leads back.
	next, err := in.cfg.Store.Get(link.Key{Domain: l.Domain, Match: link.Regex, Slug: "^" + regexp.QuoteMeta(s.path) + "$"})
	if err != nil && !errors.Is(err, raftstore.ErrNotFound) {
		return err
	}
	if mayLoop := err == nil && !in.replaces(next); mayLoop || hidden || in.validate(&it) != nil || in.findSuspect(it) != nil {
		in.reject(s.item, s.loopError())
		return nil
	}
	if r.targets == nil {
		r.targets = map[link.Key]string{}
		r.notice = api.Notice{Line: it.Line, Slug: api.Clip(it.Slug),
			Notice: "entries that only change the case or the trailing slash of a path became regex links, so that they don't redirect to themselves"}
	}
	r.targets[key] = s.path
	r.notice.Times++
	return in.acceptItem(it)
}

// isHidden reports whether an exact or prefix link takes precedence over the regex link l for path.
func (in *Importer) isHidden(l *link.Link, path string) (bool, error) {
	return in.isTakenByPath(&suspect{link: l, host: l.Domain, path: path})
}

// holdPattern keeps an item that has a Pattern until the end of the file.
func (in *Importer) holdPattern(it linkfile.Item) {
	if len(in.patterns) == maxSuspects {
		in.reject(it, fmt.Errorf("the file has more than %d patterns; import it in parts", maxSuspects))
		return
	}
	in.patterns = append(in.patterns, it)
}

// resolvePatterns imports the held patterns that visitors can reach, and rejects the rest. It must be
// called after resolveSuspects, so that respellings are tried before patterns.
func (in *Importer) resolvePatterns() error {
	patterns := in.patterns
	in.patterns = nil
	if len(patterns) == 0 {
		return nil
	}
	if err := in.completeTally(); err != nil {
		return err
	}
	for _, it := range patterns {
		hidden, err := in.isHidden(it.Link, it.Pattern)
		switch {
		case err != nil:
		case hidden:
			in.reject(it, fmt.Errorf("another link, such as one that ends in /*, takes precedence for %s; delete it, or make it a regex link with the priority 1", api.Clip(it.Pattern)))
		default:
			it.Pattern = ""
			err = in.processItem(it)
		}
		if err != nil {
			return err
		}
	}
	return in.resolveSuspects()
}
