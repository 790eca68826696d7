package route

import (
	"cmp"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"turnout/admin/session"
	"turnout/admin/sso"
	"turnout/api"
	"turnout/internal/ratelimit"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/raftstore/state/history"
)

// RootID is the caller ID of a node's admin tokens. It cannot collide with the ID of a stored
// token.
const RootID = "root"

// A Caller is the authenticated caller of a request.
type Caller struct {
	ID          string // token ID, RootID, or PersonPrefix and a person's account
	Scopes      []api.Scope
	ForwardedBy string // ID of the forwarding node; empty for a direct request

	Binding *raftstore.LinkBinding // restricts the visible links; nil if unrestricted

	Console bool // authenticated by the console's session cookie

	AdminToken string       // the admin token that a direct request presented, if any
	Session    *sso.Session // nil unless the caller has used single sign-on

	Owner     session.Owner // whose sessions are the caller's own; empty after single sign-on
	SessionID string        // the session or sign-in link that a direct request presented, if any
}

// Partner returns the name of the partner that p's token is bound to, or "" if there is none.
func (p Caller) Partner() string { return p.Binding.PartnerName() }

// String encodes p's ID and scopes for a forwarded request. See ParseCaller.
func (p Caller) String() string {
	id := p.ID
	if p.Session != nil {
		id = PersonPrefix + p.Session.Encode()
	}
	return strings.Join(append([]string{id}, ToStrings(p.Scopes)...), " ")
}

// ParseCaller parses the result of [Caller.String]. Scopes that this version does not know
// are accepted, but grant nothing.
func ParseCaller(text string) (p Caller, ok bool) {
	fields := strings.Split(text, " ")
	if len(fields) < 2 || slices.Contains(fields, "") {
		return Caller{}, false
	}
	p.ID = fields[0]
	if encoded, isPerson := strings.CutPrefix(p.ID, PersonPrefix); isPerson {
		if p.Session, ok = sso.Decode(encoded); !ok {
			return Caller{}, false
		}
		p.ID = PersonPrefix + p.Session.Account()
	}
	for _, v := range fields[1:] {
		p.Scopes = append(p.Scopes, api.Scope(v))
	}
	return p, true
}

// Meets reports whether p has what n asks for.
func (p Caller) Meets(n Need) bool {
	return n.open || n.anyToken || slices.ContainsFunc(n.Scopes, p.HasScope)
}

// HasScope reports whether one of p's scopes grants want.
func (p Caller) HasScope(want api.Scope) bool {
	return slices.ContainsFunc(p.Scopes, func(s api.Scope) bool { return s.Grants(want) })
}

// ToStrings converts a list of scopes, or of other names, to strings.
func ToStrings[T ~string](list []T) []string {
	out := make([]string, len(list))
	for i, v := range list {
		out[i] = string(v)
	}
	return out
}

// clientHeader carries the original client's IP address in a forwarded request.
const clientHeader = "Turnout-Client"

// Author returns the author to record in the history for the changes that r makes.
func (rt *Router) Author(r *Request) history.Author {
	by := history.Author{Name: r.Caller.ID, Address: r.clientAddress(), How: history.Call}
	if r.Caller.Console || r.Forwarded && r.Header.Get(consoleHeader) != "" {
		by.How = history.Console
	}
	if r.Caller.Session != nil {
		by.Name = r.Caller.Session.Author()
	} else if r.Caller.ID == RootID {
		by.Name = "admin on " + cmp.Or(r.Caller.ForwardedBy, rt.NodeID)
	} else if t, ok := rt.store.TokenByID(r.Caller.ID); ok {
		by.Name = cmp.Or(t.Name, t.ID)
	}
	return by
}

// clientAddress returns the IP address of the original client, even if the request was forwarded.
// An IPv6 address is truncated to its /64.
func (r *Request) clientAddress() string {
	if r.Forwarded {
		return api.Clip(r.Header.Get(clientHeader))
	}
	if p := ClientNetwork(r.Request); p.IsValid() {
		return p.Addr().String()
	}
	return ""
}

// ClientNetwork returns the client's IPv4 address or IPv6 /64. It returns the zero Prefix for all
// clients on a Unix socket.
func ClientNetwork(r *http.Request) netip.Prefix {
	ap, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.Prefix{}
	}
	return ratelimit.Client(ap.Addr())
}

// consoleHeader marks a forwarded request that was made from the console.
const consoleHeader = "Turnout-Console"

// VisibleLink filters the result of a store lookup. If the caller's token does not allow access to
// the link, VisibleLink returns [raftstore.ErrNotFound], as if the link did not exist.
func (r *Request) VisibleLink(l *link.Link, err error) (*link.Link, error) {
	if err != nil {
		return nil, err
	}
	if l = r.Caller.Binding.Filter(l); l == nil {
		return nil, raftstore.ErrNotFound
	}
	return l, nil
}

// LinkFilter returns a function that takes a link number and reports whether p may see that link
// and its clicks.
func (rt *Router) LinkFilter(p Caller) func(number uint64) bool {
	return func(number uint64) bool {
		l, err := rt.store.LinkByNumber(number)
		return err == nil && p.Binding.Allows(l)
	}
}

// PersonPrefix starts the ID of a caller who has signed in through single sign-on.
const PersonPrefix = "sso:"
