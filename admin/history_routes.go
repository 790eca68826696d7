package admin

import (
	"context"

	"turnout/raftstore"
)

// HistoryAPI serves the history of changes, and undoes them.
type HistoryAPI struct {
	Router   *Router
	Store    HistoryStore
	Log      HistoryLog
	Settings *SettingsAPI // checks the settings that an undo brings back
}

// HistoryStore is the subset of [raftstore.Store] that this package uses; the methods are documented there.
type HistoryStore interface {
	Changes(q raftstore.ChangeQuery) (raftstore.ChangePage, error)
	Undo(ctx context.Context, id uint64, o raftstore.UndoOptions) (raftstore.UndoResult, error)
}

// HistoryLog is this node's click log.
type HistoryLog interface {
	// Last returns the offset of the newest readable record, or 0 if there is none.
	Last() uint64
}

// Routes returns the routes of this package. They must agree with openapi.yaml.
func (a *HistoryAPI) Routes() []Route {
	return []Route{{
		Pattern: "GET /v1/changes",
		Needs:   ReadLinks,
		Reach:   PublicConsole,
		Read:    true,
		Params:  changeParams,
		Handle:  a.listChanges,
	}, {
		Pattern:    "POST /v1/changes/{id}/undo",
		Needs:      WriteLinks,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Wait:       true,
		Linearize:  true,
		Params:     []string{"dry_run", "force"},
		Timeout:    undoTimeout,
		Handle:     a.undoChange,
	}}
}
