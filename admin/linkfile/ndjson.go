package linkfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/table"
	"turnout/internal/advice"
	"turnout/internal/textfile"
	"turnout/raftstore/link"
)

// An ndjsonDecoder reads one link from each line. It also accepts objects that span lines, an array
// of objects, and a saved response of GET /v1/links.
type ndjsonDecoder struct {
	*entry.Text
	o         Options
	multiline bool   // objects are delimited by their braces, not by newlines
	inArray   bool   // inside an array that hasn't been closed yet
	inPage    bool   // the array is the "links" field of a saved API response
	buf       []byte // reused by readObject

	keepFuncs keepFuncCache
}

func newNDJSONDecoder(o Options, t *entry.Text) entry.Decoder {
	head, _ := t.Peek(textfile.HeadSize) // the next read returns any error again
	r := &ndjsonDecoder{Text: t, o: o, multiline: isMultiline(head), keepFuncs: keepFuncCache{o: o}}
	if savedPage.Match(head) {
		front, _, _ := bytes.Cut(head, []byte("["))
		r.multiline = true
		r.inPage = true
		r.Line += bytes.Count(front, []byte("\n"))
		_, _ = t.Discard(len(front)) // can't fail after Peek
	}
	return r
}

// read returns the JSON text of the next link and its line number.
func (r *ndjsonDecoder) read() (object []byte, line int, err error) {
	if !r.multiline {
		return r.ReadLine()
	}
	object, line, err = r.readObject(r.buf)
	if object != nil {
		r.buf = object
	}
	return object, line, err
}

func (r *ndjsonDecoder) Next() (Item, error) {
	for {
		line, number, err := r.read()
		if errors.Is(err, entry.ErrLongLine) {
			return Item{Line: number, Err: err}, nil
		}
		if err != nil {
			return Item{}, err
		}
		if len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		it := r.decodeObject(line, number)
		it.Line = number
		return it, nil
	}
}

// explicitFields records which fields an object sets. A decoded link doesn't show this, because it
// has defaults for the missing ones.
type explicitFields struct {
	Domain *string `json:"domain"`
	Slug   string  `json:"slug"`
	Status *int    `json:"status"`

	Revision *uint64 `json:"revision"` // present only in objects that Turnout exported
}

// parseExplicitFields decodes as much of line as it can. The slug is also used to identify an
// invalid link in error messages.
func parseExplicitFields(line []byte) (s explicitFields) {
	_ = json.Unmarshal(line, &s) // link.DecodeJSON reports the errors
	return s
}

func (r *ndjsonDecoder) decodeObject(line []byte, number int) Item {
	if !utf8.Valid(line) {
		return Item{Err: entry.ErrInvalidUTF8}
	}
	l, err := link.DecodeJSON(line)
	var s explicitFields
	if err != nil || r.o.Defaults != (entry.Defaults{}) || !entry.IsPlainSlug(l.Slug) {
		s = parseExplicitFields(line)
	}
	if err != nil {
		if it := r.decodeAsRow(line, number); it.Link != nil {
			return it
		}
		return Item{Slug: s.Slug, Err: err}
	}
	// Programs write decoded slugs, in which "%", "?" and "#" are literal. Typed slugs are cleaned up.
	decoded := s.Revision != nil || !looksTyped(l.Slug)
	if len(l.Tags) > 0 && !isExported(line) {
		for i, tag := range l.Tags {
			l.Tags[i] = entry.Trim(tag)
		}
	}
	it := Item{Link: l}
	if r.o.Absent == "keep" && !r.o.Replaces && !isExported(line) {
		it.KeepStored = r.keepFuncs.get(line)
	}
	if err := r.o.Complete(&it, entry.Explicit{Domain: s.Domain != nil, Status: s.Status != nil, LiteralSlug: decoded}, r.Text, number); err != nil {
		return Item{Slug: l.Slug, Err: err}
	}
	return it
}

