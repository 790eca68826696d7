package fraud_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"turnout/clicklog/click"
	"turnout/redirect/fraud"
)

// newEnginePair returns two engines with the same key, whose clocks are fixed at noon.
func newEnginePair() (a, b *fraud.Engine) {
	a, b = fraud.New(fraud.Options{Now: func() time.Time { return noon }}), fraud.New(fraud.Options{Now: func() time.Time { return noon }})
	a.SetKey([16]byte{1, 2, 3})
	b.SetKey([16]byte{1, 2, 3})
	return a, b
}

// Exported counts are added to those of another node, and are exported only once.
func TestCountsAreSummed(t *testing.T) {
	a, b := newEnginePair()
	v := validVisit()
	judgeN(a, v, 12)
	counts := a.Export(nil)
	if len(counts) == 0 || len(counts) > fraud.MaxExport {
		t.Fatalf("%d bytes of counts", len(counts))
	}
	if again := a.Export(nil); len(again) > 0 {
		t.Errorf("told twice: %d bytes", len(again))
	}
	if err := b.Merge("a", counts); err != nil {
		t.Fatal(err)
	}
	// The first visit on each node is not exported.
	if j := judgeN(b, v, 1); len(j.Reasons) > 0 {
		t.Errorf("11 visits there and 1 here: %v", j.Reasons)
	}
	if j := judgeN(b, v, 1); !slices.Equal(j.Reasons, []string{"duplicate"}) {
		t.Errorf("11 visits there and 2 here: %v", j.Reasons)
	}
}

// A flood that is spread over three nodes must be detected soon after visit 121, where a single
// node would detect it.
func TestFloodAcrossNodes(t *testing.T) {
	engines := make([]*fraud.Engine, 3)
	for i := range engines {
		engines[i] = fraud.New(fraud.Options{Now: func() time.Time { return noon }})
		engines[i].SetKey([16]byte{1, 2, 3})
	}
	v := validVisit()
	for n := 1; ; n++ {
		if j := judgeN(engines[n%3], v, 1); slices.Contains(j.Reasons, "rate_ip_link") {
			t.Logf("found at visit %d", n)
			if n < 121 || n > 150 {
				t.Errorf("found at visit %d, want 121 to 150", n)
			}
			return
		}
		if n == 400 {
			t.Fatal("not found in 400 visits")
		}
		for i, from := range engines {
			counts := from.Export(nil)
			for k, to := range engines {
				if k == i || len(counts) == 0 {
					continue
				}
				if err := to.Merge("x", counts); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
}

// A honeypot visit on one node must flag the address on the other nodes.
func TestHoneypotIsExported(t *testing.T) {
	a, b := newEnginePair()
	v := validVisit()
	v.Honeypot = true
	judgeN(a, v, 1)
	if err := b.Merge("a", a.Export(nil)); err != nil {
		t.Fatal(err)
	}
	v.Honeypot, v.Link = false, 9
	if j := judgeN(b, v, 1); j.Verdict != click.Invalid {
		t.Errorf("%v %v", j.Verdict, j.Reasons)
	}
}

// An engine without the cluster's key exports nothing and rejects the counts of other nodes.
func TestOtherKeys(t *testing.T) {
	a, b := newEnginePair()
	judgeN(a, validVisit(), 100)
	counts := a.Export(nil)
	alone := fraud.New(fraud.Options{})
	judgeN(alone, validVisit(), 100)
	if b := alone.Export(nil); len(b) > 0 {
		t.Errorf("%d bytes without a key", len(b))
	}
	if err := alone.Merge("a", counts); !errors.Is(err, fraud.ErrOtherKey) {
		t.Error(err)
	}
	b.SetKey([16]byte{9})
	if err := b.Merge("a", counts); !errors.Is(err, fraud.ErrOtherKey) {
		t.Error(err)
	}
}

// An export is limited to MaxExport bytes, and later exports deliver the rest.
func TestExportIsBounded(t *testing.T) {
	a, b := newEnginePair()
	all := newVisitGenerator(20_000)
	var j fraud.Judgement
	for i := range 80_000 {
		v := all.visit(i)
		v.Now, v.Link = noon, 1
		a.Judge(v, &j)
	}
	rounds := 0
	for {
		counts := a.Export(nil)
		if len(counts) == 0 {
			break
		}
		rounds++
		if len(counts) > fraud.MaxExport || rounds > 20 {
			t.Fatalf("round %d: %d bytes", rounds, len(counts))
		}
		if err := b.Merge("a", counts); err != nil {
			t.Fatal(err)
		}
	}
	if rounds < 2 {
		t.Errorf("all in %d rounds: the test tells too little", rounds)
	}
}

// Merge must reject truncated and oversized messages, and those with trailing bytes.
func TestMergeRejectsMalformedInput(t *testing.T) {
	a, b := newEnginePair()
	v := validVisit()
	judgeN(a, v, 20)
	counts := a.Export(nil)
	for n := range 5 {
		if err := b.Merge("a", counts[:n]); !errors.Is(err, fraud.ErrInvalidCounts) {
			t.Errorf("%d of %d bytes: %v", n, len(counts), err)
		}
	}
	if err := b.Merge("a", counts[:len(counts)-1]); !errors.Is(err, fraud.ErrInvalidCounts) {
		t.Errorf("without the last byte: %v", err)
	}
	if err := b.Merge("a", append(slices.Clone(counts), 99)); !errors.Is(err, fraud.ErrInvalidCounts) {
		t.Errorf("with a byte behind: %v", err)
	}
	if err := b.Merge("a", make([]byte, fraud.MaxExport+1)); !errors.Is(err, fraud.ErrInvalidCounts) {
		t.Errorf("too many: %v", err)
	}
}

func TestMergeChangesNothingIfItFails(t *testing.T) {
	a, b := newEnginePair()
	v := validVisit()
	judgeN(a, v, 100)
	bad := append(a.Export(nil), 99)
	if err := b.Merge("a", bad); err == nil {
		t.Fatal("no error")
	}
	if j := judgeN(b, v, 1); len(j.Reasons) > 0 {
		t.Errorf("%v", j.Reasons)
	}
}

func FuzzMerge(f *testing.F) {
	a, b := newEnginePair()
	all := newVisitGenerator(3)
	var j fraud.Judgement
	for i := range 300 {
		v := all.visit(i)
		v.Now, v.Link = noon, 1
		a.Judge(v, &j)
	}
	counts := a.Export(nil)
	f.Add(counts)
	f.Add(counts[:5])
	f.Add([]byte{})
	f.Add(append(slices.Clone(counts[:5]), 7, 1, 2, 3, 4, 5, 6, 7, 8, 255, 255, 255, 255, 255))
	f.Fuzz(func(t *testing.T, bytes []byte) {
		if err := b.Merge("x", bytes); err != nil && !errors.Is(err, fraud.ErrInvalidCounts) && !errors.Is(err, fraud.ErrOtherKey) {
			t.Fatal(err)
		}
		if out := b.Export(nil); len(out) > 0 {
			t.Fatalf("what was merged is told again: %d bytes", len(out))
		}
	})
}
