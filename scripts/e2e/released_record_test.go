//go:build e2e

package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/testwait"
	"turnout/scripts/freeport"
)

// releasedLinks covers every kind of link and every link field of the first release. It is NDJSON,
// except that a line starting with a space continues the previous line.
const releasedLinks = `
{"slug":"go/plain","target":"https://store.example/p/1?cid={click_id}"}
{"slug":"go/all","target":"https://store.example/all?cid={click_id}&s={sub1}&c={country}","status":301,"max_age":600,"referrer_policy":"origin","query":"append","tags":["summer","shoes"],"note":"Größe 42; \"new\""}
{"slug":"go/override","target":"https://store.example/?a=1&b=2","query":"override","status":307}
{"slug":"go/braces","target":"https://store.example/{click_id}","macros":false}
{"slug":"go/off","target":"https://store.example/off","enabled":false}
{"slug":"go/soon","target":"https://store.example/soon","starts_at":"2099-01-01T00:00:00Z"}
{"slug":"go/over","target":"https://store.example/over","expires_at":"2026-11-01T00:00:00Z","expired_target":"https://store.example/too-late"}
{"slug":"go/gone","target":"https://store.example/gone","starts_at":"2026-01-01T00:00:00Z","expires_at":"2026-11-01T00:00:00Z"}
{"slug":"go/season","target":"https://store.example/season","starts_at":"2026-01-01T00:00:00Z","expires_at":"2099-01-01T00:00:00Z"}
{"slug":"go/rules","target":"https://store.example/others","rules":[
 {"when":{"country":["DE","AT"],"device":["mobile"],"os":["iOS"],"browser":["Safari"]},"target":"https://store.example/de/app?cid={click_id}"},
 {"when":{"query":{"src":["ig","fb"],"test":null},"header":{"X-Test":["*"]}},"target":"https://store.example/social"},
 {"when":{"cidr":["203.0.113.0/24","2001:db8::/32"],"referrer_host":["*.news.example"]},"target":"https://store.example/news"},
 {"when":{"language":["fr"],"not":{"country":["CH"]}},"target":"https://store.example/fr"},
 {"when":{"weekday":["sun"],"hours":["00:00-24:00"],"tz":"Europe/Paris","between":["2026-01-01T00:00:00Z",null],"country":["US"]},"target":"https://store.example/sunday"},
 {"when":{"region":["US-CA"],"city":["Berlin"],"asn":[64500]},"target":"https://store.example/near"}]}
{"slug":"go/split","target":"https://store.example/","split":[{"target":"https://store.example/a?v={variant}","weight":50},{"target":"https://store.example/b?v={variant}","weight":50},{"target":"https://store.example/c","weight":0}]}
{"slug":"go/loose","target":"https://store.example/","sticky":false,"split":[{"target":"https://store.example/one","weight":1},{"target":"https://store.example/none","weight":0}]}
{"slug":"go/limit","target":"https://store.example/deal","max_clicks":10,"over_target":"https://store.example/sold-out"}
{"slug":"go/used-up","target":"https://store.example/deal","max_clicks":2}
{"slug":"go/trap","target":"https://store.example/trap","honeypot":true}
{"slug":"go/strict","target":"https://store.example/strict","fraud":{"action":"reroute","target":"https://store.example/hm"}}
{"slug":"shop/*","target":"https://shop.example/{+path}?u={uri}"}
{"slug":"^/p/(?P<id>[0-9]+)/([a-z]+)$","match":"regex","priority":5,"target":"https://store.example/{id}/{2}"}
{"slug":"^/p/","match":"regex","priority":9,"target":"https://store.example/p"}
{"slug":"/","target":"https://store.example/home"}
{"slug":"süß/größe ü","target":"https://store.example/s%C3%BC%C3%9F"}
{"slug":"日本/靴","target":"https://store.example/jp"}
{"slug":"100%/a+b","target":"https://store.example/percent?x=%2F"}
{"slug":"go/plain","domain":"shop.example","target":"https://shop.example/plain"}
{"slug":"go/plain","domain":"*.deals.example","target":"https://deals.example/{domain}"}
{"slug":"/*","domain":"bücher.example","target":"https://books.example/{path}"}
`

