package server

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"holdfast/backup/catalog"
	"holdfast/internal/system/mariadb/options"
	"holdfast/tests/mariadbtest"
)

func TestLayout(t *testing.T) {
	t.Parallel()
	const help = "datadir          /srv/mysql/\nlog-bin  /srv/binlog/holdfast\nlog-slave-updates TRUE\nwsrep-gtid-mode TRUE\nwsrep-gtid-domain-id 1\n" +
		"innodb-data-home-dir (No default value)\naria-log-dir-path /srv/mysql/\n"
	running := map[string]string{
		"datadir": "/srv/mysql/", "log_bin": "ON", "log_bin_basename": "/srv/binlog/holdfast", "log_slave_updates": "ON", "wsrep_gtid_mode": "ON",
		"wsrep_gtid_domain_id": "1", "innodb_log_group_home_dir": "./",
	}
	want := Layout{Datadir: "/srv/mysql", Logs: "/srv/binlog", LogName: "holdfast", Domain: 1}
	for _, values := range []map[string]string{options.ParseTable(help), running} {
		if l, err := NewLayout(values); err != nil || l != want {
			t.Errorf("%+v, %v; want %+v", l, err, want)
		}
	}
	for _, unsuitable := range []string{"log-bin (No default value)", "log-bin /srv/mysql/holdfast", "log-bin /srv/mysql/logs/holdfast", "wsrep-gtid-mode FALSE", "log-slave-updates FALSE"} {
		if l, err := NewLayout(options.ParseTable(help + unsuitable)); err != nil || l.Logs != "" {
			t.Errorf("%s: %+v, %v", unsuitable, l, err)
		}
	}
	for option, outside := range map[string]string{
		"innodb-log-group-home-dir /ssd/redo": "innodb_log_group_home_dir=/ssd/redo", "innodb-undo-directory undo": "innodb_undo_directory=undo",
	} {
		if l, err := NewLayout(options.ParseTable(help + option + "\n")); err != nil || l.Outside != outside {
			t.Errorf("%s: %+v, %v", option, l, err)
		}
	}
}

// TestLayoutOfLinkedDatadir: datadir is a symbolic link. Its target is the directory whose size counts, and beside which the
// galera agent keeps old data. The binary logs are in datadir, whichever path they have.
func TestLayoutOfLinkedDatadir(t *testing.T) {
	t.Parallel()
	disk, link := t.TempDir(), filepath.Join(t.TempDir(), "mysql")
	if err := os.Symlink(disk, link); err != nil {
		t.Fatal(err)
	}
	values := map[string]string{
		"datadir": link + "/", "log_bin_basename": disk + "/holdfast", "log_slave_updates": "ON", "wsrep_gtid_mode": "ON",
		"wsrep_gtid_domain_id": "1", "innodb_log_group_home_dir": disk, "aria_log_dir_path": link + "/",
	}
	if l, err := NewLayout(values); err != nil || l != (Layout{Datadir: disk}) {
		t.Errorf("%+v, %v; want the datadir %s, and nothing outside", l, err, disk)
	}
}

func TestReadPosition(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"xtrabackup_checkpoints":     "backup_type = full-backuped\nfrom_lsn = 0\nto_lsn = 53679\nlast_lsn = 58245\n",
		"xtrabackup_galera_info":     "393e9d02-fc38-11f1-9c51-ef55fef3b67a:10 1",
		"mariadb_backup_binlog_info": "holdfast.000004\t383\t12-1-3,1-1-8\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var b catalog.Backup
	err := readPosition(dir, Layout{Logs: "/srv/logs", Domain: 1}, &b)
	if err != nil || b.GTID.String() != "1-1-8" || b.LSN != "53679" || b.Seqno != 10 || b.Cluster != "393e9d02-fc38-11f1-9c51-ef55fef3b67a" {
		t.Errorf("%+v, %v", b, err)
	}
	for _, text := range []string{"", "393e9d02-fc38-11f1-9c51-ef55fef3b67a", "x:-1"} {
		if _, _, err := parseGaleraInfo(text); err == nil {
			t.Errorf("%q is accepted as a position", text)
		}
	}
}

// TestTableNames: the names of tables become statements of root. Any user who may create a table can choose a name with
// a tab, a newline or a command of the client.
func TestTableNames(t *testing.T) {
	names := [][]string{{"a.b\tc\nd"}, {`a.\! touch x \`}, {`a.\t`}}
	got, err := Client{Client: mariadbtest.Fake(t, func(string) [][]string { return names })}.ListTables(t.Context(), AllTables)
	if want := []string{"a.b\tc\nd", `a.\! touch x \`, `a.\t`}; err != nil || !slices.Equal(got, want) {
		t.Errorf("the tables are %q, %v; want %q", got, err, want)
	}
}

func TestParseCounts(t *testing.T) {
	t.Parallel()
	const schema = "table\tt\ntable\tu\ncopied\tt\t7\ncopied\tu\t8\n"
	const position = "position\t10\t1-1-8\n"
	const first = "count\tt\t2100\ncounted\tt\t7\nopen\t1\n"
	for name, test := range map[string]struct {
		second string
		want   int
	}{
		"both tables":             {"count\tu\t0\ncounted\tu\t8\nopen\t1\n", 2},
		"a stopped client":        {"count\tu\t0\ncounted\tu\t8\n", 1},
		"an aborted transaction":  {"count\tu\t0\ncounted\tu\t8\nopen\t0\n", 1},
		"another table":           {"count\tu\t0\ncounted\tu\t9\nopen\t1\n", 1},
		"a table without its IDs": {"count\tu\t0\nopen\t1\n", 1},
		"a dropped table":         {"open\t1\n", 1},
	} {
		c := parseCounts(mariadbtest.Rows(schema + position + position + first + test.second))
		if c.seqno != 10 || c.gtids != "1-1-8" || c.rows["t"] != 2100 || len(c.rows) != test.want || !slices.Equal(c.tables, []string{"t", "u"}) {
			t.Errorf("%s: %+v; want %d counts", name, c, test.want)
		}
	}
	for _, out := range []string{position + "position\t11\t1-1-9\n" + first, position, ""} {
		if c := parseCounts(mariadbtest.Rows(schema + out)); c.seqno != 0 || len(c.rows) > 0 {
			t.Errorf("%q does not have two equal positions, but is accepted: %+v", out, c)
		}
	}
}

func TestFindChanges(t *testing.T) {
	t.Parallel()
	for _, zone := range [][]Offset{{{0, 32400}}, {{0, -2670}, {63593070, 0}, {70000001, 3600}, {zoneStep * 1000, 0}, {zoneStep*1002 + 1, 60}}} {
		got, err := findChanges(func(times []int64) (offsets []Offset, _ error) {
			for _, at := range times {
				i := len(zone) - 1
				for zone[i].From > at {
					i--
				}
				offsets = append(offsets, Offset{at, zone[i].Seconds})
			}
			return offsets, nil
		})
		if err != nil || !slices.Equal(got, zone) {
			t.Errorf("%v, %v; want %v", got, err, zone)
		}
	}
}
