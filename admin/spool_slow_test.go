//go:build slow

package admin_test

import (
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"turnout/admin/links/importer"
	"turnout/admin/route"
)

// An import stops before it uses the reserved disk space, and reports what it has written.
func TestImportStopsBeforeTheDiskIsFull(t *testing.T) {
	a := newTestServer(t)
	looks := 0
	limitSpools(a.server, 64<<20, func() uint64 {
		looks++
		if looks > 1 {
			return route.ReservedSpace
		}
		return 1 << 40
	})
	var file strings.Builder
	for i := range importer.MaxBatchLinks + 1 {
		fmt.Fprintf(&file, "{\"slug\":\"%d\",\"target\":\"https://e.com/\"}\n", i)
	}
	got := a.do(call{method: "POST", path: "/v1/import", body: file.String(), header: ndjson}).want(t, 507, "no-space")
	if !strings.Contains(got.body, fmt.Sprintf(`"created":%d`, importer.MaxBatchLinks)) || !strings.Contains(got.body, "the changes counted here were made") {
		t.Errorf("got %s", got.body)
	}
}

// In every format, a truncated body and a full disk are reported as such, not as a bad file.
func TestCutOffInEveryFormat(t *testing.T) {
	t.Parallel()
	a := newTestServer(t)
	for format, begin := range map[string]string{
		"ndjson": line("a"), "csv": "slug,target\na,https://e.com/\n", "nginx-map": exampleMap[:60], "workers-kv": kvFile[:len(kvFile)-1],
		"haproxy-map": "/a https://e.com/\n", "cloudflare-bulk": "e.com/a,https://e.com/\n",
	} {
		conn := a.dial()
		fmt.Fprintf(conn, "POST /v1/import?mode=replace&format=%s HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nContent-Length: 1000\r\n\r\n%s", format, rootToken, begin)
		if err := conn.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		got := readResponse(t, conn)
		if got.status != 400 || got.problem() != "incomplete-body" || !strings.Contains(got.body, "nothing was changed") {
			t.Errorf("%s: got %s", format, got.body)
		}
		looks := 0
		limitSpools(a.server, 64<<20, func() uint64 {
			looks++
			if looks > 1 {
				return 0
			}
			return 1 << 40
		})
		got, err := a.send("/v1/import?strict=true&format="+format, io.MultiReader(strings.NewReader(begin), &endless{10 << 20}))
		if err != nil || got.status != 507 {
			t.Errorf("%s: got %s, %v", format, got.body, err)
		}
	}
	if len(a.store.links) > 0 {
		t.Errorf("there are links: %s", a.keys())
	}
}

// Running out of space during an upload is detected even if the body's length is unknown.
func TestSpoolsSeeSpaceRunOut(t *testing.T) {
	a := newTestServer(t)
	looks := 0
	limitSpools(a.server, 64<<20, func() uint64 {
		looks++
		if looks > 1 {
			return route.ReservedSpace
		}
		return 1 << 40
	})
	for _, path := range []string{"/v1/import?strict=true&format=csv", "/v1/restore"} {
		looks = 0
		got, err := a.send(path, &endless{10 << 20})
		if err != nil || got.status != 507 || looks != 2 {
			t.Errorf("%s: got %d %s, %v after %d looks", path, got.status, got.body, err, looks)
		}
	}
	looks = -9
	if got, err := a.send("/v1/restore", &endless{18 << 20}); err != nil || got.status != 400 || looks != -6 {
		t.Errorf("got %d, %v after %d looks", got.status, err, looks+9)
	}
	// The size limit also applies to a body of unknown length.
	limitSpools(a.server, 1000, func() uint64 { return 1 << 40 })
	if got, err := a.send("/v1/restore", &endless{2000}); err != nil || got.status != 413 {
		t.Errorf("got %d %s, %v", got.status, got.body, err)
	}
}

// Imports leave the reserved disk space free. Exports and backups work without any disk space.
func TestSpoolsLeaveSpace(t *testing.T) {
	a := newTestServer(t)
	a.importLines("a", "b")
	var free atomic.Uint64
	free.Store(1 << 40)
	limitSpools(a.server, 1000, free.Load)
	calls := []call{
		{method: "POST", path: "/v1/import", body: fileLine, header: ndjson},
		{method: "POST", path: "/v1/import?mode=replace", body: fileLine, header: ndjson},
		{method: "POST", path: "/v1/import?strict=true", body: fileLine, header: ndjson},
		{method: "POST", path: "/v1/restore", body: "[]", header: octets},
	}
	files := []call{{method: "GET", path: "/v1/export"}, {method: "GET", path: "/v1/export?format=csv"}, {method: "GET", path: "/v1/backup"}}
	var want []result
	for _, c := range files {
		want = append(want, a.do(c).want(t, 200, ""))
	}
	free.Store(route.ReservedSpace)
	for _, c := range calls {
		if got := a.do(c).want(t, 507, "no-space"); !strings.Contains(got.body, "128 MiB are kept") {
			t.Errorf("got %s", got.body)
		}
	}
	for i, c := range files {
		got := a.do(c).want(t, 200, "")
		if got.body != want[i].body || got.header.Get("Content-Disposition") != want[i].header.Get("Content-Disposition") {
			t.Errorf("%s without space: got %v %s, want %v %s", c.path, got.header, got.body, want[i].header, want[i].body)
		}
	}
	free.Store(route.ReservedSpace + 1<<20)
	a.do(calls[2]).want(t, 200, "")
	for _, c := range calls[2:] {
		c.body = strings.Repeat("\n", 1001)
		a.do(c).want(t, 413, "too-large")
	}
	// A body is rejected based on its Content-Length alone.
	conn := a.dial()
	fmt.Fprintf(conn, "POST /v1/restore HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nContent-Length: 1048576\r\n\r\n", rootToken)
	readResponse(t, conn).want(t, 413, "too-large")
	if len(a.store.links) != 2 {
		t.Errorf("there are %d links", len(a.store.links))
	}
}
