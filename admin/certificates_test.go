package admin_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"turnout/api"
	"turnout/raftstore/link"
)

// Secrets in settings are stored and returned encrypted. Automatic HTTPS is rejected for a domain
// that cannot get a certificate.
func TestCertificateSettings(t *testing.T) {
	a := newTestServer(t, func(o *options) {
		o.EncryptSecrets = func(_ context.Context, s *link.Settings) error {
			if s.ACME != nil && s.ACME.ExternalAccount != nil {
				s.ACME.ExternalAccount.HMACKey = link.EncryptedSecret + "x"
			}
			return nil
		}
		o.CheckOrder = func(host string) error {
			if strings.HasPrefix(host, "*") {
				return errors.New("no DNS command")
			}
			return nil
		}
		o.Certificates = func() []api.Certificate {
			now := time.Now()
			return []api.Certificate{{Domain: "a.example", State: api.CertificateFailed, Problem: "p", Action: "a", NextTry: &now}}
		}
	})
	body := `{"acme":{"accept_terms":true,"external_account":{"key_id":"k","hmac_key":"c2VjcmV0"}}}`
	for _, method := range []string{"PUT", "PATCH"} {
		got := a.do(call{method: method, path: "/v1/settings", body: body})
		got.want(t, 200, "")
		if strings.Contains(got.body, "c2VjcmV0") || !strings.Contains(got.body, `"hmac_key":"encrypted:x"`) {
			t.Errorf("%s answers %s", method, got.body)
		}
		a.do(call{method: method, path: "/v1/domains/*.example.com", body: `{"https":"auto"}`}).want(t, 400, "invalid")
	}
	if got := a.do(call{method: "GET", path: "/v1/certificates"}); !strings.Contains(got.body, `"problem":"p"`) {
		t.Errorf("%s", got.body)
	}
}
