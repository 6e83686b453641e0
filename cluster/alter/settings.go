package alter

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"slices"

	"holdfast/internal/base/atomicfile"
	"holdfast/internal/system/mariadb"
)

// The global variables that a job changes. Each value is a number.
const (
	appliersVariable = "wsrep_slave_threads"
	desyncVariable   = "wsrep_desync"
	rowLogVariable   = "innodb_online_alter_log_max_size"
)

// settings are the global variables that have a job's value at present.
type settings struct {
	file    string
	changed map[string]setting
}

type setting struct {
	Own  string `json:"own"`
	Lent string `json:"lent"`
}

func readSettings(file string) settings {
	s := settings{file, map[string]setting{}}
	text, _ := os.ReadFile(file) // it exists only during a job
	_ = json.Unmarshal(text, &s.changed)
	return s
}

// apply gives the server the wanted values, and restores all others. It leaves a value alone that something else has set meanwhile.
func (s settings) apply(ctx context.Context, conn *mariadb.Conn, wanted map[string]string) error {
	for _, name := range []string{appliersVariable, desyncVariable, rowLogVariable} {
		old, isChanged := s.changed[name]
		value, isWanted := wanted[name]
		if !isChanged && !isWanted {
			continue
		}
		rows, err := conn.Query(ctx, "SELECT @@GLOBAL."+name)
		if err != nil {
			return err
		}
		switch present := rows[0][0]; {
		case isWanted && present != value:
			s.changed[name] = setting{Own: present, Lent: value}
			if err = s.write(); err == nil {
				err = conn.Exec(ctx, "SET GLOBAL "+name+" = "+value)
			}
		case !isWanted:
			if present == old.Lent {
				err = conn.Exec(ctx, "SET GLOBAL "+name+" = "+old.Own)
			}
			if err == nil {
				delete(s.changed, name)
				err = s.write()
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// areForBuild reports whether a build has run since the settings were last restored.
func (s settings) areForBuild() bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(s.changed)), func(name string) bool { return name != appliersVariable })
}

func (s settings) write() error {
	if len(s.changed) == 0 {
		return os.RemoveAll(s.file)
	}
	text, _ := json.Marshal(s.changed) // it has only plain values
	return atomicfile.ReplaceWithoutSync(s.file, text, 0o600)
}
