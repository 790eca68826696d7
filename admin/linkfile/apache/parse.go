package apache

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"turnout/admin/linkfile/entry"
	"turnout/internal/advice"
)

// Limits on what is kept in memory until the end of the file.
const (
	maxKeptLines = 500_000
	maxKeptBytes = 64 << 20
)

// A directive is a Redirect directive of any kind, a RewriteRule or an ErrorDocument.
type directive struct {
	line   int
	name   string // in lower case
	args   []string
	server *server
	conds  []rewriteCond // the conditions of a RewriteRule
	err    error         // non-nil if the directive is in a section that links can't express

	// These fields record the outcome of the conversion, which may happen once for each host.
	used     bool   // the directive was converted or rejected for some host
	rejected bool   // an error has been reported
	skipped  string // why the directive didn't apply to a host
}

// label returns the path or pattern of d, which identifies it in messages.
func (d *directive) label() string {
	args := d.args
	if len(args) > 1 && strings.HasPrefix(d.name, "redirect") && redirectStatus(args[0]) != 0 {
		args = args[1:]
	}
	if len(args) == 0 {
		return ""
	}
	return entry.Clip(args[0])
}

// A scope holds the directives at the top level of a server, or those of a Directory section.
type scope struct {
	directory string // argument of the Directory section; empty at the top level

	rules     []*directive
	redirects []*directive
	errorDocs map[string]*directive // the ErrorDocument directives for 404 and 410

	engine  string // "on", "off", or empty if RewriteEngine isn't set
	base    string // value of RewriteBase, with a trailing slash
	inherit string // "inherit" or "inheritbefore", if RewriteOptions has one of them
	conds   []rewriteCond
}

// A server is the main server or a virtual host.
type server struct {
	scope
	line        int
	names       []string // ServerName and ServerAlias, as written
	root        string   // DocumentRoot
	tls, port80 bool
	directories []*scope
}

// A parser reads a whole configuration into servers and scopes.
type parser struct {
	text   *entry.Text
	reject func(entry.Item, error)

	main       server
	hosts      []*server
	directives []*directive // all directives of all scopes, in file order
	sections   []section
	defines    map[string]string

	keptLines, keptBytes int
}

// parse reads the file to its end.
func (p *parser) parse() error {
	for {
		line, number, err := p.readLine()
		if err == nil {
			err = p.parseLine(strings.TrimSpace(line), number)
		}
		switch {
		case errors.Is(err, io.EOF):
			return p.checkSectionsClosed()
		case errors.As(err, new(entry.SyntaxError)):
			p.reject(entry.Item{Line: number}, err)
		case err != nil:
			return err
		}
		if p.keptLines > maxKeptLines || p.keptBytes > maxKeptBytes {
			return &entry.FormatError{Line: number, Problem: fmt.Sprintf("the file has more than %d directives or %d MiB of them; import it in parts", maxKeptLines, maxKeptBytes>>20)}
		}
	}
}

