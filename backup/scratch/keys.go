package scratch

import (
	"cmp"
	"context"
	"os"
	"path/filepath"

	"holdfast/backup/catalog"
	"holdfast/backup/server"
	"holdfast/backup/store"
	"holdfast/internal/system/mariadb/keyfile"
)

// keysFile has the keys for the programs that work with restored data. It disappears with the scratch server.
const keysFile = ownPrefix + "keys.json"

// LoadKeys returns the keys that a backup contains. It uses a new directory in work.
func LoadKeys(ctx context.Context, s store.Store, b catalog.Backup, work string) (keys keyfile.Set, err error) {
	if !b.HasKeys {
		return keys, nil
	}
	directory := filepath.Join(work, "keys")
	if err = s.Load(ctx, b.Snapshot(), directory, server.KeysFile); err == nil {
		keys, err = server.ReadKeys(filepath.Join(directory, server.KeysFile))
	}
	return keys, cmp.Or(err, os.RemoveAll(directory))
}

// NewestKeys returns the files of this node at the same paths, if they have all the keys of a backup; otherwise those keys.
// The binary logs after the backup can create tables with a key that was added since.
func NewestKeys(stored keyfile.Set) keyfile.Set {
	if own, err := keyfile.Read(stored.Variables); err == nil && own.Covers(stored) {
		return own
	}
	return stored
}

// placeKeys replaces the keys of a copy in directory with those for the data in datadir.
func placeKeys(directory, datadir string, keys keyfile.Set) error {
	return cmp.Or(os.RemoveAll(filepath.Join(directory, server.KeysFile)), server.WriteKeys(filepath.Join(datadir, keysFile), keys))
}
