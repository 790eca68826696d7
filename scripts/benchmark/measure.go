package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// A measurement is the result of one load run against one server.
type measurement struct {
	requests  int
	user      time.Duration
	system    time.Duration
	machine   time.Duration // CPU time of all processes, including the load generator
	auxiliary time.Duration // CPU time of helper processes, which is reported separately
	stolen    time.Duration // steal time of all cores, on a virtual machine
	perSec    float64
	loadSummary
}

// microsPer returns d divided by requests, in microseconds.
func microsPer(d time.Duration, requests int) float64 {
	return float64(d.Nanoseconds()) / 1000 / float64(requests)
}

// cpu, userCPU and allCPU return CPU time per request, in microseconds. cpu counts the server's
// user and system time, userCPU only its user time, and allCPU the time of the whole machine.
func (m measurement) cpu() float64     { return microsPer(m.user+m.system, m.requests) }
func (m measurement) userCPU() float64 { return microsPer(m.user, m.requests) }
func (m measurement) allCPU() float64  { return microsPer(m.machine, m.requests) }

// A result holds all measurements of one server.
type result struct {
	name string
	// loadTime is the time taken to load the links over the network. It is 0 if the server reads
	// them at startup.
	loadTime  time.Duration
	startTime time.Duration // time from starting the process to its first redirect
	memory    memory
	rounds    []measurement
}

// wrk configures a run of wrk, a closed-loop load generator with keep-alive connections.
type wrk struct{ conns, seconds int }

var (
	wrkTotal  = regexp.MustCompile(`(\d+) requests in`)
	wrkRate   = regexp.MustCompile(`Requests/sec:\s+([\d.]+)`)
	wrkErrors = regexp.MustCompile(`(?m)^\s*(Socket errors.*|Non-2xx or 3xx.*)$`)
)

// A loadFunc applies load to a server. It calls begin once its setup is complete, and CPU time is
// counted from that call.
type loadFunc func(begin func() error) (measurement, error)

// against returns a loadFunc that runs wrk against srv.
func (k wrk) against(srv server, w *workload) loadFunc {
	return func(begin func() error) (measurement, error) {
		if err := begin(); err != nil {
			return measurement{}, err
		}
		return k.run(srv, w)
	}
}

// run runs wrk against srv and returns the request count and rate. It fails if wrk reports any
// error.
func (k wrk) run(srv server, w *workload) (m measurement, err error) {
	out, err := exec.Command("taskset", "-c", loadCore, "wrk", "-t1", fmt.Sprintf("-c%d", k.conns), fmt.Sprintf("-d%ds", k.seconds),
		"-s", w.lua, "http://"+srv.addr()).CombinedOutput()
	if err != nil {
		return m, fmt.Errorf("wrk: %w\n%s", err, out)
	}
	if bad := wrkErrors.Find(out); bad != nil {
		return m, fmt.Errorf("wrk saw errors: %s", bad)
	}
	total, rate := wrkTotal.FindSubmatch(out), wrkRate.FindSubmatch(out)
	if total == nil || rate == nil {
		return m, fmt.Errorf("wrk said:\n%s", out)
	}
	m.requests, err = strconv.Atoi(string(total[1]))
	rateErr := error(nil)
	m.perSec, rateErr = strconv.ParseFloat(string(rate[1]), 64)
	return m, errors.Join(err, rateErr)
}

// A loadSummary holds the counts and latencies of one run, in the JSON format that scripts/load
// prints.
type loadSummary struct {
	Responses  int     `json:"answers"`
	Errors     int     `json:"errors"`
	LastError  string  `json:"last_error"`
	PerSecond  float64 `json:"per_second"`
	P50        float64 `json:"p50_ms"`
	P99        float64 `json:"p99_ms"`
	P999       float64 `json:"p999_ms"`
	Max        float64 `json:"max_ms"`
	LongestGap float64 `json:"longest_gap_ms"`
}

// A loader runs scripts/load with the given arguments.
type loader struct {
	program string
	args    []string
}

// against returns a loadFunc that runs the program against the server at addr.
func (l loader) against(addr string, w *workload) loadFunc {
	return func(begin func() error) (measurement, error) {
		cmd := exec.Command("taskset", append([]string{"-c", loadCore, l.program, "-addr", addr, "-paths", w.paths}, l.args...)...)
		if slices.Contains(l.args, "-hold") {
			return l.runHeld(cmd, begin)
		}
		if err := begin(); err != nil {
			return measurement{}, err
		}
		out, err := cmd.Output()
		if err != nil {
			return measurement{}, fmt.Errorf("load: %w", err)
		}
		return parseLoadOutput(out)
	}
}

// runHeld runs cmd, which must have the -hold flag. It calls begin after the program has opened its
// connections, and then lets the program send requests.
func (l loader) runHeld(cmd *exec.Cmd, begin func() error) (m measurement, err error) {
	in, err1 := cmd.StdinPipe()
	out, err2 := cmd.StdoutPipe()
	if err := errors.Join(err1, err2, cmd.Start()); err != nil {
		return m, err
	}
	lines := bufio.NewReader(out)
	if line, err := lines.ReadString('\n'); err != nil || line != "connected\n" {
		terminate(cmd)
		return m, fmt.Errorf("load could not connect: %q, %w", line, err)
	}
	err = errors.Join(begin(), in.Close())
	b, readErr := io.ReadAll(lines)
	if err := errors.Join(err, readErr, cmd.Wait()); err != nil {
		return m, fmt.Errorf("load: %w", err)
	}
	return parseLoadOutput(b)
}

