package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"turnout/admin/linkfile"
	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/nginx"
	"turnout/api"
	"turnout/node/command/client"
	"turnout/raftstore/link"
)

// includeRoot holds the --root and --conf-dir flags, which locate the files that an nginx
// configuration includes.
type includeRoot struct{ dir, confDir string }

// An expandedConfig is an nginx configuration with its includes inlined.
type expandedConfig struct {
	*nginx.Expansion
	root string
}

// expand replaces i.file with a temporary file in which the includes are inlined. A file without
// includes is left as it is. If the user did not specify the format, expand also decides whether
// the file is an nginx map or a whole configuration.
func (i *importer) expand(includer *nginx.Root, root string) error {
	src, err := i.file.Rewindable()
	if err != nil {
		return err
	}
	dst, err := client.TempFile()
	if err != nil {
		return err
	}
	expanded, err := nginx.Expand(dst, src, includer, i.detected || i.format == linkfile.Nginx)
	if err != nil {
		return errors.Join(fmt.Errorf("%s: %w", i.file.Name, err), dst.Close())
	}
	if expanded != nil && i.detected && (expanded.HasServers || expanded.HasMap) {
		i.format = linkfile.Nginx
		if expanded.HasMap && (!expanded.HasServers || hasMapFlags(i.query)) {
			i.format = linkfile.NginxMap
		}
		i.query.Set("format", i.format.String())
	}
	if expanded == nil || !expanded.Included {
		_, err = src.Seek(0, io.SeekStart)
		return errors.Join(err, dst.Close())
	}
	if i.format == linkfile.NginxMap && !i.detected {
		expanded.Notices = nil // flatten reports any includes missing from the map
	} else if left := expanded.Notices; len(left) > 0 && modeOf(i.query).replace {
		err := fmt.Errorf("%s:%d: %s. A replacement would delete its links: set a --root that contains it, with --conf-dir, or remove the line",
			cmp.Or(displayPath(root, left[0].File), i.file.Name), left[0].Line, left[0].Text)
		return errors.Join(err, dst.Close())
	}
	size, err := dst.Seek(0, io.SeekCurrent)
	if err == nil {
		_, err = dst.Seek(0, io.SeekStart)
	}
	if err = errors.Join(err, i.file.Close()); err != nil {
		return errors.Join(err, dst.Close())
	}
	i.file.ReadCloser = dst
	i.file.Size = size
	i.expanded = &expandedConfig{expanded, root}
	return nil
}

// hasMapFlags reports whether q has a parameter that applies only to the nginx-map format.
func hasMapFlags(q url.Values) bool {
	return slices.ContainsFunc([]string{"map", "source", "status", "query"}, q.Has)
}

// locate maps a line of the upload to the original file and line, for messages.
func (i *importer) locate(file string, line int) (name string, at int) {
	if file == "" && i.expanded != nil {
		file, line = i.expanded.Origin(line)
		file = displayPath(i.expanded.root, file)
	}
	return cmp.Or(file, i.file.Name), line
}

var lineReference = regexp.MustCompile(`\bline \d+\b`)

// locateInText replaces references such as "line 7" in a message with the original file and line.
func (i *importer) locateInText(text string) string {
	if i.expanded == nil || i.format == linkfile.NginxMap {
		return text
	}
	return lineReference.ReplaceAllStringFunc(text, func(found string) string {
		line, _ := strconv.Atoi(strings.TrimPrefix(found, "line ")) // a number that overflows matches no line
		name, at := i.locate("", line)
		return fmt.Sprintf("%s:%d", name, at)
	})
}

// A flatMap is an nginx map with its includes inlined.
type flatMap struct {
	*nginx.FlatMap
	file *client.Input
	root string
}

// A trackingIncluder records whether any include was resolved.
type trackingIncluder struct {
	entry.Includer
	used bool
}

func (w *trackingIncluder) Glob(pattern string) ([]string, error) {
	w.used = true
	return w.Includer.Glob(pattern)
}

