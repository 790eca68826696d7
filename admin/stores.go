package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"turnout/api"
	"turnout/internal/smallsort"
	"turnout/raftstore"
	"turnout/sales/salesapi"
	"turnout/sales/state/stores"
)

// Stores holds the settings of the connected stores. The methods are documented in [stores.Registry].
type Stores interface {
	Stores() map[string]stores.Store
	PutStore(ctx context.Context, c stores.Put) (created bool, index uint64, err error)
	FindOrders(store, number string) ([]stores.KnownOrder, error)
	AssignOrder(ctx context.Context, c stores.Assign) (result stores.Result, index uint64, err error)
}

// StoreEvents holds the events that stores have sent to this node.
type StoreEvents interface {
	// Webhook returns the path of a store's webhook, the events that it should subscribe to, and those that only
	// some shops need, each with its condition.
	Webhook(name, kind string) (path string, events []string, optional map[string]string)
	StoreActivity() (map[string]salesapi.StoreActivity, error)
	// StoreEvents returns at least the newest f.Limit events that match f, in any order.
	StoreEvents(f salesapi.StoreEventFilter) (events []salesapi.StoreEvent, waiting int, err error)
}

func (s *Server) describeStore(v stores.Store) salesapi.Store {
	out := salesapi.Store{Name: v.Name, Kind: v.Value.Kind, HasSecret: v.Value.Secret != "", CreatedAt: v.Created, Revision: v.Revision}
	out.Path, out.Events, out.NeededIf = s.opts.StoreEvents.Webhook(v.Name, v.Value.Kind)
	out.OptionalEvents = nonNil(slices.Sorted(maps.Keys(out.NeededIf)))
	return out
}

// secretWarnings returns a warning for each other store that has the secret of v. It skips secrets that this node
// can't decrypt, such as those from a backup, because no event can be verified with them.
func (s *Server) secretWarnings(v stores.Store) []string {
	plain := func(v stores.Store) string {
		secret, err := s.opts.DecryptSecret(v.Value.Secret)
		if err != nil {
			return ""
		}
		return secret
	}
	warnings := []string{}
	secret := plain(v)
	all := s.opts.Stores.Stores()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if name != v.Name && secret != "" && plain(all[name]) == secret {
			warnings = append(warnings, fmt.Sprintf("the store %s has the same secret, so an order that is sent to both is booked and paid twice; "+
				"connect each shop only once, and give each its own secret", name))
		}
	}
	return warnings
}

// askOtherNodes repeats r on all other nodes, unless r comes from one. It returns their responses, and
// the IDs of the nodes that failed.
func askOtherNodes[T any](s *Server, r *request) (got []T, missing []string, err error) {
	var responses []nodeResponse
	if r.caller.forwardedBy == "" {
		responses, err = s.fanOut(r, peerHeaderTimeout)
	}
	got, missing = decodeResponses[T](responses)
	return got, missing, err
}

// listStores responds with the stores, and their activity on all nodes.
func (s *Server) listStores(w *response, r *request) error {
	activity, err := s.opts.StoreEvents.StoreActivity()
	if err != nil {
		return err
	}
	others, missing, err := askOtherNodes[salesapi.StoreList](s, r)
	if err != nil {
		return err
	}
	for _, list := range others {
		for _, other := range list.Stores {
			sum := activity[other.Name]
			sum.Add(other.StoreActivity)
			activity[other.Name] = sum
		}
	}
	out, all := salesapi.StoreList{Stores: []salesapi.StoreStatus{}, MissingNodes: missing}, s.opts.Stores.Stores()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		out.Stores = append(out.Stores, salesapi.StoreStatus{Store: s.describeStore(all[name]), StoreActivity: activity[name]})
	}
	return w.json(http.StatusOK, out)
}

func storeNotFound(name string) error {
	return api.NewProblem(api.KindNotFound, "there is no store %q", api.Clip(name)).At("name", name)
}

func (s *Server) getStore(w *response, r *request) error {
	v, ok := s.opts.Stores.Stores()[r.param]
	if !ok {
		return storeNotFound(r.param)
	}
	return w.versioned(r, v.Revision, s.describeStore(v))
}

