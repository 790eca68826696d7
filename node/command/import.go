package command

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"turnout/admin/linkfile"
	"turnout/admin/linkfile/nginx"
	"turnout/api"
	"turnout/node/command/client"
	"turnout/node/usage"
)

func importCommand() *cobra.Command {
	var o client.Options
	var root includeRoot
	var failOnDrift bool
	params := pflag.NewFlagSet("import", pflag.ContinueOnError)
	cmd := &cobra.Command{
		Use:   "import FILE",
		Short: "Import links from a file, or - for standard input",
		Long: `Import links from a file, or - for standard input. The command detects the format from the file's name and content, and
asks for --format if several fit. turnout formats explains each one.

A merge imports the valid lines and lists the others. With --strict, a single invalid line means that nothing is imported.
It deletes nothing. Existing links keep whatever the file can't express, such as tags in an nginx map or a field that a
table has no column for. If you set a --format other than xlsx, such fields are reset to their defaults; --absent
overrides this.

With --mode replace, the links in scope will exactly match the file, for all visitors at the same moment. If the file is
truncated, or has one invalid line, nothing changes. The scope is all links, or those of --domain and --prefix. A prefix
alone covers every domain; --domain '*' leaves out hosts that have their own links.

Settings that the links need, such as case sensitivity or the default target, are changed too, for their domain only, and
printed. If that would make other links of the domain unreachable, you get a warning: import into a separate --domain
instead.

A dry run prints each field that would change to standard error. With --exit-code, it also lists the links, and exits with
status 3 if the import would change anything.

Files that an nginx configuration includes are read on this machine, and only below --root. The exit status is 1 if a line
was rejected.`,
		Args: client.OneFile,
		RunE: func(cmd *cobra.Command, args []string) error {
			q := queryFromFlags(params)
			format, err := linkfile.ParseFormat(cmp.Or(q.Get("format"), "auto"))
			if err != nil {
				return usage.Errorf("--format: %w", err)
			}
			if failOnDrift && !modeOf(q).dryRun {
				return usage.Errorf("--exit-code is only for a dry run; add --dry-run")
			}
			f, err := client.OpenInput(cmd.InOrStdin(), args[0])
			if err != nil {
				return err
			}
			defer f.Close()
			detected := format == linkfile.Auto
			if detected {
				if format, err = detectNginx(f, q); err != nil {
					return err
				}
			}
			if root != (includeRoot{}) && !isNginx(format) {
				return usage.Errorf("--root and --conf-dir are only for nginx configurations that include files")
			}
			if format == linkfile.WorkersKV && !q.Has("as_of") {
				q.Set("as_of", time.Now().UTC().Format(time.RFC3339))
			}
			c, err := o.Client()
			if err != nil {
				return err
			}
			i := &importer{client: c, query: q, format: format, detected: detected, file: f, errOut: cmd.ErrOrStderr(), failOnDrift: failOnDrift}
			if isNginx(format) {
				err = i.sendNginx(cmd.Context(), root)
			} else {
				err = sendAndAsk(cmd, f, params, func() error {
					maps.Copy(i.query, queryFromFlags(params))
					return i.send(cmd.Context())
				})
			}
			return i.report(cmd.OutOrStdout(), err)
		},
	}
	o.Register(cmd)
	cmd.Flags().StringVar(&root.dir, "root", "", "`directory` under which a configuration of nginx may include files (default: that of FILE)")
	cmd.Flags().StringVar(&root.confDir, "conf-dir", "", "`directory` of nginx.conf, which relative paths start from (default: --root)")
	cmd.Flags().BoolVar(&failOnDrift, "exit-code", false, "with --dry-run: exit with status 3 if the import would change anything")
	registerImportFlags(params)
	registerFormatFlags(params)
	cmd.Flags().AddFlagSet(params)
	cmd.AddCommand(importConversionsCommand(), importCostsCommand(), importEarningsCommand(), importPartnersCommand())
	return cmd
}

