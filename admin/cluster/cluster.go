package cluster

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strconv"
	"time"

	"turnout/admin/route"
	"turnout/api"
	"turnout/internal/units"
	"turnout/raftstore"
)

const (
	// joinTimeout limits how long joining a cluster may take. In that time, a member must sign a
	// certificate and commit the membership change.
	joinTimeout = 30 * time.Second

	// rotateTimeout limits how long a new certificate authority may take to reach all members.
	rotateTimeout = time.Minute

	// handOverTimeout limits how long one request to remove a node waits for its click data to be
	// copied. The copying continues afterwards.
	handOverTimeout = 20 * time.Second
)

// Limits and default for the lifetime of a join token.
const (
	minJoinTokenTTL     = time.Minute
	maxJoinTokenTTL     = 7 * 24 * time.Hour
	defaultJoinTokenTTL = 15 * time.Minute
)

// Node roles, as they appear in JSON.
const (
	roleVoter   = "voter"
	roleReplica = "replica"
)

func (a *API) getCluster(w *route.Response, r *route.Request) error {
	c := a.Node.Status()
	c.Nodes = route.NonNil(c.Nodes)
	c.Warnings = route.NonNil(c.Warnings)
	c.Alerts = a.visibleAlerts(r, c.Alerts)
	return w.JSON(http.StatusOK, c)
}

// A joinTokenRequest is the optional body of POST /v1/cluster/join-tokens.
type joinTokenRequest struct {
	Uses *int    `json:"uses"`
	TTL  *string `json:"ttl"`
}

func (a *API) createJoinToken(w *route.Response, r *route.Request) error {
	var in joinTokenRequest
	if err := r.DecodeOptional(w, &in); err != nil {
		return err
	}
	uses, ttl := route.ValueOr(in.Uses, 1), defaultJoinTokenTTL
	if uses < 1 || uses > raftstore.MaxJoinUses {
		return api.NewProblem(api.KindInvalid, "uses: want 1 to %d", raftstore.MaxJoinUses).At("uses", strconv.Itoa(uses))
	}
	if in.TTL != nil {
		var err error
		if ttl, err = units.ParseDuration(*in.TTL); err != nil || ttl < minJoinTokenTTL || ttl > maxJoinTokenTTL {
			return api.NewProblem(api.KindInvalid, "ttl: want a duration like 15m or 7d, of 1m to 7d").At("ttl", *in.TTL)
		}
	}
	text, t, err := a.Node.NewJoinToken()
	if err != nil {
		return err
	}
	t.Uses, t.ExpiresAt = uses, a.Router.Now().Add(ttl).UTC().Truncate(time.Second)
	ctx, cancel := r.WriteContext()
	defer cancel()
	index, err := a.Store.CreateJoinToken(ctx, t)
	if err != nil {
		return route.MarkOutcomeUnknown(err)
	}
	w.RaiseIndex(index)
	return w.JSON(http.StatusCreated, api.JoinToken{Token: text, Uses: uses, ExpiresAt: t.ExpiresAt})
}

// A joinRequest is the body of POST /v1/cluster/join.
type joinRequest struct {
	Address string  `json:"address"`
	Token   string  `json:"token"`
	Role    *string `json:"role"`
}

func (in *joinRequest) validate() (api.JoinRequest, error) {
	j := api.JoinRequest{Address: in.Address, Token: in.Token, Role: route.ValueOr(in.Role, roleVoter)}
	host, port, err := net.SplitHostPort(j.Address)
	number, portErr := strconv.ParseUint(port, 10, 16)
	switch {
	case err != nil || host == "" || portErr != nil || number == 0:
		return j, api.NewProblem(api.KindInvalid, "address: want host:port, the cluster port of a member").At("address", j.Address)
	case j.Token == "":
		return j, api.NewProblem(api.KindInvalid, "token: want a join token, as POST /v1/cluster/join-tokens on a member returns it").At("token", "")
	case j.Role != roleVoter && j.Role != roleReplica:
		return j, api.NewProblem(api.KindInvalid, "role: want %s or %s", roleVoter, roleReplica).At("role", j.Role)
	}
	return j, nil
}

// joinCluster makes this node a member of another cluster. The node must have no data of its own.
func (a *API) joinCluster(w *route.Response, r *route.Request) error {
	var in joinRequest
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	j, err := in.validate()
	if err != nil {
		return err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	joined, err := a.Node.Join(ctx, j)
	switch {
	case errors.Is(err, raftstore.ErrNotFresh):
		return api.NewProblem(api.KindNotFresh, "%s; nothing was changed", err)
	case err != nil:
		return route.MarkOutcomeUnknown(err)
	}
	return w.JSON(http.StatusOK, joined)
}

// removeNode removes a node. Unless the "force" parameter is set, a node that responds first hands
// its click data and its refused postbacks over to the others.
func (a *API) removeNode(w *route.Response, r *route.Request) error {
	force, err := r.Bool("force")
	if err != nil {
		return err
	}
	if !force {
		ctx, cancel := context.WithTimeout(r.Context(), handOverTimeout)
		defer cancel()
		err := a.Datasets.HandOver(ctx, r.Param)
		if err == nil {
			err = a.Postbacks.HandOver(ctx, r.Param)
		}
		if errors.Is(err, api.ErrHandOver) {
			return api.NewProblem(api.KindBusy, "%s; the node was not removed: repeat the call later, or add force=true to remove it without waiting", err).Retry(time.Second)
		}
		if err != nil {
			return err
		}
	}
	return a.changeNode(w, r, a.Store.Remove)
}

func (a *API) promoteNode(w *route.Response, r *route.Request) error {
	return a.changeNode(w, r, a.Store.Promote)
}

func (a *API) demoteNode(w *route.Response, r *route.Request) error {
	return a.changeNode(w, r, a.Store.Demote)
}

// changeNode applies a membership change to the node named in the path.
func (a *API) changeNode(w *route.Response, r *route.Request, change func(ctx context.Context, id string) (uint64, error)) error {
	ctx, cancel := r.WriteContext()
	defer cancel()
	index, err := change(ctx, r.Param)
	if err != nil {
		return route.MarkOutcomeUnknown(err)
	}
	return w.NoContent(index)
}

// A transferRequest is the optional body of POST /v1/cluster/transfer.
type transferRequest struct {
	To string `json:"to"` // ID of the new leader; if empty, the store picks a voter
}

func (a *API) transferLeadership(w *route.Response, r *route.Request) error {
	var in transferRequest
	if err := r.DecodeOptional(w, &in); err != nil {
		return err
	}
	return a.changeCluster(w, r, func(ctx context.Context) error { return a.Store.Transfer(ctx, in.To) })
}

func (a *API) rotateCA(w *route.Response, r *route.Request) error {
	return a.changeCluster(w, r, a.Node.RotateCA)
}

// changeCluster runs a cluster operation that does not return a Raft index.
func (a *API) changeCluster(w *route.Response, r *route.Request, change func(ctx context.Context) error) error {
	ctx, cancel := r.WriteContext()
	defer cancel()
	if err := change(ctx); err != nil {
		return route.MarkOutcomeUnknown(err)
	}
	return w.NoContent(a.Store.AppliedIndex())
}

func (a *API) getPropagation(w *route.Response, _ *route.Request) error {
	return w.JSON(http.StatusOK, a.Router.PropagationSummary())
}
