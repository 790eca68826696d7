//go:build e2e

package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"turnout/internal/testwait"
	"turnout/scripts/freeport"
	"turnout/scripts/testnode"
)

// A peerMap is a redirect configuration for another server that is also imported into Turnout.
type peerMap struct {
	name  string
	hosts []string // host names to request; the default is name + ".example"
	file  string   // contents of the file to import
	conf  string   // HAProxy's lookup expression; unused for nginx
	query string   // space-separated query parameters for the import
	paths []string // paths to request in addition to the map's keys
}

func (m *peerMap) allHosts() []string {
	if len(m.hosts) > 0 {
		return m.hosts
	}
	return []string{m.name + ".example"}
}

// importInto imports the map into n in strict mode. A map without explicit hosts goes into its own
// domain, so that one node can hold all maps.
func (m *peerMap) importInto(t *testing.T, n *node, format string) {
	t.Helper()
	q := url.Values{}
	for pair := range strings.FieldsSeq(m.query) {
		name, value, _ := strings.Cut(pair, "=")
		q.Set(name, value)
	}
	if len(m.hosts) == 0 {
		q.Set("domain", m.name+".example")
	}
	q.Set("format", format)
	q.Set("strict", "true")
	n.call(200, "POST", "/v1/import?"+q.Encode(), m.file)
}

// links returns the links on n that belong to the map's hosts.
func (m *peerMap) links(t *testing.T, n *node) []exportedLink {
	t.Helper()
	var links []exportedLink
	for l := range exportOf(t, n, "") {
		host, wild := strings.CutPrefix(l.Domain, "*.")
		if slices.ContainsFunc(m.allHosts(), func(h string) bool { return h == host || wild && strings.HasSuffix(h, "."+host) }) {
			links = append(links, l)
		}
	}
	return links
}

// exportedLink holds the fields of an exported link that the tests check.
type exportedLink struct{ Domain, Slug, Match, Target string }

// exportOf exports the node's links and returns an iterator over them.
func exportOf(t *testing.T, n *node, query string) func(func(exportedLink) bool) {
	t.Helper()
	out := n.call(200, "GET", "/v1/export?format=ndjson"+query, nil)
	return func(yield func(exportedLink) bool) {
		for line := range strings.Lines(string(out)) {
			var l exportedLink
			if err := json.Unmarshal([]byte(line), &l); err != nil {
				t.Fatalf("export: %v: %s", err, line)
			}
			if !yield(l) {
				return
			}
		}
	}
}

// A redirectResult is the status and Location header of a response.
type redirectResult struct {
	status   int
	location string
}

func (a redirectResult) String() string {
	return strings.TrimSpace(fmt.Sprint(a.status, " ", a.location))
}

// A rawClient sends request targets verbatim. An http.Client would normalize the unusual targets
// that the tests compare.
type rawClient struct {
	t    *testing.T
	addr string
	conn net.Conn
	in   *bufio.Reader
}

func (c *rawClient) get(host, target string) redirectResult {
	c.t.Helper()
	a, err := c.tryGet(host, target)
	if err != nil {
		c.t.Fatal(err)
	}
	return a
}

// tryGet is like get but returns an error instead of failing the test, so it can be called from any
// goroutine.
func (c *rawClient) tryGet(host, target string) (redirectResult, error) {
	for {
		fresh := c.conn == nil
		a, err := c.roundTrip(host, target)
		if err == nil {
			return a, nil
		}
		// Retry on a new connection, because the server may have just closed the idle one.
		c.close()
		if fresh {
			return redirectResult{}, fmt.Errorf("%s: GET %.100q of %s: %w", c.addr, target, host, err)
		}
	}
}

func (c *rawClient) roundTrip(host, target string) (redirectResult, error) {
	if c.conn == nil {
		conn, err := net.Dial("tcp", c.addr)
		if err != nil {
			return redirectResult{}, err
		}
		c.conn, c.in = conn, bufio.NewReader(conn)
	}
	c.conn.SetDeadline(time.Now().Add(30 * time.Second))
	if _, err := fmt.Fprintf(c.conn, "GET %s HTTP/1.1\r\nHost: %s\r\n\r\n", target, host); err != nil {
		return redirectResult{}, err
	}
	res, err := http.ReadResponse(c.in, &http.Request{Method: "GET"})
	if err != nil {
		return redirectResult{}, err
	}
	_, err = io.Copy(io.Discard, res.Body)
	if res.Close {
		c.close()
	}
	return redirectResult{res.StatusCode, res.Header.Get("Location")}, err
}

func (c *rawClient) close() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// A difference is an intended difference between Turnout's responses and another server's. The
// documentation page of each import format lists the reasons.
type difference struct {
	reason string

	// matches reports whether reason explains the differing responses in q.
	matches func(q *comparison) bool
}

// A comparison holds one request and the responses of the old server and of Turnout.
type comparison struct {
	m            *peerMap
	host, target string
	old, ours    redirectResult

	oldClient, ourClient *rawClient
}

// splitTarget splits the request target into the undecoded path and the query and fragment.
func (q *comparison) splitTarget() (path, rest string) {
	path = q.target
	if i := strings.IndexAny(path, "?#"); i >= 0 {
		path, rest = path[:i], path[i:]
	}
	if !strings.HasPrefix(path, "/") {
		_, path, _ = strings.Cut(path, "://"+q.host)
	}
	return path, rest
}

