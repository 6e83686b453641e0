package transfer

import (
	"context"
	"encoding/hex"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"

	"holdfast/backup/server"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// The limits of a transaction. Galera keeps a transaction in memory, and applies it as a whole.
const (
	batchBytes = 1 << 20
	batchRows  = 2000
)

// hasHistoryByTime reports whether the table has old versions of its rows that INSERT can write.
func (o *object) hasHistoryByTime() bool {
	return o.isVersioned && !slices.ContainsFunc(o.columns, func(c column) bool { return c.isPeriod && c.dataType != "timestamp" })
}

// copiedColumns returns the columns that INSERT writes, and those that the server computes and stores.
func (o *object) copiedColumns() (written, computed []column) {
	for _, c := range o.columns {
		switch {
		case c.isVirtual, c.isPeriod && !o.hasHistoryByTime():
		case c.isGenerated:
			computed = append(computed, c)
		default:
			written = append(written, c)
		}
	}
	if o.isVersioned && !slices.ContainsFunc(o.columns, func(c column) bool { return c.isPeriod }) {
		written = append(written, column{name: "row_start", dataType: "timestamp"}, column{name: "row_end", dataType: "timestamp"})
	}
	return written, computed
}

// selectRows returns the statement that reads the rows of the table, which has this name. The last field gives a
// table without such columns its rows.
func (o *object) selectRows(name sqltext.TableName) string {
	var fields strings.Builder
	for _, c := range slices.Concat(o.copiedColumns()) {
		value := sqltext.QuoteName(c.name)
		switch c.dataType {
		case "float", "double": // all digits
			value = "CAST(" + value + " AS DOUBLE)"
		case "enum", "set", "year": // a label can be empty or a number
			value = "CAST(" + value + " AS UNSIGNED)"
		}
		fields.WriteString(value + ", ")
	}
	history := ""
	if o.hasHistoryByTime() {
		history = " FOR SYSTEM_TIME ALL"
	}
	return "SELECT " + fields.String() + "1 FROM " + name.Quoted() + history
}

// notation returns what a value of the column needs before and after it in a statement, and whether
// its bytes are written in hexadecimal digits.
func (c column) notation() (before, after string, isHex bool) {
	switch c.dataType {
	case "enum", "set", "year", "tinyint", "smallint", "mediumint", "int", "bigint":
		return "", "", false
	case "decimal", "float", "double", "date", "time", "datetime", "timestamp", "inet4", "inet6", "uuid":
		return "'", "'", false
	}
	return "x'", "'", true
}

// digest sums up rows in any order. It does not depend on how a server stores them, as CHECKSUM
// TABLE does.
type digest struct {
	seed                    maphash.Seed
	rows, written, computed uint64
}

// add adds a row of selectRows. written is the number of written columns.
func (d *digest) add(fields [][]byte, written int) {
	sum := func(fields [][]byte) uint64 {
		var h maphash.Hash
		h.SetSeed(d.seed)
		for _, field := range fields {
			maphash.WriteComparable(&h, field == nil)
			maphash.WriteComparable(&h, len(field))
			_, _ = h.Write(field) // never fails
		}
		return h.Sum64()
	}
	d.rows++
	d.written += sum(fields[:written])
	d.computed += sum(fields[written:])
}

// inserter writes rows as INSERT statements, each of which is a small transaction.
type inserter struct {
	exec              func(statements ...string) error
	columns           []column
	start             string   // of the statement, before its rows
	after             []string // the statements that follow it
	maxBytes, maxRows int
	packet            int
	batch             []byte
	rows              int
}

// newInserter returns the inserter for a table, and the statements that prepare its session.
func newInserter(o *object, r rules) (w *inserter, prepare []string) {
	// A write-set also has the keys of its rows, and the computed columns.
	w = &inserter{maxBytes: min(batchBytes, r.packet/4, r.writeSetBytes/8), maxRows: max(1, min(batchRows, r.writeSetBytes/1024)), packet: r.packet}
	if r.writeSetRows > 0 {
		w.maxRows = min(w.maxRows, max(1, r.writeSetRows/2)) // it may count twice, with the table of the session
	}
	w.columns, _ = o.copiedColumns()
	var names []string
	for _, c := range w.columns {
		names = append(names, sqltext.QuoteName(c.name))
	}
	list, table := strings.Join(names, ", "), o.temporary.Quoted()
	if o.hasHistoryByTime() {
		prepare = []string{"SET system_versioning_insert_history = 1"}
	}
	w.start = "INSERT INTO " + table + " (" + list + ") VALUES "
	if len(names) == 0 || !slices.ContainsFunc(o.columns, func(c column) bool { return c.isGenerated }) {
		return w, prepare
	}
	// A generated column such as DATE(ts) depends on the time zone, so it is computed in that of the
	// server. But a time is unambiguous only in UTC. So the rows pass through a table of the session.
	stage := sqltext.TableName{Database: o.temporary.Database, Table: temporaryPrefix}.Quoted()
	w.start = "INSERT INTO " + stage + " (" + list + ") VALUES "
	w.after = []string{
		"SET time_zone = DEFAULT", fmt.Sprintf("INSERT INTO %s (%s) SELECT %[2]s FROM %s", table, list, stage), "SET time_zone = '+00:00'", "DELETE FROM " + stage,
	}
	return w, append(prepare, "CREATE TEMPORARY TABLE "+stage+" ENGINE=InnoDB SELECT "+list+" FROM "+table+" LIMIT 0")
}

// add adds a row of selectRows.
func (w *inserter) add(fields [][]byte) error {
	size := 0
	for _, field := range fields[:len(w.columns)] {
		size += 2*len(field) + len("NULL,")
	}
	if w.rows == w.maxRows || len(w.batch)+size > w.maxBytes {
		if err := w.flush(); err != nil {
			return err
		}
	}
	if w.rows++; w.rows > 1 {
		w.batch = append(w.batch, ',')
	}
	w.batch = append(w.batch, '(')
	for i, c := range w.columns {
		if i > 0 {
			w.batch = append(w.batch, ',')
		}
		before, after, isHex := c.notation()
		switch value := fields[i]; {
		case value == nil:
			w.batch = append(w.batch, "NULL"...)
		case !isHex:
			w.batch = append(append(append(w.batch, before...), value...), after...)
		case size > w.packet/2:
			if err := w.setVariable(i, value); err != nil {
				return err
			}
			w.batch = fmt.Appendf(w.batch, "@v%d", i)
		default:
			w.batch = append(hex.AppendEncode(append(w.batch, before...), value), after...)
		}
	}
	if w.batch = append(w.batch, ')'); size > w.maxBytes {
		return w.flush()
	}
	return nil
}

// setVariable sends the value of a column in parts, for a row that does not fit into one packet.
func (w *inserter) setVariable(i int, value []byte) error {
	if len(value) > w.packet {
		return fmt.Errorf("the column %s has a value of %d bytes, but max_allowed_packet is %d; raise it with SET GLOBAL on this node",
			sqltext.FormatName(w.columns[i].name), len(value), w.packet)
	}
	err := w.exec(fmt.Sprintf("SET @v%d = x''", i))
	for part := range slices.Chunk(value, min(w.packet/4, 4<<20)) {
		if err == nil {
			err = w.exec(fmt.Sprintf("SET @v%d = CONCAT(@v%[1]d, x'%x')", i, part))
		}
	}
	return err
}

// flush writes the statement for the rows that were added.
func (w *inserter) flush() error {
	if w.rows == 0 {
		return nil
	}
	err := w.exec(append([]string{w.start + string(w.batch)}, w.after...)...)
	w.batch, w.rows = w.batch[:0], 0
	return err
}

// copyRows copies the rows of a table into its temporary table, and reads them back. It returns the
// digests of both tables.
func (w Writer) copyRows(ctx context.Context, source server.Client, o *object, r rules, progress *progress) (want, got digest, err error) {
	inserts, prepare := newInserter(o, r)
	written, seed := len(inserts.columns), maphash.MakeSeed()
	want.seed, got.seed = seed, seed
	err = withSession(ctx, w.Server, func(target *mariadb.Conn) error {
		inserts.exec = func(statements ...string) error { return target.Exec(ctx, statements...) }
		err := inserts.exec(prepare...)
		if err == nil {
			err = withSession(ctx, source, func(backup *mariadb.Conn) error {
				return backup.Each(ctx, o.selectRows(o.name), func(_ []string, fields [][]byte) error {
					want.add(fields, written)
					progress.copied(fields[:len(fields)-1])
					return inserts.add(fields)
				})
			})
		}
		if err == nil {
			err = inserts.flush()
		}
		if err != nil {
			return err
		}
		return target.Each(ctx, o.selectRows(o.temporary), func(_ []string, fields [][]byte) error {
			got.add(fields, written)
			progress.verified()
			return nil
		})
	})
	return want, got, err
}
