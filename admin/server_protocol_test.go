package admin_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Every well-formed request, even OPTIONS *, gets a response from this package.
func TestOptionsOfTheWholeServer(t *testing.T) {
	a := newTestServer(t)
	conn := a.dial()
	fmt.Fprint(conn, "OPTIONS * HTTP/1.1\r\nHost: x\r\n\r\n")
	res, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	result{res.StatusCode, res.Header, string(body)}.want(t, 404, "no-such-path")
	if got := res.Header.Get("Content-Type"); got != "application/problem+json" {
		t.Errorf("Content-Type is %q", got)
	}
}

// Metrics are served in the documented format regardless of the Accept header.
func TestMetricsAreOfOneType(t *testing.T) {
	a := newTestServer(t, func(o *options) {
		o.Metrics = promhttp.HandlerFor(prometheus.NewRegistry(), promhttp.HandlerOpts{})
	})
	got := a.do(call{method: "GET", path: "/metrics", header: map[string]string{"Accept": "application/openmetrics-text"}}).want(t, 200, "")
	mediaType, _, _ := strings.Cut(got.header.Get("Content-Type"), ";")
	for promised := range a.spec.Paths.Value("/metrics").Get.Responses.Status(200).Value.Content {
		if promised != mediaType {
			t.Errorf("got %s, and the specification promises %s", mediaType, promised)
		}
	}
}

// A deadlineWriter records the last read and write deadlines.
type deadlineWriter struct {
	*httptest.ResponseRecorder
	read, write time.Time
}

func (w *deadlineWriter) SetReadDeadline(at time.Time) error {
	w.read = at
	return nil
}

func (w *deadlineWriter) SetWriteDeadline(at time.Time) error {
	w.write = at
	return nil
}

// A reused connection has an expired write deadline, which must not prevent 100 Continue.
func TestWriteDeadlineIsResetForContinue(t *testing.T) {
	a := newTestServer(t)
	w := &deadlineWriter{ResponseRecorder: httptest.NewRecorder()}
	var patience time.Duration
	req := httptest.NewRequest("POST", "/v1/import?format=ndjson", readFunc(func([]byte) (int, error) {
		patience = time.Until(w.write)
		return 0, io.EOF
	}))
	req.Header.Set("Authorization", "Bearer "+rootToken)
	a.server.ServeHTTP(w, req)
	if patience <= 0 {
		t.Errorf("there are %s to ask for it", patience)
	}
}

// A readFunc implements [io.Reader] with a function.
type readFunc func([]byte) (int, error)

func (f readFunc) Read(b []byte) (int, error) { return f(b) }

// A stalled upload blocks other imports, so it must time out quickly.
func TestUploadIdleTimeout(t *testing.T) {
	a := newTestServer(t)
	for _, path := range []string{"/v1/import?format=ndjson", "/v1/restore"} {
		w := &deadlineWriter{ResponseRecorder: httptest.NewRecorder()}
		var patience time.Duration
		req := httptest.NewRequest("POST", path, readFunc(func([]byte) (int, error) {
			patience = time.Until(w.read)
			return 0, io.EOF
		}))
		req.Header.Set("Authorization", "Bearer "+rootToken)
		a.server.ServeHTTP(w, req)
		if patience <= 0 || patience > 20*time.Second {
			t.Errorf("%s: a piece of the body may take %s", path, patience)
		}
	}
}

func sendPiece(conn net.Conn, piece string, chunked bool) error {
	if chunked {
		piece = fmt.Sprintf("%x\r\n%s\r\n", len(piece), piece)
	}
	_, err := io.WriteString(conn, piece)
	return err
}
