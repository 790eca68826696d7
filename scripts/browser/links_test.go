package browser

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

// A storedLink has the fields of a link that the tests check.
type storedLink struct {
	Slug, Target, Note string
	Enabled            bool
	Tags               []string
	Split              []struct {
		ID, Weight   int
		Name, Target string
	}
}

func (n *node) storedLink(slug string) (l storedLink) {
	n.t.Helper()
	n.get("/v1/links/"+slug, &l)
	return l
}

// wantLinks fails the test unless the API finds that many links for the query.
func (n *node) wantLinks(query string, want int) {
	n.t.Helper()
	var page struct{ Total int }
	n.get("/v1/links?count=true&"+query, &page)
	if page.Total != want {
		n.t.Errorf("%d links match %q, want %d", page.Total, query, want)
	}
}

// waitLinkRows waits until the list of links has that many rows.
func (p *page) waitLinkRows(want int) {
	p.t.Helper()
	p.waitFor(fmt.Sprintf(`document.querySelectorAll("table[aria-label=Links] tbody tr").length === %d`, want))
	p.waitLoaded()
}

// chooseMatch searches a Picker for text, and clicks the first option.
func (p *page) chooseMatch(label, text string) {
	p.t.Helper()
	p.fill(label, text)
	p.waitFor(`document.querySelector("[role=option]")?.textContent.includes(` + quoted(text) + `)`)
	p.run(`document.querySelector("[role=option]").click()`)
}

