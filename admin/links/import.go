package links

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"turnout/admin/linkfile"
	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/nginx"
	"turnout/admin/links/importer"
	"turnout/admin/route"
	"turnout/api"
	"turnout/internal/advice"
)

// importLinks imports the file of links in the request body and responds with the counts.
func (a *API) importLinks(w *route.Response, r *route.Request) error {
	o, err := parseImportOptions(r, a.Router.Now())
	if err != nil {
		return err
	}
	if err := r.CheckEncoding(); err != nil {
		return err
	}
	if err := a.checkMemory(o, r.ContentLength); err != nil {
		return err
	}
	release, err := a.Router.AcquireImportSlot(r.Context())
	if err != nil {
		return err
	}
	defer release()
	in, err := importer.New(r.Context(), a.importConfig(r), o)
	if err != nil {
		return err
	}
	res, err := in.Run(r.StreamBody(w), r.ContentLength)
	attrs := []any{"by", r.Caller.ID, "format", o.Format, "replace", o.Replace, "dry_run", o.DryRun,
		"created", res.Created, "updated", res.Updated, "unchanged", res.Unchanged, "deleted", res.Deleted,
		"rejected", res.Rejected, "warned", res.Warned, "skipped", res.Skipped}
	if err != nil {
		attrs = append(attrs, "error", err)
	}
	a.Router.Logger.Info("import", attrs...)
	w.RaiseIndex(res.Index)
	if !o.DryRun {
		// Wait even if the import failed, because it may have written some links.
		a.Router.AwaitLeases(r)
	}
	if err != nil {
		return importProblem(err, res, o.DryRun)
	}
	if o.Strict && res.Rejected > 0 {
		return rejectedLinesProblem(res, o.DryRun)
	}
	return w.JSON(http.StatusOK, res)
}

// checkMemory rejects a replacing import that is likely to exceed the node's memory limit. Both the
// old and the new links are in memory until the commit, and the new links need about as many bytes
// as their file.
func (a *API) checkMemory(o importer.Options, length int64) error {
	spare := a.Node.SpareMemory()
	if !o.Replace || o.DryRun || length <= spare {
		return nil
	}
	return api.NewProblem(api.KindNoSpace, "the replacement needs about %d MiB of memory in addition to the current links, but the memory limit of this node leaves %d MiB: "+
		"raise the limit, or replace the links of one domain or prefix at a time", length>>20+1, spare>>20)
}

// importConfig returns the configuration for running an import on this node on behalf of r's
// caller.
func (a *API) importConfig(r *route.Request) importer.Config {
	return importer.Config{
		Store: a.Store, BeginReplacement: a.Node.Replace, WriteTimeout: route.WriteTimeout, Logger: a.Router.Logger,
		OpenSpool: func(size int64) (importer.Spool, error) { return a.Router.Spools.OpenBody(size) },
		CheckDisk: a.Router.Spools.CheckSpace, SpareMemory: a.Node.SpareMemory,
		AuthorizeSettings: func(domain string) error { return authorizeSettings(r, domain) },
		Author:            a.Router.Author(r), Binding: r.Caller.Binding, Partners: a.Partners.Partners(),
	}
}

// authorizeSettings returns an error unless the client may change the settings of a domain.
func authorizeSettings(r *route.Request, domain string) error {
	if r.Caller.Meets(route.Admin) {
		return nil
	}
	p := api.NewProblem(api.KindForbidden, "the file's links need different settings for the domain %q; to change them, you need a token with the scope %s", domain, api.ScopeAdmin)
	p.Advice = &advice.Advice{Summary: fmt.Sprintf("the file's links need different settings for the domain %q, so an admin has to import it", domain)}
	p.Scopes = route.ToStrings(route.Admin.Scopes)
	return p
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
		p = api.NewProblem(api.KindBadFile, "%s; %s", err, outcome).SetFormatError(format)
	case errors.Is(err, nginx.ErrUsageMismatch):
		p = api.NewProblem(api.KindRejectedLines, "%s; %s", err, outcome)
		p.Advice = cmp.Or(advice.Of(err), &advice.Advice{Summary: err.Error()})
	case errors.As(err, &option):
		// With format=auto, the options can be checked only after the format has been detected.
		p = badOption(option, "")
	case route.IsBodyError(err):
		p = api.NewProblem(api.KindIncompleteBody, "%s; %s", err, outcome)
	default:
		if p = route.ToProblem(err); p.HasKind(api.KindNoSpace) {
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
