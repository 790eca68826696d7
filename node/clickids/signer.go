// Package clickids generates a node's unique, signed click IDs, and decodes and verifies click IDs.
package clickids

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/internal/durable"
	"turnout/internal/retry"
	keyring "turnout/raftstore/secret"
)

// renewInterval is how often the signer checks whether to reserve more IDs or switch to a new
// signing key.
const renewInterval = 250 * time.Millisecond

// A Signer maintains the node's click ID generator. It reserves IDs on disk in advance, so that no
// ID is reused after a crash, and keeps the generator supplied with the cluster's newest signing
// key. It is a [prometheus.Collector].
type Signer struct {
	IDs *click.IDs // the generator

	node           string
	keys           Keys
	keyMu          sync.Mutex // keeps one call of UpdateKey from undoing a later one
	logger         *slog.Logger
	reserveFailing bool // whether the last reservation failed

	unreserved *prometheus.Desc
}

// Keys provides the cluster's signing keys and the node numbers that are embedded in click IDs.
type Keys interface {
	NodeNumber(id string) (uint32, bool)
	Secrets() *keyring.Set
}

// Open returns a Signer for the given node. The Signer's IDs differ from all IDs of an earlier
// process. To ensure this, Open reads the reservation file at path and the last click in log. Open
// also reserves the first IDs. If that fails, it logs the failure and continues.
func Open(path, node string, keys Keys, log *clicklog.Log, logger *slog.Logger) (*Signer, error) {
	reserved, err := loadReservation(path)
	if err != nil {
		// An ID can only repeat if the clock was also set back.
		logger.Warn("can't read the reserved click IDs; continuing from the newest click and the clock", "error", err)
	}
	newest, err := newestTick(log)
	if err != nil {
		return nil, fmt.Errorf("read the newest click: %w", err)
	}
	reserved.Include(newest)
	s := newSigner(node, keys, reserved, path, logger)
	s.renew(time.Now())
	return s, nil
}

func newSigner(node string, keys Keys, reserved click.Reservation, path string, logger *slog.Logger) *Signer {
	return &Signer{
		IDs: click.NewIDs(click.IDOptions{
			Reserved: reserved,
			Save:     func(r click.Reservation) error { return durable.Write(path, encodeReservation(r)) },
		}),
		node: node, keys: keys, logger: logger,
		unreserved: prometheus.NewDesc("turnout_click_ids_unreserved_total",
			"Click IDs created while the disk could not reserve them; they could repeat if the clock is set back before the next start.", nil, nil),
	}
}

// renew reserves more IDs if necessary and updates the signing key.
func (s *Signer) renew(now time.Time) {
	err := s.IDs.Reserve(now)
	if failed := err != nil; failed != s.reserveFailing {
		s.reserveFailing = failed
		if failed {
			s.logger.Error("can't reserve click IDs; the times in new IDs fall behind", "error", err)
		} else {
			s.logger.Info("reserving click ids works again")
		}
	}
	s.UpdateKey()
}

// UpdateKey makes the generator sign with the node's current number and the cluster's newest key.
// It reports whether the generator signs.
func (s *Signer) UpdateKey() bool {
	s.keyMu.Lock()
	defer s.keyMu.Unlock()
	set := s.keys.Secrets()
	number, ok := s.keys.NodeNumber(s.node)
	if set == nil || !ok {
		return false // the cluster has no keys yet, or hasn't numbered this node
	}
	newest := set.Clicks[len(set.Clicks)-1]
	s.IDs.Sign(number, click.Key{ID: newest.ID, Secret: newest.Key})
	return true
}

// Run keeps reserving IDs and updating the signing key until ctx is done, and then releases the
// unused IDs. No ID may be generated after that.
func (s *Signer) Run(ctx context.Context) error {
	for retry.Sleep(ctx, renewInterval) {
		s.renew(time.Now())
	}
	return s.IDs.Release()
}

// Describe implements [prometheus.Collector].
func (s *Signer) Describe(ch chan<- *prometheus.Desc) { ch <- s.unreserved }

// Collect implements [prometheus.Collector].
func (s *Signer) Collect(ch chan<- prometheus.Metric) {
	ch <- prometheus.MustNewConstMetric(s.unreserved, prometheus.CounterValue, float64(s.IDs.Unreserved()))
}

// encodeReservation returns the contents of the reservation file: the limit, the bounds of any
// skipped spans, and a checksum of those numbers.
func encodeReservation(r click.Reservation) []byte {
	numbers := []uint64{r.Limit}
	for _, s := range r.Skipped {
		numbers = append(numbers, s.From, s.To)
	}
	var text, summed []byte
	for _, n := range numbers {
		text, summed = fmt.Appendf(text, "%d ", n), binary.BigEndian.AppendUint64(summed, n)
	}
	return fmt.Appendf(text, "%08x\n", crc32.ChecksumIEEE(summed))
}

// loadReservation reads the reservation file. It returns an empty reservation if the file doesn't exist.
func loadReservation(path string) (r click.Reservation, err error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err != nil {
		return r, err
	}
	fields := strings.Split(string(b), " ")
	number := func(i int) uint64 {
		n, _ := strconv.ParseUint(fields[i], 10, 56) // A bad number fails the comparison below.
		return n
	}
	r.Limit = number(0)
	for i := 1; i+2 < len(fields); i += 2 {
		r.Skipped = append(r.Skipped, click.Span{From: number(i), To: number(i + 1)})
	}
	if !bytes.Equal(b, encodeReservation(r)) {
		return click.Reservation{}, fmt.Errorf("%s contains %q, which turnout did not write", path, firstBytes(b))
	}
	return r, nil
}

// firstBytes returns a prefix of b that is short enough to quote in an error.
func firstBytes(b []byte) string { return string(b[:min(len(b), 40)]) }

// newestTick returns the time of the newest record in log as a tick, the unit of time in click IDs.
// It returns 0 if the log is empty.
func newestTick(log *clicklog.Log) (uint64, error) {
	last := log.Durable()
	if last == 0 || log.Oldest() > last {
		return 0, nil
	}
	r := log.NewReader(last)
	defer r.Close()
	b, err := r.TryNext(1, 0)
	if err != nil {
		return 0, err
	}
	var tick uint64
	for _, rec := range b.Records { // empty if the last record is damaged
		if at, ok := click.RecordTime(rec.Payload); ok {
			tick = max(tick, click.TickOf(at))
		}
		var c click.Click
		if c.Decode(rec.Payload) != nil {
			continue // not a click record
		}
		if id, err := click.ParseID(c.ID); err == nil {
			tick = max(tick, id.Tick)
		}
	}
	return tick, nil
}
