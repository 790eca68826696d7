package peer

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"turnout/raftstore"
)

const originsPath = "/click-origins"

// MaxClickOrigins is for how many clicks one call may ask. The answer has up to 3.3 KiB for each, in base64.
const MaxClickOrigins = 200

// clickOrigins are the question for what is known of clicks, by the ticks of their ids, and the answer.
type clickOrigins struct {
	Ticks   []uint64          `json:"ticks,omitempty"`
	Origins map[uint64][]byte `json:"origins,omitempty"`
}

type clickFinder = func(ctx context.Context, ticks []uint64) (map[uint64][]byte, error)

// OnClickOrigins has members that ask what is known of this node's clicks be told what find returns.
func (n *Network) OnClickOrigins(find clickFinder) { n.origins.Store(&find) }

// ClickOrigins asks a member what it knows of clicks that it took, at most [MaxClickOrigins]. It leaves out those
// of which it knows nothing.
func (n *Network) ClickOrigins(ctx context.Context, node string, ticks []uint64) (map[uint64][]byte, error) {
	if !n.hasStore() {
		return nil, errors.New("ask for clicks: cluster port is not ready yet")
	}
	m, ok := n.store().Member(node)
	if !ok {
		return nil, fmt.Errorf("ask for clicks: node %q: %w", node, raftstore.ErrNotFound)
	}
	var answer clickOrigins
	err := n.call(ctx, m, http.MethodPost, originsPath, clickOrigins{Ticks: ticks}, &answer)
	return answer.Origins, err
}

func (n *Network) serveClickOrigins(r *http.Request) (any, error) {
	var q clickOrigins
	if err := decode(r, &q); err != nil {
		return nil, err
	}
	find := n.origins.Load()
	if find == nil || len(q.Ticks) > MaxClickOrigins {
		return nil, badRequestf("click lookups are not available, or more than %d were requested at once", MaxClickOrigins)
	}
	found, err := (*find)(r.Context(), q.Ticks)
	return clickOrigins{Origins: found}, err
}
