//go:build e2e

// The tests in released_*_test.go check compatibility with every release: the current program must
// open the data that a release stored, and must keep its commands, flags, routes, fields, records
// and metrics.
//
// testdata/released has the request scripts (see replay.call) and a directory for each release:
//
//	node.tar.zst     data directory of a single node with every kind of link, token, ban and sink
//	links.backup     backup of that node
//	member.tar.zst   data directory of a member of a three-node cluster, after kill -9
//	made.json        tokens and IDs that were generated while the data was recorded
//	*.answers        the release's response to each request, one per line
//
// Only the first release has:
//
//	keyless.tar.zst  data directory of a node that was killed before it created its keys
//	readme.sh        the commands in its README
//
// Releases from the second on have:
//
//	shop.tar.zst     data directory with history, sales, partners, costs and a certificate
//	shop.backup      backup of that node
//
// Releases from the third on have:
//
//	stores.tar.zst            data directory with orders, waiting events, statements, erasures and a copy
//	stores.backup             archive of that cluster, with its click data
//	stores_scheduled.tar.zst  directory with a scheduled backup of that cluster
//
// Releases from the fourth on have:
//
//	payouts.tar.zst  data directory of a repaired node with payouts, partners' details, sessions and earnings
//	payouts.backup   backup of that node
//
// To add a release, append it to releases and record its files:
//
//	go test -tags e2e ./scripts/e2e -run TestReleased -record-release NAME

package e2e

import (
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"
)

var (
	recordRelease = flag.String("record-release", "", "`name` of a release whose files in testdata/released the TestReleased tests record again")
	recordProgram = flag.String("record-program", "", "absolute `path` of the binary for -record-release (default: build it from Git history)")
)

// Nodes that record or open released data run with their clocks set to these times, so that nothing
// in the data expires as the calendar advances.
var (
	recordTime = time.Date(2026, 12, 20, 10, 0, 0, 0, time.UTC)
	replayTime = recordTime.Add(90 * time.Minute)
)

// A release is a published version of Turnout.
type release struct {
	version string // as in the changelog
	commit  string // full Git hash

	// corrections lists the responses that were changed on purpose after the release, with the
	// reasons. A key is a request followed by the path of a field, both as a failing test prints
	// them, or only a request if the whole response may differ. For a command, the reason is a quotation
	// from the changelog of a later release.
	corrections map[string]string

	buildOnce sync.Once
	binary    string
	buildErr  error

	recordOnce sync.Once
}

// releases lists all releases, oldest first.
var releases = []*release{firstRelease, secondRelease, thirdRelease, fourthRelease}

// since returns first and all later releases.
func since(first *release) []*release { return releases[slices.Index(releases, first):] }

// atLeast reports whether rel is first or a later release.
func (rel *release) atLeast(first *release) bool { return slices.Contains(since(first), rel) }

var fourthRelease = &release{version: "0.4.0", commit: "ea54bff377e991d2a78768944efd422f3ea4b14c", corrections: fourthReleaseCorrections}

var fourthReleaseCorrections = map[string]string{}

var thirdRelease = &release{version: "0.3.0", commit: "2f244ebe3a13a3314c428a73823ab64bb7aed4c7", corrections: thirdReleaseCorrections}

var thirdReleaseCorrections = map[string]string{
	`GET /v1/stores/stripe.body.events`: "captures, failed refunds, credit notes and discounts need more events",
}

// secondRelease has no ledger, stores, statements, stored erasures or copies of click data.
var secondRelease = &release{version: "0.2.0", commit: "179855f89524fbc7a6d1fef184e03167d870dc45", corrections: secondReleaseCorrections}

var secondReleaseCorrections = map[string]string{
	`GET /openapi.yaml.body.paths./v1/tokens.post.requestBody.content.application/json.schema.required`: optionalScopes,
	`GET /openapi.yaml.body.components.schemas.ReportCounts.properties.cost.type`:                       hiddenCosts,
	`GET /openapi.yaml.body.components.schemas.ReportCounts.properties.profit.type`:                     hiddenCosts,

	`GET /openapi.yaml.body.components.schemas.PartnerInput.properties.url.type`: "a partner no longer needs a URL",
	`GET /openapi.yaml.body.components.schemas.PartnerInput.required`:            "a partner no longer needs a URL",

	`GET /v1/reports?since=2026-12-01&by=utm_campaign,day&sort=name`: "a restored backup now brings back its conversions; testShopBackup checks the revenue",

	`GET /v1/explain?url=http://go.example/go/rules&country=DE&ip=203.0.113.50&at=2026-12-20T11:30:00Z&ua=curl/8.body.notices[0]`: rewordedNotice,
	`GET /v1/explain?url=http://go.example/go/rules&country=DE&ip=203.0.113.50&at=2026-12-20T11:30:00Z&ua=curl/8.body.notices[1]`: rewordedNotice,
	`GET /v1/explain?url=http://go.example/go/rules&country=DE&ip=203.0.113.50&at=2026-12-20T11:30:00Z&ua=curl/8.body.notices[2]`: rewordedNotice,

	`GET /v1/changes?limit=5.body.changes[4].after`:   costsInHistory,
	`GET /v1/changes?limit=5.body.changes[4].before`:  costsInHistory,
	`GET /v1/changes?limit=5.body.changes[4].count`:   costsInHistory,
	`GET /v1/changes?limit=5.body.changes[4].created`: costsInHistory,
	`GET /v1/changes?limit=5.body.changes[4].deleted`: costsInHistory,
	`GET /v1/changes?limit=5.body.changes[4].how`:     costsInHistory,
	`GET /v1/changes?limit=5.body.changes[4].what`:    costsInHistory,
}

