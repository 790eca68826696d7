package erasure

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"turnout/api"
	"turnout/internal/retry"
	"turnout/raftstore"
	"turnout/raftstore/module"
	"turnout/raftstore/state/erasures"
)

const (
	// leaderTimeout is how long Order waits for a leader to be elected.
	leaderTimeout = 10 * time.Second

	// healthPollInterval is how often Order checks whether the nodes that it waits for are up.
	healthPollInterval = 250 * time.Millisecond
)

// Order stores an order for the requested clicks, and returns its receipt. It waits until each node
// has erased the clicks, has reported a problem or is down, or until ctx is done. It fails with
// [raftstore.ErrUpgrade] if a member doesn't support orders.
func (s *Service) Order(ctx context.Context, in api.EraseRequest, by string) (api.EraseReceipt, error) {
	store := s.opts.Store
	if !store.Supports(module.LevelLedger) {
		return api.EraseReceipt{}, raftstore.ErrUpgrade
	}
	id, err := erasures.Of(store).OrderErasure(ctx, by, subjectOf(in), in.ClickIDs)
	for began := time.Now(); errors.Is(err, raftstore.ErrNoLeader) && time.Since(began) < leaderTimeout && retry.Sleep(ctx, healthPollInterval); {
		id, err = erasures.Of(store).OrderErasure(ctx, by, subjectOf(in), in.ClickIDs)
	}
	if err != nil {
		return api.EraseReceipt{}, err
	}
	for {
		changed := erasures.Of(store).ErasuresChanged()
		o, err := erasures.Of(store).ErasureOrder(id)
		if err != nil {
			return api.EraseReceipt{}, err
		}
		if ctx.Err() != nil || !s.expectsProgress(o) {
			return s.receipt(o)
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(healthPollInterval):
		}
	}
}

// expectsProgress reports whether a healthy node is still working on the first stage of o.
func (s *Service) expectsProgress(o *erasures.Order) bool {
	return o.Stage == erasures.Erasing && slices.ContainsFunc(s.opts.Cluster().Nodes, func(n api.Node) bool {
		return n.Healthy && !o.Finished(n.ID) && o.Nodes[n.ID].Problem == ""
	})
}

// Receipt returns the current receipt of the order with the given ID. It fails with
// [raftstore.ErrNotFound] if there is none.
func (s *Service) Receipt(id string) (api.EraseReceipt, error) {
	o, err := erasures.Of(s.opts.Store).ErasureOrder(id)
	if err != nil {
		return api.EraseReceipt{}, err
	}
	return s.receipt(o)
}

// Receipts returns the receipts of all orders, newest first, without their click IDs.
func (s *Service) Receipts() ([]api.EraseReceipt, error) {
	orders, err := erasures.Of(s.opts.Store).ErasureOrders(true)
	members, receipts := erasures.Of(s.opts.Store).ErasureNodes(), make([]api.EraseReceipt, 0, len(orders))
	for i := range slices.Backward(orders) {
		receipts = append(receipts, describe(&orders[i], nil, members))
	}
	return receipts, err
}

func (s *Service) receipt(o *erasures.Order) (api.EraseReceipt, error) {
	clicks, err := erasures.Of(s.opts.Store).ErasureClicks(o.ID)
	if err != nil {
		return api.EraseReceipt{}, err
	}
	return describe(o, clicks, erasures.Of(s.opts.Store).ErasureNodes()), nil
}

// describe returns the receipt of o. members holds the IDs of the current members.
func describe(o *erasures.Order, clicks []erasures.Click, members []string) api.EraseReceipt {
	r := api.NewEraseReceipt(o.Created)
	r.ID = o.ID
	r.By = o.By
	r.Due = new(o.Created.Add(Deadline))
	r.State = api.ErasureErased
	switch o.Stage {
	case erasures.Erasing:
		r.State = api.ErasurePending
	case erasures.Complete:
		r.State = api.ErasureComplete
		r.Completed = &o.Completed
		members = nil
	}
	for _, node := range members {
		task := api.ErasureTask{Node: node, Task: api.TaskPurge, Problem: o.Nodes[node].Problem}
		if o.Stage == erasures.Erasing && !o.Finished(node) {
			task.Task, r.MissingNodes = api.TaskErase, append(r.MissingNodes, node)
		}
		if o.Stage != erasures.Purging || !o.Finished(node) {
			r.Pending = append(r.Pending, task)
		}
	}
	byNode := map[string][]string{}
	for _, c := range clicks {
		r.ClickIDs, byNode[c.Node] = append(r.ClickIDs, c.ID), append(byNode[c.Node], c.ID)
	}
	for _, node := range slices.Sorted(maps.Keys(o.Nodes)) {
		p := o.Nodes[node]
		if p.Round > 0 {
			result := api.EraseResult{Node: node, ClickIDs: append([]string{}, byNode[node]...), Left: append([]string{}, p.Left...)}
			setCounts(&result, p.Counts)
			r.Nodes = append(r.Nodes, result)
		}
		for _, sink := range p.Sinks {
			r.NotReached = append(r.NotReached, fmt.Sprintf("what sink %s of node %s has received", sink, node))
		}
		if !slices.Contains(members, node) && p.Purged < o.Index {
			r.NotReached = append(r.NotReached, fmt.Sprintf("the data directory of node %s, which was removed before it had finished", node))
		}
	}
	return r
}

func setCounts(r *api.EraseResult, c erasures.Counts) {
	r.Clicks = c.Clicks
	r.Conversions = c.Conversions
	r.DeadLetters = c.DeadLetters
	r.Postbacks = c.Postbacks
	r.Copied = c.Copied
}

// Warning returns a message for the operator if an order has missed its deadline, and otherwise "".
func (s *Service) Warning() string {
	orders, _ := erasures.Of(s.opts.Store).ErasureOrders(false) // The store reports its own errors.
	for i := range orders {
		o := &orders[i]
		if time.Since(o.Created) < Deadline {
			continue
		}
		waiting := slices.DeleteFunc(erasures.Of(s.opts.Store).ErasureNodes(), o.Finished)
		if len(waiting) > 0 {
			return fmt.Sprintf("erasure %s is more than a day old, and is waiting for %s", o.ID, strings.Join(waiting, ", "))
		}
	}
	return ""
}
