package admin_test

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"turnout/admin"
	"turnout/admin/access"
	"turnout/admin/clicks"
	"turnout/admin/clicks/reporting"
	"turnout/admin/cluster"
	"turnout/admin/console"
	"turnout/admin/history"
	"turnout/admin/links"
	"turnout/admin/links/importer"
	partnersapi "turnout/admin/partners"
	"turnout/admin/route"
	"turnout/admin/sales"
	"turnout/admin/session"
	"turnout/admin/settings"
	"turnout/admin/sso"
	"turnout/api"
	"turnout/clicklog/stats"
	"turnout/internal/sheet"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/raftstore/state/targets"
	"turnout/sales/salesapi"
	"turnout/sales/state/costs"
	"turnout/sales/state/partners"
)

// A wholeStore has the methods of the store that any area uses.
type wholeStore interface {
	route.Store
	access.Store
	links.Store
	history.Store
	clicks.Store
	sales.Store
	partnersapi.Store
	settings.Store
	cluster.Store
}

// options has each dependency of a test server once, so that a test can replace it for all areas. A nil function
// stands for a node that has nothing to report.
type options struct {
	NodeID   string
	SpoolDir string
	Logger   *slog.Logger
	Now      func() time.Time

	Store    wholeStore
	Mappings sales.Mappings
	Bans     clicks.Bans
	Limits   interface {
		links.Limits
		route.Leases
	}
	Partners    partnersapi.Partners
	Clicks      clicks.Log
	Sinks       clicks.Sinks
	Alerts      cluster.Alerts
	Metrics     http.Handler
	Reports     reporting.Engine
	Datasets    clicks.Datasets
	Explainer   links.Explainer
	Postbacks   sales.Postbacks
	Stores      sales.Stores
	StoreEvents sales.StoreEvents
	Conversions sales.Conversions
	Postings    reporting.Ledger
	Statements  partnersapi.Statements
	Erasures    clicks.Erasures
	GeoIP       settings.GeoIP
	AdminTokens access.AdminTokens
	TokenUse    access.TokenUse
	Sessions    *session.Service
	SSO         *sso.Service

	Costs, Earnings   amounts
	ImportConversions importFunc[salesapi.ConversionTableOptions, salesapi.TableImportResult]
	ImportCosts       importFunc[salesapi.CostTableOptions, salesapi.CostImportResult]

	BrokenOf         func(l *link.Link) []targets.Broken
	Replace          func(ctx context.Context, o raftstore.ReplaceOptions) (importer.Replacement, error)
	SpareMemory      func() int64
	MissingFields    func() map[string]string
	Ledger           func() api.Ledger
	Cluster          func() api.Cluster
	RecentClicks     func(ctx context.Context) (*stats.Recent, error)
	Stats            func(ctx context.Context, q stats.Query) (*stats.Result, error)
	BookByHand       func(ctx context.Context, c salesapi.ManualConversion) error
	TryPartner       func(ctx context.Context, p partners.Partner) salesapi.PartnerTestResult
	ReadClickID      func(text string) (api.ClickID, string, bool)
	Forward          func(ctx context.Context, to raftstore.Member, r *http.Request) (*http.Response, error)
	Join             func(ctx context.Context, j api.JoinRequest) (api.JoinResult, error)
	NewJoinToken     func() (string, raftstore.JoinToken, error)
	RotateCA         func(ctx context.Context) error
	Certificates     func() []api.Certificate
	RenewCertificate func(ctx context.Context, host string) (uint64, error)
	CheckOrder       func(host string) error
	EncryptSecrets   func(ctx context.Context, v *link.Settings) error
	EncryptSecret    func(ctx context.Context, secret string) (string, error)
	Ready            func(maxStale time.Duration) error
}

// A funcNode implements the small interfaces of the areas with the functions in options.
type funcNode struct{ o *options }

func (n funcNode) BrokenOf(l *link.Link) []targets.Broken { return n.o.BrokenOf(l) }

