package browser

import (
	"bufio"
	"flag"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

var pictures = flag.String("pictures", "", "`directory` for the screenshots of the README and the manual; if empty, they aren't saved")

// maxPictureSize limits the size of a screenshot in the README, in bytes.
const maxPictureSize = 250_000

const demoNotice = "Demo: all data is fictional"

// startDemo runs "turnout demo", and returns the two links that it prints. When the test ends, it presses
// Ctrl-C, and checks that the demo leaves no files.
func startDemo(t *testing.T) (console, partnerPage string) {
	dir := t.TempDir()
	var stderr strings.Builder
	binary, err := filepath.Abs(*turnout)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(binary, "demo")
	cmd.Dir, cmd.Stderr = dir, &stderr
	cmd.Env = []string{"TMPDIR=" + dir, "TURNOUT_SINK=file://" + dir + "/sink-of-a-real-node.ndjson"}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt) // If it has failed already, Wait reports that.
		if err := cmd.Wait(); err != nil {
			t.Errorf("the demo ended with %v: %s", err, &stderr)
		}
		if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
			t.Errorf("the demo has left %v, error %v", left, err)
		}
	})
	var links []string
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		if line := strings.TrimSpace(lines.Text()); strings.HasPrefix(line, "http://") {
			if links = append(links, line); len(links) == 2 {
				return links[0], links[1]
			}
		}
	}
	t.Fatalf("the demo has printed the links %q, want two", links)
	return "", ""
}

// getScript returns a JavaScript expression for the API's response to the page's user.
func getScript(path string) string { return "(await (await fetch(" + quoted(path) + ")).json())" }

// number returns the value of a JavaScript expression.
func (p *page) number(expression string) float64 {
	p.t.Helper()
	n, err := strconv.ParseFloat(p.run("return "+expression), 64)
	if err != nil || math.IsNaN(n) {
		p.t.Fatalf("%s is not a number: %v", expression, err)
	}
	return n
}

// TestDemo opens the demo's links as a new user would, and takes the README's screenshots.
func TestDemo(t *testing.T) {
	console, partnerPage := startDemo(t)
	p := openPage(t)
	p.useEveningZone() // Today's chart is then nearly full.
	p.followLink(console)
	p.waitText(demoNotice, "summer/sandals", "instagram.com", "Mia Müller", "Compared with", "All systems normal")
	p.checkAccessibility("overview")
	p.takePicture("console-dark", "dark")
	p.takePicture("console-light", "light")

	checkDemoFigures(p)
	checkDemoReports(p)
	// The pictures show a domain instead of the demo's port.
	p.run(`(await find.module("lib/session.js")).session.get().public_url = "https://go.example.com"`)
	for address, text := range map[string]string{
		"links": "autumn/preview", "clicks": "summer/", "sales?since=7d": "EUR", "postbacks": "A-1000", "store?name=shop": "Credited to the click",
		"costs": "sandals-reels", "partners": "BEACH15", "changes": "old-catalogue", "bans": "203.0.113.77",
		"statements?month=" + time.Now().AddDate(0, 0, -40).Format("2006-01"): "The Travel Podcast",
	} {
		p.visit(address, text, demoNotice)
		name, _, _ := strings.Cut(address, "?")
		p.screenshot("demo-" + name)
		if *pictures != "" && slices.Contains([]string{"links", "store", "partners", "statements"}, name) {
			p.takePicture("owners-"+name, "light")
		}
	}
	checkDemoIsOffline(p)

	p.followLink(partnerPage)
	p.waitText(demoNotice, "Sun & Sand Creators")
	p.screenshot("demo-partner-page")
	p.click("Links")
	p.waitText("SANDALFAN10", "Link to a product", "haul-video")
	address, _, _ := strings.Cut(console, "#")
	p.do(chromedp.Navigate(address + "docs"))
	p.waitText(demoNotice, "API reference")
	p.do(chromedp.Navigate(address))
	p.waitText("Shop owner") // The partner's session hasn't replaced the owner's.

	// The ban is the last thing that the demo creates before it prints its links.
	ready := "new Date(" + getScript("/v1/bans") + ".bans[0].created_at)"
	p.waitFor(getScript("/v1/conversions?limit=100") + ".conversions.map((sale) => new Date(sale.clicked_at)).sort((a, b) => b - a)[0] >= " + ready)
}

