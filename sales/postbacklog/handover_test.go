package postbacklog

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"turnout/api"
	"turnout/sales/salesapi"
)

func TestInterruptedHandOver(t *testing.T) {
	from, _ := open(t, t.TempDir())
	to, _ := open(t, t.TempDir())
	from.node, from.now = "leaving", func() time.Time { return time.Now().AddDate(0, 0, -3) }
	addPostback(from, "click_id=abc&txid=retried", refused)
	if _, err := from.Retry(list(t, from, salesapi.PostbackFilter{})[0].ID); err != nil {
		t.Fatal(err)
	}
	addPostback(from, "click_id=abc&txid=waiting", refused)
	addPostback(to, "click_id=abc&txid=own", refused)
	to.flush()

	unknownCall := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadRequest) }
	handlers := map[string]http.Handler{"old": http.HandlerFunc(unknownCall), "new": to.Handler()}
	faults := map[string]error{"new": errors.New("the response was lost")}
	from.Peers = Peers{
		Reachable: func() []string { return []string{"old", "new"} },
		Call: func(_ context.Context, node, path string, body []byte) (*http.Response, error) {
			w := httptest.NewRecorder()
			handlers[node].ServeHTTP(w, httptest.NewRequest("POST", path, bytes.NewReader(body)))
			return w.Result(), faults[node]
		},
	}
	if err := from.HandOver(t.Context(), "leaving"); !errors.Is(err, api.ErrHandOver) {
		t.Fatalf("got %v, want %v", err, api.ErrHandOver)
	}
	clear(faults)
	if err := from.HandOver(t.Context(), "leaving"); err != nil {
		t.Fatal(err)
	}

	onlyRefused := salesapi.PostbackFilter{Result: salesapi.PostbackRefused}
	if got := list(t, from, onlyRefused); len(got) > 0 {
		t.Errorf("the leaving node still lists %+v", got)
	}
	if got := list(t, to, salesapi.PostbackFilter{Limit: 1}); got[0].TxID != "own" {
		t.Errorf("the newest postback is %+v", got)
	}
	got := list(t, to, onlyRefused)
	if len(got) != 3 || got[1].Retried || !got[2].Retried {
		t.Fatalf("got %+v, want three, of which the oldest was retried", got)
	}
	if _, err := to.Retry(got[1].ID); err != nil {
		t.Fatal(err)
	}
	if _, err := to.Retry(got[1].ID); !errors.Is(err, salesapi.ErrNotRetryable) {
		t.Errorf("the second retry: %v", err)
	}
}
