package admin

import (
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"time"

	"turnout/api"
)

// maxClicks is the maximum number of records per node in one response.
const maxClicks = 100_000

// ndjsonType is the media type of newline-delimited JSON.
const ndjsonType = "application/x-ndjson"

func (s *Server) readClicks(w *response, r *request) error {
	limit, err := r.number("limit", 1, maxClicks, 1000)
	if err != nil {
		return err
	}
	clicks := s.clicksFor(r.caller)
	if r.query.Get("node") == allNodes {
		return s.mergeClicks(w, r, func(ctx context.Context, after *uint64, out io.Writer) error {
			return clicks.Read(ctx, valueOr(after, 0), int(limit), out)
		})
	}
	after, err := s.startOffset(r, 0)
	if err != nil {
		return err
	}
	out := w.stream(ndjsonType)
	if err := clicks.Read(r.Context(), after, int(limit), out); err != nil {
		return err
	}
	if w.status == 0 { // no records, so the header has not been sent
		return out.open()
	}
	return nil
}

// startOffset returns the "after" parameter, or fallback if it is absent. It rejects an offset
// beyond the end of the log, because continuing from there would silently skip records. Such an
// offset belongs to a different log, such as the one that this node had before it was removed and
// joined again.
func (s *Server) startOffset(r *request, fallback uint64) (uint64, error) {
	after, err := r.number("after", 0, math.MaxInt64, fallback)
	if last := s.opts.Clicks.Last(); err == nil && after > last {
		err = api.NewProblem(api.KindBadParameter, "after: the log of node %s ends at %d, so this offset is from another log; start from 0", s.opts.NodeID, last).At("after", r.query.Get("after"))
	}
	return after, err
}

// tailClicks streams new records until the client disconnects, its token becomes invalid, or the
// server shuts down.
func (s *Server) tailClicks(w *response, r *request) error {
	newest, clicks := s.opts.Clicks.Last(), s.clicksFor(r.caller)
	if r.query.Get("node") == allNodes {
		return s.mergeClicks(w, r, func(ctx context.Context, after *uint64, out io.Writer) error {
			return clicks.Tail(ctx, valueOr(after, newest), out)
		})
	}
	after, err := s.startOffset(r, newest)
	if err != nil {
		return err
	}
	out := w.stream(ndjsonType)
	out.flush, out.check = true, func() error { return s.recheckToken(r.caller) }
	if err := out.open(); err != nil {
		return err
	}
	if r.Method == http.MethodHead {
		return nil
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(s.stopping, cancel)()
	err = clicks.Tail(ctx, after, out)
	if ctx.Err() != nil || errors.Is(err, context.Canceled) {
		return nil // cancellation is the normal end of a tail
	}
	return err
}

// valueOr returns *v, or fallback if v is nil.
func valueOr[T any](v *T, fallback T) T {
	if v == nil {
		return fallback
	}
	return *v
}

// A clusterLedger holds the click accounting of each node and the totals for the cluster.
type clusterLedger struct {
	Nodes        []api.Ledger `json:"nodes"`
	Total        ledgerTotal  `json:"total"`
	MissingNodes []string     `json:"missing_nodes"`
}

type ledgerTotal struct {
	Served    uint64    `json:"served"`
	Logged    uint64    `json:"logged"`
	Unlogged  uint64    `json:"unlogged"`
	Uncertain [2]uint64 `json:"uncertain"`

	Conversions api.ConversionCounts `json:"conversions"`
}

func (s *Server) getLedger(w *response, r *request) error {
	wholeCluster, err := r.bool("cluster")
	if err != nil {
		return err
	}
	l := s.opts.Ledger()
	l.Sinks = nonNil(l.Sinks)
	if !wholeCluster {
		return w.json(http.StatusOK, l)
	}
	responses, err := s.fanOut(r, peerHeaderTimeout)
	if err != nil {
		return err
	}
	c := clusterLedger{}
	c.Nodes, c.MissingNodes = decodeResponses[api.Ledger](responses)
	c.Nodes = sortByNode(append(c.Nodes, l), func(l api.Ledger) string { return l.Node })
	for _, l := range c.Nodes {
		c.Total.add(l)
	}
	return w.json(http.StatusOK, c)
}

func (t *ledgerTotal) add(l api.Ledger) {
	t.Served += l.Served
	t.Logged += l.Logged
	t.Unlogged += l.Unlogged
	t.Uncertain[0] += l.Uncertain[0]
	t.Uncertain[1] += l.Uncertain[1]
	t.Conversions.Accepted += l.Conversions.Accepted
	t.Conversions.Logged += l.Conversions.Logged
	t.Conversions.Waiting += l.Conversions.Waiting
}

// nonNil returns list, or an empty slice if list is nil, so that it is encoded as [] rather than
// null.
func nonNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// readClickID decodes and verifies a click ID. Forged IDs are decoded too. That reveals nothing,
// because the caller is allowed to read all clicks anyway.
func (s *Server) readClickID(w *response, r *request) error {
	id, why, ok := s.opts.ReadClickID(r.param)
	if !ok {
		return api.NewProblem(api.KindBadParameter, "id: %s", why).At("id", api.Clip(r.param))
	}
	if !r.caller.binding.Empty() && !s.linkFilter(r.caller)(id.LinkNumber) {
		return api.NewProblem(api.KindNotFound, "its link is not one that the token is bound to").At("id", api.Clip(r.param))
	}
	return w.json(http.StatusOK, id)
}

// A clickKeyResponse describes a key that signs click IDs, without the key material.
type clickKeyResponse struct {
	ID        uint8     `json:"id"`
	CreatedAt time.Time `json:"created_at"`
	Signs     bool      `json:"signs"`

	// VerifiesUntil is when IDs signed with this key stop being accepted. It is nil for the current
	// signing key.
	VerifiesUntil *time.Time `json:"verifies_until"`
}

func (s *Server) listClickKeys(w *response, _ *request) error {
	items := []clickKeyResponse{}
	for _, k := range s.opts.Store.ClickKeys() {
		it := clickKeyResponse{ID: k.ID, CreatedAt: k.CreatedAt.UTC(), Signs: k.VerifiesUntil.IsZero()}
		if !it.Signs {
			until := k.VerifiesUntil.UTC()
			it.VerifiesUntil = &until
		}
		items = append(items, it)
	}
	return w.json(http.StatusOK, map[string]any{"keys": items})
}

func (s *Server) rotateClickKey(w *response, r *request) error {
	ctx, cancel := r.writeContext()
	defer cancel()
	id, index, err := s.opts.Store.RotateClickKey(ctx)
	if err != nil {
		return markOutcomeUnknown(err)
	}
	w.raiseIndex(index)
	return w.json(http.StatusCreated, map[string]any{"id": id})
}
