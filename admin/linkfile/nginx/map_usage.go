package nginx

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/internal/advice"
	"turnout/raftstore/link"
)

// ErrUsageMismatch indicates that a directive uses the map in a way that the imported links won't
// reproduce, for example with a different status. It is returned wrapped, in the Err field of an
// item.
var ErrUsageMismatch = errors.New("the file uses its map differently than the links would")

// A usageError describes an [ErrUsageMismatch].
type usageError struct{ problem error }

func (e usageError) Error() string { return e.problem.Error() }

func (e usageError) Unwrap() []error { return []error{ErrUsageMismatch, e.problem} }

// Limits on the state kept for the configuration around a map.
const (
	maxBlocks = 1000 // nesting depth of blocks
	maxUses   = 1000 // number of saved directives that precede the map and may use it
)

// A mapUse is a return, rewrite or set directive that may refer to the map's variable.
type mapUse struct {
	statement
	// rewriteLine is the line of an earlier rewrite in the same block that changes the path, or 0
	// if there is none.
	rewriteLine int
}

// enterBlock handles the start of a block other than the selected map.
func (m *mapDecoder) enterBlock(s statement) error {
	if len(m.outerRewriteLines) == maxBlocks {
		return m.fatalf(s.line, "blocks are nested more than %d deep", maxBlocks)
	}
	m.outerRewriteLines = append(m.outerRewriteLines, m.rewriteLine)
	// A rewrite in the parent block also affects an if block, but no other kind of block.
	if s.err != nil || s.words[0].text != "if" {
		m.rewriteLine = 0
	}
	return nil
}

// leaveBlock handles the end of a block other than the selected map.
func (m *mapDecoder) leaveBlock(s statement) error {
	last := len(m.outerRewriteLines) - 1
	if last < 0 {
		return m.fatalf(s.line, `there is no block that this "}" could end`)
	}
	m.outerRewriteLines, m.rewriteLine = m.outerRewriteLines[:last], m.outerRewriteLines[last]
	return nil
}

// handleDirective processes a directive outside the map. A directive that may use the map is
// checked immediately if the map has already been read, and is saved for later otherwise.
func (m *mapDecoder) handleDirective(s statement) {
	value, status, _ := parseAction(s)
	switch u := (mapUse{s, m.rewriteLine}); {
	case !strings.Contains(value, "$"): // no variables, so it can't use the map
		if status > 300 && status < 309 {
			m.Text.Advise(s.line, "", advice.Newf("redirects in server blocks were skipped").InText("; to include them, set format=nginx").Offer(advice.Set("format", "nginx")))
		}
	case m.mapDone:
		m.checkUse(u)
	case len(m.pendingUses) < maxUses: // the map's variable and entries aren't known yet
		m.pendingUses = append(m.pendingUses, u)
	}
	if s.words[0].text == "rewrite" && status == 0 {
		m.rewriteLine = s.line
	}
}

// parseAction parses a return, rewrite or set directive. It returns the target or assigned value,
// the response status, and whether nginx appends the request's query to the target. The status is 0
// for set, for an internal rewrite and for any other directive.
func parseAction(s statement) (value string, status int, appendsQuery bool) {
	name, n := s.words[0].text, len(s.words)
	switch {
	case name == "set" && n == 3:
		return s.words[2].text, 0, false
	case name == "return" && n == 2:
		if status, err := strconv.Atoi(s.words[1].text); err == nil {
			return "", status, false
		}
		return s.words[1].text, 302, false
	case name == "return" && n == 3:
		status, _ = strconv.Atoi(s.words[1].text)
		return s.words[2].text, status, false
	case name != "rewrite" || n < 3:
		return "", 0, false
	}
	value, dropsQuery := strings.CutSuffix(s.words[2].text, "?")
	switch flag := s.words[n-1].text; {
	case flag == "permanent":
		status = 301
	case flag == "redirect", strings.HasPrefix(value, "http://"), strings.HasPrefix(value, "https://"), strings.HasPrefix(value, "$scheme"):
		status = 302
	}
	return value, status, !dropsQuery
}

