package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"turnout/admin/importer"
	"turnout/admin/linkfile"
	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/nginx"
	"turnout/api"
	"turnout/internal/advice"
)

// importLinks imports the file of links in the request body and responds with the counts.
func (s *Server) importLinks(w *response, r *request) error {
	o, err := r.importOptions(s.opts.Now())
	if err != nil {
		return err
	}
	if err := r.checkEncoding(); err != nil {
		return err
	}
	if err := s.checkMemory(o, r.ContentLength); err != nil {
		return err
	}
	release, err := s.acquireImportSlot(r.Context())
	if err != nil {
		return err
	}
	defer release()
	in, err := importer.New(r.Context(), s.importConfig(r), o)
	if err != nil {
		return err
	}
	res, err := in.Run(&uploadBody{body: r.Body, rc: http.NewResponseController(w)}, r.ContentLength)
	attrs := []any{"by", r.caller.id, "format", o.Format, "replace", o.Replace, "dry_run", o.DryRun,
		"created", res.Created, "updated", res.Updated, "unchanged", res.Unchanged, "deleted", res.Deleted,
		"rejected", res.Rejected, "warned", res.Warned, "skipped", res.Skipped}
	if err != nil {
		attrs = append(attrs, "error", err)
	}
	s.opts.Logger.Info("import", attrs...)
	w.raiseIndex(res.Index)
	if !o.DryRun {
		// Wait even if the import failed, because it may have written some links.
		s.awaitLeases(r)
	}
	if err != nil {
		return importProblem(err, res, o.DryRun)
	}
	if o.Strict && res.Rejected > 0 {
		return rejectedLinesProblem(res, o.DryRun)
	}
	return w.json(http.StatusOK, res)
}

// checkMemory rejects a replacing import that is likely to exceed the node's memory limit. Both the
// old and the new links are in memory until the commit, and the new links need about as many bytes
// as their file.
func (s *Server) checkMemory(o importer.Options, length int64) error {
	spare := s.opts.SpareMemory()
	if !o.Replace || o.DryRun || length <= spare {
		return nil
	}
	return api.NewProblem(api.KindNoSpace, "the replacement needs about %d MiB of memory in addition to the current links, but the memory limit of this node leaves %d MiB: "+
		"raise the limit, or replace the links of one domain or prefix at a time", length>>20+1, spare>>20)
}

// importConfig returns the configuration for running an import on this node on behalf of r's
// caller.
func (s *Server) importConfig(r *request) importer.Config {
	return importer.Config{
		Store: s.opts.Store, BeginReplacement: s.opts.Replace, WriteTimeout: writeTimeout, Logger: s.opts.Logger,
		OpenSpool: func(size int64) (importer.Spool, error) { return s.spools.openBody(size) },
		CheckDisk: s.spools.checkSpace, SpareMemory: s.opts.SpareMemory,
		Author: s.author(r), Binding: r.caller.binding, AuthorizeSettings: r.authorizeSettings, Partners: s.opts.Partners.Partners(),
	}
}

// authorizeSettings returns an error unless the client may change the settings of a domain.
func (r *request) authorizeSettings(domain string) error {
	if r.caller.hasAnyScope(adminOnly) {
		return nil
	}
	p := api.NewProblem(api.KindForbidden, "the file's links need different settings for the domain %q; to change them, you need a token with the scope %s", domain, api.ScopeAdmin)
	p.Advice = &advice.Advice{Summary: fmt.Sprintf("the file's links need different settings for the domain %q, so an admin has to import it", domain)}
	p.Scopes = toStrings(adminOnly)
	return p
}

// importSlotTimeout is how long an import waits for the previous import to finish. The wait helps a
// client that retries after a broken connection, before the node has cleaned up the first attempt.
const importSlotTimeout = 2 * time.Second

// acquireImportSlot reserves the node's single slot for an import or restore. It returns a busy
// problem if the slot does not become free within importSlotTimeout.
func (s *Server) acquireImportSlot(ctx context.Context) (release func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(time.Duration(s.importWait.Load()), importSlotTimeout))
	defer cancel()
	select {
	case s.importSlot <- struct{}{}:
		return func() { <-s.importSlot }, nil
	case <-ctx.Done():
		return nil, api.NewProblem(api.KindBusy, "this node runs one import at a time").Retry(5 * time.Second)
	}
}

// importProblem converts the error that ended an import to a problem. The problem also reports the
// changes that the import had already made.
func importProblem(err error, res *api.ImportResult, dryRun bool) error {
	outcome := "nothing was changed"
	if !dryRun && (res.Created+res.Updated+res.Unchanged > 0 || len(res.Settings) > 0) {
		outcome = "the changes counted here were made, later ones weren't"
	}
	var format *entry.FormatError
	var option *linkfile.OptionError
	var p *api.Problem
	switch {
	case errors.As(err, &format):
		p = api.NewProblem(api.KindBadFile, "%s; %s", err, outcome)
		p.Line = format.Line
		p.Header = format.Header
		p.Advice = format.Advice()
	case errors.Is(err, nginx.ErrUsageMismatch):
		p = api.NewProblem(api.KindRejectedLines, "%s; %s", err, outcome)
		p.Advice = cmp.Or(advice.Of(err), &advice.Advice{Summary: err.Error()})
	case errors.As(err, &option):
		// With format=auto, the options can be checked only after the format has been detected.
		p = badOption(option, "")
	case isBodyError(err):
		p = api.NewProblem(api.KindIncompleteBody, "%s; %s", err, outcome)
	default:
		if p = toProblem(err); p.HasKind(api.KindNoSpace) {
			p.Detail += "; " + outcome
		}
	}
	p.Import = res
	return p
}

// rejectedLinesProblem returns the problem for a strict import that rejected lines.
func rejectedLinesProblem(res *api.ImportResult, dryRun bool) error {
	p := api.NewProblem(api.KindRejectedLines, "lines rejected: %d", res.Rejected)
	if res.Created+res.Updated+res.Unchanged > 0 && !dryRun {
		// The file passed validation, but another client filled the domain with regex links before
		// the import was written.
		p = api.NewProblem(api.KindTooManyRegexes, "%d links weren't written, because their domain is full", res.Rejected)
	}
	p.Line = res.Errors[0].Line
	p.Import = res
	return p
}

// uploadIdleTimeout limits each read of a streamed request body. It is short because a stalled
// import or restore blocks all others.
const uploadIdleTimeout = 20 * time.Second

// An uploadBody reads a request body of any length. It applies uploadIdleTimeout to each read
// instead of limiting the whole transfer.
type uploadBody struct {
	body io.Reader
	rc   *http.ResponseController
}

// A bodyError is a failure to read the request body, caused by the client or the network.
type bodyError struct{ err error }

func (e *bodyError) Error() string { return fmt.Sprintf("the body was truncated: %v", e.err) }
func (e *bodyError) Unwrap() error { return e.err }

func isBodyError(err error) bool {
	var b *bodyError
	return errors.As(err, &b)
}

func (u *uploadBody) Read(b []byte) (int, error) {
	_ = u.rc.SetReadDeadline(time.Now().Add(uploadIdleTimeout)) // if this fails, so does the read
	n, err := u.body.Read(b)
	switch {
	case errors.Is(err, io.EOF):
		// Clear the deadline. Further reads by net/http only detect a disconnected client.
		_ = u.rc.SetReadDeadline(time.Time{}) // fails only if the client has disconnected
	case err != nil:
		err = &bodyError{err}
	}
	return n, err
}
