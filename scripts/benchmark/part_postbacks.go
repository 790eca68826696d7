package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	postbackConns = 256 // concurrent connections that send postbacks
	clicksPerNode = 2000

	// withCommission labels the cluster in which each sale earns a partner a commission.
	withCommission = "now, with a commission on each sale"
)

// A postbackCluster is a three-node cluster that receives postbacks.
type postbackCluster struct {
	nodes  []*turnoutServer
	token  string
	ids    []string // click IDs of all nodes
	orders atomic.Int64

	rounds []loadSummary
	rates  []float64 // postbacks per second in each round
	costs  []float64 // CPU time per postback in each round, in microseconds
}

// printPostbacks compares the throughput and latency of postbacks with those of an earlier commit.
// Each postback has a unique order ID and refers to a click on any of the nodes. The clients run on
// the same cores as the nodes.
func (s *settings) printPostbacks() error {
	old := filepath.Join(s.dir, "baseline")
	if err := buildCommit(s.baseline, old); err != nil {
		return err
	}
	versions := s.baselineNodes(old)
	versions = append(versions, &turnoutServer{bin: s.turnout, name: withCommission})
	clusters := make([]postbackCluster, len(versions))
	for i, version := range versions {
		nodes, stop, err := startCluster(version.bin, filepath.Join(s.dir, fmt.Sprint("postbacks-", i)))
		if err != nil {
			return err
		}
		defer stop()
		c := &clusters[i]
		c.nodes = nodes
		if c.token, err = preparePostbacks(nodes[0]); err != nil {
			return err
		}
		if version.name == withCommission {
			const partner = `{"links":["deal"],"commission":{"percent":"10"}}`
			if _, err := nodes[0].Call(http.MethodPut, "/v1/partners/mia", strings.NewReader(partner)); err != nil {
				return err
			}
		}
		if c.ids, err = collectClickIDs(nodes); err != nil {
			return err
		}
	}
	rounds := max(s.rounds, 9)
	for r := range rounds {
		for i := range clusters {
			// Rotate the order, so that it favors none of the clusters.
			if err := clusters[(r+i)%len(clusters)].measure(time.Duration(s.seconds) * time.Second); err != nil {
				return err
			}
		}
	}
	fmt.Printf("### Postbacks on three nodes, %d connections\n\n"+
		"All nodes and reporters on the same cores and disk; each postback has a signed click id, a token and an order of its own, and is booked by a majority before its answer. "+
		"CPU time is that of all three nodes, including the work after the answers. Medians of %d rounds of %d s. %s\n\n", postbackConns, rounds, s.seconds, ratioNote)
	t := table{header: []string{"Turnout", "booked/s (spread)", "× " + s.baseline + " (range)", "CPU per postback", "p50", "p99", "slowest"}}
	for i, version := range versions {
		c := &clusters[i]
		lowest, highest := minMax(c.rates, identity)
		_, slowest := minMax(c.rounds, func(l loadSummary) float64 { return l.Max })
		t.add(version.name, fmt.Sprintf("%.0f (%.0f–%.0f)", median(c.rates, identity), lowest, highest), ratioOf(c.rates, clusters[0].rates).String(),
			fmt.Sprintf("%.0f µs", median(c.costs, identity)),
			fmt.Sprintf("%.1f ms", median(c.rounds, func(l loadSummary) float64 { return l.P50 })),
			fmt.Sprintf("%.1f ms", median(c.rounds, func(l loadSummary) float64 { return l.P99 })), fmt.Sprintf("%.1f ms", slowest))
	}
	t.print()
	return nil
}

