package copies

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/s2"

	"turnout/clicklog"
	"turnout/raftstore/peer"
	"turnout/raftstore/state/erasures"
)

// The requests that members send to each other. Each is a POST with a request as its body.
const (
	pullPath     = "/pull"     // returns compressed log records, and the progress in progressHeader
	snapshotPath = "/snapshot" // returns a snapshot
	packedPath   = "/packed"   // returns a packed segment, or else the reason in unavailableHeader
	syncPath     = "/sync"     // makes a holder pull now, and returns its progress
	originsPath  = "/origins"  // returns the origins of clicks, by tick
	verifyPath   = "/verify"   // returns why a dataset doesn't count as verified yet, or ""
	repairPath   = "/repair"   // returns what a damaged copy wants, or else sets unavailableHeader
	pingPath     = "/ping"     // returns an empty object

	progressHeader    = "Turnout-Progress"
	unavailableHeader = "Turnout-Unavailable" // "pending" or "none"
	aheadHeader       = "Turnout-Ahead"       // set in place of the progress for errAhead
)

// These timeouts limit how long the other side may stay silent. They don't limit the total duration.
const (
	pullTimeout     = 3 * time.Second
	callTimeout     = 5 * time.Second
	snapshotTimeout = 2 * time.Minute // the databases are copied before the response begins
	writeTimeout    = time.Minute
)

// maxRequestBytes limits a request. It allows a list of more than 100,000 files.
const maxRequestBytes = 32 << 20

// A request is the body of a request to another member.
type request struct {
	Dataset string `json:"dataset"`
	From    string `json:"from"` // ID of the sending node

	// For pullPath and packedPath.
	Log  string          `json:"log,omitempty"`  // ID of the copy's log
	Next clicklog.Offset `json:"next,omitempty"` // first record that is wanted
	Last clicklog.Offset `json:"last,omitempty"` // last record of the packed segment
	Sync bool            `json:"sync,omitempty"` // include the clicks that are not synced yet
	// Fingerprint identifies the copy's last record. Older versions don't send it.
	Fingerprint uint64 `json:"fingerprint,omitempty"`
	CompareOnly bool   `json:"compare_only,omitempty"` // send no records

	// For snapshotPath.
	Records  bool   `json:"records,omitempty"`   // include the log's records
	LogBytes int64  `json:"log_bytes,omitempty"` // omit old records beyond this size
	Have     []File `json:"have,omitempty"`      // files whose content need not be sent

	// For verifyPath.
	Purpose string `json:"purpose,omitempty"`

	// For repairPath, along with Log.
	Component int             `json:"component,omitempty"`
	Want      json.RawMessage `json:"want,omitempty"`

	// For originsPath.
	Ticks []uint64 `json:"ticks,omitempty"`
}

// Handler returns the handler for the requests of other members.
func (m *Manager) Handler() http.Handler {
	handlers := map[string]func(context.Context, *responseStream, request) error{
		pullPath:     m.servePull,
		snapshotPath: m.serveSnapshot,
		packedPath:   m.servePacked,
		syncPath:     m.serveSync,
		originsPath:  m.serveOrigins,
		verifyPath:   m.serveVerify,
		repairPath:   m.serveRepair,
		pingPath:     func(_ context.Context, w *responseStream, _ request) error { return w.json(struct{}{}) },
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handle := handlers[r.URL.Path]
		if handle == nil {
			http.NotFound(w, r)
			return
		}
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		out := &responseStream{ResponseWriter: w, ctx: ctx, control: http.NewResponseController(w)}
		// A node that shuts down doesn't wait for a transfer.
		defer context.AfterFunc(m.ctx, func() {
			cancel()
			_ = out.control.SetWriteDeadline(time.Now()) // the connection may be closed already
		})()
		var req request
		err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequestBytes)).Decode(&req)
		if err == nil {
			err = errors.Join(m.ctx.Err(), ctx.Err())
		}
		if err == nil {
			err = handle(ctx, out, req)
		}
		switch {
		case err != nil && out.started:
			panic(http.ErrAbortHandler) // the client must not mistake the response for complete
		case err != nil:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
}

// A responseStream writes a response of any length, and fails if the client stops reading it.
type responseStream struct {
	http.ResponseWriter
	ctx      context.Context
	control  *http.ResponseController
	started  bool
	progress func() // if not nil, called before each write
}

func (s *responseStream) Write(b []byte) (int, error) {
	s.started = true
	if s.progress != nil {
		s.progress()
	}
	_ = s.control.SetWriteDeadline(time.Now().Add(writeTimeout)) // the write fails too if this does
	if err := s.ctx.Err(); err != nil {
		return 0, err
	}
	return s.ResponseWriter.Write(b)
}

func (s *responseStream) json(v any) error { return json.NewEncoder(s).Encode(v) }

func (m *Manager) servePull(ctx context.Context, w *responseStream, req request) error {
	return m.use(req.Dataset, func(s *source) error {
		// Only an error keeps an older version from replacing its copy.
		if err := m.compare(s, req); errors.Is(err, errAhead) && req.Fingerprint != 0 {
			w.Header().Set(aheadHeader, "true")
			return nil
		} else if err != nil || req.CompareOnly {
			return err
		}
		p := s.progress(ctx, req.Sync)
		header, err := json.Marshal(p)
		if err != nil {
			return err
		}
		w.Header().Set(progressHeader, string(header))
		if req.Log != p.Log || req.Next > p.Last+1 {
			return nil // the client detects this from the progress
		}
		s.pin(req.From, req.Next)
		if req.Next > p.Last {
			return nil
		}
		compressor := compressors.Get().(*s2.Writer)
		defer compressors.Put(compressor)
		compressor.Reset(w)
		return errors.Join(s.Log.CopyTo(compressor, req.Next, p.Last), compressor.Close())
	})
}

