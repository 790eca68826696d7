//go:build e2e

package e2e

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// A kvPair is an entry in a file for "wrangler kv bulk put".
type kvPair struct {
	Key        string         `json:"key"`
	Value      string         `json:"value"`
	Expiration int64          `json:"expiration,omitempty"`
	TTL        int64          `json:"expiration_ttl,omitempty"`
	Metadata   map[string]any `json:"metadata,omitempty"`
	Base64     bool           `json:"base64,omitempty"`
}

// A kvWorker emulates a common Cloudflare Worker, which looks up the last path segment in its KV
// store:
//
//	const slug = new URL(request.url).pathname.split('/').pop()
//	const to = await LINKS.get(slug)
//	return to ? Response.redirect(to, 302) : new Response(null, {status: 404})
type kvWorker map[string]string

// newKVWorker returns a worker with the pairs uploaded at the given time, omitting those that have
// since expired.
func newKVWorker(pairs []kvPair, uploaded time.Time) kvWorker {
	w := kvWorker{}
	for _, p := range pairs {
		value := p.Value
		if p.Base64 {
			b, err := base64.StdEncoding.DecodeString(value)
			if err != nil {
				panic(err)
			}
			value = string(b)
		}
		expires := time.Unix(p.Expiration, 0)
		if p.TTL > 0 {
			expires = uploaded.Add(time.Duration(p.TTL) * time.Second)
		}
		delete(w, p.Key)
		if p.Expiration == 0 && p.TTL == 0 || expires.After(time.Now()) {
			w[p.Key] = value
		}
	}
	return w
}

func (w kvWorker) respond(t *testing.T, target string) redirectResult {
	t.Helper()
	u, err := url.Parse("https://worker.example" + target)
	if err != nil {
		t.Fatal(err)
	}
	path := u.EscapedPath()
	if to, ok := w[path[strings.LastIndexByte(path, '/')+1:]]; ok {
		return redirectResult{302, to}
	}
	return redirectResult{status: 404}
}

// bulkFile returns pairs that use every feature of wrangler's bulk format. The expirations assume
// an upload an hour ago.
func bulkFile() []kvPair {
	inAnHour, anHourAgo := time.Now().Add(time.Hour).Unix(), time.Now().Add(-time.Minute).Unix()
	pairs := []kvPair{
		{Key: "summer-deal", Value: "https://store.example/p/123?ref=aff_01"},
		{Key: "Summer-Deal", Value: "https://store.example/capitals"},
		{Key: "UPPER", Value: "https://store.example/upper"},
		{Key: "noted", Value: "https://store.example/noted", Metadata: map[string]any{"owner": "ann", "n": 1}},
		{Key: "encoded", Value: base64.StdEncoding.EncodeToString([]byte("https://store.example/b64?x={y}")), Base64: true},
		{Key: "lives", Value: "https://store.example/lives", Expiration: inAnHour},
		{Key: "died", Value: "https://store.example/died", Expiration: anHourAgo},
		{Key: "ttl-lives", Value: "https://store.example/ttl", TTL: 2 * 3600},
		{Key: "ttl-died", Value: "https://store.example/ttl", TTL: 60, Expiration: inAnHour},
		{Key: "%C3%A4%20b", Value: "https://store.example/wide"},
		{Key: "a+b&c", Value: "https://store.example/signs"},
		{Key: "twice", Value: "https://store.example/first"},
		{Key: "twice", Value: "https://store.example/second"},
	}
	for i := range 3000 {
		pairs = append(pairs, kvPair{Key: fmt.Sprintf("deal-%04d", i), Value: fmt.Sprintf("https://store.example/p/%d", i)})
	}
	return pairs
}

