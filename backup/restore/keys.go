package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"holdfast/backup/catalog"
	"holdfast/backup/scratch"
	"holdfast/backup/server"
	"holdfast/backup/shortfall"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/keyfile"
)

// keyOptionFile is where "restore keys" puts the options of the plugin.
const keyOptionFile = "/etc/mysql/mariadb.conf.d/80-keys.cnf"

// restoreKeys writes the key files of a backup, and the options for them, below a directory that stands for the root.
func (h Restorer) restoreKeys(ctx context.Context, p Point, directory string) error {
	if _, err := requireEmpty(directory); err != nil {
		return err
	}
	c, err := h.ReadCatalog(ctx)
	if err != nil {
		return err
	}
	b, isFound := c.Find(p.Backup)
	switch {
	case p.Backup == "":
		return errors.New("restore keys needs --backup with a name from: holdfast-backup list")
	case !isFound:
		return fmt.Errorf("the store has no backup %s; see holdfast-backup list", p.Backup)
	case !b.HasKeys:
		return fmt.Errorf("the backup %s has no keys, because its server had no key file, or it is older than Holdfast 0.4; "+
			"choose another one", b.ID)
	}
	keys, err := scratch.LoadKeys(ctx, h.Store, b, h.Work)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(directory, 0o700); err != nil {
		return err
	}
	files := maps.Clone(keys.Files)
	files[keyOptionFile] = keyOptions(keys)
	for _, path := range slices.Sorted(maps.Keys(files)) {
		target := filepath.Join(directory, filepath.Clean("/"+path))
		err := errors.Join(os.MkdirAll(filepath.Dir(target), 0o700), os.WriteFile(target, files[path], 0o600))
		if err != nil {
			return err
		}
		h.Printf("restored %s; on every node, install it as %s, for the user mysql", target, path)
	}
	return nil
}

// keyOptions returns an option file with which a server uses the keys.
func keyOptions(keys keyfile.Set) []byte {
	text := []byte("[mariadbd]\nplugin_load_add = file_key_management\n")
	for _, name := range slices.Sorted(maps.Keys(keys.Variables)) {
		if value := keys.Variables[name]; value != "" {
			text = fmt.Appendf(text, "%s = %s\n", name, mariadb.QuoteOption(value))
		}
	}
	return text
}

// keyShortfalls returns why the server of this node could not read the data of a backup, although the scratch server can.
func (h Restorer) keyShortfalls(ctx context.Context, b catalog.Backup, l server.Layout) ([]shortfall.Shortfall, error) {
	if !b.HasKeys {
		return layoutShortfalls(b, l), nil
	}
	stored, err := scratch.LoadKeys(ctx, h.Store, b, h.Work)
	if err != nil || l.Keys().Covers(stored) {
		return nil, err
	}
	return []shortfall.Shortfall{{
		Problem: "the server of this node lacks the keys of the backup, so it cannot read the tables that are encrypted with " + b.KeyFiles,
		Remedy: `first give all nodes the files from "holdfast-backup restore keys /root/keys --backup ` + b.ID +
			`", and restart their servers`,
	}}, nil
}
