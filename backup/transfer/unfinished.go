package transfer

import (
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
)

// A transfer that ends early leaves these tables in a database:
//
//   - Before the RENAME TABLE: incomplete tables with temporary names, and a journal. The journal
//     names the sequences that the transfer has created; they need their real names, because the
//     default of a column can use them. The next transfer of this node deletes all of these.
//   - After it: unfinishedTable, which is the renamed journal. Clients may have changed the restored
//     tables, so the next transfer keeps them, and adds the missing routines, views and events.
const (
	temporaryPrefix = "holdfast_restoring_"
	unfinishedTable = temporaryPrefix + "has_not_finished"
)

// isTemporary reports whether a table belongs to a transfer of any node.
func isTemporary(table string) bool { return strings.HasPrefix(table, temporaryPrefix) }

// temporaryName returns the name of a table until it is complete; number 0 is the journal. Each node
// has other names, because two nodes may restore tables at the same time.
func temporaryName(database, node string, number int) sqltext.TableName {
	if node = strings.ToLower(node); len(node) > 36 { // a name has at most 64 characters
		node = fmt.Sprintf("%.28s%08x", node, crc32.ChecksumIEEE([]byte(node)))
	}
	return sqltext.TableName{Database: database, Table: fmt.Sprintf("%s%d_%s", temporaryPrefix, number, node)}
}

// isTemporaryOf reports whether a table is a temporary table of this node. Older versions used one
// name without a number.
func isTemporaryOf(node string, name sqltext.TableName) bool {
	var number int
	_, _ = fmt.Sscanf(strings.ReplaceAll(strings.TrimPrefix(name.Table, temporaryPrefix), "_", " "), "%d", &number) // the name is compared below
	return name == temporaryName(name.Database, node, number) || name.Table == temporaryPrefix+node
}

// readLive lists databases of the cluster without the leftovers: the tables and sequences that an
// interrupted transfer of this node has left before its RENAME TABLE. The journals are the last of
// the leftovers.
func (w Writer) readLive(ctx context.Context, databases []string) (live inventory, leftovers []sqltext.TableName, err error) {
	if live, err = readInventory(ctx, w.Server, databases); err != nil {
		return nil, nil, err
	}
	var journals []sqltext.TableName
	for name, d := range live {
		journal := temporaryName(name, w.Node, 0)
		var sequences [][]string
		if _, exists := live.find(tableKind, journal); exists {
			journals = append(journals, journal)
			if sequences, err = query(ctx, w.Server, "SELECT name FROM "+journal.Quoted()+";"); err != nil {
				return nil, nil, fmt.Errorf("read the journal of an interrupted restore: %w", err)
			}
		}
		d.entries = slices.DeleteFunc(d.entries, func(e entry) bool {
			isLeft := isTemporaryOf(w.Node, e.owner()) ||
				e.kind == sequenceKind && slices.ContainsFunc(sequences, func(row []string) bool { return row[0] == e.name.Table })
			if isLeft && e.kind.isTable() && e.name != journal {
				leftovers = append(leftovers, e.name)
			}
			return isLeft
		})
		live[name] = d
	}
	return live, append(leftovers, journals...), nil
}

// dropTables drops tables and sequences, each with a statement of its own: all nodes wait for DDL.
func (w Writer) dropTables(ctx context.Context, tables []sqltext.TableName) error {
	var statements strings.Builder
	for _, table := range tables {
		statements.WriteString("DROP TABLE IF EXISTS " + table.Quoted() + ";\n")
	}
	if err := execute(ctx, w.Server, statements.String()); err != nil {
		return fmt.Errorf("delete the temporary tables of the restore: %w", err)
	}
	return nil
}

// discard deletes what a transfer has written before its RENAME TABLE, also an empty database that
// it has created.
func (w Writer) discard(ctx context.Context, p *plan) error {
	live, leftovers, err := w.readLive(ctx, databasesOf(p.targets()))
	if err == nil {
		err = w.dropTables(ctx, leftovers)
	}
	if err == nil { // a client may have used the database meanwhile
		live, err = readInventory(ctx, w.Server, databasesOf(p.targets()))
	}
	for name, d := range live {
		if _, existed := p.live[name]; err == nil && !existed && len(d.entries) == 0 {
			err = execute(ctx, w.Server, "DROP DATABASE "+sqltext.QuoteName(name)+";")
		}
	}
	return err
}
