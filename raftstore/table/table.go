package table

import (
	"fmt"
	"hash/maphash"
	"regexp"
	"sync/atomic"

	"turnout/raftstore/link"
	"turnout/raftstore/link/condition"
)

const numShards = 256 // keeps a rebuild under a millisecond at a million links

// A Table maps hosts and paths to links. Any number of goroutines may look up links, call Len and
// Bytes, and collect metrics, while a single goroutine modifies the table.
type Table struct {
	seed    maphash.Seed // random, so that colliding slugs cannot be precomputed
	domains atomic.Pointer[directory]
	cluster atomic.Pointer[clusterState]
	shards  [numShards]atomic.Pointer[shard] // nil for an empty shard
	numbers numberIndex

	// These fields are accessed only by the writer.
	lastDomainID uint64
	buf, slug    []byte   // scratch space for a record and its slug
	lower        []byte   // scratch space for lowerStem
	builder      *builder // non-nil only during [Build]

	links          atomic.Int64
	bytes          atomic.Int64
	domainCount    atomic.Int64 // number of domains that have links or settings
	wildcards      atomic.Int64 // number of domains of the form *.example.com
	httpsWildcards atomic.Int64 // number of wildcard domains with HTTPS settings
	rebuilds       atomic.Int64

	zones   condition.Zones // time zones used by rules
	metrics metrics
}

// A clusterState holds the cluster-wide settings. It is immutable once published.
type clusterState struct {
	settings link.Settings
	target   link.Program // compiled default target, or nil
}

// New returns an empty table with the default cluster settings.
func New() *Table {
	t := &Table{seed: maphash.MakeSeed(), metrics: newMetrics()}
	t.domains.Store(newDirectory(0))
	t.cluster.Store(&clusterState{settings: link.DefaultSettings()})
	return t
}

// Len returns the number of links.
func (t *Table) Len() int { return int(t.links.Load()) }

// Bytes returns the memory allocated for the records and their index, including spare capacity. It
// excludes domains and regex links, of which there are few.
func (t *Table) Bytes() int64 { return t.bytes.Load() }

// Put adds l, replacing any link with the same key. Lookups that start after Put returns see l.
//
// l must have passed [link.Link.Validate]. Put panics if a target or expression does not compile,
// because skipping the link would silently turn its redirects into 404 responses.
func (t *Table) Put(l *link.Link) {
	d := t.ensureDomain(l.Domain)
	var added bool
	if l.Match == link.Regex {
		added = t.putRegex(d, l)
	} else {
		added = t.putRecord(d, l)
	}
	if added {
		d.links++
		t.links.Add(1)
	}
}

// Delete removes the link with key k and reports whether it existed.
func (t *Table) Delete(k link.Key) bool {
	d := t.findDomain(k.Domain)
	if d == nil {
		return false
	}
	var removed bool
	if k.Match == link.Regex {
		var v *domainState
		if v, removed = d.state.Load().withoutRegex(k.Slug); removed {
			d.state.Store(v)
		}
	} else {
		removed = t.removeRecord(d, k)
	}
	if removed {
		d.links--
		t.links.Add(-1)
		t.dropIfEmpty(d)
	}
	return removed
}

// SetSettings sets the cluster-wide settings. The table retains s, so the caller must not modify
// the data that s refers to. Like [Table.Put], it panics if the default target does not compile.
func (t *Table) SetSettings(s link.Settings) {
	t.cluster.Store(&clusterState{settings: s, target: compileDefault(s.DefaultTarget)})
}

// SetDomain sets the settings of a domain, or removes them if s is nil. The table retains the data
// that s refers to, so the caller must not modify it. Like [Table.Put], it panics if the default
// target does not compile.
func (t *Table) SetDomain(host string, s *link.DomainSettings) {
	if s == nil && t.findDomain(host) == nil {
		return
	}
	d := t.ensureDomain(host)
	v := *d.state.Load()
	v.settings = link.DomainSettings{}
	v.hasSettings = s != nil
	v.target = nil
	v.secure = nil
	if s != nil {
		v.settings = *s
		v.target = compileDefault(s.DefaultTarget)
		v.secure = httpsSettings(s)
	}
	if d.isWildcard() {
		if d.state.Load().secure != nil {
			t.httpsWildcards.Add(-1)
		}
		if v.secure != nil {
			t.httpsWildcards.Add(1)
		}
	}
	d.state.Store(&v)
	t.dropIfEmpty(d)
}

