package history

import (
	"context"
	"errors"
	"os"
	"slices"

	"holdfast/backup/catalog"
)

// IsAbandoned reports whether the archives show that a backup has transactions which the cluster has lost, as after a
// forced bootstrap from a node that lacked them. It reads the newest archive of each node at the position of the backup,
// and uses a directory for its files.
func IsAbandoned(ctx context.Context, s Store, c catalog.Catalog, b catalog.Backup, directory string, keys ...[]byte) (bool, error) {
	if c = c.Usable(b); c.IsAbandoned(b.Seqno, b.Time) {
		return true, nil
	}
	defer os.RemoveAll(directory)
	var nodes []string
	for _, l := range slices.Backward(c.Logs) {
		if slices.Contains(nodes, l.Node) || l.First.Seqno == 0 || l.First.Seqno > b.Last.Seqno {
			continue
		}
		nodes = append(nodes, l.Node)
		// Without other archives, only the backup can conflict.
		j := joiner{store: s, keys: keys, base: b, output: output{directory: directory}}
		source, err := j.open(ctx, l, b.Cursor())
		if err == nil {
			_, err = source.seek(ctx, b.Cursor())
		}
		source.closeFile()
		switch err = errors.Join(err, os.RemoveAll(directory)); {
		case errors.As(err, new(conflict)):
			return true, nil
		case err != nil && !errors.As(err, new(defect)):
			return false, err
		}
	}
	return false, nil
}
