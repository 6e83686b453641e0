package mariadb

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/rules/wsrep"
)

// runningViewQuery returns the rows of [wsrep.ViewQuery] in two columns. A non-primary view does not change the tables,
// and the server lets clients read them although it refuses other queries.
const runningViewQuery = immediately + `SELECT m.node_uuid, CONCAT_WS(CHAR(9), c.cluster_uuid, c.view_seqno, m.node_uuid, m.node_name, m.node_incoming_address) ` +
	`FROM mysql.wsrep_cluster c JOIN mysql.wsrep_cluster_members m USING (cluster_uuid)`

// LastView reads the running server's last primary view before the deadline of ctx.
func (c *Local) LastView(ctx context.Context) (wsrep.View, error) {
	rows, err := c.readValues(ctx, runningViewQuery)
	if err != nil {
		return wsrep.View{}, fmt.Errorf("read the last primary view: %w", err)
	}
	return wsrep.ParseView(strings.Join(slices.Sorted(maps.Values(rows)), "\n"))
}
