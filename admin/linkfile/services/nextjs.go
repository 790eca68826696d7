package services

import (
	"regexp"
	"slices"

	"turnout/admin/linkfile/entry"
	"turnout/internal/advice"
	"turnout/internal/textfile"
)

// nextJS describes the patterns of Next.js.
var nextJS = service{
	reference: regexp.MustCompile(`:([A-Za-z_]\w*)(?:\([^()]*\))?(?:[*+]|\?$)?`),
	slash:     slashRemoved, ignoresCase: true, firstTakesMost: true, dropsSlash: true, alwaysAppend: true, ownParamsWin: true,
}

var (
	redirectsFunction = regexp.MustCompile(`(?m)^[ \t]*(module\.exports\s*=\s*\{\s*)?(async\s+redirects\s*\(|redirects\s*(\(\s*\)|:\s*(async|function|\()))`)
	statusProperty    = regexp.MustCompile(`"permanent"\s*:\s*(true|false)|"statusCode"\s*:\s*30`)
)

// IsNextJS reports whether a file is a script with a redirects function, or the list that such a
// function returns as JSON.
func IsNextJS(h *entry.Head) bool {
	return redirectsFunction.Match(h.Data) || isBareList(h) && statusProperty.Match(h.Data)
}

// NewNextJSDecoder returns a decoder for the redirects of a next.config.js, or their list as JSON.
func NewNextJSDecoder(o entry.Options, file *entry.Text) entry.Decoder {
	d := new(routeDecoder)
	d.redirectList, d.load, d.convert = newRedirectList(o, file, &nextJS), d.loadScript, d.convertRedirect
	return d
}

var errComputed = advice.Newf("the list of redirects is computed by code, which isn't run; save it as JSON and import that").InText(", as turnout formats vercel shows")

// loadScript returns the elements of the array that the script's redirects function returns. It
// fails unless the function does nothing but return a literal array, or a constant that is one.
func (d *routeDecoder) loadScript(text string) ([]configEntry[*scriptValue], error) {
	if (&entry.Head{Data: []byte(text)}).IsJSON() {
		return d.loadJSON(text)
	}
	tokens, err := tokenize(text)
	if err != nil {
		return nil, err
	}
	inlineConstants(tokens)
	var list *scriptValue
	var i18n []int // indexes of the tokens that start an i18n property
	mention := -1  // index of the first token that names the redirects
	for i, t := range tokens {
		p := scriptParser{tokens: tokens, pos: i + 1}
		name, next := unquote(t.text), p.peek(0)
		switch {
		case name == "redirects":
			if mention < 0 {
				mention = i
			}
			if !p.skipFunctionHeader() {
				continue
			}
			if list != nil { // the script chooses between several configurations
				return nil, p.errorf("%w", errComputed)
			}
			if list, err = p.parseReturnedArray(); err != nil {
				return nil, err
			}
		case name == "basePath" && next == ":" && p.peek(1) != "false":
			if !isString(p.peek(1)) || p.peek(2) != "," && p.peek(2) != "}" {
				return nil, p.errorf("basePath is computed by code, which isn't run; write it as a string")
			}
			d.basePath = unquote(p.peek(1))
		case name == "basePath" && (next == "," || next == "}"):
			return nil, p.errorf("basePath is a variable, and code isn't run; write it as a string")
		case name == "i18n" && (next == ":" || next == "," || next == "}"):
			i18n = append(i18n, i)
		case next == ":" || next == "(":
			if name == "trailingSlash" || name == "skipTrailingSlashRedirect" {
				if p.peek(1) == "false" {
					continue
				}
				d.service = d.service.withSlash(slashIgnored)
			}
			noteSetting(d.Text, t.line, name)
		}
	}
	switch {
	case list != nil:
		d.loadLocales(tokens, i18n, list)
		return listEntries(list)
	case mention >= 0:
		return nil, textfile.NewFormatError(tokens[mention].line, errComputed)
	}
	return nil, nil
}

// maxTypeTokens limits the length of a TypeScript annotation.
const maxTypeTokens = 16

// skipType skips a TypeScript annotation, if there is one, up to one of the tokens in ends.
func (p *scriptParser) skipType(ends ...string) {
	if p.accept(":") {
		for n := 0; n < maxTypeTokens && !slices.Contains(ends, p.peek(0)); n++ {
			p.pos++
		}
	}
}

// skipFunctionHeader advances from the name of a function or property to the start of the
// function's body. It reports whether there is such a function.
func (p *scriptParser) skipFunctionHeader() bool {
	if p.accept(":") || p.accept("=") {
		p.accept("async")
		p.accept("function")
	}
	if !p.accept("(") || !p.accept(")") {
		return false
	}
	p.skipType("{", "=>")
	return p.accept("=>") || p.peek(0) == "{"
}

// parseReturnedArray parses the body of a function, and returns the array that it returns.
func (p *scriptParser) parseReturnedArray() (*scriptValue, error) {
	if p.accept("{") && !p.accept("return") {
		return nil, p.errorf("%w", errComputed)
	}
	inParentheses := p.peek(1) == "[" && p.accept("(")
	if name := p.peek(0); name != "[" {
		p.pos++
		if !p.endsExpression() || !p.seekConstant(name) {
			return nil, p.errorf("%w", errComputed)
		}
	}
	list, err := p.parseValue(0)
	if err == nil && (list.kind != arrayValue || inParentheses && !p.accept(")") || !p.endsExpression()) {
		err = p.errorf("%w", errComputed)
	}
	return list, err
}

// endsExpression reports whether the current token can't continue an expression.
func (p *scriptParser) endsExpression() bool {
	return !slices.Contains([]string{".", "(", "[", "?", "|", "&"}, p.peek(0))
}

// seekConstant moves to the value of the named constant. It reports false if there is no such
// constant, or if the script calls one of its methods, which may change it.
func (p *scriptParser) seekConstant(name string) bool {
	found := -1
	for i := 1; i < len(p.tokens); i++ {
		if p.tokens[i].text != name {
			continue
		}
		use := scriptParser{tokens: p.tokens, pos: i + 1}
		if use.peek(0) == "." {
			return false
		}
		use.skipType("=")
		if p.tokens[i-1].text == "const" && use.accept("=") {
			found = use.pos
		}
	}
	if found >= 0 {
		p.pos = found
	}
	return found >= 0
}
