package wsrep

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"holdfast/internal/base/proc"
)

// DefaultStatusFile is the server's status file if its configuration sets no wsrep_status_file. The
// galera agent passes this path to the server.
const DefaultStatusFile = "/run/mysqld/wsrep-status.json"

// IsPrimary reports whether a server in this state of wsrep-lib is a member of the primary component.
func IsPrimary(state string) bool {
	return slices.Contains([]string{"SYNCED", "DONOR", "JOINED"}, state)
}

// ReadServerState reads the state from the server's wsrep_status_file. The server writes the file only when
// the state changes, so the caller must check that the server still runs. A file that is older than the process of
// the server is an error.
func ReadServerState(path, pidFile string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	pid, err := os.ReadFile(pidFile)
	if err != nil {
		return "", err
	}
	started, err := proc.Start(strings.TrimSpace(string(pid)))
	if err != nil {
		return "", err
	}
	if info.ModTime().Before(started) {
		return "", fmt.Errorf("%s was last written before the server started", path)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	return ParseServerState(text)
}

// ParseServerState returns the state in the last status object of the server's wsrep_status_file. The
// messages before it come from the server's log, and older servers do not escape them (wsrep-lib,
// src/reporter.cpp). encoding/json is not used, because it would slow down the monitors of the agents.
func ParseServerState(text []byte) (string, error) {
	at := bytes.LastIndex(text, []byte(`"status":`))
	_, value, _ := bytes.Cut(text[max(at, 0):], []byte(`"state":`))
	quoted := bytes.SplitN(value, []byte(`"`), 3)
	if at < 0 || len(quoted) < 3 {
		return "", errors.New("wsrep_status_file contains no server state")
	}
	return string(quoted[1]), nil
}
