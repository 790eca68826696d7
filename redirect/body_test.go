package redirect_test

import (
	"fmt"
	"strings"
	"testing"

	"turnout/redirect"
)

// postRequest returns a POST request with a form body of the given length.
func postRequest(target string, length int) string {
	return fmt.Sprintf("POST %s HTTP/1.1\r\nHost: h\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: %d\r\n\r\n%s",
		target, length, strings.Repeat("x", length))
}

func TestOnlyPostbacksHaveBodies(t *testing.T) {
	tests := []struct {
		name, request string
		status        int
		allow         string
	}{
		{"a form", postRequest("/_/postback", 10), 404, ""}, // this server has no Options.Postbacks
		{"the longest form", postRequest("/_/postback?a=b", 64<<10), 404, ""},
		{"no form", postRequest("/_/postback", 0), 404, ""},
		{"in absolute form", postRequest("http://h/_/postback", 10), 404, ""},
		{"a form that is too long", postRequest("/_/postback", 64<<10+1), 413, ""},
		{"elsewhere", postRequest("/a", 10), 405, "GET, HEAD"},
		{"below it", postRequest("/_/postback/a", 10), 405, "GET, HEAD"},
		{"beside it", postRequest("/_/healthz", 10), 405, "GET, HEAD"},
		{"another method", "PUT /_/postback HTTP/1.1\r\nHost: h\r\n\r\n", 405, "GET, POST"},
		{"a chunked form", "POST /_/postback HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n", 404, ""},
		{"a chunked form with a length", "POST /_/postback HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", 400, ""},
		{"a length behind chunks", "POST /_/postback HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\ncontent-length: 5\r\n\r\n0\r\n\r\n", 400, ""},
		{"a chunked form in HTTP/1.0", "POST /_/postback HTTP/1.0\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", 400, ""},
		{"a form that asks first", "POST /_/postback HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\nExpect: 100-continue\r\n\r\n", 100, ""},
		{"a long form that asks first", "POST /_/postback HTTP/1.1\r\nHost: h\r\nContent-Length: 65537\r\nExpect: 100-continue\r\n\r\n", 413, ""},
		{"a chunked form that asks first", "POST /_/postback HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\nExpect: 100-continue\r\n\r\n", 100, ""},
		{"an old client that asks first", "POST /_/postback HTTP/1.0\r\nHost: h\r\nContent-Length: 5\r\nExpect: 100-continue\r\n\r\n12345", 404, ""},
		{"asking for more", "POST /_/postback HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\nExpect: 200-ok\r\n\r\n12345", 404, ""},
		{"asking first elsewhere", "POST /_/postback/ HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\nExpect: 100-continue\r\n\r\n", 405, "GET, HEAD"},
		{"a body on GET", "GET /_/postback HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\nx", 400, ""},
	}
	n := start(t, redirect.Options{}, newLink("a", "https://t.example/"))
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			res, _ := n.dial().send(tt.request).readResponse("POST")
			if res.StatusCode != tt.status || res.Header.Get("Allow") != tt.allow {
				t.Errorf("%d, Allow %q; want %d, %q", res.StatusCode, res.Header.Get("Allow"), tt.status, tt.allow)
			}
		})
	}
}

// The body of a request must never be parsed as the next request.
func TestBodyIsNotParsedAsRequest(t *testing.T) {
	n := start(t, redirect.Options{}, newLink("a", "https://t.example/"))
	inner := request("GET", "/a")
	c := n.dial().send(fmt.Sprintf("POST /_/postback HTTP/1.1\r\nHost: h\r\nContent-Length: %d\r\n\r\n%s", len(inner), inner) + request("GET", "/none"))
	for range 2 {
		if res, _ := c.readResponse("GET"); res.StatusCode != 404 {
			t.Errorf("answered with %s", res.Status)
		}
	}
	c.send(request("GET", "/a", "Connection: close"))
	if head := c.readHead(); !strings.HasPrefix(head, "HTTP/1.1 302 ") {
		t.Errorf("answered with\n%s", head)
	}
	c.expectClosed()
}
