package process

import (
	"os"
	"testing"
	"testing/fstest"
)

func TestCopiesOfTheData(t *testing.T) {
	for _, c := range []struct {
		name, line string
		want       bool
	}{
		{"mariabackup", "mariabackup\x00--backup", true},
		{"mariadb-backup", "/usr/bin/mariadb-backup\x00--backup", true},
		{"sh", "sh\x00-c\x00wsrep_sst_rsync --role 'donor'", true},
		{"bash", "bash\x00/usr/bin/wsrep_sst_rsync\x00--role\x00donor", true},
		{"wsrep_sst_maria", "/bin/bash\x00/usr/bin/wsrep_sst_mariabackup", true},
		{"bash", "bash\x00-c\x00grep wsrep_sst_method my.cnf", false},
		{"mariadbd", "mariadbd\x00--wsrep_sst_method=mariabackup", false},
	} {
		proc := t.TempDir()
		if err := os.CopyFS(proc, fstest.MapFS{"7/comm": {Data: []byte(c.name + "\n")}, "7/cmdline": {Data: []byte(c.line)}}); err != nil {
			t.Fatal(err)
		}
		if got := isCopyingData(proc); got != c.want {
			t.Errorf("%q: got %t", c.line, got)
		}
	}
}
