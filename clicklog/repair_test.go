package clicklog

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"math"
	"os"
	"testing"
	"time"
)

func fetchFrom(other *Log) Fetch {
	return func(want any, receive func(io.Reader) error) error {
		var b bytes.Buffer
		text, err := json.Marshal(want)
		if err := errors.Join(err, other.Supply(context.Background(), text, &b)); err != nil {
			return err
		}
		return receive(&b)
	}
}

func verifyAll(t *testing.T, l *Log) {
	t.Helper()
	for from := uint64(1); from > 0; {
		var err error
		if from, err = l.Verify(t.Context(), from); err != nil {
			t.Fatal(err)
		}
	}
}

func TestReadersWaitForRepairedRecords(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(path string) error{
		"deleted": os.Remove,
		"cut off": func(path string) error { return os.Truncate(path, headerBytes+200) },
	} {
		for victim := range 3 {
			t.Run(name, func(t *testing.T) {
				l := openOriginal(t)
				for range 3 {
					appendSealed(t, l, 5)
				}
				mirror, s := openMirror(t, l, 1, math.MaxInt64), (*l.segs.Load())[victim]
				if err := errors.Join(l.Close(), damage(s.path)); err != nil {
					t.Fatal(err)
				}
				l.Log = mustOpen(t, l.opts)
				l.ExpectRepairs(func() bool { return true })
				appendSealed(t, l, 1)
				verifyAll(t, l.Log)

				r := l.NewReader(Offset(s.last.Load()))
				defer r.Close()
				ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
				defer cancel()
				if b, err := r.Next(ctx, 1, 0); err == nil {
					t.Fatalf("before the repair, the reader skipped to record %d", b.Records[0].Offset)
				}
				if err := l.Repair(t.Context(), fetchFrom(mirror)); err != nil {
					t.Fatal(err)
				}
				if b, err := r.Next(t.Context(), 1, 0); err != nil || uint64(b.Next) != s.last.Load()+1 {
					t.Errorf("the reader is at %d with the error %v, want %d", b.Next, err, s.last.Load()+1)
				}

				if err := l.Close(); err != nil {
					t.Fatal(err)
				}
				l.Log = mustOpen(t, l.opts)
				l.maintain()
				newPacker(l.Log).packAll()
				verifyAll(t, l.Log)
				if len(l.Losses())+len(l.GapRecords()) > 0 {
					t.Errorf("the losses are %q, and the gap records %d", l.Losses(), l.GapRecords())
				}
				catchUp(t, l, mirror)
				wantSameRecords(t, l, mirror)
			})
		}
	}
}
