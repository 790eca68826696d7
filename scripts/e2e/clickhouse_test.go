//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"turnout/api"
	"turnout/internal/money"
	"turnout/internal/testwait"
	"turnout/scripts/testsize"
)

// TestClickHouse ships a cluster's clicks and sales to ClickHouse, while inserts fail in several
// ways, ClickHouse and a node are killed, a sink is rewound, and a node is destroyed. The queries of
// docs/warehouses.md must then equal the cluster's reports. With the tag "slow", there are a million
// clicks.
func TestClickHouse(t *testing.T) {
	t.Parallel()
	const rounds = 5
	total := testsize.Choose(5_000, 1_000_000)
	c := startClickHouse(t)
	c.query(clickHouseSchema(t))
	front := startFaultyFront(t, c.addr)
	flags := func(id string) []string {
		return []string{"--sink", "warehouse=clickhouse://" + id + "@" + front.addr + "?age=" + testsize.Choose("50ms", "2s"),
			"--trusted-proxy", "127.0.0.1", "--country-header", "X-Country"}
	}
	a := startMember(t, "a", "", "", flags("a")...)
	token := a.joinToken(2)
	b, doomed := startMember(t, "b", a.cluster(), token, flags("b")...), startMember(t, "c", a.cluster(), token, flags("c")...)
	nodes := []*node{a, b, doomed}
	waitVoters(t, nodes)
	a.call(200, "PATCH", "/v1/settings", `{"fraud":{"block":["10.1.0.0/16"],"referrers":["spam.example"],"signals":{"referrer":{"points":60}}}}`)
	a.putLink("other", "https://store.example/other?cid={click_id}")
	openDeal(nodes...)

	sales := 0
	for round := range rounds {
		for i, id := range sendMixedClicks(t, nodes, uint64(round), total/rounds) {
			versions := saleVersions[i%len(saleVersions)]
			for _, version := range versions {
				nodes[i%len(nodes)].book(id, "txid=1&"+version)
			}
			sales += len(versions)
		}
		switch round {
		case 0:
			a.waitSink("warehouse", "has shipped records", func(s sinkStatus) bool { return s.Acked > 10 })
			a.call(200, "POST", "/v1/sinks/warehouse/rewind", `{"offset":7}`)
			front.mute("b")
		case 1:
			front.awaitLostResponse(t)
			b.kill()
			front.mute("")
			b.start()
			waitVoters(t, nodes)
		case 2:
			c.kill()
			c.start()
		case 3:
			c.query("SYSTEM STOP MERGES turnout.clicks") // This leaves the duplicates for FINAL.
			front.mute("c")
		}
	}
	front.awaitLostResponse(t)
	testwait.True(t, "all sales are in the log", func() bool {
		return sampleValue(t, string(doomed.call(200, "GET", "/metrics", nil)), "turnout_conversions_waiting") == 0
	})
	waitCopied(doomed, nodes)
	doomed.kill()
	try(t, os.RemoveAll(doomed.dir))
	front.mute("")
	a.removeMember("c")

	const counts = "SELECT (SELECT count() FROM turnout.clicks FINAL), (SELECT count() FROM turnout.sales FINAL)"
	testwait.Within(5*time.Minute).NoError(t, "each record is in ClickHouse once", func() error {
		if got, want := c.text(counts), fmt.Sprintf("%d|%d", total, sales); got != want {
			return fmt.Errorf("got %s clicks and sales, want %s", got, want)
		}
		return nil
	})
	c.want("SELECT count() > "+strconv.Itoa(total)+" FROM turnout.clicks", "1") // There were duplicates.
	for by, expression := range map[string]string{
		"country": "country", "device": "device", "link": "link", "sub1": "query['sub1']", "referrer": "domainWithoutWWW(referrer)",
	} {
		compareWithReport(t, c, a, by, expression)
	}
	t.Logf("%d clicks and %d versions of sales in %d inserts; %s rows of clicks without FINAL", total, sales, front.inserts.Load(), c.text("SELECT count() FROM turnout.clicks"))
}

