// Package targets replicates the list of broken link targets. All nodes use it to decide when to
// redirect to a link's fallback URL.
//
// A target is marked as broken either by its URL (see [link.Sample]) or by its origin. An origin is
// a scheme and host, and its mark covers all URLs on that host. Links are not modified, so a mark
// affects every link that currently has a matching target. At most 10,000 marks are stored, and
// further marks are ignored.
package targets

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
)

// Bucket is the name of the bucket in links.db. It maps each broken URL to a reason and a time.
const Bucket = "broken_targets"

const (
	// maxBroken is the maximum number of marked URLs. It affects how commands are applied, so it
	// must never change.
	maxBroken = 10_000
	maxReason = 256 // in bytes
)

// Broken describes a URL or origin that failed its check.
type Broken struct {
	URL    string
	Reason string // for example "404"
	Since  time.Time
}

// Targets is a node's copy of the cluster's broken targets. It is safe for concurrent use.
type Targets struct {
	log    module.Log
	broken atomic.Pointer[map[string]Broken] // indexed by URL; copy on write
}

// New returns an empty Targets. Use [Load] to read the broken targets from links.db.
func New(log module.Log) *Targets {
	t := &Targets{log: log}
	t.broken.Store(&map[string]Broken{})
	return t
}

// MarkTarget marks a URL or origin as broken, or removes the mark if reason is empty. The reason is
// truncated to 256 bytes. MarkTarget must be called on the leader.
func (t *Targets) MarkTarget(ctx context.Context, url, reason string) error {
	if len(reason) > maxReason {
		reason = reason[:maxReason]
	}
	_, err := t.log.Propose(ctx, Mark{url: url, reason: reason})
	return err
}

// BrokenTargets returns all broken URLs and origins, oldest first.
func (t *Targets) BrokenTargets() []Broken {
	return slices.SortedFunc(maps.Values(*t.broken.Load()), func(a, b Broken) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.URL, b.URL))
	})
}

// WhyBroken returns the reason why url or its origin is marked as broken, or "" if neither is
// marked. The origin is url[:originLen]. WhyBroken does not allocate.
func (t *Targets) WhyBroken(url []byte, originLen int) string {
	known := *t.broken.Load()
	if len(known) == 0 {
		return ""
	}
	if b, ok := known[string(url[:originLen])]; ok {
		return b.Reason
	}
	return known[string(url)].Reason
}

// BrokenOf returns the broken targets of l. The URL field of each result is the target as it is
// written in the link, including any macros.
func (t *Targets) BrokenOf(l *link.Link) (broken []Broken) {
	known := *t.broken.Load()
	if len(known) == 0 {
		return nil
	}
	for _, s := range l.Samples() {
		b, ok := known[s.URL[:s.OriginLen]]
		if !ok {
			b, ok = known[s.URL]
		}
		b.URL = s.Target
		if ok && !slices.Contains(broken, b) {
			broken = append(broken, b)
		}
	}
	return broken
}

// Load reads the broken targets from links.db. It returns a function that installs them in a
// [Targets].
func Load(tx *bbolt.Tx) (publish func(*Targets), err error) {
	known := map[string]Broken{}
	err = tx.Bucket([]byte(Bucket)).ForEach(func(key, value []byte) error {
		body, err := record.Unseal(key, value)
		if err != nil {
			return err
		}
		b, err := decode(key, body)
		known[b.URL] = b
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("decode broken target: %w", err)
	}
	return func(t *Targets) { t.broken.Store(&known) }, nil
}

// Check returns an error if key and body are not a valid record of Bucket.
func Check(key, body []byte) error {
	_, err := decode(key, body)
	return err
}

func (b *Broken) append(dst []byte) []byte {
	return record.AppendTime(record.AppendString(dst, b.Reason), b.Since)
}

func decode(key, body []byte) (Broken, error) {
	d := record.Decode(body)
	b := Broken{URL: string(key), Reason: d.String("reason"), Since: d.Time("time")}
	if b.Reason == "" {
		d.Fail("reason")
	}
	return b, d.Done()
}
