package server

import (
	"context"
	"fmt"
)

// The marker is a row that is written into the cluster just before each backup. A copy without it
// is older than it seems.
const (
	MarkerTable  = "`holdfast`.`backup`"
	MarkerFile   = "holdfast/backup.frm" // in datadir, if the table exists
	createMarker = "CREATE DATABASE IF NOT EXISTS `holdfast`; CREATE TABLE IF NOT EXISTS " + MarkerTable +
		" (id INT PRIMARY KEY, backup VARCHAR(100) NOT NULL, written TIMESTAMP NOT NULL) ENGINE=InnoDB COMMENT='the last backup; see holdfast-backup(8)';"
)

// ReadMarker returns the id of the backup in the marker; "none" if there is no marker.
func (c Client) ReadMarker(ctx context.Context) (string, error) {
	rows, err := c.Query(ctx, "SELECT backup FROM "+MarkerTable+" WHERE id = 1;")
	if err != nil || len(rows) == 0 {
		return "none", err
	}
	return rows[0][0], nil
}

// WriteMarker writes the id of a backup into the cluster.
func (c Client) WriteMarker(ctx context.Context, id string) error {
	rows, err := c.Query(ctx, "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'holdfast' AND TABLE_NAME = 'backup';")
	if err == nil && len(rows) == 0 { // each CREATE is a statement for the whole cluster, also if the table exists
		_, err = c.Query(ctx, createMarker)
	}
	if err == nil {
		_, err = c.Query(ctx, "REPLACE INTO "+MarkerTable+" VALUES (1, '"+id+"', NOW());")
	}
	if err != nil {
		return fmt.Errorf("could not write the backup ID to the table holdfast.backup, which the check of the restored data needs: %w", err)
	}
	return nil
}
