package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"turnout/scripts/mockstore"
)

const (
	// orderInterval is the time between two orders. The nodes are so small that more would take
	// most of their CPU time.
	orderInterval = time.Second
	// orderTimeout is how long Shopify waits, which is the least patient store.
	orderTimeout = 5 * time.Second
	// capacityVisitors is enough to keep the nodes busy, and few enough for every load balancer's limit.
	capacityVisitors = 96
	// senderDelay is the documented time in which all nodes learn about a sender.
	senderDelay = 5 * time.Second
)

// A balancerBench is a cluster of small nodes behind a front.
type balancerBench struct {
	*settings
	front
	cluster orderCluster
	factors []float64 // the loads, as multiples of the capacity
	addr    string    // for visitors and orders
}

// printBalancers overloads three nodes behind each load balancer of the manual, while a store sends orders.
func (s *settings) printBalancers() error {
	if os.Geteuid() != 0 {
		return errors.New("limiting a server's CPU time needs root")
	}
	if _, err := raiseFileLimit(65536); err != nil {
		return err
	}
	fmt.Printf("### Behind a load balancer\n\nThree nodes, each limited to a share of a core, with the configurations of docs/in-front.md. "+
		"Without a load balancer, all visitors and orders go to one node. Capacity is the mean of the redirects/s before and after each load, while "+
		"%d visitors take turns, so that none is turned away. The loads are as in the part overload, and last %v. A store sends an order every %v, "+
		"once, and waits for %v. Only the first node has heard from its address, before all nodes were restarted.\n\n",
		capacityVisitors, s.overload, orderInterval, orderTimeout)
	for _, f := range s.fronts {
		// The smaller a node is, the more its periodic tasks distort the result. Only the highest load needs the smallest.
		larger := f
		larger.share *= 2
		for _, b := range []balancerBench{{settings: s, front: f, factors: []float64{10}}, {settings: s, front: larger, factors: []float64{3, 1.5}}} {
			if err := b.run(); err != nil {
				return fmt.Errorf("%s: %w", f.name, err)
			}
		}
	}
	return nil
}

func (b *balancerBench) run() error {
	cert, err := newCertificate(b.dir)
	if err != nil {
		return err
	}
	template, _, _ := b.newTLSServers(cert)
	template.args = append(template.args, "--trusted-proxy", "127.0.0.1")
	nodes, stopNodes, err := startVoters(*template, filepath.Join(b.dir, fmt.Sprint(b.name, b.share)), "a", "b", "c")
	if err != nil {
		return err
	}
	var removals []func()
	defer func() {
		for _, n := range nodes {
			n.Signal(os.Kill) // a shutdown would take long with so little CPU time
		}
		stopNodes()
		for _, remove := range removals {
			remove()
		}
	}()
	b.cluster.nodes = nodes
	if err := b.prepare(); err != nil {
		return err
	}
	var stop func()
	if b.addr, stop, err = b.start(b.dir, nodes); err != nil {
		return err
	}
	defer stop()
	// Warm up at full speed. With little CPU time, a node would spend the first runs on page faults.
	if _, err := b.surge(b.addr, append(b.surgeArgs(), "-concurrency", "32"), phase{duration: 3 * time.Second}); err != nil {
		return err
	}
	if err := waitQuiet(nodes...); err != nil {
		return err
	}
	for _, n := range nodes {
		remove, err := limitCPU(n.PID(), b.share)
		if err != nil {
			return err
		}
		removals = append(removals, remove)
	}
	if _, err := b.capacity(); err != nil { // The first orders after a start are expensive too.
		return err
	}
	return b.measure()
}

// prepare connects a store, sends its first order to the first node, and restarts all nodes.
func (b *balancerBench) prepare() error {
	nodes := b.cluster.nodes
	if err := b.cluster.prepare([]mockstore.Store{mockstore.WooCommerce{}}); err != nil {
		return err
	}
	if b.sendOrders(probeAddr, "http://"+nodes[0].Listen, orderInterval).succeeded == 0 {
		return errors.New("the first order was not accepted")
	}
	time.Sleep(senderDelay)
	for _, n := range nodes {
		n.stop()
		if b.tls && b.heading != "" {
			n.args = append(n.args, "--proxy-protocol")
		}
		if err := n.serve(n.Dir); err != nil {
			return err
		}
		if err := waitFor("healthy voters", func() error { return checkVoters(n, len(nodes)) }); err != nil {
			return err
		}
	}
	return waitQuiet(nodes...)
}

