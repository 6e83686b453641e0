package service

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/system/mariadb"
	"holdfast/tests/golden"
)

func TestDropIn(t *testing.T) {
	golden.Compare(t, "testdata/drop-in.conf", string(dropInContent(Options{}, skippedPrograms())))
	golden.Compare(t, "testdata/drop-in-before-stop.conf", string(dropInContent(Options{BeforeStop: []string{"/usr/bin/env", "A=b c"}}, nil)))
}

// The administrator sets MYSQLD_OPTS in the unit file or in a drop-in. The value of the agent must not replace it.
func TestOptionsOfAdministrator(t *testing.T) {
	o := Options{Config: `/etc/my100%.cnf`}
	golden.Compare(t, "testdata/defaults.conf", string(dropIns(o, nil, false)[defaultsPath]))
	names := []string{filepath.Base(dropInPath), "override.conf", "10-limits.conf", "00-options.conf", filepath.Base(defaultsPath)}
	slices.Sort(names)
	if names[0] != filepath.Base(defaultsPath) || names[4] != filepath.Base(dropInPath) {
		t.Errorf("systemd reads the drop-ins in the order %q", names)
	}
	for _, test := range []struct {
		line string
		want bool
	}{
		{`Environment="MYSQLD_OPTS=--max-connections=2000"`, true}, {"Environment=MYSQLD_OPTS=--a", true},
		{`Environment = "MYSQLD_OPTS=--a"`, true},
		{"#Environment=MYSQLD_OPTS=--a", false}, {"ExecStart=/usr/sbin/mariadbd $MYSQLD_OPTS", false},
	} {
		u := unit{files: []string{"/etc/systemd/system/mariadb.service"}}
		has := u.setsOptions(func(string) ([]byte, error) { return []byte("[Service]\n" + test.line + "\n"), nil })
		if isWritten := strings.Contains(string(dropIns(o, nil, has)[defaultsPath]), "MYSQLD_OPTS"); has != test.want || isWritten == test.want {
			t.Errorf("%s: found %v, and the agent sets MYSQLD_OPTS: %v", test.line, has, isWritten)
		}
	}
}

