package table

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"turnout/admin/linkfile/entry"
	"turnout/internal/sheet"
	"turnout/raftstore/link"
)

// A column converts one field of a link to and from cell text. An empty cell means the field's
// default, so set is never called with "".
type column struct {
	name string
	// text is set for free text, which may need a leading apostrophe to protect it from
	// spreadsheets.
	text    bool
	integer bool // the cell is passed through sheet.NormalizeInt
	get     func(*link.Link) string
	set     func(*link.Link, string) error
	copy    func(dst, src *link.Link) // copies the field from src to dst
}

// columns lists the fields of a link, with the same names and order as in JSON.
var columns = []column{
	stringColumn("domain", func(l *link.Link) *string { return &l.Domain }),
	stringColumn("slug", func(l *link.Link) *string { return &l.Slug }),
	enumColumn("match", func(l *link.Link) *link.Match { return &l.Match }),
	intColumn("priority", func(l *link.Link) *int { return &l.Priority }),
	stringColumn("target", func(l *link.Link) *string { return &l.Target }),
	boolColumn("macros", func(l *link.Link) *bool { return &l.Macros }),
	statusColumn(),
	boolColumn("enabled", func(l *link.Link) *bool { return &l.Enabled }),
	optionalTimeColumn("starts_at", func(l *link.Link) **time.Time { return &l.StartsAt }),
	endColumn("expires_at", func(l *link.Link) **time.Time { return &l.ExpiresAt }),
	optionalStringColumn("expired_target", func(l *link.Link) **string { return &l.ExpiredTarget }),
	queryColumn(),
	optionalStringColumn("referrer_policy", func(l *link.Link) **string { return &l.ReferrerPolicy }),
	optionalIntColumn("max_age", func(l *link.Link) **int { return &l.MaxAge }),
	jsonColumn("rules", func(l *link.Link) bool { return len(l.Rules) > 0 }, func(dst, src *link.Link) { dst.Rules = src.Rules }),
	jsonColumn("split", func(l *link.Link) bool { return len(l.Split) > 0 }, func(dst, src *link.Link) { dst.Split = src.Split }),
	boolColumn("sticky", func(l *link.Link) *bool { return &l.Sticky }),
	optionalCountColumn("max_clicks", func(l *link.Link) **uint64 { return &l.MaxClicks }),
	optionalStringColumn("over_target", func(l *link.Link) **string { return &l.OverTarget }),
	jsonColumn("fraud", func(l *link.Link) bool { return l.Fraud != nil }, func(dst, src *link.Link) { dst.Fraud = src.Fraud }),
	boolColumn("honeypot", func(l *link.Link) *bool { return &l.Honeypot }),
	optionalStringColumn("fallback", func(l *link.Link) **string { return &l.Fallback }),
	tagsColumn("tags", func(l *link.Link) *[]string { return &l.Tags }),
	stringColumn("note", func(l *link.Link) *string { return &l.Note }),
	timeColumn("created_at", func(l *link.Link) *time.Time { return &l.CreatedAt }),
	timeColumn("updated_at", func(l *link.Link) *time.Time { return &l.UpdatedAt }),
	revisionColumn("revision", func(l *link.Link) *uint64 { return &l.Revision }),
}

// ColumnNames lists the names of the link columns, in export order. Callers must not modify it.
var ColumnNames = func() []string {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = c.name
	}
	return names
}()

func columnNamed(name string) *column { return &columns[slices.Index(ColumnNames, name)] }

// exportedColumns returns the number of columns that are written with the options o. The timestamps
// and the revision are the last columns.
func exportedColumns(o entry.Options) int {
	if o.DropRevisions {
		return slices.Index(ColumnNames, "created_at")
	}
	return len(columns)
}

// copier returns a function that copies the given field from one link to another.
func copier[P ~*T, T any](field func(*link.Link) P) func(dst, src *link.Link) {
	return func(dst, src *link.Link) { *field(dst) = *field(src) }
}

func stringColumn(name string, field func(*link.Link) *string) column {
	return column{name: name, copy: copier(field), text: true,
		get: func(l *link.Link) string { return *field(l) },
		set: func(l *link.Link, s string) error { *field(l) = s; return nil },
	}
}

func optionalStringColumn(name string, field func(*link.Link) **string) column {
	return column{name: name, copy: copier(field), text: true,
		get: func(l *link.Link) string {
			if p := *field(l); p != nil {
				return *p
			}
			return ""
		},
		set: func(l *link.Link, s string) error { *field(l) = &s; return nil },
	}
}

