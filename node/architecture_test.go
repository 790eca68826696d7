package node

// The tests in this file check the structure of the whole module.

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// modulePrefix starts the import path of every package in the module except the main package.
const modulePrefix = "turnout/"

// allowedImports lists, for every package in the module, the packages of the module that its
// non-test files may import. Paths are relative to the module root.
var allowedImports = map[string][]string{
	// The main package.
	"turnout": {"internal/background", "node/command"},

	// The node and its commands.
	"node": {
		"admin", "admin/api", "admin/importer", "clicklog", "clicklog/click", "clicklog/reports",
		"clicklog/ship", "clicklog/sink", "clicklog/stats", "internal/background",
		"internal/durable", "internal/retry", "internal/units", "node/backups", "node/bansync",
		"node/certificates", "node/clickids", "node/config", "node/copies", "node/datadir", "node/erasure", "node/gctuner",
		"node/health", "node/logqueue", "node/sales/attribution", "node/sales/conversionfiles",
		"node/sales/costfiles", "node/sales/delivery", "node/sales/intake", "node/sales/outbox",
		"node/sales/ledger", "node/sales/storefront",
		"node/sales/postbacklog", "node/startup", "node/targetcheck", "node/usage", "raftstore",
		"raftstore/link", "raftstore/peer", "raftstore/state/datasets",
		"raftstore/state/partners", "raftstore/table",
		"redirect", "redirect/explain", "redirect/fraud", "redirect/h3", "redirect/visitor",
		"redirect/visitor/geo",
		"node/alerts", "node/alerts/traffic", "node/alerts/webhook", "node/outbound", "raftstore/state/conversions",
		"admin/sso", "node/partnerpage", "node/admintoken", "node/geoip", "node/gossip",
	},
	"node/admintoken": {"internal/charset", "internal/filewatch"},
	"node/geoip":      {"admin/api", "internal/durable", "internal/excerpt", "internal/retry", "raftstore", "raftstore/link", "redirect/visitor/geo"},
	"node/gossip":     {"internal/durable", "internal/retry"},
	"node/alerts": {
		"admin/api", "internal/durable", "internal/excerpt", "internal/retry", "internal/spelling",
		"node/alerts/webhook", "node/health", "raftstore/link",
	},
	"node/alerts/traffic": {
		"admin/api", "internal/excerpt", "internal/retry", "raftstore", "raftstore/link", "raftstore/state/conversions",
	},
	"node/alerts/webhook": {"admin/api", "internal/excerpt"},
	"node/backups": {
		"clicklog/sink/address", "clicklog/sink/s3", "internal/durable", "internal/retry",
	},
	"node/bansync": {"internal/retry", "raftstore/state/bans", "redirect/fraud"},
	"node/certificates": {
		"admin/api", "internal/durable", "internal/retry", "raftstore", "raftstore/link",
		"redirect",
	},
	"node/clickids": {
		"admin/api", "clicklog", "clicklog/click", "internal/durable", "internal/retry",
		"raftstore", "raftstore/link", "raftstore/secret",
	},
	"node/command": {
		"internal/retry",
		"admin/api", "admin/linkfile", "admin/linkfile/entry", "admin/linkfile/nginx",
		"admin/linkfile/sheet", "clicklog", "clicklog/click", "clicklog/ship", "clicklog/stats",
		"docs/formats", "internal/charset", "internal/durable", "node", "node/backups", "node/clickids",
		"node/command/client", "node/command/rescore", "node/config", "node/datadir",
		"node/logqueue", "node/usage", "raftstore", "raftstore/link", "raftstore/peer",
		"raftstore/policy", "redirect/explain", "redirect/postback",
	},
	"node/command/client": {
		"admin/api", "node/config", "node/datadir", "node/usage", "raftstore/link",
	},
	"node/command/rescore": {
		"clicklog", "clicklog/click", "raftstore/policy", "redirect/fraud", "redirect/visitor",
	},
	"node/config": {
		"clicklog/ship", "clicklog/sink", "internal/charset", "internal/spelling",
		"internal/units", "node/backups", "node/usage", "raftstore", "redirect",
		"redirect/visitor/geo", "node/admintoken",
	},
	"node/copies": {
		"admin/api", "admin/reporting", "clicklog", "clicklog/reports", "clicklog/reports/columns",
		"clicklog/ship", "clicklog/stats", "internal/background", "internal/durable", "internal/retry",
		"node/datadir", "node/health", "node/sales/attribution", "raftstore", "raftstore/link",
		"raftstore/peer", "raftstore/state/datasets", "raftstore/state/erasures",
	},
	"node/datadir": {"internal/durable", "node/usage"},
	"node/erasure": {
		"admin/api", "clicklog", "clicklog/click", "clicklog/reports", "clicklog/reports/columns", "clicklog/ship",
		"clicklog/stats", "internal/retry", "internal/urlencoded", "node/sales/attribution",
		"node/sales/postbacklog", "raftstore", "raftstore/state/conversions",
		"raftstore/state/costs", "raftstore/state/erasures",
	},
	"node/gctuner":  {"internal/retry"},
	"node/health":   {"admin/api", "raftstore", "raftstore/peer"},
	"node/logqueue": {},
	"node/outbound": {},
	"node/sales":    {},
	"node/sales/attribution": {
		"clicklog", "clicklog/click", "internal/boltcheck", "raftstore",
	},
	"node/sales/conversionfiles": {
		"admin/api", "admin/linkfile/entry", "admin/linkfile/sheet", "clicklog/click", "internal/money", "node/sales/intake",
		"node/sales/moneytable", "raftstore/link", "raftstore/state/conversions", "redirect", "redirect/postback", "internal/advice",
	},
	"node/sales/moneytable": {"admin/api", "admin/linkfile/entry", "admin/linkfile/sheet", "internal/money", "internal/advice"},
	"node/sales/costfiles": {
		"internal/ascii", "internal/calendar", "raftstore/state/record",
		"admin/api", "admin/linkfile/entry", "admin/linkfile/sheet", "clicklog/click",
		"clicklog/reports/columns", "internal/money", "node/sales/attribution", "raftstore",
		"raftstore/link", "raftstore/state/costs", "node/sales/moneytable", "internal/advice",
	},
	"node/sales/delivery": {
		"admin/api",
		"raftstore/state/stores",
		"internal/commission",
		"clicklog/click", "internal/retry", "node/outbound", "node/sales/attribution",
		"node/sales/outbox", "raftstore/link", "raftstore/state/conversions",
		"raftstore/state/partners",
	},
	"node/sales/intake": {
		"admin/api", "clicklog", "clicklog/click", "raftstore", "raftstore/link",
		"raftstore/secret", "raftstore/state/conversions", "redirect", "redirect/fraud",
		"redirect/postback",
	},
	"node/sales/ledger": {
		"clicklog/click", "clicklog/reports", "clicklog/reports/columns", "internal/background",
		"internal/durable", "internal/money", "internal/retry", "node/sales/attribution", "raftstore",
		"raftstore/link", "raftstore/state/conversions", "raftstore/state/partners",
		"raftstore/state/record",
	},
	"node/sales/storeformat": {
		"clicklog/click", "internal/ascii", "internal/money", "raftstore/state/conversions", "raftstore/state/stores",
	},
	"node/sales/storefront": {
		"admin/api", "internal/boltcheck", "internal/durable", "internal/retry", "node/sales/storeformat", "raftstore/boltfile",
		"raftstore/state/conversions", "raftstore/state/partners", "raftstore/state/stores", "redirect",
	},
	"node/sales/outbox": {
		"clicklog", "clicklog/click", "node/sales/attribution", "raftstore/state/conversions",
		"raftstore/state/partners", "raftstore/state/stores",
	},
	"node/sales/postbacklog": {"admin/api", "internal/durable", "internal/redact", "redirect", "redirect/postback"},
	"node/startup":           {},
	"node/targetcheck": {
		"internal/background", "node/outbound", "raftstore", "raftstore/link",
		"raftstore/state/targets",
	},
	"node/usage": {},

	"node/partnerpage": {"admin/api", "redirect"},

	// The admin API.
	"admin": {
		"admin/bulk", "admin/linklist", "internal/background",
		"raftstore/state/stores",
		"raftstore/state/statements",
		"internal/calendar", "admin/sso", "admin/partnerfile", "internal/commission",
		"admin/api", "admin/importer", "admin/linkfile", "admin/linkfile/entry",
		"admin/linkfile/nginx", "admin/linkfile/sheet", "admin/reporting", "clicklog",
		"clicklog/reports", "clicklog/reports/columns", "clicklog/stats", "internal/charset",
		"internal/durable", "internal/money", "internal/spelling", "internal/strictjson",
		"internal/units", "raftstore", "raftstore/link", "raftstore/policy",
		"raftstore/state/bans", "raftstore/state/conversions", "raftstore/state/costs",
		"raftstore/state/history", "raftstore/state/limits", "raftstore/state/partners",
		"raftstore/state/mappings", "raftstore/state/record", "raftstore/state/targets", "redirect/explain", "internal/advice",
	},
	"admin/api": {
		"raftstore/state/statements",
		"clicklog", "clicklog/stats", "internal/excerpt", "internal/money", "internal/units",
		"raftstore", "raftstore/link", "raftstore/state/conversions", "raftstore/state/costs",
		"raftstore/state/partners", "internal/commission", "internal/advice",
	},
	"admin/bulk":     {"admin/api", "raftstore", "raftstore/link"},
	"admin/linklist": {"admin/api", "raftstore", "raftstore/link", "raftstore/state/record"},
	"admin/importer": {
		"admin/api", "admin/linkfile", "admin/linkfile/entry", "admin/linkfile/nginx",
		"internal/background", "raftstore", "raftstore/link", "raftstore/state/history", "internal/advice",
	},
	"admin/linkfile": {
		"admin/linkfile/apache", "admin/linkfile/entry", "admin/linkfile/nginx",
		"admin/linkfile/services", "admin/linkfile/sheet", "raftstore/link", "internal/advice",
	},
	"admin/linkfile/apache": {
		"admin/linkfile/entry", "admin/linkfile/pcre", "raftstore/link", "internal/advice",
	},
	"admin/linkfile/entry": {
		"admin/linkfile/pcre", "internal/charset", "internal/excerpt", "raftstore/link", "internal/advice",
	},
	"admin/linkfile/nginx": {
		"admin/linkfile/entry", "admin/linkfile/pcre", "raftstore/link", "internal/advice",
	},
	"admin/linkfile/pcre": {"raftstore/link"},
	"admin/linkfile/services": {
		"admin/linkfile/apache", "admin/linkfile/entry", "admin/linkfile/pcre",
		"admin/linkfile/sheet", "raftstore/link", "internal/advice",
	},
	"admin/linkfile/sheet":           {"admin/linkfile/entry", "internal/ascii", "internal/money", "raftstore/link", "internal/advice"},
	"admin/linkfile/sheet/sheettest": {"admin/linkfile/entry", "admin/linkfile/sheet"},
	"admin/sso":                      {"internal/excerpt", "raftstore/link"},
	"admin/sso/ssotest":              {},
	"admin/partnerfile": {
		"admin/api", "admin/linkfile/entry", "admin/linkfile/sheet", "internal/commission", "internal/money", "raftstore", "raftstore/link",
		"raftstore/state/history", "raftstore/state/partners", "internal/advice",
	},
	"admin/reporting": {
		"admin/linkfile/sheet", "raftstore/state/statements",
		"clicklog/click", "clicklog/stats", "internal/calendar",
		"admin/api", "clicklog/reports", "clicklog/reports/columns", "internal/money", "raftstore",
		"raftstore/link", "raftstore/state/conversions", "raftstore/state/costs", "raftstore/state/partners",
	},

	// The redirect path.
	"redirect": {
		"internal/redact",
		"clicklog/click", "internal/filewatch", "internal/money", "internal/retry",
		"internal/units", "internal/urlencoded", "raftstore/link", "raftstore/link/condition",
		"raftstore/policy", "raftstore/secret", "raftstore/table", "redirect/explain",
		"redirect/fraud", "redirect/overload", "redirect/postback", "redirect/shopscript", "redirect/visitor",
		"redirect/visitor/geo",
	},
	"redirect/explain": {},
	"redirect/fraud": {
		"clicklog/click", "internal/prefetch", "internal/urlencoded", "raftstore/link",
		"raftstore/policy", "redirect/visitor",
	},
	"redirect/h3":       {"internal/retry", "redirect", "redirect/overload"},
	"redirect/overload": {},
	"redirect/postback": {
		"clicklog/click", "internal/excerpt", "internal/money", "internal/redact", "internal/urlencoded",
	},
	"redirect/shopscript":          {},
	"redirect/visitor":             {"internal/ascii", "raftstore/link/language"},
	"redirect/visitor/geo":         {"internal/filewatch"},
	"redirect/visitor/geo/geotest": {},

	// The click log.
	"clicklog": {
		"clicklog/click", "internal/background", "internal/durable", "internal/retry",
	},
	"clicklog/click":   {"internal/urlencoded"},
	"clicklog/logtest": {"clicklog", "clicklog/click"},
	"clicklog/reports": {
		"clicklog", "clicklog/click", "clicklog/reports/columns", "clicklog/stats",
		"internal/money",
	},
	"clicklog/reports/columns": {"clicklog/click", "internal/durable"},
	"clicklog/ship": {
		"clicklog", "clicklog/click", "clicklog/sink/sinkerr", "internal/durable",
		"internal/retry",
	},
	"clicklog/sink": {
		"clicklog", "clicklog/sink/address", "clicklog/sink/amqp", "clicklog/sink/file",
		"clicklog/sink/http", "clicklog/sink/kafka", "clicklog/sink/nats", "clicklog/sink/s3",
	},
	"clicklog/sink/address": {"clicklog/sink/sinkerr", "internal/ascii", "internal/units"},
	"clicklog/sink/amqp":    {"clicklog", "clicklog/sink/address", "clicklog/sink/message"},
	"clicklog/sink/file": {
		"clicklog", "clicklog/click", "clicklog/sink/sinkerr", "internal/durable",
		"internal/units",
	},
	"clicklog/sink/http": {
		"clicklog", "clicklog/click", "clicklog/sink/address", "clicklog/sink/sinkerr",
		"internal/background", "internal/excerpt",
	},
	"clicklog/sink/kafka": {
		"clicklog", "clicklog/sink/address", "clicklog/sink/message", "clicklog/sink/sinkerr",
		"internal/retry",
	},
	"clicklog/sink/message": {"clicklog", "clicklog/click", "clicklog/sink/sinkerr"},
	"clicklog/sink/nats": {
		"clicklog", "clicklog/sink/address", "clicklog/sink/message", "clicklog/sink/sinkerr",
	},
	"clicklog/sink/s3": {
		"clicklog", "clicklog/click", "clicklog/sink/address", "clicklog/sink/sinkerr",
	},
	"clicklog/sink/sinkerr": {"clicklog"},
	"clicklog/sink/sinktest": {
		"clicklog", "clicklog/click", "clicklog/sink", "clicklog/sink/sinkerr",
	},
	"clicklog/stats": {
		"clicklog", "clicklog/click", "internal/boltcheck", "internal/money", "internal/retry",
	},

	// The replicated store.
	"raftstore": {
		"raftstore/state/stores",
		"internal/commission", "raftstore/state/statements",
		"internal/background", "internal/boltcheck", "internal/durable", "internal/money",
		"internal/retry", "raftstore/boltfile", "raftstore/fence", "raftstore/link",
		"raftstore/raftlog", "raftstore/secret", "raftstore/state/bans",
		"raftstore/state/conversions", "raftstore/state/costs", "raftstore/state/datasets", "raftstore/state/erasures", "raftstore/state/history",
		"raftstore/state/limits", "raftstore/state/partners", "raftstore/state/record",
		"raftstore/state/replicated", "raftstore/state/targets", "raftstore/table",
		"raftstore/state/mappings", "raftstore/transport",
	},
	"raftstore/boltfile": {"internal/durable"},
	"raftstore/fence":    {"internal/boltcheck", "internal/retry"},
	"raftstore/link": {
		"internal/ascii", "internal/excerpt", "internal/money", "internal/spelling",
		"internal/strictjson", "internal/units", "internal/urlencoded", "raftstore/link/condition",
		"raftstore/policy",
	},
	"raftstore/link/condition": {
		"internal/ascii", "internal/excerpt", "internal/strictjson", "internal/urlencoded",
		"raftstore/link/language",
	},
	"raftstore/link/language": {"internal/ascii"},
	"raftstore/peer":          {"internal/durable", "internal/retry", "raftstore"},
	"raftstore/policy":        {"internal/spelling", "internal/strictjson", "internal/units"},
	"raftstore/raftlog": {
		"internal/boltcheck", "raftstore/boltfile", "raftstore/fence", "raftstore/state/record",
	},
	"raftstore/secret": {},
	"raftstore/state/bans": {
		"raftstore/link", "raftstore/state/record", "raftstore/state/replicated",
	},
	"raftstore/state/conversions": {
		"raftstore/state/history", "internal/commission", "raftstore/state/statements",
		"internal/money", "raftstore/link", "raftstore/state/record", "raftstore/state/replicated",
	},
	"raftstore/state/datasets": {"raftstore/state/record", "raftstore/state/replicated"},
	"raftstore/state/costs": {
		"internal/ascii", "internal/money", "raftstore/state/history", "raftstore/state/record", "raftstore/state/replicated",
	},
	"raftstore/state/erasures": {"raftstore/state/record", "raftstore/state/replicated"},
	"raftstore/state/mappings": {"raftstore/link", "raftstore/state/record", "raftstore/state/replicated"},
	"raftstore/state/history":  {"raftstore/link", "raftstore/state/record"},
	"raftstore/state/limits": {
		"raftstore/link", "raftstore/state/limits/leases", "raftstore/state/record",
		"raftstore/state/replicated",
	},
	"raftstore/state/limits/leases": {"internal/retry"},
	"raftstore/state/partners": {
		"internal/commission", "internal/money", "raftstore/link", "raftstore/state/conversions",
		"raftstore/state/record", "raftstore/state/replicated",
	},
	"raftstore/state/record":                    {"raftstore/link"},
	"raftstore/state/replicated":                {"internal/commission", "raftstore/link", "raftstore/state/history", "raftstore/state/record"},
	"raftstore/state/replicated/replicatedtest": {"internal/commission", "raftstore/link", "raftstore/state/replicated"},
	"raftstore/state/statements":                {"internal/commission", "internal/money", "raftstore/state/record", "raftstore/state/replicated"},
	"raftstore/state/stores": {
		"internal/money", "raftstore/link", "raftstore/state/conversions", "raftstore/state/record", "raftstore/state/replicated",
	},
	"raftstore/state/targets": {
		"raftstore/link", "raftstore/state/record", "raftstore/state/replicated",
	},
	"raftstore/table": {
		"internal/prefetch", "raftstore/link", "raftstore/link/condition",
	},
	"raftstore/transport": {"raftstore/raftlog"},

	// Utility packages.
	"internal/advice":     {"internal/strictjson"},
	"internal/ascii":      {},
	"internal/background": {},
	"internal/boltcheck":  {},
	"internal/charset":    {},
	"internal/commission": {"internal/money"},
	"internal/durable":    {},
	"internal/excerpt":    {},
	"internal/filewatch":  {},
	"internal/money":      {"internal/ascii", "internal/excerpt"},
	"internal/prefetch":   {},
	"internal/retry":      {},
	"internal/spelling":   {},
	"internal/strictjson": {"internal/excerpt", "internal/spelling"},
	"internal/units":      {},
	"internal/urlencoded": {},
	"internal/calendar":   {},
	"internal/redact":     {"internal/urlencoded"},

	// Development tools.
	"scripts/accidents": {"scripts/clock", "scripts/freeport", "scripts/testnode"},
	"scripts/benchmark": {
		"redirect/visitor", "scripts/clock", "scripts/mockstore", "scripts/mockstore/mockstripe", "scripts/testnode", "scripts/torture/world",
	},
	"scripts/mockstore":            {},
	"scripts/mockstore/mockstripe": {"scripts/mockstore"},

	"scripts/clock":     {},
	"scripts/collector": {},
	"scripts/demo":      {"scripts/demo/shop", "admin/api", "clicklog", "clicklog/click", "raftstore", "scripts/clock", "scripts/mockstore", "scripts/testnode"},
	"scripts/demo/shop": {},
	"scripts/deploy":    {},
	"scripts/e2e":       {},
	"scripts/freeport":  {},
	"scripts/load":      {},
	"scripts/robots":    {},
	"scripts/package":   {"node/command"},
	"scripts/regions": {
		"scripts/torture/client", "scripts/torture/cluster", "scripts/torture/plant",
		"scripts/torture/watch", "scripts/torture/world",
	},
	"scripts/surge":              {},
	"scripts/testnode":           {},
	"scripts/testnode/inprocess": {"admin/api", "scripts/freeport"},
	"scripts/testsize":           {},
	"scripts/torture": {
		"scripts/torture/audit", "scripts/torture/client", "scripts/torture/cluster",
		"scripts/torture/history", "scripts/torture/plant", "scripts/torture/watch",
		"scripts/torture/world",
	},
	"scripts/torture/audit":  {},
	"scripts/torture/client": {"scripts/torture/history"},
	"scripts/torture/cluster": {
		"scripts/testnode", "scripts/torture/client", "scripts/torture/watch",
		"scripts/torture/world",
	},
	"scripts/torture/history": {},
	"scripts/torture/plant":   {},
	"scripts/torture/watch":   {"scripts/torture/world"},
	"scripts/torture/world":   {},

	// Embedded documentation.
	"docs/formats": {},
}

