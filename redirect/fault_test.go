package redirect_test

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"turnout/internal/testwait"
	"turnout/redirect"
)

func TestBadRequests(t *testing.T) {
	tests := []struct {
		name, request string
		status        int
	}{
		{"no HTTP", "hello\r\n\r\n", 400},
		{"TLS on the plain port", "\x16\x03\x01\x02\x00\x01\x00\r\n\r\n", 400},
		{"no version", "GET /a\r\nHost: h\r\n\r\n", 400},
		{"HTTP/2", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", 400},
		{"another version", "GET /a HTTP/3.0\r\nHost: h\r\n\r\n", 505},
		{"a method of spaces", " GET /a HTTP/1.1\r\nHost: h\r\n\r\n", 400},
		{"no host", "GET /a HTTP/1.1\r\n\r\n", 400},
		{"an empty host", "GET /a HTTP/1.1\r\nHost:\r\n\r\n", 400},
		{"two hosts", "GET /a HTTP/1.1\r\nHost: h\r\nHost: h\r\n\r\n", 400},
		{"two hosts in one", "GET /a HTTP/1.1\r\nHost: h, i\r\n\r\n", 400},
		{"a host with a user", "GET /a HTTP/1.1\r\nHost: u@h\r\n\r\n", 400},
		{"a space before the colon", "GET /a HTTP/1.1\r\nHost : h\r\n\r\n", 400},
		{"a space in a name", "GET /a HTTP/1.1\r\nHost: h\r\nBad Header: x\r\n\r\n", 400},
		{"a space in the name of a known header", "GET /a HTTP/1.1\r\nHost: h\r\nTransfer Encoding: chunked\r\n\r\n", 400},
		{"a tab in a name", "GET /a HTTP/1.1\r\nHost: h\r\nBad\tHeader: x\r\n\r\n", 400},
		{"a name in brackets", "GET /a HTTP/1.1\r\nHost: h\r\n[x]: y\r\n\r\n", 400},
		{"a name that is not ASCII", "GET /a HTTP/1.1\r\nHost: h\r\nX-\xc3\xa9: y\r\n\r\n", 400},
		{"no name", "GET /a HTTP/1.1\r\nHost: h\r\n: y\r\n\r\n", 400},
		{"a header without a colon", "GET /a HTTP/1.1\r\nHost: h\r\nbroken\r\n\r\n", 400},
		{"a control byte in a header", "GET /a HTTP/1.1\r\nHost: h\r\nX: \x01\r\n\r\n", 400},
		{"NUL in a header", "GET /a HTTP/1.1\r\nHost: h\r\nX: a\x00b\r\n\r\n", 400},
		{"a bare carriage return", "GET /a HTTP/1.1\r\nHost: h\r\nX: a\rY: b\r\n\r\n", 400},
		{"POST", "POST /a HTTP/1.1\r\nHost: h\r\n\r\n", 405},
		{"POST with a body", "POST /a HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\n\r\nhello", 405},
		{"POST that asks first", "POST /a HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\nExpect: 100-continue\r\n\r\n", 405},
		{"CONNECT", "CONNECT h:443 HTTP/1.1\r\nHost: h\r\n\r\n", 405},
		{"OPTIONS of everything", "OPTIONS * HTTP/1.1\r\nHost: h\r\n\r\n", 405},
		{"a method in lower case", "get /a HTTP/1.1\r\nHost: h\r\n\r\n", 405},
		{"asterisk", "GET * HTTP/1.1\r\nHost: h\r\n\r\n", 400},
		{"authority form", "GET h:80 HTTP/1.1\r\nHost: h\r\n\r\n", 400},
		{"absolute form of another scheme", "GET ftp://h/a HTTP/1.1\r\nHost: h\r\n\r\n", 400},
		{"absolute form with a user", "GET http://u@h/a HTTP/1.1\r\nHost: h\r\n\r\n", 400},
		{"a space in the target", "GET /a b HTTP/1.1\r\nHost: h\r\n\r\n", 400},
		{"a control byte in the target", "GET /a\x01 HTTP/1.1\r\nHost: h\r\n\r\n", 400},
		{"NUL in the target", "GET /a\x00 HTTP/1.1\r\nHost: h\r\n\r\n", 400},
		{"a control byte behind dots", "GET /../a\x0b HTTP/1.1\r\nHost: h\r\n\r\n", 400},
		{"a control byte in the query", "GET /../a?\x01 HTTP/1.1\r\nHost: h\r\n\r\n", 400},
		{"a body on GET", "GET /a HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\n\r\nhello", 400},
		{"a body of one byte on GET", "GET /a HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\nx", 400},
		{"a body on HEAD", "HEAD /a HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\n\r\nhello", 400},
		{"a body that does not come", "GET /a HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\n\r\n", 400},
		{"a body that asks first", "GET /a HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\nExpect: 100-continue\r\n\r\n", 417},
		{"a chunked body on GET", "GET /a HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n", 400},
		{"an empty chunked body", "GET /a HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", 400},
		{"another encoding", "GET /a HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: identity\r\n\r\n", 400},
		{"an unknown encoding", "GET /a HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: xchunked\r\n\r\n", 400},
		{"encoding and length", "GET /a HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", 400},
		{"encoding in HTTP/1.0", "GET /a HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", 400},
		{"two lengths", "GET /a HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\nContent-Length: 5\r\n\r\n", 400},
		{"a negative length", "GET /a HTTP/1.1\r\nHost: h\r\nContent-Length: -1\r\n\r\n", 400},
		{"a length too large to count", "GET /a HTTP/1.1\r\nHost: h\r\nContent-Length: 99999999999999999999\r\n\r\n", 400},
		{"a huge header", "GET /a HTTP/1.1\r\nHost: h\r\nX: " + strings.Repeat("x", 17<<10) + "\r\n\r\n", 431},
		{"a huge target", "GET /" + strings.Repeat("x", 100<<10) + " HTTP/1.1\r\nHost: h\r\n\r\n", 431},
		{"many headers", "GET /a HTTP/1.1\r\nHost: h\r\n" + strings.Repeat("X: y\r\n", 4<<10) + "\r\n", 431},
	}
	n := start(t, redirect.Options{}, newLink("a", "https://t.example/"), newLink("xy", "https://t.example/"))
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			c := dial(t, n.addr)
			// The request that follows on the same connection must not be served.
			_, _ = io.WriteString(c, tt.request+request("GET", "/a"))
			head := c.readHead()
			if !strings.HasPrefix(head, fmt.Sprintf("HTTP/1.1 %d ", tt.status)) || !strings.Contains(head, "\r\nConnection: close\r\n") ||
				!strings.Contains(head, "\r\nContent-Length: 0\r\n") || !strings.Contains(head, "\r\nDate: ") ||
				strings.Contains(head, "Server") || (tt.status == 405) != strings.Contains(head, "\r\nAllow: GET, HEAD\r\n") {
				t.Errorf("want %d, got\n%s", tt.status, head)
			}
			c.expectCleanClose()
		})
	}
	if clicks := n.log.take(); len(clicks) != 0 {
		t.Errorf("%d records were made, the first %+v", len(clicks), clicks[0])
	}
	if res := n.get("/a"); res.StatusCode != 302 {
		t.Errorf("afterwards: %d", res.StatusCode)
	}
}

