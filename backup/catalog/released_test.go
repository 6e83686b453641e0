package catalog

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"holdfast/internal/rules/backupstatus"
)

// The sample is the output of "restic snapshots --json" for a store that the released commit wrote.
// Never change it.
func TestReleasedSnapshots(t *testing.T) {
	text, err := os.ReadFile("testdata/released/81911b5d/snapshots.json")
	if err != nil {
		t.Fatal(err)
	}
	var snapshots []Snapshot
	if err := json.Unmarshal(text, &snapshots); err != nil {
		t.Fatal(err)
	}
	const cluster, version = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa", "10.11.19-MariaDB-0+deb12u1-log"
	at := func(second, nanos int) time.Time { return time.Date(2027, 1, 4, 17, 21, second, nanos, time.UTC) }
	gtid := func(seqno uint64) GTID { return GTID{Domain: 1, Server: 2, Seqno: seqno} }
	want := Catalog{
		Backups: []Backup{{
			ID: "20270102T020000Z-db1", Node: "db1", Begun: time.Unix(1798855200, 0), Time: at(0, 756917487), Size: 123456789,
			Cluster: cluster, Seqno: 4711, GTID: gtid(4700), LSN: "52345678", ServerStarted: 1798761600, Version: version,
			Proof:       Proof{Time: at(1, 577513828), Counted: 11, Tables: 12},
			firstProven: at(1, 577513828),
			snapshots: []string{
				"28f390da939c16c71a10a73061b84aef7c7adbcbbb3b29f59d9e8e58fb2bbd7e",
				"1dc8c5603adad8799535033fbf4365015024a20294161b38f4772782c38000b0",
			},
		}, {
			ID: "20270103T020000Z-db1", Base: "20270102T020000Z-db1", Node: "db1", Begun: time.Unix(1798941600, 0),
			Time: at(2, 429026968), Size: 123459999,
			Cluster: cluster, Seqno: 5822, GTID: gtid(5800), LSN: "62345678", ServerStarted: 1798761600, Version: version,
			Proof: Proof{Time: at(3, 388225713), Counted: 3, Tables: 13, Problem: "shop.orders has 4710 rows; not 4711"},
			snapshots: []string{
				"798ee1b12a6a1531482826f9c7097afc7ff2d7b9ad3f8aef16f4ff02547dbcce",
				"2857f2c21382112b3743cfb02711499e24f69ec7ffdfb66024cb12526472cd19",
			},
		}},
		Logs: []Logs{{
			Node: "db2", Time: time.Unix(1798945200, 0), Archived: at(4, 372700108), Cluster: cluster, From: gtid(4700), To: gtid(5900),
			Snapshot: "1653745c80e5f48c4bb690c484c7c8dc1dbe54c0051442c043146475a27bc963",
		}},
	}
	if diff := cmp.Diff(want, Read(snapshots, at(5, 0)), cmp.AllowUnexported(Catalog{}, Backup{})); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// TestReleasedStatus reads the store and the status file of a node that ran a released program. It must give the same
// status as it did then.
func TestReleasedStatus(t *testing.T) {
	checkReleasedStatus(t, "6fc590d1", 3, 5, 1) // a chain, a passed and a failed replay, and a time without binary logs
	checkReleasedStatus(t, "1cb452ee", 2, 7, 0) // a chain, and the logs of three nodes across a failover
}

func checkReleasedStatus(t *testing.T, commit string, backups, logs, faults int) {
	t.Helper()
	defer func(zone *time.Location) { time.Local = zone }(time.Local)
	time.Local = time.UTC
	var snapshots []Snapshot
	var want backupstatus.Status
	for name, value := range map[string]any{"snapshots.json": &snapshots, "status.json": &want} {
		text, err := os.ReadFile("testdata/released/" + commit + "/" + name)
		if err != nil {
			t.Fatal(err)
		}
		decoder := json.NewDecoder(bytes.NewReader(text))
		if name == "status.json" {
			decoder.DisallowUnknownFields()
		}
		if err := decoder.Decode(value); err != nil {
			t.Fatal(err)
		}
	}
	c := Read(snapshots, want.Checked.Add(time.Minute))
	if len(c.Backups) != backups || len(c.Logs) != logs || len(c.Faults) != faults || len(c.Unreadable)+len(c.orphans) > 0 {
		t.Errorf("the catalog is not whole: %+v", c)
	}
	got := c.Status(daily(), want.Checked)
	got.Problem = want.Problem // it is only in the file
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
