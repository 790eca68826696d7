package node_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"turnout/api"
	"turnout/scripts/testnode/inprocess"
)

// accepts reports whether n accepts token as an admin token.
func accepts(n *inprocess.Node, token string) bool {
	status, _ := callAs(n, token, "GET", "/v1/click-keys", "")
	return status == 200
}

func TestAdminTokenFromEnvironment(t *testing.T) {
	token := strings.Repeat("e", 32)
	t.Setenv("TURNOUT_ADMIN_TOKEN", token+"\n")
	if !accepts(turnout.Start(t), token) {
		t.Error("the node doesn't accept the token")
	}
	turnout.Run(t, "config", "check", "--admin-token-file", "tokens").Want(t, exitUsage, "both supply the admin token")
	t.Setenv("TURNOUT_ADMIN_TOKEN", "secret")
	turnout.Run(t, "config", "check").Want(t, exitUsage, "TURNOUT_ADMIN_TOKEN", "6 characters")
}

func TestLastUseOfTokensCoversAllNodes(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	b := joinNode(a, "b", "replica")
	create := func(name, scope string) string {
		var made api.Token
		if err := json.Unmarshal([]byte(a.Call(201, "POST", "/v1/tokens", `{"name":"`+name+`","scopes":["`+scope+`"]}`)), &made); err != nil {
			t.Fatal(err)
		}
		return made.Token
	}
	reader, network, idle := create("reader", "links:read"), create("network", "postback"), create("idle", "admin")
	a.Call(201, "PUT", "/v1/links/deal", `{"target":"https://x.example/?cid={click_id}"}`)
	b.Call(200, "GET", "/v1/links/deal?consistent=true", "") // b then has all three tokens
	start := time.Now().Truncate(time.Second)
	b.WaitFor("the token", func() bool { status, _ := callAs(b, reader, "GET", "/v1/links", ""); return status == 200 })
	postBack(b, clickDeal(a, ""), "token="+network)
	callAs(a, idle+"x", "GET", "/v1/links", "") // a wrong secret is not a use

	wantUsed := func(n *inprocess.Node, missing ...string) {
		t.Helper()
		var list api.TokenList
		n.WaitFor("the list of tokens", func() bool {
			list = api.TokenList{}
			return json.Unmarshal([]byte(n.Call(200, "GET", "/v1/tokens", "")), &list) == nil && slices.Equal(list.MissingNodes, missing)
		})
		if len(list.Tokens) != 3 {
			t.Fatalf("%d tokens, want 3", len(list.Tokens))
		}
		for _, token := range list.Tokens {
			if used := token.LastUsedAt; (used == nil) != (token.Name == "idle") || used != nil && used.Before(start) {
				t.Errorf("%s was last used at %v; the test started at %v", token.Name, used, start)
			}
		}
	}
	wantUsed(a)
	b.Stop()
	a.Stop()
	a = turnout.StartIn(t, a.Dir)
	wantUsed(a, "b")
	turnout.Run(t, append([]string{"tokens", "list"}, a.Flags()...)...).Want(t, exitOK, "LAST USED", "more recently: b")
}
