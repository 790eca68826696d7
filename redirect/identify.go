package redirect

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"unsafe"

	"turnout/raftstore/secret"
	"turnout/redirect/visitor"
	"turnout/redirect/visitor/geo"
)

// identify determines the visitor's address, location, user agent and language.
func (s *Server) identify(c *conn, r *request) {
	r.client = s.clientAddr(c, r)
	r.proxied = c.trusted
	r.click.IP = c.masked
	if r.client != c.peer {
		r.ip = s.masker.Append(r.ip[:0], r.client)
		r.click.IP = r.ip
	}
	switch {
	case c.trusted && s.isProxy(c, r.client):
		s.noteMissingVisitor(r)
	case c.trusted:
		several := len(r.headers.forwarded) > 1 || len(r.headers.forwarded) == 1 && bytes.IndexByte(r.headers.forwarded[0], ',') >= 0
		if r.relayed = several && isRelay(r.client, r.headers.forwarded); r.relayed {
			s.warnProxyVisitor(c, r)
		}
	default:
		r.headers.country = nil
		if r.headers.relayed {
			s.noteUntrustedProxy(c, r)
		}
	}
	s.describeVisitor(r)
}

// clientAddr returns the visitor's IP address, which may be invalid.
func (s *Server) clientAddr(c *conn, r *request) netip.Addr {
	if !c.resolved {
		c.resolved = true
		c.peer = addrOf(c.Conn.RemoteAddr())
		c.trusted = s.trusted.Contains(c.peer)
		c.fromProxyHeader = c.proxy != nil && c.peer != addrOf(c.socket.RemoteAddr())
		c.masked = s.masker.Append(nil, c.peer)
	}
	if c.trusted && len(r.headers.forwarded) > 0 {
		return s.trusted.Client(c.peer, r.headers.forwarded)
	}
	return c.peer
}

// describeVisitor sets the location, user agent class, language and pseudonyms of the visitor at
// r.client. A country header takes precedence over the GeoIP database.
func (s *Server) describeVisitor(r *request) {
	if s.options.Locator != nil {
		s.options.Locator.Locate(r.client, &r.place)
	}
	if len(r.headers.country) > 0 {
		r.useHeaderCountry()
	}
	r.agent = s.classifier.Classify(r.headers.userAgent)
	r.language = visitor.AppendLanguage(r.language[:0], r.headers.acceptLanguage)
	s.pseudonymize(r)
}

// useHeaderCountry sets the country from the header of a trusted proxy. If it differs from the
// GeoIP result, the region and city are cleared.
func (r *request) useHeaderCountry() {
	if r.country = visitor.AppendCountry(r.country[:0], r.headers.country); len(r.country) == 0 {
		return
	}
	if country := unsafe.String(&r.country[0], len(r.country)); r.place.Country != country {
		r.place = geo.Place{Country: country, ASN: r.place.ASN}
	}
}

// The input of each keyed hash starts with one of these bytes, for domain separation.
const (
	hashOfVisitor = 'v' // followed by the address (the /64 for IPv6) and the user agent
	hashOfAddress = 'a' // followed by the address
)

// pseudonymize sets the click's keyed hashes of the visitor and of the address. The hashes are the
// same on all nodes for one day, and cannot be traced back after that day's key is deleted. They
// are empty until the cluster has keys.
//
// The results are not cached, because identifying a visitor takes only about 2% of a node's CPU
// time.
func (s *Server) pseudonymize(r *request) {
	address := [1 + 16]byte{hashOfAddress}
	ip := r.client.As16()
	copy(address[1:], ip[:])
	if r.client.Is6() {
		clear(ip[8:]) // devices rotate the lower half of an IPv6 address
	}
	agent := r.headers.userAgent
	r.visitorKey = append(append(r.visitorKey[:0], hashOfVisitor), ip[:]...)
	r.visitorKey = append(r.visitorKey, agent[:min(len(agent), visitor.MaxUserAgent)]...)
	key, ok := r.secrets.Day(r.now)
	if !ok {
		return
	}
	r.visitor = appendHash(r.visitor[:0], key, r.visitorKey)
	r.click.Visitor = r.visitor
	if s.options.IPPrivacy == visitor.None || !r.client.IsValid() {
		return
	}
	r.ipKey = appendHash(r.ipKey[:0], key, address[:])
	r.click.IPKey = r.ipKey
	if s.options.IPPrivacy == visitor.Hash {
		r.click.IP = r.ipKey
	}
}

// appendHash appends a keyed hash as 16 hexadecimal digits.
func appendHash(dst []byte, key secret.Key, of []byte) []byte {
	sum := key.Sum64(of)
	dst = binary.BigEndian.AppendUint64(dst, hexDigits(uint32(sum>>32)))
	return binary.BigEndian.AppendUint64(dst, hexDigits(uint32(sum)))
}

// hexDigits returns the eight hexadecimal digits of v as ASCII, with the most significant digit in
// the highest byte. It converts all digits in parallel.
func hexDigits(v uint32) uint64 {
	d := uint64(v)
	d = d<<16&0x0000_ffff_0000_0000 | d&0x0000_ffff                // 16 bits in each half
	d = d<<8&0x00ff_0000_00ff_0000 | d&0x0000_00ff_0000_00ff       // 8 bits in each quarter
	d = d<<4&0x0f00_0f00_0f00_0f00 | d&0x000f_000f_000f_000f       // 4 bits in each byte
	letters := (d + 0x7676_7676_7676_7676) & 0x8080_8080_8080_8080 // sets the top bit of digits above 9
	return d + 0x3030_3030_3030_3030 + letters>>7*('a'-10-'0')
}