// parseLoadOutput parses the summary that scripts/load prints when it exits.
func parseLoadOutput(b []byte) (m measurement, err error) {
	if err := json.Unmarshal(b, &m.loadSummary); err != nil {
		return m, fmt.Errorf("load: %w", err)
	}
	m.requests, m.perSec = m.Responses, m.PerSecond
	return m, nil
}

// measure runs drive against srv and adds the CPU time used during the run to the result. It fails
// if no request got a response.
func measure(srv server, drive loadFunc) (measurement, error) {
	var before measurement
	m, err := drive(func() (err error) {
		before, err = sampleCPU(srv)
		return err
	})
	if err != nil {
		return m, err
	}
	if m.requests == 0 {
		return m, fmt.Errorf("no request was answered: %s", cmp.Or(m.LastError, "no reason known"))
	}
	after, err := sampleCPU(srv)
	m.user, m.system = after.user-before.user, after.system-before.system
	m.machine, m.auxiliary = after.machine-before.machine, after.auxiliary-before.auxiliary
	m.stolen = after.stolen - before.stolen
	return m, err
}

// sampleCPU returns the cumulative CPU times of srv and of the machine.
func sampleCPU(srv server) (m measurement, err error) {
	if m.user, m.system, err = processCPU(srv.pids()...); err != nil {
		return m, err
	}
	if other, ok := srv.(interface{ auxiliaryPIDs() ([]int, error) }); ok {
		pids, err := other.auxiliaryPIDs()
		if err != nil {
			return m, err
		}
		user, system, err := processCPU(pids...)
		if err != nil {
			return m, err
		}
		m.auxiliary = user + system
	}
	m.machine, m.stolen, err = machineCPU()
	return m, err
}

// measure runs wrk with 64 connections against srv for the given number of seconds.
func (s *settings) measure(srv server, w *workload, seconds int) (measurement, error) {
	return measure(srv, wrk{64, seconds}.against(srv, w))
}

// interleave runs the given number of rounds. In each round it measures every server by calling
// one, and appends the measurement to that server's result. At the end it records each server's
// memory use.
func interleave(servers []server, results []result, rounds int, one func(server) (measurement, error)) error {
	for range rounds {
		for i, srv := range servers {
			m, err := one(srv)
			if err != nil {
				return fmt.Errorf("%s: %w", srv.label(), err)
			}
			results[i].rounds = append(results[i].rounds, m)
		}
	}
	var err error
	for i, srv := range servers {
		if results[i].memory, err = processMemory(srv.pids()...); err != nil {
			return err
		}
	}
	return nil
}

// Turnout keeps working after the load ends. It syncs and counts the last clicks within
// clickSyncDelay, and compresses its log a second or two later. The other servers have no work left
// after their last response.
const (
	clickSyncDelay = 300 * time.Millisecond
	idleSeconds    = 3 // seconds without CPU use after which a server counts as idle
)

// isTurnout reports whether srv is a Turnout node, or a controlRun that wraps a Turnout node.
func isTurnout(srv server) bool {
	if control, ok := srv.(controlRun); ok {
		srv = control.server
	}
	_, ok := srv.(*turnoutServer)
	return ok
}

// measureIsolated is like measure, but for Turnout it includes the CPU time needed to sync and
// count the last clicks. It then waits until the node is idle, so that the next server has the core
// to itself.
func measureIsolated(srv server, drive loadFunc) (measurement, error) {
	if !isTurnout(srv) {
		return measure(srv, drive)
	}
	m, err := measure(srv, func(begin func() error) (measurement, error) {
		defer time.Sleep(clickSyncDelay)
		return drive(begin)
	})
	if err != nil {
		return m, err
	}
	return m, waitIdle(srv)
}

// untilIdle returns a loadFunc that runs drive and then, if srv is Turnout, waits until srv is
// idle.
func untilIdle(srv server, drive loadFunc) loadFunc {
	return func(begin func() error) (measurement, error) {
		m, err := drive(begin)
		if err != nil || !isTurnout(srv) {
			return m, err
		}
		return m, waitIdle(srv)
	}
}

// waitIdle waits until srv has used almost no CPU time for idleSeconds consecutive seconds.
func waitIdle(srv server) error {
	user, system, err := processCPU(srv.pids()...)
	for quiet := 0; quiet < idleSeconds && err == nil; {
		before := user + system
		time.Sleep(time.Second)
		user, system, err = processCPU(srv.pids()...)
		quiet++
		if user+system-before > 3*clockTick {
			quiet = 0
		}
	}
	return err
}

// redirectCost runs wrk against srv and returns the CPU time per redirect, in microseconds.
func redirectCost(srv *turnoutServer, w *workload, seconds int) (float64, error) {
	before, err := cpuClock(srv.PID())
	if err != nil {
		return 0, err
	}
	m, err := wrk{64, seconds}.run(srv, w)
	if err != nil {
		return 0, err
	}
	after, err := cpuClock(srv.PID())
	return microsPer(after-before, m.requests), err
}
