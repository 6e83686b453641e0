package system

import (
	"strings"
	"testing"

	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/mariadb"
)

// A parameter that the operator set must agree with the server's configuration. All others take
// their value from it.
func TestApplyConfig(t *testing.T) {
	config := mariadb.Config{
		Datadir: "/srv/mysql", RedoLogDir: "/ssd/redo", Socket: "/run/mysqld/mysqld.sock", PIDFile: "/run/mysqld/mysqld.pid",
		User: "mysql", Group: "mysql",
	}
	for name, c := range map[string]struct {
		given map[string]string
		want  []string // parts of the message
	}{
		"no parameter":           {nil, nil},
		"same values":            {map[string]string{"datadir": "/srv/mysql/", "socket": "/var/run/mysqld/mysqld.sock"}, nil},
		"another datadir":        {map[string]string{"datadir": "/var/lib/mysql"}, []string{"datadir=/var/lib/mysql", "datadir=/srv/mysql"}},
		"another user":           {map[string]string{"user": "db"}, []string{"user=db", "User=mysql", "systemctl edit"}},
		"a log, not the journal": {map[string]string{"log": "/var/log/db.log"}, []string{"log=/var/log/db.log", "sets no log_error"}},
	} {
		s := Settings{Datadir: "/var/lib/mysql", Socket: config.Socket, PIDFile: config.PIDFile, User: "mysql", Group: "mysql"}
		changed, err := s.applyConfig(config, func(name string) (string, bool) { v, ok := c.given[name]; return v, ok })
		if c.want == nil && (err != nil || !changed || s.Datadir != config.Datadir) {
			t.Errorf("%s: datadir %s, %v", name, s.Datadir, err)
		}
		for _, part := range c.want {
			if err == nil || !strings.Contains(err.Error(), part) {
				t.Errorf("%s: %v, want %q", name, err, part)
			}
		}
		if s.StatusFile != wsrep.DefaultStatusFile || s.RedoLogDir != config.RedoLogDir {
			t.Errorf("%s: status file %q, redo log in %q", name, s.StatusFile, s.RedoLogDir)
		}
	}
}

// The agent connects to the server again with each changed value, also if no parameter exists for it.
func TestApplyConfigWithoutParameter(t *testing.T) {
	for name, config := range map[string]mariadb.Config{
		"status file": {StatusFile: "/run/mysqld/status.json", RedoLogDir: "/var/lib/mysql"},
		"redo log":    {RedoLogDir: "/ssd/redo"},
	} {
		s := Settings{StatusFile: wsrep.DefaultStatusFile, RedoLogDir: "/var/lib/mysql"}
		given := func(string) (string, bool) { return "", false }
		if changed, err := s.applyConfig(config, given); err != nil || !changed {
			t.Errorf("%s: changed is %v, %v", name, changed, err)
		}
		if changed, err := s.applyConfig(config, given); err != nil || changed {
			t.Errorf("%s, applied again: changed is %v, %v", name, changed, err)
		}
	}
}
