package raftstore

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"turnout/internal/boltcheck"
	"turnout/internal/durable"
	"turnout/raftstore/boltfile"
	"turnout/raftstore/raftlog"
)

// recoverCopyPrefix starts the name of the directory in which [Recover] keeps a copy of the store.
const recoverCopyPrefix = "before-recover-"

// RecoverOptions configure [Recover] and [Inspect].
type RecoverOptions struct {
	// Dir and NodeID are the same as in [Options].
	Dir    string
	NodeID string

	// AfterCopy, if not nil, is called by [Recover] after it has copied all files and before it
	// changes any. If it returns an error, nothing is changed.
	AfterCopy func() error

	// Now returns the current time. The default is time.Now.
	Now func() time.Time
}

// An Inspection describes a cluster as recorded in the data directory of a stopped node.
type Inspection struct {
	// Members lists the members according to the newest configuration in this node's log. Only ID,
	// Address and Role are set.
	Members []Member
	// LastIndex is the index of the newest entry in this node's log, and AppliedIndex is the index
	// of the newest applied entry. The entries in between may never have been acknowledged to a
	// client, but take effect after [Recover].
	LastIndex    uint64
	AppliedIndex uint64
	// CopyDir is the directory in which [Recover] saved a copy of the original files.
	CopyDir string
}

// Inspect returns the state that [Recover] would start from, without changing anything. The node
// must be stopped. The error wraps [fs.ErrNotExist] if the directory has no cluster, and
// [ErrCorrupt] if its files are inconsistent.
func Inspect(o RecoverOptions) (Inspection, error) {
	r, log, err := inspect(o)
	if log != nil {
		err = errors.Join(err, log.Close())
	}
	if err != nil {
		return Inspection{}, fmt.Errorf("inspect %s: %w", o.Dir, err)
	}
	return r.Inspection, nil
}

// Recover makes a stopped node the only voter of its cluster, after the majority has been
// permanently lost. Writes that reached only the lost nodes are lost. Those nodes must never come
// back, because their logs have diverged. When the node is next opened, it becomes the leader and
// applies its whole log.
//
// Recover appends a single configuration entry in a new term, so the log and links.db stay
// consistent. It first copies all files to <dir>/before-recover-<time>. If Recover returns an
// error, that copy may exist, but the cluster's configuration is unchanged.
func Recover(o RecoverOptions) (Inspection, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	r, log, err := inspect(o)
	if err == nil {
		r.CopyDir, err = copyStoreFiles(o.Dir, o.Now())
	}
	if err == nil && o.AfterCopy != nil {
		err = o.AfterCopy()
	}
	if err == nil {
		err = r.makeOnlyVoter(log, o.NodeID, o.Now())
	}
	if log != nil {
		err = errors.Join(err, log.Close())
	}
	if err != nil {
		return Inspection{}, fmt.Errorf("recover %s: %w", o.Dir, err)
	}
	return r.Inspection, nil
}

// An inspection is an Inspection with the additional data that recovery needs.
type inspection struct {
	Inspection
	address raft.ServerAddress // this node's address
	term    uint64             // highest term that this node has seen
}

// inspect implements Inspect. It also returns the open log, whose file lock keeps other processes
// out. The caller must close the log if it is not nil, even after an error.
func inspect(o RecoverOptions) (r inspection, log *raftlog.Store, err error) {
	path := filepath.Join(o.Dir, "raft", "raft.db")
	if _, err := os.Stat(path); err != nil {
		return r, nil, err
	}
	if log, err = openLogOffline(path); err != nil {
		return r, nil, err
	}
	configuration, err := r.readLog(log, filepath.Join(o.Dir, "raft"))
	if err != nil {
		return r, log, err
	}
	// A damaged links.db is rebuilt at the next start.
	if r.AppliedIndex, err = appliedIn(o.Dir); err != nil && !isDamage(err) {
		return r, log, err
	}
	if r.AppliedIndex > r.LastIndex {
		return r, log, fmt.Errorf("%w: links.db has applied entry %d, but the Raft log beside it ends at %d; they are from different nodes",
			ErrCorrupt, r.AppliedIndex, r.LastIndex)
	}
	var ids []string
	for _, s := range configuration.Servers {
		r.Members = append(r.Members, Member{ID: string(s.ID), Address: string(s.Address), Role: roleOf(s.Suffrage)})
		ids = append(ids, string(s.ID))
		if s.ID == raft.ServerID(o.NodeID) {
			r.address = s.Address
		}
	}
	if !slices.Contains(ids, o.NodeID) {
		return r, log, fmt.Errorf("node id: is %q, but the members that this directory knows are %s", o.NodeID, strings.Join(ids, ", "))
	}
	return r, log, nil
}

