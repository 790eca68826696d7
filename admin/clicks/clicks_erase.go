package clicks

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"

	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore"
)

// Erasures finds and erases a person's clicks. It is implemented by erasure.Service.
type Erasures interface {
	// Find returns the clicks on this node that match q. It omits none of the newest q.Limit+1.
	Find(ctx context.Context, q api.ClickSearch) ([]api.FoundClick, error)
	// Order stores an erasure order, and waits until the nodes that are up have erased the clicks or
	// ctx is done. It fails with [raftstore.ErrUpgrade] if a member doesn't support orders.
	Order(ctx context.Context, in api.EraseRequest, by string) (api.EraseReceipt, error)
	// EraseLocal erases the matching clicks on this node, without an order.
	EraseLocal(ctx context.Context, in api.EraseRequest) (api.EraseResult, error)
	// Receipt returns the receipt of an order, or [raftstore.ErrNotFound].
	Receipt(id string) (api.EraseReceipt, error)
	// Receipts returns the receipts of all orders, newest first.
	Receipts() ([]api.EraseReceipt, error)
}

const (
	// eraseRoundTimeout limits how long a node may spend on one search of its clicks. An erasure
	// takes up to two such rounds, and eraseTimeout covers both.
	eraseRoundTimeout = 10 * time.Minute
	eraseTimeout      = 2*eraseRoundTimeout + route.WriteTimeout

	// maxEraseKeys limits the total number of click IDs, visitors and IP keys in a client's
	// request.
	maxEraseKeys = 1000
	// maxEraseKeyLength is the length of the longest value that a click record can have in these
	// fields.
	maxEraseKeyLength = 64
	// eraseBodyLimit is the maximum size of a request in bytes. It is large because the second
	// round of an erasure sends the IDs of all matching clicks, and a single address can have many
	// clicks.
	eraseBodyLimit = route.MaxFanoutResponse
)

// validateErase trims and lowercases the keys in e. It returns a problem if a key is too short or
// too long, or if there are no keys or more than limit.
func validateErase(e *api.EraseRequest, limit int) error {
	total := 0
	for field, list := range map[string][]string{"click_ids": e.ClickIDs, "visitors": e.Visitors, "ip_keys": e.AddressKeys} {
		for i, name := range list {
			if list[i] = strings.ToLower(strings.TrimSpace(name)); len(list[i]) < 8 {
				return api.NewProblem(api.KindInvalid, "%s: %q is too short, want at least 8 characters", field, api.Clip(name)).At(field, name)
			}
			if len(list[i]) > maxEraseKeyLength || strings.ContainsFunc(list[i], unicode.IsControl) {
				return api.NewProblem(api.KindInvalid, "%s: %q is not from a click record, want at most %d printable characters", field, api.Clip(name), maxEraseKeyLength).At(field, name)
			}
		}
		total += len(list)
	}
	if total == 0 || total > limit {
		return api.NewProblem(api.KindInvalid, "want 1 to %d click_ids, visitors and ip_keys, as the records have them; there are %d", maxEraseKeys, total)
	}
	return nil
}

// eraseClicks orders an erasure and responds with its receipt. If the request comes from another
// node, only local records are erased; see eraseWithoutOrder.
func (a *API) eraseClicks(w *route.Response, r *route.Request) error {
	var in api.EraseRequest
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	limit := maxEraseKeys
	if r.Caller.ForwardedBy != "" {
		limit = math.MaxInt
	}
	if err := validateErase(&in, limit); err != nil {
		return err
	}
	if r.Caller.ForwardedBy != "" {
		local, err := a.eraseLocal(r.Context(), in)
		if err != nil {
			return err
		}
		return w.JSON(http.StatusOK, local)
	}
	ctx, cancel := context.WithTimeout(r.Context(), 2*eraseRoundTimeout)
	defer cancel()
	receipt, err := a.Erasures.Order(ctx, in, a.Router.Author(r).Name)
	if errors.Is(err, raftstore.ErrUpgrade) {
		receipt, err = a.eraseWithoutOrder(r, in)
	}
	if err != nil {
		return err
	}
	a.Router.Logger.Info("clicks erased", "by", r.Caller.ID, "erasure", receipt.ID, "click_ids", len(receipt.ClickIDs), "missing_nodes", receipt.MissingNodes)
	return w.JSON(http.StatusOK, receipt)
}