func TestBareLineFeedsAreRejectedAtOnce(t *testing.T) {
	n := start(t, redirect.Options{ReadTimeout: time.Hour}, newLink("a", "https://t.example/"))
	for _, r := range []string{
		"GET /a HTTP/1.1\nHost: h\n\n", "GET /a HTTP/1.1\r\nHost: h\n\r\n", "GET /a HTTP/1.1\r\nHost: h\r\n\n", "GET /a\n\n",
	} {
		c := n.dial().send(r)
		if head := c.readHead(); !strings.HasPrefix(head, "HTTP/1.1 400 ") {
			t.Errorf("%q is answered with\n%s", r, head)
		}
		c.expectClosed()
		c = n.dial().send(request("GET", "/a") + r)
		for _, status := range []string{"302", "400"} {
			if head := c.readHead(); !strings.HasPrefix(head, "HTTP/1.1 "+status+" ") {
				t.Errorf("behind another, %q is answered with\n%s", r, head)
			}
		}
	}
}

func TestUnusualValidRequests(t *testing.T) {
	n := start(t, redirect.Options{}, newLink("a", "https://t.example/"))
	for _, r := range []string{
		"GET /a HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n",
		"\r\nGET /a HTTP/1.1\r\nhOST: h\r\n\r\n",
		"GET /a HTTP/1.1\r\nHost: h\r\n!#$%&'*+-.^_`|~09azAZ: x\r\n\r\n",
		"GET /a#frag HTTP/1.1\r\nHost: h\r\n\r\n",
		"GET http://h/a HTTP/1.1\r\nHost: other\r\n\r\n",
		"GET /a HTTP/1.1\r\nHost: h\r\nUser-Agent: \xff\xfe\r\nReferer: \x80\r\n\r\n",
		"GET /a?\xff%zz HTTP/1.1\r\nHost: h\r\n\r\n",
	} {
		if head := n.dial().send(r).readHead(); !strings.HasPrefix(head, "HTTP/1.1 302 ") {
			t.Errorf("%q is answered with\n%s", r, head)
		}
	}
}

