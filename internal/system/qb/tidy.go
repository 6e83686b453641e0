package qb

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// sharedMemory is where libqb keeps rings, in directories named after the server's and
// the client's process.
const sharedMemory = "/dev/shm"

// removeRings removes the rings of a server that crashed; it does nothing if the process still
// runs. libqb leaves this to clients (qb_ipcc_shm_disconnect); otherwise crashes would fill the
// shared memory. Only files in the directory of that process are removed.
func removeRings(pid int32, rings []string) {
	if pid <= 0 || !hasEnded(pid) {
		return
	}
	for _, base := range rings {
		directory := filepath.Dir(base)
		if !strings.HasPrefix(directory, fmt.Sprintf("%s/qb-%d-", sharedMemory, pid)) ||
			filepath.Dir(directory) != sharedMemory {
			continue
		}
		// Ignore errors, because another client can remove the files first.
		_ = os.Remove(base + "-header")
		_ = os.Remove(base + "-data")
		_ = os.Remove(directory)
	}
}

// hasEnded reports whether a process has ended. It waits up to 30 ms for the end, because the
// sockets of a process close before the process disappears.
func hasEnded(pid int32) bool {
	for range 3 {
		if errors.Is(unix.Kill(int(pid), 0), unix.ESRCH) {
			return true
		}
		time.Sleep(10 * time.Millisecond)
	}
	return false
}