// isNginx reports whether f is an nginx format. Files in these formats can include other files.
func isNginx(f linkfile.Format) bool {
	return f == linkfile.Nginx || f == linkfile.NginxMap || f == linkfile.NginxServer
}

// detectNginx checks whether f is an nginx configuration, because its includes would have to be
// resolved on this machine. If so, it stores the format in q and returns the format. Otherwise it
// returns [linkfile.Auto], leaving detection to the node.
func detectNginx(f *client.Input, q url.Values) (linkfile.Format, error) {
	src, err := f.Rewindable()
	if err != nil {
		return linkfile.Auto, err
	}
	found := linkfile.Detect(f.BaseName(), src)
	if _, err := src.Seek(0, io.SeekStart); err != nil {
		return linkfile.Auto, err
	}
	if !isNginx(found) {
		return linkfile.Auto, nil
	}
	q.Set("format", found.String())
	if !q.Has("absent") && q.Get("mode") != "replace" {
		q.Set("absent", "keep") // the node's default for a detected format
	}
	return found, nil
}

func registerImportFlags(params *pflag.FlagSet) {
	params.String("format", "", "`format` of the file: auto, "+linkfile.FormatNames()+" (default: auto)")
	params.String("mode", "", "`merge` links into those that are there, or replace those in scope")
	params.Bool("dry-run", false, "change nothing, only show what would happen")
	params.Bool("strict", false, "change nothing if a line is invalid; always on for a replacement")
	params.Bool("allow-empty", false, "let a replacement delete all links")
	params.Bool("overwrite-newer", false, "let a replacement overwrite links that were written since it began")
	params.String("domain", "", "`domain` of links that don't specify one; also the scope of a replacement")
	params.String("prefix", "", "`text` that all slugs begin with; a merge adds it to those of ndjson and csv; also the scope of a replacement")
	params.StringArray("column", nil, "a field and the name of its column in a table, as `slug=Keyword`; repeatable")
	params.StringArray("skip-column", nil, "`name` of a column in a table that is not imported; repeatable")
	params.String("absent", "", "what a merge does with fields that the file doesn't set: `keep` or reset them (default: keep, or reset if --format names one other than xlsx)")
	params.String("map", "", "nginx-map: `variable` of the map to read, if there are several")
	params.String("scheme", "", "scheme for targets that are paths or begin with $scheme: `http` or https")
	params.String("as-of", "", "`time` from which an expiration_ttl of workers-kv counts, RFC 3339 or Unix seconds (default: now)")
}

// An importer uploads one link file and prints the result.
type importer struct {
	client   *client.Client
	query    url.Values
	format   linkfile.Format
	detected bool // the user did not specify the format
	file     *client.Input
	errOut   io.Writer
	// failOnDrift makes a dry run fail with errDrift if it finds changes.
	failOnDrift bool

	expanded *expandedConfig // set if included files were inlined into the upload
	flat     *flatMap        // set if the file is an nginx map that was sent with its includes inlined
	result   api.ImportResult
}

// An importMode holds the import options that affect how the result is reported.
type importMode struct{ replace, strict, dryRun bool }

func modeOf(q url.Values) importMode {
	replace := q.Get("mode") == "replace"
	return importMode{replace, replace || q.Get("strict") == "true", q.Get("dry_run") == "true"}
}

// sendNginx uploads an nginx configuration. It first inlines the included files, which the node
// cannot read.
func (i *importer) sendNginx(ctx context.Context, root includeRoot) error {
	if root.dir == "" {
		root.dir = filepath.Dir(i.file.Path) // the working directory, for standard input
	}
	includer, err := nginx.OpenRoot(root.dir, root.confDir)
	if err != nil {
		return err
	}
	defer includer.Close()
	if err := i.expand(includer, root.dir); err != nil {
		return err
	}
	if i.format != linkfile.NginxMap {
		return i.send(ctx)
	}
	m, err := i.flatten(includer, root.dir)
	if err != nil {
		return err
	}
	if m == nil {
		return i.send(ctx)
	}
	defer m.file.Close()
	return i.runFlat(ctx, m)
}

