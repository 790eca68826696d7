//go:build e2e

package e2e

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"turnout/internal/testwait"
	"turnout/scripts/freeport"
)

// TestKillDuringOverload repeatedly kills a node that is turning visitors away, while visitors arrive
// over both HTTPS and HTTP/3. Every click ID that a visitor received must reach the collector.
func TestKillDuringOverload(t *testing.T) {
	const crashes = 10
	cpu, c := newCPUGroup(t), startCollector(t)
	n := &node{t: t, dir: filepath.Join(t.TempDir(), "data"), program: cpu.wrap(turnoutBin)}
	n.args = nodeArgs(tlsArgs(t, "--cheap-handshakes=false", "--sink", "warehouse="+c.url())...)
	n.start()
	n.putLink("a", "https://store.example/?cid={click_id}")
	surges := []*surge{startSurge(t, n.tls, "https", 300), startSurge(t, n.tls, "http3", 150)}
	for i := range crashes {
		cpu.limit(0.05)
		protocol := surges[i%len(surges)].protocol
		testwait.True(t, "the node both serves and rejects visitors over "+protocol, func() bool {
			return n.rejectedVisitors(protocol, "kernel")+n.rejectedVisitors(protocol, "queue") > 0 && n.servedVisitors(protocol) > 0
		})
		n.kill()
		cpu.limit(0) // for a quick start
		n.start()
	}
	ids := stopSurges(surges...)

	ledger := waitShipped(t, n)
	compareIDs(t, ids, eachClick(t, c.out), crashes)
	if ledger.Unlogged != 0 {
		t.Errorf("%d clicks were not logged", ledger.Unlogged)
	}
	n.stop()
	command(t, turnoutBin, "clicks", "check", n.dir)
}

// TestOverloadedLeader sends a leader with a fifth of a core several times as many HTTPS visitors as
// it can serve. The leader runs without privileges, as it does under systemd.
func TestOverloadedLeader(t *testing.T) {
	cpu := newCPUGroup(t)
	program, dir := unprivileged(t)
	leader := &node{t: t, dir: dir, program: cpu.wrap(program...)}
	cert, key := writeKeyPair(t)
	readable := filepath.Dir(dir)
	command(t, "install", "-m", "644", cert, key, readable)
	leader.args = nodeArgs("--node-id", "a", "--cheap-handshakes=false", "--cluster", freeport.Address(), "--listen-tls", freeport.Address(),
		"--tls-cert", filepath.Join(readable, filepath.Base(cert)), "--tls-key", filepath.Join(readable, filepath.Base(key)))
	leader.start()
	token := leader.joinToken(2)
	nodes := []*node{leader, startMember(t, "b", leader.cluster(), token), startMember(t, "c", leader.cluster(), token)}
	waitVoters(t, nodes)
	before := leader.view()
	if before.Leader != leader.id() {
		t.Fatalf("the leader is %s, want %s", before.Leader, leader.id())
	}
	leader.putLink("a", "https://store.example/?cid={click_id}")

	// The first round runs before the load, and gives both source addresses priority.
	balancer, network := clientFrom("127.0.0.2"), clientFrom("127.0.0.3")
	sale := url.Values{"token": {leader.postbackToken("null")}, "click_id": {leader.click("/a")}}
	rounds := 0
	probe := func() {
		rounds++
		wantOK(t, balancer, "https://"+leader.tls+"/_/healthz", "")
		wantOK(t, balancer, "https://"+leader.tls+"/_/readyz", "")
		sale.Set("txid", fmt.Sprint(rounds))
		wantOK(t, network, "https://"+leader.tls+"/_/postback?"+sale.Encode(), `"result":"booked"`)
		leader.putLink(fmt.Sprint("round/", rounds), "https://store.example/")
	}
	probe()
	if got := leader.metric("turnout_redirect_missing_cores"); got != 0 {
		t.Errorf("%v cores are missing before the load, want 0", got)
	}

	cpu.limit(0.2)
	s := startSurge(t, leader.tls, "https", 1500)
	testwait.True(t, "the leader rejects visitors", func() bool {
		return leader.rejectedVisitors("https", "kernel")+leader.rejectedVisitors("https", "queue") > 0
	})
	// The overload must last for several election timeouts.
	began, goal := time.Now(), leader.servedVisitors("https")+200
	testwait.True(t, "the overloaded leader keeps redirecting", func() bool {
		probe()
		return rounds > 5 && time.Since(began) > 5*time.Second && leader.servedVisitors("https") >= goal
	})
	if got := leader.metric("turnout_redirect_missing_cores"); got <= 0 {
		t.Errorf("%v cores are missing during overload, want more than 0", got)
	}
	if got := leader.metric(`turnout_redirect_first_response_seconds_sum{protocol="https"}`); got <= 0 {
		t.Errorf("the first responses took %v s in total, want more than 0", got)
	}
	warning := regexp.MustCompile(`node a is overloaded: it turns away \d+ of \d+ new visitors a second, and needs about \d+\.\d more cores`)
	var line string
	testwait.True(t, "the status of a follower reports the missing cores", func() bool {
		line = warning.FindString(nodes[1].command("status").out)
		return line != ""
	})
	t.Logf("%d rounds of probes; %s", rounds, line)

	// On a fast machine, the queue alone may have been enough so far.
	cpu.limit(0.1)
	testwait.True(t, "the kernel drops visitors", func() bool {
		if log := leader.log.String(); strings.Contains(log, "can't filter") {
			t.Fatalf("an unprivileged node could not attach its socket filter:\n%s", log)
		}
		return leader.rejectedVisitors("https", "kernel") > 0
	})
	cpu.limit(0.2)
	ids := stopSurges(s)
	cpu.limit(0)

	for _, n := range nodes {
		if v := n.view(); v.Term != before.Term || v.Leader != before.Leader {
			t.Errorf("node %s has leader %q in term %d, want %q in term %d", n.id(), v.Leader, v.Term, before.Leader, before.Term)
		}
	}
	leader.stop()
	logged, lost := make(map[string]bool), 0
	for line := range bytes.Lines(command(t, turnoutBin, "clicks", "dump", leader.dir)) {
		var record struct{ Type, ID string } // conversions do not fit in a clickLine
		try(t, json.Unmarshal(line, &record))
		if record.Type == "click" {
			logged[record.ID] = true
		}
	}
	for _, id := range ids {
		if !logged[id] {
			lost++
		}
	}
	if lost > 0 {
		t.Errorf("%d of %d redirects have no click", lost, len(ids))
	}
}

