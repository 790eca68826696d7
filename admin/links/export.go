package links

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"turnout/admin/linkfile"
	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// exportParams are the query parameters of GET /v1/export.
var exportParams = []string{
	"format", "domain", "prefix", "tag", "text", "status", "query", "source", "type", "key_prefix", "value", "slug_from", "case",
	"drop_labels", "drop_revisions", "skip", "at",
}

// An exporter writes the links selected by one request to a file.
type exporter struct {
	format linkfile.Format
	file   linkfile.Options
	skip   bool // omit links that the format cannot represent, instead of failing
	store  Store
	// at is the time of the state to export. If it is zero, the current state is exported.
	at      time.Time
	binding *raftstore.LinkBinding
	tag     string // if not empty, export only links with this tag
	text    string // if not empty, export only links that contain this text

	out     *linkfile.Writer
	domains []string // domains of the links written so far
	// skipped lists the omitted links and settings, up to api.MaxListed of them.
	skipped    []api.LinkName
	numSkipped int // total number of omitted links and settings
}

func (a *API) newExporter(r *route.Request) (*exporter, error) {
	e := &exporter{store: a.Store, binding: r.Caller.Binding, tag: r.Query.Get("tag"), text: r.Query.Get("text")}
	var err error
	if e.format, err = formatParam(r, "ndjson"); err != nil {
		return nil, err
	}
	if e.format.Foreign() && !e.binding.Empty() { // these formats also reveal the domain's settings
		return nil, api.NewProblem(api.KindForbidden, "a token that is bound to tags, domains or a partner exports csv, xlsx or ndjson").At("format", e.format.String())
	}
	if e.file, err = parseFileOptions(r); err != nil {
		return nil, err
	}
	if e.file.DropLabels, err = r.Bool("drop_labels"); err != nil {
		return nil, err
	}
	if e.file.DropRevisions, err = r.Bool("drop_revisions"); err != nil {
		return nil, err
	}
	if e.skip, err = r.Bool("skip"); err != nil {
		return nil, err
	}
	for _, name := range []string{"status", "skip"} {
		if r.Query.Has(name) && !e.format.Foreign() && !(name == "skip" && e.format == linkfile.XLSX) {
			return nil, api.NewProblem(api.KindBadParameter, "%s: has no effect with format %v, which holds every link", name, e.format).At(name, r.Query.Get(name))
		}
	}
	if e.at, err = a.parseAt(r); err != nil {
		return nil, err
	}
	return e, checkOptions(r, e.format, e.file)
}

// exportLinks writes the links to a temporary file and then sends the file. This keeps the store's
// read transaction short even if the client is slow, which matters because long reads slow down
// writes. It also reveals errors before the response starts. If the disk is full or read-only,
// exportLinks reads the store twice instead: once to check for errors, and once to send the links.
func (a *API) exportLinks(w *route.Response, r *route.Request) error {
	e, err := a.newExporter(r)
	if err != nil {
		return err
	}
	release, err := a.Router.AcquireExportSlot()
	if err != nil {
		return err
	}
	defer release()
	var attempt exporter
	export := func(to io.Writer) (uint64, error) {
		attempt = *e
		return attempt.run(r.Context(), to)
	}
	f, index, err := a.Router.Spools.Fill(export)
	direct := route.IsUnwritable(err)
	if direct {
		index, err = export(io.Discard)
	}
	if err != nil {
		return err
	}
	if f != nil {
		defer f.Close()
	}
	e.numSkipped, e.skipped = attempt.numSkipped, attempt.skipped
	w.RaiseIndex(index)
	if e.numSkipped > 0 && !e.skip {
		return e.cannotHoldProblem()
	}
	if e.format.Foreign() {
		w.Header().Set("Turnout-Skipped", strconv.Itoa(e.numSkipped))
	}
	name, contentType := "links."+e.format.String(), e.format.ContentType()
	if direct {
		_, err = export(w.Attachment(name, contentType))
		return err
	}
	return w.File(f, name, contentType)
}

// run writes the file and returns the Raft index of the exported state.
func (e *exporter) run(ctx context.Context, to io.Writer) (index uint64, err error) {
	if e.out, err = e.createFile(to); err != nil {
		return 0, err
	}
	q := raftstore.ExportQuery{Domain: e.file.Domain, Prefix: e.file.Prefix}
	if index, err = e.store.ExportAt(ctx, q, e.at, e.write); err != nil {
		return 0, err
	}
	e.checkSettings()
	return index, e.out.Close()
}

// write adds l to the file if l matches the filters. If the format cannot represent l, write
// records the link as skipped.
func (e *exporter) write(l *link.Link) error {
	if l = e.binding.Filter(l); l == nil || !l.MatchesSearch(e.tag, e.text) {
		return nil
	}
	err := e.out.Write(l)
	var hold *linkfile.HoldError
	if errors.As(err, &hold) {
		name := api.NameOf(hold.Key)
		name.Error = hold.Problem
		e.recordSkipped(name)
		return nil
	}
	if n := len(e.domains); err == nil && (n == 0 || e.domains[n-1] != l.Domain) { // links are sorted by domain
		e.domains = append(e.domains, l.Domain)
	}
	return err
}

