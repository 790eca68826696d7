package browser

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"
)

// wantColumn checks the cells of a column in the table with the given label, including its total.
func (p *page) wantColumn(label, title string, want ...string) {
	p.t.Helper()
	wait.NoError(p.t, "the table has the column", func() error {
		var got []string
		for _, row := range p.table(label) {
			got = append(got, row[title])
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("the column %s of %s has %q, want %q", title, label, got, want)
		}
		return nil
	})
}

// reportSale sends a postback for the click that was redirected to location.
func (n *node) reportSale(location, query string) {
	n.t.Helper()
	_, id, _ := strings.Cut(location, "cid=")
	res, err := http.Get(n.visitor + "/_/postback?click_id=" + id + "&" + query)
	if err != nil {
		n.t.Fatal(err)
	}
	res.Body.Close()
	if res.StatusCode >= 300 {
		n.t.Fatalf("the postback got the status %d", res.StatusCode)
	}
}

// clickDay returns the date, in UTC, of the latest sale's click.
func (n *node) clickDay() string {
	n.t.Helper()
	var list struct {
		Conversions []struct {
			ClickedAt time.Time `json:"clicked_at"`
		}
	}
	n.get("/v1/conversions", &list)
	return list.Conversions[0].ClickedAt.UTC().Format(time.DateOnly)
}

// waitForTotals waits until reports have the given numbers of clicks and sales, and the sales are attributed.
func (n *node) waitForTotals(clicks, sales int) {
	n.t.Helper()
	wait.NoError(n.t, "the report is complete", func() error {
		var report struct{ Total struct{ Clicks, Sales int } }
		n.get("/v1/reports", &report)
		if report.Total.Clicks != clicks || report.Total.Sales != sales {
			return fmt.Errorf("the report has %+v, want %d clicks and %d sales", report.Total, clicks, sales)
		}
		return nil
	})
	n.waitForAttribution()
}

