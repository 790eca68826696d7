package costfiles

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"turnout/clicklog/click"
	"turnout/internal/sheet/sheettest"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/attribution"
	"turnout/sales/salesapi"
	"turnout/sales/state/costs"
)

// A fakeStore is a Store and an attribution.Source. It has two links and records the booked costs.
type fakeStore struct{ booked map[string]costs.Cost }

func (s *fakeStore) Get(k link.Key) (*link.Link, error) {
	number, ok := map[string]uint64{"* go/deal": 7, "go.example.com deal": 8}[k.Domain+" "+k.Slug]
	if !ok {
		return nil, raftstore.ErrNotFound
	}
	return &link.Link{Number: number}, nil
}

func (s *fakeStore) Settings() link.Settings { return link.DefaultSettings() }

// Find returns an origin for clicks made in odd minutes. Minutes 1 and 3 have the same parameters,
// and the node for minute 0 is unavailable.
func (s *fakeStore) Find(_ context.Context, ids []string) map[string]attribution.Result {
	found := map[string]attribution.Result{}
	for _, text := range ids {
		id, err := click.ParseID([]byte(text))
		switch {
		case err != nil:
			panic(err)
		case id.Time.Minute() == 0:
			found[text] = attribution.Result{Unavailable: true}
		case id.Time.Minute()%2 == 1:
			o := click.Origin{Variant: -1, Query: fmt.Appendf(nil, "UTM_campaign=A+%%26+B&cost=3&gclid=x&sub1=%d&sub1=no", id.Time.Minute()/5)}
			found[text] = attribution.Result{Origin: o.Append(nil)}
		}
	}
	return found
}

// The cost of a single click is booked for all of that day's clicks with the same link and
// parameters.
func TestCostsOfSingleClicks(t *testing.T) {
	ids := click.NewIDs(click.IDOptions{})
	ids.Sign(1, click.Key{ID: 1})
	id := func(minute int) string {
		return string(ids.Append(nil, time.Date(2026, 12, 20, 23, minute, 0, 0, time.UTC), 7))
	}
	file := fmt.Sprintf("external_id,payout,cost\n%s,1,1\n%s,1,0.10\n%s,1,1\n%s,1,0.20\n%s,1,0.40\nx,1,1\n", id(0), id(1), id(2), strings.ToUpper(id(3)), id(7))
	forgotten, _, _ := strings.Cut(strings.Split(file, "\n")[3], ",")
	s := &fakeStore{booked: map[string]costs.Cost{}}
	for range 2 {
		got, said, err := s.importFile(file, salesapi.CostTableOptions{Zone: time.FixedZone("", 3600)})
		want := []string{"2026-12-21 link:7 only:true sub1:0 utm_campaign:A & B = 0.30 USD", "2026-12-21 link:7 only:true sub1:1 utm_campaign:A & B = 0.40 USD"}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
		if all := strings.Join(said, "\n"); len(said) != 3 || !strings.Contains(all, `7: "x" is not a click ID of this cluster`) || !strings.Contains(all, "4: the click "+forgotten+" is no longer known") || !strings.Contains(all, "2: the node that recorded the click doesn't respond") {
			t.Errorf("said is %q", said)
		}
	}
}

func keyOf(c *costs.Cost) string {
	key := c.Date.Format(time.DateOnly)
	for _, of := range c.Conditions {
		key += " " + of.Name + ":" + of.Value
	}
	return key
}

// importFile imports file and returns all booked costs and the errors of its rows.
func (s *fakeStore) importFile(file string, o salesapi.CostTableOptions) (booked, rowErrors []string, err error) {
	if o.Zone == nil {
		o.Zone = time.UTC
	}
	im := NewImporter(s, s, s, s)
	im.now = func() time.Time { return time.Date(2026, 12, 24, 12, 0, 0, 0, time.UTC) }
	var out salesapi.CostImportResult
	err = im.Import(context.Background(), sheettest.Source(file), o, &out)
	for _, e := range out.Errors {
		rowErrors = append(rowErrors, fmt.Sprintf("%d: %s", e.Line, e.Error))
	}
	for key, c := range s.booked {
		booked = append(booked, fmt.Sprintf("%s = %s %s", key, c.Amount, c.Currency))
	}
	slices.Sort(booked)
	return booked, rowErrors, err
}

