package route

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"turnout/api"
	"turnout/internal/charset"
	"turnout/internal/spelling"
	"turnout/internal/strictjson"
	"turnout/raftstore/link"
)

// maxDepth is the maximum nesting depth of a JSON body. The deepest valid body, a link with rules,
// has depth 6.
const maxDepth = 32

// An Object is a JSON object whose values have not been decoded yet.
type Object map[string]json.RawMessage

// ParseObject parses b as exactly one JSON object. It rejects invalid UTF-8, duplicate names at any
// level, and trailing data.
func ParseObject(b []byte) (Object, error) {
	b = charset.StripBOM(b) // Windows editors add a byte order mark
	if !utf8.Valid(b) {
		return nil, api.NewProblem(api.KindMalformedJSON, "the body is not valid UTF-8")
	}
	if err := checkJSON(b); err != nil {
		return nil, err
	}
	var o Object
	if err := json.Unmarshal(b, &o); err != nil || o == nil {
		return nil, malformed(b, 0, "the body is not a JSON object, want {…}")
	}
	return o, nil
}

// checkJSON returns a problem that points at the first syntax error, duplicate name or excessive
// nesting in b.
func checkJSON(b []byte) error {
	offset, err := strictjson.Check(b, maxDepth)
	switch err {
	case nil:
		return nil
	case io.EOF:
		return malformed(b, offset, "the body is empty, want a JSON object")
	case io.ErrUnexpectedEOF:
		return malformed(b, offset, "the body ends within the object")
	case strictjson.ErrTooDeep:
		return malformed(b, offset, fmt.Sprintf("the body is nested deeper than %d levels", maxDepth))
	case strictjson.ErrTrailingData:
		return malformed(b, offset, "unexpected data after the object")
	}
	return malformed(b, offset, err.Error())
}

// malformed returns a problem with the line and column of the byte before offset.
func malformed(b []byte, offset int, detail string) *api.Problem {
	before := b[:min(max(offset-1, 0), len(b))]
	line := 1 + bytes.Count(before, []byte("\n"))
	column := len(before) - (bytes.LastIndexByte(before, '\n') + 1) + 1
	p := api.NewProblem(api.KindMalformedJSON, "line %d, column %d: %s", line, column, detail)
	p.Line, p.Column = line, column
	return p
}

// Has reports whether o has a member called name whose value is not null.
func (o Object) Has(name string) bool {
	v, ok := o[name]
	return ok && string(v) != "null"
}

// SetDefault sets the named member to value if the member is missing or null.
func (o Object) SetDefault(name, value string) {
	if !o.Has(name) {
		o[name] = api.JSONString(value)
	}
}

// Bytes returns the JSON encoding of o.
func (o Object) Bytes() []byte {
	return bytes.TrimSpace(api.Encode(o))
}

// Decode decodes o into the struct that v points to. It returns a problem that names the field if a
// member is unknown or has the wrong type.
func (o Object) Decode(v any) error {
	fields := map[string]reflect.Value{}
	s := reflect.ValueOf(v).Elem()
	for _, f := range reflect.VisibleFields(s.Type()) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); !f.Anonymous || name != "" {
			fields[name] = s.FieldByIndex(f.Index)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(o)) {
		f, known := fields[name]
		if !known {
			known := slices.Sorted(maps.Keys(fields))
			return api.NewProblem(api.KindInvalid, "%s: unknown field; valid fields: %s%s", api.Clip(name), api.OneOf(known), spelling.Hint(name, known)).At(api.Clip(name), string(o[name]))
		}
		if err := json.Unmarshal(o[name], f.Addr().Interface()); err != nil {
			return api.NewProblem(api.KindInvalid, "%s: want %s", name, describeType(f.Type())).At(name, string(o[name]))
		}
	}
	return nil
}

// DecodeMember is like decode for an object that is the named member of a request's body.
func (o Object) DecodeMember(name string, v any) error {
	err := o.Decode(v)
	if p, ok := errors.AsType[*api.Problem](err); ok {
		p.Field, p.Detail = name+"."+p.Field, name+"."+p.Detail
	}
	return err
}

// describeType describes the JSON values accepted for a field of type t, for error messages.
func describeType(t reflect.Type) string {
	if t.Kind() == reflect.Pointer {
		return describeType(t.Elem()) + " or null"
	}
	switch {
	case t == reflect.TypeFor[time.Time]():
		return "an RFC 3339 time like 2026-11-27T00:00:00Z"
	case t == reflect.TypeFor[[]Object]():
		return "an array of objects"
	case t.Kind() == reflect.Slice:
		return "an array of strings"
	case t.Kind() == reflect.Map:
		return "an object"
	case t.Kind() == reflect.Int, t.Kind() == reflect.Uint64:
		return "a whole number"
	case t.Kind() == reflect.Bool:
		return "true or false"
	}
	return "a string"
}

// Annotate converts a *[link.FieldError] to a problem that includes the field's value in o. It
// returns other errors unchanged.
func (o Object) Annotate(err error) error {
	if _, ok := errors.AsType[*link.FieldError](err); !ok {
		return err
	}
	p := ToProblem(err)
	if p.Field != "" {
		p.Value = api.Clip(string(o.lookup(p.Field)))
	}
	return p
}

// lookup returns the value at a path such as rules[2].when.cidr[0], or nil if there is none. It
// cannot find members whose names contain a dot.
func (o Object) lookup(path string) json.RawMessage {
	var found json.RawMessage
	for step := range strings.SplitSeq(path, ".") {
		name, indices, _ := strings.Cut(step, "[")
		if found != nil {
			if o = nil; json.Unmarshal(found, &o) != nil {
				return nil
			}
		}
		found = o[name]
		if indices == "" {
			continue
		}
		for index := range strings.SplitSeq(strings.TrimSuffix(indices, "]"), "][") {
			var list []json.RawMessage
			i, err := strconv.Atoi(index)
			if err != nil || json.Unmarshal(found, &list) != nil || i < 0 || i >= len(list) {
				return nil
			}
			found = list[i]
		}
	}
	return found
}

// ValueOr returns *v, or fallback if v is nil.
func ValueOr[T any](v *T, fallback T) T {
	if v == nil {
		return fallback
	}
	return *v
}
