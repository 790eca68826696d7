package partners

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/textproto"
	"regexp"
	"slices"
	"strings"

	"turnout/raftstore/link"
)

// Limits on the body template and the headers of a partner's postbacks.
const (
	maxBody        = 16 << 10 // in bytes
	maxHeaders     = 20
	maxHeaderValue = 4 << 10 // in bytes, before encryption
)

// A BodyTemplate is the JSON text of a postback's body, with [Macros] in braces. Inside a JSON string, a
// macro expands to escaped text. Elsewhere, it expands to a whole JSON value.
type BodyTemplate string

// UnmarshalJSON accepts the template as a string, or as the JSON object or array itself.
func (t *BodyTemplate) UnmarshalJSON(b []byte) error {
	if b[0] != '{' && b[0] != '[' {
		return json.Unmarshal(b, (*string)(t))
	}
	var compact bytes.Buffer
	err := json.Compact(&compact, b)
	*t = BodyTemplate(compact.String())
	return err
}

// bodyToken matches the parts of a template that affect its expansion: an escape sequence, a quotation
// mark together with a colon that follows it, or a macro.
var bodyToken = regexp.MustCompile(`\\.|"(?:\s*:)?|\{[A-Za-z][^{}"\\\s]*\}`)

// replace returns t with each macro replaced by the result of expand. It also reports whether a macro
// is part of an object's key.
func (t BodyTemplate) replace(expand func(macro string, inString bool) string) (text string, inKey bool) {
	var inString, stringHasMacro bool
	text = bodyToken.ReplaceAllStringFunc(string(t), func(token string) string {
		switch token[0] {
		case '{':
			stringHasMacro = true
			return expand(token[1:len(token)-1], inString)
		case '"':
			inKey = inKey || inString && stringHasMacro && strings.HasSuffix(token, ":")
			inString, stringHasMacro = !inString, false
		}
		return token
	})
	return text, inKey
}

// literalMacros lists the macros whose values are JSON numbers or booleans.
var literalMacros = []string{"payout", "seq", "timestamp", "seconds_since_click", "variant", "incomplete"}

// Expand returns the JSON text in which each macro is replaced by value(macro). The values are escaped,
// so they cannot alter the structure of a valid template. Outside a string, a number that is unknown
// becomes null.
func (t BodyTemplate) Expand(value func(macro string) string) string {
	text, _ := t.replace(func(macro string, inString bool) string {
		v := value(macro)
		quoted, _ := json.Marshal(v) // a string can always be encoded
		switch {
		case inString:
			return string(quoted[1 : len(quoted)-1])
		case !slices.Contains(literalMacros, macro):
			return string(quoted)
		case v == "":
			return "null"
		}
		return v
	})
	return text
}

func (t BodyTemplate) validate() error {
	if len(t) > maxBody {
		return fieldError("body", "has %d bytes, want at most %d", len(t), maxBody)
	}
	unknown := ""
	sample, inKey := t.replace(func(macro string, inString bool) string {
		if !slices.Contains(Macros, macro) && Param(macro) == "" {
			unknown = macro
		}
		// These samples can complete neither an escape sequence nor a number.
		if inString {
			return "x"
		}
		return "null"
	})
	switch err := json.Unmarshal([]byte(sample), new(json.RawMessage)); {
	case unknown != "":
		return fieldError("body", `has the unknown macro {%.40s}; valid macros are %s, sub1 to sub20 and query.NAME; write \u007b for the character {`, unknown, strings.Join(Macros, ", "))
	case inKey:
		return fieldError("body", "has a macro in the name of a field; macros are only allowed in values")
	case err != nil:
		return fieldError("body", `is not JSON (%v); want a template like {"order":"{txid}","amount":{payout}}`, err)
	}
	return nil
}

var headerName = regexp.MustCompile("^[A-Za-z0-9!#$%&'*+.^_`|~-]{1,64}$")

// reservedHeaders lists the headers that belong to the HTTP client or to the signature.
var reservedHeaders = []string{
	"Connection", "Content-Length", "Expect", "Host", "Keep-Alive", "Proxy-Connection", "Te", "Trailer", "Transfer-Encoding", "Upgrade",
	"Webhook-Id", "Webhook-Signature", "Webhook-Timestamp",
}

// validateRequest returns a *[link.FieldError] if p.Body or p.Headers is invalid. The error never
// contains the value of a header.
func (p *Partner) validateRequest() error {
	switch {
	case p.URL == "" && p.Body != "":
		return fieldError("body", "needs a url to be sent to")
	case p.URL == "" && len(p.Headers) > 0:
		return fieldError("headers", "need a url to be sent to")
	case p.Body != "" && p.Method != "POST":
		return fieldError("method", "is %s, but a body needs POST", p.Method)
	case len(p.Headers) > maxHeaders:
		return fieldError("headers", "has %d entries, want at most %d", len(p.Headers), maxHeaders)
	}
	seen := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(p.Headers)) {
		value := p.Headers[name]
		canonical := textproto.CanonicalMIMEHeaderKey(name)
		limit := maxHeaderValue
		if strings.HasPrefix(value, link.EncryptedSecret) {
			limit *= 2
		}
		switch {
		case !headerName.MatchString(name):
			return fieldError("headers", "%.12q is not the name of a header, such as Authorization or X-Api-Key", name)
		case slices.Contains(reservedHeaders, canonical):
			return fieldError("headers", "%s is set by Turnout; leave it out", name)
		case seen[canonical]:
			return fieldError("headers", "%s is there twice", canonical)
		case strings.TrimSpace(value) == "" || len(value) > limit || strings.ContainsFunc(value, func(r rune) bool { return r < ' ' || r > '~' }):
			return fieldError("headers", "the value of %s must be 1 to %d printable ASCII characters", name, maxHeaderValue)
		}
		seen[canonical] = true
	}
	if p.Body == "" {
		return nil
	}
	return p.Body.validate()
}

// headerLabel returns the text that is encrypted along with the value of a header. It prevents another
// encrypted secret from being copied into a header, and so revealed.
func headerLabel(name string) string { return "header " + strings.ToLower(name) + ": " }

// EncryptHeaders encrypts the values in p.Headers that aren't encrypted yet. It replaces the map.
func (p *Partner) EncryptHeaders(encrypt func(plain string) (string, error)) (err error) {
	p.Headers = maps.Clone(p.Headers)
	for name, value := range p.Headers {
		if strings.HasPrefix(value, link.EncryptedSecret) {
			continue
		}
		if p.Headers[name], err = encrypt(headerLabel(name) + strings.TrimSpace(value)); err != nil {
			return err
		}
	}
	return nil
}

// DecryptHeaders returns the headers with their plain values. It fails with a *[link.FieldError] if a
// value wasn't encrypted for its header by this cluster.
func (p *Partner) DecryptHeaders(decrypt func(encrypted string) (string, error)) (map[string]string, error) {
	headers := make(map[string]string, len(p.Headers))
	for name, value := range p.Headers {
		plain, err := decrypt(value)
		var ok bool
		if headers[name], ok = strings.CutPrefix(plain, headerLabel(name)); err != nil || !ok {
			return nil, fieldError("headers", "the value of %s can't be decrypted, set it again", name)
		}
	}
	return headers, nil
}
