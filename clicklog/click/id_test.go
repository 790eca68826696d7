package click

import (
	"bytes"
	"encoding/base32"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"turnout/scripts/testsize"
)

var idKey = Key{ID: 7, Secret: [16]byte{1, 2, 3}}

// signing returns a generator of signed IDs for the given node.
func signing(node uint32, o IDOptions) *IDs {
	g := NewIDs(o)
	g.Sign(node, idKey)
	return g
}

func TestIDsSortAlsoWhenTheClockStepsBack(t *testing.T) {
	for name, g := range map[string]*IDs{"unsigned": NewIDs(IDOptions{}), "signed": signing(1, IDOptions{})} {
		now := time.Now()
		var last []byte
		for i, step := range []time.Duration{0, 0, time.Second, -time.Hour, 0, time.Millisecond, 2 * time.Hour} {
			now = now.Add(step)
			id := g.Append(nil, now, 5)
			if bytes.Compare(id, last) <= 0 {
				t.Errorf("%s: id %d is %s, not behind %s", name, i, id, last)
			}
			last = id
		}
	}
}

func TestIDRoundTrip(t *testing.T) {
	at := time.Date(2026, 11, 20, 6, 5, 39, 123e6, time.UTC)
	for _, link := range []uint64{0, 1, 77, maxLink} {
		text := signing(1<<32-1, IDOptions{}).Append(nil, at, link)
		for _, read := range [][]byte{text, bytes.ToUpper(text)} {
			id, err := ParseID(read)
			if err != nil || !id.Signed || !id.Time.Equal(at) || id.Node != 1<<32-1 || id.Link != link || id.Key != idKey.ID {
				t.Errorf("%s: %+v, %v", read, id, err)
			}
			if !id.Verify(idKey.Secret) || id.Verify([16]byte{9}) {
				t.Errorf("%s: verified wrongly", read)
			}
			if got := string(id.Append(nil)); got != string(text) {
				t.Errorf("written again it is %s, want %s", got, text)
			}
		}
	}
	if id, err := ParseID(NewIDs(IDOptions{}).Append(nil, at, 0)); err != nil || id.Signed || !id.Time.Equal(at) || id.Verify(idKey.Secret) {
		t.Errorf("unsigned: %+v, %v", id, err)
	}
	if id, _ := ParseID(signing(1, IDOptions{}).Append(nil, at, maxLink+1)); id.Link != 0 {
		t.Errorf("a link number without room became %d", id.Link)
	}
}

// Changing any bit of an ID makes verification fail.
func TestEveryChangedBitIsRefused(t *testing.T) {
	enc := base32.NewEncoding(base32hex).WithPadding(base32.NoPadding)
	text := signing(3, IDOptions{}).Append(nil, time.Now(), 77)
	raw, err := enc.DecodeString(string(text))
	if err != nil || len(raw) != idBytes {
		t.Fatalf("%s: %d bytes, %v", text, len(raw), err)
	}
	for bit := range 8 * idBytes {
		forged := bytes.Clone(raw)
		forged[bit/8] ^= 1 << (bit % 8)
		if id, err := ParseID([]byte(enc.EncodeToString(forged))); err != nil || id.Verify(idKey.Secret) {
			t.Errorf("bit %d changed: %+v, %v", bit, id, err)
		}
	}
	for i := range text {
		for _, c := range base32hex {
			forged := bytes.Clone(text)
			forged[i] = byte(c)
			if bytes.Equal(forged, text) {
				continue
			}
			if id, err := ParseID(forged); err != nil || id.Verify(idKey.Secret) {
				t.Errorf("character %d changed to %c: %+v, %v", i, c, id, err)
			}
		}
	}
}

func TestBadIDsAreRefused(t *testing.T) {
	good := string(signing(3, IDOptions{}).Append(nil, time.Now(), 77))
	for _, text := range []string{"", "x", good[:39], good + "0", good[:39] + "w", good[:39] + "\x00", " " + good[1:], strings.Repeat("é", 20), good[:UnsignedLen-1] + "1"} {
		if id, err := ParseID([]byte(text)); !errors.Is(err, ErrBadID) {
			t.Errorf("%q: %+v, %v; want ErrBadID", text, id, err)
		}
	}
}

// A process simulates a node that generates IDs across crashes and restarts.
type process struct {
	node  uint32
	disk  Reservation
	ids   *IDs
	clock time.Time
	made  []uint64 // ticks of the generated IDs
}

