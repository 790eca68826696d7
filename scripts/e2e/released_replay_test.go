//go:build e2e

package e2e

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"turnout/internal/testwait"
)

// A replay sends the current program the requests that were recorded for a release, in the same
// order, and compares the responses. Every recorded value must be present and equal, but new fields
// are allowed.
type replay struct {
	t        *testing.T
	release  *release
	name     string // base name of the .answers file
	program  string
	ahead    time.Duration // offset of the node's clock; 0 uses the real clock and masks all times
	values   scriptValues  // values of $name in requests
	index    uint64        // last Raft index in the data; higher revisions are masked
	recorded []exchange
	actual   []exchange
	settle   func(n *node, args string) // implements SETTLE in scripts
	hidden   []string                   // pairs of a string and its placeholder
}

// An exchange is one line of an .answers file.
type exchange struct {
	Request  string `json:"question"`
	Response any    `json:"answer"`
}

// newReplay returns a replay of the release's file name.answers. dataset selects the values in
// made.json: "node", "member", "shop", "stores" or "payouts". If the release is being recorded, the replay runs the
// release's binary instead, and finish saves the responses.
func newReplay(t *testing.T, rel *release, name, dataset string) *replay {
	t.Helper()
	rel.recordIfRequested(t)
	r := &replay{t: t, release: rel, name: name, program: turnoutBin, ahead: time.Until(replayTime)}
	if rel.recording() {
		r.program = rel.program(t)
	}
	var made map[string]scriptValues
	b, err := os.ReadFile(rel.file("made.json"))
	try(t, errors.Join(err, json.Unmarshal(b, &made)))
	r.values = made[dataset]
	r.index, err = strconv.ParseUint(r.values["index"], 10, 64)
	try(t, err)
	if r.release.recording() {
		return r
	}
	r.recorded = readExchanges(t, rel.file(name+".answers"))
	return r
}

// readExchanges reads an .answers file.
func readExchanges(t *testing.T, path string) (all []exchange) {
	t.Helper()
	b, err := os.ReadFile(path)
	try(t, err)
	for line := range bytes.Lines(b) {
		var a exchange
		in := json.NewDecoder(bytes.NewReader(line))
		in.UseNumber()
		try(t, in.Decode(&a))
		all = append(all, a)
	}
	return all
}

// start starts a node on dir with the replay's clock, and hides its addresses and directory.
func (r *replay) start(dir string, args ...string) *node {
	r.t.Helper()
	n := releasedNode(r.t, r.program, dir, replayTime, args...)
	// All nodes of a replay share one offset, so their clocks agree.
	n.ahead = r.ahead
	n.start()
	r.hide(n.visitor, "VISITORS", n.admin, "ADMIN", n.cluster(), "CLUSTER", dir, "DIR")
	return n
}

// recover runs "turnout recover" for the stopped member n, whose node ID is id, and starts it again.
func (r *replay) recover(n *node, id string) {
	r.t.Helper()
	cmd := exec.Command(r.program, "recover", "--data-dir", n.dir)
	cmd.Stdin = strings.NewReader(id + "\n")
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	try(r.t, startAhead(cmd, r.ahead))
	if err := cmd.Wait(); err != nil {
		r.t.Fatalf("recover: %v\n%s", err, out.String())
	}
	n.start()
	r.hide(n.view().ID, "RECOVERED")
}

// hide takes pairs of a string and a placeholder, and replaces the string in later responses.
func (r *replay) hide(texts ...string) { r.hidden = append(r.hidden, texts...) }

// finish checks that all recorded requests were replayed. During a recording, it writes the
// .answers file instead.
func (r *replay) finish() {
	r.t.Helper()
	if r.release.recording() {
		var out bytes.Buffer
		lines := json.NewEncoder(&out)
		lines.SetEscapeHTML(false)
		for _, a := range r.actual {
			try(r.t, lines.Encode(a))
		}
		try(r.t, os.WriteFile(r.release.file(r.name+".answers"), out.Bytes(), 0o644))
	} else if len(r.actual) < len(r.recorded) {
		r.t.Errorf("a recorded request was not replayed: %s", r.recorded[len(r.actual)].Request)
	}
}

// check compares response with the next recorded response, which must belong to the same request.
func (r *replay) check(request string, response any) {
	r.t.Helper()
	b, err := json.Marshal(response)
	try(r.t, err)
	in := json.NewDecoder(bytes.NewReader(b))
	in.UseNumber()
	var plain any
	try(r.t, in.Decode(&plain))
	a := exchange{request, r.mask("", plain)}
	r.actual = append(r.actual, a)
	if r.release.recording() {
		return
	}
	if len(r.recorded) < len(r.actual) || r.recorded[len(r.actual)-1].Request != request {
		r.t.Fatalf("%q was not recorded at this position: record the release again with -record-release", request)
	}
	for _, c := range diffResponses("", r.recorded[len(r.actual)-1].Response, a.Response) {
		if r.release.corrections[request+c.path] == "" && r.release.corrections[request] == "" {
			r.t.Errorf("%s\n  %s was %s\n  and is %s\n%s", request, c.path, c.old, c.current, r.release.howToCorrect(request, c.path))
		}
	}
}

