package restore

import (
	"context"
	"fmt"

	"holdfast/internal/backup/binlog"
	"holdfast/internal/backup/server"
)

// warnOfIdleEvents names the events that no node of a restored cluster runs. Galera enables an event only on the node
// that has created it, and all nodes get the data of the node that made the backup.
func (h Restorer) warnOfIdleEvents(ctx context.Context, restored server.Client) error {
	rows, err := restored.Query(ctx, "SELECT db, name FROM mysql.event WHERE status = 'SLAVESIDE_DISABLED' ORDER BY db, name;")
	if err != nil {
		return fmt.Errorf("list the restored events: %w", err)
	}
	for _, row := range rows {
		name := binlog.Printable(server.TableName{Database: row[0], Table: row[1]}.Quoted())
		h.Printf("WARNING: the event %s will run on no node, because the backup does not show whether another node had enabled it; "+
			"to run it, execute on one node: ALTER EVENT %s ENABLE", name, name)
	}
	return nil
}