// checkDemoFigures checks that the shop looks ordinary: it grows moderately, and no sale is suspect.
func checkDemoFigures(p *page) {
	for _, measure := range []string{"clicks", "conversions"} {
		last := p.number(getScript("/v1/reports?by=domain&since=30d") + ".total." + measure)
		before := p.number(getScript("/v1/reports?by=domain&since=60d")+".total."+measure) - last
		if last <= before || last > 2*before {
			p.t.Errorf("the last 30 days have %v %s and those before %v, want a growth below 100 %%", last, measure, before)
		}
	}
	if n := p.number(getScript("/v1/conversions?limit=1000") + `.conversions.filter((sale) => sale.review_reasons.length > 0).length`); n > 0 {
		p.t.Errorf("%v sales are suspect", n)
	}
}

// checkDemoReports checks that reports have the same total however they are grouped.
func checkDemoReports(p *page) {
	query := p.run(`const { query } = (await find.module("ui/period.js")).readPeriod(new URLSearchParams("since=7d"));
		return new URLSearchParams({ since: query.since, tz: Intl.DateTimeFormat().resolvedOptions().timeZone })`)
	total := getScript("/v1/reports?"+query) + ".total.clicks"
	least := p.number(total)
	for _, by := range []string{"day", "country", "hour", "tag,day", "link"} {
		p.visit("reports?by=" + by)
		rows := p.table("Report")
		got := p.number(strings.ReplaceAll(rows[len(rows)-1]["Clicks"], ",", ""))
		if most := p.number(total); got < least || got > most { // Clicks keep arriving.
			p.t.Errorf("the report by %s has %v clicks in total, want %v to %v", by, got, least, most)
		}
	}
	p.screenshot("report-by-link")
	p.visit("reports?by=country&compare=previous&chart=revenue", "Compared with")
	p.waitFor(`document.querySelector(".plot .comparison") && document.querySelector(".previous .change")`)
	p.visit("link?slug=summer%2Fsale", "Split test")
	p.screenshot("link-with-split")
}

// checkDemoIsOffline checks that the demo sends nothing to a server that its user has named.
func checkDemoIsOffline(p *page) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { p.t.Errorf("the demo has requested %s", r.URL) }))
	defer server.Close()
	for _, call := range []struct{ method, path, body, want string }{
		{"PATCH", "/v1/settings", `{"private_networks":["127.0.0.1/32"]}`, "127.0.0.1/32"},
		{"PATCH", "/v1/settings", `{"alerts":{"webhook":"` + server.URL + `"}}`, "contacts no other servers"},
		{"PUT", "/v1/partners/real", `{"tags":["none"],"url":"` + server.URL + `/"}`, server.URL},
		{"POST", "/v1/partners/real/test", "", "contacts no other servers"},
	} {
		got := p.run(fmt.Sprintf(`return (await fetch(%q, { method: %q, body: %q })).text()`, call.path, call.method, call.body))
		if !strings.Contains(got, call.want) {
			p.t.Errorf("%s %s %s: got %s, want %q in it", call.method, call.path, call.body, got, call.want)
		}
	}
}

// takePicture captures the top of the page in a color scheme, and saves it if -pictures is set.
func (p *page) takePicture(name, scheme string) {
	p.t.Helper()
	p.run(`document.activeElement.blur(); scrollTo(0, 0)`)
	p.setColorScheme(scheme)
	p.waitLoaded()
	b, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
	if err != nil {
		p.t.Fatal(err)
	}
	if len(b) > maxPictureSize {
		p.t.Errorf("the picture %s has %d bytes, want at most %d", name, len(b), maxPictureSize)
	}
	if *pictures == "" {
		return
	}
	if err := os.WriteFile(filepath.Join(*pictures, name+".png"), b, 0o666); err != nil {
		p.t.Fatal(err)
	}
}