const costsInHistory = "the import of costs is now a change, and takes the last place on the page"

const (
	rewordedNotice = "the notice is prose, and now names the setting that provides a database"
	optionalScopes = "a token that is bound to a partner has default scopes"
	hiddenCosts    = "costs and profit are null for the new tokens that are bound to a partner"
)

// firstRelease has no history, partners, costs, reports, postback log or automatic certificates.
var firstRelease = &release{version: "0.1.0", commit: "cfdecfad52354c995af852340826443756ab8779", corrections: firstReleaseCorrections}

// firstReleaseCorrections omits three fixes, because a different outcome of a visit or a postback
// would change all later counts. The scripts avoid these cases instead: the first release refused
// paths with dot segments, let a domain's default target hide the links of "*", and refused the
// status names of affiliate networks.
var firstReleaseCorrections = map[string]string{
	`PUT /v1/links/new/b {"target":"https://store.example/{unknown}"}`:                                                                           "unknown macros are now passed on, because other systems use macros too",
	`POST /v1/import?format=nginx-map&mode=replace&prefix=new/ /new/d https://store.example/d2;\n/new/g https://store.example/g;\n.body.deleted`: "new/b now exists, so it is deleted too",
	`turnout explain http://go.example/go/plain --ip 203.0.113.50 --admin ADMIN --data-dir DIR.out[3]`:                                           "The steps of `turnout explain` are reworded.",
	`GET /openapi.yaml.body.components.schemas.Link.properties.target.minLength`:                                                                 "a disabled link needs no target",

	`GET /openapi.yaml.body.paths./v1/tokens.post.requestBody.content.application/json.schema.required`: optionalScopes,
}

// name returns the abbreviated commit hash, which names the release's directory and subtests.
func (rel *release) name() string { return rel.commit[:7] }

// file returns the path of a file in the release's directory.
func (rel *release) file(name string) string {
	return filepath.Join("testdata", "released", rel.name(), name)
}

// recording reports whether this run records the release's files instead of checking against them.
func (rel *release) recording() bool { return *recordRelease == rel.name() }

// program returns the path of the release's binary. The first call builds it from Git history.
func (rel *release) program(t *testing.T) string {
	t.Helper()
	if rel.recording() && *recordProgram != "" {
		return *recordProgram
	}
	rel.buildOnce.Do(func() { rel.binary, rel.buildErr = rel.build() })
	if rel.buildErr != nil {
		t.Fatal(rel.buildErr)
	}
	return rel.binary
}

// build compiles the release next to turnoutBin, in a directory that TestMain removes. The binary
// reports versionOld as its version.
func (rel *release) build() (program string, err error) {
	if out, err := exec.Command("git", "cat-file", "-e", rel.commit+"^{commit}").CombinedOutput(); err != nil {
		return "", fmt.Errorf("releases are built from Git history, which lacks commit %s: run 'git fetch --unshallow' in a shallow clone, or clone the repository if this copy has no .git\n%s", rel.commit, out)
	}
	source := filepath.Join(filepath.Dir(turnoutBin), rel.name())
	program = filepath.Join(filepath.Dir(turnoutBin), "turnout-"+rel.name())
	cmd := exec.Command("bash", "-eu", "-o", "pipefail", "-c", `
		git -C "$(git rev-parse --show-toplevel)" archive "$1" | tar -x --one-top-level="$2"
		cd "$2"
		CGO_ENABLED=0 GOWORK=off go build -buildvcs=false -trimpath -ldflags="-X main.version=$3" -o "$4" .`,
		"build", rel.commit, source, versionOld, program)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build release %s: %w\n%s", rel.name(), err, out)
	}
	return program, nil
}

// forReleases runs test in a parallel subtest for each release in list. During a recording, it runs
// only the recorded release, and not in parallel, because startAuthority changes the environment.
func forReleases(t *testing.T, list []*release, test func(*testing.T, *release)) {
	if *recordRelease == "" {
		t.Parallel()
	}
	for _, rel := range list {
		switch {
		case *recordRelease == "":
			t.Run(rel.name(), func(t *testing.T) {
				t.Parallel()
				test(t, rel)
			})
		case rel.recording():
			t.Run(rel.name(), func(t *testing.T) { test(t, rel) })
		}
	}
}
