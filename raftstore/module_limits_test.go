package raftstore

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"turnout/internal/testwait"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
	"turnout/raftstore/state/limits"
	"turnout/raftstore/state/limits/leases"
)

// An idle node leases 1/idleParts of the remaining clicks, but at least idleFew. These values
// mirror package limits.
const idleParts, idleFew = 32, 8

// newLimits returns a store without Raft whose configuration has the given nodes.
func newLimits(t testing.TB, nodes ...string) *Store {
	t.Helper()
	s := newFSM(t, t.TempDir())
	configureNodes(s, nodes...)
	return s
}

func configureNodes(s *Store, nodes ...string) {
	var c raft.Configuration
	for _, id := range nodes {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	fsm{s}.Apply(&raft.Log{Index: s.applied.Load() + 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(c)})
}

func limitedLink(slug string, limit uint64) *link.Link {
	l := newLink(slug, "https://example.com/"+slug)
	if limit > 0 {
		l.MaxClicks = &limit
	}
	return l
}

// putLimit writes a link with a limit, 0 for none, and returns its number.
func putLimit(t testing.TB, s *Store, slug string, limit uint64) uint64 {
	t.Helper()
	return apply(t, s, epoch, putLink{link: limitedLink(slug, limit)}).link.Number
}

// reportLease applies one session's report about one link.
func reportLease(t testing.TB, s *Store, node string, session, replaces uint64, item leases.Item) {
	t.Helper()
	apply(t, s, epoch, limits.Report{From: node, Statement: leases.Statement{Session: session, Replaces: replaces, Items: []leases.Item{item}}})
}

func stateOfLimit(t testing.TB, s *Store, number uint64) limits.LimitState {
	t.Helper()
	state, ok, err := limits.Of(s).LimitState(number)
	if err != nil || !ok {
		t.Fatalf("limit of link %d: %v, %v", number, ok, err)
	}
	if sum := state.Used + state.Leased + state.Forfeited + state.Left; sum != state.Max && state.Left > 0 {
		t.Fatalf("%+v: the parts come to %d", state, sum)
	}
	return state
}

func checkLimitState(t testing.TB, s *Store, number uint64, want string) {
	t.Helper()
	st := stateOfLimit(t, s, number)
	if got := fmt.Sprintf("max %d used %d leased %d forfeited %d left %d", st.Max, st.Used, st.Leased, st.Forfeited, st.Left); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestLimitIsLeased(t *testing.T) {
	s := newLimits(t, "a", "b", "c")
	n := putLimit(t, s, "x", 9000)
	checkLimitState(t, s, n, "max 9000 used 0 leased 0 forfeited 0 left 9000")
	reportLease(t, s, "a", 1, 0, leases.Item{Link: n, Need: 1000})
	reportLease(t, s, "b", 2, 0, leases.Item{Link: n, Need: 1000})
	checkLimitState(t, s, n, "max 9000 used 0 leased 2000 forfeited 0 left 7000")
	reportLease(t, s, "a", 1, 0, leases.Item{Link: n, Used: 600, Need: 1600})
	checkLimitState(t, s, n, "max 9000 used 600 leased 2000 forfeited 0 left 6400")
	reportLease(t, s, "b", 2, 0, leases.Item{Link: n, Used: 100, Returned: 700})
	checkLimitState(t, s, n, "max 9000 used 700 leased 1200 forfeited 0 left 7100")
	if got, want := fmt.Sprint(stateOfLimit(t, s, n).Nodes), "[{a 600 1000} {b 100 200}]"; got != want {
		t.Errorf("nodes %s, want %s", got, want)
	}
	if _, ok, err := limits.Of(s).LimitState(n + 1); ok || err != nil {
		t.Errorf("a link that is not there has a limit: %v, %v", ok, err)
	}
}

// Reports that exceed the lease, are repeated, or arrive out of order have no further effect.
func TestStatementsCannotOverdraw(t *testing.T) {
	s := newLimits(t, "a", "b")
	n := putLimit(t, s, "x", 100)
	reportLease(t, s, "a", 1, 0, leases.Item{Link: n, Need: 40})
	reportLease(t, s, "a", 1, 0, leases.Item{Link: n, Need: 40})
	checkLimitState(t, s, n, "max 100 used 0 leased 40 forfeited 0 left 60")
	reportLease(t, s, "a", 1, 0, leases.Item{Link: n, Used: 10, Returned: 5})
	reportLease(t, s, "a", 1, 0, leases.Item{Link: n, Used: 3})
	checkLimitState(t, s, n, "max 100 used 10 leased 25 forfeited 0 left 65")
	reportLease(t, s, "a", 1, 0, leases.Item{Link: n, Used: 1000, Returned: 1000})
	checkLimitState(t, s, n, "max 100 used 35 leased 0 forfeited 0 left 65")
}

func TestSessions(t *testing.T) {
	s := newLimits(t, "a", "b")
	n := putLimit(t, s, "x", 100)
	reportLease(t, s, "a", 1, 0, leases.Item{Link: n, Need: 40})
	reportLease(t, s, "a", 1, 0, leases.Item{Link: n, Used: 10})
	for _, st := range []struct {
		from              string
		session, replaces uint64
	}{{"a", 2, 0}, {"a", 2, 3}, {"z", 2, 0}} {
		reportLease(t, s, st.from, st.session, st.replaces, leases.Item{Link: n, Used: 20, Need: 90})
		checkLimitState(t, s, n, "max 100 used 10 leased 30 forfeited 0 left 60")
		if t.Failed() {
			t.Fatalf("after a statement of %+v", st)
		}
	}
	reportLease(t, s, "a", 2, 1, leases.Item{Link: n, Need: 20})
	checkLimitState(t, s, n, "max 100 used 10 leased 20 forfeited 30 left 40")
	reportLease(t, s, "a", 1, 0, leases.Item{Link: n, Used: 40}) // too late
	checkLimitState(t, s, n, "max 100 used 10 leased 20 forfeited 30 left 40")
	reportLease(t, s, "b", 7, 0, leases.Item{Link: n, Need: 10})
	reportLease(t, s, "b", 7, 0, leases.Item{Link: n, Used: 4, Returned: 1})
	configureNodes(s, "a")
	checkLimitState(t, s, n, "max 100 used 14 leased 20 forfeited 35 left 31")
	reportLease(t, s, "b", 7, 0, leases.Item{Link: n, Used: 9})
	checkLimitState(t, s, n, "max 100 used 14 leased 20 forfeited 35 left 31")
}

func TestLimitChanges(t *testing.T) {
	s := newLimits(t, "a", "b")
	n := putLimit(t, s, "x", 100)
	reportLease(t, s, "a", 1, 0, leases.Item{Link: n, Need: 40})
	reportLease(t, s, "a", 1, 0, leases.Item{Link: n, Used: 10})
	if again := putLimit(t, s, "x", 1000); again != n {
		t.Fatalf("the link has number %d now", again)
	}
	checkLimitState(t, s, n, "max 1000 used 10 leased 30 forfeited 0 left 960")
	putLimit(t, s, "x", 30)
	checkLimitState(t, s, n, "max 30 used 10 leased 30 forfeited 0 left 0")
	reportLease(t, s, "a", 1, 0, leases.Item{Link: n, Used: 11, Returned: 29})
	checkLimitState(t, s, n, "max 30 used 11 leased 0 forfeited 0 left 19")
	putLimit(t, s, "x", 0)
	checkLimitState(t, s, n, "max 0 used 11 leased 0 forfeited 0 left 0")
	putLimit(t, s, "x", 20)
	checkLimitState(t, s, n, "max 20 used 11 leased 0 forfeited 0 left 9")
	apply(t, s, epoch, deleteLink{key: limitedLink("x", 0).Key()})
	if _, ok, _ := limits.Of(s).LimitState(n); ok {
		t.Error("the account of a deleted link is still there")
	}
	next := putLimit(t, s, "x", 20)
	checkLimitState(t, s, next, "max 20 used 0 leased 0 forfeited 0 left 20")
	reportLease(t, s, "a", 1, 0, leases.Item{Link: n, Used: 1, Want: 10})
	if _, ok, _ := limits.Of(s).LimitState(n); ok || next == n {
		t.Error("a statement has brought the account of a deleted link back")
	}
}

func TestReplacedLinksKeepTheirAccounts(t *testing.T) {
	for _, end := range []command{stageCommit{allowEmpty: true}, stageAbort{}} {
		s := newLimits(t, "a")
		numbers := map[string]uint64{}
		for slug, limit := range map[string]uint64{"same": 10, "other": 10, "gone": 10, "none": 10, "gets": 0} {
			numbers[slug] = putLimit(t, s, slug, limit)
			reportLease(t, s, "a", 1, 0, leases.Item{Link: numbers[slug], Need: 4})
			reportLease(t, s, "a", 1, 0, leases.Item{Link: numbers[slug], Used: 3})
		}
		apply(t, s, epoch, stageBegin{})
		apply(t, s, epoch, stageLinks{links: []*link.Link{
			limitedLink("same", 10), limitedLink("other", 20), limitedLink("none", 0), limitedLink("gets", 5), limitedLink("new", 6),
		}})
		check := func(slug, want string) {
			t.Helper()
			l, err := s.Get(limitedLink(slug, 0).Key())
			if err != nil {
				t.Fatal(err)
			}
			checkLimitState(t, s, l.Number, want)
		}
		check("other", "max 10 used 3 leased 1 forfeited 0 left 6")
		apply(t, s, epoch, end)
		keys := accountsIn(t, s)
		if _, aborted := end.(stageAbort); aborted {
			check("other", "max 10 used 3 leased 1 forfeited 0 left 6")
			if keys != 4 {
				t.Errorf("given up, there are %d accounts, want 4", keys)
			}
			continue
		}
		check("same", "max 10 used 3 leased 1 forfeited 0 left 6")
		check("other", "max 20 used 3 leased 1 forfeited 0 left 16")
		check("none", "max 0 used 3 leased 1 forfeited 0 left 0")
		check("gets", "max 5 used 0 leased 0 forfeited 0 left 5")
		check("new", "max 6 used 0 leased 0 forfeited 0 left 6")
		if keys != 5 {
			t.Errorf("there are %d accounts, want 5", keys)
		}
	}
}

// accountsIn returns the number of accounts, and fails the test if a replacement has left staged
// limits behind.
func accountsIn(t testing.TB, s *Store) (n int) {
	t.Helper()
	if err := s.linksDB.view(func(btx *bbolt.Tx) error {
		if noted := limits.StagedKeys(&module.Tx{Bolt: btx}); len(noted) > 0 {
			t.Errorf("%d staged limits are still noted", len(noted))
		}
		return bucketLimits.of(btx).ForEach(func(k, _ []byte) error {
			if k[0] == 'a' {
				n++
			}
			return nil
		})
	}); err != nil {
		t.Fatal(err)
	}
	return n
}

func TestLimitsAreReadBack(t *testing.T) {
	dir := t.TempDir()
	s := newFSM(t, dir)
	configureNodes(s, "a", "b")
	n := putLimit(t, s, "x", 100)
	reportLease(t, s, "b", 7, 0, leases.Item{Link: n, Need: 40})
	reportLease(t, s, "b", 7, 0, leases.Item{Link: n, Used: 10, Need: 41})
	apply(t, s, epoch, stageBegin{})
	apply(t, s, epoch, stageLinks{links: []*link.Link{limitedLink("new", 6)}})
	want := stateOfLimit(t, s, n)

	fromDisk := newFSM(t, copyDir(t, dir))
	fromSnapshot := newFSM(t, t.TempDir())
	if err := restore(fromSnapshot, dump(t, s)); err != nil {
		t.Fatal(err)
	}
	for name, o := range map[string]*Store{"disk": fromDisk, "snapshot": fromSnapshot} {
		if got := stateOfLimit(t, o, n); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("from %s: %+v, want %+v", name, got, want)
		}
		apply(t, o, epoch, stageCommit{allowEmpty: true})
		if _, ok, _ := limits.Of(o).LimitState(n); ok {
			t.Errorf("from %s: the account of a link that was replaced is still there", name)
		}
		l, err := o.Get(limitedLink("new", 6).Key())
		if err != nil {
			t.Fatal(err)
		}
		checkLimitState(t, o, l.Number, "max 6 used 0 leased 0 forfeited 0 left 6")
	}
}

// A restored cluster forfeits the leased clicks, because it cannot know whether they were used.
func TestRestoredLimits(t *testing.T) {
	s := newLimits(t, "a", "b", "c")
	n := putLimit(t, s, "x", 1000)
	for i, node := range []string{"a", "b", "c"} {
		reportLease(t, s, node, uint64(i+1), 0, leases.Item{Link: n, Need: 100})
	}
	reportLease(t, s, "a", 1, 0, leases.Item{Link: n, Used: 50})
	reportLease(t, s, "b", 2, 0, leases.Item{Link: n, Used: 1})
	saved := backup(t, s)

	to := open(t, testOptions(t, t.TempDir()))
	if _, err := to.Restore(t.Context(), bytes.NewReader(saved)); err != nil {
		t.Fatal(err)
	}
	testwait.True(t, "the node of the new cluster has begun a session", func() bool {
		return limits.Of(to).Leases().Left(n, 1<<40) > 0
	})
	state := stateOfLimit(t, to, n)
	if state.Used != 51 || state.Forfeited != 249 || state.Leased != 700/idleParts || state.Max != 1000 {
		t.Errorf("restored as %+v, want 51 used, 249 forfeited and some of the rest leased", state)
	}
}

// A node that shuts down cleanly forfeits nothing. Otherwise, it forfeits its lease.
func TestRestartForfeits(t *testing.T) {
	dir := t.TempDir()
	s := open(t, testOptions(t, dir))
	r, err := s.Put(t.Context(), limitedLink("x", 5000), Precondition{})
	if err != nil {
		t.Fatal(err)
	}
	n := r.Link.Number
	limits.Of(s).Leases().Await(t.Context())
	for range 10 {
		limits.Of(s).Leases().Take(n, 5000, 0)
	}
	if err := limits.Of(s).Leases().Return(t.Context()); err != nil {
		t.Fatal(err)
	}
	checkLimitState(t, s, n, "max 5000 used 10 leased 0 forfeited 0 left 4990")
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, testOptions(t, dir))
	testwait.True(t, "a new lease", func() bool { return limits.Of(s).Leases().Left(n, 1<<40) == 4990/idleParts })
	checkLimitState(t, s, n, "max 5000 used 10 leased 155 forfeited 0 left 4835")
	// Simulate a crash by not returning the lease.
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, testOptions(t, dir))
	// The new share is computed from all unused clicks, because the old lease is forfeited only
	// when the new one is granted.
	testwait.True(t, "a new lease", func() bool { return limits.Of(s).Leases().Left(n, 1<<40) == 4990/idleParts })
	checkLimitState(t, s, n, "max 5000 used 10 leased 155 forfeited 155 left 4680")
}

