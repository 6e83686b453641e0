package mariadb

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"holdfast/internal/base/stall"
	"holdfast/internal/rules/wsrep"
)

// readStatusFile reads the state from the server's wsrep_status_file (see wsrep.ReadServerState).
func readStatusFile(path, pidFile string) (Status, error) {
	state, err := wsrep.ReadServerState(path, pidFile)
	if err != nil {
		return Status{}, err
	}
	return wsrepState(state)
}

// HasLeftCluster reports whether a server that has begun its shutdown can commit no further transaction. It needs no
// answer of the server. Galera deletes gvwstate.dat when it leaves, which can be long before the server closes its
// socket. isViewSaved is false with pc.recovery=no: then there is no such file, and only the status file shows it.
func (c *Local) HasLeftCluster(ctx context.Context, datadir string, isViewSaved bool) bool {
	if _, err := stall.ReadFile(ctx, filepath.Join(datadir, "gvwstate.dat")); !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	text, _ := os.ReadFile(c.StatusFile) // a server that the agent did not start has none
	state, err := wsrep.ParseServerState(text)
	return strings.HasPrefix(state, "DISCONNECT") || err != nil && isViewSaved
}

// wsrepState translates a state of wsrep-lib to the values of the server's status variables
// (Wsrep_server_service::log_state_change in sql/wsrep_server_service.cc). An unknown state is an
// error.
func wsrepState(state string) (Status, error) {
	switch state {
	case "SYNCED":
		return Status{ClusterStatus: Primary, State: StateSynced, Comment: "Synced"}, nil
	case "DONOR":
		return Status{ClusterStatus: Primary, State: StateDonor, Comment: "Donor/Desynced"}, nil
	case "JOINED":
		return Status{ClusterStatus: Primary, State: StateJoined, Comment: "Joined"}, nil
	case "JOINING":
		return Status{ClusterStatus: NonPrimary, State: StateJoining, Comment: "Joining"}, nil
	case "CONNECTED", "DISCONNECTING":
		return Status{ClusterStatus: NonPrimary, Comment: "Initialized"}, nil
	case "DISCONNECTED":
		return Status{ClusterStatus: Disconnected, Comment: "Initialized", Closed: true}, nil
	}
	return Status{}, fmt.Errorf("wsrep_status_file has the unknown state %q", state)
}
