package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"turnout/api"
	"turnout/node/backups"
	"turnout/node/copies"
	"turnout/raftstore"
	"turnout/raftstore/module"
	"turnout/raftstore/state/datasets"
	"turnout/sales/state/conversions"
)

// restoredBackupRecord is the name of the store record that identifies the archive from which the
// cluster was restored. Like lastBackupRecord, it is stored in plain text.
const restoredBackupRecord = "restored-backup"

// archives connects backups to the cluster's click data. It implements [backups.Source] and
// [cluster.Archives].
type archives struct{ n *Node }

// Datasets returns the datasets whose files exist. Each description is the record that a restore stores
// if the backup lacks the files.
func (a archives) Datasets(ctx context.Context) (list []backups.Dataset) {
	// After an upgrade, the details of earlier sales reach the replicated state only when the ledger
	// is started. If the store has failed, the backup of the state reports that.
	_, _ = conversions.Of(a.n.store).AwaitLedger(ctx)
	for _, d := range a.n.copies.Datasets() {
		if d.Owner == "" {
			continue
		}
		lost := datasets.Dataset{Node: d.Node, Cluster: d.Cluster, Number: d.Number, Since: d.Since, Until: d.Until, Restored: true, Lost: true}
		if d.Live() {
			lost.Until = time.Now().UTC().Truncate(time.Second).Add(time.Second)
		}
		list = append(list, backups.Dataset{ID: d.ID(), Node: d.Node, Description: api.Encode(lost)})
	}
	return list
}

// Export reads a dataset from its owner or its copy. The description is its record in the registry.
func (a archives) Export(ctx context.Context, id string, have []backups.File, fn func(backups.File, io.Reader) error) (json.RawMessage, error) {
	if !a.n.store.Supports(module.LevelLedger) {
		return nil, errors.New("not all members have been upgraded")
	}
	known := make([]copies.File, len(have))
	for i, f := range have {
		known[i] = copies.File(f)
	}
	d, err := a.n.copies.Export(ctx, id, known, func(f copies.File, r io.Reader) error { return fn(backups.File(f), r) })
	if err != nil {
		return nil, err
	}
	return json.Marshal(d)
}

func (a archives) Write(ctx context.Context, w io.Writer, state func() (io.Reader, int64, error)) (lacks string, err error) {
	missing, err := backups.WriteArchive(ctx, w, a, state)
	return backups.Describe(missing), err
}

func (archives) IsArchive(start []byte) bool { return backups.IsArchive(start) }

func (a archives) Unrestored() (nodes []string) {
	for _, d := range a.n.copies.Datasets() {
		if d.Restored && d.Lost {
			nodes = append(nodes, d.Node)
		}
	}
	return nodes
}

// Restore restores the replicated state, and then makes this node the owner of the archive's
// datasets. If the cluster was restored from the same archive before, it only adopts the datasets
// that are still missing.
func (a archives) Restore(ctx context.Context, r io.Reader) (res api.RestoreResult, err error) {
	dir, err := a.n.copies.TempDir()
	if err != nil {
		return res, err
	}
	defer os.RemoveAll(dir)
	backup, err := backups.Unpack(r, dir)
	if err != nil {
		return res, unpackProblem(err)
	}
	records, err := describedRecords(backup)
	if err != nil {
		return res, unpackProblem(err)
	}
	if res.Resumed = a.canResume(backup); !res.Resumed {
		if res.RestoreResult, err = a.restoreState(ctx, backup); err != nil {
			return res, err
		}
	}
	// The cluster is no longer empty, so finish even if the client has disconnected.
	ctx = a.n.ctx
	for _, m := range backup.Missing {
		// The state has no record of a node that had just joined, or that ran an older version.
		if _, known := datasets.Of(a.n.store).Dataset(m.ID); !known {
			if err := datasets.Of(a.n.store).PutDataset(ctx, records[m.ID]); err != nil {
				return res, interruptedProblem(err)
			}
		}
	}
	for _, d := range backup.Datasets {
		if err := a.n.copies.Adopt(ctx, records[d.ID], d.Dir); err != nil {
			return res, interruptedProblem(err)
		}
		res.ReportNodes = append(res.ReportNodes, d.Node)
	}
	res.Index = a.n.store.AppliedIndex()
	return res, nil
}

// describedRecords decodes the descriptions of the included and the missing datasets, by ID.
func describedRecords(backup *backups.Unpacked) (map[string]datasets.Dataset, error) {
	var all []backups.Dataset
	for _, d := range backup.Datasets {
		all = append(all, d.Dataset)
	}
	for _, m := range backup.Missing {
		all = append(all, m.Dataset)
	}
	records := map[string]datasets.Dataset{}
	for _, d := range all {
		var record datasets.Dataset
		if err := json.Unmarshal(d.Description, &record); err != nil {
			return nil, fmt.Errorf("%w: the description of %s: %v", backups.ErrDamaged, d.ID, err)
		}
		records[d.ID] = record
	}
	return records, nil
}

// canResume reports whether the cluster was restored from backup, and still lacks some of its
// datasets. The datasets of another backup could have clicks of links that this cluster never had.
func (a archives) canResume(backup *backups.Unpacked) bool {
	if string(a.n.store.EncryptedRecords()[restoredBackupRecord].Value) != backup.StateHash {
		return false
	}
	return slices.ContainsFunc(backup.Datasets, func(d backups.UnpackedDataset) bool {
		record, known := datasets.Of(a.n.store).Dataset(d.ID)
		return !known || record.Restored && record.Lost
	})
}

// restoreState restores the replicated state of backup, and records where it came from.
func (a archives) restoreState(ctx context.Context, backup *backups.Unpacked) (res raftstore.RestoreResult, err error) {
	f, err := os.Open(backup.StatePath)
	if err != nil {
		return res, err
	}
	defer f.Close()
	if res, err = a.n.store.Restore(ctx, f); err != nil {
		return res, err
	}
	ctx, cancel := context.WithTimeout(a.n.ctx, 10*time.Second)
	defer cancel()
	if _, err := a.n.store.PutEncrypted(ctx, restoredBackupRecord, []byte(backup.StateHash), raftstore.Precondition{}); err != nil {
		a.n.logger.Warn("if this restore is interrupted, it can't be resumed", "error", err)
	}
	return res, nil
}

// interruptedProblem returns the problem for a restore that failed after the state was restored.
func interruptedProblem(err error) error {
	return api.NewProblem(api.KindOutcomeUnknown, "links and sales were restored, but not all click data: %s; restore the same backup again", err).WithCause(err)
}

// unpackProblem returns the problem for an archive that couldn't be unpacked.
func unpackProblem(err error) error {
	switch {
	case errors.Is(err, backups.ErrDamaged):
		return api.NewProblem(api.KindBadFile, "%s; nothing was changed", err)
	case errors.Is(err, backups.ErrNewerFormat):
		return api.NewProblem(api.KindNotSupported, "%s; nothing was changed", err)
	case errors.Is(err, backups.ErrNoSpace):
		return api.NewProblem(api.KindNoSpace, "%s; nothing was changed", err)
	}
	return err
}
