//go:build slow

package admin_test

import (
	"fmt"
	"strings"
	"testing"

	"turnout/raftstore"
	"turnout/raftstore/link"
)

func TestBulkEditKeepsConcurrentWrites(t *testing.T) {
	// The long notes make 100 links too large for one Raft entry.
	for name, tt := range map[string]struct{ links, skipped int }{"in one entry": {3, 0}, "with a replacement": {100, 1}} {
		t.Run(name, func(t *testing.T) {
			store := &racingStore{race: make(chan func(), 1)}
			a := newStoreAPI(t, func(o *options) { store.wholeStore, o.Store = o.Store, store })
			a.put("/v1/settings", `{"history_days":30}`).want(t, 200, "")
			file := `{"slug":"other","target":"https://e.com/"}` + "\n"
			for i := range tt.links {
				file += fmt.Sprintf(`{"slug":"l%d","target":"https://e.com/","note":%q}`+"\n", i, strings.Repeat("n", 4000))
			}
			a.do(call{method: "POST", path: "/v1/import", header: ndjson, body: file}).want(t, 200, "")
			store.race <- func() {
				l := link.New()
				l.Slug, l.Target = "l1", "https://concurrent.example/"
				if _, err := store.Put(t.Context(), l, raftstore.Precondition{}); err != nil {
					t.Error(err)
				}
			}
			const edit = `{"search":{"prefix":"l"},"add_tags":["new"]`
			r := a.bulk(t, "", edit+"}")
			if r.Matched != tt.links || r.Skipped != tt.skipped || r.Updated != tt.links-tt.skipped {
				t.Errorf("got %+v, want %d links, of which %d are skipped", r, tt.links, tt.skipped)
			}
			if got := a.listSlugs(t, "text=concurrent"); got != "l1" {
				t.Errorf("the concurrent write was lost")
			}
			if got := len(strings.Fields(a.listSlugs(t, "tag=new"))); got != r.Updated {
				t.Errorf("%d links have the tag, want %d", got, r.Updated)
			}
			a.post("/v1/changes/"+r.Change+"/undo", "").want(t, 200, "")
			if got := a.listSlugs(t, "tag=new") + a.listSlugs(t, "slug=other"); got != "other" {
				t.Errorf("after the undo, got %q, want no tagged links, and the other link", got)
			}
			a.bulk(t, "", edit+`,"if_plan":"`+a.bulk(t, "dry_run=true", edit+"}").Plan+`"}`)
		})
	}
}
