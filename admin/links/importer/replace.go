package importer

import (
	"context"
	"errors"
	"fmt"
	"io"

	"turnout/admin/linkfile"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// A Replacement collects a new set of links in the store, where they stay inactive until Commit. It
// is implemented by [raftstore.Replacement] and is not safe for concurrent use.
type Replacement interface {
	Put(ctx context.Context, links []*link.Link) (repeated []int, err error)
	PutSettings(ctx context.Context, v link.Settings, p raftstore.Precondition) error
	PutDomain(ctx context.Context, host string, d link.DomainSettings, p raftstore.Precondition) error
	DryRun(ctx context.Context, keys int) (raftstore.Difference, error)
	Commit(ctx context.Context) (raftstore.ReplaceResult, error)
	Abort() error
}

// A replacer holds the state of an import in replace mode.
type replacer struct {
	*Importer
	staged      Replacement
	stagedLinks int
}

// runReplace atomically replaces the links in the scope with the links in file. The new links are
// first staged, which means that they are written to the store but not yet served, so the importer
// does not have to keep them in memory. They are discarded if the file is incomplete or any line is
// rejected.
func (in *Importer) runReplace(file io.Reader) (err error) {
	r := &replacer{Importer: in}
	r.staged, err = in.cfg.BeginReplacement(in.ctx, raftstore.ReplaceOptions{
		Scope: in.opts.Scope, OverwriteNewer: in.opts.OverwriteNewer, AllowEmpty: in.opts.AllowEmpty,
	})
	if err != nil {
		return err
	}
	defer func() {
		if err := r.staged.Abort(); err != nil {
			in.cfg.Logger.Warn("can't remove an import's staged links; the next import will remove them", "error", err)
		}
	}()
	in.handleLink, in.writeBatch = in.addToBatch, r.stage
	if in.opts.DryRun {
		in.result.Differences = api.NewDifferences()
	}
	if err := in.processFile(file); err != nil || in.result.Rejected > 0 {
		return err
	}
	if r.stagedLinks == 0 && !in.opts.AllowEmpty {
		return raftstore.ErrEmptyReplacement
	}
	if err := in.warnRegexOrder(); err != nil {
		return err
	}
	if in.opts.DryRun {
		return r.dryRun()
	}
	return r.commit()
}

// stage is the batchWriter for replacements. It writes the batch to the store without activating
// its links.
func (r *replacer) stage(ctx context.Context, b *batch) (finish func() error) {
	// Check the memory for each batch, because the caller's check of the file size does not cover
	// compressed files or files of unknown size.
	if r.cfg.SpareMemory() == 0 {
		return func() error {
			return api.NewProblem(api.KindNoSpace, "the replacement needs more memory than this node's limit leaves; nothing was changed: "+
				"raise the limit, or replace the links of one domain or prefix at a time")
		}
	}
	duplicates, err := r.staged.Put(ctx, b.links)
	return func() error { return r.finishStage(b, duplicates, err) }
}

// finishStage records the outcome of writing a batch for the replacement. If the store refused a
// link, the replacement cannot succeed, so the remaining lines are validated but no longer written.
func (r *replacer) finishStage(b *batch, duplicates []int, err error) error {
	r.tallyBatch(b, duplicates)
	var linkErr *raftstore.LinkError
	if errors.As(err, &linkErr) {
		r.reject(b.items[linkErr.Position], linkErr.Err)
		r.handleLink = func(linkfile.Item) error { return nil }
		r.batch = batch{}
		return nil
	}
	r.stagedLinks += len(b.links)
	for i, l := range b.links {
		r.regexes.add(l, b.items[i])
		if r.opts.DryRun && err == nil {
			err = r.recordChangedFields(l)
		}
	}
	return err
}

// tallyBatch adds the links of b to the tally, and rejects those at the given indexes, whose keys
// appeared earlier in the file. A table row that is identical to an earlier row only produces a
// notice.
func (r *replacer) tallyBatch(b *batch, duplicates []int) {
	for i, l := range b.links {
		it, key := &b.items[i], r.tally.hashKey(l.Key())
		known := false
		if len(duplicates) > 0 && duplicates[0] == i { // duplicates is sorted
			duplicates = duplicates[1:]
			var prev tallyEntry
			if prev, known = r.tally.entries[key]; it.Row != 0 && prev.content == it.Row {
				r.reportDuplicate(*it, prev.line, true)
			} else {
				r.reject(*it, errDuplicateLink)
			}
		}
		r.tally.set(key, tallyEntry{line: uint32(it.Line), content: it.Row}, known)
	}
}

var errDuplicateLink = errors.New("the link is in the file twice; a replacement allows each link only once")

// dryRun records in the result the changes that a commit would make.
func (r *replacer) dryRun() error {
	d, err := r.staged.DryRun(r.ctx, api.MaxListed)
	if err != nil {
		return err
	}
	r.recordResult(d.ReplaceResult)
	listed := r.result.Differences
	listed.Created = api.NamesOf(d.CreatedKeys)
	listed.Updated = api.NamesOf(d.UpdatedKeys)
	listed.Deleted = api.NamesOf(d.DeletedKeys)
	r.simulateSettings()
	return nil
}

// commit activates the staged links and the settings that they require in one atomic step.
func (r *replacer) commit() error {
	changes, err := r.stageSettings()
	if err != nil {
		return err
	}
	res, err := r.staged.Commit(r.ctx)
	if err == nil || errors.Is(err, raftstore.ErrOutcomeUnknown) {
		for _, c := range changes {
			r.recordSettingsChange(c.domain, &c.missing, err != nil)
		}
	}
	if err != nil {
		return err
	}
	r.recordResult(res)
	r.change = res.Change
	return nil
}

// A domainChange lists the settings that must be changed for one domain.
type domainChange struct {
	domain  string
	missing requirement
}

// stageSettings adds the required settings to the replacement, so that they take effect on commit.
// It returns the changes for each domain.
func (r *replacer) stageSettings() ([]domainChange, error) {
	var out []domainChange
	for _, domain := range r.required.domains {
		missing, writes := r.planSettings(domain, r.required.byDomain[domain])
		if len(writes) == 0 {
			continue
		}
		if err := r.cfg.AuthorizeSettings(domain); err != nil {
			return nil, err
		}
		for _, w := range writes {
			var err error
			if w.cluster != nil {
				err = r.staged.PutSettings(r.ctx, *w.cluster, w.pre)
			} else {
				err = r.staged.PutDomain(r.ctx, w.domain, w.settings, w.pre)
			}
			if err != nil {
				return nil, fmt.Errorf("change settings of the domain %s: %w", domain, err)
			}
		}
		out = append(out, domainChange{domain, missing})
	}
	return out, nil
}

func (r *replacer) recordResult(res raftstore.ReplaceResult) {
	if res.Deleted > 0 {
		r.result.Notices = append(r.result.Notices, api.Notice{Notice: fmt.Sprintf("links that the file does not have are deleted: %d", res.Deleted), Times: 1})
	}
	r.result.Created, r.result.Updated = res.Created, res.Updated
	r.result.Unchanged, r.result.Deleted = res.Unchanged, res.Deleted
	r.result.Index = max(r.result.Index, res.Index)
}
