package route

import (
	"log/slog"
	"strings"
	"testing"
)

func TestMountRefusesUnsafeRoutes(t *testing.T) {
	handle := func(*Response, *Request) error { return nil }
	tests := []struct {
		routes []Route
		want   string
	}{
		{[]Route{{Pattern: "GET /v1/x", Handle: handle}}, "Needs is required"},
		{[]Route{{Pattern: "GET /v1/x", Needs: Admin}}, "Handle is required"},
		{[]Route{{Pattern: "/v1/x", Needs: Admin, Handle: handle}}, "a method, a space and a path"},
		{[]Route{{Pattern: "POST /v1/x", Needs: Anyone, Body: JSON(MiB), Handle: handle}}, "at most MaxOpenBody"},
		{[]Route{{Pattern: "POST /v1/x", Needs: Anyone, Body: Upload, Handle: handle}}, "at most MaxOpenBody"},
		{[]Route{{Pattern: "GET /v1/x", Needs: Admin, Reach: PublicConsole, Endless: true, Handle: handle}}, "endless streams"},
		{[]Route{{Pattern: "GET /v1/x", Needs: Admin, Reach: PartnerPage, Handle: handle}}, "the partner page has only"},
		{[]Route{{Pattern: "PUT /v1/x", Needs: Admin, PartnerNeeds: ReadAny, Reach: PartnerPage, Handle: handle}}, "the partner page has only"},
		{[]Route{{Pattern: "GET /v1/x", Needs: Admin, Handle: handle}, {Pattern: "GET /v1/x", Needs: Manage, Handle: handle}}, "listed twice"},
	}
	for _, tt := range tests {
		err := New(Options{Logger: slog.Default()}).Mount(nil, tt.routes)
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%+v: got %v, want an error with %q", tt.routes[0], err, tt.want)
		}
	}
}
