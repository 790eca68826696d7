package clicks

import (
	"context"
	"errors"
	"io"
	"math"
	"net/http"

	"turnout/admin/clicks/reporting"
	"turnout/admin/route"
	"turnout/api"
)

// maxClicks is the maximum number of records per node in one response.
const maxClicks = 100_000

func (a *API) readClicks(w *route.Response, r *route.Request) error {
	limit, err := r.Number("limit", 1, maxClicks, 1000)
	if err != nil {
		return err
	}
	clicks := a.clicksFor(r.Caller)
	if r.Query.Get("node") == route.AllNodes {
		return a.mergeClicks(w, r, func(ctx context.Context, after *uint64, out io.Writer) error {
			return clicks.Read(ctx, route.ValueOr(after, 0), int(limit), out)
		})
	}
	after, err := a.startOffset(r, 0)
	if err != nil {
		return err
	}
	out := w.Stream(route.NDJSONType)
	if err := clicks.Read(r.Context(), after, int(limit), out); err != nil {
		return err
	}
	if w.Status == 0 { // no records, so the header has not been sent
		return out.Open()
	}
	return nil
}

// startOffset returns the "after" parameter, or fallback if it is absent. It rejects an offset
// beyond the end of the log, because continuing from there would silently skip records. Such an
// offset belongs to a different log, such as the one that this node had before it was removed and
// joined again.
func (a *API) startOffset(r *route.Request, fallback uint64) (uint64, error) {
	after, err := r.Number("after", 0, math.MaxInt64, fallback)
	if last := a.Log.Last(); err == nil && after > last {
		err = api.NewProblem(api.KindBadParameter, "after: the log of node %s ends at %d, so this offset is from another log; start from 0", a.Router.NodeID, last).At("after", r.Query.Get("after"))
	}
	return after, err
}

// tailClicks streams new records until the client disconnects, its token becomes invalid, or the
// server shuts down.
func (a *API) tailClicks(w *route.Response, r *route.Request) error {
	newest, clicks := a.Log.Last(), a.clicksFor(r.Caller)
	if r.Query.Get("node") == route.AllNodes {
		return a.mergeClicks(w, r, func(ctx context.Context, after *uint64, out io.Writer) error {
			return clicks.Tail(ctx, route.ValueOr(after, newest), out)
		})
	}
	after, err := a.startOffset(r, newest)
	if err != nil {
		return err
	}
	out := w.Stream(route.NDJSONType)
	out.Flush, out.Check = true, func() error { return a.Router.Recheck(r.Caller) }
	if err := out.Open(); err != nil {
		return err
	}
	if r.Method == http.MethodHead {
		return nil
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(a.Router.Stopping, cancel)()
	err = clicks.Tail(ctx, after, out)
	if ctx.Err() != nil || errors.Is(err, context.Canceled) {
		return nil // cancellation is the normal end of a tail
	}
	return err
}

// clicksFor returns the click log, restricted to the records that p may see.
func (a *API) clicksFor(p route.Caller) Log {
	if p.Binding.Empty() {
		return a.Log
	}
	return a.Log.Only(func() func([]byte) bool {
		return reporting.RecordFilter(a.Store, a.Partners, a.Conversions, p.Binding)
	})
}

// Log reads this node's click log as newline-delimited JSON.
type Log interface {
	// Last returns the offset of the newest readable record, or 0 if there is none.
	Last() uint64

	// Read writes up to limit records that follow the given offset, without waiting for new ones.
	// Each call to w.Write contains only complete lines.
	Read(ctx context.Context, after uint64, limit int, w io.Writer) error

	// Tail is like Read without a limit, but keeps writing new records until ctx is done.
	Tail(ctx context.Context, after uint64, w io.Writer) error

	// Only returns a view of the log that is restricted to certain records. It calls newFilter for
	// each batch of records, so that a filter can cache what it looks up. The filter reports whether
	// the record with the given payload is included.
	Only(newFilter func() func(payload []byte) bool) Log
}