func (n funcNode) Replace(ctx context.Context, o raftstore.ReplaceOptions) (importer.Replacement, error) {
	return n.o.Replace(ctx, o)
}

func (n funcNode) SpareMemory() int64 {
	if n.o.SpareMemory == nil {
		return math.MaxInt64
	}
	return n.o.SpareMemory()
}

func (n funcNode) MissingFields() map[string]string {
	if n.o.MissingFields == nil {
		return nil
	}
	return n.o.MissingFields()
}

func (n funcNode) Ledger() api.Ledger { return n.o.Ledger() }

func (n funcNode) Status() api.Cluster { return n.o.Cluster() }

func (n funcNode) Recent(ctx context.Context) (*stats.Recent, error) { return n.o.RecentClicks(ctx) }

func (n funcNode) Link(ctx context.Context, q stats.Query) (*stats.Result, error) {
	return n.o.Stats(ctx, q)
}

func (n funcNode) BookByHand(ctx context.Context, c salesapi.ManualConversion) error {
	return n.o.BookByHand(ctx, c)
}

func (n funcNode) TryPartner(ctx context.Context, p partners.Partner) salesapi.PartnerTestResult {
	return n.o.TryPartner(ctx, p)
}

func (n funcNode) Read(text string) (api.ClickID, string, bool) { return n.o.ReadClickID(text) }

func (n funcNode) Forward(ctx context.Context, to raftstore.Member, r *http.Request) (*http.Response, error) {
	return n.o.Forward(ctx, to, r)
}

func (n funcNode) Join(ctx context.Context, j api.JoinRequest) (api.JoinResult, error) {
	return n.o.Join(ctx, j)
}

func (n funcNode) NewJoinToken() (string, raftstore.JoinToken, error) { return n.o.NewJoinToken() }

func (n funcNode) RotateCA(ctx context.Context) error { return n.o.RotateCA(ctx) }

func (n funcNode) List() []api.Certificate {
	if n.o.Certificates == nil {
		return []api.Certificate{}
	}
	return n.o.Certificates()
}

func (n funcNode) Renew(ctx context.Context, host string) (uint64, error) {
	return n.o.RenewCertificate(ctx, host)
}

func (n funcNode) CheckOrder(host string) error {
	if n.o.CheckOrder == nil {
		return nil
	}
	return n.o.CheckOrder(host)
}

func (n funcNode) PrepareSettings(ctx context.Context, v *link.Settings) error {
	if n.o.EncryptSecrets == nil {
		return nil
	}
	return n.o.EncryptSecrets(ctx, v)
}

func (n funcNode) EncryptSecret(ctx context.Context, secret string) (string, error) {
	if n.o.EncryptSecret == nil {
		return secret, nil
	}
	return n.o.EncryptSecret(ctx, secret)
}

func (n funcNode) Ready(maxStale time.Duration) error { return n.o.Ready(maxStale) }

func (n funcNode) DecryptSecret(encrypted string) (string, error) { return encrypted, nil }

func (n funcNode) HandOver(context.Context, string) error { return nil }

type amounts func(since, until time.Time) ([]costs.Cost, error)

func (f amounts) Costs(since, until time.Time) ([]costs.Cost, error) { return f(since, until) }

type importFunc[Options, Result any] func(context.Context, sheet.Source, Options, *Result) error

func (f importFunc[Options, Result]) Import(ctx context.Context, file sheet.Source, o Options, n *Result) error {
	return f(ctx, file, o, n)
}

// memberDatasets describes a cluster in which each member has only its own clicks.
type memberDatasets struct{ store wholeStore }

func (d memberDatasets) Locate(time.Time) (list []reporting.Dataset) {
	for _, m := range d.store.Members() {
		list = append(list, reporting.Dataset{Name: m.ID, Node: m.ID, Sources: []string{m.ID}})
	}
	return list
}

func (memberDatasets) Use(name string, _ func(clicks.LocalDataset) error) error {
	return fmt.Errorf("this node has no copy of the clicks of %q", name)
}

func (memberDatasets) Damaged(string) bool { return false }

