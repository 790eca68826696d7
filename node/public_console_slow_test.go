//go:build slow

package node_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"turnout/api"
	"turnout/scripts/testnode/inprocess"
)

// consoleAccess lists the least role that may use each operation on the public console, by the operation's ID.
// Those that aren't listed need an admin.
var consoleAccess = map[string]string{
	"nobody": `backup restore createJoinToken joinCluster removeNode promoteNode demoteNode transferLead rotateCA tailClicks livez
		readyz metrics profileIndex profile`,
	"anyone": `signIn signOut listSignInMethods beginSSO finishSSO getConsole getConsoleFile getReference openapi`,
	"client": `listLinks getLink listTags exportLinks getGeoIP listTopLinks readClicks readClickID getLinkStats getReport
		listConversions getConversion listPostbacks getSession listSessions endOtherSessions endSession createSignInLink`,
	"viewer": `listChanges getSettings listDomains getDomain listCertificates listBans listAlerts listAlertConditions getCluster
		getEverywhere searchClicks getLedger explain tryOut listStatements getStatement listStatementMonths listSinks`,
	"editor": `createLink putLink patchLink deleteLink renameLink restoreLink editLinks undoChange importLinks`,
	"manager": `listPartners getPartner putPartner deletePartner listRefusedPostbacks resendPostbacks testPartner importPartners listMappings
		getMapping putMapping deleteMapping listTokens createToken deleteToken importConversions importCosts importEarnings
		addConversion correctConversion reviewConversion creditConversion payStatements payStatement reopenStatement listStores
		getStore listStoreLinks listStoreEvents creditOrder retryPostback
		listPayouts createPayout getPayout getPayoutFile payPayout cancelPayout returnTransfer recordPayment adjustAccount`,
}

// partnerAccess lists the operations that a partner may use on the partner page, apart from those that anyone may.
const partnerAccess = `listLinks getLink exportLinks getGeoIP readClicks getLinkStats getReport listConversions getConversion getStatement
	listStatementMonths getSession`

// A credential is a set of headers, and the role that it must have on each page.
type credential struct {
	header           []string
	console, partner string // "foreign" is a request from another origin, and "" has no access
}

func publicCredentials(n *inprocess.Node) map[string]credential {
	token := func(body string) string { return createSecret(n, "/v1/tokens", body) }
	link := func() string { return createSecret(n, "/v1/sign-in-links", "") }
	session := func(secret string) []string { return []string{"Cookie", signIn(n, "/_/console", secret)} }
	n.Call(201, "PUT", "/v1/partners/mia", `{"tags":["mia"],"commission":{"percent":"10"}}`)
	partner, admin, revoked, usedLink := token(`{"partner":"mia"}`), token(`{"scopes":["admin"]}`), token(`{"scopes":["admin"]}`), link()
	owner, ended, orphaned := session(usedLink), session(link()), session(revoked)
	wantPublic(n, 204, "DELETE", "/_/console/v1/session", "", ended...)
	n.Call(204, "DELETE", "/v1/tokens/"+strings.Split(revoked, "_")[1], "")
	ownerSecret := strings.TrimPrefix(owner[1], "turnout_session=")
	for _, secret := range []string{readAdminToken(n), partner, revoked, usedLink, ownerSecret, ""} {
		wantPublic(n, 401, "POST", "/_/console/v1/session", `{"token":"`+secret+`"}`)
	}
	wantPublic(n, 403, "POST", "/_/console/v1/session", `{"token":"`+admin+`"}`, "Sec-Fetch-Site", "cross-site")
	wantPublic(n, 403, "DELETE", "/_/console/v1/session", "", "Cookie", owner[1], "Sec-Fetch-Site", "same-site")

	all := map[string]credential{
		"nothing":                    {},
		"session from a link":        {header: owner, console: "admin"},
		"admin's session":            {header: session(admin), console: "admin"},
		"manager's session":          {header: session(token(`{"scopes":["manage"]}`)), console: "manager"},
		"editor's session":           {header: session(token(`{"scopes":["links:write","clicks:read"]}`)), console: "editor"},
		"viewer's session":           {header: session(token(`{"scopes":["links:read","clicks:read"]}`)), console: "viewer"},
		"client's session":           {header: session(token(`{"scopes":["links:read","clicks:read"],"tags":["a"]}`)), console: "client"},
		"partner's session":          {header: []string{"Cookie", signIn(n, "/_/partner", partner)}, partner: "partner"},
		"partner's token":            {header: []string{"Authorization", "Bearer " + partner}, partner: "partner"},
		"ended session":              {header: ended},
		"session of a revoked token": {header: orphaned},
		"session in a header":        {header: []string{"Authorization", "Bearer " + ownerSecret}},
		"headers of a member":        {header: []string{"Turnout-Forwarded", n.ID, "Turnout-Principal", "root admin"}},
	}
	for _, site := range []string{"cross-site", "same-site"} {
		all[site+" request"] = credential{[]string{"Cookie", owner[1], "Sec-Fetch-Site", site}, "foreign", "foreign"}
	}
	for name, secret := range map[string]string{"node's token": readAdminToken(n), "admin's token": admin, "used link": usedLink, "unused link": link()} {
		all[name+" in a header"] = credential{header: []string{"Authorization", "Bearer " + secret}}
		all[name+" in a cookie"] = credential{header: []string{"Cookie", "turnout_session=" + secret}}
	}
	return all
}

