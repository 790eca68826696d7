// Package importer imports files of links into the replicated store.
//
// An [Importer] reads a file with package linkfile, validates each entry and writes the links in
// batches. It writes one batch while reading the next, and its own memory use is bounded for a file
// of any size. There are three modes:
//
//   - A merge creates and updates links as they are read, and skips invalid lines.
//   - A strict merge first validates the whole file while copying it to a temporary file, and
//     applies it only if every line is valid.
//   - A replacement stages the links in the store and then atomically swaps them for the existing
//     links of a scope. It is always strict.
//
// Each mode has a dry run, which reports the changes without making them. All modes reject links
// that redirect to themselves; see loop.go.
//
// Some formats, such as web server configurations, imply domain settings like case folding or a
// default target. The importer applies these along with the links, and warns if they would make
// existing links unreachable.
package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"regexp"
	"strconv"
	"strings"
	"time"

	"turnout/admin/linkfile"
	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/nginx"
	"turnout/admin/links/linkowner"
	"turnout/api"
	"turnout/internal/advice"
	"turnout/internal/background"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/raftstore/state/history"
	"turnout/sales/state/partners"
)

// Store is the subset of [raftstore.Store] that an import uses.
type Store interface {
	linkowner.Finder
	AppliedIndex() uint64
	BeginChange(ctx context.Context) (change uint64, err error)

	Get(k link.Key) (*link.Link, error)
	List(q raftstore.ListQuery) (raftstore.ListPage, error)
	Export(ctx context.Context, q raftstore.ExportQuery, fn func(*link.Link) error) (uint64, error)
	Validate(l *link.Link, settings *link.Settings) error
	Delete(ctx context.Context, k link.Key, p raftstore.Precondition) (uint64, error)
	PutBatch(ctx context.Context, links []*link.Link, validated uint64) (raftstore.BatchResult, error)
	MergeBatch(ctx context.Context, links []*link.Link, validated uint64) (raftstore.BatchResult, error)

	SettingsWithRevision() (link.Settings, uint64)
	PutSettings(ctx context.Context, v link.Settings, p raftstore.Precondition) (uint64, error)
	DomainWithRevision(host string) (link.DomainSettings, uint64, bool)
	PutDomain(ctx context.Context, host string, d link.DomainSettings, p raftstore.Precondition) (created bool, index uint64, err error)
}

// A Spool is a temporary file that is deleted when it is closed.
type Spool interface {
	entry.Spool
	io.ReadSeeker
}

// Config connects an Importer to the node and identifies the client. All fields except Binding and
// Partners are required.
type Config struct {
	Store            Store
	BeginReplacement func(context.Context, raftstore.ReplaceOptions) (Replacement, error)
	// WriteTimeout limits the time for Store.BeginChange and for each write of settings.
	WriteTimeout time.Duration
	Logger       *slog.Logger

	// OpenSpool creates a temporary file for size bytes. The size is -1 if it is unknown.
	OpenSpool   func(size int64) (Spool, error)
	CheckDisk   func(size uint64) error // returns an error unless size bytes are free
	SpareMemory func() int64            // returns the bytes of memory still available for links

	Partners map[string]partners.Entry // the result says which existing links they gain

	Author history.Author // recorded in the history of changes
	// Binding restricts the links that the client may see. If it is nil, the client may see all
	// links.
	Binding *raftstore.LinkBinding
	// AuthorizeSettings returns an error if the client may not change the domain's settings.
	AuthorizeSettings func(domain string) error
}

// Options specifies how a file is read and applied.
type Options struct {
	Format linkfile.Format
	File   linkfile.Options
	DryRun bool // report the changes without making them
	// Strict treats parser warnings as errors, and applies nothing if any line is rejected.
	Strict bool

	// Replace deletes the links in Scope that are not in the file. It requires Strict. The fields
	// that follow apply only if Replace is set.
	Replace        bool
	Scope          raftstore.Scope
	AllowEmpty     bool // accept a file without links
	OverwriteNewer bool // overwrite links that were written after the import began
}

