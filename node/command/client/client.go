// Package client is the admin API client that the commands use to talk to a running node.
package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"syscall"
	"time"

	"turnout/api"
)

// A Client sends requests to the admin API of one node.
type Client struct {
	base  string
	token string
	http  *http.Client

	// Timeout limits each call to Get or Send, including the time to read the body. Zero means no
	// limit.
	Timeout time.Duration
	// keepalive is the interval between liveness checks while a request is running. Zero disables
	// the checks.
	keepalive time.Duration
}

// URL returns the address of the admin API, or "" if that is a Unix socket.
func (c *Client) URL() string {
	if c.base == "http://unix" {
		return ""
	}
	return c.base
}

// defaultTimeout is several times as long as the slowest ordinary request.
const defaultTimeout = 30 * time.Second

// Get sends a GET request and returns the response body, which the caller must close. A status
// other than 2xx is returned as a *[Problem]. The whole response must arrive within c.Timeout, so
// that a frozen or unreachable node cannot block the call forever.
func (c *Client) Get(ctx context.Context, path string) (io.ReadCloser, error) {
	req, err := c.Request(ctx, http.MethodGet, path, nil)
	if err != nil {
		return nil, err
	}
	res, err := c.withTimeout().Do(req)
	if err != nil {
		return nil, err
	}
	return res.Body, nil
}

// withTimeout returns a copy of c whose requests are limited to c.Timeout.
func (c *Client) withTimeout() *Client {
	limited, http := *c, *c.http
	http.Timeout = c.Timeout
	limited.http = &http
	return &limited
}

// Send sends a request with v as its JSON body, or without a body if v is nil, and returns the
// response body. Like [Client.Get], it is limited to c.Timeout.
func (c *Client) Send(ctx context.Context, method, path string, v any) (response []byte, err error) {
	var body io.Reader
	if v != nil {
		var b bytes.Buffer
		if err := json.NewEncoder(&b).Encode(v); err != nil {
			return nil, fmt.Errorf("%s %s: %w", method, path, err)
		}
		body = &b
	}
	req, err := c.Request(ctx, method, path, body)
	if err != nil {
		return nil, err
	}
	res, err := c.withTimeout().Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	if response, err = io.ReadAll(res.Body); err != nil {
		return nil, fmt.Errorf("%s %s: read answer: %w", method, path, err)
	}
	return response, nil
}

// SendJSON is like [Client.Send], but decodes the response into out.
func (c *Client) SendJSON(ctx context.Context, method, path string, in, out any) error {
	body, err := c.Send(ctx, method, path, in)
	if err != nil {
		return err
	}
	return Decode(body, out)
}

// Decode decodes a JSON response body into v.
func Decode(body []byte, v any) error {
	if err := json.Unmarshal(body, v); err != nil {
		return fmt.Errorf("read answer: %w", err)
	}
	return nil
}

// GetJSON is like [Client.Get], but decodes the response into v.
func (c *Client) GetJSON(ctx context.Context, path string, v any) error {
	body, err := c.Get(ctx, path)
	if err != nil {
		return err
	}
	defer body.Close()
	if err := json.NewDecoder(body).Decode(v); err != nil {
		return fmt.Errorf("GET %s: read answer: %w", path, err)
	}
	return nil
}

// Request returns an authenticated request for path, which may include a query.
func (c *Client) Request(ctx context.Context, method, path string, body io.Reader) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, body)
	if err == nil {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	return req, err
}

// Do sends req and returns the response, whose body the caller must close. A status other than 2xx
// is returned as a *[Problem]. There is no time limit as long as the node passes its liveness
// checks.
func (c *Client) Do(req *http.Request) (*http.Response, error) {
	ctx, stop := c.withKeepalive(req.Context())
	res, err := c.http.Do(req.WithContext(ctx))
	if err != nil {
		stop()
		if errors.Is(err, syscall.ECONNREFUSED) {
			return nil, fmt.Errorf("%w; start the node, or give its admin address with --admin or TURNOUT_ADMIN", err)
		}
		return nil, keepaliveError(ctx, err)
	}
	res.Body = &keepaliveBody{res.Body, ctx, stop}
	if res.StatusCode/100 == 2 {
		return res, nil
	}
	defer res.Body.Close()
	p := &Problem{}
	b, err := io.ReadAll(io.LimitReader(res.Body, 16<<20)) // a problem can list many rejected lines
	if err != nil || json.Unmarshal(b, p) != nil || p.Title == "" {
		p = &Problem{Problem: api.Problem{Title: res.Status, Detail: firstLine(b)}}
	}
	p.call = req.Method + " " + req.URL.Path
	return nil, p
}

// errUnresponsive is returned when the node is frozen or unreachable.
var errUnresponsive = errors.New("the node no longer answers")

// withKeepalive returns a context that is canceled with errUnresponsive when the node fails a
// liveness check. An idle response is not an error by itself: an export scans all links before it
// starts, and a tail waits for clicks. The caller must call stop after reading the response.
func (c *Client) withKeepalive(ctx context.Context) (_ context.Context, stop func()) {
	ctx, end := context.WithCancelCause(ctx)
	if c.keepalive > 0 {
		go func() {
			every := time.NewTicker(c.keepalive)
			defer every.Stop()
			for {
				select {
				case <-ctx.Done():
					return
				case <-every.C:
				}
				if !c.alive(ctx) {
					end(errUnresponsive)
					return
				}
			}
		}()
	}
	return ctx, func() { end(nil) }
}

// alive reports whether the node responds to a liveness check in time. It also returns true if the
// connection is refused, because the node is then shutting down and will end the request itself.
func (c *Client) alive(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, c.keepalive)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.base+"/livez", nil)
	if err != nil {
		return true
	}
	res, err := c.http.Do(req)
	if err != nil {
		return !os.IsTimeout(err)
	}
	return res.Body.Close() == nil
}

// A keepaliveBody is a response body that stops the liveness checks when it is closed.
type keepaliveBody struct {
	io.ReadCloser
	ctx  context.Context
	stop func()
}

func (a *keepaliveBody) Read(b []byte) (int, error) {
	n, err := a.ReadCloser.Read(b)
	return n, keepaliveError(a.ctx, err)
}

func (a *keepaliveBody) Close() error {
	a.stop()
	return a.ReadCloser.Close()
}

// keepaliveError returns errUnresponsive if a failed liveness check caused err, and err otherwise.
func keepaliveError(ctx context.Context, err error) error {
	if err != nil && errors.Is(context.Cause(ctx), errUnresponsive) {
		return errUnresponsive
	}
	return err
}
