package commitmark

import (
	"fmt"
	"hash/crc32"
	"maps"
	"strconv"
	"strings"
)

// Effect is a set of things that stored code may leave in a session.
type Effect uint64

// The effects. The server reports only the last.
const (
	TakesLock Effect = 1 << iota
	SetsVariable
	ChangesState
)

// Stored code is the routines, and the triggers by the name of their table. Any account can read the lists, so they have only
// checksums of names. The queries use no WITH: in a procedure, that can crash MariaDB 10.11.
const (
	ownDatabases = "('" + Database + "', 'mysql', 'sys')"
	triggers     = " UNION ALL SELECT event_object_table, 'TRIGGER', action_statement FROM information_schema.triggers)"
	allCode      = "(SELECT name, CONCAT(type) type, CONVERT(body_utf8 USING utf8mb3) body FROM mysql.proc WHERE db NOT IN " +
		ownDatabases + triggers
	// A routine whose text is hidden may take a lock.
	visibleCode = "(SELECT routine_name name, routine_type type, IFNULL(routine_definition, 'GET_LOCK') body" +
		" FROM information_schema.routines WHERE routine_schema NOT IN " + ownDatabases + triggers

	// An assignment with :=, INTO, GET DIAGNOSTICS or an output parameter.
	silentAssignment = "(?<!@)@[^@[:space:]]+[[:space:]]*:=|INTO[[:space:]]*([[:word:]]+[[:space:]]*,[[:space:]]*)*@|" +
		"(DIAGNOSTICS|CALL[[:space:]])[^;]*[[:space:](,]@[^@]"
	reportedChange = "(SET|,)[[:space:]]*@[^[:space:]]+[[:space:]]*=|TEMPORARY"
	// A client can spell such a name in several ways, or calls it by another one.
	isVague = "(c.name REGEXP '[^!-~]' OR c.type LIKE 'PACKAGE%')"
	noLimit = " LIMIT 1000000"
)

// effectsQuery has a row for each name with an effect, and one for all others. The last column changes with any text.
func effectsQuery(code string) string {
	return "SELECT IF(effect, name, 0) k, IF(effect, vague, 0) v, effect, SUM(text) FROM (SELECT CRC32(UPPER(c.name)) name, " + isVague +
		" vague, (LOCATE('GET_LOCK', body) > 0) + 2 * (body REGEXP '" + silentAssignment + "') + 4 * (body REGEXP '" + reportedChange +
		"') effect, CRC32(CONCAT_WS(' ', c.name, body)) text FROM " + code + " c) e GROUP BY k, v, effect" + noLimit
}

// callersQuery has a row for each name whose text has one of the callees.
func callersQuery(code, callees string) string {
	return "SELECT CRC32(UPPER(c.name)), " + isVague + ", CRC32(UPPER(d.name)), 0 FROM " + code + " c JOIN " + code + " d" +
		" WHERE FIND_IN_SET(CRC32(UPPER(d.name)), " + callees + ") AND IF(LOCATE(d.name, c.body)," +
		" c.body REGEXP CONCAT('(?<![[:word:]])', REGEXP_REPLACE(d.name, '[^[:word:]]', '.'), '(?![[:word:]])'), FALSE)" + noLimit
}

func listRoutinesBody() string {
	return "(callees LONGTEXT CHARACTER SET ascii) READS SQL DATA\nIF LENGTH(callees) > 0 THEN\n  " + callersQuery(allCode, "callees") +
		";\nELSE\n  " + effectsQuery(allCode) + ";\nEND IF"
}

// RoutinesQuery returns a statement for [Routines.Update]. Without the procedure, it reads what the account can see.
func RoutinesQuery(callees string, hasProcedure bool) string {
	const prefix = "SET STATEMENT wsrep_sync_wait=0, max_statement_time=0, sql_big_selects=1 FOR "
	switch {
	case hasProcedure:
		return fmt.Sprintf("%sCALL %s.list_routines('%s')", prefix, Database, callees)
	case callees == "":
		return prefix + effectsQuery(visibleCode)
	}
	return prefix + callersQuery(visibleCode, "'"+callees+"'")
}

// Routines has the effects of stored code, also through other stored code. Its zero value is empty.
type Routines struct {
	version    uint64
	effects    map[uint64]Effect // by checksum
	vague, all Effect
}

// Update returns the present list. query returns the rows of [RoutinesQuery]. Following the calls can take a second in a large
// schema, and a failover waits for the list. So that is done only if some text has changed.
func (r *Routines) Update(query func(callees string) ([][]string, error)) (*Routines, error) {
	rows, err := query("")
	next, isVague := &Routines{effects: map[uint64]Effect{}}, map[uint64]bool{}
	for _, row := range parseNumbers(rows) {
		next.version += row[3]
		if row[2] != 0 {
			next.effects[row[0]] |= Effect(row[2])
			isVague[row[0]] = isVague[row[0]] || row[1] != 0
		}
	}
	if err != nil || next.version == r.version {
		return r, err
	}
	for grown := maps.Clone(next.effects); len(grown) > 0; {
		var callees []string
		for name := range grown {
			callees = append(callees, fmt.Sprint(name))
		}
		if rows, err = query(strings.Join(callees, ",")); err != nil {
			return r, err
		}
		clear(grown)
		for _, row := range parseNumbers(rows) {
			isVague[row[0]] = isVague[row[0]] || row[1] != 0
			if effects := next.effects[row[0]] | next.effects[row[2]]; effects != next.effects[row[0]] {
				next.effects[row[0]], grown[row[0]] = effects, effects
			}
		}
	}
	for name, effects := range next.effects {
		if next.all |= effects; isVague[name] {
			next.vague |= effects
		}
	}
	return next, nil
}

func parseNumbers(rows [][]string) [][4]uint64 {
	numbers := make([][4]uint64, len(rows))
	for i, row := range rows {
		for j, text := range row[:min(len(row), 4)] {
			numbers[i][j], _ = strconv.ParseUint(text, 10, 64) // NULL is 0
		}
	}
	return numbers
}

// Find returns the effects that a name in upper case may have. An empty name stands for any.
func (r *Routines) Find(name string) Effect {
	if r.all == 0 || name == "" {
		return r.all
	}
	return r.effects[uint64(crc32.ChecksumIEEE([]byte(name)))] | r.vague
}