func TestLinkListAndBulkActions(t *testing.T) {
	const agent = "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/143.0.0.0 Safari/537.36"
	n := startNode(t)
	n.call("PATCH", "/v1/settings", `{"public_url":"https://go.example.com","conversions":{"allowed_sources":["127.0.0.0/8"]}}`)
	file := "slug,target,tags\n"
	for i := range 52 {
		file += fmt.Sprintf("creator-%02d,https://old.example/p/%d?cid={click_id},creators\n", i, i)
	}
	n.call("POST", "/v1/import?format=csv", file)
	n.call("POST", "/v1/links", `{"slug":"hats","domain":"shop.example","target":"https://shop.example/hats","tags":["summer"]}`)
	n.call("POST", "/v1/links", `{"slug":`+quoted(xssPayload)+`,"target":"https://shop.example/","tags":["summer","<i>tag</i>"],"enabled":false}`)
	_, clickID, _ := strings.Cut(n.visit("/creator-51", "DE", "203.0.113.1", agent), "cid=")
	n.visit("/creator-51", "DE", "203.0.113.2", agent)
	n.visit("/_/postback?payout=12.50&currency=EUR&txid=4711&click_id="+clickID, "", "127.0.0.1", agent)
	n.waitForTotals(2, 1)
	p := openPage(t)
	p.signIn(n)

	p.visit("links", "54 links", "go.example.com/"+xssPayload, "<i>tag</i>", "Disabled")
	p.fill("Sort by", "Most clicks")
	p.waitLinkRows(1)
	checkNumbers := func() {
		t.Helper()
		if row := p.table("Links")[0]; !strings.Contains(row["Link"], "creator-51") || row["Clicks"] != "2" || row["Sales"] != "1" || row["Revenue"] != "12.50 EUR" {
			t.Errorf("the first row is %q, want the numbers of creator-51", row)
		}
	}
	checkNumbers()
	p.visit("links?text=creator-51&sort=name", "1 link")
	checkNumbers()
	p.fill("Search links", "https://go.example.com/creator-0")
	p.waitLinkRows(10)
	p.fill("Search links", "shop.example/%68ats")
	p.click("Search the domain shop.example")
	p.waitLinkRows(1)

	// All creators come first and have this slug in their destination.
	n.call("PUT", "/v1/links/old", `{"target":"https://shop.example/"}`)
	p.visit("sales")
	p.click("Filter by link")
	p.chooseMatch("Search links", "old")
	p.waitFor(`location.hash.includes("slug=old")`)
	n.call("DELETE", "/v1/links/old", "")

	p.visit("links", "54 links")
	p.click("Domain")
	p.click("shop.example")
	p.waitLinkRows(1)
	p.click("Remove the filter Domain")

	// An export applies the filters, including text that was just typed.
	p.click("Tag")
	p.chooseMatch("Search tags", "summer")
	p.waitLinkRows(2)
	p.click("Select all")
	p.checkAccessibility("links")
	p.fill("Search links", "hat")
	p.click("Export")
	p.fill("Format", "CSV")
	p.run(`const send = fetch;
		const broken = () => new Response(new ReadableStream({ pull: (stream) => stream.error(new TypeError("network error")) }));
		globalThis.fetch = async (address, options) => (address.includes("/v1/export") && (globalThis.fetch = send) ? broken() : send(address, options))`)
	p.click("Download")
	p.waitFor(`document.querySelector("dialog .notice.bad")?.innerText.includes("isn't responding")`)
	p.click("Download")
	if file := p.download(); file.Name != "links.csv" || bytes.Count(file.Content, []byte("\n")) != 2 || !bytes.Contains(file.Content, []byte("/hats")) {
		t.Errorf("%s should have only hats:\n%s", file.Name, file.Content)
	}

	p.waitLinkRows(1)
	p.visit("links?tag=summer")
	p.waitLinkRows(2)
	p.click("Select all")
	p.click("QR codes")
	p.waitText("2 QR codes")
	p.checkAccessibility("links-qr")
	p.click("Download PNG")
	content := p.download().Content
	archive, err := zip.NewReader(bytes.NewReader(content), int64(len(content)))
	if err != nil || len(archive.File) != 2 {
		t.Fatalf("the archive should have two files: %v", err)
	}
	picture, err := fs.ReadFile(archive, "qr-shop.example-hats.png")
	if err != nil {
		t.Fatal(err)
	}
	if got := decodeQRCode(t, picture); got != "https://shop.example/hats" {
		t.Errorf("the QR code of hats contains %q", got)
	}
	p.click("Close")
	p.click("Edit tags")
	p.fill("Add tags", "autumn, sale")
	p.fill("Remove tags", "summer")
	p.waitFor(`document.querySelector("dialog datalist option[value=creators]")`)
	p.click("Preview")
	p.click("Update 2 links")
	p.waitText("2 links updated.", "No links match.")
	if got := n.storedLink("hats?domain=shop.example").Tags; !slices.Equal(got, []string{"autumn", "sale"}) {
		t.Errorf("hats has the tags %q", got)
	}

	// All matches can be selected, including those on later pages.
	p.visit("links?tag=creators&sort=name", "52 links")
	p.click("Select all")
	p.click("Select all 52")
	p.click("Find and replace")
	p.fill("Find", "https://old.example")
	p.fill("Replace with", "ftp://new.example")
	p.click("Preview")
	p.waitText("52 links can't be changed")
	p.fill("Replace with", "https://new.example")
	p.click("Preview")
	p.waitText("52 links will be updated", "https://new.example/p/51?cid={click_id}")
	n.wantLinks("text=new.example", 0)
	n.call("PATCH", "/v1/links/creator-00", `{"target":"https://other.example/"}`)
	p.click("Update 52 links")
	p.waitText("edited after the preview", "51 links will be updated")
	p.click("Update 51 links")
	p.waitText("51 links updated.")
	n.wantLinks("text=new.example", 51)
	p.click("Undo")
	p.confirmUndo()
	p.waitText("https://old.example/p/1?")
	n.wantLinks("text=new.example", 0)

	// A selection can span pages.
	p.click("Select creator-01")
	p.click("Next")
	p.click("Select creator-51")
	p.click("Disable")
	p.waitText("2 links will be disabled")
	p.closeWhileSending("Disable 2 links") // The edit goes on, so its result must appear.
	p.waitText("2 links disabled.")
	if n.storedLink("creator-01").Enabled || n.storedLink("creator-51").Enabled {
		t.Error("a selected link is still enabled")
	}
	p.click("Select all")
	p.click("Enable")
	p.click("Enable 1 link")
	p.waitText("1 link enabled.")
	p.click("Select creator-50")
	p.click("Find and replace")
	p.fill("Find", "old.example")
	p.fill("Replace with", "new.example")
	p.click("Preview")
	p.checkAccessibility("links-bulk")
	p.click("Cancel")
	p.click("Delete")
	p.click("Delete 1 link")
	p.waitText("1 link deleted.")
	n.wantLinks("tag=creators", 51)

	// When the last page becomes empty, the list shows the one before it.
	p.waitLinkRows(1)
	p.click("Select all")
	p.click("Delete")
	p.click("Delete 1 link")
	p.waitLinkRows(50)

	// The next user must not be offered to undo this.
	p.click("Sign out")
	p.fill("Access token", n.createToken(`{"scopes":["links:read"]}`))
	p.click("Sign in")
	p.waitText("Viewer")
	if got := p.run(`return document.querySelector(".toast")?.innerText ?? ""`); got != "" {
		t.Errorf("the next user sees %q", got)
	}
}

// confirmUndo confirms the dialog that previews an undo.
func (p *page) confirmUndo() {
	p.t.Helper()
	p.click("Undo change")
	p.waitFor(`!document.querySelector("dialog[open]")`)
}

