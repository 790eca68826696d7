package command

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// What an ad platform billed is in the reports, spread over the clicks that it is for, however often the file comes.
func TestImportCosts(t *testing.T) {
	n := startNodeIn(t, filepath.Join(t.TempDir(), "data"))
	on := func(args ...string) result { t.Helper(); return command(t, append(args, n.flags()...)...) }
	var ids []string
	on("links", "set", "other", "https://store.example/?cid={click_id}").want(t, exitOK)
	for _, query := range []string{"utm_campaign=summer&sub1=a&cost=9", "utm_campaign=summer&sub1=a", "UTM_CAMPAIGN=Summer&sub1=b", "cost=0.25"} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+n.Listen+"/other?"+query, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("User-Agent", "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/143.0.0.0 Safari/537.36")
		r.Header.Set("Accept", "text/html")
		r.Header.Set("Accept-Language", "de")
		res, err := http.DefaultTransport.RoundTrip(r)
		if err != nil || res.StatusCode != http.StatusFound {
			t.Fatalf("%v, %v", res, err)
		}
		res.Body.Close()
		_, id, _ := strings.Cut(res.Header.Get("Location"), "cid=")
		ids = append(ids, id)
	}
	for deadline := time.Now().Add(time.Minute); !strings.Contains(on("report", "--json").out, `"total":{"clicks":4,`); {
		if time.Now().After(deadline) {
			t.Fatal("the clicks are not counted within a minute")
		}
	}
	file := filepath.Join(t.TempDir(), "google.csv")
	write := func(amount string) {
		today := time.Now().UTC().Format(time.DateOnly)
		text := fmt.Sprintf("Campaign report\nDay,Campaign,Currency code,Cost\n%s,SUMMER,EUR,%s\n%[1]s,nobody's,EUR,5\nTotal: Account,,,\n", today, amount)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("1.00")
	on("import", "costs", file, "--dry-run").want(t, exitOK, "costs in the file: 6.00 EUR\nnothing was booked; it would be: 2 booked, 0 changed, 0 already known, 1 ignored, 0 rejected\n")
	on("report", "--by", "sub1").want(t, exitOK, "9.25 USD")
	on("import", "costs", file).want(t, exitOK, "\n2 booked, ")
	write("10.00")
	on("import", "costs", file).want(t, exitOK, "\n0 booked, 1 changed, 1 already known")
	on("import", "costs", file).want(t, exitOK, "\n0 booked, 0 changed, 2 already known")
	on("report", "--by", "sub1").want(t, exitOK, "6.67 EUR ", "3.33 EUR ", "0.25 USD ", "15.00 EUR, 0.25 USD  -15.00 EUR, -0.25 USD\n")
	on("report", "--by", "utm_campaign").want(t, exitOK, "nobody's      0 ")
	on("import", "costs", file, "--remove").want(t, exitOK, "\n0 booked, 2 changed")
	on("report", "--by", "sub1").want(t, exitOK, "9.25 USD")
	text := fmt.Sprintf("click_id,cost\n%s,1.50\n%s,0.10\n", ids[0], ids[3])
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	on("import", "costs", file).want(t, exitOK, "\n2 booked")
	on("import", "costs", file).want(t, exitOK, "\n0 booked, 0 changed, 2 already known")
	on("report", "--by", "sub1").want(t, exitOK, "1.50 USD ", "0.10 USD ", "1.60 USD ")
	on("report", "--by", "sub1,link").want(t, exitOK, "\n(none)  other  1 ") // the link, and not the rest
	on("import", "costs", file, "--column", "advert=x").want(t, exitFailure, `column: "advert" is unknown`)
	on("import", "costs", file, "--tz", "Berlin").want(t, exitUsage, "--tz")
}
