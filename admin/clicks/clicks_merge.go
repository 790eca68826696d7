package clicks

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"

	"turnout/admin/route"
	"turnout/api"
)

// parseOffsets parses the "after" parameter of a request for all nodes. It holds one offset per
// node, as in "a:12,b:7".
func (a *API) parseOffsets(r *route.Request) (map[string]uint64, error) {
	after := map[string]uint64{}
	v := r.Query.Get("after")
	if v == "" {
		return after, nil
	}
	for part := range strings.SplitSeq(v, ",") {
		node, text, _ := strings.Cut(part, ":")
		n, err := strconv.ParseUint(text, 10, 63)
		_, twice := after[node]
		if err != nil || twice || !slices.Contains(a.Router.MemberIDs(), node) {
			return nil, api.NewProblem(api.KindBadParameter, "after: %q: each node has its own offsets; want nodes with theirs, like %s:12", api.Clip(part), a.Router.NodeID).At("after", v)
		}
		after[node] = n
	}
	return after, nil
}

// mergeClicks responds with the interleaved records of all nodes, preserving each node's order. It
// calls local to write this node's records, passing a nil offset if the request has none for this
// node.
func (a *API) mergeClicks(w *route.Response, r *route.Request, local func(ctx context.Context, after *uint64, out io.Writer) error) error {
	after, err := a.parseOffsets(r)
	if err != nil {
		return err
	}
	nodes, err := a.Router.OtherNodes(r)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	if r.Route.Endless {
		defer context.AfterFunc(a.Router.Stopping, cancel)()
	}
	remote, missing := a.openStreams(ctx, r, nodes, after)
	for _, body := range remote {
		defer body.Close()
	}
	localOffset, given := after[a.Router.NodeID]
	// An offset beyond the end of this node's log belongs to a different log. See startOffset.
	foreign := localOffset > a.Log.Last()
	if foreign {
		missing = append(missing, a.Router.NodeID)
	}
	if len(missing) > 0 {
		w.Header().Set(route.MissingHeader, strings.Join(missing, ", "))
	}
	out := &lineMerger{to: w.Stream(route.NDJSONType), ctx: ctx, cancel: cancel, live: r.Route.Endless}
	out.to.Flush, out.to.Check = true, func() error { return a.Router.Recheck(r.Caller) }
	if err := out.to.Open(); err != nil || r.Method == http.MethodHead {
		return err
	}
	var all sync.WaitGroup
	if !foreign {
		all.Go(func() {
			var from *uint64
			if given {
				from = &localOffset
			}
			out.sourceDone(local(ctx, from, out))
		})
	}
	for _, body := range remote {
		all.Go(func() { out.sourceDone(copyLines(out, body)) })
	}
	all.Wait()
	return out.err
}

// openStreams requests the records of the given nodes in parallel. It returns the response bodies
// and the IDs of the nodes that failed.
func (a *API) openStreams(ctx context.Context, r *route.Request, nodes []string, after map[string]uint64) (open []io.ReadCloser, missing []string) {
	bodies := make([]io.ReadCloser, len(nodes))
	var all sync.WaitGroup
	for i, node := range nodes {
		q := r.QueryFor(node)
		q.Del("after")
		if n, ok := after[node]; ok {
			q.Set("after", strconv.FormatUint(n, 10))
		}
		all.Go(func() { bodies[i] = a.openStream(ctx, r, node, q) })
	}
	all.Wait()
	for i, b := range bodies {
		if b == nil {
			missing = append(missing, nodes[i])
		} else {
			open = append(open, b)
		}
	}
	return open, missing
}

// openStream requests one node's records. It returns nil unless the node responds with 200 in time.
func (a *API) openStream(ctx context.Context, r *route.Request, node string, q url.Values) io.ReadCloser {
	ctx, cancel := context.WithCancel(ctx)
	out, err := a.Router.NewPeerRequest(ctx, r, q.Encode(), nil)
	if err != nil {
		cancel()
		return nil
	}
	res, err := a.Router.GetFromPeer(node, out, cancel)
	if err == nil && res.StatusCode == http.StatusOK {
		return &streamBody{res.Body, cancel}
	}
	if err == nil {
		res.Body.Close()
	}
	cancel()
	return nil
}

// A streamBody is a response body that cancels its request's context when closed.
type streamBody struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (b *streamBody) Close() error {
	b.cancel()
	return b.ReadCloser.Close()
}

// A lineMerger serializes the writes of several sources to one response. Each Write must consist of
// complete lines.
type lineMerger struct {
	to     *route.Stream
	ctx    context.Context    // shared by all sources
	cancel context.CancelFunc // cancels ctx
	// live is true if the response follows the logs as they grow, so the sources do not normally
	// end.
	live bool

	mu   sync.Mutex // guards writes to the stream, done and err
	done bool
	err  error // first error, if any
}

func (m *lineMerger) Write(b []byte) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.done {
		return 0, context.Canceled
	}
	return m.to.Write(b)
}

// sourceDone records that a source has ended. An error cancels all sources, so that a partial
// response cannot look complete. In a live stream, a source ends only when its node shuts down, so
// the other sources are canceled even if there is no error.
func (m *lineMerger) sourceDone(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.done || err == nil && !m.live {
		return
	}
	m.done = true
	if m.ctx.Err() == nil {
		m.err = err
	}
	m.cancel()
}

// MaxLineSize is the maximum size in bytes of a line from another node.
const MaxLineSize = 1 << 20

// copyLines is like [io.Copy], but writes only complete lines. It fails if a line exceeds
// MaxLineSize or the input ends within a line.
func copyLines(to io.Writer, from io.Reader) error {
	buf, n := make([]byte, 64<<10), 0
	for {
		read, err := from.Read(buf[n:])
		last := bytes.LastIndexByte(buf[n:n+read], '\n') // buf[:n] contains no newline
		n += read
		if last >= 0 {
			end := n - read + last + 1
			if _, err := to.Write(buf[:end]); err != nil {
				return err
			}
			n = copy(buf, buf[end:n])
		}
		switch {
		case errors.Is(err, io.EOF) && n > 0:
			return io.ErrUnexpectedEOF
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case n == MaxLineSize:
			return fmt.Errorf("a line is longer than %d bytes", MaxLineSize)
		case n == len(buf):
			buf = append(buf, make([]byte, min(len(buf), MaxLineSize-len(buf)))...)
		}
	}
}
