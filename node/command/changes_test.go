package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"turnout/scripts/testnode/inprocess"
)

// TestUndo undoes a mistaken import and restores a deleted link.
func TestUndo(t *testing.T) {
	node := startNode(t)
	on := func(args ...string) inprocess.Result { t.Helper(); return turnout.Run(t, append(args, node...)...) }
	id := func(line string) string { id, _, _ := strings.Cut(line, " "); return id }

	token := strings.TrimSpace(on("tokens", "create", "--scope", "links:write", "--name", "ann").Want(t, exitOK).Out)
	ann := func(args ...string) inprocess.Result {
		t.Helper()
		t.Setenv("TURNOUT_TOKEN", token)
		defer t.Setenv("TURNOUT_TOKEN", "")
		return on(args...)
	}
	ann("links", "set", "go/a", "https://one.example/").Want(t, exitOK)
	on("links", "set", "go/b", "https://b.example/").Want(t, exitOK)
	before := on("export").Want(t, exitOK).Out

	file := filepath.Join(t.TempDir(), "wrong.csv")
	if err := os.WriteFile(file, []byte("slug,target\ngo/a,https://wrong.example/\ngo/c,https://wrong.example/\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	ann("import", file, "--mode", "replace").Want(t, exitOK)
	changes := strings.Split(on("changes").Want(t, exitOK, "import, 3 links: 1 created, 1 changed, 1 deleted", `link go/b: created "https://b.example/"`, "admin on", "token "+strings.Split(token, "_")[1]).Out, "\n")
	wrong := id(changes[1])
	on("changes", "/go/a", "--by", "ann").Want(t, exitOK, `link go/a: target "https://one.example/" → "https://wrong.example/" (one of 3 links)`, `created "https://one.example/"`)
	on("changes", "--limit", "1").Want(t, exitOK, "import, 3 links", "--cursor "+wrong)
	on("changes", "--limit", "1", "--cursor", wrong).Want(t, exitOK, "link go/b: created")
	on("changes", "go/c").Want(t, exitOK, `link go/c: created "https://wrong.example/"`)
	on("undo", wrong, "--dry-run").Want(t, exitOK, "would undo: 1 links restored, 1 reverted, 1 deleted", "+ go/b", "~ go/a", "- go/c")
	ann("undo", wrong).Want(t, exitOK, "undone: 1 links restored, 1 reverted, 1 deleted")
	if after := on("export").Want(t, exitOK).Out; withoutTimes(after) != withoutTimes(before) {
		t.Errorf("after the undo there is\n%s\nwant\n%s", after, before)
	}
	on("undo", wrong).Want(t, exitFailure, "already undone")
	on("undo", "1").Want(t, exitFailure, "change 1 not found")

	on("links", "rm", "go/b").Want(t, exitOK)
	on("links", "get", "go/b", "--at", "80d").Want(t, exitFailure, "no exact link")
	on("links", "get", "go/b", "--at", "2020-01-01").Want(t, exitUsage, "--at: changes are kept for 90 days")
	on("links", "get", "go/b", "--at", "tomorrow").Want(t, exitUsage, "--at: want a time")
	on("links", "restore", "/go/b").Want(t, exitOK, "restored go/b")
	on("links", "restore", "go/b").Want(t, exitFailure, "already")
	on("links", "restore", "go/none").Want(t, exitFailure, "the history has no exact link")

	ann("undo", id(changes[4])).Want(t, exitFailure, "about more than links") // the creation of her token
}

// withoutTimes removes the fields that an undo does not restore from an export.
func withoutTimes(ndjson string) string {
	var out strings.Builder
	for line := range strings.Lines(ndjson) {
		kept, _, _ := strings.Cut(line, `,"updated_at"`)
		out.WriteString(kept + "\n")
	}
	return out.String()
}
