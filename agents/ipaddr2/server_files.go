package main

import (
	"fmt"

	"holdfast/internal/wsrep"
)

// server is the MariaDB server of this node.
type server interface {
	// CheckPrimary returns an error if the server is not in the primary component, or if this is
	// unknown.
	CheckPrimary() error
}

// serverFiles are the paths of the files with which the server publishes its state and its process.
type serverFiles struct{ status, pid string }

// CheckPrimary implements [server]. It reads the server's wsrep_status_file, which the server
// writes at each change of its state, and the PID file, because the server may have ended since.
func (f serverFiles) CheckPrimary() error {
	state, err := wsrep.ReadServerState(f.status, f.pid)
	if err != nil {
		return fmt.Errorf("read the state of the server: %w", err)
	}
	if !wsrep.IsPrimary(state) {
		return fmt.Errorf("the server is not in the primary component (%s)", state)
	}
	return nil
}
