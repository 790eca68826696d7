//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"turnout/api"
	"turnout/internal/testwait"
	"turnout/scripts/torture/audit"
)

// An auditedCluster is a cluster whose reports are compared with an independent count of its traffic.
type auditedCluster struct {
	t       *testing.T
	shop    *audit.Shop
	members []*node
	audited map[*node]*audit.Node
	flags   []string // additional flags for new members
}

func auditNode(n *node) *audit.Node {
	address, proc := n.visitor, n.proc
	return &audit.Node{
		ID:   n.id(),
		Dial: func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "tcp", address) },
		Admin: func(_ context.Context, method, path, body string) ([]byte, error) {
			return proc.Call(method, path, strings.NewReader(body))
		},
	}
}

// add includes members in the traffic.
func (c *auditedCluster) add(members ...*node) {
	c.t.Helper()
	for _, n := range members {
		c.members, c.audited[n] = append(c.members, n), auditNode(n)
		try(c.t, c.shop.Add(c.t.Context(), c.audited[n]))
	}
}

// voter returns a member that is a voter.
func (c *auditedCluster) voter() *node {
	return c.members[slices.IndexFunc(c.members, func(n *node) bool { return n.flagValue("--role") != "replica" })]
}

// join starts a new member and waits until it has its role.
func (c *auditedCluster) join(id, role string) *node {
	c.t.Helper()
	n := c.voter().joinAs(id, role, c.flags...)
	c.add(n)
	return n
}

// remove removes n from the cluster. It then ends its process and deletes its data at once.
func (c *auditedCluster) remove(n *node) {
	c.t.Helper()
	c.shop.Drain(c.audited[n])
	c.members = slices.DeleteFunc(c.members, func(m *node) bool { return m == n })
	c.voter().removeMember(n.id())
	n.proc.Kill(time.Minute)
	try(c.t, os.RemoveAll(n.dir))
	leaderOf(c.t, c.members)
}

// abandon ends all members.
func (c *auditedCluster) abandon() {
	for _, n := range c.members {
		c.shop.Drain(c.audited[n])
		n.kill()
	}
	c.members = nil
}

// withTraffic calls step while clicks, sales, refunds and costs are sent. At least 100 clicks follow
// the step.
func (c *auditedCluster) withTraffic(step func()) {
	c.t.Helper()
	traffic := c.shop.Start(c.t.Context())
	step()
	before := c.shop.Totals().Clicks
	testwait.True(c.t, "more clicks are served", func() bool { return c.shop.Totals().Clicks >= before+100 })
	try(c.t, traffic.Stop())
}

// verify reports sales for old clicks of the given number of former members, and then checks
// every member's reports and the partners' postbacks.
func (c *auditedCluster) verify(after string, former int) {
	c.t.Helper()
	sold, err := c.shop.SellOldClicks(c.t.Context(), former)
	if err != nil || sold != former {
		c.t.Fatalf("after %s, clicks of %d former members were sold, want %d: %v", after, sold, former, err)
	}
	for _, n := range c.members {
		if err := c.shop.Verify(c.t.Context(), time.Minute, c.audited[n]); err != nil {
			c.t.Fatalf("after %s: %v\n%s", after, err, n.log)
		}
	}
	c.t.Logf("%s after %s: %+v", time.Now().Format("15:04:05.0"), after, c.shop.Totals())
}

// waitBackup waits for a scheduled backup in dir that began after the call, and returns its path.
func waitBackup(t *testing.T, dir string) (path string) {
	t.Helper()
	now := time.Now().UTC().Format("20060102T150405Z") + ".backup"
	testwait.True(t, "a new backup is made", func() bool {
		path = scheduledBackup(t, dir)
		return path[strings.LastIndexByte(path, '-')+1:] > now
	})
	return path
}

