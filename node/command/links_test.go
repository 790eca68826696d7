package command

import (
	"encoding/json"
	"strings"
	"testing"

	"turnout/api"
	"turnout/scripts/testnode/inprocess"
)

// TestDailyWork exercises the everyday commands for links, tokens and domains.
func TestDailyWork(t *testing.T) {
	node := startNode(t)
	on := func(args ...string) inprocess.Result { t.Helper(); return turnout.Run(t, append(args, node...)...) }

	on("links", "set", "/go/a", "https://store.example/?a=1&cid={click_id}", "--tag", "summer", "--tag", "store").Want(t, exitOK, "created go/a")
	on("links", "set", "go/b", "https://other.example/", "--note", "of STORE.example", "--max-clicks", "5").Want(t, exitOK, "created go/b")
	on("links", "set", "go/c", "https://other.example/?a=1&amp;b=2").Want(t, exitOK, "notice: target")

	// Only the given fields change, and an empty value resets a field to its default.
	on("links", "set", "go/a", "--status", "301", "--expires-at", "31.12.2019").Want(t, exitOK, "changed go/a")
	var l struct {
		Target    string
		Status    int
		Tags      []string
		ExpiresAt *string `json:"expires_at"`
	}
	link := on("links", "get", "go/a", "--json").Want(t, exitOK)
	if err := json.Unmarshal([]byte(link.Out), &l); err != nil || l.Status != 301 || l.ExpiresAt == nil || *l.ExpiresAt != "2020-01-01T00:00:00Z" || strings.Join(l.Tags, " ") != "summer store" ||
		l.Target != "https://store.example/?a=1&cid={click_id}" {
		t.Errorf("the link is %s (%v)", link.Out, err)
	}
	on("links", "get", "go/a").Want(t, exitOK, "tags        summer, store\n")
	on("links", "list", "--tag", "summer").Want(t, exitOK, "go/a  *       expired  summer, store  https://store.example/")
	on("links", "set", "go/a", "--expires-at", "", "--tag", "").Want(t, exitOK)

	for text, want := range map[string]string{"Store.Example": "go/a go/b", "go/c": "go/c", "nothing": ""} {
		var page api.LinkPage[linkSummary]
		if err := json.Unmarshal([]byte(on("links", "list", "--json", "--text", text).Want(t, exitOK).Out), &page); err != nil {
			t.Fatal(err)
		}
		var slugs []string
		for _, l := range page.Links {
			slugs = append(slugs, l.Slug)
		}
		if got := strings.Join(slugs, " "); got != want {
			t.Errorf("links with %q: %q, want %q", text, got, want)
		}
	}

	// Errors name the flag or argument that the user typed.
	on("links", "set", "go/a", "--status", "399").Want(t, exitUsage, "turnout: --status: is 399; it must be 301")
	on("links", "set", "go/a", "--expires-at", "03/04/2035").Want(t, exitUsage, `--expires-at: "03/04/2035" is ambiguous; write 2035-03-04 or 2035-04-03`)
	on("links", "set", "go/a", "--rules", `[{"target":"x"}]`).Want(t, exitUsage, `--rules: rules[0]`)
	on("links", "set", "go/a", "x").Want(t, exitUsage, `TARGET: "x" is not absolute`)
	on("links", "set", "go/a", "--statsu", "301").Want(t, exitUsage, "did you mean --status?")
	on("links", "set", "go/a").Want(t, exitUsage, "nothing to set")
	on("links", "set", "go/d", "--status", "301").Want(t, exitFailure, `no exact link "go/d"`, "name a TARGET")
	on("links", "get", "go/d").Want(t, exitFailure, `turnout: there is no exact link "go/d"`)
	on("links", "get").Want(t, exitUsage, "wants the slug of a link")

	turnout.Run(t, append(append([]string{"__complete", "links", "get"}, node...), "go/")...).Want(t, exitOK, "go/a\ngo/b\ngo/c\n")
	on("links", "rename", "/go/c", "go/new", "--keep-old").Want(t, exitOK, "renamed go/c to go/new")
	on("links", "rename", "go/c", "go/new").Want(t, exitFailure, `"go/new" is on the domain "*" already`)
	on("links", "rename", "go/b", "go/b2", "--keep-old").Want(t, exitUsage, "--keep-old: is true, but the link has max_clicks")
	on("links", "rename", "go/none", "x").Want(t, exitFailure, `no exact link "go/none"`)
	on("links", "rm", "go/a", "go/b").Want(t, exitOK, "deleted go/a\ndeleted go/b\n")

	token := strings.TrimSpace(on("tokens", "create", "--scope", "links:read", "--scope", "clicks:read", "--note", "reports").Want(t, exitOK).Out)
	on("tokens", "create", "--scope", "links:red").Want(t, exitUsage, `--scope: "links:red" is not one of`)
	id := strings.Split(token, "_")[1]
	on("tokens", "list").Want(t, exitOK, id+"  links:read, clicks:read")
	on("tokens", "delete", id).Want(t, exitOK, "deleted "+id)
	on("tokens", "delete", id).Want(t, exitFailure, "not found")

	on("domains", "set", "go.example.com", "--case", "exact", "--default-status", "301").Want(t, exitOK, "case            exact\n")
	on("domains", "set", "go.example.com", "--default-status", "").Want(t, exitOK)
	on("domains", "set", "go.example.com", "--file", "robots.txt="+tempFile(t, "User-agent: *")).Want(t, exitOK, `{"robots.txt":"User-agent: *"}`)
	on("domains", "set", "go.example.com", "--file", "robots.txt=").Want(t, exitOK)
	on("domains", "set", "go.example.com", "--file", "a="+tempFile(t, "x")).Want(t, exitUsage, `--file: "a" can't be served`)
	on("domains", "set", "go.example.com", "--case", "fuld").Want(t, exitUsage, `--case: "fuld" is not one of`)
	on("domains", "list").Want(t, exitOK, "go.example.com  case  exact\n")
	on("domains", "get", "go.example.com").Want(t, exitOK, "case  exact\n")
	on("domains", "set", "go.example.com", "--https", "auto").Want(t, exitOK, "no new certificate yet: nobody has accepted the terms", "accept them: curl")
	on("certificates", "list").Want(t, exitOK, "go.example.com  failed", "go.example.com: nobody has accepted the terms")
	on("certificates", "renew", "go.example.com").Want(t, exitFailure, "acme.accept_terms: is false")
	on("certificates", "renew", "x.example.com").Want(t, exitFailure, `there is no automatic certificate for "x.example.com"`)
	on("domains", "rm", "go.example.com").Want(t, exitOK)
	on("domains", "get", "go.example.com").Want(t, exitFailure, "no settings of its own")
}
