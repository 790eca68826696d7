//go:build e2e

package e2e

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"turnout/api"
)

var numHostedLists = flag.Int("lists", 40, "the number of lists for each platform in TestComparePlatforms")

// platformPackages are the npm packages with the hosting services' own redirect code.
var platformPackages = []string{"netlify-redirector@0.5.0", "@vercel/routing-utils@6.6.1", "next@16.5.3", "superstatic@10.0.0"}

// installPlatforms installs platformPackages in the user's cache unless they are there, and returns
// their directory.
func installPlatforms(t *testing.T) string {
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(cache, "turnout", fmt.Sprintf("platforms-%.4x", sha256.Sum256(fmt.Append(nil, platformPackages))))
	if _, err := os.Stat(dir); err != nil {
		download := fmt.Sprint(dir, ".", os.Getpid())
		defer os.RemoveAll(download)
		args := []string{"install", "--ignore-scripts", "--omit=optional", "--legacy-peer-deps", "--no-audit", "--prefix", download}
		if out, err := exec.Command("npm", append(args, platformPackages...)...).CombinedOutput(); err != nil {
			t.Fatalf("npm install: %v\n%s", err, out)
		}
		if err := os.Rename(download, dir); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Join(dir, "node_modules")
}

// askPlatform returns the platform's responses to the requests of each list.
func askPlatform(t *testing.T, packages, platform string, lists []*hostedList) [][]redirectResult {
	var in, stderr bytes.Buffer
	for _, l := range lists {
		if err := json.NewEncoder(&in).Encode(l); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command("node", "testdata/platforms/answer.cjs", platform)
	cmd.Env, cmd.Stdin, cmd.Stderr = append(os.Environ(), "NODE_PATH="+packages), &in, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %s", err, stderr.Bytes()[max(0, stderr.Len()-2000):])
	}
	results := make([][]redirectResult, len(lists))
	for i, line := range slices.Collect(bytes.Lines(out)) {
		var responses []struct {
			Status   int
			Location string
		}
		if err := json.Unmarshal(line, &responses); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		for _, r := range responses {
			results[i] = append(results[i], redirectResult{r.Status, r.Location})
		}
	}
	return results
}

var targetLine = regexp.MustCompile(`/t(\d+)`)

// line returns the line of a hostedList that a comes from, or 0 if it is no redirect.
func (a redirectResult) line() (n int) {
	if m := targetLine.FindStringSubmatch(a.location); m != nil {
		n, _ = strconv.Atoi(m[1])
	}
	return n
}

// meaning returns a as the target's server reads it: decoded, and with its parameters sorted.
func (a redirectResult) meaning() string {
	u, err := url.Parse(a.location)
	if err != nil {
		return a.String()
	}
	return fmt.Sprintf("%d %s %s %q %q %q", a.status, u.Scheme, u.Host, u.Path, u.Query(), u.Fragment)
}

// A hostedImport is a list, the platform's responses to its requests, and the result of its import.
type hostedImport struct {
	*hostedList
	theirs []redirectResult
	result api.ImportResult
}

func (h *hostedImport) rejected(line int) bool {
	return slices.ContainsFunc(h.result.Errors, func(e api.LineError) bool { return e.Line == line })
}

// noted reports whether the import has a notice that contains text. Unless line is 0, it must be for
// that line.
func (h *hostedImport) noted(line int, text string) bool {
	return slices.ContainsFunc(h.result.Notices, func(n api.Notice) bool { return (line == 0 || n.Line == line) && strings.Contains(n.Notice, text) })
}

// restOfPath matches the end of a source that covers everything below a directory.
var restOfPath = regexp.MustCompile(`/(:rest)?\(\.\*\)$|/\*\*$|^/:path\*$`)

// isNear reports whether the platform uses line for another spelling of the request r, or for
// everything below it. A spelling that belongs to a rejected line counts too.
func (h *hostedImport) isNear(r hostedRequest, line int) bool {
	path, _, _ := strings.Cut(strings.TrimPrefix(strings.ToLower(r.Target), nextBasePath), "?")
	return strings.EqualFold(restOfPath.ReplaceAllString(h.sources[line], ""), strings.TrimSuffix(path, "/")) ||
		h.hasSpelling(r, func(their int) bool { return their == line || h.rejected(their) })
}

// hasSpelling reports whether the platform answers another spelling of r with a line that satisfies f.
func (h *hostedImport) hasSpelling(r hostedRequest, f func(line int) bool) bool {
	canonical := func(r hostedRequest) hostedRequest {
		path, query, _ := strings.Cut(strings.ToLower(r.Target), "?")
		return hostedRequest{strings.TrimSuffix(path, "/") + "?" + query, r.Language}
	}
	for i, other := range h.Requests {
		if other != r && canonical(other) == canonical(r) && f(h.theirs[i].line()) {
			return true
		}
	}
	return false
}

// escapedQuery matches a path such as "/deal%3Fk%3Dv", which is read as "/deal?k=v" if it has no link.
var escapedQuery = regexp.MustCompile(`^[^?]*%3F[^?]*(=|%3D)`)

// explain returns why Turnout's response to r may differ from the platform's, or "" if it may not.
func (h *hostedImport) explain(r hostedRequest, theirs, ours redirectResult) string {
	switch their, our := theirs.line(), ours.line(); {
	case their == 0 && our != 0 && h.isNear(r, our):
		return "the platform has no redirect, and the path nearly names a link"
	case their == 0 && our != 0 && escapedQuery.MatchString(r.Target):
		return "the platform has no redirect, and Turnout repairs an escaped query"
	case their != 0 && h.rejected(their):
		return "the line was rejected"
	case their != 0 && h.noted(their, "other spellings") && (h.isNear(r, our) && our != their || h.hasSpelling(r, func(line int) bool { return line != their })):
		return "noted: other spellings"
	case their != 0 && their != our && h.noted(their, "only one link"):
		return "noted: a condition competes with a pattern"
	case our != their && strings.HasSuffix(h.sources[our], "/") && (h.noted(0, "never matched") || h.noted(0, "only add a slash") && h.isNear(r, their)):
		return "noted: the source ends in a slash"
	case their != 0 && h.noted(their, "only one status") && theirs.meaning() == redirectResult{theirs.status, ours.location}.meaning():
		return "noted: the status is that of a condition"
	}
	return ""
}

// TestComparePlatforms imports generated redirect lists, and compares Turnout's responses with those
// of the platforms' own code. They may differ only where the import has reported the line, or where
// the platform doesn't redirect a path that nearly names a link.
func TestComparePlatforms(t *testing.T) {
	t.Parallel()
	packages := installPlatforms(t)
	for _, p := range []struct {
		name, format string
		write        func(*hostedList)
	}{
		{"netlify", "redirects-file", (*hostedList).writeNetlify},
		{"vercel", "vercel", (*hostedList).writeVercel},
		{"nextjs", "nextjs", (*hostedList).writeNextJS},
		{"firebase", "firebase", (*hostedList).writeFirebase},
	} {
		t.Run(p.name, func(t *testing.T) {
			var lists []*hostedList
			for seed := range *numHostedLists {
				lists = append(lists, generateHostedList(p.name, seed, p.write))
			}
			n := startNode(t)
			var c platformComparison
			for i, theirs := range askPlatform(t, packages, p.name, lists) {
				h := &hostedImport{hostedList: lists[i], theirs: theirs}
				body := n.call(200, "POST", "/v1/import?scheme=https&format="+p.format+"&domain="+h.Host, h.File)
				if err := json.Unmarshal(body, &h.result); err != nil {
					t.Fatal(err)
				}
				c.compare(t, n, h)
			}
			c.report(t)
		})
	}
}

// A platformComparison sums up the lists of one platform.
type platformComparison struct {
	lines, imported    int
	used, usedImported int // lines that the platform used for a request
	requests, failed   int
	differences        map[string]int // by reason
}

// compare sends the requests of h to n, and reports the first difference that has no explanation.
func (c *platformComparison) compare(t *testing.T, n *node, h *hostedImport) {
	if c.differences == nil {
		c.differences = map[string]int{}
	}
	client := &rawClient{t: t, addr: n.visitor}
	defer client.close()
	used, failed := map[int]bool{}, false
	for i, r := range h.Requests {
		theirs, ours := h.theirs[i], client.get(h.Host+"\r\nAccept-Language: "+r.Language, r.Target)
		c.requests++
		used[theirs.line()] = true
		if theirs.meaning() == ours.meaning() {
			continue
		}
		reason := h.explain(r, theirs, ours)
		if reason == "" && !failed {
			if failed, c.failed = true, c.failed+1; c.failed <= 4 {
				t.Errorf("%s %v: the platform answers %s, Turnout %s\n%s%v", h.Host, r, theirs, ours, h.File, h.result.Errors)
			}
		}
		c.differences[reason]++
	}
	count := map[bool]int{true: 1}
	for line := range h.sources {
		c.lines++
		c.imported += count[!h.rejected(line)]
		c.used += count[used[line]]
		c.usedImported += count[used[line] && !h.rejected(line)]
	}
}

// report logs the sums. It fails the test if the import avoids differences by rejecting ordinary lines.
func (c *platformComparison) report(t *testing.T) {
	t.Logf("%d requests; %d lists have an unexplained difference", c.requests, c.failed)
	for _, reason := range slices.Sorted(maps.Keys(c.differences)) {
		t.Logf("%6d differ: %s", c.differences[reason], reason)
	}
	t.Logf("%d of %d lines were accepted, and %d of the %d that the platform used", c.imported, c.lines, c.usedImported, c.used)
	if c.used < c.lines/2 || c.usedImported < c.used*9/10 {
		t.Errorf("want the platform to use half of the lines, and nine in ten of those to be accepted")
	}
}