func intColumn(name string, field func(*link.Link) *int) column {
	return column{name: name, copy: copier(field), integer: true,
		get: func(l *link.Link) string { return strconv.Itoa(*field(l)) },
		set: func(l *link.Link, s string) (err error) { *field(l), err = parseInt(s); return err },
	}
}

// statusColumn returns the column for the redirect status. It also accepts words such as "active"
// and "paused", which link shorteners export in a column of the same name.
func statusColumn() column {
	c := intColumn("status", func(l *link.Link) *int { return &l.Status })
	setNumber := c.set
	c.set = func(l *link.Link, s string) error {
		switch strings.ToLower(s) {
		case "active", "enabled", "live", "publish", "published", "archived": // archived links still redirect
			return nil
		case "approved", "confirmed", "verified", "implemented", "deployed", "done", "created", "ready", "ok", "redirect", "redirected", "moved": // in the plan for a site's move
			return nil
		case "inactive", "disabled", "paused":
			l.Enabled = false
			return nil
		case "permanent":
			s = "301"
		case "temporary":
			s = "302"
		}
		if len(s) > len("301") && redirectStatus.MatchString(s) {
			s = strings.TrimFunc(s, func(r rune) bool { return r < '0' || r > '9' })
		}
		if setNumber(l, s) != nil {
			return fmt.Errorf("%q is not the status of a redirect; write 301, 302, 303, 307 or 308", entry.Clip(s))
		}
		return nil
	}
	return c
}

// saysPageStays reports whether s is a status that the plan for a site's move gives to a page that doesn't move.
func saysPageStays(s string) bool {
	return s[0] != '3' && slices.Contains([]string{"200", "keep", "kept", "same", "unchanged", "no change", "no redirect"}, strings.ToLower(s))
}

// isForwardingPage reports whether s is one of the types of Pretty Links and similar programs that
// take the visitor to the target with a page instead of a redirect.
func isForwardingPage(s string) bool {
	return s[0] > '9' && slices.Contains([]string{"cloak", "cloaked", "prettybar", "metarefresh", "javascript"}, strings.ToLower(s))
}

// queryColumn returns the column for the query mode. The column also accepts a boolean, because
// link shorteners export query forwarding that way. True means append.
func queryColumn() column {
	c := enumColumn("query", func(l *link.Link) *link.QueryMode { return &l.Query })
	setMode := c.set
	c.set = func(l *link.Link, s string) error {
		err := setMode(l, s)
		if err == nil {
			return nil
		}
		if yes, notBool := sheet.ParseBool(s); notBool == nil || strings.EqualFold(s, "on") || strings.EqualFold(s, "off") {
			if yes || strings.EqualFold(s, "on") {
				l.Query = link.QueryAppend
			}
			return nil
		}
		return err
	}
	return c
}

func optionalIntColumn(name string, field func(*link.Link) **int) column {
	return column{name: name, copy: copier(field), integer: true,
		get: func(l *link.Link) string {
			if p := *field(l); p != nil {
				return strconv.Itoa(*p)
			}
			return ""
		},
		set: func(l *link.Link, s string) error {
			n, err := parseInt(s)
			*field(l) = &n
			return err
		},
	}
}

func parseInt(s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil {
		return 0, fmt.Errorf("%q is not a whole number", entry.Clip(s))
	}
	return n, nil
}

func revisionColumn(name string, field func(*link.Link) *uint64) column {
	return column{name: name, copy: copier(field), integer: true,
		get: func(l *link.Link) string { return strconv.FormatUint(*field(l), 10) },
		set: func(l *link.Link, s string) error {
			n, err := strconv.ParseUint(s, 10, 64)
			if err != nil {
				return fmt.Errorf("%q is not a revision", entry.Clip(s))
			}
			*field(l) = n
			return nil
		},
	}
}

func boolColumn(name string, field func(*link.Link) *bool) column {
	return column{name: name, copy: copier(field),
		get: func(l *link.Link) string { return strconv.FormatBool(*field(l)) },
		set: func(l *link.Link, s string) (err error) { *field(l), err = sheet.ParseBool(s); return err },
	}
}

func timeColumn(name string, field func(*link.Link) *time.Time) column {
	return column{name: name, copy: copier(field),
		get: func(l *link.Link) string { return field(l).Format(time.RFC3339Nano) },
		set: func(l *link.Link, s string) (err error) { *field(l), _, err = sheet.ParseTimeOrDay(s); return err },
	}
}

