package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/disk"
	"holdfast/internal/base/program"
	"holdfast/internal/rules/gtid"
)

// Manifest has what the restored data must contain. It is stored as a file with the copy.
type Manifest struct {
	Tables []string         `json:"tables"` // that the server had before the copy and at its end
	Rows   map[string]int64 `json:"rows"`   // by table, at the end of the copy
	// Options are lines for the option file of the scratch server: settings and plugins of the
	// server. A backup from an older version has none.
	Options []string `json:"options,omitempty"`
	// Zone is the time zone SYSTEM of the server. A backup from an older version has none.
	Zone []Offset `json:"zone,omitempty"`
}

// ManifestFile is the name of the manifest in a copy.
const ManifestFile = "holdfast-backup.json"

// blockLimit is how long a backup may keep the server from committing. Usually this takes a second
// or two.
const blockLimit = 2 * time.Minute

// mostCopyThreads leaves a large machine enough of its disk to apply the writes of the other nodes.
const mostCopyThreads = 4

// CopyData copies the data of the running server into dir with mariadb-backup, and adds the
// manifest. base is the backup that the copy continues; the zero value means a full copy. CopyData
// sets the position of the copy in b: Cluster, Seqno, GTID and LSN.
//
// Only at the end the server blocks its own commits. The other nodes do not wait for it meanwhile,
// because it desyncs itself (MDEV-23080). So wsrep_desync is not needed here.
func (c Client) CopyData(ctx context.Context, dir string, l Layout, b *catalog.Backup, base catalog.Backup) error {
	if b.HasKeys = l.HasKeyFile; l.HasKeyFile && l.Keys().IsEmpty() {
		return fmt.Errorf("no backup is usable without the keys of the server, but they cannot be read; "+
			"put these files back: %s", b.KeyFiles)
	}
	before, err := c.ListNames(ctx, AllTables)
	if err != nil {
		return err
	}
	counted, err := c.ListTables(ctx, countedTables)
	if err != nil {
		return err
	}
	var m Manifest
	if m.Options, err = c.readOptions(ctx); err != nil {
		return err
	}
	if m.Zone, err = c.readZone(ctx); err != nil {
		return err
	}
	counter := c.newRowCounter(ctx, counted)
	defer counter.close()
	options, stopProxy, err := c.shieldFromLimits(ctx)
	if err != nil {
		return err
	}
	defer stopProxy()
	args := c.CommandOf("mariadb-backup", append(options, "--backup", "--galera-info", "--target-dir="+dir,
		"--parallel="+strconv.Itoa(min(runtime.GOMAXPROCS(0), mostCopyThreads)))...)
	if base.ID != "" {
		args = append(args, "--incremental-lsn="+base.LSN)
	}
	runContext, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limit := time.AfterFunc(blockLimit, func() {
		cancel(fmt.Errorf("the server could not commit for %s; WORK_DIRECTORY may be too slow", blockLimit))
	})
	limit.Stop()
	err = c.runCopy(runContext, dir, program.Program{Command: args, OnLine: func(line string) {
		switch {
		case strings.HasSuffix(line, "Acquired locks for BACKUP STAGE BLOCK_DDL"):
			limit.Reset(blockLimit)
			counter.readSchema()
		case strings.HasSuffix(line, "Acquired locks for BACKUP STAGE BLOCK_COMMIT"):
			counter.begin()
		case strings.HasSuffix(line, "Executing BACKUP STAGE END"):
			limit.Stop()
		}
	}})
	if err != nil {
		return fmt.Errorf("copy the data of this server: %w", err)
	}
	if err := errors.Join(resolveKeyFiles(dir, l.Datadir), WriteKeys(filepath.Join(dir, KeysFile), l.Keys())); err != nil {
		return err
	}
	if err := readPosition(dir, l, b); err != nil {
		return err
	}
	counts := counter.result()
	logged, err := gtid.Find(counts.gtids, l.Domain)
	if err != nil || counts.seqno != b.Seqno || l.Logs != "" && logged != b.GTID {
		return errors.New("the rows of the server could not be counted at the end of the copy, so the copy cannot be proven; run the command again")
	}
	m.Tables, m.Rows = intersection(before, counts.tables), counts.rows
	return disk.WriteJSON(filepath.Join(dir, ManifestFile), m, 0o600)
}

