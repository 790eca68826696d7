package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"turnout/scripts/torture/world"
)

const (
	// roundTrip is the round-trip time between the browser and each server.
	roundTrip = 200 * time.Millisecond

	// browserSettleTime lets a new browser finish starting, so that this work does not delay the visit.
	browserSettleTime = time.Second
)

// A visitCase is one way in which a browser reaches a server.
type visitCase struct {
	server, title string
	scheme        string // of the link
	forceQUIC     bool   // use HTTP/3 at once, as a browser does that has seen an HTTPS DNS record
	returning     bool   // visit another link and restart the browser first
	upgrade       bool   // let Chromium try https first for an http:// link
	want          string // the schemes and protocols of the redirects; empty if the browser may choose
}

// Turnout redirects to HTTPS only for a certificate from an ACME authority, so nginx takes its place
// in that case. The number of round trips is the same.
var visitCases = []visitCase{
	{server: "Turnout", title: "first visit over TCP", scheme: "https", want: "https http/1.1"},
	{server: "Turnout", title: "first visit over HTTP/3, forced", scheme: "https", forceQUIC: true, want: "https h3"},
	{server: "Turnout", title: "second visit, after Alt-Svc and a restart of the browser", scheme: "https", returning: true},
	{server: "nginx", title: "first visit over TCP", scheme: "https", want: "https http/1.1"},
	{server: "Caddy", title: "first visit over TCP", scheme: "https", want: "https h2"},
	{server: "Caddy", title: "first visit over HTTP/3, forced", scheme: "https", forceQUIC: true, want: "https h3"},
	{server: "Turnout", title: "http:// link, answered directly", scheme: "http", want: "http http/1.1"},
	{server: "nginx", title: "http:// link, redirected to https", scheme: "http", want: "http http/1.1, then https http/1.1"},
	{server: "Turnout", title: "http:// link, with Chromium's HTTPS upgrades on", scheme: "http", upgrade: true},
}

// A visitBench is a simulated network with a host for each server, and a host for the browser and the
// store.
type visitBench struct {
	dir      string
	cert     *certificate
	client   *world.Host
	servers  map[string]*world.Host // by name
	arrivals chan time.Time         // of requests for a link's target at the store
}

// printRoundTrips measures how long Chromium takes to follow a link over a slow path.
func (s *settings) printRoundTrips() error {
	w, err := newWorkload(s.dir, 1000)
	if err != nil {
		return err
	}
	b := &visitBench{dir: s.dir, servers: map[string]*world.Host{}, arrivals: make(chan time.Time, 1)}
	if b.cert, err = newCertificate(s.dir); err != nil {
		return err
	}
	network := world.New()
	defer network.Close()
	if b.client, err = network.AddHost("browser"); err != nil {
		return err
	}
	for _, name := range []string{"Turnout", "nginx", "Caddy"} {
		if b.servers[name], err = network.AddHost(name); err != nil {
			return err
		}
	}
	network.SetRuleEverywhere(world.Rule{Delay: roundTrip / 2})
	stop, err := b.startServers(s, w)
	defer stop()
	if err != nil {
		return err
	}
	store, err := b.startStore()
	if err != nil {
		return err
	}
	defer store.Close()

	rounds := (s.rounds + 1) / 2 // the times vary little, and each visit starts a browser
	times, routes := make([][]float64, len(visitCases)), make([]map[string]int, len(visitCases))
	for range rounds {
		for i, c := range visitCases {
			d, route, err := b.measure(c)
			if err != nil {
				return fmt.Errorf("%s, %s: %w", c.server, c.title, err)
			}
			if routes[i] == nil {
				routes[i] = map[string]int{}
			}
			routes[i][route]++
			times[i] = append(times[i], d.Seconds()*1000)
		}
	}
	fmt.Printf("### A visit in Chromium over a %v path\n\nFrom the start of the navigation until the request for the target arrives at a store without delay; "+
		"medians of %d visits, each with a new profile, without DNS lookups. \"Forced\" means --origin-to-force-quic-on, which stands in for an HTTPS DNS record. "+
		"Chromium's HTTPS upgrades are off, except where noted.\n\n", roundTrip, rounds)
	t := table{header: []string{"server", "visit", "time (spread)", "round trips", "protocols that Chromium reported"}}
	for i, c := range visitCases {
		var used []string
		for _, route := range slices.Sorted(maps.Keys(routes[i])) {
			used = append(used, fmt.Sprintf("%s (%d×)", route, routes[i][route]))
		}
		ms := median(times[i], identity)
		lowest, highest := minMax(times[i], identity)
		t.add(c.server, c.title, fmt.Sprintf("%.0f ms (%.0f–%.0f)", ms, lowest, highest),
			fmt.Sprintf("%.1f", ms/float64(roundTrip.Milliseconds())), strings.Join(used, "; "))
	}
	t.print()
	return nil
}