// The effect of lease reports does not depend on how they are batched.
func TestLimitsAndBatches(t *testing.T) {
	one, batch := newLimits(t, "a", "b"), newLimits(t, "a", "b")
	logs := []*raft.Log{entryAt(2, epoch, putLink{link: limitedLink("x", 7)})}
	for i := range uint64(20) {
		st := leases.Statement{Session: i / 8 * 10, Replaces: (i/8 - 1) * 10, Items: []leases.Item{{Link: 1, Used: i, Returned: i % 3, Want: i, Need: i + 1}}}
		st.Session++
		st.Replaces++
		if i < 8 {
			st.Replaces = 0
		}
		logs = append(logs, entryAt(uint64(len(logs)+2), epoch.Add(time.Duration(i)*time.Second), limits.Report{From: string(rune('a' + i%2)), Statement: st}))
	}
	logs = append(logs, entryAt(uint64(len(logs)+2), epoch, putLink{link: limitedLink("x", 3)}))
	for _, l := range logs {
		fsm{one}.Apply(l)
	}
	fsm{batch}.ApplyBatch(logs)
	if !bytes.Equal(dump(t, one), dump(t, batch)) {
		t.Errorf("one by one: %+v\nat once: %+v", stateOfLimit(t, one, 1), stateOfLimit(t, batch, 1))
	}
}

