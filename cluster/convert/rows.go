package convert

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// toInnoDB also resets the options of other engines, which InnoDB refuses or misreads.
const toInnoDB = " ENGINE=InnoDB ROW_FORMAT=DEFAULT KEY_BLOCK_SIZE=0 PACK_KEYS=DEFAULT CHECKSUM=0 DELAY_KEY_WRITE=0 PAGE_CHECKSUM=DEFAULT TRANSACTIONAL=DEFAULT"

// hashKey matches a key of a MEMORY table. For InnoDB, USING HASH would make a unique key useless for searches.
var hashKey = regexp.MustCompile(`(?m)^(  (?:PRIMARY |UNIQUE )?KEY .*\)) USING HASH`)

// define returns the statement that creates the new table. The server itself converts an empty local table, so it also
// finds what InnoDB cannot store.
func (s Server) define(ctx context.Context, t Table) (string, error) {
	engine, err := s.engine(ctx, t)
	if err != nil {
		return "", err
	}
	trial := beside(t, rowsTable).Quoted()
	rows, err := s.query(ctx, fmt.Sprintf("%sCREATE OR REPLACE TABLE %s LIKE %s; ALTER TABLE %[2]s %[4]s; SHOW CREATE TABLE %[2]s;", locally, trial, t.Quoted(), toInnoDB))
	if dropError := s.execute(context.WithoutCancel(ctx), locally+"DROP TABLE IF EXISTS "+trial+";"); err != nil {
		return "", fmt.Errorf(`InnoDB refuses the definition of %s (%w); change the definition, see "Converting by hand" in handbook.md`, t, err)
	} else if dropError != nil {
		return "", dropError
	}
	_, definition, _ := strings.Cut(rows[0][1], sqltext.QuoteName(rowsTable))
	if engine == "MEMORY" {
		definition = hashKey.ReplaceAllString(definition, "$1")
	}
	return "CREATE TABLE " + beside(t, newTable).Quoted() + definition, nil
}

// create creates the new table on all nodes. A node that lacked its database would be outvoted.
func (s Server) create(ctx context.Context, t Table) error {
	statement, err := s.define(ctx, t)
	if err != nil {
		return err
	}
	rows, err := s.query(ctx, "SHOW CREATE DATABASE IF NOT EXISTS "+sqltext.QuoteName(t.Database)+";")
	if err != nil {
		return err
	}
	defaults, err := s.keepDefaults(ctx, t)
	if err != nil {
		return err
	}
	if defaults != "" {
		statement += ";\nALTER TABLE " + beside(t, newTable).Quoted() + strings.TrimPrefix(defaults, ",")
	}
	return s.execute(ctx, rows[0][1]+";\nUSE "+sqltext.QuoteName(t.Database)+";\n"+statement+";")
}

// keepDefaults returns the end of an ALTER TABLE that sets the defaults which the FLOAT columns of a table have now. The
// server rounds them to six digits when it prints, copies or alters the table.
func (s Server) keepDefaults(ctx context.Context, t Table) (clauses string, err error) {
	columns, err := s.query(ctx, "SELECT COLUMN_NAME, IFNULL(COLUMN_DEFAULT, '') FROM information_schema.COLUMNS WHERE "+
		is(t, "TABLE_SCHEMA", "TABLE_NAME")+" AND DATA_TYPE = 'float';")
	for _, c := range columns {
		if !mariadb.MayBeRounded(c[1]) {
			continue
		}
		rows, err := s.query(ctx, mariadb.FloatDefaultScript(t, c[0]))
		if err != nil {
			return "", fmt.Errorf("read the default of the column %s of %s: %w", sqltext.FormatName(c[0]), t, err)
		}
		clauses += ", ALTER " + sqltext.QuoteName(c[0]) + " SET DEFAULT " + rows[len(rows)-1][0]
	}
	return clauses, err
}

// The rows never leave the server, so each value stays as it is. A table need not have a key by which it can be split.
// So number copies the rows into a local table whose key is the sum of the sizes of the rows so far.
const (
	offsetColumn = prefix + "offset"
	rowOverhead  = 200 // bytes; it limits the rows of a transaction
	// transactionSize keeps each write-set small, because the writes of clients wait behind it.
	transactionSize = 512 << 10
	// fillSize is what one job copies. The other nodes catch up before the next job, so they stay ready for a failover.
	fillSize = 8 * transactionSize
)

// number prepares fill, and returns the last offset.
func (s Server) number(ctx context.Context, t Table) (int64, error) {
	columns, err := s.readColumns(ctx, t)
	if err != nil {
		return 0, err
	}
	size := joinColumns(columns, " + ", func(c column) string { return "IFNULL(OCTET_LENGTH(" + c.name + "), 0)" })
	rows, err := s.query(ctx, fmt.Sprintf("%sSET @offset = 0; CREATE OR REPLACE TABLE %s (%s BIGINT PRIMARY KEY) ENGINE=MyISAM SELECT @offset := @offset + %d + %s AS %[3]s, %[6]s FROM %s; SELECT @offset;",
		locally, beside(t, rowsTable).Quoted(), offsetColumn, rowOverhead, size, joinColumns(columns, ", ", columnName), t.Quoted()))
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(rows[0][0], 10, 64)
}

// fill copies the rows after an offset into the new table.
func (s Server) fill(ctx context.Context, t Table, offset int64) error {
	columns, err := s.readColumns(ctx, t)
	if err != nil {
		return err
	}
	var statements strings.Builder
	for from := offset; from < offset+fillSize; from += transactionSize {
		fmt.Fprintf(&statements, "INSERT INTO %s (%s) SELECT %[2]s FROM %s WHERE %s BETWEEN %d AND %d;\n",
			beside(t, newTable).Quoted(), joinColumns(columns, ", ", columnName), beside(t, rowsTable).Quoted(), offsetColumn, from+1, from+transactionSize)
	}
	return s.execute(ctx, statements.String())
}

// alter gives the copy of this node the engine InnoDB. Clients can read it meanwhile.
func (s Server) alter(ctx context.Context, t Table) error {
	if engine, err := s.engine(ctx, t); err != nil || engine == "" || engine == "InnoDB" {
		return err
	}
	defaults, err := s.keepDefaults(ctx, t) // after an interruption, the new table is created from this one
	if err != nil {
		return err
	}
	return s.execute(ctx, locally+"ALTER TABLE "+t.Quoted()+toInnoDB+defaults+";")
}
