package route

import (
	"context"
	"time"
)

// leaseTimeout limits how long a write waits for this node to lease (reserve) a share of a link's
// max_clicks.
const leaseTimeout = time.Second

// AwaitLeases waits until this node has reserved a share of the clicks of each new click limit, so
// that the client can try the link here immediately. It does nothing for a forwarded request,
// because that client uses another node.
func (rt *Router) AwaitLeases(r *Request) {
	if r.Caller.ForwardedBy != "" {
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), leaseTimeout)
	defer cancel()
	rt.leases.AwaitLeases(ctx)
}
