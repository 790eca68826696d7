package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"turnout/scripts/mockstore"
)

const (
	// orderInterval is the time between two orders. The nodes are so small that more would take a
	// noticeable share of their CPU time.
	orderInterval = time.Second
	// orderTimeout is how long Shopify waits, which is the least patient store.
	orderTimeout = 5 * time.Second
	// senderDelay is how long the manual says that all nodes need to learn about a sender.
	senderDelay = 5 * time.Second
)

// A balancerBench is a cluster of small nodes behind a front.
type balancerBench struct {
	*settings
	front
	cluster orderCluster
	addr    string // for visitors and orders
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
		"Without a load balancer, all visitors and orders go to one node. Capacity is the most redirects/s in any run, including one in which "+
		"%d visitors take turns, so that none is turned away. The loads are as in the part overload, and last %v. A store sends an order every %v, "+
		"once, and waits for %v. Only the first node has heard from its address, before all nodes were restarted.\n\n",
		freshConns, s.overload, orderInterval, orderTimeout)
	for _, f := range s.fronts {
		if err := (&balancerBench{settings: s, front: f}).run(); err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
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
	nodes, stopNodes, err := startVoters(*template, filepath.Join(b.dir, b.name), "a", "b", "c")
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
	for _, n := range nodes {
		remove, err := limitCPU(n.PID(), b.share)
		if err != nil {
			return err
		}
		removals = append(removals, remove)
	}
	var stop func()
	if b.addr, stop, err = b.start(b.dir, nodes); err != nil {
		return err
	}
	defer stop()
	return b.measure()
}

// prepare connects a store, sends its first order to the first node, and restarts all nodes.
func (b *balancerBench) prepare() error {
	nodes := b.cluster.nodes
	if err := b.cluster.prepare([]mockstore.Store{mockstore.WooCommerce{}}); err != nil {
		return err
	}
	if b.sendOrders("http://"+nodes[0].Listen, orderInterval).succeeded == 0 {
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

// sendOrders sends orders to the base URL for the duration d, each as one event on a new connection.
func (b *balancerBench) sendOrders(base string, d time.Duration) (count probeCount) {
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(probeAddr)}}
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
		if count.sent++; err == nil {
			count.succeeded++
		} else {
			fmt.Fprintln(os.Stderr, "order:", err)
		}
	}
	return count
}

// measure finds the capacity, offers multiples of it, and prints the results. It fails unless all orders are booked.
func (b *balancerBench) measure() error {
	args, base := []string{"-path", "/deal", "-protocol", "http"}, "http://"+b.addr
	if b.tls {
		args, base = []string{"-path", "/deal", "-x25519"}, "https://"+b.addr
	}
	half := b.overload / 2
	summary, err := b.surge(b.addr, append(args, "-concurrency", fmt.Sprint(freshConns)), phase{duration: recoveryTime}, phase{duration: half})
	if err != nil {
		return err
	}
	capacity := float64(summary.Phases[1].Completed) / half.Seconds()
	if capacity == 0 {
		return fmt.Errorf("no visitor was redirected: %s", summary.LastError)
	}
	var runs []overloadRun
	// The highest load comes first, while the nodes know the store's address only from their files.
	for _, factor := range []float64{10, 3, 1.5} {
		run, orders := overloadRun{rate: int(factor * capacity)}, make(chan probeCount, 1)
		// An order before the overload would itself give the address priority.
		time.AfterFunc(b.overload/4, func() { orders <- b.sendOrders(base, b.overload*3/4) })
		err := b.applyLoad(b.addr, args, &run, int(capacity/2))
		if run.orders = <-orders; err != nil {
			return err
		}
		runs, capacity = append(runs, run), max(capacity, run.goodput)
	}
	fmt.Printf("Load balancer: %s, with %g of a core for each node. Capacity: %.0f/s.\n\n", b.name, b.share, capacity)
	t := table{header: []string{"arriving/s", "× the capacity", "redirects/s", "of the capacity", "median wait",
		"2 to 4 s later: redirected", "median wait", "orders accepted", "client late by", "stolen"}}
	for _, r := range runs {
		t.add(append(r.cells(capacity), r.orders.String(), fmt.Sprintf("%.0f ms", r.late), fmt.Sprintf("%d ms", r.stolen.Milliseconds()))...)
		if r.orders.succeeded < r.orders.sent {
			err = errors.New("orders were lost")
		}
	}
	t.print()
	if err != nil {
		return err
	}
	return waitFor("booking of all orders", b.cluster.checkBooked)
}
