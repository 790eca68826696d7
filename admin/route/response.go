package route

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

// A Response wraps an [http.ResponseWriter] and records whether the header has been sent.
type Response struct {
	http.ResponseWriter
	Status int    // 0 until the header is sent
	index  uint64 // value of the Turnout-Index header

	beforeSuccess func() // if not nil, called before a 2xx header is sent
}

// Unwrap gives [http.ResponseController] access to the underlying writer.
func (w *Response) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// WriteHeader sends the header, and records the first status in w.Status.
func (w *Response) WriteHeader(status int) {
	if w.Status == 0 {
		w.Status = status
		if status < 300 && w.beforeSuccess != nil {
			w.beforeSuccess()
		}
	}
	w.extendWriteDeadline()
	w.ResponseWriter.WriteHeader(status)
}

// Write sends b in chunks of 64 KiB and extends the write deadline before each chunk, so that a
// slow client succeeds but a stalled client times out.
func (w *Response) Write(b []byte) (n int, err error) {
	const piece = 64 << 10
	if w.Status == 0 {
		w.Status = http.StatusOK
	}
	for len(b) > 0 && err == nil {
		w.extendWriteDeadline()
		var sent int
		sent, err = w.ResponseWriter.Write(b[:min(len(b), piece)])
		n, b = n+sent, b[sent:]
	}
	return n, err
}

func (w *Response) extendWriteDeadline() {
	// A writer that does not support deadlines is not a network connection and cannot stall.
	_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now().Add(responseWriteTimeout))
}

// RaiseIndex raises the Turnout-Index header to at least index.
func (w *Response) RaiseIndex(index uint64) {
	w.index = max(w.index, index)
	w.Header().Set("Turnout-Index", strconv.FormatUint(w.index, 10))
}

// SetRevision sets the ETag header, which clients can send back in If-Match.
func (w *Response) SetRevision(revision uint64) {
	w.Header().Set("ETag", `"`+strconv.FormatUint(revision, 10)+`"`)
}

// Warn sets the headers that mark the response as incomplete, if there are any warnings.
func (w *Response) Warn(missingNodes, warnings []string) {
	if len(missingNodes) > 0 {
		w.Header().Set(MissingHeader, strings.Join(missingNodes, ", "))
	}
	for _, warning := range warnings {
		w.Header().Add(api.WarningHeader, warning)
	}
}

// JSON responds with v encoded as JSON. It always returns nil, for use in return statements.
func (w *Response) JSON(status int, v any) error {
	w.encode(status, "application/json", v)
	return nil
}

// encode responds with v encoded as JSON, using the given content type.
func (w *Response) encode(status int, contentType string, v any) {
	b := api.Encode(v)
	h := w.Header()
	h.Set("Content-Type", contentType)
	h.Set("Content-Length", strconv.Itoa(len(b)))
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	w.Write(b) // fails only if the client has disconnected
}

// Empty responds without a body.
func (w *Response) Empty(status int) error {
	w.WriteHeader(status)
	return nil
}

// NoContent responds with 204 to a write that was applied at the given Raft index.
func (w *Response) NoContent(index uint64) error {
	w.RaiseIndex(index)
	return w.Empty(http.StatusNoContent)
}

// Upserted responds with v. The status is 201 if the resource was created and 200 if it was
// replaced.
func (w *Response) Upserted(created bool, v any) error {
	if created {
		return w.JSON(http.StatusCreated, v)
	}
	return w.JSON(http.StatusOK, v)
}

// Stream sets the headers for a response of unknown length and returns a writer for its body.
func (w *Response) Stream(contentType string) *Stream {
	h := w.Header()
	h.Set("Content-Type", contentType)
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	return &Stream{w: w}
}

// A Stream writes a response body incrementally. The header is not sent before the first Write or
// Open, so until then the handler can still return an error.
type Stream struct {
	w     *Response
	Flush bool         // flush after every write
	Check func() error // if not nil, called before every write; an error ends the stream
}

// Write sends b, and before it the header if that has not been sent.
func (t *Stream) Write(b []byte) (int, error) {
	if t.Check != nil {
		if err := t.Check(); err != nil {
			return 0, err
		}
	}
	n, err := t.w.Write(b)
	if err == nil && t.Flush {
		err = http.NewResponseController(t.w).Flush()
	}
	return n, err
}

// Open sends the header immediately, so that the client knows the request was accepted.
func (t *Stream) Open() error {
	t.w.WriteHeader(http.StatusOK)
	return http.NewResponseController(t.w).Flush()
}

// File responds with the contents of f as an attachment.
func (w *Response) File(f *Spool, name, contentType string) error {
	size, err := f.Rewind()
	if err != nil {
		return err
	}
	w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	_, err = io.Copy(w.Attachment(name, contentType), f)
	return err
}

// Attachment sets the headers for a file download and returns a writer for its body.
func (w *Response) Attachment(name, contentType string) io.Writer {
	w.Header().Set("Content-Disposition", `attachment; filename="`+name+`"`)
	return w.Stream(contentType)
}

// Versioned responds with v and its ETag, or with 304 if the client already has this revision.
func (w *Response) Versioned(r *Request, revision uint64, v any) error {
	w.SetRevision(revision)
	same, err := NotModified(r, revision)
	if err != nil {
		return err
	}
	if same {
		return w.Empty(http.StatusNotModified)
	}
	return w.JSON(http.StatusOK, v)
}

// NonNil returns list, or an empty slice if list is nil, so that it is encoded as [] rather than
// null.
func NonNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// MissingHeader lists the nodes that are missing from a streamed response.
const MissingHeader = "Turnout-Missing-Nodes"

// NDJSONType is the media type of newline-delimited JSON.
const NDJSONType = "application/x-ndjson"