func TestBrokenDestinationsAreMarked(t *testing.T) {
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/gone" {
			http.NotFound(w, r)
		}
	}))
	defer shop.Close()
	n := startNode(t)
	n.call("PUT", "/v1/links/gone", `{"target":"`+shop.URL+`/gone","fallback":"`+shop.URL+`/"}`)
	n.call("PUT", "/v1/links/fine", `{"target":"`+shop.URL+`/fine"}`)
	n.call("PATCH", "/v1/settings", `{"check_targets":"1s","private_networks":["127.0.0.1"]}`)
	p := openPage(t)
	p.signInAs(n, n.createToken(`{"name":"Viewer","scopes":["links:read"]}`))
	wait.NoError(t, "the link is broken", func() error {
		if page := n.call("GET", "/v1/links?broken=true", ""); !bytes.Contains(page, []byte("gone")) {
			return fmt.Errorf("the broken links are %s", page)
		}
		return nil
	})

	p.visit("links?sort=name", "Broken destination", "which an admin can set")
	if rows := p.table("Links"); strings.Contains(rows[0]["Link"], "Broken") || !strings.Contains(rows[1]["Link"], "Broken") {
		t.Errorf("only the second link should be marked: %q", rows)
	}
	p.fill("Show", "Broken links")
	p.waitLinkRows(1)
	p.click("gone")
	p.waitText("Broken since", "(error 404). Visitors go to "+shop.URL+"/ instead.")
	if text := p.run(`return document.querySelector("main").innerText`); strings.Contains(text, "Edit") || strings.Contains(text, "Delete") {
		t.Errorf("a viewer is offered changes:\n%s", text)
	}
}

func TestLinkPage(t *testing.T) {
	n := startNode(t)
	n.call("PUT", "/v1/links/go/summer", `{"target":"https://store.example/","tags":["summer"],"note":`+quoted(xssPayload)+`,
		"max_clicks":5000,"over_target":"https://store.example/over",
		"rules":[{"when":{"country":["CH","AT"],"device":["mobile"],"not":{"query":{"src":["mail","sms"]}}},"target":"https://store.example/alps?cid={click_id}"}],
		"split":[{"target":"https://store.example/a","weight":70,"name":"<b>Old</b>"},{"target":"https://store.example/b","weight":30}]}`)
	n.call("POST", "/v1/links", `{"slug":"a","domain":"*.shop.example","target":"https://shop.example/below"}`)
	p := openPage(t)
	p.signIn(n)

	p.visit("link?slug=go%2Fsummer", xssPayload, "After 5,000 clicks (0 used)", "70% of other visitors (<b>Old</b>)",
		"Visitors from Switzerland or Austria on mobile, except those with src=mail or src=sms in the URL")
	p.click("Set public address")
	p.fill("Public address", "go.example.com")
	p.click("Save")
	p.waitText("go.example.com/go/summer")
	p.run(`navigator.clipboard.writeText = async (text) => { globalThis.copied = text; }`)
	p.click("Copy link")
	p.waitFor(`globalThis.copied === "https://go.example.com/go/summer"`)
	p.checkAccessibility("link")
	p.click("QR code")
	if got := p.scanQRCode(); got != "https://go.example.com/go/summer" {
		t.Errorf("the QR code contains %q", got)
	}
	p.click("Close")

	p.click("Test")
	p.waitText("Split test: ")
	p.fill("Country", "Austria")
	p.fill("Device", "iPhone")
	p.waitText("Rule 1: ")
	if got := p.term("Goes to"); got != "https://store.example/alps?cid={click_id}" {
		t.Errorf("an Austrian with a phone goes to %q", got)
	}
	p.checkAccessibility("link-test")
	n.call("PATCH", "/v1/settings", `{"partner_page_host":"partners.example"}`)
	p.fill("Address", "https://partners.example/go/summer")
	p.waitText("This domain is used for the partner page", "Error page (404)")
	p.click("Close")
	p.visit("link?slug=a&domain=*.shop.example")
	p.click("Test")
	if got := p.term("Goes to"); got != "https://shop.example/below" {
		t.Errorf("a visitor of a wildcard domain goes to %q", got)
	}
	p.click("Close")

	n.call("PATCH", "/v1/links/go/summer", `{"over_target":"https://wrong.example/"}`)
	p.visit("link?slug=go%2Fsummer&tab=sales", "No sales yet.", "https://wrong.example/")
	p.click("History")
	p.click("Undo", "wrong.example")
	p.confirmUndo()
	p.waitFor(`document.querySelector(".routing").innerText.includes("https://store.example/over")`)

	p.click("Rename")
	p.fill("Slug", "/go/winter")
	p.click("Rename")
	p.waitText("go.example.com/go/winter")
	p.click("Delete")
	p.click("Delete link")
	p.waitText("Link deleted.")
	n.wantLinks("prefix=go/", 0)
	p.visit("link?slug=go%2Fwinter", "This link was deleted")
	p.click("Restore")
	p.waitText("go.example.com/go/winter")
	n.wantLinks("prefix=go/", 1)
	p.visit("link?slug=nothing", "Link not found.")
}
