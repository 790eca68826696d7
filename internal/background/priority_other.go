//go:build !linux

package background

// lowerPriority does nothing on systems without per-thread priorities.
func lowerPriority() {}

func shortenTimeSlice() {}

// Yield does nothing on this system.
func Yield() {}

// RelaxTimers does nothing on this system.
func RelaxTimers() {}