// looksTyped reports whether slug was probably typed by a person, because it starts with a slash or
// contains a scheme.
func looksTyped(slug string) bool {
	return strings.HasPrefix(slug, "/") || strings.Contains(slug, "://")
}

// decodeAsRow is the fallback for an object that isn't a valid link. It decodes the object as a
// table row, because tools that convert tables to JSON write every cell as a string and keep other
// systems' column names. The returned item has no link if decoding fails again, or if the caller
// specified the format explicitly.
func (r *ndjsonDecoder) decodeAsRow(object []byte, number int) Item {
	if !r.o.Detected {
		return Item{}
	}
	var names, cells []string
	d := json.NewDecoder(bytes.NewReader(object))
	if _, err := d.Token(); err != nil {
		return Item{}
	}
	for d.More() {
		name, err := d.Token()
		var value json.RawMessage
		if err == nil {
			err = d.Decode(&value)
		}
		if err != nil {
			return Item{}
		}
		text := string(value)
		if value[0] == '"' || text == "null" {
			text = ""
			_ = json.Unmarshal(value, &text) // value is known to be valid JSON
		}
		names, cells = append(names, fmt.Sprint(name)), append(cells, text)
	}
	return table.DecodeRow(names, cells, r.o, r.Text, number)
}

// An ndjsonEncoder writes one link per line.
type ndjsonEncoder struct{ dropRevisions bool }

func (e ndjsonEncoder) Append(dst []byte, l *link.Link) ([]byte, error) {
	b, err := l.MarshalJSON() // json.Marshal would escape the ampersands in targets
	if err != nil || !e.dropRevisions {
		return append(append(dst, b...), '\n'), err
	}
	// The timestamps and the revision are the last fields.
	dst = append(dst, b[:bytes.LastIndex(b, []byte(`,"created_at":`))]...)
	// Without a revision, the decoder would clean up these values as if a person had typed them.
	if l.Slug != link.RootSlug && looksTyped(l.Slug) || slices.ContainsFunc(l.Tags, func(tag string) bool { return tag != entry.Trim(tag) }) {
		dst = append(dst, `,"revision":0`...)
	}
	return append(dst, "}\n"...), nil
}

func (ndjsonEncoder) Settings() link.DomainSettings { return link.DomainSettings{} }

func (ndjsonEncoder) Finish(dst []byte) ([]byte, error) { return dst, nil }

// isMultiline reports whether a file starts with an array, or with an object that spans lines.
func isMultiline(head []byte) bool {
	head = bytes.TrimSpace(head)
	first, _, more := bytes.Cut(head, []byte("\n"))
	return bytes.HasPrefix(head, []byte("[")) || more && bytes.HasPrefix(head, []byte("{")) && !bytes.Contains(first, []byte("}"))
}

// readObject returns the next top-level object, which may span lines, and the line on which it
// starts. It skips an object longer than [entry.MaxLine] and returns [entry.ErrLongLine].
func (r *ndjsonDecoder) readObject(buf []byte) (object []byte, line int, err error) {
	buf = buf[:0]
	depth := 0
	quoted := false
	escaped := false
	long := false
	for {
		c, err := r.ReadByte()
		switch {
		case errors.Is(err, io.EOF) && len(buf) > 0:
			return nil, 0, &entry.FormatError{Line: line, Problem: "the file ends inside the object that starts here"}
		case errors.Is(err, io.EOF) && r.inArray:
			return nil, 0, &entry.FormatError{Line: r.Line, Problem: "the file ends before its array does"}
		case errors.Is(err, io.EOF):
			return nil, 0, io.EOF
		case err != nil:
			return nil, 0, fmt.Errorf("read links: %w", err)
		case c == '\n':
			r.Line++
		}
		if len(buf) == 0 && c == ']' && r.inPage {
			return nil, 0, r.endPage()
		}
		if len(buf) == 0 {
			if bytes.IndexByte([]byte("[], \t\r\n"), c) >= 0 {
				r.inArray = c == '[' || r.inArray && c != ']'
				continue
			}
			line = r.Line
			if c != '{' {
				return nil, 0, &entry.FormatError{Line: line, Problem: fmt.Sprintf("%q is between the objects", c)}
			}
		}
		if long = long || len(buf) == entry.MaxLine; !long {
			buf = append(buf, c)
		}
		switch {
		case escaped:
			escaped = false
		case quoted:
			escaped, quoted = c == '\\', c != '"'
		case c == '"':
			quoted = true
		case c == '{':
			depth++
		case c == '}':
			depth--
		}
		if depth == 0 && long {
			return nil, line, entry.ErrLongLine
		}
		if depth == 0 {
			return buf, line, nil
		}
	}
}

