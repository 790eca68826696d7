package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// printTables imports files of sales and costs in two sizes, each into a new node, and shows how the
// time and the peak memory use grow with the number of rows.
func (s *settings) printTables() error {
	t := table{header: []string{"file", "rows", "time", "peak memory, anonymous", "time and memory, relative to a tenth of the rows"}}
	for _, kind := range []tableKind{{"conversions", writeSales}, {"costs", writeCosts}} {
		var small tableResult
		for i, rows := range []int{max(s.tableRows/10, 1), s.tableRows} {
			r, err := s.measureTable(kind, rows)
			if err != nil {
				return fmt.Errorf("%d rows of %s: %w", rows, kind.name, err)
			}
			growth := noValue
			if i == 0 {
				small = r
			} else {
				growth = fmt.Sprintf("%.1f and %.1f times", r.took.Seconds()/small.took.Seconds(), float64(r.memory)/float64(small.memory))
			}
			t.add(kind.name, thousands(rows), fmt.Sprintf("%.1f s", r.took.Seconds()), fmt.Sprintf("%.0f MiB", mib(r.memory)), growth)
		}
	}
	fmt.Print("### Importing sales and costs\n\nThe node may use both cores. Each click has two orders, and each cost is the sum of ten rows.\n\n")
	t.print()
	return nil
}

// A tableKind is a kind of file that printTables imports.
type tableKind struct {
	name  string // the last element of the import's path
	write func(out *bufio.Writer, srv *turnoutServer, rows int) error
}

// A tableResult is the cost of one import.
type tableResult struct {
	took   time.Duration
	memory int64 // peak anonymous memory of the node, in bytes
}

// measureTable imports a file with the given number of rows into a new node. It fails unless all
// rows are booked.
func (s *settings) measureTable(kind tableKind, rows int) (r tableResult, err error) {
	dir, err := os.MkdirTemp(s.dir, kind.name)
	if err != nil {
		return r, err
	}
	defer os.RemoveAll(dir)
	srv := &turnoutServer{bin: s.turnout, anyCore: true}
	defer srv.stop()
	if err := srv.serve(filepath.Join(dir, "data")); err != nil {
		return r, err
	}
	path := filepath.Join(dir, "report.csv")
	var writeErr error
	if err := writeFile(path, func(out *bufio.Writer) { writeErr = kind.write(out, srv, rows) }); err != nil {
		return r, err
	}
	if writeErr != nil {
		return r, writeErr
	}
	f, err := os.Open(path)
	if err != nil {
		return r, err
	}
	defer f.Close()
	var body []byte
	peak := watchMemory(srv.PID())
	r.took, err = timed(func() (err error) {
		body, err = srv.Call(http.MethodPost, "/v1/import/"+kind.name, f)
		return err
	})
	r.memory = peak().anon
	if err != nil {
		return r, err
	}
	var resp struct{ Booked int }
	if err := json.Unmarshal(body, &resp); err != nil || resp.Booked != rows {
		return r, fmt.Errorf("not all rows were booked: %.300s", body)
	}
	return r, nil
}

// writeSales writes a network's report for new clicks on srv.
func writeSales(out *bufio.Writer, srv *turnoutServer, rows int) error {
	if _, err := preparePostbacks(srv); err != nil {
		return err
	}
	if err := waitForRedirect(srv.Listen, "deal"); err != nil {
		return err
	}
	var ids []string
	for clicks := (rows + 1) / 2; len(ids) < clicks; {
		more, err := pipelineClicks(srv.Listen, min(clicks-len(ids), clicksPerConn))
		if err != nil {
			return err
		}
		ids = append(ids, more...)
	}
	fmt.Fprintln(out, "Order ID,SubID,Commission,Currency,Status")
	for i := range rows {
		// Networks sort by the time of the order, so the clicks are out of order.
		fmt.Fprintf(out, "A-%d,%s,%d.%02d,EUR,approved\n", i, ids[i*7919%len(ids)], 1+i%40, i%100)
	}
	return nil
}

// clicksPerConn is below the number of requests after which a node closes a connection.
const clicksPerConn = 5000

// pipelineClicks requests the link "deal" n times on one connection, and returns the click IDs.
func pipelineClicks(addr string, n int) (ids []string, err error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	in := bufio.NewReader(conn)
	for len(ids) < n {
		batch := min(n-len(ids), 64)
		if _, err := io.WriteString(conn, strings.Repeat("GET /deal HTTP/1.1\r\nHost: go.example.com\r\n\r\n", batch)); err != nil {
			return nil, err
		}
		for range batch {
			res, err := http.ReadResponse(in, nil)
			if err != nil {
				return nil, err
			}
			res.Body.Close()
			_, id, ok := strings.Cut(res.Header.Get("Location"), "cid=")
			if !ok {
				return nil, fmt.Errorf("a click got %s without a click ID", res.Status)
			}
			ids = append(ids, id)
		}
	}
	return ids, nil
}

// writeCosts writes an ad platform's report for 100 days, with ten ads in each campaign.
func writeCosts(out *bufio.Writer, _ *turnoutServer, rows int) error {
	fmt.Fprintln(out, "Day,Campaign,Ad,Cost,Currency")
	today := time.Now().UTC()
	for i := range rows {
		day := today.AddDate(0, 0, -1-i/10%100).Format(time.DateOnly)
		fmt.Fprintf(out, "%s,campaign %d,ad %d,%d.%02d,EUR\n", day, i/1000, i%10, 1+i%40, i%100)
	}
	return nil
}