// An Importer imports one file. It is not safe for concurrent use.
type Importer struct {
	cfg              Config
	opts             Options
	ctx              context.Context
	settings         link.Settings // cluster settings at the start of the import
	settingsRevision uint64

	// These functions depend on the import mode. handleLink is called for each valid link.
	handleLink  func(linkfile.Item) error
	beforeBatch func() error // runs before each batch is written; may be nil
	writeBatch  batchWriter

	format        linkfile.Format // detected format of the file
	usageErr      error           // first rejection that wraps nginx.ErrUsageMismatch
	tally         tally           // links of the file, and their outcomes in a merge
	duplicateRows api.Notice      // notice about identical rows
	// required holds the domain settings that the links need but that have not been applied yet.
	required requirements
	regexes  regexSet // regex links of the file
	// shadowing holds the imported links that will be checked for conflicts with another domain's
	// links.
	shadowing   shadowCandidates
	suspects    []*suspect      // items that may redirect to themselves
	patterns    []linkfile.Item // items that another link may hide
	respellings respellings
	unserved    linkfile.Item // first link on a domain that the cluster may not serve
	batch       batch         // batch being filled
	batchLimit  int           // size in bytes at which the batch is flushed
	spare       batch         // written batch whose slices can be reused
	// finishBatch waits for the batch that is being written. It is nil if no write is in progress.
	finishBatch func() error
	result      api.ImportResult
	given       *linkowner.Tally

	// mostlyUpdates records that most links in an earlier batch already existed. See
	// mergePartialBatch.
	mostlyUpdates bool

	change uint64 // ID of the import in the history; 0 if it is not recorded

	// pendingSettings holds each domain's settings until a valid link is read for that domain.
	pendingSettings map[string]linkfile.Item
	regexCapacity   map[string]int // number of regex links that each domain can still accept

	expressions map[string][]*regexp.Regexp  // results of storedExpressions, by domain
	spellings   map[string]map[string]string // results of storedSpellings, by domain
}

// New prepares an import, which is canceled when ctx is done. For a merge, New starts a change in
// the history so that the whole import can be undone at once, and fails if the store cannot record
// it. A replacement is a single change already.
func New(ctx context.Context, cfg Config, opts Options) (_ *Importer, err error) {
	in := &Importer{cfg: cfg, opts: opts, pendingSettings: map[string]linkfile.Item{}, regexCapacity: map[string]int{}, given: linkowner.NewTally(cfg.Partners)}
	// Two batches are in memory at a time, along with the copies made while applying them.
	in.batchLimit = int(min(maxBatchBytes, max(maxBatchBytes/32, cfg.SpareMemory()/8)))
	in.settings, in.settingsRevision = cfg.Store.SettingsWithRevision()
	in.result = api.ImportResult{
		Format: opts.Format.String(),
		Errors: []api.LineError{}, Warnings: []api.LineError{}, Notices: []api.Notice{}, Settings: []api.SettingsChange{},
		Index: cfg.Store.AppliedIndex(),
	}
	author := cfg.Author
	author.How = history.Import
	if !opts.DryRun && !opts.Replace {
		ctx, cancel := context.WithTimeout(raftstore.WithAuthor(ctx, author), cfg.WriteTimeout)
		defer cancel()
		if author.ChangeID, err = cfg.Store.BeginChange(ctx); err != nil {
			return nil, err
		}
	}
	in.ctx, in.change = raftstore.WithAuthor(ctx, author), author.ChangeID
	return in, nil
}

// Run imports file. The size is in bytes, or -1 if it is unknown. The import runs at background
// priority so that it does not slow down redirects. Run must be called only once.
//
// The result is never nil. After an error, it counts the changes made up to that point. Invalid
// lines are listed in the result and do not normally cause an error, even in a strict import.
func (in *Importer) Run(file io.Reader, size int64) (_ *api.ImportResult, err error) {
	background.Run(func() {
		switch {
		case in.opts.Replace:
			err = in.runReplace(file)
		case in.opts.Strict && !in.opts.DryRun:
			err = in.runStrictMerge(file, size)
		default:
			err = in.runMerge(file)
		}
	})
	in.noticeGivenLinks()
	if r := &in.result; in.change != 0 && r.Created+r.Updated+r.Deleted+len(r.Settings) > 0 {
		r.Change = strconv.FormatUint(in.change, 10)
	}
	return &in.result, err
}

// processFile reads file to the end, passes its links to in.handleLink and waits until the last
// batch is written.
func (in *Importer) processFile(file io.Reader) error {
	in.opts.File.Spool = func() (entry.Spool, error) { return in.cfg.OpenSpool(-1) }
	in.opts.File.Validate = func(l *link.Link) error { return in.cfg.Store.Validate(l, &in.settings) }
	in.opts.File.Stored = in.findStored
	in.opts.File.Serves = in.serves
	r, err := linkfile.Open(in.opts.Format, file, in.opts.File)
	if err != nil {
		return err
	}
	defer r.Close() // does not close file
	if err = in.readItems(r); err == nil {
		err = in.flush()
	}
	// The batch in flight must be counted even if reading failed. Its error takes precedence,
	// because it may mean that the outcome of the write is unknown.
	err = cmp.Or(in.awaitBatch(), err)
	in.collectNotices(r)
	if it := in.unserved; it.Link != nil {
		in.addNotice(it, "the cluster doesn't know the domain %s; its links work only if that name leads to the cluster", it.Link.Domain)
	}
	if err == nil {
		err = in.noticeShadowedLinks()
	}
	return err
}

