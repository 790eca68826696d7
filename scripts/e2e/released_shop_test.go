//go:build e2e

// This file records and replays the "shop" data set: a single node that has run a campaign for
// three weeks, with history, sales, partners, costs and an automatic certificate. The clicks of the
// first day have left its click log, so their reports and attribution can't be rebuilt and must
// come from the files that the release wrote.

package e2e

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"turnout/internal/testwait"
	"turnout/scripts/freeport"
)

const (
	// shopPartnerAddr is the address in the partners' URLs. It is stored in the data, so it must be
	// the same in every run. No other test uses this IP address.
	shopPartnerAddr = "127.14.1.1:8090"

	shopSigningKey = "the key that signs for partner acme"
	shopHost       = "go.shop.example" // has an automatic certificate

	// The partners' counters, in the format of waitShop, as recorded and after the outage.
	shopWaiting   = "acme 3/3/1 blog 1/1/0"
	shopDelivered = "acme 6/0/1 blog 2/0/0"
)

// TestReleasedShop opens the shop's data directory, and then restores its backup into a new node.
func TestReleasedShop(t *testing.T) {
	forReleases(t, since(secondRelease), func(t *testing.T, rel *release) {
		rel.recordIfRequested(t)
		t.Run("data", func(t *testing.T) { testShopData(t, rel) })
		t.Run("backup", func(t *testing.T) { testShopBackup(t, rel) })
	})
}

func testShopData(t *testing.T, rel *release) {
	partners := startShopPartners(t)
	partners.down.Store(true)
	r := newReplay(t, rel, "shop", "shop")
	r.settle = waitShop
	n := r.start(unpackDir(t, rel.file("shop.tar.zst")), "--listen-tls", freeport.Address())
	waitShop(n, shopWaiting)
	r.script(n, "shop.reads")
	r.script(n, "shop.reports")
	r.command("report", "--by", "link,day", "--since", "2026-12-01", "--admin", n.admin, "--data-dir", n.dir)
	if rel.atLeast(fourthRelease) {
		r.script(n, "shop.commands")
	}
	r.check("the certificate of "+shopHost, certificateHash(t, n))

	partners.down.Store(false)
	waitShop(n, shopDelivered)
	r.check("the postbacks that were waiting", partners.take())

	r.script(n, "shop.calls")
	r.check("the postbacks for later sales", partners.take())
	if rel.atLeast(fourthRelease) {
		r.pin(n, "turnout postbacks retry --all")
		r.pin(n, "~turnout partners test blog")
	}
	n.stop()
	if log := n.log.String(); strings.Contains(log, `"level":"ERROR"`) {
		t.Errorf("the node logged an error:\n%s", log)
	}
	r.finish()
}

func testShopBackup(t *testing.T, rel *release) {
	partners := startShopPartners(t)
	r := newReplay(t, rel, "shop_backup", "shop")
	r.index = 0 // The new cluster assigns its own revisions.
	n := r.start(filepath.Join(t.TempDir(), "data"), "--node-id", "fresh")
	r.command("restore", rel.file("shop.backup"), "--admin", n.admin, "--data-dir", n.dir)
	// A backup lacks the key that decrypts acme's secret, so the operator has to set it again.
	n.call(200, "PUT", "/v1/partners/acme", shopPartners["acme"])
	r.hide(n.partner("acme").Settings.Secret, "SECRET")
	waitShop(n, shopDelivered)
	r.check("the postbacks that were waiting", partners.take())
	r.script(n, "shop.reads")
	r.call(n, "GET /v1/reports?since=2026-12-01&by=utm_campaign,day&sort=name")
	testwait.True(t, "the restored revenue is that of the shop", func() bool {
		return strings.Contains(string(n.call(200, "GET", "/v1/reports?since=2026-12-01", nil)), `"revenue":{"EUR":"453.66","GBP":"12.50","USD":"19.99"}`)
	})
	r.call(n, "POSTBACK click_id=$click_sold&txid=order-1&payout=80&currency=EUR&token=$token_postback")
	r.call(n, "POST /v1/changes/$change_import/undo")
	r.call(n, "GET /v1/export")
	n.stop()
	r.finish()
}

