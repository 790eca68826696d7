//go:build slow

package node

import (
	"path/filepath"
	"testing"

	"turnout/api"
)

// TestJoinSurvivesCanceledRequest checks that an admitted node completes its join even if the
// caller has disconnected. A second attempt would fail, because it would present a new key for a
// known node ID.
func TestJoinSurvivesCanceledRequest(t *testing.T) {
	t.Parallel()
	a, b := openTestNode(t, "a"), openTestNode(t, "b")
	token := runWithJoinToken(t, a)
	b.cancelRun = func(error) {}
	defer func() {
		if err := b.close(); err != nil {
			t.Error(err)
		}
	}()
	ctx := cancelOnFile{t.Context(), filepath.Join(b.stagedIdentityDir(), "cluster.json")}
	if _, err := b.joinWhileRunning(ctx, api.JoinRequest{Address: a.advertise, Token: token, Role: "replica"}, 0); err != nil {
		t.Error(err)
	}
}
