package delivery

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"turnout/clicklog/click"
	"turnout/sales/outbox"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
)

const (
	callTimeout   = 20 * time.Second // Standard Webhooks recommends 15 to 30 s
	maxRetryAfter = time.Hour        // upper limit for a partner's Retry-After header
)

// A result is the outcome of one call to a partner.
type result struct {
	sent       bool
	refused    bool          // the partner rejected the postback permanently
	gone       bool          // the partner asked for no further postbacks
	message    string        // description of the failure, shown to operators
	retryAfter time.Duration // delay requested by the Retry-After header, or 0
}

// label returns the value of the "result" label in the calls metric.
func (r *result) label() string {
	switch {
	case r.sent:
		return "sent"
	case r.refused:
		return "refused"
	}
	return "failed"
}

// send makes one attempt to deliver b to p.
func (s *Sender) send(ctx context.Context, p *partners.Partner, b *partners.Postback) result {
	r, err := s.newRequest(ctx, p, b)
	if err != nil {
		return result{message: err.Error()}
	}
	res, text, err := s.do(p, r)
	if err != nil {
		return result{message: err.Error()}
	}
	if res.StatusCode/100 == 2 {
		return result{sent: true}
	}
	message := strings.TrimSpace(strconv.Itoa(res.StatusCode) + " " + http.StatusText(res.StatusCode))
	if text != "" {
		message += ": " + text
	}
	if res.StatusCode/100 == 3 {
		message += ": redirects are not followed, use the final URL"
	}
	out := result{message: message, retryAfter: retryAfter(res.Header, time.Now())}
	switch res.StatusCode {
	case http.StatusBadRequest, http.StatusConflict, http.StatusUnprocessableEntity:
		out.refused = true
	case http.StatusGone:
		out.refused, out.gone = true, true
	}
	return out
}

// goneMessage is how the message of a result begins if the response had status 410.
const goneMessage = "410 Gone"

// retryAfter returns the delay that a response's Retry-After header requests, at most maxRetryAfter. A
// date is compared with the response's own date if it has one, because the partner's clock may be wrong.
func retryAfter(h http.Header, now time.Time) time.Duration {
	text := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	at, err := http.ParseTime(text)
	if err != nil {
		return 0
	}
	if date, err := http.ParseTime(h.Get("Date")); err == nil {
		now = date
	}
	return min(max(at.Sub(now), 0), maxRetryAfter)
}

// do sends r to p, and returns the response and the start of its body, with whitespace collapsed and
// without the values of p's headers. The response body is already closed.
func (s *Sender) do(p *partners.Partner, r *http.Request) (res *http.Response, text string, err error) {
	res, err = s.client.Do(r)
	if urlErr, ok := errors.AsType[*url.Error](err); ok {
		err = urlErr.Err // drop the URL, which may contain secrets
	}
	if err != nil {
		return nil, "", err
	}
	defer res.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(res.Body, 16<<10)) // only an excerpt is needed
	text = string(body)
	for name := range p.Headers {
		text = redact(text, r.Header.Get(name))
	}
	return res, strings.Join(strings.Fields(text), " "), nil
}

// redact removes the value of a secret header from text. It also removes the last word of the value
// alone, which is the token in a value such as "Bearer TOKEN".
func redact(text, value string) string {
	token := value[strings.LastIndexByte(value, ' ')+1:]
	const mark = "[redacted]"
	return strings.NewReplacer(value, mark, token, mark, strings.ReplaceAll(token, "/", `\/`), mark).Replace(text)
}

// newRequest builds the HTTP request that delivers b to p. If p has a secret, the request is signed
// according to the Standard Webhooks specification. The signed payload is the JSON body if p has one.
// Otherwise it is the query string, which a POST request carries as its body.
func (s *Sender) newRequest(ctx context.Context, p *partners.Partner, b *partners.Postback) (*http.Request, error) {
	u, err := partners.ParseURL(p.URL)
	if err != nil {
		return nil, err
	}
	id := outbox.RecordID(&b.Pending)
	if b.ClickID == testID {
		id = b.TxID
	}
	values := macroValues(p, b, id)
	target := u.Expand(values)
	base, payload, _ := strings.Cut(target, "?")
	method := http.MethodGet
	body := io.Reader(nil)
	contentType := ""
	switch {
	case p.Body != "":
		payload = p.Body.Expand(values)
		method = http.MethodPost
		body = strings.NewReader(payload)
		contentType = "application/json"
	case p.Method == http.MethodPost:
		method = http.MethodPost
		target = base
		body = strings.NewReader(payload)
		contentType = "application/x-www-form-urlencoded"
	}
	r, err := http.NewRequestWithContext(ctx, method, target, body)
	if err != nil {
		return nil, err
	}
	if contentType != "" {
		r.Header.Set("Content-Type", contentType)
	}
	r.Header.Set("User-Agent", "Turnout/"+s.Version)
	r.Header.Set("Webhook-Id", id)
	headers, err := p.DecryptHeaders(s.Decrypt)
	if err != nil {
		return nil, err
	}
	for name, value := range headers {
		r.Header.Set(name, value)
	}
	if p.Secret == "" {
		return r, nil
	}
	key, err := s.signingKey(*p)
	if err != nil {
		return nil, fmt.Errorf("the secret can't be read, set it again: %w", err)
	}
	timestamp := strconv.FormatInt(time.Now().Unix(), 10)
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "%s.%s.%s", id, timestamp, payload)
	r.Header.Set("Webhook-Timestamp", timestamp)
	r.Header.Set("Webhook-Signature", "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	return r, nil
}

