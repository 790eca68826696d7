//go:build slow

package node_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"turnout/api"
	"turnout/internal/testwait"
	"turnout/node/config"
	"turnout/sales/salesapi"
	"turnout/scripts/testnode/inprocess"
)

// vigilant runs nodes that verify their click data all the time.
var vigilant = inprocess.Program(func(ctx context.Context, version string, args []string, stdout, stderr io.Writer) int {
	tuning := config.TuningOf(ctx)
	tuning.VerifyInterval, tuning.FinalSyncTimeout = 50*time.Millisecond, time.Second
	return turnout(config.WithTuning(ctx, tuning), version, args, stdout, stderr)
})

const (
	shopRuns    = 3
	clicksInRun = 30
	erasedValue = "to-be-erased"
)

// A savedShop holds the data directories of a stopped cluster that has been busy. Its last node has
// served all clicks, and the oldest of those have left the click log.
type savedShop struct {
	nodes  []*inprocess.Node
	older  []string // for each node, a copy of its directory from a while before it stopped
	clicks []string // the ID of a click of each run
}

func saveShop(t *testing.T, clustered bool) *savedShop {
	a := vigilant.Start(t, "--node-id", "a")
	openShop(a)
	a.Call(201, "PUT", "/v1/partners/mia", `{"params":{"sub1":"mia"},"commission":{"percent":"10"}}`)
	a.Call(201, "PUT", "/v1/stores/shop", fmt.Sprintf(`{"kind":"woocommerce","secret":%q}`, storeSecret))
	s := &savedShop{nodes: []*inprocess.Node{a}}
	if clustered {
		s.nodes = append(s.nodes, joinNode(a, "b", "replica"))
		waitProtected(a, "a", "b")
	}
	for run := range shopRuns {
		a, owner := s.nodes[0], s.nodes[len(s.nodes)-1]
		for i := range clicksInRun {
			if id := clickDeal(owner, "sub1=mia&sub2="+strconv.Itoa(i)); i == clicksInRun/2 {
				s.clicks = append(s.clicks, id)
			}
			if run == 0 && i == clicksInRun/2 {
				s.waitExact(t, i+1)
				for _, n := range s.nodes {
					s.older = append(s.older, copyDataDir(t, n.Dir))
				}
			}
		}
		if run == shopRuns-1 {
			sendWooEvent(owner, 1, `"coupon_lines":[]`)
			postBack(owner, s.clicks[run], "txid=early&payout=10")
			break // These clicks are not in a column file yet.
		}
		// An erasure finishes a segment and a column file on each node.
		erased := clickDeal(owner, "sub1=mia&sub2="+erasedValue)
		s.waitCopied(t)
		a.Call(200, "POST", "/v1/clicks/erase", fmt.Sprintf(`{"click_ids":[%q]}`, erased))
		a.WaitFor("the erasure", func() bool { return strings.Count(a.Call(200, "GET", "/v1/erasures", ""), `"state":"erased"`) > run })
		if run == 0 {
			s.restart(t, "0s") // saves the stats
			owner = s.nodes[len(s.nodes)-1]
			clickDeal(owner, "sub1=mia")
			for _, n := range s.nodes {
				n.WaitFor("the expiry of the first segment", func() bool {
					return !slices.ContainsFunc(filesIn(n.Dir), func(name string) bool {
						return strings.HasSuffix(name, "0001.seg") && (n == owner) != strings.HasPrefix(name, "datasets/")
					})
				})
			}
			s.restart(t, "7d")
		}
	}
	s.waitExact(t, shopClicks)
	s.waitCopied(t)
	s.stopUndamaged(t)
	return s
}

// shopClicks is the number of clicks of a savedShop.
const shopClicks = shopRuns * (clicksInRun + 1)

// waitCopied waits until the first node has stored the last node's newest record.
func (s *savedShop) waitCopied(t *testing.T) {
	if len(s.nodes) == 1 {
		return
	}
	var stats api.LinkStats
	testwait.NoError(t, "the owner has counted its clicks", func() error {
		if err := getJSON(s.nodes[1], "/v1/stats/links/deal", &stats); err != nil || len(stats.Nodes) < 2 || stats.Nodes[1].Behind > 0 {
			return fmt.Errorf("the stats are %+v: %v", stats, err)
		}
		return nil
	})
	testwait.True(t, "the copy is up to date", func() bool {
		var state struct{ Durable uint64 }
		b, _ := os.ReadFile(filepath.Join(s.copyDir(), "clicks", "state"))
		line, _, _ := strings.Cut(string(b), "\n")
		return json.Unmarshal([]byte(line), &state) == nil && state.Durable >= stats.Nodes[1].Counted
	})
}

// copyDir returns the directory in which the first node stores the clicks of the second.
func (s *savedShop) copyDir() string {
	names := storedCopies(s.nodes[0])
	return filepath.Join(s.nodes[0].Dir, "datasets", names[slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, "b@") })])
}

// stopUndamaged stops the nodes, and fails the test if one has raised a false alarm.
func (s *savedShop) stopUndamaged(t *testing.T) {
	for _, n := range slices.Backward(s.nodes) {
		if log := n.StopAndReadLog(); strings.Contains(log, " damaged") {
			t.Fatalf("node %s has found damage:\n%s", n.ID, log)
		}
	}
}