// httpsSettings returns the HTTPS settings in s, or nil if HTTPS is off or not configured.
func httpsSettings(s *link.DomainSettings) *HTTPSSettings {
	if s.HTTPS != nil && *s.HTTPS == link.HTTPSOff || s.HTTPS == nil && s.HTTP == nil && s.HSTSMaxAge == nil {
		return nil
	}
	secure := &HTTPSSettings{AllowHTTP: s.HTTP != nil && *s.HTTP == link.HTTPServe}
	if s.HSTSMaxAge != nil {
		secure.HSTS = fmt.Appendf(nil, "max-age=%d", *s.HSTSMaxAge)
	}
	return secure
}

// putRecord stores an exact or prefix link and reports whether its key is new.
func (t *Table) putRecord(d *domain, l *link.Link) bool {
	t.slug = append(t.slug[:0], l.Slug...)
	e := t.newEntry(l, t.slug, nil)
	t.buf = appendRecord(t.buf[:0], d.id, &e)
	k := key{domain: d.id, prefix: l.Match == link.Prefix, stem: stem(l.Match, e.Slug)}
	index, hash := t.hashKey(k, t.lowerStem(k.stem))

	added := true
	if t.builder != nil {
		t.builder.add(index, hash, t.buf)
	} else {
		added = t.putInShard(index, hash, k)
	}
	t.numbers.put(l.Number, recordLocation(index, hash))
	if added && k.prefix {
		d.state.Store(d.state.Load().withPrefix(prefixLength(k.stem), 1))
	}
	return added
}

// putInShard adds the record that is encoded in t.buf to a shard, rebuilding the shard if
// necessary. It reports whether k is new.
func (t *Table) putInShard(index int, hash uint32, k key) bool {
	s := t.shards[index].Load()
	if s == nil {
		s = newShard(1, len(t.buf))
		t.replaceShard(index, s)
	} else if !s.fits(len(t.buf)) {
		s = s.rebuilt(1, len(t.buf))
		t.replaceShard(index, s)
	}
	added := s.put(hash, k, t.buf)
	if s.needsCompaction() {
		t.replaceShard(index, s.rebuilt(0, 0))
	}
	return added
}

func (t *Table) removeRecord(d *domain, lk link.Key) bool {
	k := key{domain: d.id, prefix: lk.Match == link.Prefix, stem: stem(lk.Match, []byte(lk.Slug))}
	index, hash := t.hashKey(k, t.lowerStem(k.stem))
	s := t.shards[index].Load()
	if s == nil || !s.remove(hash, k) {
		return false
	}
	switch {
	case s.live == 0:
		t.replaceShard(index, nil)
	case s.needsCompaction():
		t.replaceShard(index, s.rebuilt(0, 0))
	}
	if k.prefix {
		d.state.Store(d.state.Load().withPrefix(prefixLength(k.stem), -1))
	}
	return true
}

// putRegex stores a regex link and reports whether its key is new.
func (t *Table) putRegex(d *domain, l *link.Link) bool {
	expr, err := regexp.Compile(l.Slug)
	if err != nil {
		panic(fmt.Sprintf("BUG: put link %q of %q: %v", l.Slug, l.Domain, err))
	}
	v, replaced := d.state.Load().withoutRegex(l.Slug)
	d.state.Store(v.withRegex(&regex{l.Priority, expr, t.newEntry(l, []byte(l.Slug), expr.SubexpNames()[1:])}))
	t.numbers.put(l.Number, regexLocation|d.id)
	return !replaced
}

// replaceShard publishes s, which may be nil, as the shard with the given index and updates the
// metrics.
func (t *Table) replaceShard(index int, s *shard) {
	old := t.shards[index].Swap(s)
	t.bytes.Add(s.memory() - old.memory())
	if old != nil && s != nil {
		t.rebuilds.Add(1)
	}
}

// hashKey returns the shard index and the slot hash for k. It hashes lower, the lower-case form of
// the stem, so that all capitalizations of a slug share one probe sequence.
func (t *Table) hashKey(k key, lower []byte) (index int, hash uint32) {
	h := k.domain << 1
	if k.prefix {
		h |= 1
	}
	h = h*0x9e3779b97f4a7c15 ^ maphash.Bytes(t.seed, lower)
	return int(h >> 56), uint32(h) | 1
}

// lowerStem returns stem in ASCII lower case. Only the writer may call it, because the result may
// use t.lower.
func (t *Table) lowerStem(stem []byte) []byte {
	if !hasUpper(stem) {
		return stem
	}
	t.lower = appendLower(t.lower[:0], stem)
	return t.lower
}

// stem returns slug without the trailing star of a prefix link.
func stem(m link.Match, slug []byte) []byte {
	if m == link.Prefix {
		return slug[:len(slug)-1]
	}
	return slug
}

// prefixLength returns the length of the path prefix that stem matches, not counting the leading
// slash. It returns 0 for the root prefix.
func prefixLength(stem []byte) int {
	if string(stem) == link.RootSlug {
		return 0
	}
	return len(stem)
}
