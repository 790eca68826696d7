package nginx

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/pcre"
	"turnout/internal/advice"
	"turnout/internal/textfile"
)

// Limits on includes, which stop cycles and exponential expansion.
const (
	maxIncludeDepth = 16
	maxIncludes     = 1000
)

// maxBuffered limits the number of statements that are buffered while it is unknown whether the
// file is a configuration or a list of map entries. At the limit, the file is treated as a list of
// entries.
const maxBuffered = 64

// A fileKind distinguishes a bare list of map entries from a configuration with blocks.
type fileKind uint8

const (
	kindUnknown   fileKind = iota
	kindEntryList          // map entries only, as in a file that a map includes
	kindConfig             // a configuration that contains the map block
)

// A mapDecoder converts one nginx map to links, as described in the package documentation. It also
// checks that the directives that use the map behave as the links will.
//
// Other code reuses parts of it. Setting flat or onEntry diverts the raw entries instead of
// converting them, and mapEncoder and configDecoder call entryLinks directly.
type mapDecoder struct {
	entry.Queue
	files    []*inputFile // stack of open files, innermost include last
	included int          // number of files included so far

	kind     fileKind
	buffered []statement // statements read while kind is kindUnknown
	inMap    bool
	// rewriteLine is the line of the last rewrite in the current block that changes the path, or 0
	// if there is none.
	rewriteLine       int
	outerRewriteLines []int    // saved rewriteLine of each enclosing block
	mapNames          []string // variables of the first maps in the file, for error messages
	// variable is the variable that the selected map sets. It is empty until the map is found.
	variable string
	// pendingUses holds the directives that precede the map and may use it. They are checked once
	// the map has been read.
	pendingUses []mapUse

	source       string // canonical source expression, such as "$uri"
	hostnames    bool   // the map has the hostnames keyword
	defaultEntry *defaultEntry
	// firstEscaped is the first entry whose value has percent escapes that a rewrite directive
	// would decode.
	firstEscaped entry.Item
	mapDone      bool // the map has been read to its end
	noDefault    bool // the map has no default, and the import has no prefix
	eof          bool
	flat         *flattener                                   // if non-nil, receives the raw entries
	onEntry      func(at entry.Item, key, value string) error // if non-nil, receives the raw entries
}

// An inputFile is the main file or an included file that is being read.
type inputFile struct {
	lexer      *lexer
	name       string
	file       io.Closer
	includedBy entry.Item // position of the include directive
	remaining  []string   // further files that match the same include
}

// NewMapDecoder returns a decoder for one map: a map block, a configuration that contains one, or a
// bare list of map entries. The decoder implements [io.Closer], to close included files.
func NewMapDecoder(o entry.Options, file *entry.Text) entry.Decoder { return newMapDecoder(o, file) }

func newMapDecoder(o entry.Options, file *entry.Text) *mapDecoder {
	m := &mapDecoder{Queue: entry.NewQueue(o, file, entry.PathCaseSettings(true)), source: cmp.Or(o.Source, "$uri")}
	m.Opts.Prefix = entry.LowerASCII(o.Prefix)

	m.files = []*inputFile{{lexer: &lexer{src: file.Reader, line: 1, strict: true}, file: io.NopCloser(file)}}
	return m
}

// Close closes all open files.
func (m *mapDecoder) Close() (err error) {
	for _, f := range m.files {
		err = errors.Join(err, f.file.Close())
	}
	m.files, m.eof = nil, true
	return err
}

// NoDefault reports whether the map has been read to its end and has no default target, and if so
// returns the domain of its links.
func (m *mapDecoder) NoDefault() (domain string, none bool) {
	if !m.noDefault {
		return "", false
	}
	return m.Opts.DefaultDomain(), true
}

func (m *mapDecoder) Next() (entry.Item, error) {
	for {
		if it, ok := m.Pop(); ok {
			return it, nil
		}
		if m.eof {
			return entry.Item{}, io.EOF
		}
		f := m.files[len(m.files)-1]
		s, err := f.lexer.next()
		switch {
		case errors.Is(err, io.EOF) && len(m.files) > 1:
			m.files = m.files[:len(m.files)-1]
			err = f.file.Close()
			m.pushFile(f.includedBy, f.remaining)
		case errors.Is(err, io.EOF):
			err = m.handleEOF()
		case err != nil:
			err = fmt.Errorf("read links: %w", err)
		default:
			err = m.handleStatement(s)
		}
		if err != nil {
			return entry.Item{}, err
		}
	}
}