func TestWriteDropIns(t *testing.T) {
	dir := t.TempDir()
	path, former := filepath.Join(dir, "d", "a.conf"), filepath.Join(dir, "b.conf")
	if err := os.WriteFile(former, []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	for i, content := range []string{"1", "1", "2", "2"} {
		changed, err := writeDropIns(map[string][]byte{path: []byte(content), former: nil})
		got, readErr := os.ReadFile(path)
		if _, statErr := os.Stat(former); err != nil || readErr != nil || string(got) != content || changed != (i%2 == 0) || !errors.Is(statErr, fs.ErrNotExist) {
			t.Errorf("%d: changed %v, %q, %v, %v, %v", i, changed, got, err, readErr, statErr)
		}
	}
}

func TestStartOptions(t *testing.T) {
	l := Options{Address: "gcomm://db1,db2?pc.weight=1&x=$y", StatusFile: "/run/mysqld/s.json", Args: []string{"--max-connections=7"}}
	for name, c := range map[string]struct {
		start StartOptions
		want  string
	}{
		"join":      {StartOptions{}, `--max-connections=7"`},
		"position":  {StartOptions{Position: historyA + ":7,0-1-5"}, "--wsrep-start-position=" + historyA + `:7,0-1-5"`},
		"donors":    {StartOptions{Donors: []string{"db2", "db3"}}, `--wsrep-sst-donor=db2,db3,"`},
		"bootstrap": {StartOptions{NewCluster: true}, `--wsrep-new-cluster"`},
	} {
		got, err := startOptions(l, c.start)
		begin := `_WSREP_NEW_CLUSTER="--wsrep-cluster-address=gcomm://db1,db2?pc.weight=1&x=\$y --loose-wsrep-status-file=/run/mysqld/s.json `
		if err != nil || !strings.HasPrefix(got, begin) || !strings.HasSuffix(got, c.want+"\n") || strings.Count(got, "\n") != 1 {
			t.Errorf("%s: %s, %v", name, got, err)
		}
		if strings.Contains(got, "new-cluster\"") != c.start.NewCluster {
			t.Errorf("%s: %s", name, got)
		}
	}
	if _, err := startOptions(Options{Config: "/etc/my own.cnf"}, StartOptions{}); err == nil {
		t.Error("an option file with a space in its name is accepted")
	}
	for _, word := range []string{"--a=b c", `--a="b"`, `--a=\b`, "--a=b\nLD_PRELOAD=x", ""} {
		l.Args = []string{word}
		if got, err := startOptions(l, StartOptions{}); err == nil || !strings.Contains(err.Error(), "configuration") {
			t.Errorf("%q is passed as %q, %v", word, got, err)
		}
	}
}

// debian is the command in Debian's mariadb.service since 10.11.19.
const debian = "set -f; [ ! -e /usr/bin/galera_recovery ] && VAR= || VAR=`/usr/bin/galera_recovery`; [ $? -eq 0 ] || exit 1; " +
	"exec /usr/sbin/mariadbd $MYSQLD_OPTS $_WSREP_NEW_CLUSTER $VAR"

func TestCheckPassesOptions(t *testing.T) {
	files := map[string]string{
		"/etc/systemd/system/mariadb.service.d/override.conf": "[Service]\nExecStart=\nExecStart=/usr/sbin/mariadbd\n",
		"/etc/systemd/system/mariadb.service.d/z.conf":        "[Service]\nExecStart=\n",
		"/usr/local/bin/start":                                "#!/bin/sh\nexec mariadbd $_WSREP_NEW_CLUSTER\n",
		"/usr/local/bin/forgetful":                            "#!/bin/sh\nexec mariadbd\n",
	}
	read := func(path string) ([]byte, error) {
		if text, ok := files[path]; ok {
			return []byte(text), nil
		}
		return nil, fs.ErrNotExist
	}
	for name, c := range map[string]struct {
		command []string
		ok      bool
	}{
		"10.11.19":                      {[]string{"/bin/sh", "-c", debian}, true},
		"10.11.18":                      {[]string{"/usr/sbin/mariadbd", "$MYSQLD_OPTS", "$_WSREP_NEW_CLUSTER", "$_WSREP_START_POSITION"}, true},
		"nice":                          {[]string{"/usr/bin/nice", "-n", "5", "/usr/sbin/mariadbd", "$MYSQLD_OPTS", "$_WSREP_NEW_CLUSTER"}, true},
		"a script with the options":     {[]string{"/usr/local/bin/start"}, true},
		"a command without the options": {[]string{"/usr/bin/numactl", "--interleave=all", "/usr/sbin/mariadbd", "$MYSQLD_OPTS"}, false},
		"a script without the options":  {[]string{"/usr/local/bin/forgetful"}, false},
	} {
		u := unit{command: c.command, files: []string{"/lib/systemd/system/mariadb.service",
			"/etc/systemd/system/mariadb.service.d/override.conf", "/etc/systemd/system/mariadb.service.d/z.conf"}}
		err := u.checkPassesOptions(read)
		if (err == nil) != c.ok || err != nil && !strings.Contains(err.Error(), "override.conf") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// To read the configuration and the position, the agent runs the server with the options in ExecStart=.
// Otherwise it could read another datadir.
func TestHelperRunHasOptionsOfExecStart(t *testing.T) {
	for name, c := range map[string]struct {
		command []string
		want    string
	}{
		"10.11.19": {[]string{"/bin/sh", "-c", debian}, `"$MYSQLD_OPTS"`},
		"10.11.18": {[]string{"/usr/sbin/mariadbd", "$MYSQLD_OPTS", "$_WSREP_NEW_CLUSTER", "$_WSREP_START_POSITION"}, `"$MYSQLD_OPTS"`},
		"datadir":  {[]string{"/usr/sbin/mariadbd", "--datadir=/srv/my sql", "$MYSQLD_OPTS", "$_WSREP_NEW_CLUSTER"}, `"--datadir=/srv/my sql", "$MYSQLD_OPTS"`},
		"10.11.19, datadir": {[]string{"/bin/sh", "-c", strings.Replace(debian, "$MYSQLD_OPTS", "--datadir='/srv/my sql' $MYSQLD_OPTS", 1)},
			`"--datadir=/srv/my sql", "$MYSQLD_OPTS"`},
		"nice, another variable": {[]string{"/usr/bin/nice", "-n", "5", "/usr/sbin/mariadbd", "-h", "/srv", "$MINE", "${_WSREP_NEW_CLUSTER}"}, `"-h", "/srv", "$MINE"`},
		"a script":               {[]string{"/usr/local/bin/start"}, `"$MYSQLD_OPTS"`},
		"no unit":                {nil, `"$MYSQLD_OPTS"`},
	} {
		var got string
		for _, p := range recoveryProgram(Options{Binary: mariadb.DefaultBinary}, "/var/lib/mysql").unitProperties(unit{command: c.command}, Options{}) {
			if p.Name == "ExecStart" {
				got = p.Value.String()
			}
		}
		if want := `"` + mariadb.DefaultBinary + `", ` + c.want + `, "--wsrep-cluster-address=dummy://", "--wsrep-recover"`; !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
}

// A key or an option file of the server can be readable only for one of its groups.
func TestHelperRunHasGroupsOfUnit(t *testing.T) {
	u := parseUnit(map[string]any{"User": "mysql", "SupplementaryGroups": []string{"ssl-cert"}})
	for _, p := range recoveryProgram(Options{Binary: mariadb.DefaultBinary}, "/var/lib/mysql").unitProperties(u, Options{}) {
		if p.Name == "SupplementaryGroups" && p.Value.String() == `["ssl-cert"]` {
			return
		}
	}
	t.Error("the helper run lacks the groups of mariadb.service")
}

func TestParseUnit(t *testing.T) {
	u := parseUnit(map[string]any{
		"LoadState": "loaded", "ActiveState": "active", "FreezerState": "frozen", "UnitFileState": "enabled", "User": "mysql",
		"Environment": []string{"MYSQLD_OPTS=--a"}, "EnvironmentFiles": [][]any{{"/run/x", true}},
		"ExecStart":    [][]any{{"/bin/sh", []string{"/bin/sh", "-c", debian}, false}},
		"FragmentPath": "/lib/systemd/system/mariadb.service", "DropInPaths": []string{"/run/a.conf"},
	})
	if !u.state.Frozen || !u.state.Enabled || u.state.IsDown() || u.state.CheckStartable() != nil || u.user != "mysql" {
		t.Errorf("%+v", u)
	}
	if !slices.Equal(u.environmentFiles, []environmentFile{{"/run/x", true}}) || len(u.command) != 3 || len(u.files) != 2 {
		t.Errorf("%+v", u)
	}
}

// CheckStartable returns the remedy, also if the unit still runs.
func TestCheckStartable(t *testing.T) {
	for load, want := range map[string]string{
		"masked": "run: systemctl unmask mariadb", "not-found": "install mariadb-server", "bad-setting": "systemd-analyze verify", "loaded": "",
	} {
		err := UnitState{Load: load, Active: "active", MainPID: 42}.CheckStartable()
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", load, err, want)
		}
	}
	if !errors.Is(UnitState{Load: "not-found"}.CheckStartable(), ErrNoUnit) {
		t.Error("a missing unit is not ErrNoUnit")
	}
}

// If the server runs, but nothing listens on the socket in the cached configuration, the socket has changed.
func TestListensOn(t *testing.T) {
	used, stale := filepath.Join(t.TempDir(), "used.sock"), filepath.Join(t.TempDir(), "stale.sock")
	for _, path := range []string{used, stale} {
		listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()
		if path == stale { // a killed server does not delete its socket
			listener.SetUnlinkOnClose(false)
			listener.Close()
		}
	}
	for _, c := range []struct {
		active, socket string
		want           bool
	}{
		{"active", used, true}, {"active", stale, false}, {"active", used + "2", false},
		{"activating", stale, true}, {"inactive", used, false},
	} {
		if got := (UnitState{Active: c.active}).listensOn(t.Context(), c.socket); got != c.want {
			t.Errorf("%s, %s: %v", c.active, filepath.Base(c.socket), got)
		}
	}
}

const historyA = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa"
