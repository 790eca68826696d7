package client

import (
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"turnout/api"
	"turnout/raftstore/link"
)

// PrintLinks prints one link per line, prefixed with mark. If total exceeds len(links), a last line
// gives the number omitted.
func PrintLinks(w io.Writer, mark string, links []api.LinkName, total int) {
	for _, l := range links {
		fmt.Fprintf(w, "%s%s\n", mark, FormatLink(l))
	}
	if more := total - len(links); more > 0 {
		fmt.Fprintf(w, "%s… and %d more\n", mark, more)
	}
}

// Printable returns s, quoted if it contains unprintable characters. Use it for untrusted text,
// which could otherwise control the terminal.
func Printable(s string) string {
	if strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return strconv.Quote(s)
	}
	return s
}

// parameterPattern matches the import and export parameters that appear in a node's messages.
var parameterPattern = regexp.MustCompile(`(^|\s)(absent|assign|case|column|domain|format|map|prefix|query|scheme|slug_from|source|status|drop_labels|drop_revisions|` +
	`currency|dates|decimal|filter|ignore_totals|only_new|remove|skip_column|total_label|(?:lead|sale|rejected|ignore)_status)=(\*|\$[\w$]+|true\b)?`)

// AsFlags rewrites the query parameters in a node's message as command-line flags, for example
// "domain=*" as "--domain '*'". Values that a shell would expand are quoted.
func AsFlags(text string) string {
	return parameterPattern.ReplaceAllStringFunc(text, func(found string) string {
		p := parameterPattern.FindStringSubmatch(found)
		flag := p[1] + "--" + strings.ReplaceAll(p[2], "_", "-")
		switch {
		case p[3] == "":
			return flag + " "
		case p[3] == "true" && !strings.HasSuffix(p[2], "_status"): // a status word can be "true"
			return flag
		}
		return flag + " '" + p[3] + "'"
	})
}

// FormatLink returns the name of a link for a list, followed by its error if it has one.
func FormatLink(n api.LinkName) string {
	text := Printable(n.Slug)
	switch {
	case n.Slug == "": // refers to a setting of the domain
		text = n.Domain
	case n.Domain != link.AnyDomain:
		text = n.Domain + " " + text
	}
	if n.Match == link.Regex.String() {
		text += " (regex)"
	}
	if n.Error != "" {
		text += ": " + AsFlags(n.Error)
	}
	return text
}
