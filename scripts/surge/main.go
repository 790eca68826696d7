//go:build linux

// Command surge simulates the visitors of a viral post and prints a JSON summary.
//
// Visitors arrive at a fixed rate, whether or not earlier ones were served. Each opens a new
// connection, sends one request, and leaves when it has the response or after -timeout. Visitors use
// many source addresses if the server is on loopback, as a real crowd does.
//
//	surge -addr 127.0.0.1:8443 -protocol https -phases 400:2s,4000:12s,400:4s
//
// With -concurrency, surge ignores the rates. Instead, each visitor is replaced as soon as it leaves.
//
// The summary has one entry per second and one per phase. With -ids, surge also writes the click ID of
// each redirect to a file, one per line.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"net/url"
	"os"
	"os/signal"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// A phase is a period with a constant arrival rate.
type phase struct {
	rate     float64 // visitors per second
	duration time.Duration
}

func main() {
	log.SetFlags(0)
	var v visitor
	flag.StringVar(&v.addr, "addr", "", "`address` of the server")
	flag.StringVar(&v.protocol, "protocol", "https", "http, https or http3")
	flag.UintVar(&v.quicTenths, "http3-first", 0, "with -protocol https, this `number` of ten visitors try HTTP/3 first, as browsers do")
	flag.StringVar(&v.host, "host", "go.example.com", "server `name` and Host header")
	flag.StringVar(&v.path, "path", "/a", "`path` of the link")
	flag.StringVar(&v.source, "source", "", "source `address` of all visitors; default: many addresses on loopback")
	flag.BoolVar(&v.proxy, "proxy", false, "send a PROXY header with the visitor's address")
	flag.StringVar(&v.client, "client", "", "IPv4 `address` in the PROXY header; default: one per visitor")
	flag.IntVar(&v.status, "status", 0, "expect this status `code` instead of a redirect, as for a health check")
	flag.BoolVar(&v.classic, "x25519", false, "offer only X25519, instead of a browser's X25519MLKEM768 and X25519")
	flag.BoolVar(&v.resume, "resume", false, "resume TLS sessions")
	flag.DurationVar(&v.timeout, "timeout", 3*time.Second, "how long a visitor waits")
	flag.DurationVar(&v.linger, "linger", 0, "how long a visitor keeps the connection open after the response")
	phasesFlag := flag.String("phases", "100:1s", "comma-separated `RATE:DURATION` pairs")
	concurrency := flag.Int("concurrency", 0, "keep this `number` of visitors active, instead of following the rates")
	idsFile := flag.String("ids", "", "`file` for the click IDs")
	idParam := flag.String("id-param", "cid", "the `parameter` of the Location that has the click ID")
	flag.Parse()
	phases, err := parsePhases(*phasesFlag)
	if err := cmp.Or(err, v.prepare()); err != nil {
		log.Fatal(err)
	}
	debug.SetGCPercent(1000)
	if v.resume { // one uncounted visit obtains the session ticket
		if _, err := v.visit(0, time.Now()); err != nil {
			log.Fatal(err)
		}
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var ids strings.Builder
	result := run(ctx, &v, phases, *concurrency, func(location string) {
		if u, err := url.Parse(location); err == nil && *idsFile != "" {
			ids.WriteString(u.Query().Get(*idParam) + "\n")
		}
	})
	if *idsFile != "" {
		if err := os.WriteFile(*idsFile, []byte(ids.String()), 0o644); err != nil {
			log.Fatal(err)
		}
	}
	if err := json.NewEncoder(os.Stdout).Encode(result); err != nil {
		log.Fatal(err)
	}
}

func parsePhases(text string) ([]phase, error) {
	var phases []phase
	for item := range strings.SplitSeq(text, ",") {
		rateText, durationText, _ := strings.Cut(item, ":")
		rate, err1 := strconv.ParseFloat(rateText, 64)
		duration, err2 := time.ParseDuration(durationText)
		if err1 != nil || err2 != nil || rate <= 0 || duration <= 0 {
			return nil, fmt.Errorf("-phases: %q is not a positive rate and duration, such as 400:12s", item)
		}
		phases = append(phases, phase{rate, duration})
	}
	return phases, nil
}

// run starts the visitors of all phases, or until ctx is done, and waits for them. It calls redirected
// with each Location, one call at a time.
func run(ctx context.Context, v *visitor, phases []phase, concurrency int, redirected func(location string)) summary {
	var (
		mu     sync.Mutex // guards result
		result = summary{Phases: make([]period, len(phases))}
		wg     sync.WaitGroup
		start  = time.Now()
		number atomic.Uint32
	)
	var offset time.Duration
	for i, p := range phases {
		offset += p.duration
		result.Phases[i].end = offset
	}
	visit := func(due time.Time) {
		late := time.Since(due)
		r, err := v.visit(number.Add(1), due)
		mu.Lock()
		defer mu.Unlock()
		result.add(start, due, late, r, err)
		if err == nil {
			redirected(r.location)
		}
	}
	if concurrency > 0 {
		for range concurrency {
			wg.Go(func() {
				for now := time.Now(); now.Sub(start) < offset && ctx.Err() == nil; now = time.Now() {
					visit(now)
				}
			})
		}
	} else {
		idle := make(chan time.Time) // Reusing goroutines saves growing a stack for each visitor.
		begin := start               // of the current phase
		for _, p := range phases {
			for i := 0; i < int(p.rate*p.duration.Seconds()) && ctx.Err() == nil; i++ {
				due := begin.Add(time.Duration(float64(i) / p.rate * float64(time.Second)))
				time.Sleep(time.Until(due))
				select {
				case idle <- due:
				default:
					wg.Go(func() {
						for ok := true; ok; due, ok = <-idle {
							visit(due)
						}
					})
				}
			}
			begin = begin.Add(p.duration)
		}
		close(idle)
	}
	wg.Wait()
	result.finish()
	return result
}