func TestReportsFilterSortAndExport(t *testing.T) {
	n := startNode(t)
	n.call("PATCH", "/v1/settings", `{"conversions":{"allowed_sources":["127.0.0.0/8"]}}`)
	n.call("PUT", "/v1/links/go/summer", `{"target":"https://store.example/?cid={click_id}","tags":["summer"]}`)
	n.call("PUT", "/v1/links/v1.2/hats", `{"target":"https://store.example/?cid={click_id}"}`)
	n.reportSale(n.visit("/go/summer?utm_campaign="+url.QueryEscape(xssPayload), "DE", "203.0.113.1", windowsChrome), "payout=100&currency=EUR&txid=1")
	n.call("POST", "/v1/import/costs", "day,link,cost\n"+n.clickDay()+",go/summer,40\n")
	for i, country := range []string{"FR", "FR", "DE"} {
		n.visit("/v1.2/hats", country, fmt.Sprintf("203.0.113.%d", i+2), windowsChrome)
	}
	n.waitForTotals(4, 1)
	p := openPage(t)
	zone := p.useEveningZone()
	p.signIn(n)
	p.visit("reports")
	p.click("Amounts by currency")
	p.waitText("100.00 EUR, -40.00 USD", "To see one total, set exchange rates")
	p.waitFigure("profit", "100.00 EUR +1 more")
	p.waitFor(`document.querySelector(".plot").ariaValueMax === "6"`) // "Last 7 days" has seven dates.

	p.click("exchange rates")
	p.fill("1 EUR in USD", "1.1")
	p.click("Save", "Currencies")
	wait.NoError(t, "the rate is saved", func() error {
		if settings := string(n.call("GET", "/v1/settings", "")); !strings.Contains(settings, `"1.1"`) {
			return fmt.Errorf("the settings lack the rate: %s", settings)
		}
		return nil
	})
	p.visit("reports?columns=clicks,visitors,conversion_rate,earnings_per_click,cost_per_sale,roi", "include the sales of unpaid traffic")
	p.click("Conversion rate")
	for title, want := range map[string][]string{
		"Link":               {"go/summer", "v1.2/hats", "Total"},
		"Clicks":             {"1", "3", "4"},
		"Visitors":           {"~1", "~3", "~4"},
		"Conversion rate":    {"100.00%", "0.00%", "25.00%"},
		"Earnings per click": {"≈ 110.00 USD", "–", "≈ 27.50 USD"},
		"Cost per sale":      {"40.00 USD", "–", "40.00 USD"},
		"ROI":                {"175%", "–", "175%"},
	} {
		p.wantColumn("Report", title, want...)
	}
	p.waitFigure("profit", "≈ 70.00 USD")
	p.click("Conversion rate")
	p.wantColumn("Report", "Link", "v1.2/hats", "go/summer", "Total")
	p.fill("Chart", "Revenue")
	p.waitFor(`document.querySelector(".plot").ariaValueText.endsWith("Revenue in USD: ≈ 110.00 USD")`)
	p.checkAccessibility("reports")

	p.click("Filter")
	p.fill("Search filters and countries", "germany")
	p.checkAccessibility("filter-dialog")
	p.click("Germany Country")
	p.wantColumn("Report", "Clicks", "1", "1", "2")
	p.click("Filter")
	p.click("Link")
	p.click("v1.2/hats 1 click")
	p.wantColumn("Report", "Link", "v1.2/hats", "Total")
	p.click("Export")
	p.click("CSV")
	if file := p.download(); !strings.HasPrefix(file.Name, "report-link-") || !strings.Contains(string(file.Content), "\nv1.2/hats,1,") {
		t.Errorf("%s isn't the filtered report:\n%s", file.Name, file.Content)
	}
	p.click("Remove the filter Link")
	p.click("Remove the filter Country")

	p.fill("Group by", "Tag")
	p.click("summer")
	p.wantColumn("Report", "Link", "go/summer", "Total")
	p.click("Remove the filter Tag")
	p.fill("Group by", "UTM campaign")
	p.wantColumn("Report", "UTM campaign", "Not set", xssPayload, "Total")
	p.fill("Group by", "Country")
	p.fill("Then by", "Link")
	p.wantColumn("Report", "Country", "France", "Germany", "Germany", "Total")

	p.click("Columns")
	p.click("Leads")
	p.checkAccessibility("columns-dialog")
	p.click("Apply")
	p.wantColumn("Report", "Leads", "0", "0", "0", "0")
	p.fill("Then by", "Day")
	p.waitFor(`document.querySelector(".legend")?.innerText.includes("Germany in USD")`)

	location, err := time.LoadLocation(zone)
	if err != nil {
		t.Fatal(err)
	}
	today := time.Now().In(location).Format(time.DateOnly)
	p.visit("reports?by=country&compare=previous", "Compared with")
	p.fill("Period", "Custom range…")
	p.fill("First day", today)
	p.checkAccessibility("range-dialog")
	p.click("Apply")
	p.waitFor(`location.hash.includes("since=` + today + `&until=` + today + `")`)
	p.wantColumn("Report", "Clicks", "2 0", "2 0", "4 0")
	p.click("Time zone: " + p.run("return Intl.DateTimeFormat().resolvedOptions().timeZone"))
	p.fill("Search time zones", "new york")
	p.click("America/New York")
	p.waitFor(`location.hash.includes("tz=America%2FNew_York")`)
}

func TestPeriodsBeginAtMidnightInTheirTimeZone(t *testing.T) {
	p := openPage(t)
	p.signIn(startNode(t))
	for address, want := range map[string]string{
		"since=2024-03-31&until=2024-03-31&tz=Europe/Berlin":    "2024-03-30T23:00:00.000Z 2024-03-31T22:00:00.000Z", // 23 hours
		"since=2024-09-08&until=2024-09-08&tz=America/Santiago": "2024-09-08T04:00:00.000Z 2024-09-09T03:00:00.000Z", // no midnight
		"since=2024-02-29&until=2024-02-01&tz=Asia/Kathmandu":   "2024-01-31T18:15:00.000Z 2024-02-29T18:15:00.000Z", // reversed
	} {
		got := p.run(`const { query } = (await find.module("ui/period.js")).readPeriod(new URLSearchParams(` + quoted(address) + `));
			return query.since + " " + query.until`)
		if got != want {
			t.Errorf("%s is the period %s, want %s", address, got, want)
		}
	}
	p.visit("reports?since=2024-02-31&tz=Nowhere&by=nothing,day,hour&sort=constructor&chart=x", "No data for this period.")
}

