package lease

import "golang.org/x/sys/unix"

// Moment orders the events of the programs on one node. It is the time since the boot in nanoseconds, which no operator can set.
type Moment int64

// TimeOption is the option with which notify adds the [Moment] of a view to the arguments of the server.
const TimeOption = "--time"

// Now returns the present moment.
func Now() Moment {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &now) // Linux has this clock
	return Moment(now.Nano())
}
