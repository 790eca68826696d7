package storefront

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"turnout/raftstore/link"
	"turnout/redirect"
	"turnout/sales/salesapi"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
	"turnout/sales/state/stores"
)

// A fakeCluster has the WooCommerce store "shop". It learns of the store "new" when it catches up.
type fakeCluster struct {
	mu       sync.Mutex // guards the following fields
	caughtUp bool
	err      error          // returned by BookOrders
	booked   map[string]int // number of updates by order
}

var storesUpdated = time.Now().Add(-time.Hour)

func (c *fakeCluster) Stores() map[string]stores.Store {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := map[string]stores.Store{}
	for name, secret := range map[string]string{"shop": link.EncryptedSecret + "secret", "restored": link.EncryptedSecret + "lost", "empty": "", "new": "secret"} {
		if name != "new" || c.caughtUp {
			all[name] = stores.Store{Name: name, Value: stores.Settings{Kind: stores.WooCommerce, Secret: secret}, Revision: 1, Updated: storesUpdated}
		}
	}
	return all
}

func (*fakeCluster) Partners() map[string]partners.Entry { return nil }

func (*fakeCluster) PruneOrders(context.Context) error { return nil }

func (c *fakeCluster) BookOrders(_ context.Context, updates []stores.Update, _ uint64) (results []stores.Result, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return nil, c.err
	}
	for _, u := range updates {
		c.booked[u.Order]++
		results = append(results, stores.Result{Outcome: stores.Booked})
	}
	return results, nil
}

func (c *fakeCluster) CatchUp() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.caughtUp = true
	return nil
}

func (*fakeCluster) ClickOfOrder(string, time.Time, time.Time) (*conversions.Conversion, bool, error) {
	return nil, false, errors.New("no click")
}

func open(t *testing.T, path string) (*Receiver, *fakeCluster) {
	c := &fakeCluster{booked: map[string]int{}}
	r, err := Open(Options{
		Path: path, NodeID: "a", Orders: c, CouponOwner: c.CouponOwner, Clicks: c, Logger: slog.New(slog.DiscardHandler), LogOffset: func() uint64 { return 0 },
		Attribute: func(context.Context, []conversions.Conversion) []conversions.Attribution { return nil },
		Decrypt: func(_ context.Context, encrypted string) (string, error) {
			if plain := strings.TrimPrefix(encrypted, link.EncryptedSecret); plain != "lost" {
				return plain, nil
			}
			return "", errors.New("the key is missing")
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	})
	return r, c
}

// call sends body to a store, signed with secret, and returns the status and outcome.
func call(r *Receiver, store, secret, body string) string {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(body))
	headers := map[string]string{"X-WC-Webhook-Topic": "order.updated", "X-WC-Webhook-Signature": base64.StdEncoding.EncodeToString(mac.Sum(nil))}
	if secret == "none" {
		headers = nil
	}
	a := r.StoreCall(&redirect.StoreCall{Store: store, Header: func(name string) string { return headers[name] }, Body: []byte(body)})
	return fmt.Sprint(a.Status, " ", a.Outcome, " ", a.Verified)
}

func order(id int) string {
	return fmt.Sprintf(`{"id":%d,"status":"completed","currency":"USD","total":"1.00"}`, id)
}

func TestUnverifiedCallsWriteNothing(t *testing.T) {
	dir := t.TempDir()
	r, _ := open(t, filepath.Join(dir, "inbox"))
	for _, tt := range []struct{ store, secret, body, want string }{
		{"shop", "none", "webhook_id=7", "200 ignored false"},
		{"empty", "none", "webhook_id=7", "200 ignored false"},
		{"shop", "none", order(1), "401 refused false"},
		{"nowhere", "secret", order(1), "404 refused false"},
	} {
		if got := call(r, tt.store, tt.secret, tt.body); got != tt.want {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
	if problems := r.Problems(); len(problems) > 0 {
		t.Errorf("pings and unsigned calls are reported as %v", problems)
	}
	for _, tt := range []struct{ store, secret, body, want string }{
		{"shop", "wrong", order(1) + strings.Repeat(" ", redirect.SmallStoreBody), "401 refused false"},
		{"empty", "", order(1), "401 refused false"},
		{"restored", "", order(1), "503 refused false"},
	} {
		if got := call(r, tt.store, tt.secret, tt.body); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.store, got, tt.want)
		}
	}
	for range 2 * maxUnverified {
		call(r, "shop", "wrong", order(1))
	}
	if events, _, err := r.StoreEvents(salesapi.StoreEventFilter{Store: "shop", Limit: 1000}); err != nil || len(events) != maxUnverified {
		t.Errorf("%d events are listed (%v), want %d", len(events), err, maxUnverified)
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("the directory has %v, %v", files, err)
	}
	if problems := r.Problems(); len(problems) != 3 || !strings.Contains(problems[2].Reason, "doesn't match") {
		t.Errorf("the problems are %v, want one for each of three stores", problems)
	}
	if problems := r.problemsAt(time.Now().Add(failureLifetime)); len(problems) > 0 {
		t.Errorf("a day later, the problems are %v", problems)
	}
}

func TestCallsThatTheServerRefusedAreListed(t *testing.T) {
	r, _ := open(t, filepath.Join(t.TempDir(), "inbox"))
	r.StoreCall(&redirect.StoreCall{Store: "shop", Header: func(string) string { return "signature" }, Refusal: "too large"})
	events, _, err := r.StoreEvents(salesapi.StoreEventFilter{Store: "shop", Outcome: salesapi.StoreEventRefused, Limit: 10})
	if err != nil || len(events) != 1 || events[0].Reason != "too large" || len(r.Problems()) != 1 {
		t.Errorf("the events are %+v (%v), and the problems %v", events, err, r.Problems())
	}
}

