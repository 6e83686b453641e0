// Package process observes the process of a MariaDB server through /proc, without a connection to it.
package process

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/base/proc"
)

// IsServerAlive reports whether the process exists and is a MariaDB server; the kernel may have
// given its ID to another program. A killed server is alive until all its threads have ended: while
// its disk does not answer, a thread can still write.
func IsServerAlive(pid int) bool {
	if pid <= 1 {
		return false
	}
	dir := "/proc/" + strconv.Itoa(pid)
	name, err := os.ReadFile(dir + "/comm")
	if err != nil {
		return false
	}
	switch strings.TrimSpace(string(name)) {
	case "mariadbd", "mysqld":
	default:
		return false
	}
	switch processState(pid) {
	case 0:
		return false
	case 'Z': // a zombie; the data are free once all threads have ended
		return len(otherThreads(dir)) > 0
	}
	return true
}

// otherThreads returns the directories of a process's threads except the first one. dir is
// /proc/PID.
func otherThreads(dir string) []string {
	threads, _ := filepath.Glob(dir + "/task/[0-9]*")
	return slices.DeleteFunc(threads, func(t string) bool { return filepath.Base(t) == filepath.Base(dir) })
}

// IsFrozen reports whether a signal or the cgroup freezer has stopped the process; false if this is
// unknown.
func IsFrozen(pid int) bool {
	stat, _ := os.ReadFile(statFile(pid))
	cgroupEvents, _ := os.ReadFile(findCgroupEvents(pid))
	return showsFrozen(stat, cgroupEvents)
}

// showsFrozen reports whether /proc/PID/stat or cgroup.events (cgroup-v2.rst of the kernel) shows a
// frozen process. A debugger does not count: it stops a server only for a moment, to read a backtrace.
func showsFrozen(stat, cgroupEvents []byte) bool {
	return parseState(stat) == 'T' || bytes.Contains(cgroupEvents, []byte("frozen 1"))
}

// findCgroupEvents returns the path of the file cgroup.events for the cgroup of the process; "" if there
// is none. systemd mounts the hierarchy alone, or beside version 1 (cgroups(7)).
func findCgroupEvents(pid int) string {
	groups, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cgroup")
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(groups)) {
		group, ok := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "0::")
		if !ok {
			continue
		}
		for _, mount := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
			if path := filepath.Join(mount, group, "cgroup.events"); !isDeleted(path) {
				return path
			}
		}
	}
	return ""
}

// statFile returns the path of the file with the state of a process (proc(5)).
func statFile(pid int) string { return "/proc/" + strconv.Itoa(pid) + "/stat" }

// processState returns the state letter of a process; 0 if the process does not exist.
func processState(pid int) byte {
	stat, _ := os.ReadFile(statFile(pid))
	return parseState(stat)
}

// parseState returns the state letter in /proc/PID/stat; 0 if there is none.
func parseState(stat []byte) byte {
	fields := proc.StatFields(stat)
	if len(fields) == 0 {
		return 0
	}
	return fields[0][0]
}

// FindServer returns the process ID of a server that uses datadir, also if it is the server of
// mariadb.service; 0 if there is none. It compares the directory, not its path: in a container, the
// same path is another directory.
func FindServer(datadir string) int {
	ours, err := os.Stat(datadir)
	if err != nil {
		return 0
	}
	dirs, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range dirs {
		pid, err := strconv.Atoi(filepath.Base(dir))
		if err != nil || !IsServerAlive(pid) {
			continue
		}
		if hasWorkingDirectory(dir, ours) { // datadir is the working directory of a server
			return pid
		}
	}
	return 0
}

// hasWorkingDirectory reports whether place is the working directory of a process. dir is
// /proc/PID. If the first thread is a zombie, another thread has the directory.
func hasWorkingDirectory(dir string, place os.FileInfo) bool {
	for _, thread := range append([]string{dir}, otherThreads(dir)...) {
		if cwd, err := os.Stat(thread + "/cwd"); err == nil {
			return os.SameFile(cwd, place)
		}
	}
	return false
}

// readPID returns the process ID in a PID file; false if there is none. The process may have ended.
func readPID(file string) (int, bool) {
	text, err := os.ReadFile(file)
	if err != nil {
		return 0, false
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	return pid, err == nil
}
