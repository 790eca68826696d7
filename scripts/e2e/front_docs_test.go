//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"turnout/internal/testwait"
	"turnout/scripts/freeport"
)

// configFromDocs returns the first code block of the given language from a page, whose path is
// relative to docs/moving-in. replace holds pairs of old and new text, and each old text must occur
// in the block. If page ends with "#" and a heading, the block is the first one below that heading.
func configFromDocs(t *testing.T, page, language string, replace ...string) string {
	t.Helper()
	page, heading, _ := strings.Cut(page, "#")
	text, err := os.ReadFile(filepath.Join("../../docs/moving-in", page))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "# "+heading)
	_, block, ok := strings.Cut(section, "```"+language+"\n")
	block, _, closed := strings.Cut(block, "```")
	if !ok || !closed {
		t.Fatalf("%s has no block marked %s", page, language)
	}
	for i := 0; i < len(replace); i += 2 {
		if !strings.Contains(block, replace[i]) {
			t.Fatalf("the %s of %s does not have %q", language, page, replace[i])
		}
	}
	return strings.NewReplacer(replace...).Replace(block)
}

// checkFailover requests a link through the proxy at front while the node is up, down and up again.
// Every request must get a redirect: from the node if it is up, and from the proxy's own map
// otherwise.
func checkFailover(t *testing.T, n *node, front string) {
	t.Helper()
	n.putLink("go/summer-deal", "https://store.example/changed/here")
	c := &rawClient{t: t, addr: front}
	defer c.close()
	here := redirectResult{302, "https://store.example/changed/here"}
	reaches := func(what string, want redirectResult) {
		t.Helper()
		var got redirectResult
		testwait.True(t, fmt.Sprintf("%s: %s", what, want), func() bool {
			got = c.get("store.example", "/go/summer-deal?x=1")
			if got.status != 302 {
				t.Fatalf("%s: %s", what, got)
			}
			return got == want
		})
	}
	reaches("the node is up", here)
	n.kill()
	reaches("the node is down", redirectResult{302, "https://store.com/p/123?ref=aff_01"})
	n.start()
	reaches("the node is up again", here)
	for _, k := range n.clicks() {
		if k.Kind != "bot" || k.IP != "127.0.0.1" { // rawClient sends no User-Agent
			t.Errorf("a click through the server in front: %+v", k)
		}
	}
	n.stop()
}

// TestBehindNginx checks the documented configuration in which nginx proxies to a node and falls
// back to its old map.
func TestBehindNginx(t *testing.T) {
	n := startNode(t, "--trusted-proxy", "127.0.0.1/32", "--ip-privacy", "full")
	front, _, _ := startNginx(t, "map $uri $affiliate_url {"+exampleMap+"\n}\n"+
		configFromDocs(t, "nginx.md", "nginx", "listen 80;", "listen ADDR;", "127.0.0.1:8080", n.visitor, "127.0.0.1:8090", freeport.Address()), nil)
	checkFailover(t, n, front)
}

// TestBehindHAProxyWithMap is like TestBehindNginx, for HAProxy.
func TestBehindHAProxyWithMap(t *testing.T) {
	n := startNode(t, "--trusted-proxy", "127.0.0.1/32", "--ip-privacy", "full")
	dir, addr := t.TempDir(), freeport.Address()
	links, config := filepath.Join(dir, "links.map"), filepath.Join(dir, "haproxy.cfg")
	writeFile(t, links, "/go/summer-deal https://store.com/p/123?ref=aff_01\n")
	writeFile(t, config, "defaults\n  timeout connect 1s\n  timeout client 10s\n  timeout server 10s\n"+
		configFromDocs(t, "haproxy.md", "haproxy", "bind :80", "bind "+addr, "127.0.0.1:8080", n.visitor, "/etc/haproxy/links.map", links))
	startPeer(t, addr, "haproxy", "-db", "-f", config)
	checkFailover(t, n, addr)
}

