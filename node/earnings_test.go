package node_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"turnout/api"
	"turnout/scripts/testnode/inprocess"
)

// revenueReport returns the rows of a report that have revenue, and its total, as in "a:1 b:2 = 3". It
// adds "!" for a warning about earnings.
func revenueReport(n *inprocess.Node, token, query string) string {
	n.T.Helper()
	as := *n
	if token != "" { // A Node reads its token from its directory.
		as.Dir = n.T.TempDir()
		if err := os.WriteFile(filepath.Join(as.Dir, "admin.token"), []byte(token), 0o600); err != nil {
			n.T.Fatal(err)
		}
	}
	var report struct {
		By, Warnings []string
		Rows         []map[string]any
		Total        api.ReportCounts
	}
	if err := json.Unmarshal([]byte(as.Call(200, "GET", "/v1/reports?sort=name&"+query, "")), &report); err != nil {
		n.T.Fatal(err)
	}
	var text string
	for _, row := range report.Rows {
		if amount := row["revenue"].(map[string]any)["USD"]; amount != nil {
			text += fmt.Sprintf("%v:%v ", row[report.By[0]], amount)
		}
	}
	if total := report.Total; total.Conversions != 0 || len(total.Commission) > 0 || total.Profit["USD"] != total.Revenue["USD"] {
		n.T.Errorf("%s: the total is %+v, want the revenue as profit, and no conversions", query, total)
	}
	return strings.ReplaceAll(text+"= "+report.Total.Revenue["USD"], ".00", "") + strings.Repeat("!", strings.Count(fmt.Sprint(report.Warnings), "earnings"))
}