// savedPage matches the start of a saved response of GET /v1/links.
var savedPage = regexp.MustCompile(`^\s*\{\s*"links"\s*:\s*\[\s*(\{[^{}]*"(domain|target)"\s*:|\]\s*,\s*"next_cursor")`)

var nextCursor = regexp.MustCompile(`"next_cursor"\s*:\s*"`)

// endPage reads the rest of a saved response after its links, and returns [io.EOF] if the response
// is complete. It adds a notice if there are more pages.
func (r *ndjsonDecoder) endPage() error {
	rest, err := io.ReadAll(io.LimitReader(r, entry.MaxLine))
	if err != nil {
		return fmt.Errorf("read links: %w", err)
	}
	if !bytes.HasSuffix(bytes.TrimSpace(rest), []byte("}")) {
		return &entry.FormatError{Line: r.Line, Problem: "the file ends before its object does"}
	}
	if nextCursor.Match(rest) {
		r.Advise(r.Line, "", advice.Newf("the file has only one page of the links").InText("; turnout export writes all of them").InSummary("; an export has all of them"))
	}
	return io.EOF
}

// isSavedPage reports whether the file is a saved response of GET /v1/links. It must be tried before
// Sink, whose exports also have a "links" array.
func isSavedPage(h *entry.Head) bool { return savedPage.Match(h.Data) }

// A keepFuncCache caches the [entry.KeepFunc] for each set of fields. Most objects in a file have
// the same fields.
type keepFuncCache struct {
	o        Options
	byFields map[uint64]entry.KeepFunc // keyed by a bit set of indexes into table.ColumnNames
}

// maxCachedKeepFuncs is the size at which a keepFuncCache is cleared.
const maxCachedKeepFuncs = 1000

// get returns a function that preserves the stored values of the fields that object omits.
func (a *keepFuncCache) get(object []byte) entry.KeepFunc {
	var fields uint64
	for key := range objectKeys(object) {
		for i, name := range table.ColumnNames {
			if name == string(key) {
				fields |= 1 << i
			}
		}
	}
	keep := a.byFields[fields]
	if keep == nil {
		keep = table.FindMissing(&a.o, func(field string) bool { return fields>>slices.Index(table.ColumnNames, field)&1 == 1 }).Keep
		if len(a.byFields) == 0 || len(a.byFields) == maxCachedKeepFuncs {
			a.byFields = map[uint64]entry.KeepFunc{}
		}
		a.byFields[fields] = keep
	}
	return keep
}

// objectKeys returns the top-level keys of a valid JSON object, without unescaping them.
func objectKeys(object []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		depth, isKey := 0, false
		for i := 0; i < len(object); i++ {
			switch object[i] {
			case '{', '[':
				depth++
				isKey = depth == 1
			case '}', ']':
				depth--
			case ',':
				isKey = depth == 1
			case '"':
				start := i + 1
				for i = start; i < len(object) && object[i] != '"'; i++ {
					if object[i] == '\\' {
						i++
					}
				}
				if isKey && !yield(object[start:min(i, len(object))]) {
					return
				}
				isKey = false
			}
		}
	}
}

// isExported reports whether object has a revision, which means that Turnout exported it with all
// fields.
func isExported(object []byte) bool { return bytes.Contains(object, []byte(`"revision":`)) }
