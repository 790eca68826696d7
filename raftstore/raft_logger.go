package raftstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// A raftLogger is an [hclog.Logger] that forwards Raft's messages to slog, dropping those below the
// info level. Raft logs routine events, such as a failed heartbeat to a stopped node, as repeated
// errors. The logger lowers these to warnings, lowers harmless events to debug, and logs each
// warning or error at most once per repeatInterval, with a count.
type raftLogger struct {
	logger  *slog.Logger
	name    string
	args    []any
	repeats *repeatFilter // shared by all derived loggers
}

var _ hclog.Logger = (*raftLogger)(nil)

// repeatInterval is the minimum time between two log lines for the same Raft warning or error.
const repeatInterval = 30 * time.Second

// isRoutineError reports whether msg is a Raft error that is expected when a peer is down or the
// leader changes.
func isRoutineError(msg string) bool {
	for _, p := range []string{
		"failed to heartbeat to", "failed to appendEntries to", "failed to make requestVote RPC",
		"failed to make requestPreVote RPC", "failed to contact", "failed to start pipeline replication to",
		"failed to send snapshot to", "failed to pipeline appendEntries", "peer has newer term",
		"failed to decode incoming command", "failed to flush response", // broken connections
	} {
		if strings.HasPrefix(msg, p) {
			return true
		}
	}
	return false
}

// isHarmless reports whether a Raft message describes normal operation: a connection that was
// closed by the peer or timed out while idle, a new follower whose log is still empty, or a
// pipeline that ends because its replica became a voter.
func isHarmless(msg string, args []any) bool {
	switch {
	case strings.HasPrefix(msg, "failed to decode incoming command"):
		err, _ := argValue(args, "error").(error)
		return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed) ||
			errors.Is(err, syscall.ECONNRESET) || errors.Is(err, os.ErrDeadlineExceeded)
	case strings.HasPrefix(msg, "failed to pipeline appendEntries"):
		err, _ := argValue(args, "error").(error)
		return errors.Is(err, raft.ErrPipelineShutdown)
	case strings.HasPrefix(msg, "failed to get previous log"):
		err, _ := argValue(args, "error").(error)
		return errors.Is(err, raft.ErrLogNotFound) && argValue(args, "last-index") == uint64(0)
	}
	return false
}

// argValue returns the value for key in a list of key-value pairs, or nil if the key is absent.
func argValue(args []any, key string) any {
	for i := 0; i+1 < len(args); i += 2 {
		if args[i] == key {
			return args[i+1]
		}
	}
	return nil
}

func newRaftLogger(to *slog.Logger, now func() time.Time) *raftLogger {
	return &raftLogger{logger: to.With("component", "raft"), repeats: &repeatFilter{now: now, seen: map[string]*repeatState{}}}
}

// A repeatFilter suppresses repeated messages. It never evicts entries, because Raft has only a few
// distinct messages.
type repeatFilter struct {
	now  func() time.Time
	mu   sync.Mutex
	seen map[string]*repeatState
}

type repeatState struct {
	at         time.Time
	suppressed int // number of repeats dropped since the message was last logged
}

// allow reports whether msg should be logged, and how many times it was suppressed since it was
// last logged.
func (r *repeatFilter) allow(msg string) (suppressed int, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, last := r.now(), r.seen[msg]
	if last != nil && now.Sub(last.at) < repeatInterval {
		last.suppressed++
		return 0, false
	}
	if last != nil {
		suppressed = last.suppressed
	}
	r.seen[msg] = &repeatState{at: now}
	return suppressed, true
}

// Log implements [hclog.Logger].
func (l *raftLogger) Log(level hclog.Level, msg string, args ...any) {
	if level < hclog.Info && level != hclog.NoLevel {
		return
	}
	attrs := formatArgs(l.args, args)
	to := slog.LevelInfo
	switch {
	case level < hclog.Warn:
	case isHarmless(msg, args):
		to = slog.LevelDebug
	default:
		suppressed, ok := l.repeats.allow(msg)
		if !ok {
			return
		}
		if suppressed > 0 {
			attrs = append(attrs, "repeated", suppressed)
		}
		to = slog.LevelWarn
		if level == hclog.Error && !isRoutineError(msg) {
			to = slog.LevelError
		}
	}
	l.logger.Log(context.Background(), to, msg, attrs...)
}

// formatArgs concatenates lists of log arguments. It expands [hclog.Format] values and converts
// each [fmt.Stringer] to a string, which a JSON handler would otherwise print as an empty object.
func formatArgs(lists ...[]any) (out []any) {
	for _, list := range lists {
		for _, a := range list {
			switch v := a.(type) {
			case hclog.Format:
				if len(v) > 0 {
					a = fmt.Sprintf(fmt.Sprint(v[0]), v[1:]...)
				}
			case fmt.Stringer:
				a = v.String()
			}
			out = append(out, a)
		}
	}
	return out
}

// The remaining methods implement [hclog.Logger].

func (l *raftLogger) Trace(msg string, args ...any) { l.Log(hclog.Trace, msg, args...) }
func (l *raftLogger) Debug(msg string, args ...any) { l.Log(hclog.Debug, msg, args...) }
func (l *raftLogger) Info(msg string, args ...any)  { l.Log(hclog.Info, msg, args...) }
func (l *raftLogger) Warn(msg string, args ...any)  { l.Log(hclog.Warn, msg, args...) }
func (l *raftLogger) Error(msg string, args ...any) { l.Log(hclog.Error, msg, args...) }

func (l *raftLogger) IsTrace() bool { return false }
func (l *raftLogger) IsDebug() bool { return false }
func (l *raftLogger) IsInfo() bool  { return true }
func (l *raftLogger) IsWarn() bool  { return true }
func (l *raftLogger) IsError() bool { return true }

func (l *raftLogger) ImpliedArgs() []any    { return l.args }
func (l *raftLogger) Name() string          { return l.name }
func (l *raftLogger) SetLevel(hclog.Level)  {}
func (l *raftLogger) GetLevel() hclog.Level { return hclog.Info }
func (l *raftLogger) With(a ...any) hclog.Logger {
	d := *l
	d.args = append(l.args[:len(l.args):len(l.args)], a...)
	return &d
}

func (l *raftLogger) Named(name string) hclog.Logger {
	if l.name != "" {
		name = l.name + "." + name
	}
	return l.ResetNamed(name)
}

func (l *raftLogger) ResetNamed(name string) hclog.Logger {
	d := *l
	d.name = name
	return &d
}

func (l *raftLogger) StandardLogger(o *hclog.StandardLoggerOptions) *log.Logger {
	return log.New(l.StandardWriter(o), "", 0)
}

func (l *raftLogger) StandardWriter(*hclog.StandardLoggerOptions) io.Writer {
	return lineWriter{l}
}

// A lineWriter logs each line that a [log.Logger] writes to it.
type lineWriter struct{ logger *raftLogger }

func (w lineWriter) Write(b []byte) (int, error) {
	w.logger.Info(strings.TrimRight(string(b), "\n"))
	return len(b), nil
}