// TestPlatformExports imports files in the layouts that ad platforms produce.
func TestPlatformExports(t *testing.T) {
	for name, test := range map[string]struct {
		file string
		o    salesapi.CostTableOptions
		want []string
	}{
		"Google Ads, a row for each device": {`Campaign report
"December 20, 2026 - December 21, 2026"
Day,Campaign,Device,Currency code,Cost,Impr.,Clicks,Cost / conv.
2026-12-20,Summer,Mobile phones,CAD,"1,010.10",100,5,1.00
2026-12-20,Summer,Computers,CAD,4.50,50,2,0.50
2026-12-20,Summer,Tablets,CAD, --,5,0,--
2026-12-21,Summer,Computers,CAD,4.50,50,2,0.50
Total: Account, --, --,CAD,"1,019.10",155,7,--
`, salesapi.CostTableOptions{}, []string{"2026-12-20 utm_campaign:Summer = 1014.60 CAD", "2026-12-21 utm_campaign:Summer = 4.50 CAD"}},
		"Google Ads in German": {"Kampagnenbericht\nTag\tKampagne\tWährungscode\tKosten\n20.12.2026\tWinter\tEUR\t1.234,50\n21.12.2026\tWinter\tEUR\t2.000\n",
			salesapi.CostTableOptions{TableMapping: salesapi.TableMapping{Columns: map[string]string{"day": "Tag", "campaign": "Kampagne", "cost": "Kosten", "currency": "Währungscode"}}},
			[]string{"2026-12-20 utm_campaign:Winter = 1234.50 EUR", "2026-12-21 utm_campaign:Winter = 2000 EUR"}},
		"Meta": {`"Reporting starts","Reporting ends","Campaign name","Ad ID","Amount spent (GBP)",Impressions
2026-12-20,2026-12-20,,,30.00,900
2026-12-20,2026-12-20,A & B,11,"10,00",500
2026-12-20,2026-12-20,A & B,12,"20,00",400
`, salesapi.CostTableOptions{TableMapping: salesapi.TableMapping{Columns: map[string]string{"sub2": "ad id"}}, Filters: []costs.Condition{{Name: "utm_source", Value: "meta"}}},
			[]string{"2026-12-20 sub2:11 utm_source:meta = 10.00 GBP", "2026-12-20 sub2:12 utm_source:meta = 20.00 GBP"}},
		"Microsoft Advertising": {"\"Report Name: x\"\r\n\r\n\"TimePeriod\",\"CampaignName\",\"CurrencyCode\",\"Spend\"\r\n" +
			"\"12/3/2026\",\"B\",\"USD\",\"1,234\"\r\n\"12/13/2026\",\"B\",\"USD\",\"7.05\"\r\n\r\n\"©2026 Microsoft Corporation. All rights reserved. \"\r\n",
			salesapi.CostTableOptions{}, []string{"2026-12-03 utm_campaign:B = 1234 USD", "2026-12-13 utm_campaign:B = 7.05 USD"}},
		"TikTok and a list by hand": {"Date;Link;Cost\n20261220;https://go.example.com/deal?x=1;$ 3.50\n24/12/26;go/deal;2\n24/12/26;www.example.com/go/deal;1\nTotal of 3 results;;6.5\n",
			salesapi.CostTableOptions{TableMapping: salesapi.TableMapping{Currency: "SEK"}}, []string{"2026-12-20 link:8 = 3.50 USD", "2026-12-24 link:7 = 3 SEK"}},
		"what an account paid": {"day,spent\n2026-12-20,5\n", salesapi.CostTableOptions{Filters: []costs.Condition{{Name: "utm_source", Value: "x"}}}, []string{"2026-12-20 utm_source:x = 5 USD"}},
	} {
		s := &fakeStore{booked: map[string]costs.Cost{}}
		for range 2 {
			if got, said, err := s.importFile(test.file, test.o); err != nil || !slices.Equal(got, test.want) || len(said) > 0 {
				t.Errorf("%s: %q, %q, %v\nwant %q", name, got, said, err, test.want)
			}
		}
	}
}

