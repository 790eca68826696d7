package http

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"turnout/clicklog/sink/address"
	"turnout/clicklog/sink/sinkerr"
	"turnout/internal/excerpt"
)

const (
	// maxResponseBytes limits how much of a response body is read. Reading the body allows the
	// connection to be reused, and the limit protects against endless responses.
	maxResponseBytes = 64 << 10

	// maxQuote limits how much of a response body is quoted in an error.
	maxQuote = 200

	// maxRetryAfter limits the delay that a collector can request with Retry-After.
	maxRetryAfter = 5 * time.Minute
)

// A rejectedError reports that the collector will never accept the request.
type rejectedError struct {
	status int
	quote  string
}

func (r *rejectedError) Error() string { return statusText(r.status, r.quote) }

func (r *rejectedError) tooLarge() bool { return r.status == http.StatusRequestEntityTooLarge }

// A timeoutError means that the request timed out, here or at a proxy, possibly because it was too
// large.
type timeoutError struct{ error }

func (l timeoutError) Unwrap() error { return l.error }

// post sends lines in one request. It returns nil, a *rejectedError, or a retryable error.
func (s *Sink) post(ctx context.Context, lines []byte, key string) error {
	if err := s.connect(); err != nil {
		return err
	}
	requestCtx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	req, secrets, err := s.request(requestCtx, lines, key)
	if err != nil {
		return err
	}
	resp, err := s.client.Do(req)
	if err != nil {
		return s.transportError(ctx, err)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
	resp.Body.Close()
	if err != nil {
		// Retry even after a 2xx status, because a duplicate is better than a loss.
		return s.transportError(ctx, err)
	}
	return s.responseError(resp, body, quote(body, secrets))
}

// responseError returns nil if the response confirms the request, and otherwise the error for it.
// quote is the part of the body that the error may show.
func (s *Sink) responseError(resp *http.Response, body []byte, quote string) error {
	if err := clickHouseError(resp, quote); err != nil {
		return err
	}
	var unexpected error
	if s.options.Check != nil {
		unexpected = s.options.Check(resp, body)
	}
	if unexpected == nil {
		if resp.StatusCode/100 != 2 {
			return s.classify(resp, quote)
		}
		unexpected = s.expect.check(resp.StatusCode, body)
	}
	if unexpected != nil {
		return sinkerr.Fault(fmt.Errorf("%s, %w", statusText(resp.StatusCode, quote), unexpected))
	}
	return nil
}

// request builds a request, and also returns the secrets that it contains. The body is newly
// allocated, because the transport may still read it after the response has arrived.
func (s *Sink) request(ctx context.Context, lines []byte, key string) (*http.Request, []string, error) {
	body, err := s.compressor.compress(lines)
	if err != nil {
		return nil, nil, fmt.Errorf("compress: %w", err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.target, bytes.NewReader(body))
	if err != nil {
		return nil, nil, sinkerr.Fault(fmt.Errorf("request to %s: malformed", s.redacted))
	}
	req.Header.Set("Content-Type", "application/x-ndjson")
	if s.compress != "none" {
		req.Header.Set("Content-Encoding", s.compress)
	}
	req.Header.Set("Idempotency-Key", key)
	req.Header.Set("User-Agent", s.options.UserAgent)
	if s.options.Prepare != nil {
		s.options.Prepare(req)
	}
	secrets := s.secrets
	switch {
	case s.bearerFile != "":
		token, err := os.ReadFile(s.bearerFile)
		if err != nil {
			return nil, nil, sinkerr.Fault(fmt.Errorf("read bearer_file: %w", err))
		}
		bearer := strings.TrimSpace(string(token))
		req.Header.Set("Authorization", "Bearer "+bearer)
		secrets = append(secrets[:len(secrets):len(secrets)], bearer)
	case s.user != nil:
		password, _ := s.user.Password()
		req.SetBasicAuth(s.user.Username(), password)
		_, basic, _ := strings.Cut(req.Header.Get("Authorization"), " ")
		secrets = append(secrets[:len(secrets):len(secrets)], basic)
	}
	return req, secrets, nil
}

// transportError discards the client and returns a retryable error for a request that got no
// complete response. It removes the URL that net/http adds to errors, and marks TLS problems as
// faults.
func (s *Sink) transportError(ctx context.Context, err error) error {
	s.disconnect()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var wrapped *url.Error
	if errors.As(err, &wrapped) {
		err = wrapped.Err
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return timeoutError{fmt.Errorf("no answer within %v: %w", s.timeout, err)}
	}
	fault := address.IsTLSFault(err) || errors.Is(err, http.ErrSchemeMismatch)
	err = fmt.Errorf("no answer: %w", err)
	if fault {
		return sinkerr.Fault(err)
	}
	return err
}

// classify returns the error for a response with a status other than 2xx. See the package comment
// for the rules.
func (s *Sink) classify(resp *http.Response, quote string) error {
	switch code := resp.StatusCode; {
	case code == http.StatusRequestEntityTooLarge && resp.Header.Get("Retry-After") != "": // The condition is temporary.
		return sinkerr.RetryAfter(errors.New(statusText(code, quote)), retryAfter(resp.Header.Get("Retry-After"), time.Now()))
	case code == http.StatusRequestEntityTooLarge, code == http.StatusBadRequest, code == http.StatusUnprocessableEntity:
		return &rejectedError{code, quote}
	case code == http.StatusRequestTimeout, code == http.StatusTooEarly, code == http.StatusTooManyRequests, code >= 500:
		err := errors.New(statusText(code, quote))
		if code == http.StatusGatewayTimeout {
			err = timeoutError{err}
		}
		if pause := retryAfter(resp.Header.Get("Retry-After"), time.Now()); pause > 0 {
			return sinkerr.RetryAfter(err, pause)
		}
		return err
	case code/100 == 3:
		return sinkerr.Fault(fmt.Errorf("%s; redirects are not followed, name the final URL", statusText(code, quote)))
	default:
		return sinkerr.Fault(errors.New(statusText(code, quote)))
	}
}

func statusText(code int, quote string) string {
	text := strings.TrimSpace(fmt.Sprintf("answer %d %s", code, http.StatusText(code)))
	if quote != "" {
		text += ": " + quote
	}
	return text
}

// quote returns the start of a response body as one quoted line. It redacts secrets, which a
// collector may echo.
func quote(body []byte, secrets []string) string {
	text := strings.Join(strings.Fields(strings.ToValidUTF8(string(body), "")), " ")
	for _, secret := range secrets {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "***")
		}
	}
	if text == "" {
		return ""
	}
	return strconv.Quote(excerpt.Clip(text, maxQuote))
}

