package admin_test

import (
	"fmt"
	"strings"
	"testing"
)

// newMemberAPI returns a server and the fake that records its membership operations.
func newMemberAPI(t *testing.T) (*testServer, *fakeMembers) {
	a := newTestServer(t)
	return a, a.node.fakeMembers
}

func TestMembershipCalls(t *testing.T) {
	a, m := newMemberAPI(t)
	a.post("/v1/cluster/join-tokens", "").want(t, 201, "")
	a.post("/v1/cluster/join-tokens", `{}`).want(t, 201, "")
	got := a.post("/v1/cluster/join-tokens", `{"uses":1000,"ttl":"7d"}`).want(t, 201, "")
	if want := `{"token":"tj_a_b_c","uses":1000,"expires_at":"2026-11-27T07:30:00Z"}`; strings.TrimSpace(got.body) != want {
		t.Errorf("got %s", got.body)
	}
	a.post("/v1/cluster/join", `{"address":"10.0.0.1:8082","token":"tj","role":"replica"}`).want(t, 200, "")
	a.post("/v1/cluster/join", `{"address":"[::1]:8082","token":"tj"}`).want(t, 200, "")
	a.do(call{method: "DELETE", path: "/v1/cluster/nodes/b"}).want(t, 204, "")
	a.post("/v1/cluster/nodes/b/promote", "").want(t, 204, "")
	a.post("/v1/cluster/nodes/b/demote", "").want(t, 204, "")
	a.post("/v1/cluster/transfer", "").want(t, 204, "")
	a.post("/v1/cluster/transfer", `{"to":"b"}`).want(t, 204, "")
	a.post("/v1/cluster/rotate-ca", "").want(t, 204, "")
	want := []string{
		"token a 1 15m0s", "token a 1 15m0s", "token a 1000 168h0m0s", "join 10.0.0.1:8082 tj replica", "join [::1]:8082 tj voter",
		"remove b", "promote b", "demote b", `transfer ""`, `transfer "b"`, "rotate",
	}
	if fmt.Sprint(m.calls) != fmt.Sprint(want) {
		t.Errorf("got %q, want %q", m.calls, want)
	}
}

func TestMembershipBadInput(t *testing.T) {
	a, m := newMemberAPI(t)
	for path, bodies := range map[string][]string{
		"/v1/cluster/join-tokens": {
			`{"uses":0}`, `{"uses":1001}`, `{"uses":"1"}`, `{"uses":1.5}`, `{"ttl":"59s"}`, `{"ttl":"8d"}`, `{"ttl":"169h"}`, `{"ttl":"soon"}`, `{"ttl":""}`, `{"ttl":"-1d"}`, `{"wat":1}`,
		},
		"/v1/cluster/join": {
			`{}`, `{"address":"a:1"}`, `{"token":"t"}`, `{"address":"a","token":"t"}`, `{"address":":1","token":"t"}`, `{"address":"a:0","token":"t"}`,
			`{"address":"a:http","token":"t"}`, `{"address":"a:65536","token":"t"}`, `{"address":"a:1","token":"t","role":"leader"}`, `{"address":"a:1","token":"t","role":""}`,
		},
		"/v1/cluster/transfer": {`{"to":1}`, `{"node":"b"}`},
	} {
		for _, body := range bodies {
			got := a.post(path, body).want(t, 400, "invalid")
			var p struct{ Field string }
			got.json(t, &p)
			if p.Field == "" {
				t.Errorf("%s %s: %s names no field", path, body, got.body)
			}
		}
	}
	if len(m.calls) != 0 {
		t.Errorf("bad input did %q", m.calls)
	}
	if got := a.post("/v1/cluster/join-tokens", `{"uses":"2"}`); !strings.Contains(got.body, "uses: want a whole number or null") {
		t.Errorf("got %s", got.body)
	}
}
