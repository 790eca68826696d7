// Package gossip shares a map of timestamps among the nodes of a cluster, without Raft. It is for
// data that changes too often for the log, or that must be recorded while there is no leader.
//
// Two nodes synchronize by exchanging their whole maps and keeping the later time of each key, so the
// order of exchanges doesn't matter. Each node saves its map to a file, and an entry survives as
// long as any node that has received it.
package gossip

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"turnout/internal/durable"
	"turnout/internal/retry"
)

const (
	// exchangeTimeout limits one exchange with another node.
	exchangeTimeout = 2 * time.Second
	// maxMessage is the maximum size of an encoded map in bytes. It holds about 400,000 entries.
	maxMessage = 16 << 20
)

// Options configure a [Map].
type Options struct {
	File string // where the map is saved
	// Interval is how often changes are saved and sent to the nodes that lack them.
	Interval time.Duration
	// Keep reports whether an entry is still needed. Other entries are dropped.
	Keep func(key string, t time.Time) bool

	// Peers returns the IDs of the other members.
	Peers func() []string
	// Call posts body to the [Map.ServeHTTP] method of another member's map.
	Call   func(ctx context.Context, node string, body []byte) (*http.Response, error)
	Logger *slog.Logger
}

// A Map maps keys to times, with a precision of one second. It is safe for concurrent use.
type Map struct {
	opts Options

	mu      sync.Mutex
	times   map[string]int64  // Unix times
	unsaved bool              // whether times differs from the file
	version uint64            // starts at 1 and increases with each local change
	sent    map[string]uint64 // version that each peer has received

	saveMu sync.Mutex // serializes writes of the file
}

// Open returns a Map with the contents of its file. If the file can't be read, the map starts empty
// and is filled by the other nodes.
func Open(o Options) *Map {
	m := &Map{opts: o, times: map[string]int64{}, version: 1, sent: map[string]uint64{}}
	var saved map[string]int64
	b, err := os.ReadFile(o.File)
	if err == nil {
		err = json.Unmarshal(b, &saved)
	}
	if err == nil {
		maps.Copy(m.times, saved)
	} else if !errors.Is(err, fs.ErrNotExist) {
		o.Logger.Warn("a file can't be read; starting without its contents", "file", o.File, "error", err)
	}
	return m
}

// Get returns the time of key, as far as this node knows.
func (m *Map) Get(key string) (t time.Time, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	seconds, ok := m.times[key]
	return time.Unix(seconds, 0).UTC(), ok
}

// All returns a copy of the entries.
func (m *Map) All() map[string]time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := make(map[string]time.Time, len(m.times))
	for key, seconds := range m.times {
		all[key] = time.Unix(seconds, 0).UTC()
	}
	return all
}

// Set sets the time of key and reports whether the key is new. It accesses neither the disk nor the
// network.
func (m *Map) Set(key string, t time.Time) (added bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	old, exists := m.times[key]
	if !exists || old != t.Unix() {
		m.times[key], m.unsaved = t.Unix(), true
		m.version++
	}
	return !exists
}

// Sync exchanges the map with all other members, and returns the sorted IDs of those that failed.
func (m *Map) Sync(ctx context.Context) (missing []string) { return m.exchange(ctx, m.opts.Peers()) }

// Flush saves the map and sends it to the members that lack a local change. [Map.Run] repeats what
// fails.
func (m *Map) Flush(ctx context.Context) {
	peers := m.opts.Peers()
	m.mu.Lock()
	maps.DeleteFunc(m.sent, func(node string, _ uint64) bool { return !slices.Contains(peers, node) })
	outdated := slices.DeleteFunc(slices.Clone(peers), func(node string) bool { return m.sent[node] == m.version })
	m.mu.Unlock()
	m.exchange(ctx, outdated)
	m.save()
}

// Run flushes the map periodically until ctx is done, and then saves it.
func (m *Map) Run(ctx context.Context) error {
	// A node that has just started soon fetches what it has missed.
	for wait := min(time.Second, m.opts.Interval); retry.Sleep(ctx, wait); wait = m.opts.Interval {
		m.Flush(ctx)
	}
	m.save()
	return nil
}

// ServeHTTP merges the map in the request and responds with the result.
func (m *Map) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(exchangeTimeout)) // if this fails, so does the read
	if err := m.merge(r.Body); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	body, _ := m.encode()
	_, _ = w.Write(body) // the peer detects a truncated response
}

func (m *Map) exchange(ctx context.Context, peers []string) (missing []string) {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	body, version := m.encode()
	var wg sync.WaitGroup
	for _, node := range peers {
		wg.Go(func() {
			err := m.exchangeWith(ctx, node, body)
			m.mu.Lock()
			defer m.mu.Unlock()
			if err != nil {
				missing = append(missing, node)
			} else {
				m.sent[node] = max(m.sent[node], version)
			}
		})
	}
	wg.Wait()
	slices.Sort(missing)
	return missing
}

func (m *Map) exchangeWith(ctx context.Context, node string, body []byte) error {
	resp, err := m.opts.Call(ctx, node, body)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d", resp.StatusCode)
	}
	return m.merge(resp.Body)
}

// merge reads an encoded map, and adopts its times that are later than the local ones.
func (m *Map) merge(r io.Reader) error {
	var other map[string]int64
	if err := json.NewDecoder(io.LimitReader(r, maxMessage)).Decode(&other); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for key, seconds := range other {
		if seconds > m.times[key] && m.opts.Keep(key, time.Unix(seconds, 0)) {
			m.times[key], m.unsaved = seconds, true
		}
	}
	return nil
}

// encode drops the entries that are no longer needed, and returns the others as JSON.
func (m *Map) encode() (b []byte, version uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.times, func(key string, seconds int64) bool { return !m.opts.Keep(key, time.Unix(seconds, 0)) })
	b, _ = json.Marshal(m.times) // can't fail for this type
	return b, m.version
}

// save writes the file if the map has changed. After a failure, the next change tries again.
func (m *Map) save() {
	m.saveMu.Lock()
	defer m.saveMu.Unlock()
	m.mu.Lock()
	unsaved := m.unsaved
	m.unsaved = false
	m.mu.Unlock()
	if !unsaved {
		return
	}
	b, _ := m.encode()
	if err := durable.Write(m.opts.File, b); err != nil {
		m.opts.Logger.Warn("a file can't be saved", "file", m.opts.File, "error", err)
	}
}
