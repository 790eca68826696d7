package node

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"turnout/admin/session"
	"turnout/admin/sso"
	"turnout/api"
	"turnout/node/admintoken"
	"turnout/node/datadir"
	"turnout/node/gossip"
	"turnout/node/secrets"
	"turnout/raftstore/link"
)

const (
	// tokenUseInterval is how often a node saves and shares the times at which tokens were used.
	tokenUseInterval = time.Minute
	// maxUseSkew is how far in the future the last use of a token or address may lie. A later time comes from a
	// wrong clock, and would hide all real uses.
	maxUseSkew = 10 * time.Minute

	// signOutInterval is how often a node tries again to report ended sessions to the other nodes.
	signOutInterval = 5 * time.Second
)

// openAccess loads the admin tokens, the times at which the cluster's tokens were last used, and the
// ended sessions.
func (n *Node) openAccess() (err error) {
	n.adminTokens, err = admintoken.Open(admintoken.Options{
		GeneratedFile: n.dir.File(datadir.AdminTokenFile),
		SuppliedFile:  n.options.AdminTokenFile,
		Supplied:      n.options.Parsed.AdminTokens,
		Logger:        n.logger.With("component", "admin"),
	})
	if err != nil {
		return err
	}
	n.addReloadable(n.adminTokens)
	n.tokenUse = n.openGossip("token-use", tokenUseInterval, func(id string, used time.Time) bool {
		_, exists := n.store.TokenByID(id)
		return exists && used.Sub(n.dir.Retention.Latest()) < maxUseSkew
	})
	n.signOuts = n.openGossip("sign-outs", signOutInterval, func(_ string, until time.Time) bool { return n.dir.Retention.Now().Before(until) })
	n.sessions = &session.Service{
		NodeID: n.id, Store: n.store, IsLeader: n.isLeader, AdminTokens: n.adminTokens.Hashes, Used: n.tokenUse, Ended: n.signOuts, Now: time.Now,
	}
	return nil
}

// printSignInLink writes a link that signs its reader in as the admin. terminal must not be a log.
func (n *Node) printSignInLink(terminal io.Writer) error {
	token, err := os.ReadFile(n.adminAPI.TokenFile)
	if err != nil {
		return err
	}
	secret, _, _, err := n.sessions.NewLink(session.AdminOwner(n.id, strings.TrimSpace(string(token))))
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(terminal, "\nOpen the console with this link. It works once, for %.0f minutes:\n\n  %s\n\n"+
		"For another link, or to open it on another computer, run: turnout login\n\n",
		session.LinkLifetime.Minutes(), api.SignInURL(n.adminAPI.URL+"/", secret))
	return err
}

// openSecrets reads the keys that encrypt secrets, and offers them to the other members.
func (n *Node) openSecrets() (err error) {
	n.secrets, err = secrets.Open(secrets.Options{
		File:      n.dir.File("certificates.key"),
		Store:     n.store,
		IsLeader:  n.isLeader,
		FetchKeys: n.network.EncryptionKeys,
		Logger:    n.logger.With("component", "certificates"),
	})
	if err == nil {
		n.network.OnEncryptionKeys(n.secrets.Export)
	}
	return err
}

// newSSO returns the service that signs people in through the provider in the settings.
func (n *Node) newSSO() *sso.Service {
	return sso.New(sso.Options{
		Settings: func() *link.SSO { return n.store.Settings().SSO },
		Keys:     n.secrets,
		Spent:    n.signOuts,
		Logger:   n.logger.With("component", "admin"),
		Now:      time.Now,
	})
}

// openGossip opens a map that all nodes share. name is the name of both its file and its service on
// the cluster port.
func (n *Node) openGossip(name string, interval time.Duration, keep func(string, time.Time) bool) *gossip.Map {
	m := gossip.Open(gossip.Options{
		File:     n.dir.File(name),
		Interval: interval,
		Keep:     keep,
		Peers:    n.otherMembers,
		Call: func(ctx context.Context, node string, body []byte) (*http.Response, error) {
			return n.network.CallService(ctx, node, name, "/", body)
		},
		Logger: n.logger.With("component", "admin"),
	})
	n.network.OnService(name, m)
	return m
}

// otherMembers returns the IDs of all members except this node.
func (n *Node) otherMembers() (ids []string) {
	for _, m := range n.store.Members() {
		if m.ID != n.id {
			ids = append(ids, m.ID)
		}
	}
	return ids
}
