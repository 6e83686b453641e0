package convert

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"holdfast/cluster/state"
	"holdfast/internal/base/sqltext"
)

// mostTables keeps a listing within one message of Corosync. The others follow in the next round.
const mostTables = 2000

// list returns the tables that need work. If only is not empty, it omits the other tables that no run has begun.
func (s Server) list(ctx context.Context, only []Table) (listing, error) {
	rows, err := s.query(ctx, `SELECT DISTINCT 'frozen', EVENT_OBJECT_SCHEMA, EVENT_OBJECT_TABLE, '' FROM information_schema.TRIGGERS WHERE `+state.IsConvertTrigger+`;
		SELECT 'table', TABLE_SCHEMA, TABLE_NAME, ENGINE FROM information_schema.TABLES WHERE `+state.IsUserTable+` ORDER BY 2, 3;`)
	var l listing
	isFrozen := map[Table]bool{}
	for _, row := range rows {
		switch t, engine := (Table{Database: row[1], Table: row[2]}), row[3]; {
		case row[0] == "frozen":
			isFrozen[t] = true
		case slices.Contains([]string{newTable, oldTable, rowsTable, noteTable}, t.Table):
			l.Leftovers = append(l.Leftovers, t)
		case isFrozen[t] && engine == "InnoDB":
			l.Altered, l.Others = append(l.Altered, t), append(l.Others, t)
		case isFrozen[t]:
			l.Frozen, l.Others = append(l.Frozen, t), append(l.Others, t)
		case engine == "InnoDB" || len(l.Others) >= mostTables:
		case slices.Contains(only, t) || len(only) == 0 && !state.HasRowsElsewhere(engine):
			l.Others = append(l.Others, t)
		}
	}
	for _, t := range l.Leftovers {
		if t.Table == noteTable {
			n, noteError := s.readNote(ctx, t)
			if err = errors.Join(err, noteError); n != nil {
				l.Noted = append(l.Noted, beside(t, n.Table))
			}
		}
	}
	return l, err
}

// column is a column that is not generated.
type column struct{ name, kind string }

func (s Server) readColumns(ctx context.Context, t Table) ([]column, error) {
	rows, err := s.query(ctx, "SELECT COLUMN_NAME, DATA_TYPE FROM information_schema.COLUMNS WHERE "+is(t, "TABLE_SCHEMA", "TABLE_NAME")+" AND IS_GENERATED = 'NEVER' ORDER BY ORDINAL_POSITION;")
	var columns []column
	for _, row := range rows {
		columns = append(columns, column{sqltext.QuoteName(row[0]), row[1]})
	}
	return columns, err
}

// joinColumns returns an expression for each column, with a separator.
func joinColumns(columns []column, separator string, expression func(column) string) string {
	var parts []string
	for _, c := range columns {
		parts = append(parts, expression(c))
	}
	return strings.Join(parts, separator)
}

func columnName(c column) string { return c.name }

// valueChecksum returns the expression for a checksum of a value. The text of a FLOAT has only six digits.
func valueChecksum(c column) string {
	if c.kind == "float" || c.kind == "double" {
		c.name = "CAST(" + c.name + " AS DOUBLE)"
	}
	return "IFNULL(MD5(" + c.name + "), '-')"
}

func checksum(values ...any) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", values)))
}

// inspect reads all rows of a table. It returns nil if this server lacks the table.
func (s Server) inspect(ctx context.Context, t Table) (*Copy, error) {
	rows, err := s.query(ctx, `SELECT IFNULL(ENGINE, ''), TABLE_TYPE, IFNULL(AUTO_INCREMENT, 0), IFNULL(DATA_LENGTH + INDEX_LENGTH, 0), @@datadir,
		(SELECT COUNT(*) FROM information_schema.TRIGGERS WHERE `+is(t, "EVENT_OBJECT_SCHEMA", "EVENT_OBJECT_TABLE")+` AND `+state.IsConvertTrigger+`),
		(SELECT COUNT(*) FROM information_schema.INNODB_SYS_FOREIGN WHERE `+fileName(t)+` IN (BINARY FOR_NAME, BINARY REF_NAME))
		FROM information_schema.TABLES WHERE `+is(t, "TABLE_SCHEMA", "TABLE_NAME")+";")
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	row := rows[0]
	c := Copy{Engine: row[0], Type: row[1], IsFrozen: row[5] == strconv.Itoa(len(events())), HasForeignKey: row[6] != "0"}
	var volume syscall.Statfs_t
	_, err = fmt.Sscan(row[2]+" "+row[3], &c.Counter, &c.Size)
	if err = errors.Join(err, syscall.Statfs(row[4], &volume)); err != nil || refuseKind(t, c) != nil { // its rows may be remote
		return &c, err
	}
	c.Free = int64(volume.Bavail) * volume.Bsize //nolint:gosec // no volume has 2^63 blocks
	columns, err := s.readColumns(ctx, t)
	if err != nil {
		return nil, err
	}
	// Nodes with different releases compare these checksums, in which NULL is a text.
	rows, err = s.query(ctx, `SELECT COUNT(*), IFNULL(SUM(CAST(CONV(LEFT(MD5(CONCAT(`+joinColumns(columns, ", ", valueChecksum)+`)), 16), 16, 10) AS UNSIGNED)), 'NULL') FROM `+t.Quoted()+`;
		SELECT COLUMN_NAME, COLUMN_TYPE, IS_NULLABLE, IFNULL(COLUMN_DEFAULT, 'NULL'), IFNULL(COLLATION_NAME, 'NULL') FROM information_schema.COLUMNS WHERE `+is(t, "TABLE_SCHEMA", "TABLE_NAME")+` ORDER BY ORDINAL_POSITION;
		SELECT INDEX_NAME, COLUMN_NAME FROM information_schema.STATISTICS WHERE `+is(t, "TABLE_SCHEMA", "TABLE_NAME")+` ORDER BY INDEX_NAME, SEQ_IN_INDEX;
		SELECT TRIGGER_NAME, MD5(ACTION_STATEMENT) FROM information_schema.TRIGGERS WHERE `+is(t, "EVENT_OBJECT_SCHEMA", "EVENT_OBJECT_TABLE")+` ORDER BY TRIGGER_NAME;`)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", t, err)
	}
	c.Checksum, c.Shape = checksum(joinColumns(columns, ",", columnName), rows[0]), checksum(rows[1:])
	c.Rows, err = strconv.ParseInt(rows[0][0], 10, 64)
	return &c, err
}

// fileName returns the expression for the name of a table in InnoDB's dictionary. REFERENTIAL_CONSTRAINTS would open all
// tables of the server.
func fileName(t Table) string {
	encode := func(name string) string { return "BINARY CONVERT(" + sqltext.QuoteText(name) + " USING filename)" }
	return "CONCAT(" + encode(t.Database) + ", '/', " + encode(t.Table) + ")"
}