// storeWrite returns a write to the store named in the path, with the request's precondition.
func (s *Server) storeWrite(r *request) (stores.Put, error) {
	p, err := r.precondition(func() (uint64, error) { return s.opts.Stores.Stores()[r.param].Revision, nil })
	return stores.Put{Name: r.param, Precondition: p}, err
}

func (s *Server) putStore(w *response, r *request) error {
	body, err := r.object(w)
	if err != nil {
		return err
	}
	c, err := s.storeWrite(r)
	if err != nil {
		return err
	}
	for _, readOnly := range []string{"name", "has_secret", "path", "events", "optional_events", "optional_events_needed_if", "warnings", "created_at", "revision"} {
		delete(body, readOnly) // A client may send back what it got.
	}
	if err := body.decode(&c.Settings); err != nil {
		return err
	}
	// A secret is usually pasted, so it may have picked up white space. The error must not quote it.
	c.Secret = strings.TrimSpace(c.Secret)
	if err := c.Check(c.Name); err != nil {
		delete(body, "secret")
		return body.annotate(err)
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	if c.KeepSecret = c.Secret == ""; !c.KeepSecret && !c.Encrypted() {
		if c.Secret, err = s.opts.EncryptSecret(ctx, c.Secret); err != nil {
			return err
		}
	}
	created, index, err := s.opts.Stores.PutStore(ctx, c)
	if err != nil {
		return err
	}
	stored, ok := s.opts.Stores.Stores()[c.Name]
	if !ok {
		return storeNotFound(c.Name) // It was deleted right after the write.
	}
	w.raiseIndex(index)
	w.setRevision(stored.Revision)
	out := s.describeStore(stored)
	out.Warnings = s.secretWarnings(stored)
	return w.upserted(created, out)
}

func (s *Server) deleteStore(w *response, r *request) error {
	c, err := s.storeWrite(r)
	if err != nil {
		return err
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	c.Delete = true
	_, index, err := s.opts.Stores.PutStore(ctx, c)
	if errors.Is(err, raftstore.ErrNotFound) {
		return storeNotFound(r.param)
	} else if err != nil {
		return err
	}
	return w.noContent(index)
}

// listStoreEvents responds with the latest events of a store on all nodes.
func (s *Server) listStoreEvents(w *response, r *request) error {
	limit, err := r.number("limit", 1, 1000, 100)
	if err != nil {
		return err
	}
	f := salesapi.StoreEventFilter{Store: r.param, Outcome: r.query.Get("outcome"), Order: r.query.Get("order"), Limit: int(limit)}
	if f.Outcome != "" && !slices.Contains(salesapi.StoreEventOutcomes, f.Outcome) {
		return api.NewProblem(api.KindBadParameter, "outcome: is %q, want one of %s", api.Clip(f.Outcome), strings.Join(salesapi.StoreEventOutcomes, ", ")).At("outcome", f.Outcome)
	}
	if _, ok := s.opts.Stores.Stores()[f.Store]; !ok && r.caller.forwardedBy == "" {
		return storeNotFound(f.Store)
	}
	var out salesapi.StoreEventList
	if out.Events, out.Waiting, err = s.opts.StoreEvents.StoreEvents(f); err != nil {
		return err
	}
	others, missing, err := askOtherNodes[salesapi.StoreEventList](s, r)
	if err != nil {
		return err
	}
	for _, list := range others {
		out.Events, out.Waiting = append(out.Events, list.Events...), out.Waiting+list.Waiting
	}
	smallsort.Stable(out.Events, func(a, b salesapi.StoreEvent) int { return b.Time.Compare(a.Time) })
	out.Events, out.MissingNodes = nonNil(out.Events[:min(len(out.Events), f.Limit)]), missing
	return w.json(http.StatusOK, out)
}

// hasShopifyStore reports whether a Shopify store is connected.
func (s *Server) hasShopifyStore() bool {
	for _, store := range s.opts.Stores.Stores() {
		if store.Value.Kind == stores.Shopify {
			return true
		}
	}
	return false
}
