package admin_test

import (
	"strings"
	"testing"
)

func TestTakingAPartnersVisitorsGivesANotice(t *testing.T) {
	t.Parallel()
	a := newStoreAPI(t)
	const target = `"target":"https://shop.example/"`
	const ofLeo = target + `,"tags":["leo"]`
	a.put("/v1/partners/mia", `{"tags":["mia"]}`).want(t, 201, "")
	a.put("/v1/partners/leo", `{"tags":["leo"]}`).want(t, 201, "")
	a.post("/v1/links", `{"slug":"shop/*","match":"prefix",`+target+`}`).want(t, 201, "")
	a.post("/v1/links", `{"slug":"mia/*","match":"prefix",`+target+`,"tags":["mia"]}`).want(t, 201, "")
	a.get("/v1/links/mia%2F*").want(t, 200, "") // This waits until visitors can reach the links.
	csv := map[string]string{"Content-Type": "text/csv"}
	for _, tt := range []struct {
		call   call
		notice bool
	}{
		{call{method: "POST", path: "/v1/links", body: `{"slug":"mia/products/*","match":"prefix",` + ofLeo + `}`}, true},
		{call{method: "POST", path: "/v1/links", body: `{"slug":"mia/cap","domain":"go.example",` + ofLeo + `}`}, true},
		{call{method: "PUT", path: "/v1/links/mia%2Fhat", body: `{` + ofLeo + `}`}, true},
		{call{method: "PUT", path: "/v1/links/mia%2Fown", body: `{` + target + `,"tags":["mia"]}`}, false},
		{call{method: "PUT", path: "/v1/links/shop%2Fleo", body: `{` + ofLeo + `}`}, false},
		{call{method: "PUT", path: "/v1/links/leo", body: `{` + ofLeo + `}`}, false},
		{call{method: "POST", path: "/v1/links/leo/rename", body: `{"slug":"mia/shoes"}`}, true},
		{call{method: "POST", path: "/v1/import?format=csv", body: "slug,target,tags\nmia/bag,https://shop.example/,leo\n", header: csv}, true},
	} {
		got := a.do(tt.call)
		if got.status >= 300 || strings.Contains(got.body, "link to the partner") != tt.notice {
			t.Errorf("%s %s: got %d %s, want a notice: %t", tt.call.path, tt.call.body, got.status, got.body, tt.notice)
		}
	}
}
