package client

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// ImportAnswer is the answer to POST /v1/import.
type ImportAnswer struct {
	Format string `json:"format"` // of the file

	Created   int `json:"created"`
	Updated   int `json:"updated"`
	Unchanged int `json:"unchanged"`
	Deleted   int `json:"deleted"`

	Rejected int         `json:"rejected"`
	Errors   []LineError `json:"errors"` // of the first rejected lines
	Warned   int         `json:"warned"`
	Warnings []LineError `json:"warnings"` // of the first lines warned of
	Notices  []Notice    `json:"notices"`
	Skipped  int         `json:"skipped"`

	Settings    []SettingsChange `json:"settings"`
	Differences *struct {
		Created []LinkName `json:"created"`
		Updated []LinkName `json:"updated"`
		Deleted []LinkName `json:"deleted"`
	} `json:"differences"`
}

// SettingsChange says which settings of a domain an import has changed.
type SettingsChange struct {
	Domain   string         `json:"domain"`
	Settings map[string]any `json:"settings"` // null: not changed
	Cleared  []string       `json:"cleared"`
	Unknown  bool           `json:"outcome_unknown"`
}

// Notice says what was made of a file that its owner may not expect.
type Notice struct {
	File   string `json:"file"` // empty: the file itself
	Line   int    `json:"line"` // 0: the file as a whole
	Slug   string `json:"slug"`
	Notice string `json:"notice"`
	Times  int    `json:"times"`
}

// LineError says what is wrong with a line of an imported file.
type LineError struct {
	File  string `json:"file"` // empty: the file itself
	Line  int    `json:"line"`
	Slug  string `json:"slug"`
	Error string `json:"error"`
}

func (s SettingsChange) String() string {
	var now []string
	for _, field := range slices.Sorted(maps.Keys(s.Settings)) {
		if v := s.Settings[field]; v != nil {
			now = append(now, field+" "+Printable(fmt.Sprint(v)))
		}
	}
	for _, field := range s.Cleared {
		now = append(now, field+" cleared")
	}
	text := fmt.Sprintf("settings of %s: %s", s.Domain, strings.Join(now, ", "))
	if s.Unknown {
		text += " (the outcome is unknown: check the settings before you repeat the command)"
	}
	return text
}
