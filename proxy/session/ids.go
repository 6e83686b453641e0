package session

import (
	"fmt"
	"regexp"
	"strconv"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/cluster"
	"holdfast/proxy/statement"
	"holdfast/proxy/wire"
)

// A replay without forced values is an ordinary run, so equal answers make it right. But another node generates other IDs,
// so the proxy forces the old ones. Another session may have got them meanwhile. Hence an ID is forced only where that must
// change the answer.

// insertIDs are the auto-increment values of a statement.
type insertIDs struct {
	isRead            bool
	last              uint64 // LAST_INSERT_ID() after it
	increment, offset uint64 // of the node; 0 for a single row
}

func mayChangeInsertID(r *request, a *answer) bool {
	return r.Has(statement.Inserts) && (a.InsertID != 0 || a.rows > 0 || a.err != nil) ||
		r.Has(statement.SetsInsertID) || r.Kind == statement.Once
}

// readInsertIDs asks the server, because the ID of an OK packet can also be a given one, and a result set has none.
// Unlike a SELECT, an assignment leaves FOUND_ROWS() as it is.
func (s *Session) readInsertIDs(r *request, a *answer) (insertIDs, error) {
	sql := "SET " + freshTracking + ",last_insert_id=LAST_INSERT_ID()"
	if r.Has(statement.Inserts) && r.wrapping == unwrapped && (a.Affected > 1 || a.rows > 1) {
		sql += ",auto_increment_increment=@@auto_increment_increment,auto_increment_offset=@@auto_increment_offset"
	}
	result, err := s.execOwn(sql)
	var ids insertIDs
	for _, change := range result.Changes {
		value, _ := strconv.ParseUint(change.Value, 10, 64)
		switch change.Name {
		case "last_insert_id":
			ids.last, ids.isRead = value, true
		case "auto_increment_increment":
			ids.increment = value
		case "auto_increment_offset":
			ids.offset = value
		}
	}
	if err == nil && !ids.isRead {
		err = wire.ErrMalformed
	}
	return ids, err
}

// counts finds the records and the duplicates in the message of an insert with several rows, in any language.
var counts = regexp.MustCompile(`^\D*(\d+)\D+(\d+)`)

// forcesID reports whether a replay gets the generated IDs of the first run. before is LAST_INSERT_ID() before that run.
// With countsFoundRows, the server reports a row that an upsert leaves as it is like an inserted one.
func forcesID(r *request, a *answer, ids insertIDs, before uint64, countsFoundRows bool) bool {
	isReturning := a.Header == mysql.EOF_HEADER
	switch {
	case !r.Has(statement.Inserts) || !ids.isRead || a.err != nil || !isReturning && a.InsertID != ids.last:
		return false
	case r.Has(statement.SetsInsertID) && a.Affected != 1:
		return false
	case !r.Has(statement.Ignores | statement.Updates | statement.Replaces): // a collision is an error
		return true
	case isReturning, r.Has(statement.Replaces), r.command == wire.ComBulkExecute: // REPLACE does not count an equal row that it replaces
		return false
	}
	hidesCollision := countsFoundRows && r.Has(statement.Updates)
	if len(a.Info) == 0 { // one row. Only an inserted one changes LAST_INSERT_ID().
		return a.Affected == 1 && (!hidesCollision || !r.Has(statement.SetsInsertID) && ids.last != before)
	}
	// Otherwise a row could collide in the place of one that was a duplicate in the first run.
	match := counts.FindSubmatch(a.Info)
	return !hidesCollision && match != nil && string(match[1]) == fmt.Sprint(a.Affected) && string(match[2]) == "0"
}

// confirmKeys forces no ID into a table that could have it twice.
func (s *Session) confirmKeys(entries []entry) error {
	isUnique := map[statement.Table]bool{}
	for i := range entries {
		e := &entries[i]
		if !e.forcesID {
			continue
		}
		table := e.Target
		switch {
		case table.Database != "":
		case e.prepared != nil:
			table.Database = e.prepared.settings.database
		default:
			table.Database = e.before.database
		}
		if _, isKnown := isUnique[table]; !isKnown {
			where := fmt.Sprintf(" WHERE table_schema=_utf8mb3 X'%x' AND table_name=_utf8mb3 X'%x'", table.Database, table.Name)
			result, err := s.server.Exec("SELECT 1 FROM information_schema.statistics" + where + " AND non_unique=0 GROUP BY index_name" +
				" HAVING COUNT(*)=1 AND MIN(column_name)=(SELECT MIN(column_name) FROM information_schema.columns" + where +
				" AND extra LIKE '%auto_increment%') LIMIT 1")
			if err != nil && (cluster.Code(err) == 0 || cluster.IsTransient(err)) {
				return err
			}
			isUnique[table] = len(result.Rows) > 0
		}
		e.forcesID = isUnique[table]
	}
	return nil
}
