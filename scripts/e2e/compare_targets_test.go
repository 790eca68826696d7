//go:build e2e

package e2e

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// targetsOf returns the request targets to compare for a map: many spellings of m.paths and of its
// first 40 keys, plus hostileTargets.
func targetsOf(m *peerMap, links []exportedLink) []string {
	paths := slices.Clone(m.paths)
	keys := 0
	for _, l := range links {
		path := "/" + strings.TrimPrefix(l.Slug, "/")
		switch l.Match {
		case "regex":
			continue // covered by m.paths
		case "prefix":
			path = strings.TrimSuffix(path, "*") + "x/y"
		}
		keys++
		if keys <= 40 {
			paths = append(paths, (&url.URL{Path: path}).EscapedPath())
		}
	}
	var targets []string
	for _, path := range paths {
		targets = append(targets, pathSpellings(path)...)
	}
	targets = append(targets, hostileTargets...)
	slices.Sort(targets)
	return slices.Compact(targets)
}

// hostileTargets lists unusual and malformed request targets that are sent for every map.
var hostileTargets = []string{
	"/", "/?", "/?a=b", "//", "///", "/.", "/..", "/../", "/../../etc/passwd", "/%", "/%2", "/%zz", "/%g0", "/%00", "/go/%00x",
	"/%0a", "/%0d%0aSet-Cookie:x", "/%7f", "/%01", "/%ff", "/%c3%28", "/%e2%82", "/\xff", "/\xc3\xa4", "/%C3%A4", "/%ed%a0%80",
	"/%f4%90%80%80", "/+", "/%20", "/%2f", "/%2F%2F", "/%2e%2e/", "/%252e", "/\\", "/a\\..\\b", "/;", "/a;b=c", "/~", "/*", "/%2a",
	"/:80", "/@x", "/'\"", "/<script>", "/{}", "/|", "/^", "/`", "/never", "/never/heard/of/it", "/NEVER", "/go", "/go/", "/GO/", "/Go/x",
	"/" + strings.Repeat("a", 200), "/" + strings.Repeat("a", 513), "/go/" + strings.Repeat("x/", 300), "/" + strings.Repeat("%41", 600),
	"/" + strings.Repeat("a", 7000), "/" + strings.Repeat("b", 9000), "/?" + strings.Repeat("q", 12_000), "/" + strings.Repeat("c", 40_000),
	"/#", "/#frag", "/?#x", "/a#b?c",
}

// pathSpellings returns variations of path, many of which most servers treat as the same resource.
func pathSpellings(path string) []string {
	if strings.ContainsAny(path, "?#") {
		return []string{path}
	}
	w := []string{
		path, strings.ToUpper(path), strings.ToLower(path), mixedCase(path),
		path + "/", path + "//", path + "/.", path + "/..", path + "/x", path + "x", path + "%20", path + ".", path + "%2f", path + "%2F",
		path + "?", path + "?a=b", path + "?a=b&a=c&d=%20e", path + "?x=%zz", path + "?x=y?z", path + "??", path + "/?a=b", path + "&a=b", path + ";x",
		path + "#f", path + "?a#f", path + "?utm_source=ig&src=%C3%A4", path + "?src=\xc3\xa4", path + "?" + strings.Repeat("k=v&", 200),
		"/" + path, "//" + path, "/." + path, "/x/.." + path, "/.." + path, "/%2e" + path, "/%2E%2e" + path, "/x" + path, "/go" + path,
		"http://" + "HOST" + path, "HTTPS://" + "HOST" + path,
		path + strings.Repeat("z", 600), path + "/" + strings.Repeat("z/", 2000),
		path[:len(path)-1], path + "%00", path + "%0a", path + "\x01", path + "%ff", path + "\xff", path + "%C3%A4", path + "\xc3\xa4", path + "%",
	}
	for _, lower := range []bool{false, true} {
		w = append(w, encodeAll(path, lower), encodeFirst(path, lower), strings.ReplaceAll(path[:1]+strings.ReplaceAll(path[1:], "/", slash(lower)), ".", dot(lower)))
	}
	if i := strings.LastIndexByte(path, '/'); i > 0 {
		w = append(w, path[:i]+"/"+path[i:], path[:i]+"/."+path[i:], path[:i]+"/x/.."+path[i:], path[:i]+"%2f"+path[i:], path[:i]+slash(false)+path[i+1:], path[:i], path[:i+1])
	}
	return slices.DeleteFunc(w, func(s string) bool { return s == "" })
}

// mixedCase converts every second letter of path to upper case, except in percent escapes.
func mixedCase(path string) string {
	b := []byte(path)
	for i := range b {
		if i%2 == 1 && 'a' <= b[i] && b[i] <= 'z' && (i < 2 || b[i-1] != '%' && b[i-2] != '%') {
			b[i] -= 'a' - 'A'
		}
	}
	return string(b)
}

func slash(lower bool) string { return cased("%2F", lower) }
func dot(lower bool) string   { return cased("%2E", lower) }

func cased(s string, lower bool) string {
	if lower {
		return strings.ToLower(s)
	}
	return s
}

// encodeAll percent-encodes every byte of path except slashes and existing escapes.
func encodeAll(path string, lower bool) string {
	var b strings.Builder
	for i := 0; i < len(path); i++ {
		switch c := path[i]; {
		case c == '%' && i+2 < len(path):
			b.WriteString(cased(path[i:i+3], lower))
			i += 2
		case c == '/':
			b.WriteByte(c)
		default:
			b.WriteString(cased(fmt.Sprintf("%%%02X", c), lower))
		}
	}
	return b.String()
}

// encodeFirst percent-encodes the first byte after the leading slash.
func encodeFirst(path string, lower bool) string {
	if len(path) < 2 || path[1] == '%' || path[1] == '/' {
		return path
	}
	return "/" + cased(fmt.Sprintf("%%%02X", path[1]), lower) + path[2:]
}
