package mariadb

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// lockerQuery lists the TCP sessions that may have a global read lock, with their users; the server does not show who has it.
// Their accounts have the privilege for it, but are no administrators, and do not wait for the lock as an application does.
const lockerQuery = `SELECT CAST(id AS CHAR), user FROM information_schema.processlist
 WHERE host LIKE '%:%' AND command <> 'Binlog Dump'
 AND user IN (SELECT user FROM mysql.user GROUP BY user HAVING SUM(Reload_priv = 'Y') > 0 AND SUM(Super_priv = 'Y') = 0)
 AND user NOT IN (SELECT user FROM information_schema.processlist WHERE state LIKE '%backup lock%' AND info NOT LIKE '%FLUSH%')`

// EndLockers ends the sessions of programs such as Debezium that may have a global read lock, and returns their users. If
// there are any, it first calls isAllowed. It returns when they have released their locks, or at the deadline of ctx.
func (c *Local) EndLockers(ctx context.Context, isAllowed func() bool) (users []string, err error) {
	err = c.Administer(ctx, func(s Session) error {
		lockers, err := s.Values(lockerQuery)
		if err != nil || len(lockers) == 0 || !isAllowed() {
			return err
		}
		users = slices.Compact(slices.Sorted(maps.Values(lockers)))
		ids := slices.Collect(maps.Keys(lockers))
		for _, id := range ids {
			_ = s.Exec("KILL CONNECTION " + id) // it may have ended; the next query shows that
		}
		for len(lockers) > 0 && err == nil {
			lockers, err = s.Values("SELECT CAST(id AS CHAR), user FROM information_schema.processlist " +
				"WHERE id IN (" + strings.Join(ids, ",") + ")")
			time.Sleep(20 * time.Millisecond) // also at the end, for the commits that have waited
		}
		return err
	})
	if err != nil {
		return users, fmt.Errorf("end the sessions that may have the global read lock: %w", err)
	}
	return users, nil
}
