package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"turnout/admin/linkfile"
	"turnout/admin/linkfile/entry"
	"turnout/admin/links/linkowner"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// runMerge writes the links and their settings while reading file. In a dry run, it only counts the
// changes.
func (in *Importer) runMerge(file io.Reader) error {
	if in.opts.DryRun {
		in.handleLink, in.result.Differences = in.simulateLink, api.NewDifferences()
		if err := in.processFile(file); err != nil {
			return err
		}
		in.simulateSettings()
		return in.warnPriorityConflicts()
	}
	in.handleLink, in.beforeBatch, in.writeBatch = in.addToBatch, in.applyRequirements, in.mergeBatch
	if err := in.processFile(file); err != nil {
		return err
	}
	return in.warnPriorityConflicts()
}

// runStrictMerge validates file while copying it to a temporary file. If no line is rejected, it
// then merges the links from the copy.
func (in *Importer) runStrictMerge(file io.Reader, size int64) error {
	spool, err := in.cfg.OpenSpool(size)
	if err != nil {
		return err
	}
	defer spool.Close()
	in.handleLink = in.precheckLink
	if err := in.processFile(io.TeeReader(file, spool)); err != nil || in.result.Rejected > 0 {
		return err
	}
	if _, err := spool.Seek(0, io.SeekStart); err != nil {
		return err
	}
	// Reset the state that the second pass collects again, so that nothing is counted twice.
	in.regexes = regexSet{}
	in.tally = tally{}
	in.duplicateRows = api.Notice{}
	in.respellings = respellings{}
	in.result.Warned, in.result.Warnings = 0, []api.LineError{}
	in.given = linkowner.NewTally(in.cfg.Partners)
	return in.runMerge(spool)
}

// mergeBatch is the batchWriter for merges.
func (in *Importer) mergeBatch(ctx context.Context, b *batch) (finish func() error) {
	if slices.ContainsFunc(b.items, func(it linkfile.Item) bool { return it.KeepStored != nil }) {
		return in.mergePartialBatch(ctx, b)
	}
	res, err := in.cfg.Store.PutBatch(ctx, b.links, in.settingsRevision)
	return func() error { return in.finishMerge(b, res, nil, err) }
}

// finishMerge counts the outcomes of a batch, which may have been written only in part. It also
// deletes the old links that the written links replace under another key (see Item.Displaces).
//
// linkErrs maps the index of a refused link to its error. If a refused link has no entry, it
// exceeded its domain's limit on regex links.
func (in *Importer) finishMerge(b *batch, res raftstore.BatchResult, linkErrs map[int]error, err error) error {
	in.result.Index = max(in.result.Index, res.Index)
	for i, o := range res.Outcomes {
		in.count(b.links[i], b.items[i], o)
		if o == raftstore.OutcomeRefused {
			in.reject(b.items[i], cmp.Or(linkErrs[i], raftstore.ErrTooManyRegexes))
		}
	}
	for i, l := range b.links {
		if err == nil && res.Outcomes[i] != raftstore.OutcomeRefused {
			in.regexes.add(l, b.items[i])
			err = in.deleteDisplaced(b.items[i].Displaces)
		}
	}
	return err
}

// deleteDisplaced deletes the link with key k, which matches the same paths as a link that was just
// written. It does nothing if k is nil or the link does not exist.
func (in *Importer) deleteDisplaced(k *link.Key) error {
	if k == nil {
		return nil
	}
	index, err := in.cfg.Store.Delete(in.ctx, *k, raftstore.Precondition{})
	if errors.Is(err, raftstore.ErrNotFound) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("delete %s %q, which the file has in another form: %w", k.Match, k.Slug, err)
	}
	in.result.Deleted++
	in.result.Index = max(in.result.Index, index)
	return nil
}

// simulateLink counts the changes that writing a link would make. It is used in a dry run of a
// merge.
func (in *Importer) simulateLink(it linkfile.Item) error {
	if ok, err := in.reserveRegex(it); !ok {
		return err
	}
	if it.KeepStored != nil {
		if err := in.inheritStored(it.Link, it.KeepStored); err != nil {
			return err
		}
	}
	o, err := in.predictOutcome(it.Link)
	d := in.result.Differences
	created := in.result.Created
	updated := in.result.Updated
	in.count(it.Link, it, o)
	// The counts grow only once per link, even if several lines have its key.
	switch {
	case in.result.Created > created:
		d.Created = api.AppendName(d.Created, it.Link.Key())
	case in.result.Updated > updated:
		d.Updated = api.AppendName(d.Updated, it.Link.Key())
	}
	if o == raftstore.OutcomeUpdated {
		err = in.recordChangedFields(it.Link)
	}
	if err == nil && it.Displaces != nil {
		switch _, err = in.cfg.Store.Get(*it.Displaces); {
		case err == nil:
			in.result.Deleted++
			d.Deleted = api.AppendName(d.Deleted, *it.Displaces)
		case errors.Is(err, raftstore.ErrNotFound):
			err = nil
		}
	}
	in.regexes.add(it.Link, it)
	return err
}

