package raftstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"turnout/raftstore/link"
	"turnout/raftstore/module"
)

// A Precondition makes a write conditional on the revision of its object.
type Precondition = module.Precondition

// PutResult is the result of writing one link.
type PutResult struct {
	// Link is the stored link. It is shared and must not be modified.
	Link    *link.Link
	Created bool   // false if an existing link was replaced
	Index   uint64 // Raft index of the write
}

// Put creates or replaces the link with l's key, if p holds. The link must be canonical and pass
// [Store.Validate]; it is not modified. Put returns [ErrConflict] if p does not hold, and
// [ErrTooManyRegexes] if the domain has reached its limit of regex links. Like all writes, it gives
// the variants of a split their IDs; see [link.Link.AssignVariantIDs].
//
// Like every write, it can also fail with one of the common write errors: [ErrNoLeader],
// [ErrFenced], [ErrOutcomeUnknown], [ErrTooLarge], [ErrUpgrade] and [ErrClosed].
func (s *Store) Put(ctx context.Context, l *link.Link, p Precondition) (PutResult, error) {
	return s.putLink(ctx, putLink{link: l, pre: p})
}

// Create is like [Store.Put], but returns [ErrExists] if the link already exists.
//
// The idempotency key is optional and at most 255 bytes long. If the same key was used in the last
// 24 hours with the same requestHash, Create returns the result of the first call, regardless of l
// and of later changes to the link. With a different hash, it returns [ErrIdempotencyMismatch]. The
// store keeps the last 100,000 keys.
func (s *Store) Create(ctx context.Context, l *link.Link, idempotencyKey string, requestHash [32]byte) (PutResult, error) {
	c := putLink{link: l, pre: Precondition{IfAbsent: true}, requestKey: idempotencyKey, request: requestHash}
	r, err := s.putLink(ctx, c)
	if errors.Is(err, ErrConflict) {
		err = ErrExists
	}
	return r, err
}

func (s *Store) putLink(ctx context.Context, c putLink) (PutResult, error) {
	settings := s.Settings()
	if err := s.Validate(c.link, &settings); err != nil {
		return PutResult{}, err
	}
	var r result
	var err error
	if len(c.link.Split) > 0 {
		r, err = s.proposeSplitLink(ctx, c)
	} else {
		r, err = s.propose(ctx, c)
	}
	return PutResult{Link: r.link, Created: r.created, Index: r.index}, err
}

// Validate returns an error if l cannot be written under the given settings. If l replaces a stored
// link, unchanged targets are not checked again.
func (s *Store) Validate(l *link.Link, settings *link.Settings) error {
	err := l.Validate(settings)
	if err == nil {
		return nil
	}
	old, lookup := s.Get(l.Key())
	if lookup != nil {
		return err
	}
	return l.ValidateUpdate(old, settings)
}

// Delete deletes the link with key k, if p holds, and returns the index of the write. It fails with
// [ErrNotFound], [ErrConflict] or a common write error (see [Store.Put]).
func (s *Store) Delete(ctx context.Context, k link.Key, p Precondition) (uint64, error) {
	r, err := s.propose(ctx, deleteLink{key: k, pre: p})
	return r.index, err
}

// An Outcome is the result for one link in a batch.
type Outcome uint8

// The possible outcomes. Their values must not change.
const (
	OutcomeUnknown   Outcome = iota // the batch failed before the result was known
	OutcomeCreated                  // the link was created
	OutcomeUpdated                  // the link replaced an existing one
	OutcomeUnchanged                // the link equals the stored one, which keeps its revision
	OutcomeRefused                  // the domain has too many regex links
	OutcomeStale                    // in a merge, the stored link changed after it was read
)

// BatchResult is the result of a batch write. After an error, it covers only the links whose
// outcome is known.
type BatchResult struct {
	Created, Updated, Unchanged, Refused int

	Index    uint64    // Raft index of the last entry applied, or 0
	Outcomes []Outcome // one per link, in input order
}

const (
	// maxBatchEntry is the maximum size in bytes of one Raft entry in a batch. It is small enough
	// not to delay heartbeats.
	maxBatchEntry = 64 << 10
	// maxBatchInFlight is the maximum number of bytes that are proposed but not yet applied.
	// Keeping several entries in flight hides disk latency.
	maxBatchInFlight = 2 << 20
	// entryOverhead is the number of bytes reserved for an entry's header, checksum and link count.
	entryOverhead = 64
)

// PutBatch creates or replaces links, skipping any link that is unchanged. If several links have
// the same key, the last one wins. Regex links with equal priority are matched in the order given.
// A new link keeps its CreatedAt if that is set. The links must be canonical, and are not modified.
// Throughput is best with batches of 10,000 links or more.
//
// All links are validated before any is written. A caller that has already validated the links can
// pass the revision of the settings that it used (see [Store.SettingsWithRevision]). PutBatch then
// skips validation unless the settings have changed.
//
// A batch is not atomic. After an error, some links may have been written, and the result covers
// the links whose outcome is known. The errors are the same as for [Store.Put], except that
// exceeding the limit on regex links is reported as [OutcomeRefused].
func (s *Store) PutBatch(ctx context.Context, links []*link.Link, validated uint64) (BatchResult, error) {
	if err := s.validateBatch(links, validated); err != nil {
		return BatchResult{Outcomes: make([]Outcome, len(links))}, err
	}
	return s.runBatch(ctx, links, func(chunk []*link.Link) command { return putLinks{links: chunk} })
}

