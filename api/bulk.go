package api

// A BulkEdit is the body of POST /v1/bulk/links. It selects links with either Links or Search.
type BulkEdit struct {
	Links  []SelectedLink `json:"links,omitempty"`
	Search *LinkSearch    `json:"search,omitempty"`

	AddTags    []string         `json:"add_tags,omitempty"`
	RemoveTags []string         `json:"remove_tags,omitempty"`
	Replace    *TextReplacement `json:"replace,omitempty"` // applies to all targets of a link
	Enabled    *bool            `json:"enabled,omitempty"`
	Delete     bool             `json:"delete,omitempty"` // can't be combined with other actions

	// IfPlan, if not empty, is the Plan of a dry run. The edit then fails unless it has exactly the
	// effects that the dry run reported.
	IfPlan string `json:"if_plan,omitempty"`
}

// MaxSelectedLinks is the maximum length of [BulkEdit.Links].
const MaxSelectedLinks = 10_000

// A SelectedLink names a link in a [BulkEdit].
type SelectedLink struct {
	Domain   string `json:"domain,omitempty"`
	Match    string `json:"match,omitempty"`
	Slug     string `json:"slug"`
	Revision uint64 `json:"revision,omitempty"` // if not 0, the revision that the link must have
}

// A LinkSearch selects links like the parameters of GET /v1/links. The zero value selects all links.
type LinkSearch struct {
	Domain string `json:"domain,omitempty"`
	Prefix string `json:"prefix,omitempty"`
	Tag    string `json:"tag,omitempty"`
	Text   string `json:"text,omitempty"`
	Broken bool   `json:"broken,omitempty"`
}

// A TextReplacement replaces each occurrence of a plain, case-sensitive text.
type TextReplacement struct {
	Find string  `json:"find"`
	With *string `json:"with"` // required, but may be empty
}

// A BulkResult reports what a [BulkEdit] did or, in a dry run, would do.
type BulkResult struct {
	Matched   int `json:"matched"` // sum of the five counts that follow
	Updated   int `json:"updated"`
	Deleted   int `json:"deleted"`
	Unchanged int `json:"unchanged"`
	// Skipped is the number of links that were left alone, because another client wrote them during
	// a large edit.
	Skipped int `json:"skipped"`
	// Rejected is the number of links that would become invalid, don't exist or have another
	// revision. It is 0 except in a dry run.
	Rejected int `json:"rejected"`

	Errors      []LinkName   `json:"errors"`                // first MaxListed rejected links
	Differences *Differences `json:"differences,omitempty"` // set only for a dry run

	// GivesLinks lists the existing links that partners gain.
	GivesLinks []GivenLinks `json:"gives_links,omitempty"`

	Plan   string `json:"plan"`             // identifies the effects; see BulkEdit.IfPlan
	Change string `json:"change,omitempty"` // ID in the history; empty if nothing was recorded
	Index  uint64 `json:"index"`
}