// startServers starts each server on the standard ports of its host. The caller must call stop even
// after an error.
func (b *visitBench) startServers(s *settings, w *workload) (stop func(), err error) {
	turnout, nginx, caddy := s.newTLSServers(b.cert)
	stop = func() {
		turnout.stop()
		nginx.stop()
		caddy.stop()
	}
	// The admin API is unreachable on the host, so the links are imported beforehand.
	if err := turnout.start(w, new(result)); err != nil {
		return stop, err
	}
	turnout.stop()
	addr := func(name, port string) string { return net.JoinHostPort(b.servers[name].Addr.String(), port) }
	turnout.args = append(turnout.args, "--listen", addr("Turnout", "80"), "--listen-tls", addr("Turnout", "443"))
	nginx.upgradeAddr, nginx.tlsAddr, caddy.tlsAddr = addr("nginx", "80"), addr("nginx", "443"), addr("Caddy", "443")
	return stop, errors.Join(
		b.servers["Turnout"].Do(func() error {
			if err := turnout.serve(turnout.Dir); err != nil {
				return err
			}
			return waitForRedirect(turnout.Listen, slug(0))
		}),
		b.servers["nginx"].Do(func() error { return nginx.start(w, new(result)) }),
		b.servers["Caddy"].Do(func() error { return caddy.start(w, new(result)) }),
	)
}

// startStore serves the links' targets on the loopback address of the browser's host.
func (b *visitBench) startStore() (*http.Server, error) {
	var ln net.Listener
	err := b.client.Do(func() (err error) {
		ln, err = net.Listen("tcp", "127.0.0.1:443")
		return err
	})
	if err != nil {
		return nil, err
	}
	store := &http.Server{ErrorLog: log.New(io.Discard, "", 0), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if "https://"+r.Host+r.RequestURI == target(0) {
			select {
			case b.arrivals <- time.Now():
			default:
			}
		}
		fmt.Fprintln(w, "<!doctype html><title>Store</title>")
	})}
	go store.ServeTLS(ln, b.cert.cert, b.cert.key)
	return store, nil
}

// measure makes one visit with a new profile. It returns the time until the store received the
// request, and the schemes and protocols of the redirects.
func (b *visitBench) measure(c visitCase) (d time.Duration, route string, err error) {
	profile, err := os.MkdirTemp(b.dir, "chromium-")
	if err != nil {
		return 0, "", err
	}
	if c.returning {
		browser, err := b.startBrowser(c, profile)
		if err != nil {
			return 0, "", err
		}
		_, err = browser.navigate("https://go.example.com/" + slug(1))
		browser.close()
		if err != nil {
			return 0, "", err
		}
	}
	browser, err := b.startBrowser(c, profile)
	if err != nil {
		return 0, "", err
	}
	defer browser.close()
	// A visitor's browser is already running and shows the page that has the link.
	if _, err := browser.navigate("https://store.example.com/"); err != nil {
		return 0, "", err
	}
	time.Sleep(browserSettleTime)

	start := time.Now()
	redirects, err := browser.navigate(c.scheme + "://go.example.com/" + slug(0))
	if err != nil {
		return 0, "", err
	}
	select {
	case arrived := <-b.arrivals:
		d = arrived.Sub(start)
	default:
		return 0, "", fmt.Errorf("the redirects did not lead to the store: %v", redirects)
	}
	var steps []string
	for _, h := range redirects {
		if h.Status == http.StatusTemporaryRedirect { // no server under test uses this status
			steps = append(steps, "upgraded in the browser")
			continue
		}
		scheme, _, _ := strings.Cut(h.URL, ":")
		steps = append(steps, scheme+" "+h.Protocol)
	}
	if route = strings.Join(steps, ", then "); c.want != "" && route != c.want {
		return 0, "", fmt.Errorf("the browser used %q, want %q", route, c.want)
	}
	return d, route, nil
}

func (b *visitBench) startBrowser(c visitCase, profile string) (*chromium, error) {
	// Chromium accepts a private certificate over QUIC only for a host on which QUIC is forced. Forcing
	// it on an unused port has that effect without changing how the browser connects.
	forced := "go.example.com:1"
	if c.forceQUIC {
		forced = "go.example.com:443"
	}
	flags := []string{
		"--origin-to-force-quic-on=" + forced,
		"--ignore-certificate-errors-spki-list=" + b.cert.keyHash,
		fmt.Sprintf("--host-resolver-rules=MAP go.example.com %s, MAP store.example.com 127.0.0.1, MAP * ~NOTFOUND", b.servers[c.server].Addr),
	}
	if !c.upgrade {
		flags = append(flags, "--disable-features=HttpsUpgrades,HttpsFirstBalancedModeAutoEnable")
	}
	return startChromium(b.client.Start, profile, flags...)
}