func (a *API) listErasures(w *route.Response, _ *route.Request) error {
	receipts, err := a.Erasures.Receipts()
	if err != nil {
		return err
	}
	return w.JSON(http.StatusOK, map[string]any{"erasures": route.NonNil(receipts)})
}

func (a *API) getErasure(w *route.Response, r *route.Request) error {
	receipt, err := a.Erasures.Receipt(r.Param)
	if errors.Is(err, raftstore.ErrNotFound) {
		return api.NewProblem(api.KindNotFound, "there is no erasure %q; want the id of a receipt", api.Clip(r.Param))
	}
	if err != nil {
		return err
	}
	return w.JSON(http.StatusOK, receipt)
}

// eraseWithoutOrder erases the matching records on the nodes that respond, for a cluster in which
// some members don't support orders. It takes up to two rounds. The first round finds the clicks.
// The second searches for their click IDs, because a click's conversions may be in another node's
// log.
func (a *API) eraseWithoutOrder(r *route.Request, in api.EraseRequest) (api.EraseReceipt, error) {
	receipt := api.NewEraseReceipt(a.Router.Now().UTC())
	receipt.State = api.ErasurePartial
	receipt.NotReached = append(receipt.NotReached, "what sinks have received",
		"the Raft log and snapshots, and the reports and postback logs of older nodes: erase these click IDs again when all nodes are upgraded")
	byNode := map[string]*api.EraseResult{}
	ids := map[string]bool{}
	for _, id := range in.ClickIDs {
		ids[id] = true
	}
	for range 2 {
		round, missing, err := a.eraseRound(r, in)
		if err != nil {
			return receipt, err
		}
		receipt.MissingNodes = append(receipt.MissingNodes, missing...)
		known := len(ids)
		for _, e := range round {
			if before := byNode[e.Node]; before != nil {
				before.Add(e)
			} else {
				byNode[e.Node] = &e
			}
			for _, id := range e.ClickIDs {
				ids[id] = true
			}
		}
		if len(ids) == 0 || len(in.Visitors)+len(in.AddressKeys) == 0 && known == len(ids) {
			break // no new IDs to search for
		}
		in = api.EraseRequest{ClickIDs: slices.Sorted(maps.Keys(ids)), Visitors: []string{}, AddressKeys: []string{}, Since: in.Since}
	}
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		receipt.Nodes = append(receipt.Nodes, *byNode[node])
	}
	slices.Sort(receipt.MissingNodes)
	receipt.MissingNodes = slices.Compact(receipt.MissingNodes)
	receipt.ClickIDs = slices.AppendSeq(receipt.ClickIDs, maps.Keys(ids))
	slices.Sort(receipt.ClickIDs)
	return receipt, nil
}

// eraseRound erases the matching records on every node once. It returns the results and the IDs of
// the nodes that failed.
func (a *API) eraseRound(r *route.Request, in api.EraseRequest) (round []api.EraseResult, missing []string, err error) {
	if r.Raw, err = json.Marshal(in); err != nil {
		return nil, nil, err
	}
	var local api.EraseResult
	var localErr error
	responses, err := a.Router.FanOutWith(r, eraseRoundTimeout, func() { local, localErr = a.eraseLocal(r.Context(), in) })
	if err == nil {
		err = localErr
	}
	if err != nil {
		return nil, nil, err
	}
	round, missing = route.DecodeResponses[api.EraseResult](responses)
	return append(round, local), missing, nil
}

func (a *API) eraseLocal(ctx context.Context, in api.EraseRequest) (api.EraseResult, error) {
	ctx, cancel := context.WithTimeout(ctx, eraseRoundTimeout)
	defer cancel()
	e, err := a.Erasures.EraseLocal(ctx, in)
	e.Node = a.Router.NodeID
	e.ClickIDs = route.NonNil(e.ClickIDs)
	e.Left = route.NonNil(e.Left)
	return e, err
}
