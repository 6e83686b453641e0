package check

import (
	"holdfast/cluster/config"
	"holdfast/internal/base/sqltext"
)

// encryptedQuery returns a row for one encrypted table, if there is any: its name, whether new binary logs are encrypted, and
// whether the keys are in a file.
const encryptedQuery = `SELECT NAME, @@encrypt_binlog,
 (SELECT COUNT(*) FROM information_schema.PLUGINS WHERE PLUGIN_NAME = 'file_key_management' AND PLUGIN_STATUS = 'ACTIVE')
 FROM information_schema.INNODB_TABLESPACES_ENCRYPTION WHERE MIN_KEY_VERSION > 0 AND NAME LIKE '%/%' ORDER BY NAME LIMIT 1`

// checkClearRows finds the rows of encrypted tables in binary logs that are not encrypted. Holdfast turns these logs on.
func (c *checker) checkClearRows() {
	const problem = "the binary logs have the rows of encrypted tables in clear, such as those of %s; "
	switch rows, err := c.o.Query(encryptedQuery, queryTime); {
	case err != nil:
		c.unknownf("the server did not list its encrypted tables: %v", err)
	case len(rows) == 0:
	case rows[0][1] != "1" && rows[0][2] == "0":
		c.warnf(problem+"keep the logs on an encrypted volume, "+
			"because Holdfast reads encrypted logs only with the plugin file_key_management", rows[0][0])
	case rows[0][1] != "1":
		c.wrongf(problem+"add encrypt_binlog=ON to %s on one node, and run there: holdfast-cluster migrate", rows[0][0], config.ServerFile)
	default:
		c.checkOldestLog()
	}
}

func (c *checker) checkOldestLog() {
	var events [][]string
	logs, err := c.o.Query("SHOW BINARY LOGS", queryTime)
	if len(logs) > 0 {
		events, err = c.o.Query("SHOW BINLOG EVENTS IN "+sqltext.QuoteText(logs[0][0])+" LIMIT 1, 1", queryTime)
	}
	const typeColumn = 2
	switch {
	case len(events) == 0:
		c.unknownf("the server did not show its oldest binary log: %v", err)
	case events[0][typeColumn] != "Start_encryption":
		c.wrongf("the binary logs from before encrypt_binlog have rows in clear, such as %s; on every node, run holdfast-backup logs, "+
			`and then: mariadb -e "PURGE BINARY LOGS BEFORE NOW()"`, logs[0][0])
	}
}
