package commitmark

import (
	"hash/crc32"
	"strconv"
)

// The lists have a row for each stored function, and for each routine or table with a trigger that may take a named lock.
// Any account can read them, so a row has only a checksum of the name; 0 if the name can be spelled in several ways.
const (
	// ListRoutines reads the list for all databases.
	ListRoutines = "SET STATEMENT wsrep_sync_wait=0 FOR CALL " + Database + ".list_routines()"
	// ListVisibleRoutines replaces it where the procedure is missing. A routine whose text is hidden may take a lock.
	ListVisibleRoutines = "SET STATEMENT wsrep_sync_wait=0, sql_select_limit=1000000 FOR WITH RECURSIVE code AS (" +
		"SELECT routine_name name, routine_type type, IFNULL(routine_definition, 'GET_LOCK') body FROM information_schema.routines" +
		" WHERE routine_schema NOT IN " + ownDatabases + listTail

	ownDatabases = "('" + Database + "', 'mysql', 'sys')"

	listRoutinesBody = `() READS SQL DATA
WITH RECURSIVE code AS (
  SELECT name, CONCAT(type) type, CONVERT(body_utf8 USING utf8mb3) body FROM mysql.proc WHERE db NOT IN ` + ownDatabases + listTail

	listTail = `
  UNION ALL SELECT event_object_table, 'TRIGGER', action_statement FROM information_schema.triggers
), locking AS (
  SELECT name FROM code WHERE LOCATE('GET_LOCK', body)
  UNION SELECT code.name FROM code JOIN locking
    ON body REGEXP CONCAT('(?<![[:word:]])', REGEXP_REPLACE(locking.name, '[^[:word:]]', '.'), '(?![[:word:]])')
)
SELECT DISTINCT IF(name REGEXP '[^!-~]' OR type LIKE 'PACKAGE%', 0, CRC32(UPPER(name))), name IN (SELECT name FROM locking)
FROM code WHERE type = 'FUNCTION' OR name IN (SELECT name FROM locking) LIMIT 1000000`
)

// Routines is a list of the routines: whether each takes a named lock, by its checksum.
type Routines struct {
	takesLock map[uint32]bool
	hasLock   bool
}

// ParseRoutines parses the rows of a list.
func ParseRoutines(rows [][]string) *Routines {
	r := &Routines{takesLock: map[uint32]bool{}}
	for _, row := range rows {
		if len(row) == 2 {
			sum, _ := strconv.ParseUint(row[0], 10, 32) // 0 stands for any name
			r.takesLock[uint32(sum)] = r.takesLock[uint32(sum)] || row[1] == "1"
			r.hasLock = r.hasLock || row[1] == "1"
		}
	}
	return r
}

// Find reports whether a name in upper case may be that of a routine, and of one that takes a named lock. An empty name
// stands for any. A nil list has no routine.
func (r *Routines) Find(name string) (exists, takesLock bool) {
	switch {
	case r == nil || len(r.takesLock) == 0:
		return false, false
	case name == "":
		return true, r.hasLock
	}
	takesLock, exists = r.takesLock[crc32.ChecksumIEEE([]byte(name))]
	anyTakesLock, anyExists := r.takesLock[0]
	return exists || anyExists, takesLock || anyTakesLock
}
