package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"holdfast/agents/backup/catalog"
)

// scratchServer is a server of its own for restored data. It has no network, writes no binary log,
// and is not a member of the cluster.
type scratchServer struct {
	client
	datadir string
	process *exec.Cmd
	log     *lineWriter
	ended   <-chan error // the result of the process, then closed
}

// incrementalDirectory is the directory in the restored data for an incremental copy, until its changes are
// applied. Its name is not that of a database. The copy is one level deeper, because mariadb-backup deletes
// files in the directories of its target (ibx_cleanup_full_backup in extra/mariabackup/backup_copy.cc).
const incrementalDirectory = ".incremental"

// restoreChain loads the backups of a chain from the store, and prepares their data in datadir. It
// returns the manifest of the last backup, which lists what the data must contain.
func (h host) restoreChain(ctx context.Context, chain []catalog.Backup, datadir string) (manifest, error) {
	if err := h.store.load(ctx, chain[0].Snapshot(), datadir); err != nil {
		return manifest{}, err
	}
	prepare := func(args ...string) error {
		command := append([]string{"mariadb-backup", "--prepare", "--target-dir=" + datadir}, args...)
		if _, err := h.run(ctx, program{command: command}); err != nil {
			return fmt.Errorf("mariadb-backup could not prepare the restored data; if this node does not have MariaDB %s, which made the backup, install that version: %w", chain[0].Version, err)
		}
		return nil
	}
	m, err := readManifest(datadir)
	if err == nil {
		err = prepare()
	}
	for _, b := range chain[1:] {
		// mariadb-backup renames files from here into datadir, so both must be on one file system.
		changes := filepath.Join(datadir, incrementalDirectory, "copy")
		if err == nil {
			err = h.store.load(ctx, b.Snapshot(), changes)
		}
		if err == nil {
			m, err = readManifest(changes)
		}
		if err == nil {
			err = prepare("--incremental-dir=" + changes)
		}
		err = cmp.Or(err, os.RemoveAll(filepath.Dir(changes)))
	}
	if err == nil {
		err = addOptions(datadir, m.Options)
	}
	return m, err
}

// scratchOptions is the option file of the scratch server, in its datadir. mariadb-backup has written
// it with the options without which InnoDB cannot read the data.
const scratchOptions = "backup-my.cnf"

// addOptions adds lines to the option file of the scratch server.
func addOptions(datadir string, lines []string) error {
	file, err := os.OpenFile(filepath.Join(datadir, scratchOptions), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("write the options of the scratch server: %w", err)
	}
	_, err = file.WriteString("\n[mariadbd]\n" + strings.Join(lines, "\n") + "\n")
	return errors.Join(err, file.Close())
}

// readManifest reads and deletes the manifest in the directory of a copy.
func readManifest(dir string) (m manifest, err error) {
	path := filepath.Join(dir, manifestFile)
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &m)
	}
	if err != nil {
		return m, fmt.Errorf("read the list of tables in the backup: %w", err)
	}
	return m, os.Remove(path)
}

// startLimit is how long the scratch server may take to start.
const startLimit = 10 * time.Minute

