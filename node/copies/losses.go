package copies

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"turnout/api"
	"turnout/internal/durable"
)

// LossAlertDuration is how long lost data raises an alert. Reports name it for as long as it matters.
const LossAlertDuration = 24 * time.Hour

// journalFile is the name of the file in the data directory that records when each loss was found, so
// that a restart doesn't raise old alerts again.
const journalFile = "losses.json"

// A lossJournal turns the damage that an attempt to repair has left into alerts.
type lossJournal struct {
	found  map[string]map[string]time.Time // by dataset ID and description; only used by update
	alerts atomic.Pointer[[]api.Alert]
}

// Losses returns an alert for each dataset on this node that has recently lost data to damage, even if
// a member that is down may still have the data. It never waits for the disk.
func (m *Manager) Losses() []api.Alert {
	if alerts := m.journal.alerts.Load(); alerts != nil {
		return slices.Clone(*alerts)
	}
	return nil
}

// update records the current losses. It must be called by the goroutine of [Manager.inspectAll].
func (j *lossJournal) update(m *Manager) {
	path := filepath.Join(m.o.Own.Dir, journalFile)
	if j.found == nil {
		if b, err := os.ReadFile(path); err != nil || json.Unmarshal(b, &j.found) != nil || j.found == nil {
			j.found = map[string]map[string]time.Time{} // At worst, an alert is repeated.
		}
	}
	var alerts []api.Alert
	changed := false
	for _, d := range m.Datasets() {
		if !d.AssignedTo(m.o.NodeID) {
			continue
		}
		id, in := d.ID(), m.inspection(d.ID())
		found := map[string]time.Time{}
		if in.finished == 0 {
			maps.Copy(found, j.found[id]) // They may not have been found again yet.
		}
		var recent []string
		for _, loss := range in.losses {
			if found[loss] = j.found[id][loss]; found[loss].IsZero() {
				found[loss] = time.Now().UTC()
			}
			if time.Since(found[loss]).Abs() < LossAlertDuration {
				recent = append(recent, loss)
			}
		}
		changed = changed || !maps.Equal(found, j.found[id])
		// What no copy has is reported by the owner.
		j.found[id] = found
		if len(recent) > 0 && (d.Owner == m.o.NodeID || in.unrepaired != nil) {
			message := fmt.Sprintf("on node %s, the click data of node %s lacks %s", m.o.NodeID, d.Node, summarize(recent))
			if in.unrepaired != nil {
				message += "; the " + in.unrepaired.Error()
			}
			alerts = append(alerts, api.Alert{Subject: m.name(d), Message: message})
		}
	}
	j.alerts.Store(&alerts)
	if changed {
		b, _ := json.Marshal(j.found) // Strings and current times always marshal.
		if err := durable.Write(path, b); err != nil {
			m.o.Logger.Warn("can't record the losses of click data; the next start will report them again", "error", err)
		}
	}
}

// maxListedLosses limits the number of losses in a message.
const maxListedLosses = 4

func summarize(losses []string) string {
	if more := len(losses) - maxListedLosses; more > 0 {
		return fmt.Sprintf("%s, and %d more", strings.Join(losses[:maxListedLosses], ", "), more)
	}
	return strings.Join(losses, ", ")
}
