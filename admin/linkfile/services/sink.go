package services

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"
	"unicode/utf8"

	"turnout/admin/linkfile/entry"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
	"turnout/raftstore/link"
)

// A sinkDecoder reads an export of Sink, a link shortener that runs on Cloudflare Workers. The
// export is an object with a "links" array.
type sinkDecoder struct {
	entry.Queue
	array   arrayScanner
	started bool
}

var sinkLinks = regexp.MustCompile(`^\s*\{[^\[{]*"links"\s*:\s*\[`)

// IsSink reports whether a file starts like an object with a "links" array.
func IsSink(h *entry.Head) bool { return sinkLinks.Match(h.Data) }

// NewSinkDecoder returns a decoder for an export of the Sink link shortener.
func NewSinkDecoder(o entry.Options, file *entry.Text) entry.Decoder {
	return &sinkDecoder{Queue: entry.NewQueue(o, file, entry.PathCaseSettings(true)), array: arrayScanner{src: file.Reader, line: 1, nested: true}}
}

func (s *sinkDecoder) Next() (entry.Item, error) {
	if !s.started {
		if err := s.skipToLinks(); err != nil {
			return entry.Item{}, err
		}
	}
	return entry.Decode(&s.Queue, s.array.next, s.parseElement)
}

// skipToLinks consumes the input up to the opening bracket of the links array.
func (s *sinkDecoder) skipToLinks() error {
	s.started = true
	h, _ := s.Text.Peek(textfile.HeadSize)
	found := sinkLinks.Find(h)
	if found == nil {
		return &entry.FormatError{Line: 1, Problem: `the file isn't an export of Sink, which starts like {"version":"1.0","links":[`}
	}
	for range len(found) - 1 { // leave the bracket for the array scanner
		if _, err := s.array.read(); err != nil {
			return fmt.Errorf("read links: %w", err)
		}
	}
	return nil
}

func (s *sinkDecoder) parseElement(at *entry.Item, element []byte) error {
	if !utf8.Valid(element) {
		return entry.ErrInvalidUTF8
	}
	var fields map[string]json.RawMessage
	var in struct {
		Slug, URL, Comment string
		Tags               []string
		CreatedAt          int64
	}
	if json.Unmarshal(element, &fields) != nil || json.Unmarshal(element, &in) != nil || fields == nil {
		return errors.New(`the entry is not a JSON object like {"slug":"…","url":"…"}`)
	}
	at.Slug = entry.Clip(in.Slug)
	l := link.New()
	l.Domain = s.Opts.DefaultDomain()
	l.Slug = s.Opts.Prefix + in.Slug
	l.Query = s.Opts.Query
	l.Status = cmp.Or(s.Opts.Status, 301)
	l.Target, l.Note = entry.EscapeBraces(in.URL), in.Comment
	if in.CreatedAt != 0 {
		l.CreatedAt = sheet.UnixTime(in.CreatedAt)
	}
	l.Tags = append(l.Tags, in.Tags...)
	for _, other := range unsupportedSinkFields {
		if isSet(fields[other.field]) {
			return fmt.Errorf("the link has a field %q, which %s", other.field, other.what)
		}
	}
	if err := applySinkFields(l, fields); err != nil {
		return err
	}
	return s.Add(*at, l, "", errors.New("the slug is a duplicate; the first entry is used"))
}

// unsupportedSinkFields lists the fields that make Sink do something other than redirect to the
// target. Each has an explanation for the error message.
var unsupportedSinkFields = []struct{ field, what string }{
	{"apple", "sends some visitors elsewhere; use rules for that"},
	{"google", "sends some visitors elsewhere; use rules for that"},
	{"geo", "sends some visitors elsewhere; use rules for that"},
	{"password", "asks visitors for a password, which links can't"},
	{"unsafe", "warns visitors first, which links can't"},
	{"cloaking", "shows the target in a page, but links can only redirect"},
	{"proxy", "fetches the target for visitors, but links can only redirect"},
}

// isSet reports whether a JSON field is present and has a value other than null, false, zero or
// empty.
func isSet(raw json.RawMessage) bool {
	return !slices.Contains([]string{"", "null", "false", "0", `""`, "{}", "[]"}, string(raw))
}

// applySinkFields applies Sink's redirectWithQuery and expiration fields to l. If l already
// expires, the earlier time wins.
func applySinkFields(l *link.Link, fields map[string]json.RawMessage) error {
	switch with := string(fields["redirectWithQuery"]); with {
	case "", "null": // keep the import's query mode
	case "true": // Sink overwrites the target's parameters of the same name
		l.Query = link.QueryOverride
	case "false":
		l.Query = link.QueryDrop
	default:
		return fmt.Errorf("redirectWithQuery is %s, want true or false", entry.Clip(with))
	}
	if !isSet(fields["expiration"]) {
		return nil
	}
	seconds, err := parseSeconds("expiration in the value", fields["expiration"])
	if err != nil {
		return err
	}
	if at := time.Unix(seconds, 0); l.ExpiresAt == nil || at.Before(*l.ExpiresAt) {
		l.ExpiresAt = &at
	}
	return nil
}
