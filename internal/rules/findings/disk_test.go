package findings_test

import (
	"testing"

	"holdfast/internal/rules/findings"
)

func TestDisk(t *testing.T) {
	const (
		purge = `mariadb -e "PURGE BINARY LOGS TO 'h.000007'"`
		half  = "; enlarge it, or delete the older half of the logs on db2: "
		other = "; enlarge it, or delete files that are not MariaDB's"
	)
	for _, test := range []struct {
		disk  findings.Disk
		grade findings.Grade
		want  string
	}{
		{findings.Disk{Free: 201, Logs: 500, MiddleLog: "h.000007"}, findings.OK, "79% full, and binary logs take 50% of it"},
		{findings.Disk{Free: 200, Logs: 500, MiddleLog: "h.000007"}, findings.Warning, "80% full, and binary logs take 50% of it" + half + purge},
		{
			findings.Disk{Free: 50, Logs: 500, MiddleLog: "h.000007", IsArchived: true},
			findings.Error, "95% full, and binary logs take 50% of it, so writes may stop soon" + half + "holdfast-backup logs && " + purge,
		},
		{
			findings.Disk{Free: 100, Logs: 500, MiddleLog: "h.000007", UnusedLogs: "/l"},
			findings.Warning, "90% full, and binary logs take 50% of it; enlarge it, or once the server runs without binary logs, delete those in /l on db2",
		},
		{
			findings.Disk{Logs: 500, MiddleLog: "h.000007", IsArchived: true}, findings.Error,
			"100% full, and binary logs take 50% of it, so writes may stop soon; enlarge it, or move the logs before h.000007 to another disk, and run on db2: " + purge,
		},
		{findings.Disk{Free: 100}, findings.Warning, "90% full" + other},
		{findings.Disk{Free: 100, Logs: 9, MiddleLog: "h.000007"}, findings.Warning, "90% full, and binary logs take 0% of it" + other},
		{findings.Disk{Free: 100, Logs: 500}, findings.Warning, "90% full, and binary logs take 50% of it" + other},
		{findings.Disk{Free: 100, Logs: 500, MiddleLog: "$(h).000007"}, findings.Warning, "90% full, and binary logs take 50% of it; enlarge it"},
	} {
		test.disk.Directory, test.disk.Size = "/d", 1000
		if got := test.disk.Judge("db2"); got.Grade != test.grade || got.String() != "the disk of /d on db2 is "+test.want {
			t.Errorf("%+v: %s: %s\nwant %s: %s", test.disk, got.Grade, got, test.grade, test.want)
		}
	}
}
