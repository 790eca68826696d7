package main

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"turnout/scripts/testnode"
)

const (
	probesPerSecond = 2
	probeTimeout    = 3 * time.Second // the same as a visitor's

	// probeAddr is the source address of the probes, which no visitor uses. With PROXY protocol, their
	// header has probeClient.
	probeAddr   = "127.0.0.2"
	probeClient = "192.0.2.7"
)

// A probeCount is the number of probes sent, and the number that got the status 200 in time.
type probeCount struct{ sent, succeeded int }

func (c probeCount) String() string {
	if c.sent == 0 {
		return noValue
	}
	return fmt.Sprintf("%d of %d", c.succeeded, c.sent)
}

// startProbes sends one health check from source to addr, so that the node knows the address. It then
// probes addr and the admin API in the background for the duration of the load. The counts in run are
// valid after wait returns.
func (b overloadBench) startProbes(node *turnoutServer, addr, source string, run *overloadRun) (wait func() error, err error) {
	token, err := testnode.ReadToken(node.Dir)
	if err != nil {
		return nil, err
	}
	args := slices.Concat(b.args, []string{"-path", "/_/healthz", "-status", "200", "-source", source, "-client", probeClient, "-http3-first", "0"})
	first, err := b.surge(addr, args, phase{1, time.Second})
	if err != nil {
		return nil, err
	}
	if first.Phases[0].Redirected != 1 {
		return nil, fmt.Errorf("health check before the load: %s", first.LastError)
	}
	var (
		wg        sync.WaitGroup
		healthErr error
	)
	wg.Go(func() {
		var summary surgeSummary
		if summary, healthErr = b.surge(addr, args, phase{probesPerSecond, b.overload}); healthErr == nil {
			run.health = probeCount{summary.Phases[0].Arrived, summary.Phases[0].Redirected}
		}
	})
	wg.Go(func() { run.admin = probeAdmin(node.Admin, token, b.overload) })
	return func() error {
		wg.Wait()
		return healthErr
	}, nil
}

// probeAdmin requests a link from the admin API for the duration d, each time on a new connection.
func probeAdmin(addr, token string, d time.Duration) probeCount {
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(probeAddr)}}
	client := &http.Client{Timeout: probeTimeout, Transport: &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}}
	var (
		wg        sync.WaitGroup
		succeeded atomic.Int64
	)
	sent := int(d.Seconds() * probesPerSecond)
	for range sent {
		wg.Go(func() {
			req, err := http.NewRequest("GET", "http://"+addr+"/v1/links?limit=1", nil)
			if err != nil {
				return
			}
			req.Header.Set("Authorization", "Bearer "+token)
			res, err := client.Do(req)
			if err != nil {
				return
			}
			res.Body.Close()
			if res.StatusCode == http.StatusOK {
				succeeded.Add(1)
			}
		})
		time.Sleep(time.Second / probesPerSecond)
	}
	wg.Wait()
	return probeCount{sent, int(succeeded.Load())}
}
