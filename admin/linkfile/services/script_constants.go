package services

import (
	"regexp"
	"slices"
	"strconv"
)

// maxInlinedBytes limits the text that constants add to a script. Further uses stay computed values.
const maxInlinedBytes = 4 << 20

var substitution = regexp.MustCompile(`\\.|\$\{\w+\}`)

// stringConstants returns the values of the constants that are plain strings. A name that is declared
// in another way, or more than once, has the value "".
func stringConstants(tokens []scriptToken) map[string]string {
	values := map[string]string{}
	for i, t := range tokens {
		if t.text != "const" && t.text != "let" && t.text != "var" {
			continue
		}
		p := scriptParser{tokens: tokens, pos: i + 1}
		name := p.peek(0)
		_, repeated := values[name]
		values[name] = ""
		p.pos++
		p.skipType("=")
		ends := slices.Contains([]string{";", "const", "let", "var", "module", "export", "function", "async"}, p.peek(2))
		if t.text == "const" && !repeated && p.peek(0) == "=" && isString(p.peek(1)) && ends {
			values[name] = unquote(p.peek(1))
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
		if values[t.text] != "" {
			t.text = "`${" + t.text + "}`"
		}
		if t.text[0] != '`' {
			continue
		}
		t.text = substitution.ReplaceAllStringFunc(t.text, func(s string) string {
			if s[0] == '\\' {
				return s
			}
			value := values[s[2:len(s)-1]]
			if inlined += len(value); value == "" || inlined > maxInlinedBytes {
				return s
			}
			quoted := strconv.Quote(value)
			return quoted[1 : len(quoted)-1]
		})
	}
}
