package store

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"time"

	"holdfast/internal/base/proc"
)

// process is a restic that runs.
type process struct {
	pid   int
	pause time.Duration // see [session]

	mu      sync.Mutex
	retries int
	reason  string // of the last retry
}

// retryMessage matches the line with which restic announces that it repeats a request.
var retryMessage = regexp.MustCompile(`returned error, retrying after \S+: (.*)`) //nolint:gochecknoglobals // constant

func (p *process) addMessage(line string) {
	if match := retryMessage.FindStringSubmatch(line); match != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.retries, p.reason = p.retries+1, match[1]
	}
}

// activity is what a restic has done so far. restic prints no progress while it opens the store, or reads snapshots and
// indexes, so the counters of the kernel are used.
type activity struct {
	read, written int64 // bytes of files, pipes and sockets
	isComputing   bool  // a thread runs, or waits for a CPU
	retries       int
	reason        string
}

func (p *process) readActivity() (a activity) {
	p.mu.Lock()
	a.retries, a.reason = p.retries, p.reason
	p.mu.Unlock()
	counters, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", p.pid))
	if _, err := fmt.Sscanf(string(counters), "rchar: %d\nwchar: %d", &a.read, &a.written); err != nil {
		a.isComputing = true // without the counters, a restic that works would look like one that hangs
		return a
	}
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", p.pid)) // the only error is a wrong pattern
	a.isComputing = slices.ContainsFunc(threads, func(path string) bool {
		stat, _ := os.ReadFile(path) // the thread may have ended
		return append(proc.StatFields(stat), "")[0] == "R"
	})
	return a
}

// hasProgressed reports whether restic has worked since an earlier reading.
func (a activity) hasProgressed(before activity) bool {
	const noise = 100 // Go's runtime wakes its threads with a few bytes
	return a.isComputing || a.read+a.written > before.read+before.written+noise
}
