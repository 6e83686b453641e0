package longpoll

import (
	"time"

	"holdfast/ocf"
)

// maxStartDelay is how long after its interval Pacemaker may start the next monitor. On an overloaded
// machine it takes longer, and then the monitor does not wait.
const maxStartDelay = 200 * time.Millisecond

// checkTime is the part of a monitor's timeout in which it does not wait: a server that is only slow may
// need this time to answer the last check, and a machine may pause. A monitor that exceeds its timeout
// counts as a failure of the resource.
const checkTime = 30 * time.Second

// waitLimit returns how long a monitor may wait for events: its timeout without checkTime, or 0 if
// it must return at once or has started late. m has the variables of the monitor. sinceLast is the
// time since the end of the previous monitor; 0 if another action has run since, or if unknown.
//
// The first monitor after another action must not wait. It belongs to a transition, and Pacemaker
// would react to other failures only after its end. sinceLast shows which monitor is a later one:
// Pacemaker starts it one interval after the end of the previous monitor, and never earlier.
//
// With notify=true, no monitor may wait, because it would delay notifications: Pacemaker kills a
// running monitor before every other action, but not before a notification.
func waitLimit(m ocf.Meta, sinceLast time.Duration) time.Duration {
	delay := sinceLast - m.Interval()
	if delay < 0 || delay > maxStartDelay || m.Get("notify") == "true" {
		return 0
	}
	return max(0, m.Timeout()-checkTime)
}
