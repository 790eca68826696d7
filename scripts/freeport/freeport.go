// Package freeport allocates loopback addresses that remain free while a test node restarts.
//
// A port from listening on ":0" is in the kernel's ephemeral range, so another test's outgoing
// connection can take it while the node is down. This package uses ports below that range.
package freeport

import (
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
)

// Ports are divided into blocks, and each process reserves its own. All blocks are below 32768,
// where Linux's default ephemeral range starts.
const (
	firstPort = 10_000
	blocks    = 22
	// blockSize is the number of ports in a block. A process reserves a block by listening on its
	// first port.
	blockSize = 1000
	// maxBlocks is the number of blocks that a process uses up before it hands out a port again, which may
	// still belong to a stopped node.
	maxBlocks = 5
)

var state struct {
	sync.Mutex
	blocks []net.Listener // kept open until the process exits, so that other processes use other blocks
	next   int            // index of the next port within blocks
}

// Address returns an unused loopback address from a block of ports that is reserved for this
// process. It panics if no port is available.
func Address() string {
	state.Lock()
	defer state.Unlock()
	for range maxBlocks * blockSize {
		block, offset := state.next/blockSize, state.next%blockSize
		state.next = (state.next + 1) % (maxBlocks * blockSize)
		if block == len(state.blocks) {
			state.blocks = append(state.blocks, claimBlock())
		}
		if l, err := listen(state.blocks[block].Addr().(*net.TCPAddr).Port + offset); err == nil {
			l.Close()
			return l.Addr().String()
		}
	}
	panic("freeport: every port of this process is in use")
}

func claimBlock() net.Listener {
	for _, block := range rand.Perm(blocks) {
		if l, err := listen(firstPort + block*blockSize); err == nil {
			return l
		}
	}
	panic("freeport: other processes have all ports from 10000 to 32000")
}

func listen(port int) (net.Listener, error) {
	return net.Listen("tcp", netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), uint16(port)).String())
}