// position returns an item with the file, line and first word of s.
func (m *mapDecoder) position(s statement) entry.Item {
	it := entry.Item{File: m.files[len(m.files)-1].name, Line: s.line}
	if len(s.words) > 0 {
		it.Slug = entry.Clip(s.words[0].text)
	}
	return it
}

// fatalf returns an [*entry.FormatError], which ends decoding. The message names the current file
// if it is an included one.
func (m *mapDecoder) fatalf(line int, format string, args ...any) error {
	problem := fmt.Errorf(format, args...)
	if name := m.files[len(m.files)-1].name; name != "" {
		problem = fmt.Errorf("%s: %w", name, problem)
	}
	return textfile.NewFormatError(line, problem)
}

// handleEOF is called at the end of the main file. It fails if a block is still open or the
// requested map wasn't found.
func (m *mapDecoder) handleEOF() error {
	line := m.files[0].lexer.line
	switch {
	case m.kind == kindUnknown && len(m.buffered) > 0:
		m.setKind(kindEntryList)
		return nil
	case m.inMap:
		return m.fatalf(line, `the file ends inside the map, want "}"`)
	case len(m.outerRewriteLines) > 0:
		return m.fatalf(line, `the file ends inside a block, want "}"`)
	case m.kind == kindConfig && m.variable == "":
		return m.fatalf(1, "the file has no %s", m.wantedMap())
	case m.kind != kindConfig && m.Opts.Map != "":
		return m.fatalf(1, "the file is a list of entries without a map block; leave map out")
	}
	m.eof = true
	return m.finishMap()
}

// wantedMap describes the map that wasn't found. The result follows the words "the file has no" in
// an error message.
func (m *mapDecoder) wantedMap() string {
	if m.Opts.Map == "" {
		return "map block or map entries; included files are only read inside a map"
	}
	return fmt.Sprintf("map block for the variable %s, only for: %s", variableName(m.Opts.Map), strings.Join(m.mapNames, ", "))
}

// handleStatement dispatches s according to the kind of file. While that is unknown, statements
// that could be either directives or map entries are buffered.
func (m *mapDecoder) handleStatement(s statement) error {
	switch {
	case m.inMap, m.kind == kindEntryList:
		return m.handleInsideMap(s)
	case m.kind == kindConfig:
		return m.handleOutsideMap(s)
	case s.end == '{' && s.err == nil && isDirective(s.words[0].text):
		m.setKind(kindConfig)
		return m.handleOutsideMap(s)
	}
	m.buffered = append(m.buffered, s)
	if len(m.buffered) == maxBuffered || s.end == '}' || len(s.words) > 0 && !isDirective(s.words[0].text) {
		m.setKind(kindEntryList)
	}
	return nil
}

// isDirective reports whether name could be the name of a directive. It returns false for the
// keywords that appear only inside a map.
func isDirective(name string) bool {
	switch name {
	case "default", "hostnames", "volatile":
		return false
	}
	for i := range len(name) {
		if !pcre.IsWordByte(name[i]) {
			return false
		}
	}
	return true
}

// setKind records the kind of file. If the file is a list of entries, the buffered statements are
// replayed as entries. If it is a configuration, they are top-level directives and are dropped.
func (m *mapDecoder) setKind(kind fileKind) {
	x := m.files[0].lexer
	m.kind = kind
	if kind == kindEntryList {
		x.queue = append(m.buffered, x.queue...)
	} else {
		x.strict = false
	}
	m.buffered = nil
}

// handleOutsideMap processes a statement of a configuration outside the selected map.
func (m *mapDecoder) handleOutsideMap(s statement) error {
	switch {
	case s.end == '{' && len(s.words) == 3 && s.words[0].text == "map":
		return m.openMap(s)
	case s.end == '{':
		return m.enterBlock(s)
	case s.end == '}':
		return m.leaveBlock(s)
	case s.err == nil:
		m.handleDirective(s)
	}
	return nil
}

