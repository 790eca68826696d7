package admin_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"turnout/api"
)

func TestSinks(t *testing.T) {
	a := newTestServer(t)
	a.post("/v1/sinks/warehouse/rewind", `{"offset":7}`).want(t, 200, "")
	a.post("/v1/sinks/warehouse/rewind", `{"time":"2026-11-20T00:00:00Z"}`).want(t, 200, "")
	a.post("/v1/sinks/warehouse/pause?node=a", "").want(t, 200, "")
	if got := a.do(call{method: "DELETE", path: "/v1/sinks/warehouse"}).want(t, 200, ""); !strings.Contains(got.body, `"acked":3`) {
		t.Errorf("%s is not the last account of what was forgotten", got.body)
	}
	want := "[rewind 7 0001-01-01T00:00:00Z rewind 0 2026-11-20T00:00:00Z pause forget]"
	if got := fmt.Sprint(a.sinks.calls); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, body := range []string{`{}`, `{"offset":1,"time":"2026-11-20T00:00:00Z"}`, `{"offset":0}`, `{"offset":-1}`, `{"time":"0001-01-01T00:00:00Z"}`, `{"time":"now"}`} {
		a.post("/v1/sinks/warehouse/rewind", body).want(t, 400, "invalid")
	}
	a.post("/v1/sinks/lake/resume", "").want(t, 404, "not-found")
	a.do(call{method: "DELETE", path: "/v1/sinks/lake"}).want(t, 404, "not-found")
	a.sinks.state = fmt.Errorf("%w: the oldest record is 900", api.ErrSinkState)
	if got := a.post("/v1/sinks/warehouse/rewind", `{"offset":7}`).want(t, 409, "sink-state"); !strings.Contains(got.body, "900") {
		t.Errorf("%s does not say why", got.body)
	}
	a.get("/v1/sinks?node=all").want(t, 200, "")
	a.get("/v1/ledger?cluster=true").want(t, 200, "")
	a.get("/v1/ledger?cluster=maybe").want(t, 400, "bad-parameter")
}

// A redrive has a longer timeout than other writes, and its response reports the progress.
func TestRedriveSink(t *testing.T) {
	a := newTestServer(t)
	got := a.post("/v1/sinks/warehouse/redrive", "").want(t, 200, "")
	if want := `"redriven":{"acked":5,"dead":1,"left":0,"lost":0,"error":""}`; !strings.Contains(got.body, want) {
		t.Errorf("got %s, want %s in it", got.body, want)
	}
	if a.sinks.redriveTime < time.Minute {
		t.Errorf("it had %v, want 2 minutes", a.sinks.redriveTime)
	}
	if got := a.post("/v1/sinks/warehouse/redrive?node=all", "").want(t, 200, ""); !strings.Contains(got.body, `"redriven":{"acked":5,`) {
		t.Errorf("%s does not say what each node did", got.body)
	}
	a.sinks.state = fmt.Errorf("%w: sink is paused", api.ErrSinkState)
	a.post("/v1/sinks/warehouse/redrive", "").want(t, 409, "sink-state")
}

// A redrive does not delay shutdown, and still reports its progress.
func TestRedriveEndsWithTheServer(t *testing.T) {
	a := newTestServer(t)
	a.sinks.hangs = make(chan struct{})
	stopped := make(chan error, 1)
	go func() {
		<-a.sinks.hangs
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		stopped <- a.server.Shutdown(ctx)
	}()
	got := a.post("/v1/sinks/warehouse/redrive", "").want(t, 200, "")
	if want := `"left":7,"lost":0,"error":"context canceled"`; !strings.Contains(got.body, want) {
		t.Errorf("got %s, want %s in it", got.body, want)
	}
	if err := <-stopped; err != nil {
		t.Error(err)
	}
}