const releasedSettings = `{"default_target":"https://store.example/404","default_status":303,"allowed_schemes":["shop-app"],
 "allowed_target_hosts":["*.example","store.example","*.store.example"],
 "conversions":{"window_days":400,"default_currency":"EUR","allowed_sources":["192.0.2.0/24"]},
 "fraud":{"block":["198.51.100.128/25","2001:db8:bad::/48"],"allow":["203.0.113.7/32"],"ban_for":"30d","suspect":40,
  "referrers":["spam.example"],"sub_ids":["sub1","pub"],"blocked_asns":[64511],
  "signals":{"duplicate":{"over":5},"datacenter":{"points":50},"ua_library":{"points":20},"honeypot":{"within":"30d","bans":true}}}}`

// scriptValues holds the tokens and IDs generated during a recording, by name. Scripts refer to
// them as $name.
type scriptValues map[string]string

// releasedNode returns an unstarted node that runs program on dir, with its clock set to the given
// time.
func releasedNode(t *testing.T, program, dir string, clock time.Time, args ...string) *node {
	t.Helper()
	return &node{t: t, program: []string{program}, ahead: time.Until(clock), dir: dir, args: append([]string{
		"--listen", freeport.Address(), "--admin", freeport.Address(), "--cluster", freeport.Address(), "--drain-delay", "0s",
		// Parallel tests open copies of one click log, and a log finds its ring by its ID.
		"--ring-dir", newRingDir(t),
		"--trusted-proxy", "127.0.0.1", "--country-header", "CF-IPCountry"}, args...)}
}

// recordIfRequested records the release's data directories and backups if -record-release names it.
// Only the first call records, and the others wait for it.
func (rel *release) recordIfRequested(t *testing.T) {
	t.Helper()
	if !rel.recording() {
		return
	}
	rel.recordOnce.Do(func() {
		try(t, os.MkdirAll(rel.file(""), 0o755))
		try(t, os.Mkdir(recordSinkDir, 0o700))
		defer os.RemoveAll(recordSinkDir)
		made := map[string]scriptValues{"node": recordNode(t, rel), "member": recordMember(t, rel)}
		if rel == firstRelease {
			recordKeyless(t, rel)
		}
		if rel.atLeast(secondRelease) {
			made["shop"] = recordShop(t, rel)
		}
		if rel.atLeast(thirdRelease) {
			made["stores"] = recordStores(t, rel)
		}
		if rel.atLeast(fourthRelease) {
			made["payouts"] = recordPayouts(t, rel)
		}
		b, err := json.MarshalIndent(made, "", "  ")
		try(t, err)
		try(t, os.WriteFile(rel.file("made.json"), append(b, '\n'), 0o644))
	})
}

// recordSinkDir is where file sinks write during a recording. A node stores the URLs of its sinks,
// so a temporary directory would leave a path of the recording machine in the data.
const recordSinkDir = "/var/tmp/turnout-clicks"

// recordNode records node.tar.zst and links.backup. The node has a detached sink, a paused sink
// with a dead letter, and two click log segments, of which the first is compressed.
func recordNode(t *testing.T, rel *release) scriptValues {
	dir, made := filepath.Join(t.TempDir(), "data"), scriptValues{}
	warehouse := newWarehouse(t, `"slug":"go/braces"`)
	n := releasedNode(t, rel.program(t), dir, recordTime, "--node-id", "released",
		"--sink", "file=file://"+recordSinkDir+"/clicks.ndjson", "--sink", "warehouse="+warehouse.URL+"/?compress=none")
	common := n.args
	n.args = append(n.args[:len(n.args):len(n.args)], "--sink", "lake=file://"+recordSinkDir+"/lake.ndjson")
	n.start()
	fillNode(n, made)
	addClicksAndSales(n, made)
	n.waitSink("lake", "has all records", shipped)
	n.waitSink("warehouse", "has all records", shipped)
	n.stop()

	// Restarting without the sink "lake" detaches it.
	n.args = common
	n.start()
	n.visitFrom("/go/plain?sub1=second", "203.0.113.20", "AT", iphone)
	testwait.True(t, "the first segment is compressed", func() bool {
		return strings.Contains(string(command(t, turnoutBin, "clicks", "check", dir)), "compressed")
	})
	n.visitFrom("/go/braces", "203.0.113.21", "AT", iphone)
	n.waitSink("warehouse", "has a dead letter", func(s sinkStatus) bool { return s.Dead == 1 && s.Waiting == 0 })
	n.call(200, "POST", "/v1/sinks/warehouse/pause", nil)
	for i := range 3 {
		n.visitFrom("/go/plain", fmt.Sprintf("203.0.113.%d", 30+i), "CH", desktop)
	}
	waitProcessed(n)
	made["index"] = n.appliedIndex()
	var link struct{ Revision uint64 }
	try(t, json.Unmarshal(n.call(200, "GET", "/v1/links/go/plain", nil), &link))
	made["revision_plain"] = fmt.Sprint(link.Revision)
	try(t, os.WriteFile(rel.file("links.backup"), n.call(200, "GET", "/v1/backup", nil), 0o644))
	n.stop()
	packDir(t, dir, rel.file("node.tar.zst"))
	return made
}

