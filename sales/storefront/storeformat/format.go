// Package storeformat verifies and parses the webhook events of Stripe, Shopify and WooCommerce.
//
// A parser reduces an event to the facts that booking needs. It declares no field for a buyer's
// name or postal address, so those never leave the request body. The email address is read only to
// recognize partners. docs/store-events.md describes the rules from the user's point of view.
package storeformat

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"turnout/internal/strictjson"
	"turnout/sales/state/stores"
)

// A Request is one call of a store's webhook.
type Request struct {
	Store    string                   // name of the store
	Header   func(name string) string // returns the value of a header, or ""
	Body     []byte
	Received time.Time
	// PartnersWithAddress, if set, returns the partners that have one of the email addresses.
	PartnersWithAddress func(addresses []string) []string
}

// An Event is the content of a request.
type Event struct {
	Type, ID string // as the store names them; either may be empty
	// Ignored is the reason why the event is of no use. If it is set, the other fields may be missing.
	Ignored string
	Test    bool // the order was made in the store's test mode

	stores.Update
	ClickIDs []string // the texts that have the form of a click ID
	// PlacedBy is set if Placed may be the time of a draft. The buyer placed the order between the two times.
	PlacedBy time.Time
	Coupons  []string // in the order in which the store lists them
}

// A Format is the protocol of one kind of store.
type Format struct {
	// Events lists the events that the store's webhook should subscribe to.
	Events []string
	// Optional lists further events that only some stores offer.
	Optional []string

	signatureHeader string
	verify          func(r *Request, signature, secret string) error
	parse           func(r *Request, e *Event) error
}

var formats = map[string]*Format{stores.Stripe: &stripeFormat, stores.Shopify: &shopifyFormat, stores.WooCommerce: &wooFormat}

// Of returns the format of one of the [stores.Kinds].
func Of(kind string) *Format { return formats[kind] }

// Signed reports whether r has this format's signature header.
func (f *Format) Signed(r *Request) bool { return r.Header(f.signatureHeader) != "" }

// SignedKind returns the kind of store whose signature header r has, or "".
func SignedKind(r *Request) string {
	for _, kind := range stores.Kinds {
		if Of(kind).Signed(r) {
			return kind
		}
	}
	return ""
}

// ErrMismatch is returned if a signature was not made with the secret.
var ErrMismatch = errors.New("the signature doesn't match; the secret here must equal the webhook's secret in the store")

// Verify returns an error unless r was signed with secret. Signatures are compared in constant time.
func (f *Format) Verify(r *Request, secret string) error {
	if !f.Signed(r) {
		return fmt.Errorf("the header %s is missing", f.signatureHeader)
	}
	return f.verify(r, r.Header(f.signatureHeader), secret)
}

// verifyBase64 verifies a signature that is the HMAC-SHA256 of the body, in base64.
func verifyBase64(r *Request, signature, secret string) error {
	got, err := base64.StdEncoding.DecodeString(signature)
	if err != nil || !hmac.Equal(got, sign(secret, nil, r.Body)) {
		return ErrMismatch
	}
	return nil
}

func sign(secret string, prefix, body []byte) []byte {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write(prefix)
	mac.Write(body)
	return mac.Sum(nil)
}

// Parse parses a verified request. Unless it returns an error or the event is ignored, the event's
// Update is valid. After an error, the event has the fields that were read so far.
func (f *Format) Parse(r *Request) (Event, error) {
	e := Event{Update: stores.Update{Store: r.Store, Received: r.Received}}
	err := f.parse(r, &e)
	e.Type, e.ID = label(e.Type), label(e.ID)
	if e.Order == "" || e.Part {
		e.BoughtBy = ""
	}
	if err == nil && e.Ignored == "" {
		if e.Snapshot.Stage != 0 {
			e.Snapshot.Coupons = stores.HashCoupons(e.Coupons...)
		}
		if e.Snapshot.Number = label(e.Snapshot.Number); e.Snapshot.Number == e.Order {
			e.Snapshot.Number = ""
		}
		err = e.Check()
	}
	e.Order = label(e.Order)
	return e, err
}

