package route

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"turnout/api"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
)

// maxExports limits the number of concurrent exports and backups, because each needs disk space.
const maxExports = 4

// AcquireExportSlot reserves one of the maxExports slots. It fails immediately if none is free.
func (rt *Router) AcquireExportSlot() (release func(), err error) {
	select {
	case rt.exportSlots <- struct{}{}:
		return func() { <-rt.exportSlots }, nil
	default:
		return nil, api.NewProblem(api.KindBusy, "this node runs %d exports and backups at a time", maxExports).Retry(5 * time.Second)
	}
}

// importSlotTimeout is how long an import waits for the previous import to finish. The wait helps a
// client that retries after a broken connection, before the node has cleaned up the first attempt.
const importSlotTimeout = 2 * time.Second

// AcquireImportSlot reserves the node's single slot for an import or restore. It returns a busy
// problem if the slot does not become free within importSlotTimeout.
func (rt *Router) AcquireImportSlot(ctx context.Context) (release func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(time.Duration(rt.ImportWait.Load()), importSlotTimeout))
	defer cancel()
	select {
	case rt.importSlot <- struct{}{}:
		return func() { <-rt.importSlot }, nil
	case <-ctx.Done():
		return nil, api.NewProblem(api.KindBusy, "this node runs one import at a time").Retry(5 * time.Second)
	}
}

// uploadIdleTimeout limits each read of a streamed request body. It is short because a stalled
// import or restore blocks all others.
const uploadIdleTimeout = 20 * time.Second

// An UploadBody reads a request body of any length. It applies uploadIdleTimeout to each read
// instead of limiting the whole transfer.
type UploadBody struct {
	Body io.Reader
	Rc   *http.ResponseController
}

// A bodyError is a failure to read the request body, caused by the client or the network.
type bodyError struct{ err error }

func (e *bodyError) Error() string { return fmt.Sprintf("the body was truncated: %v", e.err) }
func (e *bodyError) Unwrap() error { return e.err }

func IsBodyError(err error) bool {
	var b *bodyError
	return errors.As(err, &b)
}

func (u *UploadBody) Read(b []byte) (int, error) {
	_ = u.Rc.SetReadDeadline(time.Now().Add(uploadIdleTimeout)) // if this fails, so does the read
	n, err := u.Body.Read(b)
	switch {
	case errors.Is(err, io.EOF):
		// Clear the deadline. Further reads by net/http only detect a disconnected client.
		_ = u.Rc.SetReadDeadline(time.Time{}) // fails only if the client has disconnected
	case err != nil:
		err = &bodyError{err}
	}
	return n, err
}

// TableSource returns the request body as the source of a table.
func (rt *Router) TableSource(w *Response, r *Request) sheet.Source {
	return sheet.Source{
		Body:  &UploadBody{Body: r.Body, Rc: http.NewResponseController(w)},
		Spool: func() (textfile.Spool, error) { return rt.Spools.OpenBody(-1) },
	}
}

// TableProblem converts an error caused by a malformed or truncated file to a problem. It returns
// other errors unchanged.
func TableProblem(err error) error {
	var format *textfile.FormatError
	switch {
	case errors.As(err, &format):
		return api.NewProblem(api.KindBadFile, "%s", err).SetFormatError(format)
	case IsBodyError(err):
		return api.NewProblem(api.KindIncompleteBody, "%s; repeat the import; nothing is booked twice", err)
	}
	return err
}
