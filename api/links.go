package api

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"turnout/raftstore/link"
)

// A LinkName identifies a link in a list. If Match and Slug are empty, it refers to a setting of
// the domain instead.
type LinkName struct {
	Domain string `json:"domain"`
	Match  string `json:"match,omitempty"`
	Slug   string `json:"slug,omitempty"`
	// Error is the reason why the link is listed. It is set only in lists of errors.
	Error string `json:"error,omitempty"`
}

// NameOf returns the name of the link with key k.
func NameOf(k link.Key) LinkName {
	return LinkName{Domain: k.Domain, Match: k.Match.String(), Slug: k.Slug}
}

// NamesOf returns the names of the links with the given keys. The result is never nil.
func NamesOf(keys []link.Key) []LinkName {
	out := make([]LinkName, len(keys))
	for i, k := range keys {
		out[i] = NameOf(k)
	}
	return out
}

// Differences lists the links that a dry run would create, update and delete. Each list has at
// most [MaxListed] entries.
type Differences struct {
	Created []LinkName `json:"created"`
	Updated []LinkName `json:"updated"`
	Deleted []LinkName `json:"deleted"`
	// Fields lists the fields that an import or a bulk edit would change in existing links.
	Fields []LinkFieldChange `json:"fields,omitempty"`
}

// NewDifferences returns differences whose lists are empty but not nil.
func NewDifferences() *Differences {
	return &Differences{Created: []LinkName{}, Updated: []LinkName{}, Deleted: []LinkName{}}
}

// AppendName appends the name of the link with key k to a list of [Differences], unless it is full.
func AppendName(list []LinkName, k link.Key) []LinkName {
	if len(list) == MaxListed {
		return list
	}
	return append(list, NameOf(k))
}

// AddFields adds the fields in which two versions of a link differ to d.Fields, until that is full.
func (d *Differences) AddFields(before, after *link.Link) {
	if len(d.Fields) == MaxListed {
		return
	}
	for _, c := range ChangedFields(fieldsOf(before), fieldsOf(after)) {
		if len(d.Fields) < MaxListed {
			d.Fields = append(d.Fields, LinkFieldChange{NameOf(after.Key()), c})
		}
	}
}

func fieldsOf(l *link.Link) (fields map[string]json.RawMessage) {
	if err := json.Unmarshal(Encode(l), &fields); err != nil {
		panic("BUG: decode encoded link: " + err.Error())
	}
	return fields
}

// A LinkFieldChange is a [FieldChange] of a link.
type LinkFieldChange struct {
	LinkName
	FieldChange
}

// A FieldChange holds the old and the new value of a field. A value is nil if the field is absent.
type FieldChange struct {
	Field  string          `json:"field"`
	Before json.RawMessage `json:"before"`
	After  json.RawMessage `json:"after"`
}

// ChangedFields returns the fields that differ between two JSON objects, sorted by name. It ignores
// the revision and the timestamps.
func ChangedFields(before, after map[string]json.RawMessage) []FieldChange {
	names := maps.Clone(before)
	maps.Copy(names, after)
	var changes []FieldChange
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if name != "created_at" && name != "updated_at" && name != "revision" && !bytes.Equal(before[name], after[name]) {
			changes = append(changes, FieldChange{name, before[name], after[name]})
		}
	}
	return changes
}

// MaxListed is the maximum number of links, errors or warnings that an import, export or undo lists
// in its result.
const MaxListed = 1000

// A BrokenTarget is a link target that has failed the periodic target check.
type BrokenTarget struct {
	Target string    `json:"target"`
	Reason string    `json:"reason"`
	Since  time.Time `json:"since"`
}

// A Domain is an entry of a [DomainList]. Settings is an encoded [link.DomainSettings]; it is kept
// as raw JSON so that clients can print the fields of any release.
type Domain struct {
	Host     string          `json:"host"`
	Settings json.RawMessage `json:"settings"`
	Revision uint64          `json:"revision"`
}

// A Change is an entry in the history of changes.
type Change struct {
	ID      string    `json:"id"`
	Time    time.Time `json:"time"`
	By      string    `json:"by"`
	Address string    `json:"address,omitempty"` // client's IP address; shown only to admins
	How     string    `json:"how"`

	What    string     `json:"what"`           // link, links, or the kind of object or decision, such as partner or payment
	Name    string     `json:"name,omitempty"` // name of the object, or the source of costs
	Count   uint64     `json:"count"`
	Created uint64     `json:"created"` // number of links, costs or conversions
	Updated uint64     `json:"updated"`
	Deleted uint64     `json:"deleted"`
	Links   []LinkName `json:"links"` // first few affected links

	// Before and After hold the old and new value if the change affects a single link or a single
	// set of settings. Before is null for a creation, and After is null for a deletion.
	Before json.RawMessage `json:"before"`
	After  json.RawMessage `json:"after"`
	// Others lists the objects after the first, if the change has several, such as a payment to all partners.
	Others []ChangedObject `json:"others,omitempty"`

	Undoes   string `json:"undoes,omitempty"`
	UndoneBy string `json:"undone_by,omitempty"`
	CanUndo  bool   `json:"can_undo"` // whether the caller can undo the change, with force if necessary
}

// A ChangedObject is a further object of a [Change]. Its fields are as in Change.
type ChangedObject struct {
	What   string          `json:"what"`
	Name   string          `json:"name"`
	Before json.RawMessage `json:"before"`
	After  json.RawMessage `json:"after"`
}

// An UndoResult reports what an undo did or, in a dry run, would do.
type UndoResult struct {
	// What is "costs", "earnings" or "conversions" if the counts refer to those rather than to links.
	What string `json:"what,omitempty"`

	Created int `json:"created"` // number of links
	Updated int `json:"updated"`
	Deleted int `json:"deleted"`

	Differences *Differences `json:"differences,omitempty"` // set only for a dry run
	Settings    []string     `json:"settings"`              // names of the restored settings
	// Left lists the links that were not reverted because they have changed again. It has at most
	// MaxListed entries.
	Left         []LinkName `json:"left"`
	LeftTotal    int        `json:"left_total"`
	SettingsLeft []string   `json:"settings_left"`

	Index uint64 `json:"index"`
}

// A LinkPage is the response to GET /v1/links. L is the representation of one link.
type LinkPage[L any] struct {
	Links      []L     `json:"links"`
	NextCursor *string `json:"next_cursor"`     // nil on the last page
	Total      *int    `json:"total,omitempty"` // number of links on all pages; nil unless requested
}

// A TagList is the response to GET /v1/tags.
type TagList struct {
	Tags      []TagCount `json:"tags"`
	Truncated bool       `json:"truncated"` // there are more tags
}

// A TagCount is a tag with the number of links that have it.
type TagCount struct {
	Tag   string `json:"tag"`
	Links int    `json:"links"`
}

// A DomainList is the response to GET /v1/domains.
type DomainList struct {
	Domains []Domain `json:"domains"`
}

// A ChangePage is the response to GET /v1/changes.
type ChangePage struct {
	Changes    []Change `json:"changes"`
	NextCursor *string  `json:"next_cursor"` // nil on the last page
}
