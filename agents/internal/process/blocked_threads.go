package process

import (
	"os"
	"path/filepath"
	"strconv"

	"holdfast/internal/base/proc"
)

// BlockedThreads are the threads of a process that wait for a disk, by their IDs. The value is the
// thread's number of context switches: if it changes, the thread has run meanwhile.
type BlockedThreads map[int]uint64

// ReadBlockedThreads returns the blocked threads of the process in a PID file; none if no process runs.
func ReadBlockedThreads(pidFile string) BlockedThreads {
	pid, ok := readPID(pidFile)
	if !ok {
		return nil
	}
	return readBlockedThreads(tasksOf(pid))
}

// WaitsForDisk reports whether a process has a blocked thread.
func WaitsForDisk(pid int) bool { return len(readBlockedThreads(tasksOf(pid))) > 0 }

func tasksOf(pid int) string { return "/proc/" + strconv.Itoa(pid) + "/task" }

// readBlockedThreads returns the threads of a process that wait for a disk: those in the state D,
// with voluntary_ctxt_switches. tasks is the directory /proc/PID/task (proc(5)).
func readBlockedThreads(tasks string) BlockedThreads {
	blocked := BlockedThreads{}
	dirs, _ := filepath.Glob(tasks + "/[0-9]*")
	for _, dir := range dirs {
		stat, err := os.ReadFile(dir + "/stat")
		if err != nil {
			continue // the thread has ended
		}
		if fields := proc.StatFields(stat); len(fields) == 0 || fields[0] != "D" {
			continue
		}
		thread, err := strconv.Atoi(filepath.Base(dir))
		status, err2 := os.ReadFile(dir + "/status")
		if count, ok := procCounter(status, "voluntary_ctxt_switches"); err == nil && err2 == nil && ok {
			blocked[thread] = count
		}
	}
	return blocked
}