func TestReportsShowWarningsAndTheCountryCredit(t *testing.T) {
	n := startNode(t)
	n.call("PUT", "/v1/links/go/summer", `{"target":"https://store.example/"}`)
	n.visit("/go/summer", "DE", "203.0.113.1", windowsChrome)
	p := openPage(t)
	p.signIn(n)
	n.waitForTotals(1, 0)
	// A single node without a country database has neither, so they are added to its responses.
	p.run(`const original = fetch;
		const additions = {
			"/v1/reports": { warnings: ["node b is missing since 2024-05-01T10:00:00Z"] },
			"/v1/geoip": { credit: { text: "Countries by Example", url: "https://geo.example/" } },
		};
		globalThis.fetch = async (address, options) => {
			const [response, addition] = [await original(address, options), additions[address.split("?")[0]]];
			return addition ? Response.json({ ...(await response.json()), ...addition }) : response;
		}`)
	for _, address := range []string{"reports?by=country&tz=Europe/Berlin", "?since=7d&tz=Europe/Berlin"} {
		p.visit(address, "These numbers are incomplete. Node b is missing since 1 May 2024 12:00.", "Germany", "Countries by Example")
	}
}

func TestLiveClicksExplainVerdicts(t *testing.T) {
	n := startNode(t)
	n.call("PUT", "/v1/links/go/summer", `{"target":"https://store.example/"}`)
	n.visit("/go/summer", "FR", "203.0.113.2", windowsChrome)
	for range 14 {
		n.visit("/go/summer", "DE", "203.0.113.1", windowsChrome)
	}
	p := openPage(t)
	p.signIn(n)
	const reason = "Suspect The same visitor clicked this link more than 12 times in 5 minutes"
	p.visit("clicks", "France, Desktop, Windows, Chrome", "news.example")
	p.waitFor(`find.table("Live clicks").length === 15`)
	p.checkAccessibility("live-clicks")

	p.click("Pause")
	p.waitText("Paused")
	n.visit("/"+url.PathEscape(xssPayload), "IT", "203.0.113.3", xssPayload)
	if rows := p.table("Live clicks"); len(rows) != 15 {
		t.Errorf("the paused table has %d rows, want 15", len(rows))
	}
	p.click("Resume")
	p.waitText(xssPayload, "No such link")

	n.waitForTotals(15, 0)
	p.visit("reports?by=country&columns=suspects")
	p.click("2", "Germany")
	p.wantColumn("Live clicks", "Result", reason, reason)
}

func TestSplitResultsNameTheWinner(t *testing.T) {
	n := startNode(t)
	n.call("PATCH", "/v1/settings", `{"conversions":{"allowed_sources":["127.0.0.0/8"]}}`)
	n.call("PUT", "/v1/links/test", `{"target":"https://store.example/","split":[{"name":`+quoted(xssPayload)+`,"target":"https://store.example/a?cid={click_id}","weight":1},
		{"target":"https://store.example/b","weight":1}]}`)
	// All visitors of the first variant buy. That is significant once each variant has twelve clicks.
	var sales, others int
	for i := 0; sales < 12 || others < 12; i++ {
		if location := n.visit("/test", "DE", fmt.Sprintf("203.0.%d.1", i), windowsChrome); strings.Contains(location, "cid=") {
			n.reportSale(location, "payout=10")
			sales++
		} else {
			others++
		}
	}
	n.waitForTotals(sales+others, sales)
	p := openPage(t)
	p.signIn(n)
	const verdict = xssPayload + " sells best, and its advantage is statistically significant"
	p.visit("reports?by=link,variant", verdict)
	p.visit("link?slug=test", verdict)
	p.wantColumn("Variants", "Variant", xssPayload+" Winner", "https://store.example/b")
	p.wantColumn("Variants", "Sales", fmt.Sprint(sales), "0")
	p.checkAccessibility("link-stats")
	p.click("Desktop")
	p.waitFor(`location.hash.includes("slug=test") && location.hash.includes("filter=device%3Adesktop")`)
	p.waitFigure("clicks", fmt.Sprint(sales+others))
}
