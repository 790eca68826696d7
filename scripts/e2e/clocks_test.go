//go:build e2e

package e2e

import (
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"turnout/clicklog/click"
	"turnout/internal/testwait"
	"turnout/sales/salesapi"
	"turnout/scripts/clock"
	"turnout/scripts/freeport"
	"turnout/scripts/mockstore"
)

var allClocks = flag.Bool("all-clocks", false, "run all 18 cases of TestWrongClock, instead of two")

// rightClock is the offset of a clock that counts as right. With 0, it couldn't be changed later.
const rightClock = time.Nanosecond

// almostExpired is the age of the oldest sale and cost.
const almostExpired = 399 * 24 * time.Hour

// TestWrongClock moves a node's clock, restarts the node, and corrects the clock, with traffic after
// each step. Nothing from before may be gone, and everything must be recorded afterwards.
func TestWrongClock(t *testing.T) {
	t.Parallel()
	for _, role := range []string{"single", "leader", "follower"} {
		for _, hours := range []int{1, -1, 48, -48, 8760, -8760} {
			name := fmt.Sprintf("%s%+dh", role, hours)
			if *allClocks || name == "single+8760h" || name == "leader+48h" {
				t.Run(name, func(t *testing.T) { testWrongClock(t, role, time.Duration(hours)*time.Hour) })
			}
		}
	}
}

func testWrongClock(t *testing.T, role string, offset time.Duration) {
	s := startClockShop(t, role)
	longAgo := time.Now().Add(-almostExpired)
	s.importCost(longAgo)
	s.write("POST", "/v1/bans", `{"prefix":"192.0.2.1","ttl":"50m"}`)
	early := s.visit()
	s.sell(s.visit(), "before")
	s.write("POST", "/v1/click-keys/rotate", "")
	s.awaitSales()
	s.restart() // Each restart ends a block of click origins, which can then expire.

	s.setClock(offset)
	// A member whose clock is a year off may be refused for its certificate.
	canWrite := role == "single" || offset.Abs() < 10*24*time.Hour
	var meanwhile string
	for i := range 2 {
		testwait.True(t, "the node has noticed its clock", func() bool {
			meanwhile = s.visit()
			return time.Until(s.timeOf(meanwhile)) > offset/2
		})
		if canWrite {
			s.sell(meanwhile, fmt.Sprint("meanwhile-", i))
			s.importCost(time.Now().Add(min(offset, 0)).AddDate(0, 0, -i))
			s.write("POST", "/v1/bans", `{"prefix":"198.51.100.1","ttl":"100h"}`)
		}
		if i == 0 {
			s.restart()
		}
	}

	s.setClock(rightClock)
	waitVoters(t, s.nodes)
	testwait.True(t, "click IDs have the right time", func() bool { return time.Since(s.timeOf(s.visit())).Abs() < time.Minute })
	s.sell(early, "late")
	s.sell(meanwhile, "misdated")
	s.sell(s.visit(), "after")
	s.send(mockstore.WooCommerce{}.Paid(&mockstore.Order{ID: 2, Reference: s.visit(), Time: time.Now(), Currency: "USD", Goods: 10_00}))
	s.sales++
	s.awaitSales()

	if len(s.bans("192.0.2.0/24")) != 1 {
		t.Error("the ban is gone")
	}
	costs := "by=day&since=" + longAgo.UTC().Format(time.DateOnly) + "&until=" + longAgo.UTC().AddDate(0, 0, 1).Format(time.DateOnly)
	if got, _ := s.costReport(costs); !strings.HasSuffix(got, "total 7.00") {
		t.Errorf("the old costs are %s, want 7.00", got)
	}
	var log salesapi.PostbackList
	s.get("/v1/postbacks?limit=1000&node="+s.id(), &log)
	for _, order := range []string{"before", "after"} {
		if !slices.ContainsFunc(log.Postbacks, func(p salesapi.PostbackRecord) bool { return p.TxID == order && time.Until(p.Time) < time.Minute }) {
			t.Errorf("the postback log lacks the order %q: %+v", order, log.Postbacks)
		}
	}
	s.awaitVisits(s.node)
	if role == "single" && offset > 0 {
		s.setClock(offset)
		s.awaitVisits(s.node)
	}
	if others := slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool { return n == s.node }); len(others) > 0 && *allClocks {
		// The copy must have kept up too.
		others[0].removeMember(s.id())
		s.awaitVisits(others[0])
	}
}

// A clockShop sends traffic to the node whose clock is changed, and counts it.
type clockShop struct {
	program
	nodes  []*node
	leads  bool
	clicks map[string]time.Duration // the offset of the clock at each click
	sales  int
}

