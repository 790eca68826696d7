package admin

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math"
	"net/http"
	"net/netip"
	"time"

	"turnout/admin/bulk"
	"turnout/admin/importer"
	"turnout/admin/linklist"
	"turnout/admin/reporting"
	"turnout/admin/session"
	"turnout/admin/sso"
	"turnout/api"
	"turnout/clicklog"
	"turnout/clicklog/stats"
	"turnout/internal/sheet"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/raftstore/state/bans"
	"turnout/raftstore/state/history"
	"turnout/raftstore/state/limits"
	"turnout/raftstore/state/targets"
	"turnout/sales/salesapi"
	"turnout/sales/state/costs"
	"turnout/sales/state/mappings"
	"turnout/sales/state/partners"
)

// Clicks reads this node's click log as newline-delimited JSON.
type Clicks interface {
	// Last returns the offset of the newest readable record, or 0 if there is none.
	Last() uint64

	// Read writes up to limit records that follow the given offset, without waiting for new ones.
	// Each call to w.Write contains only complete lines.
	Read(ctx context.Context, after uint64, limit int, w io.Writer) error

	// Tail is like Read without a limit, but keeps writing new records until ctx is done.
	Tail(ctx context.Context, after uint64, w io.Writer) error

	// Only returns a view of the log that is restricted to certain records. It calls newFilter for
	// each batch of records, so that a filter can cache what it looks up. The filter reports whether
	// the record with the given payload is included.
	Only(newFilter func() func(payload []byte) bool) Clicks
}

// ErrUnknownSink is returned by the methods of [Sinks] if no sink has the given name.
var ErrUnknownSink = errors.New("unknown sink")

// ErrSinkState indicates that a sink's state does not allow an operation. The methods of [Sinks]
// wrap it, and the error text is shown to the operator. It occurs when rewinding to records that
// are no longer in the log, when forgetting a sink that is still configured, and for any other
// operation on a sink that is no longer configured.
var ErrSinkState = errors.New("sink cannot do this now")

// Sinks inspects and controls the destinations that this node ships its clicks to.
type Sinks interface {
	Sinks() []clicklog.SinkStatus
	Pause(ctx context.Context, name string) error
	Resume(ctx context.Context, name string) error
	Rewind(ctx context.Context, name string, to Position) error

	// Redrive resends a sink's dead letters until none are left or ctx is done. It returns an error
	// only if it could not start.
	Redrive(ctx context.Context, name string) (clicklog.Redriven, error)

	// Forget removes the state of a sink that is no longer configured, so that a new sink with the
	// same name starts fresh. It returns the sink's final status.
	Forget(ctx context.Context, name string) (clicklog.SinkStatus, error)
}

// A Position is the point in the click log that a sink is rewound to: an offset, or the first
// record at or after a time.
type Position struct {
	Offset uint64 // used if Time is zero
	Time   time.Time
}

// AdminTokens holds this node's admin tokens, which have all scopes and are not replicated.
type AdminTokens interface {
	Contains(token string) bool
	// Refresh picks up tokens that have just been rotated. It may access the disk.
	Refresh()
}

// TokenUse records when each replicated token was last used, by token ID.
type TokenUse interface {
	Set(id string, t time.Time) (added bool)
	Get(id string) (t time.Time, ok bool)
	// Sync fetches the other nodes' records, and returns the nodes that failed to send them.
	Sync(ctx context.Context) (missing []string)
}

