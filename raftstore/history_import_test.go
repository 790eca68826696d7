package raftstore

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/money"
	"turnout/raftstore/state/history"
	"turnout/sales/state/costs"
	"turnout/sales/state/mappings"
)

// testCost returns a cost of the source "ads", some days before the epoch.
func testCost(daysAgo int, campaign string, amount money.Amount) costs.Cost {
	date := epoch.UTC().Truncate(24*time.Hour).AddDate(0, 0, -daysAgo)
	return costs.Cost{
		Date: date, From: date, To: date.AddDate(0, 0, 1), Conditions: []costs.Condition{{Name: "utm_campaign", Value: campaign}},
		Amount: amount, Currency: "EUR", Source: costs.Source{Name: "ads", Layout: 1},
	}
}

func importCosts(t *testing.T, s *Store, list ...costs.Cost) (change uint64) {
	t.Helper()
	change, err := costs.Of(s).ImportCosts(as(t, "ann"), "ads", list, false)
	if err != nil {
		t.Fatal(err)
	}
	return change
}

func wantCosts(t *testing.T, s *Store, want string) {
	t.Helper()
	list, err := costs.Of(s).Costs(epoch.AddDate(0, 0, -10), epoch)
	var got []string
	for _, c := range list {
		got = append(got, fmt.Sprintf("%s=%s", c.Conditions[0].Value, c.Signed()))
	}
	if strings.Join(got, " ") != want || err != nil {
		t.Errorf("the costs are %q (error %v), want %q", got, err, want)
	}
}

func TestUndoImportOfCosts(t *testing.T) {
	s, _ := openWithHistory(t, t.TempDir())
	first := importCosts(t, s, testCost(2, "a", "10"), testCost(1, "b", "5"))
	credit := testCost(2, "x", "3")
	credit.Credit = true
	second := importCosts(t, s, testCost(2, "a", "0"), credit, testCost(1, "b", "6"))
	want := history.Records{Kind: costs.HistoryKind, Source: "ads", Created: 1, Updated: 1, Deleted: 1}
	if c := latest(t, s); c.ID != second || c.Name != "ann" || c.How != history.Import || c.Records != want {
		t.Errorf("the latest change is %+v, want an import with %+v", c.Change, want)
	}
	if _, err := s.Undo(as(t, "bob"), second, UndoOptions{Allow: func(c *history.Change) bool { return c.Records.Kind == "" }}); !errors.Is(err, ErrUndoDenied) {
		t.Errorf("an undo that is limited to links: %v, want ErrUndoDenied", err)
	}
	if u, err := s.Undo(as(t, "bob"), second, UndoOptions{DryRun: true}); err != nil || u.Records.Size() != 3 {
		t.Errorf("a dry run: %+v, %v", u, err)
	}
	wantCosts(t, s, "x=-3 b=6")

	mustUndo(t, s, as(t, "bob"), second)
	wantCosts(t, s, "a=10 b=5")
	if _, err := s.Undo(as(t, "bob"), second, UndoOptions{}); !errors.Is(err, ErrUndone) {
		t.Errorf("a second undo: %v, want ErrUndone", err)
	}
	mustUndo(t, s, as(t, "bob"), latest(t, s).ID)
	wantCosts(t, s, "x=-3 b=6")
	mustUndo(t, s, as(t, "bob"), second)
	mustUndo(t, s, as(t, "bob"), first)
	wantCosts(t, s, "")
}

// Restoring costs next to those of a later import with another mapping would count a day twice.
func TestUndoSkipsDaysThatWereImportedAgain(t *testing.T) {
	s, _ := openWithHistory(t, t.TempDir())
	importCosts(t, s, testCost(3, "a", "1"), testCost(2, "b", "2"), testCost(1, "c", "3"))
	second := importCosts(t, s, testCost(3, "a", "0"), testCost(2, "b", "0"), testCost(2, "x", "20"), testCost(1, "c", "30"))
	importCosts(t, s, testCost(3, "y", "100"), testCost(2, "x", "200"))
	if u := mustUndo(t, s, as(t, "bob"), second); u.RecordsSkipped != 3 || u.Records.Size() != 1 {
		t.Errorf("got %+v, want 1 cost reverted and 3 skipped", u)
	}
	wantCosts(t, s, "y=100 x=200 c=3")
	if _, err := s.Undo(as(t, "bob"), second, UndoOptions{Force: true}); err != nil {
		t.Fatal(err)
	}
	wantCosts(t, s, "a=1 b=2 c=3")
}

