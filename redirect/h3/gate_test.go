package h3

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/ipv4"

	"turnout/redirect/overload"
)

// initialPacket returns a QUIC version 1 Initial packet with the given destination ID and no token.
func initialPacket(id string) []byte {
	const payload = 1200
	return slices.Concat([]byte{0xc0, 0, 0, 0, 1, byte(len(id))}, []byte(id), []byte{0, 0, 0x40 | payload>>8, payload & 0xff}, make([]byte, payload))
}

func TestAttemptID(t *testing.T) {
	valid := initialPacket("12345678")
	changed := func(at int, b byte) []byte { return slices.Concat(valid[:at], []byte{b}, valid[at+1:]) }
	if got := attemptID(valid); string(got) != "12345678" {
		t.Errorf("the ID of a valid packet is %q", got)
	}
	for name, packet := range map[string][]byte{
		"a short header":      changed(0, 0x40),
		"a Handshake packet":  changed(0, 0xe0),
		"an unknown version":  changed(4, 9),
		"the server's ID":     initialPacket("1234"),
		"a short ID":          initialPacket("1234567"),
		"a long ID":           changed(5, 255),
		"a long source ID":    changed(14, 255),
		"a truncated token":   changed(15, 0xff),
		"a truncated payload": valid[:len(valid)-1],
		"a small datagram":    valid[:100],
	} {
		if id := attemptID(packet); id != nil {
			t.Errorf("a packet with %s is an attempt with ID %q", name, id)
		}
	}
}

func TestGateAdmitsEachAttemptOnceWhileTheCPUIsBusy(t *testing.T) {
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	client, err := net.Dial("udp", socket.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	monitor := overload.NewMonitor(slog.New(slog.DiscardHandler), false)
	defer monitor.Close()
	g := newGate(socket, monitor.AddPort(overload.HTTP3, nil))

	// Closing the socket ends a read that would otherwise block forever.
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	context.AfterFunc(ctx, func() { socket.Close() })
	var busy sync.WaitGroup
	defer busy.Wait()
	defer cancel()
	for range 4 * runtime.GOMAXPROCS(0) {
		busy.Go(func() {
			for ctx.Err() == nil {
				runtime.Gosched()
			}
		})
	}

	exchange := func(packet []byte) {
		t.Helper()
		_, sendErr := client.Write(packet)
		messages := []ipv4.Message{{Buffers: [][]byte{make([]byte, 1500)}}}
		if _, err := g.ReadBatch(messages, 0); errors.Join(sendErr, err) != nil {
			t.Fatal(sendErr, err)
		}
		if got := messages[0].Buffers[0][:messages[0].N]; !bytes.Equal(got, packet) {
			t.Fatalf("got the packet %x…, want %x…", got[:16], packet[:16])
		}
	}
	for _, step := range []struct {
		id       string
		admitted bool
	}{{"attempt-1", true}, {"attempt-1", false}, {"attempt-2", true}, {"1234", false}} {
		exchange(initialPacket(step.id))
		if _, ok := g.claim(); ok != step.admitted {
			t.Errorf("after a packet for %s, claim returns %t", step.id, ok)
		}
	}
}