// signingKey returns p's HMAC key, decrypting its secret if necessary.
func (s *Sender) signingKey(p partners.Partner) (key []byte, err error) {
	if p.Encrypted() {
		if p.Secret, err = s.Decrypt(p.Secret); err != nil {
			return nil, err
		}
	}
	return p.Key()
}

// macroValues returns a function that expands the macros in p's URL and body for b. Macros without a
// value expand to the empty string.
func macroValues(p *partners.Partner, b *partners.Postback, id string) func(macro string) string {
	o, err := click.DecodeOrigin(b.Origin)
	known := err == nil
	params := map[string]string{}
	o.Parameters(func(name, value string) { params[name] = value })
	payout, currency := p.ShareOf(b.Payout, b.Currency)
	return func(macro string) string {
		if name := partners.Param(macro); name != "" {
			return params[name]
		}
		switch macro {
		case "id":
			return id
		case "click_id":
			return b.ClickID
		case "txid":
			return b.TxID
		case "status":
			return b.Status.String()
		case "payout":
			return string(payout)
		case "currency":
			return currency
		case "seq":
			return strconv.FormatUint(b.Seq, 10)
		case "timestamp":
			return strconv.FormatInt(b.Reported.Unix(), 10)
		case "seconds_since_click":
			return strconv.FormatInt(int64(max(b.Reported.Sub(b.Clicked), 0)/time.Second), 10)
		case "slug":
			return b.Slug
		case "domain":
			return b.Domain
		case "incomplete":
			return strconv.FormatBool(!known)
		case "country":
			return o.Country
		case "variant":
			if known && o.Variant >= 0 {
				return strconv.Itoa(o.Variant)
			}
		case "verdict":
			if known {
				return o.Verdict.String()
			}
		}
		return ""
	}
}

// clip removes control characters and invalid UTF-8 from text and truncates it to
// partners.MaxResponse bytes, so that it is safe to store and display.
func clip(text string) string {
	text = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == unicode.ReplacementChar {
			return -1
		}
		return r
	}, strings.ToValidUTF8(text, ""))
	return strings.ToValidUTF8(text[:min(len(text), partners.MaxResponse)], "")
}

// A TestResult describes a test call made by [Sender.Try].
type TestResult struct {
	Method string
	URL    string // URL after macro expansion
	Form   string // request body of a POST
	Status int    // HTTP status code, or 0 if there was no response
	Answer string // start of the response body, or the error if there was no response
}

// testID is the click ID of a test postback. It is also the prefix of the postback's transaction
// ID, which is sent as the Webhook-Id header too.
const testID = "test"

// Try sends p a synthetic sale in the same way as a real one. The call is neither counted nor
// stored.
func (s *Sender) Try(ctx context.Context, p partners.Partner) TestResult {
	settings := s.Store.Settings()
	t := TestResult{Method: p.Method, URL: p.URL}
	r, err := s.newRequest(ctx, &p, testPostback(&p, settings.ConversionSettings().DefaultCurrency, time.Now()))
	if err != nil {
		t.Answer = clip(err.Error())
		return t
	}
	t.URL = r.URL.String()
	if r.GetBody != nil {
		if body, err := r.GetBody(); err == nil {
			form, _ := io.ReadAll(body) // reading from memory cannot fail
			t.Form = string(form)
		}
	}
	res, text, err := s.do(&p, r)
	if err != nil {
		t.Answer = clip(err.Error())
		return t
	}
	t.Status, t.Answer = res.StatusCode, clip(text)
	return t
}

// testPostback returns a synthetic sale of 1.00 that matches p's parameters and links. If p does
// not subscribe to sales, the postback has p's first status instead.
func testPostback(p *partners.Partner, currency string, now time.Time) *partners.Postback {
	query := url.Values{}
	addParam := func(macro string) string {
		if name := partners.Param(macro); name != "" {
			query.Set(name, testID)
		}
		return ""
	}
	if u, err := partners.ParseURL(p.URL); err == nil {
		u.Expand(addParam)
	}
	p.Body.Expand(addParam)
	for name, value := range p.Params {
		query.Set(name, value)
	}
	o := click.Origin{Country: "US", Variant: -1, Verdict: click.Valid, Query: []byte(query.Encode())}
	status := conversions.Sale
	if !slices.Contains(p.Statuses, status.String()) {
		status, _ = conversions.ParseStatus(p.Statuses[0])
	}
	b := &partners.Postback{Origin: o.Append(nil), Since: now}
	b.Seq = 1
	b.Conversion = conversions.Conversion{
		ClickID: testID, TxID: testID + "-" + strconv.FormatInt(now.Unix(), 10), Slug: testID, Domain: "*",
		Status: status, Payout: "1.00", Currency: currency, Clicked: now.Add(-time.Minute), Reported: now,
	}
	if len(p.Links) > 0 {
		b.Slug = p.Links[0]
	}
	return b
}