// TestReportsOutliveEveryNode destroys a disk, replaces all machines, removes a replica and restores
// backups. After each step, all reports must equal what was sent, except for the last seconds of the
// destroyed node's clicks, and sales of old clicks must reach their partners.
func TestReportsOutliveEveryNode(t *testing.T) {
	t.Parallel()
	first := startCluster(t, 3)
	partners := httptest.NewUnstartedServer(nil)
	shop, err := audit.Open(t.Context(), auditNode(first[0]), "http://"+partners.Listener.Addr().String(), 1)
	try(t, err)
	partners.Config.Handler = shop
	partners.Start()
	defer partners.Close()
	c := &auditedCluster{t: t, shop: shop, audited: map[*node]*audit.Node{}}
	c.add(first...)
	replica := c.join("replica", "replica")
	testwait.True(t, "all click data has two copies", func() bool { return replica.clickData().Protected })

	doomed := first[1]
	shop.Doom(c.audited[doomed])
	c.withTraffic(func() {
		began := time.Now()
		testwait.True(t, "some clicks are too old to be lost", func() bool { return time.Since(began) > audit.MaxLoss+time.Second })
		try(t, shop.Destroy(c.audited[doomed], func() error { return doomed.proc.Signal(os.Kill) }))
		c.remove(doomed)
		c.join("d", "voter")
	})
	c.verify("the loss of a disk", 1)

	backups := t.TempDir()
	c.flags = []string{"--backup-to", backups, "--backup-every", "2s"}
	c.withTraffic(func() {
		for _, old := range slices.Clone(c.members) {
			if old != replica {
				c.join("new-"+old.id(), "voter")
				c.remove(old)
			}
		}
	})
	c.verify("the replacement of all voters", 4)

	c.withTraffic(func() { c.remove(replica) })
	c.verify("the removal of the replica", 5)

	scheduled := waitBackup(t, backups)
	c.members[0].command("restore", scheduled).want(t, 1, "without data")
	c.verify("a restore into the same cluster", 0)

	// The new nodes have the same IDs as nodes in the backup.
	c.abandon()
	second := startCluster(t, 3)
	second[1].command("restore", scheduled).want(t, 0, "the click data of a, b, c, d, new-a, new-c, new-d, replica")
	second[2].command("restore", scheduled).want(t, 1, "without data")
	c.add(second...)
	c.verify("the restore of a scheduled backup", 8)

	c.withTraffic(func() {})
	archive := filepath.Join(t.TempDir(), "turnout.backup")
	second[2].command("backup", "--reports", "-o", archive).want(t, 0)
	c.abandon()
	third := startMember(t, "a", "", "")
	third.command("restore", archive).want(t, 0)
	c.add(third)
	c.verify("the restore of a file", 11)

	if sent := shop.Totals(); sent.Refunds == 0 || sent.CostImports == 0 {
		t.Errorf("the traffic was %+v, want refunds and costs", sent)
	}
}

// TestBackupNamesMissingClickData backs up a cluster while the only copy of a node's clicks is
// unavailable. The backup, the restore and later reports must name that node.
func TestBackupNamesMissingClickData(t *testing.T) {
	t.Parallel()
	a := startMember(t, "a", "", "")
	a.putLink("deal", "https://store.example/")
	b := startMember(t, "b", a.cluster(), a.joinToken(1), "--role", "replica")
	for _, n := range []*node{a, b} {
		testwait.True(t, "the node is ready", func() bool { _, status := n.try("GET", "/readyz", nil); return status == 200 })
		n.browse("/deal", "203.0.113.7")
	}
	testwait.True(t, "both clicks are counted", func() bool { _, clicks := a.costReport("by=day"); return clicks == 2 })
	testwait.True(t, "both nodes are known to have click data", func() bool { return a.clickData().Protected })
	a.call(200, "PATCH", "/v1/settings", `{"copy_clicks":false}`)
	testwait.True(t, "the copies are gone", func() bool {
		return !slices.ContainsFunc(a.clickData().Datasets, func(d api.Dataset) bool { return d.Copy != "" })
	})
	b.kill()
	archive, plain := filepath.Join(t.TempDir(), "archive.backup"), filepath.Join(t.TempDir(), "plain.backup")
	a.command("backup", "--reports", "-o", archive).want(t, 1, "was written, but lacks the click data of node b")
	a.command("backup", "-o", plain).want(t, 0)

	for _, test := range []struct {
		file    string
		clicks  int
		missing []string
	}{{archive, 1, []string{"b"}}, {plain, 0, []string{"a", "b"}}} {
		n := startNode(t)
		n.command("restore", test.file).want(t, 0, "lacks the click data of "+strings.Join(test.missing, ", ")+",")
		var report struct {
			Total struct{ Clicks int }
			Gaps  []struct{ Node string }
		}
		try(t, json.Unmarshal(n.call(200, "GET", "/v1/reports", nil), &report))
		var missing []string
		for _, gap := range report.Gaps {
			missing = append(missing, gap.Node)
		}
		slices.Sort(missing)
		if report.Total.Clicks != test.clicks || !slices.Equal(missing, test.missing) {
			t.Errorf("%s: the report has %d clicks and gaps for %q, want %d and %q", filepath.Base(test.file), report.Total.Clicks, missing, test.clicks, test.missing)
		}
	}
}
