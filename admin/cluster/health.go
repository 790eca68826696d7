package cluster

import (
	"net/http"
	"time"

	"turnout/admin/route"
	"turnout/api"
	"turnout/internal/units"
)

// serveMetrics serves the metrics of the whole node.
func (a *API) serveMetrics(w *route.Response, r *route.Request) error {
	a.Metrics.ServeHTTP(w, r.Request)
	return nil
}

// A healthStatus is the body of a successful health check.
type healthStatus struct {
	Status string `json:"status"`
}

func (a *API) livez(w *route.Response, _ *route.Request) error {
	return w.JSON(http.StatusOK, healthStatus{"alive"})
}

func (a *API) readyz(w *route.Response, r *route.Request) error {
	var maxStale time.Duration
	if v := r.Query.Get("max_stale"); v != "" {
		var err error
		if maxStale, err = units.ParseDuration(v); err != nil || maxStale <= 0 {
			return api.NewProblem(api.KindBadParameter, "max_stale: want a duration like 30s").At("max_stale", v)
		}
	}
	if err := a.Node.Ready(maxStale); err != nil {
		return api.NewProblem(api.KindNotReady, "%s", err)
	}
	return w.JSON(http.StatusOK, healthStatus{"ready"})
}
