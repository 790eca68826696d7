package admin

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"turnout/api"
)

// responseWriteTimeout is the time that a client has to read each chunk of a response.
const responseWriteTimeout = time.Minute

// A response wraps an [http.ResponseWriter] and records whether the header has been sent.
type response struct {
	http.ResponseWriter
	status int    // 0 until the header is sent
	index  uint64 // value of the Turnout-Index header

	beforeSuccess func() // if not nil, called before a 2xx header is sent
}

// Unwrap gives [http.ResponseController] access to the underlying writer.
func (w *response) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *response) WriteHeader(status int) {
	if w.status == 0 {
		w.status = status
		if status < 300 && w.beforeSuccess != nil {
			w.beforeSuccess()
		}
	}
	w.extendWriteDeadline()
	w.ResponseWriter.WriteHeader(status)
}

// Write sends b in chunks of 64 KiB and extends the write deadline before each chunk, so that a
// slow client succeeds but a stalled client times out.
func (w *response) Write(b []byte) (n int, err error) {
	const piece = 64 << 10
	if w.status == 0 {
		w.status = http.StatusOK
	}
	for len(b) > 0 && err == nil {
		w.extendWriteDeadline()
		var sent int
		sent, err = w.ResponseWriter.Write(b[:min(len(b), piece)])
		n, b = n+sent, b[sent:]
	}
	return n, err
}

func (w *response) extendWriteDeadline() {
	// A writer that does not support deadlines is not a network connection and cannot stall.
	_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now().Add(responseWriteTimeout))
}

// raiseIndex raises the Turnout-Index header to at least index.
func (w *response) raiseIndex(index uint64) {
	w.index = max(w.index, index)
	w.Header().Set("Turnout-Index", strconv.FormatUint(w.index, 10))
}

// setRevision sets the ETag header, which clients can send back in If-Match.
func (w *response) setRevision(revision uint64) {
	w.Header().Set("ETag", `"`+strconv.FormatUint(revision, 10)+`"`)
}

// warn sets the headers that mark the response as incomplete, if there are any warnings.
func (w *response) warn(missingNodes, warnings []string) {
	if len(missingNodes) > 0 {
		w.Header().Set(missingHeader, strings.Join(missingNodes, ", "))
	}
	for _, warning := range warnings {
		w.Header().Add(api.WarningHeader, warning)
	}
}

// json responds with v encoded as JSON. It always returns nil, for use in return statements.
func (w *response) json(status int, v any) error {
	w.encode(status, "application/json", v)
	return nil
}

// encode responds with v encoded as JSON, using the given content type.
func (w *response) encode(status int, contentType string, v any) {
	b := api.Encode(v)
	h := w.Header()
	h.Set("Content-Type", contentType)
	h.Set("Content-Length", strconv.Itoa(len(b)))
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	w.Write(b) // fails only if the client has disconnected
}

// empty responds without a body.
func (w *response) empty(status int) error {
	w.WriteHeader(status)
	return nil
}

// noContent responds with 204 to a write that was applied at the given Raft index.
func (w *response) noContent(index uint64) error {
	w.raiseIndex(index)
	return w.empty(http.StatusNoContent)
}

// upserted responds with v. The status is 201 if the resource was created and 200 if it was
// replaced.
func (w *response) upserted(created bool, v any) error {
	if created {
		return w.json(http.StatusCreated, v)
	}
	return w.json(http.StatusOK, v)
}

// stream sets the headers for a response of unknown length and returns a writer for its body.
func (w *response) stream(contentType string) *stream {
	h := w.Header()
	h.Set("Content-Type", contentType)
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	return &stream{w: w}
}

// A stream writes a response body incrementally. The header is not sent before the first Write or
// open, so until then the handler can still return an error.
type stream struct {
	w     *response
	flush bool         // flush after every write
	check func() error // if not nil, called before every write; an error ends the stream
}

func (t *stream) Write(b []byte) (int, error) {
	if t.check != nil {
		if err := t.check(); err != nil {
			return 0, err
		}
	}
	n, err := t.w.Write(b)
	if err == nil && t.flush {
		err = http.NewResponseController(t.w).Flush()
	}
	return n, err
}

// open sends the header immediately, so that the client knows the request was accepted.
func (t *stream) open() error {
	t.w.WriteHeader(http.StatusOK)
	return http.NewResponseController(t.w).Flush()
}

// file responds with the contents of f as an attachment.
func (w *response) file(f *spool, name, contentType string) error {
	size, err := f.rewind()
	if err != nil {
		return err
	}
	w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	_, err = io.Copy(w.attachment(name, contentType), f)
	return err
}

// attachment sets the headers for a file download and returns a writer for its body.
func (w *response) attachment(name, contentType string) io.Writer {
	w.Header().Set("Content-Disposition", `attachment; filename="`+name+`"`)
	return w.stream(contentType)
}

// versioned responds with v and its ETag, or with 304 if the client already has this revision.
func (w *response) versioned(r *request, revision uint64, v any) error {
	w.setRevision(revision)
	same, err := notModified(r, revision)
	if err != nil {
		return err
	}
	if same {
		return w.empty(http.StatusNotModified)
	}
	return w.json(http.StatusOK, v)
}
