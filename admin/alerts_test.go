package admin_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"turnout/api"
	"turnout/clicklog/stats"
)

// fakeAlerts has two alerts, one of which reveals clicks.
type fakeAlerts struct{}

func (fakeAlerts) List(context.Context) api.AlertList {
	return api.AlertList{
		Alerts: []api.Alert{
			{Name: "TurnoutDown", Severity: api.SeverityCritical, Node: "b"},
			{Name: "TurnoutStoppedConverting", Severity: api.SeverityWarning, Link: &api.LinkName{Domain: "*", Match: "exact", Slug: "a"}, Change: "7"},
		},
		Nodes: []api.NodeLoad{{Node: "a", CPUCapacity: 2}},
	}
}

func (fakeAlerts) Conditions() []api.AlertCondition {
	return []api.AlertCondition{{Name: "TurnoutDown", Severity: api.SeverityCritical}}
}

func (fakeAlerts) RevealsClicks(name string) bool { return name == "TurnoutStoppedConverting" }

func (fakeAlerts) TestWebhook(context.Context) api.WebhookTestResult {
	return api.WebhookTestResult{Delivered: true, Format: "slack"}
}

func fakeRecentClicks(context.Context) (*stats.Recent, error) {
	return &stats.Recent{Clicks: 7, Links: []stats.RecentLink{{Number: 101, Clicks: 4}, {Number: 99, Clicks: 3}}}, nil
}

func TestAlertsAboutClicksNeedTheirScope(t *testing.T) {
	a := newTestServer(t, func(o *options) {
		o.Cluster = func() api.Cluster { return api.Cluster{Alerts: fakeAlerts{}.List(t.Context()).Alerts} }
	})
	for _, path := range []string{"/v1/alerts", "/v1/cluster"} {
		for scope, want := range map[string]int{"links:read": 1, "clicks:read": 2} {
			var got api.AlertList
			a.do(call{method: "GET", path: path, token: a.token(scope)}).want(t, 200, "").json(t, &got)
			if len(got.Alerts) != want {
				t.Errorf("%s with %s: got %+v, want %d alerts", path, scope, got.Alerts, want)
			}
		}
	}
}

func TestTopLinksOmitDeletedLinks(t *testing.T) {
	a := newTestServer(t)
	l := a.addLink("a", "https://e.com/")
	got, err := a.areas.Clicks.TopLinks(t.Context(), 10)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]api.TopLink{{Domain: "*", Match: "exact", Slug: "a", Number: l.Number, Clicks: 4}}, got.Links); diff != "" {
		t.Errorf("links (-want +got):\n%s", diff)
	}
	if got.Clicks != 7 || !got.Complete {
		t.Errorf("got %d clicks and complete = %t, want 7 and true", got.Clicks, got.Complete)
	}
	a.get("/v1/top?limit=1001").want(t, 400, "bad-parameter")
}

func TestIncompleteTopLinksAreMarked(t *testing.T) {
	for want, recent := range map[string]*stats.Recent{
		"node a restarted less than a minute ago, so its earlier clicks may be missing": {Restarted: true},
		"node a has not counted its latest clicks yet":                                  {Behind: true},
		"node a did not respond, so its clicks are missing":                             nil,
	} {
		a := newTestServer(t, func(o *options) {
			o.RecentClicks = func(context.Context) (*stats.Recent, error) {
				if recent == nil {
					return nil, errors.New("stats are stopped")
				}
				return recent, nil
			}
		})
		var got api.TopLinks
		a.get("/v1/top").want(t, 200, "").json(t, &got)
		if got.Complete || !cmp.Equal(got.Warnings, []string{want}) {
			t.Errorf("got complete = %t and the warnings %q, want false and %q", got.Complete, got.Warnings, want)
		}
	}
}

func TestBackgroundJobsReadHourlyStatsByNumber(t *testing.T) {
	var got stats.Query
	a := newTestServer(t, func(o *options) {
		read := o.Stats
		o.Stats = func(ctx context.Context, q stats.Query) (*stats.Result, error) {
			got = q
			return read(ctx, q)
		}
	})
	a.addLink("any", "https://e.com/other")
	l, since := a.addLink("a", "https://e.com/"), testTime.Add(-48*time.Hour).Truncate(time.Hour)
	if _, err := a.areas.Clicks.HourlyStats(t.Context(), l.Number, since); err != nil {
		t.Fatal(err)
	}
	if got.Number != l.Number || got.Step != stats.Hourly || !got.Since.Equal(since) {
		t.Errorf("the query was %+v, want the hours of link %d since %s", got, l.Number, since)
	}
}
