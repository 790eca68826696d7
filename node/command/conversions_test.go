package command

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"turnout/sales/salesapi"
	"turnout/scripts/testnode/inprocess"
)

// A salesNode is a node that accepts postbacks without a token.
type salesNode struct {
	t     *testing.T
	flags []string
	base  string
	call  func(status int, method, path, body string) string
}

func startSalesNode(t *testing.T) *salesNode {
	n := turnout.Start(t)
	n.Call(200, "PATCH", "/v1/settings", `{"conversions":{"allowed_sources":["127.0.0.0/8"]}}`)
	return &salesNode{t: t, flags: n.Flags(), base: "http://" + n.Listen, call: n.Call}
}

func (n *salesNode) run(args ...string) inprocess.Result {
	n.t.Helper()
	return turnout.Run(n.t, append(args, n.flags...)...)
}

// get requests a path from the visitors' port, and returns the Location header.
func (n *salesNode) get(host, path string, status int) string {
	n.t.Helper()
	r, err := http.NewRequest("GET", n.base+path, nil)
	if err != nil {
		n.t.Fatal(err)
	}
	r.Host = host
	res, err := http.DefaultTransport.RoundTrip(r)
	if err != nil || res.StatusCode != status {
		n.t.Fatalf("GET %s: %v, %v, want status %d", path, res, err, status)
	}
	res.Body.Close()
	return res.Header.Get("Location")
}

func (n *salesNode) click(host, path string) (id string) {
	n.t.Helper()
	_, id, _ = strings.Cut(n.get(host, path, 302), "cid=")
	return id
}

func (n *salesNode) postback(clickID, query string) {
	n.t.Helper()
	n.get("go.example.com", "/_/postback?currency=EUR&click_id="+clickID+"&"+query, 200)
}

// orders returns the order numbers that turnout conversions lists with the given flags, following
// the cursors.
func (n *salesNode) orders(flags ...string) string {
	n.t.Helper()
	var orders []string
	for cursor := ""; ; {
		var page salesapi.ConversionPage
		out := n.run(append([]string{"conversions", "--json", "--cursor", cursor}, flags...)...).Want(n.t, exitOK).Out
		if err := json.Unmarshal([]byte(out), &page); err != nil {
			n.t.Fatal(err)
		}
		for _, c := range page.Conversions {
			orders = append(orders, c.TxID)
		}
		if page.NextCursor == nil {
			return strings.Join(orders, " ")
		}
		cursor = *page.NextCursor
	}
}

const salesTarget = "https://store.example/?cid={click_id}"

