package process

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"holdfast/internal/base/proc"
)

// Spent is what some threads of a process have done since their start.
type Spent struct {
	Ticks uint64 // CPU time
	Bytes uint64 // that they have read and written, also from and to the page cache
	// IsRunning: one of them is in the state R or D, or a background thread is in the state D.
	IsRunning bool
	// IsBackgroundRunning: a background thread is in the state R.
	IsBackgroundRunning bool
}

// ReadSpent returns what the threads workers of the server have spent. All threads but them and others count as
// background threads. A worker that is no thread of the server is an error.
func ReadSpent(pidFile string, workers, others []int) (Spent, error) {
	pid, ok := readPID(pidFile)
	if !ok {
		return Spent{}, fmt.Errorf("%s names no process", pidFile)
	}
	return readSpent(tasksOf(pid), workers, others)
}

func readSpent(tasks string, workers, others []int) (Spent, error) {
	var s Spent
	for _, thread := range workers {
		dir := filepath.Join(tasks, strconv.Itoa(thread))
		stat, _ := os.ReadFile(dir + "/stat") // an empty text does not parse
		io, _ := os.ReadFile(dir + "/io")
		did, ok := parseActivity(stat, io)
		read, hasRead := procCounter(io, "rchar")
		written, hasWritten := procCounter(io, "wchar")
		if !ok || !hasRead || !hasWritten {
			return Spent{}, fmt.Errorf("could not read the counters in %s", dir)
		}
		s.Ticks, s.Bytes = s.Ticks+did.ticks, s.Bytes+did.written+read+written
	}
	threads, err := os.ReadDir(tasks)
	for _, entry := range threads {
		thread, _ := strconv.Atoi(entry.Name())
		if slices.Contains(others, thread) && !slices.Contains(workers, thread) { // a thread pool shares its threads
			continue
		}
		stat, _ := os.ReadFile(filepath.Join(tasks, entry.Name(), "stat")) // the thread may have ended
		switch fields := proc.StatFields(stat); {
		case len(fields) == 0:
		case fields[0] == "D", fields[0] == "R" && slices.Contains(workers, thread):
			s.IsRunning = true
		case fields[0] == "R":
			s.IsBackgroundRunning = true
		}
	}
	return s, err
}
