package redirect_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"turnout/internal/testwait"
	"turnout/redirect"
)

// echoStores implements Stores. Its response describes the call, which is verified if it has the header
// signed.
type echoStores struct {
	refusals chan string // if not nil, receives the store and reason of each refused call
}

const signed = "X-Signature: valid"

func (s echoStores) StoreCall(c *redirect.StoreCall) redirect.StoreResponse {
	if c.Refusal != "" && s.refusals != nil {
		s.refusals <- c.Store + ": " + c.Refusal
	}
	return redirect.StoreResponse{Status: 200, Verified: c.Header("X-Signature") == "valid", Outcome: "booked", Reason: fmt.Sprint(c.Store, " ", c.Header("x-wc-webhook-topic"), " ", len(c.Body))}
}

func startWithStores(t *testing.T) *node {
	return start(t, redirect.Options{Stores: echoStores{}, ReadTimeout: 10 * time.Minute}, newLink("a", "https://t.example/"))
}

func storeHead(version string, fields ...string) string {
	return "POST /_/stores/shop?x=1 " + version + "\r\nHost: h\r\nX-WC-Webhook-Topic: order.updated\r\n" + strings.Join(fields, "\r\n") + "\r\n\r\n"
}

func storePost(version string, size int) string {
	return storeHead(version, fmt.Sprint("Content-Length: ", size)) + strings.Repeat("x", size)
}

func chunkedStorePost(size int) string {
	return storeHead("HTTP/1.1", "Transfer-Encoding: chunked") + fmt.Sprintf("1\r\nx\r\n%x\r\n%s\r\n0\r\n\r\n", size-1, strings.Repeat("x", size-1))
}

func wantStoreCall(t *testing.T, name string, size int, res *http.Response, body string) {
	t.Helper()
	if want := fmt.Sprintf(`{"outcome":"booked","reason":"shop order.updated %d"}`+"\n", size); res.StatusCode != 200 || body != want {
		t.Errorf("%s: got %d %q, want %q", name, res.StatusCode, body, want)
	}
}

func TestStorePathRefusesOtherRequests(t *testing.T) {
	n := serveSecure(t, startWithStores(t))
	tooLong := fmt.Sprint("Content-Length: ", redirect.MaxStoreBody+1)
	for request, want := range map[string]int{
		storeHead("HTTP/1.1", tooLong):                                                     413,
		storeHead("HTTP/1.1", tooLong, "Expect: 100-continue"):                             413,
		storeHead("HTTP/1.1", "Transfer-Encoding: chunked") + "400001\r\n":                 413,
		"GET /_/stores/shop HTTP/1.1\r\nHost: h\r\n\r\n":                                   405,
		"PUT /_/stores/shop HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n":              405,
		"POST /_/storesshop HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\n{}":            405,
		"POST /_/postback HTTP/1.1\r\nHost: h\r\nContent-Length: 100000\r\n\r\nclick_id=a": 413,
	} {
		if res, _ := n.dial().send(request).readResponse("POST"); res.StatusCode != want {
			t.Errorf("%q: got %d, want %d", request, res.StatusCode, want)
		}
	}
	if res, _, err := roundTrip(n.http3Client(), storePost("HTTP/1.1", redirect.MaxStoreBody+1)); err != nil || res.StatusCode != 413 {
		t.Errorf("over HTTP/3: got %v, %v, want 413", res, err)
	}
	if clicks := n.log.take(); len(clicks) != 0 {
		t.Errorf("%d clicks were recorded", len(clicks))
	}
}