func (b *balancerBench) baseURL() string {
	if b.tls {
		return "https://" + b.addr
	}
	return "http://" + b.addr
}

// sendOrders sends orders from the source address to the base URL for the duration d, each as one event on a new connection.
func (b *balancerBench) sendOrders(source, base string, d time.Duration) (count probeCount) {
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}}
	client := &http.Client{Timeout: orderTimeout, Transport: &http.Transport{
		DialContext: dialer.DialContext, DisableKeepAlives: true, TLSClientConfig: &tls.Config{ServerName: "orders.example.com", InsecureSkipVerify: true},
	}}
	var (
		wg    sync.WaitGroup
		store mockstore.WooCommerce
	)
	errs := make([]error, d/orderInterval)
	for i := range errs {
		events := store.Paid(b.cluster.newOrder())
		wg.Go(func() {
			errs[i] = events[len(events)-1].Send(client, base+"/_/stores/"+store.Kind(), orderSecret, time.Now())
		})
		time.Sleep(orderInterval)
	}
	wg.Wait()
	for _, err := range errs {
		count.sent++
		if err == nil {
			count.succeeded++
		} else {
			fmt.Fprintln(os.Stderr, "order:", err)
		}
	}
	return count
}

// surgeArgs returns the visitors' arguments for scripts/surge.
func (b *balancerBench) surgeArgs() []string {
	if b.tls {
		return []string{"-path", "/deal", "-x25519"}
	}
	return []string{"-path", "/deal", "-protocol", "http"}
}

// capacity returns the redirects per second while the nodes are always busy, but no visitor is turned away.
func (b *balancerBench) capacity() (float64, error) {
	measured := phase{duration: b.overload / 2}
	// Booking takes as much of the nodes' time as it does during a load. Another address gets the priority.
	var orders sync.WaitGroup
	defer orders.Wait()
	orders.Go(func() { b.sendOrders(proxyAddr, b.baseURL(), measured.duration) })
	summary, err := b.surge(b.addr, append(b.surgeArgs(), "-concurrency", fmt.Sprint(capacityVisitors)), phase{duration: time.Second / 2}, measured)
	if err != nil {
		return 0, err
	}
	if summary.Phases[1].Completed == 0 {
		return 0, fmt.Errorf("no visitor was redirected: %s", summary.LastError)
	}
	return float64(summary.Phases[1].Completed) / measured.duration.Seconds(), nil
}

// measure offers multiples of the capacity, and prints the results. It fails unless all orders are booked.
func (b *balancerBench) measure() error {
	before, err := b.capacity()
	if err != nil {
		return err
	}
	t := table{header: []string{"capacity before and after", "arriving/s", "× the capacity", "redirects/s", "of the capacity", "median wait",
		"2 to 4 s later: redirected", "median wait", "orders accepted", "client late by", "stolen"}}
	lost := 0
	for _, factor := range b.factors {
		run, sent := overloadRun{rate: int(factor * before)}, make(chan probeCount, 1)
		// An order before the overload would itself give the address priority.
		time.AfterFunc(b.overload/4, func() { sent <- b.sendOrders(probeAddr, b.baseURL(), b.overload*3/4) })
		err1 := b.applyLoad(b.addr, b.surgeArgs(), &run, int(before/2))
		orders := <-sent
		after, err2 := b.capacity()
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		t.add(slices.Concat([]string{fmt.Sprintf("%.0f, %.0f", before, after)}, run.cells((before+after)/2),
			[]string{orders.String(), fmt.Sprintf("%.0f ms", run.late), fmt.Sprintf("%d ms", run.stolen.Milliseconds())})...)
		before, lost = after, lost+orders.sent-orders.succeeded
	}
	fmt.Printf("Load balancer: %s, with %g of a core for each node.\n\n", b.name, b.share)
	t.print()
	if lost > 0 {
		return fmt.Errorf("%d orders were lost", lost)
	}
	return waitFor("booking of all orders", b.cluster.checkBooked)
}
