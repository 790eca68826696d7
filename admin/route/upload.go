package route

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"turnout/api"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
)

// uploadIdleTimeout limits each read of a streamed request body. It is short because a stalled
// import or restore blocks all others.
const uploadIdleTimeout = 20 * time.Second

// StreamBody returns a reader for a request body of any length. It limits the time of each read
// instead of that of the whole transfer. [IsBodyError] recognizes its errors.
func (r *Request) StreamBody(w *Response) io.Reader {
	return &uploadBody{body: r.Body, rc: http.NewResponseController(w)}
}

// An uploadBody applies uploadIdleTimeout to each read of a request body.
type uploadBody struct {
	body io.Reader
	rc   *http.ResponseController
}

// A bodyError is a failure to read the request body, caused by the client or the network.
type bodyError struct{ err error }

func (e *bodyError) Error() string { return fmt.Sprintf("the body was truncated: %v", e.err) }
func (e *bodyError) Unwrap() error { return e.err }

// IsBodyError reports whether err wraps a failure to read the request body.
func IsBodyError(err error) bool {
	var b *bodyError
	return errors.As(err, &b)
}

func (u *uploadBody) Read(b []byte) (int, error) {
	_ = u.rc.SetReadDeadline(time.Now().Add(uploadIdleTimeout)) // if this fails, so does the read
	n, err := u.body.Read(b)
	switch {
	case errors.Is(err, io.EOF):
		// Clear the deadline. Further reads by net/http only detect a disconnected client.
		_ = u.rc.SetReadDeadline(time.Time{}) // fails only if the client has disconnected
	case err != nil:
		err = &bodyError{err}
	}
	return n, err
}

// TableSource returns the request body as the source of a table.
func (rt *Router) TableSource(w *Response, r *Request) sheet.Source {
	return sheet.Source{
		Body:  r.StreamBody(w),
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
