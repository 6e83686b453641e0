package mariadb

import (
	"fmt"

	"holdfast/agents/galera/wsrep"
)

// readStatusFile reads the state from the server's wsrep_status_file (see wsrep.ReadServerState).
func readStatusFile(path, pidFile string) (Status, error) {
	state, err := wsrep.ReadServerState(path, pidFile)
	if err != nil {
		return Status{}, err
	}
	return wsrepState(state)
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
