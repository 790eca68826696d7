package admin_test

import (
	"testing"

	"turnout/api"
)

// A fakeGeoIP reports a downloaded database whose update has failed.
type fakeGeoIP struct{}

func (fakeGeoIP) RequestUpdate() {}

func (fakeGeoIP) Status() api.GeoIP {
	return api.GeoIP{
		Source: "download", Name: "DBIP-Country-Lite", BuiltAt: testTime, Fields: []string{"country"},
		Credit: &api.Credit{Text: "DB-IP", URL: "https://db-ip.com"},
		Update: &api.GeoIPUpdate{Provider: "db-ip", DownloadedAt: testTime, CheckedAt: testTime, NextCheckAt: testTime, Error: "status 500"},
	}
}

func TestEveryTokenSeesTheCreditButNotTheUpdates(t *testing.T) {
	a := newTestServer(t)
	for scope, seesUpdates := range map[string]bool{"links:read": true, "reports:read": false} {
		var got api.GeoIP
		a.do(call{method: "GET", path: "/v1/geoip", token: a.token(scope)}).want(t, 200, "").json(t, &got)
		if got.Credit == nil || (got.Update != nil) != seesUpdates {
			t.Errorf("%s sees the credit %v and the updates %v", scope, got.Credit, got.Update)
		}
	}
}