// recordMember records member.tar.zst by killing a follower in a three-node cluster. The cluster
// addresses are stored in the data, so they use IP addresses that no other test listens on.
func recordMember(t *testing.T, rel *release) scriptValues {
	var nodes []*node
	for i, id := range []string{"a", "b", "c"} {
		n := releasedNode(t, rel.program(t), filepath.Join(t.TempDir(), "data"), recordTime,
			"--node-id", id, "--cluster", fmt.Sprintf("127.14.0.%d:18382", i+1), "--sink", "file=file://"+recordSinkDir+"/"+id+".ndjson")
		if i > 0 {
			n.args = append(n.args, "--join", nodes[0].cluster(), "--join-token", nodes[0].joinToken(1))
		}
		n.start()
		nodes = append(nodes, n)
	}
	waitVoters(t, nodes)
	member, made := nodes[1], scriptValues{}
	fillNode(member, made)
	addClicksAndSales(member, made)
	waitProcessed(member)
	made["index"] = member.appliedIndex()
	member.kill()
	packDir(t, member.dir, rel.file("member.tar.zst"))
	nodes[2].stop()
	// Without a majority, the leader can't transfer leadership for a clean stop.
	nodes[0].kill()
	return made
}

// recordKeyless records keyless.tar.zst. It kills a new node as soon as links.db exists, and tries
// again if the node has already created its keys.
func recordKeyless(t *testing.T, rel *release) {
	for {
		dir := filepath.Join(t.TempDir(), "data")
		n := releasedNode(t, rel.program(t), dir, recordTime, "--node-id", "keyless")
		cmd := exec.Command(n.program[0], append([]string{"serve", "--data-dir", dir}, n.args...)...)
		try(t, startAhead(cmd, n.ahead))
		links := filepath.Join(dir, "store", "links.db")
		for _, err := os.Stat(links); err != nil; _, err = os.Stat(links) {
			time.Sleep(100 * time.Microsecond) // polling interval
		}
		try(t, cmd.Process.Kill())
		// The error only reports the kill.
		_ = cmd.Wait()
		if !hasKeys(t, links) {
			packDir(t, dir, rel.file("keyless.tar.zst"))
			return
		}
	}
}

// hasKeys reports whether the links.db at path contains a key. Storing the first key raises the
// file's format version to 4.
func hasKeys(t *testing.T, path string) (has bool) {
	db, err := bbolt.Open(path, 0o600, nil)
	try(t, err)
	defer db.Close()
	try(t, db.View(func(tx *bbolt.Tx) error {
		key, _ := tx.Bucket([]byte("secrets")).Cursor().First()
		has = key != nil
		return nil
	}))
	return has
}

// appliedIndex returns the last Raft index that the node has applied.
func (n *node) appliedIndex() string {
	n.t.Helper()
	res, err := http.Get("http://" + n.admin + "/livez")
	try(n.t, err)
	res.Body.Close()
	return res.Header.Get("Turnout-Index")
}