func (memberDatasets) Unreachable(string) bool { return false }

// areas gives each area its dependencies.
func (o *options) areas() admin.Options {
	n := funcNode{o}
	if o.Datasets == nil {
		o.Datasets = memberDatasets{o.Store}
	}
	return admin.Options{
		Router: route.Options{NodeID: o.NodeID, Store: o.Store, Network: n, Leases: o.Limits, SpoolDir: o.SpoolDir, Logger: o.Logger, Now: o.Now},
		Access: &access.API{
			Store: o.Store, Partners: o.Partners, Stores: o.Stores, AdminTokens: o.AdminTokens, TokenUse: o.TokenUse, Sessions: o.Sessions, SSO: o.SSO,
		},
		Links:   &links.API{Store: o.Store, Node: n, Partners: o.Partners, Limits: o.Limits, Targets: n, Explainer: o.Explainer},
		History: &history.API{Store: o.Store, Log: o.Clicks, Partners: o.Partners},
		Clicks: &clicks.API{
			Store: o.Store, Node: n, Log: o.Clicks, Sinks: o.Sinks, Bans: o.Bans, Erasures: o.Erasures, ClickIDs: n,
			Counts: n, Reports: o.Reports, Datasets: o.Datasets,
			Partners: o.Partners, Conversions: o.Conversions, Postings: o.Postings, Costs: o.Costs, Earnings: o.Earnings,
		},
		Sales: &sales.API{
			Store: o.Store, Partners: o.Partners, Conversions: o.Conversions, Intake: n, Postbacks: o.Postbacks, ClickIDs: n, Log: o.Clicks,
			Stores: o.Stores, StoreEvents: o.StoreEvents, Secrets: n,
			Mappings: o.Mappings, ConversionFiles: o.ImportConversions, CostFiles: o.ImportCosts,
		},
		Partners: &partnersapi.API{Store: o.Store, Node: n, Partners: o.Partners, Statements: o.Statements, Conversions: o.Conversions, Secrets: n, Stores: o.Stores},
		Settings: &settings.API{Store: o.Store, Node: n, Certificates: n, GeoIP: o.GeoIP, SSO: o.SSO},
		Cluster:  &cluster.API{Store: o.Store, Node: n, Alerts: o.Alerts, Metrics: o.Metrics, Datasets: n, Postbacks: n},
		Console:  &console.API{},
	}
}

// routeTable returns a router that has all routes, but can't serve them.
var routeTable = sync.OnceValue(func() *route.Router {
	router, err := admin.New((&options{Logger: slog.Default()}).areas())
	if err != nil {
		panic(err)
	}
	return router
})

// A routeInfo describes a route in the terms of the specification.
type routeInfo struct {
	Method, Pattern string
	Scopes          []api.Scope
	Open, TakesBody bool
	Query           []string
}

func allRoutes() (list []routeInfo) {
	for _, t := range routeTable().Routes() {
		method, path, _ := strings.Cut(t.Pattern, " ")
		list = append(list, routeInfo{method, path, t.Needs.Scopes, t.Needs.IsOpen(), t.Body != route.Body{}, t.Parameters()})
	}
	return list
}

// findRoute returns the path of the pattern that matches r, and the value of its wildcard.
func findRoute(r *http.Request) (pattern, param string, err error) {
	t, param, err := routeTable().Find(r)
	if err != nil {
		return "", "", err
	}
	_, pattern, _ = strings.Cut(t.Pattern, " ")
	return pattern, param, nil
}

func servedByLeader(method, pattern string) bool {
	return slices.ContainsFunc(routeTable().Routes(), func(t route.Route) bool {
		return t.Pattern == method+" "+pattern && t.Runs == route.OnLeader
	})
}

// limitSpools limits spooled bodies to most bytes, and makes the router call free to get the free disk space.
func limitSpools(router *route.Router, most int64, free func() uint64) {
	router.Spools.MaxBody = most
	router.Spools.Space = func(string) (uint64, uint64, error) { return free(), 1 << 40, nil }
}
