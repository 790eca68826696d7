package admin_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"turnout/raftstore"
	"turnout/raftstore/link"
)

func TestSettings(t *testing.T) {
	a := newTestServer(t)
	fresh := a.get("/v1/settings").want(t, 200, "")
	if fresh.header.Get("ETag") != `"0"` {
		t.Errorf("ETag is %s", fresh.header.Get("ETag"))
	}
	first := map[string]string{"If-Match": `"0"`}
	got := a.do(call{method: "PUT", path: "/v1/settings", body: `{"allowed_schemes":["myapp"],"default_target":"https://e.com/"}`, header: first}).want(t, 200, "")
	a.do(call{method: "PUT", path: "/v1/settings", body: `{}`, header: first}).want(t, 412, "precondition-failed")
	if read := a.get("/v1/settings"); read.body != got.body || !strings.Contains(read.body, `["http","https","myapp"]`) {
		t.Errorf("wrote %s, read %s", got.body, read.body)
	}
	a.do(call{method: "GET", path: "/v1/settings", header: map[string]string{"If-None-Match": got.header.Get("ETag")}}).want(t, 304, "")
	a.put("/v1/links/app", `{"target":"myapp://open"}`).want(t, 201, "")
	for _, body := range []string{`{"default_status":200}`, `{"allowed_schemes":["javascript"]}`, `{"fraud":{"colour":1}}`, `{"fraud":{"suspect":0}}`, `{"fraud":{"block":["x"]}}`, `{"default_target":"x"}`, `{"allowed_target_hosts":"x"}`} {
		a.put("/v1/settings", body).want(t, 400, "invalid")
	}
	var p struct{ Field, Value string }
	a.put("/v1/settings", `{"conversions":{"window_days":0,"default_currency":"EUR"}}`).want(t, 400, "invalid").json(t, &p)
	if p.Field != "conversions.window_days" || p.Value != "0" {
		t.Errorf("the problem names %+v", p)
	}
}

// If-Match: "0" also detects a concurrent first write of the settings.
func TestFirstSettingsRace(t *testing.T) {
	a := newTestServer(t)
	a.store.beforePut = func() {
		a.store.mu.Lock()
		defer a.store.mu.Unlock()
		a.store.index++
		a.store.settingsRevision = a.store.index // simulate another client's write
	}
	c := call{method: "PUT", path: "/v1/settings", body: `{}`, header: map[string]string{"If-Match": `"0"`}}
	a.do(c).want(t, 412, "precondition-failed")
}

// A PUT lists the settings that it reset, in case the client meant PATCH.
func TestPutNamesDroppedSettings(t *testing.T) {
	a := newTestServer(t)
	dropped := func(path, body, want string) {
		t.Helper()
		if got := a.put(path, body).header.Get("Turnout-Dropped"); got != want {
			t.Errorf("PUT %s %s dropped %q, want %q", path, body, got, want)
		}
	}
	dropped("/v1/domains/go.example.com", `{"default_target":"https://old.example/","case":"exact","prefetch":"serve"}`, "")
	dropped("/v1/domains/go.example.com", `{"default_status":301,"prefetch":null}`, "case, default_target")
	dropped("/v1/domains/go.example.com", `{"default_status":301}`, "")
	dropped("/v1/settings", `{"default_status":301,"default_target":"https://old.example/"}`, "")
	dropped("/v1/settings", `{"default_status":301}`, "default_target")
	if log := a.log.String(); !strings.Contains(log, "https://old.example/") {
		t.Errorf("the old target is not in the log:\n%s", log)
	}
}

func TestDomains(t *testing.T) {
	a := newTestServer(t)
	a.put("/v1/domains/Go.Example.COM", `{"case":"exact"}`).want(t, 201, "")
	got := a.put("/v1/domains/go.example.com", `{"default_target":"https://e.com/"}`).want(t, 200, "")
	if read := a.get("/v1/domains/go.example.com"); read.body != got.body || read.header.Get("ETag") != got.header.Get("ETag") {
		t.Errorf("wrote %s, read %s", got.body, read.body)
	}
	a.put("/v1/domains/*.example.com", `{}`).want(t, 201, "")
	a.put("/v1/domains/*", `{}`).want(t, 201, "")
	a.put("/v1/domains/a..b", `{}`).want(t, 400, "bad-parameter")
	a.put("/v1/domains/a%2Fb", `{}`).want(t, 400, "bad-parameter")
	a.get("/v1/domains/other.example.com").want(t, 404, "not-found")
	a.do(call{method: "DELETE", path: "/v1/domains/other.example.com"}).want(t, 404, "not-found")
	var list struct{ Domains []struct{ Host string } }
	a.get("/v1/domains").want(t, 200, "").json(t, &list)
	if len(list.Domains) != 3 {
		t.Errorf("got %v", list)
	}
}

// A contendedStore performs a competing write before each write, a given number of times.
type contendedStore struct {
	wholeStore
	conflicts int
}

func (c *contendedStore) Put(ctx context.Context, l *link.Link, p raftstore.Precondition) (raftstore.PutResult, error) {
	c.conflicts--
	if c.conflicts >= 0 {
		if _, err := c.wholeStore.Put(ctx, l, raftstore.Precondition{}); err != nil {
			return raftstore.PutResult{}, err
		}
	}
	return c.wholeStore.Put(ctx, l, p)
}

func (c *contendedStore) PutSettings(ctx context.Context, v link.Settings, p raftstore.Precondition) (uint64, error) {
	c.conflicts--
	if c.conflicts >= 0 {
		if _, err := c.wholeStore.PutSettings(ctx, v, raftstore.Precondition{}); err != nil {
			return 0, err
		}
	}
	return c.wholeStore.PutSettings(ctx, v, p)
}

