//go:build slow

package node_test

import (
	"encoding/json"
	"os"
	"path/filepath"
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

func TestImportUpdatesPartnerDetails(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t)
	const file = "Name,Coupon,URL,E-mail,PayPal,Wise,Notes,Followers\n李娜,LINA10,,li@x.example,pay@x.example,,VIP,9\n" +
		"Ольга,,https://x.example/,,,olga@x.example,,9\nMia Müller,MIA,,,,,,9\n"
	for _, step := range []struct{ file, want string }{
		{file, `"skipped_columns":["Followers"]`},
		{file, `"created":0,"unchanged":3,"rejected"`},
		{strings.Replace(file, "olga@", "olga2@", 1), `"created":0,"unchanged":2,"updated":1`},
		{"Name,Payment method,Payment details\n李娜,Wise,new@x.example\n", "replaces the payout details of 李娜"},
	} {
		if got := a.Call(200, "POST", "/v1/import/partners", step.file); !strings.Contains(got, step.want) {
			t.Errorf("importing\n%sreturned %s, want %s", step.file, got, step.want)
		}
	}
	path := filepath.Join(t.TempDir(), "invalid.csv")
	if err := os.WriteFile(path, []byte("Name,Coupon,PayPal,Wise\n王芳,LINA10,w@x.example,\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	turnout.Run(t, append([]string{"import", "partners", path}, a.Flags()...)...).Want(t, exitFailure, "already exists as")
	got := personOf(a, "lina10")
	want := partners.Person{
		DisplayName: "李娜", Email: "li@x.example", Note: "VIP", Payout: &partners.Payout{Method: "wise", Email: "new@x.example"},
		PayoutSetAt: got.PayoutSetAt, PayoutReplaced: true,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("details (-want +got):\n%s", diff)
	}
}
