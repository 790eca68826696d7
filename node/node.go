// Package node assembles a Turnout node: it opens the components of one server process, runs them,
// and stops them in order.
//
// The main files are:
//
//	open.go       the order in which components are opened
//	serve.go      the running components and their shutdown order
//	group.go      starts and stops components
//	identity.go   creates or joins a cluster at startup
//	declared.go   does so for a cluster that --peers declares
//	rejoin.go     moves a running node to another cluster
//	readiness.go  decides when the node is ready for visitors
//	admin*.go     connect the node to the admin API
//
// The other files are named after the components that they open. Background jobs with substantial
// logic have their own subpackages.
package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"turnout/admin/route"
	"turnout/admin/session"
	"turnout/clicklog"
	"turnout/clicklog/reports"
	"turnout/clicklog/ship"
	"turnout/clicklog/stats"
	"turnout/node/admintoken"
	"turnout/node/alerts"
	"turnout/node/alerts/traffic"
	"turnout/node/backups"
	"turnout/node/bansync"
	"turnout/node/certificates"
	"turnout/node/clickids"
	"turnout/node/config"
	"turnout/node/copies"
	"turnout/node/datadir"
	"turnout/node/erasure"
	"turnout/node/geoip"
	"turnout/node/gossip"
	"turnout/node/health"
	"turnout/node/publicsite"
	"turnout/node/secrets"
	"turnout/node/targetcheck"
	"turnout/node/usage"
	"turnout/raftstore"
	"turnout/raftstore/peer"
	"turnout/redirect"
	"turnout/redirect/fraud"
	"turnout/redirect/h3"
	"turnout/redirect/visitor/geo"
	"turnout/sales/attribution"
	"turnout/sales/delivery"
	"turnout/sales/intake"
	"turnout/sales/keeper"
	"turnout/sales/outbox"
	"turnout/sales/postbacklog"
	"turnout/sales/storefront"
)

// A Node holds the open components of one server process.
type Node struct {
	options *config.Options
	version string
	logger  *slog.Logger
	ctx     context.Context // canceled when the process is asked to shut down

	dir *datadir.Dir
	// readOnly is non-nil if dir is on a read-only file system. Its message explains how to fix
	// that.
	readOnly error
	id       string

	// The listeners. plainListener and tlsListener serve visitors, and each is nil if its flag is
	// empty.
	plainListener, tlsListener net.Listener
	http3                      *h3.Server // nil if HTTP/3 is off
	adminListener              net.Listener
	adminTLSListener           net.Listener // nil without --admin-tls
	clusterListener            net.Listener
	advertise                  string         // address that other nodes dial
	adminAPI                   usage.AdminAPI // how local commands reach the admin API

	identity      *peer.Identity
	network       *peer.Network
	store         *raftstore.Store
	storeOpenedAt time.Time
	health        *health.Watcher
	secrets       *secrets.Keyring

	clicks   *clicklog.Log
	signer   *clickids.Signer
	stats    *stats.Counter
	columns  *reports.Writer
	reports  *reports.Engine
	shippers []*ship.Shipper
	copies   *copies.Manager

	fraud           *fraud.Engine
	policy          *policyWatcher
	bans            *bansync.Watcher
	postbackHandler *intake.Handler
	storeEvents     *storefront.Receiver
	postbackLog     *postbacklog.Log
	outbox          *outbox.Outbox
	ledgerKeeper    *keeper.Keeper
	attribution     *attribution.Recorder
	origins         attribution.Source
	erasure         *erasure.Service
	geoDatabases    *geo.Databases
	geoip           *geoip.Manager
	certificates    *redirect.Certificates // certificates presented to visitors
	acme            *certificates.Manager
	redirect        *redirect.Server
	publicSite      *publicsite.Server
	backups         *backups.Scheduler // nil without --backup-to
	targets         *targetcheck.Checker
	partners        *delivery.Sender

	adminTokens *admintoken.Set
	tokenUse    *gossip.Map // when each token was last used
	senders     *gossip.Map // when each address last sent a valid order or postback
	signOuts    *gossip.Map // finished sign-ins and ended sessions
	sessions    *session.Service

	alerts  *alerts.Monitor
	traffic *traffic.Detector

	admin             *route.Router
	adminCertificates *redirect.Certificates // nil without --admin-cert

	reloadables []reloadable  // certificate files, geo databases and admin tokens
	reloadDone  chan struct{} // closed at shutdown to stop handling SIGHUP

	// neverSynced is true if, at startup, the node had joined a cluster but had not yet received
	// all links.
	neverSynced bool
	// syncErr is what the initial sync is waiting for. It is nil once that has finished or timed out.
	syncErr atomic.Pointer[error]
	gate    *visitorGate
	// awaitsStrangers is true while the gate is closed for watchForStrangers.
	awaitsStrangers atomic.Bool
	// expectedElsewhere is true while another cluster keeps calling, even if the node has been given links since.
	expectedElsewhere atomic.Bool
	draining          atomic.Bool

	joining    sync.Mutex              // held by joinWhileRunning
	restarting atomic.Bool             // set while stopping for an in-process restart
	cancelRun  context.CancelCauseFunc // stops the components

	cleanups []func() error // run in reverse order if openNode fails
}

// close closes everything that openNode has opened so far, in reverse order.
func (n *Node) close() error {
	var errs []error
	for i := len(n.cleanups) - 1; i >= 0; i-- {
		errs = append(errs, n.cleanups[i]())
	}
	return errors.Join(errs...)
}
