package retention

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
)

var epoch = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// A machine runs a Clock with simulated system clocks.
type machine struct {
	*Clock
	wall    time.Time
	running time.Duration
}

func boot(path string, wall, lastRun time.Time) *machine {
	m := &machine{Clock: Open(path, lastRun, slog.New(slog.DiscardHandler)), wall: wall}
	m.read = func() (time.Time, time.Duration) { return m.wall, m.running }
	return m
}

func TestRetentionTimeFollowsAtALimitedSpeed(t *testing.T) {
	type step struct {
		jump, run time.Duration
		restart   bool
		want      time.Duration // since epoch
	}
	for name, steps := range map[string][]step{
		"right clock":     {{}, {run: day, want: day}, {restart: true, run: day, want: 2 * day}},
		"ahead":           {{}, {jump: year}, {run: time.Hour, want: 2 * time.Hour}, {jump: -year, want: time.Hour}},
		"restarted ahead": {{}, {jump: year, restart: true}, {restart: true}},
		"behind":          {{}, {jump: -year, want: -year}, {restart: true, want: -year}, {jump: year}},
		"back to 1970":    {{}, {jump: -60 * year, restart: true, want: -60 * year}, {jump: 70 * year, restart: true}},
		"never set":       {{jump: -60 * year, want: -60 * year}, {jump: 60 * year}, {jump: year}},
		"switched off":    {{}, {jump: year, restart: true, run: day, want: 2 * day}, {run: year, want: 2*year + day}},
	} {
		t.Run(name, func(t *testing.T) {
			m := boot(filepath.Join(t.TempDir(), "time"), epoch, time.Time{})
			for i, s := range steps {
				m.wall = m.wall.Add(s.jump)
				if s.restart {
					if err := m.save(); err != nil {
						t.Fatal(err)
					}
					m = boot(m.path, m.wall, m.wall)
				}
				m.wall, m.running = m.wall.Add(s.run), m.running+s.run
				if got := m.Now().Sub(epoch); got != s.want {
					t.Errorf("step %d: the retention time is at %v, want %v", i, got, s.want)
				}
			}
		})
	}
}

func TestDamagedFileIsIgnored(t *testing.T) {
	path, good := filepath.Join(t.TempDir(), "time"), encode(epoch.Add(day))
	for i := range good {
		flipped := []byte(good)
		flipped[i] ^= 1
		for _, bad := range [][]byte{flipped, []byte(good[:i])} {
			if err := os.WriteFile(path, bad, 0o600); err != nil {
				t.Fatal(err)
			}
			if got := boot(path, epoch.Add(year), epoch).Now(); !got.Equal(epoch) {
				t.Errorf("with %q, the retention time is %v, want %v", bad, got, epoch)
			}
		}
	}
}

func TestLatestIgnoresAClockThatIsSetBack(t *testing.T) {
	if got := boot(filepath.Join(t.TempDir(), "time"), epoch.Add(-year), epoch).Latest(); !got.Equal(epoch) {
		t.Errorf("got %v, want %v", got, epoch)
	}
}
