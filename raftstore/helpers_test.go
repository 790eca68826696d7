package raftstore

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"log/slog"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
	"go.uber.org/goleak"

	"turnout/internal/record"
	"turnout/raftstore/link"
	"turnout/raftstore/table"
	"turnout/scripts/testsize"
)

func TestMain(m *testing.M) {
	if dir := os.Getenv(writerDir); dir != "" {
		writeUntilKilled(dir)
		return
	}
	if dir := os.Getenv(replacerDir); dir != "" {
		replaceUntilKilled(dir)
		return
	}
	testsize.RaiseParallelism()
	// Some goroutines cannot exit. Raft never completes requests that are still queued at shutdown,
	// and it processes none while its disk is hung or has failed. bbolt never releases a lock that
	// it held during a panic.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("github.com/hashicorp/raft.(*deferError).Error"),
		goleak.IgnoreAnyFunction("turnout/raftstore.closeDamaged.func1"))
}

var epoch = time.Date(2026, 11, 20, 6, 0, 0, 0, time.UTC)

// NotValidated is a revision that the settings never have. It forces a batch to be validated.
const NotValidated = math.MaxUint64

func testOptions(t testing.TB, dir string) Options {
	w := &testOutput{t: t}
	t.Cleanup(w.end)
	return Options{Dir: dir, NodeID: "a", noSecrets: true, Logger: slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelWarn}))}
}

// A testOutput writes to a test's output until the test ends, and discards later writes. Raft does
// not wait for its connection goroutines, which may log after the test.
type testOutput struct {
	t     testing.TB
	mu    sync.Mutex
	ended bool
}

func (w *testOutput) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended {
		return len(b), nil
	}
	return w.t.Output().Write(b)
}

func (w *testOutput) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ended = true
}

func open(t testing.TB, o Options) *Store {
	t.Helper()
	s, err := Open(o)
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return s
}

