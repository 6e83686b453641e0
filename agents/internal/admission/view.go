package admission

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"holdfast/internal/rules/wsrep"
)

// ReadView reads gvwstate.dat in a directory. Galera writes this file when a primary view forms. The server reports the
// view, and stores it in its tables, only after it has applied all earlier writes; on a locked node, that can take hours.
func ReadView(directory string) (wsrep.Gvwstate, error) {
	// A new access time would have to wait for a stalled disk.
	file, err := os.OpenFile(filepath.Join(directory, "gvwstate.dat"), os.O_RDONLY|syscall.O_NOATIME, 0)
	if err != nil {
		return wsrep.Gvwstate{}, err
	}
	defer file.Close()
	text, err := io.ReadAll(file)
	if err != nil {
		return wsrep.Gvwstate{}, err
	}
	return wsrep.ParseGvwstate(text)
}

// Peers returns the names of the other servers in Galera's present primary view, with "" for a server whose name this one
// has not stored yet. Outside of the primary component, it returns an error.
func (c *Conn) Peers() ([]string, error) {
	status, err := c.Value("SHOW GLOBAL STATUS LIKE 'wsrep_cluster_status'")
	if err != nil || status != "Primary" {
		return nil, errors.Join(errors.New("the server is not in the primary component"), err)
	}
	rows, err := c.Query("SELECT node_uuid, node_name, node_incoming_address FROM mysql.wsrep_cluster_members")
	if err != nil {
		return nil, fmt.Errorf("read the members of the view: %w", err)
	}
	stored := map[string]wsrep.Member{}
	for _, row := range rows {
		stored[row[0]] = wsrep.Member{UUID: row[0], Name: row[1], Address: row[2]}
	}
	directory, err := c.Value("SELECT @@global.datadir")
	if err != nil {
		return nil, err
	}
	view, err := ReadView(directory)
	if errors.Is(err, fs.ErrNotExist) { // pc.recovery=no; the tables are right unless the server lags
		view.Members = slices.Collect(maps.Keys(stored))
		view.OwnUUID, err = c.Value("SHOW GLOBAL STATUS LIKE 'wsrep_gcomm_uuid'")
	}
	var peers []string
	for _, uuid := range view.Members {
		if m := stored[uuid]; uuid != view.OwnUUID && !m.IsArbitrator() {
			peers = append(peers, m.Name)
		}
	}
	return peers, err
}
