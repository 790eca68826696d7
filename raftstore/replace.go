package raftstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"turnout/raftstore/link"
)

// copyBatch is the number of links that one stageCopy command examines. A batch of this size takes
// tens of milliseconds, during which no other entry is applied.
const copyBatch = 10_000

// ReplaceOptions configure a replacement.
type ReplaceOptions struct {
	Scope          Scope // the links to replace with the new set
	OverwriteNewer bool  // overwrite links written during the replacement, instead of failing
	AllowEmpty     bool  // allow the new set to be empty
}

// ReplaceResult counts the effects of a replacement on the links in its scope.
type ReplaceResult struct {
	Created, Updated, Unchanged, Deleted int

	// Index is the Raft index at which the new links became active. For a dry run, it is the index
	// of the links that were compared.
	Index uint64

	// Change is the ID of the replacement in the history, or 0 if it was not recorded.
	Change uint64
}

// A Difference is the result of a dry run. In addition to the counts, it lists the first few links
// that would be created, updated or deleted, in key order.
type Difference struct {
	ReplaceResult
	CreatedKeys, UpdatedKeys, DeletedKeys []link.Key
}

// A Replacement atomically replaces all links in a [Scope] with a new set. The new links are
// staged, that is, stored separately from the active links, until Commit is called. A Replacement
// is not safe for concurrent use.
type Replacement struct {
	s       *Store
	id      uint64
	change  uint64 // ID in the history, or 0 if changes are not being recorded
	options ReplaceOptions
	// err is the first error from adding links or settings. If it is set, the new set is
	// incomplete.
	err error
}

// Replace starts a replacement of the links in a scope. It discards any unfinished replacement left
// by a node that crashed or lost leadership. The caller must call [Replacement.Abort] when it is
// done, whatever the outcome.
//
// A cluster runs one replacement at a time, so Replace returns [ErrReplacing] if another is in
// progress. It returns a *[link.FieldError] if the scope is invalid, and can also fail with a
// common write error (see [Store.Put]).
func (s *Store) Replace(ctx context.Context, o ReplaceOptions) (*Replacement, error) {
	if err := o.Scope.validate(); err != nil {
		return nil, err
	}
	r := &Replacement{s: s, options: o}
	if err := r.begin(ctx, stageBegin{scope: o.Scope, overwriteNewer: o.OverwriteNewer}); err != nil {
		return nil, err
	}
	return r, nil
}

// begin makes r the cluster's only replacement in progress. A replacement can be continued only by
// the leader's process. If the replicated state contains a replacement that this process did not
// start, it must have been abandoned, so begin discards it.
func (r *Replacement) begin(ctx context.Context, c stageBegin) error {
	if !r.s.replacement.CompareAndSwap(nil, r) {
		return fmt.Errorf("%w: on this node", ErrReplacing)
	}
	res, err := r.s.propose(ctx, c)
	if errors.Is(err, ErrReplacing) {
		c.replaces = res.index
		res, err = r.s.propose(ctx, c)
	}
	if err != nil {
		r.release()
		return fmt.Errorf("begin replacement: %w", stagingError(err))
	}
	r.id, r.change = res.index, res.change
	return nil
}

func (r *Replacement) release() { r.s.replacement.CompareAndSwap(r, nil) }

// Put adds links to the new set. The links must be canonical, and are not modified. If a key occurs
// more than once, the last link wins, and Put returns the indexes of the links that replaced an
// earlier one. Throughput is best with a few thousand links per call if they are in key order, and
// 65,536 otherwise.
//
// An invalid link results in a *[LinkError] that wraps a validation error, [ErrOutOfScope] or
// [ErrTooManyRegexes]. Put can also fail with [ErrReplacementGone] or a common write error (see
// [Store.Put]). After an error the set is incomplete, and Commit returns the same error.
func (r *Replacement) Put(ctx context.Context, links []*link.Link) (repeated []int, err error) {
	if r.err == nil {
		repeated, r.err = r.put(ctx, links)
	}
	return repeated, r.err
}

func (r *Replacement) put(ctx context.Context, links []*link.Link) (repeated []int, err error) {
	settings := r.s.Settings()
	for i, l := range links {
		err := r.s.Validate(l, &settings)
		if err == nil && !r.options.Scope.Contains(l.Key()) {
			err = fmt.Errorf("%w: it replaces %s", ErrOutOfScope, r.options.Scope)
		}
		if err != nil {
			return nil, &LinkError{Position: i, Key: l.Key(), Err: err}
		}
	}
	res, err := r.stage(ctx, links)
	err = stagingError(err)
	for i, o := range res.Outcomes {
		switch o {
		case OutcomeUpdated:
			repeated = append(repeated, i)
		case OutcomeRefused:
			if err == nil {
				err = &LinkError{Position: i, Key: links[i].Key(), Err: ErrTooManyRegexes}
			}
		}
	}
	return repeated, err
}