func startClockShop(t *testing.T, role string) *clockShop {
	s := &clockShop{leads: role == "leader", clicks: map[string]time.Duration{}}
	var join []string
	for _, id := range []string{"a", "b", "c"} {
		args := nodeArgs(append([]string{"--node-id", id, "--cluster", freeport.Address()}, join...)...)
		s.node = &node{t: t, dir: filepath.Join(t.TempDir(), "data"), args: args, ahead: rightClock}
		s.start()
		s.nodes = append(s.nodes, s.node)
		if id == "a" {
			openDeal(s.node)
			s.put("/v1/stores/shop", map[string]string{"kind": "woocommerce", "secret": storeSecret("shop")})
			s.put("/v1/partners/mia", `{"params":{"sub1":"mia"},"commission":{"percent":"10"}}`)
			s.sellLongAgo()
			join = []string{"--join", s.cluster(), "--join-token", s.joinToken(2)}
		}
		if role == "single" {
			break
		}
	}
	waitVoters(t, s.nodes)
	s.node = s.nodes[0]
	return s
}

// setClock sets the node's clock. Before it sets a wrong time, it gives the node its role.
func (s *clockShop) setClock(offset time.Duration) {
	if leader := "b"; len(s.nodes) > 1 && offset != rightClock {
		if s.leads {
			leader = "a"
		}
		waitVoters(s.t, s.nodes)
		testwait.True(s.t, leader+" leads", func() bool {
			s.try("POST", "/v1/cluster/transfer", fmt.Sprintf(`{"to":%q}`, leader))
			return s.view().Leader == leader
		})
	}
	s.ahead = offset
	try(s.t, clock.Set(s.proc.PID(), offset))
}

// sellLongAgo adds a sale that is about to expire. The node must still be alone.
func (s *clockShop) sellLongAgo() {
	s.setClock(-almostExpired)
	s.command("conversions", "add", "--partner", "mia", "--txid", "old", "--payout", "10", "--currency", "USD").want(s.t, 0)
	s.sales++
	s.setClock(rightClock)
	s.restart()
	testwait.True(s.t, "the node's certificate is valid", func() bool { return s.metric("turnout_peer_certificate_expiry_seconds") > 0 })
}

func (s *clockShop) restart() {
	s.stop()
	s.start()
}

// write sends a request to the admin API, and repeats it while the cluster has no leader.
func (s *clockShop) write(method, path, body string) {
	s.t.Helper()
	testwait.True(s.t, "a response to "+path, func() bool {
		out, status := s.try(method, path, body)
		if status >= 300 && status < 503 {
			s.t.Fatalf("%s %s: status %d: %s", method, path, status, out)
		}
		return status < 300
	})
}

func (s *clockShop) importCost(day time.Time) {
	s.t.Helper()
	s.write("POST", "/v1/import/costs", "Day,Campaign name,Amount spent (EUR)\n"+day.UTC().Format(time.DateOnly)+",Winter,7\n")
}

// visit returns the ID of a new click that belongs to the partner.
func (s *clockShop) visit() string {
	s.t.Helper()
	id := s.buyerClick("/deal?sub1=mia")
	if _, seen := s.clicks[id]; seen {
		s.t.Fatalf("the click ID %q was issued twice", id)
	}
	s.clicks[id] = s.ahead
	return id
}

func (s *clockShop) timeOf(clickID string) time.Time {
	id, err := click.ParseID([]byte(clickID))
	try(s.t, err)
	return id.Time
}

func (s *clockShop) sell(clickID, order string) {
	s.t.Helper()
	s.book(clickID, "payout=10&txid="+order)
	s.sales++
}

func (s *clockShop) awaitSales() {
	s.t.Helper()
	testwait.Equal(s.t, "the partner has all sales", strings.Repeat("mia:1.00 ", s.sales), func() (got string) {
		var page struct {
			Conversions []struct{ Partner, Commission string }
		}
		s.get("/v1/conversions", &page)
		for _, c := range page.Conversions {
			got += c.Partner + ":" + c.Commission + " "
		}
		return got
	})
}

// awaitVisits waits until the reports of n count all visits that aren't dated in its future.
func (s *clockShop) awaitVisits(n *node) {
	s.t.Helper()
	want := 0
	for _, offset := range s.clicks {
		if offset <= n.ahead {
			want++
		}
	}
	path := "/v1/reports?by=link&since=" + time.Now().Add(n.ahead-almostExpired).UTC().Format(time.DateOnly)
	testwait.Equal(s.t, "reports count all visits", want, func() int { return n.dealReport(path).Total.visits() })
}
