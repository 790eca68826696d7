package redirect_test

import (
	"bufio"
	"net/url"
	"strings"
	"testing"

	"turnout/raftstore/table"
	"turnout/redirect"
	"turnout/sales/files/partnerfile"
)

// FuzzProductLink checks that nothing after a partner's prefix leads to another host or removes the click ID.
func FuzzProductLink(f *testing.F) {
	for _, value := range hostileValues {
		f.Add(value)
		f.Add(url.PathEscape(value) + "?sub1=" + value)
	}
	f.Add("discount/MIA10?redirect=%2Fproducts%2F%25E5%25B8%25BD&variant=7&cid=1")

	i := &injectionTester{r: bufio.NewReaderSize(nil, 64<<10), n: &node{t: f, table: table.New()}}
	i.n.startWith(redirect.Options{Secrets: fixedSecrets}, i.n.table, &discardLog{})
	i.n.put(partnerfile.ShopLink("mia", "https://"+injectionHost+"/shoes?cid={click_id}"))
	i.send = i.sendOverPipe(f)
	if !i.get(f, "mia/products/hat", "") {
		f.Fatalf("%q is not a redirect", i.head)
	}
	i.wantNames = string(i.names)

	f.Fuzz(func(t *testing.T, rest string) {
		if len(rest) > 512 || strings.ContainsAny(rest, "\r\n") {
			return // FuzzConnection covers broken request heads
		}
		if !i.get(t, "mia/"+rest, "") {
			return
		}
		// After this prefix, no parser of URLs can find another host.
		if !strings.HasPrefix(string(i.location), "https://"+injectionHost+"/") {
			t.Fatalf("%q leads to %q", rest, i.location)
		}
		if u, err := url.Parse(string(i.location)); err != nil || len(u.Query().Get("cid")) < 20 {
			t.Fatalf("%q leads to %q, which has no click ID (%v)", rest, i.location, err)
		}
	})
}
