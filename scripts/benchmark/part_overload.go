package main

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// recoveryTime is the delay between the end of the load and the visitors who show whether the
	// server has recovered. They arrive for the same duration.
	recoveryTime = 2 * time.Second

	// maxLateMillis is the longest delay in starting a visitor at which a run still counts as having
	// offered its rate.
	maxLateMillis = 250

	// proxyAddr is the source address of all connections if visitors and probes share one proxy.
	proxyAddr = "127.0.0.3"
)

// overloadFactors are the offered loads, as multiples of Turnout's capacity.
var overloadFactors = []float64{0.8, 1.5, 3, 10}

// An overloadProtocol is a way in which visitors connect.
type overloadProtocol struct {
	name  string // for the -protocols flag
	title string
	share float64  // of a core; small enough that the other core can offer ten times the capacity
	args  []string // for scripts/surge
}

var overloadProtocols = []overloadProtocol{
	{"https", "HTTPS (X25519)", 0.2, []string{"-x25519"}},
	{"proxy", "HTTPS (X25519) with PROXY protocol", 0.2, []string{"-x25519", "-proxy"}},
	{"http", "Plain HTTP", 0.06, []string{"-protocol", "http"}},
	{"http3", "HTTP/3 (a browser's key shares)", 0.1, []string{"-protocol", "http3"}},
}

// crowd is the protocol of the part with that name.
var crowd = overloadProtocol{"crowd", "Browsers' key shares, and three in ten trying HTTP/3 first,", 0.15, []string{"-http3-first", "3"}}

// parseProtocols parses a comma-separated list of protocol names, each with an optional share of a
// core, as in "https,http:0.05".
func parseProtocols(list string) (chosen []overloadProtocol, err error) {
	for item := range strings.SplitSeq(list, ",") {
		name, share, hasShare := strings.Cut(item, ":")
		i := slices.IndexFunc(overloadProtocols, func(p overloadProtocol) bool { return p.name == name })
		if i < 0 {
			return nil, fmt.Errorf("%q is not https, proxy, http or http3", name)
		}
		p := overloadProtocols[i]
		if hasShare {
			if p.share, err = parseShare(share); err != nil {
				return nil, err
			}
		}
		chosen = append(chosen, p)
	}
	return chosen, nil
}

func parseShare(text string) (float64, error) {
	share, err := strconv.ParseFloat(text, 64)
	if err != nil || !(share >= 0.01 && share <= 1) {
		return 0, fmt.Errorf("%q is not a share of a core between 0.01 and 1", text)
	}
	return share, nil
}

// An overloadSeries holds the runs of one server with one protocol.
type overloadSeries struct {
	name     string
	server   server
	factors  []float64
	capacity float64 // the most redirects per second in the search or in any run
	runs     []overloadRun
}

// An overloadRun is the result of offering one rate to a newly started server.
type overloadRun struct {
	rate        int
	sharedProxy bool         // visitors and probes come from proxyAddr
	goodput     float64      // redirects received per second in the second half of the load
	loaded      phaseSummary // the second half of the load
	recovered   phaseSummary // the visitors who arrived after recoveryTime
	late        float64      // the longest delay in starting a visitor during the load, in milliseconds
	stolen      time.Duration

	// The following fields are set only for Turnout.
	peak          memory
	health, admin probeCount
}

// cells returns the table cells from the offered rate to the wait after the recovery.
func (r overloadRun) cells(capacity float64) []string {
	wait := func(p phaseSummary) string {
		if p.Redirected == 0 {
			return noValue
		}
		return fmt.Sprintf("%.0f ms", p.P50)
	}
	return []string{thousands(r.rate), fmt.Sprintf("%.1f", float64(r.rate)/capacity),
		thousands(int(r.goodput)), fmt.Sprintf("%.0f %%", 100*r.goodput/capacity), wait(r.loaded),
		fmt.Sprintf("%d %%", 100*r.recovered.Redirected/cmp.Or(r.recovered.Arrived, 1)), wait(r.recovered)}
}

// An overloadBench runs the servers with one protocol.
type overloadBench struct {
	*settings
	overloadProtocol
	workload *workload
}

func (s *settings) printOverload() error { return s.overloadWith(s.protocols...) }
func (s *settings) printCrowd() error    { return s.overloadWith(crowd) }

