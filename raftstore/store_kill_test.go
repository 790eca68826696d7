package raftstore

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"sync"
	"testing"

	"turnout/raftstore/link"
)

// writerDir is the environment variable that makes the test binary write to a directory until it is
// killed.
const writerDir = "RAFTSTORE_TEST_WRITER"

// writeUntilKilled prints each slug once its write was acknowledged.
func writeUntilKilled(dir string) {
	s, err := Open(Options{Dir: dir, NodeID: "a"})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	from := s.AppliedIndex()
	var mu sync.Mutex
	var wg sync.WaitGroup
	for worker := range 4 {
		wg.Go(func() {
			for i := 0; ; i++ {
				slug := fmt.Sprintf("w%d/%d/%d", from, worker, i)
				links := []*link.Link{newLink(slug, "https://example.com/"), newLink(slug+"/b", "https://example.com/")}
				var err error
				if worker == 0 {
					_, err = s.PutBatch(context.Background(), links, NotValidated)
				} else {
					_, err = s.Put(context.Background(), links[0], Precondition{})
				}
				if err != nil {
					fmt.Fprintln(os.Stderr, err)
					os.Exit(1)
				}
				mu.Lock()
				fmt.Println(slug)
				mu.Unlock()
			}
		})
	}
	wg.Wait()
}

// runAndKill runs the test binary with the environment variable set to dir, and kills it after it
// has printed the given number of lines. It returns all lines printed.
func runAndKill(t *testing.T, variable, dir string, after int) (lines []string) {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), variable+"="+dir)
	cmd.Stderr = t.Output()
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	in := bufio.NewScanner(out)
	// Read to the end, because lines printed just before the kill count too.
	for in.Scan() {
		if lines = append(lines, in.Text()); len(lines) == after {
			if err := cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := cmd.Wait(); err == nil || len(lines) < after {
		t.Fatalf("it ended by itself after %d lines: %v", len(lines), err)
	}
	return lines
}

// replacerDir is like writerDir, but the process also replaces links.
const replacerDir = "RAFTSTORE_TEST_REPLACER"

const replacedLinks = 1500

// replaceUntilKilled repeatedly replaces the links under "common/" with a new generation, while it
// also writes other links. It prints each acknowledged write.
func replaceUntilKilled(dir string) {
	s, err := Open(Options{Dir: dir, NodeID: "a"})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	from, ctx := int(s.AppliedIndex()), context.Background()
	fail := func(err error) {
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for i := 0; ; i++ {
			slug := fmt.Sprintf("w%d/%d", from, i)
			_, err := s.Put(ctx, newLink(slug, "https://example.com/"), Precondition{})
			fail(err)
			fmt.Println(slug)
		}
	})
	for g := from + 1; ; g++ {
		r, err := s.Replace(ctx, ReplaceOptions{Scope: Scope{Prefix: "common/"}})
		fail(err)
		links := generation(g, replacedLinks)[:replacedLinks]
		for part := range slices.Chunk(links, 400) {
			_, err := r.Put(ctx, part)
			fail(err)
		}
		_, err = r.Commit(ctx)
		fail(err)
		fmt.Printf("g%d\n", g)
	}
}

// checkOneSet checks that the common links all belong to one generation, which is not older than
// least. It checks memory and disk, both before and after the log is replayed.
func checkOneSet(t *testing.T, dir string, least int, acked map[string]bool) {
	t.Helper()
	before := newFSM(t, copyDir(t, dir))
	s := open(t, testOptions(t, dir))
	if err := s.Linearize(t.Context()); err != nil {
		t.Fatal(err)
	}
	for when, s := range map[string]*Store{"before Raft starts": before, "after the replay": s} {
		seen := map[string]int{}
		for i := range replacedLinks {
			slug := fmt.Sprintf("common/%04d", i)
			target, _ := find(s, "/"+slug)
			l, err := s.Get(newLink(slug, "https://example.com/").Key())
			if err == nil && l.Target != target || err != nil && target != "" {
				t.Errorf("%s: %s leads to %q in memory and is %+v, %v on disk", when, slug, target, l, err)
			}
			seen[generationOf(target+"///")]++
		}
		if len(seen) != 1 {
			t.Errorf("%s: a mixture of %v", when, seen)
		}
	}
	target, _ := find(s, "/common/0000")
	g := 0
	fmt.Sscanf(target, "https://example.com/g%d/0", &g)
	if g < least {
		t.Errorf("generation %d was acknowledged, now there is %q", least, target)
	}
	for slug := range acked {
		if _, ok := find(s, "/"+slug); !ok {
			t.Errorf("%s was acknowledged and is gone", slug)
		}
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}
