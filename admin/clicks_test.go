package admin_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"turnout/api"
	"turnout/internal/testwait"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

func TestClicks(t *testing.T) {
	a := newTestServer(t)
	for query, want := range map[string]string{
		"":                  "123",
		"?after=1":          "23",
		"?after=1&limit=1":  "2",
		"?after=3":          "",
		"?node=a":           "123",
		"?node=all&limit=2": "12",
		"?limit=100000":     "123",
		"?after=0&node=a":   "123",
	} {
		got := a.get("/v1/clicks"+query).want(t, 200, "")
		offsets := strings.NewReplacer(`{"offset":`, "", "}\n", "").Replace(got.body)
		if offsets != want || got.header.Get("Content-Type") != "application/x-ndjson" {
			t.Errorf("%s: got %q, want %q", query, offsets, want)
		}
	}
	for _, query := range []string{"limit=0", "limit=100001", "after=-1", "after=x", "after=4", "node=b"} {
		a.get("/v1/clicks?"+query).want(t, 400, "bad-parameter")
	}
}

// A response that cannot be completed is aborted, so that it does not look complete.
func TestBrokenStreamIsCutOff(t *testing.T) {
	a := newTestServer(t)
	a.clicks.fail = errors.New("disk on fire")
	res, err := a.client.Do(a.request(t.Context(), call{method: "GET", path: "/v1/clicks"}))
	if err == nil {
		_, err = io.Copy(io.Discard, res.Body)
		res.Body.Close()
	}
	if err == nil {
		t.Error("the client saw a complete answer")
	}
}

func TestTail(t *testing.T) {
	a := newTestServer(t)
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	res, err := a.client.Do(a.request(ctx, call{method: "GET", path: "/v1/clicks/tail"}))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	lines := bufio.NewScanner(res.Body)
	for i := range 3 {
		a.clicks.add()
		if !lines.Scan() || lines.Text() != fmt.Sprintf(`{"offset":%d}`, 4+i) {
			t.Fatalf("got %q and %v", lines.Text(), lines.Err())
		}
	}
	leave()
	// The handler has ended when the call is counted.
	testwait.True(t, "the request is counted", func() bool { return strings.Contains(metricsOf(t, a.server), `route="/v1/clicks/tail"`) })
}

func TestTailFromAnOffset(t *testing.T) {
	a := newTestServer(t)
	res, err := a.client.Do(a.request(t.Context(), call{method: "GET", path: "/v1/clicks/tail?after=1"}))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	lines := bufio.NewScanner(res.Body)
	if !lines.Scan() || lines.Text() != `{"offset":2}` {
		t.Errorf("got %q", lines.Text())
	}
}

// Deleting a token ends the tails that were started with it.
func TestTailEndsWithItsToken(t *testing.T) {
	for _, query := range []string{"", "?node=all"} {
		a := newTestServer(t)
		var made struct{ ID, Token string }
		a.post("/v1/tokens", `{"scopes":["clicks:read"]}`).want(t, 201, "").json(t, &made)
		res, err := a.client.Do(a.request(t.Context(), call{method: "GET", path: "/v1/clicks/tail" + query, token: made.Token}))
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		lines := bufio.NewScanner(res.Body)
		a.clicks.add()
		if !lines.Scan() {
			t.Fatalf("%q: nothing came: %v", query, lines.Err())
		}
		a.do(call{method: "DELETE", path: "/v1/tokens/" + made.ID}).want(t, 204, "")
		a.clicks.add()
		if lines.Scan() {
			t.Errorf("%q: a deleted token still gets %s", query, lines.Text())
		}
	}
}

func TestTailEndsWithItsAdminToken(t *testing.T) {
	tokens := &revocableAdminTokens{fixedAdminTokens: fixedAdminTokens{rootToken}}
	a := newTestServer(t, func(o *options) { o.AdminTokens = tokens })
	res, err := a.client.Do(a.request(t.Context(), call{method: "GET", path: "/v1/clicks/tail"}))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	lines := bufio.NewScanner(res.Body)
	a.clicks.add()
	if !lines.Scan() {
		t.Fatalf("nothing came: %v", lines.Err())
	}
	tokens.revoked.Store(true)
	a.clicks.add()
	if lines.Scan() {
		t.Errorf("a replaced token still gets %s", lines.Text())
	}
}

// A tail ends cleanly on shutdown and does not delay it.
func TestShutdownEndsTails(t *testing.T) {
	a := newTestServer(t)
	res, err := a.client.Do(a.request(t.Context(), call{method: "GET", path: "/v1/clicks/tail?after=0"}))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if err := a.server.Shutdown(ctx); err != nil {
		t.Fatal(err)
	}
	if b, err := io.ReadAll(res.Body); err != nil || strings.Count(string(b), "\n") != 3 {
		t.Errorf("got %q and %v", b, err)
	}
}

