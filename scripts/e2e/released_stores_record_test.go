//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"turnout/internal/testwait"
	"turnout/scripts/mockstore"
)

// A storesRecorder fills the cluster of the stores data set.
type storesRecorder struct {
	t      *testing.T
	a, b   *node
	made   scriptValues
	visits int // number of visits so far, from which each visitor's address is derived
}

// recordStores records stores.tar.zst, stores.backup and stores_scheduled.tar.zst. It runs the release
// on three different days, and returns the values that the data set's scripts refer to.
func recordStores(t *testing.T, rel *release) scriptValues {
	// The cluster addresses are stored in the data, so they use IP addresses that no other test listens on.
	member := func(id, address string) *node {
		return releasedNode(t, rel.program(t), filepath.Join(t.TempDir(), "data"), recordTime, "--node-id", id, "--cluster", address)
	}
	s := &storesRecorder{t: t, a: member("a", "127.14.2.1:18382"), b: member("b", "127.14.2.2:18382"), made: scriptValues{}}

	s.a.ahead = time.Until(recordTime.AddDate(0, 0, -40))
	s.a.start()
	s.b.ahead, s.b.args = s.a.ahead, append(s.b.args, "--join", s.a.cluster(), "--join-token", s.a.joinToken(1))
	s.b.start()
	waitVoters(t, []*node{s.a, s.b})
	s.sell()
	s.restart(time.Until(recordTime.AddDate(0, 0, -15)))
	s.payNovember()
	s.restart(time.Until(recordTime))
	s.finalDay()
	try(t, os.WriteFile(rel.file("stores.backup"), s.b.call(200, "GET", "/v1/backup?reports=true", nil), 0o644))

	scheduled := filepath.Join(recordSinkDir, "backups")
	try(t, os.Mkdir(scheduled, 0o700))
	s.restart(s.a.ahead, "--backup-to", scheduled)
	testwait.True(t, "a scheduled backup is made", func() bool { return scheduledBackup(t, scheduled) != "" })
	packDir(t, scheduled, rel.file("stores_scheduled.tar.zst"))

	s.loseLeader()
	packDir(t, s.b.dir, rel.file("stores.tar.zst"))
	return s.made
}

// restart restarts both nodes with the given clock offset and additional flags.
func (s *storesRecorder) restart(ahead time.Duration, flags ...string) {
	nodes := []*node{s.a, s.b}
	for _, n := range nodes {
		waitCopied(n, nodes)
	}
	// Without a majority, the last node can't transfer leadership for a clean stop.
	s.b.stop()
	s.a.kill()
	for _, n := range nodes {
		n.ahead, n.args = ahead, append(n.args, flags...)
		n.start()
	}
	waitVoters(s.t, nodes)
}

// sell sets up the stores and the partners, and books the orders of November.
func (s *storesRecorder) sell() {
	a := s.a
	a.call(200, "PATCH", "/v1/settings", `{"conversions":{"default_currency":"EUR","window_days":60},
		"partner_page_host":"partners.shop.example","alerts":{"mute":["TurnoutDiskNearlyFull"]}}`)
	putStores(a)
	a.call(201, "PUT", "/v1/partners/mia", `{"tags":["mia"],"coupons":["MIA10"],"commission":{"percent":"12.5","renewal_months":12}}`)
	a.call(201, "PUT", "/v1/partners/leo", `{"tags":["leo"],"commission":{"amount":"5.00","currency":"EUR","hold_days":14}}`)
	for _, partner := range []string{"mia", "leo"} {
		a.call(201, "PUT", "/v1/links/"+partner, fmt.Sprintf(`{"target":"https://store.example/?cid={click_id}","tags":[%q]}`, partner))
	}
	s.made["token_mia"], _ = a.createToken(`{"name":"mia","partner":"mia"}`)
	a.call(201, "POST", "/v1/bans", `{"prefix":"198.51.100.7","ttl":"7d"}`)
	s.b.call(200, "GET", "/v1/settings?consistent=true", nil)

	s.order("subscription", s.click(a, "/mia?utm_campaign=autumn"))
	s.order("yen", s.click(s.b, "/leo?sub1=reel"))
	s.order("coupon", "")
	s.order("forgotten", s.click(a, "/mia?sub2=first-"+erasedBuyer))
	waitSignal(a, "/mia", "198.51.100.7", "banned")
	s.order("invalid", clickIDOf(s.t, a.visitFrom("/mia", "198.51.100.7", "US", desktop)))
	s.made["click_dinar"] = s.click(a, "/mia?utm_campaign=gulf")
	a.call(201, "POST", "/v1/conversions", `{"click_id":"`+s.made["click_dinar"]+`","txid":"by-hand","payout":"12.345","currency":"KWD"}`)
	s.made["click_unsold"] = s.click(a, "/leo?sub1=story")
	waitBooked(a, 6)
}

