package main

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	ledgerDays = 30
	// taggedPartner is the name of the partner that owns the links with one tag.
	taggedPartner = "mia"
	// ordersPerClick is the number of conversions of each click. It is more than one only to shorten
	// the preparation.
	ordersPerClick = 2
	// minConversions is the smallest size at which the smaller ledger has a click on each day.
	minConversions = 10 * ledgerDays * ordersPerClick
)

// ledgerQueries returns the requests that are timed, with their labels. now is the time on the node.
func ledgerQueries(now time.Time) [][2]string {
	const list, report = "/v1/conversions?limit=100", "/v1/reports?since=31d&by="
	return [][2]string{
		{"a page of 100 conversions", list},
		{"a page from two weeks ago", list + "&until=" + now.UTC().AddDate(0, 0, -14).Format(time.DateOnly)},
		{"a page for one link of 1,000", list + "&slug=" + slug(0)},
		{"a page for one tag of 20", list + "&tag=shop-3"},
		{"a page for one partner", list + "&partner=acme"},
		{"a page for a status that none has", list + "&status=rejected"},
		{"one order number, the oldest", list + "&txid=order-0"},
		{"the totals of all", list + "&totals=true"},
		{"the totals of one partner", list + "&totals=true&partner=acme"},
		{"the totals of one tag", list + "&totals=true&tag=shop-3"},
		{"a month's report by day", report + "day"},
		{"by link", report + "link"},
		{"by partner", report + "partner"},
		{"by sub2, with 997 values", report + "sub2"},
		{"by campaign and day, for one country", report + "utm_campaign,day&filter=country:DE"},
		{"one link's stats", "/v1/stats/links/" + slug(0)},
	}
}

// printConversions measures lists, reports and memory use of a node with a large ledger, and with a
// tenth of it.
func (s *settings) printConversions() error {
	w, err := newCampaign(s.dir)
	if err != nil {
		return err
	}
	t := table{header: []string{"conversions"}}
	for _, query := range ledgerQueries(time.Now()) {
		t.add(query[0])
	}
	t.add("anonymous memory after the start")
	t.add("the most during these requests")
	t.add("data directory")
	for _, size := range []int{s.conversions / 10, s.conversions} {
		node := &turnoutServer{bin: s.turnout, args: campaignArgs, anyCore: true}
		dir := filepath.Join(cmp.Or(s.keepDir, s.dir), fmt.Sprint("ledger-", size))
		booked := clicksPerDay(size) * ledgerDays * ordersPerClick
		if err := prepareLedger(node, dir, w, size); err != nil {
			return fmt.Errorf("book %d conversions: %w", size, err)
		}
		column, err := s.measureLedger(node, dir, booked)
		if err != nil {
			return fmt.Errorf("with %d conversions: %w", size, err)
		}
		t.header = append(t.header, thousands(booked))
		for i, cell := range column {
			t.rows[i] = append(t.rows[i], cell)
		}
	}
	fmt.Printf("### Lists and reports of many conversions\n\nOne node on all cores; the conversions of %d days, %d for each click; "+
		"medians of %d requests, and in parentheses the first one after a restart.\n\n", ledgerDays, ordersPerClick, s.rounds)
	t.print()
	return nil
}

// clicksPerDay returns the number of daily clicks that yields at least size conversions.
func clicksPerDay(size int) int {
	return (size + ledgerDays*ordersPerClick - 1) / (ledgerDays * ordersPerClick)
}

// prepareLedger fills dir, unless an earlier run has done so. It then sets the node's clock back by
// whole days to the end of the data, so that the same requests cover the same conversions.
func prepareLedger(node *turnoutServer, dir string, w *workload, size int) error {
	marker := dir + ".filled"
	if info, err := os.Stat(marker); err == nil {
		node.ahead = -time.Since(info.ModTime()).Truncate(24 * time.Hour)
		return nil
	}
	if _, err := os.Stat(dir); err == nil {
		return fmt.Errorf("%s was not filled completely; remove it", dir)
	}
	if err := fillLedger(node, dir, w, size); err != nil {
		return err
	}
	return os.WriteFile(marker, nil, 0o644)
}

