package copies

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// createFiles creates empty files below dir.
func createFiles(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func wantFiles(t *testing.T, dir string, want ...string) {
	t.Helper()
	files, err := listFiles(dir)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range files {
		got = append(got, f.Name)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("files (-want +got):\n%s", diff)
	}
}

func TestStartRepairsInterruptedReplacements(t *testing.T) {
	m := New(Options{Dir: t.TempDir()})
	createFiles(t, m.o.Dir,
		"a.old@k.old/previous", "a.old@k.seed/next", // between the two renames
		"b@k/next", "b@k.old/previous", // after both
		"c@k.tmp/deleted", "123.tmp",
	)
	ids, err := m.recoverDir()
	slices.Sort(ids)
	if err != nil || !slices.Equal(slices.Compact(ids), []string{"a.old@k", "b@k"}) {
		t.Errorf("recoverDir = %q, %v; want the datasets of a.old and b", ids, err)
	}
	wantFiles(t, m.o.Dir, "a.old@k/previous", "a.old@k.seed/next", "b@k/next")
}

// A restore can begin before Run has deleted the temporary files of the previous process.
func TestStartKeepsTheFilesOfARestore(t *testing.T) {
	m := New(Options{Dir: t.TempDir()})
	createFiles(t, m.o.Dir, "123.tmp/abandoned")
	dir, err := m.TempDir()
	if err != nil {
		t.Fatal(err)
	}
	createFiles(t, dir, "unpacked")
	if _, err := m.recoverOnce(); err != nil {
		t.Fatal(err)
	}
	wantFiles(t, m.o.Dir, filepath.Base(dir)+"/unpacked")
}

func TestOnlyANewerRecordDeletesACopy(t *testing.T) {
	m := New(Options{Dir: t.TempDir()})
	createFiles(t, m.o.Dir, "a@k/previous", "a@k.seed/next")
	if err := m.install("a@k", m.path("a@k.seed"), copyState{Revision: 10}); err != nil {
		t.Fatal(err)
	}
	for _, revision := range []uint64{0, 9, 10} {
		if gone, err := m.discard("a@k", revision); gone || err != nil {
			t.Errorf("discard at revision %d = %t, %v; want false", revision, gone, err)
		}
	}
	wantFiles(t, m.o.Dir, "a@k/copy.json", "a@k/next")
	if gone, err := m.discard("a@k", 11); !gone || err != nil {
		t.Errorf("discard at revision 11 = %t, %v; want true", gone, err)
	}
	wantFiles(t, m.o.Dir)
}
