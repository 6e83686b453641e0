package process

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/base/proc"
)

// MariaDB 10.11 sometimes hangs at its end: it has left the cluster (the last message is "dtor
// state: CLOSED"), but its threads wait for each other. The node could never join again, so the agent kills
// such a server. A server that is only slow still writes or uses CPU time.

// IdleLimit is how long a server that should stop may do nothing before it is killed.
const IdleLimit = 15 * time.Second

// idleCheckInterval is the time between two updates of the detector.
const idleCheckInterval = time.Second

// idleTicks is the CPU time, in hundredths of a second (USER_HZ, proc(5)), that an idle process may
// use during IdleLimit.
const idleTicks = 10

// activity is the work that a process has done since its start.
type activity struct {
	ticks   uint64 // CPU time
	written uint64 // bytes written to disks
}

// IdleDetector finds out whether a process that should stop does nothing any more.
type IdleDetector struct {
	baseline  activity  // at idleSince
	idleSince time.Time // when the process last did something
	updated   time.Time
}

// IsIdle updates the detector if that is due, and returns the result of update; otherwise false.
func (s *IdleDetector) IsIdle(pid int) bool {
	now := time.Now()
	if now.Sub(s.updated) < idleCheckInterval {
		return false
	}
	did, known := readActivity(pid)
	return known && s.update(now, did)
}

// Activity returns a text that changes while a process computes or writes; "" if this is unknown. It changes once
// for each second of CPU time.
func Activity(pid int) string {
	did, known := readActivity(pid)
	if !known {
		return ""
	}
	return fmt.Sprintf("%d s, %d bytes", did.ticks/100, did.written)
}

// update reports whether the process has been idle for IdleLimit: it has written nothing and used
// almost no CPU time. a is its work since its start.
func (s *IdleDetector) update(now time.Time, a activity) bool {
	s.updated = now
	if s.idleSince.IsZero() || a.written != s.baseline.written || a.ticks-s.baseline.ticks > idleTicks {
		s.baseline, s.idleSince = a, now
		return false
	}
	return now.Sub(s.idleSince) >= IdleLimit
}

// readActivity returns the CPU time that a process has used and the bytes that it has written;
// false if they cannot be read.
func readActivity(pid int) (activity, bool) {
	dir := "/proc/" + strconv.Itoa(pid)
	stat, err1 := os.ReadFile(dir + "/stat")
	io, err2 := os.ReadFile(dir + "/io")
	if err1 != nil || err2 != nil {
		return activity{}, false
	}
	return parseActivity(stat, io)
}

// parseActivity reads utime and stime from /proc/PID/stat (fields 14 and 15), and write_bytes from
// /proc/PID/io (proc(5)).
func parseActivity(stat, io []byte) (activity, bool) {
	fields := proc.StatFields(stat)
	if len(fields) < 13 {
		return activity{}, false
	}
	user, err1 := strconv.ParseUint(fields[11], 10, 64)
	system, err2 := strconv.ParseUint(fields[12], 10, 64)
	if err1 != nil || err2 != nil {
		return activity{}, false
	}
	written, ok := procCounter(io, "write_bytes")
	if !ok {
		return activity{}, false
	}
	return activity{ticks: user + system, written: written}, true
}

// procCounter returns the value of a line "name: value" in a file of /proc; false if it is missing
// or no number.
func procCounter(file []byte, name string) (uint64, bool) {
	for sc := bufio.NewScanner(bytes.NewReader(file)); sc.Scan(); {
		if text, ok := strings.CutPrefix(sc.Text(), name+":"); ok {
			n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 64)
			return n, err == nil
		}
	}
	return 0, false
}
