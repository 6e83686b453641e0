package server

import (
	"context"
	"fmt"
	"slices"

	"holdfast/backup/catalog"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/keyfile"
)

// Omissions are what a backup of the server cannot bring back.
type Omissions struct {
	// UnreplicatedTables have rows that Galera does not send to other nodes, as database.table.
	UnreplicatedTables []string
	// KeyFiles are needed to read encrypted data. For a plugin without a file, the element is a description.
	KeyFiles []string
	// KeyService is set for such a plugin.
	KeyService catalog.KeyService
}

// unreplicatedQuery returns the user tables whose rows stay on one node. The engines that it leaves out
// have no rows in the server.
const unreplicatedQuery = `SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) FROM information_schema.TABLES WHERE ` + UserTables + `
	AND ENGINE NOT IN ('InnoDB', 'BLACKHOLE', 'MRG_MyISAM', 'FEDERATED', 'SPIDER', 'SPHINX')
	AND NOT (ENGINE = 'MyISAM' AND FIND_IN_SET('REPLICATE_MYISAM', @@GLOBAL.wsrep_mode))
	AND NOT (ENGINE = 'Aria' AND FIND_IN_SET('REPLICATE_ARIA', @@GLOBAL.wsrep_mode)) ORDER BY 1;`

// keysQuery returns the settings of key files and services, and the other plugins that have keys.
const keysQuery = `SHOW GLOBAL VARIABLES WHERE Variable_name IN ('datadir', 'file_key_management_filename', 'file_key_management_filekey',
		'hashicorp_key_management_vault_url', 'wsrep_cluster_address');
	SELECT 'plugin', PLUGIN_NAME FROM information_schema.PLUGINS
	WHERE PLUGIN_TYPE = 'ENCRYPTION' AND PLUGIN_STATUS = 'ACTIVE' AND PLUGIN_NAME <> 'file_key_management';`

// ReadOmissions returns what a backup of the server cannot bring back.
func (c Client) ReadOmissions(ctx context.Context) (Omissions, error) {
	tables, err := c.QueryLong(ctx, unreplicatedQuery)
	if err != nil {
		return Omissions{}, fmt.Errorf("look for tables that are not replicated: %w", err)
	}
	rows, err := c.Query(ctx, keysQuery)
	if err != nil {
		return Omissions{}, fmt.Errorf("look for the keys of encrypted tables: %w", err)
	}
	values := map[string]string{}
	for _, row := range rows {
		values[row[0]] = row[1]
	}
	o := Omissions{UnreplicatedTables: slices.Concat(tables...), KeyFiles: keyfile.Paths(values)}
	if plugin := values["plugin"]; plugin != "" {
		o.KeyFiles = append(o.KeyFiles, "the keys of the plugin "+plugin)
		o.KeyService = locateKeyService(ctx, values["hashicorp_key_management_vault_url"], values["wsrep_cluster_address"])
	}
	return o, nil
}

// ListUnreadable returns the tables that cannot be opened, and the InnoDB tables whose first row cannot be read, as with
// a wrong key.
func (c Client) ListUnreadable(ctx context.Context) ([]string, error) {
	tables, err := c.ListNames(ctx, UserTables+" AND IFNULL(ENGINE, 'InnoDB') = 'InnoDB'")
	if err != nil {
		return nil, err
	}
	var unreadable []string
	err = c.WithSession(ctx, func(conn *mariadb.Conn) error {
		for _, table := range tables {
			if err := conn.Exec(ctx, "SET @row = (SELECT 1 FROM "+table+" LIMIT 1)"); conn.IsRefusal(ctx, err) {
				unreadable = append(unreadable, table)
			} else if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read a row of each table: %w", err)
	}
	return unreadable, nil
}