// retryAfter parses a Retry-After header, which is either a number of seconds or a date. It returns
// 0 for an invalid header, and at most maxRetryAfter.
func retryAfter(header string, now time.Time) time.Duration {
	if seconds, err := strconv.ParseInt(header, 10, 64); err == nil {
		return time.Duration(min(max(seconds, 0), int64(maxRetryAfter/time.Second))) * time.Second
	}
	if at, err := http.ParseTime(header); err == nil {
		return min(max(at.Sub(now), 0), maxRetryAfter)
	}
	return 0
}

const (
	// dialTimeout limits connecting and, separately, the TLS handshake.
	dialTimeout = 10 * time.Second
	idleTimeout = 90 * time.Second

	// maxHeaderBytes limits the size of the response headers.
	maxHeaderBytes = 64 << 10
)

// connect creates s.client if it is nil. It reads the TLS files, and returns an error marked with
// [sinkerr.Fault] if they are unusable.
func (s *Sink) connect() error {
	if s.client != nil {
		return nil
	}
	config, err := s.tls.Config("") // net/http fills in the server name.
	if err != nil {
		return err
	}
	var protocols http.Protocols
	protocols.SetHTTP1(true)
	s.client = &http.Client{
		Transport: &http.Transport{
			Proxy:                  http.ProxyFromEnvironment,
			DialContext:            (&net.Dialer{Timeout: dialTimeout}).DialContext,
			TLSClientConfig:        config,
			TLSHandshakeTimeout:    dialTimeout,
			IdleConnTimeout:        idleTimeout,
			MaxIdleConnsPerHost:    1, // Requests are sequential.
			MaxResponseHeaderBytes: maxHeaderBytes,
			DisableCompression:     true,
			Protocols:              &protocols,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return nil
}

// disconnect discards the client, so that the next request opens a new connection and reads the TLS
// files again.
func (s *Sink) disconnect() {
	if s.client != nil {
		s.client.CloseIdleConnections()
	}
	s.client = nil
}
