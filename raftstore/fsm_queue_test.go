package raftstore

import (
	"bytes"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"turnout/internal/testwait"
	"turnout/raftstore/module"
)

// Batches that arrive while the disk is busy are applied in few transactions, with the same result.
// A snapshot includes every batch that Raft has delivered.
func TestApplyTogether(t *testing.T) {
	logs := entries(randomCommands(11, 300))
	straight := newFSM(t, t.TempDir())
	for part := range slices.Chunk(logs, 10) {
		fsm{straight}.ApplyBatch(part)
	}
	s, d := newFSM(t, t.TempDir()), new(testDisk)
	var transactions atomic.Int32
	s.fence.Fault = func(what string) error { transactions.Add(1); return d.fault(what) }
	s.fence.Arm()
	q := newApplyQueue(s)
	s.wg.Go(q.run)
	t.Cleanup(func() { s.cancel(); s.wg.Wait() })
	release := d.hang("links.db")
	for part := range slices.Chunk(logs, 10) {
		q.ApplyBatch(part)
	}
	testwait.True(t, "a transaction that hangs", d.hangs)
	release()
	shot, err := q.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	shot.Release()
	if applied := s.applied.Load(); applied != logs[len(logs)-1].Index {
		t.Errorf("the snapshot was taken at entry %d of %d", applied, logs[len(logs)-1].Index)
	}
	if !bytes.Equal(dump(t, s), dump(t, straight)) {
		t.Error("entries that took effect together leave another database")
	}
	if n := transactions.Load(); n > 10 {
		t.Errorf("%d transactions for %d batches", n, (len(logs)+9)/10)
	}
}

// Each waiting caller gets its own result, in order. Entries of many waiting callers share a
// transaction, so that a slow disk is not written once per caller.
func TestApplyForThoseWhoWait(t *testing.T) {
	quick := slices.DeleteFunc(randomCommands(12, 400), func(c command) bool { return kindOf(c).has(module.Slow) })
	logs := entries(quick)
	straight := newFSM(t, t.TempDir())
	want := fsm{straight}.ApplyBatch(logs)
	s, d := newFSM(t, t.TempDir()), new(testDisk)
	var transactions atomic.Int32
	s.fence.Fault = func(what string) error { transactions.Add(1); return d.fault(what) }
	s.fence.Arm()
	q := newApplyQueue(s)
	s.wg.Go(q.run)
	t.Cleanup(func() { s.cancel(); s.wg.Wait() })
	release := d.hang("links.db")
	q.ApplyBatch(logs[:50])
	s.gate.enter()
	defer s.gate.leave()
	var responses []any
	for part := range slices.Chunk(logs[50:], 10) {
		responses = append(responses, q.ApplyBatch(part)...)
	}
	testwait.True(t, "a transaction that hangs", d.hangs)
	select {
	case <-responses[0].(*pendingResult).done:
		t.Error("a result is there before the disk has answered")
	default:
	}
	release()
	for i, r := range responses {
		late := r.(*pendingResult)
		<-late.done
		got, want := late.value.(result), want[50+i].(result)
		if got.index != want.index || fmt.Sprint(got.rejection) != fmt.Sprint(want.rejection) {
			t.Errorf("entry %d: %+v, want %+v", logs[50+i].Index, got, want)
		}
	}
	if n := transactions.Load(); n > 10 {
		t.Errorf("%d transactions for %d batches", n, (len(logs)+9)/10)
	}
}

// A single write that precedes a chunk of an import gets its result before the chunk is applied.
func TestSingleWriteBeforeAnImport(t *testing.T) {
	s := newFSM(t, t.TempDir())
	import1, import2 := make(chan struct{}), make(chan struct{})
	transactions := 0
	s.fence.Fault = func(string) error {
		switch transactions++; transactions {
		case 1:
			<-import1
		case 3:
			<-import2
		}
		return nil
	}
	s.fence.Arm()
	q := newApplyQueue(s)
	s.wg.Go(q.run)
	t.Cleanup(func() { s.cancel(); s.wg.Wait() })
	links := manyLinks(2000)
	logs := entries([]command{putLinks{links: links[:900]}, putLink{link: links[0]}, putLinks{links: links[1000:1900]}})
	s.gate.enter()
	defer s.gate.leave()
	var results []*pendingResult
	for _, l := range logs {
		results = append(results, q.Apply(l).(*pendingResult))
	}
	close(import1)
	<-results[1].done
	select {
	case <-results[2].done:
		t.Error("the import has taken effect while the disk hangs")
	default:
	}
	close(import2)
	<-results[2].done
}

// After a start, Raft delivers the whole log again.
func TestAppliedEntriesAreNotQueued(t *testing.T) {
	logs := entries(randomCommands(11, 20))
	s := newFSM(t, t.TempDir())
	fsm{s}.ApplyBatch(logs[:10])
	q := newApplyQueue(s)
	if responses := q.ApplyBatch(logs[:10]); len(responses) != 10 || len(q.batches) != 0 {
		t.Errorf("10 applied entries got %d responses, and %d batches are queued; want 10 and none", len(responses), len(q.batches))
	}
	q.ApplyBatch(logs[5:11])
	if len(q.batches) != 1 {
		t.Error("a batch that ends with a new entry was not queued")
	}
}
