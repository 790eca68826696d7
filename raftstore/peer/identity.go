package peer

import (
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"turnout/internal/durable"
	"turnout/raftstore"
)

// identityFormat is the current format version of cluster.json.
const identityFormat = 1

// Files in an identity directory. cluster.json is written last, and the other files are not a valid
// identity without it.
const (
	fileCluster = "cluster.json"
	fileJoining = "joining.json"
	fileCA      = "ca.crt"
	fileCAKey   = "ca.key"
	fileNode    = "node.crt"
	fileNodeKey = "node.key"
)

// An Identity holds a node's cluster ID, node ID, private key, certificate and trusted CAs. It is
// stored in a directory and is safe for concurrent use.
type Identity struct {
	dir     string
	cluster string
	node    string
	key     *ecdsa.PrivateKey
	// seeds lists the cluster's members at the time this node joined. See Network.checkSeed.
	seeds []seedMember

	mu      sync.Mutex                  // serializes updates of current
	current atomic.Pointer[credentials] // never nil
}

// credentials are the parts of an identity that change over time. They must not be modified once
// they are stored in Identity.current.
type credentials struct {
	cas    []*x509.Certificate // trusted CAs; the first signs new certificates
	caKeys []*ecdsa.PrivateKey // keys of trusted or pending CAs; empty on replicas
	leaf   *x509.Certificate   // this node's certificate
	name   nodeName            // parsed from leaf
}

// SeedAddress returns the address of a node that was a member when this node joined. It returns ""
// if this node created the cluster.
func (id *Identity) SeedAddress() string {
	if len(id.seeds) == 0 {
		return ""
	}
	return id.seeds[0].Address
}

// A seedMember describes an existing member to a joining node.
type seedMember struct {
	ID      string `json:"id"`
	Key     []byte `json:"key"` // hash of the public key; nil if unknown
	Address string `json:"address,omitempty"`
}

// clusterFile is the JSON structure of cluster.json.
type clusterFile struct {
	Format  int          `json:"format"`
	Cluster string       `json:"cluster_id"`
	Node    string       `json:"node_id"`
	Members []seedMember `json:"members,omitempty"`
}

// CreateOptions configures [Create].
type CreateOptions struct {
	Dir string // identity directory, created if necessary
	// NodeID has up to 64 of the characters a-z, 0-9, '.', '_' and '-', and must begin and end with
	// a letter or digit.
	NodeID string
	Now    func() time.Time // defaults to time.Now
}

// Create creates the identity of the first node of a new cluster: a CA, and the node's key and
// certificate. If the directory already holds an identity, Create leaves it unchanged and returns
// an error wrapping fs.ErrExist.
func Create(o CreateOptions) (*Identity, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	id, err := prepareIdentity(o.Dir, o.NodeID)
	if err != nil {
		return nil, fmt.Errorf("create cluster: %w", err)
	}
	if err := id.createCluster(newClusterID(), o.Now()); err != nil {
		return nil, fmt.Errorf("create cluster: %w", err)
	}
	return id, nil
}

// prepareIdentity creates the identity directory and the node's key. It reuses them if an earlier
// attempt has already created them.
func prepareIdentity(dir, node string) (*Identity, error) {
	if err := raftstore.CheckNodeID(node); err != nil {
		return nil, fmt.Errorf("node id %w", err)
	}
	if err := finishSwap(dir); err != nil {
		return nil, err
	}
	if _, err := os.Stat(filepath.Join(dir, fileCluster)); err == nil {
		return nil, fmt.Errorf("%s: %w: the node belongs to a cluster already", filepath.Join(dir, fileCluster), fs.ErrExist)
	}
	if err := durable.MakeDir(dir); err != nil {
		return nil, err
	}
	id := &Identity{dir: dir, node: node}
	err := id.readKey()
	if errors.Is(err, fs.ErrNotExist) {
		if id.key, err = newKey(); err == nil {
			err = writeKeys(id.file(fileNodeKey), id.key)
		}
	}
	return id, err
}

// createCluster creates a CA and this node's certificate, and saves the identity.
func (id *Identity) createCluster(cluster string, now time.Time) error {
	id.cluster = cluster
	caKey, err := newKey()
	if err != nil {
		return err
	}
	ca, err := newCA(cluster, caKey, now, nil)
	if err != nil {
		return err
	}
	n := nodeName{cluster: cluster, node: id.node}
	leaf, err := issueCertificate(ca, caKey, n, &id.key.PublicKey, now)
	if err != nil {
		return err
	}
	return id.write(&credentials{cas: []*x509.Certificate{ca}, caKeys: []*ecdsa.PrivateKey{caKey}, leaf: leaf, name: n})
}

// write saves a new identity durably, writing cluster.json last.
func (id *Identity) write(c *credentials) error {
	id.mu.Lock()
	defer id.mu.Unlock()
	if err := id.replaceLocked(c); err != nil {
		return err
	}
	text, err := json.MarshalIndent(clusterFile{identityFormat, id.cluster, id.node, id.seeds}, "", "  ")
	if err != nil {
		return err
	}
	return durable.Write(id.file(fileCluster), append(text, '\n'))
}

// Open loads the identity in dir. If there is none, the error wraps fs.ErrNotExist.
func Open(dir string) (*Identity, error) {
	id, err := readIdentity(dir)
	if err != nil {
		return nil, fmt.Errorf("open identity: %w", err)
	}
	return id, nil
}

func readIdentity(dir string) (*Identity, error) {
	if err := finishSwap(dir); err != nil {
		return nil, err
	}
	id := &Identity{dir: dir}
	text, err := os.ReadFile(id.file(fileCluster))
	if err != nil {
		return nil, err
	}
	if err := id.decode(text); err != nil {
		return nil, fmt.Errorf("%s: %w", id.file(fileCluster), err)
	}
	if err := id.readKey(); err != nil {
		return nil, err
	}
	return id, id.readCredentials()
}

