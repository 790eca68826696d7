package link

import (
	"bytes"
	"encoding/binary"
	"strconv"
	"strings"

	"turnout/internal/strictjson"
	"turnout/internal/urlencoded"
)

// maxExpansion limits the total length of the macro values in one target, in bytes. It equals the
// size limit of a request's headers, and exceeds what most clients accept in a response header.
const maxExpansion = 16 << 10

// slash is shared and must not be modified.
var slash = []byte{'/'}

// These flags are set in the opcode of a macro.
const (
	rawFlag   = 0x80 // a raw macro such as {+uri}, whose value keeps its reserved characters
	queryFlag = 0x40 // a raw macro after a "?", whose value must stay within one parameter
)

// A Program is a compiled target. It encodes the literal text and macros as a flat byte string, so
// that a million targets add no pointers for the garbage collector to scan. An empty Program
// expands to the empty string.
type Program []byte

// Vars holds the macro values for one request. URI, Slug, Rest and Captures have been
// percent-decoded once; Query and RequestURI are as received. A nil slice is an empty value.
// [Program.Append] does not modify Vars.
type Vars struct {
	ClickID      []byte
	Slug         []byte
	Domain       []byte
	URI          []byte // path, with its leading slash
	Rest         []byte // value of {path}
	Query        []byte // without the '?'
	RequestURI   []byte // path and query, with the leading slash and the '?'
	Scheme       []byte // scheme of the request
	ReferrerHost []byte
	Country      string
	Device       string
	OS           string
	Browser      string
	Language     []byte
	Unix         int64    // value of {timestamp}, in seconds
	Variant      int      // ID of the split variant; negative if there is none
	Captures     [][]byte // capture groups 1…n
}

// Compile compiles a target to a Program. For a regex link, groups holds the names of the capture
// groups, as in SubexpNames()[1:]; for other links it is nil. If macros is false, the whole target
// is literal text.
//
// Compile checks only the macros. [Link.Validate] checks the rest of the target.
func Compile(target string, macros bool, groups []string) (Program, error) {
	// Most targets are literal, and a node compiles all of them at startup.
	if isLiteral(target, macros) {
		target = escapeNonASCII(target)
		return appendText(make(Program, 0, len(target)+4), byte(opLiteral), target), nil
	}
	parts, err := parseTemplate(target, macros, macroScope{path: true, groups: groups})
	if err != nil {
		return nil, strictjson.InField("target", err)
	}
	return assemble(parts, len(target)), nil
}

func assemble(parts []segment, size int) Program {
	p := make(Program, 0, size+4)
	flags := byte(rawFlag) // of the next raw macro
	for _, t := range parts {
		code := byte(t.op)
		if t.raw {
			code |= flags
		}
		switch last := strings.LastIndexAny(t.text, "?#"); {
		case t.op == opIsArgs, t.op == opLiteral && last >= 0 && t.text[last] == '?':
			flags |= queryFlag
		case t.op == opLiteral && last >= 0:
			flags &^= queryFlag // A fragment has no parameters.
		}
		p = append(p, code)
		switch t.op {
		case opLiteral:
			t.text = escapeNonASCII(t.text)
			fallthrough
		case opParam:
			p = binary.AppendUvarint(p, uint64(len(t.text)))
			p = append(p, t.text...)
		case opCapture:
			p = binary.AppendUvarint(p, uint64(t.group))
		}
	}
	return p
}

// An instr is a decoded Program instruction.
type instr struct {
	op      op
	raw     bool
	inQuery bool
	arg     []byte // text of opLiteral, or parameter name of opParam
	num     uint64 // capture group of opCapture
}

// next decodes the first instruction of p and returns the rest. ok is false if p is empty or
// malformed.
func (p Program) next() (in instr, rest Program, ok bool) {
	if len(p) == 0 {
		return in, nil, false
	}
	in.op = op(p[0] &^ (rawFlag | queryFlag))
	in.raw = p[0]&rawFlag != 0
	in.inQuery = p[0]&queryFlag != 0
	p = p[1:]
	switch in.op {
	case opLiteral, opParam, opCapture:
		n, w := binary.Uvarint(p)
		if w <= 0 {
			return in, nil, false
		}
		p = p[w:]
		if in.op == opCapture {
			in.num = n
			break
		}
		if n > uint64(len(p)) {
			return in, nil, false
		}
		in.arg, p = p[:n:n], p[n:]
	}
	return in, p, true
}

// Literal returns the target and true if p contains no macros. The result aliases p.
func (p Program) Literal() ([]byte, bool) {
	if len(p) == 0 {
		return nil, true
	}
	in, rest, ok := p.next()
	if !ok || in.op != opLiteral || len(rest) > 0 {
		return nil, false
	}
	return in.arg, true
}

// UsesPath reports whether p contains a macro that expands to the request path or to the part after
// a prefix.
func (p Program) UsesPath() bool {
	for {
		in, rest, ok := p.next()
		if !ok {
			return false
		}
		switch in.op {
		case opPath, opTrimmedPath, opURI, opURITail, opRequestURI, opRequestTail:
			return true
		}
		p = rest
	}
}

