// Package geoip chooses a node's country database and keeps it current.
//
// A node uses the first of these that it has: the file of --geoip, the cluster's download, and the
// database that is bundled with the program.
//
// If the setting geoip is present, the leader downloads the database and validates it. It then writes
// a small record with the file's hash to the replicated store. Every node that lacks the file copies it
// from another member over the cluster port. A file is put to use only after it has been validated, so
// a failure leaves the previous one in use. Without the setting, nothing is fetched.
package geoip

import (
	"context"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"turnout/internal/retry"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/redirect/visitor/geo"
)

const (
	// pollInterval is how often a node compares its file with the settings and the cluster's record.
	pollInterval = 500 * time.Millisecond

	// copyRetryDelay is the time between attempts to copy the file from the other members.
	copyRetryDelay = 5 * time.Second
	// lostFileTimeout is how long a leader tries to copy the file before it downloads it again.
	lostFileTimeout = time.Minute
)

// Store is the subset of [raftstore.Store] that a [Manager] uses.
type Store interface {
	Settings() link.Settings
	EncryptedRecords() map[string]raftstore.EncryptedRecord
	PutEncrypted(ctx context.Context, name string, value []byte, p raftstore.Precondition) (uint64, error)
}

// Options configure a [Manager].
type Options struct {
	Dir string // directory for the download; created when it is first needed
	// Databases receives the chosen file, unless Fixed is set.
	Databases *geo.Databases
	Fixed     bool   // whether Databases already has the file of --geoip
	Bundled   string // path of the bundled database; empty if there is none

	Store    Store
	IsLeader func() bool
	Decrypt  func(encrypted string) (string, error) // decrypts the license key

	// Peers returns the IDs of the other members.
	Peers func() []string
	// Call sends a request for path to the [Manager.ServeHTTP] method of another member.
	Call func(ctx context.Context, node, path string) (*http.Response, error)

	Version string // program version, sent in the User-Agent header
	Logger  *slog.Logger
	Now     func() time.Time
}

// A Manager maintains one node's country database. It is a Prometheus collector.
type Manager struct {
	opts       Options
	maxSize    int64  // of an uncompressed database, in bytes
	maxMindURL string // the provider's own server; tests replace it

	updateRequested atomic.Bool
	suspect         atomic.Bool // set if a member has requested a file that is missing or damaged
	failures        atomic.Uint64

	// These fields are used only by Open and Run.
	current      string    // hash of the download that this node has; empty if there is none
	unsaved      *record   // outcome of a download that isn't in the store yet
	missingSince time.Time // when this node first failed to copy the cluster's file
	nextCopy     time.Time
	cleaned      bool // whether Dir has been emptied since the setting was removed

	mu        sync.Mutex // guards the following fields
	source    string     // origin of the database in use; see api.GeoIP.Source
	copyError string     // why this node lacks the cluster's file
}

// Open chooses the database from the files that are already on the disk. A damaged file is logged and
// skipped. Call [Manager.Run] to keep the database current.
func Open(o Options) *Manager {
	m := &Manager{opts: o, maxSize: maxDatabase, maxMindURL: "https://updates.maxmind.com"}
	if o.Store.Settings().GeoIP != nil {
		// The record may be newer than the file, if the node stopped before it had made its copy.
		for _, hash := range append([]string{m.record().Hash}, m.storedHashes()...) {
			if m.verifyStored(hash) == nil && m.use(hash) == nil {
				return m
			}
		}
	}
	m.useBundled()
	return m
}

