package scratch

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"holdfast/internal/system/binlog"
)

// WritePosition corrects the files of mariadb-backup in data to which binary logs were applied, up to a place. A replica
// begins at the position in them. Galera's position is unknown after DDL, so the files with it are deleted.
func WritePosition(datadir string, end binlog.Place) error {
	stale := []string{"donor_galera_info"}
	for _, prefix := range []string{"xtrabackup_", "mariadb_backup_"} {
		stale = append(stale, prefix+"info", prefix+"galera_info", prefix+"binlog_pos_innodb")
		path := filepath.Join(datadir, prefix+"binlog_info")
		if old, err := os.ReadFile(path); err == nil {
			copied, _, _ := strings.Cut(string(old), "\t")
			stale = append(stale, copied)
			if err := os.WriteFile(path, fmt.Appendf(nil, "%s\t%d\t%s\n", end.File, end.Offset, end.GTIDs), 0o600); err != nil {
				return err
			}
		}
	}
	return removeFiles(datadir, func(name string) bool { return slices.Contains(stale, name) })
}