func TestKeepAliveAndPipelining(t *testing.T) {
	n := start(t, redirect.Options{}, newLink("a", "https://t.example/{sub1}"))
	c := n.dial()
	c.send(request("GET", "/a?sub1=1") + request("HEAD", "/a?sub1=2") + request("GET", "/none") + request("GET", "/a?sub1=3"))
	for _, want := range []string{"https://t.example/1", "https://t.example/2", "", "https://t.example/3"} {
		head := c.readHead()
		if want != "" && !strings.Contains(head, "\r\nLocation: "+want+"\r\n") {
			t.Errorf("want %s, got\n%s", want, head)
		}
	}
	var targets []string
	for _, k := range n.log.take() {
		targets = append(targets, str(k.Target))
	}
	if got := strings.Join(targets, " "); got != "https://t.example/1 https://t.example/2  https://t.example/3" {
		t.Errorf("recorded %q", got)
	}
	for _, closing := range []string{"Connection: close", "Connection: Close", "Connection: keep-alive, close"} {
		c := n.dial().send(request("GET", "/a", closing))
		if head := c.readHead(); !strings.Contains(head, "\r\nConnection: close\r\n") {
			t.Errorf("%s: %s", closing, head)
		}
		c.expectClosed()
	}
	c = n.dial().send("GET /a HTTP/1.0\r\nHost: h\r\n\r\n")
	c.readHead()
	c.expectClosed()
}

func TestSilentClients(t *testing.T) {
	links := newLink("a", "https://t.example/")
	start(t, redirect.Options{ReadTimeout: 100 * time.Millisecond}, links).dial().expectClosed()
	idle := start(t, redirect.Options{IdleTimeout: 100 * time.Millisecond}, links).dial().send(request("GET", "/a"))
	idle.readHead()
	idle.expectClosed()
}

// A client that does not complete its request head in time gets status 408.
func TestSlowClients(t *testing.T) {
	n := start(t, redirect.Options{ReadTimeout: 100 * time.Millisecond}, newLink("a", "https://t.example/"))
	for what, send := range map[string]func(*client){
		"half a head": func(c *client) { _, _ = io.WriteString(c, "GET /a HTTP/1.1\r\nHost: h\r\nX: ") },
		"a head that trickles in": func(c *client) { // each byte must not extend the deadline
			for answered := false; !answered; {
				if _, err := io.WriteString(c, "x"); err != nil {
					return
				}
				_ = c.SetReadDeadline(time.Now().Add(10 * time.Millisecond))
				_, err := c.r.Peek(1)
				answered = err == nil
			}
			_ = c.SetReadDeadline(time.Now().Add(testTimeout))
		},
	} {
		// On a busy machine, the first byte may arrive after the timeout. The server then closes
		// the connection without a response, so retry.
		testwait.True(t, what+" is answered", func() bool {
			c := n.dial()
			send(c)
			line, _ := c.r.ReadString('\n')
			if line != "" && !strings.HasPrefix(line, "HTTP/1.1 408 ") {
				t.Fatalf("%s is answered with %q", what, line)
			}
			return line != ""
		})
	}
}

// FuzzConnection sends arbitrary bytes to a server. The server must not panic, must respond only
// with HTTP, and must redirect only to the target's host.
func FuzzConnection(f *testing.F) {
	for _, seed := range []string{
		request("GET", "/a"), request("HEAD", "/m/x?y"), "GET /%", "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 3\r\n\r\nabc",
		"GET /a HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", request("GET", "/m/%41") + request("GET", "/b"),
	} {
		f.Add([]byte(seed))
	}
	var logged bytes.Buffer
	n := start(f, redirect.Options{Logger: slog.New(slog.NewTextHandler(&logged, nil))},
		newLink("a", "https://t.example/"), newLink("m/*", "https://t.example/{path}?{+query}&{+referrer_host}"))
	f.Fuzz(func(t *testing.T, in []byte) {
		c := dial(t, n.addr)
		defer c.Close()
		_, _ = c.Write(in)
		_ = c.Conn.(*net.TCPConn).CloseWrite()
		out, _ := io.ReadAll(c)
		if len(out) > 0 && !bytes.HasPrefix(out, []byte("HTTP/1.1 ")) {
			t.Fatalf("%q is answered with %q", in, out)
		}
		for _, location := range bytes.Split(out, []byte("\r\nLocation: "))[1:] {
			if !bytes.HasPrefix(location, []byte("https://t.example/")) {
				t.Fatalf("%q is answered with %q", in, out)
			}
		}
		if logged.Len() > 0 {
			t.Fatalf("%q: %s", in, logged.String())
		}
	})
}