// send uploads i.file and stores the result.
func (i *importer) send(ctx context.Context) error {
	u := i.file.Upload(i.errOut)
	defer u.Progress.Finish()
	var err error
	i.result, err = i.post(ctx, i.query, u)
	return err
}

// post sends the import request. Even after an error, the result reports what the import did before
// it failed.
func (i *importer) post(ctx context.Context, q url.Values, u *client.Upload) (api.ImportResult, error) {
	var a api.ImportResult
	err := i.client.Post(ctx, "/v1/import?"+q.Encode(), i.format.ContentType(), u, &a)
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Import != nil {
		a = *p.Import
	}
	mode := modeOf(q)
	if broken, ok := errors.AsType[*client.InterruptedError](err); ok && !mode.dryRun {
		err = fmt.Errorf("%w\n%s", err, broken.Outcome(mode.strict))
	}
	return a, err
}

// report prints the result of the import and returns the error that the command should fail with,
// if any.
func (i *importer) report(out io.Writer, err error) error {
	a, mode := &i.result, modeOf(i.query)
	i.printNotices()
	printSample(i.errOut, i.file.Name, a.Sample)
	i.printLines(a.Errors, a.Rejected, "rejected")
	i.printLines(a.Warnings, a.Warned, "with warnings")
	p, isProblem := errors.AsType[*client.Problem](err)
	if isProblem {
		p.Detail = client.AsFlags(p.Detail)
		client.PrintLinks(i.errOut, "", p.Links, p.Total)
	}
	refused := mode.strict && a.Rejected > 0
	if d := a.Differences; d != nil && err == nil && !refused {
		i.printDifferences(out, d, mode)
	}
	if err := printSettingsChanges(out, a.Settings); err != nil {
		return err
	}
	applied := !mode.dryRun && a.Created+a.Updated+a.Unchanged+a.Deleted > 0
	if err == nil && !refused || applied {
		if err := printImportCounts(out, a, mode); err != nil {
			return err
		}
	}
	switch {
	case err != nil && !(refused && client.HasKind(err, api.KindRejectedLines)):
		return client.AsUsage(err)
	case refused:
		return fmt.Errorf("lines rejected: %d; nothing was changed", a.Rejected)
	case a.Rejected > 0:
		return fmt.Errorf("lines rejected: %d", a.Rejected)
	case i.failOnDrift && a.Created+a.Updated+a.Deleted+len(a.Settings) > 0:
		return errDrift
	}
	return nil
}

// printNotices prints the detected format, the columns and the notices about the file.
func (i *importer) printNotices() {
	if i.detected && i.result.Format != "" && i.result.Format != linkfile.Auto.String() {
		fmt.Fprintf(i.errOut, "%s: read as %s\n", client.Printable(i.file.Name), i.result.Format)
	}
	// The notice about unknown columns lists the skipped ones.
	printColumns(i.errOut, i.file.Name, &api.TableColumns{Columns: i.result.Columns})
	if i.expanded != nil {
		for _, n := range i.expanded.Notices {
			i.printNotice(displayPath(i.expanded.root, n.File), api.Notice{Line: n.Line, Notice: n.Text})
		}
	}
	for _, n := range i.result.Notices {
		var file string
		if n.Line > 0 && i.flat != nil {
			file, n.Line = i.flat.origin(n.Line)
		}
		i.printSentNotice(file, n)
	}
	if i.flat != nil {
		for _, n := range i.flat.Notices {
			i.printSentNotice("", api.Notice{Line: n.Line, Notice: n.Text, Times: n.Times})
		}
	}
}

// printSentNotice is like printNotice for a notice about the uploaded text. It first maps the line
// number back to the original file.
func (i *importer) printSentNotice(file string, n api.Notice) {
	if n.Line > 0 {
		file, n.Line = i.locate(file, n.Line)
	}
	i.printNotice(file, n)
}