// newFSM returns a store with links.db and the in-memory state, but without Raft.
func newFSM(t testing.TB, dir string) *Store {
	t.Helper()
	o := Options{Dir: dir, NodeID: "a"}.withDefaults()
	s := &Store{options: o, logger: o.Logger, metrics: newMetrics()}
	s.initModules()
	s.ctx, s.cancel = context.WithCancel(context.Background())
	t.Cleanup(s.cancel)
	s.fence = s.newFence()
	var err error
	if s.linksDB.db, err = openLinks(s.linksPath()); err != nil {
		t.Fatal(err)
	}
	img, err := loadImage(s.linksDB.db)
	if err != nil {
		t.Fatal(err)
	}
	s.publishImage(img)
	t.Cleanup(func() {
		if err := s.linksDB.close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return s
}

// withStagingID returns c with its staging ID set to id, if c belongs to a replacement.
func withStagingID(c command, id uint64) command {
	switch c := c.(type) {
	case stageBegin:
		if c.replaces != 0 {
			c.replaces = id
		}
		return c
	case stageLinks:
		c.id = id
		return c
	case stageCommands:
		c.id = id
		return c
	case stageCopy:
		c.id = id
		return c
	case stageCommit:
		c.id = id
		return c
	case stageAbort:
		c.id = id
		return c
	}
	return c
}

// entryAt returns the log entry for c.
func entryAt(index uint64, at time.Time, c command) *raft.Log {
	return &raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: encodeCommand(c, at)}
}

// apply applies c at the next index. A staging command is directed at the current replacement.
func apply(t testing.TB, s *Store, at time.Time, c command) result {
	t.Helper()
	if g := stagingIn(t, s); g != nil {
		c = withStagingID(c, g.id)
	}
	r, ok := fsm{s}.Apply(entryAt(s.applied.Load()+1, at, c)).(result)
	if !ok {
		t.Fatalf("no result of %#v", c)
	}
	return r
}

// dump returns the contents of links.db as a snapshot stream.
func dump(t testing.TB, s *Store) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := s.linksDB.view(func(tx *bbolt.Tx) error { _, err := writeSnapshot(&b, tx); return err }); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// visible returns, as text, the in-memory lookup result for every stored link, followed by the
// settings, domains and tokens.
func visible(t testing.TB, s *Store) string {
	t.Helper()
	var b strings.Builder
	fmt.Fprintf(&b, "%d links\n", s.table.Load().Len())
	_, err := s.Export(context.Background(), ExportQuery{}, func(l *link.Link) error {
		var m table.Match
		host := strings.Replace(strings.Replace(l.Domain, "*.", "x.", 1), "*", "any.example", 1)
		path := map[link.Match]string{
			link.Exact:  "/" + l.Slug,
			link.Prefix: "/" + strings.TrimSuffix(l.Slug, "*") + "below",
			link.Regex:  strings.TrimPrefix(l.Slug, "^") + "-no-exact-slug",
		}[l.Match]
		ok := s.Find([]byte(host), []byte(path), &m)
		fmt.Fprintf(&b, "%v: %v %s %d %d\n", l.Key(), ok, m.Target, m.Revision, m.Number)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	set, revision := s.SettingsWithRevision()
	fmt.Fprintf(&b, "settings %s %d\ndomains", mustJSON(set), revision)
	for _, d := range s.Domains() {
		fmt.Fprintf(&b, " %s %s %d", d.Host, mustJSON(d.Settings), d.Revision)
	}
	fmt.Fprintf(&b, "\ntokens %s\napplied %d", mustJSON(s.Tokens()), s.AppliedIndex())
	return b.String()
}

func newLink(slug, target string) *link.Link {
	l := link.New()
	l.Slug, l.Target = slug, target
	if err := l.Canonicalize(); err != nil {
		panic(err)
	}
	return l
}

func find(s *Store, path string) (target string, ok bool) {
	var m table.Match
	if !s.Find([]byte("go.example.com"), []byte(path), &m) {
		return "", false
	}
	lit, _ := m.Target.Literal()
	return string(lit), true
}

func manyLinks(n int) []*link.Link {
	out := make([]*link.Link, n)
	for i := range out {
		out[i] = newLink(fmt.Sprintf("go/campaign-%07d", i), fmt.Sprintf("https://store.example.com/p/%d?ref=aff_01&cid={click_id}", i))
	}
	return out
}

// randomCommands returns n random commands of many kinds, over a small set of keys.
func randomCommands(seed uint64, n int) []command {
	rnd := rand.New(rand.NewPCG(seed, 1))
	hosts := []string{"*", "go.example.com", "*.example.org"}
	someLink := func() *link.Link {
		l := newLink(fmt.Sprintf("s%d", rnd.IntN(30)), fmt.Sprintf("https://example.com/%d", rnd.IntN(4)))
		l.Domain = hosts[rnd.IntN(len(hosts))]
		switch rnd.IntN(6) {
		case 0:
			l.Slug, l.Match = l.Slug+"/*", link.Prefix
		case 1:
			l.Slug, l.Match = "^/"+l.Slug, link.Regex
		}
		return l
	}
	pre := func() Precondition {
		return Precondition{IfRevision: uint64(max(0, rnd.IntN(60)-50)), IfAbsent: rnd.IntN(8) == 0, IfPresent: rnd.IntN(8) == 0}
	}
	out := make([]command, n)
	for i := range out {
		switch rnd.IntN(19) {
		case 18:
			c := someSecrets()
			c.pre.IfAbsent = rnd.IntN(2) == 0
			out[i] = c
		case 11, 12, 13, 14, 15, 16, 17:
			out[i] = randomStaging(rnd, someLink)
		case 0, 1, 2:
			out[i] = putLink{link: someLink(), pre: pre()}
		case 3:
			out[i] = putLink{link: someLink(), pre: Precondition{IfAbsent: true}, requestKey: fmt.Sprint(rnd.IntN(9)), request: [32]byte{byte(rnd.IntN(2))}}
		case 4:
			from, to, pre := someLink().Key(), someLink().Key(), pre()
			out[i] = (deleteLink{key: from, pre: pre})
			if i%2 == 0 {
				out[i] = renameLink{from: from, to: to, pre: pre, keepOld: i%4 == 0}
			}
		case 5, 6:
			c := putLinks{}
			for range rnd.IntN(20) {
				c.links = append(c.links, someLink())
			}
			out[i] = c
			if rnd.IntN(3) == 0 {
				out[i] = mergeLinks{c}
			}
		case 7:
			s := link.DefaultSettings()
			s.DefaultStatus = 301 + rnd.IntN(2)
			out[i] = putSettings{settings: s, pre: pre()}
		case 8:
			fold := link.Case(rnd.IntN(2))
			out[i] = putDomain{host: hosts[1+rnd.IntN(2)], settings: link.DomainSettings{Case: &fold}, pre: pre()}
		case 9:
			out[i] = deleteDomain{host: hosts[1+rnd.IntN(2)], pre: pre()}
		case 10:
			if id := fmt.Sprint("t", rnd.IntN(5)); rnd.IntN(2) == 0 {
				out[i] = createToken{token: Token{ID: id, Hash: [32]byte{9}, Scopes: []string{"admin"}, ExpiresAt: epoch.Add(time.Hour)}}
			} else {
				out[i] = deleteToken{id: id}
			}
		}
	}
	return out
}

// randomStaging returns a random staging command. Its ID is set later by withStagingID.
func randomStaging(rnd *rand.Rand, someLink func() *link.Link) command {
	switch n := rnd.IntN(36); {
	case n < 3:
		scope := Scope{Domain: []string{"", "", "*", "go.example.com"}[rnd.IntN(4)], Prefix: []string{"", "", "s1", "^/s"}[rnd.IntN(4)]}
		return stageBegin{scope: scope, overwriteNewer: rnd.IntN(3) > 0, replaces: 1, restore: rnd.IntN(20) == 0}
	case n < 14:
		c := stageLinks{}
		for range rnd.IntN(12) {
			c.links = append(c.links, someLink())
		}
		return c
	case n < 24:
		return stageCopy{limit: uint64(1 + rnd.IntN(150))}
	case n < 33:
		return stageCommit{allowEmpty: rnd.IntN(2) == 0, limit: uint64(rnd.IntN(12))}
	case n < 35:
		s := link.DefaultSettings()
		s.DefaultStatus = 307
		pre := Precondition{IfAbsent: rnd.IntN(3) == 0}
		return stageCommands{commands: []command{putSettings{settings: s, pre: pre}, restoreToken{token: Token{ID: "t1", Scopes: []string{"a"}, CreatedAt: epoch}}, someRecords()}}
	default:
		return stageAbort{}
	}
}

func stateOf(t testing.TB, s *Store) (st state) {
	t.Helper()
	if err := s.linksDB.view(func(tx *bbolt.Tx) (err error) { st, err = readState(tx); return err }); err != nil {
		t.Fatal(err)
	}
	return st
}

// stagingIn returns the current staging of s, or nil.
func stagingIn(t testing.TB, s *Store) (g *staging) {
	t.Helper()
	if err := s.linksDB.view(func(tx *bbolt.Tx) (err error) { g, err = readStaging(tx); return err }); err != nil {
		t.Fatal(err)
	}
	return g
}

func appendSum(b []byte) []byte {
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, record.Castagnoli))
}

// copyDir copies a directory in its current state, to simulate a power failure after which all
// writes had reached the disk.
func copyDir(t testing.TB, from string) string {
	t.Helper()
	to := t.TempDir()
	if err := os.CopyFS(filepath.Join(to, "copy"), os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(to, "copy")
}

// pretendMember adds a node to the registry in memory. The lock keeps a write of the store itself from
// undoing that.
func pretendMember(s *Store, id string, n nodeRecord) {
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	c := *s.control.Load()
	c.registry = c.registry.clone()
	c.registry.nodes[id] = n
	s.control.Store(&c)
}
