package mariadb

import (
	"reflect"
	"slices"
	"testing"

	"holdfast/internal/system/mariadb/options"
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
	files, table, err := options.SplitHelp(help)
	if err != nil || !slices.Equal(files, []string{"/etc/my.cnf", "/etc/mysql/my.cnf", "~/.my.cnf"}) {
		t.Fatalf("option files %q, %v", files, err)
	}
	got, err := ParseConfig("unit-user mysql\nunit-group mysql\n" + table)
	want := Config{
		Datadir: "/srv/mysql", RedoLogDir: "/srv/mysql", BinaryLog: "/srv/binlog/holdfast",
		Socket: "/run/mysqld/mysqld.sock", PIDFile: "/run/mysqld/mysqld.pid", LogError: "/srv/mysql/db1.err",
		NodeName: "db1", ClusterName: "my_wsrep_cluster", ProviderOptions: "gcache.size=32M; pc.weight=1",
		SSTMethod: "rsync", SSTDonor: "db3,", User: "mysql", Group: "mysql",
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v; want %+v", got, err, want)
	}
	if _, _, err := options.SplitHelp("mariadbd: unknown option"); err == nil {
		t.Error("an output without a table is accepted")
	}
	for path, want := range map[string]string{"./": "/srv/mysql", "redo": "/srv/mysql/redo", "/ssd/redo": "/ssd/redo"} {
		if got, err := ParseConfig(table + "innodb-log-group-home-dir " + path + "\n"); err != nil || got.RedoLogDir != want {
			t.Errorf("innodb_log_group_home_dir=%s: %q, %v; want %q", path, got.RedoLogDir, err, want)
		}
	}
	elsewhere := "innodb-log-group-home-dir /ssd/redo/\ninnodb-undo-directory /ssd/redo\ninnodb-data-home-dir undo\naria-log-dir-path /srv/mysql/\n"
	if got, err := ParseConfig(table + elsewhere); err != nil || !slices.Equal(got.OtherData, []string{"/ssd/redo"}) {
		t.Errorf("the directories outside of datadir are %q, %v", got.OtherData, err)
	}
	if _, err := ParseConfig("port 3306\n"); err == nil {
		t.Error("a configuration without a datadir is accepted")
	}
}
