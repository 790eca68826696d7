package fraud_test

import (
	"slices"
	"testing"
	"time"
	"unsafe"

	"turnout/redirect/fraud"
)

// An office clicks at a rate below every limit while the clock jumps and then returns. The jump
// must not cause false positives or prevent the detection of a later flood.
func TestClockJumps(t *testing.T) {
	for _, tt := range []struct {
		jump time.Duration
		next func(time.Time) time.Time // live or recorded
	}{
		{time.Second, live}, {30 * time.Second, live}, {time.Minute, live}, {5 * time.Minute, live}, {time.Hour, live}, {-5 * time.Minute, live},
		{5 * time.Minute, recorded}, {15 * time.Minute, recorded}, {time.Hour, recorded}, {100 * time.Hour, recorded}, {-5 * time.Minute, recorded},
	} {
		e, v, now := fraud.New(fraud.Options{}), validVisit(), time.Now()
		var j fraud.Judgement
		minutes := func(n, visits int, ahead time.Duration) (marked int, reasons []string) {
			for i := range n * visits {
				now = now.Add(time.Minute / time.Duration(visits))
				v.Now = tt.next(setClock(now, ahead))
				v.Link, v.UserAgent = uint64(i%200), []byte{byte(i % 7)}
				e.Judge(v, &j)
				if len(j.Reasons) > 0 {
					marked, reasons = marked+1, slices.Clone(j.Reasons)
				}
			}
			return marked, reasons
		}
		minutes(2, 200, 0)
		minutes(1, 200, tt.jump)
		if marked, reasons := minutes(10, 200, 0); marked > 0 {
			t.Errorf("after a jump of %v and back, %d of 2,000 visits are %v", tt.jump, marked, reasons)
		}
		if marked, _ := minutes(1, 1000, 0); marked < 500 {
			t.Errorf("after a jump of %v and back, %d of the 1,000 visits of a flood are marked", tt.jump, marked)
		}
	}
}

func live(now time.Time) time.Time     { return now }
func recorded(now time.Time) time.Time { return now.Round(0) } // strips the monotonic reading

// setClock returns now with its wall clock advanced by whole seconds and its monotonic reading
// unchanged. Package time has no API for that, so it modifies the seconds field, which is stored
// above 30 bits of nanoseconds.
func setClock(now time.Time, ahead time.Duration) time.Time {
	*(*uint64)(unsafe.Pointer(&now)) += uint64(ahead/time.Second) << 30
	return now
}