func TestImportsAndMappingsAreInBackups(t *testing.T) {
	s, _ := openWithHistory(t, t.TempDir())
	importCosts(t, s, testCost(1, "a", "1"))
	change := importCosts(t, s, testCost(1, "a", "2"))
	const mapping = `{"currency":"EUR","kind":"costs"}`
	if _, _, err := mappings.Of(s).PutMapping(as(t, "ann"), mappings.Mapping{Name: "ads", JSON: []byte(mapping)}); err != nil {
		t.Fatal(err)
	}
	restored, _ := openWithHistory(t, t.TempDir())
	if _, err := restored.Restore(t.Context(), bytes.NewReader(backup(t, s))); err != nil {
		t.Fatal(err)
	}
	if m, err := mappings.Of(restored).Mapping("ads"); err != nil || string(m.JSON) != mapping {
		t.Errorf("the restored mapping is %s (error %v)", m.JSON, err)
	}
	wantCosts(t, restored, "a=2")
	mustUndo(t, restored, as(t, "bob"), change)
	wantCosts(t, restored, "a=1")
}

func TestVersionsOfCostsExpire(t *testing.T) {
	s, _ := openWithHistory(t, t.TempDir())
	importCosts(t, s, testCost(1, "a", "1"))
	kept := importCosts(t, s, testCost(1, "a", "2"))
	if _, err := s.propose(t.Context(), pruneChanges{before: kept}); err != nil {
		t.Fatal(err)
	}
	if err := s.linksDB.view(func(tx *bbolt.Tx) error {
		if n := bucketCostVersions.of(tx).Stats().KeyN; n != 1 {
			t.Errorf("%d records of versions are left, want 1", n)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	mustUndo(t, s, as(t, "bob"), kept)
	wantCosts(t, s, "a=1")
}

// openWithOldMember opens a store whose cluster has a member of the second release.
func openWithOldMember(t *testing.T) *Store {
	s, _ := openWithHistory(t, t.TempDir())
	pretendMember(s, "old", nodeRecord{version: "v2", level: levelHistory, address: "old"})
	return s
}

func TestNewCostsAreNotSentToOldMembers(t *testing.T) {
	s, _ := openWithHistory(t, t.TempDir())
	importCosts(t, s, testCost(1, "a", "1"))
	mixed := openWithOldMember(t)
	before := mixed.AppliedIndex()
	if _, err := mixed.Restore(t.Context(), bytes.NewReader(backup(t, s))); !errors.Is(err, ErrUpgrade) || mixed.AppliedIndex() != before {
		t.Errorf("got %v after %d writes, want ErrUpgrade before any", err, mixed.AppliedIndex()-before)
	}
}

func TestCostsAreImportedWhileMembersAreOld(t *testing.T) {
	s := openWithOldMember(t)
	if change := importCosts(t, s, testCost(1, "a", "1")); change != 0 {
		t.Errorf("the import is change %d, which the old member couldn't read", change)
	}
	named := testCost(1, "b", "2")
	named.Source.Named = true
	if _, err := costs.Of(s).ImportCosts(as(t, "ann"), "ads", []costs.Cost{named}, false); !errors.Is(err, ErrUpgrade) {
		t.Errorf("a named source: %v, want ErrUpgrade", err)
	}
	wantCosts(t, s, "a=1")
}

func TestEarningsAreNotSentToOldMembers(t *testing.T) {
	s := openWithOldMember(t)
	for _, dryRun := range []bool{true, false} {
		if _, err := costs.Of(s).Earnings().ImportCosts(as(t, "ann"), "ads", []costs.Cost{testCost(1, "a", "1")}, dryRun); !errors.Is(err, ErrUpgrade) {
			t.Errorf("dry run %t: got %v, want ErrUpgrade", dryRun, err)
		}
	}
	wantCosts(t, s, "")
}

func TestUndoChangesOfMappings(t *testing.T) {
	s, _ := openWithHistory(t, t.TempDir())
	versions := []string{"", `{"currency":"EUR","kind":"costs"}`, `{"kind":"costs","tz":"UTC"}`}
	var changes []uint64
	for _, text := range versions[1:] {
		if _, _, err := mappings.Of(s).PutMapping(as(t, "ann"), mappings.Mapping{Name: "ads", JSON: []byte(text)}); err != nil {
			t.Fatal(err)
		}
		changes = append(changes, latest(t, s).ID)
	}
	if _, err := mappings.Of(s).DeleteMapping(as(t, "ann"), "ads"); err != nil {
		t.Fatal(err)
	}
	changes = append(changes, latest(t, s).ID)
	for i := len(changes) - 1; i >= 0; i-- {
		mustUndo(t, s, as(t, "bob"), changes[i])
		if m, _ := mappings.Of(s).Mapping("ads"); string(m.JSON) != versions[i] {
			t.Errorf("after undoing change %d, the mapping is %s, want %s", i, m.JSON, versions[i])
		}
	}
}