// unusedType is the reason for ignoring an event of a type that no parser reads.
const unusedType = "Turnout doesn't use this type of event"

// maxLabel is the length in bytes to which label shortens a text. It is the limit for IDs in the ledger.
const maxLabel = 128

// label shortens a text that is only shown, and removes its control characters.
func label(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return -1
		}
		return r
	}, strings.ToValidUTF8(s[:min(len(s), maxLabel)], ""))
}

// setPlaced sets the time of the order. If t is missing or in the future, it uses the time of receipt.
func (e *Event) setPlaced(t time.Time) {
	e.Placed = t
	if t.Unix() <= 0 || t.After(e.Received) {
		e.Placed = e.Received
	}
}

func (e *Event) setSubscription(id text, role stores.Role) {
	if id != "" {
		e.Subscription, e.Role = stores.HashID(e.Store, string(id)), role
	}
}

// matchBuyer sets e.BoughtBy from the buyer's email addresses, which are not kept.
func (e *Event) matchBuyer(r *Request, addresses ...text) {
	var given []string
	for _, address := range addresses {
		if address != "" {
			given = append(given, string(address))
		}
	}
	if r.PartnersWithAddress != nil {
		e.BoughtBy = e.BoughtBy.With(r.PartnersWithAddress(given)...)
	}
}

// A contact is an object with the buyer's details. Any other value, such as PHP's empty list, is read as empty.
type contact struct{ Email text }

func (c *contact) UnmarshalJSON(b []byte) error {
	if b[0] != '{' {
		return nil
	}
	return json.Unmarshal(b, (*struct{ Email text })(c))
}

// maxCoupons limits the coupons of an event.
const maxCoupons = 32

func (e *Event) addCoupons(codes ...text) {
	for _, code := range codes {
		if code := label(strings.TrimSpace(string(code))); code != "" && len(e.Coupons) < maxCoupons && !slices.Contains(e.Coupons, code) {
			e.Coupons = append(e.Coupons, code)
		}
	}
}

// maxElements limits the total length of an event's arrays, since an empty element takes a hundred times more
// memory than text. A real event reaches the size limit first.
const maxElements = 100_000

// decode is like [json.Unmarshal], but its errors neither quote the input nor name Go types.
func decode(data []byte, v any) error {
	if len(data) > maxElements {
		if n, _ := strictjson.Count(data); n > maxElements {
			return fmt.Errorf("the lists in the event have %d entries, want at most %d", n, maxElements)
		}
	}
	err := json.Unmarshal(data, v)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		kind, _, _ := strings.Cut(wrong.Value, " ")
		return fmt.Errorf("%s has an unexpected JSON %s", cmp.Or(wrong.Field, "the event"), kind)
	}
	if err != nil {
		return errors.New("the event is not valid JSON; set the format of the webhook to JSON")
	}
	return nil
}

// A text is a JSON string, or a number as it was written. Any other value is read as "". Stores are
// not consistent about quoting, and their IDs don't fit in a float64.
type text string

func (t *text) UnmarshalJSON(b []byte) error {
	switch c := b[0]; {
	case c == '"' && bytes.IndexByte(b, '\\') < 0 && utf8.Valid(b):
		*t = text(b[1 : len(b)-1])
	case c == '"':
		return json.Unmarshal(b, (*string)(t))
	case c == '-' || '0' <= c && c <= '9':
		*t = text(b)
	}
	return nil
}

// time parses t as RFC 3339, or as a time in UTC without a zone. It returns the zero time if t is
// neither.
func (t text) time() time.Time {
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05"} {
		if parsed, err := time.Parse(layout, string(t)); err == nil {
			return parsed.UTC()
		}
	}
	return time.Time{}
}

// rank returns the [stores.Snapshot.Rank] of an order that was last changed at t.
func (t text) rank() int64 { return max(t.time().UnixMicro(), 0) }
