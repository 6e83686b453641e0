// Package proc reads the state of processes from /proc (proc(5)).
package proc

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// StatFields returns the fields of /proc/PID/stat from the third one, the state; none if stat is
// invalid. The second one, the name, may contain blanks and parentheses.
func StatFields(stat []byte) []string {
	at := bytes.LastIndex(stat, []byte(") "))
	if at < 0 {
		return nil
	}
	return strings.Fields(string(stat[at+2:]))
}

// clockTick is the unit of times in /proc/PID/stat: USER_HZ is 100 on all architectures on which
// MariaDB runs.
const clockTick = time.Second / 100

// Start returns when a process started (field 22 of /proc/PID/stat, proc(5)).
func Start(pid string) (time.Time, error) {
	stat, err := os.ReadFile("/proc/" + pid + "/stat")
	if err != nil {
		return time.Time{}, err
	}
	fields := StatFields(stat)
	if len(fields) < 20 {
		return time.Time{}, fmt.Errorf("/proc/%s/stat has no start time", pid)
	}
	ticks, err := strconv.ParseInt(fields[19], 10, 64)
	if err != nil {
		return time.Time{}, fmt.Errorf("read the start time in /proc/%s/stat: %w", pid, err)
	}
	var sinceBoot unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &sinceBoot); err != nil {
		return time.Time{}, fmt.Errorf("read the time since boot: %w", err)
	}
	age := time.Duration(sinceBoot.Nano()) - time.Duration(ticks)*clockTick
	return time.Now().Add(-age), nil
}
