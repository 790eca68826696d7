package targetcheck

import (
	"cmp"
	"hash/maphash"
	"math"
	"slices"
	"strings"

	"turnout/raftstore/link"
)

// Size limits of a plan. A plan covers at most an hour, and each host is probed at most once a
// minute.
const (
	maxPerHost  = 60
	maxPlanSize = 10_000
)

// A plan is the set of targets to probe next. If there are too many targets, the plan holds a
// random sample, which is different each time. The sample favors the targets of links that have a
// fallback.
type plan struct {
	seed        maphash.Seed
	hosts       map[string][]candidate // by host name
	size        int                    // total number of candidates
	perHost     int                    // current limit of candidates per host
	maxHostHash uint64                 // hosts whose name has a higher hash are excluded
}

type candidate struct {
	target target
	rank   uint64 // higher ranks are probed first
}

func newPlan() *plan {
	return &plan{seed: maphash.MakeSeed(), hosts: map[string][]candidate{}, perHost: maxPerHost, maxHostHash: math.MaxUint64}
}

// add considers t for the plan. If the list for t's host is full, t replaces the lowest-ranked
// candidate, provided that t ranks higher. Ranks are random, except that preferred targets outrank
// all others.
func (p *plan) add(t target, preferred bool) {
	c := candidate{t, maphash.String(p.seed, t.url) >> 1}
	if preferred {
		c.rank |= 1 << 63
	}
	name := t.hostname()
	list := p.hosts[name]
	switch {
	case maphash.String(p.seed, name) > p.maxHostHash,
		slices.ContainsFunc(list, func(o candidate) bool { return o.target == t && o.rank >= c.rank }):
		return
	case len(list) < p.perHost:
		p.hosts[name] = append(list, c)
		p.size++
		if p.size > maxPlanSize {
			p.shrink()
		}
		return
	}
	lowest := &list[0]
	for i := range list {
		if list[i].rank < lowest.rank {
			lowest = &list[i]
		}
	}
	if c.rank > lowest.rank {
		*lowest = c
	}
}

// shrink halves the limit of candidates per host. If the limit is already 1, it drops about half of
// the hosts instead.
func (p *plan) shrink() {
	if p.perHost > 1 {
		p.perHost /= 2
	} else {
		p.maxHostHash /= 2
	}
	p.size = 0
	for name, list := range p.hosts {
		if maphash.String(p.seed, name) > p.maxHostHash {
			delete(p.hosts, name)
			continue
		}
		list = sortByRank(list)
		p.hosts[name] = slices.Clip(list[:min(len(list), p.perHost)])
		p.size += len(p.hosts[name])
	}
}

// sortByRank sorts list in place by descending rank and returns it.
func sortByRank(list []candidate) []candidate {
	slices.SortFunc(list, func(a, b candidate) int { return cmp.Compare(b.rank, a.rank) })
	return list
}

// A target is either a full URL or an origin, which is just a scheme and host.
type target struct {
	url       string
	originLen int // length of the scheme and host prefix of url
}

func sampleTarget(s link.Sample) target { return target{s.URL, s.OriginLen} }

// parseTarget returns the target for a URL or origin in the form used by the store.
func parseTarget(text string) target {
	_, rest, _ := strings.Cut(text, "://")
	if i := strings.IndexAny(rest, "/?#"); i >= 0 {
		return target{text, len(text) - len(rest) + i}
	}
	return target{text, len(text)}
}

func (p target) isOrigin() bool { return p.originLen == len(p.url) }

func (p target) origin() target { return target{p.url[:p.originLen], p.originLen} }

// hostname returns the target's lowercase host without the port. Probes are rate-limited per host
// name.
func (p target) hostname() string {
	_, name, _ := strings.Cut(p.url[:p.originLen], "://")
	if i := strings.LastIndexByte(name, ':'); i > strings.LastIndexByte(name, ']') {
		name = name[:i]
	}
	return strings.ToLower(name)
}

// requestURL returns the URL to request when probing the target.
func (p target) requestURL() string {
	if p.isOrigin() {
		return p.url + "/"
	}
	return p.url
}