func (s *savedShop) restart(t *testing.T, keep string) {
	s.stopUndamaged(t)
	for i, n := range s.nodes {
		s.nodes[i] = vigilant.StartIn(t, n.Dir, "--cluster", n.Cluster, "--sink", "out=file://"+t.TempDir()+"/clicks", "--click-keep", keep)
		s.nodes[i].WaitFor("readiness", s.nodes[i].Ready)
	}
}

// clone returns a shop with copies of the data directories. Only one clone can run at a time.
func (s *savedShop) clone(t *testing.T) *savedShop {
	c := &savedShop{older: s.older, clicks: s.clicks}
	for _, n := range s.nodes {
		c.nodes = append(c.nodes, &inprocess.Node{Dir: copyDataDir(t, n.Dir), Cluster: n.Cluster})
	}
	return c
}

// start starts the nodes with the given indexes, or all nodes.
func (s *savedShop) start(t *testing.T, only ...int) error {
	for i, n := range s.nodes {
		if len(only) > 0 && !slices.Contains(only, i) {
			continue
		}
		n, err := vigilant.TryStartIn(t, n.Dir, "--cluster", n.Cluster, "--sink", "out=file://"+t.TempDir()+"/clicks")
		if err != nil {
			return err
		}
		s.nodes[i] = n
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("the log of node %s:\n%s", n.ID, n.StopAndReadLog())
			}
		})
	}
	return nil
}

// filesIn returns the names of the files below dir.
func filesIn(dir string) (names []string) {
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() { // A running node deletes files.
			names = append(names, name)
		}
		return nil
	})
	return names
}

func copyDataDir(t *testing.T, from string) string {
	to := inprocess.NewDir(t)
	for _, name := range filesIn(from) {
		b, err := os.ReadFile(filepath.Join(from, name))
		if path := filepath.Join(to, name); err == nil {
			err = errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, b, 0o600))
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
	}
	return to
}

func getJSON(n *inprocess.Node, path string, v any) error {
	status, text := n.Try("GET", path, "")
	if status != 200 {
		return fmt.Errorf("GET %s: status %d: %s", path, status, text)
	}
	return json.Unmarshal([]byte(text), v)
}

// hasLossAlert reports whether n shows the alert for lost data.
func hasLossAlert(n *inprocess.Node) bool {
	var c api.Cluster
	return getJSON(n, "/v1/cluster", &c) == nil && slices.ContainsFunc(c.Alerts, func(a api.Alert) bool { return a.Name == "TurnoutDataLost" && a.Fails() })
}

// checkClicks returns an error unless the reports and stats of n have the wanted number of clicks and
// no gaps. If mayLose is true, they may instead have fewer, if they name a gap.
func checkClicks(n *inprocess.Node, want int, mayLose bool) error {
	for _, path := range []string{"/v1/reports?by=sub2", "/v1/reports", "/v1/stats/links/deal"} {
		var r struct {
			Total            struct{ Clicks, Invalid, Bots int }
			Rows             json.RawMessage
			Gaps, Incomplete []api.ReportGap
			Warnings         []string
		}
		if err := getJSON(n, path, &r); err != nil {
			return err
		}
		got, gaps := r.Total.Clicks+r.Total.Invalid+r.Total.Bots, len(r.Gaps)+len(r.Incomplete)
		if exact := got == want && gaps+len(r.Warnings) == 0; !exact && !(mayLose && got <= want && gaps > 0) {
			return fmt.Errorf("%s has %d clicks, want %d; the warnings are %q %v", path, got, want, r.Warnings, r.Incomplete)
		}
		if strings.Contains(string(r.Rows), erasedValue) {
			return fmt.Errorf("%s has an erased value", path)
		}
	}
	return nil
}

func (s *savedShop) waitExact(t *testing.T, want int) {
	t.Helper()
	testwait.NoError(t, "all clicks are counted", func() error { return checkClicks(s.nodes[0], want, false) })
}

// waitVerified waits until each node has begun and finished a pass over each dataset.
func (s *savedShop) waitVerified() {
	passes := func(n *inprocess.Node) (count int) {
		_, rest, _ := strings.Cut(n.Call(200, "GET", "/metrics", ""), "\nturnout_copies_verifications_total ")
		_, _ = fmt.Sscan(rest, &count)
		return count
	}
	for _, n := range s.nodes {
		before := passes(n)
		n.WaitFor("a verification", func() bool { return passes(n) >= before+2*len(s.nodes) })
	}
}

// sell reports a sale for each click, and waits until they are in the partner's statement, or until
// excused returns true.
func (s *savedShop) sell(t *testing.T, txid string, clicks []string, excused func() bool) {
	t.Helper()
	for _, id := range clicks {
		postBack(s.nodes[0], id, "payout=10&txid="+txid)
	}
	testwait.NoError(t, "the sales reach the partner", func() error {
		var statement salesapi.Statement
		err := getJSON(s.nodes[0], "/v1/statements/mia", &statement)
		lines := slices.DeleteFunc(statement.Lines, func(l salesapi.StatementLine) bool { return l.TxID != txid || l.Commission != "1.00" })
		if len(lines) != len(clicks) && (excused == nil || !excused()) {
			return fmt.Errorf("the statement has %+v, want %d sales: %v", lines, len(clicks), err)
		}
		return nil
	})
}