// compressionBlock is the amount of record data that is compressed at a time.
const compressionBlock = 128 << 10

// compressors holds the writers for the records of a pull. S2 costs less CPU time than it saves in
// encrypting and sending them.
var compressors = sync.Pool{New: func() any {
	return s2.NewWriter(nil, s2.WriterConcurrency(1), s2.WriterBlockSize(compressionBlock))
}}

func (m *Manager) serveSnapshot(ctx context.Context, w *responseStream, req request) error {
	var taken *snapshot
	err := m.use(req.Dataset, func(s *source) (err error) {
		if s == m.own && m.hasForgotten() {
			return errAhead
		}
		if next := s.Log.Durable() + 1; req.Records {
			// The receiver will need the records that arrive during the transfer.
			w.progress = func() { s.pin(req.From, next) }
			w.progress()
		}
		taken, err = m.takeSnapshot(ctx, s, req)
		return err
	})
	if err != nil {
		return err
	}
	defer taken.close()
	return taken.writeTo(w)
}

func (m *Manager) servePacked(_ context.Context, w *responseStream, req request) error {
	var segment io.ReadCloser
	err := m.use(req.Dataset, func(s *source) (err error) {
		if req.Log != s.Log.ID() {
			return clicklog.ErrNoSegment
		}
		if m.erasing() {
			return clicklog.ErrNotPacked
		}
		segment, err = s.Log.OpenPacked(req.Next, req.Last)
		return err
	})
	switch {
	case errors.Is(err, clicklog.ErrNotPacked):
		w.Header().Set(unavailableHeader, "pending")
	case err != nil:
		w.Header().Set(unavailableHeader, "none")
	default:
		defer segment.Close()
		_, err = io.Copy(w, segment)
		return err
	}
	return nil
}

// erasing reports whether a member may still have to search its log for a person. Until it has, it
// must not replace its segments with erased ones, or it would miss the rows that it derived from them.
func (m *Manager) erasing() bool {
	orders, err := m.o.ErasureOrders(false)
	return err != nil || slices.ContainsFunc(orders, func(o erasures.Order) bool { return o.Stage != erasures.Purging })
}

func (m *Manager) serveSync(ctx context.Context, w *responseStream, req request) error {
	p, err := m.syncLocalCopy(ctx, req.Dataset)
	if err != nil {
		return err
	}
	return w.json(p)
}

func (m *Manager) serveOrigins(ctx context.Context, w *responseStream, req request) error {
	if len(req.Ticks) > peer.MaxClickOrigins {
		return fmt.Errorf("%d clicks were requested at once, want at most %d", len(req.Ticks), peer.MaxClickOrigins)
	}
	found, err := m.localOrigins(ctx, req.Dataset, req.Ticks)
	if err != nil {
		return err
	}
	return w.json(found)
}

// errSilent is the cause with which a request is canceled if the other side stops responding.
var errSilent = errors.New("the node does not respond")

// call sends req to another member and returns its response, which has status 200. The request and
// each read of the response fail if the member sends nothing for the given time.
func (m *Manager) call(ctx context.Context, node, path string, req request, timeout time.Duration) (*http.Response, error) {
	req.From = m.o.NodeID
	body, err := json.Marshal(req)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(timeout, func() { cancel(errSilent) })
	resp, err := m.o.Call(ctx, node, path, body)
	timer.Stop()
	if err != nil {
		defer cancel(nil)
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		return nil, err
	}
	resp.Body = &watchedBody{resp.Body, timer, timeout, cancel}
	if resp.StatusCode != http.StatusOK {
		defer resp.Body.Close()
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<10)) // the status suffices if this fails
		return nil, &statusError{resp.StatusCode, strings.TrimSpace(string(text))}
	}
	return resp, nil
}

// A statusError is a response with another status than 200.
type statusError struct {
	code int
	text string
}

func (e *statusError) Error() string { return fmt.Sprintf("status %d: %q", e.code, e.text) }

// callJSON is like call, and decodes the response into out.
func (m *Manager) callJSON(ctx context.Context, node, path string, req request, out any) error {
	resp, err := m.call(ctx, node, path, req, callTimeout)
	if err != nil {
		return fmt.Errorf("node %s: %w", node, err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, maxRequestBytes))
	if err != nil {
		return fmt.Errorf("node %s: %w", node, err)
	}
	return json.Unmarshal(b, out)
}

// A watchedBody is a response body whose request is canceled if a read takes too long.
type watchedBody struct {
	io.ReadCloser
	timer   *time.Timer // cancels the request
	timeout time.Duration
	cancel  context.CancelCauseFunc
}

func (b *watchedBody) Read(p []byte) (int, error) {
	b.timer.Reset(b.timeout)
	defer b.timer.Stop()
	return b.ReadCloser.Read(p)
}

func (b *watchedBody) Close() error {
	defer b.cancel(nil)
	return b.ReadCloser.Close()
}