func optionalTimeColumn(name string, field func(*link.Link) **time.Time) column {
	return column{name: name, copy: copier(field),
		get: func(l *link.Link) string {
			if p := *field(l); p != nil {
				return p.Format(time.RFC3339Nano)
			}
			return ""
		},
		set: func(l *link.Link, s string) error {
			t, _, err := sheet.ParseTimeOrDay(s)
			*field(l) = &t
			return err
		},
	}
}

// endColumn returns a column for an optional end time, parsed with [sheet.ParseEnd].
func endColumn(name string, field func(*link.Link) **time.Time) column {
	c := optionalTimeColumn(name, field)
	c.set = func(l *link.Link, s string) error {
		t, err := sheet.ParseEnd(s)
		*field(l) = &t
		return err
	}
	return c
}

// enumColumn returns a column for a field with a fixed set of named values.
func enumColumn[T fmt.Stringer, P interface {
	*T
	UnmarshalText([]byte) error
}](name string, field func(*link.Link) P) column {
	return column{name: name, copy: copier(field),
		get: func(l *link.Link) string { return (*field(l)).String() },
		set: func(l *link.Link, s string) error { return field(l).UnmarshalText([]byte(strings.ToLower(s))) },
	}
}

func tagsColumn(name string, field func(*link.Link) *[]string) column {
	return column{name: name, copy: copier(field), text: true,
		get: func(l *link.Link) string { return joinTags(*field(l)) },
		set: func(l *link.Link, s string) error {
			if s[0] != '[' || json.Unmarshal([]byte(s), field(l)) != nil {
				*field(l) = splitTags(s)
			}
			return nil
		},
	}
}

// jsonColumn returns a column for a list or object field, which is written as JSON as in the admin
// API. The function has reports whether a link has a value for the field.
func jsonColumn(name string, has func(*link.Link) bool, copyField func(dst, src *link.Link)) column {
	return column{name: name, copy: copyField,
		get: func(l *link.Link) string {
			if !has(l) {
				return ""
			}
			return jsonField(l, name)
		},
		set: func(l *link.Link, s string) error {
			if !json.Valid([]byte(s)) {
				return fmt.Errorf("%q is not JSON", entry.Clip(s))
			}
			read, err := link.DecodeJSON(fmt.Appendf(nil, "{%q:%s}", name, s))
			if err == nil {
				copyField(l, read)
			}
			return err
		},
	}
}

// jsonField returns the JSON encoding of the named field of l.
func jsonField(l *link.Link, name string) string {
	b, err := l.MarshalJSON()
	var fields map[string]json.RawMessage
	if err == nil {
		err = json.Unmarshal(b, &fields)
	}
	if err != nil {
		panic(fmt.Sprintf("BUG: read link %q as it is written: %v", l.Slug, err))
	}
	return string(bytes.TrimSpace(fields[name]))
}

func optionalCountColumn(name string, field func(*link.Link) **uint64) column {
	return column{name: name, copy: copier(field), integer: true,
		get: func(l *link.Link) string {
			if p := *field(l); p != nil {
				return strconv.FormatUint(*p, 10)
			}
			return ""
		},
		set: func(l *link.Link, s string) error {
			n, err := strconv.ParseUint(s, 10, 64)
			if err != nil {
				return fmt.Errorf("%q is not a whole number", entry.Clip(s))
			}
			*field(l) = &n
			return nil
		},
	}
}

// fieldError attributes err to the column, unless err already names a field.
func (c *column) fieldError(err error) error {
	if f, ok := errors.AsType[*link.FieldError](err); ok && f.Field != "" {
		return f
	}
	return &link.FieldError{Field: c.name, Problem: err.Error()}
}

// MissingColumns lists the link fields that a file doesn't specify. An import can keep the stored
// values of these fields.
type MissingColumns []*column

// FindMissing returns the fields for which specified returns false. The result never includes the
// link's key, timestamps or revision. It also omits the status if o sets a default status.
func FindMissing(o *entry.Options, specified func(field string) bool) MissingColumns {
	implied := []string{"domain", "slug", "match", "created_at", "updated_at", "revision"}
	if o.Status != 0 {
		implied = append(implied, "status")
	}
	var missing MissingColumns
	for i := range columns {
		if c := &columns[i]; !slices.Contains(implied, c.name) && !specified(c.name) {
			missing = append(missing, c)
		}
	}
	return missing
}

// Keep copies the missing fields from stored to l. It is an [entry.KeepFunc].
func (a MissingColumns) Keep(l, stored *link.Link) {
	for _, c := range a {
		c.copy(l, stored)
	}
}

// String returns the field names, separated by commas.
func (a MissingColumns) String() string {
	names := make([]string, len(a))
	for i, c := range a {
		names[i] = c.name
	}
	return strings.Join(names, ", ")
}
