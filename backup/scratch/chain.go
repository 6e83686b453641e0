package scratch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"holdfast/backup/catalog"
	"holdfast/backup/server"
	"holdfast/backup/store"
	"holdfast/internal/base/program"
	"holdfast/internal/system/mariadb/keyfile"
)

// DeleteBackupFiles deletes the files in restored data that only the backup needed.
func DeleteBackupFiles(datadir string) error {
	prefixes := []string{"xtrabackup_", "mariadb_backup_"}
	if info, err := server.ReadInfo(datadir, "binlog_info"); err == nil { // it names a binary log, which is copied, too
		name, _, _ := strings.Cut(info, "\t")
		prefixes = append(prefixes, strings.TrimSuffix(name, filepath.Ext(name))+".")
	}
	return removeFiles(datadir, func(name string) bool {
		return slices.Contains([]string{"pid", "socket", server.OptionFile, "donor_galera_info"}, name) ||
			slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	})
}

// removeFiles removes the files in datadir whose names match. A directory is a database, and stays.
func removeFiles(datadir string, matches func(name string) bool) error {
	entries, err := os.ReadDir(datadir)
	for _, entry := range entries {
		if !entry.IsDir() && matches(entry.Name()) {
			err = errors.Join(err, os.Remove(filepath.Join(datadir, entry.Name())))
		}
	}
	return err
}

// incrementalDirectory is the directory in the restored data for an incremental copy, until its changes are
// applied. Its name is not that of a database. The copy is one level deeper, because mariadb-backup deletes
// files in the directories of its target (ibx_cleanup_full_backup in extra/mariabackup/backup_copy.cc).
const incrementalDirectory = ".incremental"

// RestoreChain loads the backups of a chain from the store, and prepares their data in datadir. It
// returns the manifest of the last backup, which lists what the data must contain. keys follow from [LoadKeys].
func RestoreChain(ctx context.Context, s store.Store, chain []catalog.Backup, datadir string, keys keyfile.Set) (server.Manifest, error) {
	datadir, err := filepath.Abs(datadir)
	if err != nil {
		return server.Manifest{}, err
	}
	var m server.Manifest
	for i, b := range chain {
		directory, args := datadir, []string{"--target-dir=" + datadir}
		if i > 0 { // mariadb-backup renames files from here into datadir, so both must be on one file system
			directory = filepath.Join(datadir, incrementalDirectory, "copy")
			args = append(args, "--incremental-dir="+directory)
		}
		err := s.Load(ctx, b.Snapshot(), directory)
		if err == nil {
			m, err = readManifest(directory)
		}
		if err == nil {
			err = placeKeys(directory, datadir, keys)
		}
		if err == nil {
			err = prepare(ctx, s.Runner, datadir, b.Version, args)
		}
		if err := cmp.Or(err, os.RemoveAll(filepath.Join(datadir, incrementalDirectory))); err != nil {
			return m, err
		}
	}
	return m, cmp.Or(removeLinks(datadir), writeOptions(datadir, m))
}

// prepare applies the redo log of a copy that MariaDB of this version has made. The log has the paths of
// tables with a DATA DIRECTORY, so the program is sealed.
func prepare(ctx context.Context, r program.Runner, datadir, version string, args []string) error {
	seal, err := readSeal(datadir)
	if err := cmp.Or(err, removeLinks(datadir)); err != nil {
		return err
	}
	args, own := append(args, "--use-memory="+bufferPool(datadir)), ""
	banner := regexp.MustCompile(`based on MariaDB server (\d+\.\d+\.)`)
	_, err = r.Run(ctx, program.Program{
		// It reads the options of the copy, and no others, without being told to.
		Command: append([]string{"mariadb-backup", "--prepare"}, args...), Seal: seal, Dir: datadir, Env: []string{"TMPDIR=" + temporaryDirectory},
		OnLine: func(line string) {
			if match := banner.FindStringSubmatch(line); match != nil {
				own = match[1]
			}
		},
	})
	switch {
	case err == nil:
		return nil
	case version != "" && !strings.HasPrefix(version, own):
		return fmt.Errorf("prepare the restored data: %w; this node has MariaDB %sx, but MariaDB %s made the backup; install that version", err, own, version)
	}
	return fmt.Errorf("prepare the restored data: %w", err)
}

// removeLinks removes the files with which InnoDB finds tables in other directories, and symbolic links.
// They name files of the source. A copy has the files of these tables in the directory of their database.
func removeLinks(datadir string) error {
	return filepath.WalkDir(datadir+"/", func(path string, entry os.DirEntry, err error) error { // with the slash, datadir may be a link
		if err == nil && (entry.Type() == os.ModeSymlink || entry.Type().IsRegular() && filepath.Ext(path) == ".isl") {
			return os.Remove(path)
		}
		return err
	})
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
