//go:build slow

package node_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"turnout/sales/salesapi"
	"turnout/scripts/testnode/inprocess"
)

func TestEarningsWithoutClickIDs(t *testing.T) {
	t.Parallel()
	n := turnout.Start(t)
	for slug, tags := range map[string]string{"kite": `"toys"`, "atlas": `"books","sale"`, "plain": ""} {
		n.Call(201, "PUT", "/v1/links/"+slug, `{"target":"https://store.example/","tags":[`+tags+`]}`)
	}
	n.Call(201, "PUT", "/v1/partners/leo", `{"tags":["toys"],"commission":{"percent":"10"}}`)
	day := time.Now().UTC().AddDate(0, 0, -2).Format(time.DateOnly)
	importFile := func(query string, kite int) (result salesapi.CostImportResult) {
		t.Helper()
		file := fmt.Sprintf("Date Shipped,Tracking ID,Ad Fees($)\n%s,blog-20,%d.00\n%[1]s,news-20,2.00\n", day, kite)
		if err := json.Unmarshal([]byte(n.Call(200, "POST", "/v1/import/earnings?"+query, file)), &result); err != nil {
			t.Fatal(err)
		}
		return result
	}
	want := func(n *inprocess.Node, token, query, want string) {
		t.Helper()
		if got := revenueReport(n, token, query); got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
	const assign = "assign=Blog-20=kite&assign=news-20=tag:books"
	importFile(assign+"&dry_run=true", 1)
	want(n, "", "by=link", "= ")
	importFile(assign+"&save_mapping=amazon", 1)
	for query, rows := range map[string]string{
		"by=link":                      "(tag books):2 kite:1 = 3",
		"by=tag":                       "books:2 toys:1 = 3",
		"by=domain":                    "(earnings):2 *:1 = 3",
		"by=day":                       day + ":3 = 3",
		"by=hour":                      "other:3 = 3",
		"by=country":                   "(earnings):3 = 3",
		"by=country,link":              "(earnings):2 (earnings):1 = 3",
		"by=partner":                   "(none):3 = 3",
		"by=link&since=24h":            "= ",
		"by=link&slug=kite":            "kite:1 = 1",
		"by=link&slug=plain":           "= ",
		"by=link&slug=atlas":           "= !",
		"by=link&tag=books":            "(tag books):2 = 2",
		"by=link&tag=sale":             "= !",
		"by=link&filter=country:DE":    "= !",
		"by=link&filter=partner:leo":   "= ",
		"by=day&filter=partner:(none)": day + ":3 = 3",
	} {
		want(n, "", query, rows)
	}
	for binding, rows := range map[string]string{`"partner":"leo"`: "= ", `"tags":["toys"]`: "kite:1 = 1"} {
		var created struct{ Token string }
		if err := json.Unmarshal([]byte(n.Call(201, "POST", "/v1/tokens", `{"scopes":["reports:read"],`+binding+`}`)), &created); err != nil {
			t.Fatal(err)
		}
		want(n, created.Token, "by=link", rows)
	}

	correction := importFile("mapping=amazon&assign=blog-20=plain", 5)
	want(n, "", "by=link", "(tag books):2 plain:5 = 7")
	if changes := n.Call(200, "GET", "/v1/changes?limit=1", ""); !strings.Contains(changes, `"what":"earnings"`) {
		t.Errorf("the latest change is %s", changes)
	}
	n.Call(200, "POST", "/v1/changes/"+correction.Change+"/undo", "")
	want(n, "", "by=link", "(tag books):2 kite:1 = 3")

	restored := turnout.Start(t)
	restored.Call(200, "POST", "/v1/restore", n.Call(200, "GET", "/v1/backup", ""))
	want(restored, "", "by=link", "(tag books):2 kite:1 = 3")

	importFile("mapping=amazon&remove=true", 1)
	want(n, "", "by=link", "= ")
}
