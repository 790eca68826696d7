package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
)

// printShipping measures the cost of shipping a backlog of clicks to each kind of sink that works
// without an external server. It also measures how a failing sink affects redirect latency.
func (s *settings) printShipping() error {
	unpin, err := pinSelf()
	if err != nil {
		return err
	}
	defer unpin()
	d, err := newSinkServers()
	if err != nil {
		return err
	}
	defer d.close()
	if err := s.printBacklog(s.backlog, d); err != nil {
		return err
	}
	return s.printSinkFailures(d)
}

func (s *settings) printBacklog(clicks int, d *sinkServers) error {
	dir := filepath.Join(s.dir, "shipping")
	if err := s.makeBacklog(dir, clicks); err != nil {
		return fmt.Errorf("make a backlog: %w", err)
	}
	fmt.Printf("### A backlog of %d clicks is shipped\n\nThe destinations, on the other core, only take what they get.\n\n", clicks)
	fmt.Printf("| sink | clicks/s | CPU per click | clicks/s by a core | most memory, anonymous |\n|---|---|---|---|---|\n")
	for _, sink := range []struct{ name, url string }{
		{"file", "file://" + filepath.Join(s.dir, "clicks.ndjson") + "?keep=1"},
		{"http", d.http + "?compress=none"},
		{"http, gzip", d.http},
		{"http, zstd", d.http + "?compress=zstd"},
		{"ClickHouse", "clickhouse" + strings.TrimPrefix(d.http, "http")},
		{"Kafka, zstd", d.kafka},
	} {
		m, err := s.shipBacklog(dir, sink.url, clicks)
		if err != nil {
			return fmt.Errorf("ship to %s: %w", sink.name, err)
		}
		rate, cpu := float64(clicks)/m.elapsed.Seconds(), float64(m.cpu.Nanoseconds())/float64(clicks)/1000
		fmt.Printf("| %s | %.0f | %.2f µs | %.0f | %.1f MiB |\n", sink.name, rate, cpu, 1e6/cpu, float64(m.memory)/(1<<20))
	}
	fmt.Println()
	return nil
}

// makeBacklog runs a node on dir until it has logged at least the given number of clicks.
func (s *settings) makeBacklog(dir string, clicks int) error {
	srv := &turnoutServer{bin: s.turnout}
	if err := srv.serve(dir); err != nil {
		return err
	}
	defer srv.stop()
	w, err := newWorkload(s.dir, 1000)
	if err != nil {
		return err
	}
	if err := srv.importLinks(w.ndjson, "merge", w.n); err != nil {
		return err
	}
	load := s.loadCommand(srv.addr(), w, time.Hour)
	load.Args = append(load.Args, "-rate", "0", "-pipeline", "8")
	if err := load.Start(); err != nil {
		return err
	}
	err = srv.waitLedger(func(l ledger) bool { return l.Logged >= clicks })
	terminate(load)
	if err != nil {
		return err
	}
	return waitForCompression(filepath.Join(dir, "clicks"))
}

// waitForCompression waits until the size of dir has been stable for five seconds, which means that
// the node has finished compressing its log. This keeps the compression from being counted as the
// cost of a sink.
func waitForCompression(dir string) error {
	last, same := int64(-1), 0
	for ; same < 5; time.Sleep(time.Second) {
		size, err := diskUsage(dir)
		if err != nil {
			return err
		}
		same++
		if size != last {
			last, same = size, 0
		}
	}
	return nil
}

// A shipResult holds the resources used to ship a backlog.
type shipResult struct {
	elapsed, cpu time.Duration
	memory       int64 // peak anonymous memory, in bytes
}

// shipBacklog starts a node on dir with a new sink at url, and waits until the sink has
// acknowledged the given number of clicks.
func (s *settings) shipBacklog(dir, url string, clicks int) (m shipResult, err error) {
	srv := &turnoutServer{bin: s.turnout, args: []string{"--sink", fmt.Sprintf("bench%d=%s", time.Now().UnixNano(), url)}}
	if err := srv.serve(dir); err != nil {
		return m, err
	}
	defer srv.stop()
	began := time.Now()
	err = srv.waitLedger(func(l ledger) bool {
		if now, err := processMemory(srv.PID()); err == nil {
			m.memory = max(m.memory, now.anon)
		}
		return slices.ContainsFunc(l.Sinks, func(s ledgerSink) bool { return s.State != "detached" && s.Acked >= clicks })
	})
	m.elapsed = time.Since(began)
	user, system, cpuErr := processCPU(srv.PID())
	m.cpu = user + system
	if err == nil {
		err = cpuErr
	}
	return m, err
}