// fillNode creates links, settings, domains, tokens, bans and a second click key. It adds the
// tokens and their IDs to made.
func fillNode(n *node, made scriptValues) {
	lines := strings.ReplaceAll(releasedLinks, "\n ", "")
	n.call(200, "POST", "/v1/import?format=ndjson&strict=true", lines)
	n.call(200, "POST", "/v1/import?format=csv&mode=replace&prefix=bulk/", "slug,target,tags\nbulk/1,https://store.example/1,a;b\nbulk/2,https://store.example/2,\n")
	n.call(200, "PUT", "/v1/settings", releasedSettings)
	n.call(201, "PUT", "/v1/domains/shop.example", `{"default_target":"https://shop.example/404","default_status":302,"case":"exact","prefetch":"serve"}`)
	n.call(201, "PUT", "/v1/domains/*.deals.example", `{"slug_from":"last_segment"}`)
	for _, scope := range []string{"admin", "links:write", "links:read", "clicks:read", "postback"} {
		name := strings.ReplaceAll(scope, ":", "_")
		made["token_"+name], made["id_"+name] = n.createToken(`{"scopes":["` + scope + `"],"note":"` + scope + `"}`)
	}
	made["token_bound"], _ = n.createToken(`{"scopes":["postback"],"note":"bound","expires_at":"2099-01-01T00:00:00Z","postback":{"tags":["summer"],"domains":["*"],"max_payout":{"EUR":"100"},"sources":["127.0.0.0/8","203.0.113.0/24"]}}`)
	n.call(201, "POST", "/v1/bans", `{"prefix":"198.51.100.7","ttl":"90d","reason":"by hand"}`)
	n.call(201, "POST", "/v1/bans", `{"prefix":"2001:db8:1:2::9","ttl":"90d"}`)
	n.call(201, "POST", "/v1/bans", `{"prefix":"198.51.100.8","ttl":"90d"}`)
	n.call(204, "DELETE", "/v1/bans/198.51.100.8?grace=30d", nil)
	n.call(201, "POST", "/v1/click-keys/rotate", nil)

	req, err := http.NewRequest("POST", "http://"+n.admin+"/v1/links", strings.NewReader(`{"target":"https://store.example/random"}`))
	try(n.t, err)
	req.Header.Set("Authorization", "Bearer "+n.token())
	req.Header.Set("Idempotency-Key", "released")
	res, err := adminClient.Do(req)
	try(n.t, err)
	res.Body.Close()
}

func (n *node) createToken(body string) (token, id string) {
	n.t.Helper()
	var v struct{ Token, ID string }
	try(n.t, json.Unmarshal(n.call(201, "POST", "/v1/tokens", body), &v))
	return v.Token, v.ID
}

// addClicksAndSales makes visits with various outcomes and reports conversions for some of them. It
// adds the click IDs to made.
func addClicksAndSales(n *node, made scriptValues) {
	// Explanations may know of the policy and the bans before visits do. The first network is blocked,
	// and the second is banned.
	for _, format := range []string{"2001:db8:bad:%x::1", "2001:db8:1:2::%x"} {
		attempt := 0
		testwait.True(n.t, "the fraud policy and the bans are active", func() bool {
			attempt++
			return n.visitFrom("/go/strict", fmt.Sprintf(format, attempt), "US", desktop).Header.Get("Location") == "https://store.example/hm"
		})
	}
	for i, path := range []string{
		"/go/plain?sub1=ig", "/go/all?sub1=ig&x=%C3%BC", "/go/rules?src=ig", "/go/split", "/go/loose", "/go/off", "/go/over",
		"/shop/a/b?c=d", "/p/12/shoes", "/s%C3%BC%C3%9F/gr%C3%B6%C3%9Fe%20%C3%BC", "/", "/nothing/here", "/go/strict",
	} {
		n.visitFrom(path, fmt.Sprintf("203.0.113.%d", 100+i), []string{"DE", "FR", "US"}[i%3], []string{iphone, desktop}[i%2])
	}
	useClicks(n, "go/limit", 3)
	useClicks(n, "go/used-up", 2)
	n.visitFrom("/go/used-up", "203.0.113.98", "US", desktop)
	n.visitFrom("/go/plain", "203.0.113.99", "US", "curl/8.5.0")
	n.visitFrom("/go/plain", "198.51.100.7", "US", desktop) // banned
	n.visitFrom("/go/trap", "198.51.100.66", "US", desktop)
	n.visitFrom("/go/plain", "198.51.100.66", "US", desktop)
	testwait.True(n.t, "the visitor of the honeypot is banned", func() bool { return len(n.bans("198.51.100.66")) == 1 })

	for _, of := range []string{"first", "second", "unsold"} {
		location := n.visitFrom("/go/all?sub1="+of, "203.0.113.7", "DE", desktop).Header.Get("Location")
		to, err := url.Parse(location)
		try(n.t, err)
		made["click_"+of] = to.Query().Get("cid")
	}
	report := func(of string, pairs ...string) {
		q := url.Values{"click_id": {made["click_"+of]}, "token": {made["token_postback"]}}
		for i := 0; i < len(pairs); i += 2 {
			q.Set(pairs[i], pairs[i+1])
		}
		n.wantPostback(200, "booked", q)
	}
	report("first", "txid", "order-1", "status", "lead", "payout", "2.50", "currency", "USD")
	report("first", "txid", "order-1", "payout", "12.50", "currency", "USD")
	report("first", "txid", "order-2", "payout", "7")
	report("second", "status", "rejected", "payout", "-3")
	testwait.True(n.t, "conversions are in the log", func() bool { return len(n.loggedConversions()) == 4 })
	for _, slug := range []string{"go/plain", "go/all"} {
		n.stats(slug)
	}
}