func TestWrongSignaturesAreAProblemOnlyWithoutValidEvents(t *testing.T) {
	r, _ := open(t, filepath.Join(t.TempDir(), "inbox"))
	for i, step := range []struct {
		secret     string
		now, later int // problems at once, and after suspectDelay
	}{
		{"wrong", 1, 1}, // The secret has never worked.
		{"secret", 0, 0},
		{"wrong", 0, 0},
		{"wrong", 0, 0},
		{"wrong", 0, 1},
		{"secret", 0, 0},
	} {
		call(r, "shop", step.secret, `{"id":1,"status":"checkout-draft"}`)
		if got := r.Problems(); len(got) != step.now {
			t.Errorf("after call %d, the problems are %v, want %d", i+1, got, step.now)
		}
		if got := r.problemsAt(time.Now().Add(suspectDelay)); len(got) != step.later {
			t.Errorf("a while after call %d, the problems are %v, want %d", i+1, got, step.later)
		}
	}
}

func TestEventWithTooManyItemsIsNotDecoded(t *testing.T) {
	r, _ := open(t, filepath.Join(t.TempDir(), "inbox"))
	call(r, "shop", "secret", `{"id":1,"line_items":[`+strings.Repeat("null,", 200_000)+`null]}`)
	if got := r.Problems(); len(got) != 1 || !strings.Contains(got[0].Reason, "200001 entries, want at most 100000") {
		t.Errorf("the problems are %v", got)
	}
}

func TestGoodEventEndsAFailure(t *testing.T) {
	r, _ := open(t, filepath.Join(t.TempDir(), "inbox"))
	if got := call(r, "new", "secret", `{"id":1}`); got != "200 invalid true" || len(r.Problems()) != 1 {
		t.Errorf("for an unreadable event to a new store, got %s and the problems %v", got, r.Problems())
	}
	if got := call(r, "new", "secret", `{"id":1,"status":"checkout-draft"}`); got != "200 ignored true" || len(r.Problems()) != 0 {
		t.Errorf("for a good event, got %s and the problems %v", got, r.Problems())
	}
}

func TestEventsWaitForALeaderAcrossARestart(t *testing.T) {
	const events = maxRecent + 100
	path := filepath.Join(t.TempDir(), "inbox")
	r, cluster := open(t, path)
	cluster.err = errors.New("there is no leader")
	r.health.setStalled(cluster.err)
	var senders sync.WaitGroup
	for id := range events {
		senders.Go(func() {
			if got := call(r, "shop", "secret", order(id+1)); got != "200 waiting true" {
				t.Errorf("got %s", got)
			}
		})
	}
	senders.Wait()
	if _, err := (&booker{Receiver: r}).bookBatch(t.Context()); !errors.Is(err, cluster.err) {
		t.Errorf("booking without a leader: got %v", err)
	}
	if problems := r.problemsAt(time.Now().Add(2 * stallTimeout)); len(problems) != 1 || !strings.Contains(problems[0].Reason, "no leader") {
		t.Errorf("the problems are %v", problems)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	if got := call(r, "shop", "secret", order(1)); got != "503 refused true" {
		t.Errorf("if the event can't be stored, got %s", got)
	}

	r, cluster = open(t, path)
	if activity, err := r.StoreActivity(); err != nil || activity["shop"].Waiting != events {
		t.Errorf("after the restart, the activity is %v, %v", activity, err)
	}
	for b, n := (&booker{Receiver: r}), 1; n > 0; {
		var err error
		if n, err = b.bookBatch(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for id := range events {
		if n := cluster.booked[fmt.Sprint(id+1)]; n != 1 {
			t.Fatalf("order %d was booked %d times", id+1, n)
		}
	}
	list, waiting, err := r.StoreEvents(salesapi.StoreEventFilter{Store: "shop", Outcome: salesapi.StoreEventBooked, Limit: events})
	if err != nil || waiting != 0 || len(list) != maxRecent {
		t.Errorf("%d events are listed and %d wait (%v), want %d and 0", len(list), waiting, err, maxRecent)
	}
	if err := r.inbox.dropRecent(nil); err != nil {
		t.Fatal(err)
	}
	if list, _, err := r.StoreEvents(salesapi.StoreEventFilter{Store: "shop", Limit: 1}); err != nil || len(list) > 0 {
		t.Errorf("a deleted store has the events %v, %v", list, err)
	}
}

func TestDamagedInboxIsMovedAside(t *testing.T) {
	path := filepath.Join(t.TempDir(), "inbox")
	if err := os.WriteFile(path, []byte(strings.Repeat("damaged ", 4096)), 0o600); err != nil {
		t.Fatal(err)
	}
	r, _ := open(t, path)
	if _, err := os.Stat(path + ".damaged"); err != nil {
		t.Error(err)
	}
	if got := call(r, "shop", "secret", `{"id":1,"status":"checkout-draft"}`); got != "200 ignored true" {
		t.Errorf("got %s", got)
	}
}

func (c *fakeCluster) CouponOwner(code string, _ time.Time) (string, error) {
	name, _ := partners.ByCoupon(c.Partners(), code)
	return name, nil
}

func (*fakeCluster) CouponWins() bool { return false }

func (*fakeCluster) BookedClick(string, string) (*conversions.Conversion, error) { return nil, nil }