// A PATCH without a precondition never fails with precondition-failed.
func TestPatchRetriesOnConflict(t *testing.T) {
	c := &contendedStore{}
	a := newTestServer(t, func(o *options) {
		c.wholeStore = o.Store
		o.Store = c
	})
	a.addLink("x", "https://e.com/")
	for path, body := range map[string]string{"/v1/links/x": `{"note":"mine"}`, "/v1/settings": `{"default_status":301}`} {
		c.conflicts = 100
		a.do(call{method: "PATCH", path: path, body: body}).want(t, 200, "")
		if c.conflicts >= 0 {
			t.Errorf("%s: nobody else was there", path)
		}
	}
}

// A patch keeps the fields that it does not mention, including those set by an import.
func TestPatchDomain(t *testing.T) {
	a := newTestServer(t)
	patch := func(body string, header map[string]string) result {
		t.Helper()
		return a.do(call{method: "PATCH", path: "/v1/domains/X.com", body: body, header: header})
	}
	a.importFile("format=workers-kv&domain=x.com&slug_from=last_segment", kvFile).want(t, 200, "")
	got := patch(`{"default_target":"https://e.com/","default_status":301}`, nil).want(t, 200, "")
	if a.settingsSummary() != "- fold path/x.com https://e.com/ 301 exact last_segment" {
		t.Errorf("got %s", a.settingsSummary())
	}
	if read := a.get("/v1/domains/x.com"); read.body != got.body || read.header.Get("ETag") != got.header.Get("ETag") {
		t.Errorf("got %s %v, reads %s %v", got.body, got.header, read.body, read.header)
	}
	tag := map[string]string{"If-Match": got.header.Get("ETag")}
	patch(`{"default_target":null,"case":null}`, tag).want(t, 200, "")
	if a.settingsSummary() != "- fold path/x.com - 301 - last_segment" {
		t.Errorf("got %s", a.settingsSummary())
	}
	patch(`{"case":"exact"}`, tag).want(t, 412, "precondition-failed")
	patch(`{"case":"exact"}`, map[string]string{"If-None-Match": "*"}).want(t, 412, "precondition-failed")
	for _, body := range []string{`{"case":"both"}`, `{"colour":"red"}`, `{"default_target":"/relative"}`} {
		patch(body, nil).want(t, 400, "invalid")
	}
	patch(`[]`, nil).want(t, 400, "malformed-json")
	if a.settingsSummary() != "- fold path/x.com - 301 - last_segment" {
		t.Errorf("after refusals: %s", a.settingsSummary())
	}
	y := call{method: "PATCH", path: "/v1/domains/y.com", body: `{"case":"exact"}`, header: map[string]string{"If-Match": "*"}}
	a.do(y).want(t, 412, "precondition-failed")
	y.header = nil
	a.do(y).want(t, 201, "")
	a.do(y).want(t, 200, "")
}

func TestPatchSettings(t *testing.T) {
	a := newTestServer(t)
	patch := func(body string) result {
		t.Helper()
		return a.do(call{method: "PATCH", path: "/v1/settings", body: body})
	}
	patch(`{"case":"exact"}`).want(t, 200, "")
	patch(`{"default_target":"https://e.com/","allowed_schemes":["myapp"]}`).want(t, 200, "")
	if s := a.store.settings; a.settingsSummary() != "https://e.com/ exact path/" || len(s.AllowedSchemes) != 3 {
		t.Errorf("got %s, %+v", a.settingsSummary(), s)
	}
	patch(`{"default_target":null,"case":null}`).want(t, 200, "")
	if s := a.store.settings; a.settingsSummary() != "- fold path/" || len(s.AllowedSchemes) != 3 {
		t.Errorf("got %s, %+v", a.settingsSummary(), s)
	}
	patch(`{"default_status":200}`).want(t, 400, "invalid")
	patch(`{"hosts":[]}`).want(t, 400, "invalid")
}

// A concurrent change between the read and the write of a patch is kept.
func TestPatchSettingsKeepsConcurrentChange(t *testing.T) {
	a := newTestServer(t)
	a.store.beforePut = func() {
		a.store.beforePut = nil
		v := link.DefaultSettings()
		v.Prefetch = link.PrefetchServe
		if _, err := a.store.PutSettings(context.Background(), v, raftstore.Precondition{}); err != nil {
			t.Error(err)
		}
	}
	a.do(call{method: "PATCH", path: "/v1/settings", body: `{"case":"exact"}`}).want(t, 200, "")
	if s := a.store.settings; s.Case != link.CaseExact || s.Prefetch != link.PrefetchServe {
		t.Errorf("settings are %+v", s)
	}
}

// A patch can add and remove individual files, and a JSON file can be given without quoting.
func TestFilesOfADomainArePatched(t *testing.T) {
	a := newTestServer(t)
	patch := func(body string) string {
		t.Helper()
		got := a.do(call{method: "PATCH", path: "/v1/domains/go.example.com", body: body})
		if got.status != 200 && got.status != 201 {
			t.Fatalf("%s: %d %s", body, got.status, got.body)
		}
		var d link.DomainSettings
		got.json(t, &d)
		return fmt.Sprint(d.Files)
	}
	patch(`{"files":{"robots.txt":"x",".well-known/a":{"b":[1]}}}`)
	if got, want := patch(`{"files":{"robots.txt":null,".well-known/c":[2]}}`), `map[.well-known/a:{"b":[1]} .well-known/c:[2]]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := patch(`{"files":null}`); got != "map[]" {
		t.Errorf("got %s", got)
	}
}