func (p *process) start(t *testing.T) {
	p.ids = signing(p.node, IDOptions{Reserved: p.disk, Save: func(r Reservation) error { p.disk = r; return nil }})
	p.reserve(t)
}

func (p *process) reserve(t *testing.T) {
	if err := p.ids.Reserve(p.clock); err != nil {
		t.Fatal(err)
	}
}

// IDs are unique on three nodes that are repeatedly killed and whose clocks are set back.
func TestNoIDIsMadeTwice(t *testing.T) {
	const burst = 5_000
	each := testsize.Choose(1_000_000, 10_000_000) / 3
	processes := make([]*process, 3)
	var wg sync.WaitGroup
	for i := range processes {
		p := &process{node: uint32(i + 1), clock: time.Unix(1_800_000_000, 0)}
		processes[i] = p
		wg.Go(func() {
			rnd := rand.New(rand.NewPCG(uint64(i), 1))
			p.start(t)
			var dst []byte
			for len(p.made) < each {
				switch rnd.IntN(40) {
				case 0:
					p.start(t) // crash without calling Release
				case 1:
					if err := p.ids.Release(); err != nil {
						t.Error(err)
					}
					p.start(t)
				case 2, 3:
					p.clock = p.clock.Add(-time.Duration(rnd.Int64N(int64(24 * time.Hour))))
				case 4:
					p.clock = p.clock.Add(time.Duration(rnd.Int64N(int64(time.Minute))))
				default:
					p.clock = p.clock.Add(time.Duration(rnd.Int64N(int64(time.Second))))
				}
				p.reserve(t)
				for range burst {
					p.clock = p.clock.Add(time.Duration(rnd.IntN(1000)) * time.Microsecond)
					dst = p.ids.Append(dst[:0], p.clock, 5)
					id, err := ParseID(dst)
					if err != nil || id.Node != p.node {
						t.Errorf("%s: %+v, %v", dst, id, err)
					}
					p.made = append(p.made, id.Tick)
				}
			}
			if n := p.ids.Unreserved(); n > 0 {
				t.Errorf("node %d made %d ids that were not reserved", p.node, n)
			}
		})
	}
	wg.Wait()
	for _, p := range processes {
		if !slices.IsSorted(p.made) {
			t.Errorf("node %d went back", p.node)
		}
		n := len(p.made)
		if twice := n - len(slices.Compact(p.made)); twice > 0 {
			t.Errorf("node %d made %d of %d ids twice", p.node, twice, n)
		}
	}
}

// tick reserves IDs, and returns the tick of a new one.
func (p *process) tick(t *testing.T) uint64 {
	p.reserve(t)
	return p.ids.tick(p.clock)
}

func TestIDsFollowACorrectedClock(t *testing.T) {
	for _, restart := range []bool{false, true} {
		p := &process{node: 1, clock: time.Unix(1_800_000_000, 0)}
		p.start(t)
		for _, jump := range []time.Duration{8760 * time.Hour, -8760 * time.Hour, time.Hour, -time.Hour, 2 * time.Hour} {
			p.clock = p.clock.Add(jump + time.Minute)
			if restart {
				p.start(t)
			}
			if got := TickTime(p.tick(t)); !got.Equal(p.clock) {
				t.Errorf("after a jump of %v (restart: %v), an ID has the time %v, want %v", jump, restart, got, p.clock)
			}
		}
	}
}

func TestJumpingClockRepeatsNoID(t *testing.T) {
	for seed := range uint64(200) {
		rnd, now, seen := rand.New(rand.NewPCG(seed, 1)), time.Unix(1_800_000_000, 0), map[uint64]bool{}
		p := &process{node: 1, clock: now}
		p.start(t)
		var offset time.Duration
		for range 1000 {
			now = now.Add(time.Duration(rnd.IntN(3)) * reserveAhead / 2)
			switch rnd.IntN(50) {
			case 0:
				p.start(t)
			case 1:
				if err := p.ids.Release(); err != nil {
					t.Fatal(err)
				}
				p.start(t)
			case 2:
				offset = time.Duration(rnd.IntN(8)-2) * 15 * time.Minute
			}
			p.clock = now.Add(offset)
			for _, tick := range []uint64{p.ids.tick(p.clock), p.tick(t)} {
				if seen[tick] || p.ids.Unreserved() > 0 {
					t.Fatalf("seed %d: tick %d is repeated or unreserved", seed, tick)
				}
				seen[tick] = true
			}
		}
	}
}