func (e *exporter) recordSkipped(name api.LinkName) {
	e.numSkipped++
	if len(e.skipped) < api.MaxListed {
		e.skipped = append(e.skipped, name)
	}
}

// cannotHoldProblem returns a problem that lists the omitted links and settings.
func (e *exporter) cannotHoldProblem() error {
	p := api.NewProblem(api.KindCannotHold, "%v cannot hold %d of them; skip=true leaves them out", e.format, e.numSkipped)
	p.Links, p.Total = e.skipped, e.numSkipped
	return p
}

// createFile returns a writer for the export. An unfiltered nginx map also includes the domain's
// default target, if the map can represent that target.
func (e *exporter) createFile(to io.Writer) (*linkfile.Writer, error) {
	if e.format != linkfile.NginxMap || e.isFiltered() {
		return linkfile.Create(e.format, to, e.file)
	}
	domain := e.fileDomain()
	withDefault := e.file
	target, status := e.defaultTarget(domain)
	withDefault.DefaultTarget = target
	if target == nil {
		return linkfile.Create(e.format, to, e.file)
	}
	err := checkDefaultTarget(withDefault, status)
	if err == nil {
		return linkfile.Create(e.format, to, withDefault)
	}
	e.recordSkipped(api.LinkName{Domain: domain, Error: err.Error()})
	return linkfile.Create(e.format, to, e.file)
}

// isFiltered reports whether only some of a domain's links are exported. A filtered export has no
// default target.
func (e *exporter) isFiltered() bool { return e.file.Prefix != "" || e.tag != "" || e.text != "" }

// defaultTarget returns the redirect for paths of domain that match no link. The target is nil if
// there is none.
func (e *exporter) defaultTarget(domain string) (target *string, status int) {
	cluster, _ := e.store.SettingsWithRevision()
	own, _, _ := e.store.DomainWithRevision(domain)
	target, status = own.DefaultTarget, cluster.DefaultStatus
	if own.DefaultStatus != nil {
		status = *own.DefaultStatus
	}
	if target == nil && domain == link.AnyDomain {
		target, status = cluster.DefaultTarget, cluster.DefaultStatus
	}
	return target, status
}

// checkDefaultTarget returns an error if an nginx map cannot represent o.DefaultTarget with the
// given status.
func checkDefaultTarget(o linkfile.Options, status int) error {
	if want := cmp.Or(o.Status, 302); status != want {
		return fmt.Errorf("default_status is %d but the map is for links with status %d", status, want)
	}
	out, err := linkfile.Create(linkfile.NginxMap, io.Discard, o)
	if err == nil {
		err = out.Close()
	}
	return err
}

// fileDomain returns the domain that the exported links belong to, for formats that cannot specify
// a domain.
func (e *exporter) fileDomain() string { return cmp.Or(e.file.Domain, link.AnyDomain) }

// checkSettings records any settings of the exported domains that would be lost in another system's
// format. Settings that were never changed from their defaults are not reported.
func (e *exporter) checkSettings() {
	if !e.format.Foreign() {
		return
	}
	cluster, _ := e.store.SettingsWithRevision()
	defaults, need := link.DefaultSettings(), e.out.Needs()
	for _, domain := range e.domains {
		own, _, _ := e.store.DomainWithRevision(domain)
		if actual := explicitSetting(own.Case, &cluster.Case, &defaults.Case); actual != nil && *actual != *need.Case {
			e.recordLostSetting(domain, "case", actual, need.Case, linkfile.WorkersKV, linkfile.HAProxyMap)
		}
		if actual := explicitSetting(own.SlugFrom, &cluster.SlugFrom, &defaults.SlugFrom); actual != nil && *actual != *need.SlugFrom {
			e.recordLostSetting(domain, "slug_from", actual, need.SlugFrom, linkfile.WorkersKV)
		}
		target, _ := e.defaultTarget(domain)
		if held := e.format == linkfile.NginxMap && domain == e.fileDomain(); target != nil && !e.isFiltered() && !held {
			e.recordSkipped(api.LinkName{Domain: domain, Error: fmt.Sprintf("its default_target is %s, which the file can't hold", api.Clip(*target))})
		}
	}
}

// explicitSetting returns the domain's own value if it has one, or else the cluster's value if it
// differs from the default. Otherwise it returns nil.
func explicitSetting[T comparable](own, cluster, defaultValue *T) *T {
	if own == nil && *cluster != *defaultValue {
		return cluster
	}
	return own
}

// recordLostSetting records that the system that reads the file would assume a different value for
// a setting. If the export's format is listed in formats, the message also suggests a parameter
// that preserves the setting.
func (e *exporter) recordLostSetting(domain, setting string, actual, assumed fmt.Stringer, formats ...linkfile.Format) {
	text := fmt.Sprintf("its %s is %s, but the file would be used with %s", setting, actual, assumed)
	if slices.Contains(formats, e.format) {
		text += fmt.Sprintf("; export with %s=%s", setting, actual)
	}
	e.recordSkipped(api.LinkName{Domain: domain, Error: text})
}
