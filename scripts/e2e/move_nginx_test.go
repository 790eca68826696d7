//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"turnout/internal/testwait"
)

// TestMoveFromNginx follows the documented migration from nginx: import, verify against the running
// nginx, change the map, verify again, replace, and export back to nginx.
func TestMoveFromNginx(t *testing.T) {
	const site = `
  map $uri $affiliate_url {
    include links/*.map;
    default https://store.com/;
  }
  server {
    listen ADDR;
    server_name store.example;
    location = /about { return 301 https://www.store.example/about; }
    location /go/ { return 302 $affiliate_url; }
    location / { return 301 https://www.store.example$request_uri; }
  }`
	peer, config, nginx := startNginx(t, site, map[string]string{"links/example.map": strings.Replace(exampleMap, "default https://store.com/;", "", 1)})
	n := startNode(t)
	n.command("import", "--dry-run", config).want(t, 0, "it would be: 5 created")
	n.command("import", config).want(t, 0, "5 created")

	before := &rawClient{t: t, addr: peer}
	defer before.close()
	for _, target := range []string{"/go/summer-deal?utm=x", "/go/TECH-resolve", "/go/never", "/go/", "/go/a/b%20c", "/other", "/go/summer%2Ddeal"} {
		before.get("store.example", target) // fills the access log
	}
	verify := []string{"verify", "--old", "http://" + peer, "--new", "http://" + n.visitor, "--host", "store.example"}
	n.command(append(verify, "--access-log", filepath.Join(filepath.Dir(config), "access.log"))...).want(t, 0, " 0 different")

	links := filepath.Join(filepath.Dir(config), "links/example.map")
	text, err := os.ReadFile(links)
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, links, strings.Replace(string(text), "p/456", "p/457", 1))
	nginx.Process.Signal(syscall.SIGHUP)
	inARow := 0 // during a reload, old and new workers both respond
	testwait.True(t, "nginx has read its map again", func() bool {
		again := &rawClient{t: t, addr: peer}
		defer again.close()
		inARow++
		if !strings.Contains(again.get("store.example", "/go/tech-resolve").location, "p/457") {
			inARow = 0
		}
		return inARow == 15
	})
	r := n.command(verify...)
	r.want(t, 1, "store.example/go/tech-resolve: old 302 https://store.com/p/457?ref=darian_v, new 302 https://store.com/p/456?ref=darian_v\n", " 1 different")
	if strings.Count(r.out, ": old ") != 1 {
		t.Errorf("one line was changed, verify says:\n%s", r.out)
	}

	// Replace all links of the domain.
	const gone, kept = "/v1/links/go/new?domain=store.example", "/v1/links/go/new?domain=other.example"
	n.call(201, "PUT", gone, `{"target":"https://store.example/only/here"}`)
	n.call(201, "PUT", kept, `{"target":"https://store.example/only/there"}`)
	replace := []string{"import", "--mode", "replace", "--domain", "store.example", config}
	n.command(append(replace, "--dry-run")...).want(t, 0, "delete store.example go/new", "update store.example go/tech-resolve")
	n.call(200, "GET", gone, nil)
	n.command(replace...).want(t, 0, "1 updated, 4 unchanged, 1 deleted")
	n.call(200, "GET", kept, nil) // links of other domains must survive
	n.command(append(verify, "--domain", "store.example")...).want(t, 0, " 0 different")
	for _, c := range n.clicks() {
		if c.Kind == "click" {
			t.Errorf("verify counts as a visitor: %+v", c)
		}
	}

	// Export the links as a map and serve them with nginx again.
	n.call(201, "PUT", "/v1/links/go/counted?domain=store.example", `{"target":"https://store.example/?c={click_id}"}`)
	back := filepath.Join(t.TempDir(), "links.conf")
	export := []string{"export", "--format", "nginx-map", "--domain", "store.example", "--prefix", "go/", "-o", back}
	n.command(export...).want(t, 1, "go/counted", "--skip")
	n.command(append(export, "--skip")...).want(t, 0, "left out, as the format cannot hold them: 1")
	exported, err := os.ReadFile(back)
	if err != nil {
		t.Fatal(err)
	}
	again, _, _ := startNginx(t, string(exported)+"\nserver { listen ADDR; location /go/ { return 302 $turnout_target; } }", nil)
	theirs := &rawClient{t: t, addr: again}
	defer theirs.close()
	for path, want := range map[string]string{"/go/tech-resolve": "https://store.com/p/457?ref=darian_v", "/go/never": "https://store.com/"} {
		if a := theirs.get("store.example", path); a != (redirectResult{302, want}) {
			t.Errorf("back at nginx, %s is answered by %s, want %s", path, a, want)
		}
	}
	n.stop()
}

// clicks returns the records in the node's click log.
func (n *node) clicks() (lines []clickLine) {
	n.t.Helper()
	for line := range strings.Lines(string(n.call(200, "GET", "/v1/clicks", nil))) {
		var c clickLine
		if err := json.Unmarshal([]byte(line), &c); err != nil {
			n.t.Fatal(err)
		}
		lines = append(lines, c)
	}
	return lines
}