// A goPackage describes a package, as reported by "go list".
type goPackage struct {
	ImportPath string
	Doc        string
	Imports    []string // direct imports, excluding those of tests
	Deps       []string // direct and indirect imports
}

// moduleImports returns the direct imports of p that are in the module, relative to its root.
func (p goPackage) moduleImports() []string {
	var paths []string
	for _, path := range p.Imports {
		if rel, ok := strings.CutPrefix(path, modulePrefix); ok {
			paths = append(paths, rel)
		}
	}
	return paths
}

// listPackages returns all packages of the module, keyed by their path relative to its root. The
// key of the main package is "turnout".
func listPackages(t *testing.T) map[string]goPackage {
	t.Helper()
	out, err := exec.Command("go", "list", "-json=ImportPath,Doc,Imports,Deps", modulePrefix+"...").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	packages := map[string]goPackage{}
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var p goPackage
		if err := d.Decode(&p); err != nil {
			t.Fatal(err)
		}
		packages[strings.TrimPrefix(p.ImportPath, modulePrefix)] = p
	}
	return packages
}

// TestAllowedImports checks every package against allowedImports, so that each new dependency
// within the module is a deliberate decision. CONTRIBUTING.md describes the layers.
func TestAllowedImports(t *testing.T) {
	packages := listPackages(t)
	for name, p := range packages {
		allowed, ok := allowedImports[name]
		if !ok {
			t.Errorf("%s is missing from allowedImports: add it, and describe its purpose in CONTRIBUTING.md", name)
			continue
		}
		for _, path := range p.moduleImports() {
			if !slices.Contains(allowed, path) {
				t.Errorf("%s imports %s, which allowedImports doesn't permit", name, path)
			}
		}
	}
	for name := range allowedImports {
		if _, ok := packages[name]; !ok {
			t.Errorf("allowedImports lists %s, which doesn't exist", name)
		}
	}
}

