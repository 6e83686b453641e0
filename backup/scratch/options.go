package scratch

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"holdfast/backup/server"
	"holdfast/internal/base/program"
	"holdfast/internal/system/mariadb/keyfile"
)

// zoneLine is the format of the comments in which the option file has the time zone of the source.
const zoneLine = "# time zone: from %d, offset %d\n"

// localZone is the file with the time zone of a machine.
const localZone = "/etc/localtime"

// writeOptions completes the option file that mariadb-backup has written, for the scratch server. It
// removes the directories of the source: the copy has all their files in its own directory.
func writeOptions(datadir string, m server.Manifest) error {
	path := filepath.Join(datadir, server.OptionFile)
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("read the options of the backup: %w", err)
	}
	text = regexp.MustCompile(`(?m)^(innodb_undo_directory|innodb_\w+_home_dir|innodb_buffer_pool_filename|aria_log_dir_path)=.*\n`).ReplaceAll(text, nil)
	for _, change := range m.Zone {
		text = fmt.Appendf(text, zoneLine, change.From, change.Seconds)
	}
	text = fmt.Appendf(text, "\n[mariadbd]\n%s\n", strings.Join(m.Options, "\n"))
	if err := os.WriteFile(path, text, 0o600); err != nil {
		return fmt.Errorf("write the options of the scratch server: %w", err)
	}
	return nil
}

// readSeal returns what a program may reach that works with the data in datadir: also the keys, plugins
// and time zone that their option file names.
func readSeal(datadir string) (*program.Seal, error) {
	text, err := os.ReadFile(filepath.Join(datadir, server.OptionFile))
	if err != nil && !errors.Is(err, os.ErrNotExist) { // the program reports a missing file
		return nil, fmt.Errorf("read the options of the backup: %w", err)
	}
	values := map[string]string{}
	var zone []server.Offset
	for line := range strings.Lines(string(text)) {
		var change server.Offset
		if _, err := fmt.Sscanf(line, zoneLine, &change.From, &change.Seconds); err == nil {
			zone = append(zone, change)
		} else if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok {
			values[name] = strings.Trim(value, `"`)
		}
	}
	seal := &program.Seal{
		Directory: datadir, Readable: []string{cmp.Or(values["plugin_dir"], values["loose_plugin_dir"])}, Files: map[string][]byte{},
		HasNetwork: slices.ContainsFunc(strings.Split(values["plugin_load"], ";"), usesKeyService),
	}
	if len(zone) > 0 {
		seal.Files[localZone] = zoneFile(zone)
	} else { // the nodes of a cluster have the same zone
		seal.Readable = append(seal.Readable, localZone)
	}
	keys, err := server.ReadKeys(filepath.Join(datadir, keysFile))
	if err != nil && !errors.Is(err, os.ErrNotExist) { // a backup of 0.3 needs the files of this node
		return nil, err
	}
	for _, path := range keyfile.Paths(values) {
		if content, isStored := keys.Files[path]; isStored {
			seal.Files[path] = content
			continue
		}
		if seal.Files[path], err = os.ReadFile(path); err != nil {
			return nil, fmt.Errorf("the key file %s cannot be read (%w), and the data of the backup are encrypted; the store does not have this file, so put your copy of it at this path",
				path, errors.Unwrap(err))
		}
	}
	return seal, nil
}

// usesKeyService reports whether a plugin in the options of a copy gets its keys over the network. mariadb-backup
// lists the plugins for encryption, and the providers of compression, which Debian installs by default.
func usesKeyService(plugin string) bool {
	return plugin != "" && !strings.HasPrefix(plugin, "file_key_management") && !strings.HasPrefix(plugin, "provider_")
}
