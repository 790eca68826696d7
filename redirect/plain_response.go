package redirect

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"
)

// This file formats the responses to plain requests. They are identical to those that fasthttp
// writes.

// statusLines holds, for each status, the start of a response up to the value of the Date header.
// It is read-only.
var statusLines = func() (lines [600][]byte) {
	for _, status := range statuses {
		lines[status] = fmt.Appendf(nil, "HTTP/1.1 %d %s\r\nDate: ", status, fasthttp.StatusMessage(status))
	}
	return lines
}()

// appendResponse appends the response to r. If the click was not logged, the response asks the
// client to retry.
func (s *Server) appendResponse(dst []byte, r *request, now time.Time, logged, last bool) []byte {
	page := errorPageFor(r.status)
	dst = s.appendStart(dst, r.status, now, page)
	if !logged {
		dst = append(dst, "Retry-After: 1\r\n"...)
	}
	if r.location != nil {
		dst = appendValue(append(dst, "Location: "...), r.location)
		if p := r.referrerPolicy(); p != nil {
			dst = appendValue(append(dst, "Referrer-Policy: "...), p)
		}
	}
	dst = append(append(dst, "Cache-Control: "...), r.cacheControl()...)
	dst = append(dst, "\r\nX-Robots-Tag: noindex\r\n"...)
	if hsts := r.hsts(); hsts != nil {
		dst = appendValue(append(dst, "Strict-Transport-Security: "...), hsts)
	}
	if len(r.altSvc) > 0 {
		dst = appendValue(append(dst, "Alt-Svc: "...), r.altSvc)
	}
	if last {
		dst = append(dst, "Connection: close\r\n"...)
	}
	dst = append(dst, "\r\n"...)
	if page != nil {
		dst = append(dst, page.body...) // A plain request is never a HEAD request.
	}
	return dst
}

// appendPanicResponse appends the response to a request that caused a panic.
func (s *Server) appendPanicResponse(dst []byte, now time.Time) []byte {
	return append(s.appendStart(dst, 500, now, nil), "Cache-Control: no-store\r\nConnection: close\r\n\r\n"...)
}

// appendStart appends the status line, the date and the headers of the body, which is empty if page
// is nil.
func (s *Server) appendStart(dst []byte, status int, now time.Time, page *errorPage) []byte {
	dst = append(dst, statusLines[status]...)
	dst = append(dst, s.date.at(now)...)
	if page != nil {
		return append(dst, page.headers...)
	}
	return append(dst, "\r\nContent-Length: 0\r\n"...)
}

// appendValue appends a header value and CRLF. As a safeguard against header injection, it replaces
// any CR or LF in the value with a space.
func appendValue(dst, value []byte) []byte {
	start := len(dst)
	dst = append(dst, value...)
	if bytes.IndexByte(value, '\n') >= 0 || bytes.IndexByte(value, '\r') >= 0 {
		for i, b := range dst[start:] {
			if b == '\r' || b == '\n' {
				dst[start+i] = ' '
			}
		}
	}
	return append(dst, "\r\n"...)
}

// A dateCache caches the value of the Date header for the current second.
type dateCache struct{ last atomic.Pointer[dateText] }

type dateText struct {
	second int64
	text   []byte
}

func (d *dateCache) at(now time.Time) []byte {
	second := now.Unix()
	t := d.last.Load()
	if t == nil || t.second != second {
		t = &dateText{second, fasthttp.AppendHTTPDate(nil, now)}
		d.last.Store(t)
	}
	return t.text
}
