package server

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"holdfast/internal/system/mariadb"
)

// optionsQuery returns the settings that decide how the server reads its data or executes a statement from
// the binary logs, and that are not in these logs, and the libraries of its plugins. mariadb-backup itself
// stores the options of encryption plugins. A scratch server has no use for plugins that check new
// passwords or write a log. Settings that can only refuse a statement, such as innodb_strict_mode, are
// left out: the session of the statement may have had another value.
const optionsQuery = `SELECT CONCAT('loose_', LOWER(VARIABLE_NAME)), VARIABLE_VALUE FROM information_schema.GLOBAL_VARIABLES
	WHERE VARIABLE_NAME IN ('lower_case_table_names', 'old_mode', 'default_storage_engine', 'enforce_storage_engine',
		'explicit_defaults_for_timestamp', 'mysql56_temporal_format', 'character_set_server', 'collation_server', 'character_set_collations',
		'div_precision_increment', 'default_week_format', 'default_regex_flags', 'block_encryption_mode', 'group_concat_max_len',
		'old_passwords', 'thread_stack', 'max_heap_table_size', 'aria_block_size', 'myisam_data_pointer_size',
		'innodb_default_row_format', 'innodb_file_per_table', 'innodb_autoinc_lock_mode', 'innodb_compression_algorithm', 'innodb_compression_default',
		'innodb_ft_enable_stopword', 'innodb_ft_server_stopword_table', 'innodb_ft_min_token_size', 'innodb_ft_max_token_size',
		'ft_min_word_len', 'ft_max_word_len', 'innodb_encrypt_tables', 'innodb_encrypt_temporary_tables', 'innodb_default_encryption_key_id',
		'aria_encrypt_tables', 'encrypt_tmp_files', 'encrypt_tmp_disk_tables')
		AND (VARIABLE_VALUE <> '' OR VARIABLE_NAME IN ('old_mode', 'character_set_collations'))
		OR VARIABLE_NAME = 'plugin_dir' AND VARIABLE_VALUE NOT LIKE '/usr/lib/%';
	SELECT 'default_time_zone', @@GLOBAL.time_zone;
	SELECT DISTINCT 'plugin_load_add', PLUGIN_LIBRARY FROM information_schema.PLUGINS
	WHERE PLUGIN_STATUS = 'ACTIVE' AND PLUGIN_LIBRARY IS NOT NULL AND PLUGIN_TYPE NOT IN ('ENCRYPTION', 'AUDIT', 'PASSWORD VALIDATION');`

// readOptions returns the options with which a scratch server can replace this server.
func (c Client) readOptions(ctx context.Context) ([]string, error) {
	rows, err := c.Query(ctx, optionsQuery)
	if err != nil {
		return nil, fmt.Errorf("read the settings of the server: %w", err)
	}
	options := make([]string, len(rows))
	for i, row := range rows {
		options[i] = row[0] + "=" + mariadb.QuoteOption(row[1])
	}
	return options, nil
}

// OptionFile is the file in a copy to which mariadb-backup writes the options without which InnoDB
// cannot read the data.
const OptionFile = "backup-my.cnf"

// resolveKeyFiles makes the paths of key files in the copy in dir absolute. For the server they are
// relative to datadir, but the copy does not have them.
func resolveKeyFiles(dir, datadir string) error {
	path := filepath.Join(dir, OptionFile)
	text, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("read the options of the copy: %w", err)
	}
	relative := regexp.MustCompile(`(?m)^(file_key_management_filename=|file_key_management_filekey=FILE:)([^/\n])`)
	return os.WriteFile(path, relative.ReplaceAll(text, []byte("${1}"+strings.ReplaceAll(datadir, "$", "$$")+"/${2}")), 0o600)
}
