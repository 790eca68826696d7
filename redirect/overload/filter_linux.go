package overload

import (
	"encoding/binary"
	"math"
	"net/netip"
	"slices"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// A filter describes a classic BPF program that admits a share of the connection attempts.
//
// The program hashes a random value that stays the same when the client retransmits: the TCP
// sequence number or the QUIC connection ID. An admitted visitor therefore gets through on the
// first attempt, and does not have to wait a second for a retransmission.
type filter struct {
	admit, drop bpf.RetConstant

	// attempt returns instructions that admit a packet unless it starts a connection. The header
	// argument is the offset of the TCP or UDP header.
	attempt func(header uint32, admit bpf.Instruction) []bpf.Instruction

	// random is the offset of the hashed value within the TCP or UDP header.
	random uint32
}

// tcpFilter is the filter for TCP. Its program selects a listener in an SO_REUSEPORT group. Index 0
// is the real listener, and index 1 discards the packet.
var tcpFilter = filter{
	admit: bpf.RetConstant{Val: 0}, drop: bpf.RetConstant{Val: 1}, random: 4,
	attempt: func(header uint32, admit bpf.Instruction) []bpf.Instruction {
		const flags, syn, ack = 13, 0x02, 0x10
		return []bpf.Instruction{
			load(header+flags, 1), bpf.ALUOpConstant{Op: bpf.ALUOpAnd, Val: syn | ack}, skipIf(bpf.JumpEqual, syn, 1), admit,
		}
	},
}

// Offsets in a QUIC packet with a long header, from the start of the UDP header.
const (
	quicFlags  = 8
	quicIDSize = quicFlags + 5
	quicID     = quicIDSize + 1
)

// quicFilter is the filter for QUIC. Its program returns the number of bytes to keep, so a result
// of 0 drops the packet.
var quicFilter = filter{
	admit: bpf.RetConstant{Val: math.MaxUint32}, drop: bpf.RetConstant{Val: 0}, random: quicID,
	attempt: func(header uint32, admit bpf.Instruction) []bpf.Instruction {
		const longHeader = 0x80
		return []bpf.Instruction{
			load(header+quicFlags, 1), skipIf(bpf.JumpBitsSet, longHeader, 1), admit,
			load(header+quicIDSize, 1), skipIf(bpf.JumpGreaterThan, ConnectionIDLength, 1), admit,
		}
	},
}

// These offsets locate fields of an IP packet. The kernel's name for ipHeader is SKF_NET_OFF.
const (
	ipHeader     = 1<<32 - 0x100000
	ipv4Source   = ipHeader + 12
	ipv4Payload  = ipHeader + 20
	ipv6Protocol = ipHeader + 6
	ipv6Source   = ipHeader + 8
	ipv6Payload  = ipHeader + 40
)

// spread is an odd constant. Multiplying by it spreads numbers that are close together.
const spread = 0x9e3779b1

// program returns a BPF program that admits the given share of the connection attempts. The program
// also admits all packets from the exempt addresses, and the rare packets that have IPv4 options or
// IPv6 extension headers.
func (f filter) program(share float64, exempt []netip.Addr) []bpf.Instruction {
	// The two words of an IPv6 prefix are hashed into one, so that each address needs only one instruction.
	// Older kernels limit a socket's filters to 20 KB.
	var words4, words6 []uint32
	for _, a := range exempt {
		if b := a.AsSlice(); a.Is4() {
			words4 = append(words4, binary.BigEndian.Uint32(b))
		} else {
			words6 = append(words6, binary.BigEndian.Uint32(b)*spread^binary.BigEndian.Uint32(b[4:]))
		}
	}
	exempt4 := append([]bpf.Instruction{load(ipv4Source, 4)}, f.admitAny(words4)...)
	exempt6 := append([]bpf.Instruction{
		load(ipv6Source, 4), bpf.ALUOpConstant{Op: bpf.ALUOpMul, Val: spread}, bpf.TAX{}, load(ipv6Source+4, 4), bpf.ALUOpX{Op: bpf.ALUOpXor},
	}, f.admitAny(words6)...)
	sample := func(header uint32) []bpf.Instruction {
		return []bpf.Instruction{
			load(header+f.random, 4), bpf.ALUOpConstant{Op: bpf.ALUOpMul, Val: spread},
			skipIf(bpf.JumpGreaterThan, uint32(share*math.MaxUint32), 1), f.admit, f.drop,
		}
	}
	v4 := slices.Concat(f.attempt(ipv4Payload, f.admit), exempt4, sample(ipv4Payload))
	v6 := slices.Concat([]bpf.Instruction{
		bpf.ALUOpConstant{Op: bpf.ALUOpShiftRight, Val: 4}, skipIf(bpf.JumpEqual, 6, 1), f.admit,
		load(ipv6Protocol, 1), skipIf(bpf.JumpEqual, unix.IPPROTO_TCP, 2), skipIf(bpf.JumpEqual, unix.IPPROTO_UDP, 1), f.admit,
	}, f.attempt(ipv6Payload, f.admit), exempt6, sample(ipv6Payload))

	const plainIPv4 = 0x45 // version 4, with a header of five words
	return slices.Concat([]bpf.Instruction{load(ipHeader, 1), skipIf(bpf.JumpEqual, plainIPv4, 1), bpf.Jump{Skip: uint32(len(v4))}}, v4, v6)
}

// admitAny returns instructions that admit a packet if the accumulator equals one of the words.
func (f filter) admitAny(words []uint32) (program []bpf.Instruction) {
	for chunk := range slices.Chunk(words, math.MaxUint8) { // the longest conditional jump
		for i, word := range chunk {
			program = append(program, skipIf(bpf.JumpEqual, word, uint8(len(chunk)-i)))
		}
		program = append(program, bpf.Jump{Skip: 1}, f.admit)
	}
	return program
}

func load(offset uint32, size int) bpf.Instruction { return bpf.LoadAbsolute{Off: offset, Size: size} }

func skipIf(test bpf.JumpTest, value uint32, n uint8) bpf.Instruction {
	return bpf.JumpIf{Cond: test, Val: value, SkipTrue: n}
}

// attach assembles a program and attaches it to fd, using the given socket option.
func attach(fd, option int, program []bpf.Instruction) error {
	raw, err := bpf.Assemble(program)
	if err != nil {
		return err
	}
	code := make([]unix.SockFilter, len(raw))
	for i, ins := range raw {
		code[i] = unix.SockFilter{Code: ins.Op, Jt: ins.Jt, Jf: ins.Jf, K: ins.K}
	}
	return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, option, &unix.SockFprog{Len: uint16(len(code)), Filter: &code[0]})
}