// wantedOutcome returns what a caller with a role must get from an operation that needs another.
func wantedOutcome(needs, role string) string {
	rank := []string{"partner", "client", "viewer", "editor", "manager", "admin"}
	switch {
	case needs == "nobody":
		return "absent"
	case needs == "anyone":
		return "admitted"
	case role == "":
		return "401"
	case slices.Index(rank, role) < slices.Index(rank, needs):
		return "403"
	}
	return "admitted"
}

func TestEveryRouteWithEveryCredentialOnThePublicHost(t *testing.T) {
	t.Parallel()
	n := turnout.Start(t, "--trusted-proxy", "127.0.0.1")
	n.Call(200, "PATCH", "/v1/settings", publish)
	credentials := publicCredentials(n)
	spec, err := openapi3.NewLoader().LoadFromData([]byte(n.Call(200, "GET", "/openapi.yaml", "")))
	if err != nil {
		t.Fatal(err)
	}
	// An unknown parameter is refused after the caller has been authorized, so no request changes anything.
	check := func(method, path, name, needs, role string) {
		res, text := callPublic(n, method, path+"?unknown=1", "", credentials[name].header...)
		got := fmt.Sprint(res.StatusCode)
		switch {
		case res.StatusCode == 405, strings.Contains(text, "problem:no-such-path"):
			got = "absent"
		case res.StatusCode == 200, strings.Contains(text, "problem:unknown-parameter"), strings.Contains(text, "sign-on is not configured"):
			got = "admitted"
		}
		if want := wantedOutcome(needs, role); got != want {
			t.Errorf("%s %s with %s: got %s (%.100s), want %s", method, path, name, got, text, want)
		}
	}
	wildcard := regexp.MustCompile(`\{\w+\}`)
	for pattern, item := range spec.Paths.Map() {
		for method, operation := range item.Operations() {
			lists := func(ids string) bool { return slices.Contains(strings.Fields(ids), operation.OperationID) }
			onConsole, onPartnerPage := "admin", "nobody"
			for role, ids := range consoleAccess {
				if lists(ids) {
					onConsole = role
				}
			}
			if lists(partnerAccess) {
				onPartnerPage = "partner"
			} else if method == "GET" && (pattern == "/" || strings.HasPrefix(pattern, "/console/")) {
				onPartnerPage = "anyone"
			}
			path := wildcard.ReplaceAllString(pattern, "mia")
			for _, name := range slices.Sorted(maps.Keys(credentials)) {
				check(method, "/_/console"+path, name, onConsole, credentials[name].console)
				if !lists("signIn signOut") { // publicCredentials signs in there, which takes no parameter.
					check(method, "/_/partner"+path, name, onPartnerPage, credentials[name].partner)
				}
			}
		}
	}
}

