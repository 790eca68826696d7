package browser

import (
	"slices"
	"strings"
	"testing"
)

func TestImportLinks(t *testing.T) {
	n := startNode(t)
	n.call("PUT", "/v1/links/old", `{"target":"https://shop.example/old"}`)
	n.call("PUT", "/v1/links/hats", `{"target":"https://shop.example/hats","note":"Keep me"}`)
	p := openPage(t)
	p.signIn(n)
	p.visit("import", "Drop a file here")

	p.upload("File", "campaign.csv", "Kürzel,Zielseite,Campaign,Title,<b>Agency</b>\n"+
		"hats,https://shop.example/summer-hats,summer,Hats,x\nsandals,https://shop.example/sandals,summer,Sandals,x\nbad,ftp://<i>shop</i>,,,\n")
	p.waitText("doesn't recognize these columns")
	p.fill("Slug", "Kürzel")
	p.waitText("no column is known to have their targets", "/sandals → (no target in the file)")
	p.click(`Read "Zielseite" as the target`)
	p.waitText("/sandals → https://shop.example/sandals")
	p.fill("Tags", "Campaign")
	p.waitText("Keep me", "Not imported: <b>Agency</b>")
	if got := p.value("Note"); got != "Title" {
		t.Errorf("the note is read from %q, want the detected column", got)
	}
	p.fill("Note", "Not in the file")
	p.waitText("Not imported: Title, <b>Agency</b>")
	if got := p.table("Changes"); len(got) != 2 || got[1]["Before"] != "https://shop.example/hats" || got[1]["After"] != "https://shop.example/summer-hats" {
		t.Errorf("the preview has the changes %q", got)
	}
	if got := []string{p.term("New"), p.term("Updated"), p.term("Rows with errors")}; !slices.Equal(got, []string{"1", "1", "1"}) {
		t.Errorf("the preview counts %q new, updated and invalid rows, want one of each", got)
	}
	p.waitText("Destination URL: ")
	p.wantNoParameters()
	p.checkAccessibility("import")
	n.wantLinks("tag=summer", 0)
	p.click("Import 2 links")
	p.waitText("Import complete")
	n.wantLinks("tag=summer", 2)
	if got := n.storedLink("hats").Note; got != "Keep me" {
		t.Errorf("the skipped column has set the note to %q", got)
	}
	p.click("Undo import")
	p.confirmUndo()
	n.wantLinks("tag=summer", 0)

	p.upload("File", "links.csv", "slug,target\nhats,https://shop.example/summer-hats\nsandals,https://shop.example/sandals\n")
	p.click("Options")
	p.click("Delete links that aren't in the file")
	p.waitText("1 link will be deleted.", "Deleted links\nold", "New links\nsandals", "Updated links\nhats")
	p.click("Replace links")
	p.waitText("Import complete")
	n.wantLinks("slug=old", 0)
	p.click("Undo import")
	p.confirmUndo()
	n.wantLinks("slug=old", 1)

	// Where the API's messages name parameters, the page has buttons.
	p.upload("File", "typo.csv", "slug,target,notte\nboots,https://shop.example/boots,Warm\n")
	p.answer("may be misspelled", "Use “notte” as Note")
	p.waitText("Import 1 link")
	p.upload("File", "nginx.conf", "map $uri $new {\n/boots https://shop.example/boots;\n}\nserver { if ($new) { return 301 $new; } }\n")
	p.click("Options")
	p.fill("File format", "nginx map")
	p.answer("the links will return 302", "Use the redirect type Permanent (301)")
	p.click("Import 1 link")
	p.waitText("Import complete")
	if got := string(n.call("GET", "/v1/links/boots", "")); !strings.Contains(got, `"status":301`) {
		t.Errorf("the imported link is %s, want the status 301", got)
	}
}