// payNovember pays the statements of November, and erases a buyer.
func (s *storesRecorder) payNovember() {
	a := s.a
	s.made["refunded_yen"] = s.now()
	sendOrder(s.b, "yen", s.made, mockstore.Store.Refunded)
	waitBooked(a, 6)
	payStatement(a, "leo", "2026-11")
	a.call(200, "POST", "/v1/statements/leo/reopen", `{"month":"2026-11"}`)
	payStatement(a, "leo", "2026-11")
	payStatement(a, "mia", "2026-11")
	s.made["erasure_complete"] = eraseClick(a, s.made["click_forgotten"])
	waitErasure(a, s.made["erasure_complete"], "erased")
}

// finalDay books the orders and refunds of December, imports costs, and erases another buyer.
func (s *storesRecorder) finalDay() {
	a := s.a
	waitErasure(a, s.made["erasure_complete"], "complete")
	a.call(200, "PUT", "/v1/partners/mia", `{"tags":["mia"],"coupons":["MIA10"],"commission":{"percent":"15","renewal_months":12}}`)
	s.order("renewal", "")
	s.order("held", s.click(a, "/leo?sub2=second-"+erasedBuyer))
	s.made["refunded_coupon"] = s.now()
	sendOrder(s.b, "coupon", s.made, mockstore.Store.Refunded)
	a.call(201, "PUT", "/v1/mappings/ads", `{"kind":"costs","currency":"EUR","source":"ads"}`)
	a.call(200, "POST", "/v1/import/costs?mapping=ads", "Day,Campaign,Cost\n2026-11-10,autumn,7.50\n")
	s.made["click_waiting"] = s.click(a, "/mia?utm_campaign=advent")
	waitBooked(a, 8)
	s.made["erasure_unfinished"] = eraseClick(a, s.made["click_held"])
	waitErasure(a, s.made["erasure_unfinished"], "erased")
}

// loseLeader kills node a, sends events to node b, which can't book them, and kills b too.
func (s *storesRecorder) loseLeader() {
	waitCopied(s.a, []*node{s.a, s.b})
	s.b.call(200, "GET", "/v1/settings?consistent=true", nil)
	s.a.kill()
	testwait.True(s.t, "node b has no leader", func() bool { return s.b.view().Leader == "" })
	s.order("waiting", s.made["click_waiting"])
	s.made["refunded_subscription"] = s.now()
	sendOrder(s.b, "subscription", s.made, mockstore.Store.Refunded)
	s.made["index"] = s.b.appliedIndex()
	s.b.kill()
}

// now returns the time of the nodes' clocks, rounded up to a second, in RFC 3339 format.
func (s *storesRecorder) now() string {
	return time.Now().Add(s.a.ahead.Truncate(time.Second) + time.Second).UTC().Format(time.RFC3339)
}

// click follows path on n as a new visitor, and returns the click ID.
func (s *storesRecorder) click(n *node, path string) string {
	s.t.Helper()
	s.visits++
	return clickIDOf(s.t, n.visitFrom(path, fmt.Sprintf("100.64.%d.1", s.visits), []string{"DE", "FR", "US"}[s.visits%3], []string{iphone, desktop}[s.visits%2]))
}

// order places the named order of storeOrders for the given click, if any, and sends its events to node b.
func (s *storesRecorder) order(name, click string) {
	s.t.Helper()
	s.made["placed_"+name] = s.now()
	if click != "" {
		s.made["click_"+name] = click
	}
	sendOrder(s.b, name, s.made, mockstore.Store.Paid)
}

// payStatement marks a statement as paid, with the amounts that it shows.
func payStatement(n *node, partner, month string) {
	n.t.Helper()
	var statement struct {
		Total struct{ Payable map[string]string }
	}
	try(n.t, json.Unmarshal(n.call(200, "GET", "/v1/statements/"+partner+"?consistent=true&month="+month, nil), &statement))
	n.call(200, "POST", "/v1/statements/"+partner+"/pay", map[string]any{"month": month, "payable": statement.Total.Payable, "reference": "transfer to " + strings.ToUpper(partner)})
}

// eraseClick erases a click, and returns the ID of the erasure.
func eraseClick(n *node, click string) string {
	n.t.Helper()
	var receipt struct{ ID string }
	try(n.t, json.Unmarshal(n.call(200, "POST", "/v1/clicks/erase", `{"click_ids":["`+click+`"]}`), &receipt))
	return receipt.ID
}