// collectNotices copies the reader's format, columns and notices to the result. It replaces any earlier
// notices, because a strict merge reads the file twice.
func (in *Importer) collectNotices(r *linkfile.Reader) {
	in.result.Format = r.Format().String()
	in.result.TableColumns = api.TableColumns{}
	for _, c := range r.Columns() {
		in.result.AddColumn(c.Name, c.Field)
	}
	in.result.Notices = []api.Notice{}
	for _, n := range r.Notices() {
		in.result.Notices = append(in.result.Notices, api.Notice{Line: n.Line, Slug: api.Clip(n.Slug), Notice: n.Text, Times: n.Times, Advice: n.Advice})
	}
	for _, n := range []api.Notice{in.duplicateRows, in.respellings.notice} {
		if n.Times > 0 {
			in.result.Notices = append(in.result.Notices, n)
		}
	}
}

// readItems processes every item of r. It fails on read and write errors, and if the file is an
// nginx configuration that uses its map differently than the options specify. In a strict import,
// that mismatch is just a rejected line.
func (in *Importer) readItems(r *linkfile.Reader) error {
	for {
		it, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		in.format = r.Format()
		if err := in.processItem(it); err != nil {
			return err
		}
	}
	if err := in.resolveSuspects(); err != nil {
		return err
	}
	if err := in.resolvePatterns(); err != nil {
		return err
	}
	in.result.Skipped = r.Skipped()
	if domain, none := r.NoDefault(); none && in.opts.Replace {
		in.required.get(domain).noDefault = true
	}
	if in.usageErr != nil && !in.opts.Strict {
		return in.usageErr
	}
	return nil
}

// processItem validates a link or settings item. It rejects an invalid item, holds back an item
// that may be hidden or redirect to itself, and accepts all others.
func (in *Importer) processItem(it linkfile.Item) error {
	if it.Err == nil {
		it.Err = in.validate(&it)
	}
	if it.Err == nil && it.HasQueries && it.Link.RulesOnly() {
		it.Err = in.checkOtherVisitors(it.Link)
	}
	if it.Err != nil {
		in.reject(it, it.Err)
		return nil
	}
	if it.Pattern != "" {
		in.holdPattern(it)
		return nil
	}
	if s := in.findSuspect(it); s != nil {
		in.holdSuspect(s)
		return nil
	}
	return in.acceptItem(it)
}

// acceptItem passes a valid item to in.handleLink or deferSettings.
func (in *Importer) acceptItem(it linkfile.Item) error {
	switch {
	case it.Settings != nil:
		return in.deferSettings(it)
	case it.Warning != nil:
		in.warn(it, it.Warning)
	}
	if warning := it.Link.Warning(); warning != nil {
		// The target may be intentional, so this is only a warning, even in a strict import.
		in.warn(it, warning)
	}
	if settings, ok := in.pendingSettings[it.Link.Domain]; ok {
		delete(in.pendingSettings, it.Link.Domain)
		if err := in.requireSettings(settings); err != nil {
			return err
		}
	}
	if err := in.countGivenLink(it); err != nil {
		return err
	}
	if in.opts.DryRun && len(in.result.Sample) < api.SampleSize {
		in.result.Sample = append(in.result.Sample, entry.Describe(it.Link))
	}
	in.shadowing.add(it)
	in.checkServed(it)
	return in.handleLink(it)
}

// validate checks an item that was parsed successfully, and returns an error if it must be
// rejected.
func (in *Importer) validate(it *linkfile.Item) error {
	switch {
	case in.opts.Strict && it.Warning != nil:
		return it.Warning
	case it.Settings != nil:
		return it.Settings.Validate(&in.settings)
	case !in.opts.Scope.Contains(it.Link.Key()):
		return fmt.Errorf("the link is outside the scope of the replacement: %s", in.opts.Scope)
	}
	err := in.cfg.Store.Validate(it.Link, &in.settings)
	if err != nil && it.KeepStored != nil {
		err = in.validateInherited(it)
	}
	return err
}

func (in *Importer) reject(it linkfile.Item, err error) {
	if in.usageErr == nil && errors.Is(err, nginx.ErrUsageMismatch) {
		in.usageErr = fmt.Errorf("%w: %w", nginx.ErrUsageMismatch, err)
	}
	in.result.Rejected++
	in.result.Errors = appendLineError(in.result.Errors, it, err)
	for _, other := range it.Merged {
		in.reject(other, fmt.Errorf("it is part of the link of line %d, which was rejected", it.Line))
	}
}

func (in *Importer) warn(it linkfile.Item, err error) {
	in.result.Warned++
	in.result.Warnings = appendLineError(in.result.Warnings, it, err)
}

// appendLineError appends err and the position of an item to list, unless the list already has
// api.MaxListed entries.
func appendLineError(list []api.LineError, it linkfile.Item, err error) []api.LineError {
	if len(list) == api.MaxListed {
		return list
	}
	text := strings.ReplaceAll(err.Error(), "\n", "; ") // errors.Join separates errors with newlines
	return append(list, api.LineError{File: it.File, Line: it.Line, Slug: api.Clip(it.Slug), Error: text, Advice: advice.Of(err)})
}
