package session

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/wire"
)

// restorable are the system variables that are nothing but a value, and leave commits and their replication as they are.
//
//nolint:gochecknoglobals // a constant list, which each SET reads
var restorable = strings.Fields(`
	alter_algorithm autocommit big_tables block_encryption_mode bulk_insert_buffer_size character_set_client character_set_collations
	character_set_filesystem character_set_results check_constraint_checks collation_connection collation_server default_regex_flags
	default_storage_engine default_tmp_storage_engine default_week_format div_precision_increment eq_range_index_dive_limit
	expensive_subquery_limit explicit_defaults_for_timestamp foreign_key_checks group_concat_max_len histogram_size histogram_type
	in_predicate_conversion_threshold innodb_ft_enable_stopword innodb_lock_wait_timeout innodb_snapshot_isolation innodb_strict_mode
	innodb_table_locks interactive_timeout lc_messages lc_time_names lock_wait_timeout log_queries_not_using_indexes long_query_time
	low_priority_updates max_error_count max_heap_table_size max_join_size max_length_for_sort_data max_recursive_iterations
	max_rowid_filter_size max_seeks_for_key max_session_mem_used max_sort_length max_sp_recursion_depth max_statement_time
	min_examined_row_limit mrr_buffer_size net_read_timeout net_retry_count net_write_timeout note_verbosity old_alter_table old_mode
	profiling_history_size progress_report_time query_cache_strip_comments query_cache_type range_alloc_block_size read_buffer_size
	read_rnd_buffer_size rowid_merge_buff_size slow_query_log sort_buffer_size sql_auto_is_null sql_big_selects sql_buffer_result
	sql_if_exists sql_log_off sql_mode sql_notes sql_quote_show_create sql_safe_updates sql_select_limit sql_warnings
	standard_compliant_cte storage_engine system_versioning_alter_history tcp_nodelay time_zone tmp_disk_table_size tmp_memory_table_size
	tmp_table_size tx_isolation tx_read_only unique_checks updatable_views_with_limit use_stat_tables wait_timeout wsrep_causal_reads
	wsrep_retry_autocommit wsrep_sync_wait`)

// restorableFamilies are the beginnings of more such variables.
//
//nolint:gochecknoglobals // likewise
var restorableFamilies = strings.Fields("analyze_ aria_ idle_ join_ log_slow_ mhnsw_ myisam_ optimizer_")

func isRestorable(name string) bool {
	return slices.Contains(restorable, name) ||
		slices.ContainsFunc(restorableFamilies, func(family string) bool { return strings.HasPrefix(name, family) }) && isPlainName(name)
}

func isPlainName(name string) bool {
	return strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_") == ""
}

// isImplied reports whether a variable is the character set of a collation.
func isImplied(name string) bool {
	return name == "character_set_connection" || name == "character_set_server"
}

// parsing are the variables that a prepared statement keeps from its preparation.
func parsing() []string {
	return []string{"sql_mode", "character_set_client", "collation_connection"}
}

// canonicalName returns the name that all supported servers have. The collation implies the character set.
func canonicalName(name string) string {
	switch name {
	case "transaction_isolation":
		return "tx_isolation"
	case "transaction_read_only":
		return "tx_read_only"
	case "character_set_connection":
		return "collation_connection"
	case "character_set_server":
		return "collation_server"
	}
	return name
}

// isLexable reports whether a character set has ASCII bytes only for ASCII characters.
func isLexable(charset string) bool {
	return slices.ContainsFunc([]string{"utf8", "latin", "ascii", "binary", "cp125", "cp85", "cp866", "koi8", "greek", "hebrew", "ujis", "eucjpms"},
		func(prefix string) bool { return strings.HasPrefix(charset, prefix) })
}

// settings are the database and the variables of a session. They never change, so that earlier ones can be kept.
type settings struct {
	database  string
	variables map[string]string // as the server reports them
	constants map[string]string // user variables, as SQL
}

func (s *settings) clone() *settings {
	return &settings{database: s.database, variables: maps.Clone(s.variables), constants: s.constants}
}

// number returns the value of a numeric variable; 0 if it is not known.
func (s *settings) number(name string) int {
	n, _ := strconv.Atoi(s.variables[name])
	return n
}

// size returns roughly the bytes that the settings need.
func (s *settings) size() int {
	const perItem = 64
	size := 0
	for _, items := range []map[string]string{s.variables, s.constants} {
		for name, value := range items {
			size += perItem + len(name) + len(value)
		}
	}
	return size
}

// forParsing returns the settings with what a statement keeps from the time of its preparation.
func (s *settings) forParsing(then *settings) *settings {
	mixed := s.clone()
	if then.database != "" {
		mixed.database = then.database
	}
	for _, name := range parsing() {
		mixed.variables[name] = then.variables[name]
	}
	return mixed
}

// commandsFrom returns the commands that change a session with other settings. A new session has none that are known.
func (s *settings) commandsFrom(old *settings) [][]byte {
	if s == old {
		return nil
	}
	var commands [][]byte
	var assignments []string
	changesDatabase := s.database != old.database && s.database != ""
	if changesDatabase {
		commands = append(commands, wire.Query("SET character_set_client=utf8mb4"), append([]byte{mysql.COM_INIT_DB}, s.database...))
	}
	for _, name := range slices.Sorted(maps.Keys(s.variables)) {
		value := s.variables[name]
		if was, isKnown := old.variables[name]; isKnown && was == value && (name != "character_set_client" || !changesDatabase) {
			continue
		}
		switch name { // their variables have other names in other releases
		case "tx_isolation":
			commands = append(commands, wire.Query("SET SESSION TRANSACTION ISOLATION LEVEL "+strings.ReplaceAll(value, "-", " ")))
		case "tx_read_only":
			commands = append(commands, wire.Query("SET SESSION TRANSACTION READ "+map[string]string{"ON": "ONLY", "OFF": "WRITE"}[value]))
		default:
			assignments = append(assignments, name+"="+literal(name, value))
		}
	}
	if len(assignments) > 0 {
		commands = append(commands, wire.Query("SET SESSION "+strings.Join(assignments, ",")))
	}
	for _, name := range slices.Sorted(maps.Keys(s.constants)) {
		if s.constants[name] != old.constants[name] {
			commands = append(commands, wire.Query("SET "+name+"="+s.constants[name]))
		}
	}
	return commands
}

// literal returns SQL for a reported value that every sql_mode and character set reads in the same way.
func literal(name, value string) string {
	switch {
	case value == "" && (name == "character_set_results" || name == "default_tmp_storage_engine"):
		return "NULL"
	case value != "" && strings.Trim(value, "0123456789.") == "":
		return value
	}
	return fmt.Sprintf("_utf8mb4 X'%x'", value)
}