// fillLedger books about size conversions, spread over the last ledgerDays days.
// It runs the node once for each day, with its clock set to that day.
func fillLedger(node *turnoutServer, dir string, w *workload, size int) error {
	defer node.stop()
	clicks, booked := clicksPerDay(size), 0
	for day := range ledgerDays {
		node.stop()
		node.ahead = time.Duration(day+1-ledgerDays) * 24 * time.Hour
		if err := node.serve(dir); err != nil {
			return err
		}
		if day == 0 {
			// One partner earns commissions on a tenth of the sales, and the other on a twentieth.
			_, err1 := node.Call(http.MethodPut, "/v1/partners/acme", strings.NewReader(`{"params":{"sub1":"source-1"},"commission":{"percent":"10"}}`))
			_, err2 := node.Call(http.MethodPut, "/v1/partners/"+taggedPartner, strings.NewReader(`{"tags":["shop-3"],"commission":{"percent":"10"}}`))
			if err := errors.Join(err1, err2, node.importLinks(w.ndjson, "merge", w.n)); err != nil {
				return err
			}
		}
		var ids []string
		for len(ids) < clicks {
			more, err := campaignClicks(node.Listen, day*clicks+len(ids), min(clicks-len(ids), clicksPerConn))
			if err != nil {
				return err
			}
			ids = append(ids, more...)
		}
		file := bytes.NewBufferString("click_id,txid,status,payout,currency\n")
		for _, id := range ids {
			for range ordersPerClick {
				fmt.Fprintf(file, "%s,order-%d,sale,%d.%02d,EUR\n", id, booked, 1+booked%200, booked%100)
				booked++
			}
		}
		if _, err := node.Call(http.MethodPost, "/v1/import/conversions", file); err != nil {
			return err
		}
		if err := node.waitLedger(func(l ledger) bool { return l.Conversions.Waiting == 0 }); err != nil {
			return err
		}
	}
	return waitQuiet(node)
}

// campaignClicks sends n clicks of the campaign, starting with the given one, and returns their click
// IDs. The requests are pipelined on one connection.
func campaignClicks(addr string, first, n int) (ids []string, err error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	go func() {
		// A failed write also fails the reading below.
		out := bufio.NewWriter(conn)
		defer out.Flush()
		countries := []string{"DE", "US", "FR", "GB", "BR", "IN", "JP"}
		for i := first; i < first+n; i++ {
			fmt.Fprintf(out, "GET %s HTTP/1.1\r\nHost: go.example.com\r\nUser-Agent: %s\r\nAccept-Language: en-US\r\nCF-IPCountry: %s\r\nX-Forwarded-For: 20.%d.%d.%d\r\n\r\n",
				campaignPath(i), userAgent, countries[i%len(countries)], i&255, i>>8&255, 1+i>>16&127)
		}
	}()
	for in := bufio.NewReader(conn); len(ids) < n; {
		res, err := http.ReadResponse(in, nil)
		if err != nil {
			return nil, err
		}
		res.Body.Close()
		to, err := res.Location()
		if err != nil {
			return nil, fmt.Errorf("click: %s: %w", res.Status, err)
		}
		ids = append(ids, to.Query().Get("cid"))
	}
	return ids, nil
}

// measureLedger starts the node on dir, and returns its column of the table. It fails unless the
// node has the given number of conversions, and all of them are attributed.
func (s *settings) measureLedger(node *turnoutServer, dir string, booked int) (column []string, err error) {
	if err := node.serve(dir); err != nil {
		return nil, err
	}
	defer node.stop()
	err = waitQuiet(node)
	idle, memoryErr := processMemory(node.PID())
	if err := errors.Join(err, memoryErr); err != nil {
		return nil, err
	}
	peak := watchMemory(node.PID())
	for _, query := range ledgerQueries(time.Now().Add(node.ahead)) {
		millis := make([]float64, 1+s.rounds)
		for i := range millis {
			began := time.Now()
			_, callErr := node.Call(http.MethodGet, query[1], nil)
			millis[i], err = time.Since(began).Seconds()*1000, cmp.Or(err, callErr)
		}
		column = append(column, fmt.Sprintf("%.1f ms (%.1f)", median(millis[1:], identity), millis[0]))
	}
	size, sizeErr := diskUsage(dir)
	for _, bytes := range []int64{idle.anon, peak().anon, size} {
		column = append(column, fmt.Sprintf("%.0f MiB", mib(bytes)))
	}
	return column, errors.Join(err, sizeErr, checkAttributed(node, booked))
}

// checkAttributed returns an error unless a report by source has want conversions with a known
// source.
func checkAttributed(node *turnoutServer, want int) error {
	body, err := node.Call(http.MethodGet, "/v1/reports?since=31d&by=sub1", nil)
	if err != nil {
		return err
	}
	var report struct {
		Rows []struct {
			Sub1        string
			Conversions int
		}
	}
	if err := json.Unmarshal(body, &report); err != nil {
		return err
	}
	got := 0
	for _, row := range report.Rows {
		if strings.HasPrefix(row.Sub1, "source-") {
			got += row.Conversions
		}
	}
	if got != want {
		return fmt.Errorf("%d conversions are attributed, want %d", got, want)
	}
	return nil
}
