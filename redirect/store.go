package redirect

import (
	"bytes"
	"cmp"
	"net/netip"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"turnout/redirect/overload"
)

// PathStores is the prefix of the paths at which stores report their orders. The name of the store
// follows it.
const PathStores = "/_/stores/"

const (
	// MaxStoreBody is the maximum size of a store's event, in bytes.
	MaxStoreBody = 4 << 20
	// SmallStoreBody is the size up to which an event needs no share of largeBodyBudget.
	SmallStoreBody = maxPostbackBody
	// largeBodyBudget limits the total size of the large events in memory. Anyone can send one, because
	// a signature can be checked only after the whole body has been read.
	largeBodyBudget = 64 << 20
	// knownSenderBudget is an additional budget for the addresses that have sent a valid event, so that
	// strangers cannot cause a store's events to be refused. WooCommerce would not send them again.
	knownSenderBudget = 64 << 20
	maxKnownSenders   = 1024
)

// A StoreCall is a call of a store's webhook. It has not been verified. Header and Body may be used
// only until [Stores.StoreCall] returns.
type StoreCall struct {
	Store  string
	Header func(name string) string
	Body   []byte
	// Refusal, if not empty, is the reason why the server has refused the call without its body. Such a
	// call is only to be recorded, and its response is ignored.
	Refusal string
}

// Stores receives the events of stores. Like [Postbacks], it may wait for disks and other nodes.
// Implementations must be safe for concurrent use and must return within seconds.
type Stores interface {
	StoreCall(c *StoreCall) StoreResponse
}

// A StoreResponse is the response to a [StoreCall].
type StoreResponse struct {
	Status   int    `json:"-"` // 200, 401, 404 or 503
	Verified bool   `json:"-"` // the signature is valid
	Outcome  string `json:"outcome"`
	Reason   string `json:"reason"`
}

func isStorePath(path []byte) bool { return bytes.HasPrefix(path, []byte(PathStores)) }

// storeName returns the name of the store in a path that starts with PathStores.
func storeName(path []byte) string {
	return string(bytes.TrimSuffix(path[len(PathStores):], []byte("/")))
}

// addressedStore returns the name of the store that a request is posted to, or "".
func addressedStore(h *fasthttp.RequestHeader) string {
	if !h.IsPost() {
		return ""
	}
	if t, _, err := parseTarget(h.RequestURI(), nil); err == nil && isStorePath(t.path) {
		return storeName(t.path)
	}
	return ""
}

// storeRefusals holds the explanations of the faults that can befall a real event.
var storeRefusals = [faults]string{
	faultForm:    "the event is larger than 4 MiB",
	faultBusy:    "too many large events were being received at once",
	faultTimeout: "the event's body did not arrive in time",
}

// reportStoreFault notifies [Stores] if the request was a call of a store's webhook. It must be called
// before the request's reservation is released.
func (s *Server) reportStoreFault(h *fasthttp.RequestHeader, f fault) {
	if storeRefusals[f] == "" || s.options.Stores == nil {
		return
	}
	// fasthttp resets a request if reading its body fails.
	if name := cmp.Or(addressedStore(h), s.largeBodies.of(h).store); name != "" {
		s.options.Stores.StoreCall(&StoreCall{Store: name, Header: func(name string) string { return string(h.Peek(name)) }, Refusal: storeRefusals[f]})
	}
}

// serveStore serves the request if its path starts with PathStores, and reports whether it did.
func (s *Server) serveStore(ctx *fasthttp.RequestCtx, c *conn, r *request) bool {
	if !isStorePath(r.target.path) {
		return false
	}
	a := StoreResponse{Status: 405, Outcome: "refused", Reason: "this is the address of a store's webhook, and accepts only POST"}
	if h := &ctx.Request.Header; s.options.Stores == nil {
		a.Status, a.Reason = 404, "there are no stores"
	} else if h.IsPost() {
		body := ctx.PostBody()
		s.largeBodies.shrink(h, len(body))
		a = s.options.Stores.StoreCall(&StoreCall{
			Store:  storeName(r.target.path),
			Header: func(name string) string { return string(h.Peek(name)) },
			Body:   body,
		})
	}
	s.releaseBody(&ctx.Request)
	if a.Verified {
		c.prioritize(overload.PostbackSender)
		s.largeBodies.addSender(s.clientAddr(c, r))
	}
	r.status, r.location = a.Status, nil
	s.metrics.count(c.shard, kindNone, a.Status)
	r.write(ctx)
	h := &ctx.Response.Header
	switch a.Status {
	case 405:
		h.SetCanonical(keyAllow, valueAllowPost)
	case 503:
		h.SetCanonical(keyRetryAfter, valueStoreRetry)
	}
	h.SetCanonical(keyContentTypeOptions, valueNoSniff)
	h.SetCanonical(keyContentType, valueJSON)
	writeJSON(ctx, a)
	return true
}

