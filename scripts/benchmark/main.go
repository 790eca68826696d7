// Command benchmark compares Turnout with the usual alternatives. It measures CPU time per
// redirect, latency, memory use and write throughput, and prints the results as Markdown tables.
// Run it through scripts/bench, which builds the programs that it needs.
//
// The benchmark is divided into parts, which are listed in [parts] and implemented in the part_*.go
// files. A typical part generates a [workload], starts each server with it, and applies load with
// wrk, scripts/load or scripts/surge (see [interleave] and [measure]). A part stops everything that
// it starts. If a part fails, the run continues with the next part.
//
// Each round measures all servers in turn, with the server on one core and the load generator on
// another, so that noise on the machine affects all servers alike. CPU time per redirect is the
// server's user and system time divided by the number of responses. Some servers are measured twice
// as a control. A difference between two servers is meaningful only if it exceeds the difference
// between those two measurements.
//
// The [server] interface is defined in server.go and implemented in the server_*.go files. Peers
// that have to be compiled are in the peers directory, which is a separate module.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The server and the load generator are pinned to these cores. Any other cores stay idle.
const (
	serverCore = "0"
	loadCore   = "1"
)

// settings holds the command-line options and the current part's working directory.
type settings struct {
	binDir      string // directory of the compiled programs
	turnout     string
	loadProgram string
	rounds      int
	seconds     int
	sustain     time.Duration
	overload    time.Duration
	protocols   []overloadProtocol
	fronts      []front
	growthSizes []int
	importSize  int
	tableRows   int
	backlog     int
	conversions int
	keepDir     string // directory for data that later runs reuse, or ""
	orders      int
	chartDir    string
	dir         string

	baseline string // commit to compare with
}

// A part is a benchmark that can be selected with the -only flag.
type part struct {
	name  string
	alias string // another name that -only accepts
	optIn bool   // run only if named in -only
	run   func(*settings) error
}

// parts returns all parts in the order in which they run.
func parts() []part {
	return []part{
		{name: "redirects", run: (*settings).printRedirects},
		{name: "million", run: (*settings).printMillion},
		{name: "whole", run: (*settings).printTotalCost},
		{name: "connections", run: (*settings).printConnections},
		{name: "handshakes", alias: "tls", run: (*settings).printHandshakes},
		{name: "overload", run: (*settings).printOverload},
		{name: "crowd", run: (*settings).printCrowd},
		{name: "balancers", run: (*settings).printBalancers},
		{name: "roundtrips", run: (*settings).printRoundTrips},
		{name: "baseline", run: (*settings).printBaseline},
		{name: "openloop", run: (*settings).printOpenLoop},
		{name: "sustained", run: (*settings).printSustained},
		{name: "writes", run: (*settings).printWrites},
		{name: "idle", run: (*settings).printIdle},
		{name: "many", run: (*settings).printByConnections},
		{name: "growth", run: (*settings).printGrowth},
		{name: "memory", run: (*settings).printMemory},
		{name: "import", run: (*settings).printImport},
		{name: "moving", run: (*settings).printMoving},
		{name: "tables", run: (*settings).printTables},
		{name: "tracker", optIn: true, run: (*settings).printTracker},
		{name: "copying", optIn: true, run: (*settings).printCopying},
		{name: "postbacks", optIn: true, run: (*settings).printPostbacks},
		{name: "orders", optIn: true, run: (*settings).printOrders},
		{name: "conversions", optIn: true, run: (*settings).printConversions},
		{name: "console", optIn: true, run: (*settings).printConsole},
		{name: "shipping", optIn: true, run: (*settings).printShipping},
	}
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "benchmark:", err)
		os.Exit(1)
	}
}

