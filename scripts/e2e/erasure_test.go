//go:build e2e

package e2e

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/zstd"

	"turnout/api"
	"turnout/internal/testwait"
	"turnout/scripts/clock"
	"turnout/scripts/freeport"
)

// personalText is part of everything that the erased person sends.
const personalText = "zebulon"

// clickAsPerson follows a link as the named person, and returns the click ID.
func (n *node) clickAsPerson(name string) (id string) {
	n.t.Helper()
	query := url.Values{"sub1": {"acme"}, "sub2": {name + "@example.com"}, "email": {name}, "utm_term": {name}, "cost": {"0.25"}}
	req, err := http.NewRequest("GET", "http://"+n.visitor+"/deal?"+query.Encode(), nil)
	try(n.t, err)
	req.Header.Set("User-Agent", "Mozilla/5.0 (X11; Linux x86_64; "+name+"; rv:133.0) Gecko/20100101 Firefox/133.0")
	req.Header.Set("Referer", "https://"+name+".example/inbox")
	req.Header.Set("Accept", "text/html")
	req.Header.Set("Accept-Language", "de")
	res, err := visitor.Do(req)
	try(n.t, err)
	res.Body.Close()
	to := res.Header.Get("Location")
	return to[strings.LastIndexByte(to, '=')+1:]
}

var base64Text = regexp.MustCompile(`[A-Za-z0-9+/]{40,}=*`)

// expand returns the contents of a file, followed by the contents of its zstd frames. For dead
// letters, it also decodes base64.
func expand(t *testing.T, path string, data []byte) [][]byte {
	forms := [][]byte{data}
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	try(t, err)
	defer decoder.Close()
	for magic := []byte{0x28, 0xb5, 0x2f, 0xfd}; bytes.Contains(data, magic); data = data[1:] {
		data = data[bytes.Index(data, magic):]
		try(t, decoder.Reset(io.LimitReader(bytes.NewReader(data), 1<<20)))
		frame, _ := io.ReadAll(decoder) // The frame is followed by other data.
		forms = append(forms, frame)
	}
	if strings.Contains(path, ".ndjson") {
		for _, text := range base64Text.FindAll(forms[0], -1) {
			decoded, _ := base64.StdEncoding.DecodeString(string(text))
			forms = append(forms, decoded)
		}
	}
	return forms
}

// filesWith returns the files of the nodes, including their rings, that contain any of the texts.
// Each name starts with the node's ID.
func filesWith(t *testing.T, nodes []*node, texts ...string) (names []string) {
	t.Helper()
	for _, n := range nodes {
		for _, root := range []string{n.dir, n.flagValue("--ring-dir")} {
			try(t, filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
				var data []byte
				if err == nil && e.Type().IsRegular() {
					data, err = os.ReadFile(path)
				}
				if os.IsNotExist(err) {
					return nil // The node has just replaced a temporary file.
				}
				if slices.ContainsFunc(expand(t, path, data), func(form []byte) bool {
					return slices.ContainsFunc(texts, func(text string) bool { return bytes.Contains(form, []byte(text)) })
				}) {
					names = append(names, n.id()+strings.TrimPrefix(path, root))
				}
				return err
			}))
		}
	}
	return names
}

// totals returns the link's stats and the reports that an erasure must not change, once all nodes
// have counted their records.
func (n *node) totals() map[string]any {
	n.t.Helper()
	totals := map[string]any{"stats": n.stats("deal").Total}
	for _, by := range []string{"link", "partner", "sub1", "browser"} {
		var report struct{ Rows, Total any }
		try(n.t, json.Unmarshal(n.call(200, "GET", "/v1/reports?by="+by, nil), &report))
		totals[by] = report
	}
	return totals
}

// An echoingPartner is a partner that is down at first, and then quotes each request in its error.
type echoingPartner struct {
	mu       sync.Mutex
	up       bool
	received []url.Values
}

func (p *echoingPartner) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.up {
		http.Error(w, "can't process "+r.URL.RawQuery, http.StatusServiceUnavailable)
		return
	}
	p.received = append(p.received, r.URL.Query())
}

