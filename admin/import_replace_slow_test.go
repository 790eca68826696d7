//go:build slow

package admin_test

import (
	"fmt"
	"strings"
	"testing"

	"turnout/admin/links/importer"
)

func TestHostileBodiesChangeNothing(t *testing.T) {
	a := newTestServer(t)
	a.addLink("a", "https://e.com/")
	for name, body := range hostileBodies {
		for _, format := range []string{"ndjson", "csv", "nginx-map", "workers-kv", "haproxy-map", "cloudflare-bulk"} {
			t.Run(format+"/"+name, func(t *testing.T) {
				got := a.do(call{method: "POST", path: "/v1/import?mode=replace&format=" + format, body: body, header: octets})
				if got.status != 400 && got.status != 422 || len(got.body) > 1<<20 {
					t.Errorf("got %d and %d bytes: %.200s", got.status, len(got.body), got.body)
				}
				if links := a.keys(); links != "a" || a.store.replacing != nil || len(a.store.domains) > 0 || a.store.settingsRevision > 0 {
					t.Fatalf("links are %s, domains %v", links, a.store.domains)
				}
			})
		}
	}
}

// Errors include the line number even if they are detected only while staging.
func TestReplaceNamesLines(t *testing.T) {
	a := newTestServer(t)
	_, r := a.replace("", lines("a", "b", "a", "c", "b")).want(t, 422, "rejected-lines").counts(t)
	if fmt.Sprintf("%d %s %d %s", r.Errors[0].Line, r.Errors[0].Slug, r.Errors[1].Line, r.Errors[1].Slug) != "3 a 5 b" || !strings.Contains(r.Errors[0].Error, "twice") {
		t.Errorf("got %+v", r.Errors)
	}
	a.store.rejectSlug = "full"
	var more strings.Builder // more than one batch
	for i := range importer.MaxBatchLinks {
		more.WriteString(line(fmt.Sprint(i)))
	}
	_, r = a.replace("", lines("full")+more.String()+lines("x", "full")).want(t, 422, "rejected-lines").counts(t)
	if r.Rejected != 1 || r.Errors[0].Line != 1 {
		t.Errorf("got %+v", r.Errors)
	}
	_, r = a.replace("", lines("a", "full")).want(t, 422, "rejected-lines").counts(t)
	if r.Errors[0].Line != 2 || r.Errors[0].Slug != "full" {
		t.Errorf("got %+v", r.Errors)
	}
}