// call sends the request that line describes, and checks the response. The syntax is:
//
//	[~][as TOKEN] METHOD PATH [Name:value]... [body]
//
// $name is replaced with a value from made.json, and \n in the body with a newline. A leading ~
// compares only the field names of the body. "as nobody" sends no token. There are three special
// methods: VISIT requests PATH from the visitors' port, POSTBACK sends PATH as the query of a
// postback, and TAIL reads only the first line of a streamed response.
func (r *replay) call(n *node, line string) {
	r.t.Helper()
	request := line
	line, shapeOnly := strings.CutPrefix(line, "~")
	line = r.expand(line)
	token := n.token()
	if rest, ok := strings.CutPrefix(line, "as "); ok {
		token, line, _ = strings.Cut(rest, " ")
	}
	method, line, _ := strings.Cut(line, " ")
	path, line, _ := strings.Cut(line, " ")
	header := http.Header{}
	for {
		word, rest, _ := strings.Cut(line, " ")
		name, value, ok := strings.Cut(word, ":")
		if !ok || !regexp.MustCompile(`^[A-Z][A-Za-z-]+$`).MatchString(name) {
			break
		}
		header.Set(name, value)
		line = rest
	}
	address := n.admin
	switch method {
	case "VISIT":
		method, address = "GET", n.visitor
		setVisitorHeaders(header)
	case "POSTBACK":
		method, address, path = "GET", n.visitor, "/_/postback?"+path
	default:
		if token != "nobody" {
			header.Set("Authorization", "Bearer "+token)
		}
	}
	tail := method == "TAIL"
	if tail {
		method = "GET"
	}
	req, err := http.NewRequest(method, "http://"+address, strings.NewReader(strings.ReplaceAll(line, `\n`, "\n")))
	try(r.t, err)
	// Opaque is sent without escaping or cleaning.
	req.URL.Opaque = path
	req.Header = header
	if host := header.Get("Host"); host != "" {
		req.Host = host
	}
	res, err := (&http.Client{Timeout: time.Minute, CheckRedirect: visitor.CheckRedirect}).Do(req)
	if err != nil {
		r.t.Fatalf("%s: %v", request, err)
	}
	defer res.Body.Close()
	var body any
	if tail {
		line, err := bufio.NewReader(res.Body).ReadBytes('\n')
		try(r.t, err)
		body = json.RawMessage(line)
	} else {
		b, err := io.ReadAll(res.Body)
		try(r.t, err)
		r.hideNewToken(b)
		if address == n.visitor && strings.HasPrefix(res.Header.Get("Content-Type"), "text/html") {
			b = nil // A visitor's error page is prose, and the first two releases had none.
		}
		body = r.parseBody(res.Header.Get("Content-Type"), b)
	}
	response := map[string]any{"status": res.StatusCode, "body": body, "header": comparedHeaders(res.Header)}
	if shapeOnly {
		response["body"] = jsonShape(body)
	}
	r.check(request, response)
}

// expand replaces each $name in line with its value from made.json.
func (r *replay) expand(line string) string {
	r.t.Helper()
	return regexp.MustCompile(`\$[a-z_]+`).ReplaceAllStringFunc(line, func(name string) string {
		v, ok := r.values[name[1:]]
		if !ok {
			r.t.Fatalf("%s: there is no %s in made.json", line, name)
		}
		return v
	})
}

// setVisitorHeaders adds the headers that a proxy would send for a desktop user in France, unless
// they are already set. The user agent "phone" is short for that of an iPhone.
func setVisitorHeaders(h http.Header) {
	for name, value := range map[string]string{
		"User-Agent": desktop, "X-Forwarded-For": "203.0.113.50", "CF-IPCountry": "FR", "Accept-Language": "en", "Sec-Fetch-Mode": "navigate",
	} {
		if h.Get(name) == "" {
			h.Set(name, value)
		}
	}
	if h.Get("User-Agent") == "phone" {
		h.Set("User-Agent", iphone)
	}
}

// hideNewToken hides the token's ID if body is the response to creating a token.
func (r *replay) hideNewToken(body []byte) {
	var made struct{ ID, Token string }
	if json.Unmarshal(body, &made) == nil && made.ID != "" && made.Token != "" {
		r.hide(made.ID, "NEW-TOKEN")
	}
}

// script sends the requests in a file of testdata/released, one per line. It skips empty lines and
// comments, calls r.settle for a line that starts with SETTLE, and passes command lines to pin.
func (r *replay) script(n *node, name string) {
	r.t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", "released", name))
	try(r.t, err)
	for line := range strings.Lines(string(text)) {
		switch line = strings.TrimSpace(line); {
		case strings.HasPrefix(line, "SETTLE"):
			r.settle(n, strings.TrimSpace(line[len("SETTLE"):]))
		case isCommandLine(line):
			r.pin(n, line)
		case line != "" && line[0] != '#':
			r.call(n, line)
		}
	}
}

