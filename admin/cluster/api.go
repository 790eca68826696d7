// Package cluster is the area of the admin API for members, backups, alerts, metrics and health checks.
package cluster

import (
	"context"
	"io"
	"net/http"
	"time"

	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/state/history"
)

// API has the dependencies of the handlers. All fields are required unless their comment states otherwise.
type API struct {
	Router   *route.Router
	Store    Store
	Node     Node
	Alerts   Alerts
	Metrics  http.Handler
	Archives Archives // if nil, only backups without click data can be restored

	// Datasets and Postbacks are handed over before their node is removed.
	Datasets  LocalData
	Postbacks LocalData
}

// Store is the subset of [raftstore.Store] that this package uses; the methods are documented there.
type Store interface {
	AppliedIndex() uint64
	Backup(ctx context.Context, w io.Writer) (index uint64, err error)
	CreateJoinToken(ctx context.Context, t raftstore.JoinToken) (uint64, error)
	Demote(ctx context.Context, id string) (uint64, error)
	Promote(ctx context.Context, id string) (uint64, error)
	RecordDownload(ctx context.Context, by history.Author, name string) error
	Remove(ctx context.Context, id string) (uint64, error)
	Restore(ctx context.Context, r io.ReadSeeker) (res raftstore.RestoreResult, err error)
	Transfer(ctx context.Context, to string) error
}

// Node is what the handlers of the cluster need from the node that runs them.
type Node interface {
	// Status describes the cluster as this node sees it.
	Status() api.Cluster
	// Ready returns an error if this node should not receive visitors. If maxStale is not 0, the
	// node must also have had contact with a leader within that time.
	Ready(maxStale time.Duration) error

	// Join makes this node a member of another cluster and returns once it has been admitted. The
	// node must be the only member of its own cluster and have no data. If data would be lost, the
	// error wraps [raftstore.ErrNotFresh].
	Join(ctx context.Context, j api.JoinRequest) (api.JoinResult, error)
	// NewJoinToken generates a join token for this cluster. It returns the text for the joining
	// node and the record to store. The caller sets the record's number of uses and expiry.
	NewJoinToken() (text string, t raftstore.JoinToken, err error)
	// RotateCA creates a new certificate authority for the cluster and issues new certificates to
	// all members. It works only on the leader.
	RotateCA(ctx context.Context) error
}

// LocalData is data that only some nodes have.
type LocalData interface {
	// HandOver waits until other members have the data of the given member. It does nothing if the member is
	// unreachable. The error wraps [api.ErrHandOver] if ctx is done first.
	HandOver(ctx context.Context, node string) error
}

// Routes returns the routes of this package. They must agree with openapi.yaml.
func (a *API) Routes() []route.Route {
	return []route.Route{{
		Pattern: "GET /v1/backup",
		Needs:   route.Admin,
		Read:    true,
		Params:  []string{"reports"},
		Handle:  a.getBackup,
	}, {
		Pattern: "POST /v1/restore",
		Needs:   route.Admin,
		Runs:    route.OnLeader,
		Body:    route.WholeUpload,
		Handle:  a.restore,
	}, {
		Pattern: "GET /v1/alerts",
		Needs:   route.ReadNode,
		Reach:   route.PublicConsole,
		Handle:  a.listAlerts,
	}, {
		Pattern: "GET /v1/alerts/conditions",
		Needs:   route.ReadNode,
		Reach:   route.PublicConsole,
		Handle:  a.listAlertConditions,
	}, {
		Pattern:    "POST /v1/alerts/test",
		Needs:      route.Admin,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Timeout:    webhookTestTimeout,
		Handle:     a.testWebhook,
	}, {
		Pattern: "GET /v1/cluster",
		Needs:   route.ReadNode,
		Reach:   route.PublicConsole,
		Read:    true,
		Handle:  a.getCluster,
	}, {
		Pattern: "GET /v1/cluster/everywhere",
		Needs:   route.ReadNode,
		Reach:   route.PublicConsole,
		Runs:    route.OnLeader,
		Handle:  a.getPropagation,
	}, {
		Pattern: "POST /v1/cluster/join-tokens",
		Needs:   route.Admin,
		Runs:    route.OnLeader,
		Body:    route.JSON(route.MiB),
		Handle:  a.createJoinToken,
	}, {
		Pattern: "POST /v1/cluster/join",
		Needs:   route.Admin,
		Body:    route.JSON(route.MiB),
		Timeout: joinTimeout,
		Handle:  a.joinCluster,
	}, {
		Pattern:     "DELETE /v1/cluster/nodes/{id}",
		Needs:       route.Admin,
		Runs:        route.OnLeader,
		RemovesNode: true,
		Params:      []string{"force"},
		Timeout:     handOverTimeout + route.WriteTimeout,
		Handle:      a.removeNode,
	}, {
		Pattern: "POST /v1/cluster/nodes/{id}/promote",
		Needs:   route.Admin,
		Runs:    route.OnLeader,
		Handle:  a.promoteNode,
	}, {
		Pattern: "POST /v1/cluster/nodes/{id}/demote",
		Needs:   route.Admin,
		Runs:    route.OnLeader,
		Handle:  a.demoteNode,
	}, {
		Pattern: "POST /v1/cluster/transfer",
		Needs:   route.Admin,
		Runs:    route.OnLeader,
		NoRetry: true,
		Body:    route.JSON(route.MiB),
		Handle:  a.transferLeadership,
	}, {
		Pattern: "POST /v1/cluster/rotate-ca",
		Needs:   route.Admin,
		Runs:    route.OnLeader,
		Timeout: rotateTimeout,
		Handle:  a.rotateCA,
	}, {
		Pattern: "GET /livez",
		Needs:   route.Anyone,
		Handle:  a.livez,
	}, {
		Pattern: "GET /readyz",
		Needs:   route.Anyone,
		Params:  []string{"max_stale"},
		Handle:  a.readyz,
	}, {
		Pattern:  "GET /metrics",
		Needs:    route.ReadNode,
		AnyQuery: true,
		Handle:   a.serveMetrics,
	}, {
		Pattern: "GET /debug/pprof/",
		Needs:   route.Admin,
		Handle:  a.profileIndex,
	}, {
		Pattern:  "GET /debug/pprof/{profile}",
		Needs:    route.Admin,
		AnyQuery: true,
		Handle:   a.profile,
	}}
}
