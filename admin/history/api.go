// Package history is the area of the admin API for listing and undoing changes.
package history

import (
	"context"

	"turnout/admin/route"
	"turnout/admin/settings"
	"turnout/raftstore"
	"turnout/sales/state/partners"
)

// API has the dependencies of the handlers. All fields are required unless their comment states otherwise.
type API struct {
	Router   *route.Router
	Store    Store
	Log      Log
	Partners Partners
	Settings *settings.API // checks the settings that an undo brings back
}

// Store is the subset of [raftstore.Store] that this package uses; the methods are documented there.
type Store interface {
	Changes(q raftstore.ChangeQuery) (raftstore.ChangePage, error)
	Undo(ctx context.Context, id uint64, o raftstore.UndoOptions) (raftstore.UndoResult, error)
}

// Partners lists the partners, which an undo can change.
type Partners interface {
	Partners() map[string]partners.Entry
}

// Log is this node's click log.
type Log interface {
	// Last returns the offset of the newest readable record, or 0 if there is none.
	Last() uint64
}

// Routes returns the routes of this package. They must agree with openapi.yaml.
func (a *API) Routes() []route.Route {
	return []route.Route{{
		Pattern: "GET /v1/changes",
		Needs:   route.ReadLinks,
		Reach:   route.PublicConsole,
		Read:    true,
		Params:  changeParams,
		Handle:  a.listChanges,
	}, {
		Pattern:    "POST /v1/changes/{id}/undo",
		Needs:      route.WriteLinks,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Wait:       true,
		Linearize:  true,
		Params:     []string{"dry_run", "force"},
		Timeout:    undoTimeout,
		Handle:     a.undoChange,
	}}
}