// waitProcessed waits until n has logged all conversions, shipped all records to the sink "file",
// and counted them.
func waitProcessed(n *node) {
	n.t.Helper()
	testwait.True(n.t, "conversions are booked", func() bool { return n.conversions().Waiting == 0 })
	n.waitSink("file", "has all records", idle)
	n.stats("go/plain")
}

// command runs the program with the replay's clock, and checks its exit status and standard output.
func (r *replay) command(args ...string) {
	r.t.Helper()
	status, out := r.run(args...)
	r.check(r.maskText("turnout "+strings.Join(args, " ")), map[string]any{"status": status, "out": parseOutput(out)})
}

func (r *replay) run(args ...string) (status int, out []byte) {
	r.t.Helper()
	cmd := exec.Command(r.program, args...)
	var printed bytes.Buffer
	cmd.Stdout = &printed
	try(r.t, startAhead(cmd, r.ahead))
	// The caller checks the exit status.
	_ = cmd.Wait()
	return cmd.ProcessState.ExitCode(), printed.Bytes()
}

// flags returns the flags of command and all its subcommands, with their short forms and defaults,
// as --help prints them.
func (r *replay) flags(command string) map[string]any {
	r.t.Helper()
	help, err := exec.Command(r.program, append(strings.Fields(command), "--help")...).Output()
	try(r.t, err)
	all, flags, part := map[string]any{}, map[string]any{}, ""
	for line := range strings.Lines(string(help)) {
		if !strings.HasPrefix(line, " ") {
			part = strings.TrimSpace(line)
			continue
		}
		words := strings.Fields(line)
		switch {
		case strings.HasSuffix(part, "Commands:"), command == "" && part != "Usage:" && part != "Flags:":
			maps.Copy(all, r.flags(strings.TrimSpace(command+" "+words[0])))
		case strings.HasSuffix(part, "Flags:"):
			short, rest, ok := strings.Cut(strings.TrimSpace(line), "--")
			name, rest, _ := strings.Cut(rest, " ")
			name, _, _ = strings.Cut(name, "[") // An optional value follows in brackets.
			flag := map[string]string{"short": short}
			if _, text, given := strings.Cut(rest, "(default "); given && !strings.HasPrefix(rest, "(default:") {
				flag["default"] = strings.TrimSuffix(strings.TrimSpace(text), ")")
			}
			if ok {
				flags[name] = flag
			}
		}
	}
	all["turnout "+command] = flags
	for former, current := range formerSpellings {
		if flags, ok := all["turnout "+current]; ok {
			all["turnout "+former] = flags
		}
	}
	return all
}

// formerSpellings maps the commands that the help no longer describes to those that it does.
// TestFormerSpellingsWorkButAreNotShown in node/command checks that both have the same flags.
var formerSpellings = map[string]string{
	"links get": "links show", "domains get": "domains show", "partners get": "partners show", "stores get": "stores show",
	"tokens delete": "tokens rm", "alerts": "alerts list", "conversions": "conversions list",
	"partners": "partners list", "postbacks": "postbacks list", "statements": "statements show", "stores": "stores list",
}

// readmeWait replaces the "sleep 1" in the first release's README, which is too short on a busy
// machine.
const readmeWait = `for _ in $(seq 600); do grep -qs '"type":"conversion"' clicks.ndjson && break; sleep 0.1; done`

// recordReadme writes the shell blocks of the first release's README to readme.sh. The first line
// starts the node, and the remaining lines use it.
func recordReadme(t *testing.T) {
	t.Helper()
	var serve string
	var use []string
	for _, b := range shellBlocks(string(command(t, "git", "show", firstRelease.commit+":../../README.md"))) {
		if strings.Contains(b, " serve") {
			// The last such block has all flags that the examples need.
			serve = b
		} else {
			use = append(use, strings.ReplaceAll(b, "sleep 1\n", readmeWait+"\n"))
		}
	}
	try(t, os.WriteFile(firstRelease.file("readme.sh"), []byte(serve+strings.Join(use, "\n")), 0o644))
}

// readmeOutput splits the output of readme.sh into lines. It drops Date headers, masks the chosen
// variant of the split, and reduces JSON lines to their field names.
func readmeOutput(out string) (lines []any) {
	// A visitor's error page is prose, and the first two releases had none.
	out = regexp.MustCompile(`Content-Type: text/html.*\nContent-Length: \d+`).ReplaceAllString(out, "Content-Length: 0")
	out = regexp.MustCompile(`<!doctype html>.*\n`).ReplaceAllString(out, "")
	for line := range strings.Lines(out) {
		line = strings.TrimRight(line, "\r\n")
		if strings.HasPrefix(line, "{") {
			lines = append(lines, jsonShape(json.RawMessage(line)))
		} else if !strings.HasPrefix(line, "Date: ") {
			lines = append(lines, regexp.MustCompile(`example/[ab]\?`).ReplaceAllString(line, "example/EITHER?"))
		}
	}
	return lines
}
