// Command puts writes keys to etcd from concurrent clients and prints the throughput and latencies
// as JSON. Each client waits for a response before its next write.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/client/v3"
)

// summary is printed as JSON at the end.
type summary struct {
	Answers int     `json:"answers"`
	Errors  int     `json:"errors"`
	PerSec  float64 `json:"per_second"`
	P50     float64 `json:"p50_ms"`
	P99     float64 `json:"p99_ms"`
	Max     float64 `json:"max_ms"`
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	endpoints := flag.String("endpoints", "", "addresses of the members, with commas between; the clients take them in turn")
	clients := flag.Int("clients", 64, "clients")
	duration := flag.Duration("duration", 5*time.Second, "how long")
	flag.Parse()

	all, err := connect(strings.Split(*endpoints, ","), *clients)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), *duration)
	defer cancel()
	var (
		next      atomic.Int64
		wg        sync.WaitGroup
		mu        sync.Mutex // guards latencies and s.Errors
		latencies []time.Duration
		s         summary
	)
	began := time.Now()
	for _, client := range all {
		defer client.Close()
		wg.Go(func() {
			mine, errors := put(ctx, client, &next)
			mu.Lock()
			defer mu.Unlock()
			latencies = append(latencies, mine...)
			s.Errors += errors
		})
	}
	wg.Wait()
	s.Answers = len(latencies)
	s.PerSec = float64(s.Answers) / time.Since(began).Seconds()
	slices.Sort(latencies)
	if s.Answers > 0 {
		at := func(q float64) float64 {
			return float64(latencies[int(q*float64(s.Answers-1))].Microseconds()) / 1000
		}
		s.P50, s.P99, s.Max = at(0.5), at(0.99), at(1)
	}
	return json.NewEncoder(os.Stdout).Encode(s)
}

// connect returns n clients, spread evenly over the members. Each client has made one request, so
// its connection is established.
func connect(members []string, n int) (clients []*clientv3.Client, err error) {
	for i := range n {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{members[i%len(members)]}, DialTimeout: 30 * time.Second})
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		_, err = client.Get(ctx, "any")
		cancel()
		if err != nil {
			return nil, fmt.Errorf("ask %s: %w", client.Endpoints()[0], err)
		}
		clients = append(clients, client)
	}
	return clients, nil
}

// put writes keys until ctx is done. It returns the latencies of the successful writes and the
// number of failures.
func put(ctx context.Context, client *clientv3.Client, next *atomic.Int64) (latencies []time.Duration, errors int) {
	for ctx.Err() == nil {
		i := next.Add(1)
		began := time.Now()
		_, err := client.Put(ctx, fmt.Sprintf("go/summer-deal-%06x", i), fmt.Sprintf(`{"target":"https://store.example.com/p/%07d?ref=aff_01"}`, i))
		switch {
		case ctx.Err() != nil:
			return latencies, errors
		case err != nil:
			errors++
		default:
			latencies = append(latencies, time.Since(began))
		}
	}
	return latencies, errors
}
