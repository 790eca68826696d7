package browser

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"
)

func TestAPIReference(t *testing.T) {
	n := startNode(t)
	p := openPage(t)
	p.signIn(n)
	p.waitFor(`document.querySelector("a[href=docs]")`)
	p.do(chromedp.Navigate(n.console + "/docs"))
	p.waitText("API reference", "/v1/links/{slug}")
	p.checkAccessibility("reference")

	// The page's parser supports only a part of YAML, so it must agree with a complete one.
	var parsed, want, got any
	if err := yaml.Unmarshal(n.call("GET", "/openapi.yaml", ""), &parsed); err != nil {
		t.Fatal(err)
	}
	encoded, err := json.Marshal(parsed)
	if err != nil {
		t.Fatal(err)
	}
	inPage := p.run(`const { parseYAML } = await find.module("reference/yaml.js");
		return JSON.stringify(parseYAML(await (await fetch("openapi.yaml")).text()))`)
	if err := errors.Join(json.Unmarshal(encoded, &want), json.Unmarshal([]byte(inPage), &got)); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the page misreads openapi.yaml (-want +got):\n%s", diff)
	}

	broken := p.run(`const broken = [];
		for (const { hash } of [...document.querySelectorAll("main a")]) {
			await new Promise((done) => { addEventListener("hashchange", done, { once: true }); location.hash = hash; });
			await Promise.resolve(); // Preact renders in a microtask.
			if (!document.title.includes("·") || /undefined|\[object /.test(document.querySelector("main").textContent)) broken.push(hash);
		}
		return broken`)
	if broken != "" {
		t.Errorf("these pages are missing or have gaps: %s", broken)
	}

	// A reference can add required fields to a schema, and the items of an array can refer to their values.
	p.run(`location.hash = "#createToken"`)
	p.waitText("One of: admin, manage, links:write")
	p.waitFor(`["id", "token"].every((name) => [...document.querySelectorAll("dt")].some((dt) => dt.textContent === name + "stringrequired"))`)

	p.fill("Search the API", xssPayload)
	p.waitText("Operations: 0")
	p.fill("Search the API", "idempotency-key create")
	p.waitText("Operations: 1")
	p.checkAccessibility("reference-search")
	p.run(`document.querySelector("main a").click()`)
	p.waitFor(`location.hash === "#createLink"`)
	p.waitText("Request body", "max_clicks")
	p.run(`[...document.querySelectorAll("dt")].find((dt) => dt.textContent.startsWith("split")).parentNode.querySelector("summary").click()`)
	p.waitText("weight")
	p.checkAccessibility("reference-operation")

	example := exec.Command("sh", "-c", p.run(`return document.querySelector("pre").textContent`)+" --fail-with-body --noproxy '*'")
	example.Env = append(os.Environ(), "TURNOUT_TOKEN="+n.token)
	if out, err := example.CombinedOutput(); err != nil {
		t.Errorf("the example fails: %v\n%s", err, out)
	}
}

func TestShortURLs(t *testing.T) {
	p := openPage(t)
	p.do(chromedp.Navigate(startNode(t).console + "/"))
	const public = "http://go.example.com:8080"
	for _, tt := range []struct{ domain, slug, match, public, want string }{
		{"*", "a b/ü?", "exact", public, public + "/a%20b/%C3%BC%3F"},
		{"*", "/", "exact", public, public + "/"},
		{"*", "a", "exact", "", ""},
		{"*.example.com", "a", "exact", public, public + "/a"},
		{"*.example.org", "a", "exact", public, "null"},
		{"go.example.com", "a", "exact", public, public + "/a"},
		{"example.org", "a", "exact", "", "https://example.org/a"},
		{"*", "a/*", "prefix", public, "null"},
		{"*", "^/a$", "regex", public, "null"},
	} {
		got := p.run(fmt.Sprintf(`return (await find.module("lib/address.js")).shortURL({domain: %q, slug: %q, match: %q}, {public_url: %q})`,
			tt.domain, tt.slug, tt.match, tt.public))
		if got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}