// overloadWith measures how many redirects each server delivers when more visitors arrive than it
// can serve.
func (s *settings) overloadWith(protocols ...overloadProtocol) error {
	if os.Geteuid() != 0 {
		return errors.New("limiting a server's CPU time needs root")
	}
	if _, err := raiseFileLimit(65536); err != nil {
		return err
	}
	w, err := newWorkload(s.dir, 1000)
	if err != nil {
		return err
	}
	cert, err := newCertificate(s.dir)
	if err != nil {
		return err
	}
	unpin, err := pinSelf() // keeps the probes off the server's core
	if err != nil {
		return err
	}
	defer unpin()
	fmt.Printf("### Overload\n\nEach server is newly started and limited to a share of one core, in periods of %v. "+
		"Visitors arrive at a fixed rate for %v, each on a new connection, and leave after 3 s. Then they arrive at half of Turnout's capacity for 4 s. "+
		"Redirects/s counts the responses received in the second half of the load, and the wait is that of the redirected visitors who arrived in it. "+
		"A server's capacity is its most redirects/s in any run, including a search in steps of 10 %%. "+
		"Probes are sent twice a second, from an address that the node has seen once, and wait for 3 s.\n\n", quotaPeriod, s.overload)
	for _, p := range protocols {
		turnout, nginx, caddy := s.newTLSServers(cert)
		nginx.conns = 32768
		all := []*overloadSeries{{name: "Turnout", server: turnout, factors: overloadFactors}}
		switch p.name {
		case "https":
			all = append(all, &overloadSeries{name: "nginx", server: nginx, factors: overloadFactors},
				&overloadSeries{name: "Caddy", server: caddy, factors: overloadFactors})
		case "proxy":
			turnout.args = append(turnout.args, "--proxy-protocol", "--trusted-proxy", "127.0.0.0/8")
		case "crowd":
			full := &turnoutServer{bin: turnout.bin, args: append(slices.Clone(turnout.args), "--cheap-handshakes=false")}
			all[0].factors = []float64{1.5, 3}
			all = append(all, &overloadSeries{name: "Turnout, --cheap-handshakes=false", server: full, factors: []float64{3}},
				&overloadSeries{name: "Caddy", server: caddy, factors: []float64{0.8, 3}})
		case "http3":
			turnout.args = append(turnout.args, "--cheap-handshakes=false") // these visitors don't fall back to TCP
			all = append(all, &overloadSeries{name: "Caddy", server: caddy, factors: []float64{1.5, 3}})
		}
		b := overloadBench{s, p, w}
		if err := b.compare(all); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		b.print(all)
		if p.name == "crowd" {
			fmt.Printf("At three times its capacity, Turnout redirects %.2f times Caddy's best rate.\n\n", all[0].runs[1].goodput/all[2].capacity)
		}
		if p.name == "https" {
			if err := b.draw(all); err != nil {
				return err
			}
		}
	}
	return nil
}

// compare finds each server's capacity, and then offers all of them the same rates, which are
// multiples of the first server's capacity.
func (b overloadBench) compare(all []*overloadSeries) error {
	for _, o := range all {
		if err := b.withServer(o.server, func(addr string) error { return b.searchCapacity(o, addr) }); err != nil {
			return fmt.Errorf("capacity of %s: %w", o.name, err)
		}
	}
	var base float64
	offer := func(o *overloadSeries, factor float64, sharedProxy bool) error {
		run := overloadRun{rate: int(math.Ceil(factor * base)), sharedProxy: sharedProxy}
		if err := b.withServer(o.server, func(addr string) error { return b.offer(o.server, addr, &run, int(base/2)) }); err != nil {
			return fmt.Errorf("%s at %d visitors/s: %w", o.name, run.rate, err)
		}
		o.runs, o.capacity = append(o.runs, run), max(o.capacity, run.goodput)
		return nil
	}
	for _, factor := range overloadFactors {
		base = all[0].capacity // an earlier run may have exceeded the result of the search
		for _, o := range all {
			if !slices.Contains(o.factors, factor) {
				continue
			}
			if err := offer(o, factor, false); err != nil {
				return err
			}
		}
	}
	if b.name == "proxy" || b.name == "http" {
		return offer(all[0], slices.Max(overloadFactors), true)
	}
	return nil
}

// withServer starts srv with limited CPU time, calls f with the address for visitors, and stops srv.
func (b overloadBench) withServer(srv server, f func(addr string) error) error {
	_, stop, err := startAll(b.workload, []server{srv})
	if err != nil {
		return err
	}
	remove, err := limitCPU(srv.pids()[0], b.share)
	if err != nil {
		stop()
		return err
	}
	defer remove()
	defer stop()
	if b.name == "http" {
		return f(srv.addr())
	}
	return f(tlsAddr(srv))
}