func (r *Replacement) stage(ctx context.Context, links []*link.Link) (BatchResult, error) {
	return r.s.runBatch(ctx, links, func(chunk []*link.Link) command { return stageLinks{id: r.id, links: chunk} })
}

// Commit replaces the links in the scope with the new set, at a single Raft index on every node. It
// first has to copy the links outside the scope, which takes a few seconds per million links.
//
// An unchanged link keeps its revision. An updated link keeps its number and creation time, and its
// new revision is the Raft index at which it was added to the set.
//
// Commit fails with a *[ConflictError], [ErrEmptyReplacement], [ErrSettingsChanged],
// [ErrTooManyRegexes], [ErrReplacementGone], the error of an earlier Put, or a common write error
// (see [Store.Put]). After any error but [ErrOutcomeUnknown], the links are unchanged.
func (r *Replacement) Commit(ctx context.Context) (ReplaceResult, error) {
	return r.commit(ctx, stageCommit{allowEmpty: r.options.AllowEmpty})
}

func (r *Replacement) commit(ctx context.Context, c stageCommit) (ReplaceResult, error) {
	if r.err != nil {
		return ReplaceResult{}, r.err
	}
	c.id, c.limit = r.id, copyBatch
	for {
		res, err := r.s.propose(ctx, stageCopy{id: r.id, limit: copyBatch})
		if err != nil {
			return ReplaceResult{}, stagingError(err)
		}
		if res.more {
			continue
		}
		res, err = r.s.propose(ctx, c)
		if err != nil {
			return ReplaceResult{}, err
		}
		// The commit needs another round if many links were written since the last copy step.
		if !res.more {
			r.release()
			return res.replaced, nil
		}
	}
}

// stagingError converts ErrOutcomeUnknown to ErrReplacementGone. It is used for the commands that
// prepare a replacement. Whether or not they were applied, they cannot have changed an active link.
func stagingError(err error) error {
	if errors.Is(err, ErrOutcomeUnknown) {
		return fmt.Errorf("%w: %s", ErrReplacementGone, err)
	}
	return err
}

// DryRun returns the changes that Commit would make now. The keys argument limits the length of
// each list in the result. DryRun changes nothing and does not check for conflicts.
func (r *Replacement) DryRun(ctx context.Context, keys int) (d Difference, err error) {
	if r.err != nil {
		return d, r.err
	}
	err = r.s.linksDB.view(func(tx *bbolt.Tx) error {
		st, err := readState(tx)
		if err != nil {
			return err
		}
		g, err := readStaging(tx)
		if err != nil {
			return err
		}
		if g == nil || g.id != r.id {
			return ErrReplacementGone
		}
		d.Index = st.applied
		n := 0
		return diffLinks(st.bucket(tx, bucketLinks), st.bucket(tx, bucketStaged), g.selection(), func(kind diffKind, key, live, next []byte) error {
			n++
			if err := r.s.checkReadContext(ctx, n); err != nil {
				return err
			}
			return d.add(kind, key, live, next, keys)
		})
	})
	if err == nil && d.size() == 0 && !r.options.AllowEmpty {
		err = ErrEmptyReplacement
	}
	return d, err
}

// add counts the change to one link, and lists its key unless the list has reached limit. If the
// active link was written during the replacement, it may have the same contents as the new link
// even though their encodings differ. Such a link counts as unchanged.
func (d *Difference) add(kind diffKind, key, live, next []byte, limit int) error {
	var to *[]link.Key
	switch kind {
	case diffCreated:
		to = &d.CreatedKeys
	case diffDeleted:
		to = &d.DeletedKeys
	case diffUpdated:
		a, err := decodeLink(key, live)
		if err != nil {
			return err
		}
		b, err := decodeLink(key, next)
		if err != nil {
			return err
		}
		to = &d.UpdatedKeys
		if a.Same(b) {
			kind, to = diffNone, nil
		}
	}
	d.count(kind)
	if to == nil || len(*to) >= limit {
		return nil
	}
	k, err := link.DecodeKey(key)
	*to = append(*to, k)
	return err
}