func run() error {
	all := parts()
	var names []string
	for _, p := range all {
		names = append(names, p.name)
	}
	var s settings
	only := flag.String("only", "", "`parts` to measure, with commas between: "+strings.Join(names, ", ")+"; without: those before tracker")
	growth := flag.String("growth", "1000,10000,100000,1000000", "numbers of links to measure growth at; 10000000 takes 10 GB of memory and minutes")
	flag.StringVar(&s.binDir, "bin", "bin", "`directory` with turnout, load, surge and the peers that are built")
	flag.IntVar(&s.rounds, "rounds", 5, "rounds over all servers; three times as many where the result is a ratio")
	flag.IntVar(&s.seconds, "seconds", 2, "seconds of load per server and round")
	flag.DurationVar(&s.sustain, "sustain", time.Minute, "how long the part sustained lasts")
	flag.DurationVar(&s.overload, "overload", 12*time.Second, "how long each load of the parts overload, crowd and balancers lasts")
	protocols := flag.String("protocols", "https,proxy,http,http3", "`protocols` of the part overload, each with an optional share of a core, as in http:0.02")
	frontList := flag.String("balancers", "nginx,haproxy,haproxy-tcp,none", "load `balancers` of the part balancers, each with an optional share of a core per node, as in nginx:0.02")
	flag.IntVar(&s.importSize, "moving", 1_000_000, "links that the parts import, moving and console bring in")
	flag.IntVar(&s.tableRows, "rows", 1_000_000, "rows of sales and costs that the part tables imports")
	flag.IntVar(&s.backlog, "backlog", 2_000_000, "clicks that the part shipping ships to each sink")
	flag.IntVar(&s.conversions, "conversions", 2_000_000, "size of the larger ledger in the parts conversions and console")
	flag.StringVar(&s.keepDir, "keep", "", "`directory` in which the parts conversions and console keep their filled data directories, and reuse them")
	flag.IntVar(&s.orders, "orders", 10_000, "orders of each kind of store in each round of the part orders")
	flag.StringVar(&s.baseline, "baseline", lastRelease, "`commit` that the parts baseline, import, postbacks and orders compare with")
	flag.StringVar(&s.chartDir, "charts", "", "`directory` for charts, as SVG; without: none")
	flag.Parse()
	s.turnout, s.loadProgram = filepath.Join(s.binDir, "turnout"), filepath.Join(s.binDir, "load")
	chosen, err := selectParts(all, *only)
	if err != nil {
		return err
	}
	if s.growthSizes, err = parseNumbers(*growth); err != nil {
		return fmt.Errorf("-growth: %w", err)
	}
	if s.protocols, err = parseProtocols(*protocols); err != nil {
		return fmt.Errorf("-protocols: %w", err)
	}
	if s.fronts, err = parseFronts(*frontList); err != nil {
		return fmt.Errorf("-balancers: %w", err)
	}
	if s.overload < 2*time.Second {
		return fmt.Errorf("-overload: want at least 2s")
	}
	if s.rounds < 1 || s.seconds < 1 || s.sustain <= 0 || s.importSize < 1 || s.tableRows < 1 || s.backlog < 1 {
		return fmt.Errorf("-rounds, -seconds, -sustain, -moving, -rows and -backlog: want more than 0")
	}
	if s.orders < 1 {
		return fmt.Errorf("-orders is %d, want at least 1", s.orders)
	}
	if s.conversions < minConversions {
		return fmt.Errorf("-conversions: want at least %d", minConversions)
	}
	if runtime.NumCPU() < 2 {
		return fmt.Errorf("this machine has one core: server and load would share it")
	}
	describeMachine()
	var failed []error // a failed part does not stop the others
	for _, p := range chosen {
		if err := s.runPart(p); err != nil {
			failed = append(failed, fmt.Errorf("%s: %w", p.name, err))
		}
	}
	return errors.Join(failed...)
}

// runPart runs p in a temporary directory. The directory is removed after each part, because a full
// run writes gigabytes of clicks.
func (s *settings) runPart(p part) (err error) {
	if s.dir, err = os.MkdirTemp("", "turnout-bench-"); err != nil {
		return err
	}
	defer os.RemoveAll(s.dir)
	// The nginx worker does not run as root, but must be able to read its files.
	if err := os.Chmod(s.dir, 0o755); err != nil {
		return err
	}
	began := time.Now()
	err = p.run(s)
	fmt.Fprintf(os.Stderr, "%s: took %.0f s\n", p.name, time.Since(began).Seconds())
	return err
}

// selectParts returns the parts that are named in only, a comma-separated list. They keep the order
// that they have in all. If the list is empty, selectParts returns every part that is not opt-in.
func selectParts(all []part, only string) (chosen []part, err error) {
	named := strings.FieldsFunc(only, func(r rune) bool { return r == ',' })
	for i, name := range named {
		found := slices.IndexFunc(all, func(p part) bool { return p.name == name || p.alias == name })
		if found < 0 {
			return nil, fmt.Errorf("-only %q: there is no part %q", only, name)
		}
		named[i] = all[found].name
	}
	for _, p := range all {
		if slices.Contains(named, p.name) || len(named) == 0 && !p.optIn {
			chosen = append(chosen, p)
		}
	}
	return chosen, nil
}

// parseNumbers parses a comma-separated list of positive integers.
func parseNumbers(list string) (ns []int, err error) {
	for word := range strings.SplitSeq(list, ",") {
		n, err := strconv.Atoi(word)
		if err != nil || n < 1 {
			return nil, fmt.Errorf("%q: want whole numbers above 0 with commas between", list)
		}
		ns = append(ns, n)
	}
	return ns, nil
}