// precheckLink handles a link in the first pass of a strict merge. It rejects regex links that
// exceed the domain's limit, and table rows that repeat a link with different values.
func (in *Importer) precheckLink(it linkfile.Item) error {
	ok, err := in.reserveRegex(it)
	if !ok {
		return err
	}
	in.regexes.add(it.Link, it)
	key := in.tally.hashKey(it.Link.Key())
	t, known := in.tally.entries[key]
	if t.line > 0 && in.format.Table() && t.content != it.Row {
		in.reject(it, duplicateLineError(t.line))
	}
	in.tally.set(key, tallyEntry{line: uint32(it.Line), content: it.Row}, known)
	return err
}

// inheritStored fills in the fields of l that the file omits, using the values of the stored link.
// It also sets l.Revision to the stored revision, or to 0 if the link does not exist.
func (in *Importer) inheritStored(l *link.Link, keepStored entry.KeepFunc) error {
	stored, err := in.cfg.Store.Get(l.Key())
	if errors.Is(err, raftstore.ErrNotFound) {
		l.Revision = 0
		return nil
	}
	if err == nil {
		if keepStored != nil {
			keepStored(l, stored)
		}
		l.Revision = stored.Revision
	}
	return err
}

// validateInherited validates a link after filling in its omitted fields from the stored link. A
// partial link may be invalid on its own, for example because it has no target or has an option
// that requires the stored status code.
func (in *Importer) validateInherited(it *linkfile.Item) error {
	if err := in.inheritStored(it.Link, it.KeepStored); err != nil {
		return err
	}
	return in.cfg.Store.Validate(it.Link, &in.settings)
}

// mergePartialBatch writes a batch whose links inherit omitted fields from the stored links.
//
// Most links in most files are new, so it first writes all links on the condition that they do not
// exist. Links that fail the condition are looked up and written again, conditional on the stored
// revision, until there is no conflict. Once more than half of a batch turns out to exist, later
// batches start with the lookup.
//
// If several lines have the same key, only the last is written, because they would otherwise
// conflict with each other.
func (in *Importer) mergePartialBatch(ctx context.Context, b *batch) (finish func() error) {
	total := raftstore.BatchResult{Outcomes: make([]raftstore.Outcome, len(b.links))}
	linkErrs := map[int]error{}
	last := make(map[link.Key]int, len(b.links))
	for i, l := range b.links {
		last[l.Key()] = i
		l.Revision = 0 // a revision in the file is not a precondition
	}
	pending := slices.Sorted(maps.Values(last))
	done := func(err error) func() error {
		for i, l := range b.links {
			winner := last[l.Key()]
			total.Outcomes[i] = total.Outcomes[winner]
			if linkErrs[winner] != nil {
				linkErrs[i] = linkErrs[winner]
			}
		}
		return func() error { return in.finishMerge(b, total, linkErrs, err) }
	}
	write := in.cfg.Store.MergeBatch
	for lookup := in.mostlyUpdates; len(pending) > 0; lookup = true {
		links := make([]*link.Link, 0, len(pending))
		var indexes []int
		for _, i := range pending {
			if lookup {
				if err := in.validateInherited(&linkfile.Item{Link: b.links[i], KeepStored: b.items[i].KeepStored}); err != nil {
					total.Outcomes[i], linkErrs[i] = raftstore.OutcomeRefused, err
					continue
				}
			}
			links, indexes = append(links, b.links[i]), append(indexes, i)
		}
		res, err := write(ctx, links, in.settingsRevision)
		// A cluster member runs an older version that lacks conditional batches, so write
		// unconditionally.
		if errors.Is(err, raftstore.ErrUpgrade) {
			write, pending = in.cfg.Store.PutBatch, indexes
			continue
		}
		total.Index = max(total.Index, res.Index)
		pending = pending[:0]
		for n, o := range res.Outcomes {
			total.Outcomes[indexes[n]] = o
			if o == raftstore.OutcomeStale {
				pending = append(pending, indexes[n])
			}
		}
		if err != nil {
			return done(err)
		}
		if !lookup {
			in.mostlyUpdates = len(pending) > len(last)/2
		}
	}
	return done(nil)
}
