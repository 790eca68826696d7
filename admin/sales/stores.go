package sales

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore"
	"turnout/sales/salesapi"
	"turnout/sales/state/stores"
	"turnout/sales/storelink"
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

func (a *API) describeStore(v stores.Store) salesapi.Store {
	out := salesapi.Store{Name: v.Name, Kind: v.Value.Kind, HasSecret: v.Value.Secret != "", CreatedAt: v.Created, Revision: v.Revision}
	out.Path, out.Events, out.NeededIf = a.StoreEvents.Webhook(v.Name, v.Value.Kind)
	out.OptionalEvents = route.NonNil(slices.Sorted(maps.Keys(out.NeededIf)))
	return out
}

// secretWarnings returns a warning for each other store that has the secret of v. It skips secrets that this node
// can't decrypt, such as those from a backup, because no event can be verified with them.
func (a *API) secretWarnings(v stores.Store) []string {
	plain := func(v stores.Store) string {
		secret, err := a.Secrets.DecryptSecret(v.Value.Secret)
		if err != nil {
			return ""
		}
		return secret
	}
	warnings := []string{}
	secret := plain(v)
	all := a.Stores.Stores()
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
func askOtherNodes[T any](router *route.Router, r *route.Request) (got []T, missing []string, err error) {
	var responses []route.NodeResponse
	if r.Caller.ForwardedBy == "" {
		responses, err = router.FanOut(r, route.PeerHeaderTimeout)
	}
	got, missing = route.DecodeResponses[T](responses)
	return got, missing, err
}

// listStores responds with the stores, and their activity on all nodes.
func (a *API) listStores(w *route.Response, r *route.Request) error {
	activity, err := a.StoreEvents.StoreActivity()
	if err != nil {
		return err
	}
	others, missing, err := askOtherNodes[salesapi.StoreList](a.Router, r)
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
	out, all := salesapi.StoreList{Stores: []salesapi.StoreStatus{}, MissingNodes: missing}, a.Stores.Stores()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		out.Stores = append(out.Stores, salesapi.StoreStatus{Store: a.describeStore(all[name]), StoreActivity: activity[name]})
	}
	return w.JSON(http.StatusOK, out)
}

func storeNotFound(name string) error {
	return api.NewProblem(api.KindNotFound, "there is no store %q", api.Clip(name)).At("name", name)
}

func (a *API) getStore(w *route.Response, r *route.Request) error {
	v, ok := a.Stores.Stores()[r.Param]
	if !ok {
		return storeNotFound(r.Param)
	}
	return w.Versioned(r, v.Revision, a.describeStore(v))
}

// listStoreLinks lists the partners' links that don't work with a store.
func (a *API) listStoreLinks(w *route.Response, r *route.Request) error {
	v, ok := a.Stores.Stores()[r.Param]
	if !ok {
		return storeNotFound(r.Param)
	}
	found, err := storelink.List(r.Context(), a.Store, a.Partners.Partners(), v.Value.Kind)
	if err != nil {
		return err
	}
	return w.JSON(http.StatusOK, found)
}

// storeWrite returns a write to the store named in the path, with the request's precondition.
func (a *API) storeWrite(r *route.Request) (stores.Put, error) {
	p, err := r.Precondition(func() (uint64, error) { return a.Stores.Stores()[r.Param].Revision, nil })
	return stores.Put{Name: r.Param, Precondition: p}, err
}

func (a *API) putStore(w *route.Response, r *route.Request) error {
	body, err := r.Object(w)
	if err != nil {
		return err
	}
	c, err := a.storeWrite(r)
	if err != nil {
		return err
	}
	for _, readOnly := range []string{"name", "has_secret", "path", "events", "optional_events", "optional_events_needed_if", "warnings", "created_at", "revision"} {
		delete(body, readOnly) // A client may send back what it got.
	}
	if err := body.Decode(&c.Settings); err != nil {
		return err
	}
	// A secret is usually pasted, so it may have picked up white space. The error must not quote it.
	c.Secret = strings.TrimSpace(c.Secret)
	if err := c.Check(c.Name); err != nil {
		delete(body, "secret")
		return body.Annotate(err)
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	if c.KeepSecret = c.Secret == ""; !c.KeepSecret && !c.Encrypted() {
		if c.Secret, err = a.Secrets.EncryptSecret(ctx, c.Secret); err != nil {
			return err
		}
	}
	created, index, err := a.Stores.PutStore(ctx, c)
	if err != nil {
		return err
	}
	stored, ok := a.Stores.Stores()[c.Name]
	if !ok {
		return storeNotFound(c.Name) // It was deleted right after the write.
	}
	w.RaiseIndex(index)
	w.SetRevision(stored.Revision)
	out := a.describeStore(stored)
	out.Warnings = a.secretWarnings(stored)
	return w.Upserted(created, out)
}

func (a *API) deleteStore(w *route.Response, r *route.Request) error {
	c, err := a.storeWrite(r)
	if err != nil {
		return err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	c.Delete = true
	_, index, err := a.Stores.PutStore(ctx, c)
	if errors.Is(err, raftstore.ErrNotFound) {
		return storeNotFound(r.Param)
	} else if err != nil {
		return err
	}
	return w.NoContent(index)
}

// listStoreEvents responds with the latest events of a store on all nodes.
func (a *API) listStoreEvents(w *route.Response, r *route.Request) error {
	limit, err := r.Number("limit", 1, 1000, 100)
	if err != nil {
		return err
	}
	f := salesapi.StoreEventFilter{Store: r.Param, Outcome: r.Query.Get("outcome"), Order: r.Query.Get("order"), Limit: int(limit)}
	if f.Outcome != "" && !slices.Contains(salesapi.StoreEventOutcomes, f.Outcome) {
		return api.NewProblem(api.KindBadParameter, "outcome: is %q, want one of %s", api.Clip(f.Outcome), strings.Join(salesapi.StoreEventOutcomes, ", ")).At("outcome", f.Outcome)
	}
	if _, ok := a.Stores.Stores()[f.Store]; !ok && r.Caller.ForwardedBy == "" {
		return storeNotFound(f.Store)
	}
	var out salesapi.StoreEventList
	if out.Events, out.Waiting, err = a.StoreEvents.StoreEvents(f); err != nil {
		return err
	}
	others, missing, err := askOtherNodes[salesapi.StoreEventList](a.Router, r)
	if err != nil {
		return err
	}
	for _, list := range others {
		out.Events, out.Waiting = append(out.Events, list.Events...), out.Waiting+list.Waiting
	}
	slices.SortStableFunc(out.Events, func(x, y salesapi.StoreEvent) int { return y.Time.Compare(x.Time) })
	out.Events, out.MissingNodes = route.NonNil(out.Events[:min(len(out.Events), f.Limit)]), missing
	return w.JSON(http.StatusOK, out)
}
