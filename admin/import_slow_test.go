//go:build slow

package admin_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"turnout/admin/links/importer"
	"turnout/internal/testwait"
	"turnout/raftstore"
)

// A truncated body is an error. Batches that were complete by then are applied and counted.
func TestImportThatIsCutOff(t *testing.T) {
	t.Parallel()
	for query, want := range map[string]int{"strict=false": importer.MaxBatchLinks, "strict=true": 0, "mode=replace": 0} {
		t.Run(query, func(t *testing.T) {
			a := newTestServer(t)
			var body strings.Builder
			for i := range importer.MaxBatchLinks + 1 {
				fmt.Fprintf(&body, `{"slug":"s%d","target":"https://e.com/"}`+"\n", i)
			}
			conn := a.dial()
			fmt.Fprintf(conn, "POST /v1/import?format=ndjson&%s HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nContent-Length: %d\r\n\r\n%s",
				query, rootToken, body.Len()+1, body.String())
			if err := conn.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
				t.Fatal(err)
			}
			got := readResponse(t, conn)
			a.checkSpec(call{method: "POST", path: "/v1/import"}, got)
			n, _ := got.want(t, 400, "incomplete-body").counts(t)
			if n[0] != want || len(a.store.links) != want || a.store.replacing != nil {
				t.Errorf("counted %v, stored %d, want %d", n, len(a.store.links), want)
			}
		})
	}
}

func TestOneImportAtATime(t *testing.T) {
	t.Parallel()
	var looks atomic.Int64 // at the clock: a call's first, and one before an import takes its place
	a := newTestServer(t, func(o *options) {
		o.Now = func() time.Time { looks.Add(1); return testTime }
	})
	r, w := io.Pipe()
	req := a.request(t.Context(), call{method: "POST", path: "/v1/import", header: ndjson})
	req, err := http.NewRequestWithContext(t.Context(), "POST", req.URL.String(), r)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+rootToken)
	req.Header.Set("Content-Type", "application/x-ndjson")
	done := make(chan int, 1)
	go func() {
		res, err := a.client.Do(req)
		if err != nil {
			done <- 0
			return
		}
		res.Body.Close()
		done <- res.StatusCode
	}()
	// A batch is stored when it is full, so the first import has begun by then.
	for i := range importer.MaxBatchLinks {
		if _, err := fmt.Fprintf(w, `{"slug":"s%d","target":"https://e.com/"}`+"\n", i); err != nil {
			t.Fatal(err)
		}
	}
	testwait.True(t, "the first import has written a batch", func() bool { return a.store.AppliedIndex() >= 100+importer.MaxBatchLinks })
	busy := a.do(call{method: "POST", path: "/v1/import", body: fileLine, header: ndjson}).want(t, 409, "busy")
	if busy.header.Get("Retry-After") == "" {
		t.Error("there is no Retry-After")
	}
	a.server.ImportWait.Store(int64(time.Minute)) // On a busy machine, the first import takes seconds to end.
	before, next := looks.Load(), make(chan int, 1)
	go func() {
		got, err := a.send("/v1/import?format=ndjson", strings.NewReader(fileLine))
		if err != nil {
			got.status = 0
		}
		next <- got.status
	}()
	testwait.True(t, "the next import is waiting", func() bool { return looks.Load() >= before+2 })
	w.Close()
	for which, got := range map[string]chan int{"first": done, "one that came shortly before its end": next} {
		if status := <-got; status != 200 {
			t.Errorf("the %s got %d", which, status)
		}
	}
}

func TestWhatIsExportedIsImported(t *testing.T) {
	for format, contentType := range map[string]string{"ndjson": "application/x-ndjson", "csv": "text/csv; charset=utf-8"} {
		t.Run(format, func(t *testing.T) {
			from, to := newTestServer(t), newTestServer(t)
			for i := range 50 {
				from.put(fmt.Sprintf("/v1/links/go/%d?domain=x.com", i), fmt.Sprintf(`{"target":"https://e.com/?a=1&n=%d","tags":["a;b","c"],"note":"=x\n,\"","status":301,"max_age":%d}`, i, i)).want(t, 201, "")
			}
			from.put("/v1/links/other", jsonLink)
			file := from.get("/v1/export?format="+format+"&domain=x.com&prefix=go/").want(t, 200, "")
			if got := file.header.Get("Content-Type"); got != contentType {
				t.Errorf("Content-Type is %q", got)
			}
			got := to.do(call{method: "POST", path: "/v1/import?strict=true&format=" + format, body: file.body, header: map[string]string{"Content-Type": contentType}}).want(t, 200, "")
			if n, _ := got.counts(t); n != (counts{50, 0, 0, 0}) {
				t.Errorf("got %s", got.body)
			}
			for k, l := range to.store.links {
				if !l.Same(from.store.links[k]) {
					t.Fatalf("%v is %+v, was %+v", k, l, from.store.links[k])
				}
			}
		})
	}
}

// A replacement of unknown size fails when memory runs out, and changes nothing.
func TestReplacementOfUnknownSize(t *testing.T) {
	asked := 0
	a := newTestServer(t, func(o *options) {
		o.SpareMemory = func() int64 { asked++; return max(0, 1<<20*int64(4-asked)) }
	})
	a.post("/v1/import?format=ndjson", `{"slug":"old","target":"https://e.com/"}`+"\n").want(t, 200, "")
	asked = 0
	lines := strings.Repeat(`{"slug":"a","target":"https://e.com/"}`+"\n", 1<<16)
	r, err := a.send("/v1/import?format=ndjson&mode=replace&domain=*", strings.NewReader(lines))
	if err != nil {
		t.Fatal(err)
	}
	r.want(t, 507, "no-space")
	if !strings.Contains(r.body, "nothing was changed") {
		t.Errorf("%s does not say what became of the links", r.body)
	}
	a.get("/v1/links/old").want(t, 200, "")
}

// A replacement that exceeds the available memory is refused up front, with the amount it needs.
func TestReplacementBeyondMemory(t *testing.T) {
	a := newTestServer(t, func(o *options) { o.SpareMemory = func() int64 { return 1 << 20 } })
	lines := strings.Repeat(`{"slug":"a","target":"https://e.com/"}`+"\n", 1<<16)
	const query = "/v1/import?format=ndjson&mode=replace&domain=*"
	if got := a.post(query, lines).want(t, 507, "no-space"); !strings.Contains(got.body, "needs about 3 MiB of memory") || !strings.Contains(got.body, "leaves 1 MiB") {
		t.Errorf("%s does not say what it needs", got.body)
	}
	a.post(query, lines[:39]).want(t, 200, "")
}

// If the body is truncated after a write with an unknown outcome, the response reports the unknown
// outcome instead of claiming that nothing changed.
func TestTruncatedImportAfterUnknownOutcome(t *testing.T) {
	a := newTestServer(t)
	a.store.writeErr = raftstore.ErrOutcomeUnknown
	body := strings.Repeat(fileLine+"\n", importer.MaxBatchLinks+1)
	conn := a.dial()
	fmt.Fprintf(conn, "POST /v1/import?format=ndjson HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nContent-Length: %d\r\n\r\n%s", rootToken, len(body)+1, body)
	if err := conn.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	readResponse(t, conn).want(t, 503, "outcome-unknown")
}
