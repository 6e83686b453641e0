package scratch

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"holdfast/backup/shortfall"
	"holdfast/internal/base/sqltext"
)

// columnCounts has the number of columns in the last logged rows of each table, unless a later statement may
// have changed the table. The replication thread accepts rows with more or fewer columns than their table.
type columnCounts map[sqltext.TableName]int

// record reads an event of this size, or its beginning.
func (c columnCounts) record(event []byte, size int64) {
	switch kind := event[typeField]; {
	case kind == tableMapEvent:
		const databaseField, twoBytesFollow = headerSize + 8, 252
		database, rest := cutName(event[min(databaseField, len(event)):])
		if table, rest := cutName(rest); len(rest) > 2 {
			count := int(rest[0])
			if count == twoBytesFollow {
				count = int(binary.LittleEndian.Uint16(rest[1:]))
			}
			c[sqltext.TableName{Database: database, Table: table}] = count
		}
	case kind == compressedQueryEvent, kind == queryEvent && int64(len(event)) < size:
		clear(c)
	case kind == queryEvent:
		text := bytes.ToLower(event)
		maps.DeleteFunc(c, func(name sqltext.TableName, _ int) bool {
			hasOtherSpellings := strings.ContainsFunc(name.Table, func(r rune) bool { return r > '~' || strings.ContainsRune("`\"]", r) })
			return hasOtherSpellings || bytes.Contains(text, []byte(strings.ToLower(name.Table)))
		})
	}
}

// cutName splits data after a name, which has its size before it and a zero after it.
func cutName(data []byte) (name string, rest []byte) {
	if len(data) == 0 || len(data) < int(data[0])+2 {
		return "", nil
	}
	end := 1 + int(data[0])
	return string(data[1:end]), data[end+1:]
}

// columnsQuery counts the columns of a table, with the hidden ones for system versioning and for long unique keys.
const columnsQuery = `SELECT COUNT(*)
	+ (SELECT 2 * COUNT(*) FROM information_schema.TABLES WHERE %[1]s AND TABLE_TYPE = 'SYSTEM VERSIONED') - 2 * SUM(GENERATION_EXPRESSION <=> 'ROW START')
	+ (SELECT COUNT(DISTINCT INDEX_NAME) FROM information_schema.STATISTICS WHERE %[1]s AND INDEX_TYPE = 'HASH' AND NON_UNIQUE = 0 AND INDEX_NAME <> 'PRIMARY')
	FROM information_schema.COLUMNS WHERE %[1]s AND (SELECT MAX(ENGINE) FROM information_schema.TABLES WHERE %[1]s) = 'InnoDB'`

// compareColumns returns a shortfall for each table that has other columns than its last logged rows.
func (p player) compareColumns(ctx context.Context) (found []shortfall.Shortfall, err error) {
	for name, logged := range p.columns {
		condition := "TABLE_SCHEMA = " + sqltext.QuoteText(name.Database) + " AND TABLE_NAME = " + sqltext.QuoteText(name.Table)
		rows, err := p.session.Query(ctx, fmt.Sprintf(columnsQuery, condition))
		if err != nil {
			return nil, fmt.Errorf("count the columns of %s: %w", name, err)
		}
		// The count is NULL if the table does not exist, or has another engine.
		if count, err := strconv.Atoi(rows[0][0]); err == nil && count != logged {
			found = append(found, shortfall.Shortfall{
				Problem: fmt.Sprintf("the table %s is not right: its number of columns is %d, but %d in the binary logs, "+
					"as after an ALTER TABLE with wsrep_OSU_method=RSU", name, count, logged),
				Remedy: "use a backup that was made after this statement", Tables: []string{name.Database + "." + name.Table},
			})
		}
	}
	slices.SortFunc(found, func(a, b shortfall.Shortfall) int { return strings.Compare(a.Problem, b.Problem) })
	return found, nil
}