// startScratch starts a server with restored data. The caller must stop it.
//
// The server runs as its user from the beginning. With --user it would change the user itself, and
// the kernel would then not end it together with this program (prctl(2), PR_SET_PDEATHSIG).
func startScratch(ctx context.Context, r runner, datadir string) (*scratchServer, error) {
	account, err := serverAccount()
	if err != nil {
		return nil, err
	}
	// The server accepts every client, so only root and its own user may reach the socket.
	if err := errors.Join(os.Chmod(datadir, 0o700), chownToServer(datadir)); err != nil {
		return nil, err
	}
	socket := filepath.Join(datadir, "socket")
	// After an interruption, these data are not used. MariaDB 11.8 can hang if it gets SIGTERM while it
	// starts, and would then keep the lock of this node.
	cmd := r.prepare(ctx, program{account: account, dir: datadir, stop: syscall.SIGKILL, command: []string{
		"mariadbd", "--defaults-file=" + filepath.Join(datadir, scratchOptions), "--datadir=" + datadir,
		// A relative path, because the kernel limits the length of the path of a socket.
		"--socket=socket", "--pid-file=" + filepath.Join(datadir, "pid"), "--skip-networking", "--skip-log-bin", "--skip-slave-start",
		"--wsrep-on=OFF", "--skip-grant-tables", "--event-scheduler=OFF", "--performance-schema=OFF",
		"--tmpdir=" + datadir, "--innodb-buffer-pool-size=256M", "--innodb-buffer-pool-dump-at-shutdown=OFF",
		"--max-allowed-packet=1G", "--plugin-maturity=unknown",
		// Otherwise a replay stops at a change of a table with system versioning.
		"--system-versioning-alter-history=KEEP",
	}})
	s := &scratchServer{datadir: datadir, process: cmd, log: &lineWriter{}}
	s.client = client{runner: r, options: []string{"--no-defaults", "--socket=" + socket, "--user=root"}}
	cmd.Stderr = s.log
	if err := cmd.Start(); err != nil {
		return nil, programError(ctx, "mariadbd", err, "")
	}
	s.ended = waitFor(cmd)
	for begin := time.Now(); ; {
		select {
		case err := <-s.ended:
			return nil, fmt.Errorf("start a server with the restored data: %w", programError(ctx, "mariadbd", errors.Join(err, errors.New("ended")), errorLines(s.log.tail.String())))
		case <-time.After(200 * time.Millisecond):
		}
		_, err := s.query(ctx, "SELECT 1;")
		if err == nil {
			return s, nil
		}
		if time.Since(begin) > startLimit {
			return nil, cmp.Or(fmt.Errorf("the server with the restored data does not answer: %w", err), s.stop())
		}
	}
}

// waitFor returns a channel that gets the result of a process when it ends, and is then closed.
func waitFor(process *exec.Cmd) <-chan error {
	ended := make(chan error, 1)
	go func() {
		ended <- process.Wait()
		close(ended)
	}()
	return ended
}

// errorLines returns the lines that the server marks as errors.
func errorLines(log string) string {
	var found strings.Builder
	for line := range strings.Lines(log) {
		if strings.Contains(line, "[ERROR]") {
			found.WriteString(line)
		}
	}
	return found.String()
}

// stop ends the server in order and waits for it. After stopLimit, it kills the server. It returns nil
// for a server whose end an earlier call has reported.
func (s *scratchServer) stop() error {
	limit := time.AfterFunc(stopLimit, func() { _ = s.process.Process.Kill() })
	defer limit.Stop()
	if err := s.process.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("stop the server with the restored data: %w", err)
	}
	if err := <-s.ended; err != nil {
		return fmt.Errorf("stop the server with the restored data: %w", err)
	}
	return nil
}

// restart stops the server and starts it again.
func (s *scratchServer) restart(ctx context.Context) error {
	if err := s.stop(); err != nil {
		return err
	}
	next, err := startScratch(ctx, s.runner, s.datadir)
	if err == nil {
		*s = *next
	}
	return err
}

// serverUser is the system user who runs MariaDB on Debian.
const serverUser = "mysql"

// serverAccount returns the user and group IDs of the server.
func serverAccount() (*syscall.Credential, error) {
	account, err := user.Lookup(serverUser)
	if err != nil {
		return nil, fmt.Errorf("find the user of the server: %w", err)
	}
	uid, err1 := strconv.ParseUint(account.Uid, 10, 32)
	gid, err2 := strconv.ParseUint(account.Gid, 10, 32)
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, errors.Join(err1, err2)
}

// chownToServer makes the user of the server the owner of all files in a directory.
func chownToServer(directory string) error {
	account, err := serverAccount()
	if err != nil {
		return err
	}
	return filepath.WalkDir(directory, func(path string, _ os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, int(account.Uid), int(account.Gid))
	})
}

