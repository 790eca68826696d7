//go:build slow

package node_test

import (
	"bytes"
	"flag"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"turnout/internal/testwait"
	"turnout/scripts/testnode/inprocess"
)

var (
	damageCases = flag.Int("damage-cases", 2, "number of cases that TestDamage runs for each role; 0 runs all")
	damageSeed  = flag.Uint64("damage-seed", 1, "chooses the cases of TestDamage, and the damaged bytes")
)

// A damageCase is one way to damage one file.
type damageCase struct {
	file    string // relative to the data directory
	how     string
	running bool // whether the node is running at the time
}

var (
	// variablePart matches what differs between the names of files of the same kind.
	variablePart = regexp.MustCompile(`@[^/]+|\d+`)
	// clickData matches the files whose damage must never stop a node, even while it runs.
	clickData = regexp.MustCompile(`^(clicks/|columns/|datasets/|stats\.db|attribution\.db|store-events\.db)`)
	// adviceToOperator matches a message that says what to do.
	adviceToOperator = regexp.MustCompile(`(?i)\b(restore|remove|delete|move|put back|run|use)\b`)
)

// listDamage returns the cases for the first and the last file of each kind in dir, and for the
// directories of click data, by name.
func listDamage(dir string, copies bool) (names []string, cases map[string]damageCase) {
	kinds, cases := map[string][]string{}, map[string]damageCase{}
	for _, file := range filesIn(dir) {
		if kind := variablePart.ReplaceAllString(file, "N"); strings.HasPrefix(file, "datasets/") == copies {
			kinds[kind] = append(kinds[kind], file)
		}
	}
	for kind, files := range kinds {
		for i, file := range slices.Compact([]string{files[0], files[len(files)-1]}) {
			for _, how := range []string{"delete", "truncate", "zero", "flip", "older"} {
				name := fmt.Sprintf("%s,%d,%s", strings.ReplaceAll(kind, "/", ":"), i, how)
				names, cases[name] = append(names, name), damageCase{file, how, false}
				name += ",running"
				if clickData.MatchString(file) {
					names, cases[name] = append(names, name), damageCase{file, how, true}
				}
			}
		}
	}
	for kind, files := range kinds {
		if name := strings.ReplaceAll(filepath.Dir(kind), "/", ":") + ",delete"; clickData.MatchString(kind) && name != ".,delete" && cases[name].file == "" {
			names, cases[name] = append(names, name), damageCase{filepath.Dir(files[0]) + "/", "delete", false}
		}
	}
	slices.Sort(names)
	return names, cases
}