// checkUse queues an [ErrUsageMismatch] for each difference between the behaviour of the directive
// u and that of the imported links. It ignores directives that don't use the map. When a map is
// flattened with Options.AsUsed, the first redirect sets the status and query mode instead of being
// checked against them.
func (m *mapDecoder) checkUse(u mapUse) {
	value, status, appendsQuery := parseAction(u.statement)
	segments, _ := splitValue(value) // nginx itself rejects a malformed value
	if !slices.ContainsFunc(segments, func(p segment) bool { return p.is(m.variable[1:]) }) {
		return
	}
	isRewrite := u.words[0].text == "rewrite"
	if n := len(segments); !appendsQuery && n == 3 && segments[1].is("is_args") && (segments[2].is("args") || segments[2].is("query_string")) {
		segments, appendsQuery = segments[:1], true
	}
	if m.Opts.AsUsed && m.flat != nil && status != 0 && len(segments) == 1 {
		m.Opts.AsUsed, m.Opts.Status = false, status
		if appendsQuery { // later uses are checked against this one
			m.Opts.Query = link.QueryAppend
		}
		m.flat.Status, m.flat.Query = m.Opts.Status, m.Opts.Query
		if m.Opts.Status != 302 || appendsQuery {
			m.Text.Note(u.line, "", "the links will work like this directive: status=%d query=%v", m.Opts.Status, m.Opts.Query)
		}
	}
	switch {
	case isRewrite && status == 0:
		return // an internal rewrite, not a redirect
	case status == 0:
		m.rejectUse(u, "this copies the map's value to %s, which the import can't follow; use %s itself there",
			entry.Clip(u.words[1].text), m.variable)
		return
	case len(segments) > 1:
		m.rejectUse(u, "this redirects to %q, but the links will only use %s; add the rest to the values of the map", entry.Clip(value), m.variable)
		return
	case u.rewriteLine > 0:
		m.rejectUse(u, "the rewrite in line %d comes first and changes the path, so the map doesn't get the path that visitors send", u.rewriteLine)
	case status != m.Opts.DefaultStatus():
		m.rejectUse(u, "%w", advice.Newf("this returns %d, but the links will return %d", status, m.Opts.DefaultStatus()).
			InText("; set status=%d", status).Offer(advice.Set("status", strconv.Itoa(status))))
	}
	m.checkEscapes(u, isRewrite, appendsQuery)
	switch appends := m.Opts.Query == link.QueryAppend; {
	case appendsQuery && !appends:
		m.rejectUse(u, "%w", advice.Newf("this appends the visitor's parameters, but the links will drop them").InText("; set query=append").Offer(advice.Set("query", "append")))
	case !appendsQuery && appends:
		m.rejectUse(u, "%w", advice.Newf("this drops the visitor's parameters, but the links will append them").InText("; don't set query").Offer(advice.Set("query", "drop")))
	}
}

// checkEscapes reports a mismatch if the directive and the imported links would treat percent
// escapes in the map's values differently. nginx decodes the escapes in a rewrite directive, and
// the import decodes them if query=append is set.
func (m *mapDecoder) checkEscapes(u mapUse, isRewrite, appendsQuery bool) {
	switch {
	case m.firstEscaped.Line == 0:
	case isRewrite && !appendsQuery:
		m.rejectUse(u, "this decodes escapes in targets, but the links won't; write the target of %s, line %d, decoded",
			m.firstEscaped.Slug, m.firstEscaped.Line)
	case !isRewrite && appendsQuery && m.Opts.Query == link.QueryAppend:
		m.rejectUse(u, "this doesn't decode escapes in targets, but the links will; write the target of %s, line %d, decoded",
			m.firstEscaped.Slug, m.firstEscaped.Line)
	}
}

func (m *mapDecoder) rejectUse(u mapUse, format string, args ...any) {
	m.Reject(m.position(u.statement), usageError{fmt.Errorf(format, args...)})
}