// TestSenderKeepsItsPriority sends a postback to one node over HTTP. Another node is then restarted, and overloaded over HTTPS.
func TestSenderKeepsItsPriority(t *testing.T) {
	const address = "127.0.0.3"
	cpu, first := newCPUGroup(t), startNode(t, "--node-id", "a", "--cluster", freeport.Address())
	first.putLink("a", "https://store.example/?cid={click_id}")
	n := startMember(t, "b", first.cluster(), first.joinToken(1), tlsArgs(t, "--role", "replica")...)
	sale := url.Values{"token": {first.postbackToken("null")}, "click_id": {first.click("/a")}}
	wantOK(t, clientFrom(address), "http://"+first.visitor+"/_/postback?"+sale.Encode(), `"result":"booked"`)
	testwait.True(t, "the other node saves the sender", func() bool {
		saved, _ := os.ReadFile(filepath.Join(n.dir, "senders"))
		return bytes.Contains(saved, []byte(address))
	})
	first.kill() // so that only the file has the address
	n.kill()
	n.program = cpu.wrap(turnoutBin)
	n.start()

	cpu.limit(0.06)
	s := startSurge(t, n.tls, "https", 1500)
	testwait.True(t, "the kernel drops visitors", func() bool { return n.rejectedVisitors("https", "kernel") > 0 })
	for range 10 {
		wantOK(t, clientFrom(address), "https://"+n.tls+"/robots.txt", "") // This path gives no priority by itself.
	}
	if got := n.metric("turnout_redirect_cheap_handshakes"); got != 1 {
		t.Errorf("turnout_redirect_cheap_handshakes = %v under overload, want 1", got)
	}
	cpu.limit(0)
	stopSurges(s)
}

// clientFrom returns a client that opens a new connection from the source address for each request.
// It accepts any certificate and does not follow redirects.
func clientFrom(source string) *http.Client {
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}}
	return &http.Client{
		Transport:     &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}},
		CheckRedirect: visitor.CheckRedirect,
		Timeout:       visitor.Timeout,
	}
}

// wantOK fails the test unless a GET request for address has status 200 and a body that contains text.
func wantOK(t *testing.T, c *http.Client, address, text string) {
	t.Helper()
	res, err := c.Get(address)
	try(t, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK || !strings.Contains(string(body), text) {
		t.Fatalf("GET %s: status %d, body %q, error %v; want 200 and %q", res.Request.URL.Path, res.StatusCode, body, err, text)
	}
}