// runCopy runs mariadb-backup. At its start it lists the files of all tables, and fails if it meets one twice
// because the table is being renamed. It has copied nothing then, so it is started again.
func (c Client) runCopy(ctx context.Context, dir string, p program.Program) error {
	const attempts = 10
	for attempt := 1; ; attempt++ {
		_, err := c.Run(ctx, p)
		if err == nil || attempt == attempts || !strings.Contains(err.Error(), "Attempted to open a previously opened tablespace") {
			return err
		}
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
	}
}

// Conditions for tables in information_schema.
const (
	AllTables = "TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED', 'SEQUENCE') AND TABLE_SCHEMA NOT IN ('performance_schema', 'information_schema')"
	// UserTables have rows that the server does not change itself.
	UserTables = "TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED') AND TABLE_SCHEMA NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema')"
	// countedTables are UserTables whose rows belong to a snapshot.
	countedTables = UserTables + " AND ENGINE = 'InnoDB'"
)

// ListTables returns the tables of the server as `database`.`table`, the smallest first. condition
// is an SQL condition for the rows of information_schema.TABLES.
func (c Client) ListTables(ctx context.Context, condition string) ([]string, error) {
	return c.ListNames(ctx, condition+" ORDER BY DATA_LENGTH")
}

// fullName is an expression for `database`.`table`.
const fullName = "CONCAT('`', REPLACE(TABLE_SCHEMA, '`', '``'), '`.`', REPLACE(TABLE_NAME, '`', '``'), '`')"

// ListNames is ListTables in any order. The server opens no table for it, which takes long, and which
// connects a FEDERATED table to its server.
func (c Client) ListNames(ctx context.Context, condition string) ([]string, error) {
	rows, err := c.QueryLong(ctx, "SELECT "+fullName+" FROM information_schema.TABLES WHERE "+condition+";")
	if err != nil {
		return nil, fmt.Errorf("read the list of tables: %w", err)
	}
	return slices.Concat(rows...), nil
}

// intersection returns the values of a that are also in b.
func intersection(a, b []string) []string {
	known := map[string]bool{}
	for _, value := range b {
		known[value] = true
	}
	var both []string
	for _, value := range a {
		if known[value] {
			both = append(both, value)
		}
	}
	return both
}

// readPosition reads the position of the copy into b, from files that mariadb-backup has written.
func readPosition(dir string, l Layout, b *catalog.Backup) error {
	checkpoints, err := ReadInfo(dir, "checkpoints")
	if err != nil {
		return err
	}
	for line := range strings.Lines(checkpoints) {
		if name, value, ok := strings.Cut(line, "="); ok && strings.TrimSpace(name) == "to_lsn" {
			b.LSN = strings.TrimSpace(value)
		}
	}
	if b.LSN == "" {
		return errors.New("mariadb-backup wrote no LSN")
	}
	galera, err := ReadInfo(dir, "galera_info")
	if err != nil {
		return err
	}
	if b.Cluster, b.Seqno, err = parseGaleraInfo(galera); err != nil {
		return err
	}
	if l.Logs == "" {
		return nil
	}
	binlog, err := ReadInfo(dir, "binlog_info")
	if err != nil {
		return err
	}
	fields := strings.Split(strings.TrimSpace(binlog), "\t") // file, offset, GTIDs
	if b.GTID, err = gtid.Find(fields[len(fields)-1], l.Domain); err != nil {
		return fmt.Errorf("read the position (LSN, GTID) of the backup: %w", err)
	}
	return nil
}

// ReadInfo reads a file that mariadb-backup has written beside the data. name is the file's name
// without its prefix, which depends on the version of MariaDB.
func ReadInfo(dir, name string) (string, error) {
	text, err := os.ReadFile(filepath.Join(dir, "mariadb_backup_"+name))
	if errors.Is(err, os.ErrNotExist) {
		text, err = os.ReadFile(filepath.Join(dir, "xtrabackup_"+name))
	}
	if err != nil {
		return "", fmt.Errorf("read the position (LSN, GTID) of the backup: %w", err)
	}
	return string(text), nil
}

// parseGaleraInfo reads "uuid:seqno", which a GTID domain or a GTID may follow.
func parseGaleraInfo(text string) (uuid string, seqno int64, err error) {
	text, _, _ = strings.Cut(strings.TrimSpace(text), " ")
	uuid, number, ok := strings.Cut(text, ":")
	seqno, err = strconv.ParseInt(number, 10, 64)
	if !ok || err != nil || seqno < 0 {
		return "", 0, fmt.Errorf("mariadb-backup wrote %q instead of the last Galera transaction (UUID:SEQNO), so the copy cannot be used; run the command again when wsrep_local_state_comment is Synced", text)
	}
	return uuid, seqno, nil
}