// apply damages the file in dir. older is an earlier copy of that directory.
func (c damageCase) apply(t *testing.T, dir, older string) {
	path := filepath.Join(dir, c.file)
	if c.how == "delete" {
		if err := os.RemoveAll(path); err != nil {
			t.Fatal(err)
		}
		return
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if os.IsNotExist(err) && c.running {
		return // The node has renamed the file.
	}
	defer f.Close()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	// Most bytes of a small database are unused zeros.
	random, at := rand.New(rand.NewPCG(*damageSeed, uint64(crc32.ChecksumIEEE([]byte(t.Name()))))), 0
	for used := len(bytes.TrimRight(b, "\x00")); used > 0; {
		if at = random.IntN(used); b[at] != 0 {
			break
		}
	}
	switch page := at &^ 4095; {
	case c.how == "truncate":
		err = f.Truncate(int64(at))
	case c.how == "zero":
		_, err = f.WriteAt(make([]byte, min(4096, len(b)-page)), int64(page))
	case c.how == "flip" && len(b) > 0:
		_, err = f.WriteAt([]byte{b[at] ^ 1<<random.IntN(8)}, int64(at))
	case c.how == "older":
		old, _ := os.ReadFile(filepath.Join(older, c.file)) // A file that is newer began as an empty one.
		if err = os.WriteFile(path+"~", old, 0o600); err == nil {
			err = os.Rename(path+"~", path)
		}
	}
	t.Logf("damaged %s at byte %d of %d", c.file, at, len(b))
	if err != nil {
		t.Fatal(err)
	}
}

// TestDamage damages each kind of file that it finds in the data directory of a busy node.
func TestDamage(t *testing.T) {
	t.Parallel()
	t.Run("single", func(t *testing.T) {
		t.Parallel()
		shop := saveShop(t, false)
		t.Run("origins cut off", func(t *testing.T) { testOriginsCutOff(t, shop.clone(t)) })
		runDamage(t, shop, "node", 0, checkSingle)
	})
	t.Run("cluster", func(t *testing.T) {
		t.Parallel()
		shop := saveShop(t, true)
		t.Run("holder is down", func(t *testing.T) { testHolderIsDown(t, shop.clone(t)) })
		t.Run("handover", func(t *testing.T) { testHandOverVerifies(t, shop.clone(t)) })
		runDamage(t, shop, "owner", 1, checkOwner)
		runDamage(t, shop, "holder", 0, checkHolder)
	})
}

func runDamage(t *testing.T, shop *savedShop, role string, victim int, check func(*testing.T, *savedShop)) {
	names, cases := listDamage(shop.nodes[victim].Dir, role == "holder")
	if *damageCases > 0 {
		// Unlike a shuffle, this order doesn't depend on which other files there are.
		rank := func(name string) int { return int(crc32.ChecksumIEEE(fmt.Append(nil, *damageSeed, role, name))) }
		slices.SortFunc(names, func(a, b string) int { return rank(a) - rank(b) })
		names = names[:min(len(names), *damageCases)]
	}
	for _, name := range names {
		t.Run(role+","+name, func(t *testing.T) {
			c, s := cases[name], shop.clone(t)
			if !c.running {
				c.apply(t, s.nodes[victim].Dir, s.older[victim])
			}
			if err := s.start(t); err != nil {
				lines := strings.Split(strings.TrimSpace(err.Error()), "\n")
				message := strings.ReplaceAll(lines[len(lines)-1], s.nodes[victim].Dir, "DIR")
				t.Log("the node stops:", message)
				if clickData.MatchString(c.file) || !adviceToOperator.MatchString(message) {
					t.Fatal("want a node that runs, or advice about its identity or its Raft state")
				}
				return
			}
			if c.file == "clicks/" && role == "owner" { // The node restarts to get its log back.
				testwait.True(t, "the log is back", func() bool {
					_, text := s.nodes[0].Try("GET", "/v1/cluster", "")
					return strings.Contains(text, "has got its clicks back")
				})
				waitProtected(s.nodes[0], "a", "b")
			}
			if c.running {
				s.waitExact(t, shopClicks)
				c.apply(t, s.nodes[victim].Dir, s.older[victim])
			}
			if strings.HasPrefix(c.file, "cluster/") && c.how == "flip" {
				// With a wrong signature, the node counts as down, and its copy stands in for it.
				s.sell(t, "late", s.clicks, nil)
				return
			}
			s.waitVerified()
			check(t, s)
		})
	}
}

// checkSingle checks that a single node has lost nothing, or names the loss and raises an alert.
func checkSingle(t *testing.T, s *savedShop) {
	n := s.nodes[0]
	s.sell(t, "new", []string{clickDeal(n, "sub1=mia")}, nil)
	testwait.NoError(t, "all clicks are counted or named", func() error { return checkClicks(n, shopClicks+1, hasLossAlert(n)) })
	s.sell(t, "late", s.clicks, func() bool { return hasLossAlert(n) })
	n.WaitFor("an accepted order, or the loss of the key for secrets", func() bool {
		return strings.HasPrefix(wooEvent(n, storeSecret, 100, `"coupon_lines":[]`), "200") ||
			strings.Contains(n.Call(200, "GET", "/v1/cluster", ""), "can't decrypt the store's secret")
	})
}

// checkOwner checks that the node which served the clicks has them all. A report from the copy would
// have a warning about the last moments.
func checkOwner(t *testing.T, s *savedShop) {
	s.nodes[1].WaitFor("readiness", s.nodes[1].Ready)
	s.sell(t, "late", append([]string{clickDeal(s.nodes[1], "sub1=mia")}, s.clicks...), nil)
	sendWooEvent(s.nodes[1], 100, `"coupon_lines":[]`)
	s.waitExact(t, shopClicks+1)
	waitProtected(s.nodes[0], "a", "b")
	waitRepaired(s, 1)
}

// checkHolder checks that the copy has everything when the owner is gone.
func checkHolder(t *testing.T, s *savedShop) {
	// A node that seems to be down is removed without a handover.
	s.nodes[0].WaitCluster("both nodes", inprocess.Healthy)
	s.nodes[0].Call(204, "DELETE", "/v1/cluster/nodes/b", "")
	s.nodes[1].Stop()
	s.waitExact(t, shopClicks)
	s.sell(t, "late", s.clicks, nil)
	waitRepaired(s, 0)
}

func waitRepaired(s *savedShop, node int) {
	s.nodes[node].WaitFor("no loss of click data", func() bool {
		return !strings.Contains(s.nodes[node].Call(200, "GET", "/v1/cluster", ""), "the click data of node b lacks")
	})
}

// cutOff truncates the first file in dir that matches each pattern.
func cutOff(t *testing.T, dir string, size int64, patterns ...string) {
	for _, pattern := range patterns {
		files, _ := filepath.Glob(filepath.Join(dir, pattern))
		if len(files) == 0 || os.Truncate(files[0], size) != nil {
			t.Fatalf("can't truncate %s in %s", pattern, dir)
		}
	}
}

func testOriginsCutOff(t *testing.T, s *savedShop) {
	cutOff(t, s.nodes[0].Dir, 4096, "attribution.db")
	if err := s.start(t); err != nil {
		t.Fatal(err)
	}
	n := s.nodes[0]
	s.sell(t, "late", []string{clickDeal(n, "sub1=mia"), s.clicks[shopRuns-1]}, nil)
	n.WaitFor("a failing status", func() bool {
		r := runOn(n, "status")
		return r.Status != exitOK && strings.Contains(r.Out+r.ErrOut, "lacks details for crediting the sales")
	})
}

func testHolderIsDown(t *testing.T, s *savedShop) {
	cutOff(t, s.nodes[1].Dir, 300, "attribution.db", "stats.db", "columns/*.columns", "clicks/*.seg")
	if err := s.start(t, 1); err != nil {
		t.Fatal(err)
	}
	s.nodes[1].WaitFor("the alert", func() bool { return hasLossAlert(s.nodes[1]) })
	if err := s.start(t, 0); err != nil {
		t.Fatal(err)
	}
	checkOwner(t, s)
}

func testHandOverVerifies(t *testing.T, s *savedShop) {
	for i, n := range s.nodes {
		s.nodes[i] = turnout.StartIn(t, n.Dir, "--cluster", n.Cluster) // verifies only once
	}
	waitProtected(s.nodes[0], "a", "b")
	cutOff(t, s.copyDir(), 300, "columns/*.columns")
	checkHolder(t, s)
}
