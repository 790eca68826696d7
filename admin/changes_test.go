package admin_test

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/api"
)

func listChanges(t *testing.T, a *testServer, token string) []api.Change {
	t.Helper()
	var page api.ChangePage
	a.do(call{method: "GET", path: "/v1/changes", token: token}).want(t, 200, "").json(t, &page)
	return page.Changes
}

func TestChangesReportWhetherTheyCanBeUndone(t *testing.T) {
	a := newStoreAPI(t)
	a.do(call{method: "PATCH", path: "/v1/settings", body: `{"history_days":30}`}).want(t, 200, "")
	reader, writer := a.token("links:read"), a.token("links:write")
	var revoked struct{ ID string }
	a.post("/v1/tokens", `{"scopes":["admin"]}`).want(t, 201, "").json(t, &revoked)
	a.do(call{method: "DELETE", path: "/v1/tokens/" + revoked.ID}).want(t, 204, "")
	a.put("/v1/domains/go.example.com", `{"default_status":301}`).want(t, 201, "")
	a.put("/v1/links/deal", `{"target":"https://shop.example/"}`).want(t, 201, "")
	a.post("/v1/changes/"+listChanges(t, a, "")[0].ID+"/undo", "").want(t, 200, "")

	// Newest first: the undo, the link, the domain, and for an admin the deleted token, its creation
	// and the writer's token.
	for name, test := range map[string]struct {
		token string
		want  []bool
	}{
		"admin":  {"", []bool{true, false, true, false, false, true}},
		"writer": {writer, []bool{true, false, false}},
		"reader": {reader, []bool{false, false, false}},
	} {
		var got []bool
		for _, c := range listChanges(t, a, test.token)[:len(test.want)] {
			got = append(got, c.CanUndo)
		}
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("can_undo for the %s (-want +got):\n%s", name, diff)
		}
	}
}

func TestChangeOfDefaultFraudPolicyHasEarlierValues(t *testing.T) {
	a := newStoreAPI(t)
	for _, patch := range []string{`{"history_days":30}`, `{"fraud":{"suspect":40}}`} {
		a.do(call{method: "PATCH", path: "/v1/settings", body: patch}).want(t, 200, "")
	}
	change := listChanges(t, a, "")[0]
	var before map[string]struct{ Suspect int }
	if err := json.Unmarshal(change.Before, &before); err != nil {
		t.Fatal(err)
	}
	if len(before) != 1 || before["fraud"].Suspect != 50 {
		t.Errorf("the earlier value is %s, want only the default fraud policy", change.Before)
	}
}
