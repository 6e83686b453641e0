package mariadb

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
)

// help is a part of the output of mariadbd 10.11.19 with --verbose --help.
const help = `/usr/sbin/mariadbd  Ver 10.11.19-MariaDB-0+deb12u1 for debian-linux-gnu on x86_64 (Debian 12)

Default options are read from the following files in the given order:
/etc/my.cnf /etc/mysql/my.cnf ~/.my.cnf 
The following groups are read: mysqld server mysqld-10.11 mariadb mariadb-10.11 mariadbd mariadbd-10.11 client-server galera

Variables (--variable-name=value)
and boolean options {FALSE|TRUE}                             Value (after reading options)
------------------------------------------------------------ -------------
bind-address                                                 (No default value)
datadir                                                      /srv/mysql/
innodb-log-group-home-dir                                    (No default value)
log-bin                                                      /srv/binlog/holdfast
log-error                                                    db1.err
pid-file                                                     /run/mysqld/mysqld.pid
port                                                         3306
skip-networking                                              FALSE
socket                                                       /run/mysqld/mysqld.sock
wsrep-cluster-name                                           my_wsrep_cluster
wsrep-node-name                                              db1
wsrep-on                                                     TRUE
wsrep-provider-options                                       gcache.size=32M; pc.weight=1
wsrep-sst-donor                                              db3,
wsrep-sst-method                                             rsync
wsrep-status-file                                            
`

func TestParseConfig(t *testing.T) {
	files, table, err := splitHelpOutput(help)
	if err != nil || !slices.Equal(files, []string{"/etc/my.cnf", "/etc/mysql/my.cnf", "~/.my.cnf"}) {
		t.Fatalf("option files %q, %v", files, err)
	}
	got, err := parseConfig(keyUser + " mysql\n" + keyGroup + " mysql\n" + table)
	want := Config{
		Datadir: "/srv/mysql", RedoLogDir: "/srv/mysql", BinaryLog: "/srv/binlog/holdfast",
		Socket: "/run/mysqld/mysqld.sock", PIDFile: "/run/mysqld/mysqld.pid", LogError: "/srv/mysql/db1.err",
		NodeName: "db1", ClusterName: "my_wsrep_cluster", ProviderOptions: "gcache.size=32M; pc.weight=1",
		SSTMethod: "rsync", SSTDonor: "db3,", User: "mysql", Group: "mysql",
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v; want %+v", got, err, want)
	}
	if _, _, err := splitHelpOutput("mariadbd: unknown option"); err == nil {
		t.Error("an output without a table is accepted")
	}
	for path, want := range map[string]string{"./": "/srv/mysql", "redo": "/srv/mysql/redo", "/ssd/redo": "/ssd/redo"} {
		if got, err := parseConfig(table + "innodb-log-group-home-dir " + path + "\n"); err != nil || got.RedoLogDir != want {
			t.Errorf("innodb_log_group_home_dir=%s: %q, %v; want %q", path, got.RedoLogDir, err, want)
		}
	}
	elsewhere := "innodb-log-group-home-dir /ssd/redo/\ninnodb-undo-directory /ssd/redo\ninnodb-data-home-dir undo\naria-log-dir-path /srv/mysql/\n"
	if got, err := parseConfig(table + elsewhere); err != nil || !slices.Equal(got.OtherData, []string{"/ssd/redo"}) {
		t.Errorf("the directories outside of datadir are %q, %v", got.OtherData, err)
	}
	if _, err := parseConfig("port 3306\n"); err == nil {
		t.Error("a configuration without a datadir is accepted")
	}
}

func TestMissingMount(t *testing.T) {
	const mountinfo = "22 1 0:20 / / rw - overlay o rw\n30 22 8:1 / /var/lib/my\\040sql rw shared:1 - ext4 /dev/sda1 rw\n"
	const fstab = "# a comment\n/dev/sda /  ext4 defaults 0 1\n/dev/sdb /srv/data/ ext4 noauto 0 2\n" +
		"/dev/sda1 /var/lib/my\\040sql ext4 defaults\nUUID=1 none swap sw 0 0\n"
	for directory, want := range map[string]string{
		"/srv/data":           "/srv/data",
		"/srv/data/mysql":     "/srv/data",
		"/srv/data2/mysql":    "",
		"/var/lib/mysql":      "",
		"/var/lib/my sql/two": "",
	} {
		if got := missingMount(directory, fstab, mountinfo); got != want {
			t.Errorf("%s: %q, want %q", directory, got, want)
		}
	}
	if got := missingMount("/var/lib/my sql", fstab, ""); got != "/var/lib/my sql" {
		t.Errorf("a path with a space: %q", got)
	}
}

// A server that starts without the volume of its binary logs would write them to the disk below.
func TestMissingMountOfBinaryLogs(t *testing.T) {
	fstab := filepath.Join(t.TempDir(), "fstab")
	if err := os.WriteFile(fstab, []byte("/dev/sdb /srv/binlog ext4 nofail\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for binaryLog, want := range map[string]string{"": "", "/var/log/mysql/bin": "", "/srv/binlog/mysql/bin": "/srv/binlog"} {
		got, err := Config{Datadir: "/var/lib/mysql", BinaryLog: binaryLog}.readMissingMount(t.Context(), fstab)
		if got != want || err != nil {
			t.Errorf("log_bin=%s: %q, %v; want %q", binaryLog, got, err, want)
		}
	}
}

// The redo log is in datadir, but its option names the target of the link datadir.
func TestOtherDataThroughLink(t *testing.T) {
	root := t.TempDir()
	target, datadir, ssd := filepath.Join(root, "srv"), filepath.Join(root, "mysql"), filepath.Join(root, "ssd")
	if err := errors.Join(os.MkdirAll(filepath.Join(target, "redo"), 0o700), os.Mkdir(ssd, 0o700), os.Symlink(target, datadir)); err != nil {
		t.Fatal(err)
	}
	missing := filepath.Join(root, "missing")
	c := Config{Datadir: datadir, OtherData: []string{target, filepath.Join(target, "redo"), ssd, missing}}
	got, err := c.resolveOtherData(t.Context())
	if want := []string{ssd, missing}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v; want %q", got, err, want)
	}
}
