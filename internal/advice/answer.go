package advice

import (
	"slices"
	"strings"
)

// An Answer is one way to resolve a doubt about a file.
type Answer struct {
	Label      string   `json:"label"`      // an imperative, such as: read "Short URL" as the slug
	Parameters []Choice `json:"parameters"` // all of them are added to the import
}

// Answer adds an answer, and names its parameters in the text. The likeliest answer comes first. An
// answer with a value that is too long is left out.
func (m *Message) Answer(label string, parameters ...Choice) *Message {
	if slices.ContainsFunc(parameters, func(c Choice) bool { return len(c.Value) > maxValue }) {
		return m
	}
	m.Answers = append(m.Answers, Answer{label, parameters})
	texts := make([]string, len(parameters))
	for i, c := range parameters {
		texts[i] = c.String()
	}
	return m.InText("; to %s, set %s", label, strings.Join(texts, " "))
}

// SampleSize is the maximum number of rows in a sample.
const SampleSize = 5

// WithSample sets the first rows of the file as they would turn out if the doubt were ignored.
func (m *Message) WithSample(rows ...string) *Message {
	m.Sample = rows
	return m
}

// String formats c as a parameter in a message, as in column=slug='Short URL'.
func (c Choice) String() string {
	text := c.Parameter + "="
	if c.Field != "" {
		text += c.Field + "="
	}
	if c.Value == "" {
		return text + "VALUE"
	}
	return text + Quote(c.Value)
}

// Quote returns text as one word for a shell.
func Quote(text string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:"
	if text != "" && strings.Trim(text, plain) == "" {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
