//go:build slow

package admin_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"turnout/api"
	"turnout/raftstore"
)

// Each membership error maps to its own kind of problem.
func TestMembershipProblems(t *testing.T) {
	t.Parallel()
	a, m := newMemberAPI(t)
	full := fmt.Errorf("%w: write to links.db: %w", raftstore.ErrFenced, syscall.ENOSPC)
	for _, tt := range []struct {
		err     error
		status  int
		problem string
	}{
		{raftstore.ErrBadToken, 403, "bad-token"},
		{raftstore.ErrKnownNode, 409, "known-node"},
		{raftstore.ErrAddress, 409, "address-refused"},
		{raftstore.ErrLevel, 409, "too-old"},
		{raftstore.ErrNotMember, 404, "not-found"},
		{raftstore.ErrLastVoter, 409, "last-voter"},
		{raftstore.ErrTooManyVoters, 409, "too-many-voters"},
		{raftstore.ErrRotating, 409, "busy"},
		{raftstore.ErrUpgrade, 409, "upgrade-pending"},
		{raftstore.ErrMissingMember, 409, "missing-member"},
		{api.ErrCannotJoin, 409, "cannot-join"},
		{fmt.Errorf("%w: %w", api.ErrCannotJoin, context.DeadlineExceeded), 409, "cannot-join"},
		{fmt.Errorf("%w: %w", api.ErrCannotJoin, raftstore.ErrBadToken), 403, "bad-token"},
		{raftstore.ErrNotFresh, 409, "not-fresh"},
		{raftstore.ErrFenced, 503, "fenced"},
		{full, 507, "no-space"},
		{raftstore.ErrNoLeader, 503, "no-leader"},
		{raftstore.ErrOutcomeUnknown, 503, "outcome-unknown"},
		{context.DeadlineExceeded, 503, "outcome-unknown"},
		{errors.New("whatever"), 500, "internal"},
	} {
		m.err = fmt.Errorf("%w: do this", tt.err)
		for _, c := range []call{
			{method: "POST", path: "/v1/cluster/join", body: `{"address":"a:1","token":"t"}`},
			{method: "POST", path: "/v1/cluster/join-tokens"},
			{method: "DELETE", path: "/v1/cluster/nodes/b"},
			{method: "POST", path: "/v1/cluster/transfer"},
		} {
			got := a.do(c).want(t, tt.status, tt.problem)
			if tt.status < 500 && tt.problem != "not-fresh" && !strings.Contains(got.body, "do this") {
				t.Errorf("%s does not say what to do", got.body)
			}
		}
	}
}