// An ambiguous or invalid row is rejected with a message that explains how to fix it.
func TestBadRows(t *testing.T) {
	for file, want := range map[string]string{
		"day,campaign,cost\n3/4/2026,a,1\n":                                    `2: "3/4/2026" is ambiguous; set dates=day-first or dates=month-first`,
		"day,campaign,cost\n2026-12-32,a,1\n":                                  `2: "2026-12-32" is not a day such as 2026-12-24`,
		"day,campaign,cost\n2027-12-20,a,1\n":                                  `2: 2027-12-20 is in the future`,
		"day,campaign,cost\n2026-12-20,a,\"1,234\"\n":                          `2: cost: "1,234" has a comma that could separate decimals or thousands`,
		"day,campaign,cost,currency\n2026-12-20,a,1,Eur0\n":                    `2: "Eur0" is not a currency`,
		"day,campaign,cost,currency\n2026-12-20,a,1,EUR\n2026-12-20,A,1,USD\n": `3: the row is in USD, and line 2 in EUR for the same day and clicks`,
		"day,link,cost\n2026-12-20,deal,1\n":                                   `2: link "deal" not found`,
	} {
		s := &fakeStore{booked: map[string]costs.Cost{}}
		if _, said, err := s.importFile(file, salesapi.CostTableOptions{}); err != nil || len(said) != 1 || !strings.HasPrefix(said[0], want) {
			t.Errorf("%q: %q, %v; want %s", file, said, err, want)
		}
	}
	for file, want := range map[string]string{
		"day,cost\n": "there is no column that identifies the clicks, such as campaign, link or sub1; if it has another name, set column=campaign=NAME",
		"Reporting starts,Reporting ends,campaign,cost\n2026-12-1,2026-12-2,a,1": "line 2: the row covers all days from 2026-12-1 to 2026-12-2",
		"campaign,cost\n":     "there is no column with the day",
		"day,campaign,ctr\n1": "there is no column with the cost",
	} {
		if _, _, err := new(fakeStore).importFile(file, salesapi.CostTableOptions{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", file, err, want)
		}
	}
	s := &fakeStore{booked: map[string]costs.Cost{}}
	got, _, err := s.importFile("day,campaign,cost\n3/4/2026,a,1\n", salesapi.CostTableOptions{TableMapping: salesapi.TableMapping{Dates: "month-first"}, Zone: time.FixedZone("", -5*3600)})
	if c := s.booked["2026-03-04 utm_campaign:a"]; err != nil || len(got) != 1 || c.From.Format(time.RFC3339) != "2026-03-04T05:00:00Z" || c.To.Sub(c.From) != 24*time.Hour {
		t.Errorf("%+v, %v", s.booked, err)
	}
}

func TestColumnOfPlatformsIsSuggestedAsTheSource(t *testing.T) {
	s := &fakeStore{booked: map[string]costs.Cost{}}
	_, _, err := s.importFile("date,channel,spend\n2026-12-03,google,5.00\n2026-12-03,meta,7.00\n", salesapi.CostTableOptions{})
	if err == nil || !strings.Contains(err.Error(), "column=utm_source=channel") {
		t.Errorf("got the error %v, want one that suggests utm_source", err)
	}
}

func TestCampaignIDIsTheLastResort(t *testing.T) {
	for column, want := range map[string]string{
		"platform":       "2026-12-03 utm_campaign:1001",
		"campaign":       "2026-12-03 utm_campaign:meta",
		"source":         "2026-12-03 utm_source:meta",
		"campaign title": "",
	} {
		s := &fakeStore{booked: map[string]costs.Cost{}}
		_, _, err := s.importFile("date,campaign_id,"+column+",spend\n2026-12-03,1001,meta,5.00\n", salesapi.CostTableOptions{})
		if _, booked := s.booked[want]; want != "" && !booked {
			t.Errorf("beside %q: booked %v with the error %v, want %s", column, s.booked, err, want)
		}
		if want == "" && err == nil {
			t.Errorf("beside %q: booked %v, want an error", column, s.booked)
		}
	}
}
