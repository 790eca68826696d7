package api

import (
	"turnout/internal/advice"
	"turnout/raftstore/link"
)

// An ImportResult reports what a link import did or, in a dry run, would do. A link is counted
// once, even if several lines have its key.
type ImportResult struct {
	Format string `json:"format"` // specified or detected format of the file

	Created   int `json:"created"`
	Updated   int `json:"updated"`
	Unchanged int `json:"unchanged"`
	// Deleted is the number of links that a replacement removed. It also counts links that were
	// superseded because the file has an equivalent link with another match type.
	Deleted int `json:"deleted"`

	Rejected int         `json:"rejected"`
	Errors   []LineError `json:"errors"` // first MaxListed rejected lines
	Warned   int         `json:"warned"`
	Warnings []LineError `json:"warnings"` // first MaxListed warnings
	Notices  []Notice    `json:"notices"`
	Skipped  int         `json:"skipped"` // number of entries whose keys do not begin with key_prefix

	TableColumns

	// Settings lists the domains whose settings the import changed or may have changed. It has at
	// most MaxListed entries.
	Settings    []SettingsChange `json:"settings"`
	Differences *Differences     `json:"differences,omitempty"` // set only for a dry run

	// Sample shows the first links as they would turn out. It is set only for a dry run.
	Sample []string `json:"sample,omitempty"`

	// GivesLinks lists the existing links that partners gain.
	GivesLinks []GivenLinks `json:"gives_links,omitempty"`

	// Change is the ID with which the import can be undone. It is empty if the import changed
	// nothing or the history is off.
	Change string `json:"change,omitempty"`

	// Index is the Raft index of the import's last write. In a dry run, it is the index of the
	// state that was read.
	Index uint64 `json:"index"`
}

// A LineError is an error or a warning about one line of an imported file.
type LineError struct {
	File  string `json:"file,omitempty"` // name of an included file; empty for the main file
	Line  int    `json:"line"`
	Slug  string `json:"slug"`
	Error string `json:"error"`

	Advice *advice.Advice `json:"advice,omitempty"` // nil if Error names no field or parameter
}

// A Notice reports that part of a file was interpreted in a way that the user may not expect. It is
// not an error.
type Notice struct {
	Line   int    `json:"line,omitempty"` // line of the first affected entry; 0 for the whole file
	Slug   string `json:"slug,omitempty"` // slug of the first affected entry
	Notice string `json:"notice"`
	Times  int    `json:"times"` // number of affected entries

	Advice *advice.Advice `json:"advice,omitempty"` // nil if Notice can be shown as it is
}

// A SettingsChange describes how an import changed a domain's settings to suit the file's links.
// Nil fields of Settings are unchanged, unless they are listed in Cleared.
type SettingsChange struct {
	Domain   string              `json:"domain"`
	Settings link.DomainSettings `json:"settings"`
	Cleared  []string            `json:"cleared,omitempty"`
	Unknown  bool                `json:"outcome_unknown,omitempty"` // the change may or may not have happened
}

// TableColumns reports how the columns of a table were read. It is empty for other files.
type TableColumns struct {
	Columns        []TableColumn `json:"columns,omitempty"` // the columns that were used, in file order
	SkippedColumns []string      `json:"skipped_columns,omitempty"`
}

// A TableColumn is a column of a table and the field that it was read as.
type TableColumn struct {
	Name  string `json:"name"`
	Field string `json:"field"`
}

// AddColumn records that the named column was read as field, or skipped if field is empty.
func (t *TableColumns) AddColumn(name, field string) {
	if field == "" {
		t.SkippedColumns = append(t.SkippedColumns, Clip(name))
	} else {
		t.Columns = append(t.Columns, TableColumn{Clip(name), field})
	}
}