func TestLargeStoreEventsShareAMemoryBudget(t *testing.T) {
	n := startWithStores(t)
	head := storeHead("HTTP/1.1", fmt.Sprint("Content-Length: ", redirect.MaxStoreBody), "Expect: 100-continue")
	var slow []*client
	for range 16 {
		c := n.dial().send(head)
		if got := c.readHead(); !strings.Contains(got, " 100 ") {
			t.Fatalf("sender %d got %q", len(slow), got)
		}
		slow = append(slow, c)
	}
	for _, request := range []string{head, storeHead("HTTP/1.1", "Content-Length: 100000"), storeHead("HTTP/1.1", "Transfer-Encoding: chunked") + "20000\r\n"} {
		if res, _ := n.dial().send(request).readResponse("POST"); res.StatusCode != 503 || res.Header.Get("Retry-After") == "" {
			t.Errorf("%q: got %d %v, want 503 with Retry-After", request, res.StatusCode, res.Header)
		}
	}
	res, body := n.dial().send(chunkedStorePost(1000)).readResponse("POST")
	wantStoreCall(t, "a small event", 1000, res, body)

	// Both a finished request and a broken one return their shares.
	res, body = slow[0].send(strings.Repeat("x", redirect.MaxStoreBody)).readResponse("POST")
	wantStoreCall(t, "a slow event", redirect.MaxStoreBody, res, body)
	slow[1].Close()
	for i := range 2 {
		testwait.True(t, "a share is free", func() bool {
			slow[i] = n.dial().send(head)
			return strings.Contains(slow[i].readHead(), " 100 ")
		})
	}
	for _, c := range slow {
		c.Close()
	}
}

func TestStrangersCannotCrowdOutAKnownStore(t *testing.T) {
	n := serveSecure(t, start(t, redirect.Options{
		Stores: echoStores{}, ReadTimeout: 10 * time.Minute, TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")},
	}))
	const store, stranger = "X-Forwarded-For: 192.0.2.1", "X-Forwarded-For: 192.0.2.2"
	n.dial().send(storeHead("HTTP/1.1", store, signed, "Content-Length: 0")).readResponse("POST")
	n.dial().send(storeHead("HTTP/1.1", stranger, "Content-Length: 0")).readResponse("POST")
	for _, sender := range []string{stranger, store} {
		head := storeHead("HTTP/1.1", sender, fmt.Sprint("Content-Length: ", redirect.MaxStoreBody), "Expect: 100-continue")
		for i := range 17 {
			dial, want := n.dial, " 100 "
			if i%2 == 1 {
				dial = n.dialTLS
			}
			if i == 16 {
				want = " 503 "
			}
			c := dial().send(head)
			t.Cleanup(func() { c.Close() })
			if got := c.readHead(); !strings.Contains(got, want) {
				t.Fatalf("%s: request %d got %q, want%s", sender, i, got, want)
			}
		}
	}
}

func TestOnlyAValidEventGivesPriorityUnderOverload(t *testing.T) {
	n := startWithStores(t)
	c := n.dial()
	c.send(storePost("HTTP/1.1", 2)).readResponse("POST")
	if n.HasPriority("127.0.0.1") {
		t.Error("an event without a valid signature gives priority")
	}
	c.send(storeHead("HTTP/1.1", signed, "Content-Length: 0")).readResponse("POST")
	if !n.HasPriority("127.0.0.1") {
		t.Error("a valid event gives no priority")
	}
}

func TestStoresLearnOfEventsThatAreTooLarge(t *testing.T) {
	stores := echoStores{refusals: make(chan string, 10)}
	n := start(t, redirect.Options{Stores: stores, ReadTimeout: 10 * time.Minute})
	tooLong := fmt.Sprint("Content-Length: ", redirect.MaxStoreBody+1)
	for _, request := range []string{
		storeHead("HTTP/1.1", tooLong), storeHead("HTTP/1.1", tooLong, "Expect: 100-continue"), storeHead("HTTP/1.1", "Transfer-Encoding: chunked") + "400001\r\n",
	} {
		n.dial().send(request).readResponse("POST")
		if len(stores.refusals) != 1 {
			t.Fatalf("%q was reported %d times, want once", request, len(stores.refusals))
		}
		if got, want := <-stores.refusals, "shop: the event is larger than 4 MiB"; got != want {
			t.Errorf("%q: got %q, want %q", request, got, want)
		}
	}
}
