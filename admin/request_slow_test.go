//go:build slow

package admin_test

import (
	"net/http"
	"strings"
	"testing"

	"turnout/admin/route"
)

// The size limit also applies to a body of unknown length.
func TestChunkedBodyIsBounded(t *testing.T) {
	a := newTestServer(t)
	req := a.request(t.Context(), call{method: "PUT", path: "/v1/links/a"})
	req.Body = http.NoBody
	body := strings.NewReader(`{"note":"` + strings.Repeat("x", 2*route.MiB))
	req, err := http.NewRequestWithContext(t.Context(), "PUT", req.URL.String(), struct{ *strings.Reader }{body})
	if err != nil {
		t.Fatal(err)
	}
	req.ContentLength = -1
	req.Header.Set("Authorization", "Bearer "+rootToken)
	res, err := a.client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusRequestEntityTooLarge {
		t.Errorf("got %s, want 413", res.Status)
	}
}

// Every invalid body results in a problem that names the cause, and nothing is stored.
func TestBadBodies(t *testing.T) {
	a := newTestServer(t)
	for _, tt := range badBodies {
		t.Run(tt.name, func(t *testing.T) {
			got := a.put("/v1/links/a", tt.body).want(t, tt.status, tt.problem)
			var p struct {
				Detail, Field, Value string
				Line, Column         int
			}
			got.json(t, &p)
			if p.Field != tt.field || !strings.Contains(p.Detail, tt.detail) {
				t.Errorf("got %s, want the field %q and %q in the detail", got.body, tt.field, tt.detail)
			}
			if tt.problem == "malformed-json" && !strings.Contains(tt.detail, "UTF-8") && (p.Line == 0 || p.Column == 0) {
				t.Errorf("%s does not say where", got.body)
			}
			if tt.field != "" && strings.Contains(tt.body, tt.field+`":`) && p.Value == "" {
				t.Errorf("%s does not name the value", got.body)
			}
			if len(got.body) > 4096 {
				t.Errorf("the answer has %d bytes", len(got.body))
			}
		})
	}
	if len(a.store.links) != 0 {
		t.Errorf("%d links were stored", len(a.store.links))
	}
}
