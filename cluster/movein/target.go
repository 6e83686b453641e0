package movein

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/cluster/movein/dump"
	"holdfast/internal/base/program"
	"holdfast/internal/system/mariadb"
)

// stateQuery returns rows of a name and a value.
const stateQuery = `SELECT LOWER(variable_name), variable_value FROM information_schema.global_status
  WHERE variable_name IN ('wsrep_cluster_status', 'wsrep_local_state_comment');
SELECT LOWER(variable_name), variable_value FROM information_schema.global_variables WHERE variable_name IN
  ('wsrep_on', 'max_allowed_packet', 'sql_mode', 'collation_server', 'skip_name_resolve', 'lower_case_table_names',
   'wsrep_mode', 'log_bin', 'log_bin_trust_function_creators');
SELECT 'after_2038', FROM_UNIXTIME(4294967295) IS NOT NULL;
`

// contentQuery returns rows of a kind and two values. A server outside of the primary component refuses it.
const contentQuery = `SET wsrep_sync_wait = 1;
SELECT 'database', schema_name, default_collation_name FROM information_schema.schemata;
SELECT IF(table_type = 'VIEW', 'VIEW', 'TABLE'), table_schema, table_name FROM information_schema.tables;
SELECT type, db, name FROM mysql.proc;
SELECT 'TRIGGER', trigger_schema, trigger_name FROM information_schema.triggers;
SELECT 'EVENT', db, name FROM mysql.event;
SELECT 'account', IF(host = '', user, CONCAT(user, '@', host)), '' FROM mysql.global_priv;
SELECT 'collation', full_collation_name, '' FROM information_schema.collation_character_set_applicability;
SELECT 'plugin', LOWER(plugin_name), '' FROM information_schema.plugins WHERE plugin_status = 'ACTIVE';
SELECT 'plugin', LOWER(name), '' FROM mysql.func;
SELECT 'plugin', LOWER(server_name), '' FROM mysql.servers;
SELECT 'zone', name, '' FROM mysql.time_zone_name LIMIT 1;
`

// readTarget reads what the cluster has. If writes on this node would not reach the cluster, it returns an
// error, and a target that has only the options.
func readTarget(ctx context.Context, o Options) (dump.Target, error) {
	const remedy = "run the import as root on a node that pcs status shows as promoted"
	t := dump.Target{Database: o.Database, Replace: o.Replace}
	rows, err := o.Client.Query(ctx, stateQuery)
	if err != nil {
		return t, fmt.Errorf("read the state of the server: %w; %s", err, remedy)
	}
	state := map[string]string{}
	for _, row := range rows {
		state[row[0]] = row[len(row)-1]
	}
	switch component, sync := state["wsrep_cluster_status"], state["wsrep_local_state_comment"]; {
	case state["wsrep_on"] != "ON":
		return t, fmt.Errorf("the server does not replicate (wsrep_on=OFF); %s", remedy)
	case component != "Primary" || sync != "Synced":
		return t, fmt.Errorf("the server is %s and %s, not Primary and Synced; %s", component, sync, remedy)
	}
	if rows, err = o.Client.QueryLong(ctx, contentQuery); err != nil {
		return t, fmt.Errorf("list the databases and accounts of the cluster: %w; %s", err, remedy)
	}
	if t.MaxPacket, err = strconv.Atoi(state["max_allowed_packet"]); err != nil {
		return t, fmt.Errorf("read max_allowed_packet: %w", err)
	}
	// The program that loads the dump can have another account; see [mariadb.Client.LogIn].
	limited, cancel := context.WithTimeout(ctx, mariadb.QueryTime)
	defer cancel()
	importer, err := o.Client.Run(limited, program.Program{
		Command: o.Client.CommandOf("mariadb", "--default-character-set=utf8mb4", "--init-command="+mariadb.SessionSetup, "--raw", "--skip-column-names", "--execute=SELECT CURRENT_USER()"),
	})
	if err != nil {
		return t, fmt.Errorf("log in to the server: %w; %s", err, remedy)
	}
	t.IsKnown, t.Importer, t.SQLMode, t.Collation = true, strings.TrimSuffix(importer, "\n"), state["sql_mode"], state["collation_server"]
	t.ResolvesNames, t.FoldsNames = state["skip_name_resolve"] == "OFF", state["lower_case_table_names"] == "1"
	t.AllowsOtherEngines = !strings.Contains(state["wsrep_mode"], "STRICT_REPLICATION")
	t.ChecksFunctions = state["log_bin"] == "ON" && state["log_bin_trust_function_creators"] == "OFF"
	if t.LastTimestamp = dump.LastTimestamp2038; state["after_2038"] == "1" {
		t.LastTimestamp = dump.LastTimestamp2106
	}
	addContent(&t, rows)
	return t, nil
}

// addContent adds the rows of contentQuery to a target.
func addContent(t *dump.Target, rows [][]string) {
	t.Databases, t.Objects = map[string]string{}, map[dump.Object]string{}
	t.Accounts, t.Collations, t.Plugins = map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, row := range rows {
		if len(row) != 3 {
			continue
		}
		switch kind, name := row[0], row[1]; kind {
		case "database":
			t.Databases[name] = row[2]
		case "account":
			t.Accounts[name] = true
		case "collation":
			t.Collations[name] = true
		case "plugin":
			t.Plugins[name] = true
		case "zone":
			t.HasTimeZones = true
		default:
			t.Objects[dump.NewObject(kind, name, row[2])] = kind
		}
	}
}

// findNews returns an object or an account that the cluster has got since the check, and that the dump could overwrite.
func findNews(checked, now dump.Target, plan dump.Plan) string {
	for o := range now.Objects {
		if checked.Objects[o] == "" && slices.Contains(plan.Databases, o.Database) {
			return o.String()
		}
	}
	for _, name := range plan.Accounts {
		if now.Accounts[name] && !checked.Accounts[name] {
			return name
		}
	}
	return ""
}