// measure sends postbacks for the duration d, waits until the cluster has processed them completely,
// and records the result.
func (c *postbackCluster) measure(d time.Duration) error {
	before, err := clusterCPU(c.nodes)
	if err != nil {
		return err
	}
	l, err := sendPostbacks(c.nodes, func() string {
		n := c.orders.Add(1)
		return fmt.Sprintf("/_/postback?click_id=%s&txid=order-%d&status=sale&payout=12.50&currency=EUR&token=%s", c.ids[int(n)%len(c.ids)], n, c.token)
	}, d)
	if err == nil {
		err = waitQuiet(c.nodes...)
	}
	if err != nil {
		return err
	}
	after, err := clusterCPU(c.nodes)
	c.rounds, c.rates, c.costs = append(c.rounds, l), append(c.rates, l.PerSecond), append(c.costs, microsPer(after-before, l.Responses))
	return err
}

// preparePostbacks creates a link whose target includes the click ID, and returns a token with the
// postback scope.
func preparePostbacks(n *turnoutServer) (token string, err error) {
	_, err = n.Call(http.MethodPut, "/v1/links/deal", strings.NewReader(`{"target":"https://store.example.com/p/1?cid={click_id}"}`))
	if err != nil {
		return "", err
	}
	b, err := n.Call(http.MethodPost, "/v1/tokens", strings.NewReader(`{"scopes":["postback"],"note":"benchmark"}`))
	if err != nil {
		return "", err
	}
	var resp struct{ Token string }
	return resp.Token, json.Unmarshal(b, &resp)
}

// collectClickIDs requests the link clicksPerNode times from each node and returns the click IDs,
// alternating between the nodes.
func collectClickIDs(nodes []*turnoutServer) (ids []string, err error) {
	client := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	defer client.CloseIdleConnections()
	for _, n := range nodes {
		if err := waitForRedirect(n.Listen, "deal"); err != nil {
			return nil, err
		}
	}
	for range clicksPerNode {
		for _, n := range nodes {
			res, err := client.Get("http://" + n.Listen + "/deal")
			if err != nil {
				return nil, err
			}
			res.Body.Close()
			to, err := url.Parse(res.Header.Get("Location"))
			if err != nil {
				return nil, err
			}
			ids = append(ids, to.Query().Get("cid"))
		}
	}
	return ids, nil
}

// sendPostbacks sends postbacks on postbackConns connections in a closed loop for the duration d.
// It fails if any postback is not booked.
func sendPostbacks(nodes []*turnoutServer, path func() string, d time.Duration) (l loadSummary, err error) {
	var (
		wg    sync.WaitGroup
		mu    sync.Mutex // guards times and err
		times []time.Duration
	)
	began := time.Now()
	for i := range postbackConns {
		addr := nodes[i%len(nodes)].Listen
		wg.Go(func() {
			own, failed := sendPostbacksTo(addr, path, began.Add(d))
			mu.Lock()
			defer mu.Unlock()
			times = append(times, own...)
			if failed != nil {
				err = failed
			}
		})
	}
	wg.Wait()
	if err != nil {
		return l, err
	}
	l.Responses, l.PerSecond = len(times), float64(len(times))/time.Since(began).Seconds()
	slices.Sort(times)
	l.P50, l.P99, l.Max = quantileMillis(times, 0.5), quantileMillis(times, 0.99), quantileMillis(times, 1)
	return l, nil
}

// sendPostbacksTo sends postbacks on one connection until the given time and returns their
// latencies.
func sendPostbacksTo(addr string, path func() string, until time.Time) (times []time.Duration, err error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	in := bufio.NewReader(conn)
	for time.Now().Before(until) {
		sent := time.Now()
		if _, err := fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: go.example.com\r\nUser-Agent: store/1.0\r\n\r\n", path()); err != nil {
			return times, err
		}
		res, err := http.ReadResponse(in, nil)
		if err != nil {
			return times, err
		}
		body, err := io.ReadAll(res.Body)
		if err == nil && (res.StatusCode != http.StatusOK || !bytes.Contains(body, []byte(`"booked"`))) {
			err = fmt.Errorf("postback: %s: %.200s", res.Status, body)
		}
		if err != nil {
			return times, err
		}
		times = append(times, time.Since(sent))
	}
	return times, nil
}
