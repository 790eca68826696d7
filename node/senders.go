package node

import (
	"context"
	"net/netip"
	"time"

	"turnout/internal/retry"
)

const (
	// senderInterval is how often a node saves and shares the addresses that send orders and postbacks.
	senderInterval = 2 * time.Second
	// senderPrecision is how far a sender's shared time may lag, so that most orders cause no write.
	senderPrecision = time.Hour
)

// openSenders gives the saved senders their priority under overload, before the first visitor is served.
func (n *Node) openSenders() error {
	n.senders = n.openGossip("senders", senderInterval, n.wantsSender)
	n.mergeSenders()
	return nil
}

func (n *Node) wantsSender(address string, seen time.Time) bool {
	a, err := netip.ParseAddr(address)
	return err == nil && seen.Sub(n.dir.Retention.Latest()) < maxUseSkew && n.redirect.Overload().WantsSender(a, seen, n.dir.Retention.Now())
}

// shareSenders saves the senders and exchanges them with the other members until ctx is done, and then saves them once more.
func (n *Node) shareSenders(ctx context.Context) error {
	for running := true; running; {
		running = retry.Sleep(ctx, senderInterval)
		n.mergeSenders()
		n.senders.Flush(ctx)
	}
	return nil
}

// mergeSenders brings the overload monitor and the shared map up to date with each other.
func (n *Node) mergeSenders() {
	monitor := n.redirect.Overload()
	local, shared := monitor.Senders(), n.senders.All()
	for a, seen := range local {
		if address := a.String(); seen.Sub(shared[address]) > senderPrecision && n.wantsSender(address, seen) {
			n.senders.Set(address, seen)
		}
	}
	for address, seen := range shared {
		if a, err := netip.ParseAddr(address); err == nil && seen.After(local[a]) && n.wantsSender(address, seen) {
			monitor.AddSender(a, seen)
		}
	}
}