// TestDefaultsDisplaceEachOther merges a series of maps under one prefix, with and without regular
// expressions. After each import, Turnout must respond as nginx does with that map.
func TestDefaultsDisplaceEachOther(t *testing.T) {
	var http strings.Builder
	maps := []string{
		"/go/a https://x.example/1;\ndefault https://x.example/default1;",
		"/go/a https://x.example/2;\n~^/go/(b+)$ https://x.example/$1;\ndefault https://x.example/default2$uri;",
		"/go/a https://x.example/3;\ndefault https://x.example/default3;",
		"/go/a https://x.example/4;\n~^/go/(b)$ https://x.example/b;\n~^/go/(b+)$ https://x.example/$1;\ndefault https://x.example/default4;",
	}
	for i, entries := range maps {
		fmt.Fprintf(&http, "map $uri $to%[1]d {\n%[2]s\n}\nserver {\n  listen ADDR;\n  server_name map%[1]d.example;\n  location ~ ^/go/ { return 302 $to%[1]d; }\n}\n", i, entries)
	}
	peer, _, _ := startNginx(t, http.String(), nil)
	n := startNode(t)
	theirs, ours := &rawClient{t: t, addr: peer}, &rawClient{t: t, addr: n.visitor}
	defer theirs.close()
	defer ours.close()
	for i, entries := range maps {
		host := fmt.Sprintf("map%d.example", i)
		r := n.command("import", "--format", "nginx-map", "--prefix", "go/", "--strict", importFile(t, entries))
		r.want(t, 0)
		if i > 0 {
			r.want(t, 0, "1 deleted")
		}
		for _, target := range []string{"/go/a", "/go/b", "/go/bb", "/go/c", "/go/", "/go"} {
			if old, now := theirs.get(host, target), ours.get(host, target); old != now {
				t.Errorf("map %d: %s: nginx answers %s, Turnout %s", i, target, old, now)
			}
		}
	}
	n.stop()
}

func importFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "links.map")
	writeFile(t, path, text)
	return path
}

// TestReplaceAMapWithExpressions checks that replacing a map under a prefix also replaces its
// regular expressions and its default, and leaves other links alone.
func TestReplaceAMapWithExpressions(t *testing.T) {
	n := startNode(t)
	visitor := &rawClient{t: t, addr: n.visitor}
	defer visitor.close()
	n.call(201, "PUT", "/v1/links/%5E/other/?match=regex", `{"slug":"^/other/","match":"regex","target":"https://x.example/other"}`)
	replace := func(entries string, args ...string) commandResult {
		t.Helper()
		return n.command(append([]string{"import", "--format", "nginx-map", "--mode", "replace", importFile(t, entries)}, args...)...)
	}
	answers := func(want map[string]string) {
		t.Helper()
		for target, location := range want {
			if a := visitor.get("go.example", target); a.location != location {
				t.Errorf("%s: %s, want %q", target, a, location)
			}
		}
	}
	const first = "/go/x https://x.example/x;\n~^/go/(a+)$ https://x.example/$1;\n~^/go/(b+)$ https://x.example/$1;\ndefault https://x.example/d;"
	replace(first, "--prefix", "go/").want(t, 0, "4 created", "0 deleted")
	answers(map[string]string{"/go/x": "https://x.example/x", "/go/aa": "https://x.example/aa", "/go/b": "https://x.example/b", "/go/c": "https://x.example/d", "/other/": "https://x.example/other"})

	out := filepath.Join(t.TempDir(), "links.map")
	n.command("export", "--format", "nginx-map", "--prefix", "go/", "-o", out).want(t, 0)
	n.command("import", "--format", "nginx-map", "--prefix", "go/", "--mode", "replace", out).want(t, 0, "0 created, 0 updated, 4 unchanged, 0 deleted")

	replace("~^/go/(b+)$ https://x.example/$1;\n~/go/z https://x.example/z;", "--prefix", "go/").want(t, 1, ":2: ", "^/go/", "nothing was changed")
	replace("~^/go/(b+)$ https://x.example/$1;", "--prefix", "go/").want(t, 0, "3 deleted")
	answers(map[string]string{"/go/x": "", "/go/aa": "", "/go/b": "https://x.example/b", "/go/c": "", "/other/": "https://x.example/other"})

	// For a whole domain, the map's default becomes a domain setting.
	replace("/x https://x.example/x;\ndefault https://x.example/d;", "--domain", "go.example").want(t, 0, "1 created", "default_target")
	answers(map[string]string{"/x": "https://x.example/x", "/never": "https://x.example/d"})
	replace("/x https://x.example/x;\ndefault '';", "--domain", "go.example").want(t, 0, "1 unchanged")
	answers(map[string]string{"/x": "https://x.example/x", "/never": ""})
	n.stop()
}
