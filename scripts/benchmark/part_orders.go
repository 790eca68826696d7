package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"turnout/scripts/mockstore"
	"turnout/scripts/mockstore/mockstripe"
)

const (
	orderConns  = 256 // concurrent connections that send events
	orderSecret = "whsec_secret_of_the_benchmark"
)

// An orderCluster is a three-node cluster that receives the events of stores.
type orderCluster struct {
	nodes  []*turnoutServer
	ids    []string                // click IDs of all nodes
	orders int                     // number of orders so far
	rounds map[string][]orderRound // by kind of store
}

// An orderRound is the result of booking a batch of orders.
type orderRound struct {
	rate, cost float64 // orders per second, and microseconds of CPU time per order
	events     int     // per order
	bytes      int     // per order
}

// printOrders compares how fast three nodes book the orders of each kind of store with an earlier commit. The time
// runs from the first event until every order is in a report as a sale of its partner.
func (s *settings) printOrders() error {
	old := filepath.Join(s.dir, "baseline")
	if err := buildCommit(s.baseline, old); err != nil {
		return err
	}
	versions, stores := s.baselineNodes(old), []mockstore.Store{mockstripe.Stripe{}, mockstore.Shopify{}, mockstore.WooCommerce{}}
	clusters := make([]orderCluster, len(versions))
	for i, version := range versions {
		nodes, stop, err := startCluster(version.bin, filepath.Join(s.dir, fmt.Sprint("orders-", i)))
		if err != nil {
			return err
		}
		defer stop()
		clusters[i] = orderCluster{nodes: nodes, rounds: map[string][]orderRound{}}
		if err := clusters[i].prepare(stores); err != nil {
			return err
		}
	}
	for r := range s.rounds {
		for _, store := range stores {
			for i := range clusters {
				c := &clusters[(r+i)%len(clusters)] // Rotate the order, so that it favors none of the clusters.
				round, err := c.measure(store, s.orders)
				if err != nil {
					return fmt.Errorf("%s: %w", store.Kind(), err)
				}
				c.rounds[store.Kind()] = append(c.rounds[store.Kind()], round)
			}
		}
	}
	fmt.Printf("### Orders of stores on three nodes, %d connections\n\n"+
		"All nodes and senders on the same cores and disk. Each order has a signed click ID and earns a commission. The time runs from the first event "+
		"until a report has all orders as sales of their partner. CPU time is that of all three nodes. Medians of %d rounds of %d orders. %s\n\n", orderConns, s.rounds, s.orders, ratioNote)
	t := table{header: []string{"store", "events per order", "Turnout", "orders booked/s (spread)", "× " + s.baseline + " (range)", "CPU per order"}}
	for _, store := range stores {
		for i, version := range versions {
			rounds, rates := clusters[i].rounds[store.Kind()], clusters[i].rates(store)
			lowest, highest := minMax(rates, identity)
			t.add(store.Kind(), fmt.Sprintf("%d, of %.1f KB in all", rounds[0].events, float64(rounds[0].bytes)/1000), version.name,
				fmt.Sprintf("%.0f (%.0f–%.0f)", median(rates, identity), lowest, highest), ratioOf(rates, clusters[0].rates(store)).String(),
				fmt.Sprintf("%.0f µs", median(rounds, func(r orderRound) float64 { return r.cost })))
		}
	}
	t.print()
	return nil
}

// rates returns the orders per second of each round for a store.
func (c *orderCluster) rates(store mockstore.Store) (rates []float64) {
	for _, r := range c.rounds[store.Kind()] {
		rates = append(rates, r.rate)
	}
	return rates
}

// prepare creates the stores and a partner with a link, and collects clicks on that link.
func (c *orderCluster) prepare(stores []mockstore.Store) (err error) {
	put := func(path, body string) {
		if err == nil {
			_, err = c.nodes[0].Call(http.MethodPut, path, strings.NewReader(body))
		}
	}
	for _, store := range stores {
		put("/v1/stores/"+store.Kind(), fmt.Sprintf(`{"kind":%q,"secret":%q}`, store.Kind(), orderSecret))
	}
	put("/v1/partners/creator", `{"tags":["creator"],"commission":{"percent":"10"}}`)
	put("/v1/links/deal", `{"target":"https://store.example.com/p/1?cid={click_id}","tags":["creator"]}`)
	if err == nil {
		c.ids, err = collectClickIDs(c.nodes)
	}
	return err
}

// newOrder returns the next order, which earns a commission.
func (c *orderCluster) newOrder() *mockstore.Order {
	c.orders++
	return &mockstore.Order{
		ID: int64(c.orders), Customer: int64(c.orders), Time: time.Now(), Currency: "USD", Goods: 4990, Tax: 948, Shipping: 495,
		Reference: c.ids[c.orders%len(c.ids)],
	}
}

// measure sends the events of count new orders, and waits until they are booked.
func (c *orderCluster) measure(store mockstore.Store, count int) (r orderRound, err error) {
	orders := make([][]mockstore.Event, count)
	for i := range orders {
		orders[i] = store.Paid(c.newOrder())
	}
	for _, e := range orders[0] {
		r.events, r.bytes = r.events+1, r.bytes+len(e.Body)
	}
	if err := waitQuiet(c.nodes...); err != nil {
		return r, err
	}
	before, err := clusterCPU(c.nodes)
	if err != nil {
		return r, err
	}
	began := time.Now()
	if err := c.send(store.Kind(), orders); err != nil {
		return r, err
	}
	if err := waitFor("booking of all orders", c.checkBooked); err != nil {
		return r, err
	}
	r.rate = float64(count) / time.Since(began).Seconds()
	if err := waitQuiet(c.nodes...); err != nil {
		return r, err
	}
	after, err := clusterCPU(c.nodes)
	r.cost = microsPer(after-before, count)
	return r, err
}

// send delivers the events of the orders to the named store, on orderConns connections to all nodes.
func (c *orderCluster) send(store string, orders [][]mockstore.Event) error {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: orderConns}}
	defer client.CloseIdleConnections()
	var wg sync.WaitGroup
	var taken atomic.Int64
	errs := make([]error, orderConns)
	for conn := range orderConns {
		url := "http://" + c.nodes[conn%len(c.nodes)].Listen + "/_/stores/" + store
		wg.Go(func() {
			for i := int(taken.Add(1)) - 1; i < len(orders); i = int(taken.Add(1)) - 1 {
				for _, e := range orders[i] {
					if errs[conn] = e.Send(client, url, orderSecret, time.Now()); errs[conn] != nil {
						return
					}
				}
			}
		})
	}
	wg.Wait()
	return cmp.Or(errs...)
}

// checkBooked returns an error unless the partner's report has exactly one sale for each order so far.
func (c *orderCluster) checkBooked() error {
	time.Sleep(50 * time.Millisecond) // so that reports don't take the CPU time that booking needs
	b, err := c.nodes[0].Call(http.MethodGet, "/v1/reports?by=partner&filter=partner:creator", nil)
	if err != nil {
		return err
	}
	var report struct{ Total struct{ Sales int } }
	if err = json.Unmarshal(b, &report); err == nil && report.Total.Sales != c.orders {
		err = fmt.Errorf("the report has %d sales for %d orders", report.Total.Sales, c.orders)
	}
	return err
}
