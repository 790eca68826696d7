package background

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// niceness is added to the nice value of background threads. When such a thread competes with a
// normal thread, it gets about a quarter of the core. An even lower priority would delay redirects,
// because the garbage collector's stop-the-world pauses last until every thread has reached a safe
// point.
const niceness = 5

// lowerPriority lowers the priority of the calling thread. On Linux, setpriority affects only that
// thread. Errors are ignored, since running at normal priority is harmless.
func lowerPriority() {
	// The getpriority system call returns 20 minus the nice value, to avoid negative results.
	if was, err := unix.Getpriority(unix.PRIO_PROCESS, 0); err == nil {
		_ = unix.Setpriority(unix.PRIO_PROCESS, 0, min(20-was+niceness, 19))
	}
}

// timeSlice is the scheduler time slice that [UseShortSlices] requests. It is roughly how long such
// a thread runs between calls to [Yield].
const timeSlice = 200 * time.Microsecond

// shortenTimeSlice sets the calling thread's scheduler time slice. Recent kernels charge a thread
// for its whole slice when it yields. With the default of 1.4 ms or more, a sink would fall behind
// on a busy core. Kernels before 6.12 ignore the setting, but don't charge for yielding either.
func shortenTimeSlice() {
	if attr, err := unix.SchedGetAttr(0, 0); err == nil && attr.Policy == unix.SCHED_NORMAL {
		attr.Runtime = uint64(timeSlice)
		_ = unix.SchedSetAttr(0, attr, 0) // on failure, the default slice applies
	}
}

// Yield lets other threads that are waiting for this core run first. If there are none, it costs
// one system call.
func Yield() { _, _, _ = unix.RawSyscall(unix.SYS_SCHED_YIELD, 0, 0, 0) } // never fails

// timerSlack is how late the kernel may wake a thread whose timeout has expired. The default is 50 µs.
const timerSlack = 400 * time.Microsecond

// RelaxTimers raises the timer slack of all current and future threads of the process.
//
// While goroutines make system calls, the runtime's monitor thread sleeps for only 20 µs at a time. Timers are
// expensive in a virtual machine, so that thread can take over a tenth of a node's CPU time. The slack doesn't delay
// a thread that is woken by the network or by another thread.
func RelaxTimers() {
	// This fails in a build with cgo, which keeps the default.
	_, _, _ = syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0)
}
