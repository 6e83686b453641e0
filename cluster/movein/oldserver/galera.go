package oldserver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/system/mariadb"
)

// Node identifies the node of an old Galera cluster whose log has a position. It is zero for a standalone server.
type Node struct {
	Name string `json:"name"`
	// Copied is the time at which the file of a system table was written. An SST changes it; a restart and an IST do not.
	Copied string `json:"copied"`
}

const isGalera = "@@global.wsrep_on AND @@wsrep_provider <> 'none'"

// NodeQuery returns the row for [ParseNode], and none on a standalone server. Its session needs the time zone +00:00.
const NodeQuery = "SELECT @@wsrep_node_name, CONCAT(create_time), CONCAT(@@log_slave_updates + 0) FROM information_schema.tables" +
	" WHERE table_schema = 'mysql' AND table_name = 'innodb_table_stats' AND " + isGalera

// ClusterQuery returns one row that ends with the UUID of a server's Galera cluster.
const ClusterQuery = "SHOW GLOBAL STATUS LIKE 'wsrep_cluster_state_uuid'"

// ErrSameCluster is the error for a login that leads to the cluster itself.
var ErrSameCluster = errors.New("the old server is a node of this cluster; " +
	"write the host of the old server into the login, and dump again")

// ParseNode returns the node in the rows of NodeQuery, or an error if its log lacks the writes of its peers.
func ParseNode(rows [][]string) (Node, error) {
	if len(rows) == 0 {
		return Node{}, nil
	}
	n := Node{Name: rows[0][0], Copied: rows[0][1]}
	if rows[0][2] != "1" {
		return n, fmt.Errorf("%w: the node %s does not log the writes of its peers; add log_slave_updates to its option file, "+
			"restart it, and dump again", ErrLog, n.Name)
	}
	return n, nil
}

// ReadNode returns the node of a session.
func ReadNode(ctx context.Context, conn *mariadb.Conn) (Node, error) {
	rows, err := conn.Query(ctx, NodeQuery)
	if err != nil {
		return Node{}, fmt.Errorf("identify the old server: %w", err)
	}
	return ParseNode(rows)
}

// Check returns an error unless the rows of NodeQuery are from this node, with the data that it had. Another node is no [ErrLog],
// because a floating IP or a load balancer can lead to the right one again.
func (n Node) Check(rows [][]string) error {
	found, err := ParseNode(rows)
	switch {
	case found.Name != n.Name:
		return fmt.Errorf("the login has led to %s, but the position is in the log of %s; write the address of that server itself "+
			"into the login, not that of a load balancer or a floating IP", found, n)
	case err == nil && found != n:
		return fmt.Errorf("%w: %s has got a state transfer (SST) or new system tables since the dump, so its log can lack writes; "+
			"dump and import again", ErrLog, n)
	}
	return err
}

// CheckSession is Check for a session.
func (n Node) CheckSession(ctx context.Context, conn *mariadb.Conn) error {
	rows, err := conn.Query(ctx, NodeQuery)
	if err != nil {
		return fmt.Errorf("identify the old server: %w", err)
	}
	return n.Check(rows)
}

// String returns the node for messages.
func (n Node) String() string {
	if n == (Node{}) {
		return "a standalone server"
	}
	return "the Galera node " + n.Name
}

// ReadCluster returns the UUID of a session's Galera cluster, or "".
func ReadCluster(ctx context.Context, conn *mariadb.Conn) (string, error) {
	status, err := conn.Values(ctx, ClusterQuery)
	return status["wsrep_cluster_state_uuid"], err
}

// Member is a member of an old Galera cluster. Its ID changes with each start.
type Member struct{ ID, Name, Address string }

// isArbitrator reports whether a member is garbd. A server can lack the address, too, so the name must also be garbd's default.
func (m Member) isArbitrator() bool { return m.Address == "" && m.Name == "garb" }

// Sync waits until the node of a session has applied all that its cluster has committed. It fails outside of the primary component.
func Sync(ctx context.Context, conn *mariadb.Conn) error {
	return conn.Exec(ctx, "SET wsrep_sync_wait = 1", "SELECT 1 FROM mysql.db LIMIT 0", "SET wsrep_sync_wait = 0")
}

// ReadMemberID returns the ID of a session's node, or "" for a standalone server.
func ReadMemberID(ctx context.Context, conn *mariadb.Conn) (string, error) {
	status, err := conn.Values(ctx, "SHOW GLOBAL STATUS LIKE 'wsrep_gcomm_uuid'")
	return status["wsrep_gcomm_uuid"], err
}

// CheckMembers returns an error unless some IDs are those of all servers in the primary component of a session's node.
// That node has then applied all earlier writes.
func CheckMembers(ctx context.Context, conn *mariadb.Conn, ids []string) error {
	if err := Sync(ctx, conn); err != nil {
		return fmt.Errorf("wait for the writes of the old cluster: %w; repeat the switch when its nodes are synced", err)
	}
	rows, err := conn.Query(ctx, "SHOW GLOBAL STATUS LIKE 'wsrep_cluster_size'",
		"SELECT node_uuid, node_name, node_incoming_address FROM mysql.wsrep_cluster_members ORDER BY 2")
	if err != nil {
		return fmt.Errorf("list the nodes of the old cluster: %w", err)
	}
	var members []Member
	for _, row := range rows[1:] {
		members = append(members, Member{row[0], row[1], row[2]})
	}
	if size := rows[0][1]; size != fmt.Sprint(len(members)) {
		return fmt.Errorf("the old cluster has %s nodes, but lists %d; repeat the switch when its nodes are synced", size, len(members))
	}
	return checkMembers(members, ids)
}

// checkMembers returns an error unless the IDs are those of all members that are servers.
func checkMembers(members []Member, ids []string) error {
	var missing []string
	for _, m := range members {
		if !slices.Contains(ids, m.ID) && !m.isArbitrator() {
			missing = append(missing, m.Name)
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("no login leads to these nodes of the old cluster: %s; add --peer-login for each, with the node's own address, "+
			"or stop them for good and add --absent-node", strings.Join(missing, ", "))
	}
	for _, id := range ids {
		if !slices.ContainsFunc(members, func(m Member) bool { return m.ID == id }) {
			return errors.New("a --peer-login leads to a server outside of the old cluster; correct it, or let that node join")
		}
	}
	return nil
}

// CheckAddresses returns an error if the values of wsrep_cluster_address, one of each running server, name more nodes than those.
// A node that is down or cut off is no member, but can come back writable. absent has the addresses that do not count.
func CheckAddresses(values, absent []string) error {
	named, excused := parseAddresses(values), parseAddresses(absent)
	named = slices.DeleteFunc(named, func(address string) bool { return slices.Contains(excused, address) })
	if len(named) <= len(values) {
		return nil
	}
	return fmt.Errorf("wsrep_cluster_address of the old cluster names %d nodes (%s), but it has %d running servers, "+
		"and a node that returns could accept writes; start each missing node and add its --peer-login, or add --absent-node "+
		"for each address of a node that is gone for good, of an arbitrator, or of a node that is named twice",
		len(named), strings.Join(named, ", "), len(values))
}

// parseAddresses returns the distinct addresses in some values of wsrep_cluster_address, without Galera's default port.
func parseAddresses(values []string) (addresses []string) {
	for _, value := range values {
		list, _, _ := strings.Cut(strings.ReplaceAll(strings.ToLower(value), "gcomm://", ""), "?")
		for address := range strings.FieldsSeq(strings.ReplaceAll(list, ",", " ")) {
			addresses = append(addresses, strings.TrimSuffix(address, ":4567"))
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(addresses)))
}
