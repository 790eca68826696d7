// Package datadir manages a node's data directory: its lock, its format version, the node ID and
// the node's secrets.
package datadir

import (
	"crypto/rand"
	"encoding/base32"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"turnout/internal/durable"
	"turnout/node/retention"
	"turnout/node/usage"
)

// formatVersion is the version of the directory layout that this binary writes. It must be
// incremented when older binaries can no longer read the directory.
const formatVersion = 1

// Names of files that other packages also read.
const (
	AdminTokenFile  = "admin.token"
	StatsFile       = "stats.db"
	ColumnsDir      = "columns"
	ClicksDir       = "clicks"
	AttributionFile = "attribution.db"
	DatasetsDir     = "datasets"
	ReplacementDir  = "replacement"
)

// A Dir is a locked data directory. It contains:
//
//	FORMAT            version of this layout
//	LOCK              locked by the process that uses the directory
//	RUNNING           present while a node runs, and after a crash
//	node-id           the node's ID
//	admin.token       token for the node's admin API
//	token-use         when each of the cluster's tokens was last used
//	sign-outs         finished sign-ins and ended sessions of single sign-on
//	senders           addresses that have sent valid orders or postbacks
//	http3.key         secret key for resetting the HTTP/3 connections of an earlier process
//	ip.key            secret key for --ip-privacy hash
//	certificates.key  keys that encrypt the cluster's certificates and secrets
//	click-ids         limit up to which click IDs are reserved
//	retention-time    time by which stored data expires
//	click-disk        default size limit of the click log
//	stats.db          hourly click counts for each link
//	attribution.db    origins of this node's clicks, for later conversions
//	ledger-history    conversions from before an upgrade, until they are in the ledger
//	columns/          column files of the clicks, for reports
//	columns.made      present once there have been column files
//	losses.json       when each loss of click data was found
//	datasets/         copies of other nodes' click data; see package copies
//	replacement/      click data that replaces the node's own at the next start
//	geoip/            the country database that the cluster has downloaded
//	postbacks/        log of received postbacks
//	cluster/          the node's identity: cluster, key and certificates
//	cluster.joining/  staged identity in a cluster that the node is joining
//	store/            Raft log and state: links, settings and tokens
//	store.made        present once a store has been created
//	arriving          present until a node that joined has received all links
//	declared          present once the node has been started with --peers
//	unused-*/         the node's unused cluster from before it was started with --peers
//	former-*/         the node's identity and store from before "turnout recover --rejoin"
//	store.alone-*     the node's store from before it joined a cluster
//	clicks/           the click log, and the sinks' cursors and dead letters
type Dir struct {
	// Retention is the clock by which the data in the directory expires; see [Dir.OpenRetention].
	Retention *retention.Clock

	Path    string
	Unclean bool // the previous process didn't shut down cleanly
	// MarkErr is the error from writing the RUNNING file. If it is not nil, the next start can't
	// detect a crash.
	MarkErr error
	// ReadOnly is true if the file system was read-only when Open was called. See [Dir.Writable].
	ReadOnly bool

	lock *os.File
}

// Resolve returns the directory that holds the data when --data-dir is set to path. This is path
// itself, unless [Open] has placed the data in a subdirectory.
func Resolve(path string) string {
	subdir := filepath.Join(path, volumeSubdir)
	if initialized, err := Exists(filepath.Join(path, "FORMAT")); initialized || err != nil {
		return path
	}
	if initialized, err := Exists(filepath.Join(subdir, "FORMAT")); !initialized || err != nil {
		return path
	}
	return subdir
}

// volumeSubdir is the subdirectory that holds the data if other users can access --data-dir.
const volumeSubdir = "turnout"

