package admin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"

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

func (s *Server) getCluster(w *response, r *request) error {
	c := s.opts.Cluster()
	c.Nodes = nonNil(c.Nodes)
	c.Warnings = nonNil(c.Warnings)
	c.Alerts = s.visibleAlerts(r, c.Alerts)
	return w.json(http.StatusOK, c)
}

// A joinTokenRequest is the optional body of POST /v1/cluster/join-tokens.
type joinTokenRequest struct {
	Uses *int    `json:"uses"`
	TTL  *string `json:"ttl"`
}

func (s *Server) createJoinToken(w *response, r *request) error {
	var in joinTokenRequest
	if err := r.decodeOptional(w, &in); err != nil {
		return err
	}
	uses, ttl := valueOr(in.Uses, 1), defaultJoinTokenTTL
	if uses < 1 || uses > raftstore.MaxJoinUses {
		return api.NewProblem(api.KindInvalid, "uses: want 1 to %d", raftstore.MaxJoinUses).At("uses", strconv.Itoa(uses))
	}
	if in.TTL != nil {
		var err error
		if ttl, err = units.ParseDuration(*in.TTL); err != nil || ttl < minJoinTokenTTL || ttl > maxJoinTokenTTL {
			return api.NewProblem(api.KindInvalid, "ttl: want a duration like 15m or 7d, of 1m to 7d").At("ttl", *in.TTL)
		}
	}
	text, t, err := s.opts.NewJoinToken()
	if err != nil {
		return err
	}
	t.Uses, t.ExpiresAt = uses, s.opts.Now().Add(ttl).UTC().Truncate(time.Second)
	ctx, cancel := r.writeContext()
	defer cancel()
	index, err := s.opts.Store.CreateJoinToken(ctx, t)
	if err != nil {
		return markOutcomeUnknown(err)
	}
	w.raiseIndex(index)
	return w.json(http.StatusCreated, api.JoinToken{Token: text, Uses: uses, ExpiresAt: t.ExpiresAt})
}

// A joinRequest is the body of POST /v1/cluster/join.
type joinRequest struct {
	Address string  `json:"address"`
	Token   string  `json:"token"`
	Role    *string `json:"role"`
}

func (in *joinRequest) validate() (api.JoinRequest, error) {
	j := api.JoinRequest{Address: in.Address, Token: in.Token, Role: valueOr(in.Role, roleVoter)}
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
func (s *Server) joinCluster(w *response, r *request) error {
	var in joinRequest
	if err := r.decode(w, &in); err != nil {
		return err
	}
	j, err := in.validate()
	if err != nil {
		return err
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	joined, err := s.opts.Join(ctx, j)
	switch {
	case errors.Is(err, raftstore.ErrNotFresh):
		return api.NewProblem(api.KindNotFresh, "%s; nothing was changed", err)
	case err != nil:
		return markOutcomeUnknown(err)
	}
	return w.json(http.StatusOK, joined)
}

// markOutcomeUnknown wraps a timeout in [raftstore.ErrOutcomeUnknown]. Otherwise toProblem would
// report a write that timed out as a stale read.
func markOutcomeUnknown(err error) error {
	if errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, api.ErrCannotJoin) {
		return fmt.Errorf("%w: %w", raftstore.ErrOutcomeUnknown, err)
	}
	return err
}

// removeNode removes a node. Unless the "force" parameter is set, a node that responds first hands
// its click data and its refused postbacks over to the others.
func (s *Server) removeNode(w *response, r *request) error {
	force, err := r.bool("force")
	if err != nil {
		return err
	}
	if !force {
		ctx, cancel := context.WithTimeout(r.Context(), handOverTimeout)
		defer cancel()
		err := s.opts.Datasets.HandOver(ctx, r.param)
		if err == nil {
			err = s.opts.Postbacks.HandOver(ctx, r.param)
		}
		if errors.Is(err, api.ErrHandOver) {
			return api.NewProblem(api.KindBusy, "%s; the node was not removed: repeat the call later, or add force=true to remove it without waiting", err).Retry(time.Second)
		}
		if err != nil {
			return err
		}
	}
	return s.changeNode(w, r, s.opts.Store.Remove)
}

func (s *Server) promoteNode(w *response, r *request) error {
	return s.changeNode(w, r, s.opts.Store.Promote)
}

func (s *Server) demoteNode(w *response, r *request) error {
	return s.changeNode(w, r, s.opts.Store.Demote)
}

// changeNode applies a membership change to the node named in the path.
func (s *Server) changeNode(w *response, r *request, change func(ctx context.Context, id string) (uint64, error)) error {
	ctx, cancel := r.writeContext()
	defer cancel()
	index, err := change(ctx, r.param)
	if err != nil {
		return markOutcomeUnknown(err)
	}
	return w.noContent(index)
}

// A transferRequest is the optional body of POST /v1/cluster/transfer.
type transferRequest struct {
	To string `json:"to"` // ID of the new leader; if empty, the store picks a voter
}

func (s *Server) transferLeadership(w *response, r *request) error {
	var in transferRequest
	if err := r.decodeOptional(w, &in); err != nil {
		return err
	}
	return s.changeCluster(w, r, func(ctx context.Context) error { return s.opts.Store.Transfer(ctx, in.To) })
}

func (s *Server) rotateCA(w *response, r *request) error {
	return s.changeCluster(w, r, s.opts.RotateCA)
}

// changeCluster runs a cluster operation that does not return a Raft index.
func (s *Server) changeCluster(w *response, r *request, change func(ctx context.Context) error) error {
	ctx, cancel := r.writeContext()
	defer cancel()
	if err := change(ctx); err != nil {
		return markOutcomeUnknown(err)
	}
	return w.noContent(s.opts.Store.AppliedIndex())
}