// flatten extracts the nginx map and inlines its includes. If the map has no includes and can be
// uploaded unchanged, flatten rewinds the file and returns nil. A map is always flattened if the
// flags contradict the way nginx uses it, because the node would notice the mismatch only after
// writing some links.
func (i *importer) flatten(includer *nginx.Root, root string) (*flatMap, error) {
	src, err := i.file.Rewindable()
	if err != nil {
		return nil, err
	}
	dst, err := client.TempFile()
	if err != nil {
		return nil, err
	}
	watched := &trackingIncluder{Includer: includer}
	o := linkfile.Options{Map: i.query.Get("map"), Source: i.query.Get("source"), Include: watched, AsUsed: !i.query.Has("status") && !i.query.Has("query")}
	if i.query.Get("query") == "append" {
		o.Query = link.QueryAppend
	}
	o.Status, _ = strconv.Atoi(i.query.Get("status")) // the node rejects an invalid status
	flat, err := linkfile.Flatten(dst, src, o)
	if flat != nil && flat.Status != 0 {
		i.query.Set("status", strconv.Itoa(flat.Status))
		i.query.Set("query", flat.Query.String())
	}
	if !watched.used && (flat == nil || !flat.UsageMismatch) {
		// Leave it to the node to report any errors in the file.
		_, err = src.Seek(0, io.SeekStart)
		return nil, errors.Join(err, dst.Close())
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %s", i.file.Name, client.AsFlags(err.Error())), dst.Close())
	}
	size, err := dst.Seek(0, io.SeekCurrent)
	if err == nil {
		_, err = dst.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(err, dst.Close())
	}
	return &flatMap{flat, &client.Input{ReadCloser: dst, Size: size}, root}, nil
}

// runFlat uploads a flattened map. If local checks have already ruled out the import, the upload is
// a dry run, so that the user still sees the errors that only the node can find.
func (i *importer) runFlat(ctx context.Context, m *flatMap) error {
	q := maps.Clone(i.query)
	refused := m.UsageMismatch || modeOf(q).strict && m.NumRejected > 0
	if refused {
		q.Set("dry_run", "true")
	}
	u := m.file.Upload(i.errOut)
	a, err := i.post(ctx, q, u)
	u.Progress.Finish()
	if refused && client.HasKind(err, api.KindRejectedLines, api.KindEmptySet) {
		err = nil // the import has already failed locally
	}
	if refused {
		a = api.ImportResult{Rejected: a.Rejected, Errors: a.Errors}
	}
	m.locate(a.Errors)
	m.locate(a.Warnings)
	local := make([]api.LineError, len(m.Rejected))
	for n, it := range m.Rejected {
		text := strings.ReplaceAll(it.Err.Error(), "\n", "; ") // errors.Join separates errors with newlines
		local[n] = api.LineError{File: displayPath(m.root, it.File), Line: it.Line, Slug: it.Slug, Error: text}
	}
	a.Errors = append(local, a.Errors...)
	a.Rejected += m.NumRejected
	i.result, i.flat = a, m
	if err == nil && m.UsageMismatch {
		err = fmt.Errorf("%w; nothing was changed. If there is more than one use, --format nginx creates links for each", nginx.ErrUsageMismatch)
	}
	return err
}

// locate maps the line numbers in lines from the flattened map to the original files.
func (m *flatMap) locate(lines []api.LineError) {
	for n := range lines {
		lines[n].File, lines[n].Line = m.origin(lines[n].Line)
	}
}

// origin returns the file and line that a line of the flattened map came from.
func (m *flatMap) origin(line int) (string, int) {
	file, line := m.Origin(line)
	return displayPath(m.root, file), line
}

// displayPath returns the path of an included file for messages.
func displayPath(root, file string) string {
	if file == "" || filepath.IsAbs(file) { // the output of nginx -T has absolute paths
		return file
	}
	return filepath.Join(root, filepath.FromSlash(file))
}