func TestSessionsWorkAndEndOnEveryNode(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a", "--trusted-proxy", "127.0.0.1")
	b := turnout.Start(t, "--node-id", "b", "--trusted-proxy", "127.0.0.1", "--join", a.Cluster, "--join-token", a.JoinToken(1), "--role", "replica")
	b.WaitFor("readiness", b.Ready)
	b.Call(200, "PATCH", "/v1/settings", publish)
	b.Call(403, "POST", "/v1/sign-in-links", "")
	b.Call(200, "POST", "/v1/session", `{"remember":true,"token":"`+readAdminToken(b)+`"}`)
	if list := a.Call(200, "GET", "/v1/sessions", ""); !strings.Contains(list, "[]") {
		t.Errorf("a replica's admin token has started a session: %s", list)
	}
	waitUntilEnded := func(n *inprocess.Node, cookie string) {
		t.Helper()
		n.WaitFor("the end of the session", func() bool {
			res, _ := callPublic(n, "GET", "/_/console/v1/links", "", "Cookie", cookie)
			return res.StatusCode == 401
		})
	}

	link := createSecret(a, "/v1/sign-in-links", "")
	owner := signIn(b, "/_/console", link)
	wantPublic(a, 401, "POST", "/_/console/v1/session", `{"token":"`+link+`"}`)
	invitation := createSecret(a, "/v1/tokens", `{"name":"Ann","scopes":["links:write"]}`)
	laptop, phone, tablet := signIn(a, "/_/console", invitation), signIn(b, "/_/console", invitation), signIn(b, "/_/console", invitation)
	wantPublic(b, 201, "PUT", "/_/console/v1/links/deal", `{"target":"https://x.example/"}`, "Cookie", laptop)
	if changes := a.Call(200, "GET", "/v1/changes?limit=1", ""); !strings.Contains(changes, `"by":"Ann"`) {
		t.Errorf("the history has %s, want Ann's change", changes)
	}
	var list api.SessionList
	if err := json.Unmarshal([]byte(wantPublic(b, 200, "GET", "/_/console/v1/sessions", "", "Cookie", phone)), &list); err != nil || len(list.Sessions) != 3 {
		t.Fatalf("Ann's sessions are %+v, %v", list, err)
	}
	current := list.Sessions[slices.IndexFunc(list.Sessions, func(s api.Session) bool { return s.Current })]
	if current.Device != "Firefox on Linux" {
		t.Errorf("the device is %q", current.Device)
	}
	wantPublic(a, 404, "DELETE", "/_/console/v1/sessions/"+strings.Split(owner, "_")[2], "", "Cookie", laptop)
	wantPublic(a, 204, "DELETE", "/_/console/v1/sessions/"+current.ID, "", "Cookie", laptop)
	waitUntilEnded(b, phone)

	// Without a leader, sessions still work, and can be ended.
	a.Stop()
	wantPublic(b, 204, "DELETE", "/_/console/v1/sessions", "", "Cookie", laptop)
	a = turnout.StartIn(t, a.Dir, "--node-id", "a", "--cluster", a.Cluster, "--trusted-proxy", "127.0.0.1")
	waitUntilEnded(a, tablet)
	wantPublic(a, 200, "GET", "/_/console/v1/links", "", "Cookie", owner)

	turnout.Run(t, "token", "reset", "--data-dir", a.Dir).Want(t, exitOK)
	waitUntilEnded(a, owner)
	waitUntilEnded(b, owner)
	wantPublic(a, 200, "GET", "/_/console/v1/links", "", "Cookie", laptop)
}
