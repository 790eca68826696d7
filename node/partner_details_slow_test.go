//go:build slow

package node_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/google/go-cmp/cmp"

	"turnout/sales/state/partners"
	"turnout/scripts/testnode/inprocess"
)

func personOf(n *inprocess.Node, name string) (p partners.Person) {
	n.T.Helper()
	if err := json.Unmarshal([]byte(n.Call(200, "GET", "/v1/partners/"+name, "")), &p); err != nil {
		n.T.Fatal(err)
	}
	return p
}

func undoLatest(n *inprocess.Node, status int) {
	n.T.Helper()
	var list struct{ Changes []struct{ ID string } }
	if err := json.Unmarshal([]byte(n.Call(200, "GET", "/v1/changes?limit=1", "")), &list); err != nil {
		n.T.Fatal(err)
	}
	n.Call(status, "POST", "/v1/changes/"+list.Changes[0].ID+"/undo", "")
}

// Everything that is private contains zebra.
func TestPartnerDetailsLastAsLongAsThePartner(t *testing.T) {
	t.Parallel()
	a, fresh := turnout.Start(t), turnout.Start(t)
	set := func(flags ...string) partners.Person {
		turnout.Run(t, append(append([]string{"partners", "set", "li"}, flags...), a.Flags()...)...).Want(t, exitOK)
		return personOf(a, "li")
	}
	check := func(n *inprocess.Node, after string, want partners.Person) {
		t.Helper()
		if diff := cmp.Diff(want, personOf(n, "li")); diff != "" {
			t.Errorf("after %s (-want +got):\n%s", after, diff)
		}
	}
	first := set("--tags", "li", "--commission", "10%", "--display-name", " 李娜 ", "--email", "zebra@x.example", "--note", "zebra", "--paypal", "zebra1@x.example")
	check(a, "the creation", partners.Person{
		DisplayName: "李娜", Email: "zebra@x.example", Note: "zebra", Payout: &partners.Payout{Method: "paypal", Email: "zebra1@x.example"}, PayoutSetAt: first.PayoutSetAt,
	})
	a.Call(200, "PUT", "/v1/partners/li", `{"tags":["na"],"payout_set_at":"2001-01-01T00:00:00Z"}`)
	check(a, "a PUT without the fields", first)
	undoLatest(a, 200)
	for _, field := range []string{
		`"email":"Li <li@x.example>"`, `"display_name":"a\u202eb"`, `"payout":{"method":"wise"}`, `"payout":{"method":"cash"}`,
		`"payout":{"method":"wise","email":"li@x.example","iban":"1"}`,
	} {
		a.Call(400, "PUT", "/v1/partners/li", `{"tags":["li"],`+field+`}`)
	}
	check(a, "an undo and invalid writes", first)

	second := set("--wise", "zebra2@x.example", "--business", "--note", "")
	if !second.PayoutReplaced || !second.PayoutSetAt.After(first.PayoutSetAt) || second.Note != "" {
		t.Errorf("got %+v, want replaced payout details and no note", second)
	}
	undoLatest(a, 200) // It is skipped.
	if got := a.Call(200, "GET", "/v1/changes", ""); !strings.Contains(got, `"payout":"(changed)"`) || strings.Contains(got, "zebra") {
		t.Errorf("the history should list the change without values:\n%s", got)
	}
	spec, err := openapi3.NewLoader().LoadFromData([]byte(a.Call(200, "GET", "/openapi.yaml", "")))
	if err != nil {
		t.Fatal(err)
	}
	values := map[string][]string{"name": {"li"}, "partner": {"li"}, "by": {"partner"}, "format": {"csv", "ndjson"}}
	for _, credential := range []string{`{"partner":"li"}`, `{"scopes":["links:write","clicks:read","reports:read"]}`} {
		var made struct{ Token string }
		if err := json.Unmarshal([]byte(a.Call(201, "POST", "/v1/tokens", credential)), &made); err != nil {
			t.Fatal(err)
		}
		if leaks := leakingRoutes(a, made.Token, spec, values); len(leaks) > 0 {
			t.Errorf("the token %s sees private fields in %v", credential, leaks)
		}
	}
	fresh.Call(200, "POST", "/v1/restore", a.Call(200, "GET", "/v1/backup", ""))
	check(fresh, "a restore into another cluster", second)

	a.Call(204, "DELETE", "/v1/partners/li", "")
	undoLatest(a, 200)
	check(a, "undoing the deletion", partners.Person{DisplayName: "李娜"})
}