// TestLayers checks the rules that allowedImports itself must follow.
func TestLayers(t *testing.T) {
	for name, p := range listPackages(t) {
		for _, path := range p.moduleImports() {
			switch {
			case strings.HasPrefix(name, "internal/") && !strings.HasPrefix(path, "internal/"):
				t.Errorf("%s imports %s: packages in internal may only import each other", name, path)
			case strings.HasPrefix(name, "node/") && path == "admin":
				t.Errorf("%s imports admin: only package node may import the server; shared types belong in admin/api", name)
			case name == "node" && strings.HasPrefix(path, "node/command"):
				t.Errorf("node imports %s: commands run a node, not the reverse", path)
			}
		}
	}
}

// TestForbiddenDependencies checks that packages don't depend on code that would slow them down or
// that belongs to another layer.
func TestForbiddenDependencies(t *testing.T) {
	tests := []struct {
		pkg, dep   string
		directOnly bool // an indirect dependency is allowed, because a library needs it
		reason     string
	}{
		{"redirect", "github.com/hashicorp/raft", false, "redirects must not depend on consensus"},
		{"redirect", "go.etcd.io/bbolt", false, "redirects must not access the disk"},
		{"redirect", "turnout/clicklog", false, "redirects log clicks through the Appender interface"},
		{"redirect", "net/http", true, "visitors are served by fasthttp"},
		{"clicklog", "net/http", true, "shipping belongs in clicklog/ship and clicklog/sink"},
		{"clicklog", "go.etcd.io/bbolt", false, "the click log has its own file format"},
		{"raftstore", "github.com/valyala/fasthttp", false, "the store doesn't serve requests"},
		{"raftstore", "turnout/clicklog/click", false, "clicks are never replicated through Raft"},
		{"raftstore", "crypto/tls", true, "TLS between members belongs in raftstore/peer"},
		{"raftstore/peer", "go.etcd.io/bbolt", true, "peers access data through the store"},
		{"node/command", "github.com/stripe/stripe-go/v85", false, "Stripe's library is large, and only for tests"},
		{"admin", "turnout/clicklog/ship", false, "the admin API controls sinks through an interface"},
		{"admin", "github.com/valyala/fasthttp", false, "the admin API is served by net/http"},
	}
	packages := listPackages(t)
	for _, test := range tests {
		p, ok := packages[test.pkg]
		if !ok {
			t.Errorf("package %s doesn't exist", test.pkg)
		}
		deps := p.Deps
		if test.directOnly {
			deps = p.Imports
		}
		if slices.Contains(deps, test.dep) {
			t.Errorf("%s depends on %s: %s", test.pkg, test.dep, test.reason)
		}
	}
}

// TestRootHasOnlyMain checks that main.go is the only Go file in the repository root, so that the
// program's entry point and top-level packages are easy to find.
func TestRootHasOnlyMain(t *testing.T) {
	files, err := filepath.Glob("../*.go")
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{"../main.go"}; !slices.Equal(files, want) {
		t.Errorf("Go files in the root = %v, want %v", files, want)
	}
}

// TestDirectorySize checks that no directory has too many Go files to browse. It doesn't count
// tests, but it does count files that build constraints exclude.
func TestDirectorySize(t *testing.T) {
	const root, maxFiles = "..", 60
	counts := map[string]int{}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != root && strings.HasPrefix(d.Name(), "."):
			return fs.SkipDir
		case strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go"):
			counts[filepath.Dir(path)]++
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for dir, n := range counts {
		if n > maxFiles {
			t.Errorf("%s has %d non-test Go files, want at most %d: merge files or split the package", dir, n, maxFiles)
		}
	}
}

// TestPackageDocs checks that every package has a package comment.
func TestPackageDocs(t *testing.T) {
	for name, p := range listPackages(t) {
		if p.Doc == "" {
			t.Errorf("%s has no package comment", name)
		}
	}
}
