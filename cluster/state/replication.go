package state

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ListTime is the timeout for a query that reads the definitions of all tables.
const ListTime = 2 * time.Minute

// Replica has what can make the data of a server differ from those of the other nodes.
type Replica struct {
	Error     string            `json:"error,omitempty"` // why the other fields are empty
	Variables map[string]string `json:"variables,omitempty"`
	// Engines has the engine of each table that is not InnoDB, by DATABASE.TABLE; at most mostItems of them.
	Engines map[string]string `json:"engines,omitempty"`
	// Converting has the tables that holdfast-cluster convert has made read only, as keys.
	Converting map[string]string `json:"converting,omitempty"`
	// Databases has a checksum of the names of the tables, by database; with more than mostItems, one for "*".
	Databases map[string]string `json:"databases,omitempty"`
	// System has checksums of "accounts" and "time zones". The server does not refuse local writes to their tables.
	System map[string]string `json:"system,omitempty"`
}

// mostItems keeps a report within one message of Corosync.
const mostItems = 2000

// IsUserDatabase is the condition for the rows of information_schema.TABLES that belong to applications.
const IsUserDatabase = `TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')`

// IsUserTable is the condition for the rows of information_schema.TABLES that are stored tables of applications.
const IsUserTable = IsUserDatabase + ` AND ENGINE IS NOT NULL AND TABLE_TYPE <> 'TEMPORARY'`

// ConvertPrefix begins the names of the tables and triggers that holdfast-cluster convert needs for a while.
const ConvertPrefix = "holdfast_convert_"

// IsConvertTrigger is the condition for those triggers in information_schema.TRIGGERS.
const IsConvertTrigger = `INSTR(TRIGGER_NAME, '` + ConvertPrefix + `') = 1`

// ReplicaQuery returns a kind, a name and a value in each row. The checksum of the accounts omits what differs between
// healthy servers: times, random salts, the accounts of Debian's packages, privileges that only newer releases have, and
// those that the creator of a routine or a role gets.
const ReplicaQuery = `SET SESSION lock_wait_timeout=5, sql_mode='', sql_select_limit=18446744073709551615;
SELECT 'variable', LOWER(VARIABLE_NAME), VARIABLE_VALUE FROM information_schema.GLOBAL_VARIABLES WHERE VARIABLE_NAME IN
 ('wsrep_mode', 'wsrep_on', 'wsrep_osu_method', 'wsrep_dirty_reads', 'log_bin', 'sync_binlog', 'innodb_flush_log_at_trx_commit');
SELECT 'engine', CONCAT(TABLE_SCHEMA, '.', TABLE_NAME), ENGINE FROM information_schema.TABLES WHERE ` + IsUserTable + ` AND ENGINE <> 'InnoDB';
SELECT DISTINCT 'converting', CONCAT(EVENT_OBJECT_SCHEMA, '.', EVENT_OBJECT_TABLE), '' FROM information_schema.TRIGGERS WHERE ` + IsConvertTrigger + `;
SELECT 'database', MIN(TABLE_SCHEMA), SUM(CRC32(TABLE_NAME)) FROM information_schema.TABLES
 WHERE ` + IsUserDatabase + ` GROUP BY BINARY TABLE_SCHEMA;
SELECT 'system', 'time zones', COUNT(*) FROM mysql.time_zone_name;
SELECT 'system', 'accounts', SUM(CRC32(CONCAT_WS(',', User, Host, rest))) FROM (
 SELECT User, Host, BINARY CONCAT_WS(',', CAST(JSON_VALUE(Priv, '$.access') AS UNSIGNED) & 0x3fffffff, JSON_VALUE(Priv, '$.plugin'),
  IF(JSON_VALUE(Priv, '$.plugin') IN ('parsec', 'caching_sha2_password'), '', JSON_VALUE(Priv, '$.authentication_string'))) AS rest FROM mysql.global_priv
 UNION ALL SELECT User, Host, BINARY CONCAT_WS(',', Db, Select_priv, Insert_priv, Update_priv, Delete_priv, Create_priv, Drop_priv, Alter_priv, Execute_priv) FROM mysql.db
 UNION ALL SELECT User, Host, BINARY CONCAT_WS(',', Db, Table_name, Table_priv) FROM mysql.tables_priv
 UNION ALL SELECT User, Host, BINARY CONCAT_WS(',', Db, Table_name, Column_name, Column_priv) FROM mysql.columns_priv
 UNION ALL SELECT User, Host, BINARY Role FROM mysql.roles_mapping WHERE Admin_option = 'N') AS grants WHERE User NOT IN ('mariadb.sys', 'debian-sys-maint')`

func (o *Observation) replica() *Replica {
	if !o.Unit(MariaDB).IsActive() {
		return &Replica{Error: ErrServerDown.Error()}
	}
	rows, err := o.Query(ReplicaQuery, ListTime)
	if err != nil {
		return &Replica{Error: err.Error()}
	}
	byKind := map[string]map[string]string{"variable": {}, "engine": {}, "converting": {}, "database": {}, "system": {}}
	for _, row := range rows {
		if values := byKind[row[0]]; len(row) == 3 && values != nil && (row[0] != "engine" || len(values) < mostItems) {
			values[row[1]] = row[2]
		}
	}
	if len(byKind["database"]) > mostItems {
		byKind["database"] = map[string]string{"*": strconv.Itoa(int(crc32.ChecksumIEEE(fmt.Append(nil, byKind["database"]))))}
	}
	return &Replica{Variables: byKind["variable"], Engines: byKind["engine"], Converting: byKind["converting"], Databases: byKind["database"], System: byKind["system"]}
}

// NoReport is why the report of a node can lack the answer to a question.
const NoReport = "it needs Corosync, " + Service + " and this version of holdfast-cluster, and this command needs root"

// Replicas returns the replicas of those nodes that report one, and a sentence for each other node.
func (o *Observation) Replicas(nodes []string) (replicas map[string]Replica, missing []string) {
	replicas, reports := map[string]Replica{}, o.Reports(Replicas)
	for _, node := range nodes {
		r := cmp.Or(reports[node].Replica, &Replica{Error: NoReport})
		if r.Error == "" {
			replicas[node] = *r
		} else {
			missing = append(missing, node+" does not report its tables: "+r.Error)
		}
	}
	return replicas, missing
}

// HasRowsElsewhere reports whether an engine stores no rows on a node, so that its tables cannot be converted.
func HasRowsElsewhere(engine string) bool {
	return slices.Contains([]string{"BLACKHOLE", "FEDERATED", "CONNECT", "SPIDER", "S3", "SPHINX", "OQGRAPH"}, strings.ToUpper(engine))
}

// OtherEngines returns "DATABASE.TABLE (ENGINE)" for the tables of all replicas that are not InnoDB: those with rows on
// a node, and the others.
func OtherEngines(replicas map[string]Replica) (local, elsewhere []string) {
	isElsewhere := map[string]bool{}
	for _, r := range replicas {
		for table, engine := range r.Engines {
			isElsewhere[table+" ("+engine+")"] = HasRowsElsewhere(engine)
		}
	}
	for _, table := range slices.Sorted(maps.Keys(isElsewhere)) {
		if isElsewhere[table] {
			elsewhere = append(elsewhere, table)
		} else {
			local = append(local, table)
		}
	}
	return local, elsewhere
}
