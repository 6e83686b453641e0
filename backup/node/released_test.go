package node

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"holdfast/backup/catalog"
	"holdfast/backup/datadir"
)

// released has what the released commit shipped or wrote. Never change these files.
const released = "testdata/released/81911b5d"

func TestReleasedSettings(t *testing.T) {
	checkReleasedSettings(t, released)
	checkReleasedSettings(t, "testdata/released/6fc590d1")
	checkReleasedSettings(t, "testdata/released/1cb452ee")
}

func checkReleasedSettings(t *testing.T, directory string) {
	t.Helper()
	example, err := os.ReadFile(directory + "/backup.conf")
	if err != nil {
		t.Fatal(err)
	}
	environment := []string{"RESTIC_REPOSITORY=sftp:backup@store.example.com:/srv/holdfast", "RESTIC_PASSWORD_FILE=/etc/holdfast/backup.password"}
	// The example has the default values, which would hide a setting that is ignored.
	edited := strings.NewReplacer(
		"BACKUP_HOURS=24", "BACKUP_HOURS=6", "CHAIN_DAYS=7", "CHAIN_DAYS=2", "KEEP_CHAINS=4", "KEEP_CHAINS=9",
		"WORK_DIRECTORY=/var/lib/holdfast-backup", "WORK_DIRECTORY=/srv", "#AWS_ACCESS_KEY_ID=", "AWS_ACCESS_KEY_ID=id",
	).Replace(string(example))
	for text, want := range map[string]Settings{
		string(example): {
			Work: "/var/lib/holdfast-backup/holdfast-backup.work.db1", environment: environment,
			Policy: catalog.Policy{Interval: 24 * time.Hour, ChainTime: 7 * 24 * time.Hour, KeepChains: 4, ReplayEvery: 1}, CompareBytes: 100e9,
		},
		edited: {
			Work: "/srv/holdfast-backup.work.db1", environment: append(environment, "AWS_ACCESS_KEY_ID=id"),
			Policy: catalog.Policy{Interval: 6 * time.Hour, ChainTime: 2 * 24 * time.Hour, KeepChains: 9, ReplayEvery: 1}, CompareBytes: 100e9,
		},
	} {
		got, err := parseSettings(text, "db1")
		if diff := cmp.Diff(want, got, cmp.AllowUnexported(Settings{})); err != nil || diff != "" {
			t.Errorf("error %v (-want +got):\n%s", err, diff)
		}
	}
}

func TestReleasedRestoration(t *testing.T) {
	want := datadir.Restoration{
		Kind: datadir.ThisNode, Step: datadir.Replacing, Target: "backup 20270103T020000Z-db1", IsUndo: true, HasDisabled: true,
		Replacements: []datadir.Replacement{{Directory: "/var/lib/mysql", New: "/var/lib/mysql.new", Old: "/var/lib/mysql.old"}},
		Previous:     &datadir.Restoration{Kind: datadir.ThisNode, Step: datadir.Finished, Target: "backup 20270102T020000Z-db1"},
	}
	got, err := Host{State: released}.ReadRestoration()
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("error %v (-want +got):\n%s", err, diff)
	}
}

func TestReleasedRestorationOfANode(t *testing.T) {
	const data, logs, stamp = "/var/lib/mysql/.holdfast-backup.sst/", "/var/lib/mysql-binlog", "-20270109T103135Z"
	want := datadir.Restoration{
		Kind: datadir.ThisNode, Step: datadir.Finished, Target: "this node, from the backup 20270109T103006Z-db2",
		Replacements: []datadir.Replacement{
			{Directory: "/var/lib/mysql", New: data + "restored" + stamp, Old: data + "before" + stamp},
			{Directory: logs, New: logs + ".restored" + stamp, Old: logs + ".before" + stamp},
		},
	}
	got, err := Host{State: "testdata/released/1cb452ee"}.ReadRestoration()
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("error %v (-want +got):\n%s", err, diff)
	}
}