// readLog scans the snapshots and the log, as Raft does at startup, and returns the newest
// configuration. It also sets r.LastIndex and r.term.
func (r *inspection) readLog(log *raftlog.Store, dir string) (c raft.Configuration, err error) {
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(dir, retainedSnapshots, newRaftLogger(Options{}.withDefaults().Logger, time.Now))
	if err != nil {
		return c, fmt.Errorf("open snapshots: %w", err)
	}
	metas, err := snapshots.List()
	if err != nil {
		return c, fmt.Errorf("list snapshots: %w", err)
	}
	if len(metas) > 0 {
		c = metas[0].Configuration
		r.LastIndex = metas[0].Index
		r.term = metas[0].Term
	}
	first, err1 := log.FirstIndex()
	last, err2 := log.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		return c, err
	}
	for i := max(first, r.LastIndex+1); i <= last; i++ {
		var l raft.Log
		if err := log.GetExisting(i, &l); err != nil {
			return c, err
		}
		if l.Type == raft.LogConfiguration {
			c = raft.DecodeConfiguration(l.Data)
		}
		r.LastIndex, r.term = l.Index, l.Term
	}
	term, err := log.GetUint64([]byte(raftlog.KeyTerm))
	if err != nil {
		return c, fmt.Errorf("read term: %w", err)
	}
	r.term = max(r.term, term)
	return c, nil
}

// appliedIn returns the applied index of the links.db in dir, without upgrading the file.
func appliedIn(dir string) (applied uint64, err error) {
	err = ViewStopped(dir, func(tx *bbolt.Tx) error {
		st, err := readState(tx)
		applied = st.applied
		return err
	})
	return applied, err
}

// ViewStopped calls fn with the replicated state of the stopped store in dir, without upgrading it.
func ViewStopped(dir string, fn func(*bbolt.Tx) error) (err error) {
	path, options := filepath.Join(dir, "links.db"), boltfile.Options()
	options.ReadOnly = true
	db, err := boltcheck.Open(path, options)
	if err != nil {
		return boltfile.OpenError(path, err)
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	return boltcheck.Guard(func() error { return db.View(fn) })
}

// makeOnlyVoter appends a configuration entry with id as the only server. It stores the new term
// first, because Raft expects that no entry has a term above the current one.
func (r *inspection) makeOnlyVoter(log *raftlog.Store, id string, now time.Time) error {
	if err := log.SetUint64([]byte(raftlog.KeyTerm), r.term+1); err != nil {
		return fmt.Errorf("write term: %w", err)
	}
	only := raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: raft.ServerID(id), Address: r.address}}}
	return log.StoreLog(&raft.Log{
		Index: r.LastIndex + 1, Term: r.term + 1, AppendedAt: now,
		Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(only),
	})
}

// copyStoreFiles copies the store's files in dir to a new subdirectory, and returns its path.
func copyStoreFiles(dir string, now time.Time) (kept string, err error) {
	kept = filepath.Join(dir, recoverCopyPrefix+now.UTC().Format("20060102T150405Z"))
	tmp := kept + boltfile.TempSuffix
	if _, err := os.Stat(kept); err == nil {
		return "", fmt.Errorf("keep files: %s exists already", kept)
	}
	if err := os.RemoveAll(tmp); err != nil {
		return "", fmt.Errorf("keep files: %w", err)
	}
	err = os.Mkdir(tmp, 0o700)
	for _, name := range []string{"links.db", "raft"} {
		if err == nil {
			err = copyTree(filepath.Join(tmp, name), filepath.Join(dir, name))
		}
	}
	if err == nil {
		err = durable.SyncDir(tmp)
	}
	if err == nil {
		err = durable.Rename(tmp, kept)
	}
	if err != nil {
		return "", errors.Join(fmt.Errorf("keep files: %w", err), os.RemoveAll(tmp))
	}
	return kept, nil
}