// path returns the request's path, decoded if its encoding is valid.
func (q *comparison) path() string {
	path, _ := q.splitTarget()
	if plain, ok := decoded(path); ok {
		return plain
	}
	return path
}

// oldAt returns the old server's response to the same request with another path, which must not be
// encoded.
func (q *comparison) oldAt(path string) redirectResult {
	_, rest := q.splitTarget()
	return q.oldClient.get(q.host, escaped(path)+rest)
}

// oursAt is like oldAt, for Turnout.
func (q *comparison) oursAt(path string) redirectResult {
	_, rest := q.splitTarget()
	return q.ourClient.get(q.host, escaped(path)+rest)
}

// oldForUnknown returns the old server's response to a similar path that matches no key.
func (q *comparison) oldForUnknown() redirectResult { return q.forUnknown(q.oldClient) }

// oursForUnknown is like oldForUnknown, for Turnout.
func (q *comparison) oursForUnknown() redirectResult { return q.forUnknown(q.ourClient) }

func (q *comparison) forUnknown(c *rawClient) redirectResult {
	const other = "-never-heard-of"
	path, rest := q.splitTarget()
	a := c.get(q.host, path+other+rest)
	a.location = strings.Replace(a.location, other, "", 1)
	return a
}

// withPath returns a with the request's path replaced by path in its location.
func (q *comparison) withPath(a redirectResult, path string) redirectResult {
	sent, _ := q.splitTarget()
	for _, p := range []string{sent, q.path(), escaped(q.path())} {
		a.location = strings.Replace(a.location, p, escaped(path), 1)
	}
	return a
}

func escaped(path string) string {
	if strings.HasPrefix(path, "//") { // a leading "//" could be taken for a host
		return "/" + escaped(path[1:])
	}
	return (&url.URL{Path: path}).EscapedPath()
}

// decoded percent-decodes path and reports whether its encoding was valid.
func decoded(path string) (string, bool) {
	plain, err := url.PathUnescape(path)
	return plain, err == nil
}

// compareWithPeer sends the targets for each map to the server at peer and to n. Responses may
// differ only as listed in intended, and each listed difference must occur at least once.
func compareWithPeer(t *testing.T, peer string, n *node, maps []peerMap, intended []difference) {
	theirs, ours := &rawClient{t: t, addr: peer}, &rawClient{t: t, addr: n.visitor}
	defer theirs.close()
	defer ours.close()
	requests, matched := 0, make([]int, len(intended))
	for i := range maps {
		m := &maps[i]
		bad := 0
		for _, host := range m.allHosts() {
			for _, target := range targetsOf(m, m.links(t, n)) {
				requests++
				target = strings.Replace(target, "//HOST/", "//"+host+"/", 1)
				q := comparison{m, host, target, theirs.get(host, target), ours.get(host, target), theirs, ours}
				if q.old == q.ours {
					continue
				}
				if d := slices.IndexFunc(intended, func(d difference) bool { return d.matches(&q) }); d >= 0 {
					matched[d]++
				} else {
					bad++
					if bad <= 10 {
						t.Errorf("%s: %s %.120q: the old server answers %.200s, Turnout %.200s", m.name, host, target, q.old, q.ours)
					}
				}
			}
		}
		if bad > 10 {
			t.Errorf("%s: and %d more", m.name, bad-10)
		}
	}
	for i, d := range intended {
		if matched[i] == 0 {
			t.Errorf("nothing differs any more because: %s", d.reason)
		}
		t.Logf("%5d differ: %s", matched[i], d.reason)
	}
	t.Logf("%d asked in %d maps", requests, len(maps))
}

// startPeer starts another server program and waits until it listens on addr.
func startPeer(t *testing.T, addr string, name string, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(name, args...)
	log := &testnode.Log{}
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	exited := make(chan struct{})
	go func() { cmd.Wait(); close(exited) }()
	t.Cleanup(func() {
		cmd.Process.Signal(syscall.SIGTERM) // SIGKILL would leave the worker processes running
		<-exited
		if t.Failed() {
			t.Logf("%s: %s", name, log)
		}
	})
	testwait.True(t, name+" answers", func() bool {
		select {
		case <-exited:
			t.Fatalf("%s ended: %s", name, log)
		default:
		}
		conn, err := net.Dial("tcp", addr)
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
	return cmd
}

// startNginx starts nginx with the given contents of its http block, in which ADDR is replaced by
// its address. files are written to its prefix directory. It returns the address, the path of the
// configuration and the command, which reloads on SIGHUP.
func startNginx(t *testing.T, http string, files map[string]string) (addr, config string, cmd *exec.Cmd) {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		writeFile(t, filepath.Join(dir, name), text)
	}
	addr, config = freeport.Address(), filepath.Join(dir, "nginx.conf")
	text := fmt.Sprintf(`
worker_processes 1;
daemon off;
pid %[1]s/nginx.pid;
error_log stderr crit;
events { worker_connections 512; }
http {
  server_tokens off;
  keepalive_requests 1000000;
  map_hash_max_size 65536;
  map_hash_bucket_size 1024;
  access_log %[1]s/access.log;
  root /nonexistent;
%[2]s
}
`, dir, strings.ReplaceAll(http, "ADDR", addr))
	writeFile(t, config, text)
	cmd = startPeer(t, addr, "nginx", "-p", dir, "-c", config)
	return addr, config, cmd
}
