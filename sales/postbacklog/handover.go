package postbacklog

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"turnout/api"
	"turnout/internal/durable"
)

// Peers connects a Log to those of the other members.
type Peers struct {
	// Reachable returns the IDs of the other members that respond.
	Reachable func() []string
	// Call posts body to the [Log.Handler] of another member.
	Call func(ctx context.Context, node, path string, body []byte) (*http.Response, error)
}

// unreachableTimeout is how long HandOver waits for a member that has failed its health check.
const unreachableTimeout = time.Second

// HandOver moves the refused postbacks of a member that is about to be removed to another member,
// where they get new IDs. It does nothing if the member doesn't respond, or if it or all others run
// a version without handovers. An error wraps [api.ErrHandOver].
func (l *Log) HandOver(ctx context.Context, node string) (err error) {
	switch {
	case node == l.node:
		if err = l.sendRefused(ctx); errors.Is(err, errAlone) {
			return nil // The removal fails too, with a better explanation.
		}
	case slices.Contains(l.Peers.Reachable(), node):
		_, err = l.call(ctx, node, "/leave", nil)
	default:
		// The health check may be out of date.
		ctx, cancel := context.WithTimeout(ctx, unreachableTimeout)
		defer cancel()
		_, _ = l.call(ctx, node, "/leave", nil)
	}
	if err != nil {
		return fmt.Errorf("%w: move its refused postbacks: %s", api.ErrHandOver, err.Error())
	}
	return nil
}

// Handler serves the requests that other members send during [Log.HandOver].
func (l *Log) Handler() http.Handler {
	mux := http.NewServeMux()
	handle := func(pattern string, serve func(*http.Request) error) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if err := serve(r); err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
			}
		})
	}
	handle("POST /leave", func(r *http.Request) error { return l.sendRefused(r.Context()) })
	handle("POST /adopt", func(r *http.Request) error {
		segment, err := io.ReadAll(r.Body)
		if err != nil {
			return err
		}
		return l.adopt(segment)
	})
	return http.MaxBytesHandler(mux, maxSize)
}

// call sends a request to another member. It returns false and no error if the member's version
// doesn't know the request.
func (l *Log) call(ctx context.Context, node, path string, body []byte) (ok bool, err error) {
	res, err := l.Peers.Call(ctx, node, path, body)
	if err != nil {
		return false, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK && res.StatusCode != http.StatusBadRequest {
		text, _ := io.ReadAll(io.LimitReader(res.Body, 1024)) // The status is enough.
		return false, fmt.Errorf("node %s responded with %d: %s", node, res.StatusCode, bytes.TrimSpace(text))
	}
	return res.StatusCode == http.StatusOK, nil
}

var errAlone = errors.New("no other node responds")

// sendRefused moves the segments of refused postbacks to the first member that supports it.
func (l *Log) sendRefused(ctx context.Context) error {
	l.flush()
	l.diskMu.Lock()
	_ = l.refused.close() // The file is unbuffered. The next append starts a new segment.
	names, err := l.refused.segments()
	l.diskMu.Unlock()
	if err != nil {
		return err
	}
	nodes := l.Peers.Reachable()
	if len(nodes) == 0 && len(names) > 0 {
		return errAlone
	}
	for _, name := range names {
		path := filepath.Join(l.refused.dir, name)
		segment, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue // The segment was pruned.
		}
		adopted := false
		for i := 0; i < len(nodes) && !adopted && err == nil; i++ {
			adopted, err = l.call(ctx, nodes[i], "/adopt", segment)
		}
		if !adopted {
			return err
		}
		_ = os.Remove(path) // A node with a read-only disk must be removable too.
	}
	return nil
}

// adopt stores a segment of another node's refused postbacks, unless it has done so before. It gives
// them IDs of this node, since the ID decides where a retry is sent.
func (l *Log) adopt(segment []byte) error {
	var lines []byte
	var newest time.Time
	for line := range bytes.Lines(segment) {
		var v record
		if json.Unmarshal(line, &v) != nil {
			continue // The line was truncated by a crash.
		}
		for _, id := range []*string{&v.ID, &v.RetryOf, &v.Done} {
			if i := strings.LastIndexByte(*id, '.'); i >= 0 {
				if *id = l.node + (*id)[i:]; timeOf(*id).After(newest) {
					newest = timeOf(*id)
				}
			}
		}
		lines = v.appendJSON(lines)
	}
	l.diskMu.Lock()
	defer l.diskMu.Unlock()
	s := &l.refused
	names, err := s.segments()
	if err != nil || len(lines) == 0 {
		return err
	}
	day := s.prefix(newest)
	for _, name := range names {
		if !strings.HasPrefix(name, day) {
			continue
		}
		if stored, err := os.ReadFile(filepath.Join(s.dir, name)); err != nil || bytes.Equal(stored, lines) {
			return err
		}
	}
	_ = s.close() // The markers of later retries must follow the new segment.
	return durable.Write(filepath.Join(s.dir, nextName(names, day)), lines)
}
