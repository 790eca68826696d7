package postbacklog

import (
	"strings"
	"testing"

	"turnout/sales/salesapi"
)

func TestEraseDeletesThePostbacksOfAClick(t *testing.T) {
	l, _ := open(t, t.TempDir())
	mine, theirs := strings.Repeat("a1", 20), strings.Repeat("b2", 20)
	addPostback(l, "click_id="+mine+"&txid=1&email=jo", booked)
	addPostback(l, "click_id="+theirs+"&txid=2", booked)
	addPostback(l, "unknown_name=partner0"+strings.ToUpper(mine)+"&txid=3", refused)
	if n, err := l.Erase([]string{mine}); n != 2 || err != nil {
		t.Errorf("Erase = %d, %v; want 2", n, err)
	}
	addPostback(l, "click_id="+theirs+"&txid=4", booked)
	got := ""
	for _, p := range list(t, l, salesapi.PostbackFilter{}) {
		got += p.TxID
	}
	if got != "42" {
		t.Errorf("the log has the orders %q, want 4 and 2", got)
	}
}
