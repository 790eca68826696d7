package cluster

import (
	"context"
	"net/http"
	"slices"
	"time"

	"turnout/admin/route"
	"turnout/api"
)

// Alerts provides the cluster's alerts.
type Alerts interface {
	// List returns the current alerts and the load of the nodes.
	List(ctx context.Context) api.AlertList
	// Conditions lists all kinds of alerts.
	Conditions() []api.AlertCondition
	// RevealsClicks reports whether the alerts with the given name contain details about clicks.
	RevealsClicks(name string) bool
	// TestWebhook posts a test message.
	TestWebhook(ctx context.Context) api.WebhookTestResult
}

func (a *API) listAlerts(w *route.Response, r *route.Request) error {
	list := a.Alerts.List(r.Context())
	list.Alerts = a.visibleAlerts(r, list.Alerts)
	list.Nodes = route.NonNil(list.Nodes)
	list.MissingNodes = route.NonNil(list.MissingNodes)
	return w.JSON(http.StatusOK, list)
}

// visibleAlerts removes the alerts that the caller of r may not see. It never returns nil.
func (a *API) visibleAlerts(r *route.Request, alerts []api.Alert) []api.Alert {
	if r.Caller.Meets(route.ReadClicks) {
		return route.NonNil(alerts)
	}
	return route.NonNil(slices.DeleteFunc(alerts, func(v api.Alert) bool { return a.Alerts.RevealsClicks(v.Name) }))
}

func (a *API) listAlertConditions(w *route.Response, _ *route.Request) error {
	return w.JSON(http.StatusOK, api.AlertConditionList{Conditions: a.Alerts.Conditions()})
}

// webhookTestTimeout is longer than the timeout of a call to the webhook.
const webhookTestTimeout = 20 * time.Second

func (a *API) testWebhook(w *route.Response, r *route.Request) error {
	return w.JSON(http.StatusOK, a.Alerts.TestWebhook(r.Context()))
}