// copyTree copies a file or directory tree, and syncs the copy to disk.
func copyTree(to, from string) error {
	var directories []string
	err := filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		target := filepath.Join(to, name)
		if d.IsDir() {
			directories = append(directories, target)
			return os.Mkdir(target, 0o700)
		}
		return copyFile(target, path)
	})
	for _, d := range directories {
		if err == nil {
			err = durable.SyncDir(d)
		}
	}
	return err
}

func copyFile(to, from string) (err error) {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	if _, err := io.Copy(out, in); err != nil {
		return err
	}
	return out.Sync()
}

// recreateLog replaces a damaged Raft log with an empty one, if this node is the only member of its
// cluster. In that case links.db contains every acknowledged write, and no other node depends on
// its vote. A member of a larger cluster must not restart without its log, because it could vote
// for a leader that lacks writes that this node has acknowledged.
func recreateLog(o Options, damage error) error {
	s := &Store{options: o}
	db, err := openLinks(s.linksPath())
	if err != nil {
		return fmt.Errorf("%w; nor can links be read: %w; start with an empty data directory and restore a backup, or join the cluster as a new node", damage, err)
	}
	img, err := loadImage(db)
	if err == nil {
		err = s.recreateLogFrom(db, img)
	}
	if err = errors.Join(err, db.Close()); err != nil {
		return fmt.Errorf("%w; %w", damage, err)
	}
	return nil
}

func (s *Store) recreateLogFrom(db *bbolt.DB, img *image) error {
	id, register := s.options.NodeID, img.control.registry
	c := raft.Configuration{Servers: register.configuration.servers}
	if me, ok := soleVoter(c.Servers); !ok || string(me.ID) != id || len(c.Servers) != 1 || len(register.nodeIDs()) > 1 {
		return fmt.Errorf("a member that lost its Raft log can't rejoin under the same name: on another member run "+
			"DELETE /v1/cluster/nodes/%s, then start with an empty --data-dir, another --node-id and a join token", id)
	}
	config := raftConfig(s.options)
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(s.raftDir(), retainedSnapshots, config.Logger)
	if err != nil {
		return err
	}
	tx, err := db.Begin(false)
	if err != nil {
		return err
	}
	shot := &snapshot{tx: tx, links: img.table.Len(), onDamage: func(*bbolt.DB, error) {}} // Damage cannot be repaired without a log.
	defer shot.Release()
	st, err := readState(tx)
	if err != nil {
		return err
	}
	index, term := st.applied, st.term
	metas, err := snapshots.List()
	if err != nil {
		return err
	}
	// Raft's index also counts entries that never reach the state machine.
	if len(metas) > 0 {
		index, term = max(index, metas[0].Index), max(term, metas[0].Term)
	}
	_, transport := raft.NewInmemTransport(c.Servers[0].Address) // Raft uses it only to encode peer addresses.
	sink, err := snapshots.Create(raft.SnapshotVersionMax, index, term, c, register.configuration.index, transport)
	if err != nil {
		return err
	}
	if err := shot.Persist(sink); err != nil {
		return err
	}
	path := s.logPath()
	if err := replaceLog(path, term+1); err != nil {
		return err
	}
	s.options.Logger.Error("raft.db was damaged and is being recreated; this is a single node, and links.db has everything that was acknowledged",
		"kept", path+brokenSuffix)
	return nil
}

// replaceLog replaces the damaged log at path with an empty one. It stores term in the new log
// before moving the file into place. Otherwise the node would restart at term 1, and its old
// snapshots would appear newer than any it takes afterwards.
func replaceLog(path string, term uint64) error {
	fresh, broken := path+".new", path+brokenSuffix
	if err := errors.Join(os.RemoveAll(fresh), os.RemoveAll(broken)); err != nil {
		return err
	}
	log, err := openLogOffline(fresh)
	if err != nil {
		return err
	}
	if err := errors.Join(log.SetUint64([]byte(raftlog.KeyTerm), term), log.Close()); err != nil {
		return err
	}
	if err := os.Link(path, broken); err != nil {
		return err
	}
	return durable.Rename(fresh, path)
}
