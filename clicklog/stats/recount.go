package stats

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"turnout/clicklog"
)

// A Recount is the result of comparing stats.db with a fresh count of the click log.
type Recount struct {
	From, To clicklog.Offset // first and last record that were recounted
	Since    time.Time       // first hour compared; earlier hours may lack records
	Tallies  int             // number of hourly counts compared

	Different   int          // number of hourly counts that differ
	Differences []Difference // details of the first 100 differences
}

// A Difference describes a link and hour for which stats.db and the recount disagree.
type Difference struct {
	Hour   time.Time
	Number uint64 // link number, or 0 if the link is identified by Domain and Slug
	Domain string
	Slug   string

	Counted, Recounted Summary
}

// maxDifferences limits the length of [Recount.Differences].
const maxDifferences = 100

var errStop = errors.New("enough")

// RecountLog counts the click log in dir again and compares the result with the stats file at path.
// It counts only the records that the file includes, and modifies neither the log nor the file. It
// needs disk space for a temporary file next to path, which it removes before returning. It fails
// if a running node has the stats file open.
func RecountLog(ctx context.Context, dir, path string) (*Recount, error) {
	counted, err := openFile(path, true)
	if err != nil {
		return nil, err
	}
	defer counted.close()
	at, err := counted.cursor()
	if err != nil {
		return nil, err
	}
	scratch, err := os.MkdirTemp(filepath.Dir(path), "recount-")
	if err != nil {
		return nil, fmt.Errorf("recount: %w", err)
	}
	defer os.RemoveAll(scratch)
	recounted, err := openFile(filepath.Join(scratch, "stats.db"), false)
	if err != nil {
		return nil, err
	}
	defer recounted.close()

	found, err := recounted.countLog(ctx, dir, at.next)
	if err != nil {
		return nil, err
	}
	r := &Recount{From: found.first, To: found.next - 1}
	// If the start of the log has been deleted, the hour of the oldest record may be incomplete.
	// Skip that hour.
	since := hour(oldestRetainedDay(time.Now())) * 24
	if found.first > 1 {
		since = max(since, found.firstHour+1)
	}
	r.Since = since.time()
	return r, r.compare(counted, recounted, since)
}

// countLog reads the log in dir up to but not including offset end, and saves the counts in f. It
// returns the resulting cursor.
func (f *file) countLog(ctx context.Context, dir string, end clicklog.Offset) (cursor, error) {
	p := newPending(cursor{next: 1})
	var e Entry
	save := func() error {
		_, err := f.save(p)
		p = newPending(p.cursor)
		return err
	}
	err := clicklog.Dump(dir, 0, func(r clicklog.Record, _ string) error {
		if r.Offset >= end {
			return errStop
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		e.Decode(r)
		p.add(&e)
		if p.bytes < defaultMaxPending {
			return nil
		}
		return save()
	})
	if err != nil && !errors.Is(err, errStop) {
		return cursor{}, err
	}
	return p.cursor, save()
}

// compare compares the counts in two stats files, starting at hour since.
func (r *Recount) compare(counted, recounted *file, since hour) error {
	return counted.view(func(a *bbolt.Tx) error {
		return recounted.view(func(b *bbolt.Tx) error {
			for _, f := range []keyKind{byNumber, byName} {
				if err := r.compareBuckets(a, b, f, since); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

func (r *Recount) compareBuckets(counted, recounted *bbolt.Tx, f keyKind, since hour) error {
	days := map[day][2]*bbolt.Bucket{}
	for i, tx := range []*bbolt.Tx{counted, recounted} {
		if err := eachDay(tx, f, since.day(), func(d day, b *bbolt.Bucket) error {
			pair := days[d]
			pair[i] = b
			days[d] = pair
			return nil
		}); err != nil {
			return err
		}
	}
	for _, d := range slices.Sorted(maps.Keys(days)) {
		if err := r.compareDay(days[d], f, d, since); err != nil {
			return err
		}
	}
	return nil
}

// compareDay iterates over both buckets of day d in key order and compares their tallies. Either
// bucket may be nil.
func (r *Recount) compareDay(b [2]*bbolt.Bucket, f keyKind, d day, since hour) error {
	var c [2]*bbolt.Cursor
	var k, v [2][]byte
	for i := range b {
		if b[i] != nil {
			c[i] = b[i].Cursor()
			k[i], v[i] = c[i].First()
		}
	}
	for k[0] != nil || k[1] != nil {
		order := 0
		switch {
		case k[1] == nil:
			order = -1
		case k[0] == nil:
			order = 1
		default:
			order = bytes.Compare(k[0], k[1])
		}
		var at []byte
		var pair [2][]byte
		for i, skip := range [2]int{1, -1} {
			if order == skip {
				continue
			}
			at, pair[i] = k[i], v[i]
			k[i], v[i] = c[i].Next()
		}
		if err := r.compareTally(f, d, at, pair, since); err != nil {
			return err
		}
	}
	return nil
}

// compareTally compares the encoded counts that the two files hold for one key. A nil value means
// that the key is missing from that file.
func (r *Recount) compareTally(f keyKind, d day, stored []byte, v [2][]byte, since hour) error {
	diff, h, err := parseStored(f, d, stored)
	if err != nil {
		return err
	}
	if h < since {
		return nil
	}
	r.Tallies++
	if bytes.Equal(v[0], v[1]) {
		return nil
	}
	r.Different++
	if len(r.Differences) >= maxDifferences {
		return nil
	}
	for i, s := range []*Summary{&diff.Counted, &diff.Recounted} {
		var t Tally
		if v[i] != nil {
			if err := t.Decode(v[i]); err != nil {
				return err
			}
		}
		*s = t.Summary()
	}
	r.Differences = append(r.Differences, diff)
	return nil
}