// readLine returns the next logical line and the line number on which it starts. A line that ends
// in a backslash is joined with the next line.
func (p *parser) readLine() (string, int, error) {
	var joined []byte
	first := 0
	for {
		line, number, err := p.text.ReadLine()
		if errors.Is(err, io.EOF) && first > 0 {
			return string(joined), first, nil
		}
		if first == 0 {
			first = number
		}
		if err == nil && len(joined)+len(line) > entry.MaxLine {
			err = entry.ErrLongLine
		}
		if err != nil {
			return "", first, err
		}
		rest, more := bytes.CutSuffix(line, []byte(`\`))
		joined = append(joined, rest...)
		if !more {
			return string(joined), first, nil
		}
	}
}

// parseLine processes one logical line. It fails only if the rest of the file can't be read.
func (p *parser) parseLine(line string, number int) error {
	if line == "" || line[0] == '#' {
		return nil
	}
	line = p.expandVariables(line)
	p.keptLines++
	p.keptBytes += len(line)
	if !utf8.ValidString(line) {
		p.reject(entry.Item{Line: number}, entry.ErrInvalidUTF8)
		return nil
	}
	if line[0] == '<' {
		return p.parseSection(line, number)
	}
	name, rest := cutWord(line)
	d := &directive{line: number, name: strings.ToLower(name)}
	d.args = splitArgs(rest, d.name == "rewriterule" || d.name == "rewritecond")
	in := p.current()
	switch d.name {
	case "redirect", "redirectpermanent", "redirecttemp", "redirectmatch", "rewriterule", "errordocument":
		p.addDirective(d, &in)
	case "rewritecond":
		if in.inactive == "" {
			in.scope.conds = append(in.scope.conds, parseRewriteCond(d.args))
		}
	default:
		if in.inactive == "" && len(d.args) > 0 {
			p.noteOtherDirective(d, name, &in)
			if in.err == nil {
				p.applySetting(d, &in)
			}
		}
	}
	return nil
}

// addDirective adds d to the scope of the section that contains it.
func (p *parser) addDirective(d *directive, in *section) {
	s := in.scope
	if d.name == "errordocument" && (len(d.args) != 2 || d.args[0] != "404" && d.args[0] != "410") {
		if len(d.args) == 2 && isURL(d.args[1]) {
			p.text.Note(d.line, "", "ErrorDocument %s was skipped, because links don't respond with that status", entry.Clip(d.args[0]))
		}
		return
	}
	d.server = in.server
	d.err = in.err
	d.skipped = in.inactive
	p.directives = append(p.directives, d)
	switch {
	case in.inactive != "":
	case d.name == "rewriterule":
		d.conds, s.conds = s.conds, nil
		s.rules = append(s.rules, d)
	case d.name != "errordocument":
		s.redirects = append(s.redirects, d)
	case d.err != nil:
		d.skipped = d.err.Error()
	default:
		if s.errorDocs == nil {
			s.errorDocs = map[string]*directive{}
		}
		s.errorDocs[d.args[0]], d.skipped = d, "another ErrorDocument overrides it, or nothing responds with its status"
	}
	if d.name == "errordocument" && !isURL(d.args[1]) {
		d.used = true // it shows a page, and matters only because it overrides other ErrorDocuments
	}
}

// applySetting processes a directive that changes how redirects are interpreted.
func (p *parser) applySetting(d *directive, in *section) {
	arg := d.args[0]
	switch d.name {
	case "rewriteengine":
		in.scope.engine = strings.ToLower(arg)
	case "rewritebase":
		in.scope.base = strings.TrimSuffix(arg, "/") + "/"
	case "rewriteoptions":
		for _, option := range d.args {
			option = strings.ToLower(option)
			if (option == "inherit" || option == "inheritbefore") && in.server != &p.main && in.scope.directory == "" {
				in.scope.inherit = option
			} else if strings.HasPrefix(option, "inherit") {
				p.text.Note(d.line, "", "RewriteOptions %s was skipped, so the rules that it inherits weren't imported here", entry.Clip(option))
			}
		}
	case "servername", "serveralias":
		in.server.names = append(in.server.names, d.args...)
	case "documentroot":
		in.server.root = path.Clean(arg)
	case "sslengine":
		in.server.tls = strings.EqualFold(arg, "on")
	case "sslcertificatefile":
		in.server.tls = true
	case "define":
		if p.defines == nil {
			p.defines = map[string]string{}
		}
		p.defines[arg] = strings.Join(d.args[1:], " ")
	case "undefine":
		delete(p.defines, arg)
	}
}

// noteOtherDirective adds a notice if d isn't a redirect but can change which visitors are
// redirected. The name is d's name as written.
func (p *parser) noteOtherDirective(d *directive, name string, in *section) {
	args := strings.ToLower(strings.Join(d.args, " "))
	var consequence string
	switch d.name {
	case "include", "includeoptional":
		consequence = "import that file too if it has redirects"
	case "use":
		consequence = "macros aren't expanded"
	case "rewritemap":
		p.text.Advise(d.line, "", advice.Newf("%s %s was skipped; import a text file", name, entry.Clip(d.args[0])).InText(" with format=rewrite-map").InSummary(" of the map separately"))
	case "proxypass", "proxypassmatch", "alias", "aliasmatch", "scriptalias", "scriptaliasmatch", "fallbackresource":
		consequence = "it isn't a redirect, and links also apply to its paths"
	case "header":
		if slices.ContainsFunc(strings.Fields(args), func(arg string) bool { return arg == "location" || arg == "refresh" }) {
			consequence = "links only send their own target"
		}
	case "require", "deny":
		if in.err == nil && in.scope.directory == "" && args != "all granted" {
			consequence = "links redirect every visitor"
		}
	}
	if consequence != "" {
		p.text.Note(d.line, "", "%s %s was skipped; %s", name, entry.Clip(d.args[0]), consequence)
	}
}

// variableRef matches a reference to a variable that Define has set.
var variableRef = regexp.MustCompile(`\$\{[^{}:]+\}`)

// expandVariables replaces the variables that the file has defined. It leaves other references
// unchanged, and stops replacing if the line grows too long.
func (p *parser) expandVariables(line string) string {
	if len(p.defines) == 0 {
		return line
	}
	size := len(line)
	return variableRef.ReplaceAllStringFunc(line, func(ref string) string {
		value := p.defines[ref[len("${"):len(ref)-1]]
		if size += len(value); value == "" || size > entry.MaxLine {
			return ref
		}
		return value
	})
}

// cutWord splits s before its first space or tab.
func cutWord(s string) (word, rest string) {
	if i := strings.IndexAny(s, " \t"); i >= 0 {
		return s[:i], s[i:]
	}
	return s, ""
}

// isURL reports whether the argument of an ErrorDocument is a URL, rather than a path or a message.
func isURL(arg string) bool {
	return strings.Contains(arg, "://") && !strings.Contains(arg, " ") && arg[0] != '/'
}

// splitArgs splits the arguments of a directive as Apache does. If raw is set, as for mod_rewrite's
// directives, backslashes are kept because they belong to the regular expressions.
func splitArgs(s string, raw bool) []string {
	const blanks = " \t"
	var words []string
	for {
		s = strings.TrimLeft(s, blanks)
		if s == "" {
			return words
		}
		var quote byte
		if s[0] == '"' || s[0] == '\'' {
			quote, s = s[0], s[1:]
		}
		var word []byte
		i := 0
		for ; i < len(s); i++ {
			c := s[i]
			if quote != 0 && c == quote || quote == 0 && strings.IndexByte(blanks, c) >= 0 {
				break
			}
			if c == '\\' && i+1 < len(s) {
				next := s[i+1]
				switch {
				case raw && strings.IndexByte(blanks, next) >= 0:
					word = append(word, c)
					i++
				case !raw && (next == '\\' || quote != 0 && next == quote):
					i++
				}
			}
			word = append(word, s[i])
		}
		words = append(words, string(word))
		s = s[min(i+1, len(s)):]
	}
}
