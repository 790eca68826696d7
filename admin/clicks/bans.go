package clicks

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"turnout/admin/route"
	"turnout/api"
	"turnout/internal/units"
	"turnout/raftstore"
	"turnout/raftstore/state/bans"
)

// Minimum and default durations of manual bans. The maximums are defined in package bans.
const (
	minBanTTL       = time.Second
	defaultBanTTL   = time.Hour
	defaultBanGrace = time.Hour
)

// A banResponse is the JSON form of a ban.
type banResponse struct {
	Prefix    string    `json:"prefix"`
	Reason    string    `json:"reason"`
	Node      string    `json:"node"`
	ByHand    bool      `json:"by_hand"`
	CreatedAt time.Time `json:"created_at"`
	ExpiresAt time.Time `json:"expires_at"`
}

func newBanResponse(b bans.Ban) banResponse {
	return banResponse{
		Prefix: b.Prefix.String(), Reason: b.Reason, Node: b.Node, ByHand: b.Manual,
		CreatedAt: b.Created.UTC(), ExpiresAt: b.Until.UTC(),
	}
}

type banPage struct {
	Bans       []banResponse `json:"bans"`
	NextCursor *string       `json:"next_cursor"`
}

func (a *API) listBans(w *route.Response, r *route.Request) error {
	q := bans.Query{Cursor: r.Query.Get("cursor")}
	limit, err := r.Number("limit", 1, 1000, 100)
	if err != nil {
		return err
	}
	q.Limit = int(limit)
	if v := r.Query.Get("prefix"); v != "" {
		var ok bool
		if q.Within, ok = parseNetwork(v); !ok {
			return api.NewProblem(api.KindBadParameter, "prefix: want an address or a network, like 203.0.113.0/24").At("prefix", v)
		}
	}
	page, err := a.Bans.Bans(q)
	if err != nil {
		return err
	}
	out := banPage{Bans: make([]banResponse, len(page.Bans))}
	for i, b := range page.Bans {
		out.Bans[i] = newBanResponse(b)
	}
	if page.NextCursor != "" {
		out.NextCursor = &page.NextCursor
	}
	return w.JSON(http.StatusOK, out)
}

// parseNetwork parses an IP address or a CIDR prefix of any length.
func parseNetwork(v string) (netip.Prefix, bool) {
	if a, err := netip.ParseAddr(v); err == nil {
		a = a.Unmap()
		return netip.PrefixFrom(a, a.BitLen()), a.Zone() == ""
	}
	p, err := netip.ParsePrefix(v)
	return p.Masked(), err == nil && !p.Addr().Is4In6()
}

// parseBan parses the address to be banned. An IPv6 address is widened to its /64. The prefix
// length is optional, but if present it must be 32 for IPv4 and 64 for IPv6.
func parseBan(v string) (netip.Prefix, bool) {
	a, bits, hasBits := strings.Cut(v, "/")
	addr, err := netip.ParseAddr(a)
	if err != nil || addr.Zone() != "" { // a zone is only meaningful on one host
		return netip.Prefix{}, false
	}
	p, err := bans.Prefix(addr)
	if err != nil || hasBits && bits != strconv.Itoa(p.Bits()) {
		return netip.Prefix{}, false
	}
	return p, true
}

// banSyntaxHint describes the values that parseBan accepts.
const banSyntaxHint = "want an IPv4 address like 203.0.113.7, or an IPv6 /64 like 2001:db8:1:2::/64; wider networks belong in the block list of the fraud policy"

// A banRequest is the body of POST /v1/bans.
type banRequest struct {
	Prefix string  `json:"prefix"`
	TTL    *string `json:"ttl"`
	Reason string  `json:"reason"`
}

func (in *banRequest) validate(now time.Time) (b bans.Ban, err error) {
	var ok bool
	if b.Prefix, ok = parseBan(in.Prefix); !ok {
		return b, api.NewProblem(api.KindInvalid, "prefix: %s", banSyntaxHint).At("prefix", in.Prefix)
	}
	ttl := defaultBanTTL
	if in.TTL != nil {
		var err error
		if ttl, err = units.ParseDuration(*in.TTL); err != nil || ttl < minBanTTL || ttl > bans.MaxDuration {
			return b, api.NewProblem(api.KindInvalid, "ttl: want a duration like 15m or 7d, of 1s to 90d").At("ttl", *in.TTL)
		}
	}
	if len(in.Reason) > bans.MaxReason {
		return b, api.NewProblem(api.KindInvalid, "reason: want at most %d bytes", bans.MaxReason).At("reason", in.Reason)
	}
	b.Until, b.Reason = now.Add(ttl), in.Reason
	return b, nil
}

func (a *API) createBan(w *route.Response, r *route.Request) error {
	var in banRequest
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	b, err := in.validate(a.Router.Now())
	if err != nil {
		return err
	}
	b.Node = cmp.Or(r.Caller.ForwardedBy, a.Router.NodeID)
	ctx, cancel := r.WriteContext()
	defer cancel()
	b, created, index, err := a.Bans.PutBan(ctx, b)
	if errors.Is(err, bans.ErrTooMany) {
		return api.NewProblem(api.KindTooManyBans, "the limit of manual bans has been reached; block networks in the fraud policy instead")
	}
	if err != nil {
		return err
	}
	w.RaiseIndex(index)
	return w.Upserted(created, newBanResponse(b))
}

func (a *API) liftBan(w *route.Response, r *route.Request) error {
	p, ok := parseBan(r.Param)
	if !ok {
		return api.NewProblem(api.KindBadParameter, "prefix: %s", banSyntaxHint).At("prefix", r.Param)
	}
	grace := defaultBanGrace
	if v := r.Query.Get("grace"); v != "" {
		var err error
		if grace, err = units.ParseDuration(v); err != nil || grace < 0 || grace > bans.MaxGrace {
			return api.NewProblem(api.KindBadParameter, "grace: want a duration like 15m or 7d, of 0s to 30d").At("grace", v)
		}
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	index, err := a.Bans.LiftBan(ctx, p, grace)
	if errors.Is(err, raftstore.ErrNotFound) {
		return api.NewProblem(api.KindNotFound, "%s is not banned", p).At("prefix", r.Param)
	}
	if err != nil {
		return err
	}
	return w.NoContent(index)
}

// Bans is the subset of [bans.Bans] that this package uses.
type Bans interface {
	Bans(q bans.Query) (bans.Page, error)
	PutBan(ctx context.Context, b bans.Ban) (now bans.Ban, created bool, index uint64, err error)
	LiftBan(ctx context.Context, p netip.Prefix, grace time.Duration) (index uint64, err error)
}
