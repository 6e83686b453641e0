package alter

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"syscall"

	"holdfast/internal/base/program"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/schemachange"
	"holdfast/internal/system/mariadb"
)

// inspect reads how far this node is with a job. It trusts no memory of an index, because a state transfer can bring or remove it.
func (w *worker) inspect(ctx context.Context, conn *mariadb.Conn, j schemachange.Job, own Member) error {
	if w.build == nil && w.shortestSince.IsZero() && own.IsSynced { // otherwise the server can be far behind
		if err := w.inspectTable(ctx, conn, j); err != nil {
			return err
		}
	}
	if w.part.Obstacle = w.Obstacle(); j.State != schemachange.Working || w.part.Failure.Number != 0 {
		return nil
	}
	var needed schemachange.Room
	if !w.hasRoom && !w.part.IsBuilt {
		needed = j.Details.Room
	}
	d, err := readDisks(ctx, conn)
	if err != nil {
		return err
	}
	if lack := d.lacks(needed); lack != "" {
		w.part.Failure = newFailure(j, w.Name, &mariadb.Error{Number: diskFull, Message: lack + "; make room there"})
	} else if j.Kind == schemachange.CopyTable && !w.hasRoom {
		w.part.Failure = newFailure(j, w.Name, findCopyTool())
	}
	w.hasRoom = true
	return nil
}

func (w *worker) inspectTable(ctx context.Context, conn *mariadb.Conn, j schemachange.Job) error {
	if err := conn.CatchUp(ctx); err != nil {
		return err
	}
	t, err := schemachange.ReadDefinition(queryWith(ctx, conn), j.Table)
	if err != nil {
		return err
	}
	names, p := j.WorkIndexes(), w.part
	p.Job, p.State, p.IsBuilt, p.Leftovers = j.ID, j.State, w.hasRebuilt || w.hasCopied, nil
	if j.Kind == schemachange.AddIndexes {
		p.IsBuilt = !slices.ContainsFunc(names, func(name string) bool { return !t.HasIndex(name) })
	}
	// While the job has waited for its turn, another one can have added the index. The server then answers the statement at once.
	if j.State == schemachange.Working && slices.ContainsFunc(j.Indexes, func(i schemachange.Index) bool { return t.HasIndex(i.Name) }) {
		p.Failure = schemachange.Failure{Number: notSupported, Text: "another statement has added an index of the same name"}
	}
	if j.State == schemachange.Cleaning && slices.ContainsFunc(names, t.HasIndex) {
		p.Leftovers = []sqltext.TableName{j.Table}
	} else if j.State == schemachange.Cleaning && len(names) > 0 {
		p.Leftovers, err = findIndexes(ctx, conn, names)
	}
	if err == nil {
		w.part = p
	}
	return err
}

// findIndexes returns the tables with some indexes. A client may have renamed or copied the table of a job.
func findIndexes(ctx context.Context, conn *mariadb.Conn, names []string) (tables []sqltext.TableName, err error) {
	// InnoDB has the names of the files, with the partition after a #. The lists of the server would open every table.
	const part = "CONVERT(CONVERT(BINARY SUBSTRING_INDEX(SUBSTRING_INDEX(t.NAME, '#', 1), '/', ?) USING filename) USING utf8mb4)"
	rows, err := conn.Query(ctx, "SELECT DISTINCT "+strings.Replace(part, "?", "1", 1)+", "+strings.Replace(part, "?", "-1", 1)+
		" FROM information_schema.INNODB_SYS_INDEXES i JOIN information_schema.INNODB_SYS_TABLES t USING (TABLE_ID)"+
		" WHERE i.NAME IN ('"+strings.Join(names, "', '")+"') AND t.NAME NOT LIKE '%/#sql%'")
	for _, row := range rows {
		tables = append(tables, sqltext.TableName{Database: row[0], Table: row[1]})
	}
	return tables, err
}

func findCopyTool() error {
	if _, err := program.Find(copyTool); err != nil {
		return errors.New(copyTool + " is missing; install the package percona-toolkit on every node")
	}
	return nil
}

// disk is the file system of a directory. The zero value stands for one that this service cannot see.
type disk struct {
	directory  string
	device     uint64
	size, free int64
}

func measure(directory string) disk {
	var file syscall.Stat_t
	var system syscall.Statfs_t
	if syscall.Stat(directory, &file) != nil || syscall.Statfs(directory, &system) != nil {
		return disk{}
	}
	free := int64(system.Bavail) * system.Frsize                                                   //nolint:gosec // no disk is that large
	return disk{directory, file.Dev, int64(system.Blocks-system.Bfree)*system.Frsize + free, free} //nolint:gosec // the same
}

// disks are where the server writes during a build.
type disks struct{ data, temporary disk }

// readDisks chooses the directory for sorting, unless the operator has. On Debian 13, /tmp is in memory.
func readDisks(ctx context.Context, conn *mariadb.Conn) (disks, error) {
	rows, err := conn.Query(ctx, "SELECT @@datadir, @@GLOBAL.innodb_tmpdir, SUBSTRING_INDEX(@@tmpdir, ':', 1)")
	if err != nil {
		return disks{}, err
	}
	d := disks{measure(rows[0][0]), measure(cmp.Or(rows[0][1], rows[0][2]))}
	if other := measure("/var/tmp"); rows[0][1] == "" && other.device != d.temporary.device && other.free > d.temporary.free {
		d.temporary = other
	}
	return d, nil
}

// lacks returns which disk has too little room, or "".
func (d disks) lacks(needed schemachange.Room) string {
	if d.data.device == d.temporary.device {
		needed = schemachange.Room{Data: needed.Data + needed.Temporary}
	}
	for one, bytes := range map[*disk]int64{&d.data: needed.Data, &d.temporary: needed.Temporary} {
		if lack := schemachange.Lacks(one.directory, one.size, one.free, bytes); one.size > 0 && lack != "" {
			return lack
		}
	}
	return ""
}