// Open creates the data directory if necessary, locks it, and marks it as in use.
//
// The root of a volume is usually accessible to other users. If path is such a directory and holds
// no data yet, Open places the data in a private subdirectory.
func Open(path string) (*Dir, error) {
	path = Resolve(path)
	initialized, err := Exists(filepath.Join(path, "FORMAT"))
	if fi, statErr := os.Stat(path); err == nil && !initialized && statErr == nil && fi.Mode().Perm()&groupOtherPerm != 0 {
		path = filepath.Join(path, volumeSubdir)
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	d, err := lockExisting(path)
	if err != nil {
		return nil, err
	}
	_, err = os.Stat(d.File("RUNNING"))
	d.Unclean = err == nil
	// Write the marker even if it exists, so that a hung disk blocks the node here. Blocking later,
	// after the ports are bound, would keep visitors waiting. A full disk doesn't prevent the node
	// from starting.
	err = d.markRunning()
	d.ReadOnly = errors.Is(err, unix.EROFS)
	if !d.Unclean && !d.ReadOnly {
		d.MarkErr = err
	}
	return d, nil
}

func (d *Dir) markRunning() error { return durable.Write(d.File("RUNNING"), nil) }

// Writable reports whether a read-only file system has become writable. It checks by writing the
// RUNNING marker.
func (d *Dir) Writable() bool { return !errors.Is(d.markRunning(), unix.EROFS) }

// LockStopped locks the data directory of a stopped node, for a command that modifies it. It fails
// if the directory is in use or belongs to another user.
func LockStopped(path string) (*Dir, error) {
	path = Resolve(path)
	if err := checkOwner(path, os.Geteuid()); err != nil {
		return nil, err
	}
	return lockExisting(path)
}

// checkOwner returns an error if path isn't owned by uid. Root could write to the directory, but
// the node would be unable to read the new files.
func checkOwner(path string, uid int) error {
	fi, err := os.Stat(path)
	if err != nil {
		return err
	}
	st, ok := fi.Sys().(*syscall.Stat_t)
	if !ok || int(st.Uid) == uid {
		return nil
	}
	owner := "#" + strconv.Itoa(int(st.Uid)) // sudo's syntax for a numeric user ID
	if u, err := user.LookupId(owner[1:]); err == nil {
		owner = u.Username
	}
	return fmt.Errorf("%s belongs to user %s, who could not read what this command would write there: run it as that user, with sudo -u %s", path, owner, usage.ShellQuote(owner))
}

// lockExisting locks an existing data directory, after checking its permissions, and verifies its
// format.
func lockExisting(path string) (*Dir, error) {
	if err := checkPrivate(path); err != nil {
		return nil, err
	}
	name := filepath.Join(path, "LOCK")
	lock, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if errors.Is(err, unix.EROFS) {
		lock, err = os.Open(name) // flock also works on a read-only file
	}
	if err != nil {
		return nil, fmt.Errorf("open lock of data directory: %w", err)
	}
	d := &Dir{Path: path, lock: lock}
	if err := d.acquire(); err != nil {
		lock.Close()
		return nil, err
	}
	return d, nil
}

var errInUse = errors.New("is in use by another turnout process")

func (d *Dir) acquire() error {
	err := unix.Flock(int(d.lock.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return fmt.Errorf("data directory %q %w", d.Path, errInUse)
	}
	if err != nil {
		return fmt.Errorf("lock data directory %q: %w", d.Path, err)
	}
	return d.checkFormat()
}

// checkFormat returns an error if the directory was written in a newer format. In a new directory,
// it writes the FORMAT file.
func (d *Dir) checkFormat() error {
	b, err := os.ReadFile(d.File("FORMAT"))
	if errors.Is(err, fs.ErrNotExist) {
		return durable.Write(d.File("FORMAT"), []byte(strconv.Itoa(formatVersion)+"\n"))
	}
	if err != nil {
		return fmt.Errorf("read format of data directory: %w", err)
	}
	version, err := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil {
		return fmt.Errorf("%s says %q, want a number: is this a data directory of turnout? If so, remove the file", d.File("FORMAT"), strings.TrimSpace(string(b)))
	}
	if version > formatVersion {
		return fmt.Errorf("data directory %q has format %d, this turnout knows up to %d: use a newer turnout", d.Path, version, formatVersion)
	}
	return nil
}

// File returns the path of the named file in the directory.
func (d *Dir) File(name string) string { return filepath.Join(d.Path, name) }

// MarkStopped records a clean shutdown by removing the RUNNING marker.
func (d *Dir) MarkStopped() error {
	err := os.Remove(d.File("RUNNING"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Close unlocks the directory. It doesn't remove the lock file, because two processes could then
// lock different files with the same name.
func (d *Dir) Close() error { return d.lock.Close() }

// NodeID returns the node's permanent ID. On the first start it saves want as the ID, or generates
// a random ID if want is empty. A non-empty want must be a valid ID. On later starts, NodeID
// returns an error if want is set and differs from the saved ID.
func (d *Dir) NodeID(want string) (string, error) {
	initial := want
	if initial == "" {
		initial = "node-" + randomSuffix()
	}
	id, err := ReadOrCreate(d.File("node-id"), initial)
	if err != nil {
		return "", err
	}
	if want != "" && id != want {
		return "", fmt.Errorf("data directory %q belongs to node %q, not to --node-id %q: a node can't be renamed", d.Path, id, want)
	}
	return id, nil
}

// AdminToken returns the token for the node's admin API, generating it on first use.
func (d *Dir) AdminToken() (string, error) {
	return ReadOrCreate(d.File(AdminTokenFile), newToken())
}

// ResetAdminToken replaces the admin token in the data directory at path with a new random token,
// and returns the name of the token's file. A node may be using the directory.
func ResetAdminToken(path string) (file string, err error) {
	d, err := LockStopped(path)
	switch {
	case err == nil:
		defer d.Close()
	case !errors.Is(err, errInUse):
		return "", err
	}
	file = filepath.Join(Resolve(path), AdminTokenFile)
	return file, durable.Write(file, []byte(newToken()+"\n"))
}

// IPKey returns the key that hashes addresses for --ip-privacy hash, generating it on first use.
func (d *Dir) IPKey() ([]byte, error) {
	s, err := ReadOrCreate(d.File("ip.key"), newToken())
	return []byte(s), err
}

// ReadOrCreate returns the trimmed contents of the file at path. If the file doesn't exist,
// ReadOrCreate creates it and writes initial to it. It returns an error if the file is empty or
// accessible to other users.
func ReadOrCreate(path, initial string) (string, error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return initial, durable.Write(path, []byte(initial+"\n"))
	}
	if err != nil {
		return "", err
	}
	if err := checkPrivate(path); err != nil {
		return "", err
	}
	text := strings.TrimSpace(string(b))
	if strings.Trim(text, "\x00") == "" {
		return "", fmt.Errorf("%s is empty: restore its contents, or remove it to have a new one created", path)
	}
	return text, nil
}

// groupOtherPerm is the set of permission bits that give other users access.
const groupOtherPerm = 0o077

// checkPrivate returns an error if other users can access path. The data directory contains
// secrets.
func checkPrivate(path string) error {
	fi, err := os.Stat(path)
	if err != nil {
		return err
	}
	if perm := fi.Mode().Perm(); perm&groupOtherPerm != 0 {
		return fmt.Errorf("%s has mode %04o, so other users can access it: run chmod %04o %[1]s", path, perm, perm&^groupOtherPerm)
	}
	return nil
}

// randomSuffix returns 40 random bits as eight characters, enough to make collisions between nodes
// unlikely.
func randomSuffix() string {
	var b [5]byte
	rand.Read(b[:])
	return strings.ToLower(base32.HexEncoding.EncodeToString(b[:]))
}

// newToken returns 260 random bits, encoded as letters and digits so that they need no quoting in a
// shell.
func newToken() string { return rand.Text() + rand.Text() }

// Exists reports whether a file or directory exists at path.
func Exists(path string) (bool, error) {
	_, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}
