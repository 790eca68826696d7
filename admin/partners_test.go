package admin_test

import (
	"context"
	"maps"
	"strings"
	"testing"
	"time"

	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/state/commission"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
)

func (s *fakeStore) Claim(name string) link.Claim { return partners.ClaimOf(s.Partners(), name) }

func (s *fakeStore) Partners() map[string]partners.Entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.partners)
}

func (s *fakeStore) PutPartner(_ context.Context, name string, v partners.Partner, p raftstore.Precondition) (bool, uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old, known := s.partners[name]
	if s.writeErr != nil {
		return false, 0, s.writeErr
	}
	if err := partners.CheckName(name); err != nil {
		return false, 0, err
	}
	if !p.Holds(old.Revision) {
		return false, 0, raftstore.ErrConflict
	}
	s.index++
	s.partners[name] = partners.Entry{Name: name, Value: v, Revision: s.index}
	return !known, s.index, nil
}

func (s *fakeStore) DeletePartner(_ context.Context, name string, p raftstore.Precondition) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old, known := s.partners[name]
	switch {
	case !known && p == raftstore.Precondition{}:
		return 0, raftstore.ErrNotFound
	case !p.Holds(old.Revision):
		return 0, raftstore.ErrConflict
	}
	delete(s.partners, name)
	s.index++
	return s.index, nil
}

func (s *fakeStore) PostbackCounts() (map[string]partners.Counts, error) {
	return map[string]partners.Counts{"acme": {Waiting: 1, Sent: 2, Refused: 3, Problem: "503", Since: time.Unix(100, 0).UTC()}, "": {Waiting: 4}}, nil
}

func (s *fakeStore) RefusedPostbacks(string) ([]partners.Refusal, error) {
	refused := partners.Refusal{At: time.Unix(100, 0).UTC(), Response: "422 no"}
	refused.Conversion = conversions.Conversion{ClickID: "c", TxID: "t", Status: conversions.Sale, Payout: "10", Currency: "EUR"}
	return []partners.Refusal{refused}, nil
}

func (s *fakeStore) ResendPostbacks(_ context.Context, name string) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.partners[name]; !known {
		return 0, raftstore.ErrNotFound
	}
	s.index++
	return s.index, nil
}

func TestPartners(t *testing.T) {
	a := newTestServer(t, func(o *options) {
		o.EncryptSecret = func(context.Context, string) (string, error) { return "encrypted:x", nil }
	})
	put := func(body string) result { return a.put("/v1/partners/acme", body) }
	secret := "whsec_" + strings.Repeat("AAAA", 8)
	put(`{"url":"https://acme.example/?c={sub1}&s={payout}","payout_share":"050.0","tags":null,"secret":"`+secret+`"}`).want(t, 201, "")
	want := `{"url":"https://acme.example/?c={sub1}&s={payout}","method":"GET","statuses":["sale"],"tags":[],"links":[],"params":{},"payout_share":"50.0","secret":"encrypted:x"}`
	if got := a.get("/v1/partners/acme"); strings.TrimSpace(got.body) != want {
		t.Errorf("got  %s\nwant %s", got.body, want)
	}
	put(want).want(t, 200, "") // as it was shown
	for body, part := range map[string]string{
		`{}`:                                    `url: \"\" is not absolute`,
		`{"url":"https://acme.example/{sub1}"}`: `has the macro {sub1} before the ?`,
		`{"url":"https://acme.example/?c={sub21}"}`:                `has the unknown macro {sub21}`,
		`{"url":"https://acme.example/?c={sub1"}`:                  `has a lone {`,
		`{"url":"https://acme.example/?c=1#x"}`:                    `has a #`,
		`{"url":"https://u:p@acme.example/?c=1"}`:                  `has a user name in it`,
		`{"url":"ftp://acme.example/?c=1"}`:                        `is not absolute`,
		`{"url":"https://acme.example/?c=1","method":"PUT"}`:       `method: \"PUT\" is neither GET nor POST`,
		`{"url":"https://acme.example/?c=1","statuses":["sold"]}`:  `statuses: \"sold\" is not lead, sale or rejected`,
		`{"url":"https://acme.example/?c=1","statuses":[]}`:        `statuses: is empty`,
		`{"url":"https://acme.example/?c=1","payout_share":"101"}`: `payout_share: \"101\" is not a percentage`,
		`{"url":"https://acme.example/?c=1","payout_share":70}`:    `payout_share: want a string`,
		`{"url":"https://acme.example/?c=1","secret":"short"}`:     `secret: is not whsec_`,
		`{"url":"https://acme.example/?c=1","tags":[""]}`:          `tags: \"\" is empty or too long`,
		`{"url":"https://acme.example/?c=1","params":{"a":1}}`:     `params: want an object`,
		`{"url":"https://acme.example/?c=1","payoutshare":"1"}`:    `did you mean`,
	} {
		if got := put(body); got.status != 400 || !strings.Contains(got.body, part) {
			t.Errorf("%s: %d %s, want …%s…", body, got.status, got.body, part)
		}
	}
	a.do(call{method: "PUT", path: "/v1/partners/a%20b", body: want}).want(t, 400, "invalid")
	a.get("/v1/partners/none").want(t, 404, "not-found")
	if got := a.get("/v1/partners/acme/refused"); !strings.Contains(got.body, `"answer":"422 no","click_id":"c","txid":"t","seq":0,"status":"sale","payout":"5.00","currency":"EUR"`) {
		t.Errorf("refused: %s", got.body)
	}
	if got := a.get("/v1/partners"); !strings.Contains(got.body, `"waiting":1,"sent":2,"refused":3,"problem":"503","since":"1970-01-01T00:01:40Z"}],"unknown_clicks":{"waiting":4,"refused":0}`) {
		t.Errorf("listed: %s", got.body)
	}
}

func TestRefusedPostbacksShowTheCommissionOfTheirTime(t *testing.T) {
	ledger := newFakeLedger("t")
	e := &ledger.entries[0]
	e.ClickID, e.Partner, e.Commission = "c", "acme", &conversions.Commission{Terms: commission.Terms{Percent: "10"}}
	a := newTestServer(t, ledger.install)
	a.put("/v1/partners/acme", `{"url":"https://acme.example/?c=1","commission":{"percent":"50"}}`).want(t, 201, "")
	if got := a.get("/v1/partners/acme/refused"); !strings.Contains(got.body, `"payout":"1.00","currency":"EUR"`) {
		t.Errorf("got %s, want a payout of 1.00 EUR", got.body)
	}
}
