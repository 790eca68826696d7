package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"turnout/scripts/testnode"
)

const writers = 64

// printWrites compares single writes to a three-node Turnout cluster and a three-node etcd cluster,
// with the same keys and values and on the same disk. Each client waits for a response before its
// next write. The clients run on the same cores as the nodes.
func (s *settings) printWrites() error {
	if err := checkOnDisk(s.dir); err != nil {
		return err
	}
	dir := filepath.Join(s.dir, "writes")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	nodes, stop, err := startCluster(s.turnout, dir)
	if err != nil {
		return err
	}
	defer stop()
	e, err := startEtcd(dir)
	if err != nil {
		return err
	}
	defer e.stop()
	var next atomic.Int64
	ours := func() (loadSummary, error) { return putLinks(nodes, &next, s.roundDuration()) }
	theirs := func() (loadSummary, error) { return s.putKeys(e) }
	rows := []struct {
		name string
		run  func() (loadSummary, error)
		got  []loadSummary
	}{
		{name: "**Turnout, PUT of a link**", run: ours}, {name: "**Turnout, PUT of a link** (again: the control)", run: ours},
		{name: "etcd, put", run: theirs}, {name: "etcd, put (again: the control)", run: theirs},
	}
	for range s.rounds {
		for i := range rows {
			l, err := rows[i].run()
			if err != nil {
				return fmt.Errorf("%s: %w", rows[i].name, err)
			}
			rows[i].got = append(rows[i].got, l)
		}
	}
	fmt.Printf("### Single writes on three nodes, %d clients\n\nAll nodes and clients share the cores and the disk; clients are spread over the nodes; medians of %d rounds of %v.\n\n",
		writers, s.rounds, s.roundDuration())
	t := table{header: []string{"what", "writes/s (spread)", "× etcd", "p50", "p99", "slowest", "errors"}}
	rate := func(l loadSummary) float64 { return l.PerSecond }
	base := median(rows[2].got, rate)
	if base == 0 {
		return fmt.Errorf("etcd answered no put in %v", s.roundDuration())
	}
	for _, r := range rows {
		errors := 0
		for _, l := range r.got {
			errors += l.Errors
		}
		lowest, highest := minMax(r.got, rate)
		_, slowest := minMax(r.got, func(l loadSummary) float64 { return l.Max })
		t.add(r.name, fmt.Sprintf("%.0f (%.0f–%.0f)", median(r.got, rate), lowest, highest), fmt.Sprintf("%.2f", median(r.got, rate)/base),
			fmt.Sprintf("%.1f ms", median(r.got, func(l loadSummary) float64 { return l.P50 })), fmt.Sprintf("%.1f ms", median(r.got, func(l loadSummary) float64 { return l.P99 })),
			fmt.Sprintf("%.1f ms", slowest), fmt.Sprint(errors))
	}
	t.print()
	return nil
}

// checkOnDisk returns an error if dir is on an in-memory file system, where fsync costs nothing.
func checkOnDisk(dir string) error {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return fmt.Errorf("statfs %s: %w", dir, err)
	}
	if fs.Type == unix.TMPFS_MAGIC || fs.Type == unix.RAMFS_MAGIC {
		return fmt.Errorf("%s is in memory, where a sync costs nothing: let TMPDIR name a directory on a disk", dir)
	}
	return nil
}

func (s *settings) roundDuration() time.Duration { return time.Duration(s.seconds) * time.Second }

// putKeys runs peers/puts against e for one round.
func (s *settings) putKeys(e *etcd) (l loadSummary, err error) {
	out, err := exec.Command(filepath.Join(s.binDir, "puts"), "-endpoints", strings.Join(e.clients, ","),
		"-clients", fmt.Sprint(writers), "-duration", s.roundDuration().String()).Output()
	if err != nil {
		return l, fmt.Errorf("puts: %w", err)
	}
	return l, json.Unmarshal(out, &l)
}

// putLinks creates links from concurrent clients for the duration d. Each client uses a single
// node. The counter next numbers the links across calls.
func putLinks(nodes []*turnoutServer, next *atomic.Int64, d time.Duration) (l loadSummary, err error) {
	tokens := make([]string, len(nodes))
	for i, n := range nodes {
		if tokens[i], err = testnode.ReadToken(n.Dir); err != nil {
			return l, err
		}
	}
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: writers}}
	defer client.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	var (
		wg    sync.WaitGroup
		mu    sync.Mutex // guards times and l
		times []time.Duration
	)
	began := time.Now()
	for i := range writers {
		node, token := nodes[i%len(nodes)], tokens[i%len(nodes)]
		wg.Go(func() {
			var own []time.Duration
			var failed error
			errors := 0
			for ctx.Err() == nil {
				before := time.Now()
				err := putLink(ctx, client, node.Admin, token, int(next.Add(1)))
				switch {
				case ctx.Err() != nil:
				case err != nil:
					errors, failed = errors+1, err
				default:
					own = append(own, time.Since(before))
				}
			}
			mu.Lock()
			defer mu.Unlock()
			times = append(times, own...)
			l.Errors += errors
			if failed != nil {
				l.LastError = failed.Error()
			}
		})
	}
	wg.Wait()
	l.Responses, l.PerSecond = len(times), float64(len(times))/time.Since(began).Seconds()
	if len(times) == 0 {
		return l, nil // a stall for the whole round is a valid result
	}
	slices.Sort(times)
	l.P50, l.P99, l.Max = quantileMillis(times, 0.5), quantileMillis(times, 0.99), quantileMillis(times, 1)
	return l, nil
}

func putLink(ctx context.Context, client *http.Client, admin, token string, i int) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+admin+"/v1/links/"+slug(i), strings.NewReader(fmt.Sprintf(`{"target":%q}`, target(i))))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+token)
	res, err := client.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode/100 != 2 {
		err = fmt.Errorf("%s: %.200s", res.Status, b)
	}
	return err
}
