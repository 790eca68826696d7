package copies

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"turnout/clicklog"
	"turnout/clicklog/ship"
	"turnout/internal/durable"
	"turnout/node/datadir"
	"turnout/raftstore"
	"turnout/raftstore/state/datasets"
)

// KeepOriginal moves the click data of a stopped node to the datasets that it stores for others. When
// the node has joined the cluster under a new ID, it hands the data in. An interrupted call can be
// repeated.
func KeepOriginal(dataDir, node, cluster string) error {
	registry := datasets.New(nil)
	if err := raftstore.ViewStopped(filepath.Join(dataDir, "store"), registry.Read); err != nil {
		return err
	}
	id := (&Manager{o: Options{NodeID: node, ClusterID: cluster, Registry: registry}}).ownID()
	parent := filepath.Join(dataDir, datadir.DatasetsDir)
	dir, logDir := filepath.Join(parent, id), filepath.Join(dataDir, datadir.ClicksDir)
	if exists, err := datadir.Exists(logDir); !exists {
		return err // the log is moved last
	}
	// Opening the log saves the clicks that a crash has left in its ring.
	log, err := clicklog.Open(clicklog.Options{Dir: logDir, Node: node, RingBytes: 1, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	s := copyState{Original: true, progress: progress{AsOf: time.Now().UTC(), Stopped: true}}
	s.Sinks, err = ship.Positions(logDir, log.ID())
	if err := errors.Join(err, log.Close(), durable.MakeDir(parent), durable.MakeDir(dir), writeState(dir, s)); err != nil {
		return err
	}
	if err := os.RemoveAll(filepath.Join(logDir, clicklog.SpareName)); err != nil {
		return err
	}
	for _, name := range []string{datadir.StatsFile, datadir.AttributionFile, datadir.ColumnsDir, datadir.ClicksDir} {
		if err := durable.Rename(filepath.Join(dataDir, name), filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// salvage checks whether a stored dataset that d doesn't assign to this node has clicks that the
// cluster lacks, and gets it assigned if so. It reports whether the dataset must be kept for now.
func (w *worker) salvage(d datasets.Dataset) (keep bool, err error) {
	state, err := readState(w.m.path(w.id))
	_, admitted := w.m.o.Store.NodeNumber(w.m.o.NodeID)
	switch settings := w.m.o.Store.Settings(); {
	case err != nil, !admitted, state.Revision >= d.Revision:
		return true, err // this node's registry may be out of date
	case d.Owner != "" && (!w.m.isMember(d.Owner) || w.m.Unreachable(d.Owner)), d.Live() && state.Original:
		return true, nil // it is not known yet what will remain
	case d.Lost || state.Original:
		w.needsSeed = false // there is no other source, so keep trying to open it
		w.load(d)
		if w.source == nil {
			return true, nil
		}
		return w.handIn(d, state)
	case !d.Live() || !settings.CopiesClicks():
		return false, nil
	}
	w.load(d)
	if w.source == nil {
		return false, nil
	}
	if err = w.checkNotAhead(d, d.Owner); errors.Is(err, errAhead) {
		return true, w.becomeHolder(d)
	}
	return err != nil, err
}

// handIn makes this node the owner of a finished dataset that is lost, or of which it has the
// original. It reports false if the cluster has records that the original lacks.
func (w *worker) handIn(d datasets.Dataset, state copyState) (keep bool, err error) {
	log := w.source.Log
	if !d.Lost {
		forgot, err := log.Forgot(clicklog.Tip{Log: log.ID(), Offset: clicklog.Offset(d.Last), Fingerprint: d.Fingerprint})
		if forgot || err != nil {
			return err != nil, err
		}
	}
	if state.Original {
		// The gap that ends with the takeover is filled.
		d.Gaps = slices.DeleteFunc(slices.Clone(d.Gaps), func(g datasets.Gap) bool { return g.To.Equal(d.Until) })
		if state.AsOf.After(d.Until) {
			d.Until = ceilSecond(state.AsOf)
		}
	} else if d.Last == 0 {
		live := d
		live.Until = time.Time{}
		if since := w.m.missingSince(live, state.progress); !since.IsZero() && since.Before(d.Until) {
			d = withGap(d, since, d.Until)
		}
	}
	w.logger.Info("handing in click data that the cluster lacks")
	// A previous owner keeps its data, and only has to copy the rest.
	d.Holder = d.Owner
	d.Owner = w.m.o.NodeID
	d.NextHolder = ""
	d.Lost = false
	return true, w.putWithTip(d)
}