// searchCapacity sets o.capacity. It starts with an estimate from the CPU time per visitor, and
// raises the rate until the server falls behind.
func (b overloadBench) searchCapacity(o *overloadSeries, addr string) error {
	pid := o.server.pids()[0]
	before, err1 := cpuClock(pid)
	summary, err2 := b.surge(addr, slices.Concat(b.args, []string{"-concurrency", "4"}), phase{duration: time.Second})
	after, err3 := cpuClock(pid)
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	if summary.Phases[0].Redirected == 0 {
		return fmt.Errorf("no visitor was redirected: %s", summary.LastError)
	}
	const warmUp, measured = time.Second, 2 * time.Second
	for rate := 0.9 * b.share * float64(summary.Phases[0].Redirected) / (after - before).Seconds(); ; {
		summary, err := b.surge(addr, b.args, phase{int(rate), warmUp}, phase{int(rate), measured})
		if err != nil {
			return err
		}
		goodput := float64(summary.Phases[1].Completed) / measured.Seconds()
		o.capacity = max(o.capacity, goodput)
		switch {
		case goodput >= 0.95*rate:
			rate *= 1.1
		case o.capacity >= 0.75*rate:
			return nil
		case rate < 10:
			return fmt.Errorf("the server cannot keep up with %.0f visitors/s: %s", rate, summary.LastError)
		default: // the estimate was so high that the server collapsed
			rate /= 1.5
		}
	}
}

// offer applies run.rate to srv, followed by calmRate, and fills in the rest of run.
func (b overloadBench) offer(srv server, addr string, run *overloadRun, calmRate int) error {
	args, source := b.args, probeAddr
	if run.sharedProxy {
		args, source = slices.Concat(args, []string{"-source", proxyAddr}), proxyAddr
	}
	if _, err := b.surge(addr, args, phase{calmRate, time.Second / 2}); err != nil { // warm-up
		return err
	}
	waitForProbes := func() error { return nil }
	if turnout, ok := srv.(*turnoutServer); ok {
		var err error
		if waitForProbes, err = b.startProbes(turnout, addr, source, run); err != nil {
			return err
		}
		stopWatching := watchMemory(turnout.PID())
		defer func() { run.peak = stopWatching() }()
	}
	return errors.Join(b.applyLoad(addr, args, run, calmRate), waitForProbes())
}

// applyLoad sends visitors to addr at run.rate and then at calmRate, and records in run what they saw.
func (s *settings) applyLoad(addr string, args []string, run *overloadRun, calmRate int) error {
	half := phase{run.rate, s.overload / 2}
	calm := phase{calmRate, recoveryTime}
	_, before, err1 := machineCPU()
	summary, err2 := s.surge(addr, args, half, half, calm, calm)
	_, after, err3 := machineCPU()
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	run.loaded, run.recovered, run.stolen = summary.Phases[1], summary.Phases[3], after-before
	run.goodput = float64(run.loaded.Completed) / half.duration.Seconds()
	run.late = max(summary.Phases[0].Late, run.loaded.Late)
	return nil
}

func (b overloadBench) print(all []*overloadSeries) {
	var capacities []string
	t := table{header: []string{"server", "arriving/s", "× its capacity", "redirects/s", "of its capacity", "median wait",
		"2 to 4 s later: redirected", "median wait", "peak anonymous memory", "health checks", "admin API", "client late by", "stolen"}}
	anyLate := false
	for _, o := range all {
		capacities = append(capacities, fmt.Sprintf("%s %s/s", o.name, thousands(int(o.capacity))))
		for _, r := range o.runs {
			name, peak, late := o.name, noValue, fmt.Sprintf("%.0f ms", r.late)
			if r.sharedProxy {
				name += ", probes through the visitors' proxy"
			}
			if r.peak.anon > 0 {
				peak = fmt.Sprintf("%.0f MiB", mib(r.peak.anon))
			}
			if r.late > maxLateMillis {
				late, anyLate = late+" (!)", true
			}
			t.add(slices.Concat([]string{name}, r.cells(o.capacity),
				[]string{peak, r.health.String(), r.admin.String(), late, fmt.Sprintf("%d ms", r.stolen.Milliseconds())})...)
		}
	}
	fmt.Printf("%s on %g of a core. Capacity: %s.\n\n", b.title, b.share, strings.Join(capacities, ", "))
	t.print()
	if anyLate {
		fmt.Printf("(!) The load generator fell behind, which adds to the waits and lowers the real load. Repeat with a smaller share, as in `-protocols %s:%g`.\n\n",
			b.name, max(b.share/2, 0.01))
	}
}

// draw writes the chart of redirects against offered load. All series must have the same rates.
func (b overloadBench) draw(all []*overloadSeries) error {
	var rates []int
	for _, r := range all[0].runs {
		rates = append(rates, r.rate)
	}
	lines := make([]series, len(all))
	for i, o := range all {
		lines[i].name = o.name
		for _, r := range o.runs {
			lines[i].values = append(lines[i].values, r.goodput)
		}
	}
	return b.chartLines("overload.svg", fmt.Sprintf("Redirects per second, by new HTTPS visitors arriving per second, on %g of a core", b.share), rates, lines)
}
