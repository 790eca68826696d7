package raftstore

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"turnout/internal/record"
)

// A JoinToken allows nodes to join the cluster. Only a hash of its secret is stored.
type JoinToken struct {
	ID        string
	Hash      [32]byte // SHA-256 of the secret
	Uses      int      // number of nodes it can admit, from 1 to MaxJoinUses
	Used      int      // number of nodes admitted so far; set by the store
	ExpiresAt time.Time
}

// MaxJoinUses is the maximum number of nodes that one join token can admit.
const MaxJoinUses = 1000

// joinTokenRetention is how long an expired token is kept, so that a node that uses it too late is
// told that it has expired.
const joinTokenRetention = 24 * time.Hour

// CreateJoinToken adds a join token and returns the index of the write. It must be called on the
// leader. It fails with [ErrExists] or a common write error (see [Store.Put]).
func (s *Store) CreateJoinToken(ctx context.Context, t JoinToken) (uint64, error) {
	switch {
	case t.ID == "" || len(t.ID) > record.MaxName:
		return 0, fmt.Errorf("create join token: id %q: want 1 to %d bytes", t.ID, record.MaxName)
	case t.Uses < 1 || t.Uses > MaxJoinUses:
		return 0, fmt.Errorf("create join token: uses %d: want 1 to %d", t.Uses, MaxJoinUses)
	case !t.ExpiresAt.After(s.options.Now()):
		return 0, fmt.Errorf("create join token: expiry %s: want a time in the future", t.ExpiresAt.UTC().Format(time.RFC3339))
	}
	t.Used = 0
	r, err := s.propose(ctx, createJoinToken{token: t})
	return r.index, err
}

// JoinTokens returns the join tokens, sorted by ID. Used-up and expired tokens are included until
// at least a day after their expiry.
func (s *Store) JoinTokens() []JoinToken { return valuesByKey(s.control.Load().registry.joinTokens) }

type createJoinToken struct{ token JoinToken }

func (c createJoinToken) AppendBody(dst []byte) []byte { return appendJoinToken(dst, &c.token) }

func decodeCreateJoinToken(d *decoder) (createJoinToken, error) {
	c := createJoinToken{token: d.joinToken()}
	return c, d.Done()
}

func (c createJoinToken) apply(tx *applyTx, at stamp) (result, error) {
	if _, known := tx.control.registry.joinTokens[c.token.ID]; known {
		return result{rejection: ErrExists}, nil
	}
	// Map order does not matter here, because every old token is deleted.
	for _, t := range tx.control.registry.joinTokens {
		if at.RetentionTime().Sub(t.ExpiresAt) < joinTokenRetention {
			continue
		}
		delete(tx.editRegistry().joinTokens, t.ID)
		if err := bucketJoinTokens.of(tx.Bolt).Delete([]byte(t.ID)); err != nil {
			return result{}, err
		}
	}
	return result{index: at.Index}, tx.putJoinToken(c.token)
}

func (tx *applyTx) putJoinToken(t JoinToken) error {
	tx.editRegistry().joinTokens[t.ID] = t
	return tx.Put(bucketJoinTokens.of(tx.Bolt), []byte(t.ID), appendJoinToken(nil, &t))
}

// checkSecret returns an error that wraps [ErrBadToken] unless the token was found (known is true)
// and secret matches its hash.
func (t JoinToken) checkSecret(known bool, secret [32]byte) error {
	if !known || t.Hash != secret {
		return fmt.Errorf("%w: this cluster has no such token; POST /v1/cluster/join-tokens makes one", ErrBadToken)
	}
	return nil
}

// Usable reports whether t can admit another node at the given time.
func (t JoinToken) Usable(at time.Time) bool { return t.checkUsable(at) == nil }

// checkUsable returns an error if t has expired at the given time or has no uses left. It is not
// called for a node that has already joined with t.
func (t JoinToken) checkUsable(at time.Time) error {
	switch {
	case !at.Before(t.ExpiresAt):
		return fmt.Errorf("%w: it expired at %s; POST /v1/cluster/join-tokens makes another", ErrBadToken, t.ExpiresAt.Format(time.RFC3339))
	case t.Used >= t.Uses:
		return fmt.Errorf("%w: it has admitted %d of %d nodes; POST /v1/cluster/join-tokens makes another", ErrBadToken, t.Used, t.Uses)
	}
	return nil
}

func appendJoinToken(dst []byte, t *JoinToken) []byte {
	dst = append(record.AppendString(dst, t.ID), t.Hash[:]...)
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(t.Uses)), uint64(t.Used))
	return record.AppendTime(dst, t.ExpiresAt)
}

func (d *decoder) joinToken() JoinToken {
	t := JoinToken{ID: d.Name("join token id"), Hash: d.Hash("join token hash")}
	uses, used := d.Uvarint("uses"), d.Uvarint("used")
	if uses < 1 || uses > MaxJoinUses || used > uses {
		d.Fail("uses of join token")
	}
	t.Uses = int(uses)
	t.Used = int(used)
	t.ExpiresAt = d.Time("expiry")
	return t
}
