package node

// The tests in this file check the structure of the whole module.

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
)

// modulePrefix starts the import path of every package in the module except the main package.
const modulePrefix = "turnout/"

// A goPackage describes a package, as reported by "go list".
type goPackage struct {
	GoFiles    []string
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
	out, err := exec.Command("go", "list", "-json=ImportPath,Doc,Imports,Deps,GoFiles", modulePrefix+"...").Output()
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

// within reports whether the package path is one of dirs or below one of them.
func within(path string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return path == dir || strings.HasPrefix(path, dir+"/") })
}

// layers lists the top-level folders. A package may import those of its own layer and of later ones.
var layers = [][]string{
	{"scripts"},
	{"turnout"},
	{"node"},
	{"admin"},
	{"sales"},
	{"api"},
	{"redirect", "clicklog", "raftstore"},
	{"internal", "docs"},
}

// layerOf returns the index in layers of a package, or -1 if its folder is not listed.
func layerOf(path string) int {
	return slices.IndexFunc(layers, func(dirs []string) bool { return within(path, dirs...) })
}

// servesAdminAPI reports whether p is the router of the admin API, one of its areas, or the package that mounts them.
func (p goPackage) servesAdminAPI() bool {
	const router = modulePrefix + "admin/route"
	return p.ImportPath == router || within(p.ImportPath, modulePrefix+"admin") && slices.Contains(p.Deps, router)
}

// importProblem returns the reason why package name must not import the package imported, or "" if it may.
func importProblem(name string, imported goPackage) string {
	path := strings.TrimPrefix(imported.ImportPath, modulePrefix)
	switch {
	case layerOf(path) < layerOf(name):
		return "imports point down"
	case within(name, "sales/state") && !within(path, "sales/state", "internal", "raftstore/module", "raftstore/collection", "raftstore/link", "raftstore/state/history"):
		return "the state of sales uses the store only as a module"
	case within(name, "redirect", "clicklog") && path == "raftstore":
		return "redirects and clicks work without the store"
	case strings.HasPrefix(name, "node/") && imported.servesAdminAPI():
		return "only package node may import the router and its areas; shared types belong in package api"
	case name == "node" && within(path, "node/command"):
		return "commands run a node, not the reverse"
	}
	return ""
}

func TestImportsPointDown(t *testing.T) {
	packages := listPackages(t)
	for name, p := range packages {
		if layerOf(name) < 0 {
			t.Errorf("%s is in none of the folders %v", name, layers)
		}
		for _, path := range p.moduleImports() {
			if problem := importProblem(name, packages[path]); problem != "" {
				t.Errorf("%s imports %s: %s", name, path, problem)
			}
		}
	}
}

// TestApplyUsesNothingThatAnUpdateChanges checks the packages whose code runs while commands are applied.
// If a table of currencies or time zones differed between two members, so would their data.
func TestApplyUsesNothingThatAnUpdateChanges(t *testing.T) {
	stable := []string{
		"turnout/internal/ascii", "turnout/internal/excerpt", "turnout/internal/money", "turnout/internal/record",
		"turnout/raftstore/collection", "turnout/raftstore/link", "turnout/raftstore/module", "turnout/raftstore/state",
		"turnout/sales/state", "go.etcd.io/bbolt",
		"github.com/shopspring/decimal", // The recorded logs of package raftstore pin its arithmetic.
	}
	if unicode.Version != "15.0.0" {
		t.Errorf("Go has Unicode %s now; check that coupons and parameters still fold as before, or freeze the old tables", unicode.Version)
	}
	localTime := regexp.MustCompile(`\btime\.(LoadLocation|Local)\b|\.(Local|StatementZone)\(\)`)
	for name, p := range listPackages(t) {
		if !within(name, "sales/state", "raftstore/state", "raftstore/collection", "internal/money", "internal/record") || name == "raftstore/state/limits/leases" {
			continue
		}
		for _, path := range p.Imports {
			first, _, _ := strings.Cut(path, "/")
			if standard := first != "turnout" && !strings.Contains(first, "."); path == "time/tzdata" || !standard && !within(path, stable...) {
				t.Errorf("%s imports %s; work the answer out before proposing the command, or freeze a copy of the table", name, path)
			}
		}
		for _, file := range p.GoFiles {
			source, err := os.ReadFile(filepath.Join("..", name, file))
			if found := localTime.Find(source); found != nil || err != nil {
				t.Errorf("%s/%s uses a time zone (%s), error %v", name, file, found, err)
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

// TestAdminAPIUsesNetHTTP checks only direct imports, because the importers of sales depend on package redirect.
func TestAdminAPIUsesNetHTTP(t *testing.T) {
	for name, p := range listPackages(t) {
		if within(name, "admin") && slices.Contains(p.Imports, "github.com/valyala/fasthttp") {
			t.Errorf("%s imports fasthttp, but the admin API is served by net/http", name)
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

// TestPackageDocs checks that every package has a package comment.
func TestPackageDocs(t *testing.T) {
	for name, p := range listPackages(t) {
		if p.Doc == "" {
			t.Errorf("%s has no package comment", name)
		}
	}
}