// waitSignal waits until a visit to path from address would trigger the named fraud signal. A node
// activates a new policy or ban shortly after the write.
func waitSignal(n *node, path, address, signal string) {
	n.t.Helper()
	testwait.True(n.t, address+" triggers the signal "+signal, func() bool {
		return bytes.Contains(n.call(200, "GET", "/v1/explain?url=http://go.example"+path+"&ip="+address, nil), []byte(`"`+signal+`"`))
	})
}

// useClicks visits a link that has a click limit until the given number of visits has been
// admitted, and waits until the cluster has counted them.
func useClicks(n *node, slug string, clicks uint64) {
	n.t.Helper()
	visits, through := 0, uint64(0)
	testwait.True(n.t, "visitors are let through", func() bool {
		// Use a new address each time, because repeated visits are invalid.
		visits++
		res := n.visitFrom("/"+slug, fmt.Sprintf("100.64.%d.%d", visits/250, visits%250+1), "US", desktop)
		if res.Header.Get("Location") == "https://store.example/deal" {
			through++
		}
		return through == clicks
	})
	testwait.True(n.t, "used clicks are reported", func() bool { return n.limit(slug).Used == clicks })
}

// A warehouse is an HTTP sink that stores the batches it receives.
type warehouse struct {
	*httptest.Server
	rejectText string // batches containing this text get a 422; set before the first click

	mu       sync.Mutex
	received bytes.Buffer
}

func newWarehouse(t *testing.T, rejectText string) *warehouse {
	w := &warehouse{rejectText: rejectText}
	w.Server = httptest.NewServer(http.HandlerFunc(func(res http.ResponseWriter, req *http.Request) {
		batch, err := io.ReadAll(req.Body)
		if err != nil {
			// The node aborted the request.
			return
		}
		if w.rejectText != "" && bytes.Contains(batch, []byte(w.rejectText)) {
			res.WriteHeader(http.StatusUnprocessableEntity)
			return
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.received.Write(batch)
	}))
	t.Cleanup(w.Close)
	return w
}

func (w *warehouse) lines() any {
	w.mu.Lock()
	defer w.mu.Unlock()
	return parseOutput(bytes.Clone(w.received.Bytes()))
}

// packDir writes the contents of dir to a .tar.zst archive.
func packDir(t *testing.T, dir, archive string) {
	t.Helper()
	command(t, "tar", "--sparse", "--sort=name", "--owner=root:0", "--group=root:0", "--use-compress-program=zstd -19", "-cf", archive, "-C", dir, ".")
}

// unpackDir extracts a .tar.zst archive into a new temporary directory.
func unpackDir(t *testing.T, archive string) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "data")
	try(t, os.Mkdir(dir, 0o700))
	command(t, "tar", "--no-same-owner", "--use-compress-program=zstd", "-xpf", archive, "-C", dir)
	return dir
}
