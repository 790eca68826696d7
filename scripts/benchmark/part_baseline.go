package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// lastRelease is the default for the -baseline flag.
const lastRelease = "ea54bff"

// printBaseline compares the CPU time per redirect with that of an earlier commit. Two nodes run
// the old binary, and the difference between them shows the noise.
func (s *settings) printBaseline() error {
	oldBinary := filepath.Join(s.dir, "baseline")
	if err := buildCommit(s.baseline, oldBinary); err != nil {
		return err
	}
	w, err := newWorkload(s.dir, 1000)
	if err != nil {
		return err
	}
	nodes := s.baselineNodes(oldBinary)
	// Two processes of one file share their code in the CPU caches, which would favor them over the
	// current binary. The control therefore runs a copy.
	program, err := os.ReadFile(oldBinary)
	if err != nil {
		return err
	}
	nodes[1].bin = oldBinary + "-copy"
	if err := os.WriteFile(nodes[1].bin, program, 0o755); err != nil {
		return err
	}
	_, stop, err := startAll(w, []server{nodes[0], nodes[1], nodes[2]})
	if err != nil {
		return err
	}
	defer stop()
	rounds := s.ratioRounds()
	costs := make([][]float64, len(nodes))
	for r := range rounds {
		// Rotate the order in which the nodes are started and loaded, so that it favors none of them.
		first := r % len(nodes)
		round, err := s.concurrentCosts(slices.Concat(nodes[first:], nodes[:first]), w)
		if err != nil {
			return err
		}
		for i, cost := range round {
			node := (first + i) % len(nodes)
			costs[node] = append(costs[node], cost)
		}
	}
	fmt.Printf("### A redirect now and at %s\n\n1,000 links, wrk with 64 keep-alive connections to each node, all at the same time; "+
		"medians of %d rounds of %d s. %s\n\n", s.baseline, rounds, s.seconds, ratioNote)
	t := table{header: []string{"Turnout", "CPU per redirect (spread)", "× " + s.baseline + " (range)"}}
	ratios := make([]ratio, len(nodes))
	for i, node := range nodes {
		ratios[i] = ratioOf(costs[i], costs[0])
		lowest, highest := minMax(costs[i], identity)
		t.add(node.name, fmt.Sprintf("%.2f µs (%.2f–%.2f)", median(costs[i], identity), lowest, highest),
			fmt.Sprintf("%.3f (%.3f–%.3f)", ratios[i].median, ratios[i].low, ratios[i].high))
	}
	t.print()
	fmt.Printf("A redirect now, beside one at %s: **%s**.\n\n", s.baseline, verdict(ratios[2], ratios[1]))
	return nil
}

// baselineNodes returns three nodes that are not yet started: the old binary, the old binary again
// as the control, and the current binary.
func (s *settings) baselineNodes(old string) []*turnoutServer {
	return []*turnoutServer{
		{bin: old, name: s.baseline},
		{bin: old, name: s.baseline + " (again: the control)"},
		{bin: s.turnout, name: "**now**"},
	}
}

// concurrentCosts restarts the nodes and returns each node's CPU time per redirect, in
// microseconds. The nodes are measured at the same time, so that other load on the machine affects
// them equally. They are restarted because two processes of the same binary differ in speed
// depending on their memory layout.
func (s *settings) concurrentCosts(nodes []*turnoutServer, w *workload) ([]float64, error) {
	for _, node := range nodes {
		node.stop()
		if err := node.serve(node.Dir); err != nil {
			return nil, err
		}
	}
	costs, errs := make([]float64, len(nodes)), make([]error, len(nodes))
	for _, seconds := range []int{1, s.seconds} { // the first run is a warm-up
		var all sync.WaitGroup
		for i, node := range nodes {
			all.Go(func() { costs[i], errs[i] = redirectCost(node, w, seconds) })
		}
		all.Wait()
		if err := errors.Join(errs...); err != nil {
			return nil, err
		}
	}
	return costs, nil
}

// verdict describes whether the current binary costs more or less than the control, which is a
// second run of the old binary. It reports a difference only if the confidence intervals of the two
// ratios do not overlap.
func verdict(now, control ratio) string {
	switch {
	case now.low > control.high:
		return "dearer"
	case now.high < control.low:
		return "cheaper"
	default:
		return "no difference that the control lets through"
	}
}

// buildCommit builds the given commit into the file program, with the same flags that scripts/bench
// uses for the current tree.
func buildCommit(commit, program string) error {
	source := program + "-source"
	if err := os.Mkdir(source, 0o755); err != nil {
		return err
	}
	const build = `
git rev-parse --quiet --verify --end-of-options "$1^{commit}" >/dev/null || {
  echo "it is not in this clone; if that is a shallow one, run 'git fetch --unshallow'"
  exit 1
}
git archive "$1" | tar -x -C "$2"
cd "$2"
CGO_ENABLED=0 go build -buildvcs=false -trimpath -ldflags='-s -w' -o "$3" .`
	out, err := exec.Command("bash", "-euo", "pipefail", "-c", build, "build", commit, source, program).CombinedOutput()
	if err != nil {
		return fmt.Errorf("build commit %q: %w: %s", commit, err, out)
	}
	return nil
}

// printImport compares the import time of the current binary with that of an earlier commit. The
// links are imported into an empty node that runs on one core.
func (s *settings) printImport() error {
	old := filepath.Join(s.dir, "baseline")
	if err := buildCommit(s.baseline, old); err != nil {
		return err
	}
	w, err := newWorkload(s.dir, s.importSize)
	if err != nil {
		return err
	}
	nodes, rounds := s.baselineNodes(old), max(s.rounds, 6)
	seconds := make([][]float64, len(nodes))
	for range rounds {
		for i, node := range nodes {
			took, err := timeImport(node, w)
			if err != nil {
				return fmt.Errorf("%s: %w", node.name, err)
			}
			seconds[i] = append(seconds[i], took.Seconds())
		}
	}
	fmt.Printf("### An import of %s links, on one core\n\nMedians of %d rounds. %s\n\n", thousands(w.n), rounds, ratioNote)
	t := table{header: []string{"Turnout", "time (spread)", "× " + s.baseline + " (range)"}}
	for i, node := range nodes {
		lowest, highest := minMax(seconds[i], identity)
		t.add(node.name, fmt.Sprintf("%.1f s (%.1f–%.1f)", median(seconds[i], identity), lowest, highest), ratioOf(seconds[i], seconds[0]).String())
	}
	t.print()
	return nil
}

// timeImport returns the time to import the workload's links into a new node. It stops the node and
// removes its data before returning.
func timeImport(node *turnoutServer, w *workload) (time.Duration, error) {
	dir := filepath.Join(w.dir, "turnout")
	defer os.RemoveAll(dir)
	err := node.serve(dir)
	defer node.stop()
	if err != nil {
		return 0, err
	}
	began := time.Now()
	err = node.importLinks(w.ndjson, "merge", w.n)
	return time.Since(began), err
}