// MergeBatch is like [Store.PutBatch], for links that were built by copying fields from the stored
// links. An existing link is replaced only if the new link has the same Revision. Otherwise the
// outcome is [OutcomeStale]. If any member runs the first release, MergeBatch writes nothing and
// returns [ErrUpgrade].
func (s *Store) MergeBatch(ctx context.Context, links []*link.Link, validated uint64) (BatchResult, error) {
	if err := s.validateBatch(links, validated); err != nil {
		return BatchResult{Outcomes: make([]Outcome, len(links))}, err
	}
	return s.runBatch(ctx, links, func(chunk []*link.Link) command { return mergeLinks{putLinks{links: chunk}} })
}

// validateBatch validates links. It skips the work if the caller has already validated them against
// the current revision of the settings.
func (s *Store) validateBatch(links []*link.Link, validated uint64) error {
	settings, revision := s.SettingsWithRevision()
	if revision == validated {
		return nil
	}
	for i, l := range links {
		if err := s.Validate(l, &settings); err != nil {
			return fmt.Errorf("link %d: %w", i, err)
		}
	}
	return nil
}

// runBatch splits links into chunks and proposes the command that newCommand returns for each
// chunk.
func (s *Store) runBatch(ctx context.Context, links []*link.Link, newCommand func([]*link.Link) command) (BatchResult, error) {
	bt := &batch{s: s, newCommand: newCommand, result: BatchResult{Outcomes: make([]Outcome, len(links))}}
	links, err := s.assignBatchVariantIDs(links)
	if err == nil {
		err = bt.run(ctx, links)
	}
	return bt.result, err
}

// diskOrder returns the indexes of links, sorted by key as in links.db, so that links on the same
// page are written together. Regex links come last and keep their relative order, because links of
// equal priority are matched in the order in which they were created.
func diskOrder(links []*link.Link) []int {
	order := make([]int, len(links))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(i, j int) int {
		a, b := links[i], links[j]
		switch aRegex, bRegex := a.Match == link.Regex, b.Match == link.Regex; {
		case aRegex && bRegex:
			return i - j
		case aRegex:
			return 1
		case bRegex:
			return -1
		}
		return cmp.Or(strings.Compare(a.Domain, b.Domain), cmp.Compare(a.Match, b.Match), strings.Compare(a.Slug, b.Slug), i-j)
	})
	return order
}

// A batch tracks the chunks of a batch write while Raft commits them.
type batch struct {
	s          *Store
	newCommand func([]*link.Link) command
	result     BatchResult
	pending    []pendingChunk
	bytes      int // total size of pending
}

// A pendingChunk is a group of links that was proposed as one entry.
type pendingChunk struct {
	proposal
	positions []int
}

func (b *batch) run(ctx context.Context, links []*link.Link) error {
	order := diskOrder(links)
	sorted := make([]*link.Link, len(links))
	for to, from := range order {
		sorted[to] = links[from]
	}
	for len(sorted) > 0 {
		n := chunkLen(sorted)
		c := b.newCommand(sorted[:n])
		p, err := b.s.startProposal(c, b.s.authorOf(ctx, c))
		if err != nil {
			return errors.Join(err, b.drainTo(ctx, 0))
		}
		b.pending = append(b.pending, pendingChunk{p, order[:n]})
		b.bytes += p.size
		if err := b.drainTo(ctx, maxBatchInFlight-maxBatchEntry); err != nil {
			return err
		}
		sorted, order = sorted[n:], order[n:]
	}
	return b.drainTo(ctx, 0)
}

// chunkLen returns how many of the leading links fit in one entry. The result is at least 1.
func chunkLen(links []*link.Link) int {
	size := entryOverhead
	var scratch []byte
	for i, l := range links {
		scratch = l.AppendBinary(scratch[:0])
		size += len(scratch) + 3 // Allow 3 bytes for the length prefix.
		if size > maxBatchEntry {
			return max(i, 1)
		}
	}
	return len(links)
}

// drainTo waits until at most limit bytes are pending. After an error, it waits for all remaining
// chunks, because they may have been applied.
func (b *batch) drainTo(ctx context.Context, limit int) error {
	var errs []error
	for len(b.pending) > 0 && (b.bytes > limit || errs != nil) {
		p := b.pending[0]
		b.pending = b.pending[1:]
		b.bytes -= p.size
		r, err := b.s.awaitOutcome(ctx, p.proposal)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		b.result.count(p.positions, r)
	}
	if errs != nil {
		return errs[0] // The later errors have the same cause.
	}
	return nil
}

func (r *BatchResult) count(positions []int, res result) {
	r.Index = res.index
	for i, o := range res.outcomes {
		r.Outcomes[positions[i]] = o
		switch o {
		case OutcomeCreated:
			r.Created++
		case OutcomeUpdated:
			r.Updated++
		case OutcomeUnchanged:
			r.Unchanged++
		case OutcomeRefused:
			r.Refused++
		}
	}
}
