package attribution

import (
	"cmp"
	"hash/maphash"
	"slices"
	"time"

	"turnout/clicklog/click"
)

// An originBuffer holds the origins of clicks that have not been saved yet, sorted by tick (the
// timestamp in the click ID). The encoded origins share one byte slice, so adding a click usually
// allocates nothing and leaves few pointers for the garbage collector to scan.
type originBuffer struct {
	entries []entry
	shorts  []byte

	agents [][]byte // distinct encoded agents (device, OS, browser, language and referrer)
	// agentIndex maps a 64-bit hash of an agent to its index in agents. Hash collisions are not
	// detected, but even with 10^5 agents in the buffer, the chance of one is below 1 in 10^9.
	agentIndex map[uint64]uint32
	agentBytes int // approximate memory used by agents and agentIndex
}

// An entry is a click in an originBuffer. The click's device, OS, browser, language and referrer
// are stored in agents[agent], and the rest of its origin in shorts[start:end].
type entry struct {
	tick       uint64
	start, end uint32
	agent      uint32
}

// add inserts a click, replacing any entry with the same tick. Nearly all clicks arrive in tick
// order and are simply appended.
func (b *originBuffer) add(tick uint64, origin click.Origin) {
	from := len(b.shorts)
	b.shorts = origin.AppendShort(b.shorts)
	e := entry{tick, uint32(from), uint32(len(b.shorts)), b.internAgent(&origin)}
	i := len(b.entries)
	if i > 0 && b.entries[i-1].tick >= tick {
		var exists bool
		if i, exists = b.search(tick); exists {
			b.entries[i] = e
			return
		}
	}
	b.entries = slices.Insert(b.entries, i, e)
}

var seed = maphash.MakeSeed()

// internAgent returns the index of origin's agent in b.agents, adding the agent if it is new.
func (b *originBuffer) internAgent(origin *click.Origin) uint32 {
	const prime = 0x9e3779b97f4a7c15
	key := maphash.String(seed, origin.Device)
	key = key*prime ^ maphash.String(seed, origin.OS)
	key = key*prime ^ maphash.String(seed, origin.Browser)
	key = key*prime ^ maphash.Bytes(seed, origin.Language)
	key = key*prime ^ maphash.Bytes(seed, origin.Referrer)
	index, ok := b.agentIndex[key]
	if ok {
		return index
	}
	if b.agentIndex == nil {
		b.agentIndex = map[uint64]uint32{}
	}
	index = uint32(len(b.agents))
	agent := origin.AppendAgent(nil)
	b.agents, b.agentIndex[key] = append(b.agents, agent), index
	b.agentBytes += len(agent) + 64
	return index
}

func (b *originBuffer) search(tick uint64) (int, bool) {
	return slices.BinarySearchFunc(b.entries, tick, func(e entry, tick uint64) int { return cmp.Compare(e.tick, tick) })
}

// find returns the encoded origin of the click with the given tick and reports whether it is
// present.
func (b *originBuffer) find(tick uint64) ([]byte, bool) {
	i, ok := b.search(tick)
	if !ok {
		return nil, false
	}
	e := b.entries[i]
	return click.JoinOrigin(b.short(e), b.agents[e.agent]), true
}

func (b *originBuffer) short(e entry) []byte { return b.shorts[e.start:e.end:e.end] }

// reset empties the buffer but keeps its memory for reuse.
func (b *originBuffer) reset() {
	b.entries = b.entries[:0]
	b.shorts = b.shorts[:0]
	b.agents = b.agents[:0]
	b.agentBytes = 0
	clear(b.agentIndex)
}

// memSize returns the approximate size of the buffer's contents in bytes.
func (b *originBuffer) memSize() int { return 24*len(b.entries) + len(b.shorts) + b.agentBytes }

// crowdedOut reports whether a full file, whose first and last blocks start at the given ticks, has
// less than a day of clicks before those in b, but has later ones. Those are from a clock that was
// ahead, and must make room, or new clicks would always be the first to be deleted.
func (b *originBuffer) crowdedOut(first, last uint64) bool {
	if len(b.entries) == 0 {
		return false
	}
	newest := b.entries[len(b.entries)-1].tick
	return last > newest+click.SkipMargin && click.TickTime(newest).Sub(click.TickTime(first)) < 24*time.Hour
}