func (i *importer) printNotice(file string, n api.Notice) {
	at, times := "", ""
	if n.Line > 0 {
		at = fmt.Sprintf(":%d", n.Line)
	}
	if n.Slug != "" {
		at += ": " + client.Printable(n.Slug)
	}
	if n.Times > 1 {
		times = fmt.Sprintf(" (%d times)", n.Times)
	}
	fmt.Fprintf(i.errOut, "%s%s: note: %s%s\n", client.Printable(cmp.Or(file, i.file.Name)), at, client.Printable(client.AsFlags(i.locateInText(n.Notice))), times)
}

// printLines prints errors or warnings in the form file:line, which editors can jump to.
func (i *importer) printLines(lines []api.LineError, total int, what string) {
	for _, l := range lines {
		file, line := i.locate(l.File, l.Line)
		slug := ""
		if l.Slug != "" {
			slug = client.Printable(l.Slug) + ": "
		}
		fmt.Fprintf(i.errOut, "%s:%d: %s%s\n", client.Printable(file), line, slug, client.Printable(client.AsFlags(i.locateInText(l.Error))))
	}
	if more := total - len(lines); more > 0 {
		fmt.Fprintf(i.errOut, "%s: lines %s that are not listed: %d\n", i.file.Name, what, more)
	}
}

// errDrift is the result of a dry run with --exit-code that has found changes.
var errDrift = errors.New("the links differ from the file")

// printDifferences prints the links and fields that a dry run would change. The standard output of
// a plain merge has only the counts, because scripts read it.
func (i *importer) printDifferences(out io.Writer, d *api.Differences, mode importMode) {
	if mode.replace || i.failOnDrift {
		client.PrintLinks(out, "create ", d.Created, i.result.Created)
		client.PrintLinks(out, "update ", d.Updated, i.result.Updated)
		client.PrintLinks(out, "delete ", d.Deleted, i.result.Deleted)
	}
	for _, c := range d.Fields {
		fmt.Fprintf(i.errOut, "%s: %s %s → %s\n", client.FormatLink(c.LinkName), c.Field, client.Printable(string(c.Before)), client.Printable(string(c.After)))
	}
	if len(d.Fields) == api.MaxListed {
		fmt.Fprintf(i.errOut, "only the first %d changed fields are listed\n", api.MaxListed)
	}
}

// printSettingsChanges prints the settings that an import has changed or would change.
func printSettingsChanges(out io.Writer, changes []api.SettingsChange) error {
	for _, s := range changes {
		if _, err := fmt.Fprintln(out, formatSettingsChange(s)); err != nil {
			return err
		}
	}
	return nil
}

func printImportCounts(out io.Writer, a *api.ImportResult, mode importMode) error {
	would := ""
	if mode.dryRun {
		would = "nothing was changed; it would be: "
	}
	skipped := ""
	if a.Skipped > 0 {
		skipped = fmt.Sprintf(", %d skipped", a.Skipped)
	}
	_, err := fmt.Fprintf(out, "%s%d created, %d updated, %d unchanged, %d deleted, %d rejected%s\n",
		would, a.Created, a.Updated, a.Unchanged, a.Deleted, a.Rejected, skipped)
	return err
}

// formatSettingsChange returns a line that describes how an import changed one domain's settings.
func formatSettingsChange(s api.SettingsChange) string {
	var settings map[string]any
	_ = json.Unmarshal(api.Encode(s.Settings), &settings) // always a JSON object
	var changed []string
	for _, field := range slices.Sorted(maps.Keys(settings)) {
		if v := settings[field]; v != nil {
			changed = append(changed, field+" "+client.Printable(fmt.Sprint(v)))
		}
	}
	for _, field := range s.Cleared {
		changed = append(changed, field+" cleared")
	}
	text := fmt.Sprintf("settings of %s: %s", s.Domain, strings.Join(changed, ", "))
	if s.Unknown {
		text += " (the outcome is unknown: check the settings before you repeat the command)"
	}
	return text
}
