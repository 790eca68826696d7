package linkfile

import (
	"cmp"
	"errors"
	"io"
	"slices"
	"time"

	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/nginx"
	"turnout/admin/linkfile/table"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
	"turnout/raftstore/link"
)

// An Item is one result of reading a file: a link, domain settings or a rejected entry.
type Item = entry.Item

// A Reader reads links from a file, one entry at a time and in bounded memory. It is not safe for
// concurrent use.
type Reader struct {
	format  Format
	file    io.Reader
	options Options

	text    *entry.Text   // nil before the first call to Next
	decoder entry.Decoder // nil before the first call to Next
	// keepStored preserves the stored values of the fields that a foreign format lacks. If it is
	// nil, those fields are reset.
	keepStored entry.KeepFunc
}

// Open returns a Reader for src. It reads nothing until [Reader.Next] is called. Invalid options
// produce an [*OptionError]. With [Auto], the options depend on the detected format, so the first
// call to Next returns that error instead.
func Open(f Format, src io.Reader, o Options) (*Reader, error) {
	if f != Auto {
		if err := f.checkOptions(&o); err != nil {
			return nil, err
		}
	}
	return &Reader{format: f, file: src, options: o}, nil
}

// Next returns the next item. A bad entry is reported in the item's Err field, and reading can
// continue.
//
// An error result ends the file. It is [io.EOF] at the normal end, an [*entry.FormatError] if the
// file is truncated or in the wrong format, or the error from reading the source.
func (r *Reader) Next() (Item, error) {
	if r.decoder == nil {
		if err := r.init(); err != nil {
			return Item{}, err
		}
	}
	it, err := r.decoder.Next()
	if it.Link != nil && it.KeepStored == nil {
		it.KeepStored = r.keepStored
	}
	if err != nil && !errors.Is(err, io.EOF) {
		err = errors.Join(err, r.Close())
	}
	return it, err
}

// init inspects the start of the file, detects or checks its format, and creates the decoder.
func (r *Reader) init() error {
	file := textfile.Buffer(r.file)
	if sheet.IsZip(file) && (r.format == Auto || r.format == XLSX) {
		return r.initXLSX(file)
	}
	t, h, err := textfile.NewText(file)
	if err != nil {
		return err
	}
	// If the caller specified the format, "reset" is the default for backward compatibility.
	absent := "reset"
	if r.format == Auto {
		absent, r.options.Detected = "keep", true
		if r.format, err = detect(h, &r.options); err != nil {
			return err
		}
		r.options = r.format.withoutUnusedTime(r.options)
		// Any table of full addresses looks like such a list, which has no use for the site's scheme.
		if r.format == CloudflareBulk && (r.options.Scheme == "http" || r.options.Scheme == "https") {
			r.options.Scheme = ""
		}
		err = r.format.checkOptions(&r.options)
	} else {
		err = checkFormat(r.format, h)
	}
	if r.options.Absent == "" {
		r.options.Absent = absent
	}
	if err == nil {
		r.text, r.decoder = t, formats[r.format].open(r.options, t)
	}
	if r.format.Foreign() && r.options.Absent == "keep" && !r.options.Replaces {
		specified := append([]string{"priority", "target", "macros", "status", "query"}, formats[r.format].fields...)
		missing := table.FindMissing(&r.options, func(field string) bool { return slices.Contains(specified, field) })
		// Foreign formats turn macros on, which must not change the meaning of the targets that are kept.
		r.keepStored = func(l, stored *link.Link) { missing.Keep(l, entry.WithMacros(stored)) }
	}
	return err
}

// initXLSX checks the options and creates the decoder for an Excel workbook.
func (r *Reader) initXLSX(file io.Reader) error {
	r.format, r.options.AsOf = XLSX, time.Time{}
	if err := XLSX.checkOptions(&r.options); err != nil {
		return err
	}
	r.options.Absent = cmp.Or(r.options.Absent, "keep")
	t := new(entry.Text)
	d, err := table.NewXLSXDecoder(file, r.options, t)
	if err == nil {
		r.text, r.decoder = t, d
	}
	return err
}

// Close closes any included files and removes spool files. It doesn't close the source. Next calls
// Close itself before it returns an error other than [io.EOF].
func (r *Reader) Close() error {
	if c, ok := r.decoder.(io.Closer); ok {
		return c.Close()
	}
	return nil
}

// Format returns the format of the file. For a Reader opened with [Auto], it is known after the
// first call to Next.
func (r *Reader) Format() Format { return r.format }

// Notices returns the notices for the part of the file read so far.
func (r *Reader) Notices() []entry.Notice {
	if r.text == nil {
		return nil
	}
	return r.text.Notices
}

// Columns returns the columns of a table and the fields that they are read as. It returns nil for
// other formats, and before the first call to Next.
func (r *Reader) Columns() []entry.Column {
	if r.text == nil {
		return nil
	}
	return r.text.Columns
}

// Skipped returns the number of entries skipped so far because their keys don't start with
// Options.KeyPrefix.
func (r *Reader) Skipped() int {
	if k, ok := r.decoder.(interface{ Skipped() int }); ok {
		return k.Skipped()
	}
	return 0
}

// NoDefault reports whether the file is a complete nginx map without a default, and if so returns
// its domain. It is meaningful once Next has returned [io.EOF].
//
// For the links to behave like the map, that domain must have no default target. If the domain is
// [link.AnyDomain], the cluster must have no default target either. If Options.Prefix is set, the
// result is always false, because a default is then imported as a link.
func (r *Reader) NoDefault() (domain string, none bool) {
	if m, ok := r.decoder.(interface{ NoDefault() (string, bool) }); ok {
		return m.NoDefault()
	}
	return "", false
}

// Flatten copies the nginx map in src to dst with its includes inlined and the surrounding
// configuration removed, for a reader that has no access to the included files.
//
// Keys and values aren't validated, but the directives that use the map are checked against
// o.Status and o.Query. With o.AsUsed, these two are taken from the directives instead. The only
// other options that apply are o.Map, o.Source and o.Include.
//
// The error is an [*OptionError], an [*entry.FormatError], or an error from reading or writing.
func Flatten(dst io.Writer, src io.Reader, o Options) (*nginx.FlatMap, error) {
	o = Options{Map: o.Map, Source: o.Source, Include: o.Include, Query: o.Query, AsUsed: o.AsUsed, Defaults: entry.Defaults{Status: o.Status}}
	r, err := Open(NginxMap, src, o)
	if err == nil {
		err = r.init()
	}
	if err != nil {
		return nil, err
	}
	return nginx.FlattenMap(dst, r.options, r.text)
}
