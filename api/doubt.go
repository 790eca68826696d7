package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"turnout/internal/advice"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
)

// A Doubt is a question about an imported file that the user has to answer before the file is imported.
type Doubt struct {
	Line     int    `json:"line"`
	Question string `json:"question"`
	// Sample shows the first rows as they would turn out if the doubt were ignored.
	Sample  []string        `json:"sample,omitempty"`
	Answers []advice.Answer `json:"answers"` // the likeliest first
}

// SampleSize is the maximum number of rows in the sample of a doubt or a dry run.
const SampleSize = advice.SampleSize

// SetFormatError adds the details of the problems with an imported file to p, and returns p. Each
// problem that parameters can resolve is also listed as a doubt.
func (p *Problem) SetFormatError(e *textfile.FormatError) *Problem {
	p.Line = e.Line
	p.Header = e.Header
	p.Advice = e.Advice()
	for _, other := range e.Others {
		p.Others = append(p.Others, LineError{Line: other.Line, Error: other.Problem, Advice: other.Advice()})
	}
	for _, problem := range append([]*textfile.FormatError{e}, e.Others...) {
		a := problem.Advice()
		answers := slices.Clone(a.Answers)
		if len(answers) == 0 {
			answers = answersOfChoices(a.Choices, e.Header)
		}
		if len(answers) == 0 {
			break // No answer to a later doubt would make the file acceptable.
		}
		p.Doubts = append(p.Doubts, Doubt{Line: problem.Line, Question: a.Summary, Sample: a.Sample, Answers: answers})
	}
	return p
}

// answersOfChoices returns an answer for each choice. The choice of any column stands for each column of header.
func answersOfChoices(choices []advice.Choice, header []string) []advice.Answer {
	const maxColumns = 100
	var answers []advice.Answer
	add := func(c advice.Choice) {
		if !slices.ContainsFunc(answers, func(a advice.Answer) bool { return a.Parameters[0] == c }) {
			answers = append(answers, advice.Answer{Label: labelOf(c), Parameters: []advice.Choice{c}})
		}
	}
	for _, c := range choices {
		if c.Field == "" || c.Value != "" {
			add(c)
			continue
		}
		for i, name := range header[:min(len(header), maxColumns)] {
			add(advice.Column(c.Field, cmp.Or(name, sheet.Position(i))))
		}
	}
	return answers
}

func labelOf(c advice.Choice) string {
	name := strings.ReplaceAll(cmp.Or(c.Field, c.Parameter), "_", " ")
	switch {
	case c.Field != "":
		return fmt.Sprintf("read %q as the %s", Clip(c.Value), name)
	case c.Parameter == "skip_column":
		return fmt.Sprintf("skip the column %q", Clip(c.Value))
	case c.Value == "":
		return "enter the " + name
	case c.Value == "true":
		return name
	}
	return fmt.Sprintf("use the %s %q", name, Clip(c.Value))
}
