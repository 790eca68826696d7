package admin_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"turnout/admin/session"
	"turnout/raftstore/link"
)

// A waitRecorder is a store and an api.Turn that records what a request waits for.
type waitRecorder struct {
	wholeStore
	waits   []string
	reached uint64
}

func (w *waitRecorder) record(what string) error {
	w.waits = append(w.waits, what)
	return nil
}

func (w *waitRecorder) Enqueue(context.Context, string) error { return w.record("own queue") }
func (w *waitRecorder) Begin(context.Context) error           { return w.record("shared slot") }
func (w *waitRecorder) Linearize(context.Context) error       { return w.record("leader") }
func (w *waitRecorder) AppliedIndex() uint64                  { return max(w.reached, w.wholeStore.AppliedIndex()) }

func (w *waitRecorder) WaitApplied(_ context.Context, index uint64) error {
	w.reached = index
	return w.record("index")
}

// A partner who waited for an index in the shared slot would hold up all other partners.
func TestPartnerWaitsForAnIndexBeforeTakingASlot(t *testing.T) {
	var recorder waitRecorder
	a := newTestServer(t, func(o *options) { recorder.wholeStore, o.Store = o.Store, &recorder })
	a.put("/v1/partners/mia", `{"tags":["mia"],"commission":{"percent":"10"}}`).want(t, 201, "")
	var made struct{ Token string }
	a.post("/v1/tokens", `{"partner":"mia"}`).want(t, 201, "").json(t, &made)
	recorder.waits = nil
	r := httptest.NewRequest("GET", "/v1/links?min_index=999999999&consistent=true", nil)
	r.Header.Set("Authorization", "Bearer "+made.Token)
	a.server.ServePublic(httptest.NewRecorder(), r, link.PartnerPagePath, &recorder)
	if diff := cmp.Diff([]string{"own queue", "leader", "index", "shared slot"}, recorder.waits); diff != "" {
		t.Errorf("the order of waits (-want +got):\n%s", diff)
	}
}

func TestExpiredLinkStartsNoSession(t *testing.T) {
	for age, want := range map[time.Duration]int{session.LinkLifetime - time.Second: 200, session.LinkLifetime: 401} {
		var earlier session.Service
		a := newTestServer(t, func(o *options) {
			earlier = session.Service{Store: o.Sessions.Store, Used: o.Sessions.Used, Ended: o.Sessions.Ended}
		})
		earlier.Now = func() time.Time { return testTime.Add(-age) }
		body := func() string {
			secret, _, _, err := earlier.NewLink(session.AdminOwner("a", rootToken))
			if err != nil {
				t.Fatal(err)
			}
			return fmt.Sprintf(`{"token":%q}`, secret)
		}
		if got := a.do(call{method: "POST", path: "/v1/session", body: body(), token: "-"}); got.status != want {
			t.Errorf("after %s on the admin port: got %d %s, want %d", age, got.status, got.body, want)
		}
		public := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			a.server.ServePublic(w, r, link.ConsolePath, &waitRecorder{})
		}))
		t.Cleanup(public.Close)
		res, err := public.Client().Post(public.URL+"/v1/session", "application/json", strings.NewReader(body()))
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
		if res.StatusCode != want {
			t.Errorf("after %s on the public console: got %d, want %d", age, res.StatusCode, want)
		}
	}
}

// signInPublicly posts body to the session route of the public console.
func (a *testServer) signInPublicly(body string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	a.server.ServePublic(w, httptest.NewRequest("POST", "/v1/session", strings.NewReader(body)), link.ConsolePath, &waitRecorder{})
	return w
}

func TestStrangersCannotSendLargeBodies(t *testing.T) {
	body := `{"token":[` + strings.Repeat("0,", 10_000) + `0]}`
	if got := newTestServer(t).signInPublicly(body); got.Code != http.StatusRequestEntityTooLarge {
		t.Errorf("signing in with %d bytes: got %d %s, want 413", len(body), got.Code, got.Body)
	}
}

func TestPostbackTokenCannotSignInPublicly(t *testing.T) {
	a := newTestServer(t)
	for scope, want := range map[string]int{"postback": 401, "reports:read": 200, "links:write": 200, "manage": 200} {
		if got := a.signInPublicly(fmt.Sprintf(`{"token":%q}`, a.token(scope))); got.Code != want {
			t.Errorf("a token with the scope %s: got %d %s, want %d", scope, got.Code, got.Body, want)
		}
	}
}

func TestOneTokenStartsALimitedNumberOfSessions(t *testing.T) {
	a := newTestServer(t)
	body := fmt.Sprintf(`{"token":%q}`, a.token("links:read"))
	for i := range 200 {
		if got := a.signInPublicly(body); got.Code != 200 {
			t.Fatalf("sign-in %d: got %d %s", i+1, got.Code, got.Body)
		}
	}
	before := a.store.AppliedIndex()
	if got := a.signInPublicly(body); got.Code != 429 || got.Header().Get("Retry-After") != "300" {
		t.Errorf("one sign-in too many: got %d with the header %v, want 429 and a wait of 300 s", got.Code, got.Header())
	}
	if after := a.store.AppliedIndex(); after != before {
		t.Errorf("the refused sign-in made %d writes", after-before)
	}
	if got := a.signInPublicly(fmt.Sprintf(`{"token":%q}`, a.token("links:read"))); got.Code != 200 {
		t.Errorf("another token: got %d %s", got.Code, got.Body)
	}
}