// Abort cancels the replacement and discards the staged links. It does nothing after a successful
// Commit or an earlier Abort. If it fails with a common write error (see [Store.Put]), the next
// replacement discards the staged links instead.
func (r *Replacement) Abort() error {
	if r.s.replacement.Load() != r {
		return nil
	}
	defer r.release()
	_, err := r.s.propose(r.s.ctx, stageAbort{id: r.id}) // The caller's context may already be canceled.
	if err != nil && !errors.Is(err, ErrReplacementGone) {
		return fmt.Errorf("abandon replacement: %w", err)
	}
	return nil
}

// removeAbandoned discards any abandoned replacement each time this node becomes the leader. It
// returns when stop is closed.
func (s *Store) removeAbandoned(stop <-chan struct{}) {
	for leads := s.raft.State() == raft.Leader; ; {
		if leads {
			if err := s.removeStaging(); err != nil {
				s.logger.Warn("can't remove an abandoned replacement", "error", err)
			}
		}
		select {
		case <-stop:
			return
		case leads = <-s.raft.LeaderCh():
		}
	}
}

// removeStaging aborts the replacement in progress, unless this process started it. It sees only
// the entries applied so far. If an abandoned replacement appears later, the next replacement
// discards it.
func (s *Store) removeStaging() error {
	var g *staging
	err := s.linksDB.view(func(tx *bbolt.Tx) (err error) { g, err = readStaging(tx); return err })
	if err == nil && g != nil && s.replacement.Load() == nil {
		s.logger.Info("removing an abandoned replacement", "scope", g.scope, "since", g.begunAt)
		_, err = s.propose(s.ctx, stageAbort{id: g.id})
	}
	if errors.Is(err, ErrReplacementGone) || errors.Is(err, ErrClosed) || errors.Is(err, ErrNoLeader) {
		return nil
	}
	return err
}

// PutSettings adds new cluster settings to the replacement. Commit applies them at the same Raft
// index as the links. If p does not hold at that point, Commit changes nothing and returns
// [ErrSettingsChanged].
//
// PutSettings returns a *[link.FieldError] if the settings are invalid. Other errors are the same
// as for [Replacement.Put], and also make Commit fail.
func (r *Replacement) PutSettings(ctx context.Context, set link.Settings, p Precondition) error {
	if err := set.Validate(); err != nil {
		return err
	}
	return r.stageCommand(ctx, putSettings{settings: set, pre: p})
}

// PutDomain is like [Replacement.PutSettings] for the settings of one domain. The host must be
// canonical.
func (r *Replacement) PutDomain(ctx context.Context, host string, d link.DomainSettings, p Precondition) error {
	if err := r.s.validateDomain(host, &d); err != nil {
		return err
	}
	return r.stageCommand(ctx, putDomain{host: host, settings: d, pre: p})
}

func (r *Replacement) stageCommand(ctx context.Context, c command) error {
	if r.err == nil {
		_, r.err = r.s.propose(ctx, stageCommands{id: r.id, commands: []command{c}})
		r.err = stagingError(r.err)
	}
	if r.err != nil {
		return fmt.Errorf("stage settings: %w", r.err)
	}
	return nil
}

// A diffKind is the effect of a replacement on one link.
type diffKind uint8

const (
	diffNone diffKind = iota
	diffCreated
	diffUpdated
	diffDeleted
)

// diffLinks compares the active and the staged links. It calls fn for each selected key that is in
// either bucket, passing the value from each. The values are compared without decoding them,
// because an unchanged link has identical bytes in both buckets.
func diffLinks(links, staged *bbolt.Bucket, sel selection, fn func(d diffKind, key, live, next []byte) error) error {
	a, b := walk(links, sel, nil), walk(staged, sel, nil)
	for inA, inB := a.next(), b.next(); inA || inB; {
		order := bytes.Compare(a.key, b.key)
		var err error
		switch {
		case !inB || inA && order < 0:
			err = fn(diffDeleted, a.key, a.value, nil)
			inA = a.next()
		case !inA || order > 0:
			err = fn(diffCreated, b.key, nil, b.value)
			inB = b.next()
		default:
			d := diffUpdated
			if bytes.Equal(a.value, b.value) {
				d = diffNone
			}
			err = fn(d, a.key, a.value, b.value)
			inA, inB = a.next(), b.next()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *ReplaceResult) count(d diffKind) {
	switch d {
	case diffNone:
		r.Unchanged++
	case diffCreated:
		r.Created++
	case diffUpdated:
		r.Updated++
	case diffDeleted:
		r.Deleted++
	}
}

// size returns the number of links in the new set.
func (r *ReplaceResult) size() int { return r.Created + r.Updated + r.Unchanged }