func TestListConversions(t *testing.T) {
	n := startSalesNode(t)
	n.run("links", "set", "shoes", salesTarget, "--tag", "summer").Want(t, exitOK)
	n.run("links", "set", "hats", salesTarget, "--domain", "go.example.com").Want(t, exitOK)
	n.run("partners", "set", "adnet", "--url", "http://127.0.0.1:1/", "--tags", "summer").Want(t, exitOK)
	shoes, hats := n.click("go.example.com", "/shoes?sub1=mail"), n.click("go.example.com", "/hats")
	n.postback(shoes, "txid=1&payout=10")
	n.postback(hats, "txid=2&payout=20&status=lead")
	n.postback(shoes, "txid=3&payout=30")
	n.postback(shoes, "txid=1&status=rejected")
	dir := t.TempDir()
	sales := filepath.Join(dir, "sales.csv")
	if err := os.WriteFile(sales, []byte("click_id,txid,payout,currency\n"+hats+",4,40.00,EUR\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.run("import", "conversions", sales).Want(t, exitOK)

	for flags, want := range map[string]string{
		"": "4 3 2 1", "--limit 1": "4 3 2 1", "--link shoes": "3 1", "--link go.example.com/hats": "4 2", "--link boots": "", "--prefix ha": "4 2",
		"--tag summer": "3 1", "--domain go.example.com": "4 2", "--partner adnet": "3 1", "--partner (none)": "4 2", "--status sale": "4 3",
		"--status rejected": "1", "--txid 2": "2", "--click-id " + hats: "4 2", "--since 1h": "4 3 2 1", "--until 1h": "", "--tag summer --status sale": "3",
	} {
		if got := n.orders(strings.Fields(flags)...); got != want {
			t.Errorf("with %q the orders are %q, want %q", flags, got, want)
		}
	}
	n.run("conversions", "list", "--limit", "2").Want(t, exitOK, "3      sale    30 EUR     shoes                adnet    postback  "+shoes, "there are more: add --cursor ")
	n.run("conversions", "--status", "paid").Want(t, exitUsage, `--status: is "paid", want lead, sale or rejected`)
	n.run("conversions", "--cursor", "x").Want(t, exitUsage, "--cursor: ")

	file := filepath.Join(dir, "all.csv")
	n.run("conversions", "--link", "shoes", "-o", file).Want(t, exitOK)
	b, err := os.ReadFile(file)
	if text := string(b); err != nil || strings.Count(text, "\n") != 3 || !strings.Contains(text, shoes+",3,sale,30,EUR,") || !strings.Contains(text, ",mail,") {
		t.Errorf("the file is %s, %v", b, err)
	}
}

func TestAddAndCorrectConversions(t *testing.T) {
	n := startSalesNode(t)
	n.run("links", "set", "shoes", salesTarget).Want(t, exitOK)
	id := n.click("go.example.com", "/shoes?sub1=mail")
	t.Setenv("TURNOUT_TOKEN", strings.TrimSpace(n.run("tokens", "create", "--scope", "admin", "--name", "Accounting").Want(t, exitOK).Out))
	n.postback(id, "txid=1&payout=100")

	add := []string{"conversions", "add", id, "--txid", "2", "--currency", "eur", "--payout"}
	n.run(append(add, "12.50")...).Want(t, exitOK, "sale    12.50 EUR  -       manual  Accounting", "mail")
	n.run(append(add, "12.50")...).Want(t, exitOK)
	n.run(append(add, "13")...).Want(t, exitFailure, "already has a conversion", "12.50 EUR")
	n.run("conversions", "add", "test", "--payout", "1").Want(t, exitUsage, "CLICK_ID: ")
	n.run("conversions", "add", id, "--txid", "3").Want(t, exitUsage, "--payout: is missing")

	n.run("conversions", "correct", "--txid", "1", "--payout", "80").Want(t, exitOK)
	n.run("conversions", "show", id, "--txid", "1").Want(t, exitOK, "100 EUR  -       postback  -", "80 EUR   -       manual    Accounting")
	n.run("report", "--by", "link").Want(t, exitOK, "92.50 EUR")
	n.run("conversions", "correct", id, "--txid", "2", "--status", "rejected").Want(t, exitOK, "rejected  12.50 EUR")
	n.run("report", "--by", "link").Want(t, exitOK, " 80.00 EUR")

	n.run("conversions", "show", id).Want(t, exitUsage, "--txid: the click has 2 conversions")
	n.run("conversions", "show", "--txid", "9").Want(t, exitFailure, `there is no conversion with the order number "9"`)
	n.run("conversions", "correct", "--txid", "1").Want(t, exitUsage, "wants --status, --payout or --currency")
}

func TestAddConversionsWithoutAClick(t *testing.T) {
	n := startSalesNode(t)
	n.run("links", "set", "shoes", salesTarget, "--tag", "mia").Want(t, exitOK)
	n.run("partners", "set", "mia", "--tags", "mia", "--commission", "10%").Want(t, exitOK)
	n.run("partners", "set", "tom", "--coupons", "TOM", "--commission", "20%").Want(t, exitOK)
	n.postback(n.click("go.example.com", "/shoes"), "txid=%231&payout=7&status=lead&currency=EUR")

	add := func(flags ...string) inprocess.Result {
		return n.run(append([]string{"conversions", "add", "--payout", "100"}, flags...)...)
	}
	add("--txid", "2", "--slug", "shoes").Want(t, exitOK, "shoes", "mia", "10.00 USD")
	add("--txid", "2", "--slug", "shoes").Want(t, exitOK)
	add("--txid", "3", "--partner", "tom").Want(t, exitOK, "tom", "20.00 USD")
	add("--txid", "3", "--partner", "mia").Want(t, exitFailure, "already a conversion")
	add("--txid", "1", "--partner", "mia").Want(t, exitFailure, "already a conversion")
	add("--partner", "mia").Want(t, exitUsage, "--txid: is missing")
	add("--txid", "4", "--partner", "eve").Want(t, exitUsage, `there is no partner "eve"`)
	add("--txid", "4", "--slug", "hats").Want(t, exitUsage, `there is no link "hats"`)
	n.run("report", "--by", "link", "--slug", "shoes").Want(t, exitOK, "7 EUR, 100 USD")

	refund := func(flags ...string) inprocess.Result {
		return n.run(append([]string{"conversions", "correct", "--txid", "3", "--refund"}, flags...)...)
	}
	refund("30", "--refund-id", "a").Want(t, exitOK, "70 USD")
	refund("30", "--refund-id", "a").Want(t, exitOK, "70 USD")
	refund("30").Want(t, exitFailure, "already booked")
	refund("30", "--refund-id", "b").Want(t, exitOK, "40 USD")
	n.run("statements", "tom").Want(t, exitOK, "refund", "8.00")

	n.run("conversions", "--totals", "--limit", "1").Want(t, exitOK, "sales           2", "leads           1", "7 EUR, 140 USD", "18.00 USD")
	n.run("conversions", "--totals", "--partner", "mia", "--status", "sale").Want(t, exitOK, "sales           1", "revenue         100 USD")
	n.run("conversions", "--totals", "--held").Want(t, exitOK, "sales           0")
	refund("40").Want(t, exitOK, "rejected")
	n.run("conversions", "--totals", "--partner", "tom").Want(t, exitOK, "rejected        1", "revenue         -")
}

// When a link passes to another partner, each partner's token sees only the sales of its own time.
func TestBoundTokensSeeOnlyTheirConversions(t *testing.T) {
	n := startSalesNode(t)
	tokens := map[string]string{}
	for _, name := range []string{"former", "current"} {
		n.run("partners", "set", name, "--url", "http://127.0.0.1:1/", "--tags", name+"-links").Want(t, exitOK)
		tokens[name] = strings.TrimSpace(n.run("tokens", "create", "--scope", "clicks:read", "--tag", name+"-links").Want(t, exitOK).Out)
	}
	n.run("links", "set", "other", salesTarget).Want(t, exitOK)
	n.postback(n.click("go.example.com", "/other"), "txid=0&payout=1")
	n.run("links", "set", "shoes", salesTarget, "--tag", "former-links").Want(t, exitOK)
	before := n.click("go.example.com", "/shoes")
	n.postback(before, "txid=1&payout=100")
	n.orders() // waits until the sale has its partner
	n.call(200, "PATCH", "/v1/links/shoes", `{"tags":["current-links"]}`)
	n.run("conversions", "add", n.click("go.example.com", "/shoes"), "--txid", "2", "--payout", "7").Want(t, exitOK, "admin on ")

	t.Setenv("TURNOUT_TOKEN", tokens["former"])
	if got := n.orders(); got != "1" {
		t.Errorf("the former partner sees the orders %q, want 1", got)
	}
	t.Setenv("TURNOUT_TOKEN", tokens["current"])
	for flags, want := range map[string]string{"": "2", "--partner former": "", "--txid 1": "", "--click-id " + before: "", "--link other": ""} {
		if got := n.orders(strings.Fields(flags)...); got != want {
			t.Errorf("with %q the current partner sees the orders %q, want %q", flags, got, want)
		}
	}
	n.run("conversions", "show", before).Want(t, exitFailure, "has no conversion")
	if out := n.run("conversions", "show", "--txid", "2").Want(t, exitOK, "current").Out; strings.Contains(out, "admin on") {
		t.Errorf("a bound token sees who entered a conversion:\n%s", out)
	}
	n.run("conversions", "correct", "--txid", "2", "--payout", "700").Want(t, exitFailure)
	file := filepath.Join(t.TempDir(), "mine.csv")
	n.run("conversions", "-o", file).Want(t, exitOK)
	if b, err := os.ReadFile(file); err != nil || strings.Count(string(b), "\n") != 2 || strings.Contains(string(b), "former") {
		t.Errorf("the current partner's file is %s, %v", b, err)
	}
}