// Returned clicks go to a node that needs them, unless that node has stopped reporting.
func TestNeed(t *testing.T) {
	s := newLimits(t, "a", "b", "c")
	n := putLimit(t, s, "x", 5)
	reportLease(t, s, "a", 1, 0, leases.Item{Link: n, Want: 2, Need: 2})
	reportLease(t, s, "b", 2, 0, leases.Item{Link: n, Want: 1000})
	reportLease(t, s, "c", 3, 0, leases.Item{Link: n, Want: 1000})
	if got, want := fmt.Sprint(stateOfLimit(t, s, n).Nodes), "[{a 0 2} {b 0 1} {c 0 1}]"; got != want {
		t.Fatalf("nodes %s, want %s", got, want)
	}
	reportLease(t, s, "c", 3, 0, leases.Item{Link: n, Used: 1, Want: 1000, Need: 2})
	if got, want := fmt.Sprint(stateOfLimit(t, s, n).Nodes), "[{a 0 2} {b 0 1} {c 1 1}]"; got != want {
		t.Fatalf("nodes %s, want %s", got, want)
	}
	reportLease(t, s, "c", 3, 0, leases.Item{Link: n, Used: 2, Want: 1000, Need: 3})
	reportLease(t, s, "a", 1, 0, leases.Item{Link: n, Returned: 1, Want: 1000})
	if got, want := fmt.Sprint(stateOfLimit(t, s, n).Nodes), "[{a 0 1} {b 0 1} {c 2 1}]"; got != want {
		t.Fatalf("nodes %s, want %s", got, want)
	}
	reportLease(t, s, "c", 3, 0, leases.Item{Link: n, Used: 3, Want: 1000, Need: 4})
	late := epoch.Add(3 * time.Second)
	apply(t, s, late, limits.Report{From: "b", Statement: leases.Statement{Session: 2, Items: []leases.Item{{Link: n, Returned: 1, Want: 1}}}})
	if got, want := fmt.Sprint(stateOfLimit(t, s, n).Nodes), "[{a 0 1} {c 3 0}]"; got != want {
		t.Fatalf("nodes %s, want %s", got, want)
	}
}
