package command

import (
	"testing"

	"turnout/scripts/testnode/inprocess"
)

func TestImportChecksItsResult(t *testing.T) {
	n := turnout.Start(t)
	flags := n.Flags()
	run := func(args ...string) inprocess.Result { return turnout.Run(t, append(args, flags...)...) }
	links := tempFile(t, "slug,target\nTent,https://shop.example/a\n")
	run("import", links, "--dry-run").Want(t, exitOK, "/Tent → https://shop.example/a")
	run("import", links).Want(t, exitOK, "1 created")
	run("import", tempFile(t, "old,new\n/tent?id=1,https://shop.example/b\n")).Want(t, exitFailure, "would no longer reach the link Tent")

	tags := tempFile(t, "Slug,Full URL,Tags\nTent,https://go.example.com/Tent,summer\n")
	run("import", tags).Want(t, exitFailure, "to keep the targets, set --skip-column 'Full URL'")
	n.Call(200, "PATCH", "/v1/settings", `{"public_url":"https://go.example.com"}`)
	run("import", tags).Want(t, exitOK, "it has the links' own addresses", "1 updated")
	run("links", "get", "Tent").Want(t, exitOK, "https://shop.example/a", "summer")

	run("import", tempFile(t, "slug,target\nloop,https://go.example.com/loop\n")).Want(t, exitFailure, "it redirects to itself")
	run("import", tempFile(t, "slug,target\nhttps://other.example/a,https://shop.example/\n")).Want(t, exitOK, "doesn't know the domain other.example")
}
