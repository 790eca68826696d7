package command

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"turnout/api"
	"turnout/internal/testwait"
	"turnout/scripts/testnode/inprocess"
)

// Erasing removes one person's click and sale, but keeps other people's records and all counts.
func TestClicksErase(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	n := turnout.StartIn(t, dir, "--drop-parameter", "Email")
	flags := n.Flags()
	run := func(args ...string) inprocess.Result { return turnout.Run(t, append(args, flags...)...) }
	run("links", "set", "deal", "https://store.example/?cid={click_id}&m={query.email}").Want(t, exitOK)
	mine, theirs := clickOn(n, "deal?sub1=mine&email=me@example.com"), clickOn(n, "deal?sub1=theirs")
	sales := filepath.Join(t.TempDir(), "sales.csv")
	if err := os.WriteFile(sales, fmt.Appendf(nil, "click_id,payout,txid\n%s,5,o1\n%s,7,o2\n", mine, theirs), 0o600); err != nil {
		t.Fatal(err)
	}
	run("import", "conversions", sales).Want(t, exitOK, "2 booked")
	read := func() string { return string(n.Call(http.StatusOK, "GET", "/v1/clicks?after=0", "")) }
	testwait.Equal(t, "the sales are in the log", 2, func() int { return strings.Count(read(), `"type":"conversion"`) })
	if before := read(); strings.Contains(before, "example.com") || !strings.Contains(before, "sub1") {
		t.Errorf("a dropped parameter is in a record:\n%s", before)
	}
	out := run("clicks", "erase", "--click-id", strings.ToUpper(mine)).Want(t, exitOK).Out
	var receipt struct{ Nodes []api.EraseResult }
	if err := json.Unmarshal([]byte(out), &receipt); err != nil || len(receipt.Nodes) != 1 || receipt.Nodes[0].Clicks != 1 || receipt.Nodes[0].Conversions != 1 ||
		fmt.Sprint(receipt.Nodes[0].ClickIDs) != "["+mine+"]" {
		t.Errorf("got the receipt %s, %v", out, err)
	}
	after := read()
	if strings.Contains(after, mine) || strings.Contains(after, `"sub1":"mine"`) || strings.Count(after, theirs) < 2 || strings.Count(after, "\n") != 4 {
		t.Errorf("want %s erased and %s not:\n%s", mine, theirs, after)
	}
	run("clicks", "erase").Want(t, exitUsage, "want --click-id")
	run("clicks", "erase", "--visitor", "me").Want(t, exitFailure, "too short")
}