// openMap handles the start of a map block. If Options.Map names a different variable, the block is
// skipped. openMap fails if a second map qualifies or the map's source is unsupported.
func (m *mapDecoder) openMap(s statement) error {
	variable := variableName(s.words[2].text)
	if len(m.mapNames) < 16 {
		m.mapNames = append(m.mapNames, entry.Clip(variable))
	}
	if m.Opts.Map != "" && !strings.EqualFold(variable, variableName(m.Opts.Map)) {
		return m.enterBlock(s)
	}
	if m.variable != "" {
		return m.fatalf(s.line, "%w", advice.Newf("there is a second map, of %s, after that of %s; choose one", entry.Clip(variable), m.variable).
			InText(", as in map=%s", m.variable[1:]).Offer(advice.Set("map", m.variable[1:]), advice.Set("map", strings.TrimPrefix(variable, "$"))))
	}
	source, ok := canonicalSource(s.words[1].text)
	if !ok {
		return m.fatalf(s.line, "%w", advice.Newf("the map of %s uses %q, which isn't the path: want $uri, $request_uri, $host$uri or $host; "+
			"if this isn't the map with the links, ", entry.Clip(variable), entry.Clip(s.words[1].text)).
			InText("choose another one, as in map=target").InSummary("remove it from the file").Offer(advice.Ask("map")))
	}
	if m.Opts.Source != "" && source != m.Opts.Source {
		return m.fatalf(s.line, "the map of %s uses %s, but source=%s was given", entry.Clip(variable), source, m.Opts.Source)
	}
	m.source = source
	m.variable = variable
	m.inMap = true
	if m.flat != nil {
		m.flat.openBlock(m.position(s), source, variable)
	}
	m.files[0].lexer.strict = true
	return nil
}

// variableName normalizes "name", "$name" and "${name}" to "$name".
func variableName(s string) string {
	name := strings.TrimPrefix(s, "$")
	name = strings.TrimSuffix(strings.TrimPrefix(name, "{"), "}")
	return "$" + name
}

// canonicalSource normalizes the source expression of a map, and reports whether it is one of the
// supported sources.
func canonicalSource(expr string) (string, bool) {
	segments, err := splitValue(expr)
	var b strings.Builder
	for _, p := range segments {
		name := strings.ToLower(p.text)
		if !p.variable {
			return "", false
		}
		if name == "document_uri" {
			name = "uri"
		}
		b.WriteString("$" + name)
	}
	source := b.String()
	return source, err == nil && slices.Contains([]string{"$uri", "$request_uri", "$host$uri", "$host"}, source)
}

// include starts reading the files that the include directive s names.
func (m *mapDecoder) include(s statement) error {
	pattern := s.words[1].text
	if m.Opts.Include == nil {
		m.Reject(m.position(s), advice.Newf("the API can't read included files; use the command line: turnout import --root DIR").
			WithSummary("included files can't be read; paste their lines in place of this include, or import them separately"))
		return nil
	}
	if len(m.files) > maxIncludeDepth {
		return m.fatalf(s.line, "include %q: includes are nested more than %d deep", entry.Clip(pattern), maxIncludeDepth)
	}
	names, err := m.Opts.Include.Glob(pattern)
	if err != nil {
		m.Reject(m.position(s), fmt.Errorf("include %q: %w", entry.Clip(pattern), err))
		return nil
	}
	if m.included += len(names); m.included > maxIncludes {
		return m.fatalf(s.line, "include %q: more than %d files are included", entry.Clip(pattern), maxIncludes)
	}
	m.pushFile(m.position(s), names)
	return nil
}

// pushFile opens the first readable file in names and makes it the current input. The remaining
// names are opened when that file ends. Each file that can't be opened produces a rejected item.
func (m *mapDecoder) pushFile(includedBy entry.Item, names []string) {
	for i, name := range names {
		f, err := m.Opts.Include.Open(name)
		if err != nil {
			m.Reject(includedBy, fmt.Errorf("include %q: %w", entry.Clip(name), err))
			continue
		}
		lex := &lexer{src: bufio.NewReaderSize(f, 8<<10), line: 1, strict: true}
		m.files = append(m.files, &inputFile{lex, name, f, includedBy, names[i+1:]})
		return
	}
}