// Options configure a [Server]. All fields are required unless their comment states otherwise.
type Options struct {
	NodeID   string
	Store    Store
	Mappings Mappings
	Bans     Bans
	Limits   Limits
	Partners Partners
	BrokenOf func(l *link.Link) []targets.Broken
	// Replace starts an atomic replacement of links. See [raftstore.Store.Replace].
	Replace func(context.Context, raftstore.ReplaceOptions) (importer.Replacement, error)
	Clicks  Clicks
	Sinks   Sinks
	Ledger  func() api.Ledger
	Cluster func() api.Cluster
	Alerts  Alerts
	Metrics http.Handler

	// RecentClicks returns this node's clicks of the last minute.
	RecentClicks func(ctx context.Context) (*stats.Recent, error)

	// Stats returns this node's counts for one link.
	Stats func(ctx context.Context, q stats.Query) (*stats.Result, error)

	// Reports computes this node's part of a report.
	Reports reporting.Engine

	// Datasets locates the click data of other nodes. If nil, each member has only its own.
	Datasets Datasets

	// Archives handles backups that include click data. If nil, only other backups can be restored.
	Archives Archives

	Explainer Explainer
	Postbacks Postbacks

	Stores      Stores
	StoreEvents StoreEvents

	Conversions Conversions
	Postings    reporting.Ledger // the conversions in the form that reports read
	Costs       func(since, until time.Time) ([]costs.Cost, error)
	Earnings    func(since, until time.Time) ([]costs.Cost, error) // the earnings without click IDs
	Statements  Statements
	// Networks lists the networks whose postback macros are known.
	Networks []salesapi.Network
	// BookByHand books a conversion or a correction that a person has entered.
	BookByHand func(context.Context, salesapi.ManualConversion) error

	// ImportConversions records the conversions in a file from an affiliate network, and
	// ImportCosts the costs or earnings in a file of amounts by day. Both count the rows in their last
	// argument. After an error, some rows may already have been recorded.
	ImportConversions func(context.Context, sheet.Source, salesapi.ConversionTableOptions, *salesapi.TableImportResult) error
	ImportCosts       func(context.Context, sheet.Source, salesapi.CostTableOptions, *salesapi.CostImportResult) error
	// ImportFields has a function for each kind of mapping. It returns the name of the field that a
	// key of the mapping's columns refers to, or an error if there is no such field.
	ImportFields map[string]func(key string) (string, error)

	// TryPartner sends a test sale to a partner. Nothing is counted or stored.
	TryPartner func(context.Context, partners.Partner) salesapi.PartnerTestResult

	// Erasures finds and erases a person's clicks.
	Erasures Erasures

	// ReadClickID decodes and verifies a click ID. If text is malformed, ok is false and why
	// describes the error.
	ReadClickID func(text string) (id api.ClickID, why string, ok bool)

	// Forward sends r to the [Server.Peer] handler of another member and returns the response,
	// whatever its status. Canceling ctx also interrupts reading the response body. An error that
	// wraps [raftstore.ErrNoLeader] means that nothing was sent; after any other error, the request
	// may have been served.
	Forward func(ctx context.Context, to raftstore.Member, r *http.Request) (*http.Response, error)

	// Join makes this node a member of another cluster and returns once it has been admitted. The
	// node must be the only member of its own cluster and have no data. If data would be lost, the
	// error wraps [raftstore.ErrNotFresh].
	Join func(ctx context.Context, j api.JoinRequest) (api.JoinResult, error)

	// NewJoinToken generates a join token for this cluster. It returns the text for the joining
	// node and the record to store. The caller sets the record's number of uses and expiry.
	NewJoinToken func() (text string, t raftstore.JoinToken, err error)

	// RotateCA creates a new certificate authority for the cluster and issues new certificates to
	// all members. It works only on the leader.
	RotateCA func(ctx context.Context) error

	// Certificates lists the certificates that the cluster obtains automatically. If nil, the list
	// is empty.
	Certificates func() []api.Certificate
	// RenewCertificate requests a new certificate for host and returns the Raft index of that
	// write. It is called on the leader. If nil, every renewal fails with [raftstore.ErrNotFound].
	RenewCertificate func(ctx context.Context, host string) (index uint64, err error)
	// CheckOrder returns an error if no certificate can be ordered for host. If nil, all hosts are
	// accepted.
	CheckOrder func(host string) error
	// EncryptSecrets encrypts the secrets in the settings in place, so that they can be stored and
	// displayed. If nil, the settings are left unchanged.
	EncryptSecrets func(context.Context, *link.Settings) error

	// EncryptSecret encrypts the secret of a partner or store. If nil, the secret is left unchanged.
	EncryptSecret func(ctx context.Context, secret string) (string, error)
	// DecryptSecret reverses EncryptSecret. If nil, the secret is left unchanged.
	DecryptSecret func(encrypted string) (string, error)

	// Ready returns an error if this node should not receive visitors. If maxStale is not 0, the
	// node must also have had contact with a leader within that time.
	Ready func(maxStale time.Duration) error

	// SpareMemory returns the number of bytes that are still available for links on this node. If
	// nil, there is no limit.
	SpareMemory func() int64

	// MissingFields returns the visitor properties, such as "country", that rules can use but this
	// node cannot determine. Each value describes how to enable the property. If nil, no
	// property is missing.
	MissingFields func() map[string]string
	GeoIP         GeoIP

	AdminTokens AdminTokens
	TokenUse    TokenUse
	Sessions    *session.Service
	SSO         *sso.Service

	SpoolDir string // directory for temporary files
	Demo     bool   // whether every page says that its data is fictional

	Logger *slog.Logger
	Now    func() time.Time // if nil, time.Now is used
}