// saleVersions lists the postbacks of several kinds of sale. The default currency is USD.
var saleVersions = [][]string{
	{"payout=12.50"},
	{"status=lead&payout=0.005", "status=sale&payout=7"},
	{"payout=200", "status=refund&payout=20.01"},
	{"payout=30", "status=rejected"},
	{"payout=40", "payout=37.5&currency=EUR"},
}

// sendMixedClicks sends count visits of various kinds to the nodes. It returns the IDs of every
// hundredth, which is a click.
func sendMixedClicks(t *testing.T, nodes []*node, seed uint64, count int) []string {
	const workers = 6
	client := &http.Client{CheckRedirect: visitor.CheckRedirect, Timeout: time.Minute, Transport: &http.Transport{MaxIdleConnsPerHost: workers}}
	defer client.CloseIdleConnections()
	buyers := make([]string, count/100)
	var wg sync.WaitGroup
	for worker := range workers {
		wg.Go(func() {
			r := rand.New(rand.NewPCG(seed, uint64(worker)))
			pick := func(values ...string) string { return values[r.IntN(len(values))] }
			for i := worker; i < count; i += workers {
				slug := pick("deal", "deal", "other")
				if i%500 == 1 {
					slug = "missing"
				}
				query := url.Values{"sub1": {pick("anna", "bert", "李娜", `"\'`, "")},
					"cost": {pick("0.12", "0,12", "0,123", "1,234", "1,2345", " 3 ", "2e-3", "1e2", "-1", "$1", "10000", "10000.01", ".5", "0.0000000019", "")}}
				req, err := http.NewRequest("GET", "http://"+nodes[i/100%len(nodes)].visitor+"/"+slug+"?"+query.Encode(), nil)
				if err != nil {
					t.Error(err)
					return
				}
				req.Header.Set("User-Agent", phone)
				if i%100 != 0 {
					req.Header.Set("User-Agent", pick(phone, phone, phone, "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0", "curl/8.5.0", "WhatsApp/2.23.20.0"))
				}
				req.Header.Set("X-Forwarded-For", fmt.Sprintf("10.%d.%d.%d", r.IntN(16), r.IntN(256), r.IntN(256)))
				req.Header.Set("Accept-Language", "en")
				req.Header.Set("X-Country", pick("DE", "DE", "FR", "US", ""))
				req.Header.Set("Referer", pick("https://www.blog.example/post", "https://news.example/", "https://spam.example/", ""))
				res, err := client.Do(req)
				if err != nil {
					t.Error(err)
					return
				}
				io.Copy(io.Discard, res.Body)
				res.Body.Close()
				if i%100 == 0 {
					_, buyers[i/100], _ = strings.Cut(res.Header.Get("Location"), "cid=")
				}
			}
		})
	}
	wg.Wait()
	if t.Failed() {
		t.FailNow()
	}
	return buyers
}

