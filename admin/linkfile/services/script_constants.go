package services

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// maxInlinedBytes limits the text that constants add to a script. Further uses stay computed values.
const maxInlinedBytes = 4 << 20

var substitution = regexp.MustCompile(`\\.|\$\{\s*\w+\s*\}`)

// declarationEnds lists the tokens that show that the value in a declaration is complete.
var declarationEnds = []string{";", ",", "const", "let", "var", "module", "export", "function", "async", "if", "return"}

// stringConstants returns the values of the constants that are plain strings. A name that is declared
// in another way, or more than once, has the value nil.
func stringConstants(tokens []scriptToken) map[string]*string {
	values := map[string]*string{}
	for i, t := range tokens {
		p := scriptParser{tokens: tokens, pos: i + 1}
		for more := t.text == "const" || t.text == "let" || t.text == "var"; more; more = p.accept(",") {
			name := p.peek(0)
			_, repeated := values[name]
			values[name] = nil
			p.pos++
			p.skipType("=")
			value := p.peek(1)
			if p.peek(0) != "=" || !isString(value) {
				break
			}
			p.pos += 2
			if p.peek(0) == "as" && p.peek(1) == "const" {
				p.pos += 2
			}
			if t.text == "const" && !repeated && slices.Contains(declarationEnds, p.peek(0)) {
				values[name] = new(unquote(value))
			}
		}
	}
	// The loop above misses the names that follow a computed value in the same declaration.
	assignments := map[string]int{}
	for i := 2; i+1 < len(tokens); i++ {
		assigns := tokens[i].text == "=" && tokens[i+1].text != "=" && tokens[i-2].text != "."
		if name := tokens[i-1].text; assigns && values[name] != nil {
			assignments[name]++
			if assignments[name] > 1 {
				values[name] = nil
			}
		}
	}
	return values
}

// inlineConstants replaces string constants in destinations such as SITE or `${SITE}/blog` with their values.
func inlineConstants(tokens []scriptToken) {
	values, inlined := stringConstants(tokens), 0
	for i := 2; i < len(tokens); i++ {
		if tokens[i-1].text != ":" || unquote(tokens[i-2].text) != "destination" {
			continue
		}
		t := &tokens[i]
		if values[t.text] != nil {
			t.text = "`${" + t.text + "}`"
		}
		if t.text[0] != '`' {
			continue
		}
		t.text = substitution.ReplaceAllStringFunc(t.text, func(s string) string {
			if s[0] == '\\' {
				return s
			}
			value := values[strings.TrimSpace(s[2:len(s)-1])]
			if value == nil {
				return s
			}
			if inlined += len(*value); inlined > maxInlinedBytes {
				return s
			}
			quoted := strconv.Quote(*value)
			return quoted[1 : len(quoted)-1]
		})
	}
}