// waitShop waits until n has logged and counted all conversions, and the partners' counters equal
// want. For example, "acme 3/2/1 blog 1/0/0" means that acme was sent 3 postbacks, has 2 waiting and
// refused 1.
func waitShop(n *node, want string) {
	n.t.Helper()
	testwait.True(n.t, "all conversions are in the log", func() bool { return n.conversions().Waiting == 0 })
	n.stats("tents")
	testwait.Equal(n.t, "the partners have their counters", want, func() string {
		var v struct {
			Partners []struct {
				Name                   string
				Sent, Waiting, Refused int
			}
		}
		try(n.t, json.Unmarshal(n.call(200, "GET", "/v1/partners", nil), &v))
		var counters []string
		for _, p := range v.Partners {
			counters = append(counters, fmt.Sprintf("%s %d/%d/%d", p.Name, p.Sent, p.Waiting, p.Refused))
		}
		return strings.Join(counters, " ")
	})
}

// certificateHash completes a TLS handshake with n for shopHost, and returns the SHA-256 hash of the
// certificate chain. It doesn't verify the chain, which has expired by the real clock.
func certificateHash(t *testing.T, n *node) string {
	t.Helper()
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: time.Minute}, "tcp", n.tls, &tls.Config{ServerName: shopHost, InsecureSkipVerify: true})
	try(t, err)
	defer conn.Close()
	chain := conn.ConnectionState().PeerCertificates
	try(t, chain[0].VerifyHostname(shopHost))
	hash := sha256.New()
	for _, cert := range chain {
		hash.Write(cert.Raw)
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}

// shopPartners holds the settings of the shop's partners, by name. Acme gets signed GET requests,
// and blog gets unsigned forms.
var shopPartners = map[string]string{
	"acme": `{"url":"http://` + shopPartnerAddr + `/acme?tx={txid}&seq={seq}&status={status}&sum={payout}&cur={currency}&cid={sub2}&country={country}&incomplete={incomplete}",` +
		`"statuses":["lead","sale","rejected"],"params":{"sub1":"acme"},"payout_share":"70",` +
		`"secret":"whsec_` + base64.StdEncoding.EncodeToString([]byte(shopSigningKey)) + `"}`,
	"blog": `{"url":"http://` + shopPartnerAddr + `/blog?tx={txid}&sum={payout}&link={slug}&click={click_id}&campaign={query.utm_campaign}","method":"POST","tags":["blog"]}`,
}

// A shopPartnerServer receives the postbacks for both partners.
type shopPartnerServer struct {
	down           atomic.Bool // respond with 503
	refuseDisputed atomic.Bool // respond to the order "disputed" with 422

	mu       sync.Mutex
	received map[string]bool // a set, because a postback may arrive twice
}

// startShopPartners serves shopPartnerAddr until the test ends. If another test is using the
// address, it waits for that test to end.
func startShopPartners(t *testing.T) *shopPartnerServer {
	t.Helper()
	var ln net.Listener
	testwait.Within(5*time.Minute).True(t, shopPartnerAddr+" is free", func() bool {
		var err error
		ln, err = net.Listen("tcp", shopPartnerAddr)
		return err == nil
	})
	s := &shopPartnerServer{received: map[string]bool{}}
	server := &http.Server{Handler: s}
	go server.Serve(ln)
	t.Cleanup(func() { server.Close() })
	return s
}

func (s *shopPartnerServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	params := r.URL.RawQuery + string(body)
	switch {
	case err != nil || s.down.Load():
		http.Error(w, "maintenance", http.StatusServiceUnavailable)
	case s.refuseDisputed.Load() && strings.Contains(params, "tx=disputed"):
		http.Error(w, "unknown order", http.StatusUnprocessableEntity)
	default:
		id := r.Header.Get("Webhook-Id")
		mac := hmac.New(sha256.New, []byte(shopSigningKey))
		fmt.Fprintf(mac, "%s.%s.%s", id, r.Header.Get("Webhook-Timestamp"), params)
		signed := r.Header.Get("Webhook-Signature") == "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil))
		s.mu.Lock()
		defer s.mu.Unlock()
		s.received[fmt.Sprintf("%s %s %s id=%s signed=%t", r.Method, r.URL.Path, params, id, signed)] = true
	}
}

// take returns the postbacks that were accepted since the previous call, in sorted order.
func (s *shopPartnerServer) take() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := slices.Sorted(maps.Keys(s.received))
	clear(s.received)
	return list
}