// check compares the data of the server with the manifest of the backup. The marker, a row in the
// data, must have the id of the backup. If the data are not right, the proof has the problem. err
// is for everything else, such as a full disk.
func (s *scratchServer) check(ctx context.Context, m manifest, id string) (proof catalog.Proof, err error) {
	found, err := s.listTables(ctx, allTables)
	if err != nil {
		return proof, err
	}
	for _, table := range m.Tables {
		if !slices.Contains(found, table) {
			return catalog.Proof{Problem: "the table " + table + " is missing"}, nil
		}
	}
	if got, err := s.readMarker(ctx); err != nil || got != id {
		return catalog.Proof{Problem: fmt.Sprintf("the last write before the backup is missing in the restored data: the table holdfast.backup contains the backup ID %s, not %s", got, id)}, err
	}
	var statements strings.Builder
	for _, table := range found {
		fmt.Fprintf(&statements, "CHECK TABLE %s;\n", table)
	}
	rows, err := s.queryLong(ctx, statements.String())
	if err != nil {
		return proof, fmt.Errorf("check the restored tables: %w", err)
	}
	if problem := checkProblem(rows); problem != "" {
		return catalog.Proof{Problem: problem}, nil
	}
	tables, err := s.listTables(ctx, userTables)
	if err != nil {
		return proof, err
	}
	got, err := s.countRows(ctx, m.Rows)
	if err != nil {
		return proof, err
	}
	for table, want := range m.Rows {
		if got[table] != want {
			return catalog.Proof{Problem: fmt.Sprintf("the table %s has %d rows, but the cluster had %d", table, got[table], want)}, nil
		}
	}
	return catalog.Proof{Counted: int64(len(m.Rows)), Tables: int64(len(tables))}, nil
}

// countRows returns the number of rows by table, for the tables that are the keys of expected. It
// does not use the values of expected.
func (s *scratchServer) countRows(ctx context.Context, expected map[string]int64) (map[string]int64, error) {
	var statements strings.Builder
	for table := range expected {
		statements.WriteString(countStatement(table))
	}
	rows, err := s.queryLong(ctx, statements.String())
	if err != nil {
		return nil, fmt.Errorf("count the restored rows: %w", err)
	}
	return parseRowCounts(rows), nil
}

// checkProblem returns what CHECK TABLE found wrong; "" if all tables are sound. Some engines do
// not support the check, and answer with a note only.
func checkProblem(rows [][]string) string {
	warnings := map[string]string{} // by table
	for _, row := range rows {
		if len(row) != 4 {
			continue
		}
		switch table, kind, text := row[0], strings.ToLower(row[2]), row[3]; {
		case kind == "warning":
			warnings[table] = cmp.Or(warnings[table], text)
		case kind == "error", kind == "status" && text != "OK" && text != "Table is already up to date":
			return "the table " + table + " is damaged: " + cmp.Or(warnings[table], text)
		}
	}
	return ""
}

// The marker is a row that is written into the cluster just before each backup. A copy without it
// is older than it seems.
const (
	markerTable  = "`holdfast`.`backup`"
	markerFile   = "holdfast/backup.frm" // in datadir, if the table exists
	createMarker = "CREATE DATABASE IF NOT EXISTS `holdfast`; CREATE TABLE IF NOT EXISTS " + markerTable +
		" (id INT PRIMARY KEY, backup VARCHAR(100) NOT NULL, written TIMESTAMP NOT NULL) ENGINE=InnoDB COMMENT='the last backup; see holdfast-backup(8)';"
)

// readMarker returns the id of the backup in the marker; "none" if there is no marker.
func (c client) readMarker(ctx context.Context) (string, error) {
	rows, err := c.query(ctx, "SELECT backup FROM "+markerTable+" WHERE id = 1;")
	if err != nil || len(rows) == 0 {
		return "none", err
	}
	return rows[0][0], nil
}

// writeMarker writes the id of a backup into the cluster.
func (c client) writeMarker(ctx context.Context, id string) error {
	rows, err := c.query(ctx, "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'holdfast' AND TABLE_NAME = 'backup';")
	if err == nil && len(rows) == 0 { // each CREATE is a statement for the whole cluster, also if the table exists
		_, err = c.query(ctx, createMarker)
	}
	if err == nil {
		_, err = c.query(ctx, "REPLACE INTO "+markerTable+" VALUES (1, '"+id+"', NOW());")
	}
	if err != nil {
		return fmt.Errorf("could not write the backup ID to the table holdfast.backup, which the check of the restored data needs: %w", err)
	}
	return nil
}