// Append expands p with the values in v and appends the result to dst. It allocates only to grow
// dst. The macro values may total at most 16 KiB, and a value that doesn't fit is omitted entirely.
// If p is malformed, Append stops at the first invalid instruction.
func (p Program) Append(dst []byte, v *Vars) []byte {
	budget := maxExpansion
	for {
		in, rest, ok := p.next()
		if !ok {
			return dst
		}
		p = rest
		if in.op == opLiteral {
			dst = append(dst, in.arg...)
			continue
		}
		start := len(dst)
		dst = in.appendValue(dst, v)
		if grown := len(dst) - start; grown <= budget {
			budget -= grown
		} else {
			dst = dst[:start]
		}
	}
}

// appendValue appends the percent-encoded value of a macro.
func (in *instr) appendValue(dst []byte, v *Vars) []byte {
	var text []byte
	switch in.op {
	case opQuery:
		if in.raw {
			return appendRawQuery(dst, v.Query)
		}
		text = v.Query
	case opParam:
		return in.appendParam(dst, v.Query)
	case opIsArgs:
		if len(v.Query) > 0 {
			dst = append(dst, '?')
		}
		return dst
	case opRequestTail:
		return appendRawQuery(dst, bytes.TrimPrefix(v.RequestURI, slash))
	case opRequestURI:
		if in.inQuery {
			path, _, _ := bytes.Cut(v.RequestURI, []byte{'?'})
			return appendRawQuery(appendEncoded(dst, path, &paramValueBytes), v.RequestURI[len(path):])
		}
		if in.raw {
			return appendRawQuery(dst, v.RequestURI)
		}
		text = v.RequestURI
	case opScheme:
		text = v.Scheme
	case opCountry:
		return in.appendString(dst, v.Country)
	case opDevice:
		return in.appendString(dst, v.Device)
	case opOS:
		return in.appendString(dst, v.OS)
	case opBrowser:
		return in.appendString(dst, v.Browser)
	case opTimestamp:
		return strconv.AppendInt(dst, v.Unix, 10)
	case opVariant:
		if v.Variant >= 0 {
			dst = strconv.AppendInt(dst, int64(v.Variant), 10)
		}
		return dst
	case opCapture:
		if in.num-1 < uint64(len(v.Captures)) {
			text = v.Captures[in.num-1]
		}
	case opClickID:
		text = v.ClickID
	case opSlug:
		text = v.Slug
	case opDomain:
		text = v.Domain
	case opURI:
		text = v.URI
	case opURITail:
		text = bytes.TrimPrefix(v.URI, slash)
	case opPath:
		text = v.Rest
	case opTrimmedPath:
		text = bytes.TrimSuffix(v.Rest, slash)
	case opReferrerHost:
		text = v.ReferrerHost
	case opLanguage:
		text = v.Language
	}
	if in.inQuery && bytes.IndexByte(text, '+') >= 0 {
		return v.appendWithPluses(dst, text)
	}
	return appendEscaped(dst, text, in.unescapedBytes())
}

// appendWithPluses appends text as the value of a parameter. There, "+" means a space and "%2B" a
// plus sign, so if text is a subslice of v.URI, each "+" is spelled as it was in the request.
func (v *Vars) appendWithPluses(dst, text []byte) []byte {
	at := 0 // offset in v.RequestURI of the next decoded byte
	next := func() (wasEscaped bool) {
		if at < len(v.RequestURI) {
			_, wasEscaped = urlencoded.DecodePercent(v.RequestURI, at)
		}
		at++
		if wasEscaped {
			at += 2
		}
		return wasEscaped
	}
	start := 0
	for ; start < len(v.URI) && &v.URI[start] != &text[0]; start++ {
		next()
	}
	for _, c := range text {
		if wasEscaped := next(); !paramValueBytes.has(c) || c == '+' && wasEscaped && start < len(v.URI) {
			dst = appendEscapedByte(dst, c)
		} else {
			dst = append(dst, c)
		}
	}
	return dst
}

// appendString appends a percent-encoded macro value that Vars holds as a string.
func (in *instr) appendString(dst []byte, name string) []byte {
	return appendEscaped(dst, name, in.unescapedBytes())
}

// unescapedBytes returns the set of bytes that are not percent-encoded in the macro's value.
func (in *instr) unescapedBytes() *byteSet {
	switch {
	case in.inQuery:
		return &paramValueBytes
	case in.raw:
		return &rawPathBytes
	}
	return &unreserved
}

// appendParam appends the value of the first query parameter named in.arg, if there is one.
func (in *instr) appendParam(dst, query []byte) []byte {
	for len(query) > 0 {
		var field []byte
		field, query = cutParam(query)
		name, value := cutName(field)
		if !urlencoded.Equal(name, in.arg) {
			continue
		}
		if in.raw {
			return appendRawQuery(dst, value)
		}
		for i := 0; i < len(value); {
			c, n := urlencoded.DecodeByte(value, i)
			if unreserved.has(c) {
				dst = append(dst, c)
			} else {
				dst = appendEscapedByte(dst, c)
			}
			i += n
		}
		return dst
	}
	return dst
}