// TestMoveFromWorkersKV imports a bulk file, compares Turnout's responses with a kvWorker's, and
// exports the links again.
func TestMoveFromWorkersKV(t *testing.T) {
	uploaded := time.Now().Add(-time.Hour).Truncate(time.Second)
	pairs := bulkFile()
	text, err := json.MarshalIndent(pairs, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "bulk.json")
	writeFile(t, file, string(text))

	n := startNode(t)
	args := []string{"import", "--format", "workers-kv", "--slug-from", "last_segment", "--as-of", uploaded.Format(time.RFC3339), file}
	n.command(append(args, "--strict")...).want(t, 1, "twice", "nothing was changed")
	n.command(args...).want(t, 0, fmt.Sprintf("%d created, 0 updated, 0 unchanged", len(pairs)-1))

	w := newKVWorker(pairs, uploaded)
	var targets []string
	for _, p := range pairs {
		targets = append(targets, "/"+p.Key, "/go/"+p.Key, "/a/b/c/"+p.Key+"?utm_source=ig", "/"+strings.ToLower(p.Key), "/"+strings.ToUpper(p.Key), "/"+p.Key+"x")
	}
	targets = append(targets, "/", "/x/", "/go/never", "/summer-deal/x")
	client := &rawClient{t: t, addr: n.visitor}
	defer client.close()
	expired := map[string]bool{}
	for _, target := range targets {
		old, ours := w.respond(t, target), client.get("worker.example", target)
		if old.status == 404 && ours.status == 410 {
			expired[target[strings.LastIndexByte(target, '/')+1:]] = true // intended: expired links return 410
			continue
		}
		if strings.Contains(target, "%c3%a4") {
			old = w.respond(t, "/%C3%A4%20b") // intended: matching ignores how a path is encoded
		}
		if old != ours {
			t.Errorf("%s: the worker answers %s, Turnout %s", target, old, ours)
		}
	}
	for _, key := range []string{"died", "ttl-died"} {
		if !expired[key] {
			t.Errorf("%s expired and does not answer 410: %v", key, slices.Sorted(maps.Keys(expired)))
		}
	}
	if l := string(n.call(200, "GET", "/v1/links/noted", nil)); !strings.Contains(l, `\"owner\":\"ann\"`) {
		t.Errorf("the metadata is not in the note: %s", l)
	}

	out := filepath.Join(t.TempDir(), "back.json")
	back := []string{"export", "--format", "workers-kv", "-o", out}
	n.command(back...).want(t, 1, "--slug-from last_segment")
	back = append(back, "--slug-from", "last_segment")
	n.command(back...).want(t, 1, "died: its expires_at", "\nttl-died: its expires_at") // Workers KV rejects expirations in the past
	n.call(204, "DELETE", "/v1/links/died", nil)
	n.call(204, "DELETE", "/v1/links/ttl-died", nil)
	n.command(back...).want(t, 0)
	m := startNode(t)
	m.command("import", "--format", "workers-kv", "--slug-from", "last_segment", "--strict", out).want(t, 0, fmt.Sprintf("%d created", len(pairs)-3))
	one, two := n.call(200, "GET", "/v1/export?format=ndjson", nil), m.call(200, "GET", "/v1/export?format=ndjson", nil)
	if !bytes.Equal(linkDefinitions(t, one, "created_at"), linkDefinitions(t, two, "created_at")) {
		t.Error("what was exported for a worker is read back as other links")
	}
	n.stop()
	m.stop()
}

// TestMoveFromSink imports the KV data of the Sink link shortener, which uses prefixed keys, JSON
// values and lower-case lookups.
func TestMoveFromSink(t *testing.T) {
	file := filepath.Join(t.TempDir(), "sink.json")
	writeFile(t, file, `[
  {"key": "link:summer", "value": "{\"slug\":\"summer\",\"url\":\"https://store.example/s\",\"createdAt\":1}", "metadata": {"comment": "x"}},
  {"key": "link:MiXed", "value": "{\"url\":\"https://store.example/never-found\"}"},
  {"key": "link:bad", "value": "{\"slug\":\"bad\"}"},
  {"key": "link:over", "value": "{\"url\":\"https://store.example/o\",\"expiration\":1700000000}"},
  {"key": "link:query", "value": "{\"url\":\"https://store.example/q?a=1&b=2\",\"redirectWithQuery\":true}"},
  {"key": "link:secret", "value": "{\"url\":\"https://store.example/p\",\"password\":\"x\"}"},
  {"key": "session:1", "value": "not a link"}
]`)
	n := startNode(t)
	n.command("import", "--format", "workers-kv", "--key-prefix", "link:", "--value", "json:url", "--case", "fold", file).
		want(t, 1, "3 created", "3 rejected", "3", "4", "upper-case", "password")
	client := &rawClient{t: t, addr: n.visitor}
	defer client.close()
	for target, want := range map[string]redirectResult{
		"/summer": {302, "https://store.example/s"}, "/SUMMER": {302, "https://store.example/s"},
		"/over": {status: 410}, "/query?b=3&c=4": {302, "https://store.example/q?a=1&b=3&c=4"}, "/secret": {status: 404},
		"/mixed": {status: 404}, "/bad": {status: 404}, "/x/summer": {status: 404}, "/session:1": {status: 404},
	} {
		if got := client.get("sink.example", target); got != want {
			t.Errorf("%s: %s, want %s", target, got, want)
		}
	}
	n.stop()
}
