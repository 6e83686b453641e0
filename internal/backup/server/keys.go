package server

import (
	"encoding/json"
	"fmt"
	"os"

	"holdfast/internal/backup/disk"
	"holdfast/internal/mariadb/keyfile"
)

// KeysFile is the file in a copy with the keys of encrypted tables. Otherwise only the nodes would have them, and no backup
// could be read after their loss. The store encrypts the file, like all others.
const KeysFile = "holdfast-keys.json"

// ReadKeys reads a file that [WriteKeys] has written.
func ReadKeys(path string) (keys keyfile.Set, err error) {
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &keys)
	}
	if err != nil {
		return keys, fmt.Errorf("read the keys in the backup: %w", err)
	}
	return keys, nil
}

// WriteKeys writes keys into a private file, unless there are none.
func WriteKeys(path string, keys keyfile.Set) error {
	if keys.IsEmpty() {
		return nil
	}
	return disk.WriteJSON(path, keys, 0o600)
}