func (o Options) withDefaults() Options {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Datasets == nil {
		o.Datasets = memberDatasets{o.Store}
	}
	if o.Certificates == nil {
		o.Certificates = func() []api.Certificate { return []api.Certificate{} }
	}
	if o.RenewCertificate == nil {
		o.RenewCertificate = func(context.Context, string) (uint64, error) { return 0, raftstore.ErrNotFound }
	}
	if o.CheckOrder == nil {
		o.CheckOrder = func(string) error { return nil }
	}
	if o.EncryptSecrets == nil {
		o.EncryptSecrets = func(context.Context, *link.Settings) error { return nil }
	}
	if o.EncryptSecret == nil {
		o.EncryptSecret = func(_ context.Context, secret string) (string, error) { return secret, nil }
	}
	if o.DecryptSecret == nil {
		o.DecryptSecret = func(encrypted string) (string, error) { return encrypted, nil }
	}
	if o.MissingFields == nil {
		o.MissingFields = func() map[string]string { return nil }
	}
	if o.SpareMemory == nil {
		o.SpareMemory = func() int64 { return math.MaxInt64 }
	}
	return o
}

// Store is the subset of [raftstore.Store] that the server uses; the methods are documented there.
// It is an interface so that tests can inject failures and concurrent writes.
type Store interface {
	bulk.Store
	importer.Store
	linklist.Store
	reporting.Store

	Put(ctx context.Context, l *link.Link, p raftstore.Precondition) (raftstore.PutResult, error)
	Create(ctx context.Context, l *link.Link, idempotencyKey string, requestHash [32]byte) (raftstore.PutResult, error)
	Rename(ctx context.Context, old *link.Link, slug string, keepOld bool) (raftstore.PutResult, error)
	Changes(q raftstore.ChangeQuery) (raftstore.ChangePage, error)
	Undo(ctx context.Context, change uint64, o raftstore.UndoOptions) (raftstore.UndoResult, error)
	RestoreLink(ctx context.Context, k link.Key) (raftstore.PutResult, error)
	GetAt(k link.Key, at time.Time) (*link.Link, error)
	ExportAt(ctx context.Context, q raftstore.ExportQuery, at time.Time, fn func(*link.Link) error) (uint64, error)

	Domains() []raftstore.DomainEntry
	DeleteDomain(ctx context.Context, host string, p raftstore.Precondition) (uint64, error)

	LevelInUse() uint64
	Tokens() []raftstore.Token
	TokenByID(id string) (raftstore.Token, bool)
	CreateToken(ctx context.Context, t raftstore.Token) (uint64, error)
	DeleteToken(ctx context.Context, id string) (uint64, error)
	ClickKeys() []raftstore.ClickKey
	RotateClickKey(ctx context.Context) (id uint8, index uint64, err error)

	Backup(ctx context.Context, w io.Writer) (index uint64, err error)
	RecordDownload(ctx context.Context, by history.Author, name string) error
	Restore(ctx context.Context, r io.ReadSeeker) (raftstore.RestoreResult, error)

	WaitApplied(ctx context.Context, index uint64) error
	WaitForTable(ctx context.Context) error
	Linearize(ctx context.Context) error

	Fenced() error
	Leader() (raftstore.Member, bool)
	Members() []raftstore.Member
	Member(id string) (raftstore.Member, bool)
	CreateJoinToken(ctx context.Context, t raftstore.JoinToken) (uint64, error)
	Remove(ctx context.Context, id string) (uint64, error)
	Promote(ctx context.Context, id string) (uint64, error)
	Demote(ctx context.Context, id string) (uint64, error)
	Transfer(ctx context.Context, to string) error
}

// Mappings is the subset of [mappings.Mappings] that the server uses.
type Mappings interface {
	Mapping(name string) (mappings.Mapping, error)
	ListMappings() []mappings.Mapping
	CheckMapping(m mappings.Mapping) error
	PutMapping(ctx context.Context, m mappings.Mapping) (created bool, index uint64, err error)
	DeleteMapping(ctx context.Context, name string) (index uint64, err error)
}

// Bans is the subset of [bans.Bans] that the server uses.
type Bans interface {
	Bans(q bans.Query) (bans.Page, error)
	PutBan(ctx context.Context, b bans.Ban) (now bans.Ban, created bool, index uint64, err error)
	LiftBan(ctx context.Context, p netip.Prefix, grace time.Duration) (index uint64, err error)
}

// Limits is the subset of [limits.Limits] that the server uses.
type Limits interface {
	LimitState(number uint64) (limits.LimitState, bool, error)
	AwaitLeases(ctx context.Context)
}

// Partners is the subset of [partners.Partners] that the server uses.
type Partners interface {
	Partners() map[string]partners.Entry
	Claim(name string) link.Claim
	PutPartner(ctx context.Context, name string, v partners.Partner, p raftstore.Precondition) (created bool, index uint64, err error)
	DeletePartner(ctx context.Context, name string, p raftstore.Precondition) (uint64, error)
	PostbackCounts() (map[string]partners.Counts, error)
	RefusedPostbacks(partner string) ([]partners.Refusal, error)
	ResendPostbacks(ctx context.Context, partner string) (uint64, error)
}