// await brings the partner up, and returns the first postback for the given order.
func (p *echoingPartner) await(t *testing.T, order string) (postback url.Values) {
	t.Helper()
	testwait.True(t, "the partner receives "+order, func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.up = true
		i := slices.IndexFunc(p.received, func(q url.Values) bool { return q.Get("order") == order })
		if i >= 0 {
			postback = p.received[i]
		}
		return i >= 0
	})
	return postback
}

// TestErasureLeavesNothingOfThePerson erases a buyer while two nodes with their clicks are down.
// One returns, and the other is removed. The test then searches every file of the cluster, and
// compares the totals with those from before.
func TestErasureLeavesNothingOfThePerson(t *testing.T) {
	partner := &echoingPartner{}
	partnerServer := httptest.NewServer(partner)
	defer partnerServer.Close()
	sink := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); bytes.Contains(body, []byte(personalText)) {
			http.Error(w, "can't store "+personalText, http.StatusBadRequest) // This makes a dead letter.
		}
	}))
	defer sink.Close()
	var nodes []*node
	var join []string
	for _, id := range []string{"a", "b", "c", "replica"} {
		args := append([]string{"--node-id", id, "--cluster", freeport.Address(), "--ring-dir", newRingDir(t), "--sink", "warehouse=" + sink.URL + "/?compress=none"}, join...)
		if id == "replica" {
			args = append(args, "--role", "replica")
		}
		n := &node{t: t, dir: filepath.Join(t.TempDir(), "data"), args: nodeArgs(args...), ahead: time.Second}
		n.start()
		nodes = append(nodes, n)
		if id == "a" {
			join = []string{"--join", n.cluster(), "--join-token", n.joinToken(3)}
		}
	}
	replica, all := nodes[3], nodes
	nodes = nodes[:3]
	waitVoters(t, nodes)
	leader, followers := leaderOf(t, nodes)
	a, b, down := leader, followers[0], followers[1]
	setClocks := func(ahead time.Duration) {
		for _, n := range nodes {
			n.ahead = ahead
			if !n.proc.Exited() {
				try(t, clock.Set(n.proc.PID(), ahead))
			}
		}
	}

	a.call(200, "PATCH", "/v1/settings", `{"private_networks":["127.0.0.0/8"]}`)
	a.call(201, "PUT", "/v1/partners/acme", fmt.Sprintf(`{"url":%q,"params":{"sub1":"acme"}}`, partnerServer.URL+"/?order={txid}&mail={sub2}"))
	token := a.postbackToken("null")
	a.putLink("deal", "https://store.example/?mail={sub2}&cid={click_id}")
	for _, n := range all {
		testwait.True(t, "the link is everywhere", func() bool { _, status := n.try("GET", "/v1/links/deal", nil); return status == 200 })
	}
	sell := func(n *node, id, order, name string) {
		t.Helper()
		n.wantPostback(200, "booked", url.Values{"cid": {id}, "txid": {order}, "payout": {"10"}, "currency": {"USD"}, "customer": {name}, "token": {token}})
	}
	bought, browsed, takenOver := down.clickAsPerson(personalText), a.clickAsPerson(personalText), replica.clickAsPerson(personalText)
	sell(b, bought, "order-1", personalText)
	testwait.True(t, "the partner quotes the person", func() bool { return strings.Contains(a.partner("acme").Problem, personalText) })
	sell(b, down.clickAsPerson("bystander"), "order-2", "bystander")
	sell(down, a.clickAsPerson("onlooker"), "order-3", "onlooker")
	testwait.True(t, "the sales are counted for the partner", func() bool {
		var report struct{ Rows []struct{ Conversions int } }
		try(t, json.Unmarshal(a.call(200, "GET", "/v1/reports?by=partner", nil), &report))
		return len(report.Rows) == 1 && report.Rows[0].Conversions == 3 && a.stats("deal").Total.Conversions == 3
	})
	before := a.totals()
	files := ""
	for _, want := range []string{".ring", ".seg", "dead.ndjson", "postbacks/", "links.db", "raft.db", "datasets/" + down.id() + "@", "datasets/replica@"} {
		testwait.True(t, "the person is in "+want, func() bool {
			if !strings.Contains(files, want) {
				files = strings.Join(filesWith(t, nodes, personalText), " ")
			}
			return strings.Contains(files, want)
		})
	}

	// The order number leads to the click, and the click to the visitor.
	var found api.FoundClicks
	try(t, json.Unmarshal([]byte(a.command("clicks", "find", "--order", "order-1", "--json").out), &found))
	if len(found.Clicks) != 1 || found.Clicks[0].ID != bought {
		t.Fatalf("found %+v by order number, want %s", found, bought)
	}
	pseudonym := found.Clicks[0].Visitor
	b.command("clicks", "find", "--text", "Zebulon@example.com", "--ip", "127.0.0.1").want(t, 0, bought, browsed, pseudonym)

	awaitCopies := func() {
		t.Helper()
		testwait.True(t, "all click data has two copies", func() bool {
			var cluster api.Cluster
			try(t, json.Unmarshal(a.call(200, "GET", "/v1/cluster", nil), &cluster))
			return cluster.ClickData.Protected
		})
	}
	awaitCopies()
	replica.stop()
	down.stop()
	if got := filesWith(t, []*node{down}, personalText); !slices.Contains(got, down.id()+"/attribution.db") {
		t.Fatalf("want the person in attribution.db, got %q", got)
	}
	result := b.command("clicks", "erase", "--visitor", pseudonym)
	result.want(t, 1, "not erased yet on "+down.id(), "sink warehouse of node "+a.id(), browsed, bought)
	var receipt api.EraseReceipt
	try(t, json.Unmarshal([]byte(result.out), &receipt))
	if receipt.State != api.ErasurePending || !slices.Contains(receipt.Pending, api.ErasureTask{Node: down.id(), Task: api.TaskErase}) {
		t.Errorf("got the receipt %s, want it to wait for node %s", result.out, down.id())
	}
	if got := partner.await(t, "order-1").Get("mail"); got != "" {
		t.Errorf("the waiting postback was sent with %q", got)
	}
	if got := partner.await(t, "order-2").Get("mail"); got != "bystander@example.com" {
		t.Errorf("another buyer's postback was sent with %q", got)
	}

	// The replica never returns. Its data is taken over, and copied again after the order.
	a.call(204, "DELETE", "/v1/cluster/nodes/replica?force=true", nil)
	setClocks(13 * time.Hour)
	testwait.True(t, "the nodes that are up have cleared their files", func() bool { return filesWith(t, []*node{a, b}, personalText) == nil })
	down.start()
	testwait.True(t, "the erasure is complete", func() bool {
		try(t, json.Unmarshal(a.call(200, "GET", "/v1/erasures/"+receipt.ID, nil), &receipt))
		return receipt.State == api.ErasureComplete
	})
	awaitCopies()
	if !strings.Contains(strings.Join(receipt.NotReached, "\n"), "data directory of node replica") {
		t.Errorf("the receipt doesn't name the removed node: %q", receipt.NotReached)
	}
	if got := filesWith(t, nodes, personalText, pseudonym, browsed, takenOver); got != nil {
		t.Errorf("the person is still in %q", got)
	}
	a.command("clicks", "erasures").want(t, 0, receipt.ID+"  complete  ")
	a.command("clicks", "find", "--text", "bystander").want(t, 0, "sub2=bystander")
	if diff := cmp.Diff(before, b.totals()); diff != "" {
		t.Errorf("totals after the erasure (-before +after):\n%s", diff)
	}

	// The totals also survive a recount, and a later sale of the click still reaches its partner.
	down.stop()
	command(t, turnoutBin, "clicks", "recount", down.dir)
	try(t, os.RemoveAll(filepath.Join(down.dir, "columns")))
	try(t, os.Remove(filepath.Join(down.dir, "stats.db")))
	down.start()
	waitVoters(t, nodes)
	if diff := cmp.Diff(before, down.totals()); diff != "" {
		t.Errorf("totals after a recount (-before +after):\n%s", diff)
	}
	sell(a, bought, "order-4", "")
	if got := partner.await(t, "order-4").Get("mail"); got != "" {
		t.Errorf("a later sale was sent with %q", got)
	}
}
