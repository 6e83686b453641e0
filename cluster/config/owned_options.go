package config

import (
	"slices"
	"strings"
)

// ownedOptions are options that [ServerFile] must not change.
type ownedOptions struct {
	names  string // a name can have the values that the cluster needs: NAME=VALUE,VALUE
	reason string // with the remedy
}

func allOwnedOptions() []ownedOptions {
	const (
		remove  = "; delete the line"
		local   = "; delete the line, or move it to /etc/mysql/mariadb.conf.d/80-local.cnf on the node that needs it"
		setting = "follows from cluster.conf; delete the line, and set "
	)
	return []ownedOptions{
		{"wsrep_cluster_name", setting + "CLUSTER_NAME"},
		{"wsrep_cluster_address wsrep_node_name wsrep_node_address", setting + "NODES"},
		{"wsrep_sst_method", setting + "SST_METHOD"},
		{"wsrep_mode", setting + "ALLOW_NON_INNODB"},
		{"wsrep_sync_wait wsrep_causal_reads", setting + "FRESH_READS"},
		{"require_secure_transport", setting + "REQUIRE_TLS"},
		{"wsrep_provider_options", setting + "GCACHE_SIZE or SUSPECT_TIMEOUT. " +
			"For other options of Galera, see \"Change a server option\" in handbook.md"},
		{"event_scheduler", "is stored in the cluster; delete the line, and set it with SET GLOBAL through the floating IP"},
		{"wsrep_on=on,1 wsrep_provider wsrep_notify_cmd wsrep_new_cluster wsrep_start_position wsrep_recover wsrep_status_file " +
			"wsrep_ignore_apply_errors wsrep_desync=off,0 wsrep_reject_queries=none wsrep_auto_increment_control " +
			"auto_increment_increment auto_increment_offset binlog_format=row innodb_autoinc_lock_mode=2 default_storage_engine=innodb " +
			"server_id=1 gtid_domain_id=1 wsrep_gtid_mode=on,1 wsrep_gtid_domain_id=0 log_slave_updates=on,1 user=mysql",
			"is managed by Holdfast" + remove},
		{"innodb_flush_log_at_trx_commit=1 sync_binlog=1", "can lose acknowledged writes with another value than 1" + remove},
		{"wsrep_dirty_reads=off,0", "would answer reads with old data" + remove},
		{"wsrep_osu_method=toi binlog_do_db binlog_ignore_db replicate_do_db replicate_ignore_db replicate_do_table " +
			"replicate_ignore_table replicate_wild_do_table replicate_wild_ignore_table replicate_rewrite_db",
			"would keep writes from reaching all nodes" + remove},
		{"read_only=off,0 transaction_read_only=off,0 innodb_read_only=off,0 innodb_force_recovery=0 skip_networking=off,0 " +
			"bind_address=*", "would lock the clients out of all nodes" + remove},
		{"skip_grant_tables=off,0", "would let anybody log in" + remove},
		{"port socket pid_file datadir innodb_data_home_dir innodb_log_group_home_dir innodb_undo_directory aria_log_dir_path " +
			"wsrep_node_incoming_address wsrep_sst_receive_address", "cannot change in a rolling restart" + local},
		{"wsrep_sst_auth wsrep_sst_donor", "can break the state transfers of all nodes, which a trial start does not show" + local},
	}
}

// refusal returns why the file must not have an option, with the remedy; or "".
func (o ServerOption) refusal() string {
	for _, owned := range allOwnedOptions() {
		for word := range strings.FieldsSeq(owned.names) {
			name, values, hasValues := strings.Cut(word, "=")
			isNeeded := hasValues && o.Variable() == name && slices.Contains(strings.Split(values, ","), strings.ToLower(o.Text()))
			if (name == o.Variable() || name == Unmodified(o.Variable())) && !isNeeded {
				return o.Variable() + " " + owned.reason
			}
		}
	}
	return ""
}

// AbbreviatedOption returns an option that [ServerFile] must not change, and whose name begins with a text; or "". The server
// accepts such an abbreviation.
func AbbreviatedOption(text string) string {
	for _, owned := range allOwnedOptions() {
		for word := range strings.FieldsSeq(owned.names) {
			if name, _, _ := strings.Cut(word, "="); name != text && strings.HasPrefix(name, text) {
				return name
			}
		}
	}
	return ""
}