func (id *Identity) decode(text []byte) error {
	var f clusterFile
	if err := json.Unmarshal(text, &f); err != nil {
		return err
	}
	if f.Format > identityFormat {
		return fmt.Errorf("%w: it has format %d, this turnout knows up to %d: use a newer turnout", raftstore.ErrNewerFormat, f.Format, identityFormat)
	}
	if !clusterPattern.MatchString(f.Cluster) || raftstore.CheckNodeID(f.Node) != nil {
		return fmt.Errorf("cluster_id %q or node_id %q is not one that turnout writes", f.Cluster, f.Node)
	}
	id.cluster = f.Cluster
	id.node = f.Node
	id.seeds = f.Members
	return nil
}

func (id *Identity) readCredentials() error {
	c := &credentials{}
	var err error
	if c.cas, err = readCertificates(id.file(fileCA)); err != nil {
		return err
	}
	c.caKeys, err = readKeys(id.file(fileCAKey))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	leaf, err := readCertificates(id.file(fileNode))
	if err != nil {
		return err
	}
	c.leaf = leaf[0]
	if c.name, err = parseNodeName(c.leaf); err != nil {
		return fmt.Errorf("%s: %w", id.file(fileNode), err)
	}
	if c.name.cluster != id.cluster || c.name.node != id.node || certKeyHash(c.leaf) != id.Key() {
		return fmt.Errorf("%s is not the certificate of node %q of cluster %s with the key in %s", id.file(fileNode), id.node, id.cluster, fileNodeKey)
	}
	id.current.Store(c)
	return nil
}

func (id *Identity) readKey() error {
	keys, err := readKeys(id.file(fileNodeKey))
	if err != nil {
		return err
	}
	if len(keys) != 1 {
		return fmt.Errorf("%s holds %d keys, want one", id.file(fileNodeKey), len(keys))
	}
	id.key = keys[0]
	return nil
}

func (id *Identity) file(name string) string { return filepath.Join(id.dir, name) }

// ClusterID returns the cluster's ID. The ID never changes, although [NewEpoch] can replace the
// whole identity.
func (id *Identity) ClusterID() string { return id.cluster }

// NodeID returns this node's ID.
func (id *Identity) NodeID() string { return id.node }

// Key returns the SHA-256 hash of the node's public key (its SubjectPublicKeyInfo). Renewing the
// certificate does not change it.
func (id *Identity) Key() [32]byte { return publicKeyHash(&id.key.PublicKey) }

// Joined reports whether this node joined an existing cluster instead of creating it.
func (id *Identity) Joined() bool { return len(id.seeds) > 0 }

// CAHash returns the SHA-256 hash of the signing CA's public key, which is included in join tokens.
// [Network.RotateCA] changes it.
func (id *Identity) CAHash() [32]byte { return certKeyHash(id.current.Load().cas[0]) }

// HasCAKey reports whether this node has the signing CA's private key.
func (id *Identity) HasCAKey() bool {
	_, _, ok := id.current.Load().signer()
	return ok
}

// signer returns the signing CA and its private key, and reports whether the key is available.
func (c *credentials) signer() (*x509.Certificate, *ecdsa.PrivateKey, bool) {
	key := findKey(c.caKeys, c.cas[0])
	return c.cas[0], key, key != nil
}

// findKey returns the private key in keys that matches the certificate c, or nil if there is none.
func findKey(keys []*ecdsa.PrivateKey, c *x509.Certificate) *ecdsa.PrivateKey {
	for _, k := range keys {
		if k.PublicKey.Equal(c.PublicKey) {
			return k
		}
	}
	return nil
}

// tlsCertificate returns the chain that this node presents: its certificate, followed by the
// issuing CA. A joining node compares the CA with the hash in its token.
func (id *Identity) tlsCertificate() *tls.Certificate {
	c := id.current.Load()
	out := &tls.Certificate{Certificate: [][]byte{c.leaf.Raw}, PrivateKey: id.key, Leaf: c.leaf}
	for _, ca := range c.cas {
		if c.leaf.CheckSignatureFrom(ca) == nil {
			out.Certificate = append(out.Certificate, ca.Raw)
			break
		}
	}
	return out
}

// updateCredentials calls f with a copy of the credentials. If f succeeds, the copy is saved to
// disk and becomes current.
func (id *Identity) updateCredentials(f func(*credentials) error) error {
	id.mu.Lock()
	defer id.mu.Unlock()
	c := *id.current.Load()
	c.cas, c.caKeys = slices.Clone(c.cas), slices.Clone(c.caKeys)
	if err := f(&c); err != nil {
		return err
	}
	return id.replaceLocked(&c)
}

// replaceLocked writes the files that differ from the current credentials and then makes c current.
// Keys are written first because, after a crash, a key without its CA is harmless, whereas a voter
// needs the key of every CA. id.mu must be held.
func (id *Identity) replaceLocked(c *credentials) error {
	old := id.current.Load()
	if old == nil {
		old = &credentials{}
	}
	if !slices.Equal(old.caKeys, c.caKeys) {
		if err := writeKeys(id.file(fileCAKey), c.caKeys...); err != nil {
			return err
		}
	}
	if !slices.EqualFunc(old.cas, c.cas, (*x509.Certificate).Equal) {
		if err := writeCertificates(id.file(fileCA), c.cas...); err != nil {
			return err
		}
	}
	if old.leaf == nil || !old.leaf.Equal(c.leaf) {
		if err := writeCertificates(id.file(fileNode), c.leaf); err != nil {
			return err
		}
	}
	id.current.Store(c)
	return nil
}