func TestSharedGeneratorMakesNoIDTwice(t *testing.T) {
	const workers, each = 8, 5000
	for name, g := range map[string]*IDs{"unsigned": NewIDs(IDOptions{}), "signed": signing(1, IDOptions{})} {
		now := time.Now()
		made := make([][]string, workers)
		var wg sync.WaitGroup
		for i := range made {
			wg.Go(func() {
				for range each {
					made[i] = append(made[i], string(g.Append(nil, now, 1)))
				}
			})
		}
		wg.Wait()
		all := slices.Concat(made...)
		slices.Sort(all)
		if n := len(slices.Compact(all)); n != workers*each {
			t.Errorf("%s: got %d different ids, want %d", name, n, workers*each)
		}
	}
}

// If saving the limit fails, the generator uses up the reserved ticks before exceeding the limit.
func TestIDsWithoutADisk(t *testing.T) {
	now, full := time.Now(), errors.New("disk is full")
	var fault error
	var kept []uint64
	g := signing(1, IDOptions{Save: func(r Reservation) error {
		if fault == nil {
			kept = append(kept, r.Limit)
		}
		return fault
	}})
	if err := g.Reserve(now); err != nil || len(kept) != 1 || kept[0] != TickOf(now.Add(reserveAhead)) {
		t.Fatalf("kept %v, %v", kept, err)
	}
	if err := g.Reserve(now.Add(reserveAhead / 4)); err != nil || len(kept) != 1 {
		t.Errorf("kept %v, %v: there was no need", kept, err)
	}
	fault = full
	later := now.Add(time.Hour)
	if err := g.Reserve(later); !errors.Is(err, full) {
		t.Errorf("reserve: %v", err)
	}
	first, _ := ParseID(g.Append(nil, later, 5))
	if first.Tick >= kept[0] || g.Unreserved() != 0 {
		t.Errorf("tick %d, the limit is %d; %d unreserved", first.Tick, kept[0], g.Unreserved())
	}
	g.series.Load().last.Store(kept[0] - 2)
	last, _ := ParseID(g.Append(nil, later, 5))
	beyond, _ := ParseID(g.Append(nil, later, 5))
	if last.Tick != kept[0]-1 || beyond.Tick != TickOf(later) || g.Unreserved() != 1 {
		t.Errorf("ticks %d and %d, the limit is %d; %d unreserved", last.Tick, beyond.Tick, kept[0], g.Unreserved())
	}
	fault = nil
	if err := g.Reserve(later); err != nil || kept[1] <= beyond.Tick {
		t.Errorf("kept %v, %v", kept, err)
	}
}

func TestUnsignedIDIsBase32Hex(t *testing.T) {
	enc := base32.NewEncoding(base32hex).WithPadding(base32.NoPadding)
	var b [16]byte
	for _, v := range [][2]uint64{{0, 0}, {1<<64 - 1, 1<<64 - 1}, {0x0123456789abcdef, 0xfedcba9876543210}} {
		binary.BigEndian.PutUint64(b[:], v[0])
		binary.BigEndian.PutUint64(b[8:], v[1])
		if got, want := string(appendUnsigned(nil, v[0], v[1])), enc.EncodeToString(b[:]); got != want || len(got) != UnsignedLen {
			t.Errorf("%x: got %s, want %s", v, got, want)
		}
	}
}

func FuzzParseID(f *testing.F) {
	f.Add(signing(3, IDOptions{}).Append(nil, time.Unix(1_800_000_000, 0), 77))
	f.Add(NewIDs(IDOptions{}).Append(nil, time.Unix(1_800_000_000, 0), 0))
	f.Add(bytes.Repeat([]byte("v"), IDLen))
	f.Fuzz(func(t *testing.T, text []byte) {
		id, err := ParseID(text)
		if err != nil || !id.Signed {
			return
		}
		if got := id.Append(nil); string(got) != strings.ToLower(string(text)) {
			t.Fatalf("%s became %s", text, got)
		}
	})
}

func BenchmarkIDs(b *testing.B) {
	dst, now := make([]byte, 0, IDLen), time.Now()
	for name, g := range map[string]*IDs{"unsigned": NewIDs(IDOptions{}), "signed": signing(1, IDOptions{})} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				dst = g.Append(dst[:0], now, 5)
			}
		})
	}
}

func BenchmarkParseID(b *testing.B) {
	text := signing(1, IDOptions{}).Append(nil, time.Now(), 5)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := ParseID(text); err != nil {
			b.Fatal(err)
		}
	}
}
