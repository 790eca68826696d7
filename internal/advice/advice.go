// Package advice gives the messages about an imported file a structured form. The text of such a
// message names the parameters that resolve it, as in "set decimal=point or decimal=comma". Its
// [Advice] has the same information for a client that shows buttons instead of parameters.
package advice

import (
	"errors"
	"fmt"
	"strings"

	"turnout/internal/strictjson"
)

// Codes identify the messages that a client may want to handle itself. openapi.yaml lists them.
const (
	MissingColumn    = "missing-column"    // no column was found for a required field
	MisspelledColumn = "misspelled-column" // the name of an unknown column resembles that of a field
	SkippedColumns   = "skipped-columns"   // unknown columns were skipped
	NameTaken        = "name-taken"        // a new partner's name or link is in use
)

// Advice is the structured form of a message.
type Advice struct {
	Code  string `json:"code,omitempty"`
	Field string `json:"field,omitempty"` // the field whose value is at fault
	// Summary is the message without its line, its field and any parameters.
	Summary string   `json:"summary"`
	Choices []Choice `json:"choices,omitempty"` // alternatives

	// Sample and Answers are set for a doubt, and reach the client as part of that.
	Sample  []string `json:"-"`
	Answers []Answer `json:"-"`
}

// A Choice is a parameter with which to repeat the import.
type Choice struct {
	Parameter string `json:"parameter"`
	Field     string `json:"field,omitempty"` // set only for the parameter "column"
	Value     string `json:"value,omitempty"` // empty if the user has to supply it
}

// Set returns the choice to set a parameter to value.
func Set(parameter, value string) Choice { return Choice{Parameter: parameter, Value: value} }

// Ask returns the choice to set a parameter to a value that only the user knows.
func Ask(parameter string) Choice { return Choice{Parameter: parameter} }

// Column returns the choice to read a field from the named column. If name is empty, the user has
// to pick the column.
func Column(field, name string) Choice { return Choice{Parameter: "column", Field: field, Value: name} }

// A Message is an error or a notice that has advice. Its methods change and return the receiver.
type Message struct {
	Advice
	text  string
	cause error
}

// Newf returns a message whose text and summary are formatted as by [fmt.Sprintf].
func Newf(format string, args ...any) *Message {
	text := fmt.Sprintf(format, args...)
	return &Message{Advice: Advice{Summary: text}, text: text}
}

func (m *Message) Error() string { return m.text }
func (m *Message) Unwrap() error { return m.cause }

// InText appends to the text only. It is for the part of a message that names parameters.
func (m *Message) InText(format string, args ...any) *Message {
	m.text += fmt.Sprintf(format, args...)
	return m
}

// InSummary appends to the summary only.
func (m *Message) InSummary(format string, args ...any) *Message {
	m.Summary += fmt.Sprintf(format, args...)
	return m
}

// WithSummary replaces the summary.
func (m *Message) WithSummary(format string, args ...any) *Message {
	m.Summary = fmt.Sprintf(format, args...)
	return m
}

// WithCode sets the code.
func (m *Message) WithCode(code string) *Message {
	m.Code = code
	return m
}

// maxValue is the maximum length in bytes of the value of a choice. Values come from the file, and
// can't be shortened like those in a text.
const maxValue = 1024

// Offer adds choices, except for those whose values are too long.
func (m *Message) Offer(choices ...Choice) *Message {
	for _, c := range choices {
		if len(c.Value) <= maxValue {
			c.Value = strings.Clone(c.Value) // The value may be part of a large row.
			m.Choices = append(m.Choices, c)
		}
	}
	return m
}

// InField returns err as an error about the value of a field. Its text starts with the field's name.
func InField(field string, err error) error {
	m := &Message{Advice: Advice{Summary: err.Error()}, text: field + ": " + err.Error(), cause: err}
	if a := Of(err); a != nil && a.Field == "" {
		m.Advice = *a
	}
	m.Field = field
	return m
}

// Fieldf is like [InField] for a formatted problem.
func Fieldf(field, format string, args ...any) error { return InField(field, Newf(format, args...)) }

// Of returns the advice of the first [*Message] or [*strictjson.FieldError] in err's tree, or nil if
// there is none. The summary keeps whatever other errors have added to the text.
func Of(err error) *Advice {
	var a Advice
	var text string
	if m, ok := errors.AsType[*Message](err); ok {
		a, text = m.Advice, m.text
	} else if f, ok := errors.AsType[*strictjson.FieldError](err); ok && f.Field != "" {
		a, text = Advice{Field: f.Field, Summary: f.Problem}, f.Error()
	} else {
		return nil
	}
	a.Summary = strings.ReplaceAll(strings.Replace(err.Error(), text, a.Summary, 1), "\n", "; ") // errors.Join uses newlines
	return &a
}