// Header values. These slices are read-only.
var (
	valueAllowPost  = []byte("POST")
	valueStoreRetry = []byte("10") // seconds
)

// reserveBody returns how many bytes the body of a store's event or an upload may have, and how long it may
// take, or 0 for Options.ReadTimeout. length is the declared length, or negative if it is unknown. If the limit
// exceeds SmallStoreBody, the caller must call releaseBody when the request ends.
func (s *Server) reserveBody(c *conn, h *fasthttp.RequestHeader, length int) (limit int, timeout time.Duration) {
	if length < 0 {
		length = MaxStoreBody
	}
	if length <= SmallStoreBody || length > MaxStoreBody {
		return SmallStoreBody, 0
	}
	var r request
	r.headers.read(h.RawHeaders(), s.options.CountryHeader) // Malformed headers are rejected later.
	sender := s.clientAddr(c, &r)
	if s.overload.Knows(sender, time.Now()) { // perhaps from another node, or from before a restart
		s.largeBodies.addSender(sender)
	}
	if writesToConsole(h) && s.largeBodies.knows(sender) {
		timeout = uploadTimeout
	}
	// The time to process the body is limited by [Stores] or the [Site].
	expires := time.Now().Add(max(timeout, s.options.ReadTimeout) + 10*time.Second)
	if !s.largeBodies.reserve(h, sender, reservation{addressedStore(h), length, expires}) {
		return SmallStoreBody, 0
	}
	return length, timeout
}

// releaseBody ends the reservation of req, if any, and frees the memory of a large body.
func (s *Server) releaseBody(req *fasthttp.Request) {
	s.largeBodies.shrink(&req.Header, 0)
	req.ReleaseBody(SmallStoreBody) // Otherwise the connection would keep the buffer.
}

// A bodyBudget divides largeBodyBudget among requests, which it identifies by their headers.
// Reservations expire, because fasthttp drops some requests without calling a handler.
type bodyBudget struct {
	mu           sync.Mutex
	reservations map[*fasthttp.RequestHeader]reservation
	senders      map[netip.Addr]time.Time // when each known sender last sent a valid event
}

// addSender records that a valid event or a signed-in request came from addr. If there are too many
// senders, it forgets the one that has been silent the longest.
func (b *bodyBudget) addSender(addr netip.Addr) {
	if !addr.IsValid() {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.senders == nil {
		b.senders = map[netip.Addr]time.Time{}
	}
	b.senders[addr] = time.Now()
	if len(b.senders) <= maxKnownSenders {
		return
	}
	oldest := addr
	for other, seen := range b.senders {
		if seen.Before(b.senders[oldest]) {
			oldest = other
		}
	}
	delete(b.senders, oldest)
}

// knows reports whether addr has been passed to addSender.
func (b *bodyBudget) knows(addr netip.Addr) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, known := b.senders[addr]
	return known
}

type reservation struct {
	store   string
	size    int
	expires time.Time
}

// reserve makes the reservation r for a request, and reports whether that many bytes were available to
// its sender.
func (b *bodyBudget) reserve(h *fasthttp.RequestHeader, sender netip.Addr, r reservation) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.reservations, h)
	free := b.available(time.Now())
	if _, known := b.senders[sender]; known {
		free += knownSenderBudget
	}
	if r.size > free {
		return false
	}
	if b.reservations == nil {
		b.reservations = map[*fasthttp.RequestHeader]reservation{}
	}
	b.reservations[h] = r
	return true
}

// available drops the expired reservations, and returns the number of free bytes in largeBodyBudget. It
// is negative while known senders use more. The caller must hold b.mu.
func (b *bodyBudget) available(now time.Time) int {
	free := largeBodyBudget
	for h, r := range b.reservations {
		if now.After(r.expires) {
			delete(b.reservations, h)
		} else {
			free -= r.size
		}
	}
	return free
}

// exhausted reports whether a body of unknown length would get no reservation.
func (b *bodyBudget) exhausted() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.available(time.Now()) < MaxStoreBody
}

// holds reports whether a request has a reservation.
func (b *bodyBudget) holds(h *fasthttp.RequestHeader) bool { return b.of(h).size > 0 }

// of returns the reservation of a request, which is zero if there is none.
func (b *bodyBudget) of(h *fasthttp.RequestHeader) reservation {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.reservations[h]
}

// shrink reduces the reservation of a request, if any, to size. A small body needs no reservation.
func (b *bodyBudget) shrink(h *fasthttp.RequestHeader, size int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if r, found := b.reservations[h]; size <= SmallStoreBody {
		delete(b.reservations, h)
	} else if found {
		b.reservations[h] = reservation{r.store, size, r.expires}
	}
}
