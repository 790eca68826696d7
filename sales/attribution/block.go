package attribution

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"turnout/clicklog/click"
	"turnout/internal/record"
)

// splitBlockMarker is the first byte of a stored block in the split layout. It cannot be confused
// with the start of a zstd frame.
//
// A block holds the origins of clicks in tick order, compressed with zstd. All integers are
// uvarints, and all byte strings are prefixed with their length. Each tick is stored as the delta
// from the previous one, starting at the block's key. There are two layouts:
//
//   - The plain layout has no marker. It is a sequence of tick deltas, each followed by the
//     complete origin. Older versions wrote it, and erase still does.
//   - The split layout stores each distinct agent (the output of click.Origin.AppendAgent) only
//     once, because a few agents account for most clicks. It consists of three byte strings: the
//     agents, a tick delta and an agent index for each click, and the short origin of each click.
const splitBlockMarker = 1

const blockBytes = 32 << 10 // uncompressed size at which a block is closed

// encodeBlocks encodes the buffer as uncompressed blocks in the split layout (see
// splitBlockMarker). It calls put with each block and the timestamp of the block's first click. raw
// is valid only during the call.
func (b *originBuffer) encodeBlocks(put func(first uint64, raw []byte) error) error {
	var raw, agents, deltas, shorts []byte
	var first, last uint64
	blockIndex, next := make([]uint32, len(b.agents)), uint32(0) // blockIndex holds each agent's 1-based index in the current block, or 0.
	for i, e := range b.entries {
		if len(deltas) == 0 {
			first, last = e.tick, e.tick
		}
		if blockIndex[e.agent] == 0 {
			agents = record.AppendBytes(agents, b.agents[e.agent])
			next++
			blockIndex[e.agent] = next
		}
		deltas = binary.AppendUvarint(deltas, e.tick-last)
		deltas = binary.AppendUvarint(deltas, uint64(blockIndex[e.agent]-1))
		shorts = record.AppendBytes(shorts, b.short(e))
		last = e.tick
		// A block must not span a jump of the clock, because later blocks may fill the skipped time.
		continues := i < len(b.entries)-1 && b.entries[i+1].tick-e.tick < click.SkipMargin
		if continues && len(agents)+len(deltas)+len(shorts) < blockBytes {
			continue
		}
		raw = record.AppendBytes(record.AppendBytes(record.AppendBytes(raw[:0], agents), deltas), shorts)
		if err := put(first, raw); err != nil {
			return err
		}
		agents = agents[:0]
		deltas = deltas[:0]
		shorts = shorts[:0]
		next = 0
		clear(blockIndex)
	}
	return nil
}

// appendPlainBlock appends an uncompressed block in the plain layout to raw. last is the key under
// which the block will be stored.
func appendPlainBlock(raw []byte, last uint64, origins map[uint64][]byte) []byte {
	for _, tick := range slices.Sorted(maps.Keys(origins)) {
		raw = record.AppendBytes(binary.AppendUvarint(raw, tick-last), origins[tick])
		last = tick
	}
	return raw
}

// decodeBlock decompresses the block stored under the key tick. It returns the origins of the
// block's clicks, keyed by their ticks (timestamps). If wanted is not nil, it must be sorted, and the
// result has only those ticks. If the block is malformed, the error wraps errCorrupt.
func (f *file) decodeBlock(tick uint64, compressed []byte, wanted []uint64) (map[uint64][]byte, error) {
	split := len(compressed) > 0 && compressed[0] == splitBlockMarker
	if split {
		compressed = compressed[1:]
	}
	raw, err := f.decoder.DecodeAll(compressed, nil)
	if err != nil {
		return nil, fmt.Errorf("%w: block %d: %w", errCorrupt, tick, err)
	}
	origins := map[uint64][]byte{}
	isWanted := func(tick uint64) bool {
		_, found := slices.BinarySearch(wanted, tick)
		return found || wanted == nil
	}
	if split {
		err = decodeSplitBlock(tick, raw, isWanted, origins)
	} else {
		err = decodePlainBlock(tick, raw, isWanted, origins)
	}
	if err != nil {
		return origins, fmt.Errorf("%w: block %d: %w", errCorrupt, tick, err)
	}
	return origins, nil
}

// decodePlainBlock adds the wanted origins of an uncompressed block in the plain layout to origins.
// tick is the block's key.
func decodePlainBlock(tick uint64, raw []byte, isWanted func(uint64) bool, origins map[uint64][]byte) error {
	d := record.Decode(raw)
	for len(d.Rest()) > 0 {
		tick += d.Uvarint("tick")
		if origin := d.Bytes("origin"); isWanted(tick) {
			origins[tick] = origin
		}
	}
	return d.Done()
}

// decodeSplitBlock is like decodePlainBlock for the split layout.
func decodeSplitBlock(tick uint64, raw []byte, isWanted func(uint64) bool, origins map[uint64][]byte) error {
	d := record.Decode(raw)
	agentList := record.Decode(d.Bytes("agents"))
	deltas := record.Decode(d.Bytes("ticks"))
	shorts := record.Decode(d.Bytes("origins"))
	var agents [][]byte
	for len(agentList.Rest()) > 0 {
		agents = append(agents, agentList.Bytes("agent"))
	}
	for len(deltas.Rest()) > 0 {
		tick += deltas.Uvarint("tick")
		agent, short := deltas.Uvarint("agent"), shorts.Bytes("origin")
		if agent >= uint64(len(agents)) || len(short) == 0 {
			deltas.Fail("origin")
		} else if isWanted(tick) {
			origins[tick] = click.JoinOrigin(short, agents[agent])
		}
	}
	return cmp.Or(d.Done(), agentList.Done(), deltas.Done(), shorts.Done())
}
