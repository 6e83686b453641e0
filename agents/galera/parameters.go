package main

import (
	"holdfast/agents/galera/local/system"
	"holdfast/agents/internal/address"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/options"
	"holdfast/ocf"
)

// parameters returns the parameters of the resource. They have the names and meanings of
// ocf:heartbeat:galera, so that a resource can change its type. The defaults are Debian's.
func parameters() []ocf.Parameter {
	return append(serverParameters(), clusterParameters()...)
}

// serverParameters returns the agent's parameters for the MariaDB server, such as datadir.
func serverParameters() []ocf.Parameter {
	return []ocf.Parameter{
		{Name: "binary", Type: ocf.String, Default: mariadb.DefaultBinary, Short: "MariaDB server binary",
			Long: "The program that the agent runs to read the server's configuration and the last transaction in its data. " +
				"This parameter does not change which program mariadb.service starts. " +
				"The value mysqld_safe means /usr/sbin/mariadbd."},
		{Name: "client_binary", Type: ocf.String, Default: "mysql", Short: "MariaDB client binary",
			Long: "The agent does not use this parameter. If you set it, the program must exist."},
		{Name: "config", Type: ocf.String, Default: system.DefaultConfig, Short: "MariaDB configuration file",
			Long: "The server's option file. If you set another file than /etc/mysql/my.cnf, the server reads only the file that you set. " +
				"If you set another file and mariadb.service sets MYSQLD_OPTS, add --defaults-file=FILE to MYSQLD_OPTS."},
		{Name: "datadir", Type: ocf.String, Default: "/var/lib/mysql", Short: "Directory of the databases",
			Long: serverOptionText("datadir")},
		{Name: "user", Type: ocf.String, Default: "mysql", Short: "Unix user that runs the server",
			Long: unitOptionText("User=")},
		{Name: "group", Type: ocf.String, Default: "mysql", Short: "Unix group that runs the server",
			Long: unitOptionText("Group=")},
		{Name: "log", Type: ocf.String, Short: "The server's log file",
			Long: serverOptionText("log_error") + " If log_error is not set, the server writes its log to the systemd journal."},
		{Name: "pid", Type: ocf.String, Default: "/run/mysqld/mysqld.pid", Short: "The server's PID file",
			Long: serverOptionText("pid_file")},
		{Name: "socket", Type: ocf.String, Default: "/run/mysqld/mysqld.sock", Short: "The server's Unix socket",
			Long: serverOptionText("socket")},
		{Name: "enable_creation", Type: ocf.Boolean, Default: "0", Short: "Create the databases if they do not exist",
			Long: "If datadir does not contain the directory mysql, the agent creates the system tables with mariadb-install-db."},
		{Name: "additional_parameters", Type: ocf.String, Short: "More arguments for the server",
			Long: "More arguments for the server. An argument must not contain blanks, quotes or backslashes. " +
				"Set values with these characters in the server's configuration.", Check: checkWords},
	}
}

// serverOptionText returns the description of a parameter whose value the server's configuration
// decides.
func serverOptionText(option string) string {
	return "You do not need to set this parameter, because the agent reads " + option + " from the server's configuration. If you set it, both values must be the same."
}

// unitOptionText returns the description of a parameter whose value mariadb.service decides.
func unitOptionText(option string) string {
	return "You do not need to set this parameter, because the agent reads " + option + " from mariadb.service. If you set it, both values must be the same."
}

