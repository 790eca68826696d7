package table

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/raftstore/link"
)

// capture matches a reference to a part of the path, as other systems write it in a target.
var capture = regexp.MustCompile(`\$(?:\d\b|\{\d\})`)

// namedSegment matches a segment of a slug such as posts/{id}.
var namedSegment = regexp.MustCompile(`/(\{\w+\})(?:/|$)`)

// namedWildcard matches the end of a slug such as posts/*rest.
var namedWildcard = regexp.MustCompile(`/\*([\w-]+)$`)

// namedGroup matches a named group of a regular expression.
var namedGroup = regexp.MustCompile(`\(\?P?<\w+>[^)]*\)`)

// convertWildcard replaces $1 or a final * in the target of a prefix link with the macro for the rest
// of the path. It fails if the slug is a pattern that can't be converted.
func (r *tableDecoder) convertWildcard(l *link.Link, line int) error {
	if !strings.ContainsAny(l.Slug, "*({") {
		return nil
	}
	const remedy = "%s is another system's placeholder; write a prefix such as blog/* with {+path} in the target, or add a column match with regex and write {1}"
	if name := namedSegment.FindStringSubmatch(l.Slug); name != nil {
		return &link.FieldError{Field: "slug", Problem: fmt.Sprintf(remedy, entry.Clip(name[1]))}
	}
	if name := namedWildcard.FindStringSubmatch(l.Slug); name != nil && strings.Contains(l.Target, "{"+name[1]+"}") {
		return &link.FieldError{Field: "slug", Problem: fmt.Sprintf(remedy, entry.Clip("*"+name[1]))}
	}
	if group := namedGroup.FindString(l.Slug); group != "" {
		return &link.FieldError{Field: "slug", Problem: fmt.Sprintf(remedy, entry.Clip(group))}
	}
	refs := capture.FindAllString(l.Target, -1)
	isPrefix := strings.IndexAny(l.Slug, "*(") == len(l.Slug)-1 && strings.HasSuffix(l.Slug, "*") && !strings.HasSuffix(l.Slug, ".*")
	target := l.Target
	switch {
	case isPrefix && len(refs) > 0 && !slices.ContainsFunc(refs, func(ref string) bool { return !strings.Contains(ref, "1") }):
		target = capture.ReplaceAllLiteralString(target, "{+path}")
	case len(refs) > 0:
		return &link.FieldError{Field: "target", Problem: fmt.Sprintf(remedy, refs[0])}
	case isPrefix && strings.HasSuffix(target, "/*"):
		target = strings.TrimSuffix(target, "*") + "{+path}"
	}
	if target != l.Target && l.Macros {
		l.Target = target
		r.text.Note(line, "", "$1 or * in the target of a slug that ends in * became {+path}, the rest of the path")
	}
	return nil
}
