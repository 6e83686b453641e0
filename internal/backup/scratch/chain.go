package scratch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"holdfast/internal/backup/catalog"
	"holdfast/internal/backup/server"
	"holdfast/internal/backup/store"
	"holdfast/internal/program"
)

// DeleteBackupFiles deletes the files in restored data that only the backup needed.
func DeleteBackupFiles(datadir string) error {
	entries, err := os.ReadDir(datadir)
	if err != nil {
		return err
	}
	prefixes := []string{"xtrabackup_", "mariadb_backup_"}
	if info, err := server.ReadInfo(datadir, "binlog_info"); err == nil { // it names a binary log, which is copied, too
		name, _, _ := strings.Cut(info, "\t")
		prefixes = append(prefixes, strings.TrimSuffix(name, filepath.Ext(name))+".")
	}
	for _, entry := range entries {
		name := entry.Name()
		if slices.Contains([]string{"pid", "socket", optionFile, "donor_galera_info"}, name) ||
			slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			err = errors.Join(err, os.Remove(filepath.Join(datadir, name)))
		}
	}
	return err
}

// incrementalDirectory is the directory in the restored data for an incremental copy, until its changes are
// applied. Its name is not that of a database. The copy is one level deeper, because mariadb-backup deletes
// files in the directories of its target (ibx_cleanup_full_backup in extra/mariabackup/backup_copy.cc).
const incrementalDirectory = ".incremental"

// RestoreChain loads the backups of a chain from the store, and prepares their data in datadir. It
// returns the manifest of the last backup, which lists what the data must contain.
func RestoreChain(ctx context.Context, s store.Store, chain []catalog.Backup, datadir string) (server.Manifest, error) {
	if err := s.Load(ctx, chain[0].Snapshot(), datadir); err != nil {
		return server.Manifest{}, err
	}
	prepare := func(args ...string) error {
		command := append([]string{"mariadb-backup", "--prepare", "--target-dir=" + datadir}, args...)
		if _, err := s.Run(ctx, program.Program{Command: command}); err != nil {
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
			err = s.Load(ctx, b.Snapshot(), changes)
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

// optionFile is the option file of the scratch server, in its datadir. mariadb-backup has written
// it with the options without which InnoDB cannot read the data.
const optionFile = "backup-my.cnf"

// addOptions adds lines to the option file of the scratch server.
func addOptions(datadir string, lines []string) error {
	file, err := os.OpenFile(filepath.Join(datadir, optionFile), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("write the options of the scratch server: %w", err)
	}
	_, err = file.WriteString("\n[mariadbd]\n" + strings.Join(lines, "\n") + "\n")
	return errors.Join(err, file.Close())
}

// readManifest reads and deletes the manifest in the directory of a copy.
func readManifest(dir string) (m server.Manifest, err error) {
	path := filepath.Join(dir, server.ManifestFile)
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &m)
	}
	if err != nil {
		return m, fmt.Errorf("read the list of tables in the backup: %w", err)
	}
	return m, os.Remove(path)
}
