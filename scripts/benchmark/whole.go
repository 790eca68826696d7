package main

import (
	"fmt"
	"path/filepath"
)

// printWhole compares all that a click costs: the CPU counts until the server is idle again. Turnout
// has then counted the clicks, shipped them to a file, and compressed what was full of its log.
func (s *settings) printWhole() error {
	w, err := newWorkload(s.dir, 1000)
	if err != nil {
		return err
	}
	sink := "bench=file://" + filepath.Join(s.dir, "clicks.ndjson") + "?keep=1"
	turnout := &turnoutServer{bin: s.turnout, name: "**Turnout, click counted, shipped and packed**", args: []string{"--sink", sink}}
	nginx := &nginxServer{process: process{name: "nginx map, buffered access log"}, log: "buffered"}
	servers := []server{turnout, again{turnout}, nginx, again{nginx}}
	results, stop, err := startAll(w, servers)
	if err != nil {
		return err
	}
	defer stop()
	rounds, seconds := s.roundsForRatios(), 3*s.seconds // some files of the log
	err = interleave(servers, results, rounds, func(srv server) (measurement, error) {
		return measure(srv, thenIdle(srv, wrk{64, seconds}.against(srv, w)))
	})
	if err != nil {
		return err
	}
	fmt.Printf("### All that a redirect costs, until the server is idle again\n\nwrk with 64 keep-alive connections and a browser's head; medians of %d rounds of %d s. %s\n\n",
		rounds, seconds, ratioNote)
	printCosts(results)
	return nil
}