// TestNoVisitorNoticesANodeThatIsGone runs each load balancer configuration from docs/in-front.md
// with two nodes, one of which hangs or dies.
func TestNoVisitorNoticesANodeThatIsGone(t *testing.T) {
	const page = "../in-front.md"
	for _, how := range []struct {
		name   string
		signal syscall.Signal
	}{{"hangs", syscall.SIGSTOP}, {"dies", syscall.SIGKILL}} {
		t.Run("HAProxy, a node "+how.name, func(t *testing.T) {
			a, b := startNode(t, "--trusted-proxy", "127.0.0.1/32"), startNode(t, "--trusted-proxy", "127.0.0.1/32")
			addr, config := freeport.Address(), filepath.Join(t.TempDir(), "haproxy.cfg")
			writeFile(t, config, configFromDocs(t, page, "haproxy", "bind :80", "bind "+addr,
				"10.0.0.1:80", a.visitor, "10.0.0.2:80", b.visitor, "server c ", "# "))
			startPeer(t, addr, "haproxy", "-db", "-f", config)
			checkNodeLoss(t, addr, how.signal, a, b)
		})
		t.Run("nginx, a node "+how.name, func(t *testing.T) {
			a, b := startNode(t, "--trusted-proxy", "127.0.0.1/32"), startNode(t, "--trusted-proxy", "127.0.0.1/32")
			front, _, _ := startNginx(t, configFromDocs(t, page, "nginx", "listen 80", "listen ADDR",
				"10.0.0.1:80", a.visitor, "10.0.0.2:80", b.visitor, "server 10.0.0.3:80", "#"), nil)
			checkNodeLoss(t, front, how.signal, a, b)
		})
	}
}

// TestHAProxyWithTLSOnTheNodes checks that the documented configuration serves both ports, and passes on the visitor's address.
func TestHAProxyWithTLSOnTheNodes(t *testing.T) {
	const source = "127.0.0.9"
	n := startTLSNode(t, "--proxy-protocol", "--trusted-proxy", "127.0.0.1", "--ip-privacy", "full")
	plain, secure, config := freeport.Address(), freeport.Address(), filepath.Join(t.TempDir(), "haproxy.cfg")
	writeFile(t, config, configFromDocs(t, "../in-front.md#HAProxy with TLS on the nodes", "haproxy", "bind :80", "bind "+plain,
		"bind :443", "bind "+secure, "10.0.0.1:80", n.visitor, "10.0.0.1:443", n.tls, "server b ", "# ", "server c ", "# ",
		"inter 1s", "inter 1m", "connect 1s", "connect 1m")) // for busy machines
	startPeer(t, plain, "haproxy", "-db", "-f", config)
	for _, base := range []string{"http://" + plain, "https://" + secure} {
		res, err := clientFrom(source).Get(base + "/a")
		try(t, err)
		res.Body.Close()
		if got := res.Header.Get("Location"); got != storeURL {
			t.Errorf("%s: status %d to %q, want a redirect to %q", base, res.StatusCode, got, storeURL)
		}
	}
	testwait.True(t, "both clicks are logged", func() bool { return len(n.clicks()) == 2 })
	for _, k := range n.clicks() {
		if k.IP != source {
			t.Errorf("a click has the address %s, want %s", k.IP, source)
		}
	}
}

// checkNodeLoss sends signal to b and checks that every request through front still gets a
// redirect.
func checkNodeLoss(t *testing.T, front string, signal syscall.Signal, a, b *node) {
	t.Helper()
	visit := func() {
		t.Helper()
		res, err := visitor.Get("http://" + front + "/go/x")
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
		if res.StatusCode != http.StatusFound {
			t.Fatalf("a visitor gets %s", res.Status)
		}
	}
	for _, n := range []*node{a, b} {
		n.putLink("go/x", "https://store.example/")
	}
	for range 4 {
		visit()
	}
	if err := b.proc.Signal(signal); err != nil {
		t.Fatal(err)
	}
	for range 8 {
		visit()
	}
}