// compareWithReport runs the documented queries with expression in place of the country, and compares
// them with the node's report by the dimension by.
func compareWithReport(t *testing.T, c *clickHouse, n *node, by, expression string) {
	t.Helper()
	page, err := os.ReadFile("../../docs/warehouses.md")
	try(t, err)
	var queries []string
	for _, block := range fenced.FindAllStringSubmatch(string(page), -1) {
		if strings.HasPrefix(block[2], "SELECT country") {
			queries = append(queries, strings.NewReplacer("country", expression, "2026-12-20", "2020-01-01").Replace(block[2]))
		}
	}
	if len(queries) != 2 {
		t.Fatalf("the page has %d queries by country, want 2", len(queries))
	}
	// The keys have the form "DE clicks". Figures of zero are left out.
	got, visitors := map[string]string{}, map[string]float64{}
	add := func(figures map[string]string, key string, value any) {
		amount, ok := money.ParseDecimal(fmt.Sprint(value))
		if !ok {
			t.Fatalf("%s is %q, want a number", key, value)
		}
		sum, _ := money.ParseDecimal(figures[key])
		if figures[key] = sum.Add(amount).String(); figures[key] == "0" {
			delete(figures, key)
		}
	}
	for _, row := range c.query(queries[0]) {
		visitors[row[0]], err = strconv.ParseFloat(row[2], 64)
		try(t, err)
		for i, name := range map[int]string{1: "clicks", 3: "suspects", 4: "invalid", 5: "bots", 6: "cost USD"} {
			add(got, row[0]+" "+name, row[i])
		}
	}
	for _, row := range c.query(queries[1]) {
		add(got, row[0]+" conversions", row[2])
		add(got, row[0]+" revenue "+row[1], row[3])
	}

	var report struct {
		Rows  []json.RawMessage
		Total api.ReportCounts
	}
	testwait.Equal(t, "the queries equal the report by "+by, got, func() map[string]string {
		try(t, json.Unmarshal(n.call(200, "GET", "/v1/reports?by="+by, nil), &report))
		want := map[string]string{}
		for _, raw := range report.Rows {
			value, row := decodeReportRow(t, raw, by)
			for name, count := range map[string]int64{"clicks": row.Clicks, "suspects": row.Suspects, "invalid": row.Invalid, "bots": row.Bots, "conversions": row.Conversions} {
				add(want, value+" "+name, count)
			}
			for name, amounts := range map[string]map[string]string{"cost": row.Cost, "revenue": row.Revenue} {
				for currency, amount := range amounts {
					add(want, value+" "+name+" "+currency, amount)
				}
			}
		}
		return want
	})
	for _, raw := range report.Rows {
		// Both are estimates, and the report's standard error is 1.6 %.
		if value, row := decodeReportRow(t, raw, by); math.Abs(float64(row.Visitors)-visitors[value]) > visitors[value]/10+2 {
			t.Errorf("%s %q: the report has %d visitors, and the query %g", by, value, row.Visitors, visitors[value])
		}
	}
	if all := report.Total; min(all.Clicks, all.Suspects, all.Invalid, all.Bots, all.Rejected) == 0 || len(all.Revenue) != 2 || len(all.Cost) != 1 {
		t.Errorf("the traffic lacks some kind of visit or sale: %+v", all)
	}
}

func decodeReportRow(t *testing.T, raw json.RawMessage, by string) (value string, counts api.ReportCounts) {
	t.Helper()
	var fields map[string]any
	try(t, json.Unmarshal(raw, &fields))
	try(t, json.Unmarshal(raw, &counts))
	return strings.TrimPrefix(fmt.Sprint(fields[by]), "(none)"), counts
}

// A faultyFront is a proxy for ClickHouse that makes three of every eight inserts fail.
type faultyFront struct {
	addr    string
	inserts atomic.Int64
	muted   atomic.Pointer[mutedUser]
}

// A mutedUser is a user whose clicks are inserted, but who gets no response to them.
type mutedUser struct {
	name string
	lost atomic.Bool // whether a response was lost
}

func startFaultyFront(t *testing.T, target string) *faultyFront {
	f := new(faultyFront)
	f.mute("")
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: target})
	proxy.ErrorLog = log.New(io.Discard, "", 0)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, _, _ := r.BasicAuth()
		exception := func(code string) {
			w.Header().Set("X-ClickHouse-Summary", "{}")
			w.Header().Set("X-ClickHouse-Exception-Code", code)
		}
		switch n, muted := f.inserts.Add(1), f.muted.Load(); {
		case user == muted.name && strings.Contains(r.URL.Query().Get("query"), ".clicks"):
			response := httptest.NewRecorder()
			proxy.ServeHTTP(response, r)
			if response.Code == http.StatusOK {
				muted.lost.Store(true)
			}
			panic(http.ErrAbortHandler)
		case n%8 == 1: // The rows are inserted, but the response is lost.
			proxy.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		case n%8 == 4: // The status is 200, but nothing is inserted.
			io.Copy(io.Discard, r.Body)
			exception("210")
		case n%8 == 5: // The rows are inserted, but ClickHouse isn't sure.
			proxy.ServeHTTP(httptest.NewRecorder(), r)
			exception("319")
		default:
			proxy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	f.addr = server.Listener.Addr().String()
	return f
}

// mute replaces the muted user. The empty name stands for nobody.
func (f *faultyFront) mute(name string) { f.muted.Store(&mutedUser{name: name}) }

func (f *faultyFront) awaitLostResponse(t *testing.T) {
	t.Helper()
	testwait.True(t, "an insert of the muted user is unconfirmed", f.muted.Load().lost.Load)
}