// FindBundled returns the path of the database that came with the program, or "" if there is none.
// executable is the program's path.
func FindBundled(executable string) string {
	const name = "country.mmdb"
	if target, err := filepath.EvalSymlinks(executable); err == nil {
		executable = target
	}
	dirs := []string{"/usr/share/turnout"}
	if bin := filepath.Dir(executable); filepath.IsAbs(bin) {
		dirs = []string{bin, filepath.Join(bin, "..", "share", "turnout"), dirs[0]}
	}
	for _, dir := range dirs {
		path := filepath.Join(dir, name)
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return ""
}

// Run keeps the database current until ctx is done.
func (m *Manager) Run(ctx context.Context) error {
	for retry.Sleep(ctx, pollInterval) {
		m.step(ctx)
	}
	return nil
}

// step does whatever is due.
func (m *Manager) step(ctx context.Context) {
	settings, leader := m.opts.Store.Settings().GeoIP, m.opts.IsLeader()
	if settings == nil {
		m.turnOff(ctx, leader)
		return
	}
	m.cleaned = false
	if m.suspect.Swap(false) && m.verifyStored(m.current) != nil {
		m.current = ""
	}
	if !leader {
		m.unsaved = nil
	} else if m.unsaved == nil && m.updateIsDue(settings) {
		m.unsaved = m.update(ctx, settings)
	}
	if m.unsaved != nil {
		// A failed write is repeated without downloading again.
		if ctx.Err() != nil || m.save(ctx, m.unsaved) != nil {
			return
		}
		m.unsaved = nil
		m.missingSince = time.Time{}
		m.nextCopy = time.Time{}
	}
	if hash := m.record().Hash; hash != "" && hash != m.current && !m.opts.Now().Before(m.nextCopy) {
		m.adopt(ctx, hash)
	}
}

// turnOff returns to the bundled database, and deletes the download, as MaxMind's license requires.
func (m *Manager) turnOff(ctx context.Context, leader bool) {
	if m.sourceInUse() == sourceDownload {
		m.useBundled()
	}
	m.current = ""
	m.unsaved = nil
	m.missingSince = time.Time{}
	m.nextCopy = time.Time{}
	m.setCopyError("")
	if _, exists := m.opts.Store.EncryptedRecords()[recordName]; exists && leader {
		_ = m.save(ctx, nil) // the next step tries again
	}
	if !m.cleaned {
		m.removeAllExcept("")
		m.cleaned = true
	}
}

// adopt puts the cluster's file to use, after copying it from another member if necessary.
func (m *Manager) adopt(ctx context.Context, hash string) {
	err := m.verifyStored(hash)
	if err != nil {
		err = m.copyFromPeers(ctx, hash)
	}
	if err == nil {
		err = m.use(hash)
	}
	if err == nil {
		m.missingSince = time.Time{}
		m.setCopyError("")
		return
	}
	if ctx.Err() != nil {
		return
	}
	if m.missingSince.IsZero() {
		m.missingSince = m.opts.Now()
		m.opts.Logger.Warn("can't get the cluster's country database from another node; retrying", "error", err)
	}
	m.nextCopy = m.opts.Now().Add(copyRetryDelay)
	m.failures.Add(1)
	m.setCopyError(err.Error())
}

// use makes a stored download the current one, and deletes the others.
func (m *Manager) use(hash string) error {
	source := sourceFlag // the file is then kept only for the other nodes
	if !m.opts.Fixed {
		if err := m.opts.Databases.SetPlaces(m.path(hash)); err != nil {
			return err
		}
		source = sourceDownload
	}
	m.setSource(source)
	m.current = hash
	m.removeAllExcept(hash)
	return nil
}

// useBundled switches to the bundled database, or to none if that is missing or damaged.
func (m *Manager) useBundled() {
	if m.opts.Fixed {
		m.setSource(sourceFlag)
		return
	}
	if m.opts.Bundled != "" {
		err := m.opts.Databases.SetPlaces(m.opts.Bundled)
		if err == nil {
			m.setSource(sourceBundled)
			return
		}
		m.opts.Logger.Error("the bundled country database can't be used, so countries are unknown; install Turnout again", "error", err)
	}
	_ = m.opts.Databases.SetPlaces("") // can't fail
	m.setSource(sourceNone)
}
