package bulk

import (
	"slices"
	"strings"

	"turnout/api"
	"turnout/raftstore/link"
)

// checkActions returns a problem unless e has at least one action, and all of them are valid.
func checkActions(e *api.BulkEdit) error {
	modifies := len(e.AddTags)+len(e.RemoveTags) > 0 || e.Replace != nil || e.Enabled != nil
	switch {
	case !modifies && !e.Delete:
		return api.NewProblem(api.KindInvalid, "there is nothing to do; want add_tags, remove_tags, replace, enabled or delete")
	case modifies && e.Delete:
		return invalid("delete", "can't be combined with other actions")
	case e.Replace != nil && e.Replace.Find == "":
		return invalid("replace.find", "is empty; want the text to look for")
	case e.Replace != nil && e.Replace.With == nil:
		return invalid("replace.with", `is missing; want the new text, or "" to remove the old one`)
	case e.Replace != nil && len(*e.Replace.With) > link.MaxTarget:
		return invalid("replace.with", "is %d bytes long; a URL has at most %d", len(*e.Replace.With), link.MaxTarget)
	case len(e.AddTags) > link.MaxTags:
		return invalid("add_tags", "has %d entries; a link has at most %d tags", len(e.AddTags), link.MaxTags)
	case len(e.RemoveTags) > api.MaxListed:
		return invalid("remove_tags", "has %d entries; want at most %d", len(e.RemoveTags), api.MaxListed)
	}
	for _, tag := range e.AddTags {
		if tag == "" || len(tag) > link.MaxTag {
			return invalid("add_tags", "%q is not a tag; want 1 to %d bytes", api.Clip(tag), link.MaxTag)
		}
		if slices.Contains(e.RemoveTags, tag) {
			return invalid("add_tags", "%q is also among the tags to remove", tag)
		}
	}
	return nil
}

func invalid(field, format string, args ...any) error {
	return api.NewProblem(api.KindInvalid, field+": "+format, args...).At(field, "")
}

// applyActions returns a copy of old with the actions of e applied, or nil if e deletes links. The
// copy has not been validated.
func applyActions(e *api.BulkEdit, old *link.Link) (*link.Link, error) {
	if e.Delete {
		return nil, nil
	}
	l := new(*old)
	if e.Enabled != nil {
		l.Enabled = *e.Enabled
	}
	l.Tags = slices.DeleteFunc(slices.Clone(l.Tags), func(tag string) bool { return slices.Contains(e.RemoveTags, tag) })
	for _, tag := range e.AddTags {
		if !slices.Contains(l.Tags, tag) {
			l.Tags = append(l.Tags, tag)
		}
	}
	if e.Replace == nil {
		return l, nil
	}
	found := false
	l.MapTargets(func(target string) string {
		found = found || strings.Contains(target, e.Replace.Find)
		return strings.ReplaceAll(target, e.Replace.Find, *e.Replace.With)
	})
	if !found {
		return l, nil // Canonicalize could repair targets that the edit is not about.
	}
	return l, l.Canonicalize()
}