// clusterParameters returns the parameters of the cluster and of the monitor.
func clusterParameters() []ocf.Parameter {
	return []ocf.Parameter{
		{Name: "wsrep_cluster_address", Type: ocf.String, Required: true, Short: "set gcomm://node1,node2,node3",
			Long: "All nodes of the Galera cluster, for example gcomm://node1,node2,node3. " +
				"Use the names that crm_node -l shows, or set cluster_host_map. " +
				"You can add ports and ?options. Write an IPv6 address in brackets.",
			Check: checkAddress},
		{Name: "cluster_host_map", Type: ocf.String, Short: "Names of the nodes in Pacemaker and in Galera",
			Long: "For each node, its name in Pacemaker and its name or IP address in wsrep_cluster_address, for example node1:192.168.205.71;node2:192.168.205.72. " +
				"You need this parameter only if wsrep_cluster_address does not contain the names that Pacemaker uses.",
			Check: checkHostMap},
		{Name: "check_user", Type: ocf.String, Short: "Database account for the monitor",
			Long: "The database account with which the agent reads the state of the server. " +
				"The default is MYSQL_USERNAME in the file /etc/sysconfig/clustercheck or /etc/default/clustercheck. " +
				"If there is no such file, the agent logs in as root without a password, over the Unix socket. " +
				"If the server rejects the login, the cluster continues to run, and pcs status shows the command that repairs the account."},
		{Name: "check_passwd", Type: ocf.String, Secret: true, Short: "Password of check_user",
			Long: "The password of check_user. The default is MYSQL_PASSWORD in the clustercheck file (see check_user)."},
		{Name: "check_passwd_use_empty", Type: ocf.Boolean, Default: "0", Short: "Use an empty password for check_user"},
		{Name: "two_node_mode", Type: ocf.Boolean, Default: "false", Short: "Let one of two nodes continue alone",
			Long: "For clusters of exactly two nodes. " +
				"If one node fails, the other node continues alone as soon as the failed node is fenced or stopped. " +
				"Transactions that only the failed node had stored are lost. " +
				"If one server was stopped while the other one continued, the stopped server starts only after the other one, because only the other one has the newest data."},
		{Name: "restart_after", Type: ocf.Integer, Default: "300", Min: new(10), Short: "Seconds until a hung server is restarted",
			Long: "A running server is restarted if it has been unfit without any progress for this many seconds, and another node is fit. " +
				"The floating IP leaves it long before. A lock, read_only, missing accounts and a lack of connections never cause a restart."},
		{Name: "tolerated_pause", Type: ocf.Integer, Min: new(0), Short: "Seconds of a pause or a network outage that restart no server",
			Long: "If a node pauses or the network is down for at most this many seconds, the agent waits until Galera has restored the primary component. " +
				"By default, this is the pause that the running Corosync tolerates: token plus consensus, less 1.5 seconds. With 0, a server is restarted after one second outside of the primary component."},
		{Name: "release_slow_node", Type: ocf.Boolean, Default: "true", Short: "Let the other nodes go on without a slow one",
			Long: "If this server pauses the writes of the cluster for a second, and the other nodes are a fit majority, it stops its flow control. " +
				"It is unfit until it has caught up. With false, all nodes wait for the slowest one."},
		{Name: "fresh_reads", Type: ocf.Boolean, Default: "true", Short: "Let reads on every node see all acknowledged writes",
			Long: "On each node without the floating IP for writing, holdfast-takeover.service sets wsrep_sync_wait=7, so that a statement " +
				"waits until the server has caught up. With false, reads there are faster, and can miss acknowledged writes."},
		{Name: "single_writer", Type: ocf.Boolean, Default: "false", Short: "Refuse writes on the nodes without the floating IP",
			Long: "With true, the server of each node without the floating IP for writing runs with read_only, " +
				"so that an address for reading makes no second writer. Set it only when all nodes have Holdfast 0.4 or later."},
		{Name: "short_wait", Type: ocf.Boolean, Default: "true", Short: "Exclude a dead server sooner",
			Long: "If the server of a peer dies, the monitor lowers evs.suspect_timeout for a moment, so that commits continue sooner. " +
				"With false, commits wait for the whole evs.suspect_timeout."},
		{Name: "max_backlog", Type: ocf.Integer, Default: "1024", Min: new(1), Short: "Megabytes that a slow node may fall behind",
			Long: "All nodes store the write-sets that a slow node has not applied yet. If these exceed gcache.size by this many megabytes, " +
				"the slow server is killed, and joins again. Each write-set counts as one kilobyte at least."},
		{Name: "overwrite_inconsistent", Type: ocf.Boolean, Default: "false", Short: "Overwrite the data of an outvoted node that cannot be kept",
			Long: "If the other nodes outvote this one because its data differ, the agent sets the data aside before the state transfer. " +
				"If the disk has no space for that, the node waits. With true, the state transfer overwrites the data in this case."},
	}
}

// checkAddress returns an error if value is no valid wsrep_cluster_address.
func checkAddress(value string) error {
	_, err := address.Parse(value)
	return err
}

// checkHostMap returns an error if value is no valid cluster_host_map, such as
// db1:10.0.0.1;db2:10.0.0.2.
func checkHostMap(value string) error {
	_, err := address.ParseHostMap(value)
	return err
}

// checkWords returns an error if value cannot be split into words, because a quote is not closed or a
// backslash is at the end.
func checkWords(value string) error {
	_, err := options.SplitWords(value)
	return err
}
