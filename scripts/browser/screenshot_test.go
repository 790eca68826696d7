package browser

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

var (
	demo     = flag.String("demo", "", "data `directory` that scripts/demo has made")
	pictures = flag.String("pictures", "", "`directory` for the screenshots of the README; if empty, they aren't saved")
)

// maxPictureSize limits the size of a screenshot in the README, in bytes.
const maxPictureSize = 250_000

// TestDemoScreenshots checks the overview and the reports with the demo data, and takes the README's
// screenshots.
func TestDemoScreenshots(t *testing.T) {
	if *demo == "" {
		t.Fatal("-demo must name a data directory; scripts/test console does it")
	}
	dir := filepath.Join(t.TempDir(), "data")
	if out, err := exec.Command("cp", "-a", *demo, dir).CombinedOutput(); err != nil {
		t.Fatalf("copy the demo: %v: %s", err, out)
	}
	n := startNodeIn(t, dir)
	// Saving the settings while targets aren't checked clears the demo's broken target, and its notice.
	n.muteMachineAlerts()
	p := openPage(t)
	zone := p.useEveningZone() // Today's chart is then nearly full.
	p.signInAs(n, n.createToken(`{"name":"Marketing","scopes":["admin"]}`))
	p.waitText("summer/sandals", "instagram.com", "Compared with", "All systems normal")
	p.waitGone("broken destination")
	p.checkAccessibility("overview")
	p.takePictures("console")

	var report struct{ Total struct{ Clicks int } }
	n.get("/v1/reports?"+p.run(`const { query } = (await find.module("ui/period.js")).readPeriod(new URLSearchParams("since=7d"));
		return new URLSearchParams({ since: query.since, tz: `+quoted(zone)+` })`), &report)
	for _, by := range []string{"day", "country", "hour", "tag,day", "link"} {
		p.visit("reports?by=" + by)
		rows := p.table("Report")
		if got := strings.ReplaceAll(rows[len(rows)-1]["Clicks"], ",", ""); got != strconv.Itoa(report.Total.Clicks) {
			t.Errorf("the report by %s has %s clicks in total, want %d", by, got, report.Total.Clicks)
		}
	}
	p.screenshot("report-by-link")
	p.visit("reports?by=country&compare=previous&chart=revenue", "Compared with")
	p.waitFor(`document.querySelector(".plot .comparison") && document.querySelector(".previous .change")`)
	p.visit("link?slug=summer%2Fsale", "Split test")
	p.screenshot("link-with-split")
}

// takePictures captures the top of the page in both color schemes, and saves it if -pictures is set.
func (p *page) takePictures(name string) {
	p.t.Helper()
	p.run(`document.activeElement.blur(); scrollTo(0, 0)`)
	for _, scheme := range []string{"dark", "light"} {
		p.setColorScheme(scheme)
		p.waitLoaded()
		b, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
		if err != nil {
			p.t.Fatal(err)
		}
		if len(b) > maxPictureSize {
			p.t.Errorf("the %s picture has %d bytes, want at most %d", scheme, len(b), maxPictureSize)
		}
		if *pictures == "" {
			continue
		}
		if err := os.WriteFile(filepath.Join(*pictures, name+"-"+scheme+".png"), b, 0o666); err != nil {
			p.t.Fatal(err)
		}
	}
}