// knownID is the only click ID that readClickID accepts.
const knownID = "6gvik8osg000000004000000040un7qhfcklh5jf"

// fakeKeys lists two click keys. If full is set, rotating fails.
type fakeKeys struct{ full bool }

func (*fakeKeys) ClickKeys() []raftstore.ClickKey {
	return []raftstore.ClickKey{
		{ID: 1, CreatedAt: testTime, VerifiesUntil: testTime.AddDate(0, 3, 0)},
		{ID: 2, CreatedAt: testTime},
	}
}

func (k *fakeKeys) RotateClickKey(context.Context) (uint8, uint64, error) {
	if k.full {
		return 0, 0, raftstore.ErrTooManyClickKeys
	}
	return 3, 12, nil
}

func readClickID(text string) (api.ClickID, string, bool) {
	if strings.ToLower(text) != knownID {
		return api.ClickID{}, "not a click id", false
	}
	key := link.Key{Domain: "*", Match: link.Prefix, Slug: "go/*"}
	return api.ClickID{ID: knownID, State: "valid", Time: testTime, Node: "a", NodeNumber: 1, LinkNumber: 77, KeyID: 2, Link: new(api.NameOf(key))}, "", true
}

func TestClickKeysAreShownWithoutTheKeys(t *testing.T) {
	a := newTestServer(t)
	got := a.get("/v1/click-keys").want(t, 200, "")
	want := `{"keys":[{"id":1,"created_at":"2026-11-20T07:30:00Z","signs":false,"verifies_until":"2027-02-20T07:30:00Z"},` +
		`{"id":2,"created_at":"2026-11-20T07:30:00Z","signs":true,"verifies_until":null}]}`
	if strings.TrimSpace(string(got.body)) != want {
		t.Errorf("got %s, want %s", got.body, want)
	}
	got = a.post("/v1/click-keys/rotate", "").want(t, 201, "")
	if strings.TrimSpace(string(got.body)) != `{"id":3}` {
		t.Errorf("rotated: %s", got.body)
	}
	a.node.full = true
	a.post("/v1/click-keys/rotate", "").want(t, 409, "too-many-keys")
}

func TestClickIDIsRead(t *testing.T) {
	a := newTestServer(t)
	got := a.get("/v1/clicks/id/"+strings.ToUpper(knownID)).want(t, 200, "")
	for _, part := range []string{`"id":"` + knownID + `"`, `"state":"valid"`, `"node":"a"`, `"link_number":77`, `"link":{"domain":"*","match":"prefix","slug":"go/*"}`} {
		if !strings.Contains(string(got.body), part) {
			t.Errorf("%s lacks %s", got.body, part)
		}
	}
	a.get("/v1/clicks/id/nonsense").want(t, 400, "bad-parameter")
}

// The specification's schemas match real click log records, sampled in testdata/records.ndjson.
func TestRecordsAreAsSpecified(t *testing.T) {
	schemas := loadSpec(t).Components.Schemas
	file, err := os.ReadFile("testdata/records.ndjson")
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]map[string]bool{"Click": {}, "Conversion": {}, "Gap": {}}
	optional := map[string][]string{"Click": {"count"}, "Conversion": {"store", "order_number", "coupon", "commission", "commission_currency"}}
	for line := range strings.Lines(string(file)) {
		var v map[string]any
		if err := json.Unmarshal([]byte(line), &v); err != nil {
			t.Fatal(err)
		}
		name := map[any]string{"click": "Click", "conversion": "Conversion", "gap": "Gap"}[v["type"]]
		for _, s := range []string{name, "Record"} {
			if schemas[s] == nil {
				t.Fatalf("the specification has no schema %q for %s", s, line)
			}
			if err := schemas[s].Value.VisitJSON(v); err != nil {
				t.Errorf("%s is no %s: %v", line, s, err)
			}
		}
		for field := range v {
			seen[name][field] = true
			lacking := maps.Clone(v)
			delete(lacking, field)
			if err := schemas[name].Value.VisitJSON(lacking); err == nil && !slices.Contains(optional[name], field) {
				t.Errorf("a %s may lack %s", name, field)
			}
		}
	}
	for name, fields := range seen {
		got := slices.Sorted(maps.Keys(fields))
		want := slices.Sorted(maps.Keys(schemas[name].Value.Properties))
		if !slices.Equal(got, want) {
			t.Errorf("a %s has the fields\n%v, the specification\n%v", name, got, want)
		}
	}
	for _, path := range []string{"/v1/clicks", "/v1/clicks/tail"} {
		content := loadSpec(t).Paths.Value(path).Get.Responses.Status(200).Value.Content["application/x-ndjson"]
		if line := content.Schema.Value.ContentSchema; line == nil || line.Value != schemas["Record"].Value {
			t.Errorf("the answer of %s is not said to hold records", path)
		}
	}
}
