package admin_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/api"
)

func TestManagerHandlesOnlyTheTokensOfPartners(t *testing.T) {
	t.Parallel()
	a := newRouteAPI(t)
	manager := a.token("manage")
	for body, status := range map[string]int{
		`{"scopes":["admin"]}`:                     403,
		`{"scopes":["manage"],"partner":null}`:     403,
		`{"scopes":["links:read"],"tags":["a"]}`:   403,
		`{"scopes":["admin"],"partner":"acme"}`:    400,
		`{"scopes":["manage"],"partner":"acme"}`:   400,
		`{"scopes":["postback"],"partner":"acme"}`: 400,
		`{"scopes":["links:read"],"partner":""}`:   400,
	} {
		if got := a.do(call{method: "POST", path: "/v1/tokens", body: body, token: manager}); got.status != status {
			t.Errorf("%s: got %d %s, want %d", body, got.status, got.body, status)
		}
	}
	var invitation api.Token
	a.do(call{method: "POST", path: "/v1/tokens", body: `{"partner":"acme"}`, token: manager}).want(t, 201, "").json(t, &invitation)
	var list api.TokenList
	a.do(call{method: "GET", path: "/v1/tokens", token: manager}).want(t, 200, "").json(t, &list)
	if len(list.Tokens) != 1 || list.Tokens[0].ID != invitation.ID {
		t.Errorf("the Manager sees %+v, want only the invitation", list.Tokens)
	}
	for _, id := range []string{"known", "phone"} {
		a.do(call{method: "DELETE", path: "/v1/tokens/" + id, token: manager}).want(t, 404, "not-found")
	}
	a.do(call{method: "DELETE", path: "/v1/tokens/" + invitation.ID, token: manager}).want(t, 204, "")
}

func TestManagerUndoesPartnersButNotSettingsOrTokens(t *testing.T) {
	t.Parallel()
	a := newStoreAPI(t)
	var manager api.Token
	a.post("/v1/tokens", `{"name":"max","scopes":["manage"]}`).want(t, 201, "").json(t, &manager)
	a.put("/v1/settings", `{"history_days":50}`).want(t, 200, "")
	a.put("/v1/partners/mia", `{"coupons":["MIA10"],"commission":{"percent":"10"}}`).want(t, 201, "")
	a.post("/v1/tokens", `{"partner":"mia"}`).want(t, 201, "")
	a.do(call{method: "DELETE", path: "/v1/partners/mia", token: manager.Token}).want(t, 204, "")

	var all, visible api.ChangePage
	a.get("/v1/changes").json(t, &all)
	a.do(call{method: "GET", path: "/v1/changes", token: manager.Token}).json(t, &visible)
	var kinds []string
	for _, c := range visible.Changes {
		kinds = append(kinds, c.What)
	}
	if diff := cmp.Diff([]string{"partner", "partner", "settings"}, kinds); diff != "" {
		t.Fatalf("changes that the Manager sees (-want +got):\n%s", diff)
	}
	for _, c := range all.Changes {
		if c.What != "partner" {
			a.do(call{method: "POST", path: "/v1/changes/" + c.ID + "/undo?force=true", token: manager.Token}).want(t, 403, "forbidden")
		}
	}
	a.do(call{method: "POST", path: "/v1/changes/" + visible.Changes[0].ID + "/undo", token: manager.Token}).want(t, 200, "")
	a.get("/v1/partners/mia").want(t, 200, "")
}

func TestManagerCannotChangeWherePostbacksGo(t *testing.T) {
	t.Parallel()
	a := newStoreAPI(t)
	var manager api.Token
	a.post("/v1/tokens", `{"scopes":["manage"]}`).want(t, 201, "").json(t, &manager)
	const url = `"url":"https://acme.example/"`
	a.put("/v1/partners/acme", `{`+url+`}`).want(t, 201, "")
	for _, tt := range []struct {
		partner, fields string
		status          int
	}{
		{"acme", url + `,"coupons":["ACME"]`, 200},
		{"acme", `"url":"https://other.example/"`, 403},
		{"acme", url + `,"method":"POST"`, 403},
		{"acme", url + `,"headers":{"X-Key":"1"}`, 403},
		{"leo", url, 403},
		{"mia", `"tags":["mia"]`, 201},
	} {
		got := a.do(call{method: "PUT", path: "/v1/partners/" + tt.partner, body: "{" + tt.fields + "}", token: manager.Token})
		if got.status != tt.status {
			t.Errorf("%s with %s: got %d %s, want %d", tt.partner, tt.fields, got.status, got.body, tt.status)
		}
	}
}

func TestManagerCannotChangePostbacksByADetour(t *testing.T) {
	t.Parallel()
	a := newStoreAPI(t)
	var manager api.Token
	a.post("/v1/tokens", `{"scopes":["manage"]}`).want(t, 201, "").json(t, &manager)
	latest := func() api.Change {
		var page api.ChangePage
		a.do(call{method: "GET", path: "/v1/changes?what=partner", token: manager.Token}).json(t, &page)
		return page.Changes[0]
	}
	undo := func(c api.Change, query string) call {
		return call{method: "POST", path: "/v1/changes/" + c.ID + "/undo" + query, token: manager.Token}
	}
	a.put("/v1/partners/acme", `{"url":"https://old.example/"}`).want(t, 201, "")
	created := latest()
	a.put("/v1/partners/acme", `{"url":"https://new.example/"}`).want(t, 200, "")
	moved := latest()
	if moved.CanUndo {
		t.Error("the Manager is offered to undo the change of the URL")
	}
	a.put("/v1/partners/acme", `{"url":"https://new.example/","headers":{"X-Key":"secret"}}`).want(t, 200, "")
	before := a.get("/v1/partners/acme").body
	for _, c := range []call{
		undo(moved, ""), undo(moved, "?dry_run=true"), undo(moved, "?force=true"), undo(latest(), ""), undo(created, "?force=true"),
		{method: "DELETE", path: "/v1/partners/acme", token: manager.Token},
	} {
		a.do(c).want(t, 403, "forbidden")
	}
	if diff := cmp.Diff(before, a.get("/v1/partners/acme").body); diff != "" {
		t.Errorf("the partner has changed (-before +after):\n%s", diff)
	}

	// The partner's other fields remain the Manager's business.
	csv := map[string]string{"Content-Type": "text/csv"}
	a.do(call{method: "POST", path: "/v1/import/partners", body: "name,email\nacme,pay@acme.example\n", token: manager.Token, header: csv}).want(t, 200, "")
	a.put("/v1/partners/acme", `{"url":"https://new.example/"}`).want(t, 200, "")
	a.put("/v1/partners/acme", `{"url":"https://new.example/","coupons":["ACME"]}`).want(t, 200, "")
	a.do(undo(latest(), "")).want(t, 200, "")

	a.do(call{method: "DELETE", path: "/v1/partners/acme"}).want(t, 204, "")
	deleted := latest()
	a.do(undo(deleted, "")).want(t, 403, "forbidden")
	a.do(call{method: "PUT", path: "/v1/partners/acme", body: `{"tags":["acme"]}`, token: manager.Token}).want(t, 201, "")
	a.do(undo(deleted, "?force=true")).want(t, 403, "forbidden")
	a.post("/v1/changes/"+deleted.ID+"/undo?force=true", "").want(t, 200, "")
}