// sinkServers holds the URLs of in-process sinks that discard their input. The slow, stalled and
// down sinks simulate failures.
type sinkServers struct {
	http, slow, stalled, down, kafka string
	close                            func()
}

func newSinkServers() (*sinkServers, error) {
	newServer := func(pause time.Duration) *httptest.Server {
		return httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-ClickHouse-Summary", "{}") // for the clickhouse sink
			time.Sleep(pause)
			_, _ = io.Copy(io.Discard, r.Body) // the node resends an incomplete batch
		}))
	}
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "clicks"), kfake.BlackholeProduce())
	if err != nil {
		return nil, err
	}
	stalled, err := net.Listen("tcp", "127.0.0.1:0") // connections are never accepted
	if err != nil {
		cluster.Close()
		return nil, err
	}
	down, err := freeAddr()
	quick, slow := newServer(0), newServer(time.Second)
	d := &sinkServers{
		http: quick.URL + "/", slow: slow.URL + "/", stalled: "http://" + stalled.Addr().String() + "/", down: "http://" + down + "/",
		kafka: "kafka://" + cluster.ListenAddrs()[0] + "/clicks",
	}
	d.close = func() {
		quick.Close()
		slow.Close()
		stalled.Close()
		cluster.Close()
	}
	return d, err
}

const (
	sinkFailureRounds  = 3
	sinkFailureSeconds = 6
)

// printSinkFailures compares redirect latency with a working sink and with failing sinks. The
// working sink is measured twice as a control.
func (s *settings) printSinkFailures(d *sinkServers) error {
	w, err := newWorkload(s.dir, 1000)
	if err != nil {
		return err
	}
	states := []struct {
		name, url string
		got       []loadSummary
	}{
		{name: "works", url: d.http}, {name: "works (again: the control)", url: d.http},
		{name: "is down", url: d.down}, {name: "takes a second for each batch", url: d.slow}, {name: "never answers", url: d.stalled},
	}
	for round := range sinkFailureRounds {
		for i := range states {
			dir := filepath.Join(s.dir, fmt.Sprintf("trouble-%d-%d", i, round))
			l, err := s.measureWithSink(w, dir, states[i].url)
			if err != nil {
				return fmt.Errorf("a sink that %s: %w", states[i].name, err)
			}
			states[i].got = append(states[i].got, l)
		}
	}
	fmt.Printf("### A sink does not work\n\nMedians of %d rounds of %d s.\n\n", sinkFailureRounds, sinkFailureSeconds)
	fmt.Printf("| the sink | redirects at %d/s: p50, p99, slowest | errors |\n|---|---|---|\n", loadRate)
	for _, st := range states {
		errors := 0
		for _, l := range st.got {
			errors += l.Errors
		}
		fmt.Printf("| %s | %.2f, %.2f, %.1f ms | %d |\n", st.name,
			median(st.got, func(l loadSummary) float64 { return l.P50 }), median(st.got, func(l loadSummary) float64 { return l.P99 }),
			median(st.got, func(l loadSummary) float64 { return l.Max }), errors)
	}
	fmt.Println()
	return nil
}

// measureWithSink measures the redirect latency of a new node that ships clicks to url.
func (s *settings) measureWithSink(w *workload, dir, url string) (l loadSummary, err error) {
	srv := &turnoutServer{bin: s.turnout, args: []string{"--sink", "bench=" + url}}
	if err := srv.serve(dir); err != nil {
		return l, err
	}
	defer srv.Kill(0) // a graceful stop would wait for a stalled sink
	if err := srv.importLinks(w.ndjson, "merge", w.n); err != nil {
		return l, err
	}
	return s.runLoad(srv.addr(), w, sinkFailureSeconds*time.Second)
}
