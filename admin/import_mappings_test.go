package admin_test

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/raftstore"
	"turnout/sales/salesapi"
	"turnout/sales/state/mappings"
)

func (s *fakeStore) Mapping(name string) (mappings.Mapping, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mappings[name] == nil {
		return mappings.Mapping{}, raftstore.ErrNotFound
	}
	return mappings.Mapping{Name: name, JSON: s.mappings[name]}, nil
}

func (s *fakeStore) ListMappings() (list []mappings.Mapping) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(s.mappings)) {
		list = append(list, mappings.Mapping{Name: name, JSON: s.mappings[name]})
	}
	return list
}

func (s *fakeStore) CheckMapping(mappings.Mapping) error { return nil }

func (s *fakeStore) PutMapping(_ context.Context, m mappings.Mapping) (created bool, index uint64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.writeErr != nil {
		return false, 0, s.writeErr
	}
	created, s.mappings[m.Name] = s.mappings[m.Name] == nil, m.JSON
	s.index++
	return created, s.index, nil
}

func (s *fakeStore) DeleteMapping(_ context.Context, name string) (index uint64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.writeErr != nil:
		return 0, s.writeErr
	case s.mappings[name] == nil:
		return 0, raftstore.ErrNotFound
	}
	delete(s.mappings, name)
	s.index++
	return s.index, nil
}

func TestInvalidMappingsAreRefused(t *testing.T) {
	a := newTestServer(t)
	for body, want := range map[string]string{
		`{}`:                                 "want conversions, costs or earnings",
		`{"kind":"costs","colums":{}}`:       "unknown field",
		`{"kind":"costs","currency":"Euro"}`: "ISO 4217",
		`{"kind":"costs","tz":"Berlin"}`:     "time zone",
		`{"kind":"costs","filter":"x"}`:      "utm_source:google",
		`{"kind":"costs","dates":"mdy"}`:     "day-first",
		`{"kind":"costs","source":"a\nb"}`:   "control characters",
		`{"kind":"conversions","tz":"UTC"}`:  "want costs",

		`{"kind":"costs","columns":{"advert":"Ad"}}`:      `\"advert\" is unknown`,
		`{"kind":"conversions","statuses":{"ok":"good"}}`: "lead, sale, rejected or ignore",
		`{"kind":"conversions","columns":{"payout":" "}}`: "the name of a column for payout",
	} {
		if got := a.do(call{method: "PUT", path: "/v1/mappings/shop", body: body}); got.status != 400 || !strings.Contains(got.body, want) {
			t.Errorf("%s: got %d %s, want 400 with %q", body, got.status, got.body, want)
		}
	}
	a.do(call{method: "GET", path: "/v1/mappings/shop"}).want(t, 404, "not-found")
}

func TestParametersOverrideSavedMapping(t *testing.T) {
	a := newTestServer(t)
	saved := `{"kind":"costs","columns":{"cost":"Netto","sub1":"Ad"},"skip_columns":["Brutto","Tax"],"currency":"eur","tz":"Europe/Berlin","source":"ads"}`
	a.do(call{method: "PUT", path: "/v1/mappings/old", body: saved}).want(t, 201, "")
	post := func(path string) result {
		return a.do(call{method: "POST", path: path, body: "id,result\n1,booked\n", header: csvFile})
	}
	post("/v1/import/costs?mapping=old&save_mapping=new&dry_run=true").want(t, 200, "")
	a.do(call{method: "GET", path: "/v1/mappings/new"}).want(t, 404, "not-found")

	post("/v1/import/costs?mapping=old&save_mapping=new&column=spend=Brutto&currency=CHF").want(t, 200, "")
	var got salesapi.Mapping
	a.do(call{method: "GET", path: "/v1/mappings/new"}).want(t, 200, "").json(t, &got)
	want := salesapi.Mapping{Kind: "costs", Zone: "Europe/Berlin", Source: "ads", TableMapping: salesapi.TableMapping{
		Columns: map[string]string{"spend": "Brutto", "sub1": "Ad"}, SkipColumns: []string{"Tax"}, Currency: "CHF",
	}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("saved mapping (-want +got):\n%s", diff)
	}

	if p := post("/v1/import/conversions?mapping=old").want(t, 400, "bad-parameter"); !strings.Contains(p.body, "is for files of costs") {
		t.Errorf("a mapping of the wrong kind: %s", p.body)
	}
	if p := post("/v1/import/costs?mapping=odl").want(t, 400, "bad-parameter"); !strings.Contains(p.body, "new, old") {
		t.Errorf("an unknown mapping: %s", p.body)
	}
}
