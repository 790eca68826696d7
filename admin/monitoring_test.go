package admin_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"turnout/internal/testwait"
)

func metricsOf(t testing.TB, c prometheus.Collector) string {
	t.Helper()
	reg := prometheus.NewPedanticRegistry()
	if err := reg.Register(c); err != nil {
		t.Fatal(err)
	}
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	for _, f := range families {
		for _, m := range f.Metric {
			fmt.Fprintf(&b, "%s{", f.GetName())
			for _, l := range m.Label {
				fmt.Fprintf(&b, "%s=%q,", l.GetName(), l.GetValue())
			}
			fmt.Fprintf(&b, "} %v\n", m.GetCounter().GetValue())
		}
	}
	return b.String()
}

func TestMetrics(t *testing.T) {
	a := newTestServer(t)
	a.get("/v1/links/nothing")
	a.get("/nowhere/at/all")
	a.do(call{method: "GET", path: "/v1/links", token: "-"})
	a.do(call{method: "GET", path: "/v1/links", token: "wrong"})
	testwait.True(t, "the requests are counted", func() bool {
		got := metricsOf(t, a.server)
		for _, want := range []string{
			`turnout_admin_requests_total{code="404",route="/v1/links/{slug...}",} 1`,
			`turnout_admin_requests_total{code="404",route="other",} 1`,
			`turnout_admin_requests_total{code="401",route="/v1/links",} 2`,
			`turnout_admin_auth_failures_total{reason="missing",} 1`,
			`turnout_admin_auth_failures_total{reason="unknown",} 1`,
			`turnout_admin_request_duration_seconds{route="other",}`,
		} {
			if !strings.Contains(got, want) {
				return false
			}
		}
		return true
	})
	if problems, err := testutil.CollectAndLint(a.server); err != nil || len(problems) > 0 {
		t.Errorf("lint: %v %v", problems, err)
	}
}

func TestReadyz(t *testing.T) {
	var asked time.Duration
	a := newTestServer(t, func(o *options) {
		ready := o.Ready
		o.Ready = func(d time.Duration) error { asked = d; return ready(d) }
	})
	a.do(call{method: "GET", path: "/readyz?max_stale=30s", token: "-"}).want(t, 200, "")
	if asked != 30*time.Second {
		t.Errorf("asked for %v", asked)
	}
	a.do(call{method: "GET", path: "/readyz?max_stale=soon", token: "-"}).want(t, 400, "bad-parameter")
	a.ready = errors.New("the node is draining")
	if got := a.do(call{method: "GET", path: "/readyz", token: "-"}).want(t, 503, "not-ready"); !strings.Contains(got.body, "draining") {
		t.Errorf("%s does not say why", got.body)
	}
	a.do(call{method: "GET", path: "/livez", token: "-"}).want(t, 200, "")
}
